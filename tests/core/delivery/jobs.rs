//! Publishes and withdrawals from a job queue, which can be late, repeated and out of order.

use std::sync::Arc;

use engage::ledger::merge::MergeStep;
use engage::ledger::model::engagement::{Engagement, Scope};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{ExceededLimit, MergeReply, PublishReply, State};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Reply};

use crate::audience::targeting::{DAY, restart};
use crate::campaign::campaigns::{nps, put};
use crate::delivery::merges::{merge, merge_from, step, user, visitor};
use crate::harness::*;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60_000;
const SCOPES: [Scope; 2] = [Scope::User, Scope::Device];

/// Returns the engagement `a`, which expires `left_ms` from now.
fn job(harness: &Harness, left_ms: u64) -> Engagement {
    Engagement { expires_at: Some(LedgerTime(harness.now + left_ms)), ..engagement("a") }
}

/// Publishes, and returns the status. That of a duplicate includes the delivery's state.
fn run(harness: &mut Harness, job: &Engagement) -> String {
    match harness.publish(job.clone()) {
        PublishReply::Queued { .. } => "queued".to_owned(),
        PublishReply::Updated { .. } => "updated".to_owned(),
        PublishReply::Expired => "expired".to_owned(),
        PublishReply::Duplicate { state, .. } => format!("duplicate {state:?}"),
        rejected => format!("{rejected:?}"),
    }
}

fn early_withdrawal(harness: &Harness, id: &str) -> Command {
    Command::WithdrawBeforePublish { user: harness.user.clone(), id: engagement(id).id }
}

fn withdraw_early(harness: &mut Harness, id: &str) -> Result<State, ExceededLimit> {
    match harness.apply(early_withdrawal(harness, id)).reply {
        Reply::Withdraw(Some(end)) => Ok(end.state),
        Reply::Exceeded(limit) => Err(limit),
        reply => panic!("unexpected reply to withdraw: {reply:?}"),
    }
}

/// Asserts that `job` has this status for `span_ms`, and is too late from then on.
fn assert_duplicate_for(harness: &mut Harness, job: &Engagement, span_ms: u64, status: &str) {
    restart(harness);
    harness.advance(span_ms - 1);
    assert_eq!(run(harness, job), status);
    harness.advance(1);
    assert_eq!(run(harness, job), "expired");
}

#[test]
fn late_job_stores_nothing() {
    let mut harness = Harness::new();
    let (late, just_in_time) = (job(&harness, 0), job(&harness, 1));
    assert_eq!(run(&mut harness, &late), "expired");
    assert_eq!(harness.ledger.counts().users, 0);
    harness.attach("phone");
    assert_eq!(harness.publish_with_effects(late), (PublishReply::Expired, Vec::new()));
    assert_eq!(run(&mut harness, &just_in_time), "queued");
}

#[test]
fn delivery_lasts_until_its_time_also_beyond_the_session_window() {
    for scope in SCOPES {
        for left_ms in [MINUTE, 3 * DAY] {
            let mut harness = Harness::new();
            let job = Engagement { scope, ..job(&harness, left_ms) };
            harness.advance(SECOND);
            assert_eq!(run(&mut harness, &job), "queued");
            harness.advance(left_ms - SECOND - 1);
            assert_eq!(run(&mut harness, &job), "duplicate Queued");
            harness.advance(1);
            assert_eq!(harness.outcomes(), ["expired a Ttl"], "{scope:?} {left_ms}");
            assert_eq!(harness.attach("phone"), ["phone: caught up"]);
        }
    }
}

#[test]
fn duplicate_wins_over_expired_and_another_time_is_a_conflict() {
    let mut harness = Harness::new();
    let first = job(&harness, MINUTE);
    harness.attach("phone");
    harness.publish(first.clone());
    harness.ack("phone", "a", 0);
    harness.advance(HOUR);
    assert_eq!(run(&mut harness, &first), "duplicate Completed");
    let other = Engagement { fingerprint: 2, ..job(&harness, 3 * DAY) };
    assert!(matches!(harness.publish(other), PublishReply::Different { .. }));
    // The rejected publish has not prolonged the record.
    assert_duplicate_for(&mut harness, &first, DAY - HOUR, "duplicate Completed");
}

#[test]
fn retry_after_a_short_window_is_a_duplicate() {
    for scope in SCOPES {
        let mut harness = Harness::new();
        let job = Engagement { scope, window: Some(ms(SECOND)), ..job(&harness, MINUTE) };
        harness.attach("phone");
        harness.publish(job.clone());
        harness.ack("phone", "a", 0);
        assert_duplicate_for(&mut harness, &job, MINUTE, "duplicate Completed");
    }
}

#[test]
fn shorter_window_or_ttl_still_ends_the_delivery() {
    for scope in SCOPES {
        for (window_ms, ttl, outcome) in [(SECOND, None, "expired a WindowClosed"), (MINUTE, Some(ms(SECOND)), "expired a Ttl")] {
            let mut harness = Harness::new();
            let job = Engagement { scope, window: Some(ms(window_ms)), ttl, ..job(&harness, MINUTE) };
            harness.publish(job.clone());
            harness.advance(SECOND);
            assert_eq!(harness.outcomes(), [outcome]);
            assert_eq!(harness.attach("phone"), ["phone: caught up"]);
            assert_duplicate_for(&mut harness, &job, MINUTE - SECOND, "duplicate Expired");
        }
    }
}

#[test]
fn scheduled_prompt_leaves_the_screen_at_its_time() {
    let mut harness = Harness::new();
    let expires_at = job(&harness, HOUR + MINUTE).expires_at;
    harness.attach("phone");
    harness.publish(Engagement { not_before: Some(LedgerTime(harness.now + HOUR)), ttl: Some(ms(DAY)), expires_at, ..tour("a", 2) });
    assert_eq!(harness.advance(HOUR), ["phone: offer a #1 step 1/2"]);
    harness.ack("phone", "a", 0);
    assert!(harness.advance(MINUTE - 1).is_empty());
    assert_eq!(harness.advance(1), ["phone: withdraw a Expired"]);
}

#[test]
fn revision_keeps_the_end_and_stays_a_duplicate_until_its_own_time() {
    let mut harness = Harness::new();
    let [late, first, second, third] = [(9, 0), (1, MINUTE), (2, 3 * MINUTE), (3, 5 * MINUTE)].map(|(revision, left_ms)| Engagement {
        revision,
        fingerprint: revision,
        window: Some(ms(2 * MINUTE)),
        ..job(&harness, left_ms)
    });
    assert_eq!(run(&mut harness, &first), "queued");
    assert_eq!(run(&mut harness, &late), "duplicate Queued");
    assert_eq!(run(&mut harness, &second), "updated");
    harness.advance(MINUTE);
    assert_eq!(harness.outcomes(), ["expired a Ttl"]);
    harness.advance(2 * MINUTE - 1);
    assert_eq!(run(&mut harness, &second), "duplicate Expired");
    assert_eq!(run(&mut harness, &third), "duplicate Expired");
    assert_duplicate_for(&mut harness, &third, 2 * MINUTE + 1, "duplicate Expired");
}

#[test]
fn early_withdrawal_blocks_any_publish_for_one_default_window() {
    for scope in SCOPES {
        let mut harness = Harness::new();
        let publish = Engagement { scope, ..engagement("a") };
        assert_eq!([withdraw_early(&mut harness, "a"), withdraw_early(&mut harness, "a")], [Ok(State::Withdrawn); 2]);
        assert_eq!(harness.ledger.deliveries(&harness.user, 0, 9).len(), 1);
        restart(&mut harness);
        harness.advance(DAY - 1);
        assert_eq!(run(&mut harness, &publish), "duplicate Withdrawn");
        assert_eq!(run(&mut harness, &Engagement { fingerprint: 2, revision: 1, ..publish.clone() }), "duplicate Withdrawn");
        harness.advance(1);
        assert_eq!((harness.ledger.counts().users, harness.outcomes().len()), (0, 0));
        assert_eq!(run(&mut harness, &publish), "queued");
    }
}

#[test]
fn withdrawn_job_stays_a_duplicate_until_its_time() {
    let mut harness = Harness::new();
    let job = job(&harness, 3 * DAY);
    withdraw_early(&mut harness, "a").unwrap();
    assert_eq!(run(&mut harness, &job), "duplicate Withdrawn");
    assert_duplicate_for(&mut harness, &job, 3 * DAY, "duplicate Withdrawn");
}

#[test]
fn early_withdrawal_of_a_delivery_blocks_retries_after_its_window() {
    for scope in SCOPES {
        let mut harness = Harness::new();
        let publish = Engagement { scope, window: Some(ms(SECOND)), ..engagement("a") };
        harness.attach("phone");
        harness.publish(publish.clone());
        let applied = harness.apply(early_withdrawal(&harness, "a"));
        assert_eq!(harness.lines(&applied.effects), ["phone: withdraw a Withdrawn"]);
        harness.advance(DAY - 1);
        assert_eq!(run(&mut harness, &publish), "duplicate Withdrawn");
    }
}

#[test]
fn early_withdrawal_reports_a_settled_delivery() {
    let mut harness = Harness::new();
    let publish = Engagement { window: Some(ms(SECOND)), ..engagement("a") };
    harness.attach("phone");
    harness.publish(publish.clone());
    harness.ack("phone", "a", 0);
    harness.advance(MINUTE);
    assert_eq!([withdraw_early(&mut harness, "a"), withdraw_early(&mut harness, "a")], [Ok(State::Completed); 2]);
    assert_eq!(run(&mut harness, &publish), "duplicate Completed");
}

#[test]
fn early_withdrawal_of_a_campaign_is_a_plain_withdrawal() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    harness.attach("phone");
    assert_eq!(withdraw_early(&mut harness, "nps"), Ok(State::Withdrawn));
    assert_eq!(harness.ledger.deliveries(&harness.user, 0, 9).len(), 1);
}

#[test]
fn reset_and_erasure_remove_an_early_withdrawal() {
    for command in [Command::Reset { user: user("anon"), id: engagement("a").id }, Command::Forget { user: user("anon") }] {
        let mut harness = visitor();
        let (late, in_time) = (job(&harness, 0), job(&harness, MINUTE));
        withdraw_early(&mut harness, "a").unwrap();
        harness.apply(command);
        assert_eq!([run(&mut harness, &late), run(&mut harness, &in_time)], ["expired", "queued"]);
    }
}

#[test]
fn early_withdrawal_ends_the_copy_of_a_merged_id() {
    for (withdrawn_for, published_to) in [("anon", "ann"), ("ann", "anon")] {
        let mut harness = Harness::new();
        let job = job(&harness, 3 * DAY);
        harness.user = user(withdrawn_for);
        withdraw_early(&mut harness, "a").unwrap();
        harness.user = user(published_to);
        harness.publish(job.clone());
        merge(&mut harness);
        assert_eq!(harness.attach("phone"), ["phone: caught up"]);
        assert_duplicate_for(&mut harness, &job, 3 * DAY, "duplicate Withdrawn");
    }
}

#[test]
fn early_withdrawal_ends_the_device_scoped_copy_of_a_merged_id() {
    for (withdrawn_for, published_to) in [("anon", "ann"), ("ann", "anon")] {
        let mut harness = Harness::new();
        let job = Engagement { scope: Scope::Device, ..job(&harness, 3 * DAY) };
        harness.user = user(withdrawn_for);
        withdraw_early(&mut harness, "a").unwrap();
        harness.user = user(published_to);
        harness.attach("phone");
        harness.publish(job.clone());
        harness.close("phone");
        merge(&mut harness);
        assert_eq!(harness.attach("phone"), ["phone: caught up"]);
        assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
        assert_duplicate_for(&mut harness, &job, 3 * DAY, "duplicate Withdrawn");
    }
}

#[test]
fn early_withdrawal_outlasts_the_record_of_a_merged_id() {
    for (withdrawn_for, published_to, status) in [("anon", "ann", "duplicate Expired"), ("ann", "anon", "duplicate Withdrawn")] {
        let mut harness = Harness::new();
        let publish = Engagement { window: Some(ms(MINUTE)), ttl: Some(ms(SECOND)), ..engagement("a") };
        harness.user = user(withdrawn_for);
        withdraw_early(&mut harness, "a").unwrap();
        harness.user = user(published_to);
        harness.publish(publish.clone());
        harness.advance(SECOND);
        merge(&mut harness);
        harness.advance(DAY - SECOND - 1);
        assert_eq!(run(&mut harness, &publish), status);
        harness.advance(1);
        assert_eq!(run(&mut harness, &publish), "queued");
    }
}

/// Publishes `a`, and lets it expire within its window.
fn expire(harness: &mut Harness, window_ms: u64) {
    harness.publish(Engagement { window: Some(ms(window_ms)), ttl: Some(ms(SECOND)), ..engagement("a") });
    harness.advance(SECOND);
}

#[test]
fn early_withdrawal_of_an_expired_delivery_ends_the_copy_of_a_merged_id() {
    for scope in SCOPES {
        for window_ms in [MINUTE, 3 * DAY] {
            for (withdrawn_for, published_to) in [("anon", "ann"), ("ann", "anon")] {
                let mut harness = Harness::new();
                harness.user = user(withdrawn_for);
                expire(&mut harness, window_ms);
                assert_eq!(withdraw_early(&mut harness, "a"), Ok(State::Expired));
                harness.user = user(published_to);
                harness.publish(Engagement { scope, ..job(&harness, 5 * DAY) });
                restart(&mut harness);
                merge(&mut harness);
                assert_eq!(harness.attach("phone"), ["phone: caught up"], "{scope:?} {window_ms} {withdrawn_for}");
            }
        }
    }
}

#[test]
fn early_withdrawal_survives_a_merge_with_an_expired_copy() {
    let mut harness = Harness::new();
    harness.user = user("ann");
    expire(&mut harness, 3 * DAY);
    harness.user = user("anon");
    withdraw_early(&mut harness, "a").unwrap();
    harness.user = user("other");
    harness.publish(engagement("a"));
    merge(&mut harness);
    merge_from(&mut harness, "other");
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn expired_delivery_without_a_withdrawal_leaves_the_copy_of_a_merged_id() {
    for (expired_for, published_to) in [("anon", "ann"), ("ann", "anon")] {
        let mut harness = Harness::new();
        harness.user = user(expired_for);
        expire(&mut harness, MINUTE);
        let job = job(&harness, HOUR);
        assert_eq!(run(&mut harness, &job), "duplicate Expired");
        harness.user = user(published_to);
        harness.publish(job);
        merge(&mut harness);
        assert!(harness.attach("phone").iter().any(|line| line.starts_with("phone: offer a")), "{expired_for}");
    }
}

#[test]
fn job_waits_for_a_merge_and_follows_it() {
    let mut harness = visitor();
    let job = Engagement { window: Some(ms(SECOND)), ..job(&harness, MINUTE) };
    let for_old_id = early_withdrawal(&harness, "b");
    harness.publish(job.clone());
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    let (MergeReply::Part(part), _) = step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 }) else { panic!("no part") };
    assert_eq!(Command::Merge { user: user("ann"), other: user("anon"), step: MergeStep::Take(part) }.version(), Version(14));
    harness.user = user("ann");
    let for_new_id = early_withdrawal(&harness, "b");
    assert_eq!(harness.apply(for_new_id.clone()).reply, Reply::NotYet);
    merge(&mut harness);
    assert_eq!(harness.apply(for_old_id).reply, Reply::Merged(Box::new(for_new_id)));
    assert_duplicate_for(&mut harness, &job, MINUTE, "duplicate Expired");
}

#[test]
fn full_ledger_rejects_only_what_needs_a_new_record() {
    let mut harness = Harness::new();
    let late = Engagement { id: engagement("b").id, ..job(&harness, 0) };
    harness.publish(engagement("a"));
    harness.fill_ledger();
    for name in ["unknown", "u1"] {
        harness.user = user(name);
        assert_eq!(run(&mut harness, &late), "expired");
        assert_eq!(withdraw_early(&mut harness, "b"), Err(ExceededLimit::Ledger));
    }
    assert_eq!(withdraw_early(&mut harness, "a"), Ok(State::Withdrawn));
}

#[test]
fn early_withdrawals_count_against_the_record_limit() {
    let mut harness = Harness::with_settings(Settings { records_max: 2, ..Settings::default() });
    let results = ["a", "b", "c", "a"].map(|id| withdraw_early(&mut harness, id).err());
    assert_eq!(results, [None, None, Some(ExceededLimit::Records), None]);
}

#[test]
fn only_the_new_options_need_rules_14() {
    let harness = Harness::new();
    let publish = |engagement| Command::Publish { user: harness.user.clone(), engagement: Arc::new(engagement) };
    let commands = [publish(engagement("a")), publish(job(&harness, 1)), early_withdrawal(&harness, "a")];
    assert_eq!(commands.map(|command| command.version()), [Version(13), Version(14), Version(14)]);
}
