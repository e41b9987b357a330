//! Valid and invalid histories of a user whose devices are in different accounts.

use serde_json::json;

use super::samples::{Sample, key, payload};
use crate::tools::history::record::{Event, Fault, Leave, OnRequest, Session, Tags, Targets};

const PHONE: Session = 1;
const LAPTOP: Session = 2;
/// More steps than a renewal may take.
const LONG: u64 = 400;

fn account(id: &str) -> Tags {
    Tags::from_iter([("account.id".to_owned(), json!(id))])
}

fn token(session: Session, id: &str) -> Event {
    Event::Tags { session, tags: account(id) }
}

/// A campaign for `acme`. The phone is in that account, and the laptop is in `tiny`.
pub(super) fn two_accounts(version: u16) -> Sample {
    let audience = Event::Audience { campaign: "x".to_owned(), tags: account("acme") };
    let launched = Sample::new(Targets::Active).then(Event::Rules { version }).then(audience).campaign(payload());
    launched.hello(PHONE).then(token(PHONE, "acme")).hello(LAPTOP).then(token(LAPTOP, "tiny"))
}

fn switched() -> Sample {
    two_accounts(14).then(token(PHONE, "tiny"))
}

fn begun() -> Sample {
    two_accounts(14).offer(PHONE, 1).ack(PHONE, 1).confirm(PHONE, 1, "in_progress")
}

fn exported(sample: Sample, id: &str) -> Sample {
    let attributes = Some(account(id));
    let response =
        Event::Response { key: key(), state: "in_progress".to_owned(), step: 1, data: json!({"step": 1}), late: false, attributes };
    sample.then(Event::Export { id: "x".to_owned() }).then(response).then(Event::Exported { id: "x".to_owned() })
}

#[test]
fn tags_of_another_device_are_detected() {
    let cases = [
        ("offered in the other account", two_accounts(14).offer(LAPTOP, 1)),
        ("offered during a fault", two_accounts(14).fault("n3", Fault::Kill).offer(LAPTOP, 1)),
        ("offered before the device switches", two_accounts(14).offer(LAPTOP, 1).then(token(LAPTOP, "acme"))),
        ("offered long after a switch", switched().wait(LONG).offer(PHONE, 1)),
        (
            "offered with the tags of an earlier connection",
            two_accounts(14).end(PHONE, Leave::Closed).hello(3).then(token(3, "tiny")).offer(3, 1),
        ),
        ("response in the other account", exported(begun(), "tiny")),
    ];
    for (name, sample) in cases {
        assert_eq!(sample.broken(), ["tags"], "{name}");
    }
}

#[test]
fn own_tags_and_exemptions_pass() {
    let requestable = Event::Requestable { campaign: "x".to_owned(), on_request: OnRequest::Once, automatic: true };
    let cases = [
        ("matching device", two_accounts(14).offer(PHONE, 1)),
        ("switched into the account", two_accounts(14).then(token(LAPTOP, "acme")).offer(LAPTOP, 1)),
        ("renewal in flight", switched().offer(PHONE, 1)),
        ("renewal delayed by a fault", switched().fault("n3", Fault::Kill).wait(LONG).offer(PHONE, 1)),
        ("begun", begun().end(PHONE, Leave::Closed).offer(LAPTOP, 2)),
        ("unknown tags", two_accounts(14).end(PHONE, Leave::Closed).hello(3).offer(3, 1)),
        ("requestable", two_accounts(14).then(requestable).offer(LAPTOP, 1)),
        ("tags per user", two_accounts(13).offer(LAPTOP, 1)),
        ("response in the device's account", exported(begun(), "acme")),
        ("response before a switch", exported(begun().then(token(PHONE, "tiny")), "acme")),
    ];
    for (name, sample) in cases {
        assert_eq!(sample.broken(), [""; 0], "{name}");
    }
}
