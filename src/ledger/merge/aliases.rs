//! Keys of copies that made way in a merge: what a device still says of one counts for the copy that stayed.

use serde::{Deserialize, Serialize};

use super::is_final;
use crate::ledger::model::command::Key;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::user::context::Context;
use crate::ledger::user::state::User;

/// Of two copies of an engagement one stayed. This is the key of the other: devices may still name it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OtherKey {
    id: EngagementId,
    window: WindowId,
    now: WindowId,
    pub at: LedgerTime,
}

impl User {
    /// Notes that the copy in `window` has made way for the one in `now`.
    pub(crate) fn note_other_key(&mut self, context: &Context<'_>, id: &EngagementId, (window, now): (WindowId, WindowId)) {
        // The next publish of that id in this session window must not get a key that was used.
        if self.window.is_some_and(|session| session.id == window) {
            self.reset_in = Some(window);
        }
        if window != now {
            let key = OtherKey { id: id.clone(), window, now, at: context.at };
            self.person.get_or_insert_default().other_keys.push(key);
        }
    }

    /// Whether a copy in this window has made way for another one.
    pub(crate) fn has_other_key(&self, id: &EngagementId, window: WindowId) -> bool {
        self.person.iter().flat_map(|person| &person.other_keys).any(|other| other.id == *id && other.window == window)
    }

    /// The window of the copy that stayed, where the one that this device names may not have.
    pub fn now_known_as(&self, context: &Context<'_>, id: &EngagementId, window: WindowId, device: &DeviceId) -> Option<WindowId> {
        let keys = &self.person.as_ref().filter(|_| self.has_other_key(id, window))?.other_keys;
        if context.settings.version < Version::SIXTH || mutant!(OtherKeyForAllDevices) {
            return last_known_as(keys, id, window);
        }
        // Each device may have a copy of its own, and not the same one stays for all: the first counts that this device has.
        let mut ended = None;
        for now in all_known_as(keys, id, window) {
            let key = Key { id: id.clone(), window: now };
            let record = self.settled.find(&key, device);
            if self.replay.find(&key, device).is_some() || record.as_ref().is_some_and(|record| is_final(context, record)) {
                return Some(now);
            }
            ended = ended.or(record.map(|_| now));
        }
        ended
    }
}

/// This window, and those of all copies that it has made way for, the nearest first.
fn all_known_as(keys: &[OtherKey], id: &EngagementId, window: WindowId) -> Vec<WindowId> {
    let mut windows = vec![window];
    let mut place = 0;
    while let Some(&window) = windows.get(place) {
        for other in keys.iter().rev().filter(|other| other.id == *id && other.window == window) {
            if !windows.contains(&other.now) {
                windows.push(other.now);
            }
        }
        place += 1;
    }
    windows
}

/// The window of the copy that stayed last, for whichever device.
fn last_known_as(keys: &[OtherKey], id: &EngagementId, window: WindowId) -> Option<WindowId> {
    let next = |window| keys.iter().rev().find(|other| other.id == *id && other.window == window).map(|other| other.now);
    let mut now = next(window)?;
    // The one that stayed may have made way for a third one since.
    for _ in keys {
        let Some(later) = next(now) else { break };
        now = later;
    }
    Some(now)
}
