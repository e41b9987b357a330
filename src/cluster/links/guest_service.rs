//! The server side of a guest connection. A guest may send one request, and only to `Service::Join`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::AsyncWriteExt as _;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tracing::debug;

use super::frame::{FrameError, Kind};
use super::guest_frame::{read, write};
use super::inbox::InboxError;
use super::refusal::LinkRefusal;
use super::shared::LinkState;
use super::socket::Duplex;
use crate::ports::peers::{NodeId, PeerAnswer, Service};

/// One guest connection.
pub struct GuestCall {
    pub shared: Arc<LinkState>,
    pub stream: Box<dyn Duplex>,
    pub address: SocketAddr,
    /// Held until the call ends.
    pub _place: Option<OwnedSemaphorePermit>,
}

impl GuestCall {
    /// Reads the request, responds and closes the connection.
    pub async fn run(mut self) {
        let question_ms = self.shared.config.tuning.handshake_timeout_ms;
        match tokio::time::timeout(Duration::from_millis(question_ms), self.question()).await {
            Ok(Ok(body)) => self.answer(body).await,
            Ok(Err(refusal)) => self.shared.refusals.refused(self.address, refusal),
            Err(_) => self.shared.refusals.refused(self.address, LinkRefusal::Timeout),
        }
        let _ = self.stream.shutdown().await;
    }

    async fn question(&mut self) -> Result<Bytes, LinkRefusal> {
        let (header, body) = read(&mut self.stream).await.map_err(|error| match error {
            InboxError::Frame(FrameError::TooLong) => LinkRefusal::TooLong,
            InboxError::Frame(FrameError::Broken) | InboxError::Closed | InboxError::Io(_) => LinkRefusal::Broken,
        })?;
        if header.kind == Kind::Ask && header.service == Service::Join as u8 { Ok(body) } else { Err(LinkRefusal::Stranger) }
    }

    async fn answer(&mut self, question: Bytes) {
        let (sender, receiver) = oneshot::channel();
        if let Some(serve) = self.shared.services.get(Service::Join) {
            // The response is dropped if the guest has disconnected.
            let answer = PeerAnswer::new(move |body| drop(sender.send(body)));
            serve.asked(NodeId(0), question, answer);
        } else {
            drop(sender);
        }
        let in_time = tokio::time::timeout(Duration::from_millis(self.shared.config.tuning.guest_answer_ms), receiver).await;
        let (kind, body) = in_time.ok().and_then(Result::ok).map_or((Kind::Void, Bytes::new()), |body| (Kind::Answer, body));
        if let Err(error) = write(&mut self.stream, (kind, 0), &body).await {
            debug!(peer = %self.address, %error, "failed to send response to joining node");
        }
    }
}
