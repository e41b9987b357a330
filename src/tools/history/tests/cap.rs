//! Valid and invalid histories for the global cap.

use super::samples::Sample;
use crate::tools::history::record::{Event, Key, Targets};

/// Builds a feed under a cap of 1 per 100 ms, from steps such as `offered a 5`. `c` is exempt.
pub fn history(steps: &str) -> Sample {
    let cap = Event::Cap { max: 1, per_ms: 100, campaigns: vec!["a".to_owned(), "b".to_owned()] };
    steps.split(", ").fold(Sample::new(Targets::Active).then(cap), |sample, step| {
        let [outcome, id, at] = step.split(' ').collect::<Vec<_>>()[..] else { panic!("{step}") };
        let (key, outcome, cursor) = (Key::new("u", id, "w"), outcome.to_owned(), step.to_owned());
        sample.then(Event::Outcome { key, outcome, state: None, cursor, at: at.parse().ok(), reason: None })
    })
}

#[test]
fn offers_beyond_the_cap_are_detected() {
    for (steps, is_violation) in [
        ("offered a 1, offered b 1", true),
        ("offered a 1, shown a 2, offered b 101", true),
        ("offered a 1, shown a 2, offered b 102", false),
        ("offered a 1, shown a 2, offered a 3", false),
        ("offered a 1, withdrawn a 1, offered b 1", false),
        ("offered a 1, offered b 50, shown b 51, shown a 52", false),
        ("offered c 1, shown c 2, offered a 3", false),
    ] {
        assert_eq!(history(steps).broken().contains(&"G14"), is_violation, "{steps}");
    }
}

#[test]
fn requested_campaign_neither_waits_nor_counts() {
    let request = |sample: Sample, id: &str| sample.then(Event::Request { session: 1, id: id.to_owned(), reference: 1 });
    let crowded = || history("offered a 1, shown a 2, offered b 3").hello(1);
    assert!(!request(crowded(), "a").broken().contains(&"G14"));
    assert!(!request(crowded(), "b").broken().contains(&"G14"));
    assert!(request(crowded(), "c").broken().contains(&"G14"));
    assert!(request(crowded().offer(1, 1), "b").broken().contains(&"G14"), "the request came after the offer");
}
