//! Dispatches an incoming message to its service or pending request. Runs on the link's reader task and never blocks.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use super::close_reason::CloseReason;
use super::frame::{Header, Kind, index_of, service_of};
use super::inbox::Incoming;
use super::introductions;
use super::lanes::Outgoing;
use super::link::Link;
use super::rejection::LinkRejection;
use super::shared::LinkState;
use crate::interfaces::peers::{Lane, PeerResponder, Serve, Service};

/// A longer response, such as a page of outcomes, would delay the messages behind it on a narrow link.
const SMALL_RESPONSE_MAX_BYTES: usize = 64 * 1024;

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

    /// Returns the handler for a service number on the wire. Services added in a later version have none.
    pub(super) fn of_number(&self, service: u8) -> Option<&Arc<dyn Serve>> {
        self.get(service_of(service)?)
    }
}

/// Dispatches one message.
///
/// # Errors
/// The peer ended the link.
pub(crate) fn dispatch(link: &Arc<Link>, shared: &LinkState, message: Incoming) -> Result<(), CloseReason> {
    let Incoming { kind, lane, service, id, body } = message;
    let meters = &link.meters.r#in[index_of(lane)];
    meters.bytes.increment(u64::try_from(body.len()).unwrap_or(u64::MAX));
    meters.messages.increment(1);
    let serve = shared.services.of_number(service);
    match kind {
        Kind::Message if service == introductions::SERVICE => introductions::receive(shared, &body),
        Kind::Message => {
            if let Some(serve) = serve {
                serve.told(link.up.node, body);
            }
        }
        Kind::Request => {
            let reply = ReturnPath { link: Arc::clone(link), lane, id, is_sent: false };
            if let Some(serve) = serve {
                serve.asked(link.up.node, body, PeerResponder::new(move |body| reply.send(body)));
            }
        }
        Kind::Response | Kind::LargeResponse => link.requests.complete(id, body),
        Kind::NoResponse => link.requests.fail(id),
        Kind::Ping => link.lanes.push_control(Header::bare(Kind::Pong, id)),
        Kind::Pong => link.pong(id),
        Kind::Mark => link.lanes.push_control(Header::bare(Kind::MarkAck, id)),
        Kind::MarkAck => link.lanes.ack_mark(id),
        Kind::Goodbye => {
            let number = u8::try_from(id).unwrap_or(u8::MAX);
            return Err(CloseReason::Goodbye((number != 0).then(|| LinkRejection::of(number))));
        }
    }
    Ok(())
}

/// Sends the response to one request. If dropped unused, it sends `NoResponse` so that the caller fails without a
/// timeout.
struct ReturnPath {
    link: Arc<Link>,
    lane: Lane,
    id: u64,
    is_sent: bool,
}

impl ReturnPath {
    fn send(mut self, body: Bytes) {
        // The receiver finds a response's request by its ID, on any lane.
        self.is_sent = if self.lane == Lane::Raft || body.len() <= SMALL_RESPONSE_MAX_BYTES {
            self.push(self.lane, Kind::Response, body)
        } else {
            self.push(Lane::Snapshot, Kind::LargeResponse, body)
        };
    }

    fn push(&self, lane: Lane, kind: Kind, body: Bytes) -> bool {
        self.link.send(lane, Outgoing { kind, service: 0, id: self.id, body }).is_ok()
    }
}

impl Drop for ReturnPath {
    fn drop(&mut self) {
        // If the lane is too full even for this, the caller times out.
        if !self.is_sent && !self.link.is_ended() {
            self.push(self.lane, Kind::NoResponse, Bytes::new());
        }
    }
}
