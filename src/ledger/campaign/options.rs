//! The campaign settings that rule version 7 added, and an encoding of [`CampaignSpec`] that older versions can read
//! while none of them is used.

use serde::{Deserialize, Serialize};

use super::{Audience, CampaignSpec, Reached};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::storage::extensible::impl_extensible;
use crate::ledger::targeting::condition::Condition;
use crate::ledger::targeting::trigger::Trigger;

/// A rollout to all users, in hundredths of a percent.
pub const ROLLOUT_ALL: u16 = 10_000;

/// Optional campaign settings.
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
}
impl_extensible!(CampaignOptions);

impl CampaignSpec {
    /// Returns the lowest rule version that can decode the spec.
    #[must_use]
    pub fn version(&self) -> Version {
        let is_extended = self.options != CampaignOptions::default() || matches!(self.audience, Audience::Match(_));
        let version = self.engagement.version().max(if is_extended { Version::TARGETING } else { Version::EXTENDED_COMMANDS });
        self.conditions().map(Condition::version).fold(version, Version::max)
    }

    fn conditions(&self) -> impl Iterator<Item = &Condition> {
        let audience = if let Audience::Match(condition) = &self.audience { Some(condition) } else { None };
        audience.into_iter().chain(self.options.trigger.iter().flat_map(|trigger| &trigger.condition)).chain(&self.engagement.show_on)
    }

    /// Returns the size of the name, the conditions and the recorded attribute names.
    #[must_use]
    pub fn targeting_bytes(&self) -> usize {
        let CampaignOptions { name, record, .. } = &self.options;
        name.iter().chain(record).map(String::len).sum::<usize>() + self.conditions().map(|condition| condition.text().len()).sum::<usize>()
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
