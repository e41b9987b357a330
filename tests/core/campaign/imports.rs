//! Completions that are imported from another tool.

use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::ImportChange::{self, Mark, Undo};
use engage::ledger::model::reply::ImportReply::{self, Backdated, Changed, Unchanged};
use engage::ledger::model::reply::RequestReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::explain::Cause;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::targeting::condition::Condition;
use engage::ledger::{Command, Reply};
use serde_json::json;

use super::archives::{named, save};
use super::campaigns::{id, nps, put};
use super::experiments::{experiment, sums};
use super::responses::{change, store_of};
use crate::audience::targeting::{explain, restart, totals};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

const OFFER: &str = "phone: offer nps #1 step 1/3";
const NO_OFFER: [&str; 1] = ["phone: caught up"];

fn import(harness: &mut Harness, change: ImportChange) -> (ImportReply, Vec<String>) {
    let applied = harness.apply(Command::Import { user: harness.user.clone(), campaign: id(), change });
    let Reply::Import(reply) = applied.reply else { panic!("{:?}", applied.reply) };
    (reply, harness.lines(&applied.effects))
}

fn import_count(harness: &Harness) -> i64 {
    match harness.ledger.query_targeting(&TargetingQuery::Capacity, LedgerTime(harness.now)) {
        TargetingReply::CapacityWithImports { imported, .. } => imported.values().sum(),
        _ => 0,
    }
}

fn imported(spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    harness.user = user("ann");
    put(&mut harness, spec);
    assert_eq!(import(&mut harness, Mark(None)).0, Changed);
    harness
}

fn every(window_ms: u64) -> CampaignSpec {
    let mut spec = nps();
    spec.engagement.window = Some(ms(window_ms));
    spec.engagement.is_forever = false;
    spec.engagement.fingerprint = window_ms;
    spec
}

#[test]
fn import_lasts_through_the_launch_and_counts_nothing_else() {
    let mut draft = experiment([1, 1, 1]);
    draft.options.is_draft = true;
    let mut harness = imported(draft);
    assert!(explain(&harness).1.contains("import"));
    put(&mut harness, CampaignSpec { again: true, ..experiment([1, 1, 1]) });
    restart(&mut harness);
    assert_eq!(harness.attach("phone"), NO_OFFER);
    assert!(matches!(explain(&harness), (Cause::Settled, detail) if detail.starts_with("an import")));
    assert_eq!((import_count(&harness), sums(&harness), totals(&harness).completed), (1, [0; 5], 0));
    assert!(harness.outcomes().is_empty() && store_of(&harness).is_empty());
}

#[test]
fn window_counts_from_the_first_import_and_follows_edits() {
    let mut harness = imported(every(HOUR));
    harness.advance(2 * HOUR);
    assert_eq!(import(&mut harness, Mark(None)).0, Unchanged);
    put(&mut harness, every(3 * HOUR));
    assert_eq!(harness.attach("phone"), NO_OFFER);
    assert!(harness.advance(HOUR - 1).is_empty());
    assert_eq!(harness.advance(1), [format!("{OFFER} of 2")]);
    harness.advance(1);
    let passed = Mark(Some(LedgerTime(harness.now - 3 * HOUR)));
    assert_eq!(import(&mut harness, passed), (Changed, Vec::new()));
}

#[test]
fn unseen_delivery_is_withdrawn_and_returns_after_an_undo() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    harness.attach("phone");
    let offered = totals(&harness);
    assert_eq!(import(&mut harness, Mark(None)).1, ["phone: withdraw nps Withdrawn"]);
    assert_eq!(import(&mut harness, Undo).1, [OFFER]);
    assert_eq!((totals(&harness), import_count(&harness)), (offered, 0));

    import(&mut harness, Mark(None));
    harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]")));
    assert!(store_of(&harness).values().any(|record| record.is_late));
    assert_eq!(import(&mut harness, Undo), (Changed, Vec::new()), "the late answer proves a showing");
}

#[test]
fn earlier_time_replaces_the_import_and_is_reported() {
    let mut harness = imported(nps());
    harness.advance(HOUR);
    let now = harness.now;
    for (at, reply) in [(now, Changed), (now - 1, Backdated), (now - 1, Unchanged), (now, Changed)] {
        assert_eq!(import(&mut harness, Mark(Some(LedgerTime(at)))).0, reply);
    }
}

/// Ann is imported, answers one question before she signs in, and the merge withdraws that delivery.
fn interrupted_by_sign_in() -> Harness {
    let mut harness = visitor();
    put(&mut harness, nps());
    harness.attach("laptop");
    harness.ack_with("laptop", harness.build_ack("nps", 1, Some("[7]")));
    harness.close("laptop");
    harness.user = user("ann");
    import(&mut harness, Mark(None));
    merge(&mut harness);
    harness
}

#[test]
fn undo_reopens_a_delivery_that_was_seen_before_a_merge() {
    let mut harness = interrupted_by_sign_in();
    assert_eq!(harness.attach("phone"), NO_OFFER);
    let (reply, lines) = import(&mut harness, Undo);
    assert!(reply == Changed && lines.len() == 1 && lines[0].starts_with("phone: offer nps"), "{lines:?}");
    restart(&mut harness);
    harness.attach("phone");
    harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]")));
    assert_eq!(harness.attach("tablet"), ["tablet: caught up"]);
    assert_eq!(store_of(&harness).values().filter(|record| !record.is_superseded).count(), 1, "Ann counts once");
}

#[test]
fn user_who_has_seen_the_campaign_is_left_as_is() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    harness.attach("phone");
    for step in [0, 3] {
        harness.ack("phone", "nps", step);
        for change in [Mark(None), Undo] {
            assert_eq!(import(&mut harness, change), (Unchanged, Vec::new()));
        }
    }
}

#[test]
fn listed_user_stops_waiting() {
    let mut harness = Harness::new();
    put(&mut harness, named("nps", Audience::Listed));
    change(&mut harness, "nps", Change::Pause(true));
    harness.apply(Command::List { user: harness.user.clone(), campaign: id() });
    import(&mut harness, Mark(None));
    assert_eq!(totals(&harness), Totals { listed: 1, ..Totals::of_steps(3) });
}

#[test]
fn merge_ends_the_other_ids_delivery_and_counts_a_person_once() {
    for names in [&["anon"][..], &["ann"], &["anon", "ann"]] {
        let mut harness = visitor();
        let mut spec = nps();
        spec.options.on_request = Some(OnRequest::Once);
        put(&mut harness, spec);
        for name in ["anon", "ann"] {
            harness.user = user(name);
            if names.contains(&name) {
                import(&mut harness, Mark(None));
            } else {
                harness.attach("laptop");
                harness.ack("laptop", "nps", 1);
                harness.close("laptop");
            }
        }
        merge(&mut harness);
        assert_eq!(harness.attach("phone"), NO_OFFER, "{names:?}");
        assert_eq!((harness.request("phone", "nps").0, import_count(&harness)), (RequestReply::Completed, 1));
    }
}

#[test]
fn follow_up_that_tests_answers_excludes_the_user() {
    let mut harness = imported(nps());
    for (name, test) in [("thanks", json!({"state": "completed"})), ("unhappy", json!({"answer.nps": {"$not": {"$gt": 6}}}))] {
        let condition = Condition::parse_audience(&json!({"$campaign": {"id": "nps", "match": test}}).to_string()).unwrap();
        save(&mut harness, named(name, Audience::Match(condition)));
    }
    assert_eq!(harness.attach("phone"), ["phone: offer thanks #1 step 1/3", "phone: caught up"]);
}

#[test]
fn follow_up_sees_the_import_despite_a_dismissed_replay() {
    let mut spec = nps();
    spec.options.on_request = Some(OnRequest::Repeat);
    let mut harness = imported(spec);
    harness.attach("phone");
    harness.advance(1);
    assert_eq!(harness.request("phone", "nps").0, RequestReply::Offered);
    harness.dismiss("phone", "nps");
    harness.close("phone");
    for state in ["completed", "dismissed"] {
        let condition = Condition::parse_audience(&json!({"$campaign": {"id": "nps", "match": {"state": state}}}).to_string()).unwrap();
        save(&mut harness, named(state, Audience::Match(condition)));
    }
    assert_eq!(harness.attach("phone"), ["phone: offer completed #1 step 1/3", "phone: caught up"]);
}

#[test]
fn full_ledger_rejects_an_import_but_not_an_undo() {
    let mut harness = imported(nps());
    harness.fill_ledger();
    harness.user = user("bob");
    assert_eq!(import(&mut harness, Mark(None)).0, ImportReply::Full);
    harness.user = user("ann");
    assert_eq!(import(&mut harness, Undo).0, Changed);
}

#[test]
fn reset_erasure_and_archiving_free_the_import() {
    let archive = Command::ChangeCampaign { id: id(), change: Change::Archive { if_unchanged: None } };
    for (command, count) in [(Command::Reset { user: user("ann"), id: id() }, 0), (Command::Forget { user: user("ann") }, 0), (archive, 1)]
    {
        let mut harness = imported(nps());
        harness.apply(command);
        harness.advance(HOUR);
        assert_eq!((harness.ledger.counts().users, import_count(&harness)), (0, count));
    }
}
