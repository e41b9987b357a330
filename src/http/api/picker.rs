//! Routes of the element picker, with which a tour's author chooses a target in their own app.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use super::delivery_responses::raw_json;
use super::targeting::query;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::features::picker::PickerView;
use crate::ledger::model::reply::State;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::{Command, Reply};
use crate::protocol::code::Code;

/// A user's newest element picker.
#[derive(Serialize, ToSchema)]
pub struct Picker {
    #[schema(schema_with = enums::state)]
    pub state: State,
    /// Differs for each picker.
    pub window: String,
    /// The data with which the user's device completed the picker, otherwise `null`.
    #[schema(schema_with = enums::any_json)]
    pub data: Option<Box<RawValue>>,
}

/// Start the element picker
///
/// Sends the picker to the user's browser as a test delivery, which lasts an hour. It replaces an open picker.
///
/// The delivery has the ID `engage:picker` and the payload `{"kind":"picker"}`. Its result is kept for an hour, or
/// until eight more of the user's tests have settled. A merge discards the old ID's picker.
#[utoipa::path(
    post, path = "/v1/users/{user}/picker", tag = "users", operation_id = "startPicker",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The picker is offered, or queued until a browser can take it.", body = Picker),
        (status = 507, description = "`buffer_full`: the user or the shard has reached a storage limit."),
    ),
)]
pub async fn start(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    submit(&api, Command::StartPicker { user: input::publishes_to(&request)? }).await
}

/// Get the element picker's result
///
/// A picker can be read for up to an hour after it settles.
#[utoipa::path(
    get, path = "/v1/users/{user}/picker", tag = "users", operation_id = "getPicker",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The newest picker.", body = Picker),
        (status = 404, description = "`not_found`: the user has no picker."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    match query(&api, &input::user(&request)?, TargetingQuery::Picker).await? {
        TargetingReply::Picker(picker) => respond(picker),
        _ => Err(ReadError.into()),
    }
}

/// Withdraw the element picker
///
/// A picker that has already settled keeps its state and data.
#[utoipa::path(
    delete, path = "/v1/users/{user}/picker", tag = "users", operation_id = "withdrawPicker",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The newest picker, which is now settled.", body = Picker),
        (status = 404, description = "`not_found`: the user has no picker."),
    ),
)]
pub async fn withdraw(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    submit(&api, Command::WithdrawPicker { user: input::user(&request)? }).await
}

async fn submit(api: &Api, command: Command) -> Result<HttpResponse, Problem> {
    match api.call(command).await?.reply {
        Reply::Picker(picker) => respond(picker),
        Reply::Full => Err(Problem::storage_limit()),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a picker command")),
    }
}

fn respond(picker: Option<PickerView>) -> Result<HttpResponse, Problem> {
    let PickerView { state, window, data } = picker.ok_or_else(|| Problem::new(Code::NotFound, "the user has no picker"))?;
    Ok(HttpResponse::Ok().json(Picker { state, window: window.to_string(), data: data.as_ref().and_then(raw_json) }))
}
