//! The times of attributes and events: reordered messages, removals, merges and limits.

use engage::ledger::features::writes::Identify;
use engage::ledger::merge::MergeStep;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AttributesReply, MergeReply};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::Identity;
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::targeting::trigger::Track;
use engage::ledger::{Command, Reply};
use proptest::prelude::*;
use serde_json::{Map, Value, json};

use crate::audience::targeting::{DAY, attributes, event, explain, patch, restart, send, triggered};
use crate::campaign::campaigns::put;
use crate::delivery::merges::{merge, step, user, visitor};
use crate::harness::*;
use crate::seeded::seeded;

const OFFER: [&str; 1] = ["phone: offer nps #1 step 1/3"];

fn identify_command(harness: &Harness, traits: &Value, age_s: i64) -> Command {
    let patch = AttributePatch::from_traits(traits.as_object().unwrap());
    let occurred_at = Some(LedgerTime(harness.now.checked_add_signed(-age_s * 1_000).unwrap()));
    Command::Identify { user: harness.user.clone(), identify: Identify { patch, identity: Identity::Known, occurred_at } }
}

/// Applies an `identify` that is `age_s` seconds old, and follows a redirect. Returns the number of dropped values.
fn identify(harness: &mut Harness, traits: &Value, age_s: i64) -> u32 {
    let reply = match harness.apply(identify_command(harness, traits, age_s)).reply {
        Reply::Merged(redirected) => harness.apply(*redirected).reply,
        reply => reply,
    };
    let Reply::Attributes(AttributesReply::Identified { dropped_count }) = reply else { panic!("{reply:?}") };
    dropped_count
}

pub fn numbered(count: usize) -> Value {
    (0..count).map(|index| (format!("key{index:03}"), json!(index))).collect::<Map<_, _>>().into()
}

#[test]
fn identify_skips_only_newer_attributes() {
    let mut harness = Harness::new();
    identify(&mut harness, &json!({"seats": 1}), 60);
    identify(&mut harness, &json!({"plan": "pro"}), 5);
    harness.advance(DAY);
    patch(&mut harness, &json!({"role": "owner"}));
    restart(&mut harness);
    identify(&mut harness, &json!({"plan": "free", "seats": 2, "role": null, "city": "Oslo"}), 86_400 + 30);
    assert_eq!(attributes(&harness), json!({"plan": "pro", "seats": 2, "role": "owner", "city": "Oslo"}));
    identify(&mut harness, &json!({"plan": "team"}), 86_400 + 5);
    assert_eq!(attributes(&harness)["plan"], "team", "in the same second, the later arrival wins");
}

#[test]
fn future_time_does_not_block_later_writes() {
    let mut harness = Harness::new();
    identify(&mut harness, &json!({"plan": "free", "trial": null}), -3_600);
    harness.advance(2_000);
    identify(&mut harness, &json!({"plan": "pro", "trial": true}), 1);
    assert_eq!(attributes(&harness), json!({"plan": "pro", "trial": true}));
}

#[test]
fn null_removes_the_attributes_below_it() {
    let stored = json!({"company": 1, "company.plan": "pro", "company.address.city": "Oslo", "company_size": 9});
    let changes = json!({"company": null, "company.id": 7});
    let mut harness = Harness::new();
    patch(&mut harness, &stored);
    patch(&mut harness, &changes);
    assert_eq!(attributes(&harness), json!({"company.id": 7, "company_size": 9}));

    let mut older = Harness::with_version(Version::SEVENTH, Settings::default());
    patch(&mut older, &stored);
    patch(&mut older, &changes);
    assert_eq!(attributes(&older)["company.plan"], "pro");
}

#[test]
fn removal_blocks_older_messages_and_expires() {
    let mut harness = Harness::new();
    let traits = json!({"company": {"plan": "pro"}});
    identify(&mut harness, &traits, 30);
    patch(&mut harness, &json!({"company": null}));
    restart(&mut harness);
    identify(&mut harness, &traits, 30);
    assert_eq!(attributes(&harness), json!({}));
    harness.advance(30 * DAY);
    assert_eq!(harness.ledger.counts().ledger_bytes, 0);
}

#[test]
fn removals_are_limited() {
    let mut harness = Harness::new();
    let mut remove_more = |iteration: u32| {
        let nulls: Map<_, _> = (0..100).map(|index| (format!("{iteration}-{index}"), Value::Null)).collect();
        identify(&mut harness, &nulls.into(), 0);
        harness.ledger.counts().ledger_bytes
    };
    assert_eq!(remove_more(1), remove_more(2));
}

#[test]
fn nearly_full_ledger_accepts_updates_and_removals() {
    let mut harness = Harness::with_settings(Settings { ledger_bytes_max: 3_000, ..Settings::default() });
    let note = |length: usize| json!({"note": "x".repeat(length), "plan": "pro"});
    (1..300)
        .find(|tens| patch(&mut harness, &note(10 * tens)).reply == Reply::Attributes(AttributesReply::Full))
        .expect("the ledger fills");
    harness.advance(10_000);
    let bytes = harness.ledger.counts().ledger_bytes;
    identify(&mut harness, &json!({"plan": "max", "unknown": null}), 5);
    assert_eq!((&attributes(&harness)["plan"], harness.ledger.counts().ledger_bytes), (&json!("max"), bytes));
    assert_eq!(harness.apply(identify_command(&harness, &json!({"more": 1}), 0)).reply, Reply::Attributes(AttributesReply::Full));
    identify(&mut harness, &json!({"plan": null, "note": null}), 0);
    assert_eq!(harness.ledger.counts().ledger_bytes, 0);
}

#[test]
fn identify_over_the_limits_updates_existing_attributes() {
    let mut harness = Harness::new();
    identify(&mut harness, &json!({"plan": "pro"}), 0);
    let mut traits = numbered(200);
    traits["plan"] = json!("cancelled");
    assert_eq!(identify(&mut harness, &traits, 0), 200 - 63);
    assert_eq!((&attributes(&harness)["plan"], attributes(&harness).as_object().unwrap().len()), (&json!("cancelled"), 64));

    assert_eq!(identify(&mut harness, &json!({"key000": "x".repeat(5_000), "plan": "free"}), 0), 1);
    assert_eq!((&attributes(&harness)["key000"], &attributes(&harness)["plan"]), (&json!(0), &json!("free")));
    assert_eq!(identify(&mut harness, &json!({"key002": "x".repeat(3_000)}), 0), 0);
    let swapped = json!({"a": 1, "key001": "x".repeat(3_000), "key002": 2, "plan": null});
    assert_eq!(identify(&mut harness, &swapped, 0), 0, "removals and shorter values free capacity first");
}

#[test]
fn merge_keeps_times_and_removals() {
    let mut harness = visitor();
    identify(&mut harness, &json!({"plan": "none", "source": "ad", "coupon": null}), 20);
    identify(&mut harness, &json!({"trial": true}), 50);
    harness.user = user("ann");
    identify(&mut harness, &json!({"plan": "pro", "trial": null}), 40);
    merge(&mut harness);
    restart(&mut harness);
    assert_eq!(attributes(&harness), json!({"plan": "pro", "source": "ad"}));
    identify(&mut harness, &json!({"plan": "team", "source": "mail", "coupon": "old"}), 30);
    assert_eq!(attributes(&harness), json!({"plan": "team", "source": "ad"}));
}

#[test]
fn merged_id_only_adds_missing_attributes() {
    let mut harness = Harness::new();
    harness.user = user("ann");
    identify(&mut harness, &json!({"plan": "pro", "seats": 3, "trial": null}), 20);
    merge(&mut harness);
    harness.user = user("anon");
    identify(&mut harness, &json!({"trial": true}), 30);
    identify(&mut harness, &json!({"plan": "none", "seats": null, "source": "ad"}), 0);
    harness.user = user("ann");
    assert_eq!(attributes(&harness), json!({"plan": "pro", "seats": 3, "source": "ad"}));
}

#[test]
fn merged_id_waits_for_its_earlier_attributes() {
    let mut harness = visitor();
    identify(&mut harness, &json!({"plan": "pro"}), 5);
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    assert!(matches!(step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 }).0, MergeReply::Part(_)));
    let Reply::Merged(stale) = harness.apply(identify_command(&harness, &json!({"plan": "free"}), 30)).reply else { panic!("no redirect") };
    assert_eq!(harness.apply(*stale).reply, Reply::NotYet);
}

#[test]
fn attributes_from_before_the_upgrade_have_the_time_of_the_last_update() {
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    let Command::Identify { user, identify: first } = identify_command(&harness, &json!({"plan": "pro", "seats": 1}), 500) else {
        unreachable!()
    };
    harness.apply(Command::SetAttributes { user, patch: first.patch });
    harness.advance(60_000);
    harness.apply(Command::Upgrade { settings: Settings { version: Version::EIGHTH, ..Settings::default() } });
    identify(&mut harness, &json!({"plan": "free"}), 90);
    identify(&mut harness, &json!({"seats": 2}), 30);
    assert_eq!(attributes(&harness), json!({"plan": "pro", "seats": 2}));
}

fn track(harness: &mut Harness, key: u64, age_ms: u64) -> Vec<String> {
    let applied = send(harness, Track { occurred_at: Some(LedgerTime(harness.now - age_ms)), ..event(key) });
    harness.lines(&applied.effects)
}

#[test]
fn old_event_counts_but_does_not_fire() {
    let mut harness = Harness::new();
    harness.advance(DAY);
    harness.attach("phone");
    put(&mut harness, triggered(3, 0));
    assert!((1..=2).all(|key| track(&mut harness, key, DAY).is_empty()));
    assert_eq!(explain(&harness), (Cause::Trigger, "the user has sent 2 of 3 matching checkout events".to_owned()));
    assert!(track(&mut harness, 3, HOUR + 1).is_empty());
    assert_eq!(track(&mut harness, 4, HOUR - 1_000), OFFER);
    assert_eq!(harness.advance(1_000), ["phone: withdraw nps Expired"]);
}

#[test]
fn delay_starts_at_the_time_of_the_event() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, triggered(1, 10_000));
    track(&mut harness, 1, 4_000);
    assert!(harness.advance(5_999).is_empty());
    assert_eq!(harness.advance(1), OFFER);
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    #[ignore = "slow"]
    fn arrival_order_and_retries_do_not_change_the_result(
        writes in prop::collection::vec((prop::sample::select(vec!["a", "a.b", "a.b.c", "a.d", "ab"]), any::<Option<u8>>()), 8),
        order in Just((0..8).chain(0..8).collect::<Vec<usize>>()).prop_shuffle(),
    ) {
        let result_of = |order: Vec<usize>| {
            let mut harness = Harness::new();
            for index in order {
                let (name, value) = writes[index];
                identify(&mut harness, &json!({name: value}), 100 - index as i64);
            }
            attributes(&harness)
        };
        prop_assert_eq!(result_of(order), result_of((0..8).collect()));
    }
}
