//! A tour's recorded stops: they are not answers, and a stop that was seen is not missing.

use std::sync::Arc;

use engage::ledger::Command;
use engage::ledger::campaign::Change;
use engage::ledger::campaign::team::{Retention, TeamSettings};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::responses::Response;
use engage::ledger::responses::deletion::{Deletion, Expiry};

use super::campaigns::{edited, put};
use super::responses::store_of;
use crate::audience::targeting::{DAY, change, restart, totals};
use crate::harness::*;

const FIRST_SEEN: &str = r#"{"$stops":["seen"]}"#;
const SECOND_SEEN: &str = r#"{"$stops":["seen","seen"]}"#;
const SECOND_MISSING: &str = r#"{"$stops":["seen","missing"]}"#;
const WITH_ANSWER: &str = r#"{"$stops":["seen"],"role":"admin"}"#;

/// Returns a tour that the laptop has acked with this step and data.
fn acked_tour(version: Version, step: u32, data: &str) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    put(&mut harness, edited(r#"{"kind":"tour","record_stops":true}"#, 1));
    harness.attach("laptop");
    ack(&mut harness, step, data);
    harness
}

fn ack(harness: &mut Harness, step: u32, data: &str) {
    harness.ack_with("laptop", harness.build_ack("nps", step, Some(data)));
}

/// Lets the response become older than the retention period. Returns its deletion, and the expiry for that.
fn age_response(harness: &mut Harness) -> (Deletion, Expiry) {
    let retention = Retention { period: ms(30 * DAY), set_at: LedgerTime(harness.now) };
    harness.apply(Command::CopyTeamSettings(Arc::new(TeamSettings { revision: 1, retention: Some(retention), ..TeamSettings::default() })));
    harness.close("laptop");
    harness.advance(35 * DAY);
    let (key, record) = store_of(harness).pop_first().unwrap();
    let expiry = Expiry { set_at: retention.set_at, cutoff: LedgerTime(harness.now - 30 * DAY) };
    (Deletion::from(&Response { key, record }), expiry)
}

fn is_offered(harness: &mut Harness) -> bool {
    harness.attach("laptop").iter().any(|effect| effect.contains("offer"))
}

#[test]
fn retention_deletes_the_stops_and_the_tour_continues() {
    let mut harness = acked_tour(Version::NEWEST, 1, SECOND_SEEN);
    let (deletion, expiry) = age_response(&mut harness);
    // The second command is a retry after a failover.
    for _ in 0..2 {
        harness.apply(Command::DeleteResponses { deletions: vec![deletion.clone()], expiry: Some(expiry) });
        assert!(store_of(&harness).is_empty());
    }
    restart(&mut harness);
    assert_eq!(harness.attach("laptop")[0], "laptop: offer nps #2 step 2/3");

    ack(&mut harness, 3, r#"{"$stops":[null,"seen","seen"]}"#);
    assert_eq!(totals(&harness).completed, 1);
    assert_eq!(store_of(&harness).len(), 1);
}

#[test]
fn only_retention_of_mere_stops_leaves_the_tour_open() {
    for (version, data, is_retention, stays_open) in [
        (Version::NEWEST, FIRST_SEEN, true, true),
        (Version::NEWEST, FIRST_SEEN, false, false),
        (Version::NEWEST, WITH_ANSWER, true, false),
        (Version(12), FIRST_SEEN, true, false),
    ] {
        let mut harness = acked_tour(version, 0, data);
        let (deletion, expiry) = age_response(&mut harness);
        harness.apply(Command::DeleteResponses { deletions: vec![deletion], expiry: is_retention.then_some(expiry) });
        assert!(store_of(&harness).is_empty());
        assert_eq!(is_offered(&mut harness), stays_open, "{data} under {version:?}, retention: {is_retention}");
    }
}

#[test]
fn filled_quota_stops_a_tour_that_was_only_seen() {
    for (version, step, data, is_withdrawn) in [
        (Version::NEWEST, 0, FIRST_SEEN, true),
        (Version::NEWEST, 1, FIRST_SEEN, false),
        (Version::NEWEST, 0, WITH_ANSWER, false),
        (Version(12), 0, FIRST_SEEN, false),
    ] {
        let mut harness = acked_tour(version, step, data);
        change(&mut harness, Change::Filled { number: 1, revision: 1 });
        restart(&mut harness);
        let case = format!("step {step} with {data} under {version:?}");
        assert_eq!(harness.advance(0) == ["laptop: withdraw nps QuotaFilled"], is_withdrawn, "{case}");
        harness.close("laptop");
        assert_eq!(is_offered(&mut harness), !is_withdrawn, "{case}");
    }
}

#[test]
fn seen_stop_does_not_count_as_missing() {
    for (version, expected) in [(Version::NEWEST, 0), (Version(12), 1)] {
        let mut harness = acked_tour(version, 1, FIRST_SEEN);
        harness.report_missing("laptop", harness.key("nps"), 2);
        ack(&mut harness, 1, SECOND_MISSING);
        assert_eq!(totals(&harness).missing, [0, 1]);

        ack(&mut harness, 1, SECOND_SEEN);
        assert_eq!(totals(&harness).missing, [0, expected], "the target has appeared late");
        harness.report_missing("laptop", harness.key("nps"), 2);
        assert_eq!(totals(&harness).missing, [0, expected], "the target is absent again");
    }
}
