//! The audit log in one ledger: retention, retries and repeats.

use engage::ledger::Command;
use engage::ledger::audit::{AUDIT_ENTRIES_MAX, AuditEntry};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};

use crate::audience::targeting::restart;
use crate::harness::*;

fn record(harness: &mut Harness, id: u64, [key, action, target]: [&str; 3]) {
    let entry = AuditEntry { id, key: key.into(), action: action.into(), target: target.into(), ..AuditEntry::default() };
    harness.apply(Command::Audit(Box::new(entry)));
}

/// Returns all entries, oldest first.
fn entries(harness: &Harness) -> Vec<AuditEntry> {
    let reply = harness.ledger.query_targeting(&TargetingQuery::Audit { limit: usize::MAX }, LedgerTime(0));
    let TargetingReply::Audit(entries) = reply else { panic!("{reply:?}") };
    entries.into_iter().rev().collect()
}

#[test]
#[ignore = "slow"]
fn audit_log_keeps_the_newest_entries_once() {
    let mut harness = Harness::new();
    harness.skip_checks();
    let newest = AUDIT_ENTRIES_MAX as u64 + 1;
    (1..=newest).chain([newest - 1]).for_each(|id| record(&mut harness, id, ["", "", ""]));
    restart(&mut harness);
    assert!(entries(&harness).iter().map(|entry| (entry.id, entry.at.0)).eq((2..=newest).map(|id| (id, harness.now))));
}

#[test]
fn routine_repeats_share_an_entry_for_an_hour() {
    let (export, add) = (["crm", "campaign.export", "nps"], ["crm", "campaign.add_users", "nps"]);
    let (other_key, other_campaign) = (["bi", "campaign.export", "nps"], ["crm", "campaign.export", "csat"]);
    let erase = ["ops", "user.erase", "user"];
    let mut harness = Harness::new();
    for (id, request) in (1..).zip([export, add, erase, erase, other_key, other_campaign, export, add]) {
        record(&mut harness, id, request);
    }
    restart(&mut harness);
    // A retried command counts once.
    record(&mut harness, 7, export);
    harness.advance(HOUR - 1);
    record(&mut harness, 9, export);
    harness.advance(1);
    record(&mut harness, 10, export);
    let repeats: Vec<(u64, u64)> = entries(&harness).iter().map(|entry| (entry.id, entry.repeats)).collect();
    assert_eq!(repeats, [(1, 2), (2, 1), (3, 0), (4, 0), (5, 0), (6, 0), (10, 0)]);
}

#[test]
fn rule_version_7_stores_every_repeat() {
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    (1..=2).for_each(|id| record(&mut harness, id, ["crm", "campaign.export", "nps"]));
    assert_eq!(entries(&harness).len(), 2);
}

#[test]
fn list_removals_share_an_entry_from_rule_version_14() {
    for (version, entry_count) in [(Version(13), 2), (Version::NEWEST, 1)] {
        let mut harness = Harness::with_version(version, Settings::default());
        (1..=2).for_each(|id| record(&mut harness, id, ["crm", "campaign.remove_users", "nps"]));
        assert_eq!(entries(&harness).len(), entry_count);
    }
}
