//! Ledger snapshots: chunking, determinism, restoring, and rejecting damaged input.

use crate::harness::*;
use crate::random::properties::{Step, run, steps};
use crate::seeded::seeded;
use engage::ledger::Ledger;
use engage::ledger::model::engagement::{Engagement, Scope};
use engage::ledger::model::ids::UserId;
use engage::ledger::model::reply::{PublishReply, State};
use engage::ledger::storage::snapshot::{Restore, SNAPSHOT_VERSION, SnapshotError};
use proptest::prelude::*;

pub fn snapshot_chunks(ledger: &Ledger) -> Vec<Vec<u8>> {
    ledger.view().chunks().collect()
}

pub fn restored(chunks: &[Vec<u8>]) -> Result<Ledger, SnapshotError> {
    let mut restore = Restore::default();
    for chunk in chunks {
        restore.push(chunk)?;
    }
    restore.finish()
}

#[test]
fn snapshot_chunks_have_a_bounded_size() {
    let mut harness = Harness::new();
    for number in 0..2_000 {
        harness.user = UserId::parse(&format!("u{number}")).unwrap();
        let payload = engage::ledger::model::engagement::Payload(bytes::Bytes::from(vec![b'1'; 1_000]));
        harness.ledger.apply(
            engage::ledger::Command::Publish { user: harness.user.clone(), engagement: Engagement { payload, ..engagement("a") }.into() },
            engage::ledger::model::time::LedgerTime(harness.now),
        );
    }
    let chunks = snapshot_chunks(&harness.ledger);
    assert!(chunks.len() > 8 && chunks.iter().all(|chunk| chunk.len() <= 256 * 1024));
    let copy = restored(&chunks).unwrap();
    copy.check().unwrap();
    assert_eq!(snapshot_chunks(&copy), chunks);
    assert_eq!(copy.counts(), harness.ledger.counts());
}

#[test]
fn view_is_unaffected_by_later_commands() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    let view = harness.ledger.view();
    let before: Vec<_> = view.chunks().collect();
    harness.attach("phone");
    harness.ack("phone", "a", 0);
    assert_eq!(view.chunks().collect::<Vec<_>>(), before);
    assert_ne!(snapshot_chunks(&harness.ledger), before);
}

#[test]
fn carried_record_survives_a_snapshot() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.attach("phone");
    harness.advance(20 * HOUR);
    harness.ack("phone", "a", 0);
    harness.advance(5 * HOUR);
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { state: State::Completed, .. }));
    harness.advance(HOUR);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
}

#[test]
fn damaged_snapshot_or_unknown_version_is_rejected() {
    let mut harness = Harness::new();
    harness.publish(Engagement { scope: Scope::Device, ..engagement("a") });
    let chunks = snapshot_chunks(&harness.ledger);
    assert_eq!(restored(&chunks[..1]).unwrap_err(), SnapshotError::Damaged("unexpected end of data"));
    let mut longer = chunks.clone();
    longer.push(vec![1, 2, 3]);
    assert_eq!(restored(&longer).unwrap_err(), SnapshotError::Damaged("unexpected trailing data"));
    let mut other = chunks.clone();
    other[0][0] = 99;
    assert_eq!(restored(&other).unwrap_err(), SnapshotError::Version { found: 99, known: SNAPSHOT_VERSION });
}

proptest! {
    #![proptest_config(ProptestConfig { cases: seeded().cases / 4, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn snapshots_are_deterministic_and_restore_an_equivalent_ledger(before in steps(), after in steps()) {
        let (mut one, mut other) = (run(&before), run(&before));
        prop_assert_eq!(snapshot_chunks(&one.ledger), snapshot_chunks(&other.ledger));
        other.ledger = restored(&snapshot_chunks(&other.ledger)).unwrap();
        other.ledger.check().unwrap();
        prop_assert_eq!(one.ledger.next_due(), other.ledger.next_due());
        for step in &after {
            let step: &Step = step;
            prop_assert_eq!(one.run_step(step), other.run_step(step));
        }
        prop_assert_eq!(snapshot_chunks(&one.ledger), snapshot_chunks(&other.ledger));
    }
}
