//! The events in the outcome feed. [`super::log`] stores them.

use serde::{Deserialize, Serialize};

use crate::ledger::model::{DeviceId, EngagementId, LedgerTime, Payload, UserId, VariantId, WindowId, impl_extensible};

/// One event in the outcome feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Outcome {
    pub at: LedgerTime,
    pub what: OutcomeKind,
    pub user: UserId,
    /// The device involved, if any.
    pub device: Option<DeviceId>,
    pub id: EngagementId,
    /// `None` for a notice, or for a reset that found no open delivery.
    pub window: Option<WindowId>,
    pub step: u32,
    pub reason: Option<Reason>,
    /// The user's answers so far, if the delivery advanced or settled.
    #[serde(default)]
    pub data: Option<Payload>,
    /// Whether the user has been erased. If so, `user` is a placeholder.
    #[serde(default)]
    pub is_anonymous: bool,
    /// The user's variant, if the campaign has variants.
    #[serde(default)]
    pub variant: Option<VariantId>,
    /// The revision that `data` answers. 0 without data, and before rule version 9.
    #[serde(default)]
    pub revision: u64,
}
impl_extensible!(
    Outcome,
    released: 8,
    first: u64,
    as_released: |outcome| outcome.data.is_none() && !outcome.is_anonymous && outcome.at.0 > 0 && outcome.variant.is_none()
        && outcome.revision == 0,
    until 10: |outcome| outcome.variant.is_none() && outcome.revision == 0,
    until 11: |outcome| outcome.revision == 0
);

/// The type of an outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutcomeKind {
    Published,
    Offered,
    Shown,
    Step,
    Completed,
    Dismissed,
    Expired,
    Withdrawn,
    Dropped,
    NoticeSent,
    NoticeSeen,
    /// The delivery was not shown within its `unseen_after` time.
    Unseen,
    /// An answer was stored after its delivery had settled (G12).
    Late,
}

impl OutcomeKind {
    /// All kinds, in discriminant order.
    pub const ALL: [OutcomeKind; 13] = [
        OutcomeKind::Published,
        OutcomeKind::Offered,
        OutcomeKind::Shown,
        OutcomeKind::Step,
        OutcomeKind::Completed,
        OutcomeKind::Dismissed,
        OutcomeKind::Expired,
        OutcomeKind::Withdrawn,
        OutcomeKind::Dropped,
        OutcomeKind::NoticeSent,
        OutcomeKind::NoticeSeen,
        OutcomeKind::Unseen,
        OutcomeKind::Late,
    ];
    /// The number of kinds in rule version 1.
    pub(crate) const RELEASED_COUNT: usize = 11;

    /// Returns the name used in the API.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            OutcomeKind::Published => "published",
            OutcomeKind::Offered => "offered",
            OutcomeKind::Shown => "shown",
            OutcomeKind::Step => "step",
            OutcomeKind::Completed => "completed",
            OutcomeKind::Dismissed => "dismissed",
            OutcomeKind::Expired => "expired",
            OutcomeKind::Withdrawn => "withdrawn",
            OutcomeKind::Dropped => "dropped",
            OutcomeKind::NoticeSent => "notice_sent",
            OutcomeKind::NoticeSeen => "notice_seen",
            OutcomeKind::Unseen => "unseen",
            OutcomeKind::Late => "late",
        }
    }
}

/// Why a delivery settled without the user completing or dismissing it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    WindowClosed,
    Ttl,
    MaxOffers,
    BufferFull,
    Publisher,
    UserForgotten,
    Reset,
    /// Its campaign has ended.
    CampaignEnded,
    /// Its group held it back until it expired.
    Spacing,
    /// A merge kept the other ID's copy.
    Merged,
    /// Its response was deleted, on request or for retention.
    ResponseDeleted,
}

impl Reason {
    /// All reasons, in discriminant order.
    pub const ALL: [Reason; 11] = [
        Reason::WindowClosed,
        Reason::Ttl,
        Reason::MaxOffers,
        Reason::BufferFull,
        Reason::Publisher,
        Reason::UserForgotten,
        Reason::Reset,
        Reason::CampaignEnded,
        Reason::Spacing,
        Reason::Merged,
        Reason::ResponseDeleted,
    ];
}

/// The outcome of a fire-and-forget notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeOutcome {
    Sent,
    Seen,
}

/// Some of the outcomes after a cursor have been dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CursorExpired {
    /// The oldest valid cursor.
    pub oldest: u64,
}
