//! Checks both sides of the limits that slow commits and timeouts reach.

use super::samples::Sample;
use crate::tools::history::record::{Event, Fault, Leave};

const NONE: [&str; 0] = [];

/// Offers the delivery to the laptop, which receives the offer `steps` after its ledger time.
fn offer_after(sample: Sample, steps: u64) -> Sample {
    let at = sample.at();
    sample.offer_at(2, 1, at - 10 * steps)
}

#[test]
fn withdraw_is_in_flight_after_its_commit() {
    let moved = || offer_after(Sample::held().hello(2).wait(60), 57);
    assert_eq!(moved().fault("n1", Fault::Kill).broken(), NONE);
    assert_eq!(moved().end(1, Leave::Lost).broken(), NONE);

    assert_eq!(moved().broken(), ["G5"]);
    assert_eq!(moved().fault("n2", Fault::Kill).broken(), ["G5"]);
    assert_eq!(moved().wait(51).fault("n1", Fault::Kill).broken(), ["G5"]);
    assert_eq!(moved().wait(51).end(1, Leave::Lost).broken(), ["G5"]);
}

#[test]
fn fault_excuses_the_timeout_of_a_message_sent_during_it() {
    let hello: fn(Sample) -> Sample = |sample| {
        let mut sample = sample.end(1, Leave::Closed).hello(3);
        sample.entries.pop().expect("a welcome");
        sample
    };
    let ack = |sample: Sample| sample.ack(1, 1);
    let request = |sample: Sample| sample.then(Event::Request { session: 1, id: "y".to_owned(), reference: 7 });
    for (send, session, reference) in [(hello, 3, None), (ack, 1, Some(1)), (request, 1, Some(7))] {
        let error = |retry| Event::Error { session, code: "unavailable".to_owned(), retry, reference };
        let cut = |node| Sample::held().with(|run| run.request_timeout_ms = 5_000).fault(node, Fault::Cut);
        let sent_in_cut = |node| send(cut(node)).wait(160).fault(node, Fault::Heal).wait(340);
        assert_eq!(sent_in_cut("n1").then(error(true)).broken(), NONE);

        assert_eq!(sent_in_cut("n1").then(error(false)).broken(), ["G8"]);
        assert_eq!(sent_in_cut("n2").then(error(true)).broken(), ["G8"]);
        assert_eq!(send(cut("n1").fault("n1", Fault::Heal).wait(301)).wait(500).then(error(true)).broken(), ["G8"]);
    }
}

#[test]
fn rate_limited_is_accepted_only_above_the_limit() {
    // At twice the allowed rate, message 512 is the first to exceed the burst.
    let send = |count| (0..count).fold(Sample::held(), |sample, _| sample.then(Event::Visible { session: 1, visible: true }));
    let error = |code: &str, retry| Event::Error { session: 1, code: code.to_owned(), retry, reference: None };
    assert_eq!(send(512).then(error("rate_limited", true)).broken(), NONE);

    assert_eq!(send(511).then(error("rate_limited", true)).broken(), ["G8"]);
    assert_eq!(send(512).wait(300).then(error("rate_limited", true)).broken(), ["G8"]);
    assert_eq!(send(512).then(error("rate_limited", false)).broken(), ["G8"]);
    assert_eq!(send(512).then(error("unavailable", true)).broken(), ["G8"]);
}
