//! Publishes to one user: converts the request to a ledger command and the reply to a response. Success is reported
//! only if the publish is known to be committed.

use actix_web::http::StatusCode;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use futures_util::future::OptionFuture;
use metrics::{counter, histogram};
use std::sync::Arc;
use std::time::Instant;

use super::publish_conflicts::{self, Resolution};
use super::publish_warnings;
use super::responses::Published;
use crate::http::middleware::auth::Caller;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::input::Run;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::interfaces::calls::CallError;
use crate::ledger::model::engagement::{Engagement, Targets};
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::{ExceededLimit, PublishReply, Reply, State};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::{Applied, Command};
use crate::protocol::api::fields::BodyError;
use crate::protocol::api::flow::RequestedFlow;
use crate::protocol::api::publish::{Notice, Publish, WINDOW};
use crate::protocol::code::Code;
use crate::protocol::duration::{self, DAY};
use crate::telemetry::names::{PUBLISH_SECONDS, PUBLISHES_TOTAL};
use crate::telemetry::traces::RequestSpan;
use crate::util::clock;

pub(super) const CAMPAIGN_HINT: &str = "to send one payload to many users, use a campaign, whose payload is not counted per user";

/// Publish an engagement to a user
///
/// Idempotent on (user, engagement ID, window). Publishing the same key again changes nothing and returns the state of
/// the existing delivery, so retries are always safe.
///
/// A publish with `expires_at` stays a duplicate at least until that time. If the time has passed and the publish is no
/// duplicate, the status is `expired` and nothing is stored.
///
/// `warnings` reports a publish that does not do what it asks for: a revision of a settled delivery, a revision with
/// another `not_before` or `expires_at`, a publish after a withdrawal, or a `not_before` shortly before the end of the
/// lifetime.
///
/// A `fire_and_forget` publish gets warnings about its payload only from this route, and not from a bulk publish. In a
/// dry run, `queued` has no `window`.
#[utoipa::path(
    post, path = "/v1/users/{user}/engagements", tag = "publish", operation_id = "publish",
    params(
        schemas::UserPath,
        ("dry_run" = Option<bool>, Query, description = "If `true`, returns the response that the publish would get, without writing or sending anything."),
    ),
    request_body(content = schemas::Publish),
    responses(
        (status = 201, description = "The delivery is committed and will be offered until it settles.", body = Published),
        (status = 200, description = "The key already exists, or `expires_at` has passed. Nothing changed, unless a higher `revision` replaced the payload of the open delivery.", body = Published),
        (status = 202, description = "A fire-and-forget publish was sent. `devices` is the number of recipients.", body = Published),
        (status = 409, description = "`different_engagement`: the key already exists with different content. The existing delivery is unchanged."),
        (status = 507, description = "`buffer_full`: a limit is reached. `detail` names its configuration key. The ledger's limit counts a payload once for each user, so use a campaign to send one payload to many users."),
    ),
)]
pub async fn publish(api: web::Data<Api>, caller: Caller, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let (user, run) = (input::publishes_to(&request)?, Run::read(&request)?);
    let body = body::read_json(&request, payload, api.limits.bounds.body()).await?;
    let publisher = Publisher { api: &api, caller: &caller, run, span: span_of(&request) };
    let publish = Publish::read(&body, api.window_length, &api.link_schemes);
    let notice_warnings = publish.as_ref().map_or(Vec::new(), |publish| publish.notice_warnings(&api.link_schemes));
    let mut published = publisher.publish(publish.map(|publish| (user, publish))).await?;
    published.warnings.extend(notice_warnings.iter().map(ToString::to_string));
    warnings::warn(&request, std::mem::take(&mut published.warnings));
    let status = match published.status {
        "queued" => StatusCode::CREATED,
        "sent" => StatusCode::ACCEPTED,
        _ => StatusCode::OK,
    };
    Ok(HttpResponse::build(status).json(published))
}

/// Context shared by all publishes of one request.
pub(crate) struct Publisher<'a> {
    pub api: &'a Api,
    pub caller: &'a Caller,
    pub run: Run,
    /// The request's trace span, if any.
    pub span: Option<Arc<RequestSpan>>,
}

/// Returns the trace span that the `measure` middleware attached to the request.
pub(crate) fn span_of(request: &HttpRequest) -> Option<Arc<RequestSpan>> {
    request.extensions().get().cloned()
}

/// A publish that has passed the checks of this node.
pub(super) struct Admitted {
    pub user: UserId,
    pub publish: Publish,
}

impl Publisher<'_> {
    /// Publishes one parsed item and records its metrics.
    pub async fn publish(&self, read: Result<(UserId, Publish), BodyError>) -> Result<Published, Problem> {
        let started = clock::monotonic();
        let admitted = self.admit(read).await?;
        let committed = OptionFuture::from(self.command_for(&admitted).map(|command| self.api.users.call(command))).await;
        self.finish(admitted, committed, started).await
    }

    /// Checks an item, and counts it against the caller's rate limit.
    pub(super) async fn admit(&self, read: Result<(UserId, Publish), BodyError>) -> Result<Admitted, Problem> {
        let check = async {
            let (user, publish) = read?;
            self.api.limits.publish(self.caller)?;
            if let Publish::Standard(engagement, ..) = &publish {
                check_offerable(self.api, &user, engagement).await.map_err(|problem| self.mark_dry_run(problem))?;
            }
            Ok(Admitted { user, publish })
        };
        check.await.inspect_err(|problem: &Problem| self.count(problem.code().name()))
    }

    /// Returns the command to commit. A notice and a dry run have none.
    pub(super) fn command_for(&self, Admitted { user, publish }: &Admitted) -> Option<Command> {
        let (Publish::Standard(engagement, ..), Run::Real) = (publish, self.run) else { return None };
        Some(Command::Publish { user: user.clone(), engagement: Arc::clone(engagement) })
    }

    /// Completes a publish, given the result of its command.
    pub(super) async fn finish(
        &self,
        Admitted { user, mut publish }: Admitted,
        committed: Option<Result<Applied, CallError>>,
        started: Instant,
    ) -> Result<Published, Problem> {
        let faults = publish.take_warnings();
        let published = match (self.run, publish) {
            (Run::Dry, publish) => self.dry_run(user, publish).await.map_err(|problem| self.mark_dry_run(problem)),
            (Run::Real, Publish::Standard(engagement, flow, _)) => self.respond(user, &engagement, flow, committed).await,
            (Run::Real, Publish::FireAndForget(notice)) => self.api.notice(&user, &notice).await.map(sent),
        };
        let published = published.inspect_err(|problem| self.count(problem.code().name()))?;
        self.count(published.status);
        if self.run == Run::Real {
            histogram!(PUBLISH_SECONDS).record(clock::monotonic().saturating_duration_since(started));
        }
        let warnings = faults.iter().map(ToString::to_string).chain(published.warnings).collect();
        Ok(Published { warnings, ..published })
    }

    async fn respond(
        &self,
        user: UserId,
        engagement: &Engagement,
        flow: RequestedFlow,
        committed: Option<Result<Applied, CallError>>,
    ) -> Result<Published, Problem> {
        let reply = self.resolve_conflict(&user, engagement, flow, self.reply_of(committed)?).await?;
        if let Some(span) = &self.span {
            span.published(&user, &engagement.id, &reply);
        }
        self.to_response_with_warnings(user, engagement, reply).await
    }

    fn reply_of(&self, committed: Option<Result<Applied, CallError>>) -> Result<PublishReply, Problem> {
        match committed.transpose().map_err(|error| self.api.unavailable(error))? {
            Some(Applied { reply: Reply::Publish(reply), .. }) => Ok(reply),
            _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a publish")),
        }
    }

    async fn to_response_with_warnings(&self, user: UserId, engagement: &Engagement, reply: PublishReply) -> Result<Published, Problem> {
        let warnings = publish_warnings::for_reply(self.api, &user, engagement, &reply).await;
        Ok(Published { warnings, ..to_response(user, engagement.id.clone(), reply)? })
    }

    fn count(&self, status: &'static str) {
        if self.run == Run::Real {
            counter!(PUBLISHES_TOTAL, "status" => status).increment(1);
        }
    }

    fn mark_dry_run(&self, problem: Problem) -> Problem {
        if self.run == Run::Dry { problem.with("dry_run", true) } else { problem }
    }

    /// Performs a dry run: gets the ledger's reply without changing any state.
    async fn dry_run(&self, user: UserId, publish: Publish) -> Result<Published, Problem> {
        let published = match publish {
            Publish::Standard(engagement, flow, _) => {
                let reply = self.api.read.try_publish(&self.api.now_known_as(&user).await?, &engagement).await?;
                let reply = self.resolve_conflict(&user, &engagement, flow, reply).await?;
                let is_queued = matches!(reply, PublishReply::Queued { .. });
                let published = self.to_response_with_warnings(user, &engagement, reply).await?;
                // A window that has not opened yet has no ID.
                Published { window: published.window.filter(|_| !is_queued), ..published }
            }
            Publish::FireAndForget(Notice { targets, .. }) => {
                let devices = match self.attached_count(&user).await? {
                    0 => self.attached_count(&self.api.now_known_as(&user).await?).await?,
                    devices => devices,
                };
                sent(if targets == Targets::All { devices } else { devices.min(1) })
            }
        };
        Ok(Published { dry_run: Some(true), ..published })
    }

    /// Returns the final reply to a publish. That differs from `reply` only after a conflict.
    async fn resolve_conflict(
        &self,
        user: &UserId,
        engagement: &Engagement,
        flow: RequestedFlow,
        reply: PublishReply,
    ) -> Result<PublishReply, Problem> {
        let PublishReply::Different { .. } = reply else { return Ok(reply) };
        match publish_conflicts::resolve(self.api, user, engagement, flow).await? {
            Resolution::Revision(engagement, _) if self.run == Run::Real => {
                self.reply_of(Some(self.api.users.call(Command::Publish { user: user.clone(), engagement }).await))
            }
            Resolution::Duplicate(reply) | Resolution::Revision(_, reply) => Ok(reply),
            Resolution::Different => Ok(reply),
        }
    }

    async fn attached_count(&self, user: &UserId) -> Result<u32, Problem> {
        let view = self.api.read.user(user).await?;
        let attached = view.iter().flat_map(|view| &view.devices).filter(|device| device.lease_until.is_none());
        Ok(u32::try_from(attached.count()).unwrap_or(u32::MAX))
    }
}

fn sent(devices: u32) -> Published {
    Published { status: "sent", devices: Some(devices), ..Published::default() }
}

fn to_response(user: UserId, id: EngagementId, reply: PublishReply) -> Result<Published, Problem> {
    match reply {
        PublishReply::Queued { window, state, closes_at } => Ok(Published {
            user: Some(user),
            id: Some(id),
            status: "queued",
            window: Some(window.to_string()),
            state: Some(state),
            closes_at: time(closes_at),
            ..Published::default()
        }),
        PublishReply::Duplicate { window, state, step, closes_at } => Ok(Published {
            user: Some(user),
            id: Some(id),
            status: "duplicate",
            window: Some(window.to_string()),
            state: Some(state),
            step: Some(step),
            closes_at: time(closes_at),
            ..Published::default()
        }),
        PublishReply::Updated { window, state, step, closes_at } => Ok(Published {
            user: Some(user),
            id: Some(id),
            status: "updated",
            window: Some(window.to_string()),
            state: Some(state),
            step: Some(step),
            closes_at: time(closes_at),
            ..Published::default()
        }),
        PublishReply::Expired => Ok(Published { user: Some(user), id: Some(id), status: "expired", ..Published::default() }),
        PublishReply::Different { window, state } => Err(different(&user, &id, &window.to_string(), state)),
        PublishReply::Full(bound) => Err(full(&user, bound)),
    }
}

/// Returns the closing time of a window, or `None` if it never closes.
fn time(closes_at: LedgerTime) -> Option<u64> {
    (closes_at.0 < u64::MAX).then_some(closes_at.0)
}

fn different(user: &UserId, id: &EngagementId, window: &str, state: State) -> Problem {
    let hint = "a retry must be identical, including its `ttl` and `expires_at`; \
                a higher `revision` updates an open delivery, but cannot change `steps`, `settle_on`, `scope` or `targets`; \
                to change those, or if the delivery has ended, POST …/reset first";
    let detail = format!("engagement {id:?} was already published to user {user:?} with different content; hint: {hint}");
    let state = serde_json::to_value(state).expect("a state serializes as a string");
    Problem::new(Code::DifferentEngagement, detail)
        .with("user", user.as_str())
        .with("id", id.as_str())
        .with("window", window)
        .with("state", state)
}

pub(super) fn full(user: &UserId, bound: ExceededLimit) -> Problem {
    let (what, key) = match bound {
        ExceededLimit::BufferDeliveries => (format!("user {user:?} has too many unsettled deliveries"), "buffer.max_deliveries"),
        ExceededLimit::BufferBytes => {
            (format!("the unsettled deliveries of user {user:?} have reached the size limit"), "buffer.max_bytes")
        }
        ExceededLimit::Records => (format!("user {user:?} has too many deliveries in open windows"), "limits.records_per_user"),
        ExceededLimit::Ledger => ("the ledger of this user's shard is full".to_owned(), "limits.ledger_bytes_per_shard"),
    };
    let problem = if matches!(bound, ExceededLimit::Ledger) {
        Problem::ledger_full(format!("{what}; hint: archive ended campaigns, or raise {key}; {CAMPAIGN_HINT}"))
    } else {
        Problem::new(Code::BufferFull, format!("{what}; hint: the limit is {key}"))
    };
    problem.with("bound", key)
}

/// Rejects an engagement whose times are too far ahead, or that would expire before its `not_before` time.
async fn check_offerable(api: &Api, user: &UserId, engagement: &Engagement) -> Result<(), Problem> {
    let now = LedgerTime(clock::cluster_ms());
    let most = *WINDOW.end();
    for (field, time) in [("not_before", engagement.not_before), ("expires_at", engagement.expires_at)] {
        if time.is_some_and(|time| now.plus(most) <= time) {
            let most = duration::format(most);
            return Err(BodyError::bad(field, format!("is more than {most} in the future; hint: publish it later")).into());
        }
    }
    // An engagement that is already due can be offered immediately.
    let Some(not_before) = engagement.not_before.filter(|not_before| *not_before > now) else { return Ok(()) };
    if engagement.ttl.is_some_and(|ttl| now.plus(ttl) <= not_before) {
        return Err(late("is after the end of the `ttl`; hint: the `ttl` starts at the publish, so increase or remove it"));
    }
    let ends_at = now.plus(engagement.window.unwrap_or(api.window_length));
    if ends_at > not_before || engagement.window.is_none() && api.rules(api.read.shard_of(user)).await?.lifetime_starts_at_not_before() {
        return Ok(());
    }
    // Suggest a window that leaves at least one day after `not_before`.
    let window = Millis((not_before.since(now).0 / DAY + 2) * DAY).min(most);
    Err(late(&format!(
        "is after the end of the window ({}); hint: a `window` starts at the publish, so set a longer `window`, like \"{}\"",
        ends_at.0,
        duration::format(window)
    )))
}

fn late(must: &str) -> Problem {
    BodyError::bad("not_before", must).into()
}
