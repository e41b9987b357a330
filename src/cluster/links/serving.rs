//! Dispatches an incoming message to its service or pending request. Runs on the link's reader task and never blocks.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::ending::Ending;
use super::frame::{Header, Kind, index_of, service_of};
use super::inbox::Incoming;
use super::lanes::Outgoing;
use super::link::Link;
use super::refusal::LinkRefusal;
use super::shared::LinkState;
use crate::ports::peers::{Lane, PeerAnswer, Serve, Service};

/// The handler of each service.
#[derive(Default)]
pub struct Services([OnceLock<Arc<dyn Serve>>; Service::ALL.len()]);

impl Services {
    /// Registers a handler. Panics if the service already has one.
    pub fn set(&self, service: Service, with: Arc<dyn Serve>) {
        let is_first = self.0[service as usize - 1].set(with).is_ok();
        assert!(is_first, "invariant: a service is served once");
    }

    /// Returns the handler of a service, if registered.
    #[must_use]
    pub fn get(&self, service: Service) -> Option<&Arc<dyn Serve>> {
        self.0[service as usize - 1].get()
    }
}

/// Dispatches one message.
///
/// # Errors
/// The peer ended the link.
pub fn take(link: &Arc<Link>, shared: &LinkState, message: Incoming) -> Result<(), Ending> {
    let Incoming { kind, lane, service, id, body } = message;
    let way = &link.meters.r#in[index_of(lane)];
    way.bytes.increment(u64::try_from(body.len()).unwrap_or(u64::MAX));
    way.messages.increment(1);
    // Services added in a later version have no handler.
    let serve = service_of(service).and_then(|service| shared.services.get(service));
    match kind {
        Kind::Tell => {
            if let Some(serve) = serve {
                serve.told(link.up.node, body);
            }
        }
        Kind::Ask => {
            let reply = ReturnPath { link: Arc::clone(link), lane, id, is_sent: false };
            if let Some(serve) = serve {
                serve.asked(link.up.node, body, PeerAnswer::new(move |body| reply.send(body)));
            }
        }
        Kind::Answer => link.asks.answer(id, body),
        Kind::Void => link.asks.void(id),
        Kind::Ping => link.lanes.push_control(Header::bare(Kind::Pong, id)),
        Kind::Pong => link.pong(id),
        Kind::Mark => link.lanes.push_control(Header::bare(Kind::Passed, id)),
        Kind::Passed => link.lanes.passed(id),
        Kind::Goodbye => {
            let number = u8::try_from(id).unwrap_or(u8::MAX);
            return Err(Ending::Goodbye((number != 0).then(|| LinkRefusal::of(number))));
        }
    }
    Ok(())
}

/// Sends the response to one request. If dropped unused, it sends `Void` so that the caller fails without a timeout.
struct ReturnPath {
    link: Arc<Link>,
    lane: Lane,
    id: u64,
    is_sent: bool,
}

impl ReturnPath {
    fn send(mut self, body: Bytes) {
        self.is_sent = self.push(Kind::Answer, body);
    }

    fn push(&self, kind: Kind, body: Bytes) -> bool {
        self.link.send(self.lane, Outgoing { kind, service: 0, id: self.id, body }).is_ok()
    }
}

impl Drop for ReturnPath {
    fn drop(&mut self) {
        // If the lane is too full even for this, the caller times out.
        if !self.is_sent && !self.link.is_ended() {
            self.push(Kind::Void, Bytes::new());
        }
    }
}
