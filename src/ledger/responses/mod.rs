//! Responses: what a user answered in one delivery of a campaign (G11).
//!
//! Responses are too numerous to keep in the ledger. The ledger decides what to store and emits a [`StoreChange`]
//! for each decision, and every replica applies those changes to its own store (`shard::responses`). The ledger never
//! reads the store, so it stays pure.
//!
//! - `features::recording` decides when a delivery changes its response, and [`deletion`] describes one to remove.
//! - [`revocation`] describes an erasure, a deletion or a sign-out, so that a restore can repeat it.
//! - [`import`] derives responses from outcomes, for the upgrade to rule version 7.
//! - [`query`] defines the reads of a shard's store, and [`feed`] the feed of its changes.
//! - `takeovers` lets that feed reject a cursor from another history of the shard.
//! - [`questions`] reads a payload's questions, and [`layouts`] keeps them across edits.
//! - `answer_set` combines the answers that a device sends with the stored ones.
//! - [`pairing`] and [`question_map`] relate the answers of all revisions, [`filter`] selects responses, and [`summary`]
//!   counts them. `rule_checks` compares conditions with the possible answers, `stops` counts a tour's stops, and
//!   `topics` sorts comments.
//! - `rows` and `weights` count the summaries that weight or rank accounts.

pub mod deletion;
pub mod revocation;
pub(crate) mod import;
pub(crate) mod query;
pub mod feed;
pub(crate) mod takeovers;
pub mod questions;
pub mod layouts;
pub(crate) mod pairing;
pub mod question_map;
pub(crate) mod answer_set;
pub mod filter;
mod rule_checks;
pub(crate) mod stops;
pub mod summary;
pub(crate) mod rows;
pub(crate) mod weights;
pub(crate) mod topics;
pub(crate) mod json;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use self::import::Import;
use self::revocation::Revocation;
use super::model::{LedgerTime, Payload, State, UserId, VariantId, WindowId, impl_extensible};

/// Identifies a response within a shard. Keys sort by campaign, then by user, then by delivery.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ResponseKey {
    /// The campaign's number.
    pub campaign: u64,
    pub user: UserId,
    pub window: WindowId,
}

impl ResponseKey {
    /// Encodes the key in a form that sorts like the key. The zero byte cannot occur in an ID.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = ResponseKey::prefix(self.campaign, &self.user);
        bytes.extend(self.window.0.to_be_bytes());
        bytes
    }

    /// Returns the prefix that all keys of one user in one campaign share.
    #[must_use]
    pub fn prefix(campaign: u64, user: &UserId) -> Vec<u8> {
        [&campaign.to_be_bytes(), user.as_bytes(), &[0]].concat()
    }

    /// Decodes the output of [`ResponseKey::to_bytes`].
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<ResponseKey> {
        let (campaign, rest) = bytes.split_first_chunk()?;
        let (user, window) = rest.split_last_chunk()?;
        let user = UserId::parse(std::str::from_utf8(user.strip_suffix(&[0])?).ok()?).ok()?;
        Some(ResponseKey { campaign: u64::from_be_bytes(*campaign), user, window: WindowId(u64::from_be_bytes(*window)) })
    }
}

/// The stored value of a response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct ResponseRecord {
    /// `InProgress` or a settled state.
    pub state: State,
    pub step: u32,
    /// The answers as JSON. A record without data is not a response: it only lets `/answers` list a user who dismissed
    /// or finished a survey without answering.
    pub data: Option<Payload>,
    /// The user's tags and recorded values when the response began, as a JSON object. From rule version 13, event
    /// values are `null` until the record has data.
    pub attributes: Option<Payload>,
    /// The revision of the engagement that the user answered, or 0 if unknown.
    pub revision: u64,
    pub started_at: LedgerTime,
    /// The time of the user's last answer.
    pub at: LedgerTime,
    /// The time of the last change, which is later than `at` if the delivery ended or moved without new data. An import
    /// may set it to an earlier time in an open record.
    pub changed_at: LedgerTime,
    /// Whether another response of the person counts instead. The API calls this a duplicate.
    pub is_superseded: bool,
    /// Whether the data arrived after the delivery had settled (G12).
    #[serde(default)]
    pub is_late: bool,
    /// The user's variant, if the campaign has variants.
    #[serde(default)]
    pub variant: Option<VariantId>,
    /// The number of the last [`StoreChange`] to this record, or 0 before rule version 14. The store sets it.
    #[serde(default)]
    pub sequence: u64,
}
impl_extensible!(
    ResponseRecord,
    released: 0,
    first: u64,
    as_released: |_| false,
    until 9: |record| !record.is_late && record.variant.is_none() && record.sequence == 0,
    until 11: |record| record.sequence == 0
);

/// A response with its key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    pub key: ResponseKey,
    pub record: ResponseRecord,
}

impl Response {
    /// Returns the approximate size.
    pub(crate) fn bytes(&self) -> usize {
        320 + self.record.data.iter().chain(&self.record.attributes).map(|json| json.0.len()).sum::<usize>()
    }
}

/// What caused a response to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The user sent an ack or a dismiss.
    User,
    /// The delivery ended or moved without input from the user.
    Server,
    /// The user completed or dismissed the delivery without new data.
    Closing,
    /// Like `User`, if any of the user's devices has token tags. If it is the first answer, its attributes replace
    /// those of the progress before it, which may be from another account.
    UserWithSenderTags,
}

impl ResponseRecord {
    /// Creates a record without progress or data, which began and last changed at `at`.
    #[must_use]
    pub fn new(state: State, at: LedgerTime) -> ResponseRecord {
        let (data, attributes) = (None, None);
        ResponseRecord {
            state,
            step: 0,
            data,
            attributes,
            revision: 0,
            started_at: at,
            at,
            changed_at: at,
            is_superseded: false,
            is_late: false,
            variant: None,
            sequence: 0,
        }
    }

    /// Combines this update with the stored record, keeping the fields that the ledger does not remember.
    #[must_use]
    pub fn after(self, stored: ResponseRecord, cause: Cause) -> ResponseRecord {
        let (at, revision) = match cause {
            Cause::User | Cause::UserWithSenderTags => (self.at, self.revision),
            Cause::Server => (stored.at, stored.revision),
            Cause::Closing => (stored.at, self.revision),
        };
        let is_first_answer = stored.data.is_none() && self.data.is_some();
        let attributes = match cause {
            Cause::UserWithSenderTags if is_first_answer => self.attributes.clone(),
            _ if is_first_answer => self.fill_in_event_values(&stored).or(stored.attributes),
            _ => stored.attributes,
        };
        ResponseRecord { attributes, started_at: stored.started_at, at, revision, ..self }
    }

    /// Returns the stored attributes with their withheld event values taken from this update, if there are any.
    /// Earlier rules never store `null`, so their records do not change.
    fn fill_in_event_values(&self, stored: &ResponseRecord) -> Option<Payload> {
        let mut fields: BTreeMap<String, Option<&RawValue>> = serde_json::from_slice(&stored.attributes.as_ref()?.0).ok()?;
        if fields.values().all(Option::is_some) {
            return None;
        }
        let current = self.attributes.as_ref().map_or_else(Vec::new, |attributes| json::fields(&attributes.0));
        fields.retain(|name, value| {
            *value = value.or_else(|| json::field(&current, name));
            value.is_some()
        });
        serde_json::to_string(&fields).ok().map(|json| Payload(json.into()))
    }

    /// Returns the record as a duplicate. One that already is keeps the time of its last change.
    #[must_use]
    pub fn as_duplicate(&self, at: LedgerTime) -> ResponseRecord {
        ResponseRecord { is_superseded: true, changed_at: if self.is_superseded { self.changed_at } else { at }, ..self.clone() }
    }

    /// Returns whether the record changed at or after `since`. Without a time, every record did.
    #[must_use]
    pub(crate) fn is_changed_since(&self, since: Option<LedgerTime>) -> bool {
        since.is_none_or(|since| self.changed_at.max(self.at) >= since)
    }
}

/// A change to a shard's response store. Applying a sequence of changes again gives the same result.
#[derive(Clone, Debug)]
pub enum StoreChange {
    /// Stores a response, or updates it with [`ResponseRecord::after`].
    Put(Response, Cause),
    /// Removes a response that a merge has moved to another ID.
    Remove(ResponseKey),
    /// Removes all responses of a user.
    EraseUser(UserId),
    /// Removes all responses of the campaign with this number.
    DropCampaign(u64),
    /// Stores the responses that the outcome log contains.
    Import(Box<Import>),
    /// Applies [`ResponseRecord::as_duplicate`] to a response, if it exists.
    MarkDuplicate(ResponseKey, LedgerTime),
    /// Removes a response from the store and its files. With a time, it does so only if the last answer is earlier.
    Delete(ResponseKey, Option<LedgerTime>),
}

/// A response of a merged ID that has become a duplicate, and whose shard has yet to mark it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PendingDuplicate {
    pub key: ResponseKey,
    /// The user whose later response counts.
    pub user: UserId,
}

/// The results of one command that concern the replica's storage instead of a connection.
#[derive(Clone, Debug, Default)]
pub struct StorageEffects {
    /// In order. The last one has the number [`crate::ledger::Ledger::response_sequence`].
    pub responses: Vec<StoreChange>,
    /// Whether the log now contains data of an erased user, which must be removed from the files.
    pub has_erased: bool,
    pub revocations: Vec<Revocation>,
    /// The number of outcomes that were evicted before their retention ended.
    pub evicted_outcomes: u64,
    /// The number of visitors' outcomes that were omitted or stored without data.
    pub reduced_outcomes: u64,
    /// The number of late records that were evicted before their retention ended.
    pub evicted_late_records: u64,
}
