//! Valid and invalid histories of a user who is removed from a campaign's list.

use super::samples::{Sample, key, payload};
use crate::tools::history::record::{Event, Leave, Targets};

pub(super) fn listed() -> Sample {
    Sample::new(Targets::Active).campaign(payload())
}

pub(super) fn unlisted(campaign: &str, user: &str) -> Event {
    Event::Unlisted { campaign: campaign.to_owned(), user: user.to_owned() }
}

#[test]
fn offer_after_a_removal_is_detected() {
    let unseen = listed().hello(1).offer(1, 1).end(1, Leave::Closed);
    for sample in [listed(), unseen] {
        assert_eq!(sample.then(unlisted("x", "u")).hello(2).offer(2, 1).broken(), ["list"]);
    }
}

#[test]
fn offers_that_a_removal_allows_pass() {
    let begun = listed().hello(1).offer(1, 1).ack(1, 1).confirm(1, 1, "in_progress").end(1, Leave::Closed);
    let never_offered = listed().feed(key(), "published", None).feed(key(), "withdrawn", Some("publisher"));
    let cases = [
        ("in flight", listed().hello(1).then(unlisted("x", "u")).offer(1, 1)),
        ("begun", begun.then(unlisted("x", "u")).hello(2).offer(2, 2)),
        ("another user", listed().then(unlisted("x", "v")).hello(1).offer(1, 1)),
        ("another campaign", listed().then(unlisted("y", "u")).hello(1).offer(1, 1)),
        ("withdrawal that no total counts", never_offered.then(unlisted("x", "u")).counted("withdrawn", 0)),
    ];
    for (name, sample) in cases {
        assert_eq!(sample.broken(), [""; 0], "{name}");
    }
}
