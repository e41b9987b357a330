//! Samples a shard's users, to estimate an audience or to list the attributes in use. A sample has thousands of users,
//! so commands must not take one.
//!
//! A sample consists of whole buckets of the user store. A hash of the ID chooses the bucket, so the sample does not
//! depend on how IDs sort, or on whether a user is hot or cold.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::usage::AttributeUsage;
use crate::ledger::campaign::Audience;
use crate::ledger::campaign::registry::{Campaigns, Presence};
use crate::ledger::features::cap;
use crate::ledger::features::selection::{Criteria, Subject};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{EngagementId, LedgerTime, Millis, UserId, Version};
use crate::ledger::storage::store::Store;
use crate::ledger::user::User;

/// Maximum number of connected users that an estimate examines.
const SAMPLED_MAX: usize = 256;

/// A request for a sample of one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SampleQuery {
    /// The sample ends with the bucket in which it reaches this many known users.
    pub size: u64,
    pub topic: SampleTopic,
}

/// The subject of a sample's counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SampleTopic {
    Audience(Audience),
    Attributes,
}

/// The counts of one shard's sample.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// All IDs in the shard, including those of merged and erased users.
    pub stored_count: u64,
    /// The IDs in the sample.
    pub scanned_count: u64,
    /// The sampled IDs that are neither merged into another nor erased.
    pub known_count: u64,
    /// Empty unless the topic is [`SampleTopic::Audience`].
    pub audience: AudienceCounts,
    /// Empty unless the topic is [`SampleTopic::Attributes`].
    pub attributes: AttributeUsage,
}

/// How the known users of a sample relate to an audience.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AudienceCounts {
    pub matching_count: u64,
    pub offline_count: u64,
    /// The audience's names that some user has as a stored attribute.
    pub stored_names: BTreeSet<String>,
    /// The audience's names that some user has as a token tag.
    pub tag_names: BTreeSet<String>,
}

/// A request for some of the users in an audience.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberQuery {
    pub audience: Audience,
    /// Continues after this ID, in the order of the user store.
    pub after: Option<UserId>,
    pub limit: usize,
}

/// The result of a [`MemberQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberPage {
    pub users: Vec<UserId>,
    pub tested_count: usize,
    /// The next `after`, unless the shard has no more users.
    pub next: Option<UserId>,
}

/// Maximum number of users that one [`MemberQuery`] tests.
pub(crate) const TESTED_MAX: usize = 10_000;

/// A shard's users at one time. It shares its memory with the ledger, and is read without the ledger's lock.
pub struct Population {
    pub(in crate::ledger) users: Store,
    pub(super) campaigns: Campaigns,
    pub(in crate::ledger) carry: Millis,
    pub(super) at: LedgerTime,
}

impl Ledger {
    /// Returns the users as of `at`, which may be later than the last command.
    #[must_use]
    pub fn population(&self, at: LedgerTime) -> Population {
        Population { users: self.users.clone(), campaigns: self.campaigns.clone(), carry: self.settings.window_carry, at: at.max(self.now) }
    }

    /// Estimates how many connected users the cap keeps from seeing a campaign now.
    #[must_use]
    pub fn held_by_cap(&self, campaign: &EngagementId, at: LedgerTime) -> u64 {
        let is_held = |user: &User| {
            user.buffer
                .of(campaign)
                .any(|delivery| delivery.needs_turn() && cap::wait(user, &self.campaigns, delivery, at, self.settings.version).is_some())
        };
        let sampled = self.connected.iter().take(SAMPLED_MAX).filter_map(|(_, id)| self.users.hot(id));
        let held_count = sampled.filter(|user| is_held(user)).count();
        (held_count * self.connected.len() / self.connected.len().clamp(1, SAMPLED_MAX)) as u64
    }
}

impl Population {
    /// Takes a sample. The same users always give the same sample.
    #[must_use]
    pub fn sample(&self, query: &SampleQuery) -> Sample {
        match &query.topic {
            SampleTopic::Audience(audience) => {
                let (criteria, names, mut counts) = (Criteria::of_audience(audience), audience.names(), AudienceCounts::default());
                let sample = self.scan(query.size, |id, user| {
                    // Saving the campaign upgrades the rules.
                    let subject = Subject::of(id, user, &self.campaigns, self.at, Version::NEWEST).limited_to(&names, audience.followed());
                    counts.matching_count += u64::from(subject.is_eligible(criteria));
                    counts.offline_count += u64::from(subject.presence == Presence::Offline);
                    counts.record_names(&names, user);
                });
                Sample { audience: counts, ..sample }
            }
            SampleTopic::Attributes => {
                let mut usage = AttributeUsage::default();
                let sample = self.scan(query.size, |_, user| usage.add_user(user));
                Sample { attributes: usage.within_limits(), ..sample }
            }
        }
    }

    /// Finds the next users who are in an audience.
    #[must_use]
    pub fn members(&self, MemberQuery { audience, after, limit }: &MemberQuery) -> MemberPage {
        let (criteria, names, mut page) = (Criteria::of_audience(audience), audience.names(), MemberPage::default());
        let mut users = self.users.iter_after(after.as_ref()).peekable();
        while let Some(stored) = users.next() {
            let user = stored.user(self.carry);
            let subject =
                || Subject::of(stored.id(), &user, &self.campaigns, self.at, Version::NEWEST).limited_to(&names, audience.followed());
            if user.merged_into().is_none() && !user.is_forgotten() && subject().is_eligible(criteria) {
                page.users.push(stored.id().clone());
            }
            page.tested_count += 1;
            if page.users.len() >= *limit || page.tested_count == TESTED_MAX {
                page.next = users.peek().map(|_| stored.id().clone());
                break;
            }
        }
        page
    }

    /// Visits the known users of the sample, and counts its IDs.
    fn scan(&self, size: u64, mut visit: impl FnMut(&UserId, &User)) -> Sample {
        let mut sample = Sample { stored_count: self.users.len() as u64, ..Sample::default() };
        for bucket in self.users.buckets() {
            if sample.known_count >= size {
                break;
            }
            for stored in bucket {
                let user = stored.user(self.carry);
                sample.scanned_count += 1;
                if user.merged_into().is_none() && !user.is_forgotten() {
                    sample.known_count += 1;
                    visit(stored.id(), &user);
                }
            }
        }
        sample
    }
}

impl Sample {
    /// Returns whether the sample has every user of the shard.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.scanned_count == self.stored_count
    }

    /// Scales a count from the sample to the whole shard.
    #[must_use]
    pub fn extrapolate(&self, count: u64) -> u64 {
        (count * self.stored_count + self.scanned_count / 2) / self.scanned_count.max(1)
    }
}

impl AudienceCounts {
    fn record_names(&mut self, names: &BTreeSet<String>, user: &User) {
        let all_tags = || user.devices.iter().filter_map(|device| device.own_tags.as_deref()).chain(user.shared_tags());
        for name in names {
            if !self.stored_names.contains(name) && user.targeting().is_some_and(|targeting| targeting.attributes.get(name).is_some()) {
                self.stored_names.insert(name.clone());
            }
            if !self.tag_names.contains(name) && all_tags().any(|tags| tags.values(name).next().is_some()) {
                self.tag_names.insert(name.clone());
            }
        }
    }
}
