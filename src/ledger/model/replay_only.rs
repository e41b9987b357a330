//! Replay only: the gates of the rule versions that a shard no longer serves under.
//!
//! The log stores commands, and a node takes no snapshot when it stops. A node that opens old data therefore applies
//! old commands, and must reach the state that the old release had. It then upgrades the shard in its takeover. A
//! follower may also write a snapshot before it gets that entry, so the old formats are still written.
//!
//! Removing a gate compiles, and can silently lose answers. `tests/core/formats/recordings` is the only check of that.
//! Reads, replies and messages between nodes need no gate here, because they occur only after the takeover.
//!
//! No release wrote rule versions 2 to 5.

use super::reply::State;
use super::version::Version;

impl Version {
    /// Rule version 6: campaigns, merges, groups, revisions, readers, and lifetimes that start at the publish.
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
    /// Rule version 13: a delivery stays with its user, and an offer reports its urgency and `ttl`.
    pub(crate) const THIRTEENTH: Version = Version(13);
}

// Rule version 1 only. Later versions replace these behaviours.
impl Version {
    /// Settings and snapshots have only their original fields, and snapshots store outcomes unpacked.
    pub(crate) fn uses_original_format(self) -> bool {
        self == Version::FIRST
    }

    /// A delivery without its own window ends with the session window, however late it was published.
    pub(crate) fn delivery_shares_session_window(self) -> bool {
        self == Version::FIRST
    }

    /// A delivery that ended early is carried into the next window even if the user never saw it.
    pub(crate) fn carries_unseen_deliveries(self) -> bool {
        self == Version::FIRST
    }

    /// Outcome retention is limited only by count.
    pub(crate) fn retains_outcomes_by_count(self) -> bool {
        self == Version::FIRST
    }

    /// History queries return no outcomes, because outcomes lack answers and still name erased users.
    pub(crate) fn hides_past_outcomes(self) -> bool {
        self == Version::FIRST
    }
}

// Rule version 6 and later.
impl Version {
    /// Erasing a user also anonymizes the user's outcomes.
    pub(crate) fn erase_anonymizes_outcomes(self) -> bool {
        self >= Version::SIXTH
    }

    /// A new ledger numbers its outcomes starting after `Settings::outcomes_behind`.
    pub(crate) fn offsets_outcome_numbers(self) -> bool {
        self >= Version::SIXTH
    }

    /// Outcomes include the user's answers.
    pub(crate) fn outcomes_carry_data(self) -> bool {
        self >= Version::SIXTH
    }

    /// A shown delivery may stay on a visible screen after its window closes, so devices record when they hid.
    pub(crate) fn shown_delivery_outlives_window(self) -> bool {
        self >= Version::SIXTH
    }

    /// A publish to a replay buffer that is over its limit does not evict all the excess.
    pub(crate) fn evicts_one_delivery_per_publish(self) -> bool {
        self >= Version::SIXTH
    }

    /// A `ttl` ends a delivery that is on screen, even if the `ttl` reaches past the end of the window.
    pub(crate) fn ttl_ends_shown_delivery(self) -> bool {
        self >= Version::SIXTH
    }

    /// An ack that changes the data without advancing the step reports a `step` outcome.
    pub(crate) fn reports_corrected_answers(self) -> bool {
        self >= Version::SIXTH
    }

    /// A delivery records which device acked its latest step.
    pub(crate) fn tracks_advancing_device(self) -> bool {
        self >= Version::SIXTH
    }

    /// A snoozed delivery counts as seen.
    pub(crate) fn snooze_counts_as_seen(self) -> bool {
        self >= Version::SIXTH
    }

    /// A delivery still on screen from a closed window neither blocks nor takes a device-scoped publish.
    pub(crate) fn publish_ignores_overdue_deliveries(self) -> bool {
        self >= Version::SIXTH
    }
}

// Rule version 7 and later.
impl Version {
    /// The first version that has a response store, and that decodes the commands and fields added with it.
    pub(crate) const RESPONSE_STORE: Version = Version::SEVENTH;

    /// The first version that decodes attributes, conditions, triggers, drafts, tests and audit entries.
    pub(crate) const TARGETING: Version = Version::SEVENTH;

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

    /// A holder can defer a delivery, which then does not block its group.
    pub(crate) fn defers_deliveries(self) -> bool {
        self >= Version::SEVENTH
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
    /// The first version that decodes `show_on` and a device's context.
    pub(crate) const DEVICE_CONDITIONS: Version = Version::EIGHTH;

    /// The first version that decodes the element picker's commands and result.
    pub(crate) const PICKER: Version = Version::EIGHTH;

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

    /// The first version that decodes an `identify`, the times of events and attributes, and anonymous users.
    pub(crate) const TIMED_WRITES: Version = Version::EIGHTH;

    /// Attributes keep the time of their last write, and a `null` also removes the attributes below its name.
    pub(crate) fn keeps_write_times(self) -> bool {
        self >= Version::TIMED_WRITES
    }

    /// Attributes and event counts cannot fill the ledger, and the leftovers of withdrawn campaigns are freed.
    pub(crate) fn limits_targeting_data(self) -> bool {
        self >= Version::EIGHTH
    }

    /// Shard 0 stores revisions and layouts, and leaving out `again` does not create a revision.
    pub(crate) fn stores_revisions(self) -> bool {
        self >= Version::EIGHTH
    }

    /// Repeats of a routine request share one audit entry.
    pub(crate) fn counts_audit_repeats(self) -> bool {
        self >= Version::EIGHTH
    }

    /// Late answers are stored (G12), stale data is not, and a response records the revision that the user saw.
    pub(crate) fn keeps_offline_answers(self) -> bool {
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

    /// In a merge, a campaign's completion outranks the other ID's dismissal and remembered result.
    pub(crate) fn completion_survives_merge(self) -> bool {
        self >= Version::NINTH
    }

    /// Closing a delivery without new data does not change the time of its response.
    pub(crate) fn closing_keeps_response_time(self) -> bool {
        self >= Version::NINTH
    }

    /// Every shard stores layouts, and follow-ups read an answer against the revision and variant that the user saw.
    pub(crate) fn reads_answers_as_seen(self) -> bool {
        self >= Version::NINTH
    }

    /// The first version that decodes archived campaigns.
    pub(crate) const ARCHIVES: Version = Version::NINTH;

    /// The records of deleted and archived campaigns are freed.
    pub(crate) fn frees_campaign_records(self) -> bool {
        self >= Version::ARCHIVES
    }

    /// Ended campaigns do not count against the limits on conditions and lists.
    pub(crate) fn exempts_ended_campaigns(self) -> bool {
        self >= Version::ARCHIVES
    }

    /// The first version that decodes winners, conversion times and crossed users.
    pub(crate) const WINNERS: Version = Version::NINTH;

    /// A merged user counts under the earlier assignment, and a conversion keeps its time.
    pub(crate) fn counts_first_assignment(self) -> bool {
        self >= Version::WINNERS
    }

    /// The first version that decodes the team's settings, `ignore_cap` and the showings that the cap counts.
    pub(crate) const CAP: Version = Version::NINTH;

    /// The first version that decodes a filled quota and the withdrawals that follow it.
    pub(crate) const FILLED_QUOTAS: Version = Version::NINTH;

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
    /// A request belongs to one device, lapses, may exceed `max_in_flight`, and leaves the earlier records in force.
    pub(crate) fn requests_lapse(self) -> bool {
        self >= Version::TENTH
    }

    /// A person's unfinished responses become duplicates of a later one, and an only response never does.
    pub(crate) fn counts_person_once(self) -> bool {
        self >= Version::TENTH
    }

    /// A checklist's ticks only grow, and a completed campaign ticks the items that request it.
    pub(crate) fn keeps_ticks(self) -> bool {
        self >= Version::TENTH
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

    /// The settings can turn off the outcomes of a delivery's later offers.
    pub(crate) fn may_omit_repeated_offers(self) -> bool {
        self >= Version::TENTH
    }
}

// Rule version 11 and later.
impl Version {
    /// The `tuning` of a goal.
    pub(crate) const GOAL_TUNING: Version = Version::ELEVENTH;

    /// The ledger ticks a checklist's item whose `done` yields true.
    pub(crate) fn ticks_done_items(self) -> bool {
        self >= Version::ELEVENTH
    }

    /// A deletion finds the answers of exactly one response, and retention covers removed campaigns.
    pub(crate) fn deletes_exactly(self) -> bool {
        self >= Version::ELEVENTH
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
    /// Devices are ordered by their last use, the one used last has a grace period, and unattended deliveries move on.
    pub(crate) fn follows_use(self) -> bool {
        self >= Version::THIRTEENTH
    }

    /// An offer is followed by its timing.
    pub(crate) fn sends_offer_timing(self) -> bool {
        self >= Version::THIRTEENTH
    }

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

    /// Undoing an import also reopens the campaign for a user who had seen the delivery that the import withdrew.
    pub(crate) fn undo_reopens_seen_delivery(self) -> bool {
        self >= Version::THIRTEENTH
    }
}
