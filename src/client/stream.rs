//! A fallback transport for clients that cannot use WebSockets.
//!
//! The client posts a hello to `/v1/stream` and receives server-sent events. It sends all later messages with
//! [`super::Api::messages`].

use std::collections::VecDeque;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use reqwest::header::ACCEPT;

use super::hello::{ClientMessage, Hello};
use super::message::{Received, parse_frame};
use super::{ApiError, Left, Problem, address};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Two heartbeat intervals at the server's default.
const IDLE_TIMEOUT: Duration = Duration::from_secs(50);
const LINE_MAX_BYTES: usize = 4 * 1024 * 1024;

/// A device's open stream of server-sent events. Dropping it closes the connection.
pub struct EventStream {
    body: Pin<Box<dyn Stream<Item = reqwest::Result<Bytes>> + Send>>,
    /// Bytes of the current, incomplete line.
    line: Vec<u8>,
    /// Data lines of the current, incomplete event.
    data: String,
    ready: VecDeque<Received>,
}

impl EventStream {
    /// Sends `hello` and opens the stream. If the server accepts it, the first message is the welcome.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn open(url: &str, hello: Hello) -> Result<EventStream, ApiError> {
        let base = address::base(url)?;
        let mut builder = reqwest::Client::builder().http1_only().connect_timeout(CONNECT_TIMEOUT).no_proxy();
        if base.starts_with("http:") {
            builder = builder.tls_certs_only([]);
        }
        let http = builder.build().map_err(|error| ApiError::Client(error.to_string()))?;
        let request = http.post(format!("{base}/v1/stream")).header(ACCEPT, "text/event-stream").json(&ClientMessage::Hello(hello));
        let no_response = |error: reqwest::Error| ApiError::NoAnswer { url: base.clone(), cause: error.to_string() };
        let response = request.send().await.map_err(no_response)?;
        let status = response.status();
        if !status.is_success() {
            let problem: Result<Problem, _> = response.json().await;
            return Err(
                problem.map_or_else(|error| ApiError::Unreadable { status: status.as_u16(), cause: error.to_string() }, ApiError::Problem)
            );
        }
        Ok(EventStream { body: Box::pin(response.bytes_stream()), line: Vec::new(), data: String::new(), ready: VecDeque::new() })
    }

    /// Waits for the next message. This method is cancel safe.
    ///
    /// # Errors
    /// Returns [`Left`] when the stream has ended. Streams have no close codes, so look for the reason in a preceding
    /// `error` or `bye` message.
    pub async fn next(&mut self) -> Result<Received, Left> {
        loop {
            if let Some(received) = self.ready.pop_front() {
                return Ok(received);
            }
            match tokio::time::timeout(IDLE_TIMEOUT, self.body.next()).await {
                Err(_) => return Err(Left::Lost { cause: "no data for two heartbeat intervals".to_owned() }),
                Ok(None) => return Err(Left::Lost { cause: "end of stream".to_owned() }),
                Ok(Some(Err(error))) => return Err(Left::Lost { cause: error.to_string() }),
                Ok(Some(Ok(bytes))) => self.take(&bytes)?,
            }
        }
    }

    fn take(&mut self, bytes: &[u8]) -> Result<(), Left> {
        for &byte in bytes {
            if byte == b'\n' {
                let line = std::mem::take(&mut self.line);
                self.take_line(&String::from_utf8_lossy(&line))?;
            } else if self.line.len() == LINE_MAX_BYTES {
                return Err(Left::Unreadable { cause: "line exceeds the size limit".to_owned() });
            } else {
                self.line.push(byte);
            }
        }
        Ok(())
    }

    /// An empty line ends an event. Comments (heartbeats) and fields other than `data` are ignored.
    fn take_line(&mut self, line: &str) -> Result<(), Left> {
        let line = line.trim_end_matches('\r');
        if let Some(data) = line.strip_prefix("data:") {
            self.data.push_str(data.strip_prefix(' ').unwrap_or(data));
        } else if line.is_empty() && !self.data.is_empty() {
            let data = std::mem::take(&mut self.data);
            self.ready.extend(parse_frame(&data).map_err(|error| Left::Unreadable { cause: error.to_string() })?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::ServerMessage;

    fn empty() -> EventStream {
        EventStream { body: Box::pin(futures_util::stream::empty()), line: Vec::new(), data: String::new(), ready: VecDeque::new() }
    }

    #[tokio::test]
    async fn events_parse_at_any_chunk_size() {
        let text = ": beat\n\ndata: {\"type\":\"caught_up\"}\n\nid: 1\r\ndata:[{\"type\":\"caught_up\"},{\"type\":\"pong\",\"server_time\":1}]\r\n\r\n";
        for size in 1..text.len() {
            let mut stream = empty();
            for chunk in text.as_bytes().chunks(size) {
                stream.take(chunk).expect("valid event stream");
            }
            assert_eq!(stream.ready.len(), 3, "in chunks of {size} bytes");
            assert_eq!(stream.next().await.expect("a message is ready").message, ServerMessage::CaughtUp);
        }
    }
}
