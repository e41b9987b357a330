//! How full a ledger is. Attributes, event counts, imports and lists are rejected early, which reserves the rest for
//! deliveries.
//!
//! # Limits and retention
//!
//! Each user's state also counts against `limits.ledger_bytes_per_shard`, and erasing the user frees it.
//!
//! | Per user | Limit | Freed by |
//! |---|---|---|
//! | Open deliveries | The replay buffer, and one per campaign and device | Settling |
//! | Records | `limits.records_per_user` | The end of the window and its carry, or a later `expires_at`. A withdrawal before the publish lasts one default window. |
//! | Late records, and the answers of 64 unfinished surveys | `limits.records_per_user` more | 31 days, or a nearly full ledger. They never cause a rejection. |
//! | Permanent records | 16,384 more | A reset, or archiving or deleting their campaign. Those of direct publishes never expire. |
//! | Assignments, remembered answers, imported completions | One per campaign | Archiving or deleting the campaign |
//! | Unfinished responses that still count, and a dismissed checklist's ticks | One entry per campaign, with a response per merged ID | The next round's delivery, a reset, or archiving or deleting the campaign |
//! | Former keys of responses that a merge has moved | One per response and merge | Deleting the response, or removing its campaign |
//! | Listings, event counts | One per campaign | Ending the campaign through the API, or removing the user from its list. Counts also expire. |
//! | Attributes | 64, and 4 KiB in total | 400 days without an update, connection or event (30 if anonymous) |
//! | Event values | 1 KiB per trigger, delivery or record | The expiry of the trigger. Settling, for those of placeholders. The end of late answers or retention, for recorded ones. |
//! | Event IDs | 1,024 | 24 hours |
//! | Showings that the cap counts | 20 | The end of the cap's period |
//! | Devices | `limits.connections_per_user`, and as many on a lease | A close, or the end of the lease |
//! | Token tags | 1 KiB. If they differ, also per device, and 9 times per offered campaign. | The device leaving, or the delivery settling |
//! | Group history, key aliases, sign-out, redirect with a visitor's delivery keys | The ledger's size | 90 days. An erased user's sign-out and revoked links stay that long as a hash. |
//! | Superseded records | 20 per campaign | A day |
//! | All state of a visitor | Half of the ledger's limit | 30 idle days, or a merge |
//! | Merged IDs | 256 | 90 days. An ID that had responses stays until erasure, which needs it to find them. |
//!
//! | Per shard | Limit | Freed by |
//! |---|---|---|
//! | Campaigns, revisions, layouts | `KNOWN_MAX`, `REVISIONS_MAX`, `LAYOUT_CHANGES_MAX` | Eviction, or removing the campaign |
//! | Applied revisions, IDs of removed campaigns | One per campaign, `REMOVED_IDS_MAX` | Removing the campaign, newer IDs |
//! | Conditions and names | `TARGETING_MAX_BYTES`, `TRIGGERS_MAX_BYTES` | The campaign's end, or its goal's last event |
//! | Experiment buckets | About one per day of the goal's `within` | The next count after they mature, or removing the campaign |
//! | Outcomes, with each segment's dictionary | `outcomes.max_bytes` | `outcomes.keep`, or newer outcomes |
//! | IDs and lifetimes of removed campaigns | The campaigns whose answers are still in the outcomes | Clearing those answers, within seconds |
//! | Pending duplicates of merged IDs | The unfinished responses that they replace | The merge service, within seconds |
//! | Named readers and webhooks | 64 | Only deleting them, so no position is lost |
//! | Notes: small values that other modules store, such as webhook definitions | 64 | Deleting them |
//! | Ended console sessions, in one note | 256 people | A later sign-out, after 30 days |
//! | Takeovers, for the feed of changed responses | 10,000 | Newer takeovers |
//! | Audit entries | 10,000 | Newer entries |

use serde::{Deserialize, Serialize};

use super::campaign::Campaign;
use super::user::User;

/// The data that a ledger still accepts, from most to least.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Capacity {
    #[default]
    Available,
    /// Attributes and events are accepted only for users who are already in the ledger.
    KnownUsersOnly,
    /// Attributes and event counts cannot grow.
    DeliveriesOnly,
    /// No further delivery fits.
    Full,
}

impl Capacity {
    /// Returns whether the campaign cannot reach more of the shard's users.
    #[must_use]
    pub fn blocks(self, campaign: &Campaign) -> bool {
        self == Capacity::Full || self == Capacity::DeliveriesOnly && campaign.trigger().is_some()
    }

    /// Returns whether the user's attributes and event counts may grow. An unknown user is empty.
    pub(super) fn accepts_targeting(self, user: &User) -> bool {
        self == Capacity::Available || self == Capacity::KnownUsersOnly && !user.is_empty()
    }
}

/// Whether an import or a list may store more for a user. Repeating or undoing one always works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BulkRoom {
    Available,
    /// The rest of the ledger is reserved for deliveries.
    Reserved,
}
