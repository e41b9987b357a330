//! Campaigns: audiences, schedules, edits, totals, withdrawal and the sweep that delivers them.

use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;
use bytes::Bytes;
use engage::ledger::apply::advance::SWEPT_USERS_MAX;
use engage::ledger::campaign::registry::{CampaignFilter, CampaignView};
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, CampaignState, Change, Fixed, Reached};
use engage::ledger::model::command::Attach;
use engage::ledger::model::engagement::{Engagement, Payload, Targets};
use engage::ledger::model::ids::{EngagementId, GroupName, UserId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, ListReply, PublishReply, Reply};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::targeting::tags::Tags;
use engage::ledger::{Command, Ledger};
use std::collections::{BTreeMap, BTreeSet};

pub fn id() -> EngagementId {
    EngagementId::parse("nps").unwrap()
}

/// Returns a three-step campaign that is shown to every user once.
pub fn nps() -> CampaignSpec {
    let engagement = Engagement { window: Some(Millis(366 * 24 * HOUR)), is_forever: true, ..tour("nps", 3) };
    CampaignSpec::new(engagement, Audience::Everyone)
}

/// Returns `nps()` with a different payload.
pub fn edited(text: &'static str, fingerprint: u64) -> CampaignSpec {
    let spec = nps();
    CampaignSpec {
        engagement: Engagement { payload: Payload(Bytes::from_static(text.as_bytes())), fingerprint, ..spec.engagement },
        ..spec
    }
}

fn change(harness: &mut Harness, change: Change) -> CampaignReply {
    match harness.apply(Command::ChangeCampaign { id: id(), change }).reply {
        Reply::Campaign(reply) => reply,
        other => panic!("expected a campaign reply, got {other:?}"),
    }
}

/// Creates or edits the campaign and runs the sweep. Returns the effects.
pub fn put(harness: &mut Harness, spec: CampaignSpec) -> Vec<String> {
    let reply = change(harness, Change::Put(Box::new(spec)));
    assert!(matches!(reply, CampaignReply::Created(_) | CampaignReply::Changed(_)), "{reply:?}");
    harness.advance(0)
}

fn totals(ledger: &Ledger) -> Totals {
    ledger.campaigns(&CampaignFilter::Brief(id())).remove(0).totals
}

#[test]
fn campaign_over_the_limit_is_rejected_until_another_ends() {
    let mut harness = Harness::new();
    let change = |harness: &mut Harness, number: u32, change: fn(EngagementId) -> Change| {
        let id = EngagementId::parse(&format!("c{number}")).unwrap();
        harness.apply(Command::ChangeCampaign { id: id.clone(), change: change(id) }).reply
    };
    let put = |id: EngagementId| Change::Put(Box::new(CampaignSpec { engagement: Engagement { id, ..nps().engagement }, ..nps() }));
    harness.bulk(|harness| {
        for number in 0..256 {
            assert!(matches!(change(harness, number, put), Reply::Campaign(CampaignReply::Created(_))), "{number}");
        }
    });
    assert!(matches!(change(&mut harness, 256, put), Reply::Campaign(CampaignReply::Full)));
    change(&mut harness, 0, |_| Change::TakeBack);
    assert!(matches!(change(&mut harness, 256, put), Reply::Campaign(CampaignReply::Created(_))));
}

#[test]
fn campaign_reaches_current_and_later_users_once() {
    let mut harness = Harness::new();
    harness.attach("phone");
    assert_eq!(put(&mut harness, nps()), ["phone: offer nps #1 step 1/3"]);
    harness.ack("phone", "nps", 3);
    assert_eq!(harness.close("phone"), Vec::<String>::new());
    harness.advance(400 * 24 * HOUR);
    assert_eq!(harness.attach("phone"), ["phone: caught up"], "a completed campaign is never offered again");
    harness.user = UserId::parse("u2").unwrap();
    assert_eq!(harness.attach("laptop")[0], "laptop: offer nps #1 step 1/3");
    assert_eq!(totals(&harness.ledger), Totals { open: 1, offered: 2, shown: 1, completed: 1, steps: vec![1, 1, 1], ..Totals::default() });
}

#[test]
fn campaign_stores_nothing_for_users_who_never_connect() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    assert_eq!((harness.ledger.counts().users, totals(&harness.ledger)), (0, Totals::of_steps(3)));
}

#[test]
fn tag_audience_matches_the_newest_token() {
    let tags = BTreeMap::from([
        ("plan".to_owned(), BTreeSet::from(["pro".to_owned(), "team".to_owned()])),
        ("lang".to_owned(), BTreeSet::from(["de".to_owned()])),
    ]);
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { audience: Audience::Tags(tags), ..nps() });
    let with =
        |harness: &Harness, tags: &[(&str, &str)]| Attach { tags: Tags::new(tags.iter().copied()).unwrap(), ..harness.hello("phone") };
    for missing in [&[][..], &[("plan", "pro")], &[("plan", "free"), ("lang", "de")]] {
        let hello = with(&harness, missing);
        assert_eq!(harness.attach_with(hello).1.last().unwrap(), "phone: caught up");
    }
    let hello = with(&harness, &[("lang", "de"), ("plan", "team"), ("plan", "free")]);
    assert!(harness.attach_with(hello).1.contains(&"phone: offer nps #1 step 1/3".to_owned()));
}

#[test]
fn newest_token_sets_the_tags_under_rule_version_13() {
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    let hello = |harness: &Harness, device: &str, plan, issued_at| Attach {
        tags: Tags::new([("plan", plan)]).unwrap(),
        issued_at,
        ..harness.hello(device)
    };
    for (issued_at, is_offered) in [(1_000, true), (3_000, false)] {
        let mut harness = Harness::with_version(Version(13), Settings::default());
        let new = hello(&harness, "phone", "pro", 2_000);
        harness.attach_with(new);
        let other = hello(&harness, "laptop", "free", issued_at);
        harness.attach_with(other);
        let effects = put(&mut harness, CampaignSpec { audience: Audience::Tags(plans.clone()), ..nps() });
        assert_eq!(!effects.is_empty(), is_offered, "{effects:?}");
    }
}

#[test]
fn edits_to_audience_and_start_apply_until_shown() {
    let mut harness = Harness::new();
    harness.attach_hidden("phone");
    assert_eq!(put(&mut harness, nps()), Vec::<String>::new());
    assert_eq!(totals(&harness.ledger).waiting, 1, "the delivery waits for a visible device");
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    put(&mut harness, CampaignSpec { audience: Audience::Tags(plans), ..nps() });
    assert_eq!(harness.show("phone"), Vec::<String>::new(), "the user is no longer in the audience");
    let starts_at = Some(LedgerTime(harness.now + HOUR));
    put(&mut harness, CampaignSpec { starts_at, ..nps() });
    assert_eq!(harness.advance(HOUR - 1), Vec::<String>::new(), "the start was postponed");
    assert_eq!(harness.advance(1), ["phone: offer nps #1 step 1/3"]);
    // Once shown, the delivery continues even if the audience changes.
    harness.ack("phone", "nps", 0);
    assert_eq!(put(&mut harness, CampaignSpec { audience: Audience::Listed, ..nps() }), Vec::<String>::new());
    harness.close("phone");
    assert_eq!(harness.attach("phone"), ["phone: offer nps #2 step 1/3", "phone: caught up"]);
}

#[test]
fn postponed_start_restarts_the_ttl() {
    let mut harness = Harness::new();
    harness.attach_hidden("phone");
    let short = || CampaignSpec { engagement: Engagement { ttl: Some(Millis(HOUR)), ..nps().engagement }, ..nps() };
    put(&mut harness, short());
    let starts_at = Some(LedgerTime(harness.now + 2 * HOUR));
    put(&mut harness, CampaignSpec { starts_at, ..short() });
    harness.show("phone");
    assert_eq!(harness.advance(2 * HOUR), ["phone: offer nps #1 step 1/3"]);
}

/// Adds the user to the campaign's list.
fn list(harness: &mut Harness) -> ListReply {
    match harness.apply(Command::List { user: harness.user.clone(), campaign: id() }).reply {
        Reply::List(reply) => reply,
        other => panic!("{other:?}"),
    }
}

#[test]
fn extended_campaign_reaches_only_users_who_never_saw_it() {
    for (has_seen, expected) in [(false, vec!["phone: offer nps #1 step 1/3", "phone: caught up"]), (true, vec!["phone: caught up"])] {
        let mut harness = Harness::new();
        let until = |harness: &Harness, hours: u64| CampaignSpec {
            audience: Audience::Listed,
            ends_at: Some(LedgerTime(harness.now + hours * HOUR)),
            ..nps()
        };
        let spec = until(&harness, 1);
        put(&mut harness, spec);
        assert_eq!(list(&mut harness), ListReply::Listed);
        if has_seen {
            harness.attach("phone");
            harness.ack("phone", "nps", 0);
            harness.close("phone");
        }
        harness.advance(HOUR);
        assert_eq!(harness.outcomes().last().unwrap(), "expired nps CampaignEnded");
        let starts_at = Some(LedgerTime(harness.now + HOUR));
        let spec = CampaignSpec { starts_at: starts_at.filter(|_| has_seen), ..until(&harness, 9) };
        put(&mut harness, spec);
        harness.advance(2 * HOUR);
        assert_eq!(harness.attach("phone"), expected);
        let Totals { waiting, open, expired, .. } = totals(&harness.ledger);
        assert_eq!((waiting, open, expired), if has_seen { (0, 0, 1) } else { (0, 1, 0) }, "each user is counted once");
    }
}

#[test]
fn delivery_expired_by_max_offers_stays_expired() {
    let mut harness = Harness::new();
    let ends_at = Some(LedgerTime(harness.now + 24 * HOUR));
    put(&mut harness, CampaignSpec { engagement: Engagement { max_offers: 1, ..nps().engagement }, ends_at, ..nps() });
    assert_eq!(harness.attach("phone").len(), 2);
    for _ in 0..2 {
        harness.close("phone");
        assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    }
    assert_eq!(harness.outcomes(), ["expired nps MaxOffers"]);
}

#[test]
fn extended_campaign_is_offered_once_per_window() {
    let mut harness = Harness::new();
    let until = |harness: &Harness, hours: u64| {
        let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
        CampaignSpec { engagement: weekly, ends_at: Some(LedgerTime(harness.now + hours * HOUR)), ..nps() }
    };
    harness.attach("phone");
    let spec = until(&harness, 1);
    put(&mut harness, spec);
    harness.ack("phone", "nps", 3);
    let spec = until(&harness, 30 * 24);
    put(&mut harness, spec);
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).count();
    assert_eq!(offers(harness.advance(7 * 24 * HOUR - 1)), 0);
    assert_eq!(offers(harness.advance(1)), 1);
}

#[test]
fn repeat_interval_starts_at_the_answer() {
    const DAY: u64 = 24 * HOUR;
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).count();
    // In the second case, the user answers before the upgrade.
    for (version, is_dismissed) in [(Version::NEWEST, false), (Version::SIXTH, false), (Version::NEWEST, true)] {
        let mut harness = Harness::with_version(version, Settings::default());
        harness.attach("phone");
        put(
            &mut harness,
            CampaignSpec { engagement: Engagement { window: Some(Millis(90 * DAY)), is_forever: false, ..nps().engagement }, ..nps() },
        );
        harness.advance(89 * DAY);
        if is_dismissed {
            harness.dismiss("phone", "nps");
        } else {
            harness.ack("phone", "nps", 3);
        }
        harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
        assert_eq!(offers(harness.advance(90 * DAY - 1)), 0, "{version:?}");
        assert_eq!(offers(harness.advance(1)), 1, "{version:?}");
    }
}

#[test]
fn snooze_lasts_into_the_next_round() {
    const DAY: u64 = 24 * HOUR;
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).count();
    let mut harness = Harness::new();
    harness.attach("phone");
    let engagement = Engagement { window: Some(Millis(90 * DAY)), is_forever: false, snooze: Some(Millis(7 * DAY)), ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement, ..nps() });
    harness.advance(89 * DAY);
    harness.dismiss("phone", "nps");
    assert_eq!(offers(harness.advance(7 * DAY - 1)), 0);
    assert_eq!(offers(harness.advance(1)), 1);
}

#[test]
fn extended_campaign_reaches_a_user_blocked_by_spacing() {
    let mut harness = Harness::new();
    let group = Some(GroupName::parse("survey").unwrap());
    let spaced = || Engagement { group: group.clone(), spacing: Some(Millis(14 * 24 * HOUR)), ..nps().engagement };
    harness.attach("phone");
    harness.publish(Engagement { group: group.clone(), ..tour("other", 1) });
    harness.ack("phone", "other", 1);
    let until =
        |harness: &Harness, hours| CampaignSpec { engagement: spaced(), ends_at: Some(LedgerTime(harness.now + hours * HOUR)), ..nps() };
    let spec = until(&harness, 1);
    put(&mut harness, spec);
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().last().unwrap(), "expired nps Spacing");
    let spec = until(&harness, 30 * 24);
    put(&mut harness, spec);
    assert!(harness.advance(14 * 24 * HOUR).contains(&"phone: offer nps #1 step 1/3".to_owned()));
}

#[test]
fn postponed_start_restarts_the_unseen_timer() {
    let mut harness = Harness::new();
    let soon = || CampaignSpec {
        engagement: Engagement { unseen_after: Some(Millis(HOUR)), ..nps().engagement },
        audience: Audience::Listed,
        ..nps()
    };
    put(&mut harness, soon());
    list(&mut harness);
    harness.advance(HOUR / 2);
    let starts_at = Some(LedgerTime(harness.now + 24 * HOUR));
    put(&mut harness, CampaignSpec { starts_at, ..soon() });
    harness.advance(25 * HOUR - 1);
    assert_eq!(harness.outcomes(), Vec::<String>::new());
    harness.advance(1);
    assert_eq!(harness.outcomes(), ["unseen nps"]);
}

#[test]
fn edit_changes_the_unseen_deadline() {
    let within = |hours: Option<u64>, fingerprint| {
        let unseen_after = hours.map(|hours| Millis(hours * HOUR));
        CampaignSpec { engagement: Engagement { unseen_after, fingerprint, ..nps().engagement }, audience: Audience::Listed, ..nps() }
    };
    for (before, after, is_reported) in [(None, Some(2), true), (Some(1), Some(2), true), (Some(1), None, false)] {
        let mut harness = Harness::new();
        put(&mut harness, within(before, 1));
        list(&mut harness);
        put(&mut harness, within(after, 2));
        harness.advance(2 * HOUR - 1);
        assert_eq!(harness.outcomes(), Vec::<String>::new());
        harness.advance(HOUR);
        assert_eq!(harness.outcomes().len(), usize::from(is_reported), "{before:?} {after:?}");
    }
}

#[test]
fn completed_delivery_stays_settled_when_repeats_are_turned_off() {
    let mut harness = Harness::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement: weekly, ..nps() });
    harness.attach("phone");
    harness.advance(7 * 24 * HOUR - 1);
    harness.ack("phone", "nps", 3);
    assert!(put(&mut harness, edited("once", 2)).is_empty());
    let effects = harness.advance(30 * 24 * HOUR);
    assert!(!effects.iter().any(|line| line.contains("offer")), "{effects:?}");
}

#[test]
fn changed_repeat_interval_applies_to_users_who_answered() {
    let every = |days: Option<u64>, fingerprint| {
        let window = Some(Millis(days.unwrap_or(366) * 24 * HOUR));
        CampaignSpec { engagement: Engagement { window, is_forever: days.is_none(), fingerprint, ..nps().engagement }, ..nps() }
    };
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).count();
    for (before, after) in [(Some(7), Some(30)), (None, Some(30)), (Some(30), None)] {
        let mut harness = Harness::new();
        put(&mut harness, every(before, 1));
        harness.attach("phone");
        harness.ack("phone", "nps", 3);
        harness.advance(HOUR);
        put(&mut harness, every(after, 2));
        assert_eq!(offers(harness.advance((30 * 24 - 1) * HOUR - 1)), 0, "{before:?} {after:?}");
        let mut effects = harness.advance(1);
        effects.extend(harness.attach("phone"));
        assert_eq!(offers(effects) > 0, after.is_some(), "{before:?} {after:?}");
    }
}

#[test]
fn missed_delivery_is_offered_when_repeats_are_turned_off() {
    let mut harness = Harness::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ttl: Some(Millis(HOUR)), ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement: weekly, audience: Audience::Listed, ..nps() });
    list(&mut harness);
    harness.advance(HOUR);
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..edited("once", 2) });
    harness.advance(8 * 24 * HOUR);
    assert_eq!(harness.attach("phone"), ["phone: offer nps #1 step 1/3 of 2", "phone: caught up"]);
}

#[test]
fn new_round_does_not_repeat_a_delivery_in_progress() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    harness.ack("phone", "nps", 1);
    put(&mut harness, CampaignSpec { again: true, ..edited("new", 2) });
    assert!(harness.ack("phone", "nps", 3).1.is_empty());
    assert!(harness.advance(HOUR).is_empty());
    assert_eq!(put(&mut harness, CampaignSpec { again: true, ..edited("newer", 3) }), ["phone: offer nps #1 step 1/3 of 3"]);
}

#[test]
fn older_token_is_ignored_on_the_last_device_under_rule_version_13() {
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    let mut harness = Harness::with_version(Version(13), Settings::default());
    let with = |attach: Attach, plan, issued_at| Attach { tags: Tags::new([("plan", plan)]).unwrap(), issued_at, ..attach };
    let old = with(harness.hello("laptop"), "free", 1_000);
    harness.attach_with(old);
    let new = with(harness.hello("phone"), "pro", 2_000);
    harness.attach_with(new);
    harness.close("phone");
    harness.take_over();
    let again = with(harness.reattach("laptop"), "free", 1_000);
    harness.attach_with(again);
    assert_eq!(put(&mut harness, CampaignSpec { audience: Audience::Tags(plans), ..nps() }), ["laptop: offer nps #1 step 1/3"]);
}

#[test]
fn listed_users_get_a_delivery_while_offline() {
    let mut harness = Harness::new();
    assert_eq!(list(&mut harness), ListReply::Unknown);
    put(&mut harness, nps());
    assert_eq!(list(&mut harness), ListReply::NotByName);
    let starts_at = Some(LedgerTime(harness.now + HOUR));
    put(&mut harness, CampaignSpec { audience: Audience::Listed, starts_at, ..nps() });
    assert_eq!([list(&mut harness), list(&mut harness)], [ListReply::Listed, ListReply::Duplicate]);
    assert_eq!(totals(&harness.ledger), Totals { listed: 1, waiting: 1, ..Totals::of_steps(3) });
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert_eq!(harness.advance(HOUR), ["phone: offer nps #1 step 1/3"], "the campaign starts automatically");
    assert_eq!(totals(&harness.ledger), Totals { listed: 1, open: 1, offered: 1, ..Totals::of_steps(3) });
    change(&mut harness, Change::TakeBack);
    assert_eq!(list(&mut harness), ListReply::Ended);
}

#[test]
fn edit_updates_the_holder_and_keeps_progress() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    let ack = harness.build_ack("nps", 1, Some("[9]"));
    harness.ack_with("phone", ack);
    assert_eq!(put(&mut harness, edited("\"new\"", 2)), ["phone: update nps to 2: \"new\""]);
    // A reconnecting device reports the revision that it has.
    harness.lose("phone");
    put(&mut harness, edited("\"newer\"", 3));
    let reconnect = |harness: &Harness, revisions| Attach { open: vec![harness.key("nps")], revisions, ..harness.hello("phone") };
    let hello = reconnect(&harness, vec![2]);
    assert_eq!(harness.attach_with(hello).1, ["phone: update nps to 3: \"newer\"", "phone: caught up"]);
    let hello = reconnect(&harness, vec![3]);
    assert_eq!(harness.attach_with(hello).1.last().unwrap(), "phone: caught up");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.hide("phone"), ["phone: withdraw nps Moved", "laptop: offer nps #2 step 2/3 [9] of 3"]);
}

#[test]
fn edit_cannot_change_steps_or_targets() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    let with = |engagement: Engagement| Change::Put(Box::new(CampaignSpec { engagement, ..nps() }));
    let own = || Engagement { fingerprint: 2, ..nps().engagement };
    assert_eq!(change(&mut harness, with(Engagement { steps: 4, ..own() })), CampaignReply::Fixed(Fixed::Steps));
    assert_eq!(change(&mut harness, with(Engagement { targets: Targets::All, ..own() })), CampaignReply::Fixed(Fixed::Targets));
    assert!(matches!(change(&mut harness, with(nps().engagement)), CampaignReply::Same(_)), "an identical edit changes nothing");
}

#[test]
fn withdrawal_applies_to_screens_hellos_and_totals_immediately() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    let ack = harness.build_ack("nps", 1, None);
    harness.lose("phone");
    change(&mut harness, Change::TakeBack);
    let counted = Totals { offered: 1, withdrawn: 1, ..Totals::of_steps(3) };
    assert_eq!(totals(&harness.ledger), counted, "the totals change before the sweep runs");
    let states = |harness: &Harness| {
        harness.ledger.deliveries(&harness.user, 0, 9).iter().map(|view| format!("{:?}", view.state)).collect::<Vec<_>>()
    };
    assert_eq!(states(&harness), ["Withdrawn"], "reads also show the withdrawal");
    // An ack that was in flight receives the final state.
    assert_eq!(confirmed(&harness.ack_with("phone", ack.clone()).0), "Withdrawn 0/3");
    let hello = Attach { open: vec![harness.key("nps")], ..harness.hello("phone") };
    assert_eq!(harness.attach_with(hello).1, ["phone: withdraw nps Withdrawn", "phone: caught up"]);
    harness.advance(HOUR);
    assert_eq!(totals(&harness.ledger), counted);
    assert_eq!(harness.outcomes(), ["withdrawn nps Publisher"]);
}

#[test]
fn recreated_campaign_is_offered_to_all_users_again() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    harness.ack("phone", "nps", 3);
    change(&mut harness, Change::TakeBack);
    assert_eq!(put(&mut harness, nps()), ["phone: offer nps #1 step 1/3"]);
    assert_eq!(totals(&harness.ledger), Totals { open: 1, offered: 1, ..Totals::of_steps(3) });
}

#[test]
fn edit_reaches_settled_users_only_with_again() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    harness.ack("phone", "nps", 3);
    assert!(put(&mut harness, edited("1", 2)).is_empty());
    assert_eq!(put(&mut harness, CampaignSpec { again: true, ..edited("2", 3) }), ["phone: offer nps #1 step 1/3 of 3"]);
    // An open delivery is updated instead of restarted.
    assert_eq!(put(&mut harness, CampaignSpec { again: true, ..edited("3", 4) }), ["phone: update nps to 4: 3"]);
}

#[test]
fn publish_and_campaign_with_the_same_id_are_shown_once() {
    let mut harness = Harness::new();
    harness.publish(Engagement { is_forever: true, window: Some(Millis(HOUR)), ..engagement("nps") });
    harness.attach("phone");
    harness.ack("phone", "nps", 0);
    assert!(put(&mut harness, nps()).is_empty());
    harness.user = UserId::parse("u2").unwrap();
    harness.attach("phone");
    assert!(matches!(harness.publish(engagement("nps")), PublishReply::Duplicate { .. }), "identical content is a duplicate");
}

#[test]
fn paused_campaign_is_not_offered_until_resumed() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    change(&mut harness, Change::Pause(true));
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert!(matches!(change(&mut harness, Change::Pause(true)), CampaignReply::Same(_)));
    change(&mut harness, Change::Pause(false));
    assert_eq!(harness.advance(0), ["phone: offer nps #1 step 1/3"]);
    harness.lose("phone");
    change(&mut harness, Change::Pause(true));
    harness.advance(HOUR);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn paused_campaign_reports_no_unseen_outcome() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("other"));
    let spec = nps();
    let engagement = Engagement { unseen_after: Some(Millis(300_000)), ..spec.engagement };
    harness.hide("phone");
    put(&mut harness, CampaignSpec { engagement, ..spec });
    harness.close("phone");
    change(&mut harness, Change::Pause(true));
    harness.advance(30 * 24 * HOUR);
    assert!(!harness.outcomes().contains(&"unseen nps".to_owned()), "{:?}", harness.outcomes());
    change(&mut harness, Change::Pause(false));
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().iter().filter(|line| *line == "unseen nps").count(), 1);
}

#[test]
fn reached_quota_excludes_new_users_but_lets_others_finish() {
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { stop_after: vec![(Reached::Completed, 1)], ..nps() });
    harness.attach("phone");
    let CampaignView { campaign, .. } = harness.ledger.campaigns(&CampaignFilter::Whole(id())).remove(0);
    change(&mut harness, Change::Reached { number: campaign.number, revision: campaign.revision });
    harness.close("phone");
    assert_eq!(harness.attach("laptop")[0], "laptop: offer nps #2 step 1/3");
    harness.user = UserId::parse("u2").unwrap();
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn campaign_paused_at_its_quota_resumes_for_open_deliveries() {
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { stop_after: vec![(Reached::Completed, 1)], ..nps() });
    harness.attach("phone");
    harness.ack("phone", "nps", 1);
    harness.close("phone");
    let CampaignView { campaign, .. } = harness.ledger.campaigns(&CampaignFilter::Whole(id())).remove(0);
    change(&mut harness, Change::Pause(true));
    change(&mut harness, Change::Reached { number: campaign.number, revision: campaign.revision });
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert!(matches!(change(&mut harness, Change::Pause(false)), CampaignReply::Changed(_)));
    assert_eq!(harness.advance(0), ["phone: offer nps #2 step 2/3"]);
    assert_eq!(change(&mut harness, Change::Pause(true)), CampaignReply::Ended);
}

#[test]
fn ended_campaign_keeps_only_deliveries_in_progress() {
    let mut harness = Harness::new();
    let ends_at = LedgerTime(harness.now + HOUR);
    put(&mut harness, CampaignSpec { ends_at: Some(ends_at), ..nps() });
    harness.attach("phone");
    harness.ack("phone", "nps", 1);
    let (first, last) = (harness.user.clone(), harness.build_ack("nps", 3, None));
    harness.user = UserId::parse("u2").unwrap();
    harness.attach("laptop");
    harness.close("laptop");
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().last().unwrap(), "expired nps CampaignEnded");
    let view = harness.ledger.campaigns(&CampaignFilter::All).remove(0);
    assert_eq!(view.campaign.state(LedgerTime(harness.now)), CampaignState::Ended);
    harness.user = first;
    assert_eq!(confirmed(&harness.ack_with("phone", last).0), "Completed 3/3 yours");
    assert_eq!(
        totals(&harness.ledger),
        Totals { offered: 2, shown: 1, completed: 1, expired: 1, steps: vec![1, 1, 1], ..Totals::default() }
    );
}

#[test]
fn repeating_campaign_is_offered_in_the_next_window() {
    let mut harness = Harness::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement: weekly, ..nps() });
    harness.attach("phone");
    harness.ack("phone", "nps", 3);
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).collect::<Vec<_>>();
    assert!(offers(harness.advance(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(harness.advance(1)), ["phone: offer nps #1 step 1/3"]);
    // A late answer is also followed by a full interval.
    harness.advance(7 * 24 * HOUR - 2);
    harness.ack("phone", "nps", 3);
    assert!(offers(harness.advance(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(harness.advance(1)), ["phone: offer nps #1 step 1/3"]);
}

#[test]
fn immediate_dismissal_counts_as_shown_once() {
    for snooze in [None, Some(Millis(HOUR))] {
        let mut harness = Harness::new();
        harness.attach("phone");
        put(&mut harness, CampaignSpec { engagement: Engagement { snooze, ..nps().engagement }, ..nps() });
        harness.dismiss("phone", "nps");
        harness.advance(HOUR);
        if snooze.is_some() {
            harness.ack("phone", "nps", 3);
        }
        assert_eq!(totals(&harness.ledger).shown, 1);
    }
}

#[test]
fn restarting_an_ended_campaign_respects_the_campaign_limit() {
    let mut harness = Harness::new();
    let named =
        |name: &str| CampaignSpec { engagement: Engagement { id: EngagementId::parse(name).unwrap(), ..nps().engagement }, ..nps() };
    let put_of = |harness: &mut Harness, spec: CampaignSpec| match harness
        .apply(Command::ChangeCampaign { id: spec.engagement.id.clone(), change: Change::Put(Box::new(spec)) })
        .reply
    {
        Reply::Campaign(reply) => reply,
        other => panic!("{other:?}"),
    };
    let ends_at = Some(LedgerTime(harness.now + 1));
    assert!(matches!(put_of(&mut harness, CampaignSpec { ends_at, ..nps() }), CampaignReply::Created(_)));
    harness.now += 1;
    harness.bulk(|harness| {
        for number in 0..256 {
            assert!(matches!(put_of(harness, named(&format!("c{number}"))), CampaignReply::Created(_)));
        }
    });
    assert_eq!(put_of(&mut harness, named("more")), CampaignReply::Full);
    assert_eq!(put_of(&mut harness, nps()), CampaignReply::Full);
}

#[test]
fn campaign_does_not_use_the_replay_buffer() {
    let mut harness = Harness::with_settings(engage::ledger::model::limits::Settings { buffer_deliveries_max: 1, ..Default::default() });
    put(&mut harness, nps());
    harness.attach("phone");
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
    assert!(matches!(harness.publish(engagement("b")), PublishReply::Full(_)));
}

#[test]
#[ignore = "slow"]
fn sweep_runs_in_batches_and_survives_a_snapshot() {
    let mut harness = Harness::new();
    for number in 0..300 {
        harness.user = UserId::parse(&format!("u{number}")).unwrap();
        harness.attach("phone");
    }
    change(&mut harness, Change::Put(Box::new(nps())));
    // Each batch is due slightly later than the last, so that the sweep does not block other commands.
    let next = |harness: &mut Harness| {
        harness.now = harness.ledger.next_due().unwrap().0;
        LedgerTime(harness.now)
    };
    let at = next(&mut harness);
    let mut first = harness.ledger.apply(Command::Advance, at);
    assert!((1..100).contains(&first.effects.len()), "{} effects in one batch", first.effects.len());
    let mut copy = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    let mut reached = first.effects.len();
    while reached < 300 && !first.effects.is_empty() {
        let at = next(&mut harness);
        first = harness.ledger.apply(Command::Advance, at);
        assert_eq!(copy.apply(Command::Advance, at), first);
        reached += first.effects.len();
    }
    assert_eq!(reached, 300);
    // If the last batch was full, the sweep needs one more step to find the end.
    let at = LedgerTime(harness.now);
    assert_eq!(copy.apply(Command::Advance, at), harness.ledger.apply(Command::Advance, at));
    assert!(harness.ledger.next_due().unwrap().0 > harness.now, "the sweep has finished");
    assert_eq!(snapshot_chunks(&copy), snapshot_chunks(&harness.ledger));
    assert_eq!(totals(&copy).open, 300);
}

/// Returns a ledger with the campaign `terms`, whose list has 800 offline users.
fn with_offline_users() -> Harness {
    let mut harness = Harness::new();
    change_terms(&mut harness, 1);
    for number in 0..800 {
        let user = UserId::parse(&format!("away{number}")).unwrap();
        harness.apply(Command::List { user, campaign: EngagementId::parse("terms").unwrap() });
    }
    harness.advance(HOUR);
    harness
}

fn change_terms(harness: &mut Harness, fingerprint: u64) {
    let CampaignSpec { engagement, .. } = edited("\"terms\"", fingerprint);
    let id = EngagementId::parse("terms").unwrap();
    let spec = CampaignSpec { engagement: Engagement { id: id.clone(), ..engagement }, audience: Audience::Listed, ..nps() };
    harness.apply(Command::ChangeCampaign { id, change: Change::Put(Box::new(spec)) });
}

/// Runs the next batch of the sweep. Returns the number of effects.
fn sweep_batch(harness: &mut Harness) -> usize {
    harness.now = harness.now.max(harness.ledger.next_due().unwrap().0);
    harness.apply(Command::Advance).effects.len()
}

#[test]
#[ignore = "slow"]
fn sweep_visits_connected_users_first() {
    let mut harness = with_offline_users();
    for number in 0..80 {
        harness.user = UserId::parse(&format!("there{number}")).unwrap();
        harness.attach("phone");
    }
    // This edit keeps the sweep busy with the offline users for the rest of the test.
    change_terms(&mut harness, 2);
    let mut copy = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    for step in [Change::Put(Box::new(nps())), Change::Put(Box::new(edited("new", 2))), Change::TakeBack] {
        sweep_batch(&mut harness);
        copy.apply(Command::Advance, LedgerTime(harness.now));
        change(&mut harness, step.clone());
        copy.apply(Command::ChangeCampaign { id: id(), change: step.clone() }, LedgerTime(harness.now));
        copy = restored(&snapshot_chunks(&copy)).unwrap();
        let effect_count: usize = (0..80_usize.div_ceil(SWEPT_USERS_MAX))
            .map(|_| {
                let effect_count = sweep_batch(&mut harness);
                assert_eq!(copy.apply(Command::Advance, LedgerTime(harness.now)).effects.len(), effect_count);
                effect_count
            })
            .sum();
        assert_eq!(effect_count, 80, "{step:?}");
    }
    let is_swept = |harness: &Harness| harness.ledger.next_due().unwrap().0 > harness.now + 1_000;
    assert!(!is_swept(&harness));
    while !is_swept(&harness) {
        sweep_batch(&mut harness);
        copy.apply(Command::Advance, LedgerTime(harness.now));
    }
    assert_eq!(snapshot_chunks(&copy), snapshot_chunks(&harness.ledger));
}

#[test]
#[ignore = "slow"]
fn sweep_skips_offline_users_of_other_campaigns() {
    let mut harness = with_offline_users();
    change(&mut harness, Change::Put(Box::new(nps())));
    sweep_batch(&mut harness);
    assert!(harness.ledger.next_due().unwrap().0 > harness.now + 1_000, "the sweep finishes in one batch");
    // Withdrawing the campaign that lists the offline users does reach all of them.
    harness.apply(Command::ChangeCampaign { id: EngagementId::parse("terms").unwrap(), change: Change::TakeBack });
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().iter().filter(|line| *line == "withdrawn terms Publisher").count(), 800);
}

#[test]
#[ignore = "slow"]
fn user_at_the_record_limit_does_not_delay_the_sweep() {
    let mut harness = Harness::with_settings(Settings { records_max: 1, ..Settings::default() });
    for number in 0..240 {
        // Zero padding makes the sweep visit users in numeric order.
        harness.user = UserId::parse(&format!("u{number:03}")).unwrap();
        harness.attach("phone");
        if number < 160 {
            harness.publish(engagement("a"));
        }
    }
    for spec in [nps(), edited("new", 2)] {
        change(&mut harness, Change::Put(Box::new(spec)));
        assert_eq!((0..240_usize.div_ceil(SWEPT_USERS_MAX)).map(|_| sweep_batch(&mut harness)).sum::<usize>(), 80);
    }
}

#[test]
fn shard_keeps_the_newest_copy_of_a_campaign() {
    let (mut home, mut other) = (Harness::new(), Harness::new());
    let CampaignReply::Created(first) = change(&mut home, Change::Put(Box::new(nps()))) else { panic!("the campaign was not created") };
    let CampaignReply::Changed(second) = change(&mut home, Change::Put(Box::new(edited("2", 2)))) else {
        panic!("the campaign was not edited")
    };
    other.attach("phone");
    for campaign in [&second, &first, &second] {
        other.apply(Command::CopyCampaign(campaign.clone()));
    }
    assert_eq!(other.advance(0), ["phone: offer nps #1 step 1/3 of 2"]);
    other.apply(Command::DropCampaign { id: id(), number: second.number + 1 });
    assert_eq!(other.ledger.campaigns(&CampaignFilter::All).len(), 1);
    other.apply(Command::DropCampaign { id: id(), number: second.number });
    assert_eq!(other.advance(0), ["phone: withdraw nps Withdrawn"]);
}

#[test]
fn sign_out_rejects_all_earlier_tokens() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    let with = |harness: &Harness, device: &str, issued_at| Attach { issued_at, ..harness.hello(device) };
    let (old, new) = (with(&harness, "phone", 99), with(&harness, "laptop", 100));
    harness.attach_with(old);
    let new = Attach { connection: with(&harness, "laptop", 0).connection, ..new };
    harness.attach_with(new);
    let ack = harness.build_ack("nps", 1, None);
    let applied = harness.apply(Command::SignOut { user: harness.user.clone(), before: 100 });
    assert_eq!(harness.lines(&applied.effects)[0], "phone: close signed out");
    harness.advance(89 * 24 * HOUR);
    for issued_at in [0, 99] {
        let hello = with(&harness, "phone", issued_at);
        assert_eq!(harness.attach_with(hello).0, engage::ledger::model::reply::AttachReply::SignedOut);
    }
    let posted = |issued_at| engage::ledger::model::command::By {
        issued_at,
        ..engage::ledger::model::command::By::posted(engage::ledger::model::ids::DeviceId::parse("phone").unwrap())
    };
    assert!(matches!(harness.ack_by(posted(99), ack.clone()).0, AckReply::SignedOut { .. }));
    assert!(matches!(harness.ack_by(posted(100), ack).0, AckReply::Confirm(_)));
}
