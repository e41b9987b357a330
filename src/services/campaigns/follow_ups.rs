//! Finds follow-ups, and warns about `$campaign` rules that test something which the other campaign does not record.

use std::collections::{BTreeMap, BTreeSet};

use super::{Campaigns, now};
use crate::interfaces::ReadError;
use crate::ledger::campaign::Audience;
use crate::ledger::campaign::catalog::CatalogScope;
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::responses::filter::ANSWER_PREFIX;

impl Campaigns {
    /// Returns the unfinished campaigns whose audience tests the history of this one.
    pub(crate) async fn follow_ups_of(&self, id: &EngagementId) -> Result<Vec<EngagementId>, ReadError> {
        let views = self.definitions(CatalogScope::Unarchived).await?;
        Ok(views.iter().filter(|view| view.campaign.depends_on(id, now())).map(|view| view.campaign.id().clone()).collect())
    }

    /// Returns the warnings about the `$campaign` rules of an audience.
    pub(crate) async fn follow_up_warnings(&self, audience: &Audience) -> Result<Vec<String>, ReadError> {
        let Audience::Match(condition) = audience else { return Ok(Vec::new()) };
        let mut followed: BTreeMap<&EngagementId, BTreeSet<&str>> = BTreeMap::new();
        for (id, fields) in condition.followed() {
            followed.entry(id).or_default().extend(fields);
        }
        let all = if followed.is_empty() { Vec::new() } else { self.all().await? };
        let mut warnings = Vec::new();
        for (id, fields) in followed {
            match all.iter().find(|view| view.campaign.id() == id && !view.campaign.is_deleted()) {
                Some(view) if view.campaign.archived_at().is_some() => {
                    warnings.push(format!(
                        "names the archived campaign `{id}`, whose history is gone, so no user counts as having received it"
                    ));
                }
                Some(view) => warnings.extend(self.field_warnings(view, &fields).await?),
                None => warnings.push(format!("names the unknown campaign `{id}`, which no user has received; hint: check the ID")),
            }
        }
        Ok(warnings.into_iter().map(|warning| format!("`audience.match` {warning}")).collect())
    }

    async fn field_warnings(&self, view: &CampaignView, fields: &BTreeSet<&str>) -> Result<Vec<String>, ReadError> {
        let CampaignView { campaign, totals } = view;
        let (id, options) = (campaign.id(), &campaign.spec().options);
        let questions: Vec<String> = fields.iter().filter_map(|field| field.strip_prefix(ANSWER_PREFIX)).map(str::to_owned).collect();
        let has_settled = totals.offered > totals.open;
        let revisions = if has_settled && !questions.is_empty() { self.revisions(campaign).await? } else { Vec::new() };
        let answer_warning = |question: &String| {
            let rule = format!("tests `{ANSWER_PREFIX}{question}`, which campaign `{id}`");
            if !options.remember.contains(question) {
                return Some(format!("{rule} does not remember; hint: add the question to that campaign's `remember`"));
            }
            let without = revisions.iter().find(|saved| !saved.spec.options.is_draft && !saved.spec.options.remember.contains(question))?;
            Some(format!("{rule} remembers only since revision {}; deliveries that settled earlier have no answer", without.revision + 1))
        };
        let lacks_variants = fields.contains("variant") && options.variants.is_empty();
        let variant_warning = lacks_variants.then(|| format!("tests `variant`, but campaign `{id}` has no variants"));
        Ok(questions.iter().filter_map(answer_warning).chain(variant_warning).collect())
    }
}
