//! A backup contains all committed state, and a cluster restored from it continues from that state.

use std::path::{Path, PathBuf};

use super::support::*;
use crate::interfaces::backup::{Backup, BackupError};
use crate::interfaces::{Propose, Read};
use crate::ledger::Command;
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::campaign::{Audience, CampaignSpec, Change};
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::{DeviceId, EdgeId, EngagementId, ShardId};
use crate::ledger::model::reply::State;
use crate::shard::backup::file::{BackupHeader, Writer};
use crate::shard::backup::restore::{self, Input, NewNode, RestoreError};
use crate::shard::data_dir::set_aside;
use crate::shard::{Home, ShardError, Shards};

/// Creates users with waiting, offered, shown, dismissed and withdrawn deliveries.
async fn fill(shards: &Shards) -> Vec<String> {
    let names: Vec<String> = (0..50).map(|number| format!("u{number}")).collect();
    for (number, name) in names.iter().enumerate() {
        let edge = EdgeId(7);
        propose(shards, publish(name, "first")).await.unwrap();
        propose(shards, publish(name, "second")).await.unwrap();
        if number % 2 == 0 {
            propose(shards, attach(name, edge)).await.unwrap();
        }
        let window = shards.deliveries(&user(name), 0, 10).await.unwrap()[0].window;
        let (user, id, device) = (user(name), EngagementId::parse("first").unwrap(), DeviceId::parse("d1").unwrap());
        match number % 5 {
            0 => propose(shards, Command::Ack { user, by: By::posted(device), ack: Ack::new(id, window, 1, None) }).await.unwrap(),
            1 => propose(shards, Command::Dismiss { user, by: By::posted(device), id, window }).await.unwrap(),
            2 => propose(shards, Command::Withdraw { user, id }).await.unwrap(),
            _ => continue,
        };
    }
    names
}

/// Writes a backup file the way the CLI does.
pub(crate) async fn back_up(shards: &Shards, folder: &Path) -> PathBuf {
    let path = folder.join("backup");
    let header =
        BackupHeader { cluster_id: shards.cluster_id().to_owned(), shards: shards.shard_count(), made_at_ms: 7, generated_secrets: None };
    let mut writer = Writer::begin(std::fs::File::create(&path).unwrap(), &header).unwrap();
    for shard in 0..shards.shard_count() {
        let mut chunks = shards.shard(ShardId(shard)).await.unwrap();
        while let Some(chunk) = chunks.recv().await {
            writer.piece(&chunk).unwrap();
        }
        writer.end_shard().unwrap();
    }
    writer.finish().unwrap();
    path
}

pub(crate) fn new_node(data_dir: &Path) -> NewNode<'_> {
    NewNode {
        data_dir,
        shard_count: 2,
        name: "n1",
        new_note: |_, _, _| None,
        further_command: |_, _| None,
        revocations: const { &std::collections::BTreeSet::new() },
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_reproduces_the_backed_up_state() {
    let (old, new, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(Some(old.path()))).await.unwrap();
    let names = fill(&shards).await;
    let before = all_of(&shards, &names).await;
    let path = back_up(&shards, folder.path()).await;
    let old_id = shards.cluster_id().to_owned();
    propose(&shards, publish("later", "not in it")).await.unwrap();
    shards.stop().await;

    let mut progress = Vec::new();
    let summary = restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |done| progress.push(done)).unwrap();
    assert_eq!((summary.users, progress), (50, vec![1, 2]));
    assert_eq!(summary, restore::check(Input::open(&path).unwrap(), None, |_| {}).unwrap());
    // Start twice: from the restored data, then from the data that the restored node wrote.
    for _ in 0..2 {
        let shards = start(config(Some(new.path()))).await.unwrap();
        assert_ne!(shards.cluster_id(), old_id);
        assert_eq!(all_of(&shards, &names).await, before);
        assert_eq!(shards.user(&user("later")).await.unwrap(), None);
        let again = propose(&shards, publish("u0", "first")).await.unwrap();
        assert!(again.effects.is_empty(), "a settled delivery must not be offered again");
        assert_eq!(shards.deliveries(&user("u0"), 0, 10).await.unwrap()[0].state, State::Completed);
        shards.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_requires_ownership() {
    let shards = start(config(None)).await.unwrap();
    assert_eq!(shards.shard(ShardId(9)).await.err(), Some(BackupError::NotOwner));
    let gone = shards.clone();
    shards.stop().await;
    assert!(gone.shard(ShardId(0)).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_is_atomic_and_needs_an_empty_directory() {
    let (new, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(None)).await.unwrap();
    fill(&shards).await;
    let path = back_up(&shards, folder.path()).await;
    shards.stop().await;

    let bytes = std::fs::read(&path).unwrap();
    std::fs::write(&path, &bytes[..bytes.len() - 20]).unwrap();
    let error = restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |_| {}).unwrap_err().to_string();
    assert!(error.contains("cannot read"), "{error}");
    assert!(!new.path().join("snapshots").exists() && !new.path().join("node.json").exists());

    std::fs::write(&path, &bytes).unwrap();
    let other_count = NewNode { shard_count: 3, ..new_node(new.path()) };
    assert!(matches!(
        restore::restore(Input::open(&path).unwrap(), &other_count, |_, _| {}, |_| {}),
        Err(RestoreError::ShardCount { stored: 2, configured: 3 })
    ));
    std::fs::write(new.path().join("secrets.toml"), "").unwrap();
    restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |_| {}).unwrap();
    assert!(matches!(
        restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |_| {}),
        Err(RestoreError::NotEmpty { .. })
    ));
}

/// Otherwise an empty cluster would replace the data that was set aside.
#[tokio::test(flavor = "multi_thread")]
async fn interrupted_restore_blocks_startup() {
    let (data, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(Some(data.path()))).await.unwrap();
    let names = fill(&shards).await;
    let before = all_of(&shards, &names).await;
    let path = back_up(&shards, folder.path()).await;
    shards.stop().await;

    let is_rejected = || {
        // Same steps as node startup.
        set_aside::finish(data.path()).unwrap();
        let rejected = Home::open(Some(data.path())).err();
        matches!(&rejected, Some(error @ ShardError::RestoreCutShort { .. }) if error.to_string().contains("`engage restore` again"))
    };
    let kept = set_aside::make_room(data.path()).unwrap().expect("there was data");
    assert!(kept.join("node.json").exists() && is_rejected(), "nothing is restored yet");
    std::fs::rename(&kept, data.path().join("set-aside/unfinished")).unwrap();
    assert!(is_rejected() && kept.join("node.json").exists(), "interrupted while moving the old data");
    let killed = || restore::restore(Input::open(&path).unwrap(), &new_node(data.path()), |_, _| {}, |_| panic!("simulated crash"));
    std::panic::catch_unwind(killed).unwrap_err();
    assert!(is_rejected(), "one of two shards is restored");

    // Make only the last file unwritable.
    std::fs::create_dir(data.path().join("node.json.unfinished")).unwrap();
    restore::restore(Input::open(&path).unwrap(), &new_node(data.path()), |_, _| {}, |_| {}).unwrap_err();
    assert!(is_rejected() && data.path().join("snapshots").exists());
    std::fs::remove_dir(data.path().join("node.json.unfinished")).unwrap();

    restore::restore(Input::open(&path).unwrap(), &new_node(data.path()), |_, _| {}, |_| {}).unwrap();
    let shards = start(config(Some(data.path()))).await.unwrap();
    assert_eq!(all_of(&shards, &names).await, before);
    shards.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_finishes_an_interrupted_set_aside_first() {
    let (new, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(None)).await.unwrap();
    let path = back_up(&shards, folder.path()).await;
    shards.stop().await;
    // The move was interrupted after all files had moved.
    let unfinished = new.path().join("set-aside/unfinished");
    std::fs::create_dir_all(&unfinished).unwrap();
    std::fs::write(unfinished.join("node.json"), "old").unwrap();
    restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |_| {}).unwrap();
    // Same step as node startup.
    set_aside::finish(new.path()).unwrap();
    assert_eq!(std::fs::read_to_string(new.path().join("set-aside/1/node.json")).unwrap(), "old");
    assert!(Home::open(Some(new.path())).unwrap().is_founding());
}

/// Released versions copied shard after shard, so a later shard can have a newer edit than shard 0.
#[tokio::test(flavor = "multi_thread")]
async fn restore_brings_every_shard_to_the_newest_edit() {
    let (new, folder) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let shards = start(config(None)).await.unwrap();
    let id = EngagementId::parse("nps").unwrap();
    for (shard, editions) in [(0, 1), (1, 2)] {
        for fingerprint in 0..editions {
            let spec =
                CampaignSpec::new(Engagement { fingerprint, ..Engagement::new(id.clone(), Payload("{}".into())) }, Audience::Everyone);
            let (done, is_done) = tokio::sync::oneshot::channel();
            let command = Command::ChangeCampaign { id: id.clone(), change: Change::Put(Box::new(spec)) };
            shards.propose_to(ShardId(shard), command, Box::new(|result| drop(done.send(result))));
            is_done.await.unwrap().unwrap();
        }
    }
    let campaign = async |shards: &Shards, shard| shards.campaigns(ShardId(shard), &CampaignFilter::All).await.unwrap().remove(0).campaign;
    let newest = campaign(&shards, 1).await;
    assert_eq!(newest.edition, 2);
    let path = back_up(&shards, folder.path()).await;
    shards.stop().await;

    restore::restore(Input::open(&path).unwrap(), &new_node(new.path()), |_, _| {}, |_| {}).unwrap();
    let shards = start(config(Some(new.path()))).await.unwrap();
    assert_eq!([campaign(&shards, 0).await, campaign(&shards, 1).await], [newest.clone(), newest]);
    shards.stop().await;
}
