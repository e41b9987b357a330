//! Fakes for the route tests: user actors with scripted replies, and a ledger that returns preset data.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;

use crate::config::{ApiKey, Role, Secret};
use crate::interfaces::read::{Answer, Query};
use crate::interfaces::testing::{FakeShards, Source, answer_from, shard_of};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{DeviceId, EngagementId, ReaderName, ShardId, UserId};
use crate::ledger::model::reply::Reply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::view::{DeliveryView, EngagementView, FeedState, UserView};
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome, OutcomeKind};
use crate::ledger::reads::past::PastView;
use crate::ledger::reads::search;
use crate::ledger::{Applied, Command, Ledger};

use crate::http::admin::cluster::Cluster;
use crate::http::middleware::auth::ApiKeys;
use crate::http::middleware::limits::Bounds;
use crate::http::state::{Api, ApiParts, CallError, Users};

use super::fake_members::FakeMembers;

/// Number of fake shards. A user's shard is the length of the ID modulo this count.
pub(crate) const SHARD_COUNT: u16 = 3;

/// Computes the reply for a user.
type ReplyFn = fn(&UserId) -> Result<Reply, CallError>;

/// Fake user actors that return scripted replies and record the commands they receive.
#[derive(Default)]
pub struct FakeUsers {
    replies: Mutex<VecDeque<Result<Reply, CallError>>>,
    pub received: Mutex<Vec<Command>>,
    /// Ledgers to which shard-level commands are applied.
    pub shards: Mutex<BTreeMap<ShardId, Ledger>>,
    /// Saved reader positions. They are kept separately because the ledgers above have no outcomes and would not accept
    /// them.
    read_up_to: Mutex<BTreeMap<(ShardId, ReaderName), u64>>,
    pub notices: Mutex<Vec<(UserId, EngagementId, Payload, Targets)>>,
    /// Shards that have no leader and reject shard-level commands.
    pub leaderless: Mutex<BTreeSet<ShardId>>,
    /// Fallback for when the scripted replies run out.
    by_user: Mutex<Option<ReplyFn>>,
}

impl FakeUsers {
    /// Queues the reply to the next call.
    pub(crate) fn will_reply(&self, reply: Result<Reply, CallError>) {
        self.replies.lock().unwrap().push_back(reply);
    }

    /// Sets the fallback for calls without a queued reply.
    pub(crate) fn will_reply_with(&self, reply: ReplyFn) {
        *self.by_user.lock().unwrap() = Some(reply);
    }

    fn reply(&self, user: &UserId) -> Result<Reply, CallError> {
        let listed = self.replies.lock().unwrap().pop_front();
        let by_user = *self.by_user.lock().unwrap();
        listed.or_else(|| by_user.map(|reply| reply(user))).unwrap_or(Err(CallError::Unavailable))
    }
}

#[async_trait]
impl Users for FakeUsers {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        let user = command.user().expect("the command belongs to a user").clone();
        self.received.lock().unwrap().push(command);
        let reply = self.reply(&user)?;
        Ok(Applied { at: LedgerTime(1), reply, effects: Vec::new() })
    }

    /// Yields first, so that concurrent calls interleave.
    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        tokio::task::yield_now().await;
        if self.leaderless.lock().unwrap().contains(&shard) {
            return Err(CallError::Unavailable);
        }
        if let Command::Reader { name, after: Some(after) } = &command {
            self.read_up_to.lock().unwrap().insert((shard, name.clone()), *after);
        }
        let reply = self.shards.lock().unwrap().entry(shard).or_default().apply(command, LedgerTime(1)).reply;
        Ok(Applied { at: LedgerTime(1), reply, effects: Vec::new() })
    }

    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        self.reply(&user)?;
        self.notices.lock().unwrap().push((user, id, payload, targets));
        Ok(2)
    }
}

/// A shard's outcome log.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// Number of outcomes dropped from the start of the log.
    pub dropped: u64,
    pub retained: Vec<Outcome>,
}

/// The data in the fake ledger.
#[derive(Default)]
pub struct Facts {
    pub users: BTreeMap<UserId, UserView>,
    pub deliveries: BTreeMap<UserId, Vec<DeliveryView>>,
    pub logs: [Log; SHARD_COUNT as usize],
    /// Ledger used for dry runs.
    pub ledger: Ledger,
    /// Makes all reads fail.
    pub is_down: bool,
    /// Number of outcome reads so far.
    pub outcome_reads: u64,
    /// Number of outcomes that those reads returned.
    pub outcomes_returned: usize,
    /// A command to apply to all shards right after the next campaign read.
    pub after_next_read: Option<Command>,
}

/// Preset data, and the ledgers of the fake users.
pub struct Presets {
    users: Arc<FakeUsers>,
    facts: Mutex<Facts>,
}

/// Shards that are read from [`Presets`].
pub type FakeRead = FakeShards<Presets>;

impl FakeRead {
    /// Modifies the data and notifies watchers.
    pub fn change(&self, change: impl FnOnce(&mut Facts)) {
        change(&mut self.source.facts.lock().unwrap());
        self.outcomes_changed.send_modify(|count| *count += 1);
    }

    /// Appends an `offered` outcome for a user at time `at`.
    pub(crate) fn happened(&self, user: &str, id: &str, at: u64) {
        let user = UserId::parse(user).unwrap();
        let shard = usize::from(self.shard_of(&user).0);
        let (device, id) = (DeviceId::parse("d1").ok(), EngagementId::parse(id).unwrap());
        let (what, at) = (OutcomeKind::Offered, LedgerTime(at));
        let outcome = Outcome {
            at,
            what,
            user,
            device,
            id,
            window: None,
            step: 0,
            reason: None,
            data: None,
            is_anonymous: false,
            variant: None,
            revision: 0,
        };
        self.change(|facts| facts.logs[shard].retained.push(outcome));
    }

    /// Returns the number of outcome reads so far.
    pub(crate) fn outcome_reads(&self) -> u64 {
        self.source.facts.lock().unwrap().outcome_reads
    }

    /// Appends an `other` outcome every millisecond for one second, and returns the number of reads per shard.
    pub(crate) async fn reads_of_a_busy_second(&self) -> u64 {
        let before = self.outcome_reads();
        let happens = async {
            for at in 1..u64::MAX {
                self.happened("a", "other", at);
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(1), happens).await.unwrap_err();
        (self.outcome_reads() - before) / u64::from(SHARD_COUNT)
    }
}

impl Facts {
    fn deliveries_of(&self, user: &UserId) -> impl Iterator<Item = &DeliveryView> {
        self.deliveries.get(user).into_iter().flatten()
    }

    fn timeline(&self, user: &UserId, id: &EngagementId) -> Vec<Outcome> {
        self.logs.iter().flat_map(|log| &log.retained).filter(|outcome| outcome.user == *user && outcome.id == *id).cloned().collect()
    }
}

impl Log {
    fn after(&self, after: u64, limit: usize) -> Result<Vec<(u64, Outcome)>, CursorExpired> {
        if after < self.dropped {
            return Err(CursorExpired { oldest: self.dropped });
        }
        let numbered = (self.dropped + 1..).zip(&self.retained).filter(|(sequence, _)| *sequence > after);
        Ok(numbered.take(limit).map(|(sequence, outcome)| (sequence, outcome.clone())).collect())
    }
}

impl FakeUsers {
    fn feed_state(&self, shard: ShardId, log: &Log) -> FeedState {
        let mut own = self.shards.lock().unwrap().get(&shard).map(Ledger::feed_state).unwrap_or_default();
        for (name, reader) in &mut own.readers {
            reader.after = self.read_up_to.lock().unwrap()[&(shard, name.clone())];
        }
        let last = log.dropped + log.retained.len() as u64;
        FeedState { before_oldest: log.dropped, last, ever: last, bytes_max: 1, ..own }
    }
}

/// Queries without preset data are answered by [`Facts::ledger`].
impl Source for Presets {
    fn answer(&self, query: &Query) -> Result<Answer, ReadError> {
        let mut facts = self.facts.lock().unwrap();
        if facts.is_down {
            return Err(ReadError);
        }
        Ok(match query {
            Query::User(user) => Answer::User(facts.users.get(user).cloned()),
            Query::Deliveries { user, after, limit } => {
                let mut views: Vec<_> = facts.deliveries_of(user).filter(|view| view.sequence > *after).cloned().collect();
                // Like the real ledger, keep all devices of an engagement on one page.
                if let Some(last) = views.get(limit - 1).map(|view| view.sequence) {
                    views.retain(|view| view.sequence <= last);
                }
                Answer::Deliveries(views)
            }
            Query::Engagement { user, id } => {
                let deliveries: Vec<_> = facts.deliveries_of(user).filter(|view| view.id == *id).cloned().collect();
                Answer::Engagement((!deliveries.is_empty()).then_some(EngagementView { deliveries, timeline: facts.timeline(user, id) }))
            }
            Query::Past { user, id } => Answer::Past(PastView { timeline: facts.timeline(user, id), ..facts.ledger.past(user).0 }),
            Query::Outcomes { shard, after, limit } => {
                facts.outcome_reads += 1;
                let outcomes = facts.logs[usize::from(shard.0)].after(*after, *limit);
                facts.outcomes_returned += outcomes.as_ref().map_or(0, Vec::len);
                Answer::Outcomes(outcomes)
            }
            Query::OutcomesBeforeOldest(shard) => Answer::OutcomesBeforeOldest(facts.logs[usize::from(shard.0)].dropped),
            Query::FeedState(shard) => Answer::FeedState(self.users.feed_state(*shard, &facts.logs[usize::from(shard.0)])),
            Query::Campaigns(shard, _) | Query::Targeting(shard, _) => {
                let mut shards = self.users.shards.lock().unwrap();
                let answer = answer_from(shards.entry(*shard).or_default(), query)?;
                if let Some(command) = facts.after_next_read.take() {
                    for shard in 0..SHARD_COUNT {
                        shards.entry(ShardId(shard)).or_default().apply(command.clone(), LedgerTime(1));
                    }
                }
                answer
            }
            Query::UsersWith { shard, part, limit } => {
                let found = facts.users.keys().filter(|user| shard_of(user, SHARD_COUNT) == *shard && search::rank(user, part).is_some());
                Answer::Users(found.take(*limit).cloned().collect())
            }
            _ => answer_from(&facts.ledger, query)?,
        })
    }
}

/// A node made of fakes.
pub struct FakeNode {
    pub users: Arc<FakeUsers>,
    pub read: Arc<FakeRead>,
    pub members: Arc<FakeMembers>,
    pub api: Arc<Api>,
    pub cluster: Arc<Cluster>,
}

/// Creates a node with the keys `publish-key`, `read-key`, `editor-key` and `admin-key`, and a request timeout of
/// 100 ms.
pub fn node() -> FakeNode {
    node_with(Bounds::default())
}

/// Like [`node`], with custom limits.
pub(crate) fn node_with(bounds: Bounds) -> FakeNode {
    let users = Arc::new(FakeUsers::default());
    let read = Arc::new(FakeShards::new(Presets { users: Arc::clone(&users), facts: Mutex::default() }, SHARD_COUNT));
    let members = Arc::new(FakeMembers::default());
    let keys = [
        ("shop", Role::Publish, "publish-key"),
        ("desk", Role::Read, "read-key"),
        ("ops", Role::Admin, "admin-key"),
        ("pm", Role::Editor, "editor-key"),
    ];
    let api = Api::new(ApiParts {
        users: Arc::clone(&users) as Arc<dyn Users>,
        read: Arc::clone(&read) as Arc<dyn Read>,
        owners: members.clone(),
        keys: ApiKeys::new(keys.map(|(name, role, secret)| ApiKey { name: name.to_owned(), key: Secret::new(secret), role }).to_vec()),
        background: crate::runtime::Runtime::current().background,
        bounds,
        request_timeout: Duration::from_millis(100),
        window_length: Millis(3_600_000),
        link_schemes: Vec::new(),
        merges_anonymous: false,
        header_timeout: Duration::from_secs(5),
    });
    let cluster = Cluster::new(members.clone(), members.clone(), members.clone(), Duration::from_millis(100));
    FakeNode { users, read, members, api: Arc::new(api), cluster: Arc::new(cluster) }
}
