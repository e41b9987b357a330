//! What became of deliveries, in the words of the contract. How it is kept stands in `outcome_log`.

use serde::{Deserialize, Serialize};

use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{DeviceId, EngagementId, UserId, WindowId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::storage::extensible::grown;

/// One line of the outcome feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Outcome {
    pub at: LedgerTime,
    pub what: OutcomeKind,
    pub user: UserId,
    /// The device that it happened on, where there is one.
    pub device: Option<DeviceId>,
    pub id: EngagementId,
    /// None for a notice.
    pub window: Option<WindowId>,
    pub step: u32,
    pub reason: Option<Reason>,
    /// What the person answered so far, where the delivery went on or ended.
    #[serde(default)]
    pub data: Option<Payload>,
    /// The user was forgotten since, and `user` is nobody's.
    #[serde(default)]
    pub is_anonymous: bool,
}
grown!(Outcome, released: 8, first: u64, as_released: |outcome| outcome.data.is_none() && !outcome.is_anonymous && outcome.at.0 > 0);

/// What happened.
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
    /// Nobody was shown it in the time in which somebody should have been.
    Unseen,
}

impl OutcomeKind {
    /// All of them, in the order of their numbers.
    pub const ALL: [OutcomeKind; 12] = [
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
    ];
    /// So many of them the released version knows.
    pub(crate) const RELEASED_COUNT: usize = 11;

    /// The word of the contract.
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
        }
    }
}

/// Why a delivery ended without the person's doing.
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
    /// Another of its group had been shown too short a time before.
    Spacing,
    /// Two ids became one person, and the other id's copy stayed.
    Merged,
}

impl Reason {
    /// All of them, in the order of their numbers.
    pub const ALL: [Reason; 10] = [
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
    ];
}

/// What can become of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeOutcome {
    Sent,
    Seen,
}

/// The outcomes after a cursor are no longer all kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CursorExpired {
    /// The oldest cursor that can be read after.
    pub oldest: u64,
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::OutcomeKind as What;
