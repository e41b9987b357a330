//! Reads of triggers, attributes, explanations, capacity, campaigns, samples, pickers and the audit log, which a
//! shard's owner serves.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::catalog::{CampaignCopy, DefinitionPage};
use super::explain::Explanation;
use super::export::UserExtras;
use super::link::{LinkQuery, LinkState};
use super::listed_users::{ListPage, ListQuery};
use super::lookup::{Contact, LookupPage, LookupQuery};
use super::sample::{MemberPage, MemberQuery, Sample, SampleQuery};
use super::write_checks::WriteCheck;
use crate::ledger::audit::AuditEntry;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::experiment::ArmCounts;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::campaign::revisions::{HistoryQuery, HistoryReply};
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::capacity::Capacity;
use crate::ledger::features::imports;
use crate::ledger::features::picker::{self, PickerView};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{Command, EngagementId, LedgerTime, Retired, UserId, Version};
use crate::ledger::responses::ResponseKey;
use crate::ledger::responses::deletion::Expiry;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::condition::Comparison;
use crate::ledger::targeting::recorded::RecordedProperties;
use crate::ledger::targeting::trigger::Trigger;

/// A read of one shard. Despite the name, it also covers the audit log, the picker, team settings and more. Add new
/// variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TargetingQuery {
    /// The triggers and goals that can still count an event. `known` is the digest of the caller's copy.
    Triggers {
        known: u64,
    },
    Attributes(UserId),
    Explain(UserId),
    /// The newest audit entries.
    Audit {
        limit: usize,
    },
    Capacity,
    History(HistoryQuery),
    Sample(SampleQuery),
    Picker(UserId),
    /// The counters of the campaign with this number.
    Experiment(u64),
    /// The page of campaign definitions that follows the ID `after`.
    Definitions {
        scope: CatalogScope,
        after: Option<EngagementId>,
    },
    /// The edition and totals of each campaign.
    Copies(CatalogScope),
    /// The number of merged users who had two variants of the campaign with this number.
    Crossed(u64),
    TeamSettings,
    /// An estimate of the connected users whom the cap keeps from seeing this campaign.
    HeldByCap(EngagementId),
    Members(MemberQuery),
    /// The launched campaigns for visitors that have not ended.
    ForVisitors,
    RuleVersion,
    Link(LinkQuery),
    Lookup(LookupQuery),
    /// The highest cutoff of the responses' retention.
    Expiry,
    /// For each of these IDs with stored responses, the shard's users that it was merged into, at any time.
    MergeTargets(Vec<UserId>),
    /// The keys that a response may have had before a merge. `user` is the respondent's current ID.
    FormerKeys {
        user: UserId,
        key: ResponseKey,
    },
    /// The highest cutoff that retention has ever applied.
    ExpiredBefore,
    /// Like `Triggers`, with the properties that campaigns record.
    TriggersWithProperties {
        known: u64,
    },
    Extras(UserId),
    Contacts(Vec<UserId>),
    /// Whether an engagement settled with the content of this fingerprint.
    HasSettledContent {
        user: UserId,
        id: EngagementId,
        fingerprint: u64,
    },
    /// When each of these users was erased, if that was within the last 90 days. From rule version 14.
    ErasedAt(Vec<UserId>),
    /// For each of these users, the imported finish time that another import would replace. From rule version 14.
    ImportedAt {
        campaign: EngagementId,
        users: Vec<UserId>,
    },
    /// A page of a campaign's list. Nodes of 0.8.0 do not respond to it.
    ListedUsers(ListQuery),
    /// Whether each of these commands would change its user. Nodes of 0.8.0 do not respond to it.
    WriteChecks(Vec<Command>),
}

/// The result of a [`TargetingQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TargetingReply {
    Unsupported(Retired),
    /// The caller's copy of the triggers is current.
    SameTriggers,
    TriggersBySpelling(Retired),
    Attributes(Attributes),
    /// One entry per campaign that is not deleted, newest first.
    Explanations(Vec<Explanation>),
    /// Newest first.
    Audit(Vec<AuditEntry>),
    Capacity(Capacity),
    History(HistoryReply),
    TriggersByMeaning(Retired),
    Sample(Sample),
    Picker(Option<PickerView>),
    /// One entry per variant, or a single one without variants. Empty for an unknown campaign.
    Experiment(Vec<ArmCounts>),
    /// The digest of an empty list is 0.
    Triggers {
        digest: u64,
        triggers: Vec<Trigger>,
    },
    Definitions(DefinitionPage),
    Copies(Vec<CampaignCopy>),
    Crossed(i64),
    TeamSettings(Arc<TeamSettings>),
    HeldByCap(u64),
    Members(MemberPage),
    /// Each payload is reduced to its `kind`.
    ForVisitors(Vec<Campaign>),
    RuleVersion(Version),
    /// `Capacity`, from a shard whose ledger has none for visitors.
    CapacityWithoutVisitors(Capacity),
    Link(LinkState),
    Lookup(LookupPage),
    Expiry(Expiry),
    MergeTargets(Vec<Vec<UserId>>),
    FormerKeys(Vec<ResponseKey>),
    ExpiredBefore(LedgerTime),
    /// A reply to `Triggers`, whose digest also covers the properties.
    TriggersWithProperties(Box<TargetingReply>, Vec<RecordedProperties>),
    Extras(UserExtras),
    Contacts(Vec<Contact>),
    /// `Capacity`, from a shard with imported completions. Those are counted by campaign number.
    CapacityWithImports {
        capacity: Capacity,
        blocks_visitors: bool,
        imported: BTreeMap<u64, i64>,
    },
    /// `None` if there is no record, or if a delivery with revisions settled before rule version 13.
    HasSettledContent(Option<bool>),
    ErasedAt(Vec<Option<LedgerTime>>),
    ImportedAt(Vec<Option<LedgerTime>>),
    /// `None` if the list was freed.
    ListedUsers(Option<ListPage>),
    WriteChecks(Vec<WriteCheck>),
}

impl TargetingQuery {
    /// Returns the user whose due timers must fire before the query.
    #[must_use]
    pub fn user(&self) -> Option<&UserId> {
        match self {
            TargetingQuery::Attributes(user)
            | TargetingQuery::Explain(user)
            | TargetingQuery::Picker(user)
            | TargetingQuery::Extras(user) => Some(user),
            TargetingQuery::Triggers { .. }
            | TargetingQuery::Audit { .. }
            | TargetingQuery::Capacity
            | TargetingQuery::Experiment(_)
            | TargetingQuery::Definitions { .. }
            | TargetingQuery::Copies(_)
            | TargetingQuery::Crossed(_)
            | TargetingQuery::TeamSettings
            | TargetingQuery::HeldByCap(_)
            | TargetingQuery::Members(_)
            | TargetingQuery::ForVisitors
            | TargetingQuery::RuleVersion
            | TargetingQuery::Link(_)
            | TargetingQuery::Lookup(_)
            | TargetingQuery::Expiry
            | TargetingQuery::ExpiredBefore
            | TargetingQuery::MergeTargets(_)
            | TargetingQuery::FormerKeys { .. }
            | TargetingQuery::History(_)
            | TargetingQuery::TriggersWithProperties { .. }
            | TargetingQuery::Contacts(_)
            | TargetingQuery::HasSettledContent { .. }
            | TargetingQuery::ErasedAt(_)
            | TargetingQuery::ImportedAt { .. }
            | TargetingQuery::ListedUsers(_)
            | TargetingQuery::WriteChecks(_)
            | TargetingQuery::Sample(_) => None,
        }
    }
}

/// Returns each list of event properties that a shard may need for the campaign. The shards upgrade their rules one by
/// one, so the user's shard can have other rules than this one.
fn properties_under_all_rules(campaign: &Campaign) -> Vec<RecordedProperties> {
    let mut lists =
        Vec::from_iter([Version::OLDEST_SERVED, Version::NEWEST].into_iter().filter_map(|version| campaign.recorded_properties(version)));
    lists.dedup();
    lists
}

impl Ledger {
    /// Runs a query as of `at`, which may be later than the last command.
    #[must_use]
    pub fn query_targeting(&self, query: &TargetingQuery, at: LedgerTime) -> TargetingReply {
        let at = at.max(self.now);
        match query {
            TargetingQuery::Triggers { known } => self.triggers(*known, 0, at),
            TargetingQuery::TriggersWithProperties { known } => {
                let recorded = Vec::from_iter(self.campaigns.live(at).flat_map(|campaign| properties_under_all_rules(campaign)));
                let seed = recorded.iter().fold(0, |digest, own| xxh3_64_with_seed(&own.fingerprint().to_le_bytes(), digest));
                match self.triggers(*known, seed, at) {
                    TargetingReply::SameTriggers => TargetingReply::SameTriggers,
                    triggers => TargetingReply::TriggersWithProperties(Box::new(triggers), recorded),
                }
            }
            TargetingQuery::Extras(user) => {
                TargetingReply::Extras(self.known(user).map(|user| UserExtras::of(&user, &self.campaigns)).unwrap_or_default())
            }
            TargetingQuery::ErasedAt(ids) => TargetingReply::ErasedAt(ids.iter().map(|id| self.erased_at(id, at)).collect()),
            TargetingQuery::ImportedAt { campaign, users } => {
                let imported_at = |id| imports::replaceable_time(&*self.known(id)?, self.campaigns.get(campaign)?);
                TargetingReply::ImportedAt(users.iter().map(imported_at).collect())
            }
            TargetingQuery::Contacts(ids) => TargetingReply::Contacts(self.population(at).contacts(ids)),
            TargetingQuery::ListedUsers(query) => TargetingReply::ListedUsers(self.population(at).listed_users(query)),
            TargetingQuery::WriteChecks(commands) => TargetingReply::WriteChecks(self.population(at).check_writes(commands)),
            TargetingQuery::HasSettledContent { user, id, fingerprint } => {
                TargetingReply::HasSettledContent(self.known(user).and_then(|user| user.has_settled_content(id, *fingerprint)))
            }
            TargetingQuery::Attributes(user) => {
                let attributes = self.known(user).and_then(|user| Some(user.targeting()?.attributes.clone()));
                TargetingReply::Attributes(attributes.unwrap_or_default())
            }
            TargetingQuery::Explain(user) => TargetingReply::Explanations(self.explain(user, at)),
            TargetingQuery::Picker(user) => TargetingReply::Picker(self.known(user).and_then(|user| picker::view(&user))),
            TargetingQuery::Experiment(number) => TargetingReply::Experiment(self.campaigns.arm_counts(*number, at)),
            TargetingQuery::Definitions { scope, after } => TargetingReply::Definitions(self.campaign_definitions(*scope, after.as_ref())),
            TargetingQuery::Copies(scope) => TargetingReply::Copies(self.campaign_copies(*scope)),
            TargetingQuery::Crossed(number) => TargetingReply::Crossed(self.campaigns.crossed.get(number).copied().unwrap_or(0)),
            TargetingQuery::TeamSettings => TargetingReply::TeamSettings(Arc::clone(&self.campaigns.team)),
            TargetingQuery::HeldByCap(campaign) => TargetingReply::HeldByCap(self.held_by_cap(campaign, at)),
            TargetingQuery::ForVisitors => TargetingReply::ForVisitors(self.campaigns_for_visitors(at)),
            TargetingQuery::RuleVersion => TargetingReply::RuleVersion(self.settings.version),
            TargetingQuery::Capacity if !self.campaigns.imported.is_empty() => TargetingReply::CapacityWithImports {
                capacity: self.capacity(),
                blocks_visitors: self.blocks_visitors(),
                imported: self.campaigns.imported.clone(),
            },
            TargetingQuery::Capacity if self.blocks_visitors() => TargetingReply::CapacityWithoutVisitors(self.capacity()),
            TargetingQuery::Capacity => TargetingReply::Capacity(self.capacity()),
            TargetingQuery::History(query) => TargetingReply::History(self.query_history(query, at)),
            TargetingQuery::Expiry => TargetingReply::Expiry(self.campaigns.collection.expiry.latest),
            TargetingQuery::ExpiredBefore => TargetingReply::ExpiredBefore(self.campaigns.collection.expired_before()),
            TargetingQuery::MergeTargets(ids) => TargetingReply::MergeTargets(ids.iter().map(|id| self.merge_targets(id)).collect()),
            TargetingQuery::FormerKeys { user, key } => TargetingReply::FormerKeys(self.former_keys(user, key)),
            TargetingQuery::Link(query) => TargetingReply::Link(self.link_state(query, at)),
            TargetingQuery::Lookup(query) => TargetingReply::Lookup(self.population(at).look_up(query)),
            TargetingQuery::Members(query) => TargetingReply::Members(self.population(at).members(query)),
            TargetingQuery::Sample(query) => TargetingReply::Sample(self.population(at).sample(query)),
            TargetingQuery::Audit { limit } => TargetingReply::Audit(self.audit.iter().rev().take(*limit).cloned().collect()),
        }
    }

    /// Returns the triggers, unless their digest is `known`. The digest starts from `seed`.
    fn triggers(&self, known: u64, seed: u64, at: LedgerTime) -> TargetingReply {
        let fold = |digest: u64, trigger: Cow<'_, Trigger>| {
            xxh3_64_with_seed(&trigger.fingerprint().to_le_bytes(), digest ^ Comparison::WithShortForms as u64)
        };
        let triggers = || self.campaigns.triggers(at, self.settings.version);
        let digest = triggers().fold(seed, fold);
        if digest == known {
            return TargetingReply::SameTriggers;
        }
        TargetingReply::Triggers { digest, triggers: triggers().map(Cow::into_owned).collect() }
    }
}
