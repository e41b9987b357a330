//! Ties a session to its connection.

use metrics::counter;
use std::sync::Arc;

use super::client_queue::ClientQueue;
use crate::ledger::model::command::Departure;
use crate::ledger::model::ids::{DeviceId, UserId};
use crate::ledger::model::time::Millis;
use crate::protocol::token::Access;
use crate::session::edge::hello::VerifiedHello;
use crate::session::edge::outbox::Outbox;
use crate::session::edge::session_handle::SessionHandle;
use crate::session::edge::sessions::Sessions;
use crate::telemetry::names;
use crate::util::clock;

/// A guard that closes its session when dropped.
pub struct OpenSession {
    pub user: UserId,
    pub device: DeviceId,
    /// The `iat` claim of the connection's current token, or 0 if it has none.
    pub issued_at: u64,
    pub access: Access,
    /// The departure to report on drop.
    pub departure: Departure,
    pub handle: Arc<SessionHandle>,
    sessions: Arc<Sessions>,
}

impl OpenSession {
    /// Opens a session for a verified hello.
    #[must_use]
    pub(super) fn attach(
        sessions: &Arc<Sessions>,
        queue: &Arc<ClientQueue>,
        mut verified: VerifiedHello,
        idle: Option<Millis>,
    ) -> OpenSession {
        // The client may have abandoned this connection and opened another before the hello arrived.
        verified.attach.waited = queue.hello_waited(clock::monotonic_ms());
        queue.renew(verified.expires_at_ms);
        queue.greeted();
        counter!(names::CONNECTIONS_OPENED_TOTAL, "kind" => queue.kind.word()).increment(1);
        let (user, device, issued_at) = (verified.user.clone(), verified.attach.device.clone(), verified.attach.issued_at);
        let access = verified.access;
        let outbox: Arc<dyn Outbox> = queue.clone();
        let handle = sessions.open(outbox, verified, idle);
        OpenSession { user, device, issued_at, access, departure: Departure::Lost, handle, sessions: Arc::clone(sessions) }
    }
}

impl Drop for OpenSession {
    fn drop(&mut self) {
        self.sessions.close(&self.handle, self.departure);
    }
}
