//! Checks that unusual but valid histories produce no violations.

use serde_json::json;

use super::samples::{Sample, key, payload};
use crate::tools::history::record::{Clocks, Event, Fault, Key, Leave, Publish, Scope, Targets, Window};

fn error(session: u64) -> Event {
    Event::Error { session, code: "unavailable".to_owned(), retry: true, reference: Some(1) }
}

fn ended(session: u64, code: Option<u16>) -> Event {
    Event::Ended { session, code }
}

fn publish(change: impl FnOnce(&mut Publish)) -> Event {
    let mut publish = Publish { call: 1, user: "u".to_owned(), id: "x".to_owned(), payload: payload(), ..Publish::default() };
    change(&mut publish);
    Event::Publish(publish)
}

fn next() -> Key {
    Key::new("u", "x", "w2")
}

type Case = (&'static str, Sample);

#[test]
fn unusual_valid_histories_pass() {
    let verdict_of = [moving(), resuming(), disturbed(), publishing(), settling(), timing()]
        .concat()
        .into_iter()
        .map(|(name, sample)| (name, crate::tools::history::check_history(&sample.entries).violations));
    let found: Vec<_> = verdict_of.filter(|(_, violations)| !violations.is_empty()).collect();
    assert!(found.is_empty(), "{found:#?}");
}

fn moving() -> Vec<Case> {
    let two = || Sample::held().hello(2);
    vec![
        ("offered again after a lost connection's lease expired", two().end(1, Leave::Lost).wait(10).offer(2, 1)),
        ("offered again after a close", two().end(1, Leave::Closed).offer(2, 1)),
        ("moved by a withdraw", two().withdraw(1, "moved").offer(2, 1)),
        ("moved by a withdraw that was read later", moved_and_read_later()),
        ("taken over by a second connection without it", Sample::held().end(1, Leave::Lost).hello(3).hello(2).offer(2, 1)),
        ("withdraw lost with its connection", two().offer(2, 1).end(1, Leave::Lost)),
        ("withdraw lost with its node", two().offer(2, 1).fault("n1", Fault::Kill).then(ended(1, None))),
        ("node paused a lease ago", two().fault("n1", Fault::Pause).wait(10).offer(2, 1).fault("n1", Fault::Resume)),
        (
            "node paused after its link had been unreliable for a while",
            two().fault("n2", Fault::Loss).wait(8).fault("n1", Fault::Pause).wait(5).offer(2, 1),
        ),
        ("a node that was cut off a lease ago", two().fault("n1", Fault::Cut).wait(10).offer(2, 1)),
        (
            "lost after connecting in a partition a lease ago",
            Sample::held_after(&[Fault::Cut]).fault("n1", Fault::Heal).hello(2).wait(3).end(1, Leave::Lost).wait(5).offer(2, 1),
        ),
        ("one-way partition a lease ago", two().fault("n1", Fault::CutOneWay).wait(10).offer(2, 1)),
        ("a node that was wiped a lease ago", two().fault("n1", Fault::Wipe).wait(10).offer(2, 1)),
        ("node disconnected its clients", two().fault("n1", Fault::Stop).offer(2, 1).then(ended(1, Some(1012)))),
        ("node was removed", two().fault("n1", Fault::Remove).offer(2, 1).then(ended(1, Some(1012)))),
        ("hidden and disconnected before the withdraw arrived", hidden_and_dead()),
        ("hidden, and the withdraw was lost with a link", hidden().fault("n2", Fault::Loss).offer(2, 1).fault("n2", Fault::Heal)),
        ("hidden, and the withdraw was lost with a link that was too slow", hidden().fault("n2", Fault::Delay).offer(2, 1)),
        (
            "snoozed while a new offer was in flight",
            two().withdraw(1, "moved").dismiss(1).offer(1, 1).dismissed(1, "offered").wait(20).offer(2, 1),
        ),
        ("snoozed by its holder", two().dismiss(1).dismissed(1, "offered").wait(20).offer(2, 1)),
        ("closed between the decision and the receipt of the offer", closed_meanwhile()),
        ("withdrawn by the edge on lease expiry after the move was decided", withdrawn_meanwhile()),
        ("a replaced connection", Sample::held().hello(3).then(ended(1, Some(4409)))),
        ("shared by two devices", shared()),
        (
            "shared progress with one step per device",
            shared().ack(1, 1).confirm(1, 1, "in_progress").ack(2, 2).confirm(2, 2, "completed").withdraw(1, "done_elsewhere"),
        ),
        ("shared and offered again with its own count", shared().withdraw(1, "moved").offer_number(1, 1)),
        ("a delivery for each device", one_for_each_device()),
    ]
}

fn resuming() -> Vec<Case> {
    vec![
        ("resumes at the next step", Sample::held().ack(1, 1).confirm(1, 1, "in_progress").end(1, Leave::Closed).hello(3).offer(3, 2)),
        ("ack committed but not confirmed", Sample::held().ack(1, 1).end(1, Leave::Lost).hello(3).offer(3, 2)),
        ("ack not committed", Sample::held().ack(1, 1).end(1, Leave::Lost).hello(3).offer(3, 1)),
        ("on the screen, and not offered again", Sample::held().end(1, Leave::Lost).hello_with(3, &[key()]).ack(3, 1)),
        ("withdrawn and offered again", Sample::held().withdraw(1, "moved").offer(1, 1)),
        (
            "an ack in the next hello",
            Sample::held().ack(1, 1).end(1, Leave::Lost).hello(3).ack_of_hello(1).confirm_of_hello(3, 1, "in_progress").offer(3, 2),
        ),
        ("ack in a hello rejected with a retryable error", refused_in_hello()),
        ("snoozed and offered again", Sample::held().dismiss(1).dismissed(1, "offered").wait(20).offer_number(1, 2)),
        ("an ack that a close overtook", Sample::held().ack(1, 1).end(1, Leave::Closed).wait(900).fault("n2", Fault::Kill)),
        ("a confirm of an earlier step that was read later", confirms_that_crossed()),
    ]
}

fn disturbed() -> Vec<Case> {
    let slow = |kind| Sample::held().fault("n2", kind).ack(1, 1).wait(400).then(error(1)).fault("n2", Fault::Heal);
    vec![
        ("errors of a node that was paused", Sample::held().fault("n1", Fault::Pause).ack(1, 1).then(error(1))),
        ("errors without a quorum", Sample::held().fault("all", Fault::NoMajority).ack(1, 1).then(error(1))),
        ("late, since another node's links are slow", slow(Fault::Delay)),
        ("late, since another node's disk is slow", slow(Fault::SlowDisk)),
        ("a node that joins has no clients to lose", Sample::held().fault("n4", Fault::Join).fault("n4", Fault::Start)),
    ]
}

fn publishing() -> Vec<Case> {
    let other = |call| Sample::held().fault("all", Fault::NoMajority).publish_other(call, "y");
    let nobody = || Sample::new(Targets::Active).publish(1);
    let full = || nobody().with(|run| run.buffer_max = Some(1)).published(1, 201, "queued").publish_other(2, "y");
    vec![
        ("call abandoned without a quorum", other(2).gave_up(2)),
        ("publish without a response takes effect later", nobody().unanswered(1).hello(1).offer(1, 1)),
        (
            "abandoned publish takes effect later",
            nobody().fault("all", Fault::NoMajority).gave_up(1).fault("all", Fault::Majority).hello(1).offer(1, 1),
        ),
        ("retried publish is reported as a duplicate", nobody().unanswered(1).published(1, 200, "queued").hello(1).offer(1, 1)),
        ("offer arrives before the publish response", nobody().hello(1).offer(1, 1).published(1, 201, "queued")),
        ("a duplicate", Sample::settled().publish(2).published(2, 200, "completed")),
        ("duplicate in flight while the delivery settles", in_flight_while_settling()),
        (
            "different content with the same ID",
            Sample::held().then(publish(|publish| (publish.call, publish.payload) = (2, json!(2)))).published(2, 409, "offered"),
        ),
        ("rejected with buffer_full", full().refused(2).hello(1).offer(1, 1)),
        ("rejected, then accepted once the buffer has space", room_again()),
        ("published again after its own window closed", own_window_again()),
        (
            "withdrawn and published again in the next window",
            Sample::held().taken_back(2, "withdrawn").publish(3).created(3, next(), 9_999_999).hello(3).offer_of(3, next()),
        ),
        ("withdrawn when it was completed already", Sample::whole().taken_back(2, "completed")),
    ]
}

fn settling() -> Vec<Case> {
    let open = |sample: Sample| sample.then(Event::Last { key: key(), state: "offered".to_owned() });
    let ends = |reason| Sample::held().with(|run| run.buffer_max = Some(1)).outcome(None, "c1").feed(key(), "expired", Some(reason));
    vec![
        ("snoozed and disconnected before the confirm", snoozed_and_lost()),
        ("a campaign whose payload was edited between two offers", edited_campaign()),
        (
            "completed before a merge and published again",
            Sample::settled().recorded_for("anon").merge("anon").publish(2).published(2, 200, "completed"),
        ),
        ("late ack of a settled delivery", late_ack()),
        ("late ack of an expired delivery", ends("window_closed").ack(1, 1).confirm(1, 0, "expired")),
        ("late answer while the buffer is full", late_answer_with_full_buffer()),
        ("feed repeats an outcome", Sample::whole().outcome(Some("completed"), "c2")),
        ("open at the end", open(Sample::held().outcome(None, "c1"))),
        ("expired after max_offers", ends("max_offers")),
        ("dropped for a newer one", dropped_for_a_newer_one()),
        (
            "feed is ahead of the last confirm",
            Sample::held()
                .ack(1, 1)
                .confirm(1, 1, "in_progress")
                .ack(1, 2)
                .end(1, Leave::Lost)
                .outcome(None, "c1")
                .outcome(Some("completed"), "c2"),
        ),
    ]
}

fn timing() -> Vec<Case> {
    let window =
        |id: &str, opened_at| Event::Window { session: 1, window: Window { id: id.to_owned(), opened_at, closes_at: opened_at + 50 } };
    let jumped = || Sample::held().hello(2).fault("n2", Fault::ClockJump);
    let carried = || Sample::settled().outcome(None, "c1").with(|run| run.carry_ms = Some(100)).feed(key(), "completed", None);
    vec![
        ("POST response overtakes that of an earlier ack", posted_and_read_first()),
        ("a rollover", Sample::held().then(window("w", 1_000_010)).wait(5).then(window("w2", 1_000_100))),
        ("offered in the next window after carry", carried_and_over(carried())),
        ("expired in its window, new in the next", expired_and_new()),
        ("resent to its holder after the window closed", resent_after_close()),
        ("a clock that jumped by an hour", jumped().withdraw(1, "moved").offer_at(2, 1, 4_600_000)),
        ("clock jump ends a lease", jumped().end(1, Leave::Lost).offer_at(2, 1, 4_600_000)),
        ("clock jump and a partition a lease ago", jumped().fault("n1", Fault::Cut).wait(10).offer_at(2, 1, 4_600_000)),
        ("nodes an hour behind the clients", behind()),
        ("POST response overtakes the stream", posted()),
        ("confirm from the merge target's ledger, whose time is behind", answered_by_another_ledger()),
        (
            "webhook created later receives only the final outcome",
            Sample::settled().hooked().received("c2").outcome(None, "c1").outcome(Some("completed"), "c2"),
        ),
        (
            "webhook receives duplicates with different cursor suffixes",
            Sample::new(Targets::Active)
                .hooked()
                .publish(1)
                .published(1, 201, "queued")
                .hello(1)
                .offer(1, 1)
                .ack(1, 2)
                .confirm(1, 2, "completed")
                .received("1-1.a")
                .received("1-2.b")
                .received("1-1.c")
                .outcome(None, "1-1.d")
                .outcome(Some("completed"), "1-2.e"),
        ),
        ("replicas at different entries", Sample::held().replica("n1", 7, "aa").replica("n2", 8, "bb").replica("n3", 7, "aa")),
    ]
}

fn moved_and_read_later() -> Sample {
    let sample = Sample::held().hello(2);
    let at = sample.at();
    let withdraw = Event::Withdraw { session: 1, key: key(), reason: "moved".to_owned(), at };
    sample.offer_at(2, 1, at).wait(3).then(withdraw)
}

fn hidden() -> Sample {
    Sample::held().hello(2).then(Event::Visible { session: 1, visible: false })
}

fn hidden_and_dead() -> Sample {
    hidden().end(1, Leave::Lost).offer(2, 1)
}

fn withdrawn_meanwhile() -> Sample {
    let sample = Sample::held().hello(2);
    let at = sample.at();
    sample.wait(50).withdraw(1, "moved").offer_at(2, 1, at)
}

fn closed_meanwhile() -> Sample {
    let sample = Sample::held().hello(2).then(Event::Visible { session: 1, visible: false });
    let at = sample.at();
    sample.wait(2).end(1, Leave::Closed).offer_at(2, 1, at)
}

fn snoozed_and_lost() -> Sample {
    let dismiss = Event::Ack { session: 1, key: key(), step: None, data: json!(null), reference: Some(1), data_step: 0 };
    Sample::held().hello(2).then(dismiss).end(1, Leave::Lost).offer(2, 1)
}

fn posted_and_read_first() -> Sample {
    let asked = Sample::held().ack(1, 1);
    let at = asked.at();
    let ack = |reference| Event::Ack { session: 1, key: key(), step: Some(1), data: json!({"step": 1}), reference, data_step: 0 };
    let confirm = |at, reference| Event::Confirm {
        session: 1,
        key: key(),
        step: 1,
        state: "in_progress".to_owned(),
        yours: false,
        at,
        reference,
        stored: None,
    };
    asked.then(ack(None)).then(confirm(at + 50, None)).then(confirm(at, Some(1)))
}

fn edited_campaign() -> Sample {
    let new = json!({"for": "u", "named": "x", "edit": 1});
    let held = Sample::new(Targets::Active).with(|run| run.buffer_max = Some(0)).campaign(payload()).hello(1).offer(1, 1);
    let moved = held.campaign(new.clone()).withdraw(1, "moved").hello(2);
    let at = moved.at();
    let offer = Event::Offer { session: 2, key: key(), offer: 2, step: 1, at, data: json!(null), payload: new };
    moved.then(offer).feed(key(), "published", None).feed(key(), "expired", Some("ttl")).counted("expired", 1).counted("completed", 0)
}

fn late_ack() -> Sample {
    let sample = Sample::settled().hello(2).ack(2, 1);
    let at = sample.at();
    let late = Event::Confirm {
        session: 2,
        key: key(),
        step: 2,
        state: "completed".to_owned(),
        yours: false,
        at,
        reference: Some(1),
        stored: None,
    };
    sample.then(late)
}

fn shared() -> Sample {
    Sample::new(Targets::All).publish(1).published(1, 201, "queued").hello(1).offer(1, 1).hello(2).offer_number(2, 2)
}

fn one_for_each_device() -> Sample {
    let (phone, laptop) = (key().on("phone"), key().on("laptop"));
    let sample = Sample::new(Targets::All).then(publish(|publish| publish.scope = Scope::Device)).published(1, 201, "queued");
    let sample = sample.hello(1).offer_of(1, phone.clone()).hello(2).offer_of(2, laptop.clone());
    let ack = Event::Ack { session: 1, key: phone.clone(), step: Some(1), data: json!(null), reference: Some(1), data_step: 0 };
    let sample = sample.then(ack);
    let (at, state) = (sample.at(), "completed".to_owned());
    let confirm = Event::Confirm { session: 1, key: phone.clone(), step: 1, state, yours: true, at, reference: Some(1), stored: None };
    let sample = sample.then(confirm).with(|run| run.buffer_max = Some(2)).feed(key(), "published", None);
    let sample = sample.feed(phone.clone(), "offered", None).feed(laptop.clone(), "offered", None).feed(phone, "completed", None);
    sample.feed(laptop, "expired", Some("window_closed"))
}

fn late_answer_with_full_buffer() -> Sample {
    let [y, z] = ["y", "z"].map(|id| Key { id: id.to_owned(), ..key() });
    let sample = one_for_each_device().publish_other(2, "y").created(2, y.clone(), 9_999_999);
    let sample = sample.publish_other(3, "z").created(3, z.clone(), 9_999_999);
    let full = sample.feed(y.clone(), "published", None).feed(z.clone(), "published", None);
    full.feed(key().on("laptop"), "late", None).feed(y, "expired", Some("ttl")).feed(z, "expired", Some("ttl"))
}

fn refused_in_hello() -> Sample {
    let refused = Event::Error { session: 3, code: "unavailable".to_owned(), retry: true, reference: None };
    Sample::held().ack(1, 1).end(1, Leave::Lost).fault("all", Fault::NoMajority).hello(3).ack_of_hello(1).then(refused).offer(3, 1)
}

fn confirms_that_crossed() -> Sample {
    let sample = shared().ack(1, 1).ack(2, 2);
    let at = sample.at();
    let first = Event::Confirm {
        session: 1,
        key: key(),
        step: 1,
        state: "in_progress".to_owned(),
        yours: false,
        at: at - 9,
        reference: Some(1),
        stored: None,
    };
    sample.confirm(2, 2, "completed").then(first)
}

fn in_flight_while_settling() -> Sample {
    Sample::held().ack(1, 2).publish(2).confirm(1, 2, "completed").published(2, 200, "offered")
}

fn room_again() -> Sample {
    let y = Key::new("u", "y", "w");
    let full = Sample::settled().with(|run| run.buffer_max = Some(1)).publish_other(2, "y").refused(2).publish_other(3, "y");
    let taken = full.created(3, y.clone(), 9_999_999).feed(key(), "published", None).feed(key(), "completed", None);
    taken.feed(y.clone(), "published", None).feed(y, "expired", Some("ttl"))
}

fn own_window_again() -> Sample {
    let own = |call| publish(|publish| (publish.call, publish.window_ms) = (call, Some(100)));
    let first =
        Sample::new(Targets::Active).then(own(1)).created(1, key(), 1_000_110).hello(1).offer(1, 1).ack(1, 2).confirm(1, 2, "completed");
    first.wait(20).then(own(2)).created(2, next(), 1_000_400).offer_of(1, next())
}

fn dropped_for_a_newer_one() -> Sample {
    let y = Key::new("u", "y", "w");
    let sample =
        Sample::new(Targets::Active).with(|run| run.buffer_max = Some(1)).publish(1).published(1, 201, "queued").publish_other(2, "y");
    let fed = sample.created(2, y.clone(), 9_999_999).feed(key(), "published", None).feed(key(), "dropped", Some("buffer_full"));
    fed.feed(y.clone(), "published", None).feed(y, "expired", Some("ttl"))
}

fn carried_and_over(sample: Sample) -> Sample {
    let new = sample.wait(30).publish(2).created(2, next(), 9_999_999).hello(3).offer_of(3, next());
    new.feed(next(), "published", None).feed(next(), "expired", Some("ttl"))
}

/// An ack under the old ID after a merge, which the target user's ledger confirms.
fn answered_by_another_ledger() -> Sample {
    let asked = Sample::held().ack(1, 1).confirm(1, 1, "in_progress").merge("visitor").ack(1, 2);
    let (key, state) = (key(), "completed".to_owned());
    asked
        .then(Event::Confirm { session: 1, key, step: 2, state, yours: true, at: 1_000_060, reference: Some(2), stored: None })
        .recorded_for("visitor")
}

/// On a WebSocket this would violate G6.
fn posted() -> Sample {
    let y = || Key::new("u", "y", "w");
    let sample = Sample::held().on_stream(1).publish_other(2, "y").created(2, y(), 9_999_999).ack(1, 1);
    let at = sample.at();
    let streamed = Event::Offer { session: 1, key: y(), offer: 1, step: 1, at, data: json!(null), payload: super::samples::payload() };
    sample.wait(5).confirm(1, 1, "in_progress").then(streamed)
}

fn expired_and_new() -> Sample {
    let first = Sample::new(Targets::Active).with(|run| run.carry_ms = Some(60_000)).publish(1).created(1, key(), 1_000_020);
    let new = first.wait(5).publish(2).created(2, next(), 1_009_000).hello(1).offer_of(1, next());
    let fed = new.feed(key(), "published", None).feed(key(), "expired", Some("window_closed"));
    fed.feed(next(), "published", None).then(Event::Last { key: next(), state: "offered".to_owned() })
}

fn resent_after_close() -> Sample {
    let shown =
        Sample::new(Targets::Active).publish(1).created(1, key(), 1_000_100).hello(1).offer(1, 1).ack(1, 1).confirm(1, 1, "in_progress");
    shown.wait(10).withdraw(1, "moved").offer(1, 2)
}

fn behind() -> Sample {
    let ahead = Sample::new(Targets::Active).with(|run| (run.wall_ms, run.clocks) = (4_600_000, Clocks::Apart));
    let held = ahead.publish(1).published(1, 201, "queued").hello(1).offer(1, 1).hello(2);
    held.end(1, Leave::Closed).offer(2, 1)
}

#[test]
fn moves_are_counted() {
    let moved = Sample::held().hello(2).withdraw(1, "moved").offer(2, 1);
    assert_eq!(crate::tools::history::check_history(&moved.entries).moves, 1);
    let about = crate::tools::history::about(&moved.entries, &crate::tools::history::Violation::new("G5", 0, String::new()).of(&key()));
    // The run, the publish and its response, two hellos and welcomes, two offers and the withdraw.
    assert_eq!(about.len(), 10, "{about:?}");
    assert_ne!(key(), Key { id: "y".to_owned(), ..key() });
}
