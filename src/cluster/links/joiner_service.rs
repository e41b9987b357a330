//! The server side of a joiner connection. A joiner may send one request, and only to `Service::Join`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::AsyncWriteExt as _;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tracing::debug;

use super::frame::{FrameError, Kind};
use super::inbox::InboxError;
use super::joiner_frame::{read, write};
use super::rejection::LinkRejection;
use super::shared::LinkState;
use super::socket::Duplex;
use crate::interfaces::peers::{NodeId, PeerResponder, Service};

/// One joiner connection.
pub(crate) struct JoinerCall {
    pub shared: Arc<LinkState>,
    pub stream: Box<dyn Duplex>,
    pub address: SocketAddr,
    /// Held until the call ends.
    pub _permit: Option<OwnedSemaphorePermit>,
}

impl JoinerCall {
    /// Reads the request, responds and closes the connection.
    pub async fn run(mut self) {
        let timeout_ms = self.shared.config.tuning.handshake_timeout_ms;
        match tokio::time::timeout(Duration::from_millis(timeout_ms), self.read_request()).await {
            Ok(Ok(body)) => self.respond(body).await,
            Ok(Err(rejection)) => self.shared.rejections.record(self.address, rejection),
            Err(_) => self.shared.rejections.record(self.address, LinkRejection::Timeout),
        }
        let _ = self.stream.shutdown().await;
    }

    async fn read_request(&mut self) -> Result<Bytes, LinkRejection> {
        let (header, body) = read(&mut self.stream).await.map_err(|error| match error {
            InboxError::Frame(FrameError::TooLong) => LinkRejection::TooLong,
            InboxError::Frame(FrameError::Broken) | InboxError::Closed | InboxError::Io(_) => LinkRejection::Broken,
        })?;
        if header.kind == Kind::Request && header.service == Service::Join as u8 { Ok(body) } else { Err(LinkRejection::Stranger) }
    }

    async fn respond(&mut self, request: Bytes) {
        let (sender, receiver) = oneshot::channel();
        if let Some(serve) = self.shared.services.get(Service::Join) {
            // The response is dropped if the joiner has disconnected.
            let responder = PeerResponder::new(move |body| drop(sender.send(body)));
            serve.asked(NodeId(0), request, responder);
        } else {
            drop(sender);
        }
        let in_time = tokio::time::timeout(Duration::from_millis(self.shared.config.tuning.guest_answer_ms), receiver).await;
        let (kind, body) = in_time.ok().and_then(Result::ok).map_or((Kind::NoResponse, Bytes::new()), |body| (Kind::Response, body));
        if let Err(error) = write(&mut self.stream, kind, 0, &body).await {
            debug!(peer = %self.address, %error, "failed to send response to joining node");
        }
    }
}
