//! Proxies publisher requests for the page, which must not have the API key.
//!
//! A request goes to the first running node, and to the next if that node fails. Retrying is safe (G3).

use std::sync::atomic::Ordering;

use actix_web::http::{StatusCode, header};
use actix_web::{HttpResponse, web};
use bytes::Bytes;
use serde::Deserialize;

use super::problem::Problem;
use super::site::Shared;
use super::user::USER;
use crate::client::{Answer, ApiError, OutcomesQuery, Verb};
use crate::util::clock;

/// Names the node that responded.
const NODE_HEADER: &str = "engage-demo-node";
/// How long an outcomes request waits for the first outcome.
const OUTCOMES_WAIT: &str = "10s";
const OUTCOMES_MAX: u32 = 500;

/// `POST /demo/engagements`
pub(super) async fn publish(shared: web::Data<Shared>, body: Bytes) -> Result<HttpResponse, Problem> {
    forward(&shared, Verb::Post, &["v1", "users", USER, "engagements"], Some(body)).await
}

/// `GET /demo/engagements`
pub(super) async fn deliveries(shared: web::Data<Shared>) -> Result<HttpResponse, Problem> {
    forward(&shared, Verb::Get, &["v1", "users", USER, "engagements"], None).await
}

/// `GET /demo/engagements/{id}`
pub(super) async fn delivery(shared: web::Data<Shared>, id: web::Path<String>) -> Result<HttpResponse, Problem> {
    forward(&shared, Verb::Get, &["v1", "users", USER, "engagements", &id], None).await
}

/// `DELETE /demo/engagements/{id}`
pub(super) async fn withdraw(shared: web::Data<Shared>, id: web::Path<String>) -> Result<HttpResponse, Problem> {
    forward(&shared, Verb::Delete, &["v1", "users", USER, "engagements", &id], None).await
}

/// `POST /demo/forget`: erases the user and everything that was published to them.
pub(super) async fn forget(shared: web::Data<Shared>) -> Result<HttpResponse, Problem> {
    let response = forward(&shared, Verb::Delete, &["v1", "users", USER], None).await?;
    shared.forgotten_at.store(clock::wall_ms(), Ordering::Relaxed);
    Ok(response)
}

/// The page's cursor in the outcome feed.
#[derive(Deserialize)]
pub(super) struct After {
    after: Option<String>,
}

/// `GET /demo/outcomes?after=…`: long-polls for the next outcomes.
pub(super) async fn outcomes(shared: web::Data<Shared>, query: web::Query<After>) -> Result<HttpResponse, Problem> {
    let query = OutcomesQuery { after: query.into_inner().after, limit: Some(OUTCOMES_MAX), wait: Some(OUTCOMES_WAIT.to_owned()) };
    let mut last = Problem::unavailable("no node is running");
    for (_, api) in shared.nodes.running() {
        match api.outcomes(&query).await {
            Ok(outcomes) => return Ok(HttpResponse::Ok().json(outcomes)),
            Err(error @ ApiError::NoAnswer { .. }) => last = error.into(),
            Err(error) => return Err(error.into()),
        }
    }
    Err(last)
}

async fn forward(shared: &Shared, verb: Verb, path: &[&str], body: Option<Bytes>) -> Result<HttpResponse, Problem> {
    let mut last = Problem::unavailable("no node is running");
    for (process, api) in shared.nodes.running() {
        match api.call(verb, path, body.clone()).await {
            Ok(response) => return relay(response, &process.settings().name),
            Err(error) => last = error.into(),
        }
    }
    Err(last)
}

fn relay(response: Answer, node: &str) -> Result<HttpResponse, Problem> {
    let status = StatusCode::from_u16(response.status).map_err(Problem::unavailable)?;
    let mut relayed = HttpResponse::build(status);
    relayed.insert_header((NODE_HEADER, node));
    if !response.content_type.is_empty() {
        relayed.insert_header((header::CONTENT_TYPE, response.content_type));
    }
    Ok(relayed.body(response.body))
}
