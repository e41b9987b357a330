//! A lightweight HTTP client with keep-alive connections. Each worker thread has one.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

/// Concurrent requests per thread. Further requests wait.
const CONNECTIONS_MAX: usize = 256;
const RESPONSE_MAX_BYTES: usize = 16 * 1024 * 1024;

/// An HTTP response.
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
}

/// A publisher, with its connections to all nodes.
pub(crate) struct Publisher {
    /// Each node's address and its idle connections.
    pools: Vec<(SocketAddr, RefCell<Vec<Connection>>)>,
    key: String,
    turns: Semaphore,
}

impl Publisher {
    pub(crate) fn new(addresses: &[SocketAddr], key: &str) -> Publisher {
        let pools = addresses.iter().map(|address| (*address, RefCell::default())).collect();
        Publisher { pools, key: key.to_owned(), turns: Semaphore::new(CONNECTIONS_MAX) }
    }

    /// Posts JSON to a node. After an error, the request may or may not have taken effect.
    pub(crate) async fn post(&self, node_index: usize, path: &str, body: &str) -> io::Result<Response> {
        let _turn = self.turns.acquire().await.map_err(io::Error::other)?;
        let (address, free) = &self.pools[node_index % self.pools.len()];
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: {address}\r\nAuthorization: Bearer {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n",
            self.key,
            body.len()
        );
        let request = head + body;
        // The node closes the connections that a burst has left unused for longer than `http.keep_alive`.
        let idle = std::iter::from_fn(|| free.borrow_mut().pop()).find(Connection::is_open);
        let mut connection = match idle {
            Some(connection) => connection,
            None => Connection::open(*address).await?,
        };
        let response = connection.send(request.as_bytes()).await?;
        free.borrow_mut().push(connection);
        Ok(response)
    }
}

/// One connection.
struct Connection {
    stream: TcpStream,
    read: Vec<u8>,
}

impl Connection {
    async fn open(address: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Connection { stream, read: Vec::with_capacity(1_024) })
    }

    fn is_open(&self) -> bool {
        self.stream.try_read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    async fn send(&mut self, request: &[u8]) -> io::Result<Response> {
        self.stream.write_all(request).await?;
        self.read.clear();
        let (head, length) = loop {
            if self.stream.read_buf(&mut self.read).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if let Some(at) = self.read.windows(4).position(|four| four == b"\r\n\r\n") {
                break (at + 4, length_of(&self.read[..at])?);
            }
        };
        while self.read.len() < head + length {
            if self.stream.read_buf(&mut self.read).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let status = std::str::from_utf8(&self.read[9..12]).ok().and_then(|status| status.parse().ok());
        let status = status.ok_or_else(|| io::Error::other("response has no status code"))?;
        Ok(Response { status, body: self.read[head..head + length].to_vec() })
    }
}

fn length_of(head: &[u8]) -> io::Result<usize> {
    let head = String::from_utf8_lossy(head);
    let length = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse::<usize>().ok())?
    });
    length
        .filter(|length| *length <= RESPONSE_MAX_BYTES && head.len() > 12)
        .ok_or_else(|| io::Error::other("response has no valid content length"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connection_that_the_node_closed_is_not_open() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let connection = Connection::open(listener.local_addr().unwrap()).await.unwrap();
        let accepted = listener.accept().await.unwrap();
        assert!(connection.is_open());
        drop(accepted);
        connection.stream.readable().await.unwrap();
        assert!(!connection.is_open());
    }

    #[test]
    fn content_length_is_required_and_limited() {
        assert_eq!(length_of(b"HTTP/1.1 201 Created\r\nContent-Length: 17").unwrap(), 17);
        assert!(length_of(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked").is_err());
        assert!(length_of(b"HTTP/1.1 200 OK\r\ncontent-length: 99999999999").is_err());
    }
}
