//! Per-user and per-ledger limits, and the errors returned when they are reached (G7).

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::limits::{Overflow, Settings};
use engage::ledger::model::reply::{AttachReply, ExceededLimit, PublishReply, State};
use engage::ledger::model::view::EngagementView;
use engage::ledger::outcomes::outcome::OutcomeKind;

fn small(overflow: Overflow) -> Settings {
    Settings { buffer_deliveries_max: 2, overflow, ..Settings::default() }
}

#[test]
fn full_buffer_rejects_a_publish_and_names_the_limit() {
    let mut harness = Harness::with_settings(small(Overflow::Reject));
    harness.publish(engagement("a"));
    harness.publish(engagement("b"));
    assert_eq!(harness.publish(engagement("c")), PublishReply::Full(ExceededLimit::BufferDeliveries));
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { .. }));
    harness.attach("phone");
    harness.ack("phone", "a", 0);
    assert!(matches!(harness.publish(engagement("c")), PublishReply::Queued { .. }));
}

#[test]
fn drop_oldest_evicts_only_deliveries_without_a_holder() {
    let mut harness = Harness::with_settings(small(Overflow::DropOldest));
    harness.publish(Engagement { priority: 9, ..engagement("a") });
    harness.publish(engagement("b"));
    assert!(matches!(harness.publish(engagement("c")), PublishReply::Queued { .. }));
    assert_eq!(harness.outcomes(), ["dropped a BufferFull"]);
    harness.attach("phone");
    assert_eq!(harness.publish(engagement("d")), PublishReply::Full(ExceededLimit::BufferDeliveries));
    assert_eq!(harness.outcomes().len(), 1);
}

#[test]
fn oversized_publish_is_rejected_without_evicting() {
    let bytes = engagement("a").payload.0.len() as u64 + 1;
    let mut harness = Harness::with_settings(Settings { buffer_bytes_max: bytes, overflow: Overflow::DropOldest, ..Settings::default() });
    harness.publish(engagement("a"));
    assert_eq!(harness.publish(engagement("longer")), PublishReply::Full(ExceededLimit::BufferBytes));
    assert!(harness.outcomes().is_empty());
    assert!(matches!(harness.publish(engagement("b")), PublishReply::Queued { .. }));
    assert_eq!(harness.outcomes(), ["dropped a BufferFull"]);
}

#[test]
fn record_limit_never_evicts_a_blocking_record() {
    let mut harness = Harness::with_settings(Settings { records_max: 3, ..Settings::default() });
    harness.attach("phone");
    for id in ["a", "b", "c"] {
        harness.publish(engagement(id));
        harness.ack("phone", id, 0);
    }
    assert_eq!(harness.publish(engagement("d")), PublishReply::Full(ExceededLimit::Records));
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { state: State::Completed, .. }));
}

#[test]
fn permanent_records_have_a_separate_limit() {
    let mut harness = Harness::with_settings(Settings { records_max: 3, ..Settings::default() });
    let once = |id: &str| Engagement { window: Some(ms(366 * 24 * HOUR)), is_forever: true, ..engagement(id) };
    harness.attach("phone");
    for number in 0..20 {
        let id = format!("e{number}");
        assert!(matches!(harness.publish(once(&id)), PublishReply::Queued { .. }), "{id}");
        harness.ack("phone", &id, 0);
    }
    for id in ["a", "b", "c"] {
        harness.publish(engagement(id));
        harness.ack("phone", id, 0);
    }
    assert_eq!(harness.publish(engagement("d")), PublishReply::Full(ExceededLimit::Records));
    assert!(matches!(harness.publish(once("e0")), PublishReply::Duplicate { state: State::Completed, .. }));
}

#[test]
fn records_kept_only_for_late_acks_are_evicted() {
    let mut harness = Harness::with_settings(Settings { records_max: 2, ..Settings::default() });
    let with_custom_window = |id| Engagement { window: Some(ms(1_000)), ..engagement(id) };
    harness.publish(with_custom_window("a"));
    harness.publish(with_custom_window("b"));
    harness.advance(2_000);
    assert!(matches!(harness.publish(with_custom_window("c")), PublishReply::Queued { .. }));
}

#[test]
fn device_limit_allows_a_connected_device_to_reconnect() {
    let mut harness = Harness::with_settings(Settings { devices_max: 2, ..Settings::default() });
    harness.attach("a");
    harness.attach("b");
    let (reply, effects) = harness.attach_with(harness.hello("c"));
    assert_eq!((reply, effects.len()), (AttachReply::TooManyDevices { acks: vec![] }, 0));
    assert_eq!(harness.attach("a").len(), 2);
    harness.close("a");
    assert_eq!(harness.attach("c"), ["c: caught up"]);
}

#[test]
fn full_ledger_rejects_new_users_and_deliveries() {
    let mut harness = Harness::with_settings(Settings { ledger_bytes_max: 700, ..Settings::default() });
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
    assert_eq!(harness.publish(engagement("b")), PublishReply::Full(ExceededLimit::Ledger));
    harness.user = engage::ledger::model::ids::UserId::parse("u2").unwrap();
    assert_eq!(harness.publish(engagement("a")), PublishReply::Full(ExceededLimit::Ledger));
    assert_eq!(harness.attach_with(harness.hello("phone")).0, AttachReply::Full);
    assert_eq!(harness.ledger.counts().users, 1);
}

#[test]
fn ack_data_counts_towards_the_ledger_size() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    let before = harness.ledger.counts();
    let data = format!("\"{}\"", "x".repeat(1_000));
    harness.ack_with("phone", harness.build_ack("a", 1, Some(&data)));
    let after = harness.ledger.counts();
    assert!(after.ledger_bytes >= before.ledger_bytes + 1_000, "{before:?} {after:?}");
    assert_eq!(after.buffered_bytes, before.buffered_bytes, "the replay buffer counts payloads");
    harness.ack("phone", "a", 3);
    assert!(harness.ledger.counts().ledger_bytes < before.ledger_bytes);
}

#[test]
fn erasure_removes_the_user_and_reports_open_deliveries() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.publish(engagement("b"));
    harness.ack("phone", "b", 0);
    let applied = harness.apply(Command::Forget { user: harness.user.clone() });
    assert_eq!(harness.lines(&applied.effects), ["phone: close forgotten",]);
    assert!(harness.ledger.user(&harness.user).is_none());
    assert_eq!(harness.outcomes().last().unwrap(), "dropped a UserForgotten");
    assert!(matches!(harness.publish(engagement("b")), PublishReply::Queued { .. }));
    let id = engagement("b").id;
    let (deliveries, outcomes) = harness.ledger.engagement_parts(&harness.user, &id).expect("the engagement was just published");
    let view = EngagementView::new(deliveries, &outcomes, &harness.user, &id);
    let kinds: Vec<OutcomeKind> = view.timeline.iter().map(|outcome| outcome.what).collect();
    assert_eq!(kinds, [OutcomeKind::Published], "outcomes from before the erasure are hidden");
}

#[test]
#[ignore = "slow"]
fn outcome_limit_expires_old_cursors() {
    let mut harness = Harness::with_settings(Settings { outcomes_max: 2_048, ..Settings::default() });
    harness.bulk(|harness| {
        for number in 0..4_000 {
            harness.publish(Engagement { window: Some(ms(1_000)), ..engagement(&format!("e{number}")) });
            harness.advance(1_000);
        }
    });
    let outcomes = harness.ledger.outcomes();
    assert_eq!(outcomes.last(), 8_000);
    let oldest = outcomes.before_oldest();
    assert!(outcomes.last() - oldest <= 2_048);
    assert_eq!(outcomes.after(oldest - 1, 1).unwrap_err().oldest, oldest);
    let page = outcomes.after(oldest + 1_500, 10).unwrap();
    assert_eq!(page.iter().map(|(number, _)| *number).collect::<Vec<_>>(), (oldest + 1_501..oldest + 1_511).collect::<Vec<_>>());
    assert!(outcomes.after(8_000, 10).unwrap().is_empty());
    assert!(outcomes.after(9_000, 10).unwrap().is_empty());
}
