//! Opens the session of a hello, on any transport. If the hello has a `visitor_token`, that visitor is first merged into
//! the user, so that the user is not asked again what the visitor has answered.

use metrics::counter;
use std::sync::Arc;
use std::time::Duration;
use tracing::warn;

use super::Edge;
use super::authentication::{self, HelloOrigin};
use super::client_queue::ClientQueue;
use super::open_session::OpenSession;
use crate::interfaces::calls::CallError;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::Millis;
use crate::protocol::client_message::Token;
use crate::protocol::hello::Hello;
use crate::protocol::rejection::Rejection;
use crate::protocol::token::{Access, Claims};
use crate::runtime;
use crate::services::merges::{MergeError, Merges, TokenHolder};
use crate::session::edge::hello::VerifiedHello;
use crate::session::edge::outbox::{Ending, Outbox as _};
use crate::session::edge::session_handle::SessionHandle;
use crate::telemetry::names;

impl Edge {
    /// Authenticates a hello and opens its session.
    /// `idle` is the hello's `idle_ms`.
    ///
    /// # Errors
    /// The [`Rejection`] to send before the connection is closed. If a limit turns the client away, the connection is
    /// already closing with a `bye`.
    pub(crate) fn open_session(
        &self,
        queue: &Arc<ClientQueue>,
        hello: Hello,
        idle: Option<Millis>,
        origin: &HelloOrigin<'_>,
    ) -> Result<OpenSession, Rejection> {
        let verifier = self.keys.verifier_for(hello.token.as_ref().map(|token| token.0.as_str()));
        let visitor_token = hello.visitor_token.clone();
        let mut verified = authentication::authenticate(&verifier, hello, origin)?;
        if let Some(bye) = self.connections.turn_away(&verified) {
            queue.close(Ending::bye(bye));
            return Err(Rejection::new(bye.code, bye.reason));
        }
        if let Some(token) = visitor_token.filter(|_| verified.access == Access::User) {
            verified.visitor = self.verify_visitor(&token, origin.wall_ms).filter(|visitor| visitor.user != verified.user).map(Box::new);
        }
        let merge = VisitorMerge::of(&verified);
        let session = OpenSession::attach(&self.sessions, queue, verified, idle);
        if let Some(merge) = merge {
            // The hello times out after the whole request timeout.
            let timeout = Duration::from_millis(self.limits.request_timeout_ms / 2);
            runtime::spawn_here(merge.run(Arc::clone(&self.merges), Arc::clone(&session.handle), timeout));
        }
        Ok(session)
    }

    fn verify_visitor(&self, token: &Token, wall_ms: u64) -> Option<Claims> {
        let claims = self.keys.verify(&token.0, wall_ms).ok().filter(|claims| claims.access == Access::Visitor);
        if claims.is_none() {
            counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
        }
        claims
    }
}

/// The merge that a hello asks for.
struct VisitorMerge {
    user: TokenHolder,
    visitor: TokenHolder,
    acks: Vec<Ack>,
}

impl VisitorMerge {
    fn of(verified: &VerifiedHello) -> Option<VisitorMerge> {
        let visitor = verified.visitor.as_ref()?;
        // A token without `iat` gets 1, which is earlier than any sign-out time.
        let holder = |user: &UserId, issued_at: u64| TokenHolder {
            user: user.clone(),
            by: By { issued_at: issued_at.max(1), ..By::posted(verified.attach.device.clone()) },
        };
        Some(VisitorMerge {
            user: holder(&verified.user, verified.attach.issued_at),
            visitor: holder(&visitor.user, visitor.issued_at),
            acks: verified.attach.acks.clone(),
        })
    }

    /// Merges the visitor, and then lets the session attach, whatever the result. If the merge has begun when it times
    /// out, the user's owner finishes it.
    async fn run(self, merges: Arc<Merges>, session: Arc<SessionHandle>, timeout: Duration) {
        let merged = tokio::time::timeout(timeout, merges.merge_visitor(&self.user, &self.visitor)).await;
        session.end_merge_wait();
        let error = match merged {
            Ok(Ok(()) | Err(MergeError::Same | MergeError::Elsewhere(_))) => return,
            Ok(Err(error)) => error,
            Err(_) => MergeError::Call(CallError::Unknown),
        };
        warn!(%error, "failed to merge a visitor before the user's welcome");
        // The user's ledger does not know the visitor's deliveries, so the client will discard its acks for them.
        if let Err(error) = merges.forward_acks(&self.visitor, self.acks).await {
            warn!(%error, "failed to apply the acks of a visitor that was not merged");
        }
    }
}
