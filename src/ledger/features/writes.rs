//! Writes to a user's attributes, ordered by their times instead of by their arrival.
//!
//! Analytics SDKs retry and reorder their messages. Each attribute therefore keeps the time of its last write, and a
//! removal keeps its time too, so that an older message cannot restore the value. Times are whole seconds. Within one
//! second, the later arrival wins.
//!
//! Only a user's newest removals are remembered, and their number stops growing once the shard has room only for
//! deliveries. In a merge, an attribute that the user removed after the other ID set it stays removed.
//!
//! The `account.*` attributes describe the one account that `account.id` names. A `group` message for another account
//! replaces all of them or, if it is older than `account.id`, none.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use xxhash_rust::xxh3::xxh3_64;

use super::targeting::Targeting;
use crate::ledger::model::{LedgerTime, impl_extensible};
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::account::{ACCOUNT_ID, describes_account};
use crate::ledger::targeting::attributes::{AttributePatch, Attributes, Value, is_at_or_below, is_within_limits, json_bytes};

/// How many of a user's newest removals are remembered.
const REMOVALS_MAX: usize = 64;

/// The type of the message that an [`Identify`] was read from.
#[derive(Clone, Copy)]
pub(crate) enum MessageKind {
    Identify,
    Group,
}

/// An `identify` or `group` message of an analytics SDK, as it is committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Identify {
    /// May exceed the limits for one user.
    pub patch: AttributePatch,
    pub identity: Identity,
    /// The message's time. `None` means the time of the command.
    pub occurred_at: Option<LedgerTime>,
}
impl_extensible!(Identify);

/// When a user's attributes were written and removed. Always empty before rule version 8.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WriteTimes {
    /// For each attribute, the seconds from its last write to the user's last update. Empty if all are 0.
    ages: Box<[u32]>,
    /// The hash of each removed name and the Unix second of its removal, newest first.
    removals: Box<[(u64, u64)]>,
}

impl WriteTimes {
    pub fn is_empty(&self) -> bool {
        self.ages.is_empty() && self.removals.is_empty()
    }

    pub(crate) fn has_removals(&self) -> bool {
        !self.removals.is_empty()
    }

    /// Keeps only as many of the newest removals as `earlier` has.
    pub(crate) fn limit_removals(&mut self, earlier: &WriteTimes) {
        self.removals = self.removals.iter().take(earlier.removals.len()).copied().collect();
    }

    /// Returns the approximate memory use. The estimate for the attributes already covers their ages.
    pub fn bytes(&self) -> usize {
        size_of_val(&*self.removals)
    }
}

#[derive(Clone, Copy)]
struct Entry<'a> {
    value: &'a Value,
    written_s: u64,
    /// The size in compact JSON.
    bytes: usize,
}

/// A user's attributes during one update. They always stay within the limits.
pub(super) struct Editor<'a> {
    now_s: u64,
    entries: BTreeMap<&'a str, Entry<'a>>,
    /// The sum of the entries' sizes.
    bytes: usize,
    removals: BTreeMap<u64, u64>,
}

impl<'a> Editor<'a> {
    /// Starts an update at `now`. A time that a merge brought from a faster clock is lowered to `now`.
    pub fn new(targeting: Option<&'a Targeting>, now: LedgerTime) -> Editor<'a> {
        let mut editor = Editor { now_s: seconds(now), entries: BTreeMap::new(), bytes: 0, removals: BTreeMap::new() };
        if let Some(targeting) = targeting {
            editor.absorb(targeting);
        }
        editor
    }

    /// Adds the attributes of `other` that are missing here, as far as the limits allow, and then its removals.
    pub(crate) fn absorb(&mut self, other: &'a Targeting) {
        self.absorb_attributes(other, |_| true);
        self.absorb_removals(other);
    }

    /// Like [`Editor::absorb`], but leaves out the account of `other` unless it is or becomes this user's account.
    pub(crate) fn absorb_with_one_account(&mut self, other: &'a Targeting) {
        self.absorb_attributes(other, |name| name == ACCOUNT_ID);
        let is_other_account = other.attributes.get(ACCOUNT_ID).is_some_and(|id| !self.has_account(id));
        self.absorb_attributes(other, |name| !(is_other_account && describes_account(name)));
        self.absorb_removals(other);
    }

    fn absorb_attributes(&mut self, other: &'a Targeting, should_copy: impl Fn(&str) -> bool) {
        let ages = other.write_times.ages.iter().copied().chain(std::iter::repeat(0));
        for ((name, value), age) in other.attributes.iter().zip(ages) {
            let written_s = seconds(other.updated_at).saturating_sub(age.into()).min(self.now_s);
            if should_copy(name) && !self.entries.contains_key(name) && !self.has_newer(name, written_s) {
                self.insert(name, Entry { value, written_s, bytes: json_bytes(name, value) });
            }
        }
    }

    fn absorb_removals(&mut self, other: &Targeting) {
        for &(hash, removed_s) in &other.write_times.removals {
            self.record_removal(hash, removed_s.min(self.now_s));
        }
    }

    /// Applies the changes that no newer write supersedes. Returns the number of values that did not fit.
    pub fn apply(&mut self, identify: &'a Identify) -> u32 {
        let written_s = self.written_s(identify);
        let only_adds = identify.identity == Identity::Merged;
        for (name, _) in identify.patch.iter().filter(|(_, value)| value.is_none() && !only_adds) {
            self.remove(name, written_s);
        }
        let is_skipped = |name: &str| self.has_newer(name, written_s) || only_adds && self.entries.contains_key(name);
        let entry = |name: &'a str, value: &'a Value| (name, Entry { value, written_s, bytes: json_bytes(name, value) });
        let values = identify.patch.iter().filter(|(name, _)| !is_skipped(name));
        let mut writes: Vec<_> = values.filter_map(|(name, value)| Some(entry(name, value?))).collect();
        // Values that shrink come first, then the other updates, and new attributes get the remaining capacity.
        writes.sort_by_key(|(name, new)| self.entries.get(name).map_or(usize::MAX, |old| new.bytes.saturating_sub(old.bytes)));
        writes.into_iter().map(|(name, entry)| u32::from(!self.insert(name, entry))).sum()
    }

    /// Like [`Editor::apply`], for a message whose patch has `account.id` and other `account.*` attributes.
    pub fn apply_group(&mut self, group: &'a Identify) -> u32 {
        let id = group.patch.iter().find(|(name, _)| *name == ACCOUNT_ID).and_then(|(_, id)| id);
        let Some(new_id) = id.filter(|id| !self.has_account(id)) else { return self.apply(group) };
        let written_s = self.written_s(group);
        if self.has_newer(ACCOUNT_ID, written_s) {
            return 0;
        }
        if self.entries.contains_key(ACCOUNT_ID) {
            if group.identity == Identity::Merged {
                return 0;
            }
            // This records no removal, so a delayed message for the new account can still add its traits.
            self.retain(|name, _| !describes_account(name));
        }
        // Traits without their ID would stay when the next account is stored.
        if !self.insert(ACCOUNT_ID, Entry { value: new_id, written_s, bytes: json_bytes(ACCOUNT_ID, new_id) }) {
            return group.patch.iter().map(|(_, value)| u32::from(value.is_some())).sum();
        }
        self.apply(group)
    }

    fn written_s(&self, identify: &Identify) -> u64 {
        identify.occurred_at.map_or(self.now_s, seconds).min(self.now_s)
    }

    /// Returns whether `account.id` is `id`. An import may have stored the ID `"42"` as a number.
    fn has_account(&self, id: &Value) -> bool {
        let text = |value: &Value| match value.to_json() {
            Json::String(text) => text,
            json => json.to_string(),
        };
        self.entries.get(ACCOUNT_ID).is_some_and(|entry| text(entry.value) == text(id))
    }

    /// Returns whether the attribute was written after `at_s`, or is missing and was removed after it.
    fn has_newer(&self, name: &str, at_s: u64) -> bool {
        let is_removed_later = |path: &str| self.removals.get(&xxh3_64(path.as_bytes())).is_some_and(|removed_s| *removed_s > at_s);
        self.entries
            .get(name)
            .map_or_else(|| !self.removals.is_empty() && paths(name).any(is_removed_later), |entry| entry.written_s > at_s)
    }

    /// Stores a value, or returns `false` if it does not fit.
    fn insert(&mut self, name: &'a str, entry: Entry<'a>) -> bool {
        let old = self.entries.get(name);
        let bytes = self.bytes + entry.bytes - old.map_or(0, |old| old.bytes);
        let fits = is_within_limits(self.entries.len() + usize::from(old.is_none()), bytes);
        if fits {
            self.entries.insert(name, entry);
            self.bytes = bytes;
        }
        fits
    }

    /// Removes an attribute and those below it, except for values that are newer than `at_s`.
    fn remove(&mut self, name: &str, at_s: u64) {
        self.retain(|known, entry| entry.written_s > at_s || !is_at_or_below(known, name));
        self.record_removal(xxh3_64(name.as_bytes()), at_s);
    }

    fn retain(&mut self, is_kept: impl Fn(&str, &Entry<'a>) -> bool) {
        self.entries.retain(|name, entry| is_kept(name, entry));
        self.bytes = self.entries.values().map(|entry| entry.bytes).sum();
    }

    fn record_removal(&mut self, hash: u64, at_s: u64) {
        let removed_s = self.removals.entry(hash).or_default();
        *removed_s = at_s.max(*removed_s);
    }

    /// Returns the state to store. The user's time of the last update must become this update's time.
    pub fn finish(self) -> (Attributes, WriteTimes) {
        let ages: Box<[u32]> = self.entries.values().map(|entry| u32::try_from(self.now_s - entry.written_s).unwrap_or(u32::MAX)).collect();
        let mut removals: Vec<(u64, u64)> = self.removals.into_iter().collect();
        removals.sort_by_key(|(_, removed_s)| Reverse(*removed_s));
        removals.truncate(REMOVALS_MAX);
        let ages = if ages.iter().all(|age| *age == 0) { Box::default() } else { ages };
        (
            Attributes::from_sorted(self.entries.into_iter().map(|(name, entry)| (name, entry.value))),
            WriteTimes { ages, removals: removals.into() },
        )
    }
}

/// Returns the names whose removal also removes `name`: `a`, `a.b` and `a.b.c` for `a.b.c`.
fn paths(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('.').map(|(end, _)| &name[..end]).chain([name])
}

fn seconds(time: LedgerTime) -> u64 {
    time.0 / 1_000
}
