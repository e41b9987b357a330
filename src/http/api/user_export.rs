//! `GET /v1/users/{user}/export`: everything held about one user, as one JSON document. The lists of responses and
//! outcomes are streamed, because only the size of the stores limits them. `/responses` returns only the responses.

use std::collections::BTreeMap;
use std::sync::Arc;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures_util::stream::{self, LocalBoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::State;
use crate::ledger::model::view::DeliveryView;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::reads::export::{CampaignExport, UserExtras, UserState};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::responses::{Response, ResponseKey};
use crate::protocol::api::cursor::Cursor;
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;
use crate::util::clock;

use super::campaigns::responses::{ResponseLine, empty_object};
use super::delivery_responses::{DeliveryBody, OutcomeLine, raw_json};
use super::outcomes::json_line;
use super::responses::DeviceBody;
use super::users::device_body;
use crate::http::export::{self, json};
use crate::http::middleware::limits::Permit;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;

/// Everything held about one user.
// The last three lists are always empty here. They describe the fields that `document` appends.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct UserExport<'a> {
    #[schema(value_type = String)]
    pub user: &'a UserId,
    pub exported_at: u64,
    /// The ID that this user was merged into. Export that ID to get the rest of the user's data.
    #[schema(value_type = Option<String>)]
    pub merged_into: Option<UserId>,
    /// The IDs that were merged into this user. Their responses and outcomes are included.
    #[schema(value_type = Vec<String>)]
    pub merged_ids: Vec<UserId>,
    #[schema(schema_with = enums::attributes)]
    pub tags: Box<RawValue>,
    /// Other token tags, with which open campaigns were offered. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub offered_tags: Vec<OfferedTags>,
    #[schema(schema_with = enums::stored_attributes)]
    pub attributes: Map<String, Value>,
    pub triggers: Vec<TriggerCount>,
    pub experiments: Vec<ExportedAssignment>,
    pub remembered: Vec<RememberedResult>,
    pub imported: Vec<ImportedCompletion>,
    pub event_properties: Vec<EventProperties>,
    /// Tokens issued before this time are rejected.
    pub signed_out_before: Option<u64>,
    /// The campaigns that list the user.
    #[schema(value_type = Vec<String>)]
    pub listed_in: Vec<EngagementId>,
    /// The engagements of each group that the user saw last.
    pub shown: Vec<ShownInGroup>,
    /// The times of the showings that the global cap counts.
    pub cap_showings: Vec<u64>,
    pub devices: Vec<DeviceBody>,
    pub deliveries: Vec<ExportedDelivery>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub responses: Vec<ExportedResponse>,
    /// Stored records of surveys that the user dismissed or finished without sending data.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub unanswered: Vec<ExportedResponse>,
    /// The retained outcomes, oldest first for each ID. Only the part of a cursor before the dot is significant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub outcomes: Vec<OutcomeLine<'a>>,
}

/// The token tags of a device when it was offered a campaign.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct OfferedTags {
    pub campaign: String,
    #[schema(schema_with = enums::attributes)]
    pub tags: Box<RawValue>,
}

/// The number of the user's events that count towards a campaign's trigger.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct TriggerCount {
    pub campaign: String,
    pub count: u32,
}

/// The user's part in a campaign with variants or a goal.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ExportedAssignment {
    pub campaign: String,
    /// `null` if the campaign has no variants.
    pub variant: Option<String>,
    pub assigned_at: u64,
    pub converted: bool,
    pub converted_at: Option<u64>,
}

/// The user's result in a campaign, which is kept for follow-ups.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct RememberedResult {
    pub campaign: String,
    #[schema(schema_with = enums::state)]
    pub state: State,
    /// When the delivery settled.
    pub at: Option<u64>,
    /// The remembered answers by question ID.
    pub answers: BTreeMap<String, Value>,
}

/// A campaign that the user is marked as having finished in another tool.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ImportedCompletion {
    pub campaign: String,
    pub at: u64,
}

/// The recorded properties of an event that triggered a campaign, which are kept until no answer can arrive.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct EventProperties {
    pub campaign: String,
    pub properties: BTreeMap<String, Value>,
}

/// When an engagement of a group was shown.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ShownInGroup {
    pub group: String,
    pub id: String,
    pub at: u64,
}

/// A delivery in a user's export.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ExportedDelivery {
    #[serde(flatten)]
    pub delivery: DeliveryBody,
    /// Present while the delivery is open, unless it belongs to a campaign.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::any_json)]
    pub payload: Option<Box<RawValue>>,
}

/// A response in a user's export.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ExportedResponse {
    /// The campaign's ID.
    pub campaign: String,
    #[serde(flatten)]
    pub response: ResponseLine,
}

/// A user's responses.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct UserResponses {
    /// The IDs that were merged into this user. Their responses are included.
    #[schema(value_type = Vec<String>)]
    pub merged_ids: Vec<UserId>,
    // Always empty here, because `document` appends the list.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = true)]
    pub responses: Vec<ExportedResponse>,
}

/// Export a user
///
/// Returns everything that the cluster holds about the user, including the responses and outcomes of merged IDs. It
/// also works for a user of whom only responses or outcomes remain.
#[utoipa::path(
    get, path = "/v1/users/{user}/export", tag = "users", operation_id = "exportUser",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The user's data.", body = UserExport),
        (status = 404, description = "`not_found`: nothing is held about this ID."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let user = input::user(&request)?;
    let (state, sources) = export::scan(find(&api, &campaigns, &user)).await?;
    let reply = api.read.targeting(api.read.shard_of(&user), &TargetingQuery::Extras(user.clone())).await?;
    let TargetingReply::Extras(extras) = reply else { return Err(ReadError.into()) };
    let unanswered = sources.records(|response| response.record.data.is_none());
    let lists = vec![array("responses", sources.responses()), array("unanswered", unanswered), array("outcomes", sources.outcomes())];
    Ok(document(json::line(&UserExport::new(&api, &user, state, extras)), lists, permit))
}

/// List a user's responses
///
/// Returns the user's stored responses to all campaigns.
#[utoipa::path(
    get, path = "/v1/users/{user}/responses", tag = "users", operation_id = "userResponses",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The responses, unordered.", body = UserResponses),
        (status = 404, description = "`not_found`: nothing is held about this ID."),
    ),
)]
pub async fn responses(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let (state, sources) = export::scan(find(&api, &campaigns, &input::user(&request)?)).await?;
    let head = json::line(&UserResponses { merged_ids: state.merged_ids, responses: Vec::new() });
    Ok(document(head, vec![array("responses", sources.responses())], permit))
}

/// Returns whether anything is stored under an ID.
pub(super) async fn holds_data(api: &Api, user: &UserId) -> Result<bool, Problem> {
    let first = api.read.export(user, 0).await?;
    if first.state.is_some() || !first.outcomes.is_empty() {
        return Ok(true);
    }
    Ok(responses_of(Arc::clone(&api.read), user.clone()).try_next().await?.is_some())
}

/// Reads the user's state, and checks that there is something to export.
async fn find(api: &Api, campaigns: &Campaigns, user: &UserId) -> Result<(UserState, Sources), Problem> {
    let first = api.read.export(user, 0).await?;
    let is_known = first.state.is_some() || !first.outcomes.is_empty();
    let state = first.state.unwrap_or_default();
    let sources = Sources {
        read: Arc::clone(&api.read),
        ids: std::iter::once(user).chain(&state.merged_ids).cloned().collect(),
        campaigns: Arc::new(campaigns.all().await?.iter().map(|view| (view.campaign.number, view.campaign.id().to_string())).collect()),
    };
    if !is_known && sources.records(|_| true).try_next().await?.is_none() {
        return Err(Problem::new(Code::NotFound, format!("no data is held about user {user:?}")));
    }
    Ok((state, sources))
}

impl<'a> UserExport<'a> {
    fn new(api: &Api, user: &'a UserId, state: UserState, extras: UserExtras) -> UserExport<'a> {
        let UserState {
            merged_into,
            merged_ids,
            tags,
            signed_out_before,
            listed_in,
            shown,
            devices,
            deliveries,
            payloads,
            attributes,
            triggers,
            campaigns,
            conversions,
            showings,
            offered_tags,
        } = state;
        let assignment = |export: &CampaignExport| {
            let (campaign, variant) = (export.id.to_string(), export.variant.as_ref().map(ToString::to_string));
            let converted_at = conversions.iter().find(|(id, _)| *id == export.id).map(|(_, at)| at.0);
            Some(ExportedAssignment { campaign, variant, assigned_at: export.assigned_at?.0, converted: export.is_converted, converted_at })
        };
        let result = |export: &CampaignExport| {
            let answers = export.answers.iter().map(|(question, answer)| (question.clone(), answer.to_json())).collect();
            Some(RememberedResult { campaign: export.id.to_string(), state: export.state?, at: export.settled_at.map(|at| at.0), answers })
        };
        let delivery = |view: &DeliveryView| {
            let payload = payloads.iter().find(|(id, _)| *id == view.id && !view.state.is_settled());
            ExportedDelivery { delivery: DeliveryBody::from(view), payload: payload.and_then(|(_, payload)| raw_json(payload)) }
        };
        UserExport {
            user,
            exported_at: clock::cluster_ms(),
            merged_into,
            merged_ids,
            tags: tags.as_ref().and_then(raw_json).unwrap_or_else(empty_object),
            offered_tags: offered_tags
                .iter()
                .map(|(id, tags)| OfferedTags { campaign: id.to_string(), tags: raw_json(tags).unwrap_or_else(empty_object) })
                .collect(),
            attributes: attributes.to_json(),
            triggers: triggers.into_iter().map(|(id, count)| TriggerCount { campaign: id.to_string(), count }).collect(),
            experiments: campaigns.iter().filter_map(assignment).collect(),
            remembered: campaigns.iter().filter_map(result).collect(),
            imported: extras.imports.iter().map(|(id, at)| ImportedCompletion { campaign: id.to_string(), at: at.0 }).collect(),
            event_properties: extras
                .event_values
                .iter()
                .map(|(id, values)| EventProperties { campaign: id.to_string(), properties: values.to_json().into_iter().collect() })
                .collect(),
            signed_out_before: signed_out_before.map(|seconds| seconds.saturating_mul(1_000)),
            listed_in,
            shown: shown
                .into_iter()
                .map(|(group, id, at)| ShownInGroup { group: group.to_string(), id: id.to_string(), at: at.0 })
                .collect(),
            cap_showings: showings.iter().map(|at| at.0).collect(),
            devices: devices.into_iter().map(|device| device_body(api, device)).collect(),
            deliveries: deliveries.iter().map(delivery).collect(),
            responses: Vec::new(),
            unanswered: Vec::new(),
            outcomes: Vec::new(),
        }
    }
}

/// Parts of the document, read on demand.
type Parts<T> = LocalBoxStream<'static, Result<T, ReadError>>;

/// Streams the JSON object `head`, with `lists` as its last fields.
fn document(mut head: String, lists: Vec<Parts<Bytes>>, permit: Permit) -> HttpResponse {
    head.pop();
    let chunks = literal(head).chain(stream::iter(lists).flatten()).chain(literal("}".to_owned())).boxed_local();
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store")).content_type("application/json");
    export::streamed(response, chunks, permit)
}

fn literal(text: String) -> Parts<Bytes> {
    stream::iter([Ok(Bytes::from(text))]).boxed_local()
}

/// Encodes a field whose value is an array of JSON texts.
fn array(name: &str, items: Parts<String>) -> Parts<Bytes> {
    let items = items.enumerate().map(|(index, item)| item.map(|item| Bytes::from(if index == 0 { item } else { format!(",{item}") })));
    literal(format!(",\"{name}\":[")).chain(items).chain(literal("]".to_owned())).boxed_local()
}

/// Reads the responses and outcomes of a user's IDs.
struct Sources {
    read: Arc<dyn Read>,
    ids: Vec<UserId>,
    /// Campaign IDs by number.
    campaigns: Arc<BTreeMap<u64, String>>,
}

impl Sources {
    /// Encodes the selected records of the response store.
    fn records(&self, is_selected: fn(&Response) -> bool) -> Parts<String> {
        let campaigns = Arc::clone(&self.campaigns);
        let encode = move |response: Response| {
            // The records of a removed campaign are about to be removed too.
            let campaign = campaigns.get(&response.key.campaign).filter(|_| is_selected(&response))?.clone();
            Some(json::line(&ExportedResponse { campaign, response: ResponseLine::from(&response) }))
        };
        let read = Arc::clone(&self.read);
        let responses = stream::iter(self.ids.clone()).flat_map(move |user| responses_of(Arc::clone(&read), user));
        responses.try_filter_map(move |response| std::future::ready(Ok(encode(response)))).boxed_local()
    }

    /// Encodes the records that have answers.
    fn responses(&self) -> Parts<String> {
        self.records(|response| response.record.data.is_some())
    }

    /// Encodes the outcomes.
    fn outcomes(&self) -> Parts<String> {
        let read = Arc::clone(&self.read);
        stream::iter(self.ids.clone()).flat_map(move |user| outcomes_of(Arc::clone(&read), user)).boxed_local()
    }
}

fn responses_of(read: Arc<dyn Read>, user: UserId) -> Parts<Response> {
    paged(None, move |after: Option<ResponseKey>| {
        let (read, user) = (Arc::clone(&read), user.clone());
        async move {
            match read.responses(read.shard_of(&user), &ResponseQuery::User { user, after }).await? {
                ResponseReply::Page { responses, next } => Ok((responses, next.map(Some))),
                _ => Err(ReadError),
            }
        }
    })
}

fn outcomes_of(read: Arc<dyn Read>, user: UserId) -> Parts<String> {
    paged(0, move |after: u64| {
        let (read, user) = (Arc::clone(&read), user.clone());
        async move {
            let page = read.export(&user, after).await?;
            let shard = read.shard_of(&user);
            let encode = |(sequence, outcome): &(u64, Outcome)| {
                let mut positions = vec![0; usize::from(read.shard_count())];
                positions[usize::from(shard.0)] = *sequence;
                json_line(&Cursor::new(shard, positions), outcome)
            };
            Ok((page.outcomes.iter().map(encode).collect(), page.next))
        }
    })
}

/// Streams the items of all pages. `read_page` returns a page and the position of the next one.
fn paged<T, P, F>(start: P, mut read_page: impl FnMut(P) -> F + 'static) -> Parts<T>
where
    T: 'static,
    P: 'static,
    F: Future<Output = Result<(Vec<T>, Option<P>), ReadError>> + 'static,
{
    let pages = stream::try_unfold(Some(start), move |position: Option<P>| {
        let page = position.map(&mut read_page);
        async move {
            match page {
                Some(page) => page.await.map(Some),
                None => Ok(None),
            }
        }
    });
    pages.map_ok(|items: Vec<T>| stream::iter(items).map(Ok::<T, ReadError>)).try_flatten().boxed_local()
}
