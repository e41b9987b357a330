//! A settled delivery as it is remembered: what makes "never again" true, and answers late acks. Where the records are kept stands in `remembered`.

use serde::{Deserialize, Serialize};

use crate::ledger::model::command::Key;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EngagementId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::storage::extensible::grown;

/// The fingerprint of what had several revisions: a publish of any of them is a duplicate.
pub(crate) const REVISED: u64 = 0;

/// What is remembered of a settled delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Settled {
    pub id: EngagementId,
    pub window: WindowId,
    /// With [`Scope::Device`] the device of the key, else the one whose ack settled it.
    pub device: Option<DeviceId>,
    pub sequence: u64,
    pub fingerprint: u64,
    pub times: Times,
    pub scope: Scope,
    /// Invariant: settled.
    pub state: State,
    pub reason: Option<Reason>,
    pub step: u8,
    pub steps: u8,
    /// It was a campaign's.
    #[serde(default)]
    pub is_of_campaign: bool,
    /// Which one, and when it asked. None: it was settled by the rules of an earlier version.
    #[serde(default)]
    pub turn: Option<Turn>,
}
grown!(Settled, released: 11, first: &'de str, as_released: |record| !record.is_of_campaign, until 12: |record| record.turn.is_none());

/// What a campaign asked a person once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Turn {
    /// The number of the campaign.
    pub campaign: u64,
    /// How often it had asked everybody again when this was settled.
    pub round: u32,
    /// The person was offered it.
    pub was_offered: bool,
    /// The person was shown it.
    pub was_seen: bool,
    /// It ended because the campaign did.
    pub is_cut_off: bool,
}

/// When a settled delivery counts for what.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Times {
    pub settled_at: LedgerTime,
    /// When its window closes, or closed.
    pub closes_at: LedgerTime,
    /// It may count in the window after its own: it lived in the session window, and a person saw it or it ended before that window did.
    pub may_be_carried: bool,
}

impl Times {
    pub fn is_in_open_window(&self, at: LedgerTime) -> bool {
        at < self.closes_at
    }

    /// Whether it counts as delivered in the window after its own.
    fn is_carried(&self, at: LedgerTime, carry: Millis) -> bool {
        !self.is_in_open_window(at)
            && self.may_be_carried
            && at.plus(Millis(u64::from(mutant!(CarryEndsEarly)))) < self.settled_at.plus(carry)
    }

    /// Whether its engagement must not be delivered again now.
    pub fn is_blocking(&self, at: LedgerTime, carry: Millis) -> bool {
        self.is_in_open_window(at) || self.is_carried(at, carry)
    }

    /// Whether nothing of its id is published to this person again.
    pub fn is_forever(&self) -> bool {
        self.closes_at == LedgerTime(u64::MAX)
    }

    /// When it may be forgotten: late acks are answered until then.
    pub fn forget_at(&self, carry: Millis) -> LedgerTime {
        self.closes_at.max(self.settled_at.plus(carry))
    }
}

impl Settled {
    /// Whether this device means this delivery when it names the key.
    pub fn is_key(&self, key: &Key, device: &DeviceId) -> bool {
        let is_device = self.scope == Scope::User || self.device.as_ref() == Some(device);
        self.window == key.window && self.id == key.id && is_device
    }

    /// Whether the ack or dismiss of this device settled it.
    pub fn is_settled_by(&self, device: &DeviceId) -> bool {
        matches!(self.state, State::Completed | State::Dismissed) && self.device.as_ref() == Some(device)
    }
}
