//! The words that fields may hold: a schema with a name for each list, so that generated clients have one type for it wherever it stands. The ledger's own types know
//! nothing of OpenAPI, so the lists are made of them here.

use serde::Serialize;
use serde_json::Value;
use utoipa::openapi::schema::SchemaType;
use utoipa::openapi::{Array, ArrayBuilder, Object, ObjectBuilder, OneOfBuilder, Ref, Schema, Type};

use crate::ledger::campaign::CampaignState;
use crate::ledger::model::engagement::{Scope, SettleOn, Targets};
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ports::members::NodeState;
use crate::protocol::code::Code;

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

/// An id as JSON Schema can say it; that its length counts in bytes it can't.
pub const ID_PATTERN: &str = r"^[^\u0000-\u001f\u007f-\u009f]+$";

/// The lists that the messages of clients use too, by their names.
pub fn of_messages() -> Vec<(&'static str, Object)> {
    vec![
        ("State", one_of("The state of a delivery.", &STATES)),
        ("Scope", one_of("What a key counts for: the person, or each device.", &[Scope::User, Scope::Device])),
        ("SettleOn", one_of("Which ack is the end of a delivery.", &[SettleOn::Shown, SettleOn::Completed])),
    ]
}

/// All others.
pub fn of_api() -> Vec<(&'static str, Object)> {
    let published = ["queued", "duplicate", "updated", "sent"];
    let of_item: Vec<&str> = published.into_iter().chain(["error"]).collect();
    vec![
        ("Reason", one_of("Why a delivery ended without the person's doing.", &Reason::ALL)),
        ("Targets", one_of("Who is offered a delivery: one device at a time, or every connected one.", &[Targets::Active, Targets::All])),
        ("Mode", one_of("How a publish is delivered.", &["standard", "fire_and_forget"])),
        (
            "PublishStatus",
            one_of(
                "`queued`: it is committed. `duplicate`: it was before, and nothing changed. `updated`: its payload is another one now. `sent`: it was handed to connected devices.",
                &published,
            ),
        ),
        ("ItemStatus", one_of("As `PublishStatus`, or `error`: see `code`.", &of_item)),
        ("Outcome", one_of("What happened to a delivery.", &OutcomeKind::ALL)),
        ("WaitsFor", one_of("What a delivery waits for.", &["not_before", "snooze", "spacing", "group"])),
        (
            "CampaignState",
            one_of("How a campaign is.", &[CampaignState::Scheduled, CampaignState::Running, CampaignState::Paused, CampaignState::Ended]),
        ),
        ("AudienceWord", one_of("Whom a campaign is for, in a word.", &["everyone", "listed"])),
        (
            "ListedStatus",
            one_of(
                "`listed`: the person is named. `duplicate`: that was so before. `error`: see `code`.",
                &["listed", "duplicate", "error"],
            ),
        ),
        ("NodeState", one_of("How a node is.", &NodeState::ALL)),
        ("HealthStatus", one_of("How the process is.", &["ok", "ready"])),
        ("Code", one_of("The stable word of an error.", &Code::ALL.map(Code::name))),
    ]
}

fn one_of<T: Serialize>(about: &str, words: &[T]) -> Object {
    let words: Vec<Value> = words.iter().map(|word| serde_json::to_value(word).expect("a word is a text")).collect();
    ObjectBuilder::new().schema_type(Type::String).description(Some(about)).enum_values(Some(words)).build()
}

/// Of a field that may be `null`.
fn or_null(name: &str, about: &str) -> OneOfBuilder {
    let null = ObjectBuilder::new().schema_type(Type::Null);
    let about = (!about.is_empty()).then_some(about);
    OneOfBuilder::new().item(Ref::from_schema_name(name)).item(null).description(about)
}

/// An id.
pub fn id() -> Object {
    ObjectBuilder::new().schema_type(Type::String).min_length(Some(1)).max_length(Some(128)).pattern(Some(ID_PATTERN)).build()
}

/// What each person of a campaign is delivered.
pub fn campaign_engagement() -> Ref {
    Ref::from_schema_name("EngagementOfCampaign")
}

/// What a delivery waits for.
pub fn waits_for() -> Ref {
    Ref::from_schema_name("WaitsFor")
}

/// How a campaign is.
pub fn campaign_state() -> Ref {
    Ref::from_schema_name("CampaignState")
}

/// What became of naming a person.
pub fn listed_status() -> Ref {
    Ref::from_schema_name("ListedStatus")
}

/// Which ack is the end of a delivery.
pub fn settle_on() -> Ref {
    Ref::from_schema_name("SettleOn")
}

/// Whom a campaign is for.
pub fn audience() -> OneOfBuilder {
    let words = Ref::from_schema_name("AudienceWord");
    // As tokens have them. A single one may stand by itself.
    let value = || ObjectBuilder::new().schema_type(SchemaType::from_iter([Type::String, Type::Number, Type::Boolean]));
    let values = OneOfBuilder::new().item(value()).item(ArrayBuilder::new().items(value()).min_items(Some(1)));
    let of_key = ObjectBuilder::new().schema_type(Type::Object).additional_properties(Some(Schema::OneOf(values.build())));
    let tags = ObjectBuilder::new().schema_type(Type::Object).property("tags", of_key).required("tags");
    let about = "`everyone` who is connected or connects; `listed`: who is named by POST …/users; or who has one of these values for each of these tags.";
    OneOfBuilder::new().item(words).item(tags).description(Some(about))
}

/// The states of a delivery.
pub fn state() -> Ref {
    Ref::from_schema_name("State")
}

/// How a node is.
pub fn node_state() -> Ref {
    Ref::from_schema_name("NodeState")
}

/// Why a delivery ended without the person's doing; `null` when it didn't.
pub fn reason() -> OneOfBuilder {
    or_null("Reason", "")
}

/// What a key counts for.
pub fn scope() -> Ref {
    Ref::from_schema_name("Scope")
}

/// Who is offered a delivery.
pub fn targets() -> Ref {
    Ref::from_schema_name("Targets")
}

/// What a key counts for, in a publish.
pub fn scope_option() -> OneOfBuilder {
    or_null("Scope", "One delivery for the person, or one for each device; `user` when left out.")
}

/// Who is offered it, in a publish.
pub fn targets_option() -> OneOfBuilder {
    or_null("Targets", "One holder at a time, or every connected device; `active` when left out.")
}

/// Which ack settles, in a publish.
pub fn settle_on_option() -> OneOfBuilder {
    or_null("SettleOn", "Which ack is the end of it; `shown` with one step, `completed` with more, when left out.")
}

/// How it is delivered, in a publish.
pub fn mode_option() -> OneOfBuilder {
    or_null("Mode", "`standard` when left out. `fire_and_forget` takes `id`, `payload` and `targets` only.")
}

/// What happened.
pub fn outcome() -> Ref {
    Ref::from_schema_name("Outcome")
}

/// A list of what became of deliveries.
pub fn outcomes() -> Array {
    ArrayBuilder::new().items(outcome()).build()
}

/// What became of a publish.
pub fn publish_status() -> Ref {
    Ref::from_schema_name("PublishStatus")
}

/// What became of an item.
pub fn item_status() -> Ref {
    Ref::from_schema_name("ItemStatus")
}

/// What `/healthz` and `/readyz` say.
pub fn health() -> Ref {
    Ref::from_schema_name("HealthStatus")
}

/// Any JSON.
pub fn any_json() -> Object {
    ObjectBuilder::new().schema_type(SchemaType::AnyValue).build()
}

/// What is published.
pub fn payload() -> Object {
    let about = "Any JSON; up to 16 KiB of text. Handed to devices as it was sent.";
    ObjectBuilder::new().schema_type(SchemaType::AnyValue).description(Some(about)).build()
}

/// JSON, as the text of an event.
pub fn json_text() -> Object {
    ObjectBuilder::new().schema_type(Type::String).content_media_type("application/json").build()
}

/// A device's id.
pub fn device_id() -> Object {
    ObjectBuilder::new().schema_type(Type::String).min_length(Some(1)).max_length(Some(64)).pattern(Some(ID_PATTERN)).build()
}

/// The codes of problems.
pub fn code() -> Ref {
    Ref::from_schema_name("Code")
}

/// The code of an item that was refused.
pub fn code_option() -> OneOfBuilder {
    or_null("Code", "Of an `error`: the stable word, as in a problem document.")
}
