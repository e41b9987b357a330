//! Samples of a shard's users: who counts as known, and that a sample is not biased.

use engage::ledger::Command;
use engage::ledger::campaign::Audience;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::sample::{Sample, SampleQuery, SampleTopic};
use engage::ledger::targeting::condition::Condition;
use serde_json::{Value, json};

use crate::audience::targeting::{DAY, patch};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

fn sample(harness: &Harness, size: u64, topic: SampleTopic) -> Sample {
    harness.ledger.population(LedgerTime(harness.now)).sample(&SampleQuery { size, topic })
}

fn matching(condition: &Value) -> SampleTopic {
    SampleTopic::Audience(Audience::Match(Condition::parse(&condition.to_string()).unwrap()))
}

fn with_users(count: usize, attributes: impl Fn(usize) -> Value) -> Harness {
    let mut harness = Harness::new();
    harness.skip_checks();
    for number in 0..count {
        harness.user = user(&format!("user-{number:06}"));
        patch(&mut harness, &attributes(number));
    }
    harness
}

#[test]
#[ignore = "slow"]
fn sample_is_bounded_and_ignores_the_order_of_ids() {
    let mut harness = with_users(20_000, |number| json!({"plan": if number < 10_000 { "pro" } else { "free" }}));
    // The older users are packed first.
    harness.advance(DAY);
    let sample = sample(&harness, 4_000, matching(&json!({"plan": "pro"})));
    assert!(!sample.is_complete() && (4_000..4_100).contains(&sample.scanned_count), "{sample:?}");
    assert_eq!(sample.extrapolate(sample.known_count), 20_000);
    assert!(sample.extrapolate(sample.audience.matching_count).abs_diff(10_000) < 500, "{sample:?}");
}

#[test]
fn merged_ids_and_erased_users_are_not_known() {
    let mut harness = visitor();
    patch(&mut harness, &json!({"plan": "pro"}));
    merge(&mut harness);
    harness.user = user("bob");
    patch(&mut harness, &json!({"plan": "pro"}));
    harness.apply(Command::SignOut { user: user("bob"), before: 1 });
    harness.apply(Command::Forget { user: user("bob") });
    for topic in [SampleTopic::Audience(Audience::Everyone), matching(&json!({"plan": "pro"}))] {
        let sample = sample(&harness, 10, topic);
        assert_eq!((sample.is_complete(), sample.known_count, sample.audience.matching_count), (true, 1, 1));
    }
    assert_eq!(sample(&harness, 10, SampleTopic::Attributes).attributes.by_name["plan"].user_count, 1);
}

#[test]
fn usage_keeps_common_names_and_values_at_its_limits() {
    let unique_names = with_users(1_100, |number| json!({format!("a{number}"): 1, "plan": "pro"}));
    let long_values = with_users(1_100, |number| json!({"notes": format!("{number:03000}"), "plan": "pro"}));
    for harness in [unique_names, long_values] {
        let usage = sample(&harness, 2_000, SampleTopic::Attributes).attributes;
        assert!(usage.is_truncated && usage.by_name.len() <= 1_000);
        assert_eq!(usage.by_name["plan"].values[r#""pro""#], 1_100);
    }
}
