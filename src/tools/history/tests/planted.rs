//! Checks that each rule detects a deliberately planted violation.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::samples::{Sample, key, payload};
use crate::tools::history::record::{Event, Fault, Key, Leave, Publish, Targets, Transport, Window};

/// All rule names.
pub(crate) const NAMES: [&str; 37] = [
    "G1",
    "G10",
    "G11",
    "G12",
    "G13",
    "G14",
    "G15",
    "G16",
    "G2",
    "G3",
    "G4",
    "G5",
    "G6",
    "G8",
    "G9",
    "S1",
    "buffer",
    "campaign",
    "carry",
    "conservation",
    "copy",
    "history",
    "in flight",
    "list",
    "max offers",
    "one winner",
    "phantom",
    "refused",
    "replicas agree",
    "request",
    "settles once",
    "step fell",
    "tags",
    "trigger",
    "twice",
    "unsettled",
    "webhook",
];

fn other() -> Key {
    Key::new("u", "y", "w")
}

/// The same engagement in the next window.
fn next() -> Key {
    Key::new("u", "x", "w2")
}

fn window(session: u64, id: &str, opened_at: u64) -> Event {
    Event::Window { session, window: Window { id: id.to_owned(), opened_at, closes_at: opened_at + 1_000 } }
}

fn offer(key: Key, step: u64, at: u64, data: Value, payload: Value) -> Event {
    Event::Offer { session: 3, key, offer: 2, step, at, data, payload }
}

fn half() -> Sample {
    Sample::held().ack(1, 1).confirm(1, 1, "in_progress").end(1, Leave::Closed)
}

type Planted = (&'static str, &'static str, Sample);

fn settling() -> Vec<Planted> {
    let open_before = || Sample::held().hello(2).ack(1, 2).confirm(1, 2, "completed");
    vec![
        ("offered to a hello after its confirm", "G1", Sample::settled().hello(3).offer(3, 3)),
        ("offered to an open connection with a later ledger time", "G1", open_before().offer(2, 3)),
        ("offered with a later ledger time but received before the confirm", "G1", read_before_the_confirm()),
        ("offered on the connection that had the confirm", "G1", Sample::settled().offer_at(1, 3, 0)),
        ("settled by two devices", "one winner", Sample::settled().hello(2).ack(2, 2).confirm(2, 2, "completed")),
        ("accepted and then lost", "G2", Sample::settled().publish_other(2, "y").created(2, other(), 9_999_999).outcome(None, "c1")),
        ("confirmed, and not in the feed", "G2", Sample::settled().outcome(None, "c1")),
        ("confirmed as completed but expired in the feed", "G2", Sample::settled().outcome(None, "c1").outcome(Some("expired"), "c2")),
        ("open in the API but completed in the feed", "G2", Sample::whole().then(Event::Last { key: key(), state: "shown".to_owned() })),
        ("settled twice in the feed", "settles once", Sample::whole().outcome(Some("completed"), "c3")),
        ("published in the feed but neither settled nor open", "conservation", Sample::held().outcome(None, "c1")),
        ("settled in the feed without a published outcome", "conservation", Sample::settled().outcome(Some("completed"), "c1")),
        ("completed with an invalid reason", "conservation", Sample::settled().outcome(None, "c1").feed(key(), "completed", Some("ttl"))),
        ("settled, and then in progress", "unsettled", Sample::settled().confirm(1, 2, "in_progress")),
        ("settled state changed", "unsettled", Sample::settled().confirm(1, 2, "expired")),
        ("offered to a hello after it was withdrawn", "G10", Sample::held().taken_back(2, "withdrawn").hello(2).offer(2, 1)),
        ("confirmed, and not in the export", "G11", Sample::settled().export(&[])),
        ("answer replaced by an offline device", "G16", super::responses::two_devices(&serde_json::json!({"a": 2, "b": 2}))),
        ("late answer not in the export", "G12", super::responses::dropped_late_answer()),
        ("withdrawal reports queued", "G10", Sample::held().taken_back(2, "queued")),
        ("withdrawal reports withdrawn but the feed has completed", "G10", Sample::whole().taken_back(2, "withdrawn")),
    ]
}

fn read_before_the_confirm() -> Sample {
    let sample = Sample::held().hello(2).ack(1, 2);
    let at = sample.at();
    let late = Event::Confirm {
        session: 1,
        key: key(),
        step: 2,
        state: "completed".to_owned(),
        yours: true,
        at,
        reference: Some(2),
        stored: None,
    };
    sample.withdraw(1, "moved").offer(2, 1).then(late)
}

fn publishing() -> Vec<Planted> {
    let refused = || Sample::new(Targets::Active).publish(1).refused(1).hello(1);
    let full = || Sample::new(Targets::Active).with(|run| run.buffer_max = Some(1)).publish(1).publish_other(2, "y");
    let own_window =
        Publish { call: 2, user: "u".to_owned(), id: "x".to_owned(), window_ms: Some(100), payload: payload(), ..Publish::default() };
    let carried = Sample::whole().with(|run| run.carry_ms = Some(60_000)).feed(key(), "completed", None);
    let with_limit = |max_offers| {
        let publish = Publish { call: 1, user: "u".to_owned(), id: "x".to_owned(), max_offers, payload: payload(), ..Publish::default() };
        Sample::new(Targets::Active).then(Event::Publish(publish)).published(1, 201, "queued").hello(1)
    };
    vec![
        ("publish times out without a fault", "refused", Sample::held().publish(2).gave_up(2)),
        ("created twice", "G3", Sample::held().publish(2).published(2, 201, "queued")),
        (
            "created while its own window is open",
            "G3",
            Sample::new(Targets::Active).publish(1).created(1, key(), 1_000_500).then(Event::Publish(own_window)).created(
                2,
                next(),
                1_000_550,
            ),
        ),
        ("409 for identical content", "G3", Sample::held().publish(2).published(2, 409, "queued")),
        ("duplicate of a settled delivery reports offered", "G3", Sample::settled().publish(2).published(2, 200, "offered")),
        ("duplicate reports an outdated step", "G3", half().publish(2).published(2, 200, "in_progress")),
        ("a second publish whose payload wins", "G3", second_payload()),
        ("offered in the next window within carry", "carry", carried.hello(3).offer_of(3, next())),
        ("rejected with buffer_full but offered", "buffer", refused().offer(1, 1)),
        ("buffer exceeds its limit", "buffer", full().feed(key(), "published", None).feed(other(), "published", None)),
        ("offered more than max_offers times", "max offers", with_limit(1).offer_number(1, 2)),
        ("an outcome that the webhook never got", "webhook", hooked().received("c1").outcome(None, "c1").outcome(Some("completed"), "c2")),
        ("offered again after a merge", "G1", Sample::settled().recorded_for("anon").merge("anon").hello(3).offer(3, 1)),
        ("campaign offered twice", "campaign", campaign().hello(3).offer_of(3, next())),
        (
            "campaign counts a user twice",
            "campaign",
            campaign().feed(key(), "published", None).feed(key(), "expired", None).counted("expired", 2),
        ),
        (
            "webhook receives outcomes out of order",
            "webhook",
            hooked().received("c2").received("c1").outcome(None, "c1").outcome(Some("completed"), "c2"),
        ),
        ("offer count decreases", "max offers", with_limit(0).offer_number(1, 4).withdraw(1, "moved").offer_number(1, 3)),
    ]
}

fn campaign() -> Sample {
    Sample::new(Targets::Active).campaign(payload()).hello(1).offer(1, 1)
}

fn hooked() -> Sample {
    Sample::new(Targets::Active).hooked().publish(1).published(1, 201, "queued").hello(1).offer(1, 1).ack(1, 2).confirm(1, 2, "completed")
}

fn second_payload() -> Sample {
    let second = Publish { call: 2, user: "u".to_owned(), id: "x".to_owned(), payload: json!(2), ..Publish::default() };
    let sample = Sample::held().then(Event::Publish(second)).published(2, 409, "offered").withdraw(1, "moved").hello(3);
    let at = sample.at();
    sample.then(offer(key(), 1, at, json!(null), json!(2)))
}

fn offering() -> Vec<Planted> {
    let at = half().at() + 20;
    let two = || Sample::held().hello(2);
    let crowded = Sample::held().publish_other(2, "y").publish_other(3, "z").offer_of(1, other()).offer_of(1, Key::new("u", "z", "w"));
    let again = || half().hello(3).ack_of_hello(2);
    vec![
        ("restarts from the first step", "G4", half().hello(3).offer(3, 1)),
        ("resumes beyond the acked step", "G4", half().hello(3).offer(3, 4)),
        ("resumes with data that was never sent", "G4", half().hello(3).then(offer(key(), 2, at, json!({"step": 9}), payload()))),
        ("a step back", "step fell", half().hello(3).offer(3, 2).withdraw(3, "moved").offer(3, 1)),
        ("held by two", "G5", two().offer(2, 1)),
        ("before the lease was over", "G5", two().end(1, Leave::Lost).wait(5).offer(2, 1)),
        ("node killed less than a lease ago", "G5", two().fault("n1", Fault::Kill).wait(5).offer(2, 1).wait(60)),
        ("unreliable links while the holder's node is up", "G5", two().fault("n2", Fault::Loss).wait(60).offer(2, 1)),
        (
            "node paused less than a lease after links became unreliable",
            "G5",
            two().fault("n2", Fault::Loss).fault("n1", Fault::Pause).wait(5).offer(2, 1),
        ),
        (
            "node paused long after links recovered",
            "G5",
            two().fault("n2", Fault::Loss).fault("n2", Fault::Heal).wait(101).fault("n1", Fault::Pause).wait(5).offer(2, 1),
        ),
        (
            "lost after connecting once a partition had healed",
            "G5",
            Sample::held_after(&[Fault::Cut, Fault::Heal]).hello(2).wait(4).end(1, Leave::Lost).wait(5).offer(2, 1),
        ),
        (
            "lost after connecting in a partition less than a lease ago",
            "G5",
            Sample::held_after(&[Fault::Cut]).fault("n1", Fault::Heal).hello(2).end(1, Leave::Lost).wait(1).offer(2, 1),
        ),
        ("another node's kill", "G5", two().fault("n2", Fault::Kill).wait(60).offer(2, 1)),
        ("holder reconnects in time with the key open", "G5", two().end(1, Leave::Lost).hello_with(3, &[key()]).wait(80).offer(2, 1)),
        ("holder closes after the second offer", "G5", two().offer(2, 1).end(1, Leave::Closed)),
        ("withdraw sent after the second offer", "G5", two().offer(2, 1).withdraw(1, "moved")),
        ("a clock that jumped excuses nothing", "G5", two().fault("n1", Fault::ClockJump).offer(2, 1)),
        (
            "partition and clock jump less than a lease ago",
            "G5",
            two()
                .with(|run| run.lease_ms = 2_000)
                .fault("n1", Fault::Cut)
                .fault("n2", Fault::ClockJump)
                .wait(100)
                .offer_at(2, 1, 5_000_000),
        ),
        ("offered before the response to an ack in the hello", "G9", again().offer(3, 2)),
        ("at the step that its hello's ack confirmed", "G9", again().confirm_of_hello(3, 2, "in_progress").offer(3, 2)),
        ("though its hello's ack settled it", "G9", again().confirm_of_hello(3, 2, "completed").offer(3, 3)),
        ("offered to the connection that holds it", "twice", Sample::held().offer(1, 1)),
        ("offered although listed in open", "twice", Sample::held().end(1, Leave::Lost).hello_with(3, &[key()]).offer(3, 1)),
        ("exceeds max_in_flight", "in flight", crowded),
        ("payload was never published", "phantom", Sample::held().hello(3).then(offer(key(), 1, at, json!(null), json!(1)))),
        ("engagement was never published", "phantom", Sample::held().offer_of(1, other())),
        ("offered before the publish", "phantom", Sample::new(Targets::Active).hello(1).offer(1, 1).publish(1)),
        ("to another user", "phantom", to_another_user()),
        ("offered to the wrong device", "phantom", Sample::held().hello(2).offer_of(2, key().on("phone"))),
        ("completed without an ack", "phantom", Sample::held().outcome(None, "c1").outcome(Some("completed"), "c2")),
    ]
}

fn to_another_user() -> Sample {
    Sample::held().then(stranger("n1")).then(Event::Welcome { session: 5, window: None }).offer(5, 1)
}

fn stranger(node: &str) -> Event {
    let (user, device, node) = ("somebody".to_owned(), "tablet".to_owned(), node.to_owned());
    Event::Hello { session: 5, user, device, node, visible: true, max_in_flight: 1, open: vec![], transport: Transport::Websocket }
}

fn running() -> Vec<Planted> {
    let ended = |session, code| Event::Ended { session, code };
    let error = |code: &str, retry| Event::Error { session: 1, code: code.to_owned(), retry, reference: None };
    let closing_at = |at| Sample::new(Targets::Active).publish(1).created(1, key(), at).hello(1);
    let (closed, lasting) = (closing_at(1_000_020), closing_at(9_999_999));
    vec![
        ("ledger time goes backwards on a connection", "G6", half().hello(3).offer_at(3, 2, 5)),
        ("ledger time goes backwards after a hello", "G6", Sample::held().hello(2).withdraw(1, "moved").offer_at(2, 1, 1_000_001)),
        ("ledger time goes backwards after an ack", "G6", ack_before_its_time()),
        ("offered after its window closed", "G6", closed.clone().offer(1, 1)),
        ("one window ID with two time ranges", "G6", Sample::held().then(window(1, "v", 5)).then(window(1, "v", 6))),
        ("overlapping windows", "G6", Sample::held().then(window(1, "v", 500)).then(window(1, "v2", 1_400))),
        ("closing time changes", "G6", closed.publish(2).created(2, key(), 1_000_030)),
        ("expired before its window closed", "G6", lasting.feed(key(), "expired", Some("window_closed"))),
        ("ended on a node without a fault", "G8", Sample::held().fault("n2", Fault::Kill).then(ended(1, None))),
        ("disconnected after a clock jump", "G8", Sample::held().fault("n1", Fault::ClockJump).then(ended(1, None))),
        ("replaced without a second connection", "G8", Sample::held().then(ended(1, Some(4409)))),
        ("error during another node's pause", "G8", Sample::held().fault("n2", Fault::Pause).then(error("unavailable", true))),
        ("permanent error during a slow disk", "G8", Sample::held().fault("n2", Fault::SlowDisk).then(error("unknown_delivery", false))),
        ("ack without a response", "G8", Sample::held().ack(1, 1).wait(500).end(1, Leave::Closed)),
        ("hello without a response", "G8", Sample::held().then(stranger("n1")).wait(500).end(1, Leave::Closed)),
        ("offered to a device in another account", "tags", super::tags::two_accounts(14).offer(2, 1)),
        ("offered one event too early", "trigger", super::triggers::one_short().offer(1, 1)),
        ("an offer passes over the device used last", "S1", super::usage::on_phone().offer(2, 1)),
        ("offered after a removal", "list", super::lists::listed().then(super::lists::unlisted("x", "u")).hello(1).offer(1, 1)),
        ("two offers under a cap of one", "G14", super::cap::history("offered a 1, offered b 1")),
        ("manual campaign offered automatically", "request", super::requests::history("once manual, offer w1")),
        ("completed campaign returns", "G15", super::requests::history("rules 10, repeat automatic, offer w1, completed w1, offer w2")),
        ("variant changes in a later round", "G13", super::variants::history("u has a w1, u has b w2")),
        ("the feed omits a response", "copy", super::copy::history(Vec::new(), &[9])),
        ("replicas diverge", "replicas agree", Sample::held().replica("n1", 7, "aa").replica("n2", 7, "ab")),
        ("offer to an unknown session", "history", Sample::held().offer(9, 1)),
        ("response to an unknown call", "history", Sample::held().published(9, 201, "queued")),
    ]
}

fn ack_before_its_time() -> Sample {
    let late = Event::Confirm {
        session: 2,
        key: key(),
        step: 1,
        state: "shown".to_owned(),
        yours: false,
        at: 1_000_055,
        reference: Some(1),
        stored: None,
    };
    Sample::new(Targets::All).publish(1).published(1, 201, "queued").hello(1).hello(2).offer(1, 1).ack(2, 1).then(late)
}

#[test]
fn valid_history_passes() {
    assert_eq!(crate::tools::history::check_history(&Sample::whole().entries).violations, []);
}

#[test]
fn planted_violations_are_detected() {
    let planted: Vec<Planted> = [settling(), publishing(), offering(), running()].concat();
    let missed: Vec<_> = planted
        .iter()
        .filter(|(_, rule, sample)| !sample.broken().contains(rule))
        .map(|(name, rule, sample)| (name, rule, sample.broken()))
        .collect();
    assert!(missed.is_empty(), "{missed:#?}");
    let rules: BTreeSet<&str> = planted.iter().map(|(_, rule, _)| *rule).collect();
    assert_eq!(rules.into_iter().collect::<Vec<_>>(), NAMES, "every rule has a planted violation");
}

#[test]
fn delivery_is_not_counted_until_its_last_ack_is_confirmed() {
    let is_over_limit = |sample: Sample| {
        let published = sample.publish_other(2, "y").publish_other(3, "z");
        published.offer_of(1, other()).offer_of(1, Key::new("u", "z", "w")).broken().contains(&"in flight")
    };
    let pipelined = || Sample::held().ack(1, 1).ack(1, 2).confirm(1, 1, "in_progress");
    assert!(!is_over_limit(pipelined()));
    assert!(is_over_limit(pipelined().confirm(1, 2, "in_progress")));
}
