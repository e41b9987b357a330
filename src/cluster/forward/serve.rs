//! Serves forwarded calls and reads for the users that this node owns. A call is never forwarded again: if this node is
//! not the owner, it returns an error.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt as _;
use tokio::sync::Semaphore;
use tracing::debug;

use super::wire::{Call, OwnerRequest, OwnerResponse, cap_limit, encode_response};
use crate::cluster::format;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::peers::{NodeId, PeerResponder, Serve};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::repeats::InvalidRepeat;
use crate::ledger::{Applied, Command};
use crate::runtime::Runtime;

/// Maximum concurrent calls from other nodes. More are rejected as overloaded. Visitors get half.
const CALLS_MAX: usize = 16_384;

/// Serves [`crate::interfaces::peers::Service::Call`] from this node's users and ledgers.
pub(crate) struct ServeCalls {
    local: Arc<Local>,
    runtime: Runtime,
    permits: Arc<Semaphore>,
}

/// The users and ledgers that this node owns.
struct Local {
    users: Arc<dyn Users>,
    read: Arc<dyn Read>,
}

impl ServeCalls {
    /// Calls run on the apply lane. Neither `users` nor `read` may forward to other nodes.
    #[must_use]
    pub fn new(users: Arc<dyn Users>, read: Arc<dyn Read>, runtime: Runtime) -> ServeCalls {
        ServeCalls { local: Arc::new(Local { users, read }), runtime, permits: Arc::new(Semaphore::new(CALLS_MAX)) }
    }
}

impl Serve for ServeCalls {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the call service");
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let Ok(call) = format::decode::<Call>(&body) else {
            debug!(node = from.0, "failed to decode forwarded call");
            return;
        };
        let commands = commands_of(&call.request);
        let is_from_visitor = commands.iter().any(Command::is_from_visitor);
        let is_answer = commands.iter().any(is_answer);
        let is_reserved = is_from_visitor && self.permits.available_permits() <= CALLS_MAX / 2;
        let Some(permit) = self.permits.clone().try_acquire_owned().ok().filter(|_| !is_reserved) else {
            return responder.send(encode_response(Err(CallError::Overloaded)));
        };
        let local = self.local.clone();
        let mut serving = Box::pin(async move {
            let timeout = call.timeout();
            let response = tokio::time::timeout(timeout, local.handle(call.request)).await.unwrap_or(Err(CallError::Unknown));
            responder.send(encode_response(response));
            drop(permit);
        });
        // Spawned tasks start in any order, but a user's acks must keep theirs. The first poll submits the command.
        if is_answer && serving.as_mut().now_or_never().is_some() {
            return;
        }
        self.runtime.apply.spawn(serving);
    }
}

/// Returns the commands that a request sends to users.
fn commands_of(request: &OwnerRequest) -> &[Command] {
    match request {
        OwnerRequest::Command(command) => std::slice::from_ref(command),
        OwnerRequest::Commands(commands) => commands,
        _ => &[],
    }
}

fn is_answer(command: &Command) -> bool {
    matches!(command, Command::Ack { .. } | Command::Dismiss { .. } | Command::DismissWithData { .. })
}

fn without_effects(applied: Applied) -> Applied {
    Applied { effects: Vec::new(), ..applied }
}

impl Local {
    async fn call_many(&self, commands: Vec<Command>) -> OwnerResponse {
        let results = self.users.call_many(commands).await;
        OwnerResponse::Results(results.into_iter().map(|result| result.map(without_effects)).collect())
    }

    async fn handle(&self, request: OwnerRequest) -> Result<OwnerResponse, CallError> {
        match request {
            OwnerRequest::Command(command) => self.users.call(command).await.map(without_effects).map(OwnerResponse::Applied),
            OwnerRequest::Commands(commands) => Ok(self.call_many(commands).await),
            OwnerRequest::SharedPayloads(mut commands, repeats) => {
                repeats.restore(&mut commands).map_err(|InvalidRepeat| CallError::Unavailable)?;
                Ok(self.call_many(commands).await)
            }
            OwnerRequest::ShardCommand(shard, command) => self.users.call_shard(shard, command).await.map(OwnerResponse::Applied),
            OwnerRequest::Notice { user, id, payload, targets } => {
                self.users.notice(user, id, payload, targets).await.map(OwnerResponse::Sent)
            }
            request => {
                let query = request.into_read().map(cap_limit).ok_or(CallError::TooNew)?;
                self.read.query(&query).await.map(OwnerResponse::from).map_err(|ReadError| CallError::Unavailable)
            }
        }
    }
}
