//! `PATCH /v1/attributes`: changes the attributes of many users.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use super::{bulk_writes, targeting};
use crate::http::problem::Problem;
use crate::http::request::body::{self, BodyLimits};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::ledger::Command;
use crate::protocol::api::attribute_import::{self, UserPatch};
use crate::protocol::code::Code;
use crate::util::blocking;

/// Parsed attributes take several times the size of their JSON.
const BODY_MAX_BYTES: usize = 8 * 1024 * 1024;

/// The result of changing many users' attributes.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct ImportedAttributes {
    /// Number of items that were written.
    updated: usize,
    /// Number of items whose user already had these values.
    unchanged: usize,
    /// All items that changed nothing because they are invalid or exceed a limit, in request order.
    rejected: Vec<RejectedAttributes>,
}

/// A rejected item.
#[derive(Serialize, ToSchema)]
struct RejectedAttributes {
    /// The item's position in `items`, starting at 0.
    index: usize,
    #[schema(schema_with = enums::code, required = true)]
    code: &'static str,
    detail: String,
}

impl ImportedAttributes {
    fn reject(&mut self, index: usize, problem: &Problem) {
        self.rejected.push(RejectedAttributes { index, code: problem.code().name(), detail: problem.detail().to_owned() });
    }
}

/// Change many users' attributes
///
/// Applies each item like `PATCH /v1/users/{user}/attributes`, except that an item which changes no value is written
/// only if the attributes would expire within 200 days. An invalid item does not fail the request. The body can have
/// 8 MiB. After a 503, some items may have been applied, and it is safe to send the request again.
#[utoipa::path(
    patch, path = "/v1/attributes", tag = "users", operation_id = "importAttributes",
    request_body(content = schemas::AttributeImport, example = json!({"items": [{"user": "ann", "attributes": {"plan": "pro", "seats": 12}}]})),
    responses((status = 200, description = "All valid items are stored.", body = ImportedAttributes)),
)]
pub(crate) async fn import(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let permit = api.limits.batches.enter()?;
    let bounds = &api.limits.bounds;
    let limits = BodyLimits { max_bytes: bounds.batch_max_bytes.min(BODY_MAX_BYTES), timeout: bounds.body_timeout };
    let body = body::read_json(&request, payload, limits).await?;
    // The closure holds the permit, because it keeps running if the caller disconnects.
    let parsing = blocking::run(move || (attribute_import::read(&body), permit));
    let (items, _permit) = parsing.await.map_err(|error| Problem::new(Code::Internal, format!("cannot parse the items: {error}")))?;

    let mut imported = ImportedAttributes::default();
    let mut indexes = Vec::new();
    let mut commands = Vec::new();
    for (index, item) in items?.into_iter().enumerate() {
        match item {
            Ok(UserPatch { user, patch }) => {
                indexes.push(index);
                commands.push(Command::SetAttributes { user, patch });
            }
            Err(error) => imported.reject(index, &error.into()),
        }
    }
    for (index, result) in indexes.into_iter().zip(bulk_writes::write(&api, commands).await?) {
        // Other items may have been applied, so the error must not imply that nothing changed.
        let reply = result.map_err(|error| Problem::new(Code::Unavailable, format!("{error}; hint: send the request again")))?;
        match reply.map(|reply| targeting::changed_attributes(&api, reply)) {
            None => imported.unchanged += 1,
            Some(Ok(_)) => imported.updated += 1,
            Some(Err(problem)) => imported.reject(index, &problem),
        }
    }
    imported.rejected.sort_by_key(|item| item.index);
    Ok(HttpResponse::Ok().json(imported))
}
