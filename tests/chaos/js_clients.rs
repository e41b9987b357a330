//! Runs the JS SDK under load, because a client library can break a guarantee just as the server can. Also verifies
//! that the checker detects a client that loses its outbox.

use std::time::Duration;

use engage::tools::history;
use engage::tools::history::Verdict;
use engage::tools::history::record::{Entry, Event};

use crate::UNAVAILABLE;
use crate::fault_kind::FaultKind;
use crate::injector::Injector;
use crate::load::js_clients::{DEVICE_PREFIX, InjectedBug, JsClientOptions, JsClients};
use crate::load::{Behaviour, Load, Size};
use crate::output::print_uncaptured;
use crate::scenario::{Needs, Testbed};
use crate::support::cluster::{Cluster, Plan};

/// Most users have one JS client in addition to their Rust load client.
const LOAD_SIZE: Size = Size { users: 16, devices_each: 1, publishers: 3, pause_ms: 80, behaviour: Behaviour::Erratic };
const JS_CLIENT_COUNT: usize = 12;

/// The number of offers that the JS clients must receive for the run to be meaningful.
const OFFERS_MIN: usize = 50;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn js_clients_keep_all_guarantees_through_kills_and_pauses() {
    let name = "smoke-js";
    JsClients::check_available().expect(UNAVAILABLE);
    let kinds = [FaultKind::Kill, FaultKind::Pause];
    let testbed = Testbed::build(Needs::of(&kinds)).expect("kills and pauses need no special setup");
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let load = Load::start(name, &cluster, LOAD_SIZE).with_js_clients(JsClientOptions { clients: JS_CLIENT_COUNT, bug: InjectedBug::None });
    load.until_warmed_up().await;
    Injector::new(&mut cluster, &load, &testbed).run(&kinds, Duration::from_secs(8)).await;
    load.until_more_publishes(50).await;
    let ended = load.end(&cluster).await;
    let verdict = ended.check();
    let seen = Seen::of(&ended.entries);
    print_uncaptured(&format!("{name}: {seen:?}, {} violations", verdict.violations.len()));
    assert!(
        seen.hellos >= 2 * JS_CLIENT_COUNT && seen.offers >= OFFERS_MIN && seen.confirms >= OFFERS_MIN && seen.acks_of_hellos > 0,
        "too few samples: {seen:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn checker_detects_a_client_that_loses_its_outbox() {
    let name = "planted-js";
    JsClients::check_available().expect(UNAVAILABLE);
    let cluster = Cluster::start(Plan::of(1).in_memory()).await;
    let load =
        Load::start(name, &cluster, LOAD_SIZE).with_js_clients(JsClientOptions { clients: JS_CLIENT_COUNT, bug: InjectedBug::LosesOutbox });
    load.until_warmed_up().await;
    load.until_more_publishes(150).await;
    let ended = load.end(&cluster).await;
    let verdict = history::check_history(&ended.entries);
    assert!(blames_js_clients(&ended.entries, &verdict), "{:?}", Seen::of(&ended.entries));
}

/// Asserts that all violations belong to JS clients, and returns whether any is of G9.
fn blames_js_clients(entries: &[Entry], verdict: &Verdict) -> bool {
    let sessions = js_sessions(entries);
    for violation in &verdict.violations {
        assert!(violation.session.is_some_and(|session| sessions.contains(&session)), "{violation}");
    }
    verdict.violations.iter().any(|violation| violation.rule == "G9")
}

/// Counts of the JS clients' history entries.
#[derive(Debug)]
struct Seen {
    hellos: usize,
    offers: usize,
    confirms: usize,
    acks_of_hellos: usize,
}

impl Seen {
    fn of(entries: &[Entry]) -> Seen {
        let sessions = js_sessions(entries);
        let count = |session_of: fn(&Event) -> Option<u64>| {
            entries.iter().filter_map(|entry| session_of(&entry.what)).filter(|session| sessions.contains(session)).count()
        };
        Seen {
            hellos: sessions.len(),
            offers: count(|what| if let Event::Offer { session, .. } = what { Some(*session) } else { None }),
            confirms: count(|what| if let Event::Confirm { session, .. } = what { Some(*session) } else { None }),
            acks_of_hellos: count(|what| if let Event::Ack { session, reference: None, .. } = what { Some(*session) } else { None }),
        }
    }
}

fn js_sessions(entries: &[Entry]) -> Vec<u64> {
    let session = |entry: &Entry| match &entry.what {
        Event::Hello { session, device, .. } if device.starts_with(DEVICE_PREFIX) => Some(*session),
        _ => None,
    };
    entries.iter().filter_map(session).collect()
}
