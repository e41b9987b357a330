//! Submits the commands of one `POST /v1/messages`, so that none overtakes an earlier one.
//!
//! If each command were a call of its own, a full queue could reject an ack and accept the next one, and the retry would
//! reverse the two. Consecutive commands therefore travel in one call, which is retried in order. A later call waits for
//! the results of the one before.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::poll;
use tokio::sync::oneshot;

use crate::interfaces::calls::{CallError, Users};
use crate::ledger::{Applied, Command};

type CallResult = Result<Applied, CallError>;

pub(super) struct OrderedCalls {
    users: Arc<dyn Users>,
    /// The commands of the next call, and the recipient of each one's result.
    commands: Vec<Command>,
    responders: Vec<oneshot::Sender<CallResult>>,
    in_flight: Option<BoxFuture<'static, ()>>,
}

/// The result of a command, which is available after [`OrderedCalls::finish`].
pub(super) struct PendingReply(oneshot::Receiver<CallResult>);

impl PendingReply {
    pub(super) async fn result(self) -> CallResult {
        self.0.await.unwrap_or(Err(CallError::Unknown))
    }
}

impl OrderedCalls {
    pub(super) fn new(users: Arc<dyn Users>) -> OrderedCalls {
        OrderedCalls { users, commands: Vec::new(), responders: Vec::new(), in_flight: None }
    }

    /// Adds a command to the next call.
    pub(super) fn add(&mut self, command: Command) -> PendingReply {
        let (responder, reply) = oneshot::channel();
        self.commands.push(command);
        self.responders.push(responder);
        PendingReply(reply)
    }

    /// Submits the commands that were added, without waiting for their results.
    pub(super) async fn submit(&mut self) {
        if self.commands.is_empty() {
            return;
        }
        self.wait().await;
        let (commands, responders) = (std::mem::take(&mut self.commands), std::mem::take(&mut self.responders));
        let mut call = Box::pin(call(Arc::clone(&self.users), commands, responders));
        // The first poll submits the commands.
        if poll!(&mut call).is_pending() {
            self.in_flight = Some(call);
        }
    }

    /// Submits the remaining commands, and waits for all results.
    pub(super) async fn finish(mut self) {
        self.submit().await;
        self.wait().await;
    }

    async fn wait(&mut self) {
        if let Some(call) = self.in_flight.take() {
            call.await;
        }
    }
}

async fn call(users: Arc<dyn Users>, commands: Vec<Command>, responders: Vec<oneshot::Sender<CallResult>>) {
    let results = match <[Command; 1]>::try_from(commands) {
        Ok([command]) => vec![users.call(command).await],
        Err(commands) => users.call_many(commands).await,
    };
    for (responder, result) in responders.into_iter().zip(results) {
        // The request may have ended.
        drop(responder.send(result));
    }
}
