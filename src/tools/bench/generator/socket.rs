//! A lightweight WebSocket client. All sockets on a thread share one read buffer, and an idle socket holds no buffer.

use std::cell::RefCell;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use tokio::net::{TcpSocket, TcpStream};

use crate::tools::bench::frames::{self, Frame};

const READ_BYTES: usize = 64 * 1024;
/// Maximum size of the upgrade response.
const HEAD_MAX_BYTES: usize = 8 * 1024;
/// Connections per source address. The system has about 28,000 ephemeral ports for each pair of addresses.
const PORTS_OF_A_SOURCE: usize = 20_000;

thread_local! {
    static READ: RefCell<Box<[u8]>> = RefCell::new(vec![0; READ_BYTES].into_boxed_slice());
}

/// An open WebSocket.
pub(crate) struct Socket {
    stream: TcpStream,
    /// Bytes of an incomplete frame.
    rest: Vec<u8>,
    /// Bytes that the stream has not accepted yet. They are kept here so that a cancelled call loses none. Nothing more
    /// is read until they are written, which limits their size.
    unsent: Vec<u8>,
}

impl Socket {
    /// Connects to a node and upgrades. `number` counts earlier connections to this node, so that the source address
    /// changes before the ports run out.
    pub(crate) async fn open(address: SocketAddr, number: usize) -> io::Result<Socket> {
        let stream = connect(address, number).await?;
        stream.set_nodelay(true)?;
        let upgrade = format!(
            "GET /v1/connect HTTP/1.1\r\nHost: {address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: engage.v1.json\r\n\r\n"
        );
        let mut socket = Socket { stream, rest: Vec::new(), unsent: upgrade.into_bytes() };
        socket.flush().await?;
        let end = loop {
            if let Some(at) = socket.rest.windows(4).position(|four| four == b"\r\n\r\n") {
                break at + 4;
            }
            if socket.rest.len() > HEAD_MAX_BYTES {
                return Err(io::Error::other("upgrade response is too large"));
            }
            socket.fill().await?;
        };
        if !socket.rest.starts_with(b"HTTP/1.1 101") {
            return Err(io::Error::other(String::from_utf8_lossy(&socket.rest).into_owned()));
        }
        socket.rest.drain(..end);
        Ok(socket)
    }

    /// Sends one message.
    pub(crate) async fn send(&mut self, text: &str) -> io::Result<()> {
        self.start_send(text)?;
        self.flush().await
    }

    /// Sends as much of a message as the stream accepts without waiting. The next read or send writes the rest.
    pub(crate) fn start_send(&mut self, text: &str) -> io::Result<()> {
        self.unsent.reserve(text.len() + frames::HEAD_BYTES);
        frames::write_text(&mut self.unsent, text);
        self.try_flush()
    }

    /// Waits for text frames and passes each to `take`. Responds to pings.
    ///
    /// Cancelling is safe, because it never waits after it has called `take`.
    pub(crate) async fn read(&mut self, mut take: impl FnMut(&str)) -> io::Result<()> {
        loop {
            let mut at = 0;
            let mut is_any = false;
            while let Some((frame, length)) = frames::first(&self.rest[at..])? {
                match frame {
                    Frame::Text(text) => {
                        is_any = true;
                        take(text);
                    }
                    Frame::Ping(payload) => frames::write_pong(&mut self.unsent, payload),
                    Frame::Close(code) => return Err(closed(code)),
                    Frame::Bytes(_) | Frame::Other => {}
                }
                at += length;
            }
            self.rest.drain(..at);
            if self.rest.is_empty() {
                // Free the buffer so that an idle socket holds no memory.
                self.rest = Vec::new();
            }
            if is_any {
                return self.try_flush();
            }
            self.flush().await?;
            self.fill().await?;
        }
    }

    /// Sends a Close frame and waits for the node's response.
    pub(crate) async fn close(mut self) -> io::Result<()> {
        frames::write_close(&mut self.unsent);
        self.flush().await?;
        self.fill().await
    }

    async fn fill(&mut self) -> io::Result<()> {
        loop {
            self.stream.readable().await?;
            let read: io::Result<usize> = READ.with_borrow_mut(|buffer| {
                let count = self.stream.try_read(buffer)?;
                self.rest.extend_from_slice(&buffer[..count]);
                Ok(count)
            });
            match read {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(_) => return Ok(()),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
    }

    async fn flush(&mut self) -> io::Result<()> {
        self.try_flush()?;
        while !self.unsent.is_empty() {
            self.stream.writable().await?;
            self.try_flush()?;
        }
        Ok(())
    }

    /// Writes the unsent bytes that the stream accepts without waiting.
    fn try_flush(&mut self) -> io::Result<()> {
        while !self.unsent.is_empty() {
            let count = match self.stream.try_write(&self.unsent) {
                Ok(count) => count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            self.unsent.drain(..count);
        }
        // Free the buffer so that an idle socket holds no memory.
        self.unsent = Vec::new();
        Ok(())
    }
}

fn closed(code: Option<u16>) -> io::Error {
    let code = code.map_or_else(|| "no code".to_owned(), |code| code.to_string());
    io::Error::new(io::ErrorKind::ConnectionAborted, format!("the node closed the connection with {code}"))
}

/// Connects from a loopback address that has ports left.
pub(crate) async fn connect(address: SocketAddr, number: usize) -> io::Result<TcpStream> {
    let host = u8::try_from(number / PORTS_OF_A_SOURCE).ok().and_then(|host| host.checked_add(1));
    let host = host.ok_or_else(|| io::Error::other("out of loopback ports"))?;
    match address.ip() {
        IpAddr::V4(ip) if ip.is_loopback() && host > 1 => {
            let socket = TcpSocket::new_v4()?;
            socket.bind(SocketAddr::new(Ipv4Addr::new(127, 0, 1, host).into(), 0))?;
            socket.connect(address).await
        }
        _ => TcpStream::connect(address).await,
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    const PING: &[u8] = &[0x89, 0];
    const TEXT: &[u8] = &[0x81, 1, b'a'];

    #[tokio::test]
    async fn cancelled_read_loses_nothing_under_backpressure() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut node, _) = listener.accept().await.unwrap();
        let mut socket = Socket { stream, rest: [PING, TEXT].concat(), unsent: Vec::new() };
        let message = "x".repeat(60_000);
        let mut expected = Vec::new();
        while socket.unsent.is_empty() {
            socket.start_send(&message).unwrap();
            frames::write_text(&mut expected, &message);
        }
        frames::write_pong(&mut expected, &[]);

        let mut text_count = 0;
        socket.read(|_| text_count += 1).now_or_never().expect("a read does not wait for its pong after a message").unwrap();
        assert!(socket.read(|_| text_count += 1).now_or_never().is_none());

        let mut received = vec![0; expected.len()];
        let respond = async {
            node.read_exact(&mut received).await?;
            node.write_all(TEXT).await
        };
        tokio::try_join!(socket.read(|_| text_count += 1), respond).unwrap();
        assert_eq!(text_count, 2);
        assert!(received == expected, "the node must get every frame whole and in order");
    }
}
