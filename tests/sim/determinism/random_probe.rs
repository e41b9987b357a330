//! Samples the process's random sources for `--draws`, so that a test can check that the seed determines them.

use std::collections::HashMap;

/// Returns one line for each source: `HashMap` order, `select!` branches, and the `rand` crate.
pub fn sample() -> String {
    let order: Vec<u32> = (0..20).map(|key| (key, ())).collect::<HashMap<u32, ()>>().into_keys().collect();
    let branches = tokio::runtime::Builder::new_current_thread().build().expect("failed to build a runtime").block_on(branches());
    let bytes: [u8; 8] = rand::random();
    format!("map {order:?}\nselect {branches:?}\nrand {bytes:?}\n")
}

/// Returns the branches that `select!` takes when all three are ready.
async fn branches() -> Vec<u8> {
    let mut taken = Vec::new();
    for _ in 0..40 {
        taken.push(tokio::select! {
            () = std::future::ready(()) => 0,
            () = std::future::ready(()) => 1,
            () = std::future::ready(()) => 2,
        });
    }
    taken
}
