//! Checks a connection whose device acks or dismisses over HTTP, under the session of a failed reconnect.

use serde_json::Value;

use super::samples::{Sample, key};
use crate::tools::history::record::{Event, Key, Leave, Session};

const NONE: [&str; 0] = [];

/// The phone holds the delivery in session 1, and has sent the hello of session 3. Session 2 is the laptop's.
fn reconnecting() -> Sample {
    let mut sample = Sample::held().hello(2).hello(3);
    sample.entries.pop().expect("a welcome");
    sample
}

fn reconnect_failed() -> Sample {
    reconnecting().end(3, Leave::Lost)
}

/// Records an ack without a reference, or a dismiss if `step` is `None`.
fn post(sample: Sample, session: Session, step: Option<u64>) -> Sample {
    sample.then(Event::Ack { session, key: key(), step, data: Value::Null, reference: None, data_step: 0 })
}

/// Like [`post`], followed by the confirm.
fn post_confirmed(sample: Sample, session: Session, step: Option<u64>, state: &str) -> Sample {
    post(sample, session, step).confirm_of_hello(session, step.unwrap_or(0), state)
}

/// Offers two more deliveries to session 1, which is its limit.
fn fill(sample: Sample) -> Sample {
    let published = sample.publish_other(2, "y").publish_other(3, "z");
    published.offer_of(1, Key::new("u", "y", "w")).offer_of(1, Key::new("u", "z", "w"))
}

#[test]
fn post_frees_a_slot_of_the_older_connection() {
    assert_eq!(fill(post_confirmed(reconnect_failed(), 3, None, "dismissed")).broken(), NONE);
    assert_eq!(fill(post_confirmed(reconnect_failed(), 3, Some(2), "completed")).broken(), NONE);
    // The response may be late or lost.
    assert_eq!(fill(post(reconnect_failed(), 3, None)).broken(), NONE);
    assert_eq!(fill(post(reconnect_failed(), 3, Some(2))).broken(), NONE);
    assert_eq!(fill(reconnect_failed().on_stream(3).dismiss(3)).broken(), NONE);

    assert_eq!(fill(reconnect_failed()).broken(), ["in flight"]);
    assert_eq!(post(fill(reconnect_failed()), 3, None).broken(), ["in flight"]);
    assert_eq!(fill(post_confirmed(reconnect_failed(), 3, Some(1), "in_progress")).broken(), ["in flight"]);
}

#[test]
fn other_dismisses_free_a_slot_only_with_a_withdraw() {
    let by_laptop = post_confirmed(reconnect_failed(), 2, None, "dismissed");
    let on_socket = Sample::held().hello(3).dismiss(3).dismissed(3, "dismissed");
    let in_hello = post(reconnecting(), 3, None).end(3, Leave::Lost);
    for dismissed in [by_laptop, on_socket, in_hello] {
        assert_eq!(fill(dismissed.clone().withdraw(1, "done_elsewhere")).broken(), NONE);
        assert_eq!(fill(dismissed).broken(), ["in flight"]);
    }
}

#[test]
fn posted_snooze_allows_one_more_offer() {
    let snoozed_in = |session| post_confirmed(reconnect_failed(), session, None, "offered").offer_number(1, 2);
    assert_eq!(snoozed_in(3).broken(), NONE);

    assert_eq!(snoozed_in(3).offer_number(1, 3).broken(), ["twice"]);
    assert_eq!(fill(snoozed_in(3)).broken(), ["in flight"]);
    assert_eq!(snoozed_in(2).broken(), ["twice"]);
}
