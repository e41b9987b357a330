//! The record of a settled delivery, which blocks redelivery and confirms late acks. Records are stored in
//! `settled_records`.

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::{DeviceId, EngagementId, Key, LedgerTime, Millis, Scope, State, Version, WindowId, impl_extensible};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::Context;
use crate::ledger::user::answers::SettledData;

/// The fingerprint of a record that a publish's `expires_at` has extended. Any publish counts as a duplicate, and a
/// merge must not shorten that.
pub(crate) const PROLONGED: u64 = u64::MAX;
/// Like [`PROLONGED`], after a withdrawal before the publish. Whatever its state, the record also ends the copy of a
/// merged ID.
pub(crate) const WITHDRAWN_EARLY: u64 = u64::MAX - 1;
/// The fingerprint of an engagement that had revisions. A publish of any revision counts as a duplicate.
pub(crate) const REVISED: u64 = 0;
/// From rule version 13, a direct publish replaces [`REVISED`] with this upper half and the lower half of its own
/// fingerprint. That is enough to tell a retry of the last revision from a revision that came too late.
const REVISED_TAG: u64 = 0x5245_5649 << 32;
const LOWER_HALF: u64 = 0xffff_ffff;

/// Returns the fingerprint to record for a direct publish that had revisions.
pub(crate) fn tag_as_revised(fingerprint: u64) -> u64 {
    REVISED_TAG | (fingerprint & LOWER_HALF)
}

/// Returns whether a record's fingerprint is that of an engagement that had revisions.
pub(crate) fn is_revised(fingerprint: u64, version: Version) -> bool {
    matches!(fingerprint, REVISED | PROLONGED | WITHDRAWN_EARLY)
        || version.records_revised_content() && fingerprint == tag_as_revised(fingerprint)
}

/// The record of a settled delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Settled {
    pub id: EngagementId,
    pub window: WindowId,
    /// With [`Scope::Device`], the device in the key. Otherwise the device whose ack settled the delivery.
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
    #[serde(default)]
    pub is_of_campaign: bool,
    /// `None` for a direct publish, or if the delivery settled before rule version 5.
    #[serde(default)]
    pub campaign_delivery: Option<CampaignDelivery>,
    /// `None` for a test, a completion without data, or if the delivery settled before rule version 8. From rule
    /// version 14, also for a direct publish that was never offered.
    #[serde(default)]
    pub data: Option<SettledData>,
    /// The campaign's variant. Invariant: `None` for a direct publish.
    #[serde(default)]
    pub arm: Option<Arm>,
}
impl_extensible!(
    Settled,
    released: 11,
    first: &'de str,
    as_released: |record| !record.is_of_campaign && record.data.is_none() && record.arm.is_none(),
    until 12: |record| record.campaign_delivery.is_none() && record.data.is_none() && record.arm.is_none(),
    until 13: |record| record.data.is_none() && record.arm.is_none()
);

/// Whether a record can still keep its campaign from the user. The stored format encodes this in `reason` and `state`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    Current,
    /// A request or a merge has replaced the record. It still confirms acks.
    Superseded,
    /// The delivery was withdrawn so that it can start again.
    Reset,
}

/// The details of one settled delivery of a campaign to one user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignDelivery {
    pub campaign_number: u64,
    /// The campaign's round when the delivery settled.
    pub round: u32,
    pub was_offered: bool,
    pub was_seen: bool,
    /// Whether the delivery expired because the campaign ended, expired in a campaign with a trigger, or was withdrawn
    /// provisionally. If it was not seen, the user can receive the campaign again.
    pub is_cut_off: bool,
}

/// The times that determine how long a record blocks redelivery and is retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Times {
    pub settled_at: LedgerTime,
    /// When its window closes, or closed.
    pub closes_at: LedgerTime,
    /// Whether the record may also block the next window. This requires that the delivery used the session window and
    /// was seen. Under rule version 1, ending before the window closed is also enough.
    pub may_be_carried: bool,
}

impl Times {
    pub(crate) fn is_in_open_window(&self, at: LedgerTime) -> bool {
        at < self.closes_at
    }

    /// Returns whether the window has closed but the carry still applies.
    fn is_carried(&self, at: LedgerTime, carry: Millis) -> bool {
        !self.is_in_open_window(at)
            && self.may_be_carried
            && at.plus(Millis(u64::from(mutant!(CarryEndsEarly)))) < self.settled_at.plus(carry)
    }

    /// Returns whether the record blocks redelivery at `at`.
    pub(crate) fn is_blocking(&self, at: LedgerTime, carry: Millis) -> bool {
        self.is_in_open_window(at) || self.is_carried(at, carry)
    }

    /// Returns whether the record blocks redelivery permanently.
    pub fn is_forever(&self) -> bool {
        self.closes_at == LedgerTime(u64::MAX)
    }

    /// Returns when the record may be removed. Late acks are confirmed until then.
    pub(crate) fn forget_at(&self, carry: Millis) -> LedgerTime {
        self.closes_at.max(self.settled_at.plus(carry))
    }
}

impl Settled {
    pub(crate) fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window }
    }

    /// Returns whether both are records of the same delivery.
    pub(crate) fn has_key_of(&self, other: &Settled) -> bool {
        self.window == other.window && self.id == other.id && (self.scope == Scope::User || self.device == other.device)
    }

    /// Returns whether `key`, sent by `device`, refers to this delivery.
    pub(crate) fn is_key(&self, key: &Key, device: &DeviceId) -> bool {
        let is_device = self.scope == Scope::User || self.device.as_ref() == Some(device);
        self.window == key.window && self.id == key.id && is_device
    }

    /// Returns whether the delivery ended with the content of this fingerprint, or `None` if that was not recorded.
    pub(crate) fn has_content(&self, fingerprint: u64) -> Option<bool> {
        let is_recorded = !matches!(self.fingerprint, REVISED | PROLONGED | WITHDRAWN_EARLY);
        is_recorded.then(|| self.fingerprint == fingerprint || self.fingerprint == tag_as_revised(fingerprint))
    }

    pub(crate) fn is_prolonged(&self) -> bool {
        matches!(self.fingerprint, PROLONGED | WITHDRAWN_EARLY)
    }

    /// Returns whether the publisher has also withdrawn later publishes of this ID, whatever their scope.
    pub(crate) fn is_early_withdrawal(&self) -> bool {
        self.fingerprint == WITHDRAWN_EARLY
    }

    pub(crate) fn standing(&self) -> Standing {
        match (self.reason, self.state) {
            (Some(Reason::Reset), State::Withdrawn) => Standing::Reset,
            (Some(Reason::Reset), _) => Standing::Superseded,
            _ => Standing::Current,
        }
    }

    pub fn is_superseded(&self) -> bool {
        self.standing() == Standing::Superseded
    }

    /// Returns whether an imported completion or a removal from a list withdrew the delivery.
    pub(crate) fn is_withdrawn_provisionally(&self) -> bool {
        self.state == State::Withdrawn && self.campaign_delivery.is_some_and(|past| past.is_cut_off)
    }

    /// Returns a copy that is no longer [`Standing::Current`].
    pub(crate) fn voided(&self) -> Settled {
        Settled { reason: Some(Reason::Reset), ..self.clone() }
    }

    /// Returns whether this device's ack or dismiss settled the delivery.
    pub(crate) fn is_settled_by(&self, device: &DeviceId) -> bool {
        self.state.is_done() && self.device.as_ref() == Some(device)
    }
}

/// Returns whether a record ends the other ID's copy: the user completed or dismissed it, or it was withdrawn.
pub(crate) fn ends_other_copy(record: &Settled) -> bool {
    let is_withdrawn = record.state == State::Withdrawn
        && matches!(record.reason, Some(Reason::Publisher | Reason::ResponseDeleted))
        && !record.is_withdrawn_provisionally();
    record.state.is_done() || (is_withdrawn || record.is_early_withdrawal()) && !mutant!(MergeBringsBack)
}

pub(crate) fn is_blocking(context: &Context<'_>, record: &Settled) -> bool {
    record.times.is_blocking(context.at, context.settings.window_carry) && context.campaigns.is_blocked_by(&record.id, record)
}
