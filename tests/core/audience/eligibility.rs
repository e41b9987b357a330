//! A user must stay eligible for a campaign until its delivery is shown.

use engage::ledger::Command;
use engage::ledger::campaign::options::CampaignOptions;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::Attach;
use engage::ledger::model::engagement::{Engagement, Targets};
use engage::ledger::model::ids::{EngagementId, EventName, GroupName};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::tags::Tags;
use engage::ledger::targeting::trigger::{Evaluation, Track, Trigger};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::audience::targeting::{change, event, explain, matching, patch, restart, send, trigger, triggered};
use crate::campaign::campaigns::{id, nps, put};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;
use crate::seeded::seeded;

const FIRST_OFFER: [&str; 1] = ["phone: offer nps #1 step 1/3"];
const SECOND_OFFER: [&str; 1] = ["phone: offer nps #2 step 1/3"];
const WITHDRAW: [&str; 1] = ["phone: withdraw nps Moved"];
const NOTHING: [&str; 0] = [];

fn not_pro() -> CampaignSpec {
    matching(&json!({"plan": {"$ne": "pro"}}))
}

fn on_event(name: &str, count: u32) -> CampaignSpec {
    let trigger = Some(Trigger { event: EventName::parse(name).unwrap(), ..trigger(count, 0) });
    CampaignSpec { options: CampaignOptions { trigger, ..CampaignOptions::default() }, ..nps() }
}

fn track(harness: &mut Harness, name: &str, key: u64) -> Vec<String> {
    let trigger = on_event(name, 1).options.trigger.unwrap();
    let evaluations = vec![Evaluation { trigger: trigger.fingerprint(), is_match: true }];
    let applied = send(harness, Track { event: trigger.event, evaluations, ..event(key) });
    harness.lines(&applied.effects)
}

fn set(harness: &mut Harness, changes: &Value) -> Vec<String> {
    let applied = patch(harness, changes);
    harness.lines(&applied.effects)
}

fn set_plan(harness: &mut Harness, plan: &str) -> Vec<String> {
    set(harness, &json!({"plan": plan}))
}

fn reattach_holding(harness: &Harness) -> Attach {
    Attach { revisions: vec![1], ..harness.reattach_with("phone", &[("nps", 0)]) }
}

/// Returns a ledger in which the phone holds an offer of the campaign.
fn offered(spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    harness.attach("phone");
    assert_eq!(put(&mut harness, spec), FIRST_OFFER);
    harness
}

#[test]
fn deferred_offer_follows_the_attributes() {
    let mut harness = offered(not_pro());
    let key = harness.key("nps");
    harness.defer("phone", "nps", 1);
    assert_eq!(set_plan(&mut harness, "pro"), WITHDRAW);
    assert_eq!((harness.resume("phone", "nps", 2), explain(&harness).0), (Vec::new(), Cause::Audience));
    restart(&mut harness);
    assert_eq!(set_plan(&mut harness, "free"), SECOND_OFFER);
    assert_eq!((harness.key("nps"), harness.outcomes()), (key, Vec::new()));
    harness.ack("phone", "nps", 0);
    assert_eq!(set_plan(&mut harness, "pro"), NOTHING, "a user who has seen it may finish");
}

#[test]
fn ack_counts_after_the_withdraw() {
    let mut harness = offered(not_pro());
    set_plan(&mut harness, "pro");
    assert_eq!(confirmed(&harness.ack("phone", "nps", 3).0), "Completed 3/3 yours");
    assert_eq!(set_plan(&mut harness, "free"), NOTHING);
}

#[test]
fn edits_withdraw_from_all_holders() {
    let everywhere = |spec| CampaignSpec { engagement: Engagement { targets: Targets::All, ..nps().engagement }, ..spec };
    let nobody = CampaignSpec { options: CampaignOptions { rollout: Some(0), ..CampaignOptions::default() }, ..nps() };
    for (edit, cause) in [(matching(&json!({"plan": "pro"})), Cause::Audience), (nobody, Cause::Percent), (triggered(1, 0), Cause::Trigger)]
    {
        let mut harness = offered(everywhere(nps()));
        harness.attach("laptop");
        assert_eq!(put(&mut harness, everywhere(edit)), [WITHDRAW[0], "laptop: withdraw nps Moved"]);
        assert_eq!(explain(&harness).0, cause);
        assert_eq!(put(&mut harness, everywhere(nps())).len(), 2);
    }
}

#[test]
fn renewed_token_withdraws_the_offer() {
    let mut harness = offered(not_pro());
    let tags = Tags::new([("plan", "pro")]).unwrap();
    assert_eq!(harness.attach_with(Attach { tags, ..reattach_holding(&harness) }).1, WITHDRAW);
    assert_eq!(harness.attach_with(harness.reattach("phone")).1, SECOND_OFFER);
}

#[test]
fn change_during_a_failover_applies_at_the_reattach() {
    let mut harness = offered(not_pro());
    harness.take_over();
    assert_eq!(set_plan(&mut harness, "pro"), NOTHING);
    for _ in 0..2 {
        assert_eq!(harness.attach_with(reattach_holding(&harness)).1, WITHDRAW, "a lost withdraw is sent again");
    }
    assert_eq!(set_plan(&mut harness, "free"), SECOND_OFFER);
    harness.take_over();
    set_plan(&mut harness, "pro");
    assert_eq!(harness.attach_with(harness.reattach("phone")).1, NOTHING, "a lost offer is not sent again");
}

#[test]
fn withdraw_frees_the_group() {
    let engagement = Engagement { group: GroupName::parse("surveys").ok(), ..nps().engagement };
    let mut harness = offered(CampaignSpec { engagement: engagement.clone(), ..not_pro() });
    harness.publish(Engagement { id: EngagementId::parse("other").unwrap(), ..engagement });
    assert_eq!(set_plan(&mut harness, "pro"), [WITHDRAW[0], "phone: offer other #1 step 1/3"]);
}

#[test]
fn merged_attributes_withdraw_the_offer() {
    let mut harness = visitor();
    set_plan(&mut harness, "pro");
    harness.user = user("ann");
    harness.attach("phone");
    assert_eq!(put(&mut harness, not_pro()), FIRST_OFFER);
    merge(&mut harness);
    assert_eq!(explain(&harness).0, Cause::Audience);
    assert_eq!(set_plan(&mut harness, "free"), SECOND_OFFER);
}

#[test]
fn offer_follows_a_condition_on_time() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let seen_s = harness.now / 1_000;
    set(&mut harness, &json!({"seen": seen_s}));
    assert_eq!(put(&mut harness, matching(&json!({"$or": [{"seen": {"$newerThan": "1h"}}, {"seen": {"$olderThan": "2h"}}]}))), FIRST_OFFER);
    restart(&mut harness);
    assert_eq!(harness.advance(HOUR - 1), NOTHING);
    assert_eq!(harness.advance(1), WITHDRAW);
    assert_eq!(harness.advance(HOUR), NOTHING);
    assert_eq!(harness.advance(1), SECOND_OFFER);
}

#[test]
fn added_trigger_applies_to_waiting_deliveries() {
    let listed = |spec| CampaignSpec { audience: Audience::Listed, ..spec };
    let mut harness = Harness::new();
    put(&mut harness, listed(nps()));
    harness.apply(Command::List { user: harness.user.clone(), campaign: id() });
    put(&mut harness, listed(triggered(2, 1_000)));
    assert_eq!((explain(&harness).0, harness.attach("phone")), (Cause::Trigger, vec!["phone: caught up".to_owned()]));
    assert!((1..=2).all(|key| track(&mut harness, "checkout", key).is_empty()));
    assert_eq!(harness.advance(1_000), FIRST_OFFER);
    assert_eq!(track(&mut harness, "checkout", 3), NOTHING);
    assert_eq!(harness.advance(HOUR), ["phone: withdraw nps Expired"]);
}

#[test]
fn edited_trigger_must_fire_again() {
    for (name, count) in [("export", 1), ("checkout", 2)] {
        let mut harness = Harness::new();
        harness.attach("phone");
        put(&mut harness, on_event("checkout", 1));
        assert_eq!(track(&mut harness, "checkout", 1), FIRST_OFFER);
        assert_eq!(put(&mut harness, on_event(name, count)), WITHDRAW);
        assert_eq!(harness.advance(2 * HOUR), NOTHING);
        assert_eq!(track(&mut harness, name, 2), SECOND_OFFER, "the earlier trigger's expiry does not end the delivery");
    }
}

#[test]
fn upgrade_evaluates_connected_users_again() {
    let upgrade = |harness: &mut Harness| {
        harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
        harness.advance(0)
    };
    for (beta, before, after) in [(true, &FIRST_OFFER[..], WITHDRAW), (false, &NOTHING[..], FIRST_OFFER)] {
        let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
        harness.attach("phone");
        set(&mut harness, &json!({"beta": "False"}));
        assert_eq!(put(&mut harness, matching(&json!({"beta": beta}))), before);
        assert_eq!(upgrade(&mut harness), after);
    }
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    harness.attach("phone");
    put(&mut harness, nps());
    assert_eq!(put(&mut harness, triggered(1, 0)), NOTHING, "rule version 7 keeps the offer");
    assert_eq!(upgrade(&mut harness), WITHDRAW);
}

proptest! {
    #![proptest_config(seeded())]

    /// `Harness` also checks after every command that no ineligible user holds an offer, and that no eligible one
    /// waits.
    #[test]
    #[ignore = "slow"]
    fn explanation_agrees_with_the_offer(steps in prop::collection::vec((0..9_u8, 0..4_usize), 1..60)) {
        let mut harness = visitor();
        put(&mut harness, nps());
        harness.attach("phone");
        for (key, (step, number)) in (0..).zip(steps) {
            let (name, seen_s) = (["checkout", "export"][number % 2], harness.now / 1_000);
            match step {
                0 => drop(set_plan(&mut harness, ["free", "pro"][number % 2])),
                1 => drop(set(&mut harness, &json!({"seen": seen_s}))),
                2 | 3 => {
                    let audience = [nps(), not_pro(), matching(&json!({"seen": {"$newerThan": "30m"}})), not_pro()][number].audience.clone();
                    let spec = if step == 2 { nps() } else { on_event(name, 1 + u32::from(number > 1)) };
                    change(&mut harness, Change::Put(Box::new(CampaignSpec { audience, ..spec })));
                }
                4 | 5 => drop(track(&mut harness, name, key)),
                6 => drop(harness.advance(20 * 60_000 * number as u64)),
                7 if number == 0 && harness.user == user("anon") => drop((merge(&mut harness), harness.attach("phone"))),
                7 => restart(&mut harness),
                _ => drop((harness.take_over(), harness.attach_with(harness.reattach("phone")))),
            }
            harness.advance(0);
            let is_held = harness.ledger.deliveries(&harness.user, 0, 99).iter().flat_map(|view| &view.open).any(|open| !open.holders.is_empty());
            prop_assert_eq!(is_held, explain(&harness).0 == Cause::Open, "{:?}", explain(&harness));
        }
    }
}
