//! Messages for connections. Every replica computes the effects, but only the owner executes them, in order.

use serde::{Deserialize, Serialize};

use super::engagement::{Payload, Scope, SettleOn};
use super::extensible::impl_extensible;
use super::ids::{ConnectionId, EngagementId, UserId, VariantId, WindowId};
use super::time::{LedgerTime, Millis};
use super::window::Window;
use crate::ledger::targeting::attributes::Value;

/// An action for one connection of one user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Effect {
    pub user: UserId,
    pub connection: ConnectionId,
    pub action: Action,
}

/// A message to a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Offers a delivery. The device becomes its holder.
    Offer(Box<Offer>),
    /// Another device advanced a delivery that this device shows.
    Progress { id: EngagementId, window: WindowId, step: u32, data: Option<Payload> },
    /// Removes a delivery from the screen.
    Withdraw { id: EngagementId, window: WindowId, reason: WithdrawReason, at: LedgerTime },
    /// A new session window is open.
    Window(Window),
    /// Everything that was waiting at the time of the hello has been offered.
    CaughtUp,
    /// Closes the connection.
    Close(CloseReason),
    /// Replaces the payload of a delivery that the device shows.
    Update { id: EngagementId, window: WindowId, payload: Payload, revision: u64 },
    /// The device's request to defer or resume a delivery has taken effect.
    Grant { id: EngagementId, window: WindowId, request: u32 },
    /// An `Update` of a personalised campaign.
    PersonalUpdate { id: EngagementId, window: WindowId, payload: Payload, revision: u64, values: Box<PersonalValues> },
    /// Belongs to the `Offer` just before it, which the edge sends with these fields. Omitted if it has its default.
    OfferTiming(OfferTiming),
    /// Asks the device to report its next use.
    ReportUse,
}

/// How soon a screen must show an offer, and how long it may keep it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferTiming {
    /// Whether the view goes ahead of all that are not urgent.
    pub is_urgent: bool,
    /// The time from the offer until the `ttl` ends.
    pub ttl_left: Option<Millis>,
    /// Whether no edit can postpone the offer's expiry. Set only for a client that reports use.
    pub has_fixed_lifetime: bool,
}

/// Each name in a campaign's `personalize`, with the user's value. `Debug` prints only the count.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonalValues(pub Vec<(String, Option<Value>)>);

impl std::fmt::Debug for PersonalValues {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "<{} values>", self.0.len())
    }
}

/// An offer of a delivery to one device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Offer {
    pub id: EngagementId,
    pub window: WindowId,
    pub scope: Scope,
    /// The number of offers of this key, including this one.
    pub offer: u32,
    /// The step to show next, starting at 1.
    pub step: u32,
    pub steps: u8,
    pub settle_on: SettleOn,
    /// The most recently confirmed data.
    pub data: Option<Payload>,
    pub payload: Payload,
    pub priority: i8,
    pub expires_in: Millis,
    pub at: LedgerTime,
    /// The payload's revision, or 0 if it has none.
    #[serde(default)]
    pub revision: u64,
    /// `None` if the device must not defer the delivery, because the rule version or a node does not support it.
    #[serde(default)]
    pub resume: Option<Resume>,
    /// The user's variant, if the campaign has variants.
    #[serde(default)]
    pub variant: Option<VariantId>,
    /// Set if the payload is a template, into which these values must be substituted.
    #[serde(default)]
    pub values: Option<PersonalValues>,
    /// The time until a banner, toast or modal must leave the screen, even if it has settled.
    #[serde(default)]
    pub ends_in: Option<Millis>,
    #[serde(default)]
    pub is_test: bool,
    /// Whether the user asked for it, so that the device must not wait for a page.
    #[serde(default)]
    pub is_requested: bool,
    /// Whether the offer counts towards the global cap until the device shows or defers it.
    #[serde(default)]
    pub is_capped: bool,
    /// Set for a campaign that visitors get.
    #[serde(default)]
    pub round: Option<Round>,
    /// Whether the view depends on the device's tags. Once it has settled, only the device can remove it when they change.
    #[serde(default)]
    pub follows_tags: bool,
}
impl_extensible!(
    Offer,
    released: 12,
    first: &'de str,
    as_released: |offer| offer.revision == 0 && offer.resume.is_none() && offer.fits_14_fields(),
    until 13: |offer| offer.resume.is_none() && offer.fits_14_fields(),
    until 14: Offer::fits_14_fields,
    until 16: Offer::fits_16_fields,
    until 19: Offer::fits_19_fields,
    until 21: |offer| !offer.follows_tags
);

impl Offer {
    fn fits_14_fields(&self) -> bool {
        self.variant.is_none() && self.values.is_none() && self.fits_16_fields()
    }

    fn fits_16_fields(&self) -> bool {
        self.ends_in.is_none() && !self.is_test && !self.is_requested && self.fits_19_fields()
    }

    /// Returns whether rule version 9 can decode the offer.
    pub(crate) fn fits_19_fields(&self) -> bool {
        !self.is_capped && self.round.is_none() && !self.follows_tags
    }
}

/// A campaign's current round. A merge ends a visitor, so the browser itself must remember what was settled in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    pub campaign_number: u64,
    pub number: u32,
    /// How long after settling the campaign a user gets it again, if at all.
    pub repeats_after: Option<Millis>,
}

/// When a device may show a delivery that it has deferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resume {
    /// At any time, because the delivery has no group and no cap applies.
    Immediately,
    /// After an [`Action::Grant`].
    AfterGrant,
}

/// Why a device must remove a delivery from its screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WithdrawReason {
    /// The delivery was snoozed or may move to another device.
    Moved,
    /// It was settled on another device.
    DoneElsewhere,
    /// The publisher withdrew it.
    Withdrawn,
    /// It expired or was dropped.
    Expired,
    /// Like `Moved`, but a user who has begun to answer may finish.
    QuotaFilled,
}

/// Why the ledger closes a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CloseReason {
    /// A newer connection of the same device replaced it.
    Replaced,
    /// The user was erased.
    Forgotten,
    /// The user signed out after the connection's token was issued.
    SignedOut,
    /// The user was merged into another ID.
    Merged,
}
