//! Key aliases. When a merge discards one of two copies, acks for its key apply to the copy that remains.

use serde::{Deserialize, Serialize};

use super::state::settled::ends_other_copy;
use super::{Context, Settled, User};
use crate::ledger::model::{DeviceId, EngagementId, Key, LedgerTime, WindowId};

/// Maps the key of a discarded copy, which devices may still use, to the window of the remaining copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyAlias {
    id: EngagementId,
    window: WindowId,
    now: WindowId,
    pub at: LedgerTime,
}

impl User {
    /// Records that the copy in window `now` replaced the copy in `window`.
    pub(crate) fn add_key_alias(&mut self, context: &Context<'_>, id: &EngagementId, window: WindowId, now: WindowId) {
        // The next publish of this ID in the session window must not reuse the discarded key.
        if self.window.is_some_and(|session| session.id == window) {
            self.reset_in = window;
        }
        if window != now {
            let key = KeyAlias { id: id.clone(), window, now, at: context.at };
            self.profile.get_or_insert_default().key_aliases.push(key);
        }
    }

    /// Like [`User::add_key_alias`] for a record. A deleted response gets no alias, which would let its acks store it again.
    pub(crate) fn add_record_alias(&mut self, context: &Context<'_>, record: &Settled, now: WindowId) {
        self.add_key_alias(context, &record.id, record.window, if record.is_deleted() { record.window } else { now });
    }

    pub(crate) fn remove_key_alias(&mut self, id: &EngagementId, window: WindowId) {
        self.profile.iter_mut().for_each(|profile| profile.key_aliases.retain(|alias| alias.id != *id || alias.window != window));
    }

    /// Removes the aliases of an engagement, unless the user still has a delivery or record of it.
    pub(crate) fn drop_unused_aliases(&mut self, id: &EngagementId) {
        if let Some(profile) = self.profile.as_mut().filter(|profile| !profile.key_aliases.is_empty())
            && self.settled.of(id).next().is_none()
            && self.buffer.of(id).next().is_none()
            && !self.spreads.iter().any(|spread| spread.is_of(id))
        {
            profile.key_aliases.retain(|alias| alias.id != *id);
        }
    }

    /// Returns whether the copy in this window was replaced.
    pub(crate) fn has_key_alias(&self, id: &EngagementId, window: WindowId) -> bool {
        self.profile.iter().flat_map(|profile| &profile.key_aliases).any(|other| other.id == *id && other.window == window)
    }

    /// Resolves a key that `device` sent to the window of the remaining copy. Returns `None` if no alias applies.
    pub(crate) fn resolve_alias(&self, id: &EngagementId, window: WindowId, device: &DeviceId) -> Option<WindowId> {
        let keys = &self.profile.as_ref().filter(|_| self.has_key_alias(id, window))?.key_aliases;
        if mutant!(OtherKeyForAllDevices) {
            return last_alias(keys, id, window);
        }
        // A different copy may remain for each device. Use the first one that this device has open or finalized.
        let mut ended = None;
        for now in alias_chain(keys, id, window) {
            let key = Key { id: id.clone(), window: now };
            let record = self.find_record(&key, device);
            if self.buffer.find(&key, device).is_some() || record.as_ref().is_some_and(ends_other_copy) {
                return Some(now);
            }
            ended = ended.or(record.map(|_| now));
        }
        ended
    }
}

/// Returns `window` and the windows of all copies that replaced it, nearest first.
fn alias_chain(keys: &[KeyAlias], id: &EngagementId, window: WindowId) -> Vec<WindowId> {
    let mut windows = vec![window];
    let mut index = 0;
    while let Some(&window) = windows.get(index) {
        for other in keys.iter().rev().filter(|other| other.id == *id && other.window == window) {
            if !windows.contains(&other.now) {
                windows.push(other.now);
            }
        }
        index += 1;
    }
    windows
}

/// Follows the aliases to the last remaining copy, regardless of device.
fn last_alias(keys: &[KeyAlias], id: &EngagementId, window: WindowId) -> Option<WindowId> {
    let next = |window| keys.iter().rev().find(|other| other.id == *id && other.window == window).map(|other| other.now);
    let mut now = next(window)?;
    // A later merge may have replaced the remaining copy too.
    for _ in keys {
        let Some(later) = next(now) else { break };
        now = later;
    }
    Some(now)
}
