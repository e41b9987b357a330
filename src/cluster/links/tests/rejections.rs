//! Tests that invalid peers are rejected, given the reason where useful, and counted.

use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::super::handshake::{HandshakeError, Proven};
use super::super::hello::{OLDEST_VERSION, PREFIX_BYTES, Role};
use super::super::*;
use super::support::{Forged, Node, SOON, config, pair, reserve_port, skip_long_timeout, until};
use crate::cluster::known_disks::{DiskState, OnlyMember};
use crate::cluster::run_history::RunHistory;
use crate::cluster::testing::Logged;
use crate::interfaces::network::IdentityRejection;
use crate::ledger::model::ids::EdgeId;

/// Starts node 1 with node 9 as a known member.
fn node() -> Node {
    let node = Node::start(config(1));
    node.links.know(NodeId(9), reserve_port().to_string());
    node
}

async fn rejected_by(forged: &Forged, address: SocketAddr) -> (LinkRejection, Proven) {
    match forged.dial(address).await {
        Err(HandshakeError::RejectedBy { rejection, proof, .. }) => (rejection, proof),
        other => panic!("{forged:?}: {:?}", other.map(|(_, peer)| peer)),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_peers_are_rejected_with_a_reason() {
    let node = node();
    node.links.forget(NodeId(8));
    let cases = [
        (Forged { node: 7, ..Forged::MEMBER }, LinkRejection::Stranger, Proven::Yes),
        (Forged { node: 8, ..Forged::MEMBER }, LinkRejection::Removed, Proven::Yes),
        (Forged { to: 2, ..Forged::MEMBER }, LinkRejection::WrongNode, Proven::Yes),
        (Forged { node: 1, ..Forged::MEMBER }, LinkRejection::WrongUuid, Proven::Yes),
        (Forged { role: Role::Knock, ..Forged::MEMBER }, LinkRejection::Broken, Proven::Yes),
        (Forged { secret: "another secret", ..Forged::MEMBER }, LinkRejection::WrongSecret, Proven::No),
        (Forged { secret: "another secret", ..Forged::JOINER }, LinkRejection::WrongSecret, Proven::No),
        (Forged { cluster_id: "another cluster", secret: "another secret", ..Forged::MEMBER }, LinkRejection::WrongCluster, Proven::No),
        (Forged { cluster_id: "another cluster", ..Forged::MEMBER }, LinkRejection::WrongCluster, Proven::Yes),
        (Forged { cluster_id: "", ..Forged::MEMBER }, LinkRejection::WrongCluster, Proven::Yes),
    ];
    for (forged, rejection, proof) in cases {
        let before = node.links.refused_count(rejection);
        assert_eq!(rejected_by(&forged, node.address).await, (rejection, proof));
        until(rejection.word(), || node.links.refused_count(rejection) == before + 1).await;
    }
    assert!(node.links.up().is_empty());
    assert!(node.watcher.0.lock().unwrap().is_empty());
    assert!(Forged::MEMBER.dial(node.address).await.is_ok(), "a valid member is admitted");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn second_uuid_for_an_id_is_rejected_both_ways() {
    let node = node();
    let (_first, _) = Forged::MEMBER.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    let other = Forged { uuid: "another-uuid", ..Forged::MEMBER };
    assert_eq!(rejected_by(&other, node.address).await, (LinkRejection::WrongUuid, Proven::Yes));
    assert_eq!(node.links.up()[0].link, 1, "the first process keeps its link");

    // The dialing side: node 2 knows node 1, and then another data directory responds as node 1.
    let (one, two) = (Node::start(config(1)), Node::start(config(2)));
    one.links.know(NodeId(2), two.address.to_string());
    two.links.know(NodeId(1), one.address.to_string());
    two.until_linked(1).await;
    one.links.stop().await;
    until("the link to be down", || !two.is_linked_to(1)).await;
    let mut imposter = config(1);
    imposter.node_uuid = "another-uuid".to_owned();
    let imposter = Node::start_at(imposter, one.address);
    imposter.links.know(NodeId(2), two.address.to_string());
    two.until_rejected(LinkRejection::WrongUuid).await;
    assert!(!two.is_linked_to(1) && !imposter.is_linked_to(2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn second_process_is_rejected_with_the_first_address() {
    let (node, first_address) = (Node::start(config(1)), reserve_port().to_string());
    node.links.know(NodeId(9), first_address.clone());
    let (_first, _) = Forged::MEMBER.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    let copy = Forged { run: 2, sync_count: 5, ..Forged::MEMBER };
    match copy.dial(node.address).await {
        Err(HandshakeError::RejectedBy { rejection: LinkRejection::RunsElsewhere, proof: Proven::Yes, by }) => {
            assert_eq!(by.other, first_address)
        }
        other => panic!("{:?}", other.map(|(_, peer)| peer)),
    }
    assert_eq!(node.links.up()[0].link, 1, "the first process keeps its link");
    let is_recorded =
        tokio::time::timeout(Duration::from_secs(30), node.links.shared.config.disks.until_second_run(Duration::from_secs(600)));
    is_recorded.await.expect("the rejection triggers recording the sync count");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rolled_back_disk_is_rejected() {
    let node = node();
    let (first, _) = Forged { sync_count: 60, ..Forged::MEMBER }.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    drop(first);
    until("the end of the link", || !node.is_linked_to(9)).await;
    let old = Forged { run: 2, sync_count: 40, ..Forged::MEMBER };
    assert_eq!(rejected_by(&old, node.address).await, (LinkRejection::DiskWentBack, Proven::Yes));
    assert!(Forged { run: 2, sync_count: 61, ..Forged::MEMBER }.dial(node.address).await.is_ok(), "a restart");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn linked_node_that_lost_entries_stops() {
    for (lost, leader) in [(1, 2), (2, 1)] {
        let lost_config = config(lost);
        lost_config.disks.count_own(Arc::new(AtomicU64::new(40)));
        let (lost_node, leader_node) = (Node::start(lost_config), Node::start(config(leader)));
        lost_node.links.know(NodeId(leader), leader_node.address.to_string());
        leader_node.links.know(NodeId(lost), lost_node.address.to_string());
        leader_node.until_linked(lost).await;
        leader_node.links.reject_rolled_back(NodeId(lost));
        until("the rejection", || *lost_node.links.rejection().borrow() == Some(IdentityRejection::DiskWentBack)).await;
        assert_eq!(*leader_node.links.rejection().borrow(), None);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_that_overtook_its_original_is_rejected() {
    // Only the copy dials, or only the member does, each with the lower and with the higher ID.
    for (copied, member, does_copy_dial) in [(1, 2, true), (2, 1, true), (1, 2, false), (2, 1, false)] {
        let (copy, member) = (config(copied), config(member));
        let (copy_id, member_id, disks) = (copy.me, member.me, Arc::clone(&member.disks));
        let original = DiskState { run: EdgeId(10), began_at: 1, sync_count: 60 };
        disks.admit(copy_id, original);
        let mut history = RunHistory::default();
        [(original.run, 1), (EdgeId(11), 20), (copy.run, 400)].into_iter().for_each(|(run, began_at)| history.add(run, began_at));
        copy.disks.count_own(Arc::new(AtomicU64::new(400)));
        copy.disks.set_history(history);
        let (copy, member) = (Node::start(copy), Node::start(member));
        copy.links.know(member_id, if does_copy_dial { member.address } else { reserve_port() }.to_string());
        member.links.know(copy_id, if does_copy_dial { reserve_port() } else { copy.address }.to_string());
        until("the rejection", || *copy.links.rejection().borrow() == Some(IdentityRejection::DiskWentBack)).await;
        assert!(!copy.links.is_heard() && member.watcher.0.lock().unwrap().is_empty());
        assert_eq!((disks.last_seen(copy_id), member.links.rejection().borrow().clone()), (Some(original), None));
    }
}

/// Starts a node whose disk contradicts the run 10, and that has seen that run on the nodes in `seen`.
fn diverged(node: u64, seen: &[u64]) -> Node {
    let address = reserve_port();
    let config = LinkConfig { address: address.to_string(), ..config(node) };
    let mut history = RunHistory::default();
    history.add(EdgeId(11), 1);
    history.add(config.run, 400);
    config.disks.count_own(Arc::new(AtomicU64::new(400)));
    config.disks.set_history(history);
    for other in seen {
        config.disks.admit(NodeId(*other), DiskState { run: EdgeId(10), began_at: 1, sync_count: 60 });
    }
    Node::start_at(config, address)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn linked_node_stops_only_for_a_caller_with_a_valid_disk() {
    // Node 1 knocks, and node 3 dials.
    for (caller_id, is_caller_outdated) in [(1, true), (3, true), (1, false), (3, false)] {
        let member = diverged(2, is_caller_outdated.then_some(caller_id).as_slice());
        for other in [caller_id, 4] {
            member.links.know(NodeId(other), reserve_port().to_string());
        }
        let peer = Node::start(config(4));
        peer.links.know(NodeId(2), member.address.to_string());
        member.until_linked(4).await;

        let caller = diverged(caller_id, &[2]);
        caller.links.know(NodeId(2), member.address.to_string());
        let stopped = || [&caller, &member].map(|node| node.links.rejection().borrow().is_some());
        until("a node to stop", || stopped().contains(&true)).await;
        assert_eq!(stopped(), [is_caller_outdated, !is_caller_outdated], "caller {caller_id}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lone_node_stops_only_for_authenticated_callers() {
    let foreign = Forged { cluster_id: "another cluster", ..Forged::MEMBER };
    let former_member = IdentityRejection::FormerMember { peer: "forged".to_owned(), address: String::new() };
    for (caller, is_restored, expected) in [
        (Forged { secret: "another secret", ..foreign }, false, None),
        (Forged { secret: "another secret", ..Forged::MEMBER }, false, None),
        (foreign.clone(), true, None),
        (foreign, false, Some(former_member)),
        (Forged { address: "n9:7401", ..Forged::MEMBER }, false, Some(IdentityRejection::DiskWentBack)),
    ] {
        let config = config(1);
        config.disks.ask_if_only_member(move || Some(OnlyMember { last_node: NodeId(1), is_restored }));
        let node = Node::start(config);
        rejected_by(&caller, node.address).await;
        assert_eq!(*node.links.rejection().borrow(), expected, "{caller:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_an_old_version_is_rejected_in_the_handshake() {
    let node = node();
    node.links.require(Version(Version::NEWEST.0 + 1));
    assert_eq!(rejected_by(&Forged::MEMBER, node.address).await, (LinkRejection::Version, Proven::Yes));
}

fn tuned(node: u64) -> LinkConfig {
    let mut config = config(node);
    (config.tuning.ping_ms, config.tuning.silent_ms) = (50, 300);
    config
}

#[tokio::test]
async fn retrying_copy_is_logged_once_on_each_side() {
    let log = Logged::from_now_on();
    let (one, _two) = pair().await;
    let copy = Node::start(tuned(2));
    copy.links.know(NodeId(1), one.address.to_string());
    let mut rejection = copy.links.rejection();
    tokio::time::timeout(SOON, rejection.wait_for(Option::is_some)).await.unwrap().unwrap();
    assert!(one.links.refused_count(LinkRejection::RunsElsewhere) > 1);
    for line in
        ["a second process claims to be this member", "peer rejected this node: another process with the same identity is already running"]
    {
        assert_eq!(log.count(line), 1, "{line}");
    }
    assert_eq!(log.count("reason=\"runs_elsewhere\""), 0, "already logged with the node's name");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_is_notified_and_the_original_is_unaffected() {
    // Cover both the dialing and the accepting side.
    for (copied, member) in [(2, 1), (1, 2)] {
        let (one, two) = pair().await;
        let (one, two) = if copied == 2 { (one, two) } else { (two, one) };
        let copy = Node::start(tuned(copied));
        copy.links.know(NodeId(member), one.address.to_string());
        let mut rejection = copy.links.rejection();
        let why = tokio::time::timeout(SOON, rejection.wait_for(Option::is_some)).await.unwrap().unwrap().clone();
        assert_eq!(why, Some(IdentityRejection::RunsElsewhere { address: two.address.to_string() }));
        assert!(copy.links.up().is_empty());
        assert_eq!(one.links.up()[0].link, 1, "the member keeps its link");
        assert_eq!(*two.links.rejection().borrow(), None);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_node_at_an_address_is_rejected() {
    let (three, two) = (Node::start(config(3)), Node::start(config(2)));
    two.links.know(NodeId(3), three.address.to_string());
    // Node 1's address is now that of node 2.
    three.links.know(NodeId(1), two.address.to_string());
    two.until_rejected(LinkRejection::WrongNode).await;
    assert!(three.links.up().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn garbage_is_rejected_without_a_response() {
    let node = node();
    for garbage in [&b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"[..], &[0; 64], &[255; 4096]] {
        let before = node.links.refused_count(LinkRejection::Broken);
        let mut stream = TcpStream::connect(node.address).await.unwrap();
        stream.write_all(garbage).await.unwrap();
        let mut response = Vec::new();
        // Unread data may turn the close into a reset.
        let _ = tokio::time::timeout(SOON, stream.read_to_end(&mut response)).await.unwrap();
        assert_eq!(response, b"");
        until("the count", || node.links.refused_count(LinkRejection::Broken) == before + 1).await;
    }
}

fn prefix(newest: u16, oldest: u16, len: u16) -> [u8; PREFIX_BYTES] {
    let mut bytes = *b"engage\x00L\0\0\0\0\0\0\0\0";
    bytes[8..10].copy_from_slice(&newest.to_le_bytes());
    bytes[10..12].copy_from_slice(&oldest.to_le_bytes());
    bytes[12..14].copy_from_slice(&len.to_le_bytes());
    bytes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hello_with_bad_version_or_length_is_rejected() {
    let node = node();
    for (hello, rejection) in [
        (prefix(u16::MAX, u16::MAX - 1, 0), LinkRejection::Version),
        (prefix(12, 1, 0), LinkRejection::Version),
        (prefix(1, 1, u16::MAX), LinkRejection::TooLong),
    ] {
        let mut stream = TcpStream::connect(node.address).await.unwrap();
        stream.write_all(&hello).await.unwrap();
        let mut response = Vec::new();
        tokio::time::timeout(SOON, stream.read_to_end(&mut response)).await.unwrap().unwrap();
        assert_eq!(response[10], rejection as u8, "{rejection}");
        node.until_rejected(rejection).await;
    }
}

#[tokio::test]
async fn slow_handshakes_do_not_block_members() {
    let mut config = config(1);
    config.tuning.handshakes_max = 8;
    let node = Node::start(config);
    node.links.know(NodeId(9), reserve_port().to_string());
    let mut slow = Vec::new();
    for _ in 0..20 {
        let mut stream = TcpStream::connect(node.address).await.unwrap();
        stream.write_all(b"engage").await.unwrap();
        slow.push(stream);
    }
    until("the oldest to be evicted", || node.links.refused_count(LinkRejection::Busy) >= 12).await;
    let (_member, _) = Forged::MEMBER.dial(node.address).await.unwrap();
    node.until_linked(9).await;
    skip_long_timeout().await;
    until("the rest to time out", || node.links.refused_count(LinkRejection::Timeout) >= 7).await;
    for mut stream in slow {
        let mut response = Vec::new();
        let _ = tokio::time::timeout(SOON, stream.read_to_end(&mut response)).await.unwrap();
        assert_eq!(response, b"");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acceptor_without_the_secret_is_not_trusted() {
    // Node 2 dials an impostor of node 1 that accepts any proof.
    let fake = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let two = Node::start(config(2));
    two.links.know(NodeId(1), fake.local_addr().unwrap().to_string());
    let (mut stream, _) = fake.accept().await.unwrap();
    let mut hello = vec![0; 512];
    assert_ne!(stream.read(&mut hello).await.unwrap(), 0);
    let mut challenge = [0; 48];
    challenge[..8].copy_from_slice(b"engage\x00L");
    challenge[8..10].copy_from_slice(&OLDEST_VERSION.to_le_bytes());
    stream.write_all(&challenge).await.unwrap();
    let mut proof = [0; 32];
    stream.read_exact(&mut proof).await.unwrap();
    // An accepting verdict that reflects the dialer's own proof.
    let mut verdict = vec![0; 4];
    verdict.extend_from_slice(&proof);
    stream.write_all(&verdict).await.unwrap();
    two.until_rejected(LinkRejection::WrongSecret).await;
    // A "removed" verdict without a valid proof.
    let (mut stream, _) = fake.accept().await.unwrap();
    assert_ne!(stream.read(&mut hello).await.unwrap(), 0);
    stream.write_all(&challenge).await.unwrap();
    stream.read_exact(&mut proof).await.unwrap();
    let mut verdict = vec![LinkRejection::Removed as u8, 0, 0, 0];
    verdict.extend_from_slice(&[0; 32]);
    stream.write_all(&verdict).await.unwrap();
    let mut rest = Vec::new();
    let _ = tokio::time::timeout(SOON, stream.read_to_end(&mut rest)).await.unwrap();
    assert!(!*two.links.refused_as_removed().borrow(), "an unauthenticated rejection is ignored");
    assert_eq!(two.links.tell(NodeId(1), Lane::Raft, Service::Raft, Bytes::new()), Err(PeerError::NotSent));
}
