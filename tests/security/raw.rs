//! A raw TCP connection, for requests that an HTTP client would not send.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::support::api::ApiResponse;
use crate::support::node::Node;
use crate::support::wait::within;

/// How long each check for incoming data or a closed connection waits.
const POLL_TIMEOUT: Duration = Duration::from_millis(10);

/// A connection to a node.
pub struct Raw(TcpStream);

impl Raw {
    /// Connects to the node's HTTP port.
    pub async fn connect(node: &Node) -> Raw {
        Raw::to(&node.address()).await
    }

    /// Connects to any address.
    pub async fn to(address: &str) -> Raw {
        Raw(within("a connection", TcpStream::connect(address)).await.expect("the connection is accepted"))
    }

    /// Sends `bytes`. Ignores write errors, because the node may already have responded and closed the connection.
    pub async fn send(&mut self, bytes: impl AsRef<[u8]>) {
        let _ = within("the write completes", self.0.write_all(bytes.as_ref())).await;
    }

    /// Reads until the connection ends, and parses the response.
    pub async fn response(&mut self) -> ApiResponse {
        let text = self.read_to_string().await;
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
        let mut lines = head.lines();
        let status = lines.next().and_then(|line| line.split(' ').nth(1)).and_then(|status| status.parse().ok());
        let mut headers = reqwest::header::HeaderMap::new();
        for (name, value) in lines.filter_map(|line| line.split_once(':')) {
            let name: reqwest::header::HeaderName = name.parse().expect("a header's name");
            headers.insert(name, value.trim().parse().expect("a header's value"));
        }
        ApiResponse { status: status.unwrap_or_else(|| panic!("no response: {text:?}")), headers, text: body.to_owned() }
    }

    /// Reads exactly one response, and leaves the connection open.
    pub async fn keep_alive_response(&mut self) -> String {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(char::from(self.bytes(1).await.unwrap_or_else(|| panic!("incomplete response: {head:?}"))[0]));
        }
        let length = head.to_lowercase().split_once("content-length: ").and_then(|(_, rest)| rest.lines().next()?.parse().ok());
        let body = self.bytes(length.expect("a Content-Length header")).await.expect("the response body");
        head + &String::from_utf8_lossy(&body)
    }

    /// Reads text until the connection is closed or reset.
    pub async fn read_to_string(&mut self) -> String {
        String::from_utf8_lossy(&self.read_to_end().await).into_owned()
    }

    /// Reads bytes until the connection is closed or reset.
    pub async fn read_to_end(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let _ = within("the end of the connection", self.0.read_to_end(&mut bytes)).await;
        bytes
    }

    /// Reads exactly `count` bytes. Returns `None` if the connection ends first.
    pub async fn bytes(&mut self, count: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; count];
        within("a response", self.0.read_exact(&mut bytes)).await.ok().map(|_| bytes)
    }

    /// Sends `bytes` repeatedly until the node closes the connection.
    pub async fn send_until_closed(&mut self, bytes: &[u8]) {
        let sending = async {
            let mut buffer = [0; 4096];
            while self.0.write_all(bytes).await.is_ok() {
                let read = tokio::time::timeout(POLL_TIMEOUT, self.0.read(&mut buffer)).await;
                if matches!(read, Ok(Ok(0) | Err(_))) {
                    return;
                }
            }
        };
        within("the end of the connection", sending).await;
    }

    /// Returns whether the peer has sent data or closed the connection. Waits briefly, and consumes nothing.
    pub async fn is_readable(&self) -> bool {
        tokio::time::timeout(POLL_TIMEOUT, self.0.peek(&mut [0])).await.is_ok()
    }
}

/// The head of a request with an API key, without the empty line that ends it.
pub fn head(call: &str, key: &str) -> String {
    format!("{call} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nAuthorization: Bearer {key}\r\nContent-Type: application/json\r\n")
}
