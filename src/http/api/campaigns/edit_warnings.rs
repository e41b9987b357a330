//! Warns about the effects of an edit on a campaign's results, experiment, follow-ups and webhook filters.
//!
//! A *layout* is the part of a payload that gives answers their meaning: its questions, choices, scales and buttons.
//! The ledger keeps a campaign's earlier layouts, and reads all answers through a [`QuestionMap`] that is built from
//! them. Comparing the maps before and after the edit shows which rules would select other answers.

use serde_json::Value;

use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::campaign::{Audience, CampaignSpec};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::VariantId;
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::layouts::Layouts;
use crate::ledger::responses::pairing::{LayoutChange, LayoutWarning};
use crate::ledger::responses::question_map::QuestionMap;
use crate::protocol::kinds::{self, Fault};
use crate::services::campaigns::Campaigns;
use crate::services::webhooks::{self, Rights};

const DROPPED_LAYOUT: &str = "has changed its questions or buttons so often that an earlier version is dropped, and its answers are read against the version before it; hint: continue with another campaign ID";

/// A stored campaign, and the settings that a PUT gives it.
pub(super) struct Comparison<'a> {
    pub campaigns: &'a Campaigns,
    pub read: &'a dyn Read,
    /// Decides which webhooks a warning may name.
    pub rights: Rights,
    pub before: &'a CampaignView,
    pub spec: &'a CampaignSpec,
}

impl Comparison<'_> {
    /// Returns the warnings about the edit. It works on a copy of the layouts, and stores nothing.
    pub(super) async fn warnings(&self) -> Result<Vec<Fault>, ReadError> {
        let campaign = &self.before.campaign;
        let old_layouts = self.layouts_before_edit().await?;
        let mut new_layouts = old_layouts.clone();
        let has_new_layout = new_layouts.record_spec(self.spec, campaign.revision + 1, campaign.created_at);
        let (old_map, _) = old_layouts.pair();
        let (new_map, layout_changes) = new_layouts.pair();

        let mut engagement_faults = order_warnings(self.before, self.spec);
        if has_new_layout && !campaign.spec().options.is_draft {
            engagement_faults.extend(layout_warnings(self.spec, layout_changes));
            engagement_faults.extend(dropped_layout_warning(new_layouts));
        }

        let mut faults: Vec<Fault> = engagement_faults.into_iter().map(with_engagement_prefix).collect();
        faults.extend(experiment_warning(self.before, self.spec));
        // `remember` lists the questions whose answers follow-ups can test.
        let changes_remembered_questions = campaign.spec().options.remember != self.spec.options.remember;
        if has_new_layout || changes_remembered_questions {
            faults.extend(self.follow_up_warnings(&old_map, &new_map).await?);
        }
        if has_new_layout {
            faults.extend(self.filter_warnings(&old_map, &new_map).await?);
        }
        Ok(faults)
    }

    /// Returns the layouts of the stored campaign, including those of its current variants.
    async fn layouts_before_edit(&self) -> Result<Layouts, ReadError> {
        let campaign = &self.before.campaign;
        let mut layouts = self.campaigns.layouts(campaign).await?;
        // A campaign that was saved under old rules has no stored layouts of its variants.
        layouts.record_spec(campaign.spec(), campaign.content_revision, campaign.created_at);
        Ok(layouts)
    }

    /// Returns a warning for each follow-up that tests a question which is no longer remembered, or that would select
    /// other answers.
    async fn follow_up_warnings(&self, old_map: &QuestionMap, new_map: &QuestionMap) -> Result<Vec<Fault>, ReadError> {
        let campaign = &self.before.campaign;
        let mut faults = Vec::new();
        for follow_up in self.campaigns.follow_ups(campaign.id()).await? {
            let Audience::Match(condition) = &follow_up.spec().audience else { continue };
            // An audience can also test attributes and other campaigns. Only its rules on this campaign are affected.
            let rules = condition.rules(Some(campaign.id()));
            let subject = format!("the follow-up `{}`", follow_up.id());
            let forgotten = campaign.spec().options.remember.iter().find(|question| {
                !self.spec.options.remember.contains(question) && rules.names().contains(format!("{ANSWER_PREFIX}{question}").as_str())
            });
            faults.extend(match forgotten {
                Some(question) => {
                    let must = format!("no longer lists `{question}`, which {subject} tests, so later answers cannot select it");
                    Some(Fault { field: "remember".to_owned(), must })
                }
                None => old_map.first_changed(new_map, &rules).map(|name| selection_warning(&subject, name)),
            });
        }
        Ok(faults)
    }

    /// Returns a warning for each webhook whose filter would select other answers.
    async fn filter_warnings(&self, old_map: &QuestionMap, new_map: &QuestionMap) -> Result<Vec<Fault>, ReadError> {
        let mut faults = Vec::new();
        for (name, hook) in webhooks::receiving(self.read, self.before.campaign.id()).await? {
            let subject = if self.rights.cover(&hook) { format!("the webhook `{name}`") } else { "an admin's webhook".to_owned() };
            let changed = hook.condition.as_ref().and_then(|condition| old_map.first_changed(new_map, &condition.rules(None)));
            faults.extend(changed.map(|tested| selection_warning(&subject, tested)));
        }
        Ok(faults)
    }
}

/// Converts a field that is relative to the engagement into its path in the PUT's body.
fn with_engagement_prefix(mut fault: Fault) -> Fault {
    fault.field.insert_str(0, "engagement.");
    fault
}

fn selection_warning(subject: &str, name: &str) -> Fault {
    let must = format!("changes which answers {subject} selects; hint: update its rule on `{name}` to fit the new payload");
    Fault { field: "engagement.payload".to_owned(), must }
}

/// Returns the warning for an edit of what a variant shows, from the first offer until the experiment ends.
fn experiment_warning(CampaignView { campaign, totals }: &CampaignView, spec: &CampaignSpec) -> Option<Fault> {
    if totals.offered == 0 || campaign.winner.is_some() || campaign.is_withdrawn() {
        return None;
    }
    let ids: Vec<&str> = spec.edited_variants(campaign.spec()).into_iter().map(VariantId::as_str).collect();
    (!ids.is_empty()).then(|| Fault {
        field: "variants".to_owned(),
        must: format!(
            "changes the payload of `{}` during the experiment, so only the users who are assigned from now on are compared; hint: to give everyone one variant, set `winner`",
            ids.join("`, `")
        ),
    })
}

/// Returns warnings for an edit that reorders questions while users are taking the survey, or that replaces questions
/// which users have answered.
fn order_warnings(CampaignView { campaign, totals }: &CampaignView, spec: &CampaignSpec) -> Vec<Fault> {
    let payload_of = |engagement: &Engagement| serde_json::from_slice::<Value>(&engagement.payload.0).unwrap_or_default();
    let now = payload_of(&spec.engagement);
    if now.get("kind").is_none_or(|kind| *kind != "survey") {
        return Vec::new();
    }
    let before = payload_of(&campaign.spec().engagement);
    let reordered = kinds::reordered(&before, &now).filter(|_| totals.open > 0);
    let replaced = kinds::replaced(&before, &now).filter(|_| totals.steps.iter().any(|count| *count > 0));
    reordered.into_iter().chain(replaced).collect()
}

/// Returns a warning if the layouts exceed their limits, so that saving the edit drops an earlier one.
fn dropped_layout_warning(mut layouts: Layouts) -> Option<Fault> {
    let has_dropped_layout = layouts.shrink();
    has_dropped_layout.then(|| Fault { field: "payload".to_owned(), must: DROPPED_LAYOUT.to_owned() })
}

/// Returns a warning for each change of the layout that affects earlier answers.
fn layout_warnings(spec: &CampaignSpec, changes: Vec<LayoutWarning>) -> Vec<Fault> {
    let payload: Value = serde_json::from_slice(&spec.engagement.payload.0).unwrap_or_default();
    // A layout stores a checklist's items as questions, but the warning must name the payload's field.
    let list = if kinds::checklist_items(&payload).is_empty() { "questions" } else { "items" };
    let changes = changes.into_iter().map(|change| LayoutWarning { field: change.field.replace("questions", list), ..change });
    changes.map(layout_warning).collect()
}

fn layout_warning(LayoutWarning { field, id, change }: LayoutWarning) -> Fault {
    let must = match change {
        LayoutChange::Incompatible(key) => format!(
            "changes the scale or type of `{id}`, so earlier answers are not counted or averaged with new ones; results report them as `{key}`"
        ),
        LayoutChange::ReusedId(key) => format!(
            "reuses the removed ID `{id}` with another text, so it starts without answers; results report the earlier answers as `{key}`; hint: choose a new ID"
        ),
        LayoutChange::Restored => {
            format!(
                "reuses the removed ID `{id}` with the same text, so its earlier answers count for it again; hint: if it is new, choose a new ID"
            )
        }
    };
    Fault { field: format!("payload.{field}"), must }
}
