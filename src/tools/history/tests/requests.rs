//! Valid and invalid histories for requests and links.

use serde_json::Value;

use super::samples::{Sample, payload};
use crate::tools::history::record::{Event, Key, OnRequest, Targets};

/// Builds one connection's history from steps such as `request 1`. The campaign is `x`, and `w1` is a window.
pub fn history(steps: &str) -> Sample {
    let id = || "x".to_owned();
    let start = Sample::new(Targets::Active).with(|run| run.carry_ms = Some(60_000));
    let start = start.then(Event::Campaign { id: id(), payload: payload() }).hello(1);
    steps.split(", ").fold(start, |sample, step| match step.split(' ').collect::<Vec<_>>()[..] {
        [mode @ ("once" | "repeat"), how] => {
            let on_request = if mode == "once" { OnRequest::Once } else { OnRequest::Repeat };
            sample.then(Event::Requestable { campaign: id(), on_request, automatic: how == "automatic" })
        }
        ["link", campaign] => sample.then(Event::Link { session: 1, campaign: campaign.to_owned() }),
        ["trigger"] => sample.then(Event::Trigger { campaign: id(), count: 1 }),
        ["merge"] => sample.then(Event::Merge { user: "u".to_owned(), from: "visitor".to_owned() }),
        ["timeout"] => sample.then(Event::Error { session: 1, code: "unavailable".to_owned(), retry: true, reference: Some(1) }),
        ["wait"] => sample.wait(500).then(Event::CaughtUp { session: 1 }),
        ["request", reference] => sample.then(Event::Request { session: 1, id: id(), reference: reference.parse().expect("a number") }),
        ["result", reference, result] => sample.then(Event::Requested {
            session: 1,
            id: id(),
            result: result.to_owned(),
            reference: reference.parse().expect("a number"),
        }),
        ["offer", window] => sample.offer_of(1, Key::new("u", "x", window)),
        [state @ ("completed" | "dismissed"), window] => {
            let (key, step, reference) = (Key::new("u", "x", window), (state == "completed").then_some(1), Some(99));
            let sample = sample.then(Event::Ack { session: 1, key: key.clone(), step, data: Value::Null, reference, data_step: 0 });
            let (step, state, at) = (step.unwrap_or(0), state.to_owned(), sample.at());
            sample.then(Event::Confirm { session: 1, key, step, state, yours: true, at, reference, stored: None })
        }
        _ => panic!("unknown step {step}"),
    })
}

#[test]
fn deliveries_and_results_follow_the_campaign() {
    for (steps, rule) in [
        ("once manual, offer w1", Some("request")),
        ("once manual, offer w1, request 1", Some("request")),
        ("once manual, request 1, offer w1, result 1 offered", None),
        ("once automatic, offer w1, dismissed w1, offer w2", Some("request")),
        ("once automatic, offer w1, dismissed w1, request 1, offer w2", None),
        ("once automatic, offer w1, dismissed w1, request 1, offer w1", Some("G1")),
        ("once automatic, offer w1, completed w1, request 1, offer w2", Some("request")),
        ("once automatic, offer w1, completed w1, request 1, result 1 offered", Some("request")),
        ("once automatic, offer w1, request 1, completed w1, result 1 offered", None),
        ("once automatic, offer w1, completed w1, request 1, result 1 completed", None),
        ("once automatic, offer w1, dismissed w1, request 1, result 1 completed", Some("request")),
        ("repeat automatic, offer w1, completed w1, request 1, result 1 completed", Some("request")),
        ("repeat manual, request 1, result 1 offered, offer w1, completed w1, offer w2", Some("request")),
        ("repeat manual, request 1, offer w1, completed w1, offer w2", None),
        ("repeat manual, request 1, wait", Some("G8")),
        ("repeat manual, request 1, timeout", Some("G8")),
        ("repeat manual, merge, request 1, timeout", None),
        ("once automatic, trigger, offer w1, request 1", Some("trigger")),
        ("once automatic, trigger, request 1, offer w1", None),
        ("once automatic, link x, offer w1", Some("request")),
        ("once automatic, link x, request 1, offer w1, completed w1", None),
        ("once automatic, link y, request 1, offer w1", Some("request")),
    ] {
        assert_eq!(history(steps).broken(), Vec::from_iter(rule), "{steps}");
    }
}

#[test]
fn at_most_20_deliveries_begin_per_day() {
    const HOUR_MS: u64 = 3_600_000;
    for (campaign, count, every_ms, is_violation) in [
        ("repeat manual", 20, HOUR_MS, false),
        ("repeat manual", 21, HOUR_MS, true),
        ("repeat automatic", 21, HOUR_MS, false),
        ("repeat manual", 30, 2 * HOUR_MS, false),
    ] {
        let sample = (0..count).fold(history(campaign), |sample, number: u64| {
            let (key, outcome) = (Key::new("u", "x", &format!("w{number}")), "published".to_owned());
            sample.then(Event::Outcome { key, outcome, state: None, cursor: number.to_string(), at: Some(number * every_ms), reason: None })
        });
        assert_eq!(sample.broken().contains(&"request"), is_violation, "{campaign}: {count} deliveries, every {every_ms} ms");
    }
}
