//! Two-way and one-way network partitions. An edge that loses the owner withdraws its clients' offers, and an isolated
//! old leader sends no offers.

use std::time::{Duration, Instant};

use engage::util::clock;
use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::load::{Load, Size, assert_enough_samples};
use crate::probe::user_owned_by;
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::{Device, Event};
use crate::support::hello::Hello;
use crate::support::network::{LinkState, NodeIndex};
use crate::support::wait::{self, pass};
use engage::tools::history::record::Fault;

/// The lease that [`Plan`] sets.
const LEASE: Duration = Duration::from_secs(3);

/// For tests that expect exact messages. With [`LEASE`], a short stall of a healthy node also withdraws an offer.
const LONG_LEASE: Duration = Duration::from_secs(8);

fn plan_with_long_lease() -> Plan {
    Plan::of(3).with_network().with("cluster.lease", &format!("{}s", LONG_LEASE.as_secs()))
}

/// A partition of three nodes.
struct Cut {
    what: &'static str,
    /// The nodes whose clients may be affected.
    affected: &'static [NodeIndex],
    links: &'static [(NodeIndex, NodeIndex)],
}

const CUTS: [Cut; 4] = [
    Cut { what: "n1 is isolated", affected: &[0], links: &[(0, 1), (1, 0), (0, 2), (2, 0)] },
    Cut { what: "n2 cannot receive", affected: &[1], links: &[(0, 1), (2, 1)] },
    Cut { what: "n3 cannot send", affected: &[2], links: &[(2, 0), (2, 1)] },
    Cut { what: "n1 and n2 are partitioned, n3 reaches both", affected: &[0, 1], links: &[(0, 1), (1, 0)] },
];

/// Waits for a message of one type. Returns its arrival time, the message and the messages before it.
async fn next_of_type(device: &mut Device, kind: &str) -> (Instant, Value, Vec<Value>) {
    let mut before = Vec::new();
    loop {
        match device.next().await {
            Event::Message(message) if message["type"] == kind => return (clock::monotonic(), message, before),
            Event::Message(message) => before.push(message),
            other => panic!("expected {kind}, got {other:?} after {before:?}"),
        }
    }
}

fn isolate(cluster: &Cluster, index: NodeIndex, state: LinkState) {
    for other in (0..3).filter(|other| *other != index) {
        cluster.network().set_both(index, other, state);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn isolated_edge_withdraws_before_the_delivery_moves() {
    let cluster = Cluster::start(plan_with_long_lease()).await;
    let user = user_owned_by(&cluster, &[1, 2]).await;
    let mut phone = Hello::new(&user, "phone").connect_to(&cluster.member(0).address()).await;
    let offer = phone.offers_until_caught_up().await.remove(0);
    let mut laptop = Hello::new(&user, "laptop").connect_to(&cluster.member(1).address()).await;
    laptop.expect("caught_up").await;

    let cut_at = clock::monotonic();
    isolate(&cluster, 0, LinkState::Cut);
    // Biased: if both messages are already there when this task runs, their order is unknown.
    let (withdrawn, moved) = tokio::join!(biased; next_of_type(&mut phone, "withdraw"), next_of_type(&mut laptop, "offer"));
    assert_eq!((&withdrawn.1["id"], &withdrawn.1["reason"]), (&offer["id"], &json!("moved")), "{}", withdrawn.1);
    assert_eq!(moved.1["id"], offer["id"]);
    println!("partition: withdrawn {:?} after the cut, offered to the other {:?} after it", withdrawn.0 - cut_at, moved.0 - cut_at);
    assert!(withdrawn.0 <= moved.0, "the laptop got the offer {:?} before the phone got the withdrawal", withdrawn.0 - moved.0);
    assert!(
        moved.0 - cut_at >= LONG_LEASE - Duration::from_millis(100),
        "the delivery moved before the lease expired: {:?}",
        moved.0 - cut_at
    );

    cluster.network().heal();
    assert_eq!(laptop.ack(&moved.1, 100).await["yours"], true);
    let mut again = Hello::new(&user, "phone").open(&[&offer]).connect_to(&cluster.member(0).address()).await;
    assert_eq!(again.expect("withdraw").await["id"], offer["id"], "the delivery was settled on the laptop");
    again.expect("caught_up").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn isolated_old_leader_offers_nothing() {
    let mut cluster = Cluster::start(plan_with_long_lease()).await;
    let user = user_owned_by(&cluster, &[0]).await;
    let mut phone = Hello::new(&user, "phone").connect_to(&cluster.member(0).address()).await;
    let held = phone.offers_until_caught_up().await.remove(0);

    isolate(&cluster, 0, LinkState::Cut);
    let (old, same_user) = (cluster.member(0).admin(), user.clone());
    let rejected = tokio::spawn(async move { old.publish(&same_user, &json!({"id": "at the old", "payload": 1})).await });
    let new = cluster.member(1).admin();
    // Returns when the laptop was offered the phone's delivery.
    let on_the_majority_side = async {
        let publish = || async {
            Some(new.publish(&user, &json!({"id": "at the new", "payload": 1})).await).filter(|response| response.status != 503)
        };
        let published = wait::until("the others elect a new owner", publish).await;
        assert!(matches!(published.status, 200 | 201), "{published:?}");
        let mut laptop = Hello::new(&user, "laptop").connect_to(&cluster.member(1).address()).await;
        let offers = [next_of_type(&mut laptop, "offer").await, next_of_type(&mut laptop, "offer").await];
        assert!(offers.iter().any(|(_, offer, _)| offer["id"] == "at the new"), "{offers:?}");
        offers.iter().find(|(_, offer, _)| offer["id"] == held["id"]).unwrap_or_else(|| panic!("the held delivery must move: {offers:?}")).0
    };
    let ((withdrawn_at, withdraw, before), moved_at) = tokio::join!(biased; next_of_type(&mut phone, "withdraw"), on_the_majority_side);
    assert!(withdrawn_at <= moved_at, "the laptop was offered the delivery while the phone still held it");
    assert_eq!(withdraw["id"], held["id"]);
    assert!(before.iter().all(|message| message["type"] != "offer"), "the old leader offered: {before:?}");
    let next_event = tokio::time::timeout(LEASE, phone.next_without_deadline()).await;
    assert!(!matches!(&next_event, Ok(Event::Message(message)) if message["type"] == "offer"), "the old leader offered: {next_event:?}");
    rejected.await.expect("the publisher does not panic").problem(503, "unavailable");

    cluster.network().heal();
    cluster.until_healthy().await;
    assert_eq!(new.publish(&user, &json!({"id": "at the new", "payload": 1})).await.ok(200)["status"], "duplicate");
}

/// Waits until a node reaches the owner of every user of the load. A stall excuses a late failover, but not a missing one.
async fn until_all_users_are_served(cluster: &Cluster, index: NodeIndex) {
    let api = &cluster.member(index).admin();
    let reads = (0..Size::ERRATIC.users).map(|number| {
        let read = move || async move { (api.get(&format!("/v1/users/user-{number}")).await.status == 200).then_some(()) };
        wait::until("the side with the quorum serves every user", read)
    });
    join_all(reads).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn partitions_under_load_keep_all_guarantees() {
    let mut cluster = Cluster::start(Plan::of(3).with_network().with_default_election_timeouts()).await;
    let load = Load::start("cuts", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    for Cut { what, affected, links } in CUTS {
        // After a cut, leadership first moves back to the healed node.
        cluster.until_balanced().await;
        println!("cuts: {what}");
        affected.iter().for_each(|index| load.fault(&cluster.name(*index), Fault::Cut));
        links.iter().for_each(|(from, to)| cluster.network().set(*from, *to, LinkState::Cut));
        pass(LEASE * 2).await;
        until_all_users_are_served(&cluster, (0..3).find(|index| !affected.contains(index)).expect("an unaffected node")).await;
        cluster.network().heal();
        cluster.until_healthy().await;
        affected.iter().for_each(|index| load.fault(&cluster.name(*index), Fault::Heal));
    }
    // A small delay is not recorded as a fault, so clients must see no errors.
    for (from, to) in [(0, 1), (1, 0), (0, 2), (2, 0)] {
        cluster.network().set(from, to, LinkState::Slow(Duration::from_millis(20)));
    }
    load.until_more_publishes(40).await;
    cluster.network().break_links(0, 1);
    load.until_more_publishes(30).await;
    cluster.network().heal();
    cluster.until_healthy().await;
    assert_enough_samples(&load.finish(&cluster).await);
}
