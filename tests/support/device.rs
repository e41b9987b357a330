//! A device on a real WebSocket. It returns messages one at a time, even batched ones, and never skips any: an
//! unexpected message fails the test.

use std::collections::VecDeque;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::handshake::client::{Request, Response};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::hello::Hello;
use super::node::{Address, Node};
use super::wait::{pass, within};

pub const SUBPROTOCOL: &str = "engage.v1.json";

const CONNECT: &str = "/v1/connect";

/// An event on a connection.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    Message(Value),
    /// A Close frame with its code.
    Closed(u16),
    /// The connection ended without a Close frame.
    Broken,
}

/// A device with an open WebSocket. It may not have sent its hello yet.
pub struct Device {
    socket: WebSocketStream<TcpStream>,
    inbox: VecDeque<Value>,
    next_ref: i64,
    /// The welcome message, or null before it arrives.
    pub welcome: Value,
    /// The subprotocol that the server selected, or an empty string.
    pub subprotocol: String,
}

impl Device {
    fn new(socket: WebSocketStream<TcpStream>, response: &Response) -> Device {
        let chosen = response.headers().get("sec-websocket-protocol");
        let subprotocol = chosen.map_or(String::new(), |value| value.to_str().expect("the header is text").to_owned());
        Device { socket, inbox: VecDeque::new(), next_ref: 1, welcome: Value::Null, subprotocol }
    }

    /// Connects a visible device and reads the welcome.
    pub async fn connect(node: &Node, user: &str, device: &str) -> Device {
        Hello::new(user, device).connect(node).await
    }

    /// Connects a visible device and asserts that it has no offers.
    pub async fn connect_idle(node: &Node, user: &str, device: &str) -> Device {
        let mut device = Device::connect(node, user, device).await;
        device.expect("caught_up").await;
        device
    }

    /// Opens a connection without sending a hello.
    pub async fn open(node: &Node) -> Device {
        Device::open_with(node, &[("Sec-WebSocket-Protocol", SUBPROTOCOL)]).await.expect("the upgrade is accepted")
    }

    /// Like [`Device::open`], with custom headers. Returns the HTTP status if the upgrade is rejected.
    pub async fn open_with(node: &Node, headers: &[(&'static str, &str)]) -> Result<Device, u16> {
        Device::open_on(TcpSocket::new_v4().expect("a socket"), node, headers).await
    }

    /// Like [`Device::open_with`], on a socket that the test has configured.
    pub async fn open_on(socket: TcpSocket, node: &Node, headers: &[(&'static str, &str)]) -> Result<Device, u16> {
        let address = node.address().parse().expect("an address");
        let stream = within("a connection", socket.connect(address)).await.expect("the node accepts");
        stream.set_nodelay(true).expect("set a socket option");
        let request = upgrade_request(&node.address(), CONNECT, headers);
        Device::upgrade(stream, request).await
    }

    /// Like [`Device::open`], with a custom path or query.
    pub async fn open_at(node: &Node, path: &str) -> Result<Device, u16> {
        let stream = within("a connection", TcpStream::connect(node.address())).await.expect("the node accepts");
        Device::upgrade(stream, upgrade_request(&node.address(), path, &[("Sec-WebSocket-Protocol", SUBPROTOCOL)])).await
    }

    async fn upgrade(stream: TcpStream, request: Request) -> Result<Device, u16> {
        match within("the upgrade", tokio_tungstenite::client_async_with_config(request, stream, Some(small_buffers()))).await {
            Ok((socket, response)) => Ok(Device::new(socket, &response)),
            Err(Error::Http(response)) => Err(response.status().as_u16()),
            Err(error) => panic!("the upgrade failed: {error}"),
        }
    }

    /// Opens a connection to a node that may be down, without sending a hello.
    pub async fn try_open(address: &Address, headers: &[(&'static str, &str)]) -> Option<Device> {
        let stream = TcpStream::connect(&address.0).await.ok()?;
        stream.set_nodelay(true).ok()?;
        let request = upgrade_request(&address.0, CONNECT, headers);
        let (socket, response) =
            within("the upgrade", tokio_tungstenite::client_async_with_config(request, stream, Some(small_buffers()))).await.ok()?;
        Some(Device::new(socket, &response))
    }

    /// Sends a message on a connection that may be closed.
    pub async fn try_send(&mut self, message: &Value) -> Result<(), Error> {
        self.try_send_raw(Message::text(message.to_string())).await
    }

    pub async fn send(&mut self, message: &Value) {
        self.send_raw(Message::text(message.to_string())).await;
    }

    /// Sends a message and a Close frame in one write, so that they are read together.
    pub async fn send_and_close(&mut self, message: &Value) {
        let text = message.to_string();
        let length = u16::try_from(text.len()).expect("a short message");
        // A zero mask leaves the payload unchanged. A hello with a token exceeds 125 bytes, so use a 16-bit length.
        let mut bytes = vec![0x81, 0x80 | 126];
        bytes.extend_from_slice(&length.to_be_bytes());
        bytes.extend_from_slice(&[0; 4]);
        bytes.extend_from_slice(text.as_bytes());
        bytes.extend_from_slice(&[0x88, 0x80, 0, 0, 0, 0]);
        within("the write completes", self.socket.get_mut().write_all(&bytes)).await.expect("the write succeeds");
    }

    /// Sends any WebSocket message.
    pub async fn send_raw(&mut self, message: Message) {
        self.try_send_raw(message).await.expect("the write succeeds");
    }

    /// Sends any WebSocket message on a connection that may be closed.
    pub async fn try_send_raw(&mut self, message: Message) -> Result<(), Error> {
        within("the write completes", self.socket.send(message)).await
    }

    /// Sends a text message as one frame per fragment, without validating it.
    pub async fn send_fragments(&mut self, fragments: &[&[u8]]) {
        for (index, fragment) in fragments.iter().enumerate() {
            let kind = if index == 0 { Data::Text } else { Data::Continue };
            let frame = Frame::message(fragment.to_vec(), OpCode::Data(kind), index + 1 == fragments.len());
            self.send_raw(Message::Frame(frame)).await;
        }
    }

    /// Returns the next event. Panics at the deadline.
    pub async fn next(&mut self) -> Event {
        within("an event on the connection", self.next_without_deadline()).await
    }

    pub async fn next_without_deadline(&mut self) -> Event {
        loop {
            if let Some(message) = self.inbox.pop_front() {
                return Event::Message(message);
            }
            match self.socket.next().await {
                Some(Ok(Message::Text(text))) => self.inbox.extend(unbatch(text.as_str())),
                Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => {}
                Some(Ok(Message::Close(frame))) => {
                    let _ = self.socket.close(None).await;
                    return frame.map_or(Event::Closed(1005), |frame| Event::Closed(frame.code.into()));
                }
                Some(Ok(Message::Binary(bytes))) => panic!("a binary frame of {} bytes", bytes.len()),
                Some(Err(_)) | None => return Event::Broken,
            }
        }
    }

    /// Returns the next message and asserts its type.
    pub async fn expect(&mut self, kind: &str) -> Value {
        match self.next().await {
            Event::Message(message) if message["type"] == kind => message,
            other => panic!("expected {kind}, got {other:?}"),
        }
    }

    /// Returns the next message and asserts that it has one of these types.
    pub async fn expect_any_of(&mut self, kinds: &[&str]) -> Value {
        match self.next().await {
            Event::Message(message) if kinds.iter().any(|kind| message["type"] == *kind) => message,
            other => panic!("expected one of {kinds:?}, got {other:?}"),
        }
    }

    /// Returns the next message and asserts that it is an error with this code.
    pub async fn expect_error(&mut self, code: &str) -> Value {
        let error = self.expect("error").await;
        assert_eq!(error["code"], code, "{error}");
        assert!(error["message"].is_string() && error["retry"].is_boolean(), "{error}");
        error
    }

    /// Asserts that the next event is a Close frame with this code.
    pub async fn expect_closed(&mut self, code: u16) {
        assert_eq!(self.next().await, Event::Closed(code));
    }

    /// Collects the offers between the welcome and `caught_up`.
    pub async fn offers_until_caught_up(&mut self) -> Vec<Value> {
        let mut offers = Vec::new();
        loop {
            match self.next().await {
                Event::Message(message) if message["type"] == "offer" => offers.push(message),
                Event::Message(message) if message["type"] == "caught_up" => return offers,
                other => panic!("expected offers and caught_up, got {other:?}"),
            }
        }
    }

    /// Acks a step of an offer. The next message must be its confirm.
    pub async fn ack(&mut self, offer: &Value, step: u32) -> Value {
        self.request(json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": step}), "confirm").await
    }

    /// Like [`Device::ack`], with data.
    pub async fn ack_with_data(&mut self, offer: &Value, step: u32, data: &Value) -> Value {
        self.request(json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": step, "data": data}), "confirm").await
    }

    /// Dismisses an offer. The next message must be its confirm.
    pub async fn dismiss(&mut self, offer: &Value) -> Value {
        self.request(json!({"type": "dismiss", "id": offer["id"], "window": offer["window"]}), "confirm").await
    }

    /// Sends a message with a new `ref`. The next message must have type `kind` and echo the `ref`.
    pub async fn request(&mut self, mut message: Value, kind: &str) -> Value {
        let reference = self.next_ref;
        self.next_ref += 1;
        message["ref"] = json!(reference);
        self.send(&message).await;
        let reply = self.expect(kind).await;
        assert_eq!(reply["ref"], reference, "the ref is echoed: {reply}");
        reply
    }

    /// Reports that the device is visible.
    pub async fn show(&mut self) {
        self.send(&json!({"type": "visible", "visible": true})).await;
    }

    /// Reports that the device is hidden.
    pub async fn hide(&mut self) {
        self.send(&json!({"type": "visible", "visible": false})).await;
    }

    /// Reports that the user has used the device.
    pub async fn report_use(&mut self) {
        self.send(&json!({"type": "used"})).await;
    }

    /// Asserts that no message is in flight to this device. An ack for an unknown delivery passes through the ledger,
    /// so its error arrives after the effects of all earlier commands.
    pub async fn assert_silent(&mut self) {
        let window = self.welcome["window"]["id"].clone();
        let error = self.request(json!({"type": "ack", "id": "never published", "window": window, "step": 0}), "error").await;
        assert_eq!(error["code"], "unknown_delivery", "{error}");
        self.request(json!({"type": "ping"}), "pong").await;
    }

    /// Gets the server's time with a ping. No other message may be pending.
    pub async fn server_time(&mut self) -> u64 {
        let pong = self.request(json!({"type": "ping"}), "pong").await;
        pong["server_time"].as_u64().expect("server_time in ms")
    }

    /// Waits until the server's time reaches `at`. No other message may arrive.
    pub async fn wait_for_server_time(&mut self, at: u64) {
        loop {
            let now = self.server_time().await;
            if now >= at {
                return;
            }
            pass(std::time::Duration::from_millis((at - now).clamp(20, 500))).await;
        }
    }

    /// Sends a Close frame and waits for the server to close. Returns the messages that were still in flight.
    pub async fn close(mut self) -> Vec<Value> {
        let mut in_flight: Vec<Value> = self.inbox.drain(..).collect();
        let _ = self.socket.close(None).await;
        while let Event::Message(message) = self.next().await {
            in_flight.push(message);
        }
        in_flight
    }

    /// Sends a Close frame without waiting for the reply. Ignores errors.
    pub async fn start_close(&mut self) {
        let _ = self.socket.send(Message::Close(None)).await;
    }

    /// Drops the connection without a Close frame.
    pub fn vanish(self) {
        drop(self);
    }
}

/// Returns buffer sizes that are small enough for 10,000 devices in one test.
fn small_buffers() -> WebSocketConfig {
    WebSocketConfig::default().read_buffer_size(4 * 1024).write_buffer_size(0)
}

fn upgrade_request(address: &str, path: &str, headers: &[(&'static str, &str)]) -> Request {
    let mut request = format!("ws://{address}{path}").into_client_request().expect("a request");
    for (name, value) in headers {
        request.headers_mut().insert(*name, value.parse().expect("a header value"));
    }
    request
}

/// Parses a text frame, which contains one message or an array of messages.
pub fn unbatch(text: &str) -> Vec<Value> {
    match serde_json::from_str(text) {
        Ok(Value::Array(messages)) => messages,
        Ok(message) => vec![message],
        Err(error) => panic!("the server sent invalid JSON ({error}): {text}"),
    }
}
