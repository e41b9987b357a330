//! Handles the `track` messages of clients. They go to the user's shard as calls, independently of the session.

use std::sync::Arc;

use tokio::sync::Semaphore;

use super::client_queue::ClientQueue;
use crate::interfaces::calls::CallError;
use crate::ledger::model::ids::UserId;
use crate::ledger::targeting::trigger::Event;
use crate::protocol::batch::Batch;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::ServerMessage;
use crate::runtime;
use crate::services::tracking::{EventError, Events};
use crate::session::edge::outbox::{Ending, Outbox as _, OutboxError};

/// Maximum number of events without a response on one connection.
const IN_FLIGHT_MAX: usize = 64;

/// An event from a client.
pub struct ClientEvent {
    pub user: UserId,
    pub event: Event,
    /// The `iat` claim of the client's token, or 0 if it has none.
    pub issued_at: u64,
    pub is_visitor: bool,
    pub reference: Option<i64>,
}

impl ClientEvent {
    /// Submits the event and returns the response for the client.
    pub(crate) async fn submit(self, events: &Events) -> Batch {
        // A token without `iat` gets 1, which is earlier than any sign-out time.
        let issued_at = self.issued_at.max(1);
        let result = match self.is_visitor {
            true => events.track_visitor(&self.user, &self.event, issued_at).await,
            false => events.track(&self.user, &self.event, issued_at).await,
        };
        let mut response = Batch::default();
        match result {
            Ok(()) => response.push(&ServerMessage::Tracked { reference: self.reference }),
            Err(EventError::SignedOut) if self.is_visitor => {
                let rejection = Rejection::new(Code::Unauthorized, "the visitor was merged into a user, or signed out");
                response.push(&ServerMessage::Error(&rejection.with_reference(self.reference)));
            }
            Err(error) => response.push(&ServerMessage::Error(&refusal(error).with_reference(self.reference))),
        }
        response
    }
}

fn refusal(error: EventError) -> Rejection {
    match error {
        EventError::Full => Rejection::new(Code::Unavailable, "the user's shard is full"),
        EventError::SignedOut => Rejection::new(Code::Unauthorized, error.to_string()),
        EventError::Erased => Rejection::new(Code::BadRequest, error.to_string()),
        EventError::Call(CallError::Overloaded) => Rejection::new(Code::RateLimited, "too many requests are queued for this user"),
        EventError::Call(_) | EventError::Read(_) => {
            Rejection::new(Code::Unavailable, "a shard did not respond; hint: send the event again")
        }
    }
}

/// The events in flight on one connection. Most connections send none, so the limit is allocated on first use.
#[derive(Default)]
pub(super) struct Tracking(Option<Arc<Semaphore>>);

impl Tracking {
    /// Submits an event in a task of its own, so that it still counts if the client disconnects.
    pub fn start(&mut self, events: &Arc<Events>, queue: &Arc<ClientQueue>, event: ClientEvent) -> Result<(), Rejection> {
        let slots = Arc::clone(self.0.get_or_insert_with(|| Arc::new(Semaphore::new(IN_FLIGHT_MAX))));
        let Ok(slot) = slots.try_acquire_owned() else {
            let refusal = Rejection::new(Code::RateLimited, "too many events are waiting for a response; hint: send it again in a second");
            return Err(refusal.with_reference(event.reference));
        };
        let (events, queue) = (Arc::clone(events), Arc::clone(queue));
        runtime::spawn_here(async move {
            let response = event.submit(&events).await;
            drop(slot);
            if queue.answer(response) == Err(OutboxError::Full) {
                queue.close(Ending::slow_consumer());
            }
        });
        Ok(())
    }
}
