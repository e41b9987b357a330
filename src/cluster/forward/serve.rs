//! Serves forwarded calls and reads for the users that this node owns. A call is never forwarded again: if this node is
//! not the owner, it returns an error.

use std::sync::Arc;

use bytes::Bytes;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tracing::debug;

use super::wire::{Call, DELIVERIES_MAX, FOUND_MAX, Found, OUTCOMES_MAX, Question, encode_answer};
use crate::cluster::format;
use crate::ledger::Applied;
use crate::ports::calls::{CallError, Users};
use crate::ports::peers::{NodeId, PeerAnswer, Serve};
use crate::ports::{Read, ReadError};

/// Maximum concurrent calls from other nodes. More are rejected as overloaded.
const CALLS_MAX: usize = 16_384;

/// Serves [`crate::ports::peers::Service::Call`] from this node's users and ledgers.
pub struct ServeCalls {
    local: Arc<Local>,
    runtime: Handle,
    permits: Arc<Semaphore>,
}

/// The users and ledgers that this node owns.
struct Local {
    users: Arc<dyn Users>,
    read: Arc<dyn Read>,
}

impl ServeCalls {
    /// Calls run on `runtime`. Neither `users` nor `read` may forward to other nodes.
    #[must_use]
    pub fn new(users: Arc<dyn Users>, read: Arc<dyn Read>, runtime: Handle) -> ServeCalls {
        ServeCalls { local: Arc::new(Local { users, read }), runtime, permits: Arc::new(Semaphore::new(CALLS_MAX)) }
    }
}

impl Serve for ServeCalls {
    fn told(&self, from: NodeId, _body: Bytes) {
        debug!(node = from.0, "dropped one-way message to the call service");
    }

    fn asked(&self, from: NodeId, body: Bytes, answer: PeerAnswer) {
        let Ok(call) = format::decode::<Call>(&body) else {
            debug!(node = from.0, "failed to decode forwarded call");
            return;
        };
        let Ok(place) = self.permits.clone().try_acquire_owned() else {
            return answer.send(encode_answer(Err(CallError::Overloaded)));
        };
        let local = self.local.clone();
        self.runtime.spawn(async move {
            let timeout = call.timeout();
            let found = tokio::time::timeout(timeout, local.find(call.question)).await.unwrap_or(Err(CallError::Unknown));
            answer.send(encode_answer(found));
            drop(place);
        });
    }
}

impl Local {
    async fn find(&self, question: Question) -> Result<Found, CallError> {
        let found = match question {
            Question::Command(command) => {
                let applied = self.users.call(command).await?;
                return Ok(Found::Applied(Applied { effects: Vec::new(), ..applied }));
            }
            Question::OfShard(shard, command) => return self.users.call_shard(shard, command).await.map(Found::Applied),
            Question::Campaigns(shard, which) => self.read.campaigns(shard, &which).await.map(Found::Campaigns),
            Question::Merges(shard) => self.read.merges(shard).await.map(Found::Merges),
            Question::MergedInto(user) => self.read.merged_into(&user).await.map(Found::MergedInto),
            Question::UsersWith { shard, part, limit } => self.read.users_with(shard, &part, limit.min(FOUND_MAX)).await.map(Found::Users),
            Question::FeedState(shard) => self.read.feed_state(shard).await.map(Found::FeedState),
            Question::Notice { user, id, payload, targets } => return self.users.notice(user, id, payload, targets).await.map(Found::Sent),
            Question::User(user) => self.read.user(&user).await.map(Found::User),
            Question::Deliveries { user, after, limit } => {
                self.read.deliveries(&user, after, limit.min(DELIVERIES_MAX)).await.map(Found::Deliveries)
            }
            Question::Engagement { user, id } => self.read.engagement(&user, &id).await.map(Found::Engagement),
            Question::Past { user, id } => self.read.past(&user, &id).await.map(Found::Past),
            Question::Responses(shard, query) => self.read.responses(shard, &query).await.map(Found::Responses),
            Question::Targeting(shard, query) => self.read.targeting(shard, &query).await.map(Found::Targeting),
            Question::Export { user, after } => self.read.export(&user, after).await.map(|page| Found::Export(page.map(Box::new))),
            Question::Outcomes { shard, after, limit } => {
                let outcomes = self.read.outcomes(shard, after, limit.min(OUTCOMES_MAX)).await;
                outcomes.map(|outcomes| Found::Outcomes(outcomes.map_err(|expired| expired.oldest)))
            }
            Question::OutcomesBeforeOldest(shard) => self.read.outcomes_before_oldest(shard).await.map(Found::OutcomesBeforeOldest),
            Question::TryPublish { user, engagement } => self.read.try_publish(&user, &engagement).await.map(Found::WouldAnswer),
        };
        found.map_err(|ReadError| CallError::Unavailable)
    }
}
