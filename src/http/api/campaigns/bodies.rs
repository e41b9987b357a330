//! Response bodies for campaigns, built from ledger views. The OpenAPI schemas derive from these types.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Number, Value};
use utoipa::ToSchema;

use crate::ledger::campaign::options::{CampaignOptions, OnRequest};
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Audience, CampaignEnd, CampaignSpec, CampaignState, Reached};
use crate::ledger::model::engagement::{Engagement, SettleOn, Targets};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::condition::Condition;
use crate::ledger::targeting::trigger::Trigger;
use crate::protocol::api::publish::FOREVER;
use crate::protocol::duration;
use crate::services::campaigns::Storage;
use crate::util::clock;

use super::definition::{GoalBody, VariantBody};
use crate::http::api::delivery_responses::raw_json;
use crate::http::spec::openapi::enums;

/// A campaign and its progress.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = CampaignAnswer)]
pub(crate) struct CampaignBody {
    pub id: String,
    pub name: Option<String>,
    /// The payload's `kind`, such as `survey`.
    pub kind: Option<String>,
    #[schema(schema_with = enums::campaign_state)]
    pub state: CampaignState,
    /// Increases with each edit.
    pub revision: u64,
    #[schema(schema_with = enums::audience)]
    pub audience: AudienceBody,
    /// The share of users who can receive the campaign. `null` means all.
    #[schema(value_type = Option<f64>)]
    pub percent: Option<Number>,
    pub trigger: Option<TriggerBody>,
    /// The stored attributes and event properties that are copied into each response.
    pub record: Vec<String>,
    /// Lists omit the variants' payloads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<VariantBody>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub goal: Option<GoalBody>,
    /// The variant that was chosen to end the experiment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub winner: Option<String>,
    /// The questions whose answers follow-ups can test.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remember: Vec<String>,
    /// The attributes and event properties that replace placeholders in the payload.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub personalize: Vec<String>,
    /// Present if the campaign neither waits for the global cap nor counts towards it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignore_cap: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::on_request)]
    pub on_request: Option<OnRequest>,
    /// If false, only a request or a link opens the campaign. Defaults to true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub automatic: Option<bool>,
    /// Whether signed-out visitors get the campaign too. It cannot have variants then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub visitors: Option<bool>,
    pub draft: bool,
    /// The engagement delivered to each user. Omitted in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub engagement: Option<CampaignEngagement>,
    pub starts_at: Option<u64>,
    pub ends_at: Option<u64>,
    /// The campaign is not offered to new users once any of these counts is reached.
    pub stop_after: Option<BTreeMap<&'static str, u64>>,
    /// Why the campaign ended: `publisher` (it was ended, archived or deleted), `ends_at` or `stop_after`. `null` if
    /// it has not ended.
    pub ended_by: Option<&'static str>,
    pub created_at: u64,
    /// When the campaign was deleted. Its results are removed `outcomes.keep` later.
    pub deleted_at: Option<u64>,
    /// When the campaign was archived. Its results no longer change.
    pub archived_at: Option<u64>,
    /// Why the campaign is not offered to more users: `storage` if the response store is full, or `ledger` if a shard's
    /// ledger has no capacity for its deliveries or its trigger's events. `visitor_storage` and `visitor_ledger` mean that
    /// one of these is half full, which blocks only visitors. Otherwise `null`.
    pub blocked_by: Option<&'static str>,
    /// An estimate of the connected users whom the global cap keeps from seeing the campaign now. Present only in the
    /// response to a GET of this campaign, and only if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_by_cap: Option<u64>,
    /// Number of stored responses.
    pub responses: Option<u64>,
    pub totals: TotalsBody,
    /// `true` for a dry run, which changes nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
}

/// A campaign's audience.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum AudienceBody {
    Word(&'static str),
    Tags { tags: BTreeMap<String, BTreeSet<String>> },
    Match { r#match: Box<RawValue> },
}

impl From<&Audience> for AudienceBody {
    fn from(audience: &Audience) -> AudienceBody {
        match audience {
            Audience::Everyone => AudienceBody::Word("everyone"),
            Audience::Listed => AudienceBody::Word("listed"),
            Audience::Tags(tags) => AudienceBody::Tags { tags: tags.clone() },
            Audience::Match(condition) => AudienceBody::Match { r#match: condition_json(condition) },
        }
    }
}

/// A campaign's trigger, in a form that can be sent back unchanged in a PUT.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = TriggerAnswer)]
pub(crate) struct TriggerBody {
    pub event: String,
    #[serde(rename = "match")]
    #[schema(schema_with = enums::condition_option)]
    pub condition: Option<Box<RawValue>>,
    pub count: u32,
    pub delay: String,
    /// Only a definition omits it, if it has its default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub expires: Option<String>,
}

impl From<&Trigger> for TriggerBody {
    fn from(trigger: &Trigger) -> TriggerBody {
        TriggerBody {
            event: trigger.event.to_string(),
            condition: trigger.condition.as_ref().map(condition_json),
            count: trigger.count,
            delay: duration::format(trigger.delay),
            expires: Some(duration::format(trigger.expires)),
        }
    }
}

pub(super) fn condition_json(condition: &Condition) -> Box<RawValue> {
    RawValue::from_string(condition.text().to_owned()).expect("a parsed condition is valid JSON")
}

/// Converts hundredths to a percentage, which is an integer if it is whole.
pub(super) fn percent(hundredths: u16) -> Option<Number> {
    if hundredths.is_multiple_of(100) { Some((hundredths / 100).into()) } else { Number::from_f64(f64::from(hundredths) / 100.0) }
}

pub(super) fn stop_after(spec: &CampaignSpec) -> Option<BTreeMap<&'static str, u64>> {
    let word_of = |what: Reached| Reached::ALL.iter().find(|(_, known)| *known == what).map(|(word, _)| *word);
    let quotas: BTreeMap<&str, u64> = spec.stop_after.iter().filter_map(|(what, count)| Some((word_of(*what)?, *count))).collect();
    (!quotas.is_empty()).then_some(quotas)
}

fn kind_of(engagement: &Engagement) -> Option<String> {
    serde_json::from_slice::<Value>(&engagement.payload.0).ok()?["kind"].as_str().map(ToOwned::to_owned)
}

/// A campaign's engagement, in a form that can be sent back unchanged in a PUT.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct CampaignEngagement {
    #[schema(schema_with = enums::payload)]
    pub payload: Option<Box<RawValue>>,
    pub steps: u8,
    #[schema(schema_with = enums::settle_on)]
    pub settle_on: SettleOn,
    #[schema(schema_with = enums::targets)]
    pub targets: Targets,
    /// Lifetime of each user's delivery: a duration or `forever`.
    pub window: String,
    pub ttl: Option<String>,
    /// Always `null`, because a `not_before` in a PUT is stored as the campaign's `starts_at`.
    pub not_before: Option<u64>,
    pub priority: i8,
    pub max_offers: u32,
    pub snooze: Option<String>,
    pub group: Option<String>,
    pub spacing: Option<String>,
    pub unseen_after: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::show_on_option)]
    pub show_on: Option<Box<RawValue>>,
}

/// User counts. `waiting`, `open` and the settled states count each user once, by current delivery state. `offered`,
/// `shown` and `steps` are cumulative.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = TotalsAnswer)]
pub(crate) struct TotalsBody {
    /// Users added to a `listed` audience, minus those removed from it.
    pub listed: i64,
    /// Users whose delivery has not been offered yet.
    pub waiting: i64,
    /// Users whose delivery was offered and is not settled.
    pub open: i64,
    /// Users who were offered the engagement at least once.
    pub offered: i64,
    /// Users who were shown the engagement at least once.
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    /// Number of users who completed each step, starting with step 1.
    pub steps: Vec<i64>,
    /// Number of users who never found the target of each step of a tour.
    ///
    /// A delivery counts once, whatever its devices and reloads, and tests do not count. For the first stop, the user
    /// is subtracted as soon as it is shown. For a later stop, the user stays counted until they finish or dismiss that
    /// stop.
    pub missing: Vec<i64>,
    /// Users who are marked as having finished the campaign in another tool. `completed` does not count them.
    #[schema(required = false)]
    pub imported: i64,
}

impl TotalsBody {
    fn new(totals: Totals, imported: i64) -> TotalsBody {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps, mut missing, .. } =
            totals.reported();
        missing.resize(steps.len(), 0);
        TotalsBody { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps, missing, imported }
    }
}

/// All campaigns.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = CampaignsAnswer)]
pub(crate) struct CampaignsBody {
    pub campaigns: Vec<CampaignBody>,
    pub storage: StorageBody,
}

/// The size of the response store.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = StorageAnswer)]
pub(crate) struct StorageBody {
    /// The size of all responses, on all shards together.
    pub bytes: u64,
    /// The configured limit.
    pub max_bytes: u64,
    /// Whether campaigns that collect responses are blocked.
    pub full: bool,
}

impl CampaignsBody {
    pub(super) fn new(views: Vec<CampaignView>, storage: &Storage) -> CampaignsBody {
        CampaignsBody {
            campaigns: views.into_iter().map(|view| to_body(view, storage, Detail::Brief)).collect(),
            storage: StorageBody { bytes: storage.bytes(), max_bytes: storage.max_bytes, full: storage.is_full() },
        }
    }
}

impl CampaignBody {
    pub(super) fn new(view: CampaignView, storage: &Storage) -> CampaignBody {
        to_body(view, storage, Detail::Whole)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Whole,
    Brief,
}

fn to_body(view: CampaignView, storage: &Storage, detail: Detail) -> CampaignBody {
    let CampaignView { campaign, totals } = view;
    let (spec, now) = (campaign.spec(), LedgerTime(clock::cluster_ms()));
    let state = campaign.state(now);
    let ended_by = match campaign.ended {
        Some(CampaignEnd::Reached(_) | CampaignEnd::Archived { has_reached_quota: true, .. }) => Some("stop_after"),
        Some(CampaignEnd::Archived { ended_at, .. }) if spec.ends_at == Some(ended_at) => Some("ends_at"),
        Some(CampaignEnd::Deleted(_) | CampaignEnd::Stopped(_) | CampaignEnd::Archived { .. }) => Some("publisher"),
        None => (state == CampaignState::Ended).then_some("ends_at"),
    };
    let blocked_by = storage.blocked_by(&campaign).filter(|_| state != CampaignState::Ended);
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
    } = &spec.options;
    CampaignBody {
        id: campaign.id().to_string(),
        name: name.clone(),
        kind: kind_of(&spec.engagement),
        state,
        revision: campaign.revision,
        audience: AudienceBody::from(&spec.audience),
        percent: rollout.and_then(percent),
        trigger: trigger.as_ref().map(TriggerBody::from),
        record: record.clone(),
        variants: variants.iter().map(VariantBody::from).collect(),
        goal: goal.as_ref().map(|goal| GoalBody::new(goal, *goal_tuning)),
        winner: campaign.winner.as_ref().map(|winner| winner.variant.to_string()),
        remember: remember.clone(),
        personalize: personalize.clone(),
        ignore_cap: ignores_cap.then_some(true),
        on_request: *on_request,
        automatic: is_manual.then_some(false),
        visitors: is_for_visitors.then_some(true),
        draft: *is_draft,
        engagement: (detail == Detail::Whole).then(|| CampaignEngagement::of(&spec.engagement)),
        starts_at: spec.starts_at.map(|at| at.0),
        ends_at: spec.ends_at.map(|at| at.0),
        stop_after: stop_after(spec),
        ended_by,
        created_at: campaign.created_at.0,
        deleted_at: if let Some(CampaignEnd::Deleted(at)) = campaign.ended { Some(at.0) } else { None },
        archived_at: campaign.archived_at().map(|at| at.0),
        blocked_by,
        held_by_cap: None,
        responses: Some(storage.responses_of(&campaign)),
        totals: TotalsBody::new(totals, storage.imports_of(&campaign)),
        dry_run: None,
    }
}

impl CampaignEngagement {
    pub(super) fn of(engagement: &Engagement) -> CampaignEngagement {
        let span = |span: Option<Millis>| span.map(duration::format);
        CampaignEngagement {
            payload: raw_json(&engagement.payload),
            steps: engagement.steps,
            settle_on: engagement.settle_on,
            targets: engagement.targets,
            window: if engagement.is_forever { FOREVER.to_owned() } else { span(engagement.window).unwrap_or_default() },
            ttl: span(engagement.ttl),
            not_before: engagement.not_before.map(|at| at.0),
            priority: engagement.priority,
            max_offers: engagement.max_offers,
            snooze: span(engagement.snooze),
            group: engagement.group.as_ref().map(ToString::to_string),
            spacing: span(engagement.spacing),
            unseen_after: span(engagement.unseen_after),
            show_on: engagement.show_on.as_ref().map(condition_json),
        }
    }
}
