//! Sends commands and notices to a user, on whichever node owns that user.

use async_trait::async_trait;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use super::ProposeError;
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::version::Version;
use crate::ledger::{Applied, Command};

/// Why a call failed. Every call is safe to retry except a notice, which is not idempotent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum CallError {
    /// Not applied: the shard has no leader or no quorum.
    #[error("the user's shard has no leader or no quorum")]
    Unavailable,
    /// The call may or may not have been applied.
    #[error("the user's shard lost its leader before responding")]
    Unknown,
    /// Not applied: a queue is full.
    #[error("the user's queue is full")]
    Overloaded,
    /// Not applied: some members do not support the command.
    #[error("a cluster member runs an older version that does not support this request; hint: finish the upgrade")]
    TooNew,
}

impl From<ProposeError> for CallError {
    fn from(error: ProposeError) -> CallError {
        match error {
            ProposeError::Unavailable => CallError::Unavailable,
            ProposeError::Unknown => CallError::Unknown,
            ProposeError::TooNew => CallError::TooNew,
        }
    }
}

/// Routes calls to users and shards.
#[async_trait]
pub trait Users: Send + Sync {
    /// Returns the newest rule version that every node which may get a call is known to support.
    fn supported_version(&self) -> Version {
        Version::NEWEST
    }

    /// Submits a user's command, and waits until it is applied and its effects are dispatched.
    async fn call(&self, command: Command) -> Result<Applied, CallError>;
    /// Submits the commands of users of one shard together and in order, and returns the result of each. No command
    /// overtakes an earlier one of its user that a full queue has rejected.
    async fn call_many(&self, commands: Vec<Command>) -> Vec<Result<Applied, CallError>> {
        join_all(commands.into_iter().map(|command| self.call(command))).await
    }

    /// Submits a command that addresses a shard, and waits until it is applied.
    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError>;
    /// Sends a notice once to a user's connected devices. Returns the number of devices.
    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError>;
}
