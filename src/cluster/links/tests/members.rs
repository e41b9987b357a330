//! Tests of members that join, move and leave.

use super::super::*;
use super::support::{Forged, Node, SOON, config, pair, reserve_port, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stranger_is_admitted_once_it_is_a_member() {
    let (one, two) = (Node::start(config(1)), Node::start(config(2)));
    // IDs are issued in order, so an unknown ID below the highest known one is not a member.
    one.links.know(NodeId(3), reserve_port().to_string());
    two.links.know(NodeId(1), one.address.to_string());
    one.until_rejected(LinkRejection::Stranger).await;
    one.links.know(NodeId(2), two.address.to_string());
    one.until_linked(2).await;
    two.until_linked(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unseen_member_only_lowers_the_cluster_version() {
    let (one, two) = pair().await;
    // Accepts connections but never responds.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    one.links.know(NodeId(3), silent.local_addr().unwrap().to_string());
    assert_eq!((one.links.version(), two.links.version()), (Version::OLDEST_SERVED, Version::NEWEST));
    assert_eq!([2, 3].map(|node| one.links.version_of(NodeId(node))), [Version::NEWEST, Version::OLDEST_SERVED]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_is_notified_over_its_link() {
    for removed in [1_u64, 2] {
        let (one, two) = pair().await;
        let (stays, goes) = if removed == 1 { (two, one) } else { (one, two) };
        stays.links.forget(NodeId(removed));
        let mut messages = goes.links.refused_as_removed();
        tokio::time::timeout(SOON, messages.wait_for(|is_removed| *is_removed)).await.unwrap().unwrap();
        until("the links to be down", || stays.links.up().is_empty() && goes.links.up().is_empty()).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_removed_while_offline_is_notified_on_return() {
    // No member dials a removed node, so node 1, with the lower ID, finds out by knocking.
    for removed in [1_u64, 2] {
        let stays_id = 3 - removed;
        let stays = Node::start(config(stays_id));
        stays.links.forget(NodeId(removed));
        let back = Node::start(config(removed));
        back.links.know(NodeId(stays_id), stays.address.to_string());
        let mut messages = back.links.refused_as_removed();
        tokio::time::timeout(SOON, messages.wait_for(|is_removed| *is_removed)).await.unwrap().unwrap();
        stays.until_rejected(LinkRejection::Removed).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moved_member_is_dialed_at_its_new_address() {
    let (one, two) = pair().await;
    one.links.stop().await;
    until("the link to be down", || two.links.up().is_empty()).await;
    let moved = Node::start(config(1));
    two.links.know(NodeId(1), moved.address.to_string());
    moved.links.know(NodeId(2), two.address.to_string());
    until("the second link", || two.links.up().iter().any(|up| up.link == 2)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn knock_reports_the_new_address() {
    let (one, two) = pair().await;
    one.links.stop().await;
    until("the link to be down", || two.links.up().is_empty()).await;
    let free = reserve_port();
    // Node 2 must dial, and the knock is its only source for the new address.
    let moved = Node::start_at(LinkConfig { address: free.to_string(), ..config(1) }, free);
    moved.links.know(NodeId(2), two.address.to_string());
    until("the second link", || two.links.up().iter().any(|up| up.link == 2)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn link_survives_an_address_change() {
    let (one, two) = pair().await;
    two.links.know(NodeId(1), reserve_port().to_string());
    two.links.know(NodeId(1), one.address.to_string());
    assert_eq!(two.ask(1, b"still the same", SOON).await.unwrap(), "still the same");
    assert_eq!(two.links.up()[0].link, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn knock_wakes_the_dialer() {
    let mut patient = config(2);
    // Long enough that the test fails if node 2 waits for its backoff.
    patient.tuning.backoff_first_ms = 600_000;
    patient.tuning.backoff_max_ms = 600_000;
    let two = Node::start(patient);
    let nobody = reserve_port();
    two.links.know(NodeId(1), nobody.to_string());
    let one = Node::start_at(config(1), nobody);
    one.links.know(NodeId(2), two.address.to_string());
    one.until_linked(2).await;
    two.until_linked(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn five_nodes_link_once_per_pair() {
    let nodes: Vec<Node> = (1..=5).map(|id| Node::start(config(id))).collect();
    for node in &nodes {
        for (other, id) in nodes.iter().zip(1..) {
            node.links.know(NodeId(id), other.address.to_string());
        }
    }
    until("all links", || nodes.iter().all(|node| node.links.up().len() == 4)).await;
    assert!(nodes.iter().all(|node| node.links.up().iter().all(|up| up.link == 1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stop_prevents_new_links() {
    let (one, two) = pair().await;
    one.links.stop().await;
    one.links.know(NodeId(9), two.address.to_string());
    assert!(Forged::MEMBER.dial(one.address).await.is_err());
    assert!(one.links.up().is_empty());
}
