//! A lightweight WebSocket connection with one text frame per line. In local buffers, a line feed ends a frame.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;

use engage::tools::bench::frames::{self, Frame};
use tokio::net::TcpStream;

use crate::protocol::protocol_error;
use crate::socketio::PATH;

/// The size of the shared read buffer.
const READ_BYTES: usize = 64 * 1024;
/// The maximum size of the response to the upgrade.
const HEAD_MAX_BYTES: usize = 8 * 1024;

thread_local! {
    static READ: RefCell<Box<[u8]>> = RefCell::new(vec![0; READ_BYTES].into_boxed_slice());
}

/// One connection. Its reader and its writer may be two tasks.
pub struct Socket {
    stream: TcpStream,
}

/// Received data that is not decoded yet.
#[derive(Default)]
pub struct ReadBuffer {
    /// The start of an incomplete frame.
    raw: Vec<u8>,
    /// The start of an incomplete message.
    pub plain: Vec<u8>,
}

impl ReadBuffer {
    /// Discards `count` decoded bytes. Frees the buffer if it is empty, so that idle connections hold no memory.
    pub fn consume(&mut self, count: usize) {
        self.plain.drain(..count);
        if self.plain.is_empty() {
            self.plain = Vec::new();
        }
    }
}

impl Socket {
    pub async fn open(address: SocketAddr) -> io::Result<(Socket, ReadBuffer)> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let socket = Socket { stream };
        let mut input = ReadBuffer::default();
        socket.upgrade(&mut input, address).await?;
        Ok((socket, input))
    }

    async fn upgrade(&self, input: &mut ReadBuffer, address: SocketAddr) -> io::Result<()> {
        let upgrade = format!(
            "GET {PATH} HTTP/1.1\r\nHost: {address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
        );
        self.write_all(upgrade.as_bytes()).await?;
        let end = loop {
            if let Some(at) = input.raw.windows(4).position(|four| four == b"\r\n\r\n") {
                break at + 4;
            }
            if input.raw.len() > HEAD_MAX_BYTES {
                return Err(protocol_error("the response to the upgrade is too long"));
            }
            self.fill(&mut input.raw).await?;
        };
        if !input.raw.starts_with(b"HTTP/1.1 101") {
            return Err(protocol_error(&input.raw));
        }
        input.raw.drain(..end);
        // Frames may have arrived together with the response.
        self.unframe(input).await?;
        Ok(())
    }

    /// Sends each line of `bytes` as a frame.
    pub async fn write(&self, bytes: &[u8]) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let mut all = Vec::with_capacity(bytes.len() + frames::HEAD_BYTES);
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            frames::write_text(&mut all, std::str::from_utf8(line).map_err(io::Error::other)?);
        }
        self.write_all(&all).await
    }

    /// Waits for more data from the server. May be cancelled while it waits.
    pub async fn read(&self, input: &mut ReadBuffer) -> io::Result<()> {
        let before = input.plain.len();
        while input.plain.len() == before {
            self.fill(&mut input.raw).await?;
            self.unframe(input).await?;
        }
        Ok(())
    }

    /// Sends a Close frame and waits for the server's response.
    pub async fn close(self) -> io::Result<()> {
        let mut frame = Vec::new();
        frames::write_close(&mut frame);
        self.write_all(&frame).await?;
        self.fill(&mut Vec::new()).await
    }

    async fn unframe(&self, input: &mut ReadBuffer) -> io::Result<()> {
        let mut pongs = Vec::new();
        let mut at = 0;
        while let Some((frame, length)) = frames::first(&input.raw[at..])? {
            match frame {
                Frame::Text(text) => {
                    input.plain.extend_from_slice(text.as_bytes());
                    input.plain.push(b'\n');
                }
                Frame::Ping(payload) => frames::write_pong(&mut pongs, payload),
                Frame::Close(code) => return Err(protocol_error(format!("the server closed the connection with {code:?}"))),
                Frame::Bytes(_) | Frame::Other => {}
            }
            at += length;
        }
        input.raw.drain(..at);
        if input.raw.is_empty() {
            input.raw = Vec::new();
        }
        self.write_all(&pongs).await
    }

    async fn fill(&self, into: &mut Vec<u8>) -> io::Result<()> {
        loop {
            self.stream.readable().await?;
            let read: io::Result<usize> = READ.with_borrow_mut(|buffer| {
                let count = self.stream.try_read(buffer)?;
                into.extend_from_slice(&buffer[..count]);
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

    async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match self.stream.try_write(bytes) {
                Ok(count) => bytes = &bytes[count..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.stream.writable().await?,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}
