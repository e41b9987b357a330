//! An echo server on `/v1/connect`, for WebSocket conformance suites. It uses the node's own HTTP server and WebSocket
//! implementation. Only the actor differs: it echoes messages, and also accepts binary ones.

use std::io::Read as _;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix::{Actor, ActorContext as _, AsyncContext as _, StreamHandler};
use actix_web::web;
use actix_web::{HttpRequest, HttpResponse};
use actix_web_actors::ws::{Message, ProtocolError, WebsocketContext};
use bytes::Bytes;
use engage::edge::client_queue::{Kind, Outgoing};
use engage::edge::connections::{Closing, Connections, OpenConnection};
use engage::edge::frames::{Frames, Incoming, Received};
use engage::edge::socket::{self, Socket, Writer};
use engage::edge::socket_handle::SocketHandle;
use engage::edge::wire::Violation;
use engage::http::clients::connect::upgrade;
use engage::http::middleware::exchange::ExchangeSettings;
use engage::http::problem::Problem;
use engage::http::server::socket::on_connect;
use engage::http::server::{Server, Settings, Site, bind};
use engage::ledger::model::ids::EdgeId;
use engage::session::limits::Limits;

use crate::Failures;

/// The longest messages of the Autobahn suite have 16 MiB.
const MESSAGE_MAX_BYTES: usize = 16 * 1024 * 1024;

struct Echo {
    open: OpenConnection,
    received: Option<Received>,
}

impl Actor for Echo {
    type Context = WebsocketContext<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        // Conformance suites send no hello, so skip that step.
        self.open.queue.greeted();
        if let Some(received) = self.received.take() {
            context.add_stream(Frames::new(received, MESSAGE_MAX_BYTES).taking_binary());
        }
        context.spawn(Writer);
    }
}

impl Socket for Echo {
    fn heard(&self) {
        self.open.queue.heard();
    }

    fn is_closing(&self) -> bool {
        self.open.queue.is_closing()
    }

    fn text(&mut self, text: String, context: &mut Self::Context) {
        if !self.is_closing() {
            context.text(text);
        }
    }

    fn binary(&mut self, bytes: Bytes, context: &mut Self::Context) {
        if !self.is_closing() {
            context.binary(bytes);
        }
    }

    fn bad(&mut self, violation: Violation) {
        self.open.bad(violation, MESSAGE_MAX_BYTES);
    }

    fn closed_by_client(&mut self) -> Closing {
        self.open.closed_by_client()
    }

    fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Outgoing> {
        self.open.poll_next(task)
    }
}

impl StreamHandler<Incoming> for Echo {
    fn handle(&mut self, incoming: Incoming, context: &mut Self::Context) {
        socket::take(self, incoming, context);
    }

    fn finished(&mut self, context: &mut Self::Context) {
        context.stop();
    }
}

/// Not used, as in the node's own connection.
impl StreamHandler<Result<Message, ProtocolError>> for Echo {
    fn handle(&mut self, _: Result<Message, ProtocolError>, _: &mut Self::Context) {}

    fn finished(&mut self, _: &mut Self::Context) {}
}

async fn connect(request: HttpRequest, connections: web::Data<Arc<Connections>>) -> Result<HttpResponse, Problem> {
    let handle = request.conn_data::<Arc<SocketHandle>>().cloned();
    let open = connections.open(Kind::WebSocket, handle)?;
    upgrade(&request, |received| Echo { open, received: Some(received) })
}

/// Serves until standard input closes, which happens when the parent process exits.
pub async fn run() -> Failures {
    let limits = Limits::default();
    let connections = Connections::new(EdgeId(1), Arc::new(limits.clone()));
    let settings = Settings {
        backlog: 1_024,
        tls: None,
        workers: 0,
        sockets_max: 1_000,
        header_timeout: Duration::from_secs(5),
        body_timeout: Duration::from_secs(30),
        keep_alive: Duration::from_secs(75),
        manners: ExchangeSettings::default(),
    };
    let data = web::Data::new(Arc::clone(&connections));
    let routes = move |app: &mut web::ServiceConfig| {
        app.app_data(data.clone()).route("/v1/connect", web::get().to(connect));
    };
    let listener = bind("127.0.0.1:0".parse().expect("an address")).expect("a port is free");
    let server = Server::start(listener, settings, Site::new(routes, on_connect(&limits))).await.expect("the server starts");
    tokio::spawn(Connections::sweep(Arc::downgrade(&connections)));
    println!("{}", server.address());
    // Discard the input. An error also stops the server.
    let _ = tokio::task::spawn_blocking(|| std::io::stdin().read_to_end(&mut Vec::new())).await;
    server.stop().await;
    Failures::new()
}
