//! Rule versions.
//!
//! During a rolling upgrade, the replicas of a shard run two consecutive releases and must still reach the same state.
//! A ledger therefore uses a rule version that all replicas support, and writes only formats that this version can
//! read. [`super::command::Command::Upgrade`] or the settings of a takeover raise the version. It never decreases.
//!
//! A shard serves only under [`Version::OLDEST_SERVED`] or newer rules. Older rules are applied to replay old logs, and
//! their gates are in `replay_only.rs`. The gates of newer rules belong here, each named for its feature. Use a
//! predicate to choose between behaviours, or a constant where a [`Version`] value is needed.

use serde::{Deserialize, Serialize};

/// A version of the ledger's rules and of the formats that a shard writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Version(pub u16);

impl Version {
    /// The original rules and formats.
    pub const FIRST: Version = Version(1);
    /// The rules of 0.8.0. A takeover raises older rules to these, and a peer must support them.
    pub const OLDEST_SERVED: Version = Version(13);
    /// The rules of 0.9.0, which are the newest that this build supports.
    pub const NEWEST: Version = Version(14);
}

// Rule version 14 and later.
impl Version {
    const FOURTEENTH: Version = Version(14);

    /// The first version that stores late records, and decodes them in a merge.
    pub(crate) const LATE_RECORDS: Version = Version::FOURTEENTH;

    /// The first version that decodes a trigger that waits for an absent user.
    pub(crate) const WAITING_TRIGGERS: Version = Version::FOURTEENTH;

    /// The first version that decodes the time of a user's last activity.
    pub(crate) const ACTIVITY: Version = Version::FOURTEENTH;

    /// The first version that decodes an edit from a campaign's file.
    pub(crate) const APPLIED_FILES: Version = Version::FOURTEENTH;

    /// The revisions that files saved, and the IDs of removed campaigns, are recorded.
    pub(crate) fn records_applied_files(self) -> bool {
        self >= Version::APPLIED_FILES
    }

    /// The first version that decodes a publish's `expires_at`, and a withdrawal before the publish.
    pub(crate) const QUEUED_JOBS: Version = Version::FOURTEENTH;

    /// The first version that fills a placeholder from the event that fired the trigger.
    pub(crate) const EVENT_PLACEHOLDERS: Version = Version::FOURTEENTH;

    /// A `$event` name in `personalize` refers to the event that fired the trigger, and no longer to an attribute.
    pub(crate) fn fills_event_placeholders(self) -> bool {
        self >= Version::EVENT_PLACEHOLDERS
    }

    /// The first version that decodes a removal from a campaign's list.
    pub(crate) const LIST_REMOVALS: Version = Version::FOURTEENTH;

    /// `totals.listed` is the size of the list, also after a merge, an erasure or a visitor's expiry.
    pub(crate) fn counts_list_exactly(self) -> bool {
        self >= Version::LIST_REMOVALS
    }

    /// The first version whose nodes return a campaign's list, and tell which commands would change nothing.
    pub(crate) const BULK_READS: Version = Version::FOURTEENTH;

    /// The first version that decodes the `group` message of an analytics SDK.
    pub(crate) const GROUP_MESSAGES: Version = Version::FOURTEENTH;

    /// A `group` message stores the user's account, and a merge does not mix the attributes of two accounts.
    pub(crate) fn stores_accounts(self) -> bool {
        self >= Version::GROUP_MESSAGES
    }

    /// A late answer is stored for 30 days, also after the delivery's record has expired.
    pub(crate) fn keeps_late_records(self) -> bool {
        self >= Version::LATE_RECORDS
    }

    /// The first version that serves the feed of changed responses.
    pub(crate) const RESPONSE_CHANGES: Version = Version::FOURTEENTH;

    /// The response store numbers its records and keeps tombstones, for the feed of changes.
    pub(crate) fn tracks_response_changes(self) -> bool {
        self >= Version::RESPONSE_CHANGES
    }

    /// Every node keeps a webhook's encrypted URL. An older node would drop it, and post to the masked one.
    pub(crate) fn seals_webhook_urls(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// Without a `window`, a delivery's lifetime starts at its `not_before`.
    pub(crate) fn lifetime_starts_at_not_before(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// Neither an edit nor a device that was offline changes the stored answers of a built-in survey.
    pub(crate) fn protects_survey_answers(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A link gets masks in place of a survey's typed text, and its acks keep that text.
    pub(crate) fn masks_text_for_links(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A later start hides a campaign that was shown, and a later end repeats the messages that expired with the old
    /// one.
    pub(crate) fn follows_schedule_edits(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A follow-up still sees that a delivery was shown after it has ended, and keeps its campaign from being deleted.
    pub(crate) fn seen_stays_seen(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// The answers of a removed campaign leave the outcome log.
    pub(crate) fn clears_removed_campaigns(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A campaign's totals record the share of the console's sample user.
    pub(crate) fn separates_sample_user(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A connection or an event postpones the expiry of the user's attributes.
    pub(crate) fn activity_keeps_attributes(self) -> bool {
        self >= Version::ACTIVITY
    }

    /// Repeated offers are not reported while the outcome log is half full.
    pub(crate) fn limits_repeated_offers(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// An edit of a variant restarts the comparison of the variants.
    pub(crate) fn restarts_edited_experiments(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// In a built-in view, a placeholder that `personalize` does not list gets its fallback.
    pub(crate) fn fills_unlisted_placeholders(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// The first version that decodes the tags of a delivery's offers.
    pub(crate) const DEVICE_TAGS: Version = Version::FOURTEENTH;

    /// Each device has its own token tags, and an `account.*` tag hides the stored attributes of that prefix.
    pub(crate) fn tags_belong_to_devices(self) -> bool {
        self >= Version::DEVICE_TAGS
    }

    /// A sign-out does not end after 90 days.
    pub(crate) fn keeps_sign_outs(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// The first version whose nodes return the rows from which a summary with `unit` or `sort` is counted.
    pub(crate) const RESPONSE_ROWS: Version = Version::FOURTEENTH;

    /// A shard reports its imported finish times.
    pub(crate) fn reports_import_times(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// Messages and events from before a user's erasure are skipped.
    pub(crate) fn skips_erased_messages(self) -> bool {
        self >= Version::FOURTEENTH
    }

    /// A checklist is offered without the items whose campaigns have ended.
    pub(crate) fn omits_ended_items(self) -> bool {
        self >= Version::FOURTEENTH
    }
}

impl Default for Version {
    /// A log that records no version was created under rule version 1.
    fn default() -> Version {
        Version::FIRST
    }
}
