//! Which commands of a bulk request can be left out of the log.

use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::features::writes::Identify;
use engage::ledger::merge::MergeStep;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::reads::write_checks::WriteCheck::{self, Needed, Redirected, Redundant};
use engage::ledger::targeting::Identity;
use engage::ledger::targeting::attributes::AttributePatch;
use serde_json::{Value, json};

use crate::audience::targeting::{DAY, change};
use crate::campaign::campaigns::{id, nps, put};
use crate::delivery::merges::{merge, step, user};
use crate::harness::*;

fn patch_of(changes: &Value) -> AttributePatch {
    AttributePatch::from_json(changes.as_object().unwrap()).unwrap()
}

fn set(name: &str, changes: &Value) -> Command {
    Command::SetAttributes { user: user(name), patch: patch_of(changes) }
}

fn set_plan(name: &str) -> Command {
    set(name, &json!({"plan": "pro"}))
}

fn check_write(harness: &Harness, command: Command) -> WriteCheck {
    match harness.ledger.query_targeting(&TargetingQuery::WriteChecks(vec![command]), LedgerTime(harness.now)) {
        TargetingReply::WriteChecks(mut checks) => checks.remove(0),
        other => panic!("{other:?}"),
    }
}

fn with_plan(name: &str) -> Harness {
    let mut harness = Harness::new();
    assert_eq!(check_write(&harness, set_plan(name)), Needed);
    harness.apply(set_plan(name));
    harness
}

#[test]
fn patch_is_needed_only_if_it_changes_a_value() {
    let mut harness = Harness::new();
    harness.apply(set("ann", &json!({"plan": "pro", "seats": 12, "company.size": 3})));
    for (changes, expected) in [
        (json!({"plan": "pro", "seats": 12}), Redundant),
        (json!({"plan": "pro", "city": null, "comp": null}), Redundant),
        (json!({"plan": "Pro", "seats": 12}), Needed),
        (json!({"seats": "12"}), Needed),
        (json!({"plan": "pro", "city": "Oslo"}), Needed),
        (json!({"plan": null}), Needed),
        (json!({"company": null}), Needed),
    ] {
        assert_eq!(check_write(&harness, set("ann", &changes)), expected, "{changes}");
    }
    assert_eq!(check_write(&harness, set("bob", &json!({"plan": null}))), Redundant);
}

#[test]
fn unchanged_patch_is_needed_before_the_attributes_expire() {
    let mut harness = with_plan("ann");
    harness.advance(199 * DAY);
    assert_eq!(check_write(&harness, set_plan("ann")), Redundant);
    harness.advance(DAY);
    assert_eq!(check_write(&harness, set_plan("ann")), Needed);
    harness.apply(set_plan("ann"));
    assert_eq!(check_write(&harness, set_plan("ann")), Redundant);
}

#[test]
fn unchanged_patch_is_needed_to_identify_an_anonymous_user() {
    let mut harness = Harness::new();
    let identify = Identify { patch: patch_of(&json!({"plan": "pro"})), identity: Identity::Anonymous, occurred_at: None };
    harness.apply(Command::Identify { user: user("anon"), identify });
    assert_eq!(check_write(&harness, set_plan("anon")), Needed);
}

#[test]
fn patch_is_needed_after_an_erasure() {
    let mut harness = with_plan("ann");
    harness.apply(Command::Forget { user: user("ann") });
    assert_eq!(check_write(&harness, set_plan("ann")), Needed);
}

#[test]
fn command_is_needed_during_a_merge() {
    let mut harness = with_plan("ann");
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    assert_eq!(check_write(&harness, set_plan("ann")), Needed);
}

#[test]
fn merged_id_is_judged_as_its_user() {
    let mut harness = with_plan("anon");
    merge(&mut harness);
    assert_eq!(check_write(&harness, set_plan("anon")), Redirected(Box::new(set_plan("ann"))));
    assert_eq!(check_write(&harness, set_plan("ann")), Redundant);
}

#[test]
fn list_change_is_needed_if_it_changes_the_list_or_would_fail() {
    let add = Command::List { user: user("ann"), campaign: id() };
    let remove = Command::Unlist { user: user("ann"), campaign: id() };
    let checks = |harness: &Harness| [check_write(harness, add.clone()), check_write(harness, remove.clone())];
    let mut harness = Harness::new();
    assert_eq!(checks(&harness), [Needed, Needed]);
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..nps() });
    assert_eq!(checks(&harness), [Needed, Redundant]);
    harness.apply(add.clone());
    assert_eq!(checks(&harness), [Redundant, Needed]);
    change(&mut harness, Change::End);
    assert_eq!(checks(&harness), [Needed, Needed]);
}
