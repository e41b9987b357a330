//! A crash may leave the newest writes torn or missing. The node must recover all committed data or fail to start.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::support::*;
use crate::interfaces::{Propose, Read};
use crate::ledger::Command;
use crate::shard::Shards;

/// Copies files before folders. The node keeps writing during the copy, and `log.witness` must not be newer than the
/// log, which cannot happen in a real crash.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    let mut entries: Vec<_> = std::fs::read_dir(from).unwrap().map(Result::unwrap).collect();
    entries.sort_by_key(|entry| entry.file_type().unwrap().is_dir());
    for file in entries {
        let target = to.join(file.file_name());
        match file.file_type().unwrap().is_dir() {
            true => copy(&file.path(), &target),
            false => {
                let (content, length) = read_trimmed(&file.path()).unwrap();
                write_sparse(&target, &content, length);
            }
        }
    }
}

fn command(number: usize) -> Command {
    publish(&format!("u{}", number % 50), &format!("e{number}"))
}

async fn publishes_of(shards: &Shards) -> usize {
    let mut count = 0;
    for status in shards.status() {
        let before_oldest = shards.outcomes_before_oldest(status.shard).await.unwrap();
        count += shards.outcomes(status.shard, before_oldest, 1_000_000).await.unwrap().unwrap().len();
    }
    count
}

/// Publishes in a loop, one command at a time, and counts the commits.
fn publish_on(shards: Arc<Shards>, number: usize, confirmed: Arc<AtomicUsize>) {
    let next = shards.clone();
    let done = move |result: Result<_, _>| {
        if result.is_ok() {
            confirmed.fetch_add(1, Ordering::SeqCst);
            publish_on(next, number + 1, confirmed);
        }
    };
    shards.propose(command(number), Box::new(done));
}

#[tokio::test(flavor = "multi_thread")]
async fn committed_commands_are_always_on_disk() {
    let (folder, copies) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(Some(folder.path()))).await.unwrap();
    let confirmed = Arc::new(AtomicUsize::new(0));
    publish_on(shards.clone(), 0, confirmed.clone());
    let mut moments = Vec::new();
    for moment in 0..4 {
        let at_least = 100 * (moment + 1);
        eventually("more commands are committed", async || confirmed.load(Ordering::SeqCst) >= at_least).await;
        let to = copies.path().join(moment.to_string());
        let known = confirmed.load(Ordering::SeqCst);
        let from = folder.path().to_owned();
        let copied = to.clone();
        tokio::task::spawn_blocking(move || copy(&from, &copied)).await.unwrap();
        moments.push((to, known));
    }
    shards.stop().await;
    for (copy, known) in moments {
        let shards = start(config(Some(&copy))).await.unwrap();
        let found = publishes_of(&shards).await;
        assert!(found >= known, "{known} commands were committed, but {found} were recovered");
        shards.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn journal_bit_flip_is_rejected_or_harmless() {
    let folder = tempfile::tempdir().unwrap();
    let shards = start(config(Some(folder.path()))).await.unwrap();
    for number in 0..300 {
        propose(&shards, command(number)).await.unwrap();
    }
    shards.stop().await;
    let journal = journal(&folder.path().join("log"));
    let length = read_trimmed(&journal).unwrap().0.len() - 1;
    let mut rejected = 0;
    for step in 0..24 {
        let copies = tempfile::tempdir().unwrap();
        copy(folder.path(), copies.path());
        // Spread the flips across the file and across the fields of its records.
        flip(&copies.path().join(journal.strip_prefix(folder.path()).unwrap()), 16 + step * (length - 4096) / 24 + step);
        match start(config(Some(copies.path()))).await {
            Ok(shards) => {
                assert_eq!(publishes_of(&shards).await, 300, "step {step}");
                shards.stop().await;
            }
            Err(error) => {
                assert!(error.to_string().contains("hint: "), "{error}");
                rejected += 1;
            }
        }
    }
    assert!(rejected > 0, "no flip was detected: the test checked nothing");
}

/// No committed mark follows the last entry, so only the log high-water mark reveals its loss.
#[tokio::test(flavor = "multi_thread")]
async fn lost_last_entry_is_detected() {
    let (folder, killed) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(Some(folder.path()))).await.unwrap();
    propose(&shards, command(0)).await.unwrap();
    propose(&shards, command(1)).await.unwrap();
    let content = |folder: &Path| read_trimmed(&journal(&folder.join("log"))).unwrap().0;
    eventually("the node stops writing", async || {
        let before = content(folder.path());
        tokio::time::sleep(Duration::from_millis(50)).await;
        before == content(folder.path())
    })
    .await;
    copy(folder.path(), killed.path());
    shards.stop().await;
    for folder in [folder.path(), killed.path()] {
        let journal = journal(&folder.join("log"));
        let last = content(folder).len() - 1;
        std::fs::File::options().write(true).open(journal).unwrap().set_len(last as u64 - 20).unwrap();
        let error = start(config(Some(folder))).await.err().expect("startup must fail").to_string();
        assert!(error.contains("synced data is missing"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_journal_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let shards = start(config(Some(folder.path()))).await.unwrap();
    for number in 0..100 {
        propose(&shards, command(number)).await.unwrap();
    }
    shards.stop().await;
    let journal = journal(&folder.path().join("log"));
    std::fs::File::options().write(true).open(journal).unwrap().set_len(10_000).unwrap();
    let error = start(config(Some(folder.path()))).await.err().expect("startup must fail").to_string();
    assert!(error.contains("synced data is missing"), "{error}");
}
