//! Routes calls and reads from any node to the owner of a shard, at most one hop away. While a shard has no owner, a
//! call waits for one until its timeout.
//!
//! Start at [`Router`]. [`serve`] handles forwarded calls on the owner, and `wire` defines the messages.

pub(crate) mod serve;
pub(super) mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tokio::sync::watch;

use self::wire::{Call, DELIVERIES_MAX, OUTCOMES_MAX, OwnerRequest, OwnerResponse};
use super::format;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::{Lane, PeerError, Peers, Service};
use crate::interfaces::read::{Answer, Query, Scope};
use crate::interfaces::{Read, ReadError, ShardStatus};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::version::Version;
use crate::ledger::model::view::DeliveryView;
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::{Applied, Command};
use crate::util::backoff::Backoff;
use crate::util::clock;

/// The initial backoff before retrying an owner.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);
/// Maximum length of a chain of merged user IDs that a call follows.
const IDS_MAX: usize = 16;
/// Poll interval for outcomes of shards without a local replica.
const OUTCOMES_TICK: Duration = Duration::from_millis(250);
/// Additional time for a large response to cross a narrow link, where it also waits for other large responses. The
/// owner still responds within the call's timeout, and a broken link or a new owner ends the wait.
const READ_TRANSFER_MAX: Duration = Duration::from_secs(60);

/// The inputs of [`Router::new`].
pub(crate) struct RouterParts {
    pub owners: Arc<dyn Owners>,
    pub peers: Arc<dyn Peers>,
    /// The users that this node owns.
    pub users: Arc<dyn Users>,
    /// The ledgers that this node owns.
    pub read: Arc<dyn Read>,
    /// Timeout of one call, including the wait for an owner.
    pub timeout: Duration,
    /// Whether this node has a replica of every shard, and so sees all outcomes locally.
    pub holds_all: Box<dyn Fn() -> bool + Send + Sync>,
}

/// Implements [`Users`] and [`Read`] for the whole cluster.
pub(crate) struct Router {
    parts: RouterParts,
    outcomes_changed: watch::Sender<u64>,
}

/// The errors after which a call is retried until its timeout.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RetryPolicy {
    /// All transient errors. Commands are idempotent for as long as their key is remembered.
    Always,
    /// All but a full queue, which is reported immediately because the caller keeps the request.
    UnlessFull,
    /// All but those after which the call may have been applied.
    UnlessUnknown,
    /// Only when no owner was available.
    IfNotDone,
}

impl RetryPolicy {
    /// Chooses the policy for a command whose call can take up to `longest`.
    fn of(command: &Command, longest: Duration) -> RetryPolicy {
        match command {
            // The key is only remembered during the window. A retry after that would create a second delivery, unless
            // the publish has expired by then.
            Command::Publish { engagement, .. }
                if engagement.expires_at.is_none()
                    && engagement.window.is_some_and(|window| u128::from(window.0) <= longest.as_millis()) =>
            {
                RetryPolicy::UnlessUnknown
            }
            // A retry would show the test a second time.
            Command::Test { .. } | Command::TestVariant { .. } | Command::StartPicker { .. } => RetryPolicy::UnlessUnknown,
            Command::Ack { .. }
            | Command::Dismiss { .. }
            | Command::DismissWithData { .. }
            | Command::Track { .. }
            | Command::TrackWithValues { .. }
            | Command::Request { .. } => RetryPolicy::UnlessFull,
            // A retry would find its own change and mistake it for a concurrent one.
            Command::Note { .. } => RetryPolicy::IfNotDone,
            _ => RetryPolicy::Always,
        }
    }

    fn retries_after(self, error: CallError) -> bool {
        match error {
            CallError::Unavailable => true,
            CallError::Unknown => matches!(self, RetryPolicy::Always | RetryPolicy::UnlessFull) || mutant!(UnknownResultRetried),
            CallError::Overloaded => matches!(self, RetryPolicy::Always | RetryPolicy::UnlessUnknown),
            CallError::TooNew => false,
        }
    }
}

impl Router {
    /// Creates a router. Run [`Router::watch_outcomes`] to detect outcomes on other nodes' shards.
    #[must_use]
    pub fn new(parts: RouterParts) -> Router {
        Router { parts, outcomes_changed: watch::Sender::new(0) }
    }

    /// Signals possible new outcomes until dropped.
    pub async fn watch_outcomes(self: Arc<Self>) {
        let mut local = self.parts.read.outcomes_changed();
        loop {
            let has_changed = tokio::select! {
                Ok(()) = local.changed() => true,
                () = tokio::time::sleep(OUTCOMES_TICK) => self.outcomes_changed.receiver_count() > 0 && !(self.parts.holds_all)(),
            };
            if has_changed {
                local.mark_unchanged();
                self.outcomes_changed.send_modify(|count| *count = count.wrapping_add(1));
            }
        }
    }

    /// Routes a command to the user that it names, without following merges.
    async fn call_one(&self, command: &Command) -> Result<Applied, CallError> {
        // Shards propose their internal commands themselves.
        let Some(user) = command.user() else { return Err(CallError::Unavailable) };
        let request = RoutedCall {
            shard: self.shard_of(user),
            build_request: &|| OwnerRequest::Command(command.clone()),
            extract: |response| if let OwnerResponse::Applied(applied) = response { Some(applied) } else { None },
        };
        self.route(request, RetryPolicy::of(command, self.parts.timeout), || self.parts.users.call(command.clone())).await
    }

    /// Runs a request on the shard's owner, with retries. Calls `run_locally` if that is this node.
    async fn route<T, LocalFuture>(
        &self,
        request: RoutedCall<'_, T>,
        retry: RetryPolicy,
        run_locally: impl Fn() -> LocalFuture,
    ) -> Result<T, CallError>
    where
        LocalFuture: Future<Output = Result<T, CallError>>,
    {
        let mut attempts = Attempts::new(&self.parts);
        loop {
            let result = self.attempt(&mut attempts, &request, &run_locally).await;
            let should_retry = result.as_ref().err().is_some_and(|error| retry.retries_after(*error));
            if !should_retry || !attempts.wait_for_next().await {
                return result;
            }
        }
    }

    /// Runs a request once on the shard's current owner.
    async fn attempt<T, LocalFuture>(
        &self,
        attempts: &mut Attempts,
        call: &RoutedCall<'_, T>,
        run_locally: impl FnOnce() -> LocalFuture,
    ) -> Result<T, CallError>
    where
        LocalFuture: Future<Output = Result<T, CallError>>,
    {
        let owners = self.parts.owners.as_ref();
        let deadline = attempts.deadline;
        attempts.owners_changed.mark_unchanged();
        let owner = owners.owner_of(call.shard);
        attempts.has_owner = owner.is_some();
        let owner = owner.ok_or(CallError::Unavailable)?;
        if owner.node == owners.me() {
            return tokio::time::timeout(time_left(deadline), run_locally()).await.unwrap_or(Err(CallError::Unknown));
        }
        let request = (call.build_request)();
        if self.is_too_new(call.shard, request.required_rules()) {
            return Err(CallError::TooNew);
        }
        let deadline = if request.may_be_large_read() { deadline + READ_TRANSFER_MAX } else { deadline };
        let body = format::encode(&Call::new(request, self.parts.timeout));
        (call.extract)(self.send_to_owner(call.shard, owner, body, deadline).await?).ok_or(CallError::Unknown)
    }

    /// Returns whether the shard's owner is another node, whose release lacks these rules. It would not respond to a
    /// request that it cannot decode.
    fn is_too_new(&self, shard: ShardId, rules: Version) -> bool {
        if rules <= Version::OLDEST_SERVED {
            return false;
        }
        let RouterParts { owners, peers, .. } = &self.parts;
        // A node's version is known only while there is a link to it.
        let is_older = |owner: Owner| owner.node != owners.me() && peers.may_reach(owner.node) && peers.version_of(owner.node) < rules;
        owners.owner_of(shard).is_some_and(is_older)
    }

    /// Routes the commands of one shard in one request, without following merges. Those that fail are retried together,
    /// so that they keep their order among themselves.
    async fn call_together(&self, shard: ShardId, commands: &[Command]) -> Vec<Result<Applied, CallError>> {
        let mut results = vec![Err(CallError::Unavailable); commands.len()];
        let mut open: Vec<usize> = (0..commands.len()).collect();
        let mut attempts = Attempts::new(&self.parts);
        loop {
            for index in open.extract_if(.., |index| self.is_too_new(shard, commands[*index].required_rules())) {
                results[index] = Err(CallError::TooNew);
            }
            if open.is_empty() {
                return results;
            }
            let open_commands = || open.iter().map(|index| commands[*index].clone()).collect();
            let request = RoutedCall {
                shard,
                build_request: &|| OwnerRequest::of_commands(open_commands()),
                extract: |response| if let OwnerResponse::Results(results) = response { Some(results) } else { None },
            };
            let run_locally = || async { Ok(self.parts.users.call_many(open_commands()).await) };
            let latest = match self.attempt(&mut attempts, &request, run_locally).await {
                Ok(latest) if latest.len() == open.len() => latest,
                failed => vec![Err(failed.err().unwrap_or(CallError::Unknown)); open.len()],
            };
            for (index, result) in open.iter().zip(latest) {
                results[*index] = result;
            }
            open.retain(|index| {
                results[*index].as_ref().is_err_and(|error| RetryPolicy::of(&commands[*index], self.parts.timeout).retries_after(*error))
            });
            if open.is_empty() || !attempts.wait_for_next().await {
                return results;
            }
        }
    }

    /// Sends a request to a remote owner. Fails early if another owner takes over.
    async fn send_to_owner(&self, shard: ShardId, owner: Owner, body: Bytes, deadline: Instant) -> Result<OwnerResponse, CallError> {
        let response = self.parts.peers.ask(owner.node, Lane::Session, Service::Call, body, time_left(deadline));
        let response = tokio::select! {
            response = response => response,
            () = self.is_replaced(shard, owner) => Err(PeerError::NoAnswer),
        };
        let response = response.map_err(|error| match error {
            PeerError::NotSent => CallError::Unavailable,
            PeerError::NoAnswer => CallError::Unknown,
        })?;
        format::decode::<Result<OwnerResponse, CallError>>(&response).unwrap_or(Err(CallError::Unknown))
    }

    async fn is_replaced(&self, shard: ShardId, owner: Owner) {
        let owners = self.parts.owners.as_ref();
        let mut changed = owners.changed();
        while owners.owner_of(shard).is_none_or(|now| now == owner) {
            if changed.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}

/// A request to route to a shard's owner.
struct RoutedCall<'a, T> {
    shard: ShardId,
    build_request: &'a (dyn Fn() -> OwnerRequest + Sync),
    /// Extracts the result. Returns `None` if the response has the wrong type.
    extract: fn(OwnerResponse) -> Option<T>,
}

/// The attempts of one call.
struct Attempts {
    deadline: Instant,
    backoff: Backoff,
    owners_changed: watch::Receiver<u64>,
    /// Whether the shard had an owner at the last attempt.
    has_owner: bool,
}

impl Attempts {
    fn new(parts: &RouterParts) -> Attempts {
        Attempts {
            deadline: clock::monotonic() + parts.timeout,
            backoff: Backoff::new(FIRST_PAUSE, LONGEST_PAUSE),
            owners_changed: parts.owners.changed(),
            has_owner: false,
        }
    }

    /// Returns `false` if the deadline has passed.
    async fn wait_for_next(&mut self) -> bool {
        let left = time_left(self.deadline);
        if left.is_zero() {
            return false;
        }
        // Without an owner, wait for one instead of backing off.
        let wait = if self.has_owner { self.backoff.next_wait().min(left) } else { left };
        let _ = tokio::time::timeout(wait, self.owners_changed.changed()).await;
        true
    }
}

fn time_left(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(clock::monotonic())
}

#[async_trait]
impl Users for Router {
    fn supported_version(&self) -> Version {
        self.parts.peers.version()
    }

    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        let mut command = command;
        for _ in 0..IDS_MAX {
            let applied = self.call_one(&command).await?;
            let Applied { reply: Reply::Merged(redirected), .. } = applied else { return Ok(applied) };
            command = *redirected;
        }
        Err(CallError::Unavailable)
    }

    /// Forwards the commands in one request. Those that name a merged ID continue in one request per shard.
    async fn call_many(&self, commands: Vec<Command>) -> Vec<Result<Applied, CallError>> {
        let mut results = vec![Err(CallError::Unavailable); commands.len()];
        let mut open: Vec<(usize, Command)> = commands.into_iter().enumerate().collect();
        for _ in 0..IDS_MAX {
            let mut by_shard: BTreeMap<ShardId, (Vec<usize>, Vec<Command>)> = BTreeMap::new();
            for (index, command) in open.drain(..) {
                // As in `call_one`, a shard's internal command fails.
                let Some(user) = command.user() else { continue };
                by_shard.entry(self.shard_of(user)).or_default().extend([(index, command)]);
            }
            let calls = by_shard
                .into_iter()
                .map(|(shard, (indexes, commands))| async move { indexes.into_iter().zip(self.call_together(shard, &commands).await) });
            for (index, result) in join_all(calls).await.into_iter().flatten() {
                match result {
                    Ok(Applied { reply: Reply::Merged(redirected), .. }) => open.push((index, *redirected)),
                    result => results[index] = result,
                }
            }
            if open.is_empty() {
                break;
            }
        }
        results
    }

    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        let request = RoutedCall {
            shard,
            build_request: &|| OwnerRequest::ShardCommand(shard, command.clone()),
            extract: |response| if let OwnerResponse::Applied(applied) = response { Some(applied) } else { None },
        };
        self.route(request, RetryPolicy::of(&command, self.parts.timeout), || self.parts.users.call_shard(shard, command.clone())).await
    }

    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        let request = RoutedCall {
            shard: self.shard_of(&user),
            build_request: &|| OwnerRequest::Notice { user: user.clone(), id: id.clone(), payload: payload.clone(), targets },
            extract: |response| if let OwnerResponse::Sent(count) = response { Some(count) } else { None },
        };
        self.route(request, RetryPolicy::IfNotDone, || self.parts.users.notice(user.clone(), id.clone(), payload.clone(), targets)).await
    }
}

#[async_trait]
impl Read for Router {
    fn shard_of(&self, user: &UserId) -> ShardId {
        self.parts.read.shard_of(user)
    }

    fn shard_count(&self) -> u16 {
        self.parts.read.shard_count()
    }

    async fn query(&self, query: &Query) -> Result<Answer, ReadError> {
        let shard = match query.scope() {
            Scope::Shard(shard) => shard,
            Scope::User(user) | Scope::UserWithDevices(user) => self.shard_of(user),
        };
        let request = RoutedCall { shard, build_request: &|| OwnerRequest::from(query.clone()), extract: OwnerResponse::into_read };
        let run_locally = || async { self.parts.read.query(query).await.map_err(|ReadError| CallError::Unavailable) };
        self.route(request, RetryPolicy::UnlessFull, run_locally).await.map_err(|_| ReadError)
    }

    async fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Result<Vec<DeliveryView>, ReadError> {
        let mut page: Vec<DeliveryView> = Vec::new();
        // Responses are limited in size, so fetch a long page in parts.
        while page.len() < limit {
            let part = DELIVERIES_MAX.min(limit - page.len());
            let after = page.last().map_or(after, |last| last.sequence);
            let query = Query::Deliveries { user: user.clone(), after, limit: part };
            let Answer::Deliveries(more) = self.query(&query).await? else { return Err(ReadError) };
            let is_last = more.len() < part;
            page.extend(more);
            if is_last {
                break;
            }
        }
        Ok(page)
    }

    async fn outcomes(&self, shard: ShardId, after: u64, limit: usize) -> Result<Result<Vec<(u64, Outcome)>, CursorExpired>, ReadError> {
        let mut page: Vec<(u64, Outcome)> = Vec::new();
        while page.len() < limit {
            let part = OUTCOMES_MAX.min(limit - page.len());
            let after = page.last().map_or(after, |(sequence, _)| *sequence);
            let query = Query::Outcomes { shard, after, limit: part };
            let Answer::Outcomes(outcomes) = self.query(&query).await? else { return Err(ReadError) };
            match outcomes {
                Ok(more) => {
                    let is_last = more.len() < part;
                    page.extend(more);
                    if is_last {
                        break;
                    }
                }
                // The outcomes read so far have no gap. The next call reports the expired cursor.
                Err(_) if !page.is_empty() => break,
                Err(expired) => return Ok(Err(expired)),
            }
        }
        Ok(Ok(page))
    }

    fn outcomes_changed(&self) -> watch::Receiver<u64> {
        self.outcomes_changed.subscribe()
    }

    fn status(&self) -> Vec<ShardStatus> {
        self.parts.read.status()
    }
}

#[cfg(test)]
mod tests;
