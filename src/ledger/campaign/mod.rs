//! Campaigns: one engagement delivered to an audience of many users. `features` applies them to each user.
//!
//! This file defines a [`Campaign`] and the rules for changing it. Every shard has a copy of each campaign in its
//! [`registry`], along with its own [`totals`] and the counters of its [`experiment`]. `collection` tracks which
//! campaigns collect responses, [`revisions`] keeps the history of edits, [`applied`] records which came from files,
//! and [`team`] has the settings for all campaigns.

pub mod registry;
pub(super) mod collection;
mod encoding;
pub mod experiment;
pub(super) mod assignment;
pub mod options;
pub(super) mod checklist;
pub mod revisions;
pub mod applied;
pub mod team;
pub mod totals;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::encoding::EncodedCampaign;
use self::experiment::{Variant, Winner};
use self::options::{CampaignOptions, EncodedSpec};
use self::registry::Moment;
use self::revisions::Edit;
use super::model::effect::PersonalValues;
use super::model::engagement::{BUILT_IN_KINDS, SettleOn};
use super::model::{Engagement, EngagementId, LedgerTime, Payload, VariantId, Version};
use super::personalize;
use super::targeting::condition::Condition;
use super::targeting::device::web_only;
use super::targeting::trigger::Trigger;

/// Maximum number of unlisted placeholders that get their fallback, which limits the work per offer.
const UNLISTED_NAMES_MAX: usize = 16;

/// Campaign settings supplied by the publisher.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "EncodedSpec", into = "EncodedSpec")]
pub struct CampaignSpec {
    /// The engagement to deliver. Its ID is the campaign's ID.
    pub engagement: Engagement,
    pub audience: Audience,
    /// No offers are made before this time.
    pub starts_at: Option<LedgerTime>,
    /// No new users receive the campaign after this time.
    pub ends_at: Option<LedgerTime>,
    /// No new users receive the campaign once any of these counts is reached.
    pub stop_after: Vec<(Reached, u64)>,
    /// Whether this edit delivers the campaign again to users who have settled it.
    pub again: bool,
    pub options: CampaignOptions,
}

impl CampaignSpec {
    /// Returns a campaign that starts immediately, never ends and has no options.
    #[must_use]
    pub fn new(engagement: Engagement, audience: Audience) -> CampaignSpec {
        let options = CampaignOptions::default();
        CampaignSpec { engagement, audience, starts_at: None, ends_at: None, stop_after: Vec::new(), again: false, options }
    }

    /// Returns the spec that launches this draft, or an equal one if it is not a draft.
    pub(crate) fn launched(&self) -> CampaignSpec {
        let options = CampaignOptions { is_draft: false, ..self.options.clone() };
        CampaignSpec { again: self.again && !self.options.is_draft, options, ..self.clone() }
    }

    /// Returns whether two specs show users the same content.
    fn has_same_content(&self, other: &CampaignSpec) -> bool {
        self.engagement.fingerprint == other.engagement.fingerprint
            && self.options.variants == other.options.variants
            && self.options.personalize == other.options.personalize
    }

    /// Returns the variants whose users see another payload than under `before`.
    pub(crate) fn edited_variants(&self, before: &CampaignSpec) -> Vec<&VariantId> {
        let shown = |spec: &CampaignSpec, index: usize| {
            let variant = spec.options.variants.get(index).filter(|variant| !variant.is_control)?;
            serde_json::from_slice::<serde_json::Value>(&variant.payload.as_ref().unwrap_or(&spec.engagement.payload).0).ok()
        };
        let edited = self.options.variants.iter().enumerate().filter(|(index, _)| shown(before, *index) != shown(self, *index));
        edited.map(|(_, variant)| &variant.id).collect()
    }

    /// Returns the names of the placeholders in built-in views that have a fallback, and that `personalize` does not
    /// list. Other text in double braces may be meant literally.
    pub(crate) fn unlisted_names(&self) -> Vec<String> {
        let texts = self.payloads().filter_map(|payload| std::str::from_utf8(&payload.0).ok()).filter(|json| json.contains("{{"));
        let is_built_in = |json: &&str| {
            serde_json::from_str::<serde_json::Value>(json).is_ok_and(|payload| BUILT_IN_KINDS.iter().any(|kind| payload["kind"] == *kind))
        };
        let unlisted = texts.filter(is_built_in).flat_map(|json| personalize::unlisted(json, &self.options.personalize));
        let names: BTreeSet<String> = unlisted.filter(|placeholder| placeholder.has_fallback).map(|placeholder| placeholder.name).collect();
        names.into_iter().take(UNLISTED_NAMES_MAX).collect()
    }

    /// Returns the values that give each placeholder its fallback.
    pub(crate) fn fallback_values(&self) -> PersonalValues {
        let names = self.options.personalize.iter().cloned().chain(self.unlisted_names());
        PersonalValues(names.map(|name| (name, None)).collect())
    }

    /// Returns whether two specs are equivalent apart from `again`, comparing engagements by fingerprint.
    pub(crate) fn has_same_settings(&self, other: &CampaignSpec) -> bool {
        let CampaignSpec { engagement, audience, starts_at, ends_at, stop_after, again: _, options } = self;
        engagement.fingerprint == other.engagement.fingerprint
            && (audience, starts_at, ends_at, stop_after) == (&other.audience, &other.starts_at, &other.ends_at, &other.stop_after)
            && *options == other.options
    }
}

/// The users that a campaign targets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Audience {
    /// Every user who is connected or connects later.
    Everyone,
    /// Users added explicitly to the campaign's list.
    Listed,
    /// Connected users who have one of the given values for every key.
    Tags(BTreeMap<String, BTreeSet<String>>),
    /// Connected users whose token tags and stored attributes match the condition.
    Match(Condition),
}

/// A campaign total that `stop_after` can limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reached {
    Offered,
    Shown,
    Completed,
    Dismissed,
}

impl Reached {
    /// All variants with their API names.
    pub const ALL: [(&'static str, Reached); 4] =
        [("offered", Reached::Offered), ("shown", Reached::Shown), ("completed", Reached::Completed), ("dismissed", Reached::Dismissed)];

    /// Returns whether the total counts users who are done with the campaign.
    pub(crate) fn counts_answers(self) -> bool {
        matches!(self, Reached::Completed | Reached::Dismissed)
    }
}

/// A campaign's settings and lifecycle state, identical on all shards.
///
/// # Counters
///
/// `number` identifies the campaign. The other four counters track changes to it.
///
/// | Field | Starts at | Changes when | Used to |
/// |---|---|---|---|
/// | `number` | The next unused number | Never | Distinguish campaigns that reuse an ID |
/// | `edition` | 1 | Anything changes, including a pause, an end or a deletion | Find the newest copy among the shards |
/// | `revision` | 1 | The publisher edits the spec | Report edits in the API, and ignore a stale [`Change::Reached`] |
/// | `content_revision` | 1 | An edit changes the engagement. It takes the new `revision` | Update open deliveries |
/// | `round` | 0 | An edit sets `again` | Deliver again to users who settled an earlier round |
///
/// A delivery stores `number` in [`Engagement::campaign`] and `content_revision` in [`Engagement::revision`]. The
/// `revision` of an offer or a response is therefore the campaign's `content_revision`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "EncodedCampaign", into = "EncodedCampaign")]
pub struct Campaign {
    /// The publisher's settings.
    pub spec: CampaignSpec,
    /// The internal identity, unique within the cluster and never reused.
    pub number: u64,
    /// The version of the whole campaign. The copy with the highest edition wins.
    pub edition: u64,
    /// The version of the spec.
    pub revision: u64,
    /// The revision at which the engagement last changed.
    pub content_revision: u64,
    /// The number of edits that delivered the campaign again to users who had settled it.
    pub round: u32,
    pub is_paused: bool,
    pub ended: Option<CampaignEnd>,
    pub created_at: LedgerTime,
    pub winner: Option<Winner>,
    /// Whether a `completed` or `dismissed` quota is reached, so that users who have not begun lose their offers.
    pub is_filled: bool,
}

/// Why and when a campaign ended early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignEnd {
    /// The publisher deleted it.
    #[serde(rename = "TakenBack")]
    Deleted(LedgerTime),
    /// It reached a `stop_after` count. Users who were already offered it may finish.
    Reached(LedgerTime),
    /// The publisher ended it. Its open deliveries are withdrawn, and its results are kept.
    Stopped(LedgerTime),
    /// It was archived at `at`. Its results are final, and the ledger frees what it holds for each user.
    Archived { ended_at: LedgerTime, has_reached_quota: bool, at: LedgerTime },
}

/// The lifecycle state of a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CampaignState {
    Scheduled,
    Running,
    Paused,
    Ended,
    Draft,
}

impl Campaign {
    /// The settings that the publisher supplied.
    #[must_use]
    pub fn spec(&self) -> &CampaignSpec {
        &self.spec
    }

    /// Returns the ID chosen by the publisher.
    #[must_use]
    pub fn id(&self) -> &EngagementId {
        &self.spec().engagement.id
    }

    /// Returns whether the campaign was deleted. Reusing its ID then creates a new campaign.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        matches!(self.ended, Some(CampaignEnd::Deleted(_)))
    }

    /// Returns when the campaign was archived, unless it was deleted since.
    #[must_use]
    pub fn archived_at(&self) -> Option<LedgerTime> {
        if let Some(CampaignEnd::Archived { at, .. }) = self.ended { Some(at) } else { None }
    }

    /// Returns whether the ledger keeps each user's part in the campaign, which it does until a deletion or archiving.
    #[must_use]
    pub(crate) fn keeps_user_state(&self) -> bool {
        !matches!(self.ended, Some(CampaignEnd::Deleted(_) | CampaignEnd::Archived { .. }))
    }

    /// Returns when the campaign ended, or `None` if it has not ended by `at`.
    #[must_use]
    pub(crate) fn ended_at(&self, at: LedgerTime) -> Option<LedgerTime> {
        let scheduled = self.spec().ends_at.filter(|ends_at| *ends_at <= at && !self.spec().options.is_draft);
        let early = self.ended.map(|end| match end {
            CampaignEnd::Deleted(at) | CampaignEnd::Reached(at) | CampaignEnd::Stopped(at) => at,
            CampaignEnd::Archived { ended_at, .. } => ended_at,
        });
        scheduled.into_iter().chain(early).min()
    }

    /// Returns whether the campaign was ended, archived or deleted. These withdraw its deliveries and are final.
    #[must_use]
    pub fn is_withdrawn(&self) -> bool {
        matches!(self.ended, Some(CampaignEnd::Deleted(_) | CampaignEnd::Stopped(_) | CampaignEnd::Archived { .. }))
    }

    /// Returns whether the engagement expects input: it waits for the user to finish it, and it is not a tour.
    #[must_use]
    pub(crate) fn asks_for_responses(&self) -> bool {
        self.spec().engagement.settle_on == SettleOn::Completed && !self.is_tour()
    }

    /// Returns the condition on devices. A tour is for the web by default.
    pub(crate) fn show_on(&self) -> Option<Condition> {
        self.spec().engagement.show_on.clone().or_else(|| self.is_tour().then(web_only))
    }

    pub(crate) fn is_tour(&self) -> bool {
        serde_json::from_slice::<serde_json::Value>(&self.spec().engagement.payload.0).is_ok_and(|payload| payload["kind"] == "tour")
    }

    /// Returns whether the campaign or one of its variants is a tour that records its stops.
    pub(crate) fn records_stops(&self) -> bool {
        let mut payloads = self.spec().payloads().filter_map(|payload| serde_json::from_slice::<serde_json::Value>(&payload.0).ok());
        payloads.any(|payload| payload["kind"] == "tour" && payload["record_stops"] == true)
    }

    /// Returns the trigger, if any.
    #[must_use]
    pub fn trigger(&self) -> Option<&Trigger> {
        self.spec().options.trigger.as_ref()
    }

    /// Returns the lowest rule version that can decode the campaign.
    #[must_use]
    pub fn version(&self) -> Version {
        self.spec().version().max(match self.ended {
            _ if self.winner.is_some() => Version::WINNERS,
            _ if self.is_filled => Version::FILLED_QUOTAS,
            None | Some(CampaignEnd::Deleted(_) | CampaignEnd::Reached(_)) => Version::FIRST,
            Some(CampaignEnd::Stopped(_)) => Version::RESPONSE_STORE,
            Some(CampaignEnd::Archived { .. }) => Version::ARCHIVES,
        })
    }

    /// Returns the `content_revision` that an edit to `spec` results in.
    pub(crate) fn content_revision_after(&self, spec: &CampaignSpec) -> u64 {
        if spec.has_same_content(self.spec()) { self.content_revision } else { self.revision + 1 }
    }

    fn has_reached_quota(&self) -> bool {
        matches!(self.ended, Some(CampaignEnd::Reached(_)))
    }

    /// Returns the state at `at`.
    #[must_use]
    pub fn state(&self, at: LedgerTime) -> CampaignState {
        if self.spec().options.is_draft && self.ended.is_none() {
            CampaignState::Draft
        } else if self.ended.is_some() || self.spec().ends_at.is_some_and(|ends_at| ends_at <= at) {
            CampaignState::Ended
        } else if self.is_paused {
            CampaignState::Paused
        } else if self.spec().starts_at.is_some_and(|starts_at| starts_at > at) {
            CampaignState::Scheduled
        } else {
            CampaignState::Running
        }
    }

    /// Returns the engagement to deliver, marked with the campaign's number and content revision.
    pub(super) fn engagement(&self) -> Engagement {
        Engagement { campaign: self.number, revision: self.content_revision, ..self.spec().engagement.clone() }
    }

    /// Returns a copy with an empty payload.
    #[must_use]
    pub(crate) fn without_payload(&self) -> Campaign {
        let engagement = Engagement { payload: Payload(bytes::Bytes::new()), ..self.spec().engagement.clone() };
        Campaign { spec: CampaignSpec { engagement, ..self.spec().clone() }, ..self.clone() }
    }
}

/// A requested change to a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    Put(Box<CampaignSpec>),
    Pause(bool),
    TakeBack,
    /// A `stop_after` count was reached. Ignored unless the campaign still has this number and revision.
    Reached {
        number: u64,
        revision: u64,
    },
    /// Ends the campaign permanently and keeps its results.
    End,
    /// A `Put` that may change [`Fixed`] fields. The caller must have seen that no shard has offered the campaign.
    Replace(Box<CampaignSpec>),
    /// A `Put` or `Replace` with an author and a precondition.
    Edit(Box<Edit>),
    /// Ends the campaign permanently, keeps its results and frees each user's part in it.
    Archive {
        /// If set, the change is ignored unless the campaign still has this number and edition.
        if_unchanged: Option<(u64, u64)>,
    },
    /// Freezes the experiment's results, and gives this variant to every user who has not seen the campaign.
    Winner(VariantId),
    /// A `Reached` for a `completed` or `dismissed` quota. It can follow a `Reached` for another quota.
    Filled {
        number: u64,
        revision: u64,
    },
}

/// The result of a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CampaignReply {
    /// The campaign was created. Its ID was unused or belonged to a withdrawn campaign.
    #[serde(rename = "Made")]
    Created(Arc<Campaign>),
    Changed(Arc<Campaign>),
    /// Nothing changed.
    Same(Arc<Campaign>),
    /// No campaign has this ID.
    Unknown,
    /// The campaign has ended.
    Ended,
    /// The edit changes a field that open deliveries depend on.
    Fixed(Fixed),
    /// The limit on running campaigns was reached.
    Full,
    /// The `ends_at` of a campaign that is being launched has already passed.
    Late,
    /// The limit on stored campaigns was reached, and none of them is deleted.
    TooManyStored,
    /// The limit on the combined size of all campaigns' conditions was reached.
    TooLarge,
    /// The campaign is not in the state that the edit requires.
    PreconditionFailed,
    /// Replay only: the campaign has reached a limit on its layouts, under rule version 8.
    TooManyLayouts,
    /// The campaign cannot be archived or deleted, because the audience of an unfinished campaign names it.
    InUse,
    /// The winner is not a variant with a payload of a launched campaign.
    InvalidWinner,
}

/// A field that cannot change after the campaign's first offer or assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fixed {
    Steps,
    SettleOn,
    Targets,
    /// A launched campaign cannot become a draft again.
    Draft,
    /// The IDs, order, weights and control flags of the variants.
    Variants,
    Goal,
    Winner,
}

impl Fixed {
    /// Returns the first immutable field that differs.
    fn of(before: &CampaignSpec, after: &CampaignSpec) -> Option<Fixed> {
        let becomes_draft = after.options.is_draft && !before.options.is_draft;
        let has_new_arms = before.options.variants.iter().map(Variant::design).ne(after.options.variants.iter().map(Variant::design));
        let has_new_goal = before.options.goal != after.options.goal || before.options.goal_tuning != after.options.goal_tuning;
        let (before, after) = (&before.engagement, &after.engagement);
        if becomes_draft {
            Some(Fixed::Draft)
        } else if before.steps != after.steps {
            Some(Fixed::Steps)
        } else if before.settle_on != after.settle_on {
            Some(Fixed::SettleOn)
        } else if before.targets != after.targets {
            Some(Fixed::Targets)
        } else if has_new_arms {
            Some(Fixed::Variants)
        } else {
            // This comes last, because the caller may replace a goal after the first offer.
            has_new_goal.then_some(Fixed::Goal)
        }
    }
}

/// Decides the result of a change. A new campaign gets `next_number`.
pub(super) fn changed(before: Option<&Arc<Campaign>>, change: Change, moment: Moment, next_number: u64) -> CampaignReply {
    let at = moment.at;
    let live = before.filter(|before| !before.is_deleted());
    let keeps_fixed = !matches!(change, Change::Replace(_));
    let is_late = |spec: &CampaignSpec| !spec.options.is_draft && spec.ends_at.is_some_and(|ends_at| ends_at <= at);
    let (before, change) = match (live, change) {
        (_, Change::Edit(edit)) => return changed(before, edit.to_plain(), moment, next_number),
        (Some(before), change) => (before, change),
        (None, Change::Put(spec) | Change::Replace(spec)) if is_late(&spec) => return CampaignReply::Late,
        (None, Change::Put(spec) | Change::Replace(spec)) => {
            return CampaignReply::Created(Arc::new(Campaign {
                spec: *spec,
                number: next_number,
                edition: 1,
                revision: 1,
                content_revision: 1,
                round: 0,
                is_paused: false,
                ended: None,
                created_at: at,
                winner: None,
                is_filled: false,
            }));
        }
        (None, Change::TakeBack) => return before.map_or(CampaignReply::Unknown, |deleted| CampaignReply::Same(Arc::clone(deleted))),
        (
            None,
            Change::Pause(_) | Change::Reached { .. } | Change::Filled { .. } | Change::End | Change::Archive { .. } | Change::Winner(_),
        ) => {
            return if before.is_some() { CampaignReply::Ended } else { CampaignReply::Unknown };
        }
    };
    let next = Campaign { edition: before.edition + 1, ..before.as_ref().clone() };
    let is_same = |spec: &CampaignSpec| spec.has_same_settings(before.spec()) && spec.again == before.spec().again;
    let omits_again = |spec: &CampaignSpec| spec.has_same_settings(before.spec()) && !spec.again && moment.version.stores_revisions();
    let next = match change {
        Change::Edit(_) => unreachable!("an edit was converted above"),
        Change::Put(spec) | Change::Replace(spec) if is_same(&spec) => return CampaignReply::Same(Arc::clone(before)),
        // The definition stays the same, but the next `again` is no longer a retry of the last one.
        Change::Put(spec) | Change::Replace(spec) if omits_again(&spec) => {
            Campaign { spec: CampaignSpec { again: false, ..before.spec().clone() }, ..next }
        }
        Change::Put(_) | Change::Replace(_) if before.is_withdrawn() => return CampaignReply::Ended,
        Change::Put(spec) | Change::Replace(spec) if before.spec().options.is_draft && is_late(&spec) => return CampaignReply::Late,
        Change::Put(spec) | Change::Replace(spec) => {
            if let Some(fixed) = Fixed::of(before.spec(), &spec).filter(|_| keeps_fixed || before.winner.is_some()) {
                return CampaignReply::Fixed(fixed);
            }
            let revision = before.revision + 1;
            // Keep the existing text of an equivalent payload, because devices already show it.
            let content = if spec.has_same_content(before.spec()) { before.spec() } else { &*spec };
            let engagement = content.engagement.clone();
            let options = CampaignOptions { variants: content.options.variants.clone(), ..spec.options.clone() };
            Campaign {
                revision,
                content_revision: before.content_revision_after(&spec),
                round: before.round + u32::from(spec.again && !(before.spec().options.is_draft && moment.version.draft_keeps_round())),
                // A changed `stop_after` may not have been reached yet, so the campaign reopens.
                ended: before.ended.filter(|_| spec.stop_after == before.spec().stop_after),
                is_filled: before.is_filled && spec.stop_after == before.spec().stop_after,
                spec: CampaignSpec { engagement, options, ..*spec },
                ..next
            }
        }
        // Allow resuming a campaign that reached its count while paused, so that open deliveries can finish.
        Change::Pause(false) if before.is_paused && before.has_reached_quota() => Campaign { is_paused: false, ..next },
        Change::Pause(_) if before.state(at) == CampaignState::Ended => return CampaignReply::Ended,
        Change::Pause(is_paused) if is_paused == before.is_paused => return CampaignReply::Same(Arc::clone(before)),
        Change::Pause(is_paused) => Campaign { is_paused, ..next },
        Change::End if before.is_withdrawn() => return CampaignReply::Same(Arc::clone(before)),
        Change::End => Campaign { ended: Some(CampaignEnd::Stopped(at)), ..next },
        Change::Archive { if_unchanged } => {
            if before.archived_at().is_some() || if_unchanged.is_some_and(|seen| seen != (before.number, before.edition)) {
                return CampaignReply::Same(Arc::clone(before));
            }
            let ended_at = before.ended_at(at).unwrap_or(at);
            Campaign { ended: Some(CampaignEnd::Archived { ended_at, has_reached_quota: before.has_reached_quota(), at }), ..next }
        }
        Change::Winner(variant) => match &before.winner {
            Some(winner) if winner.variant == variant => return CampaignReply::Same(Arc::clone(before)),
            Some(_) => return CampaignReply::Fixed(Fixed::Winner),
            None if before.is_withdrawn() => return CampaignReply::Ended,
            None if before.spec().options.is_draft || before.deliverable_arm(&variant).is_none() => return CampaignReply::InvalidWinner,
            None => Campaign { winner: Some(Winner { variant, at }), ..next },
        },
        Change::TakeBack => Campaign { ended: Some(CampaignEnd::Deleted(at)), ..next },
        Change::Filled { number, revision } => {
            if (number, revision) != (before.number, before.revision) || before.is_filled || before.is_withdrawn() {
                return CampaignReply::Same(Arc::clone(before));
            }
            Campaign { ended: before.ended.or(Some(CampaignEnd::Reached(at))), is_filled: true, ..next }
        }
        Change::Reached { number, revision } => {
            if (number, revision) != (before.number, before.revision) || before.ended.is_some() {
                return CampaignReply::Same(Arc::clone(before));
            }
            Campaign { ended: Some(CampaignEnd::Reached(at)), ..next }
        }
    };
    CampaignReply::Changed(Arc::new(next))
}
