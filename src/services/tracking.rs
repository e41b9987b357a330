//! Submits users' events from any node.
//!
//! Each node caches the triggers of all campaigns and tests an event against them. Only a matching event is committed.
//!
//! - Before an event is dropped, the cache is checked against shard 0, so an event that follows a campaign's launch is
//!   never missed. Concurrent events share one check.
//! - A matching event needs no check, because the user's shard rejects it if the cache lacked a trigger.

mod recent;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use metrics::counter;
use rand::RngExt as _;
use tokio::sync::Semaphore;

use self::recent::RecentNames;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::reply::TrackReply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::condition::Comparison;
use crate::ledger::targeting::recorded::{RecordedProperties, RecordedValues};
use crate::ledger::targeting::trigger::{Evaluation, Event, Track, Trigger};
use crate::ledger::{Command, Reply};
use crate::telemetry::names;
use crate::util::clock;
use crate::util::rng::rng;

/// The authoritative shard for campaigns.
const CAMPAIGN_SHARD: ShardId = ShardId(0);
/// Minimum time between two checks, which limits the load that one node puts on shard 0.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// How long a matching event may rely on the cache. After that, an ended campaign no longer causes commits.
const CACHE_LIFETIME: Duration = Duration::from_secs(1);
/// The pause before another retry, while a campaign change has not reached the user's shard.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Why an event was not, or may not have been, counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EventError {
    #[error(
        "the ledger of this user's shard is too full for more attributes and event counts; hint: archive ended campaigns, or raise limits.ledger_bytes_per_shard"
    )]
    Full,
    #[error("the user signed out after this token was issued")]
    SignedOut,
    #[error("skipped, because the user was erased after this happened")]
    Erased,
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// The triggers of all campaigns, by event name.
#[derive(Debug, Default)]
pub struct Triggers {
    digest: u64,
    by_event: BTreeMap<String, Vec<Trigger>>,
    recorded: Vec<RecordedProperties>,
}

/// The results for an event that matches a trigger.
struct Matched {
    /// One for each trigger that names the event.
    evaluations: Vec<Evaluation>,
    /// Set if a campaign records properties of the event.
    values: Option<RecordedValues>,
}

impl Triggers {
    fn new(digest: u64, triggers: Vec<Trigger>, recorded: Vec<RecordedProperties>) -> Triggers {
        let mut by_event: BTreeMap<String, Vec<Trigger>> = BTreeMap::new();
        triggers.into_iter().for_each(|trigger| by_event.entry(trigger.event.to_string()).or_default().push(trigger));
        Triggers { digest, by_event, recorded }
    }

    /// Returns whether any campaign names the event.
    #[must_use]
    pub fn names(&self, event: &str) -> bool {
        self.by_event.contains_key(event)
    }

    /// Returns whether the event matches, for each trigger that names it. Empty if none of them matches.
    #[must_use]
    pub fn matches(&self, event: &Event) -> Box<[bool]> {
        self.evaluate(event).iter().flatten().map(|evaluation| evaluation.is_match).collect()
    }

    /// Converts a result of [`Triggers::matches`] to the result of [`Triggers::evaluate`].
    fn evaluations(&self, event: &str, matches: &[bool]) -> Option<Vec<Evaluation>> {
        let results = self.by_event.get(event).filter(|_| !matches.is_empty())?.iter().zip(matches);
        Some(results.map(|(trigger, is_match)| Evaluation { trigger: trigger.fingerprint(), is_match: *is_match }).collect())
    }

    /// Returns an evaluation for each trigger that names the event, or `None` if none of them matches.
    fn evaluate(&self, event: &Event) -> Option<Vec<Evaluation>> {
        let evaluations =
            event.evaluate(self.by_event.get(event.name.as_str())?, LedgerTime(clock::cluster_ms()), Comparison::WithShortForms);
        evaluations.iter().any(|evaluation| evaluation.is_match).then_some(evaluations)
    }

    /// Adds the recorded values. `properties` is called only if there are any.
    fn with_values(&self, evaluations: Vec<Evaluation>, properties: impl FnOnce() -> Attributes) -> Matched {
        let is_matched = |own: &&RecordedProperties| evaluations.contains(&Evaluation { trigger: own.trigger, is_match: true });
        let recorded = Vec::from_iter(self.recorded.iter().filter(is_matched));
        Matched { values: (!recorded.is_empty()).then(|| RecordedValues::select(recorded, &properties())), evaluations }
    }

    fn test(&self, event: &Event) -> Option<Matched> {
        Some(self.with_values(self.evaluate(event)?, || event.properties.clone()))
    }
}

/// An event of a batch that was already tested against the triggers.
pub(crate) struct TestedEvent<'a> {
    /// The event, which needs no properties.
    pub header: &'a Event,
    pub is_anonymous: bool,
    pub occurred_at: Option<LedgerTime>,
    pub triggers: &'a Triggers,
    /// The result of [`Triggers::matches`] for `triggers`.
    pub matches: &'a [bool],
}

/// The result of the latest check.
#[derive(Default)]
struct Cache {
    triggers: Arc<Triggers>,
    /// The number of the check, and when it began. 0 and `None` before the first.
    check: u64,
    checked_at: Option<Instant>,
}

/// Tests events against triggers and commits those that match.
pub struct Events {
    pub(crate) recent: RecentNames,
    users: Arc<dyn Users>,
    read: Arc<dyn Read>,
    timeout: Duration,
    cache: ArcSwap<Cache>,
    /// The number of checks that have begun.
    check_count: AtomicU64,
    /// Lets one check run at a time.
    checking: Semaphore,
}

impl Events {
    /// Creates the service. `timeout` limits the wait for a check, and the retries of one event.
    #[must_use]
    pub fn new(users: Arc<dyn Users>, read: Arc<dyn Read>, timeout: Duration) -> Arc<Events> {
        Arc::new(Events {
            recent: RecentNames::new(),
            users,
            read,
            timeout,
            cache: ArcSwap::default(),
            check_count: AtomicU64::new(0),
            checking: Semaphore::new(1),
        })
    }

    /// Returns the triggers, including those of every campaign that was launched before the call.
    ///
    /// # Errors
    /// [`EventError::Read`] if shard 0 does not respond in time.
    pub async fn triggers(&self) -> Result<Arc<Triggers>, EventError> {
        let earlier_checks = self.check_count.load(Ordering::SeqCst);
        let checking = async {
            let _turn = self.checking.acquire().await.map_err(|_| ReadError)?;
            let cache = self.cache.load_full();
            if cache.check > earlier_checks { Ok(Arc::clone(&cache.triggers)) } else { self.check(&cache).await }
        };
        Ok(tokio::time::timeout(self.timeout, checking).await.unwrap_or(Err(ReadError))?)
    }

    async fn check(&self, cache: &Cache) -> Result<Arc<Triggers>, ReadError> {
        if let Some(next) = cache.checked_at.map(|at| at + CHECK_INTERVAL).filter(|next| *next > clock::monotonic()) {
            tokio::time::sleep_until(next.into()).await;
        }
        let (check, checked_at) = (self.check_count.fetch_add(1, Ordering::SeqCst) + 1, Some(clock::monotonic()));
        let known = cache.triggers.digest;
        let (reply, recorded) = match self.read.targeting(CAMPAIGN_SHARD, &TargetingQuery::TriggersWithProperties { known }).await? {
            TargetingReply::TriggersWithProperties(reply, recorded) => (*reply, recorded),
            reply => (reply, Vec::new()),
        };
        let triggers = match reply {
            TargetingReply::Triggers { digest, triggers } => Arc::new(Triggers::new(digest, triggers, recorded)),
            TargetingReply::SameTriggers => Arc::clone(&cache.triggers),
            _ => return Err(ReadError),
        };
        self.cache.store(Arc::new(Cache { triggers: Arc::clone(&triggers), check, checked_at }));
        Ok(triggers)
    }

    /// Submits an event, and returns once its effect is committed. `issued_at` is the issue time of a client's token in
    /// Unix seconds, or 0 for an event from a publisher.
    ///
    /// # Errors
    /// [`EventError`]. Retrying is safe if the event has an ID.
    pub async fn track(&self, user: &UserId, event: &Event, issued_at: u64) -> Result<(), EventError> {
        self.submit(user, event, new_track(event, issued_at)).await
    }

    /// Like [`Events::track`], for a visitor's token.
    ///
    /// # Errors
    /// [`EventError`].
    pub(crate) async fn track_visitor(&self, user: &UserId, event: &Event, issued_at: u64) -> Result<(), EventError> {
        self.submit(user, event, Track { is_visitor: true, ..new_track(event, issued_at) }).await
    }

    async fn submit(&self, user: &UserId, event: &Event, track: Track) -> Result<(), EventError> {
        self.recent.record_from(event.name.as_str(), !track.is_visitor);
        let cache = self.cache.load_full();
        let is_recent = cache.checked_at.is_some_and(|at| clock::monotonic() < at + CACHE_LIFETIME);
        let matched = match is_recent.then(|| cache.triggers.test(event)).flatten() {
            Some(matched) => Some(matched),
            None => self.triggers().await?.test(event),
        };
        self.commit(user, track, matched, |triggers| triggers.test(event)).await
    }

    /// Like [`Events::track`], for an event of a batch. `parse` returns the whole event if its properties are needed.
    pub(crate) async fn track_batched(&self, user: &UserId, event: TestedEvent<'_>, parse: impl Fn() -> Event) -> Result<(), EventError> {
        let TestedEvent { header, is_anonymous, occurred_at, triggers, matches } = event;
        let track = Track { is_anonymous, occurred_at, ..new_track(header, 0) };
        let matched = triggers.evaluations(header.name.as_str(), matches).map(|all| triggers.with_values(all, || parse().properties));
        self.commit(user, track, matched, |triggers| triggers.test(&parse())).await
    }

    /// Commits `track` with the given evaluations. If the triggers have changed, `evaluate` tests the event again.
    async fn commit(
        &self,
        user: &UserId,
        track: Track,
        mut matching: Option<Matched>,
        evaluate: impl Fn(&Triggers) -> Option<Matched>,
    ) -> Result<(), EventError> {
        let (deadline, mut is_retry) = (clock::monotonic() + self.timeout, false);
        while let Some(Matched { evaluations, values }) = matching {
            let track = Track { evaluations, ..track.clone() };
            let command = match values {
                Some(values) => Command::TrackWithValues { user: user.clone(), track, values },
                None => Command::Track { user: user.clone(), track },
            };
            match self.users.call(command).await?.reply {
                Reply::Track(TrackReply::Done) => {
                    counter!(names::EVENTS_TOTAL, "result" => "committed").increment(1);
                    return Ok(());
                }
                Reply::Track(TrackReply::Full) => return Err(EventError::Full),
                Reply::Track(TrackReply::SignedOut) => return Err(EventError::SignedOut),
                Reply::Erased => return Err(EventError::Erased),
                _ if clock::monotonic() >= deadline => return Err(CallError::Unavailable.into()),
                _ if is_retry => tokio::time::sleep(RETRY_PAUSE).await,
                _ => is_retry = true,
            }
            matching = evaluate(&*self.triggers().await?);
        }
        counter!(names::EVENTS_TOTAL, "result" => "unmatched").increment(1);
        Ok(())
    }
}

/// Returns the committed form of an event, without evaluations.
fn new_track(event: &Event, issued_at: u64) -> Track {
    let key = event.key().unwrap_or_else(|| rng().random());
    let occurred_at = (event.age > Millis(0)).then(|| LedgerTime(clock::cluster_ms()).before(event.age));
    Track { event: event.name.clone(), key, evaluations: Vec::new(), issued_at, is_anonymous: false, occurred_at, is_visitor: false }
}
