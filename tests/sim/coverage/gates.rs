//! The minimum coverage of a run over many seeds. A missed gate fails the run, because it means that the simulation no
//! longer exercises that path.

use super::Counts;
use crate::plan::fault::Kind;

/// The gates apply only to runs with at least this many seeds.
pub const SEEDS_MIN: usize = 50;

/// The counter for panics on any thread, including those that a task's join handle captures.
pub const PANICS: &str = "panics";

/// Counters and their minimum totals over all seeds.
pub const PATHS: &[(&str, u64)] = &[
    // Failovers and stale owners.
    ("failover", 20),
    ("stale_owner", 1),
    ("leader_transferred", 1),
    ("ran_for_ended", 5),
    ("log_truncated", 1),
    // Stalls that must cause no election: of only some nodes, and longer than the election timeout.
    ("stall_checked", 12),
    ("stall_checked_partial", 2),
    ("stall_checked_long", 2),
    ("transfer_requested", 1),
    // Clients during faults.
    ("session_attaches_again", 20),
    ("leases_run_out", 1),
    ("attach_delayed", 1),
    ("holder_checked", 20),
    ("withdraw_moved", 20),
    ("withdraw_done_elsewhere", 20),
    ("withdraw_expired", 5),
    ("withdraw_withdrawn", 5),
    ("hello_with_open", 20),
    ("ack_in_hello", 20),
    ("ack_again_after_loss", 5),
    ("reinstalled", 5),
    ("overlapped", 5),
    ("resumed", 20),
    ("unseen_answer_kept", 20),
    ("offered_elsewhere", 20),
    ("confirm_of_another", 5),
    ("error_unavailable", 1),
    ("closed_1012", 1),
    ("closed_4409", 1),
    // Three devices in four report their use.
    ("use_asked", 50),
    ("use_reported", 20),
    ("released", 20),
    // Publishers' errors and retries.
    ("duplicate_after_unknown", 1),
    ("duplicate_of_settled", 5),
    ("carry_blocked", 1),
    ("published_409", 1),
    ("buffer_full", 1),
    ("call_unanswered", 5),
    ("proposals_unknown", 1),
    ("proposals_unavailable", 1),
    // Every outcome of a delivery.
    ("window_rollover", 20),
    ("outcome_completed", 100),
    ("outcome_dismissed", 20),
    ("outcome_withdrawn_publisher", 5),
    ("outcome_expired_window_closed", 5),
    ("outcome_expired_ttl", 5),
    ("outcome_expired_max_offers", 1),
    ("outcome_dropped_buffer_full", 1),
    ("snoozed", 5),
    ("snooze_over", 1),
    // Membership changes.
    ("snapshots_installed", 1),
    ("learner_added", 1),
    ("voters_changed", 1),
    ("replica_removed", 1),
    ("node_joined", 1),
    ("node_removed", 1),
    ("node_drained", 1),
    ("node_replaced", 1),
    // Campaign changes, including those that a crash interrupted.
    ("campaign_made", 20),
    ("campaign_edited", 20),
    ("campaign_paused", 10),
    ("campaign_taken_back", 3),
    ("campaign_finished", 1),
    ("update", 10),
    ("campaign_ended", 3),
    ("audience_left", 20),
    // Archiving, with acks before and after the records are freed. Half of the seeds archive.
    ("campaign_archived", 10),
    ("archived_ack_confirmed", 1),
    ("archived_ack_unknown", 1),
    ("archived_user_merged", 5),
    ("archived_backup_taken", 1),
    ("experiment_archived", 1),
    // About one seed in five has a global cap.
    ("campaign_capped", 10),
    // About one seed in five has accounts.
    ("campaign_for_account", 3),
    ("account_switched", 20),
    // One seed in five imports completions.
    ("import_merged", 5),
    // One seed in five runs a job queue.
    ("job_duplicate", 5),
    ("job_expired", 2),
    // About one seed in seven removes users from lists.
    ("user_unlisted", 3),
    // About one seed in three has requests.
    ("request_offered", 50),
    ("request_completed", 10),
    ("request_unavailable", 5),
    ("offer_requested", 50),
    ("offer_to_link", 5),
    ("request_abandoned", 10),
    ("replay_abandoned", 3),
    ("abandoned_stayed_open", 1),
    // Most of those seeds have visitors.
    ("visitor_created", 5),
    ("visitor_signed_in", 3),
    ("merged_visitor_rejected", 3),
    // Events count once. About four seeds in ten have a trigger, and each of those reaches all three paths.
    ("trigger_reached", 1),
    ("trigger_one_short", 1),
    ("event_resent", 1),
    // Experiments count each user once. About one seed in five has an experiment.
    ("variant_offered", 10),
    ("variant_control", 3),
    ("participant_merged", 3),
    ("participant_reset", 1),
    ("goal_resent", 1),
    // Responses survive faults and a small feed, and deletions and erasures remove them.
    ("response_checked", 100),
    ("response_in_progress", 5),
    ("response_dismissed", 1),
    ("answer_corrected", 5),
    ("respondent_merged", 5),
    ("backup_restored", 5),
    ("erasure_repeated", 2),
    ("user_erased", 20),
    ("response_deleted", 5),
    ("outcomes_evicted", 1),
    ("response_store_full", 1),
    ("snapshot_with_responses", 1),
    // About one seed in four keeps a copy of the responses.
    ("copy_compared", 3),
    ("copied_row_deleted", 2),
    // About one seed in ten has retention with wrong clocks.
    ("retention_failover", 1),
    ("retention_expired", 1),
    // Answers that were given offline are kept.
    ("answered_offline", 50),
    ("dismissal_in_hello", 20),
    ("outcome_late", 20),
    ("response_late", 5),
    // Merges, including those that a crash interrupted.
    ("merged", 20),
    ("merged_ack_late", 3),
    ("merge_finished", 1),
    // Every behavior of the webhook receiver.
    ("hook_well", 100),
    ("hook_slow", 1),
    ("hook_mute", 1),
    ("hook_away", 1),
    ("hook_broken", 1),
    ("hook_busy", 1),
    // About one seed in five has narrow links.
    ("congested_bulk_message", 5),
    ("congested_live_message", 20),
    // Effects of disk and clock faults.
    ("unsynced_lost", 5),
    ("clock_jump_of_an_owner", 1),
    ("old_disk_refused", 1),
    ("old_disk_stayed_rejected", 1),
    ("lone_copy_overtook", 1),
    ("copy_refused", 1),
];

/// Returns a description of each missed gate.
#[must_use]
pub fn missed(counts: &Counts) -> Vec<String> {
    let faults = Kind::ALL.into_iter().map(|kind| (kind.counter(), 1));
    let is_missed = |(name, minimum): &(&str, u64)| counts.get(*name).copied().unwrap_or(0) < *minimum;
    let describe = |(name, minimum): (&str, u64)| {
        format!("{name} occurred {} times, expected at least {minimum}", counts.get(name).copied().unwrap_or(0))
    };
    faults.chain(PATHS.iter().copied()).filter(is_missed).map(describe).collect()
}

/// Returns a violation for each counter that must be zero but is not.
#[must_use]
pub fn violations(counts: &Counts) -> Vec<String> {
    let mut forbidden =
        vec![("redelivery_after_ack", "a node offered a delivery after confirming it as settled"), (PANICS, "a thread or task panicked")];
    if !counts.contains_key("rolled_back") && !counts.contains_key(Kind::Twin.counter()) {
        forbidden.push(("lost_entries_reported", "a leader rejected a healthy node for lost entries"));
    }
    let has_happened = |(name, _): &(&str, &str)| counts.get(*name).is_some_and(|count| *count > 0);
    forbidden.into_iter().filter(has_happened).map(|(_, text)| text.to_owned()).collect()
}
