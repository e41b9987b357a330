//! The receiving side of a node's outbound HTTP requests, for mock servers.

use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// A request whose sender is waiting for the response.
pub struct Received<S = TcpStream> {
    /// The request line and the headers.
    pub head: String,
    pub body: Vec<u8>,
    socket: BufReader<S>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Received<S> {
    /// Reads a request from an accepted connection.
    pub async fn read(socket: S) -> Received<S> {
        let mut socket = BufReader::new(socket);
        let (mut head, mut line, mut length) = (String::new(), String::new(), 0);
        while line != "\r\n" {
            line.clear();
            socket.read_line(&mut line).await.expect("read a header line");
            head.push_str(&line);
            if let Some(bytes) = line.to_lowercase().strip_prefix("content-length:") {
                length = bytes.trim().parse().expect("a number");
            }
        }
        let mut body = vec![0; length];
        socket.read_exact(&mut body).await.expect("the body");
        Received { head, body, socket }
    }

    /// Responds with a status and an empty body, and closes the connection.
    pub async fn respond(&mut self, status: u16) {
        self.respond_with(status, "", &[]).await;
    }

    /// Like [`Received::respond`], with a body and with header lines that each end in CRLF.
    pub async fn respond_with(&mut self, status: u16, headers: &str, body: &[u8]) {
        let head = format!("HTTP/1.1 {status} Any\r\nconnection: close\r\n{headers}content-length: {}\r\n\r\n", body.len());
        self.socket.write_all(&[head.as_bytes(), body].concat()).await.expect("write the response");
        self.socket.flush().await.expect("write the response");
    }
}
