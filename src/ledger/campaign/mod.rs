//! What a campaign is: one engagement for many people, who they are, and when. All shards have the same of it but the totals; how a shard goes by it stands in `campaigns`.

pub mod registry;
pub(super) mod deliveries;
pub mod tags;
pub mod totals;

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use self::registry::Moment;
use self::tags::Tags;
use super::model::engagement::{Engagement, Payload};
use super::model::ids::EngagementId;
use super::model::time::LedgerTime;
use super::model::version::Version;

/// What a publisher wants of a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignSpec {
    /// What each of its people is delivered. Its id is the campaign's.
    pub engagement: Engagement,
    pub audience: Audience,
    /// Nobody is offered it before.
    pub starts_at: Option<LedgerTime>,
    /// Nobody new is offered it from then on.
    pub ends_at: Option<LedgerTime>,
    /// Nobody new is offered it once one of these was reached.
    pub stop_after: Vec<(Reached, u64)>,
    /// Those who have settled it are asked again.
    pub again: bool,
}

impl CampaignSpec {
    /// Whether it says the same as another; the payloads by their meaning.
    fn is_like(&self, other: &CampaignSpec) -> bool {
        let same = |wanted: &CampaignSpec| {
            let CampaignSpec { audience, starts_at, ends_at, stop_after, again, .. } = wanted.clone();
            (audience, starts_at, ends_at, stop_after, again)
        };
        self.engagement.fingerprint == other.engagement.fingerprint && same(self) == same(other)
    }
}

/// Whom a campaign is for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Audience {
    /// Whoever is connected, or connects.
    Everyone,
    /// Those who are named one by one.
    Listed,
    /// Of those who connect, who has one of these values for each of these keys.
    Tags(BTreeMap<String, BTreeSet<String>>),
}

impl Audience {
    /// Whether a person who is not named is meant.
    pub(super) fn has(&self, tags: Option<&Tags>) -> bool {
        match self {
            Audience::Everyone => true,
            Audience::Listed => false,
            Audience::Tags(wanted) => {
                wanted.iter().all(|(key, values)| tags.is_some_and(|tags| tags.values(key).any(|value| values.contains(value))))
            }
        }
    }
}

/// A count of people that can end a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reached {
    Offered,
    Shown,
    Completed,
    Dismissed,
}

impl Reached {
    /// All of them, with the words of the contract.
    pub const ALL: [(&'static str, Reached); 4] =
        [("offered", Reached::Offered), ("shown", Reached::Shown), ("completed", Reached::Completed), ("dismissed", Reached::Dismissed)];
}

/// A campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Campaign {
    pub wanted: CampaignSpec,
    /// No other campaign of the cluster ever had it.
    pub number: u64,
    /// Counts all that was changed of it: the highest is in force.
    pub edition: u64,
    /// Counts what publishers changed of it, from 1.
    pub revision: u64,
    /// The revision that its engagement is of.
    pub content_revision: u64,
    /// How often those who had settled it were asked again.
    pub round: u32,
    pub is_paused: bool,
    pub ended: Option<CampaignEnd>,
    pub created_at: LedgerTime,
}

/// How a campaign ended before its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignEnd {
    /// A publisher took it back, at this time.
    TakenBack(LedgerTime),
    /// It has reached as many as it was to reach. Who has it may finish.
    Reached(LedgerTime),
}

/// How a campaign is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CampaignState {
    Scheduled,
    Running,
    Paused,
    Ended,
}

impl Campaign {
    /// The publisher's name for it.
    #[must_use]
    pub fn id(&self) -> &EngagementId {
        &self.wanted.engagement.id
    }

    /// Whether it was taken back: a campaign that gets its id is another one.
    #[must_use]
    pub fn is_taken_back(&self) -> bool {
        matches!(self.ended, Some(CampaignEnd::TakenBack(_)))
    }

    fn has_reached_enough(&self) -> bool {
        matches!(self.ended, Some(CampaignEnd::Reached(_)))
    }

    /// How it is at this time.
    #[must_use]
    pub fn state(&self, at: LedgerTime) -> CampaignState {
        if self.ended.is_some() || self.wanted.ends_at.is_some_and(|ends_at| ends_at <= at) {
            CampaignState::Ended
        } else if self.is_paused {
            CampaignState::Paused
        } else if self.wanted.starts_at.is_some_and(|starts_at| starts_at > at) {
            CampaignState::Scheduled
        } else {
            CampaignState::Running
        }
    }

    /// What its people are delivered.
    pub(super) fn engagement(&self) -> Engagement {
        Engagement { campaign: self.number, revision: self.content_revision, ..self.wanted.engagement.clone() }
    }

    /// The same without the payload, for lists.
    #[must_use]
    pub fn without_payload(&self) -> Campaign {
        let engagement = Engagement { payload: Payload(bytes::Bytes::new()), ..self.wanted.engagement.clone() };
        Campaign { wanted: CampaignSpec { engagement, ..self.wanted.clone() }, ..self.clone() }
    }
}

/// What somebody would have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Put(Box<CampaignSpec>),
    Pause(bool),
    TakeBack,
    /// It has reached what it was to reach, if it is still the one with this number and this revision.
    Reached {
        number: u64,
        revision: u64,
    },
}

/// What became of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignReply {
    /// There was none of its id, or one that was taken back.
    Made(Arc<Campaign>),
    Changed(Arc<Campaign>),
    /// It is like that already.
    Same(Arc<Campaign>),
    /// There is none of that id.
    Unknown,
    /// It has ended.
    Ended,
    /// People have it on their screens, and this can't change there.
    Fixed(Fixed),
    /// There are as many campaigns as may be.
    Full,
    /// A new one would have ended before it begins.
    Late,
}

/// What stays as it was when a campaign began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fixed {
    Steps,
    SettleOn,
    Targets,
}

impl Fixed {
    /// What of an engagement would change though it can't.
    pub(super) fn of(before: &Engagement, after: &Engagement) -> Option<Fixed> {
        if before.steps != after.steps {
            Some(Fixed::Steps)
        } else if before.settle_on != after.settle_on {
            Some(Fixed::SettleOn)
        } else if before.targets != after.targets {
            Some(Fixed::Targets)
        } else {
            None
        }
    }
}

/// Decides on a change of a campaign. `next_number` is for one that is new.
pub(super) fn changed(before: Option<&Arc<Campaign>>, change: Change, (moment, next_number): (Moment, u64)) -> CampaignReply {
    let at = moment.at;
    let live = before.filter(|before| !before.is_taken_back());
    let (before, change) = match (live, change) {
        (Some(before), change) => (before, change),
        (None, Change::Put(wanted)) if wanted.ends_at.is_some_and(|ends_at| ends_at <= at) => return CampaignReply::Late,
        (None, Change::Put(wanted)) => {
            return CampaignReply::Made(Arc::new(Campaign {
                wanted: *wanted,
                number: next_number,
                edition: 1,
                revision: 1,
                content_revision: 1,
                round: 0,
                is_paused: false,
                ended: None,
                created_at: at,
            }));
        }
        (None, Change::TakeBack) => return before.map_or(CampaignReply::Unknown, |gone| CampaignReply::Same(Arc::clone(gone))),
        (None, Change::Pause(_) | Change::Reached { .. }) => {
            return if before.is_some() { CampaignReply::Ended } else { CampaignReply::Unknown };
        }
    };
    let next = Campaign { edition: before.edition + 1, ..before.as_ref().clone() };
    let next = match change {
        Change::Put(wanted) if wanted.is_like(&before.wanted) => return CampaignReply::Same(Arc::clone(before)),
        Change::Put(wanted) => {
            if let Some(fixed) = Fixed::of(&before.wanted.engagement, &wanted.engagement) {
                return CampaignReply::Fixed(fixed);
            }
            let revision = before.revision + 1;
            let has_new_content = wanted.engagement.fingerprint != before.wanted.engagement.fingerprint;
            // Of two texts that mean the same, the first one stays: it is on the screens.
            let engagement = if has_new_content { wanted.engagement.clone() } else { before.wanted.engagement.clone() };
            Campaign {
                revision,
                content_revision: if has_new_content { revision } else { before.content_revision },
                round: before.round + u32::from(wanted.again),
                // Another bound may not be reached yet.
                ended: before.ended.filter(|_| wanted.stop_after == before.wanted.stop_after),
                wanted: CampaignSpec { engagement, ..*wanted },
                ..next
            }
        }
        // Who has it may finish, also where it was paused when it had reached enough.
        Change::Pause(false) if before.is_paused && before.has_reached_enough() && moment.version >= Version::FIFTH => {
            Campaign { is_paused: false, ..next }
        }
        Change::Pause(_) if before.state(at) == CampaignState::Ended => return CampaignReply::Ended,
        Change::Pause(is_paused) if is_paused == before.is_paused => return CampaignReply::Same(Arc::clone(before)),
        Change::Pause(is_paused) => Campaign { is_paused, ..next },
        Change::TakeBack => Campaign { ended: Some(CampaignEnd::TakenBack(at)), ..next },
        Change::Reached { number, revision } => {
            if (number, revision) != (before.number, before.revision) || before.ended.is_some() {
                return CampaignReply::Same(Arc::clone(before));
            }
            Campaign { ended: Some(CampaignEnd::Reached(at)), ..next }
        }
    };
    CampaignReply::Changed(Arc::new(next))
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::CampaignSpec as Wanted;
