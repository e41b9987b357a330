//! The people whose sessions an admin has ended. The list is a note in shard 0, and each node polls it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse, web};
use arc_swap::ArcSwapOption;
use serde::Serialize;
use tracing::debug;
use utoipa::ToSchema;

use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::state::{Api, CallError};
use crate::interfaces::{Read, ReadError};
use crate::ledger::storage::notes::NoteReply;
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::code::Code;
use crate::services::notes;
use crate::util::clock;

const NOTE: &str = "sso/sign-outs";
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The longest session that can be configured.
const RETENTION_MS: u64 = 30 * 86_400_000;
const PEOPLE_MAX: usize = 256;
const NAME_MAX_BYTES: usize = 254;
const ATTEMPTS_MAX: usize = 8;
const NAME_OF_KEY: &str =
    "this name belongs to an API key, and neither the key nor its console sessions have ended; hint: remove or replace the key";

/// The time of each sign-out, by name in lower case.
type Times = BTreeMap<String, u64>;

/// This node's copy of the list. It is `None` until the first read.
#[derive(Default)]
pub(crate) struct SignOuts(ArcSwapOption<Times>);

impl SignOuts {
    /// Reads the list unless the node has a copy. No session is accepted without one.
    pub(crate) async fn ensure_loaded(&self, read: &dyn Read) -> Result<(), ReadError> {
        if self.0.load().is_none() { self.refresh(read).await } else { Ok(()) }
    }

    /// Keeps the copy current. Never returns.
    pub(crate) async fn poll(&self, read: &dyn Read) {
        loop {
            if self.refresh(read).await.is_err() {
                debug!("cannot read the ended sessions; using the last copy");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether a session that began at `started_at_ms` was ended under this name.
    pub(super) fn has_ended(&self, name: &str, started_at_ms: u64) -> bool {
        self.0.load().as_ref().and_then(|times| times.get(&name.to_lowercase()).copied()).is_some_and(|at| started_at_ms <= at)
    }

    async fn refresh(&self, read: &dyn Read) -> Result<(), ReadError> {
        self.0.store(Some(Arc::new(notes::read(read, NOTE).await?.1)));
        Ok(())
    }
}

/// The person whose sessions end.
#[derive(Serialize, ToSchema)]
pub(crate) struct SsoSignOut {
    /// The person's email address, or their name in the audit log. Letter case is ignored.
    #[schema(min_length = 1, max_length = 254)]
    name: String,
}

/// End a person's console sessions
///
/// The person can log in again while the identity provider and `auth.oidc.roles` allow it. This ends only
/// sessions from single sign-on, so the name of an API key gets a warning.
#[utoipa::path(
    post, path = "/v1/sso/sign-out", tag = "access", operation_id = "ssoSignOut",
    request_body(content = SsoSignOut, example = json!({"name": "maria@example.com"})),
    responses(
        (status = 200, description = "The sessions have ended.", body = SsoSignOut),
        (status = 409, description = "`too_many`: 256 people were signed out in the last 30 days, or the limit on webhooks is reached."),
    ),
)]
pub(crate) async fn sign_out(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let body = body::read_json(&request, payload, api.limits.bounds.body()).await?;
    let name = Fields::read(&body, &["name"])?.text("name")?.unwrap_or_default().trim().to_owned();
    if !(1..=NAME_MAX_BYTES).contains(&name.len()) || name.contains(char::is_control) {
        return Err(BodyError::bad("name", "must be an email address, or a name from the audit log").into());
    }
    record(&api, &name).await?;
    audit::set_target(&request, &name);
    if api.keys.has_name(&name) {
        warnings::warn_in_header(&request, NAME_OF_KEY.to_owned());
    }
    if let Some(sso) = &api.sso {
        sso.sign_outs.refresh(api.read.as_ref()).await?;
        // The other nodes read the list meanwhile.
        tokio::time::sleep(2 * POLL_INTERVAL).await;
    }
    Ok(HttpResponse::Ok().json(SsoSignOut { name }))
}

async fn record(api: &Api, name: &str) -> Result<(), Problem> {
    let full = || Problem::new(Code::TooMany, "no more sign-outs can be stored; hint: replace the client secret to end all sessions");
    for _ in 0..ATTEMPTS_MAX {
        let (seen, mut times) = notes::read::<Times>(api.read.as_ref(), NOTE).await?;
        let now_ms = clock::cluster_ms();
        times.retain(|_, at| *at + RETENTION_MS > now_ms);
        times.insert(name.to_lowercase(), now_ms);
        if times.len() > PEOPLE_MAX {
            return Err(full());
        }
        match notes::write(api.users.as_ref(), NOTE, seen, Some(serde_json::json!(times))).await.map_err(|error| api.unavailable(error))? {
            NoteReply::Written(_) => return Ok(()),
            NoteReply::Full => return Err(full()),
            NoteReply::Another(_) => {}
        }
    }
    Err(api.unavailable(CallError::Overloaded))
}
