//! The campaign settings since rule version 7, and an encoding of [`CampaignSpec`] that older versions can read
//! while none of them is used.

use serde::{Deserialize, Serialize};

use super::experiment::{Goal, Variant};
use super::{Audience, CampaignSpec, Reached};
use crate::ledger::model::{Engagement, LedgerTime, Payload, Version, impl_extensible};
use crate::ledger::targeting::condition::Condition;
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::ledger::targeting::trigger::Trigger;

/// A rollout to all users, in hundredths of a percent.
pub(crate) const ROLLOUT_ALL: u16 = 10_000;

/// What a request does after the user has completed the campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnRequest {
    /// It reports the completion.
    Once,
    /// It begins a new delivery.
    Repeat,
}

/// Optional campaign settings. CONTRIBUTING.md lists the steps for adding one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct CampaignOptions {
    /// A display name.
    pub name: Option<String>,
    /// A draft is offered to no one.
    pub is_draft: bool,
    /// The share of users who can receive the campaign, out of [`ROLLOUT_ALL`].
    pub rollout: Option<u16>,
    pub trigger: Option<Trigger>,
    /// The stored attributes that are copied into each response.
    pub record: Vec<String>,
    #[serde(default)]
    pub variants: Vec<Variant>,
    #[serde(default)]
    pub goal: Option<Goal>,
    /// The questions whose answers follow-ups can test.
    #[serde(default)]
    pub remember: Vec<String>,
    /// The attributes that the payload's placeholders may name.
    #[serde(default)]
    pub personalize: Vec<String>,
    /// Whether the campaign neither waits for the global cap nor counts towards it.
    #[serde(default)]
    pub ignores_cap: bool,
    /// Set if users can open the campaign themselves.
    #[serde(default)]
    pub on_request: Option<OnRequest>,
    /// Whether only a request or a link opens the campaign.
    #[serde(default)]
    pub is_manual: bool,
    /// Whether visitors get the campaign too.
    #[serde(default)]
    pub is_for_visitors: bool,
    /// The goal's `tuning`, unless it has the default.
    #[serde(default)]
    pub goal_tuning: Option<u32>,
}
impl_extensible!(
    CampaignOptions, released: 0, first: u64, as_released: |_| false,
    until 5: |options| options.version() <= Version::TARGETING,
    until 9: |options| options.version() <= Version::EXPERIMENTS,
    until 13: |options| options.version() < Version::GOAL_TUNING
);

impl CampaignOptions {
    /// Returns whether `personalize` names a property of the triggering event.
    pub(crate) fn shows_event_properties(&self) -> bool {
        self.personalize.iter().any(|name| name.starts_with(EVENT_PREFIX))
    }

    /// Returns the lowest rule version that has every field in use. It also decides how many fields are stored.
    fn version(&self) -> Version {
        let CampaignOptions {
            name,
            is_draft,
            rollout,
            trigger,
            record,
            variants,
            goal,
            remember,
            personalize,
            ignores_cap,
            on_request,
            is_manual,
            is_for_visitors,
            goal_tuning,
        } = self;
        if trigger.as_ref().is_some_and(|trigger| trigger.waits_for_visit) {
            Version::WAITING_TRIGGERS
        } else if goal_tuning.is_some() {
            Version::GOAL_TUNING
        } else if on_request.is_some() || *is_manual || *is_for_visitors {
            Version::REQUESTS
        } else if *ignores_cap {
            Version::CAP
        } else if !variants.is_empty() || goal.is_some() || !remember.is_empty() || !personalize.is_empty() {
            Version::EXPERIMENTS
        } else if name.is_some() || *is_draft || rollout.is_some() || trigger.is_some() || !record.is_empty() {
            Version::TARGETING
        } else {
            Version::SIXTH
        }
    }
}

impl CampaignSpec {
    /// Returns the lowest rule version that can decode the spec.
    #[must_use]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn version(&self) -> Version {
        let audience = match self.audience {
            Audience::Everyone | Audience::Listed | Audience::Tags(_) => Version::SIXTH,
            Audience::Match(_) => Version::TARGETING,
        };
        let version = self.engagement.version().max(self.options.version()).max(audience);
        self.conditions().map(Condition::version).fold(version, Version::max)
    }

    fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let audience = match &self.audience {
            Audience::Everyone | Audience::Listed | Audience::Tags(_) => None,
            Audience::Match(condition) => Some(condition),
        };
        let trigger = self.options.trigger.iter().flat_map(|trigger| &trigger.condition);
        let goal = self.options.goal.iter().flat_map(|goal| &goal.condition);
        audience.into_iter().chain(trigger).chain(goal).chain(&self.engagement.show_on)
    }

    /// Returns the campaign's payload and those of its variants.
    pub(crate) fn payloads(&self) -> impl Iterator<Item = &Payload> {
        [&self.engagement.payload].into_iter().chain(self.options.variants.iter().flat_map(|variant| &variant.payload))
    }

    pub(crate) fn payload_bytes(&self) -> usize {
        self.payloads().map(|payload| payload.0.len()).sum()
    }

    /// Returns the size of the conditions and of the names in the options.
    #[must_use]
    pub fn targeting_bytes(&self) -> usize {
        let CampaignOptions {
            name,
            is_draft: _,
            rollout: _,
            trigger: _,
            record,
            variants,
            goal: _,
            remember,
            personalize,
            ignores_cap: _,
            on_request: _,
            is_manual: _,
            is_for_visitors: _,
            goal_tuning: _,
        } = &self.options;
        let names = name.iter().chain(record).chain(remember).chain(personalize).map(String::len);
        names.chain(variants.iter().map(|variant| variant.id.as_bytes().len())).sum::<usize>()
            + self.conditions().map(|condition| condition.text().len()).sum::<usize>()
    }
}

/// The stored form of a [`CampaignSpec`].
#[derive(Serialize, Deserialize)]
pub(super) struct EncodedSpec {
    engagement: Engagement,
    audience: Audience,
    starts_at: Option<LedgerTime>,
    ends_at: Option<LedgerTime>,
    stop_after: Vec<(Reached, u64)>,
    tail: Tail,
}

/// Older versions end the spec with the boolean `again`. The first two variants have the same encoding as its values.
#[derive(Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "exists only during encoding and decoding")]
enum Tail {
    Once,
    Again,
    Extended { again: bool, options: CampaignOptions },
}

impl From<CampaignSpec> for EncodedSpec {
    fn from(CampaignSpec { engagement, audience, starts_at, ends_at, stop_after, again, options }: CampaignSpec) -> EncodedSpec {
        let tail = match again {
            _ if options != CampaignOptions::default() => Tail::Extended { again, options },
            true => Tail::Again,
            false => Tail::Once,
        };
        EncodedSpec { engagement, audience, starts_at, ends_at, stop_after, tail }
    }
}

impl From<EncodedSpec> for CampaignSpec {
    fn from(EncodedSpec { engagement, audience, starts_at, ends_at, stop_after, tail }: EncodedSpec) -> CampaignSpec {
        let (again, options) = match tail {
            Tail::Once => (false, CampaignOptions::default()),
            Tail::Again => (true, CampaignOptions::default()),
            Tail::Extended { again, options } => (again, options),
        };
        CampaignSpec { engagement, audience, starts_at, ends_at, stop_after, again, options }
    }
}
