//! The history of campaigns: recent revisions, which only shard 0 has, and the layouts that answers are read against.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use super::applied::{AppliedFiles, AppliedState};
use super::registry::Campaigns;
use super::{Campaign, CampaignSpec, Change};
use crate::ledger::model::{Command, EngagementId, LedgerTime, Reply, Version, impl_extensible};
use crate::ledger::responses::layouts::Layouts;
use crate::ledger::responses::question_map::QuestionMap;

/// Maximum number of stored revisions of one campaign.
pub const REVISIONS_MAX: usize = 100;
/// Maximum size of all stored revisions.
pub(crate) const REVISIONS_MAX_BYTES: usize = 16 * 1024 * 1024;
/// The number of revisions in one reply, which keeps it within the size of a message between nodes.
pub(crate) const REVISIONS_PER_REPLY: usize = 16;
/// The size counted for the fixed fields of a revision.
const REVISION_BYTES: usize = 512;

/// A request to create or edit a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Edit {
    /// Unique to the request, so that a retried command does not mistake its own change for a concurrent one.
    pub id: u64,
    pub spec: CampaignSpec,
    /// The name of the API key.
    pub author: String,
    pub precondition: Precondition,
    /// Whether this is a [`Change::Replace`] instead of a [`Change::Put`].
    pub is_replacement: bool,
    /// Whether the spec comes from the campaign's file. The resulting revision is then recorded as the applied one.
    #[serde(default)]
    pub is_from_file: bool,
}
impl_extensible!(Edit, released: 0, first: u64, as_released: |_| false, until 5: |edit| !edit.is_from_file);

/// The state that a campaign must be in for an edit to apply. A deleted campaign does not exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Precondition {
    None,
    Missing,
    Exists,
    /// The campaign has one of these pairs of number and revision.
    Unchanged(Vec<(u64, u64)>),
}

/// A saved state of a campaign's settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Revision {
    /// The campaign's number.
    pub campaign: u64,
    pub revision: u64,
    pub at: LedgerTime,
    pub author: Option<String>,
    pub spec: CampaignSpec,
    /// The [`Edit::id`] that saved it.
    pub(crate) edit: Option<u64>,
}
impl_extensible!(Revision);

/// A read of shard 0. Add new variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryQuery {
    /// Up to [`REVISIONS_PER_REPLY`] revisions of the campaign with this number, newest first.
    Revisions { campaign: u64, before: u64 },
    /// The layouts of the campaign with this number.
    Layouts(u64),
    /// The reply that the last of these campaign commands would get.
    DryRun(Vec<Command>),
    /// The record of the file with this ID. An owner of 0.8.0 cannot decode it.
    Applied(EngagementId),
}

/// The result of a [`HistoryQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryReply {
    Revisions(Vec<Arc<Revision>>),
    Layouts(Arc<Layouts>),
    DryRun(Box<Reply>),
    Applied(AppliedState),
}

/// The history of all stored campaigns. Clones share memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// Oldest first.
    revisions: Arc<VecDeque<Arc<Revision>>>,
    /// Derived: the size of `revisions`.
    bytes: usize,
    pub(crate) files: Arc<AppliedFiles>,
}

/// A campaign's map, which is built on first use. It is derived state, so all values are equal.
#[derive(Clone, Debug, Default)]
pub(crate) struct LazyMap(Arc<OnceLock<QuestionMap>>);

impl PartialEq for LazyMap {
    fn eq(&self, _: &LazyMap) -> bool {
        true
    }
}

impl Eq for LazyMap {}

impl Edit {
    /// Returns the change without its author and precondition.
    #[must_use]
    pub(crate) fn to_plain(&self) -> Change {
        let spec = Box::new(self.spec.clone());
        if self.is_replacement { Change::Replace(spec) } else { Change::Put(spec) }
    }
}

impl Precondition {
    pub(crate) fn holds(&self, campaign: Option<&Campaign>) -> bool {
        match self {
            Precondition::None => true,
            Precondition::Missing => campaign.is_none(),
            Precondition::Exists => campaign.is_some(),
            Precondition::Unchanged(known) => campaign.is_some_and(|campaign| known.contains(&(campaign.number, campaign.revision))),
        }
    }
}

impl Revision {
    /// Returns a campaign's current revision without its author, and dated at the campaign's creation. It is used when
    /// the revision was saved under older rules, or was dropped.
    #[must_use]
    pub fn current(campaign: &Campaign) -> Revision {
        let (revision, spec) = (campaign.revision, campaign.spec().clone());
        Revision { campaign: campaign.number, revision, at: campaign.created_at, author: None, spec, edit: None }
    }

    fn bytes(&self) -> usize {
        let tags = if let super::Audience::Tags(tags) = &self.spec.audience { Some(tags) } else { None };
        let tag_bytes: usize = tags.into_iter().flatten().flat_map(|(key, values)| values.iter().chain([key])).map(String::len).sum();
        REVISION_BYTES + self.spec.payload_bytes() + self.spec.targeting_bytes() + tag_bytes
    }
}

impl History {
    /// Returns all revisions, oldest first.
    pub fn revisions(&self) -> impl DoubleEndedIterator<Item = &Arc<Revision>> + ExactSizeIterator {
        self.revisions.iter()
    }

    /// Returns the revisions of one campaign, newest first.
    pub(crate) fn of(&self, campaign: u64) -> impl Iterator<Item = &Arc<Revision>> {
        self.revisions().rev().filter(move |revision| revision.campaign == campaign)
    }

    /// Appends a revision from a snapshot.
    pub fn restore(&mut self, revision: Revision) {
        self.bytes += revision.bytes();
        Arc::make_mut(&mut self.revisions).push_back(Arc::new(revision));
    }

    /// Appends a revision unless it is stored, and drops the oldest ones beyond the limits.
    pub(crate) fn record(&mut self, revision: Revision) {
        let campaign = revision.campaign;
        if self.of(campaign).next().is_some_and(|newest| newest.revision >= revision.revision) {
            return;
        }
        self.restore(revision);
        let oldest = self.of(campaign).nth(REVISIONS_MAX).map(|oldest| oldest.revision);
        if let Some(oldest) = oldest {
            self.remove(|revision| (revision.campaign, revision.revision) == (campaign, oldest));
        }
        while self.bytes > REVISIONS_MAX_BYTES
            && let Some(oldest) = Arc::make_mut(&mut self.revisions).pop_front()
        {
            self.bytes -= oldest.bytes();
        }
    }

    /// Removes the history of a campaign that is no longer stored.
    pub fn remove_campaign(&mut self, campaign: u64) {
        self.remove(|revision| revision.campaign == campaign);
    }

    fn remove(&mut self, is_removed: impl Fn(&Revision) -> bool) {
        self.bytes -= self.revisions().filter(|revision| is_removed(revision)).map(|revision| revision.bytes()).sum::<usize>();
        Arc::make_mut(&mut self.revisions).retain(|revision| !is_removed(revision));
    }
}

impl Campaigns {
    pub(crate) fn stored_layouts(&self, number: u64) -> Layouts {
        self.layouts.get(&number).map(|stored| Layouts::clone(stored)).unwrap_or_default()
    }

    /// Returns the stored layouts with the current ones, which are missing if the campaign was not edited under rule
    /// version 9.
    pub(crate) fn layouts_of(&self, campaign: &Campaign) -> Layouts {
        let mut layouts = self.stored_layouts(campaign.number);
        layouts.record_spec(campaign.spec(), campaign.content_revision, campaign.created_at);
        layouts
    }

    /// Returns the map for reading a campaign's remembered answers, if the rules use one.
    pub(crate) fn question_map(&self, id: &EngagementId, version: Version) -> Option<&QuestionMap> {
        let stored = self.by_id.get(id).filter(|_| version.reads_answers_as_seen())?;
        Some(stored.question_map.0.get_or_init(|| self.layouts_of(&stored.snapshot.campaign).shared_by_all_shards().pair().0))
    }
}
