//! Hands a socket from the HTTP stack to a new handler after a 101 response. This frees the HTTP state, mainly two 8
//! KiB buffers, so that idle connections stay cheap. This module is independent of the protocol that follows.

use std::cell::{Cell, RefCell};
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use actix_web::HttpResponse;
use actix_web::error::PayloadError;
use bytes::{Buf as _, Bytes};
use futures_util::Stream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::edge::frames::Received;

/// Size of the read buffer, which all sockets on a thread share.
const READ_BYTES: usize = 16 * 1024;

thread_local! {
    static READ: RefCell<Box<[u8]>> = RefCell::new(vec![0; READ_BYTES].into_boxed_slice());
}

/// The outgoing byte stream. The connection closes when it ends.
pub type Sent = Pin<Box<dyn Stream<Item = Result<Bytes, actix_web::Error>>>>;

type Take = Box<dyn FnOnce(Received) -> Sent>;

/// The handler that takes over the socket. Stored in the extensions of a 101 response.
pub struct Takeover(Cell<Option<Take>>);

impl Takeover {
    /// Attaches the handler to a 101 response.
    pub fn add(response: &mut HttpResponse, take: impl FnOnce(Received) -> Sent + 'static) {
        response.extensions_mut().insert(Takeover(Cell::new(Some(Box::new(take)))));
    }

    /// Takes the handler. Later calls return `None`.
    pub(crate) fn taker(&self) -> Option<Take> {
        self.0.take()
    }
}

/// Drives a socket after a takeover: reads on demand, writes the outgoing stream and closes when that stream ends.
pub(crate) struct Pump<T> {
    socket: Rc<RefCell<T>>,
    out: Sent,
    /// The chunk being written.
    chunk: Bytes,
    is_flushed: bool,
    is_over: bool,
}

impl<T: AsyncRead + AsyncWrite + Unpin + 'static> Pump<T> {
    /// `first` is written before anything else. `rest` holds the bytes already received after the request.
    pub(crate) fn new(socket: T, first: Bytes, rest: Bytes, take: Take) -> Pump<T> {
        let socket = Rc::new(RefCell::new(socket));
        let out = take(Box::pin(Reader { socket: Rc::clone(&socket), rest }));
        Pump { socket, out, chunk: first, is_flushed: false, is_over: false }
    }

    fn poll_chunk(&mut self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut socket = self.socket.borrow_mut();
        while !self.chunk.is_empty() {
            let written = ready!(Pin::new(&mut *socket).poll_write(task, &self.chunk))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.chunk.advance(written);
            self.is_flushed = false;
        }
        // Release the allocation that the empty chunk still references.
        self.chunk = Bytes::new();
        Poll::Ready(Ok(()))
    }

    fn poll_flush(&mut self, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.is_flushed {
            ready!(Pin::new(&mut *self.socket.borrow_mut()).poll_flush(task))?;
            self.is_flushed = true;
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin + 'static> Future for Pump<T> {
    type Output = io::Result<()>;

    /// A blocked socket stops the outgoing stream from being polled, which also stalls its actor. Such a client must be
    /// disconnected from another task.
    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            ready!(self.poll_chunk(task))?;
            if self.is_over {
                ready!(self.poll_flush(task))?;
                return Pin::new(&mut *self.socket.borrow_mut()).poll_shutdown(task);
            }
            match self.out.as_mut().poll_next(task) {
                Poll::Ready(Some(Ok(chunk))) => self.chunk = chunk,
                Poll::Ready(Some(Err(_)) | None) => self.is_over = true,
                Poll::Pending => {
                    // The reading side will see any socket error.
                    let _ = self.poll_flush(task);
                    return Poll::Pending;
                }
            }
        }
    }
}

/// The incoming byte stream, read on demand.
struct Reader<T> {
    socket: Rc<RefCell<T>>,
    rest: Bytes,
}

impl<T: AsyncRead + Unpin> Stream for Reader<T> {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if !self.rest.is_empty() {
            return Poll::Ready(Some(Ok(std::mem::take(&mut self.rest))));
        }
        READ.with_borrow_mut(|buffer| {
            let mut read = ReadBuf::new(buffer);
            Poll::Ready(match ready!(Pin::new(&mut *self.socket.borrow_mut()).poll_read(task, &mut read)) {
                Ok(()) if read.filled().is_empty() => None,
                Ok(()) => Some(Ok(Bytes::copy_from_slice(read.filled()))),
                Err(error) => Some(Err(PayloadError::Io(error))),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::StreamExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    fn echo(received: Received) -> Sent {
        Box::pin(received.map(|chunk| chunk.map_err(actix_web::Error::from)).take_while(|chunk| {
            let continues = chunk.as_ref().is_ok_and(|chunk| chunk.as_ref() != b"end");
            async move { continues }
        }))
    }

    #[tokio::test]
    async fn pump_handles_buffered_bytes_first() {
        let (near, mut far) = tokio::io::duplex(64);
        let pump = Pump::new(near, Bytes::from_static(b"101 "), Bytes::from_static(b"rest "), Box::new(echo));
        let client = async move {
            far.write_all(b"more").await.unwrap();
            let mut received = [0; 13];
            far.read_exact(&mut received).await.unwrap();
            assert_eq!(&received, b"101 rest more");
            far.write_all(b"end").await.unwrap();
            let mut rest = Vec::new();
            far.read_to_end(&mut rest).await.unwrap();
            assert!(rest.is_empty(), "the connection closes with the outgoing stream");
        };
        let (pumped, ()) = tokio::join!(pump, client);
        pumped.unwrap();
    }

    #[tokio::test]
    async fn pump_applies_backpressure() {
        let (near, mut far) = tokio::io::duplex(8);
        let endless = |_: Received| -> Sent { Box::pin(futures_util::stream::repeat_with(|| Ok(Bytes::from_static(b"0123456789")))) };
        let mut pump = Box::pin(Pump::new(near, Bytes::new(), Bytes::new(), Box::new(endless)));
        let mut received = [0; 30];
        assert!(futures_util::poll!(&mut pump).is_pending());
        tokio::select! {
            _ = &mut pump => panic!("the stream is endless"),
            read = far.read_exact(&mut received) => drop(read.unwrap()),
        }
        assert_eq!(&received, b"012345678901234567890123456789");
        drop(far);
        assert!(pump.await.is_err());
    }
}
