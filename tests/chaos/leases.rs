//! A lease lasts its real duration, even if the wall clock that ledger time comes from jumps.

use std::time::Duration;

use engage::util::clock;
use serde_json::json;

use crate::UNAVAILABLE;
use crate::clocks::Clock;
use crate::scenario::{CLOCKS_OFF_S, Needs, Testbed};
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::wait::pass;

/// The lease that `Plan` sets.
const LEASE: Duration = Duration::from_secs(3);
/// Ledger time has millisecond resolution, and the node notices a lost connection slightly late.
const ROUNDING: Duration = Duration::from_millis(50);
const BETWEEN_READS: Duration = Duration::from_millis(50);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn lease_survives_a_forward_clock_jump() {
    let testbed = Testbed::build(Needs { clocks: true, ..Needs::default() }).expect(UNAVAILABLE);
    let cluster = Cluster::start(Plan::of(1).on_hosts(testbed.hosts())).await;
    let (api, address, user) = (cluster.admin(), cluster.member(0).address(), fresh("user"));
    let mut laptop = Hello::new(&user, "laptop").connect_to(&address).await;
    laptop.expect("caught_up").await;
    let mut phone = Hello::new(&user, "phone").connect_to(&address).await;
    phone.expect("caught_up").await;
    api.queue(&user, &json!({"id": "held", "payload": 1})).await;
    phone.expect("offer").await;

    let lost = clock::monotonic();
    lose(phone);
    testbed.clocks().set(0, Clock::Off(CLOCKS_OFF_S));
    // Each read advances ledger time.
    let path = format!("/v1/users/{user}");
    let read = async {
        loop {
            api.get(&path).await.ok(200);
            pass(BETWEEN_READS).await;
        }
    };
    let offer = tokio::select! {
        offer = laptop.expect("offer") => offer,
        () = read => unreachable!("the read loop never ends"),
    };
    let waited = clock::monotonic() - lost;

    let hour_ms = CLOCKS_OFF_S.unsigned_abs() * 1_000;
    let at = offer["at"].as_u64().expect("a time");
    assert!(at + 60_000 > clock::wall_ms() + hour_ms, "the node's clock did not jump");
    assert!(waited + ROUNDING >= LEASE, "the lease is {LEASE:?}, but the delivery moved after {waited:?}");
}

/// Ends a connection without a Close frame.
fn lose(device: Device) {
    drop(device);
}
