//! Sends for one hook: a batch at a time, the next when the last has arrived and that is committed. So what arrives for the first time is in order per user, also when two
//! nodes send for a moment, and nothing is left out.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use metrics::counter;
use rand::RngExt as _;
use tracing::{info, warn};
use xxhash_rust::xxh3::xxh3_128;

use super::post::Received;
use super::{Failure, Hook, Hooks, LOOK_EVERY, UNSIGNED, reader_of};
use crate::clock;
use crate::feed::filter::Filter;
use crate::feed::pages::{Feed, FeedError, GATHER};
use crate::feed::readers;
use crate::ledger::model::ids::NoteName;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::storage::notes::NoteReply;
use crate::protocol::api::cursor::Cursor;
use crate::rng::rng;
use crate::telemetry::names;

const FIRST_WAIT: Duration = Duration::from_secs(5);
const LONGEST_WAIT: Duration = Duration::from_secs(3_600);
/// A receiver that asks for more is asked again all the same.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(24 * 3_600);
/// The pause after the ledger could not be read or written.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// What was passed over is committed that often; after a crash it is looked through again.
const SAVE_EVERY: Duration = Duration::from_secs(30);
/// A message ends with the outcome that passes this: receivers and proxies have bounds.
const BODY_BYTES: usize = 64 * 1024;
/// No receiver's error is kept longer.
const ERROR_CHARACTERS_MAX: usize = 300;

/// Sends until the hook is ended, or changed by somebody else: then whoever started this starts it anew.
pub(super) async fn run(hooks: Arc<Hooks>, name: NoteName, revision: u64, hook: Hook) {
    let feed = loop {
        match open(&hooks, &name, &hook).await {
            Ok(feed) => break feed,
            Err(_) => tokio::time::sleep(RETRY_PAUSE).await,
        }
    };
    let filter = hook.filter();
    let mut sender = Sender { hooks, name, revision, hook, feed, filter, saved_at: clock::monotonic() };
    while sender.go_on().await {}
}

/// Where its last batch ended, or with the oldest kept where some behind that are gone. Where that place means nothing any more, since a shard has lost its log or was restored by an
/// earlier version, its reader's does, which is a little behind.
async fn open(hooks: &Hooks, name: &NoteName, hook: &Hook) -> Result<Feed, FeedError> {
    let read = &hooks.parts.read;
    let lost = |gone: Option<u64>| warn!(hook = name.as_str(), gone, "a webhook has lost outcomes that are no longer kept");
    if let Ok(cursor) = Cursor::parse(&hook.cursor, read.shard_count()) {
        match Feed::after(Arc::clone(read), &cursor).await {
            // Its reader may be far ahead, while outcomes are sent again.
            Err(FeedError::Expired(expired)) if expired.gone.is_some() => {
                lost(expired.gone);
                return Feed::after(Arc::clone(read), &expired.oldest).await;
            }
            Err(FeedError::Expired(_)) => {}
            other => return other,
        }
    }
    match Feed::of_reader(Arc::clone(read), &reader_of(name)).await {
        Err(FeedError::Expired(expired)) => {
            lost(expired.gone);
            Feed::after(Arc::clone(read), &expired.oldest).await
        }
        other => other,
    }
}

struct Sender {
    hooks: Arc<Hooks>,
    name: NoteName,
    /// Of the hook's note, as it was read or written here last.
    revision: u64,
    hook: Hook,
    feed: Feed,
    filter: Filter,
    saved_at: Instant,
}

/// What one message takes.
struct Batch {
    /// The same each time and whoever sends it; one that somebody asked for again has another.
    id: String,
    /// The outcomes, worded.
    lines: Vec<String>,
    /// Right before the first of them.
    start: Cursor,
    /// Behind the last of them.
    end: Cursor,
    /// When the last one came to be, ms since the epoch: a message is the same each time it is sent.
    at: u64,
}

impl Sender {
    /// Sends the next batch, or waits for one. False: this is not the one to send any more.
    async fn go_on(&mut self) -> bool {
        let mut news = self.hooks.parts.read.outcomes_changed();
        let page = match self.feed.page(usize::from(self.hook.batch), &self.filter).await {
            Ok(page) => page,
            Err(FeedError::Read(_)) => {
                tokio::time::sleep(RETRY_PAUSE).await;
                return true;
            }
            // Begun anew, it looks where there is something.
            Err(FeedError::Expired(_)) => return false,
        };
        if page.outcomes.is_empty() {
            let is_late = clock::monotonic().saturating_duration_since(self.saved_at) >= SAVE_EVERY;
            if is_late && self.feed.cursor().to_string() != self.hook.cursor {
                self.hook.cursor = self.feed.cursor().to_string();
                return self.save().await;
            }
            if !page.has_more {
                // The time is up, or there is news: both mean to look.
                let _ = tokio::time::timeout(SAVE_EVERY, news.changed()).await;
                tokio::time::sleep(GATHER).await;
            }
            return true;
        }
        let batch = self.batch(&page.outcomes);
        self.deliver(batch).await
    }

    /// As many of them as one message takes.
    fn batch(&self, page: &[(Cursor, Outcome)]) -> Batch {
        let mut bytes = 0;
        let mut lines = Vec::with_capacity(page.len());
        // Only what names the outcomes: how far the shards were looked through is known to this sender alone.
        let mut names = format!("{}\n{}", self.name, self.hook.edition);
        for (cursor, outcome) in page {
            let line = (self.hooks.parts.line)(cursor, outcome);
            bytes += line.len();
            lines.push(line);
            write!(names, "\n{}-{}", cursor.shard(), cursor.positions()[usize::from(cursor.shard().0)]).expect("a string takes everything");
            if bytes >= BODY_BYTES {
                break;
            }
        }
        let (first, _) = &page[0];
        let mut before = first.positions().to_vec();
        before[usize::from(first.shard().0)] -= 1;
        let start = Cursor::new(first.shard(), before);
        let (end, last) = &page[lines.len() - 1];
        Batch { id: format!("msg_{:032x}", xxh3_128(names.as_bytes())), lines, start, end: end.clone(), at: last.at.0 }
    }

    /// What is kept of a batch by now: some of it may be gone, and somebody forgotten.
    async fn read_again(&self, batch: &Batch) -> Result<Vec<(Cursor, Outcome)>, FeedError> {
        let mut feed = Feed::after(Arc::clone(&self.hooks.parts.read), &batch.start).await?;
        feed.end_at(batch.end.clone());
        Ok(feed.page(batch.lines.len(), &self.filter).await?.outcomes)
    }

    /// Sends a batch until it has arrived, or is no longer kept.
    async fn deliver(&mut self, mut batch: Batch) -> bool {
        loop {
            if let Some(failure) = &self.hook.failure {
                tokio::time::sleep(Duration::from_millis(failure.next_try_at.saturating_sub(clock::cluster_ms()))).await;
                match self.read_again(&batch).await {
                    Ok(kept) if !kept.is_empty() => batch = self.batch(&kept),
                    Err(FeedError::Read(_)) => {
                        tokio::time::sleep(RETRY_PAUSE).await;
                        continue;
                    }
                    // Begun anew, it goes on with the oldest kept.
                    Ok(_) | Err(FeedError::Expired(_)) => return false,
                }
            }
            let Batch { id, lines, end, at, .. } = &batch;
            self.feed.go_back_to(end);
            let Some(outgoing) = self.hooks.outgoing(&self.name, &self.hook, id, body("outcomes", *at, lines)) else {
                if !self.wait_for_secret().await {
                    return false;
                }
                continue;
            };
            let received = self.hooks.parts.post.post(outgoing).await;
            let now = clock::cluster_ms();
            let Some(error) = refusal(&received).filter(|_| !mutant!(RefusedCountsAsSent)) else {
                counter!(names::WEBHOOK_OUTCOMES_TOTAL).increment(lines.len() as u64);
                self.hook.sent += lines.len() as u64;
                (self.hook.last_sent_at, self.hook.failure) = (Some(now), None);
                self.hook.cursor = end.to_string();
                return self.save().await;
            };
            counter!(names::WEBHOOK_FAILURES_TOTAL).increment(1);
            if matches!(received, Ok(Received { status: 410, .. })) {
                info!(hook = self.name.as_str(), "a webhook's receiver is gone for good; the hook has ended");
                (self.hook.is_ended, self.hook.failure) = (true, Some(self.failure(error, now, Duration::ZERO)));
                let _ = self.save().await;
                return false;
            }
            let retry_after = received.ok().and_then(|received| received.retry_after).unwrap_or_default();
            self.hook.failure = Some(self.failure(error, now, retry_after));
            if !self.save().await {
                return false;
            }
        }
    }

    /// Says that nothing can be signed here, and waits until it can. False: as for [`Sender::save`].
    async fn wait_for_secret(&mut self) -> bool {
        counter!(names::WEBHOOK_FAILURES_TOTAL).increment(1);
        warn!(hook = self.name.as_str(), error = UNSIGNED, "a webhook sends nothing");
        let now = clock::cluster_ms();
        let since = self.hook.failure.as_ref().map_or(now, |failure| failure.since);
        // No try of the receiver, and due at once: the next owner may be able to read it.
        self.hook.failure = Some(Failure { since, tries: 0, error: UNSIGNED.to_owned(), next_try_at: now });
        if !self.save().await {
            return false;
        }
        let can_sign = async {
            while self.hooks.keys(&self.name, &self.hook).is_empty() {
                tokio::time::sleep(LOOK_EVERY).await;
            }
        };
        // The time being up means to say it again, for those who look at what is new.
        let _ = tokio::time::timeout(LONGEST_WAIT, can_sign).await;
        true
    }

    fn failure(&self, error: String, now: u64, retry_after: Duration) -> Failure {
        let (since, tries) = self.hook.failure.as_ref().map_or((now, 0), |failure| (failure.since, failure.tries));
        let doubled = FIRST_WAIT.saturating_mul(1 << tries.min(16)).min(LONGEST_WAIT);
        let wait = doubled.mul_f64(rng().random_range(1.0..1.25)).max(retry_after.min(RETRY_AFTER_MAX));
        if tries.is_power_of_two() || tries == 0 {
            warn!(hook = self.name.as_str(), tries = tries + 1, error, "a webhook's receiver takes nothing");
        }
        let next_try_at = now.saturating_add(u64::try_from(wait.as_millis()).unwrap_or(u64::MAX));
        Failure { since, tries: tries + 1, error: error.chars().take(ERROR_CHARACTERS_MAX).collect(), next_try_at }
    }

    /// Commits how far it is. False: the hook was changed or ended by somebody else.
    async fn save(&mut self) -> bool {
        self.revision = loop {
            match self.hooks.write(&self.name, self.revision, Some(&self.hook)).await {
                Ok(NoteReply::Written(revision)) => break revision,
                Ok(NoteReply::Another(_) | NoteReply::Full) => return false,
                Err(_) => tokio::time::sleep(RETRY_PAUSE).await,
            }
        };
        // Last, since the reader of a hook that somebody has changed may be elsewhere now.
        if let Ok(cursor) = Cursor::parse(&self.hook.cursor, self.hooks.parts.read.shard_count())
            && clock::monotonic().saturating_duration_since(self.saved_at) >= SAVE_EVERY
            // What can't be noted now is at the next time: until then more is kept than must be.
            && readers::note(self.hooks.parts.users.as_ref(), &reader_of(&self.name), &cursor).await.is_ok()
        {
            self.saved_at = clock::monotonic();
        }
        true
    }
}

/// The body of a message.
pub(super) fn body(kind: &str, now: u64, lines: &[String]) -> String {
    let timestamp = humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(now));
    format!("{{\"type\":\"{kind}\",\"timestamp\":\"{timestamp}\",\"data\":[{}]}}", lines.join(","))
}

/// Why what was received does not count as delivered; none if it does.
pub(super) fn refusal(received: &Result<Received, String>) -> Option<String> {
    match received {
        Ok(Received { status: 200..=299, .. }) => None,
        Ok(Received { status: status @ 300..=399, .. }) => {
            Some(format!("it answered {status}; hint: redirects are not followed, name the last URL"))
        }
        Ok(Received { status, .. }) => Some(format!("it answered {status}")),
        Err(error) => Some(error.clone()),
    }
}
