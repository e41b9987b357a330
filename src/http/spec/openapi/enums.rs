//! Named enum schemas and helpers for `schema_with`. Naming each enum gives generated clients a single type for it. The
//! schemas are built here because the ledger's types do not depend on OpenAPI.

use serde::Serialize;
use serde_json::Value;
use utoipa::openapi::schema::{AdditionalProperties, SchemaType};
use utoipa::openapi::{Array, ArrayBuilder, Object, ObjectBuilder, OneOfBuilder, Ref, Schema, Type};

use crate::interfaces::health::HealthState;
use crate::interfaces::members::NodeState;
use crate::ledger::campaign::CampaignState;
use crate::ledger::campaign::options::OnRequest;
use crate::ledger::model::engagement::{Scope, SettleOn, Targets};
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::reads::explain::Cause;
use crate::ledger::reads::usage::ValueType;
use crate::protocol::code::Code;
use crate::services::campaigns::statistics::Verdict;
use crate::services::webhooks::RESPONSE_DELETED;

const STATES: [State; 9] = [
    State::Queued,
    State::Offered,
    State::Shown,
    State::InProgress,
    State::Completed,
    State::Dismissed,
    State::Expired,
    State::Withdrawn,
    State::Dropped,
];

/// Pattern for IDs. JSON Schema cannot express that the length limit is in bytes.
pub(crate) const ID_PATTERN: &str = r"^[^\u0000-\u001f\u007f-\u009f]+$";

/// Returns the enums that client messages also use, by name.
pub(crate) fn of_messages() -> Vec<(&'static str, Object)> {
    vec![
        ("State", one_of("The state of a delivery.", &STATES)),
        ("Scope", one_of("Whether an engagement is delivered once per user or once per device.", &[Scope::User, Scope::Device])),
        ("SettleOn", one_of("The ack that settles a delivery.", &[SettleOn::Shown, SettleOn::Completed])),
        (
            "Resume",
            one_of(
                "When the client may show a delivery after deferring it. If an offer has none, the client must not send `defer`.",
                &["immediately", "after_grant"],
            ),
        ),
    ]
}

/// Returns the enums and maps that only the HTTP API uses, by name.
pub(crate) fn of_api() -> Vec<(&'static str, Object)> {
    let published = ["queued", "duplicate", "updated", "expired", "sent"];
    let of_item: Vec<&str> = published.into_iter().chain(["error"]).collect();
    let of_webhook: Vec<&str> = OutcomeKind::ALL.into_iter().map(OutcomeKind::as_str).chain([RESPONSE_DELETED]).collect();
    vec![
        ("Reason", one_of("Why a delivery ended without a user action.", &Reason::ALL)),
        (
            "Targets",
            one_of("Whether a delivery is offered to one device at a time or to all connected devices.", &[Targets::Active, Targets::All]),
        ),
        ("Mode", one_of("How a publish is delivered.", &["standard", "fire_and_forget"])),
        (
            "PublishStatus",
            one_of(
                "`queued`: committed. `duplicate`: already published, nothing changed. `updated`: the payload was replaced. `expired`: `expires_at` has passed, nothing is shown. `sent`: passed to the connected devices.",
                &published,
            ),
        ),
        ("ItemStatus", one_of("A `PublishStatus`, or `error` (see `code`).", &of_item)),
        ("Outcome", one_of("The type of an outcome.", &OutcomeKind::ALL)),
        ("WebhookOutcome", one_of("An `Outcome`, or `response_deleted` for the deletions in the feed of changed responses.", &of_webhook)),
        ("WaitsFor", one_of("Why a delivery is held back.", &["not_before", "snooze", "spacing", "group", "app", "cap"])),
        (
            "CampaignState",
            one_of(
                "The state of a campaign.",
                &[CampaignState::Scheduled, CampaignState::Running, CampaignState::Paused, CampaignState::Ended, CampaignState::Draft],
            ),
        ),
        ("ExplainReason", one_of("The main reason why a campaign is or is not shown to a user.", &Cause::ALL)),
        ("OnRequest", one_of("What a request does after the user has completed the campaign.", &[OnRequest::Once, OnRequest::Repeat])),
        ("Condition", condition()),
        ("Verdict", one_of("How a variant compares with the baseline.", &[Verdict::Better, Verdict::Worse, Verdict::Undecided])),
        (
            "ValueType",
            one_of("The type of an attribute's value.", &[ValueType::String, ValueType::Number, ValueType::Boolean, ValueType::List]),
        ),
        (
            "AttributePatch",
            values_by_name(
                "Attributes to set. `null` removes one, and those below its name.",
                OneOfBuilder::new().item(ObjectBuilder::new().schema_type(Type::Null)),
            ),
        ),
        ("AudienceWord", one_of("A campaign audience without tags or a condition.", &["everyone", "listed"])),
        (
            "ListedStatus",
            one_of(
                "`listed`: the user was added. `duplicate`: the user was already listed. With `undo`, `removed`: the user was removed, and `unchanged`: the user was not listed. `error`: see `code`.",
                &["listed", "duplicate", "removed", "unchanged", "error"],
            ),
        ),
        ("HealthState", one_of("`unavailable` if a shard rejects writes, and `degraded` for any other problem.", &HealthState::ALL)),
        ("NodeState", one_of("The state of a node.", &NodeState::ALL)),
        ("HealthStatus", one_of("The result of a health check.", &["ok", "ready"])),
        ("Code", one_of("Stable error code.", &Code::ALL.map(Code::name))),
    ]
}

fn one_of<T: Serialize>(about: &str, variants: &[T]) -> Object {
    let variants: Vec<Value> = variants.iter().map(|word| serde_json::to_value(word).expect("enum values serialize as strings")).collect();
    ObjectBuilder::new().schema_type(Type::String).description(Some(about)).enum_values(Some(variants)).build()
}

/// Builds a nullable reference to a named schema.
fn or_null(name: &str, about: &str) -> OneOfBuilder {
    let null = ObjectBuilder::new().schema_type(Type::Null);
    let about = (!about.is_empty()).then_some(about);
    OneOfBuilder::new().item(Ref::from_schema_name(name)).item(null).description(about)
}

/// Schema of a user or engagement ID.
pub(crate) fn id() -> Object {
    ObjectBuilder::new().schema_type(Type::String).min_length(Some(1)).max_length(Some(128)).pattern(Some(ID_PATTERN)).build()
}

/// Schema of a campaign's engagement.
pub(crate) fn campaign_engagement() -> Ref {
    Ref::from_schema_name("EngagementOfCampaign")
}

/// Schema of the reason why a delivery is held back.
pub(crate) fn waits_for() -> Ref {
    Ref::from_schema_name("WaitsFor")
}

/// Schema of a campaign's state.
pub(crate) fn campaign_state() -> Ref {
    Ref::from_schema_name("CampaignState")
}

/// Schema of the result of adding a user to a campaign.
pub(crate) fn listed_status() -> Ref {
    Ref::from_schema_name("ListedStatus")
}

/// Schema of `settle_on` in a response.
pub(crate) fn settle_on() -> Ref {
    Ref::from_schema_name("SettleOn")
}

/// Schema of a campaign's audience.
pub(crate) fn audience() -> OneOfBuilder {
    let variants = Ref::from_schema_name("AudienceWord");
    // Tag values have the same types as in tokens. A single value does not need an array.
    let values = OneOfBuilder::new().item(scalar()).item(ArrayBuilder::new().items(scalar()).min_items(Some(1)));
    let of_key = ObjectBuilder::new().schema_type(Type::Object).additional_properties(Some(Schema::OneOf(values.build())));
    let tags = ObjectBuilder::new().schema_type(Type::Object).property("tags", of_key).required("tags");
    let about = "`everyone`: all users who connect while the campaign runs. `listed`: users added with POST …/users. `tags`: users who have one of the given values for every given tag. `match`: users whose tags and stored attributes match the condition.";
    let condition = ObjectBuilder::new().schema_type(Type::Object).property("match", Ref::from_schema_name("Condition")).required("match");
    OneOfBuilder::new().item(variants).item(tags).item(condition).description(Some(about))
}

/// Schema of a campaign's `on_request`.
pub(crate) fn on_request() -> OneOfBuilder {
    or_null("OnRequest", "Lets users open the campaign themselves. After a completion, only `repeat` opens it again.")
}

/// Schema of an optional condition.
pub(crate) fn condition_option() -> OneOfBuilder {
    or_null("Condition", "A test of the event's properties.")
}

/// Schema of an engagement's optional condition on devices.
pub(crate) fn show_on_option() -> OneOfBuilder {
    or_null(
        "Condition",
        "A test of the `context` in a device's hello, up to 1 KiB. Only matching devices are offered the engagement. A campaign whose payload is a tour defaults to `{\"platform\":\"web\"}`.",
    )
}

/// Schema of the reason why a campaign is or is not shown.
pub(crate) fn explain_reason() -> Ref {
    Ref::from_schema_name("ExplainReason")
}

/// Schema of a variant's verdict.
pub(crate) fn verdict() -> Ref {
    Ref::from_schema_name("Verdict")
}

/// Schema of a device's tags, or of the attributes of a response.
pub fn attributes() -> Object {
    let about = "A device's token tags, as strings. A response has the tags of the device that began it, and the stored attributes that its campaign lists in `record`.";
    values_by_name(about, OneOfBuilder::new())
}

/// Schema of a user's stored attributes.
pub(crate) fn stored_attributes() -> Object {
    values_by_name("The user's stored attributes.", OneOfBuilder::new())
}

/// Schema of a change of attributes.
pub(crate) fn attribute_patch() -> Ref {
    Ref::from_schema_name("AttributePatch")
}

/// Schema of the types that an attribute has.
pub(crate) fn value_types() -> Array {
    ArrayBuilder::new().items(Ref::from_schema_name("ValueType")).description(Some("A token tag is a string or a list.")).build()
}

/// Schema of an attribute's common values.
pub(crate) fn shared_values() -> Array {
    let about = "The values and list elements that at least five sampled users share, most common first.";
    ArrayBuilder::new().items(scalar()).description(Some(about)).build()
}

/// Builds an object whose values are scalars, lists of scalars, or one of `others`.
fn values_by_name(about: &str, others: OneOfBuilder) -> Object {
    let values = Schema::OneOf(others.item(scalar()).item(ArrayBuilder::new().items(scalar())).build());
    ObjectBuilder::new().schema_type(Type::Object).additional_properties(Some(values)).description(Some(about)).build()
}

fn scalar() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(SchemaType::from_iter([Type::String, Type::Number, Type::Boolean]))
}

fn condition() -> Object {
    let about = "A condition in GrowthBook's format, such as `{\"seats\":{\"$gt\":5}}`, with up to 100 operators, 8 levels and 16 KiB. The operators are `$eq $ne $in $nin $gt $gte $lt $lte $exists $and $or $not`, `$contains $startsWith $endsWith` for text, `$veq $vne $vgt $vgte $vlt $vlte` for versions, and `$olderThan $newerThan` for dates. All except `$eq` and `$ne` compare by meaning, so `3` equals `\"3\"`. In an audience, `$campaign` has the `id` of a campaign and a `match` on the user's `state`, `at`, `variant` and `answer.<question>` in it.";
    ObjectBuilder::new()
        .schema_type(Type::Object)
        .additional_properties(Some(AdditionalProperties::FreeForm(true)))
        .description(Some(about))
        .build()
}

/// Schema of a delivery's state.
pub(crate) fn state() -> Ref {
    Ref::from_schema_name("State")
}

/// Schema of a node's state.
pub(crate) fn node_state() -> Ref {
    Ref::from_schema_name("NodeState")
}

/// Schema of a cluster's health state.
pub(crate) fn health_state() -> Ref {
    Ref::from_schema_name("HealthState")
}

/// Schema of the reason why a delivery ended. `null` unless it ended without a user action.
pub(crate) fn reason() -> OneOfBuilder {
    or_null("Reason", "")
}

/// Schema of `scope` in a response.
pub(crate) fn scope() -> Ref {
    Ref::from_schema_name("Scope")
}

/// Schema of `targets` in a response.
pub(crate) fn targets() -> Ref {
    Ref::from_schema_name("Targets")
}

/// Schema of `scope` in a publish.
pub(crate) fn scope_option() -> OneOfBuilder {
    or_null("Scope", "Deliver once per user or once per device. Defaults to `user`.")
}

/// Schema of `targets` in a publish.
pub(crate) fn targets_option() -> OneOfBuilder {
    or_null("Targets", "Offer to one device at a time or to all connected devices. Defaults to `active`.")
}

/// Schema of `settle_on` in a publish.
pub(crate) fn settle_on_option() -> OneOfBuilder {
    or_null("SettleOn", "The ack that settles the delivery. Defaults to `shown` for one step and to `completed` for several.")
}

/// Schema of `mode` in a publish.
pub(crate) fn mode_option() -> OneOfBuilder {
    or_null("Mode", "Defaults to `standard`. `fire_and_forget` accepts only `id`, `payload` and `targets`.")
}

/// Schema of an outcome type.
pub fn outcome() -> Ref {
    Ref::from_schema_name("Outcome")
}

/// Schema of a webhook's list of outcome types.
pub fn outcomes() -> Array {
    ArrayBuilder::new().items(Ref::from_schema_name("WebhookOutcome")).max_items(Some(OutcomeKind::ALL.len() + 1)).build()
}

/// Schema of a webhook's optional condition.
pub(crate) fn answers_condition_option() -> OneOfBuilder {
    or_null("Condition", "A test of `answer.<question>`, up to 4 KiB. Outcomes without answers never match.")
}

/// Schema of a publish status.
pub(crate) fn publish_status() -> Ref {
    Ref::from_schema_name("PublishStatus")
}

/// Schema of a bulk item's status.
pub(crate) fn item_status() -> Ref {
    Ref::from_schema_name("ItemStatus")
}

/// Schema of the status returned by `/healthz` and `/readyz`.
pub fn health() -> Ref {
    Ref::from_schema_name("HealthStatus")
}

/// Schema of any JSON value.
pub(crate) fn any_json() -> Object {
    ObjectBuilder::new().schema_type(SchemaType::AnyValue).build()
}

/// Schema of an engagement's payload.
pub(crate) fn payload() -> Object {
    let about = "Any JSON value, up to 16 KiB. Devices receive it unchanged, unless a campaign has `personalize`.";
    ObjectBuilder::new().schema_type(SchemaType::AnyValue).description(Some(about)).build()
}

/// Schema of a string that contains JSON.
pub(crate) fn json_text() -> Object {
    ObjectBuilder::new().schema_type(Type::String).content_media_type("application/json").build()
}

/// Schema of a device ID.
pub(crate) fn device_id() -> Object {
    ObjectBuilder::new().schema_type(Type::String).min_length(Some(1)).max_length(Some(64)).pattern(Some(ID_PATTERN)).build()
}

/// Schema of an error code.
pub(crate) fn code() -> Ref {
    Ref::from_schema_name("Code")
}

/// Schema of a rejected item's error code.
pub(crate) fn code_option() -> OneOfBuilder {
    or_null("Code", "For `error`: the stable error code, as in a problem document.")
}
