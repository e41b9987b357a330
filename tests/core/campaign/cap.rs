//! The global cap (G14).

use std::sync::Arc;

use engage::ledger::campaign::team::{Cap, TeamSettings};
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::ids::VariantId;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::reads::explain::Cause;
use engage::ledger::{Command, Reply};

use super::archives::{named, save};
use crate::audience::targeting::{change, explain, restart};
use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::experiments::{experiment, sums};
use crate::delivery::merges::{merge_between, user, visitor};
use crate::harness::*;

/// Saves a cap of `max` per hour. 0 turns it off.
pub fn set_cap(harness: &mut Harness, max: u8) -> Vec<String> {
    let settings = TeamSettings { cap: (max > 0).then_some(Cap { max, per: Millis(HOUR) }), ..TeamSettings::default() };
    harness.apply(Command::SaveTeamSettings { settings: Arc::new(settings), expected: None });
    harness.advance(0)
}

fn ranked(name: &str, priority: i8) -> CampaignSpec {
    let mut spec = named(name, Audience::Everyone);
    spec.engagement.priority = priority;
    spec
}

/// Returns a ledger with a cap, and campaigns whose priorities are in alphabetical order.
fn capped(max: u8, names: &[&str]) -> Harness {
    let mut harness = Harness::new();
    set_cap(&mut harness, max);
    for name in names {
        save(&mut harness, ranked(name, -i8::try_from(name.as_bytes()[0]).unwrap()));
    }
    harness.advance(0);
    harness
}

fn offers(effects: &[String]) -> Vec<&str> {
    effects.iter().filter_map(|effect| effect.split_once(": offer ")?.1.split(' ').next()).collect()
}

#[test]
fn cap_counts_offers_and_showings_on_all_devices() {
    let mut harness = capped(2, &["d", "c", "b", "a"]);
    assert_eq!(offers(&harness.attach("phone")), ["a", "b"]);
    assert!(offers(&harness.ack("phone", "a", 3).1).is_empty());
    harness.advance(HOUR / 2);
    assert!(offers(&harness.ack("phone", "b", 3).1).is_empty());
    harness.close("phone");
    restart(&mut harness);
    harness.take_over();
    assert!(offers(&harness.attach("laptop")).is_empty());
    assert!(harness.advance(HOUR / 2 - 1).is_empty());
    assert_eq!(offers(&harness.advance(1)), ["c"]);
    assert_eq!(offers(&harness.advance(HOUR / 2)), ["d"]);
}

#[test]
fn deferred_offer_frees_its_slot_and_needs_a_grant() {
    let mut harness = capped(1, &["a", "b"]);
    harness.attach("phone");
    assert_eq!(offers(&harness.defer("phone", "a", 1)), ["b"]);
    harness.ack("phone", "b", 3);
    assert!(harness.resume("phone", "a", 2).is_empty());
    assert_eq!(harness.advance(HOUR), ["phone: grant a 2"]);
}

#[test]
fn exempt_deliveries_neither_wait_nor_count() {
    let mut harness = capped(1, &[]);
    harness.attach("phone");
    let mut urgent = ranked("urgent", 0);
    urgent.options.ignores_cap = true;
    save(&mut harness, urgent);
    assert_eq!(offers(&harness.advance(0)), ["urgent"]);
    harness.ack("phone", "urgent", 3);
    save(&mut harness, ranked("a", 0));
    assert_eq!(offers(&harness.advance(0)), ["a"]);
    harness.ack("phone", "a", 3);
    assert_eq!(offers(&harness.publish_with_effects(engagement("direct")).1), ["direct"]);
    assert_eq!(offers(&put(&mut harness, experiment([1, 0, 0]))), ["nps"], "it has a control group");
}

#[test]
fn cap_delays_the_offer_but_not_the_assignment() {
    let mut harness = capped(1, &["a"]);
    harness.attach("phone");
    harness.ack("phone", "a", 3);
    let mut spec = experiment([1, 1, 0]);
    spec.options.variants.pop();
    assert!(put(&mut harness, spec).is_empty());
    assert_eq!(sums(&harness)[0], 1);
    assert_eq!(harness.ledger.held_by_cap(&id(), LedgerTime(harness.now)), 1);
    assert_eq!(offers(&set_cap(&mut harness, 0)), ["nps"]);
}

#[test]
fn merged_user_has_the_showings_of_both_ids() {
    let (mut source, mut target) = (visitor(), Harness::new());
    target.user = user("ann");
    for harness in [&mut source, &mut target] {
        harness.skip_checks();
        set_cap(harness, 1);
        put(harness, nps());
        save(harness, ranked("a", 1));
    }
    source.attach("phone");
    source.ack("phone", "a", 3);
    merge_between(&mut target, &mut source);
    assert!(offers(&target.attach("laptop")).is_empty());
    let (cause, detail) = explain(&target);
    assert_eq!(cause, Cause::Cap, "{detail}");
}

#[test]
fn save_with_an_old_revision_is_rejected() {
    let mut harness = capped(1, &[]);
    let command = |expected: u64| Command::SaveTeamSettings { settings: Arc::default(), expected: Some(vec![expected]) };
    assert_eq!(harness.apply(command(0)).reply, Reply::TeamSettings(None));
    let revision = harness.now;
    for _ in 0..2 {
        assert!(matches!(harness.apply(command(revision)).reply, Reply::TeamSettings(Some(saved)) if saved.cap.is_none()));
    }
}

#[test]
fn explanation_names_the_offer_that_holds_the_cap() {
    let mut harness = capped(1, &["nps", "a"]);
    harness.attach("phone");
    let (cause, detail) = explain(&harness);
    assert_eq!(cause, Cause::Cap);
    assert!(detail.contains("; a was offered to device phone"), "{detail}");
}

#[test]
fn longer_period_applies_to_remembered_showings() {
    let mut harness = capped(1, &["a", "b"]);
    harness.attach("phone");
    harness.ack("phone", "a", 3);
    let settings = TeamSettings { cap: Some(Cap { max: 1, per: Millis(5 * HOUR) }), ..TeamSettings::default() };
    harness.apply(Command::SaveTeamSettings { settings: Arc::new(settings), expected: None });
    assert!(offers(&harness.advance(5 * HOUR - 1)).is_empty());
    assert_eq!(offers(&harness.advance(1)), ["b"]);
}

#[test]
fn shipped_winner_waits_for_the_cap() {
    let mut harness = capped(1, &["a"]);
    put(&mut harness, experiment([1, 0, 1]));
    change(&mut harness, Change::Winner(VariantId::parse("a").unwrap()));
    assert_eq!(offers(&harness.attach("phone")).len(), 1);
}
