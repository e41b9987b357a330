//! The outcome feed: retention, size limits and gapless sequence numbers.

use crate::campaign::campaigns::{id, nps, put};
use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::campaign::Change;
use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::model::ids::ReaderName;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::Millis;
use engage::ledger::model::version::Version;
use engage::ledger::outcomes::outcome::OutcomeKind;

const DAY: u64 = 24 * HOUR;

/// Returns a ledger that retains outcomes for a week.
fn with_weekly_retention() -> Harness {
    Harness::with_settings(Settings { outcomes_keep: Millis(7 * DAY), ..Settings::default() })
}

/// Publishes an engagement and completes it with an answer.
fn answer(harness: &mut Harness, id: &str) {
    harness.publish(engagement(id));
    harness.attach("phone");
    let answer = harness.build_ack(id, 0, Some("[9]"));
    harness.ack_with("phone", answer);
    harness.close("phone");
}

/// Returns the number of retained outcomes, and checks that their sequence numbers have no gaps at several page sizes.
fn retained_count(harness: &Harness) -> u64 {
    let outcomes = harness.ledger.outcomes();
    let (oldest, last) = (outcomes.before_oldest(), outcomes.last());
    for limit in [97, 700, 5_000] {
        let mut after = oldest;
        while let Some((number, _)) = outcomes.after(after, limit).unwrap().last().cloned() {
            let numbers: Vec<u64> = outcomes.after(after, limit).unwrap().iter().map(|(number, _)| *number).collect();
            assert_eq!(numbers, (after + 1..=last.min(after + limit as u64)).collect::<Vec<_>>());
            after = number;
        }
        assert_eq!(after, last);
    }
    last - oldest
}

#[test]
fn idle_ledger_expires_old_outcomes() {
    let mut harness = with_weekly_retention();
    answer(&mut harness, "early");
    harness.advance(4 * DAY);
    answer(&mut harness, "late");
    harness.advance(3 * DAY - 1);
    assert_eq!(harness.outcomes(), ["shown early on phone", "completed early on phone", "shown late on phone", "completed late on phone"]);
    harness.advance(3 * HOUR);
    assert_eq!(harness.outcomes(), ["shown late on phone", "completed late on phone"]);
    harness.advance(4 * DAY);
    assert_eq!(retained_count(&harness), 0);
    assert!(harness.ledger.outcomes().after(0, 1).is_err(), "an expired cursor returns an error");
}

#[test]
#[ignore = "slow"]
fn retention_trims_a_large_feed_and_a_snapshot_keeps_the_rest() {
    let mut harness = with_weekly_retention();
    harness.bulk(|harness| {
        for number in 0..1_500 {
            harness.publish(engagement(&format!("e{number}")));
            harness.withdraw(&format!("e{number}"));
            harness.advance(DAY / 200);
        }
    });
    let kept = retained_count(&harness);
    assert!((2 * 7 * 200..2 * 7 * 205).contains(&kept), "{kept} outcomes are retained");
    let copy = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert_eq!(copy.outcomes(), harness.ledger.outcomes());
    harness.advance(8 * DAY);
    assert_eq!(retained_count(&harness), 0);
}

#[test]
fn campaign_outcomes_are_kept_while_the_campaign_exists() {
    let mut harness = with_weekly_retention();
    answer(&mut harness, "before");
    harness.advance(2 * HOUR);
    put(&mut harness, nps());
    harness.attach("phone");
    harness.ack("phone", "nps", 3);
    harness.close("phone");
    harness.advance(90 * DAY);
    assert_eq!(harness.outcomes(), ["shown nps on phone", "step nps on phone", "completed nps on phone"]);
    harness.apply(Command::ChangeCampaign { id: id(), change: Change::TakeBack });
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().len(), 3, "outcomes stay readable after the withdrawal");
    let number = harness.ledger.campaigns(&CampaignFilter::Brief(id())).remove(0).campaign.number;
    harness.apply(Command::DropCampaign { id: id(), number });
    harness.advance(0);
    assert_eq!(retained_count(&harness), 0);
}

#[test]
fn unread_outcomes_are_kept_for_a_registered_reader() {
    let mut harness = with_weekly_retention();
    answer(&mut harness, "one");
    answer(&mut harness, "two");
    let name = ReaderName::parse("warehouse").unwrap();
    let read = harness.ledger.outcomes().last() - 1;
    harness.apply(Command::Reader { name, after: Some(read) });
    harness.advance(20 * DAY);
    assert_eq!(harness.outcomes(), ["completed two on phone"]);
    // The reader has now been inactive for too long, which the next command detects.
    harness.advance(11 * DAY);
    answer(&mut harness, "three");
    harness.advance(0);
    assert_eq!(harness.outcomes(), ["shown three on phone", "completed three on phone"]);
}

#[test]
fn corrected_answer_is_reported_like_the_first() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("nps", 3));
    for data in ["3", "9", "9"] {
        let answer = harness.build_ack("nps", 1, Some(data));
        harness.ack_with("phone", answer);
    }
    let outcomes = harness.ledger.outcomes();
    let all = outcomes.after(outcomes.before_oldest(), usize::MAX).unwrap();
    let reported: Vec<_> =
        all.iter().filter_map(|(_, outcome)| outcome.data.as_ref()).map(|data| String::from_utf8_lossy(&data.0)).collect();
    assert_eq!(reported, ["3", "9"]);
}

#[test]
#[ignore = "slow"]
fn small_feed_reports_high_usage_before_it_evicts() {
    const BYTES_MAX: u64 = 512 * 1024;
    for data_bytes in [1_000, 4_000] {
        let mut harness = Harness::with_settings(Settings { outcomes_bytes_max: BYTES_MAX, ..Settings::default() });
        harness.attach("phone");
        let (mut noise, mut evicted_total) = (1_u64, 0);
        harness.bulk(|harness| {
            for number in 0..1_000 {
                let before = harness.ledger.feed_state();
                let id = format!("e{number}");
                harness.publish(engagement(&id));
                // Pseudo-random data, so that compression has little effect.
                let characters = std::iter::repeat_with(|| {
                    noise = noise.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                    char::from(b'0' + (noise >> 58) as u8)
                });
                let answer = harness.build_ack(&id, 0, Some(&characters.take(data_bytes).collect::<String>()));
                harness.ack_with("phone", answer);
                let evicted = harness.ledger.outcomes().before_oldest() - before.before_oldest;
                let kept = before.last - before.before_oldest;
                assert!(evicted * 4 <= kept, "{evicted} of {kept} outcomes were evicted together");
                assert!(
                    evicted == 0 || before.bytes * 100 / before.bytes_max >= 90,
                    "{evicted} outcomes were evicted at a reported size of {} bytes",
                    before.bytes
                );
                evicted_total += evicted;
            }
        });
        let bytes = harness.ledger.feed_state().bytes;
        assert!(
            evicted_total > 0 && (BYTES_MAX / 2..=BYTES_MAX).contains(&bytes),
            "{evicted_total} outcomes were evicted, and {bytes} bytes are left"
        );
        assert_eq!(restored(&snapshot_chunks(&harness.ledger)).unwrap().outcomes(), harness.ledger.outcomes());
        retained_count(&harness);
    }
}

#[test]
fn repeated_offers_never_evict_an_answer() {
    let mut harness = Harness::with_settings(Settings { outcomes_bytes_max: 16 * 1024, ..Settings::default() });
    harness.publish(tour("nps", 3));
    harness.attach("phone");
    harness.ack_with("phone", harness.build_ack("nps", 1, Some("[9]")));
    harness.bulk(|harness| {
        for _ in 0..3_000 {
            harness.close("phone");
            harness.attach("phone");
        }
    });
    assert!(harness.outcomes().contains(&"step nps on phone".to_owned()));
}

#[test]
fn repeated_offers_can_be_omitted() {
    for (version, omits_repeated_offers, expected_count) in
        [(Version::NEWEST, false, 3), (Version::NEWEST, true, 1), (Version::NINTH, true, 3)]
    {
        let mut harness = Harness::with_version(version, Settings { omits_repeated_offers, ..Settings::default() });
        harness.publish(engagement("nps"));
        for _ in 0..3 {
            assert!(harness.attach("phone")[0].starts_with("phone: offer nps"));
            harness.close("phone");
            harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
        }
        assert_eq!(harness.ledger.outcomes().total(OutcomeKind::Offered), expected_count, "{version:?}");
    }
}
