//! Reads the answers of outcomes against what each user saw, and checks a webhook's `match` against its campaigns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Map, Value};

use super::{Hook, PREFIX, WEBHOOK_SHARD, WebhookSpec, hooks_of};
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::campaign::revisions::{HistoryQuery, HistoryReply};
use crate::ledger::campaign::{Campaign, CampaignSpec};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::question_map::{Origin, QuestionMap};
use crate::ledger::responses::summary::BY_LANGUAGE;
use crate::protocol::kinds::PAGE_ANSWER;

/// The number of campaigns that are read concurrently.
const READS_MAX: usize = 16;

/// Some campaigns, each with the map for reading its answers.
#[derive(Default)]
pub(super) struct AnswerReader {
    campaigns: BTreeMap<EngagementId, (Arc<Campaign>, QuestionMap)>,
    /// The highest revision of the outcomes for which each campaign was read. A higher one can mean an edit since.
    covered_revisions: BTreeMap<EngagementId, u64>,
}

impl AnswerReader {
    /// Reads the campaigns with these IDs. An ID of a direct publish has none.
    pub(super) async fn load(read: &dyn Read, ids: BTreeSet<EngagementId>) -> Result<AnswerReader, ReadError> {
        let reads: Vec<_> = ids.into_iter().map(|id| load_campaign(read, id)).collect();
        let found: Vec<_> = stream::iter(reads).buffer_unordered(READS_MAX).try_collect().await?;
        let campaigns = found.into_iter().flatten().map(|(campaign, map)| (campaign.id().clone(), (campaign, map))).collect();
        Ok(AnswerReader { campaigns, ..AnswerReader::default() })
    }

    /// Returns whether a webhook's `match` needs [`AnswerReader::load_for_filter`] for this outcome.
    pub(super) fn lacks_campaign(&self, hook: &Hook, outcome: &Outcome) -> bool {
        hook.condition.is_some() && outcome.revision > self.covered_revisions.get(&outcome.id).copied().unwrap_or(0)
    }

    /// Adds the campaigns that a webhook's `match` needs for these outcomes.
    pub(super) async fn load_for_filter(&mut self, read: &dyn Read, hook: &Hook, outcomes: Vec<&Outcome>) -> Result<(), ReadError> {
        let mut ids = BTreeSet::new();
        for outcome in outcomes {
            if self.lacks_campaign(hook, outcome) {
                self.covered_revisions.insert(outcome.id.clone(), outcome.revision);
                ids.insert(outcome.id.clone());
            }
        }
        self.campaigns.extend(AnswerReader::load(read, ids).await?.campaigns);
        Ok(())
    }

    pub(super) fn spec(&self, outcome: &Outcome) -> Option<&CampaignSpec> {
        self.campaigns.get(&outcome.id).map(|(campaign, _)| campaign.spec())
    }

    /// An outcome without a revision is read against the current one.
    fn origin(&self, outcome: &Outcome) -> Option<(&QuestionMap, Origin)> {
        let (campaign, map) = self.campaigns.get(&outcome.id)?;
        let revision = if outcome.revision > 0 { outcome.revision } else { campaign.content_revision };
        Some((map, Origin::new(revision, outcome.variant.clone())))
    }

    /// Returns an outcome's answers with the keys that summaries use, or `null` if it has none.
    pub(super) fn answers(&self, outcome: &Outcome) -> Value {
        let Some(data) = &outcome.data else { return Value::Null };
        let current = self.origin(outcome).map(|(map, origin)| map.with_current_keys(&origin, &data.0));
        serde_json::from_slice(current.as_deref().unwrap_or(&data.0[..])).unwrap_or_default()
    }

    /// Returns only the answers that fit one of the campaign's questions.
    pub(super) fn valid_answers(&self, outcome: &Outcome) -> Map<String, Value> {
        let answers = self.origin(outcome).zip(outcome.data.as_ref());
        answers.map(|((map, origin), data)| map.valid_answers(&origin, &data.0)).unwrap_or_default()
    }

    /// Returns the text of the button that the user clicked.
    pub(super) fn button(&self, outcome: &Outcome) -> Option<&str> {
        let data: Value = serde_json::from_slice(&outcome.data.as_ref()?.0).ok()?;
        let (map, origin) = self.origin(outcome)?;
        map.button_seen(&origin, data["button"].as_u64()?)
    }
}

async fn load_campaign(read: &dyn Read, id: EngagementId) -> Result<Option<(Arc<Campaign>, QuestionMap)>, ReadError> {
    let Some(view) = read.campaigns(WEBHOOK_SHARD, &CampaignFilter::Whole(id)).await?.pop() else { return Ok(None) };
    let reply = read.targeting(WEBHOOK_SHARD, &TargetingQuery::History(HistoryQuery::Layouts(view.campaign.number))).await?;
    let TargetingReply::History(HistoryReply::Layouts(layouts)) = reply else { return Err(ReadError) };
    let mut layouts = Arc::unwrap_or_clone(layouts);
    layouts.record_spec(view.campaign.spec(), view.campaign.content_revision, view.campaign.created_at);
    Ok(Some((view.campaign, layouts.pair().0)))
}

/// Returns the webhooks that can receive a campaign's outcomes, with their names.
pub(crate) async fn receiving(read: &dyn Read, campaign: &EngagementId) -> Result<Vec<(String, Hook)>, ReadError> {
    let home = read.feed_state(WEBHOOK_SHARD).await?;
    let hooks = hooks_of(&home).filter(|(_, _, hook)| hook.campaigns.is_empty() || hook.campaigns.contains(campaign));
    Ok(hooks.map(|(name, _, hook)| (name.as_str()[PREFIX.len()..].to_owned(), hook)).collect())
}

/// Returns a warning for each name in `match` with a test that no answer to the webhook's campaigns can pass.
pub(crate) async fn filter_warnings(read: &dyn Read, spec: &WebhookSpec) -> Result<Vec<String>, ReadError> {
    let Some(condition) = &spec.condition else { return Ok(Vec::new()) };
    let AnswerReader { campaigns, .. } = AnswerReader::load(read, spec.campaigns.iter().cloned().collect()).await?;
    // A direct publish or a custom payload can have any answers.
    let is_built_in = |id: &EngagementId| campaigns.get(id).is_some_and(|(_, map)| !map.questions.is_empty());
    if spec.campaigns.is_empty() || !spec.campaigns.iter().all(is_built_in) {
        return Ok(Vec::new());
    }
    let rules = condition.rules(None);
    let warning = |name: &str| {
        let key = name.strip_prefix(ANSWER_PREFIX).filter(|key| ![BY_LANGUAGE, PAGE_ANSWER].contains(key) && !key.ends_with(".other"))?;
        let answers: Vec<_> = campaigns.values().filter_map(|(_, map)| Some(map.tested_by(name)?.possible_answers())).collect();
        if answers.is_empty() {
            return Some(format!("tests `{name}`, but none of `campaigns` has the question `{key}`; hint: check the ID"));
        }
        if answers.iter().any(Vec::is_empty) { None } else { rules.unmatchable(name, &answers.concat()) }
    };
    Ok(rules.names().into_iter().filter_map(warning).map(|warning| format!("`match` {warning}")).collect())
}
