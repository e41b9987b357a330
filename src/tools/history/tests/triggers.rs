//! Valid and invalid histories for triggered campaigns.

use super::samples::{Sample, payload};
use crate::tools::history::check_history;
use crate::tools::history::record::{Event, Targets};

fn trigger() -> Event {
    Event::Trigger { campaign: "x".to_owned(), count: 2 }
}

fn track(user: &str, id: &str) -> Event {
    Event::Track { campaign: "x".to_owned(), user: user.to_owned(), id: id.to_owned(), matches: true }
}

fn unmatched(id: &str) -> Event {
    Event::Track { campaign: "x".to_owned(), user: "u".to_owned(), id: id.to_owned(), matches: false }
}

fn tracked(user: &str, id: &str) -> Event {
    Event::Tracked { campaign: "x".to_owned(), user: user.to_owned(), id: id.to_owned() }
}

fn created() -> Sample {
    Sample::new(Targets::Active).campaign(payload()).hello(1)
}

/// A campaign that requires two events, and a connected user who has sent the first.
pub(crate) fn one_short() -> Sample {
    created().then(trigger()).event("u", "a")
}

trait Events {
    /// Records a matching event and its response.
    fn event(self, user: &str, id: &str) -> Sample;
    fn finished(self) -> Sample;
}

impl Events for Sample {
    fn event(self, user: &str, id: &str) -> Sample {
        self.then(track(user, id)).then(tracked(user, id))
    }

    fn finished(self) -> Sample {
        self.counted("completed", 0)
    }
}

#[test]
fn planted_trigger_violations_are_detected() {
    let cases = [
        ("no event", "after 0 distinct", created().then(trigger()).offer(1, 1)),
        ("repeated event counted twice", "after 1 distinct", one_short().event("u", "a").offer(1, 1)),
        ("unmatched event counted", "after 1 distinct", one_short().then(unmatched("b")).offer(1, 1)),
        ("another user's event counted", "after 1 distinct", one_short().event("v", "b").offer(1, 1)),
        ("offered before the last event", "after 1 distinct", one_short().offer(1, 1).event("u", "b")),
        ("event lost", "was not offered", one_short().event("u", "b").finished()),
        ("count lost in a merge", "was not offered", one_short().merge("anon").event("u", "b").finished()),
    ];
    for (name, text, sample) in cases {
        let violations = check_history(&sample.entries).violations;
        assert!(violations.iter().any(|found| found.rule == "trigger" && found.text.contains(text)), "{name}: {violations:#?}");
    }
}

#[test]
fn valid_triggers_pass() {
    let cases = [
        ("count reached", one_short().event("u", "b").offer(1, 1).finished()),
        ("one short despite a repeat", one_short().event("u", "a").finished()),
        ("one short despite an unmatched event", one_short().then(unmatched("b")).then(tracked("u", "b")).finished()),
        ("unconfirmed event was applied", one_short().then(track("u", "b")).offer(1, 1).finished()),
        ("unconfirmed event was not applied", one_short().then(track("u", "b")).finished()),
        ("event before the campaign was running", created().event("u", "a").then(trigger()).event("u", "b").finished()),
        ("unfinished run", one_short().event("u", "b")),
        ("merged counts add up", one_short().event("anon", "b").merge("anon").offer(1, 1).finished()),
        ("merged counts do not add up", one_short().event("anon", "b").merge("anon").finished()),
        ("erased user", one_short().event("v", "a").event("v", "b").then(Event::Erase { user: "v".to_owned() }).finished()),
    ];
    for (name, sample) in cases {
        assert_eq!(check_history(&sample.entries).violations, [], "{name}");
    }
}

#[test]
fn tracked_without_track_is_malformed() {
    assert_eq!(one_short().then(tracked("u", "b")).broken(), ["history"]);
}
