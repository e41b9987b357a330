//! `POST /v1/stream`: a client connection over server-sent events. The request body is the hello.

use actix_web::http::header;
use actix_web::{HttpRequest, HttpResponse, web};
use std::sync::Arc;

use super::edge::{ClientEdge, reject};
use crate::edge::authentication::HelloOrigin;
use crate::edge::client_queue::Kind;
use crate::edge::socket_handle::SocketHandle;
use crate::edge::stream::Events;
use crate::http::api::outcome_streams::EVENTS_CACHE;
use crate::http::middleware::origin;
use crate::http::problem::Problem;
use crate::http::request::input::Run;
use crate::ledger::model::time::Millis;
use crate::protocol::client_message::{self, ClientMessage};
use crate::protocol::code::Code;
use crate::protocol::frame;
use crate::protocol::hello::Hello;
use crate::util::clock;

pub(crate) async fn stream(request: HttpRequest, payload: web::Payload, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    let origin = origin::check(&request, &edge.allowed_origins)?;
    let events = match open(&request, payload, &edge).await {
        Ok(events) => events,
        Err(problem) => return Ok(origin.allow_error(&problem)),
    };
    let mut response = HttpResponse::Ok();
    origin.allow(&mut response);
    response.content_type("text/event-stream").insert_header((header::CACHE_CONTROL, EVENTS_CACHE));
    // Stop proxies from buffering events.
    response.insert_header(("X-Accel-Buffering", "no"));
    Ok(response.streaming(events))
}

async fn open(request: &HttpRequest, payload: web::Payload, edge: &ClientEdge) -> Result<Events, Problem> {
    Run::refuse_dry(request)?;
    let bearer = edge.bearer(request).await?;
    let (hello, idle) = read_hello(&edge.body(payload).await?)?;
    edge.edge.connections.overload.measure_thread();
    let socket = request.conn_data::<Arc<SocketHandle>>().cloned();
    let open = edge.edge.connections.open(Kind::Stream, socket)?;
    let arrival = HelloOrigin { connection: open.queue.id, bearer: bearer.as_ref(), wall_ms: clock::cluster_ms() };
    if let Some(refreshed) = hello.token.as_ref().and_then(|token| edge.edge.keys.until_known(&token.0)) {
        // The hello has arrived, so the hello timeout must not fire while the keys are refreshed.
        open.queue.greeted();
        refreshed.await;
    }
    match edge.edge.open_session(&open.queue, hello, idle, &arrival) {
        Ok(attached) => Ok(Events::new(open, attached)),
        Err(_) if open.queue.is_closing() => Ok(Events::closed(open)),
        Err(rejection) => Err(reject(rejection)),
    }
}

/// Returns the hello and its idle time.
fn read_hello(body: &[u8]) -> Result<(Hello, Option<Millis>), Problem> {
    let bad = |what: &str| Problem::new(Code::BadMessage, what);
    let text = std::str::from_utf8(body).map_err(|_| bad("the body is not UTF-8"))?;
    match client_message::parse(text).map(|message| message.map(ClientMessage::into_hello)) {
        Ok(Ok(Some(hello))) => Ok(hello),
        Ok(Err(rejection)) if !frame::begins_without_hello(text) => Err(rejection.into()),
        Ok(_) => Err(bad("the body must be a hello")),
        Err(_) => Err(bad("the body is not JSON")),
    }
}
