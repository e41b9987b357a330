//! Checks that every property test uses a fixed seed.

use crate::source::{line_of, nothing_in, rust};

#[test]
fn every_property_test_is_seeded() {
    let mut found = Vec::new();
    for source in rust() {
        for (at, _) in source.code.match_indices("proptest! {") {
            let head = source.code[at..].split("#[test]").next().unwrap_or_default();
            if !head.contains("seeded()") {
                found.push(format!("{}:{}", source.path, line_of(&source.code, at)));
            }
        }
    }
    nothing_in(&found, "start the block with #![proptest_config(seeded())]");
}
