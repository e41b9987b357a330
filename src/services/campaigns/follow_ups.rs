//! Finds follow-ups, and warns about `$campaign` rules that cannot match or that miss users.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::json;

use super::{Campaigns, HOME, now};
use crate::interfaces::ReadError;
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView, CatalogScope};
use crate::ledger::campaign::{Audience, Campaign};
use crate::ledger::features::follow_up::may_select_imported;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::question_map::QuestionMap;
use crate::ledger::targeting::attributes::Value;
use crate::ledger::targeting::condition::{Condition, Rules};

/// The states that a user's history can have.
const STATES: [&str; 8] = ["offered", "shown", "in_progress", "completed", "dismissed", "expired", "withdrawn", "dropped"];
const IMPORT_HINT: &str = "hint: to leave them out, let its audience also test an answer, or a completion time after the import";

impl Campaigns {
    /// Returns the unfinished campaigns whose audience tests the history of this one.
    pub(crate) async fn follow_ups_of(&self, id: &EngagementId) -> Result<Vec<EngagementId>, ReadError> {
        Ok(self.follow_ups(id).await?.iter().map(|campaign| campaign.id().clone()).collect())
    }

    /// Like [`Campaigns::follow_ups_of`], with their settings.
    pub(crate) async fn follow_ups(&self, id: &EngagementId) -> Result<Vec<Arc<Campaign>>, ReadError> {
        let views = self.definitions(CatalogScope::Unarchived).await?;
        Ok(views.into_iter().map(|view| view.campaign).filter(|campaign| campaign.depends_on(id, now())).collect())
    }

    /// Returns the follow-ups that may select users who are imported as having finished at `latest` or earlier.
    pub(crate) async fn follow_ups_of_import(&self, id: &EngagementId, latest: LedgerTime) -> Result<Vec<EngagementId>, ReadError> {
        let follow_ups = self.follow_ups(id).await?;
        let may_select =
            |audience: &Audience| matches!(audience, Audience::Match(condition) if may_select_imported(condition, id, latest, now()));
        Ok(follow_ups.iter().filter(|own| may_select(&own.spec().audience)).map(|own| own.id().clone()).collect())
    }

    /// Returns the warning about one of [`Campaigns::follow_ups_of_import`].
    pub(crate) fn import_warning(id: &EngagementId, follow_up: &EngagementId) -> String {
        format!("the follow-up `{follow_up}` treats these users as having completed `{id}`, so it may select them; {IMPORT_HINT}")
    }

    /// Returns the warning about a follow-up that may select users who were already imported into `source`.
    async fn imported_users_warning(&self, source: &Campaign, condition: &Condition) -> Result<Option<String>, ReadError> {
        let id = source.id();
        if !may_select_imported(condition, id, now(), now()) {
            return Ok(None);
        }
        let users = match self.storage_for(CatalogScope::Unarchived).await?.imports_of(source) {
            ..=0 => return Ok(None),
            1 => "1 user".to_owned(),
            count => format!("{count} users"),
        };
        Ok(Some(format!(
            "may select {users} marked as finished in campaign `{id}`, because a follow-up treats imported users as having completed it; {IMPORT_HINT}"
        )))
    }

    /// Returns the warnings about the `$campaign` rules of an audience.
    pub(crate) async fn follow_up_warnings(&self, audience: &Audience) -> Result<Vec<String>, ReadError> {
        let Audience::Match(condition) = audience else { return Ok(Vec::new()) };
        let followed: BTreeSet<&EngagementId> = condition.followed_ids().iter().collect();
        let all = if followed.is_empty() { Vec::new() } else { self.all().await? };
        let mut warnings = Vec::new();
        for id in followed {
            match all.iter().find(|view| view.campaign.id() == id && !view.campaign.is_deleted()) {
                Some(view) if view.campaign.archived_at().is_some() => {
                    warnings.push(format!(
                        "names the archived campaign `{id}`, whose history is gone, so no user counts as having received it"
                    ));
                }
                Some(view) => {
                    let rules = condition.rules(Some(id));
                    warnings.extend(self.field_warnings(view, &rules).await?);
                    warnings.extend(open_delivery_warning(&view.campaign, &rules));
                    warnings.extend(self.imported_users_warning(&view.campaign, condition).await?);
                }
                None => warnings.push(format!("names the unknown campaign `{id}`, which no user has received; hint: check the ID")),
            }
        }
        Ok(warnings.into_iter().map(|warning| format!("`audience.match` {warning}")).collect())
    }

    async fn field_warnings(&self, view: &CampaignView, rules: &Rules<'_>) -> Result<Vec<String>, ReadError> {
        let CampaignView { campaign, totals } = view;
        let (id, options, names) = (campaign.id(), &campaign.spec().options, rules.names());
        let tests_answers = names.iter().any(|name| name.starts_with(ANSWER_PREFIX));
        let has_settled = totals.offered > totals.open;
        let revisions = if has_settled && tests_answers { self.revisions(campaign).await? } else { Vec::new() };
        let whole = if tests_answers { self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await? } else { Vec::new() };
        let map = match whole.first() {
            Some(whole) => self.question_map(&whole.campaign).await?,
            None => QuestionMap::default(),
        };
        let unmatchable =
            |name: &str, values: &[Value]| rules.unmatchable(name, values).map(|warning| format!("for campaign `{id}` {warning}"));
        let warning = |name: &str| match name {
            "state" => unmatchable(name, &Vec::from_iter(STATES.iter().filter_map(|state| Value::from_json(&json!(state))))),
            "variant" if options.variants.is_empty() => Some(format!("tests `variant`, but campaign `{id}` has no variants")),
            "variant" => {
                unmatchable(name, &Vec::from_iter(options.variants.iter().filter_map(|variant| Value::from_json(&json!(variant.id)))))
            }
            _ => {
                let (key, mapped) = (name.strip_prefix(ANSWER_PREFIX)?, map.tested_by(name));
                let question = mapped.map_or_else(|| key.to_owned(), |mapped| mapped.question.id.clone());
                let rule = format!("tests `{name}`, which campaign `{id}`");
                if !options.remember.contains(&question) {
                    return Some(format!("{rule} does not remember; hint: add the question to that campaign's `remember`"));
                }
                mapped.and_then(|mapped| unmatchable(name, &mapped.possible_answers())).or_else(|| {
                    let without =
                        revisions.iter().find(|saved| !saved.spec.options.is_draft && !saved.spec.options.remember.contains(&question))?;
                    Some(format!(
                        "{rule} remembers only since revision {}; deliveries that settled earlier have no answer",
                        without.revision + 1
                    ))
                })
            }
        };
        Ok(names.into_iter().filter_map(warning).collect())
    }
}

/// Returns the warning about a followed campaign whose deliveries often stay open after the user has answered.
fn open_delivery_warning(source: &Campaign, rules: &Rules<'_>) -> Option<String> {
    // A withdrawn campaign has no open deliveries, and `variant` is known from the assignment.
    if source.is_withdrawn() || rules.names().iter().all(|name| *name == "variant") {
        return None;
    }
    let spec = source.spec();
    let causes = [
        (spec.engagement.snooze.is_some(), "snoozes when dismissed"),
        (spec.options.on_request.is_some(), "opens on request"),
        (spec.options.is_manual, "opens only by link"),
    ];
    let (_, cause) = causes.into_iter().find(|(applies, _)| *applies)?;
    Some(format!(
        "names the campaign `{}`, which {cause}; while a user leaves it open or snoozed, a follow-up sees no answers and no `at`, and `state` stays `offered`, `shown` or `in_progress`; hint: to reach these users, match those states too, or give that campaign a short `ttl`, after which their answers count",
        source.id()
    ))
}
