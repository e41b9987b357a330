//! Variants, control groups, goals and personalisation.

use engage::ledger::campaign::experiment::{ArmCounts, Goal, Variant};
use engage::ledger::campaign::options::CampaignOptions;
use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, Change, Fixed};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::Ack;
use engage::ledger::model::effect::Action;
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::VariantId;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{TestReply, TrackReply};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::reads::assignment_list::AssignmentRow;
use engage::ledger::reads::explain::Cause;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::responses::StoreChange;
use engage::ledger::responses::filter::ResponseFilter;
use engage::ledger::responses::summary::{BY_VARIANT, Counter, SummarySpec};
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::trigger::Track;
use engage::ledger::{Command, Reply};
use proptest::prelude::*;
use serde_json::json;

use crate::audience::targeting::{change, event, explain, patch, restart, send, trigger};
use crate::campaign::campaigns::{edited, id, nps, put};
use crate::delivery::merges::{merge, merge_between, merge_from, step, user};
use crate::harness::*;
use crate::seeded::seeded;

const ARMS: [&str; 3] = ["a", "b", "none"];

/// Returns a campaign whose variants have these weights, and whose goal is `event` within an hour.
pub fn experiment(weights: [u32; 3]) -> CampaignSpec {
    let variant = |(name, weight): (&str, u32)| Variant {
        id: VariantId::parse(name).unwrap(),
        weight,
        payload: (name == "b").then(|| Payload("[1]".into())),
        is_control: name == "none",
    };
    let goal = Some(Goal { event: event(0).event, condition: None, within: Millis(HOUR) });
    let variants = ARMS.into_iter().zip(weights).map(variant).collect();
    CampaignSpec { options: CampaignOptions { variants, goal, ..CampaignOptions::default() }, ..nps() }
}

fn assigned(name: &str, spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    harness.user = user(name);
    put(&mut harness, spec);
    harness.attach("phone");
    harness
}

pub fn counts(harness: &Harness) -> Vec<ArmCounts> {
    let number = harness.ledger.campaigns(&CampaignFilter::Brief(id()))[0].campaign.number;
    match harness.ledger.query_targeting(&TargetingQuery::Experiment(number), LedgerTime(harness.now)) {
        TargetingReply::Experiment(arms) => arms,
        other => panic!("{other:?}"),
    }
}

/// Returns assigned, shown, converted, matured and matured converted users, over all arms.
pub fn sums(harness: &Harness) -> [i64; 5] {
    let sum = counts(harness).iter().fold(ArmCounts::default(), ArmCounts::plus);
    [sum.assigned, sum.shown, sum.converted, sum.matured, sum.matured_converted]
}

fn has_triggers(harness: &Harness) -> bool {
    harness.ledger.query_targeting(&TargetingQuery::Triggers { known: 0 }, LedgerTime(harness.now)) != TargetingReply::SameTriggers
}

#[test]
fn variants_follow_their_weights_within_a_rollout() {
    let (mut harness, mut spec) = (Harness::new(), experiment([60, 30, 10]));
    spec.options.rollout = Some(5_000);
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..spec });
    harness.skip_checks();
    (0..4_000).for_each(|number| drop(harness.apply(Command::List { user: user(&format!("u{number}")), campaign: id() })));
    harness.ledger.check().unwrap();
    assert!(counts(&harness).iter().zip([1_200, 600, 200]).all(|(arm, expected)| (arm.assigned - expected).abs() < 80));
}

#[test]
fn variant_is_on_updates_outcomes_and_responses() {
    let mut spec = experiment([0, 1, 0]);
    let (mut harness, expected) = (assigned("ann", spec.clone()), VariantId::parse("b").ok());
    spec.options.variants[1].payload = Some(Payload("[2]".into()));
    assert_eq!(put(&mut harness, spec.clone()), ["phone: update nps to 2: [2]"]);
    spec.options.variants[1].payload = Some(Payload("[ 2 ]".into()));
    assert!(matches!(change(&mut harness, Change::Put(Box::new(spec))), Reply::Campaign(CampaignReply::Same(_))));
    let reweighted = change(&mut harness, Change::Put(Box::new(experiment([1, 1, 1]))));
    assert_eq!(reweighted, Reply::Campaign(CampaignReply::Fixed(Fixed::Variants)));
    harness.ack_with("phone", harness.build_ack("nps", 3, Some("{}")));
    restart(&mut harness);
    assert_eq!(harness.ledger.deliveries(&harness.user, 0, 9)[0].variant, expected);
    let outcomes = harness.ledger.outcomes().after(harness.ledger.outcomes().before_oldest(), 9).unwrap();
    assert_eq!(outcomes.iter().filter(|(_, outcome)| outcome.variant == expected).count(), 5);
    let Some(StoreChange::Put(response, _)) = harness.response_changes.last() else { panic!("no response was stored") };
    for (name, groups) in [("a", vec![]), ("b", vec!["b"])] {
        let condition = Condition::parse_filter(&json!({"$variant": name}).to_string()).unwrap();
        let filter = Some(ResponseFilter::new(condition, LedgerTime(0)));
        let spec = SummarySpec { filter, by: Some(BY_VARIANT.to_owned()), ..SummarySpec::default() };
        let mut counter = Counter::new(&spec);
        counter.count(response);
        assert_eq!(Vec::from_iter(counter.tally.groups.into_keys().filter_map(|key| key.value)), groups);
    }
}

#[test]
fn control_is_assigned_at_the_trigger_and_offered_nothing() {
    let mut spec = experiment([0, 0, 1]);
    spec.options.trigger = Some(trigger(1, 0));
    let mut harness = assigned("ann", spec);
    assert_eq!((explain(&harness).0, sums(&harness)[0]), (Cause::Trigger, 0));
    for _retry in 0..2 {
        assert!(send(&mut harness, event(1)).effects.is_empty());
        assert_eq!((explain(&harness).0, sums(&harness)), (Cause::Control, [1, 0, 0, 0, 0]), "the triggering event does not convert");
    }
    send(&mut harness, event(2));
    assert_eq!(sums(&harness), [1, 0, 1, 0, 0]);
}

#[test]
fn user_converts_once_within_the_window() {
    for stop in [Change::Pause(true), Change::End] {
        let mut spec = experiment([1, 0, 0]);
        spec.options.variants.clear();
        let (mut harness, plain) = (assigned("ann", spec), assigned("ann", nps()));
        assert!(harness.ledger.counts().ledger_bytes - plain.ledger.counts().ledger_bytes <= 32);
        let start = harness.now;
        harness.user = user("bob");
        harness.attach("laptop");
        harness.advance(HOUR / 2);
        change(&mut harness, stop);
        harness.advance(HOUR / 4);
        harness.fill_ledger();
        send(&mut harness, Track { occurred_at: Some(LedgerTime(start - 1)), ..event(1) });
        assert_eq!(send(&mut harness, Track { evaluations: Vec::new(), ..event(2) }).reply, Reply::Track(TrackReply::Stale));
        assert_eq!((sums(&harness), has_triggers(&harness)), ([2, 0, 0, 0, 0], true));
        (2..4).for_each(|key| drop(send(&mut harness, event(key))));
        assert_eq!(sums(&harness), [2, 0, 1, 0, 0]);
        harness.advance(HOUR / 2);
        harness.user = user("ann");
        send(&mut harness, event(4));
        assert_eq!(sums(&harness), [2, 0, 1, 2, 1]);
        send(&mut harness, Track { occurred_at: Some(LedgerTime(start + HOUR)), ..event(5) });
        harness.advance(HOUR);
        assert_eq!(sums(&harness), [2, 0, 2, 2, 2]);
    }
}

/// Returns an experiment that assigns every user to this arm.
fn only(arm: usize) -> CampaignSpec {
    experiment([0, 1, 2].map(|index| u32::from(index == arm)))
}

/// Returns the shards of `anon` and of `ann`, who is assigned `delay_ms` later. Each has its own weights.
fn two_shards(version: Version, (source_arm, target_arm): (usize, usize), delay_ms: u64) -> (Harness, Harness) {
    let shard = |name: &str, arm: usize, delay_ms: u64| {
        let mut harness = Harness::with_version(version, Settings::default());
        (harness.user, harness.now) = (user(name), harness.now + delay_ms);
        put(&mut harness, only(arm));
        harness.attach("phone");
        harness.skip_checks();
        harness
    };
    (shard("anon", source_arm, 0), shard("ann", target_arm, delay_ms))
}

fn both_counts(source: &Harness, target: &Harness) -> Vec<ArmCounts> {
    counts(source).iter().zip(&counts(target)).map(|(one, other)| one.plus(other)).collect()
}

fn rows(harness: &Harness) -> Vec<AssignmentRow> {
    harness.ledger.view().assignments(1, None).expect("the campaign keeps its assignments").rows
}

fn variant(name: &str) -> VariantId {
    VariantId::parse(name).unwrap()
}

/// Returns the variant of the user's open delivery.
fn open_variant(harness: &Harness) -> Option<VariantId> {
    harness.ledger.deliveries(&harness.user, 0, 9).into_iter().find(|delivery| delivery.open.is_some())?.variant
}

#[test]
fn merged_user_counts_under_the_first_variant_and_sees_the_surviving_one() {
    for (arms, seen) in [((2, 1), "b"), ((0, 1), "b"), ((0, 2), "a"), ((1, 1), "b")] {
        let (mut source, mut target) = two_shards(Version::NEWEST, arms, 1);
        send(&mut target, event(1));
        merge_between(&mut target, &mut source);
        restart(&mut target);
        let mut expected = [ArmCounts::default(); 3];
        expected[arms.0] = ArmCounts { assigned: 1, converted: 1, ..expected[0] };
        assert_eq!(both_counts(&source, &target), expected, "{arms:?}");
        let crossed = target.ledger.query_targeting(&TargetingQuery::Crossed(1), LedgerTime(0));
        assert_eq!(crossed, TargetingReply::Crossed((arms.0 != arms.1).into()));
        assert_eq!(open_variant(&target), Some(variant(seen)));
        target.apply(Command::Reset { user: user("ann"), id: id() });
        assert_eq!(open_variant(&target), Some(variant(seen)), "the next delivery has the same variant");
        assert_eq!(rows(&target)[0].variant, Some(variant(ARMS[arms.0])));
    }
}

#[test]
fn merged_conversion_counts_within_the_first_assignment() {
    for (version, delay_ms, is_counted) in
        [(Version::NEWEST, HOUR, true), (Version::NEWEST, HOUR + 1, false), (Version::EIGHTH, 9 * HOUR, true)]
    {
        let (mut source, mut target) = two_shards(version, (0, 0), delay_ms);
        send(&mut target, event(1));
        target.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
        merge_between(&mut target, &mut source);
        let converted_at = (is_counted && version == Version::NEWEST).then_some(LedgerTime(target.now));
        assert_eq!((rows(&target)[0].is_converted, rows(&target)[0].converted_at), (is_counted, converted_at), "{version:?} {delay_ms}");
        assert_eq!(both_counts(&source, &target)[0].converted, i64::from(is_counted));
    }
}

#[test]
fn goal_takes_late_events_for_30_days() {
    for (delay_ms, converted) in [(HOUR + 30 * 24 * HOUR, 1), (HOUR + 30 * 24 * HOUR + 1, 0)] {
        let mut harness = assigned("ann", only(0));
        let occurred_at = Some(LedgerTime(harness.now + 1));
        change(&mut harness, Change::End);
        harness.close("phone");
        harness.advance(delay_ms);
        assert_eq!(has_triggers(&harness), converted == 1);
        send(&mut harness, Track { occurred_at, ..event(1) });
        assert_eq!(sums(&harness), [1, 0, converted, 1, converted]);
    }
}

#[test]
fn winner_freezes_the_results_and_reaches_everyone_who_has_not_seen_a_variant() {
    for (arm, is_seen, expected) in [(2, false, "b"), (0, false, "b"), (0, true, "a")] {
        let mut harness = assigned("ann", only(arm));
        if is_seen {
            harness.ack("phone", "nps", 1);
        }
        harness.close("phone");
        let before = counts(&harness);
        assert_eq!(change(&mut harness, Change::Winner(variant("none"))), Reply::Campaign(CampaignReply::InvalidWinner));
        change(&mut harness, Change::Winner(variant("b")));
        assert_eq!(change(&mut harness, Change::Winner(variant("a"))), Reply::Campaign(CampaignReply::Fixed(Fixed::Winner)));
        restart(&mut harness);
        harness.attach("phone");
        assert_eq!(open_variant(&harness), Some(variant(expected)));
        harness.ack("phone", "nps", 3);
        put(&mut harness, CampaignSpec { again: true, ..only(arm) });
        assert_eq!(open_variant(&harness), Some(variant(expected)), "in the next round");
        send(&mut harness, event(1));
        harness.user = user("bob");
        harness.attach("laptop");
        assert_eq!(open_variant(&harness), Some(variant("b")));
        harness.advance(2 * HOUR);
        assert_eq!(counts(&harness), before);
    }
}

#[test]
fn merge_keeps_one_assignment() {
    // Under rule version 8. The source converts, and acks this step.
    for (source_arm, step, target_arm, kept_arm) in [(0, 0, 1, 1), (0, 1, 1, 0), (0, 3, 1, 0), (2, 0, 1, 1), (0, 0, 2, 0)] {
        let (mut source, mut target) = two_shards(Version::EIGHTH, (source_arm, target_arm), 0);
        send(&mut source, event(1));
        if step > 0 {
            source.ack("phone", "nps", step);
        }
        merge_between(&mut target, &mut source);
        let mut expected = [ArmCounts::default(); 3];
        expected[kept_arm] = ArmCounts { assigned: 1, shown: (step > 0).into(), converted: (kept_arm == source_arm).into(), ..expected[0] };
        assert_eq!(both_counts(&source, &target), expected);
    }
    let mut harness = assigned("anon", experiment([0, 0, 1]));
    harness.advance(2 * HOUR);
    harness.user = user("ann");
    harness.attach("laptop");
    merge(&mut harness);
    assert_eq!(sums(&harness), [1, 0, 0, 1, 0], "without a delivery, the earlier assignment stays");
}

#[test]
fn erasure_during_a_merge_subtracts_the_user() {
    let mut harness = assigned("anon", experiment([1, 0, 0]));
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 });
    restart(&mut harness);
    harness.apply(Command::Forget { user: user("ann") });
    step(&mut harness, ("anon", "ann"), MergeStep::Forget { taken: 0 });
    assert_eq!(sums(&harness), [0; 5]);
}

#[test]
fn assignment_is_kept_until_the_campaign_is_deleted() {
    let mut harness = assigned("ann", experiment([0, 0, 1]));
    harness.close("phone");
    for (ending, user_count) in [(Change::End, 1), (Change::TakeBack, 0)] {
        change(&mut harness, ending);
        harness.advance(100 * HOUR);
        assert_eq!(harness.ledger.counts().users, user_count);
    }
    put(&mut harness, experiment([1, 0, 0]));
    assert_eq!(sums(&harness), [0; 5]);
}

#[test]
fn delivery_that_raced_with_new_variants_starts_again() {
    let mut harness = assigned("ann", nps());
    change(&mut harness, Change::Replace(Box::new(experiment([0, 0, 1]))));
    assert_eq!(harness.advance(0), ["phone: withdraw nps Withdrawn"]);
    assert_eq!(explain(&harness).0, Cause::Control);
}

#[test]
fn updates_and_tests_carry_personal_values() {
    let mut spec = experiment([1, 0, 0]);
    let mut harness = assigned("ann", spec.clone());
    patch(&mut harness, &json!({"name": "Ann", "plan": "pro"}));
    spec.options.personalize = vec!["name".to_owned(), "city".to_owned()];
    assert_eq!(put(&mut harness, spec), ["phone: update nps to 2 with <2 values>"]);
    let test = |name| Command::TestVariant { user: user("ann"), campaign: id(), variant: VariantId::parse(name).unwrap() };
    assert_eq!(harness.apply(test("none")).reply, Reply::Test(TestReply::Unknown));
    let Action::Offer(offer) = harness.apply(test("b")).effects.remove(0).action else { panic!("the test was not offered") };
    let values = Vec::from_iter(offer.values.unwrap().0.into_iter().map(|(_, value)| value.map(|value| value.to_json())));
    assert_eq!((offer.variant, offer.payload, json!(values)), (VariantId::parse("b").ok(), Payload("[1]".into()), json!(["Ann", null])));
    harness.ack("phone", "nps", 3);
    assert_eq!(sums(&harness), [1, 0, 0, 0, 0]);
}

#[test]
fn unlisted_placeholder_gets_its_fallback_and_never_the_attribute() {
    let mut harness = assigned("ann", nps());
    patch(&mut harness, &json!({"first_name": "Ann"}));
    put(&mut harness, edited(r#"{"kind":"survey","title":"Hi {{first_name|there}}, write {{name}}"}"#, 2));
    let test = Command::Test { user: user("ann"), campaign: id() };
    let offers = harness
        .apply(test)
        .effects
        .into_iter()
        .find_map(|effect| if let Action::Offer(offer) = effect.action { Some(offer) } else { None });
    assert_eq!(offers.unwrap().values.unwrap().0, [("first_name".to_owned(), None)]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn counters_equal_the_assignments(actions in prop::collection::vec((0..12, 0..6_usize), 1..60)) {
        const USERS: [&str; 6] = ["ann", "u1", "u2", "u3", "u4", "u5"];
        let mut harness = assigned("ann", experiment([1, 1, 1]));
        for (index, (action, number)) in actions.into_iter().enumerate() {
            harness.user = harness.ledger.merged_into(&user(USERS[number])).unwrap_or(user(USERS[number]));
            match action {
                0..=2 => drop((harness.attach("phone"), harness.close("phone"))),
                3 => drop(send(&mut harness, event(index as u64))),
                4 => drop(harness.apply(Command::Reset { user: harness.user.clone(), id: id() })),
                5 if harness.user != user("ann") => drop(harness.apply(Command::Forget { user: harness.user.clone() })),
                6 if harness.user != user("ann") => drop(merge_from(&mut harness, USERS[number])),
                7 => drop(change(&mut harness, Change::Put(Box::new(CampaignSpec { again: index % 2 == 0, ..experiment([1, 1, 1]) })))),
                8 => drop((harness.take_over(), harness.advance(number as u64 * 10 * HOUR))),
                9 => restart(&mut harness),
                _ => {
                    for delivery in harness.ledger.deliveries(&harness.user, 0, 99) {
                        harness.ack_with("phone", Ack::new(id(), delivery.window, 1 + index as u32 % 3, None));
                    }
                }
            }
            let mut expected = [(0, 0); 3];
            for state in USERS.iter().filter_map(|name| harness.ledger.user_state(&user(name))) {
                let Some(own) = state.campaigns.first() else { continue };
                let has_own_variant = state.deliveries.iter().all(|delivery| delivery.open.is_none() || delivery.variant == own.variant);
                prop_assert!(has_own_variant || harness.ledger.query_targeting(&TargetingQuery::Crossed(1), LedgerTime(0)) != TargetingReply::Crossed(0));
                let arm = &mut expected[ARMS.iter().position(|name| VariantId::parse(name).ok() == own.variant).unwrap()];
                *arm = (arm.0 + 1, arm.1 + i64::from(own.is_converted));
            }
            prop_assert_eq!(Vec::from_iter(counts(&harness).iter().map(|arm| (arm.assigned, arm.converted))), expected);
            prop_assert_eq!(rows(&harness).len() as i64, sums(&harness)[0]);
            prop_assert!(counts(&harness).iter().all(|arm| [arm.shown, arm.matured].iter().all(|count| (0..=arm.assigned).contains(count))));
        }
    }
}

#[test]
fn edit_of_a_variant_compares_only_later_users() {
    let mut spec = experiment([0, 1, 0]);
    let mut harness = assigned("ann", spec.clone());
    harness.advance(3 * HOUR);
    spec.options.name = Some("Renamed".to_owned());
    put(&mut harness, spec.clone());
    assert_eq!(sums(&harness), [1, 0, 0, 1, 0]);
    spec.options.variants[1].payload = Some(Payload("[2]".into()));
    put(&mut harness, spec);
    harness.advance(1);
    harness.user = user("bob");
    harness.attach("laptop");
    send(&mut harness, event(1));
    restart(&mut harness);
    harness.advance(3 * HOUR);
    assert_eq!(sums(&harness), [2, 0, 1, 1, 1]);
    harness.apply(Command::Forget { user: user("ann") });
    assert_eq!(sums(&harness)[3..], [1, 1]);
}
