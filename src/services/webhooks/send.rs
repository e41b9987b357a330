//! The delivery loop of one webhook.
//!
//! A batch is sent only after the previous one was delivered and its cursor committed. No outcome is skipped, and first
//! deliveries are in order per user, even if two nodes briefly send concurrently. The exception is a chat message
//! that its service rejects as invalid, which is counted and skipped.
//!
//! Batches of deleted responses take turns with those of outcomes, and share their retries.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use metrics::counter;
use rand::RngExt as _;
use tracing::{info, warn};
use xxhash_rust::xxh3::xxh3_128;

use super::answers::AnswerReader;
use super::chat::{BLOCKS_MAX, ChatFormat, Message, Rejected};
use super::deletions::{self, Deletions};
use super::entry::Entry;
use super::pacer::{CHAT_INTERVAL, Pace};
use super::partials::Partials;
use super::post::Received;
use super::{Failure, Hook, Hooks, POLL_INTERVAL, Rejections, UNDECRYPTABLE_SECRET, reader_of};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::NoteName;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::responses::feed::{Position, Tombstone};
use crate::ledger::storage::notes::NoteReply;
use crate::protocol::api::cursor::Cursor;
use crate::services::outcome_feed::pages::{Feed, FeedError, Page, READ_DELAY};
use crate::services::outcome_feed::readers;
use crate::telemetry::names;
use crate::util::backoff;
use crate::util::clock;
use crate::util::rng::rng;

const RETRY_DELAY_MIN: Duration = Duration::from_secs(5);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(3_600);
/// Upper limit on a receiver's `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(24 * 3_600);
/// Delay after a failed ledger read or write.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// Interval for committing progress past filtered-out outcomes. After a crash, the rest is scanned again.
const SAVE_INTERVAL: Duration = Duration::from_secs(30);
/// Interval for polling the shards for deletions, which cause no notification.
const DELETIONS_INTERVAL: Duration = Duration::from_secs(2);
/// A batch ends with the outcome that reaches this size, because receivers and proxies limit request bodies.
const BODY_BYTES: usize = 64 * 1024;
/// Number of outcomes that are read to fill one batch of a webhook that filters by answers.
const CANDIDATES_MAX: usize = 1_000;
/// Stored errors are truncated to this length.
const ERROR_CHARACTERS_MAX: usize = 300;

/// Sends until the webhook ends or is changed elsewhere. [`Hooks::run_maintenance`] restarts the sender if needed.
pub(super) async fn run(hooks: Arc<Hooks>, name: NoteName, revision: u64, hook: Hook) {
    let (feed, partials) = loop {
        if let Ok(feed) = open(&hooks, &name, &hook).await
            && let Ok(partials) = Partials::open(&hooks.parts.read, &name, &hook, feed.cursor()).await
        {
            break (feed, partials);
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    };
    let now = clock::monotonic();
    let mut sender = Sender { hooks, name, revision, hook, feed, partials, saved_at: now, deletions_due_at: now };
    while sender.send_deletions().await && sender.send_next().await {}
}

/// Opens the feed after the last batch, or at the oldest retained outcome if later ones were dropped.
///
/// The cursor is invalid if a shard lost its log or was restored by an earlier version. In that case this uses the
/// position of the webhook's reader, which lags slightly.
async fn open(hooks: &Hooks, name: &NoteName, hook: &Hook) -> Result<Feed, FeedError> {
    let read = &hooks.parts.read;
    let lost = |gone: Option<u64>| warn!(hook = name.as_str(), gone, "webhook missed outcomes that are no longer retained");
    if let Ok(cursor) = Cursor::parse(&hook.cursor, read.shard_count()) {
        match Feed::after(Arc::clone(read), &cursor).await {
            // Do not fall back to the reader: it may be far ahead during a replay.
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

/// Reads up to one batch of the outcomes that `hook` sends. The feed may advance beyond them.
async fn read_page(read: &dyn Read, feed: &mut Feed, hook: &Hook, partials: Option<&Partials>) -> Result<Page, FeedError> {
    let batch = if hook.format.is_some() { BLOCKS_MAX.min(hook.batch.into()) } else { hook.batch.into() };
    let filter = hook.filter();
    let mut scan = feed.scan().await?;
    let mut reader = AnswerReader::default();
    let mut selected = Vec::new();
    let mut bytes = 0;
    for _ in 0..CANDIDATES_MAX.max(batch) {
        let Some((cursor, outcome)) = scan.next(&filter).await? else { break };
        if reader.lacks_campaign(hook, &outcome) {
            let candidates = scan.upcoming().filter(|outcome| filter.takes(outcome)).chain([&outcome]).collect();
            reader.load_for_filter(read, hook, candidates).await?;
        }
        if hook.selects(&outcome, &reader) && !partials.is_some_and(|partials| partials.is_repeat(&outcome)) {
            bytes += outcome.data.as_ref().map_or(0, |data| data.0.len());
            selected.push((cursor, outcome));
        }
        if selected.len() == batch || bytes >= BODY_BYTES {
            break;
        }
    }
    Ok(scan.finish(selected))
}

struct Sender {
    hooks: Arc<Hooks>,
    name: NoteName,
    /// The revision of the webhook's note when this sender last read or wrote it.
    revision: u64,
    hook: Hook,
    feed: Feed,
    /// `None` unless the webhook posts unfinished responses.
    partials: Option<Partials>,
    saved_at: Instant,
    deletions_due_at: Instant,
}

/// The outcomes or the deletions of one message.
#[derive(Clone)]
struct Batch {
    /// Stable across retries and nodes. A requested replay gets a different ID.
    id: String,
    body: String,
    /// Includes `unfinished`.
    outcome_count: usize,
    /// The last steps of idle responses. They precede the outcomes between `start` and `end`.
    unfinished: Vec<Outcome>,
    /// The position just before the first outcome.
    start: Cursor,
    /// The position after the last outcome.
    end: Cursor,
    /// Each shard's position after the batch, if it has deletions or is a reset.
    deletions_after: Option<Vec<Position>>,
}

impl Sender {
    /// Sends the next batch of deletions, if there is one. Returns `false` if this sender must stop.
    async fn send_deletions(&mut self) -> bool {
        if clock::monotonic() < self.deletions_due_at {
            return true;
        }
        let Some(start) = self.hook.deletions_after.clone() else { return true };
        self.deletions_due_at = clock::monotonic() + DELETIONS_INTERVAL;
        let read = deletions::after(self.hooks.parts.read.as_ref(), &self.name, start.clone(), self.hook.batch.into()).await;
        // A failed read is retried at the next poll.
        let Ok(Deletions { tombstones, positions, has_gap }) = read else { return true };
        if has_gap || self.hook.is_reset_due {
            // The stored position must not pass a deletion that is not delivered yet.
            let reset = self.reset_batch(if tombstones.is_empty() { positions.clone() } else { start });
            if !self.deliver(reset).await {
                return false;
            }
        }
        let Some(last) = tombstones.last() else {
            self.hook.deletions_after = Some(positions);
            return true;
        };
        self.deletions_due_at = clock::monotonic();
        let batch = self.deletion_batch(&tombstones, last.at, positions);
        self.deliver(batch).await
    }

    /// Builds the message which reports that responses may be gone without a deletion.
    fn reset_batch(&self, positions: Vec<Position>) -> Batch {
        // Every restore moves the cursor, and every gap is at other positions.
        let content = format!("\nreset {} {positions:?}", self.hook.cursor);
        self.batch_without_outcomes(&content, body("reset", clock::cluster_ms(), &[]), 0, positions)
    }

    fn deletion_batch(&self, tombstones: &[Tombstone], last_at: LedgerTime, positions: Vec<Position>) -> Batch {
        let mut names = String::new();
        let mut lines = Vec::with_capacity(tombstones.len());
        for Tombstone { key, sequence, at } in tombstones {
            // A restore reuses numbers, and two changes can have the same time.
            write!(names, "\n{key}-{sequence}-{}", at.0).expect("writing to a string cannot fail");
            lines.push(format!(r#"{{"change":"delete","key":"{key}","at":{}}}"#, at.0));
        }
        self.batch_without_outcomes(&names, body("deletions", last_at.0, &lines), lines.len(), positions)
    }

    fn batch_without_outcomes(&self, content: &str, body: String, line_count: usize, positions: Vec<Position>) -> Batch {
        Batch {
            id: self.message_id(content),
            body,
            outcome_count: line_count,
            unfinished: Vec::new(),
            start: self.feed.cursor(),
            end: self.feed.cursor(),
            deletions_after: Some(positions),
        }
    }

    /// Returns the ID of a message, given a text that identifies its content.
    fn message_id(&self, content: &str) -> String {
        format!("msg_{:032x}", xxh3_128(format!("{}\n{}{content}", self.name, self.hook.edition).as_bytes()))
    }

    /// Returns how long to wait for new outcomes before other work is due.
    fn wait_max(&self) -> Duration {
        let unfinished = self.partials.as_ref().and_then(Partials::next_due);
        let deletions = self.hook.deletions_after.is_some().then(|| self.deletions_due_at.saturating_duration_since(clock::monotonic()));
        unfinished.into_iter().chain(deletions).fold(SAVE_INTERVAL, Duration::min)
    }

    /// Sends the next batch or waits for one. Returns `false` if this sender must stop.
    async fn send_next(&mut self) -> bool {
        let mut changed = self.hooks.parts.read.outcomes_changed();
        let (unfinished, page) = match self.read_next().await {
            Ok(next) => next,
            Err(FeedError::Read(_)) => {
                tokio::time::sleep(RETRY_PAUSE).await;
                return true;
            }
            // The restarted sender finds a valid position.
            Err(FeedError::Expired(_)) => return false,
        };
        if unfinished.is_empty() && page.outcomes.is_empty() {
            // An erasure can remove the answers for which a failed batch was selected, leaving nothing to retry.
            if !page.has_more && self.hook.filters_by_answers() && self.hook.failure.take().is_some() {
                return self.save().await;
            }
            let is_save_due = clock::monotonic().saturating_duration_since(self.saved_at) >= SAVE_INTERVAL;
            if is_save_due && (self.feed.cursor().to_string() != self.hook.cursor || self.partial_cursor() != self.hook.partial_cursor) {
                self.hook.cursor = self.feed.cursor().to_string();
                return self.save().await;
            }
            if !page.has_more {
                // Read again after either a timeout or a notification.
                let _ = tokio::time::timeout(self.wait_max(), changed.changed()).await;
                tokio::time::sleep(READ_DELAY).await;
            }
            return true;
        }
        // The restarted sender reads these outcomes again.
        let Ok(batch) = self.batch(unfinished, &page.outcomes).await else { return false };
        let can_continue = self.deliver(batch).await;
        if self.hook.format.is_some() {
            // Waiting before the next read lets the outcomes of this interval share a message.
            tokio::time::sleep(CHAT_INTERVAL).await;
        }
        can_continue
    }

    /// Returns the unfinished responses that are due, and the next outcomes. After an error, the feed has not moved.
    async fn read_next(&mut self) -> Result<(Vec<Outcome>, Page), FeedError> {
        let start = self.feed.cursor();
        let page = read_page(self.hooks.parts.read.as_ref(), &mut self.feed, &self.hook, self.partials.as_ref()).await?;
        let Some(partials) = &mut self.partials else { return Ok((Vec::new(), page)) };
        // In a backlog, the older of the two kinds goes first, so that neither starves.
        let until = page.outcomes.first().map(|(_, first)| first.at);
        let unfinished = partials.due(&self.hook, until).await.inspect_err(|_| self.feed.go_back_to(&start))?;
        Ok((unfinished, Page { has_more: page.has_more || partials.is_behind(), ..page }))
    }

    fn partial_cursor(&self) -> Option<String> {
        self.partials.as_ref().map(|partials| partials.cursor().to_string())
    }

    /// Builds a batch from as many outcomes as fit in one message.
    async fn batch(&self, mut unfinished: Vec<Outcome>, page: &[(Cursor, Outcome)]) -> Result<Batch, ReadError> {
        let (body, outcome_count) = match self.hook.format {
            Some(format) => self.chat_body(format, &unfinished, page).await?,
            None => self.json_body(page).await?,
        };
        unfinished.truncate(outcome_count);
        let included = &page[..outcome_count - unfinished.len()];
        // Hash only what identifies the outcomes. Scan positions in other shards differ between senders.
        let mut names = String::new();
        for (cursor, _) in included {
            write!(names, "\n{}-{}", cursor.shard(), cursor.positions()[usize::from(cursor.shard().0)])
                .expect("writing to a string cannot fail");
        }
        let start = page.first().map_or_else(|| self.feed.cursor(), |(first, _)| first.before());
        let end = included.last().map_or(&start, |(last, _)| last).clone();
        Ok(Batch { id: self.message_id(&names), body, outcome_count, unfinished, start, end, deletions_after: None })
    }

    /// Returns the JSON message for the start of `page`, and its number of outcomes.
    async fn json_body(&self, page: &[(Cursor, Outcome)]) -> Result<(String, usize), ReadError> {
        let keys = if self.hook.deletions_after.is_some() {
            deletions::keys_of(self.hooks.parts.read.as_ref(), page).await?
        } else {
            vec![None; page.len()]
        };
        let mut bytes = 0;
        let mut lines = Vec::with_capacity(page.len());
        for ((cursor, outcome), key) in page.iter().zip(keys) {
            let line = (self.hooks.parts.line)(cursor, outcome, key);
            bytes += line.len();
            lines.push(line);
            if bytes >= BODY_BYTES {
                break;
            }
        }
        // The time of the last outcome keeps the body identical across retries.
        let (_, last) = &page[lines.len() - 1];
        Ok((body("outcomes", last.at.0, &lines), lines.len()))
    }

    /// Returns the chat message for the start of `unfinished` and `page`, and its number of outcomes.
    async fn chat_body(
        &self,
        format: ChatFormat,
        unfinished: &[Outcome],
        page: &[(Cursor, Outcome)],
    ) -> Result<(String, usize), ReadError> {
        let mut message = Message::new(format);
        let mut outcomes: Vec<(&Outcome, &str)> = unfinished.iter().map(|outcome| (outcome, "unfinished")).collect();
        outcomes.extend(page.iter().map(|(_, outcome)| (outcome, outcome.what.as_str())));
        outcomes.truncate(usize::from(self.hook.batch));
        let ids = outcomes.iter().map(|(outcome, _)| outcome.id.clone()).collect();
        let reader = AnswerReader::load(self.hooks.parts.read.as_ref(), ids).await?;
        for (outcome, state) in outcomes {
            if !message.push(&Entry::new(outcome, state, &reader)) {
                break;
            }
        }
        Ok((message.body(), message.entry_count()))
    }

    /// Reads a batch again after a wait, because outcomes may have been dropped or users erased. A chat message also
    /// gains the outcomes that have arrived since.
    async fn read_again(&mut self, batch: &Batch) -> Result<Option<Batch>, FeedError> {
        if batch.deletions_after.is_some() {
            return Ok(Some(batch.clone()));
        }
        let (unfinished, page) = if self.hook.format.is_some() {
            self.feed.go_back_to(&batch.start);
            self.read_next().await?
        } else {
            let mut feed = Feed::after(Arc::clone(&self.hooks.parts.read), &batch.start).await?;
            feed.end_at(batch.end.clone());
            (Vec::new(), read_page(self.hooks.parts.read.as_ref(), &mut feed, &self.hook, None).await?)
        };
        Ok(if unfinished.is_empty() && page.outcomes.is_empty() { None } else { Some(self.batch(unfinished, &page.outcomes).await?) })
    }

    /// Waits until the next attempt is due and the rate limit of a chat URL allows it.
    async fn wait_for_turn(&self) {
        if let Some(failure) = &self.hook.failure {
            tokio::time::sleep(Duration::from_millis(failure.next_try_at.saturating_sub(clock::cluster_ms()))).await;
        }
        let Some(format) = self.hook.format else { return };
        let pace = if format == ChatFormat::Teams { Pace::Slowing } else { Pace::Steady };
        let keys = self.hooks.keys(&self.name, &self.hook);
        if let Some(url) = keys.first() {
            // The number of webhooks limits this wait.
            self.hooks.pacer.wait(url, pace, Duration::MAX).await;
        }
    }

    /// Retries a batch until it is delivered, skipped or no longer retained. Returns `false` if this sender must stop.
    async fn deliver(&mut self, mut batch: Batch) -> bool {
        loop {
            if self.hook.failure.is_some() || self.hook.format.is_some() {
                self.wait_for_turn().await;
                match self.read_again(&batch).await {
                    Ok(Some(retained)) => batch = retained,
                    Err(FeedError::Read(_)) => {
                        tokio::time::sleep(RETRY_PAUSE).await;
                        continue;
                    }
                    Ok(None) if self.hook.format.is_some() => return true,
                    // The restarted sender resumes at the oldest retained outcome.
                    Ok(None) | Err(FeedError::Expired(_)) => return false,
                }
            }
            let Batch { id, body, outcome_count, end, .. } = &batch;
            self.feed.go_back_to(end);
            let Some(outgoing) = self.hooks.outgoing(&self.name, &self.hook, id, body.clone()) else {
                if !self.wait_for_secret().await {
                    return false;
                }
                continue;
            };
            let received = self.hooks.parts.post.post(outgoing).await;
            let now = clock::cluster_ms();
            let Some(error) = failure_reason(&self.hook, &received).filter(|_| !mutant!(RefusedCountsAsSent)) else {
                counter!(names::WEBHOOK_OUTCOMES_TOTAL).increment(*outcome_count as u64);
                self.hook.sent += *outcome_count as u64;
                self.hook.last_sent_at = Some(now);
                return self.continue_after(&batch).await;
            };
            counter!(names::WEBHOOK_FAILURES_TOTAL).increment(1);
            if matches!(received, Ok(Received { status: 410, .. })) {
                info!(hook = self.name.as_str(), "webhook ended because its receiver responded with 410");
                (self.hook.is_ended, self.hook.failure) = (true, Some(self.failure(error, now, Duration::ZERO)));
                let _ = self.save().await;
                return false;
            }
            if self.hook.format.is_some() && received.as_ref().ok().and_then(Rejected::of) == Some(Rejected::Message) {
                return self.skip(&batch, error).await;
            }
            let retry_after = received.ok().and_then(|received| received.retry_after).unwrap_or_default();
            self.hook.failure = Some(self.failure(error, now, retry_after));
            if !self.save().await {
                return false;
            }
        }
    }

    /// Counts a rejected chat message and continues after it. Returns `false` if [`Sender::save`] does.
    async fn skip(&mut self, batch: &Batch, error: String) -> bool {
        counter!(names::WEBHOOK_REJECTED_TOTAL).increment(1);
        warn!(hook = self.name.as_str(), outcomes = batch.outcome_count, error, "chat message was rejected and skipped");
        let count = self.hook.rejections.as_ref().map_or(0, |rejections| rejections.count) + 1;
        self.hook.rejections = Some(Rejections { count, last_at: clock::cluster_ms(), last_error: error });
        self.continue_after(batch).await
    }

    /// Commits the position after a batch. Returns `false` if [`Sender::save`] does.
    async fn continue_after(&mut self, batch: &Batch) -> bool {
        (self.hook.cursor, self.hook.failure) = (batch.end.to_string(), None);
        if batch.deletions_after.is_some() {
            self.hook.deletions_after.clone_from(&batch.deletions_after);
            self.hook.is_reset_due = false;
        }
        if let Some(partials) = &mut self.partials {
            partials.mark_posted(&batch.unfinished);
        }
        self.save().await
    }

    /// Records that no secret can be decrypted and waits for one. Returns `false` if [`Sender::save`] does.
    async fn wait_for_secret(&mut self) -> bool {
        counter!(names::WEBHOOK_FAILURES_TOTAL).increment(1);
        warn!(hook = self.name.as_str(), error = UNDECRYPTABLE_SECRET, "webhook paused because its secret cannot be decrypted");
        let now = clock::cluster_ms();
        let since = self.hook.failure.as_ref().map_or(now, |failure| failure.since);
        // Count no attempt and set no delay: the next owner may be able to decrypt the secret.
        self.hook.failure =
            Some(Failure { since, tries: 0, error: UNDECRYPTABLE_SECRET.to_owned(), next_try_at: now, is_throttled: false });
        if !self.save().await {
            return false;
        }
        let can_sign = async {
            while !self.hooks.can_decrypt(&self.name, &self.hook) {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        // After the timeout, the caller repeats the warning so that it appears in recent logs.
        let _ = tokio::time::timeout(RETRY_DELAY_MAX, can_sign).await;
        true
    }

    fn failure(&self, error: String, now: u64, retry_after: Duration) -> Failure {
        let (since, tries) = self.hook.failure.as_ref().map_or((now, 0), |failure| (failure.since, failure.tries));
        let doubled = backoff::exponential(RETRY_DELAY_MIN, RETRY_DELAY_MAX, tries);
        let wait = doubled.mul_f64(rng().random_range(1.0..1.25)).max(retry_after.min(RETRY_AFTER_MAX));
        let is_throttled = retry_after >= RETRY_DELAY_MAX;
        if is_throttled {
            warn!(hook = self.name.as_str(), delay_seconds = wait.as_secs(), error, "webhook delivery failed with a long Retry-After");
        } else if tries.is_power_of_two() || tries == 0 {
            warn!(hook = self.name.as_str(), tries = tries + 1, error, "webhook delivery failed");
        }
        let next_try_at = now.saturating_add(u64::try_from(wait.as_millis()).unwrap_or(u64::MAX));
        Failure { since, tries: tries + 1, error: error.chars().take(ERROR_CHARACTERS_MAX).collect(), next_try_at, is_throttled }
    }

    /// Commits progress. Returns `false` if the webhook was changed or deleted elsewhere.
    async fn save(&mut self) -> bool {
        self.hook.partial_cursor = self.partial_cursor();
        self.revision = loop {
            match self.hooks.write(&self.name, self.revision, Some(&self.hook)).await {
                Ok(NoteReply::Written(revision)) => break revision,
                Ok(NoteReply::Another(_) | NoteReply::Full) => return false,
                Err(_) => tokio::time::sleep(RETRY_PAUSE).await,
            }
        };
        // Move the reader last, because a concurrent change to the webhook may have repositioned it.
        if let Ok(cursor) = Cursor::parse(&self.hook.cursor, self.hooks.parts.read.shard_count())
            && clock::monotonic().saturating_duration_since(self.saved_at) >= SAVE_INTERVAL
            && let cursor = self.partials.as_ref().map_or(cursor.clone(), |partials| cursor.earliest(&partials.cursor()))
            // A failure only retains extra outcomes until the next save.
            && readers::store_position(self.hooks.parts.users.as_ref(), &reader_of(&self.name), &cursor).await.is_ok()
        {
            self.saved_at = clock::monotonic();
        }
        true
    }
}

/// The body of a JSON message.
pub(super) fn body(kind: &str, now: u64, lines: &[String]) -> String {
    let timestamp = format!("{:.3}Z", clock::utc(now));
    format!("{{\"type\":\"{kind}\",\"timestamp\":\"{timestamp}\",\"data\":[{}]}}", lines.join(","))
}

/// Returns the reason that delivery failed, or `None` on success.
pub(super) fn failure_reason(hook: &Hook, received: &Result<Received, String>) -> Option<String> {
    let received = match received {
        Ok(received) => received,
        Err(error) => return Some(error.clone()),
    };
    let hint = match received.status {
        200..=299 => return None,
        300..=399 => "; hint: redirects are not followed, so use the final URL",
        _ if hook.format.is_some() && Rejected::of(received) == Some(Rejected::Url) => {
            "; hint: restore the channel or workflow, or save a new URL"
        }
        _ => "",
    };
    let cause = received.cause.as_ref().map(|cause| format!(" ({cause})")).unwrap_or_default();
    Some(format!("receiver responded with {}{cause}{hint}", received.status))
}
