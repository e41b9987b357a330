//! The element picker's delivery and result.

use engage::ledger::model::command::Attach;
use engage::ledger::model::reply::State;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::targeting::device::DeviceContext;
use engage::ledger::{Command, Reply};
use serde_json::json;

use crate::audience::targeting::{restart, start_test};
use crate::campaign::campaigns::{edited, nps, put};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

const ID: &str = "engage:picker";
const OFFER: &str = "laptop: offer engage:picker #1 step 1/1";
const WITHDRAW: &str = "laptop: withdraw engage:picker Withdrawn";
const PICKED: &str = r#"{"selector":"nav"}"#;

fn start(harness: &mut Harness) -> Vec<String> {
    let applied = harness.apply(Command::StartPicker { user: harness.user.clone() });
    harness.lines(&applied.effects)
}

fn withdraw(harness: &mut Harness) -> Vec<String> {
    let applied = harness.apply(Command::WithdrawPicker { user: harness.user.clone() });
    harness.lines(&applied.effects)
}

fn pick(harness: &mut Harness) -> String {
    confirmed(&harness.ack_with("laptop", harness.build_ack(ID, 1, Some(PICKED))).0)
}

/// Returns the picker's state and whether it has the picked data, after a snapshot round trip.
fn read(harness: &mut Harness) -> Option<(State, bool)> {
    restart(harness);
    match harness.ledger.query_targeting(&TargetingQuery::Picker(harness.user.clone()), LedgerTime(harness.now)) {
        TargetingReply::Picker(picker) => picker.map(|picker| (picker.state, picker.data.is_some_and(|data| data.0 == PICKED))),
        other => panic!("{other:?}"),
    }
}

#[test]
fn picker_reaches_a_browser_and_keeps_its_newest_result_for_an_hour() {
    let mut harness = Harness::new();
    let context = DeviceContext::from_json(json!({"platform": "ios"}).as_object().unwrap());
    harness.attach_with(Attach { context, ..harness.hello("phone") });
    start(&mut harness);
    assert_eq!(read(&mut harness), Some((State::Queued, false)));
    harness.attach("laptop");
    let replaced = harness.build_ack(ID, 1, Some(PICKED));
    assert_eq!(start(&mut harness), [WITHDRAW, OFFER]);
    harness.ack_with("laptop", replaced);
    assert_eq!(read(&mut harness), Some((State::Offered, false)));
    assert_eq!(withdraw(&mut harness), [WITHDRAW]);
    assert_eq!(read(&mut harness), Some((State::Withdrawn, false)));

    start(&mut harness);
    assert_eq!([pick(&mut harness), pick(&mut harness)], ["Completed 1/1 yours"; 2]);
    withdraw(&mut harness);
    harness.advance(HOUR - 1);
    assert_eq!(read(&mut harness), Some((State::Completed, true)));
    harness.advance(1);
    assert_eq!((read(&mut harness), harness.ledger.outcomes().last(), harness.response_changes.len()), (None, 0, 0));
}

#[test]
fn picker_survives_edits_and_a_full_ledger_but_not_a_merge_or_erasure() {
    let mut harness = visitor();
    put(&mut harness, nps());
    harness.attach("laptop");
    start(&mut harness);
    merge(&mut harness);
    assert_eq!(read(&mut harness), None);
    let redirected = Reply::Merged(Box::new(Command::StartPicker { user: user("ann") }));
    assert_eq!(harness.apply(Command::StartPicker { user: user("anon") }).reply, redirected);

    harness.attach("laptop");
    start(&mut harness);
    put(&mut harness, edited("{}", 2));
    start_test(&mut harness);
    harness.fill_ledger();
    assert_eq!(harness.apply(Command::StartPicker { user: user("bob") }).reply, Reply::Full);
    pick(&mut harness);
    harness.ack("laptop", "nps", 3);
    assert_eq!(read(&mut harness), Some((State::Completed, true)));
    harness.apply(Command::Forget { user: user("ann") });
    assert_eq!(read(&mut harness), None);
}
