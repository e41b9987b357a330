//! A campaign's definition: the body that a PUT accepts, and the source of its OpenAPI schema.
//!
//! A definition leaves out defaults, so that they follow the payload when someone edits it. `protocol::api` does the
//! parsing, so `deny_unknown_fields` only affects the schemas.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Number, Value};
use utoipa::ToSchema;

use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::experiment::{Goal, Variant};
use crate::ledger::campaign::options::{CampaignOptions, OnRequest};
use crate::ledger::model::engagement::{SettleOn, Targets};
use crate::ledger::targeting::trigger::Trigger;
use crate::protocol::api::publish::{FOREVER, campaign_defaults};
use crate::protocol::duration;

use super::bodies::{AudienceBody, CampaignEngagement, TriggerBody, condition_json, percent, stop_after};
use crate::http::api::delivery_responses::raw_json;
use crate::http::spec::openapi::{enums, schemas};

/// Campaign settings.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Campaign)]
pub(crate) struct Definition {
    /// A display name.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(min_length = 1, max_length = 200, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    name: Option<String>,
    /// A draft is offered to no one. A PUT without this flag launches it.
    #[serde(skip_serializing_if = "Option::is_none")]
    draft: Option<bool>,
    #[schema(schema_with = enums::audience)]
    audience: AudienceBody,
    /// The share of users who can receive the campaign, with up to two decimals. Raising it keeps all selected users.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<f64>, minimum = 0, maximum = 100)]
    percent: Option<Number>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schemas::Trigger>)]
    trigger: Option<TriggerBody>,
    /// Start time, in milliseconds since the Unix epoch. 0 means immediately.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 253_402_300_799_999_i64)]
    starts_at: Option<u64>,
    /// Time after which the campaign is not offered to new users, in milliseconds since the Unix epoch. To restart a
    /// campaign that has reached it, set a later time, or `null`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<i64>, minimum = 978_307_200_000_i64, maximum = 253_402_300_799_999_i64)]
    ends_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schemas::Quotas>)]
    stop_after: Option<BTreeMap<&'static str, u64>>,
    /// Whether to offer the campaign again to users who have settled it.
    #[serde(skip_serializing_if = "Option::is_none")]
    again: Option<bool>,
    /// The stored attributes to copy into each response. `$event.<name>` is a property of the event that fired the
    /// trigger. Those values total at most 1 KiB, and further ones are omitted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>, max_items = 16)]
    record: Vec<String>,
    /// The ratings, single choices or `button` whose answers `$campaign` rules can test.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>, max_items = 4)]
    remember: Vec<String>,
    /// The attributes that replace placeholders in the payload's text. `$event.NAME` is a property of the event that
    /// fired the trigger.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>, max_items = 16)]
    personalize: Vec<String>,
    /// Whether the campaign neither waits for the global cap nor counts towards it.
    #[serde(skip_serializing_if = "Option::is_none")]
    ignore_cap: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::on_request)]
    on_request: Option<OnRequest>,
    /// If false, only a request or a link opens the campaign. Defaults to true.
    #[serde(skip_serializing_if = "Option::is_none")]
    automatic: Option<bool>,
    /// Whether signed-out visitors get the campaign too. It cannot have variants then.
    #[serde(skip_serializing_if = "Option::is_none")]
    visitors: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    goal: Option<GoalBody>,
    // Raw values keep the payload's text.
    #[schema(schema_with = enums::campaign_engagement)]
    engagement: BTreeMap<String, Box<RawValue>>,
    /// Each user is assigned one variant. Only their payloads can change after the first assignment.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<VariantBody>>, min_items = 2, max_items = 8)]
    variants: Vec<VariantBody>,
}

impl From<&CampaignSpec> for Definition {
    fn from(spec: &CampaignSpec) -> Definition {
        let all = serde_json::to_string(&CampaignEngagement::of(&spec.engagement)).expect("an engagement serializes");
        let mut engagement: BTreeMap<String, Box<RawValue>> = serde_json::from_str(&all).expect("an engagement is a JSON object");
        let (steps, settle_on): (Option<u8>, Option<SettleOn>) = campaign_defaults(&spec.engagement).unzip();
        let defaults = serde_json::json!({
            "steps": steps, "settle_on": settle_on, "targets": Targets::Active, "window": FOREVER, "priority": 0, "max_offers": 0,
        });
        engagement.retain(|name, value| name == "payload" || value.get() != Value::to_string(&defaults[name]));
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
        Definition {
            name: name.clone(),
            draft: is_draft.then_some(true),
            audience: AudienceBody::from(&spec.audience),
            percent: rollout.and_then(percent),
            trigger: trigger.as_ref().map(trigger_as_given),
            starts_at: spec.starts_at.map(|at| at.0),
            ends_at: spec.ends_at.map(|at| at.0),
            stop_after: stop_after(spec),
            again: None,
            record: record.clone(),
            variants: variants.iter().map(VariantBody::from).collect(),
            goal: goal.as_ref().map(|goal| GoalBody::new(goal, *goal_tuning)),
            remember: remember.clone(),
            personalize: personalize.clone(),
            ignore_cap: ignores_cap.then_some(true),
            on_request: *on_request,
            automatic: is_manual.then_some(false),
            visitors: is_for_visitors.then_some(true),
            engagement,
        }
    }
}

/// Omits a default `expires`, because only that one is extended for a user who is not in the app.
fn trigger_as_given(trigger: &Trigger) -> TriggerBody {
    let body = TriggerBody::from(trigger);
    TriggerBody { expires: body.expires.filter(|_| !trigger.waits_for_visit), ..body }
}

/// One version of a campaign, or its control group. A `payload` replaces the campaign's, and needs the same steps and
/// question IDs.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignVariant)]
pub(crate) struct VariantBody {
    #[schema(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
    /// The share of users, relative to the other variants.
    #[schema(minimum = 1, maximum = 10_000)]
    weight: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::payload)]
    payload: Option<Box<RawValue>>,
    /// Whether the variant's users are offered nothing. At most one variant is the control.
    #[serde(skip_serializing_if = "Option::is_none")]
    control: Option<bool>,
}

impl From<&Variant> for VariantBody {
    fn from(Variant { id, weight, payload, is_control }: &Variant) -> VariantBody {
        VariantBody {
            id: id.to_string(),
            weight: *weight,
            payload: payload.as_ref().and_then(raw_json),
            control: is_control.then_some(true),
        }
    }
}

/// The event that counts as a conversion, at most once per user.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CampaignGoal)]
pub(crate) struct GoalBody {
    /// The event's name.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    event: String,
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::condition_option)]
    condition: Option<Box<RawValue>>,
    /// How long after the user's assignment the event counts. 1s to 365d. Defaults to 3d.
    #[schema(value_type = Option<String>, pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("3d"))]
    within: String,
    /// The number of users in a variant and the baseline together for which their interval is tightest. Defaults to
    /// 5000. An edit that omits it keeps it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1_000_000_000, examples(500))]
    tuning: Option<u32>,
}

impl GoalBody {
    pub(super) fn new(Goal { event, condition, within }: &Goal, tuning: Option<u32>) -> GoalBody {
        GoalBody { event: event.to_string(), condition: condition.as_ref().map(condition_json), within: duration::format(*within), tuning }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use serde_json::{Map, json};
    use utoipa::PartialSchema as _;

    use super::*;
    use crate::http::api::campaigns::bodies::CampaignBody;
    use crate::ledger::campaign::Campaign;
    use crate::ledger::campaign::registry::CampaignView;
    use crate::ledger::campaign::totals::Totals;
    use crate::ledger::model::ids::EngagementId;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::model::version::Version;
    use crate::protocol::api::campaign::{FIELDS, read};
    use crate::services::campaigns::Storage;

    type Body = Map<String, Value>;

    /// Returns a definition for each optional field, with a value other than its default.
    fn examples() -> Vec<Body> {
        let settings = [
            json!({"starts_at": 4_000_000_000_000_u64}),
            json!({"ends_at": 4_000_000_000_000_u64}),
            json!({"stop_after": {"completed": 5}}),
            json!({"name": "NPS"}),
            json!({"draft": true}),
            json!({"percent": 12.5}),
            json!({"trigger": {"event": "paid", "match": {"plan": "pro"}, "count": 2, "delay": "10s", "expires": "2h"}}),
            json!({"record": ["plan"]}),
            json!({"variants": [{"id": "a", "weight": 1}, {"id": "b", "weight": 2, "control": true}]}),
            json!({"goal": {"event": "paid", "match": {"plan": "pro"}, "within": "2h"}}),
            json!({"goal": {"event": "paid", "within": "2h", "tuning": 500}}),
            json!({"remember": ["score"]}),
            json!({"personalize": ["company"]}),
            json!({"ignore_cap": true}),
            json!({"on_request": "repeat"}),
            json!({"automatic": false}),
            json!({"visitors": true}),
        ];
        let payload = json!({"kind": "survey", "questions": [{"id": "score", "type": "rating", "score": "nps", "title": "How was it?"}]});
        let complete = |mut body: Value| {
            body["audience"] = json!("everyone");
            body["engagement"] = json!({"payload": payload});
            serde_json::from_value(body).unwrap()
        };
        settings.into_iter().map(complete).collect()
    }

    fn parse(body: &Body) -> CampaignSpec {
        read(&serde_json::to_vec(body).unwrap(), &EngagementId::parse("nps").unwrap(), &[]).unwrap().0
    }

    fn response(spec: CampaignSpec) -> Value {
        let campaign = Campaign {
            spec,
            number: 1,
            edition: 1,
            revision: 1,
            content_revision: 1,
            round: 0,
            is_paused: false,
            ended: None,
            created_at: LedgerTime(0),
            winner: None,
            is_filled: false,
        };
        json!(CampaignBody::new(CampaignView { campaign: Arc::new(campaign), totals: Totals::default() }, &Storage::default()))
    }

    #[test]
    fn every_field_is_parsed_and_described() {
        let examples = examples();
        let accepted: BTreeSet<&str> = FIELDS.iter().copied().collect();
        // A definition never has `again`, because its PUT must change nothing.
        let covered: BTreeSet<&str> = examples.iter().flat_map(Map::keys).map(String::as_str).chain(["again"]).collect();
        assert_eq!(covered, accepted, "every field needs an example");
        let schema = json!(Definition::schema());
        assert_eq!(schema["properties"].as_object().unwrap().keys().map(String::as_str).collect::<BTreeSet<_>>(), accepted);
        assert_eq!(schema["additionalProperties"], false);

        let stored: Vec<Value> = examples.iter().map(|body| json!(parse(body).options)).collect();
        for (name, default) in json!(CampaignOptions::default()).as_object().unwrap() {
            assert!(stored.iter().any(|options| options[name] != *default), "no example sets the stored field `{name}`");
        }
    }

    #[test]
    fn every_field_is_stored_and_returned() {
        let schema = json!(CampaignBody::schema());
        for body in examples() {
            let stored: CampaignSpec = postcard::from_bytes(&postcard::to_vec(&parse(&body)).unwrap()).unwrap();
            assert_eq!(json!(Definition::from(&stored)), json!(body));
            let response = response(stored);
            // The response's engagement also has the defaults.
            for (name, value) in body.iter().filter(|(name, _)| *name != "engagement") {
                assert_eq!(response[name], *value, "`{name}` in the response");
                assert!(schema["properties"][name].is_object(), "`{name}` in the response's schema");
            }
        }
    }

    #[test]
    fn older_rules_are_sent_only_the_fields_that_they_have() {
        for body in examples() {
            let spec = parse(&body);
            // The count follows the marker of the extended form.
            let count = postcard::to_vec(&spec.options).unwrap()[1];
            for (version, known_count) in [(Version::SEVENTH, 5), (Version::EIGHTH, 9)] {
                assert!(spec.version() > version || count <= known_count, "{version:?} cannot decode {count} fields: {body:?}");
            }
        }
    }
}
