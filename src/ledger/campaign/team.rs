//! The team's settings. Shard 0 decides each change, and every shard has a copy, because each applies the cap.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::registry::Campaigns;
use crate::ledger::model::{LedgerTime, Millis, Payload, impl_extensible};

/// The highest `max` of a cap.
pub(crate) const CAP_MAX: u8 = 20;

/// The defaults and limits that apply to all campaigns.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct TeamSettings {
    /// 0 before the first change. It is at least the time of the change, so that a shard which a backup left behind
    /// cannot issue a number twice.
    pub revision: u64,
    /// The console's starting point for new campaigns, as JSON.
    pub theme: Option<Payload>,
    pub cap: Option<Cap>,
    /// In a change, `None` keeps the stored setting, and a period of 0 turns it off.
    #[serde(default)]
    pub retention: Option<Retention>,
}
impl_extensible!(TeamSettings, released: 0, first: u64, as_released: |_| false, until 3: |settings| settings.retention.is_none());

/// Responses are deleted `period` after their last answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    pub period: Millis,
    /// When the period was saved.
    pub set_at: LedgerTime,
}

impl Retention {
    /// Creates a setting that is yet to be saved.
    #[must_use]
    pub fn new(period: Millis) -> Retention {
        Retention { period, set_at: LedgerTime(0) }
    }

    /// Returns the time before which responses have expired at `at`.
    #[must_use]
    pub fn cutoff(self, at: LedgerTime) -> LedgerTime {
        LedgerTime(at.0.saturating_sub(self.period.0))
    }
}

/// A user is shown at most `max` new campaigns in any period of `per`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cap {
    pub max: u8,
    pub per: Millis,
}

impl Campaigns {
    /// Replaces the settings if their revision is one of `expected`, or if none is expected. Returns the stored settings,
    /// or `None` on a conflict. A repeated command changes nothing and succeeds.
    pub(crate) fn save_team_settings(
        &mut self,
        settings: TeamSettings,
        expected: Option<&[u64]>,
        at: LedgerTime,
    ) -> Option<Arc<TeamSettings>> {
        let (revision, stored) = (self.team.revision, self.team.retention);
        let retention = match settings.retention.map(|retention| retention.period) {
            Some(Millis(0)) => None,
            Some(period) if stored.is_none_or(|stored| stored.period != period) => Some(Retention { period, set_at: at }),
            _ => stored,
        };
        let settings = TeamSettings { retention, ..settings };
        if *self.team != (TeamSettings { revision, ..settings.clone() }) {
            if expected.is_some_and(|expected| !expected.contains(&revision)) {
                return None;
            }
            self.copy_team_settings(Arc::new(TeamSettings { revision: at.0.max(revision + 1), ..settings }));
        }
        Some(Arc::clone(&self.team))
    }

    /// Stores the settings, unless the same or newer ones are stored.
    pub(crate) fn copy_team_settings(&mut self, settings: Arc<TeamSettings>) {
        if settings.revision > self.team.revision {
            if settings.cap != self.team.cap {
                self.start_sweep();
            }
            self.team = settings;
        }
    }
}
