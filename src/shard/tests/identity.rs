//! A node's identity through bootstrap, join and restart.

use std::sync::Arc;
use std::time::Duration;

use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::runtime::Runtime;
use crate::shard::{Home, ShardError, ShardPorts, Shards};

#[test]
fn interrupted_join_keeps_its_uuid() {
    let folder = tempfile::tempdir().unwrap();
    let open = || Home::open(Some(folder.path())).unwrap();
    assert!(matches!(open().joined("c1", NodeId(4), 8), Err(ShardError::NoCluster)));
    let home = open();
    assert_eq!((home.identity(), home.is_joining()), (None, false));
    let uuid = home.prepare_join().unwrap();
    assert_eq!((home.identity(), home.is_joining()), (None, true));
    drop(home);
    let home = open();
    assert_eq!(home.prepare_join().unwrap(), uuid);
    assert!(matches!(home.found(8), Err(ShardError::Joining { .. })), "a joining node must not bootstrap a cluster");
    let identity = home.joined("c1", NodeId(4), 8).unwrap();
    assert_eq!((identity.node_uuid.as_str(), identity.node_id, identity.shards), (uuid.as_str(), NodeId(4), 8));
    drop(home);
    let home = open();
    assert_eq!((home.identity(), home.is_joining()), (Some(identity.clone()), false));
    assert_eq!(home.joined("c1", NodeId(4), 8).unwrap(), identity);
    assert!(matches!(home.joined("c2", NodeId(4), 8), Err(ShardError::OtherCluster { .. })));
    assert!(matches!(home.found(9), Err(ShardError::ShardCount { .. })));
}

/// Simulates a node that was killed while joining.
#[tokio::test]
async fn half_created_log_is_recreated() {
    let folder = tempfile::tempdir().unwrap();
    let home = Home::open(Some(folder.path())).unwrap();
    home.prepare_join().unwrap();
    home.joined("c1", NodeId(4), 8).unwrap();
    std::fs::create_dir(folder.path().join("log")).unwrap();
    std::fs::write(folder.path().join("log/0.jnl"), "").unwrap();
    assert!(home.open_log().await.unwrap().is_some());
}

#[tokio::test]
async fn bootstrap_log_is_not_recreated_after_a_write() {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("log");
    let open = || Home::open(Some(folder.path())).unwrap();
    // Creates a log that cannot be opened.
    let spoil = || {
        std::fs::create_dir(&log).unwrap();
        std::fs::write(log.join("0.jnl"), "").unwrap();
    };
    open().found(2).unwrap();
    spoil();
    let home = open();
    assert!(home.open_log().await.unwrap().is_some(), "an unused log must be recreated");
    home.close(Duration::from_secs(30)).await;

    std::fs::rename(&log, folder.path().join("elsewhere")).unwrap();
    spoil();
    let home = open();
    assert!(home.is_founding() && home.open_log().await.is_err());
    assert!(log.join("0.jnl").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn bootstrap_record_is_retried() {
    let folder = tempfile::tempdir().unwrap();
    let (identity_path, unfinished) = (folder.path().join("node.json"), folder.path().join("node.json.unfinished"));
    let home = Home::open(Some(folder.path())).unwrap();
    home.found(2).unwrap();
    // A folder at this path makes the rename fail.
    std::fs::remove_file(&identity_path).unwrap();
    std::fs::create_dir(&identity_path).unwrap();
    let ports = ShardPorts::alone(Arc::new(EffectLog::default()));
    let shards = Shards::start(config(Some(folder.path())), home, ports, Runtime::current()).await.unwrap();
    for _ in 0..2 {
        eventually("the write is attempted", async || std::fs::remove_file(&unfinished).is_ok()).await;
    }
    std::fs::remove_dir(&identity_path).unwrap();
    eventually("bootstrap is recorded", async || std::fs::read_to_string(&identity_path).is_ok_and(|text| text.contains("\"member\"")))
        .await;
    shards.stop().await;
}

#[test]
fn memory_home_gets_a_new_identity() {
    let draw = || Home::open(None).unwrap().prepare_join().unwrap();
    assert_ne!(draw(), draw());
    let found = || Home::open(None).unwrap().found(2).unwrap();
    assert_ne!(found().cluster_id, found().cluster_id);
}

#[tokio::test(flavor = "multi_thread")]
async fn shards_need_an_identity_to_start() {
    let start = |home| Shards::start(config(None), home, ShardPorts::alone(Arc::new(EffectLog::default())), Runtime::current());
    assert!(matches!(start(Home::open(None).unwrap()).await, Err(ShardError::NoCluster)));
    let home = Home::open(None).unwrap();
    home.prepare_join().unwrap();
    assert!(matches!(start(home).await, Err(ShardError::NoCluster)));
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_log_is_rejected_with_a_hint() {
    let folder = tempfile::tempdir().unwrap();
    let shards = start(config(Some(folder.path()))).await.unwrap();
    eventually("bootstrap is recorded", async || std::fs::read_to_string(folder.path().join("node.json")).unwrap().contains("\"member\""))
        .await;
    shards.stop().await;
    std::fs::remove_dir_all(folder.path().join("log")).unwrap();
    std::fs::remove_dir_all(folder.path().join("snapshots")).unwrap();
    let error = start(config(Some(folder.path()))).await.err().expect("startup must fail").to_string();
    for part in ["is missing", "volume is mounted", "engage status", "engage join", "--set-aside"] {
        assert!(error.contains(part), "{part} is not in: {error}");
    }
    for file in std::fs::read_dir(folder.path()).unwrap() {
        std::fs::remove_file(file.unwrap().path()).unwrap();
    }
    start(config(Some(folder.path()))).await.unwrap().stop().await;
}
