//! `GET /v1/connect`: the upgrade to a WebSocket. A token comes in the `Authorization` header or in the hello, never in the URL, which is logged everywhere.

use actix::StreamHandler;
use actix_web::http::header;
use actix_web::{HttpRequest, HttpResponse, web};
use actix_web_actors::ws::{self, WebsocketContext};
use futures_util::stream;
use std::sync::Arc;

use super::edge::ClientEdge;
use crate::edge::client_queue::Kind;
use crate::edge::connection::Connection;
use crate::edge::conversation::Conversation;
use crate::edge::frames::Received;
use crate::edge::socket::Socket;
use crate::edge::socket_handle::SocketHandle;
use crate::http::middleware::origin;
use crate::http::problem::Problem;
use crate::http::server::takeover::Takeover;
use crate::protocol::code::Code;

/// The one subprotocol.
pub const SUBPROTOCOL: &str = "engage.v1.json";

pub(crate) async fn connect(request: HttpRequest, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    origin::check(&request, &edge.allowed_origins)?;
    check_subprotocol(&request)?;
    let bearer = edge.bearer(&request).await?;
    let socket = request.conn_data::<Arc<SocketHandle>>().cloned();
    let open = edge.edge.connections.open(Kind::WebSocket, socket)?;
    let conversation = Conversation::new(Arc::clone(&edge.edge), open, bearer);
    upgrade(&request, move |received| Connection::new(conversation, received))
}

/// Answers the handshake. Its socket is then the one of the actor that is made with what comes in.
///
/// # Errors
/// [`Code::BadRequest`], where this is no handshake.
pub fn upgrade<S>(request: &HttpRequest, make: impl FnOnce(Received) -> S + 'static) -> Result<HttpResponse, Problem>
where
    S: Socket + StreamHandler<Result<ws::Message, ws::ProtocolError>>,
{
    let no_upgrade = |error| Problem::new(Code::BadRequest, format!("this is no WebSocket handshake: {error}"));
    let mut response = ws::handshake_with_protocols(request, &[SUBPROTOCOL]).map_err(no_upgrade)?.finish();
    Takeover::add(&mut response, |received| Box::pin(WebsocketContext::create(make(received), stream::empty())));
    Ok(response)
}

/// A client that offers subprotocols must offer ours; one that offers none gets it all the same.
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
    Err(Problem::new(Code::BadRequest, format!("there is one subprotocol here; hint: offer {SUBPROTOCOL}")))
}
