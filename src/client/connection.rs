//! A device's WebSocket connection.
//!
//! The caller is responsible for sending acks and reconnecting. See [`super::Outbox`] and [`super::Backoff`].

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::{HeaderName, HeaderValue};
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{self, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async_with_config};

use super::hello::{Ack, ClientMessage, Hello};
use super::message::{Received, ServerMessage, parse_frame};
use super::{ConnectError, Credential, address};

/// The WebSocket subprotocol that Engage uses.
pub const SUBPROTOCOL: &str = "engage.v1.json";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Time to wait for the closing handshake to finish.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Heartbeat interval assumed until the welcome arrives.
const HEARTBEAT_MS: u64 = 25_000;
/// Kept small so that a test or benchmark can hold tens of thousands of connections.
const BUFFER_BYTES: usize = 4 * 1024;
const FRAME_MAX_BYTES: usize = 4 * 1024 * 1024;
/// The close code reported for a Close frame without one (RFC 6455, section 7.1.5).
const NO_CODE: u16 = 1005;

/// Options for the WebSocket handshake. See [`Connection::dial`].
#[derive(Clone, PartialEq, Eq)]
pub struct Dial {
    /// The node's HTTP URL, such as `http://127.0.0.1:7400`.
    pub url: String,
    /// The subprotocols offered to the server.
    pub subprotocol: Option<String>,
    /// Additional headers, such as `Authorization` or `Origin`.
    pub headers: Vec<(String, String)>,
}

/// Omits header values, which may contain a token.
impl fmt::Debug for Dial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&String> = self.headers.iter().map(|(name, _)| name).collect();
        f.debug_struct("Dial").field("url", &self.url).field("subprotocol", &self.subprotocol).field("headers", &names).finish()
    }
}

impl Dial {
    /// Creates options for `url` with the standard subprotocol and no additional headers.
    #[must_use]
    pub fn to(url: impl Into<String>) -> Self {
        Dial { url: url.into(), subprotocol: Some(SUBPROTOCOL.to_owned()), headers: Vec::new() }
    }

    /// Adds a header.
    #[must_use]
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    fn request(&self) -> Result<tungstenite::handshake::client::Request, ConnectError> {
        let url = address::websocket(&self.url)?;
        let failed = |cause: String| ConnectError::Failed { url: url.clone(), cause };
        let mut request = url.as_str().into_client_request().map_err(|error| failed(error.to_string()))?;
        let subprotocol = self.subprotocol.iter().map(|value| ("sec-websocket-protocol".to_owned(), value.clone()));
        for (name, value) in subprotocol.chain(self.headers.iter().cloned()) {
            let name = HeaderName::from_bytes(name.as_bytes()).map_err(|error| failed(error.to_string()))?;
            let value = HeaderValue::from_str(&value).map_err(|error| failed(error.to_string()))?;
            request.headers_mut().append(name, value);
        }
        Ok(request)
    }
}

/// The reason that a connection ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Left {
    /// The server sent a Close frame.
    #[error("closed by the server with {code} {reason}")]
    Closed { code: u16, reason: String },
    /// The transport failed, or the server sent nothing for two heartbeat intervals.
    #[error("connection lost: {cause}")]
    Lost { cause: String },
    /// The server sent a message that could not be parsed.
    #[error("invalid message from the server: {cause}")]
    Unreadable { cause: String },
}

impl Left {
    /// Returns the close code, if the server sent a Close frame.
    #[must_use]
    pub fn code(&self) -> Option<u16> {
        match self {
            Left::Closed { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Returns whether the client should reconnect with the same settings.
    ///
    /// This is false after a bad message (4400), an invalid or expired token (4401), a forbidden request (4403), or
    /// when the connection was replaced or its user was merged (4409).
    #[must_use]
    pub fn may_reconnect(&self) -> bool {
        !matches!(self.code(), Some(4400 | 4401 | 4403 | 4409))
    }

    fn lost(cause: impl std::fmt::Display) -> Left {
        Left::Lost { cause: cause.to_string() }
    }
}

/// A device's open WebSocket connection.
///
/// Dropping it sends no Close frame, so the server treats the connection as lost and the device keeps its deliveries
/// until the lease expires. Call [`Connection::close`] to release them immediately.
pub struct Connection {
    socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
    /// Messages that have been parsed but not yet returned by `next`.
    ready: VecDeque<Received>,
    /// Set by the welcome.
    heartbeat_ms: u64,
}

impl Connection {
    /// Opens a WebSocket and sends `hello`. If the server accepts it, the first message is the welcome.
    ///
    /// # Errors
    /// Returns [`ConnectError`] if the handshake fails or the hello cannot be sent.
    pub async fn connect(url: &str, hello: Hello) -> Result<Connection, ConnectError> {
        Connection::open(url, &ClientMessage::Hello(hello)).await
    }

    /// Like [`Connection::connect`], with the device's context, such as `{"platform":"ios"}`. An engagement's `show_on`
    /// is matched against it.
    ///
    /// # Errors
    /// See [`Connection::connect`].
    pub async fn connect_with_context(url: &str, hello: Hello, context: &Value) -> Result<Connection, ConnectError> {
        let mut hello = json!(ClientMessage::Hello(hello));
        hello["context"] = context.clone();
        Connection::open(url, &hello).await
    }

    async fn open(url: &str, hello: &impl serde::Serialize) -> Result<Connection, ConnectError> {
        let mut connection = Connection::dial(&Dial::to(url)).await?;
        let sent = connection.send_json(hello).await;
        sent.map_err(|left| ConnectError::Failed { url: url.to_owned(), cause: left.to_string() })?;
        Ok(connection)
    }

    /// Opens a WebSocket without sending a hello.
    ///
    /// # Errors
    /// Returns [`ConnectError`] if the handshake fails.
    pub async fn dial(dial: &Dial) -> Result<Connection, ConnectError> {
        let request = dial.request()?;
        let config = WebSocketConfig::default()
            .read_buffer_size(BUFFER_BYTES)
            .write_buffer_size(BUFFER_BYTES)
            .max_message_size(Some(FRAME_MAX_BYTES))
            .max_frame_size(Some(FRAME_MAX_BYTES));
        let failed = |cause: String| ConnectError::Failed { url: dial.url.clone(), cause };
        match timeout(CONNECT_TIMEOUT, connect_async_with_config(request, Some(config), true)).await {
            Ok(Ok((socket, _))) => Ok(Connection { socket, ready: VecDeque::new(), heartbeat_ms: HEARTBEAT_MS }),
            Ok(Err(tungstenite::Error::Http(response))) => {
                let problem = response.body().as_deref().and_then(|body| serde_json::from_slice(body).ok());
                Err(ConnectError::Refused { status: response.status().as_u16(), problem })
            }
            Ok(Err(tungstenite::Error::Io(error))) => Err(failed(error.to_string())),
            Ok(Err(error)) => Err(failed(error.to_string())),
            Err(_) => Err(failed(format!("no response within {} s", CONNECT_TIMEOUT.as_secs()))),
        }
    }

    /// Waits for the next message. This method is cancel safe.
    ///
    /// It also responds to the server's pings, so keep calling it even when no message is expected.
    ///
    /// # Errors
    /// Returns [`Left`] when the connection has ended.
    pub async fn next(&mut self) -> Result<Received, Left> {
        loop {
            if let Some(received) = self.ready.pop_front() {
                if let ServerMessage::Welcome(welcome) = &received.message {
                    self.heartbeat_ms = welcome.heartbeat_ms;
                }
                return Ok(received);
            }
            let silence = Duration::from_millis(self.heartbeat_ms.saturating_mul(2));
            match timeout(silence, self.socket.next()).await {
                Err(_) => return Err(Left::lost("no data for two heartbeat intervals")),
                Ok(None) => return Err(Left::lost("end of stream")),
                Ok(Some(Err(error))) => return Err(Left::lost(error)),
                Ok(Some(Ok(Message::Text(text)))) => {
                    self.ready.extend(parse_frame(&text).map_err(|error| Left::Unreadable { cause: error.to_string() })?);
                }
                Ok(Some(Ok(Message::Close(frame)))) => return Err(self.closed(frame).await),
                Ok(Some(Ok(_))) => {}
            }
        }
    }

    /// Sends one message.
    ///
    /// # Errors
    /// Returns [`Left::Lost`] if the write fails. [`Connection::next`] may still return the server's close code.
    pub async fn send(&mut self, message: &ClientMessage) -> Result<(), Left> {
        self.send_json(message).await
    }

    /// Sends several messages in one frame.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn send_all(&mut self, messages: &[ClientMessage]) -> Result<(), Left> {
        self.send_json(messages).await
    }

    /// Sends an ack.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn ack(&mut self, ack: &Ack) -> Result<(), Left> {
        self.send(&ClientMessage::Ack(ack.clone())).await
    }

    /// Dismisses an engagement.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn dismiss(&mut self, id: &str, window: &str) -> Result<(), Left> {
        self.send(&ClientMessage::Dismiss { id: id.to_owned(), window: window.to_owned(), reference: None }).await
    }

    /// Requests a campaign that has `on_request`. The server responds with an error, or with a message that
    /// [`Received::requested`] reads. Both echo `reference`.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn request(&mut self, campaign: &str, reference: u64) -> Result<(), Left> {
        self.send_json(&json!({"type": "request", "id": campaign, "ref": reference})).await
    }

    /// Reports that the device is visible.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn show(&mut self) -> Result<(), Left> {
        self.send(&ClientMessage::Visible { visible: true }).await
    }

    /// Reports that the device is hidden.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn hide(&mut self) -> Result<(), Left> {
        self.send(&ClientMessage::Visible { visible: false }).await
    }

    /// Sends a ping. The server echoes `reference` in its pong.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn ping(&mut self, reference: u64) -> Result<(), Left> {
        self.send(&ClientMessage::Ping { reference: Some(reference) }).await
    }

    /// Replaces the connection's token. Call this before the current token expires.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn token(&mut self, token: &str) -> Result<(), Left> {
        self.send(&ClientMessage::Token { token: Credential::new(token) }).await
    }

    /// Sends a raw frame. This is useful for testing how the server handles invalid input.
    ///
    /// # Errors
    /// See [`Connection::send`].
    pub async fn send_frame(&mut self, frame: Message) -> Result<(), Left> {
        self.socket.send(frame).await.map_err(Left::lost)
    }

    /// Performs the closing handshake. The server immediately releases the deliveries that this device holds.
    pub async fn close(mut self) {
        let frame = CloseFrame { code: CloseCode::Normal, reason: "".into() };
        if self.socket.close(Some(frame)).await.is_ok() {
            let rest = async { while let Some(Ok(_)) = self.socket.next().await {} };
            // A timeout is harmless, because our Close frame has already been sent.
            let _ = timeout(CLOSE_TIMEOUT, rest).await;
        }
    }

    /// Aborts the connection without a Close frame, to simulate a network failure.
    ///
    /// A connection without TLS is ended with a TCP reset. The server may see an I/O error or nothing at all.
    pub fn cut(self) {
        if let MaybeTlsStream::Plain(socket) = self.socket.get_ref() {
            // If this fails, dropping the socket still ends the connection.
            let _ = socket.set_zero_linger();
        }
    }

    async fn send_json<T: serde::Serialize + ?Sized>(&mut self, message: &T) -> Result<(), Left> {
        let text = serde_json::to_string(message).expect("client messages are JSON by construction");
        self.send_frame(Message::text(text)).await
    }

    /// Completes the closing handshake after the server's Close frame.
    async fn closed(&mut self, frame: Option<CloseFrame>) -> Left {
        let rest = async { while let Some(Ok(_)) = self.socket.next().await {} };
        let _ = timeout(CLOSE_TIMEOUT, rest).await;
        match frame {
            Some(frame) => Left::Closed { code: frame.code.into(), reason: frame.reason.as_str().to_owned() },
            None => Left::Closed { code: NO_CODE, reason: String::new() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reconnect_depends_on_close_code() {
        let closed = |code| Left::Closed { code, reason: String::new() };
        for code in [4400, 4401, 4403, 4409] {
            assert!(!closed(code).may_reconnect(), "{code}");
        }
        for code in [1000, 1011, 1012, 4408, 4413, 4429, 4440] {
            assert!(closed(code).may_reconnect(), "{code}");
        }
        assert!(Left::lost("reset").may_reconnect());
    }
}
