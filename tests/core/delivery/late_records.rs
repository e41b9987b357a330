//! Late answers that arrive after the delivery's record has expired (G12), and what frees their records.

use engage::ledger::Command;
use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::PublishReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;

use crate::audience::targeting::DAY;
use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::responses::{change, reload, store_of};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

/// Offers a direct publish to a phone, which then goes offline.
fn offer_and_leave(harness: &mut Harness) {
    harness.attach("phone");
    harness.publish(tour("nps", 3));
    harness.lose("phone");
}

fn away_for(days: u64) -> Harness {
    let mut harness = Harness::new();
    offer_and_leave(&mut harness);
    harness.advance(days * DAY);
    harness
}

fn answer(harness: &mut Harness) -> String {
    confirmed(&harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]"))).0)
}

fn late_count(harness: &Harness) -> usize {
    harness.outcomes().iter().filter(|line| line.starts_with("late nps")).count()
}

#[test]
fn answer_to_a_direct_publish_is_stored_once_for_30_days() {
    // The delivery ends after a day.
    let mut harness = away_for(31);
    for _ in 0..2 {
        reload(&mut harness);
        harness.take_over();
        assert_eq!((answer(&mut harness), late_count(&harness)), ("Expired 0/3".to_owned(), 1));
    }
    harness.advance(2 * DAY);
    assert_eq!((answer(&mut harness), harness.ledger.counts().users), ("unknown".to_owned(), 0));
}

#[test]
fn rules_13_forget_the_delivery_with_its_record() {
    let mut harness = Harness::with_version(Version(13), Settings::default());
    offer_and_leave(&mut harness);
    harness.advance(3 * DAY);
    assert_eq!(answer(&mut harness), "unknown");
}

#[test]
fn late_record_blocks_no_publish_and_keeps_its_own_answer() {
    let mut harness = away_for(3);
    let earlier = harness.build_ack("nps", 3, Some("[9]"));
    assert!(matches!(harness.publish(tour("nps", 3)), PublishReply::Queued { .. }));
    assert_eq!(confirmed(&harness.ack_with("phone", earlier).0), "Expired 0/3");
    assert_eq!(harness.attach("phone")[0], "phone: offer nps #1 step 1/3");
}

#[test]
fn completed_and_unoffered_deliveries_leave_nothing() {
    let mut harness = Harness::new();
    harness.publish(tour("never-offered", 3));
    harness.user = user("u2");
    harness.attach("phone");
    harness.publish(tour("nps", 3));
    harness.ack("phone", "nps", 3);
    harness.close("phone");
    harness.advance(3 * DAY);
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn late_record_follows_a_merge() {
    let mut harness = visitor();
    offer_and_leave(&mut harness);
    harness.advance(3 * DAY);
    merge(&mut harness);
    harness.user = user("ann");
    reload(&mut harness);
    assert_eq!((answer(&mut harness), late_count(&harness)), ("Expired 0/3".to_owned(), 1));
}

#[test]
fn reset_and_erasure_remove_the_late_record() {
    for removal in [Command::Reset { user: user("u1"), id: id() }, Command::Forget { user: user("u1") }] {
        let mut harness = away_for(3);
        harness.apply(removal);
        assert_eq!((answer(&mut harness), harness.ledger.counts().users), ("unknown".to_owned(), 0));
    }
}

#[test]
fn campaign_with_a_short_window_takes_late_answers_until_it_is_archived() {
    for (end, expected_count) in [(Change::End, 1), (Change::Archive { if_unchanged: None }, 0)] {
        let mut harness = Harness::new();
        harness.attach("phone");
        put(
            &mut harness,
            CampaignSpec { engagement: Engagement { window: Some(Millis(HOUR)), is_forever: false, ..nps().engagement }, ..nps() },
        );
        harness.lose("phone");
        harness.advance(20 * DAY);
        change(&mut harness, "nps", end);
        harness.advance(HOUR);
        answer(&mut harness);
        assert_eq!(store_of(&harness).values().filter(|record| record.is_late).count(), expected_count);
    }
}

#[test]
fn nearly_full_ledger_evicts_late_records_and_counts_them() {
    let mut harness = away_for(3);
    assert_eq!(harness.ledger.counts().ledger_bytes, 0, "late records cause no rejection");
    let settings = Settings { ledger_bytes_max: 400, ..harness.ledger.settings().clone() };
    harness.apply(Command::Upgrade { settings });
    let due = harness.ledger.next_due().unwrap();
    harness.ledger.apply(Command::Advance, due);
    assert_eq!(harness.ledger.take_storage_effects().evicted_late_records, 1);
    assert_eq!((answer(&mut harness), harness.ledger.counts().users), ("unknown".to_owned(), 0));
}

#[test]
fn default_lifetime_starts_at_not_before() {
    for (window, is_offered) in [(None, true), (Some(Millis(DAY)), false)] {
        let mut harness = Harness::new();
        harness.publish(Engagement { window, not_before: Some(LedgerTime(harness.now + 21 * HOUR)), ..engagement("sale") });
        harness.advance(44 * HOUR);
        assert_eq!(harness.attach("phone").contains(&"phone: offer sale #1 step 1/1".to_owned()), is_offered);
        harness.close("phone");
        harness.advance(HOUR);
        assert_eq!(harness.outcomes().len(), 1, "the delivery has expired");
    }
}
