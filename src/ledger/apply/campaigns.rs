//! Applies a change of a campaign, and records its revision and layouts.

use std::sync::Arc;

use crate::ledger::campaign::registry::Removal;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::campaign::{Campaign, CampaignReply, CampaignSpec, Change};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::EngagementId;
use crate::ledger::responses::StoreChange;
use crate::ledger::responses::layouts::Layouts;

impl Ledger {
    /// Decides and applies a change on shard 0, and records the revision that it saves.
    pub(crate) fn change_campaign(&mut self, id: &EngagementId, change: Change) -> CampaignReply {
        let (change, edit) = match change {
            Change::Edit(edit) => (edit.to_plain(), Some(edit)),
            change => (change, None),
        };
        let (Change::Put(spec) | Change::Replace(spec), true) = (&change, self.settings.version.stores_revisions()) else {
            return self.campaigns.change(id, change, self.moment());
        };
        let before = self.campaigns.get(id).filter(|before| !before.is_deleted()).cloned();
        if let (Some(edit), Some(before)) = (&edit, &before)
            && let Some(saved) = self.history.of(before.number).find(|saved| saved.edit == Some(edit.id))
        {
            return if saved.revision == 1 { CampaignReply::Created(Arc::clone(before)) } else { CampaignReply::Same(Arc::clone(before)) };
        }
        if edit.as_ref().is_some_and(|edit| !edit.precondition.holds(before.as_deref())) {
            return CampaignReply::PreconditionFailed;
        }
        let revision = before.as_ref().map_or(1, |before| before.content_revision_after(spec));
        let mut layouts = self.layouts_after(before.as_deref(), spec, revision);
        if self.settings.version.drops_layouts() {
            layouts.shrink();
        } else if layouts.is_over_limit() {
            return CampaignReply::TooManyLayouts;
        }
        let reply = self.campaigns.change(id, change, self.moment());
        if edit.as_ref().is_some_and(|edit| edit.is_from_file)
            && let CampaignReply::Created(campaign) | CampaignReply::Changed(campaign) | CampaignReply::Same(campaign) = &reply
        {
            Arc::make_mut(&mut self.history.files).record(campaign);
        }
        if let CampaignReply::Created(campaign) | CampaignReply::Changed(campaign) = &reply {
            before.iter().for_each(|before| self.history.record(Revision::current(before)));
            let (author, edit) = edit.map(|edit| (edit.author, edit.id)).unzip();
            self.history.record(Revision { at: self.now, author, edit, ..Revision::current(campaign) });
            self.campaigns.layouts.insert(campaign.number, Arc::new(layouts));
        }
        reply
    }

    /// Stores a campaign that shard 0 has changed, and records its layouts for this shard's follow-ups.
    pub(crate) fn copy_campaign(&mut self, campaign: &Arc<Campaign>) {
        let before = self.campaigns.by_number(campaign.number).cloned();
        self.campaigns.upsert(Arc::clone(campaign), self.moment());
        let is_edit = before.as_ref().is_some_and(|before| before.revision < campaign.revision);
        if is_edit && self.settings.version.reads_answers_as_seen() {
            let mut layouts = self.layouts_after(before.as_deref(), campaign.spec(), campaign.content_revision);
            layouts.shrink();
            self.campaigns.layouts.insert(campaign.number, Arc::new(layouts));
        }
    }

    /// Returns the layouts after a campaign is saved with `spec`. A draft has no responses, so its layouts are left
    /// out.
    fn layouts_after(&self, before: Option<&Campaign>, spec: &CampaignSpec, content_revision: u64) -> Layouts {
        let mut layouts = before.map(|before| self.campaigns.stored_layouts(before.number)).unwrap_or_default();
        let before = before.map(|before| (before.spec(), before.content_revision, before.created_at));
        for (spec, revision, at) in before.into_iter().chain([(spec, content_revision, self.now)]) {
            if spec.options.is_draft {
                continue;
            }
            match self.settings.version.reads_answers_as_seen() {
                true => layouts.record_spec(spec, revision, at),
                false => layouts.record(&spec.engagement.payload, revision, at),
            };
        }
        layouts
    }

    /// Frees the data of the campaigns that the current command has removed or withdrawn.
    pub(crate) fn free_ended_campaigns(&mut self) {
        for Removal { campaign, may_have_answers } in self.campaigns.take_removed() {
            self.change_responses(StoreChange::DropCampaign(campaign.number));
            self.history.remove_campaign(campaign.number);
            if self.settings.version.records_applied_files() {
                Arc::make_mut(&mut self.history.files).record_removal(&campaign);
            }
            if self.settings.version.deletes_exactly() {
                self.schedule_cleanup();
                if may_have_answers {
                    self.keep_removed_campaign(&campaign);
                }
            }
        }
        if self.campaigns.take_has_withdrawn() {
            self.schedule_cleanup();
        }
    }
}
