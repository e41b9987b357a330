//! Rule versions, and the features that each version enables.
//!
//! During a rolling upgrade, the replicas of a shard run two consecutive releases and must still reach the same state.
//! A ledger therefore uses a rule version that all replicas support, and writes only formats that this version can
//! read. [`super::command::Command::Upgrade`] or the settings of a takeover raise the version. It never decreases.
//!
//! Every version gate is named for its feature and defined here. Use a predicate to choose between behaviours, or a
//! constant where a [`Version`] value is needed.

use serde::{Deserialize, Serialize};

use super::reply::State;

/// A version of the ledger's rules and of the formats that a shard writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(pub u16);

impl Version {
    /// Rule version 1: the original rules and formats. Despite the name, it is only the first of the released versions.
    pub const RELEASED: Version = Version(1);
    /// Rule version 2: lifetimes that start at the publish, `forever`, answers in outcomes, readers, campaigns, merges.
    pub const SECOND: Version = Version(2);
    /// Rule version 3: timed outcome retention, a larger replay buffer after a merge, and a strict `ttl`.
    pub const THIRD: Version = Version(3);
    /// Rule version 4: campaign edits apply to waiting deliveries, and withdrawals survive a merge.
    pub const FOURTH: Version = Version(4);
    /// Rule version 5: campaign deliveries, progress that survives a merge, and a stricter size limit for outcomes.
    pub const FIFTH: Version = Version(5);
    /// Rule version 6: merges handle device-scoped engagements per device, and a withdrawal waits for a merge.
    pub const SIXTH: Version = Version(6);
    /// Rule version 7: the response store, ending a campaign, complete erasure and targeting.
    pub const SEVENTH: Version = Version(7);
    /// Rule version 8: late answers, device conditions, revisions, and conditions that compare by meaning.
    pub const EIGHTH: Version = Version(8);
    /// Rule version 9: archives, winners, merges and edits that keep results true, and the global cap.
    pub const NINTH: Version = Version(9);
    /// Rule version 10: a campaign reaches and counts a person once, and requests lapse.
    pub const TENTH: Version = Version(10);
    /// Rule version 11: answers that finish no step survive a reconnect and a merge, and deletions are exact.
    pub(crate) const ELEVENTH: Version = Version(11);
    /// Rule version 12: imported completions, a trigger's recorded properties, and tours that record their stops.
    pub(crate) const TWELFTH: Version = Version(12);
    /// Rule version 13: a delivery stays with its user, an offer reports its urgency and `ttl`, and replication overtakes
    /// large responses on a link.
    pub(crate) const THIRTEENTH: Version = Version(13);
    /// The newest rule version that this build supports.
    pub const NEWEST: Version = Version::THIRTEENTH;
}

// Rule version 1 only. Later versions replace these behaviours.
impl Version {
    /// Settings and snapshots have only their original fields, and snapshots store outcomes unpacked.
    pub(crate) fn uses_original_format(self) -> bool {
        self == Version::RELEASED
    }

    /// A delivery without its own window ends with the session window, however late it was published.
    pub(crate) fn delivery_shares_session_window(self) -> bool {
        self == Version::RELEASED
    }

    /// A delivery that ended early is carried into the next window even if the user never saw it.
    pub(crate) fn carries_unseen_deliveries(self) -> bool {
        self == Version::RELEASED
    }

    /// Outcome retention is limited only by count.
    pub(crate) fn retains_outcomes_by_count(self) -> bool {
        self == Version::RELEASED
    }

    /// History queries return no outcomes, because outcomes lack answers and still name erased users.
    pub(crate) fn hides_past_outcomes(self) -> bool {
        self == Version::RELEASED
    }

    /// Delivery views omit `waits`, because a node that forwarded the read may be unable to decode it.
    pub(crate) fn hides_waits(self) -> bool {
        self == Version::RELEASED
    }
}

// Rule version 2 only.
impl Version {
    /// Outcomes expire a whole segment at a time, and only when a new outcome is appended.
    pub(crate) fn expires_outcomes_only_on_push(self) -> bool {
        self == Version::SECOND
    }
}

// Rule version 2 and later.
impl Version {
    /// The first version that decodes the commands and command fields added after rule version 1.
    pub(crate) const EXTENDED_COMMANDS: Version = Version::SECOND;

    /// The first version that supports merging two user IDs.
    pub(crate) const MERGES: Version = Version::SECOND;

    /// The first version whose owners serve dry-run publishes for other nodes.
    pub(crate) const DRY_RUN_QUERY: Version = Version::SECOND;

    /// Erasing a user also anonymizes the user's outcomes.
    pub(crate) fn erase_anonymizes_outcomes(self) -> bool {
        self >= Version::SECOND
    }

    /// A new ledger numbers its outcomes starting after `Settings::outcomes_behind`.
    pub(crate) fn offsets_outcome_numbers(self) -> bool {
        self >= Version::SECOND
    }

    /// Outcomes include the user's answers.
    pub(crate) fn outcomes_carry_data(self) -> bool {
        self >= Version::SECOND
    }

    /// A shown delivery may stay on a visible screen after its window closes, so devices record when they hid.
    pub(crate) fn shown_delivery_outlives_window(self) -> bool {
        self >= Version::SECOND
    }

    /// The owner decodes the attach and device message fields added after rule version 1.
    pub(crate) fn accepts_extended_device_messages(self) -> bool {
        self >= Version::SECOND
    }
}

// Rule version 3 and later.
impl Version {
    /// After a merge the replay buffer may hold twice its limit, and a publish does not evict all the excess.
    pub(crate) fn merge_doubles_buffer(self) -> bool {
        self >= Version::THIRD
    }

    /// Outcomes expire on time even on an idle shard, but are retained while their campaign exists.
    pub(crate) fn expires_outcomes_on_timer(self) -> bool {
        self >= Version::THIRD
    }

    /// A user's tags come from the newest token instead of the latest hello.
    pub(crate) fn newest_token_sets_tags(self) -> bool {
        self >= Version::THIRD
    }

    /// A `ttl` ends a delivery that is on screen, even if the `ttl` reaches past the end of the window.
    pub(crate) fn ttl_ends_shown_delivery(self) -> bool {
        self >= Version::THIRD
    }

    /// A new revision keeps the `ttl` of the original publish.
    pub(crate) fn revision_keeps_ttl(self) -> bool {
        self >= Version::THIRD
    }

    /// No `unseen` outcome is reported while a delivery's group or campaign prevents it from being offered.
    pub(crate) fn unseen_waits_while_blocked(self) -> bool {
        self >= Version::THIRD
    }

    /// Up to `FOREVER_MAX` permanent records do not count toward the user's record limit.
    pub(crate) fn exempts_forever_records(self) -> bool {
        self >= Version::THIRD
    }
}

// Rule version 4 and later.
impl Version {
    /// The first version whose owners serve an engagement's history to other nodes.
    pub(crate) const PAST_QUERY: Version = Version::FOURTH;

    /// Edits to a campaign's audience or start time apply to deliveries that the user has not seen yet.
    pub(crate) fn campaign_edit_affects_unseen(self) -> bool {
        self >= Version::FOURTH
    }

    /// A delivery that expired before its campaign's postponed start does not block the campaign.
    pub(crate) fn postponed_campaign_redelivers(self) -> bool {
        self >= Version::FOURTH
    }

    /// A merge in progress delays new campaign deliveries for up to one lease.
    pub(crate) fn campaigns_wait_for_merge(self) -> bool {
        self >= Version::FOURTH
    }

    /// The source shard of a merge marks records that no longer block their campaign as reset.
    pub(crate) fn merge_voids_stale_records(self) -> bool {
        self >= Version::FOURTH
    }

    /// A delivery withdrawn under one ID of a merge ends the other ID's copy.
    pub(crate) fn withdrawal_survives_merge(self) -> bool {
        self >= Version::FOURTH
    }

    /// Snoozing a delivery cancels its pending `unseen` outcome.
    pub(crate) fn snooze_cancels_unseen(self) -> bool {
        self >= Version::FOURTH
    }

    /// A publish gets a new window ID if the session window would outlive the delivery.
    pub(crate) fn avoids_window_id_reuse(self) -> bool {
        self >= Version::FOURTH
    }

    /// Nodes forward all claims of a renewed token instead of only its expiry time.
    pub(crate) fn forwards_whole_token(self) -> bool {
        self >= Version::FOURTH
    }
}

// Rule version 5 and later.
impl Version {
    /// The first version that decodes campaign deliveries, snooze flags and device hashes in a merge part.
    pub(crate) const EXTENDED_MERGE_PARTS: Version = Version::FIFTH;

    /// The first version whose snapshots store a user's `tags_issued_at` and `next_repeat_at`.
    pub(crate) const EXTENDED_USER_SNAPSHOT: Version = Version::FIFTH;

    /// Snapshots store a user's `tags_issued_at` and `next_repeat_at`.
    pub(crate) fn has_extended_user_snapshot(self) -> bool {
        self >= Version::EXTENDED_USER_SNAPSHOT
    }

    /// Settled records store their campaign delivery, and whether the engagement had revisions.
    pub(crate) fn tracks_campaign_deliveries(self) -> bool {
        self >= Version::FIFTH
    }

    /// Lengthening a campaign's window also extends the records of users who have seen it.
    pub(crate) fn campaign_window_extends_records(self) -> bool {
        self >= Version::FIFTH
    }

    /// Editing a campaign's `unseen_after` or start time reschedules pending `unseen` outcomes.
    pub(crate) fn campaign_edit_moves_unseen(self) -> bool {
        self >= Version::FIFTH
    }

    /// A paused campaign that has reached `stop_after` can be resumed, so that open deliveries can finish.
    pub(crate) fn resumes_stopped_campaign(self) -> bool {
        self >= Version::FIFTH
    }

    /// An edit that reopens an ended campaign is subject to the limit on running campaigns.
    pub(crate) fn limits_reopened_campaigns(self) -> bool {
        self >= Version::FIFTH
    }

    /// The campaign sweep visits connected users before offline users.
    pub(crate) fn sweep_visits_connected_first(self) -> bool {
        self >= Version::FIFTH
    }

    /// The sweep checks each listing against its work limit and skips offline users with nothing to update.
    pub(crate) fn sweep_checks_listings(self) -> bool {
        self >= Version::FIFTH
    }

    /// A publish of an unknown key waits up to one lease for a merge in progress.
    pub(crate) fn publish_waits_for_merge(self) -> bool {
        self >= Version::FIFTH
    }

    /// When a merge drops one of two copies, the remaining copy inherits its snooze and device progress.
    pub(crate) fn merge_keeps_progress(self) -> bool {
        self >= Version::FIFTH
    }

    /// A record that replaces another copy in a merge blocks redelivery for as long as that copy would have.
    pub(crate) fn merge_extends_records(self) -> bool {
        self >= Version::FIFTH
    }

    /// A resumed merge does not restart if its source ID was erased in the meantime.
    pub(crate) fn merge_detects_erased_source(self) -> bool {
        self >= Version::FIFTH
    }

    /// A merged ID that is signed out rejects a hello whose token has no issue time.
    pub(crate) fn merged_id_rejects_undated_token(self) -> bool {
        self >= Version::FIFTH
    }

    /// Outcomes count toward the size limit before they are packed.
    pub(crate) fn counts_unpacked_outcomes(self) -> bool {
        self >= Version::FIFTH
    }

    /// A small outcome log drops part of a segment at a time instead of a whole segment.
    pub(crate) fn trims_outcomes_gradually(self) -> bool {
        self >= Version::FIFTH
    }

    /// A reset reports an outcome even if the delivery had already settled.
    pub(crate) fn reset_always_reports_outcome(self) -> bool {
        self >= Version::FIFTH
    }

    /// An ack that changes the data without advancing the step reports a `step` outcome.
    pub(crate) fn reports_corrected_answers(self) -> bool {
        self >= Version::FIFTH
    }

    /// A delivery records which device acked its latest step.
    pub(crate) fn tracks_advancing_device(self) -> bool {
        self >= Version::FIFTH
    }

    /// A dismiss with a signed-out token is rejected even if the delivery is settled or unknown.
    pub(crate) fn dismiss_checks_sign_out_first(self) -> bool {
        self >= Version::FIFTH
    }

    /// A dismissed or snoozed delivery counts as seen, including in campaign totals.
    pub(crate) fn dismiss_counts_as_seen(self) -> bool {
        self >= Version::FIFTH
    }

    /// The newest token's tags stay in effect after its device leaves, as long as another device remains.
    pub(crate) fn tags_outlive_their_device(self) -> bool {
        self >= Version::FIFTH
    }

    /// An unseen delivery that expires while another of its group is on screen has the reason `spacing`.
    pub(crate) fn group_wait_expires_as_spacing(self) -> bool {
        self >= Version::FIFTH
    }

    /// Spacing after a device-scoped engagement starts when the first device shows it.
    pub(crate) fn spacing_starts_at_first_device(self) -> bool {
        self >= Version::FIFTH
    }

    /// A delivery still on screen from a closed window neither blocks nor takes a device-scoped publish.
    pub(crate) fn publish_ignores_overdue_deliveries(self) -> bool {
        self >= Version::FIFTH
    }

    /// The owner accepts attach messages that carry the time at which the edge sent them.
    pub(crate) fn attach_has_send_time(self) -> bool {
        self >= Version::FIFTH
    }

    /// The edge accepts visibility changes that the owner received by another route.
    pub(crate) fn edge_accepts_visibility(self) -> bool {
        self >= Version::FIFTH
    }
}

// Rule version 6 and later.
impl Version {
    /// A withdrawal waits for a merge in progress, so that it also ends the incoming copy.
    pub(crate) fn withdraw_waits_for_merge(self) -> bool {
        self >= Version::SIXTH
    }

    /// After a merge, each device's ack applies to that device's own copy.
    pub(crate) fn resolves_aliases_per_device(self) -> bool {
        self >= Version::SIXTH
    }

    /// A device that finished an engagement under either ID of a merge does not receive it again.
    pub(crate) fn merge_keeps_device_records(self) -> bool {
        self >= Version::SIXTH
    }

    /// A delivery still on screen from a closed window does not block an incoming spread.
    pub(crate) fn merge_ignores_overdue_deliveries(self) -> bool {
        self >= Version::SIXTH
    }

    /// An incoming open spread replaces the user's expired spread.
    pub(crate) fn merge_replaces_expired_spread(self) -> bool {
        self >= Version::SIXTH
    }

    /// An incoming withdrawn spread ends the user's spread on every device.
    pub(crate) fn merge_withdraws_spread(self) -> bool {
        self >= Version::SIXTH
    }
}

// Rule version 7 and later.
impl Version {
    /// The first version that has a response store, and that decodes the commands, queries and fields added with it.
    pub(crate) const RESPONSE_STORE: Version = Version::SEVENTH;

    /// The first version whose nodes read zones and edge roles in the cluster metadata.
    pub(crate) const NODE_PROFILES: Version = Version::SEVENTH;

    /// The first version that decodes attributes, conditions, triggers, drafts, tests and audit entries.
    pub(crate) const TARGETING: Version = Version::SEVENTH;

    /// The edge keeps recent payloads, so an owner can refer to them by ID.
    pub(crate) fn caches_payloads(self) -> bool {
        self >= Version::SEVENTH
    }

    /// Every edge accepts a welcome that precedes the commit of its hello.
    pub(crate) fn welcomes_early(self) -> bool {
        self >= Version::SEVENTH
    }

    /// An offer that was lost is not resent after its delivery's window has closed.
    pub(crate) fn lost_offer_ends_with_window(self) -> bool {
        self >= Version::SEVENTH
    }

    /// The campaign sweep takes larger steps, and the owner sets their pace.
    pub(crate) fn owner_paces_sweep(self) -> bool {
        self >= Version::SEVENTH
    }

    /// Answers to campaigns are written to the response store, and only deleted campaigns are evicted.
    pub(crate) fn stores_responses(self) -> bool {
        self >= Version::RESPONSE_STORE
    }

    /// A delivery reports a limited number of corrected answers as outcomes.
    pub(crate) fn limits_corrected_answers(self) -> bool {
        self >= Version::SEVENTH
    }

    /// A campaign's repeat interval starts when a delivery settles in this state, instead of when it was created.
    pub(crate) fn repeats_from_answer(self, state: State) -> bool {
        self >= Version::SEVENTH && state.is_done()
    }

    /// The first version that decodes requests to defer a delivery, and their grants.
    pub(crate) const DEFERRALS: Version = Version::SEVENTH;

    /// A holder can defer a delivery, which then does not block its group.
    pub(crate) fn defers_deliveries(self) -> bool {
        self >= Version::DEFERRALS
    }

    /// A snooze that lasts beyond a campaign delivery's window also delays the next round.
    pub(crate) fn snooze_delays_next_round(self) -> bool {
        self >= Version::SEVENTH
    }

    /// The sign-out of an erased user is stored under a hash of the ID.
    pub(crate) fn hashes_erased_sign_outs(self) -> bool {
        self >= Version::SEVENTH
    }
}

// Rule version 8 and later.
impl Version {
    /// The first version that decodes an ack's revision, a dismiss's step, and dismissals in a hello.
    pub(crate) const OFFLINE_ANSWERS: Version = Version::EIGHTH;

    /// The first version that decodes `show_on` and a device's context.
    pub(crate) const DEVICE_CONDITIONS: Version = Version::EIGHTH;

    /// The first version that decodes the element picker's commands, query and result.
    pub(crate) const PICKER: Version = Version::EIGHTH;

    /// The first version that decodes reports of missing targets, and their totals.
    pub(crate) const MISSING_TARGETS: Version = Version::EIGHTH;

    /// The first version that decodes variants, goals, follow-ups and personalisation.
    pub(crate) const EXPERIMENTS: Version = Version::EIGHTH;

    /// The first version that parses `$contains`, `$startsWith` and `$endsWith`.
    pub(crate) const TEXT_OPERATORS: Version = Version::EIGHTH;

    /// Conditions compare values by meaning instead of by spelling.
    pub(crate) fn compares_by_meaning(self) -> bool {
        self >= Version::EIGHTH
    }

    /// A user must stay eligible for a campaign, including its trigger, until the first ack. Otherwise its offer is
    /// withdrawn.
    pub(crate) fn requires_eligibility_until_shown(self) -> bool {
        self >= Version::EIGHTH
    }

    /// Nodes take part in backup cuts.
    pub(crate) const BACKUP_CUTS: Version = Version::EIGHTH;

    /// Response stores have an index by user, which earlier releases cannot read.
    pub(crate) const RESPONSE_INDEX: Version = Version::EIGHTH;

    /// The first version that decodes an `identify`, the times of events and attributes, and anonymous users.
    pub(crate) const TIMED_WRITES: Version = Version::EIGHTH;

    /// Attributes keep the time of their last write, and a `null` also removes the attributes below its name.
    pub(crate) fn keeps_write_times(self) -> bool {
        self >= Version::TIMED_WRITES
    }

    /// The first version that serves the capacity query.
    pub(crate) const TARGETING_LIMITS: Version = Version::EIGHTH;

    /// The first version whose owners sample their users for other nodes.
    pub(crate) const SAMPLE_QUERY: Version = Version::EIGHTH;

    /// The first version whose owners accept several commands in one forwarded call.
    pub(crate) const BATCHED_CALLS: Version = Version::EIGHTH;

    /// Attributes and event counts cannot fill the ledger, and the leftovers of withdrawn campaigns are freed.
    pub(crate) fn limits_targeting_data(self) -> bool {
        self >= Version::TARGETING_LIMITS
    }

    /// The first version that decodes an edit's author and precondition, and serves revisions, dry runs and response filters.
    pub(crate) const REVISIONS: Version = Version::EIGHTH;

    /// Shard 0 stores revisions and layouts, and leaving out `again` does not create a revision.
    pub(crate) fn stores_revisions(self) -> bool {
        self >= Version::REVISIONS
    }

    /// Repeats of a routine request share one audit entry.
    pub(crate) fn counts_audit_repeats(self) -> bool {
        self >= Version::EIGHTH
    }

    /// Late answers are stored (G12), stale data is not, and a response records the revision that the user saw.
    pub(crate) fn keeps_offline_answers(self) -> bool {
        self >= Version::OFFLINE_ANSWERS
    }

    /// The edge pings a holder when the owner asks it to.
    pub(crate) fn edge_probes_holders(self) -> bool {
        self >= Version::EIGHTH
    }

    /// An imported response without outcomes is dated at its delivery's publish instead of at the upgrade.
    pub(crate) fn import_dates_from_publish(self) -> bool {
        self >= Version::EIGHTH
    }

    /// History queries still ignore the outcomes of rule version 1 after the upgrade.
    pub(crate) fn keeps_past_outcomes_hidden(self) -> bool {
        self >= Version::EIGHTH
    }
}

// Rule version 9 and later.
impl Version {
    /// Conditions read 1 and 0 as booleans, and a year or month as a date.
    pub(crate) fn reads_short_forms(self) -> bool {
        self >= Version::NINTH
    }

    /// An edit that exceeds the limits on layouts drops an earlier layout, instead of being rejected.
    pub(crate) fn drops_layouts(self) -> bool {
        self >= Version::NINTH
    }

    /// The first version that decodes the responses in a merge part, omits duplicates from summaries, and selects
    /// responses by their last change.
    pub(crate) const RESPONSE_SYNC: Version = Version::NINTH;

    /// In a merge, a campaign's completion outranks the other ID's dismissal and remembered result.
    pub(crate) fn completion_survives_merge(self) -> bool {
        self >= Version::NINTH
    }

    /// Closing a delivery without new data does not change the time of its response.
    pub(crate) fn closing_keeps_response_time(self) -> bool {
        self >= Version::NINTH
    }

    /// The first version that decodes the layouts of variants, and the revision of an outcome or remembered answer.
    pub(crate) const SEEN_LAYOUTS: Version = Version::NINTH;

    /// Every shard stores layouts, and follow-ups read an answer against the revision and variant that the user saw.
    pub(crate) fn reads_answers_as_seen(self) -> bool {
        self >= Version::SEEN_LAYOUTS
    }

    /// The first version that decodes archived campaigns, and serves the paged catalog.
    pub(crate) const ARCHIVES: Version = Version::NINTH;

    /// The records of deleted and archived campaigns are freed.
    pub(crate) fn frees_campaign_records(self) -> bool {
        self >= Version::ARCHIVES
    }

    /// Ended campaigns do not count against the limits on conditions and lists.
    pub(crate) fn exempts_ended_campaigns(self) -> bool {
        self >= Version::ARCHIVES
    }

    /// The first version that decodes winners, conversion times and crossed users, and that lists assignments.
    pub(crate) const WINNERS: Version = Version::NINTH;

    /// A merged user counts under the earlier assignment, and a conversion keeps its time.
    pub(crate) fn counts_first_assignment(self) -> bool {
        self >= Version::WINNERS
    }

    /// The first version that decodes the team's settings, `ignore_cap` and the showings that the cap counts.
    pub(crate) const CAP: Version = Version::NINTH;

    /// The first version that decodes a filled quota and the withdrawals that follow it.
    pub(crate) const FILLED_QUOTAS: Version = Version::NINTH;

    /// The first version that decodes a search for the users of an audience.
    pub(crate) const AUDIENCE_USERS: Version = Version::NINTH;

    /// A node responds to requests for the names of its recent events.
    pub(crate) fn lists_event_names(self) -> bool {
        self >= Version::NINTH
    }

    /// A node accepts the console's session cookie for an API key.
    pub(crate) fn accepts_key_sessions(self) -> bool {
        self >= Version::NINTH
    }

    /// The first version that decodes requests, visitors and the campaign fields for them.
    pub const REQUESTS: Version = Version::NINTH;

    /// A link's reserved device is limited to its campaign, and an erasure revokes links.
    pub(crate) fn has_links(self) -> bool {
        self >= Version::REQUESTS
    }

    /// A record that a request or a merge has superseded still takes late answers.
    pub(crate) fn superseded_record_takes_answers(self) -> bool {
        self >= Version::REQUESTS
    }

    /// The offer of a test is marked.
    pub(crate) fn marks_tests(self) -> bool {
        self >= Version::NINTH
    }

    /// A banner, toast or modal leaves the screen at its campaign's end, and an offer has that time.
    pub(crate) fn messages_end_with_campaign(self) -> bool {
        self >= Version::NINTH
    }

    /// A checklist is for the web by default, and a device that reconnects gets the ticks that it missed.
    pub(crate) fn knows_checklists(self) -> bool {
        self >= Version::NINTH
    }

    /// A goal takes events that arrive late, for some time after its last user has matured.
    pub(crate) fn takes_late_goal_events(self) -> bool {
        self >= Version::NINTH
    }
}

// Rule version 10 and later.
impl Version {
    /// The first version that decodes a request's device, a delivery's origin, and unfinished responses.
    pub(crate) const ONCE_PER_PERSON: Version = Version::TENTH;

    /// A request belongs to one device, lapses, may exceed `max_in_flight`, and leaves the earlier records in force.
    pub(crate) fn requests_lapse(self) -> bool {
        self >= Version::ONCE_PER_PERSON
    }

    /// A person's unfinished responses become duplicates of a later one, and an only response never does.
    pub(crate) fn counts_person_once(self) -> bool {
        self >= Version::ONCE_PER_PERSON
    }

    /// A checklist's ticks only grow, and a completed campaign ticks the items that request it.
    pub(crate) fn keeps_ticks(self) -> bool {
        self >= Version::ONCE_PER_PERSON
    }

    /// The first version that decodes an offer's round, and its mark if it counts towards the cap.
    pub(crate) const OFFER_ROUNDS: Version = Version::TENTH;

    /// The cap applies to a shipped winner, and a longer period applies to the remembered showings.
    pub(crate) fn cap_follows_edits(self) -> bool {
        self >= Version::TENTH
    }

    /// A direct publish adds no response to an archived or deleted campaign of the same ID.
    pub(crate) fn archive_rejects_direct_responses(self) -> bool {
        self >= Version::TENTH
    }

    /// A merged visitor's token only finishes that visitor's deliveries, until the user signs out.
    pub(crate) fn limits_merged_visitors(self) -> bool {
        self >= Version::TENTH
    }

    /// Visitors' data and corrections use at most half of the outcome log.
    pub(crate) fn limits_visitor_outcomes(self) -> bool {
        self >= Version::TENTH
    }

    /// Replies report that a limit on visitors is the cause.
    pub(crate) fn reports_visitor_limits(self) -> bool {
        self >= Version::TENTH
    }

    /// The first version that decodes the queries for a link's state, and for users by ID or address.
    pub(crate) const LOOKUPS: Version = Version::TENTH;

    /// The first version that decodes the deletion of single responses, and their retention.
    pub(crate) const DELETIONS: Version = Version::TENTH;

    /// The settings can turn off the outcomes of a delivery's later offers.
    pub(crate) fn may_omit_repeated_offers(self) -> bool {
        self >= Version::TENTH
    }

    /// A summary can group by a question, and counts an invalid answer or language as missing.
    pub(crate) fn groups_by_valid_answers(self) -> bool {
        self >= Version::TENTH
    }

    /// Every node accepts the short form of a link's token.
    pub(crate) fn has_short_links(self) -> bool {
        self >= Version::TENTH
    }
}

// Rule version 11 and later.
impl Version {
    /// Results with their source, the moves of responses, and the queries that follow them.
    pub(crate) const EXACT_DELETIONS: Version = Version::ELEVENTH;
    /// The query that counts responses by topic.
    pub(crate) const TOPICS: Version = Version::ELEVENTH;
    /// The `tuning` of a goal.
    pub(crate) const GOAL_TUNING: Version = Version::ELEVENTH;

    /// The ledger ticks a checklist's item whose `done` yields true.
    pub(crate) fn ticks_done_items(self) -> bool {
        self >= Version::ELEVENTH
    }

    /// A deletion finds the answers of exactly one response, and retention covers removed campaigns.
    pub(crate) fn deletes_exactly(self) -> bool {
        self >= Version::EXACT_DELETIONS
    }

    /// In a merge, an open delivery and a record that have the same window each keep their own response.
    pub(crate) fn merge_separates_records(self) -> bool {
        self >= Version::ELEVENTH
    }

    /// A dismissal that lost in a merge hides neither a completion nor remembered answers from follow-ups.
    pub(crate) fn history_ignores_outranked_results(self) -> bool {
        self >= Version::ELEVENTH
    }

    /// The stored cutoff of a retention setting never falls.
    pub(crate) fn keeps_highest_cutoff(self) -> bool {
        self >= Version::ELEVENTH
    }

    /// Data that did not advance the step counts as progress for a device that reconnects, and in a merge per device.
    pub(crate) fn data_counts_as_progress(self) -> bool {
        self >= Version::ELEVENTH
    }
}

// Rule version 12 and later.
impl Version {
    /// Log entries and forwarded calls that contain each payload once.
    pub(crate) const SHARED_PAYLOADS: Version = Version::TWELFTH;

    /// Imported completions.
    pub(crate) const IMPORTS: Version = Version::TWELFTH;

    /// `$event.` in a campaign's `record` and in filters.
    pub(crate) const EVENT_VALUES: Version = Version::TWELFTH;

    /// Topics that match words, `$state` in filters, and names and addresses in exports.
    pub(crate) const RESULT_QUERIES: Version = Version::TWELFTH;

    /// `again` begins no round in a draft, whose imports would not last through the launch otherwise.
    pub(crate) fn draft_keeps_round(self) -> bool {
        self >= Version::TWELFTH
    }

    /// A tour with `record_stops` collects responses as soon as it is saved, instead of from its first response.
    pub(crate) fn expects_recorded_stops(self) -> bool {
        self >= Version::TWELFTH
    }
}

// Rule version 13 and later.
impl Version {
    /// A link's receiver reassembles a large response separately, so other messages on its lane may interrupt it.
    pub(crate) fn interleaves_large_responses(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// The first version that decodes a device's use, its release, and a missed probe.
    pub(crate) const USE_REPORTS: Version = Version::THIRTEENTH;

    /// Devices are ordered by their last use, the one used last has a grace period, and unattended deliveries move on.
    pub(crate) fn follows_use(self) -> bool {
        self >= Version::USE_REPORTS
    }

    /// An offer is followed by its timing.
    pub(crate) fn sends_offer_timing(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// The first version that decodes the query for a settled delivery's content.
    pub(crate) const SETTLED_CONTENT_QUERY: Version = Version::THIRTEENTH;

    /// The record of a direct publish with a revision keeps a part of its fingerprint.
    pub(crate) fn records_revised_content(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// A tour's recorded stops are not answers: a quota stops a tour that was only seen, and retention leaves it open.
    pub(crate) fn separates_stops_from_answers(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// The target of a stop that is recorded as seen does not count as missing.
    pub(crate) fn seen_stop_is_found(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// A stored record without answers has `null` in place of each event value.
    pub(crate) fn withholds_event_values(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// Imports and lists leave the last part of the ledger to deliveries.
    pub(crate) fn limits_bulk_writes(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// The reply to an import tells whether it moved the user's finish time back.
    pub(crate) fn reports_backdated_imports(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// Undoing an import also reopens the campaign for a user who had seen the delivery that the import withdrew.
    pub(crate) fn undo_reopens_seen_delivery(self) -> bool {
        self >= Version::THIRTEENTH
    }
}

impl Default for Version {
    /// A log that records no version was created under rule version 1.
    fn default() -> Version {
        Version::RELEASED
    }
}
