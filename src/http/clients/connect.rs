//! `GET /v1/connect`: the WebSocket upgrade. The token is sent in the `Authorization` header or in the hello. It is
//! never accepted in the URL, because URLs end up in logs.

use actix::StreamHandler;
use actix_web::http::header;
use actix_web::{HttpRequest, HttpResponse, web};
use actix_web_actors::ws::{self, WebsocketContext};
use futures_util::stream;
use std::sync::Arc;

use super::edge::ClientEdge;
use crate::edge::client_handler::ClientHandler;
use crate::edge::client_queue::Kind;
use crate::edge::connection::Connection;
use crate::edge::frames::Received;
use crate::edge::socket::Socket;
use crate::edge::socket_handle::SocketHandle;
use crate::http::middleware::origin;
use crate::http::problem::Problem;
use crate::http::server::takeover::Takeover;
use crate::protocol::code::Code;

/// The only supported WebSocket subprotocol.
pub(crate) const SUBPROTOCOL: &str = "engage.v1.json";

pub(crate) async fn connect(request: HttpRequest, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    origin::check(&request, &edge.allowed_origins)?;
    check_subprotocol(&request)?;
    let bearer = edge.bearer(&request).await?;
    edge.edge.connections.overload.measure_thread();
    let socket = request.conn_data::<Arc<SocketHandle>>().cloned();
    let open = edge.edge.connections.open(Kind::WebSocket, socket)?;
    let handler = ClientHandler::new(Arc::clone(&edge.edge), open, bearer);
    upgrade(&request, move |received| Connection::new(handler, received))
}

/// Accepts the WebSocket handshake and hands the socket to the actor that `make` builds from the incoming bytes.
///
/// # Errors
/// [`Code::BadRequest`] if the request is not a valid handshake.
pub fn upgrade<S>(request: &HttpRequest, make: impl FnOnce(Received) -> S + 'static) -> Result<HttpResponse, Problem>
where
    S: Socket + StreamHandler<Result<ws::Message, ws::ProtocolError>>,
{
    // RFC 6455 §4.4 requires the header if the client's version is not supported.
    let no_upgrade =
        |error| Problem::new(Code::BadRequest, format!("invalid WebSocket handshake: {error}")).with_header("sec-websocket-version", "13");
    let mut response = ws::handshake_with_protocols(request, &[SUBPROTOCOL]).map_err(no_upgrade)?.finish();
    Takeover::add(&mut response, |received| Box::pin(WebsocketContext::create(make(received), stream::empty())));
    Ok(response)
}

/// A client that offers subprotocols must include [`SUBPROTOCOL`]. A client that offers none is accepted.
fn check_subprotocol(request: &HttpRequest) -> Result<(), Problem> {
    let offered: Vec<&str> = request
        .headers()
        .get_all(header::SEC_WEBSOCKET_PROTOCOL)
        .flat_map(|value| value.to_str().unwrap_or_default().split(','))
        .map(str::trim)
        .collect();
    if offered.is_empty() || offered.contains(&SUBPROTOCOL) {
        return Ok(());
    }
    Err(Problem::new(Code::BadRequest, format!("unsupported WebSocket subprotocol; hint: offer {SUBPROTOCOL}")))
}
