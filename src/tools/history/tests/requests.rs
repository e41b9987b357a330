//! Valid and invalid histories for requests and links.

use serde_json::Value;

use super::samples::{Sample, WALL_MS, payload};
use crate::tools::history::record::{Event, Key, Leave, OnRequest, Targets};

/// Builds a history from steps such as `request 1`. The campaign is `x`, and `w1` is a window. Steps use session 1
/// until `on 2` selects another. Odd sessions are a phone, and even sessions are a laptop.
pub fn history(steps: &str) -> Sample {
    let id = || "x".to_owned();
    let start = Sample::new(Targets::Active).with(|run| run.carry_ms = Some(60_000));
    let start = start.then(Event::Campaign { id: id(), payload: payload() }).hello(1);
    let mut session = 1;
    steps.split(", ").fold(start, |sample, step| match step.split(' ').collect::<Vec<_>>()[..] {
        [mode @ ("once" | "repeat"), how] => {
            let on_request = if mode == "once" { OnRequest::Once } else { OnRequest::Repeat };
            sample.then(Event::Requestable { campaign: id(), on_request, automatic: how == "automatic" })
        }
        ["link", campaign] => sample.then(Event::Link { session, campaign: campaign.to_owned() }),
        ["on", number] => {
            session = number.parse().expect("a number");
            sample
        }
        ["ended"] => sample.then(Event::Ended { session, code: None }),
        ["closed"] => sample.end(session, Leave::Closed),
        ["hello"] => sample.hello(session),
        ["rules", version] => sample.then(Event::Rules { version: version.parse().expect("a number") }),
        ["end"] => sample.then(Event::EndCampaign { id: id() }),
        ["archive"] => sample.then(Event::Archive { id: id() }),
        ["visitor"] => sample.recorded_for("visitor"),
        ["other", other] => {
            sample.then(Event::Campaign { id: other.to_owned(), payload: payload() }).offer_of(session, Key::new("u", other, "w"))
        }
        ["delayed", window] => {
            let key = Key::new("u", "x", window);
            sample.then(Event::Offer { session, key, offer: 1, step: 1, at: WALL_MS, data: Value::Null, payload: payload() })
        }
        ["import", user] => sample.then(Event::Imported { user: user.to_owned(), campaign: id() }),
        ["trigger"] => sample.then(Event::Trigger { campaign: id(), count: 1 }),
        ["merge"] => sample.then(Event::Merge { user: "u".to_owned(), from: "visitor".to_owned() }),
        ["timeout"] => sample.then(Event::Error { session, code: "unavailable".to_owned(), retry: true, reference: Some(1) }),
        ["wait"] => sample.wait(500).then(Event::CaughtUp { session }),
        ["request", reference] => sample.then(Event::Request { session, id: id(), reference: reference.parse().expect("a number") }),
        ["result", reference, result] => {
            sample.then(Event::Requested { session, id: id(), result: result.to_owned(), reference: reference.parse().expect("a number") })
        }
        ["offer", window] => sample.offer_of(session, Key::new("u", "x", window)),
        [state @ ("completed" | "dismissed"), window] => {
            let (key, step, reference) = (Key::new("u", "x", window), (state == "completed").then_some(1), Some(99));
            let sample = sample.then(Event::Ack { session, key: key.clone(), step, data: Value::Null, reference, data_step: 0 });
            let (step, state, at) = (step.unwrap_or(0), state.to_owned(), sample.at());
            sample.then(Event::Confirm { session, key, step, state, yours: true, at, reference, stored: None })
        }
        _ => panic!("unknown step {step}"),
    })
}

#[test]
fn deliveries_and_results_follow_the_campaign() {
    for (steps, rule) in [
        ("import u, offer w1", Some("G15")),
        ("import other, offer w1", None),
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
        ("repeat automatic, offer w1, completed w1, request 1, result 1 completed, end", Some("request")),
        ("repeat automatic, offer w1, completed w1, request 1, end, result 1 completed", None),
        ("repeat automatic, offer w1, completed w1, archive, request 1, result 1 completed", None),
        ("repeat automatic, offer w1, dismissed w1, end, request 1, result 1 completed", Some("request")),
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
fn completed_campaign_returns_only_to_the_requesting_device() {
    for (steps, is_violation) in [
        ("completed w1, request 1, offer w2", false),
        ("completed w1, request 1, on 3, hello, offer w2", false),
        ("completed w1, request 1, on 2, offer w2", true),
        ("completed w1, request 1, on 2, request 1, offer w2", false),
        ("completed w1, offer w2, request 1", true),
        ("dismissed w1, request 1, on 2, offer w2", false),
        ("completed w1, request 1, offer w2, dismissed w2, on 2, offer w3", true),
        // The laptop's request was for the delivery that the phone then completed.
        ("on 2, request 1, result 1 offered, on 1, completed w1, request 1, on 2, offer w2", true),
        ("on 2, request 1, on 1, completed w1, on 2, offer w2", false),
        ("completed w1, on 2, delayed w1", false),
        ("completed w1, visitor, merge, on 4, hello, delayed w2", true),
    ] {
        for (rules, is_checked) in [("rules 10, ", true), ("rules 9, ", false), ("", false)] {
            let sample = history(&format!("{rules}repeat automatic, offer w1, on 2, hello, on 1, {steps}"));
            assert_eq!(sample.broken().contains(&"G15"), is_violation && is_checked, "{rules}{steps}");
        }
    }
}

#[test]
fn requested_offer_may_exceed_max_in_flight_by_one() {
    for (steps, is_violation) in [
        ("request 1, other a, other b, offer w1", false),
        ("request 1, on 3, hello, other a, other b, offer w1", false),
        ("request 1, on 2, hello, other a, other b, offer w1", true),
        ("other a, other b, offer w1, request 1", true),
        ("request 1, offer w1, other a, other b", true),
        ("request 1, other a, other b, offer w1, offer w2", true),
    ] {
        assert_eq!(history(steps).broken().contains(&"in flight"), is_violation, "{steps}");
    }
}

#[test]
fn withdraw_for_a_request_may_be_lost_only_with_its_connection() {
    for (steps, is_violation) in [("ended, on 2, request 1", false), ("ended, on 2", true), ("on 2, request 1", true)] {
        let sample = history(&format!("repeat automatic, offer w1, on 2, hello, on 1, {steps}, wait, offer w1"));
        assert_eq!(sample.with(|run| run.lease_ms = 60_000).broken().contains(&"G5"), is_violation, "{steps}");
    }
}

#[test]
fn holder_may_close_while_the_withdraw_for_a_request_is_in_flight() {
    for (steps, is_violation) in [("on 1, closed", false), ("on 1, wait, closed", true)] {
        let sample = history(&format!("repeat automatic, offer w1, on 2, hello, request 1, wait, offer w1, {steps}"));
        assert_eq!(sample.with(|run| run.lease_ms = 60_000).broken().contains(&"G5"), is_violation, "{steps}");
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
