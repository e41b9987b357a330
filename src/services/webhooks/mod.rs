//! Webhooks: sends outcomes and deleted responses to publishers' URLs.
//!
//! Each [`Hook`] and its cursor are stored as a note in shard 0, and the owner of that shard sends. After a restart or
//! failover, sending resumes after the last committed batch, so a batch may be sent twice.
//!
//! Start with [`Hooks`], which manages webhooks from any node, then read the delivery loop in `send`.

mod addresses;
mod answers;
mod backlog;
mod chat;
mod deletions;
mod entry;
mod gauges;
mod hook;
mod mask;
mod pacer;
mod partials;
mod post;
mod secret;
mod send;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use metrics::gauge;
use tokio::sync::{Notify, watch};
use tokio::task::JoinHandle;
use tracing::{info, warn};

pub(crate) use addresses::{Addresses, SystemLookup};
pub(crate) use answers::{filter_warnings, receiving};
pub(crate) use backlog::Backlog;
pub(crate) use chat::{ChatFormat, Listener};
pub(crate) use deletions::RESPONSE_DELETED;
pub(crate) use hook::{Failure, Hook, Rejections, WebhookSpec};
pub(crate) use post::HttpPost;
pub use post::{Outgoing, Post, Received};
pub(crate) use secret::Sealer;

use crate::config::Secret;
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::Owners;
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, ReaderName, ShardId};
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::feed::FeedKey;
use crate::ledger::storage::notes::{Note, NoteReply};
use crate::ledger::{Command, Reply};
use crate::protocol::api::cursor::Cursor;
use crate::protocol::api::fields::new_id;
use crate::runtime;
use crate::services::outcome_feed::pages::{Feed, FeedError, states};
use crate::services::outcome_feed::readers::{self, NoteError};
use crate::telemetry::names;
use crate::util::clock;

/// The shard that stores webhooks.
const WEBHOOK_SHARD: ShardId = ShardId(0);
/// Prefix of a webhook's note name and reader name.
const PREFIX: &str = "webhook/";
/// Maximum length of a webhook name.
pub(crate) const NAME_MAX_BYTES: usize = 64 - PREFIX.len();
/// Polling interval for changes made through other nodes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between checks for readers at risk of losing outcomes. Each check reads every shard.
const READER_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Minimum interval between warnings about the same reader.
const WARN_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum attempts at a write that conflicts with concurrent writes.
const ATTEMPTS_MAX: usize = 8;
/// The number of backlogs that one request counts concurrently.
const COUNTS_MAX: usize = 4;
/// Maximum retries of a PUT whose commit status is unknown.
const UNKNOWN_RETRIES_MAX: usize = 2;
/// How long the previous secret keeps signing after a rotation.
const ROTATION_OVERLAP_MS: u64 = 24 * 3_600_000;
/// How long a test waits for the rate limit of a chat URL.
const TEST_WAIT_MAX: Duration = Duration::from_secs(5);

/// The error reported while a webhook's secret cannot be decrypted.
const UNDECRYPTABLE_SECRET: &str = "the webhook's secret is encrypted with a cluster.secret that this node does not have; \
    hint: give all nodes the same secrets, with the old one below the new one; \
    if the old one is lost, PUT the webhook with its full URL and, if it signs, the secret that its receiver uses";

/// An error from a webhook operation.
#[derive(Clone, Debug, thiserror::Error)]
pub enum HookError {
    #[error("webhook not found")]
    NotFound,
    /// The webhook exists, but the caller may not see it.
    #[error("webhook not found")]
    Hidden,
    /// Only an admin may use this value.
    #[error("`{field}` {must}; hint: ask an admin")]
    Forbidden { field: &'static str, must: String },
    /// A field is invalid.
    #[error("`{field}` {must}")]
    Bad { field: &'static str, must: String },
    #[error(transparent)]
    Note(#[from] NoteError),
    #[error(transparent)]
    Feed(#[from] FeedError),
}

impl From<CallError> for HookError {
    fn from(error: CallError) -> HookError {
        HookError::Note(error.into())
    }
}

impl From<ReadError> for HookError {
    fn from(error: ReadError) -> HookError {
        HookError::Feed(error.into())
    }
}

/// The webhooks that a caller may see and change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rights {
    All,
    /// An editor's rights: Slack and Teams webhooks, with new URLs only on those services' hosts.
    ChatOnly,
}

impl Rights {
    /// Returns whether the caller may see and change `hook`.
    #[must_use]
    pub fn cover(self, hook: &Hook) -> bool {
        !self.is_chat_only() || hook.format.is_some()
    }

    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    fn is_chat_only(self) -> bool {
        match self {
            Rights::All => false,
            Rights::ChatOnly => true,
        }
    }

    /// Returns the webhook if it exists and the caller may manage it.
    fn require(self, hook: Option<Hook>) -> Result<Hook, HookError> {
        let hook = hook.ok_or(HookError::NotFound)?;
        if self.cover(&hook) { Ok(hook) } else { Err(HookError::Hidden) }
    }
}

/// Dependencies of [`Hooks`].
pub struct HooksParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub post: Arc<dyn Post>,
    pub sealer: Sealer,
    /// Encodes an outcome as JSON in the format of the outcome feed, with the key of its response.
    pub line: fn(&Cursor, &Outcome, Option<FeedKey>) -> String,
}

/// Manages the cluster's webhooks from any node.
pub struct Hooks {
    parts: HooksParts,
    /// Wakes [`Hooks::run_maintenance`] after a local change.
    changed: Notify,
    pacer: pacer::Pacer,
    backlogs: backlog::Backlogs,
    /// See [`Hooks::undecryptable`].
    undecryptable: watch::Sender<Vec<String>>,
}

/// A webhook and its progress.
#[derive(Clone, Debug)]
pub struct HookStatus {
    pub name: String,
    pub hook: Hook,
    pub backlog: Backlog,
}

/// The result of sending a test message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestResult {
    /// The HTTP status, if there was a response.
    pub status: Option<u16>,
    /// The reason that delivery failed.
    pub error: Option<String>,
    pub took: Duration,
}

/// Converts a webhook name from a URL path to its note name.
///
/// # Errors
/// Returns the reason that the name is invalid.
pub(crate) fn note_name(name: &str) -> Result<NoteName, String> {
    if name.len() > NAME_MAX_BYTES {
        return Err(format!("must be at most {NAME_MAX_BYTES} bytes"));
    }
    // Validate the bare name first: the prefix could mask a name that is invalid in a path.
    new_id(name, NoteName::parse)?;
    NoteName::parse(&format!("{PREFIX}{name}")).map_err(|error| format!("is not a valid ID: {error}"))
}

/// Shifts a webhook's cursors by `moved_by`, the amount by which a restore raised each shard's sequence numbers, so
/// that sending resumes after the last delivered outcome. Returns `None` if the note needs no change.
#[must_use]
pub(crate) fn restored_note(name: &NoteName, text: &Payload, moved_by: &[u64]) -> Option<Payload> {
    let mut hook: Hook = name.as_str().starts_with(PREFIX).then(|| serde_json::from_slice(&text.0).ok())??;
    let shift = |text: &str| {
        let cursor = Cursor::parse(text, u16::try_from(moved_by.len()).ok()?).ok()?;
        let positions = cursor.positions().iter().zip(moved_by).map(|(position, by)| position.saturating_add(*by)).collect();
        Some(Cursor::new(cursor.shard(), positions).to_string())
    };
    hook.cursor = shift(&hook.cursor)?;
    hook.partial_cursor = hook.partial_cursor.as_deref().and_then(shift);
    hook.is_reset_due = hook.deletions_after.is_some();
    Some(text_of(&hook))
}

/// Returns the name and URL of each webhook in a shard that would send. The URL may be masked.
pub(crate) fn destinations(shard: &FeedState) -> impl Iterator<Item = (String, String)> {
    hooks_of(shard).filter(|(_, _, hook)| !hook.is_ended).map(|(name, _, hook)| (name.as_str()[PREFIX.len()..].to_owned(), hook.url))
}

/// Returns whether a PUT keeps the stored signing keys or chat URL.
fn keeps_secret(stored: Option<&Hook>, spec: &WebhookSpec) -> Result<bool, HookError> {
    let stored = stored.filter(|stored| stored.format == spec.format);
    let is_masked = mask::is_masked(&spec.url);
    if is_masked && stored.is_none_or(|stored| stored.url != spec.url) {
        return Err(HookError::Bad { field: "url", must: "is masked; hint: a new webhook, host or format needs the full URL".to_owned() });
    }
    Ok(if spec.format.is_some() { is_masked } else { stored.is_some() && spec.secret.is_none() })
}

fn text_of(hook: &Hook) -> Payload {
    Payload(serde_json::to_vec(hook).expect("a webhook contains only strings and numbers").into())
}

fn reader_of(name: &NoteName) -> ReaderName {
    ReaderName::parse(name.as_str()).expect("note and reader names have the same limits")
}

impl Hooks {
    /// Creates the service. Nothing is sent unless [`Hooks::run_maintenance`] runs.
    #[must_use]
    pub fn new(parts: HooksParts) -> Arc<Hooks> {
        Arc::new(Hooks {
            parts,
            changed: Notify::new(),
            pacer: pacer::Pacer::default(),
            backlogs: backlog::Backlogs::default(),
            undecryptable: watch::Sender::default(),
        })
    }

    /// Returns the names of the webhooks whose secrets this node cannot decrypt. Empty unless this node sends them.
    pub(crate) fn undecryptable(&self) -> Vec<String> {
        self.undecryptable.borrow().clone()
    }

    /// Returns the webhooks that the caller may see, sorted by name.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn all(&self, rights: Rights) -> Result<Vec<HookStatus>, HookError> {
        let states = states(self.parts.read.as_ref()).await?;
        let home = states.first().ok_or(ReadError)?;
        let visible: Vec<_> = hooks_of(home).filter(|(_, _, hook)| rights.cover(hook)).collect();
        let budget = backlog::READ_BUDGET / visible.len().max(1);
        let statuses: Vec<_> = visible.into_iter().map(|(name, _, hook)| self.status(name, hook, &states, budget)).collect();
        Ok(stream::iter(statuses).buffered(COUNTS_MAX).collect().await)
    }

    /// Adds the backlog to a webhook, reading about `budget` outcomes at most.
    async fn status(&self, name: &NoteName, hook: Hook, states: &[FeedState], budget: usize) -> HookStatus {
        let backlog = self.backlogs.count(self.parts.read.as_ref(), name, &hook, states, budget).await;
        HookStatus { name: name.as_str()[PREFIX.len()..].to_owned(), hook, backlog }
    }

    /// Returns a webhook and its progress.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn get(&self, name: &NoteName) -> Result<HookStatus, HookError> {
        let hook = self.find(name).await?.ok_or(HookError::NotFound)?.1;
        let states = states(self.parts.read.as_ref()).await?;
        Ok(self.status(name, hook, &states, backlog::READ_BUDGET).await)
    }

    /// Creates or updates a webhook. Also returns the secret if this call set it.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn put(&self, name: &NoteName, spec: WebhookSpec, rights: Rights) -> Result<(HookStatus, Option<Secret>), HookError> {
        self.check(&spec, rights).await?;
        let read = |text: &Secret| secret::read(text.expose()).map_err(|must| HookError::Bad { field: "secret", must });
        let key = match spec.format {
            Some(_) => secret::Key::new(spec.url.clone().into_bytes()),
            None => spec.secret.as_ref().map_or_else(|| Ok(secret::generate()), read)?,
        };
        let sealed = self.parts.sealer.seal(name, &key);
        // Read before writing, so that a failed read cannot keep a committed secret from the caller.
        let states = states(self.parts.read.as_ref()).await?;
        let seals_urls = self.seals_urls().await?;
        let newest_deletions = if spec.sends_deletions { deletions::newest(self.parts.read.as_ref()).await? } else { Vec::new() };
        let (mut start, mut unknown_count): (Option<String>, usize) = (None, 0);
        let written = loop {
            let change = |hook: Option<Hook>| {
                if hook.as_ref().is_some_and(|hook| !rights.cover(hook)) {
                    return Err(HookError::Forbidden {
                        field: "name",
                        must: "belongs to a webhook that an editor cannot change".to_owned(),
                    });
                }
                let keeps_secret = keeps_secret(hook.as_ref(), &spec)?;
                let create = || start.clone().map(|start| Hook::new(start, clock::cluster_ms()));
                let mut hook = hook.or_else(create).ok_or(HookError::NotFound)?;
                hook.apply_spec(&spec, &newest_deletions);
                if !keeps_secret {
                    hook.secrets = vec![sealed.clone()];
                }
                if seals_urls {
                    self.seal_url(name, &mut hook);
                }
                Ok(Some(hook))
            };
            let written = self.change(name, change).await;
            match written {
                // The webhook does not exist yet, or was deleted.
                Err(HookError::NotFound) if start.is_none() => start = Some(self.start(name).await?),
                // If the write was committed, the retry finds it and still returns its secret.
                Err(HookError::Note(NoteError::Call(CallError::Unknown))) if unknown_count < UNKNOWN_RETRIES_MAX => unknown_count += 1,
                written => break written?.expect("a PUT always stores a webhook"),
            }
        };
        // When two calls create the webhook concurrently, the second updates it and may keep the first one's secret.
        let has_new_secret = spec.format.is_none() && written.secrets.contains(&sealed);
        Ok((self.status(name, written, &states, backlog::READ_BUDGET).await, has_new_secret.then(|| secret::encode(&key))))
    }

    /// Returns whether the cluster has switched to the formats in which every node knows [`Hook::sealed_url`].
    async fn seals_urls(&self) -> Result<bool, ReadError> {
        match self.parts.read.targeting(WEBHOOK_SHARD, &TargetingQuery::RuleVersion).await? {
            TargetingReply::RuleVersion(version) => Ok(version.seals_webhook_urls()),
            _ => Err(ReadError),
        }
    }

    /// Encrypts and masks a URL that may contain a credential.
    fn seal_url(&self, name: &NoteName, hook: &mut Hook) {
        if hook.has_plain_credential() {
            hook.sealed_url = Some(self.parts.sealer.seal(name, &secret::Key::new(hook.url.clone().into_bytes())));
            hook.url = mask::mask(&hook.url);
        }
    }

    /// Encrypts a URL that was stored before the switch to the current formats.
    async fn seal_stored_url(&self, name: &NoteName, hook: &Hook) {
        // A failed read is retried at the next poll.
        if !hook.has_plain_credential() || !self.seals_urls().await.unwrap_or(false) {
            return;
        }
        let sealed = self.rewrite(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            self.seal_url(name, &mut hook);
            Ok(Some(hook))
        });
        match sealed.await {
            Ok(_) => info!(hook = name.as_str(), "webhook URL encrypted"),
            Err(error) => warn!(hook = name.as_str(), %error, "failed to encrypt webhook URL"),
        }
    }

    /// Checks that the caller may use these settings, and that the cluster supports them.
    async fn check(&self, spec: &WebhookSpec, rights: Rights) -> Result<(), HookError> {
        if rights.is_chat_only() {
            let must = "must be `slack` or `teams` for an editor".to_owned();
            let format = spec.format.ok_or(HookError::Forbidden { field: "format", must })?;
            // A masked URL is never stored as a destination. `keeps_secret` checks it.
            if !mask::is_masked(&spec.url) && !format.allows_editor(&spec.url, self.parts.post.listener()) {
                let must = format!("must be an HTTPS URL on one of these hosts for an editor: {}", format.hosts().join(", "));
                return Err(HookError::Forbidden { field: "url", must });
            }
        }
        self.parts.post.check(&spec.url).map_err(|must| HookError::Bad { field: "url", must })
    }

    /// Registers a new webhook's reader at the end of the feed and returns that cursor.
    async fn start(&self, name: &NoteName) -> Result<String, HookError> {
        let newest = Feed::newest(Arc::clone(&self.parts.read)).await?.cursor();
        // Register before storing the webhook, to retain its outcomes and to enforce the reader limit.
        readers::store_position(self.parts.users.as_ref(), &reader_of(name), &newest).await?;
        Ok(newest.to_string())
    }

    /// Deletes a webhook.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn end(&self, name: &NoteName, rights: Rights) -> Result<(), HookError> {
        let ended = self.change(name, |hook| rights.require(hook).map(|_| None)).await.map(drop);
        // Even if the webhook is gone, an interrupted call may have left its reader, which retains outcomes.
        if matches!(ended, Ok(()) | Err(HookError::NotFound)) {
            readers::end(self.parts.users.as_ref(), &reader_of(name), self.parts.read.shard_count()).await?;
        }
        ended
    }

    /// Resends the outcomes after a cursor.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn replay(&self, name: &NoteName, after: &Cursor, rights: Rights) -> Result<HookStatus, HookError> {
        let after = &Feed::after(Arc::clone(&self.parts.read), after).await?.cursor();
        rights.require(self.find(name).await?.map(|(_, hook)| hook))?;
        // Move the reader first, so that the outcomes to resend are retained.
        readers::store_position(self.parts.users.as_ref(), &reader_of(name), after).await?;
        self.change(name, |hook| {
            let mut hook = rights.require(hook)?;
            hook.move_to(after);
            // A webhook that its receiver ended stays ended. It resumes from this cursor on the next PUT.
            hook.failure = hook.failure.filter(|_| hook.is_ended);
            Ok(Some(hook))
        })
        .await?;
        self.get(name).await
    }

    /// Generates a new secret. Returns it with the time until which the previous secret also signs.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn rotate(&self, name: &NoteName) -> Result<(Secret, u64), HookError> {
        let key = secret::generate();
        let sealed = self.parts.sealer.seal(name, &key);
        let now = clock::cluster_ms();
        self.change(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            if hook.format.is_some() {
                let must = "refers to a chat webhook, which has no signing secret; hint: PUT a new URL".to_owned();
                return Err(HookError::Bad { field: "name", must });
            }
            hook.rotate(sealed.clone(), now, now + ROTATION_OVERLAP_MS);
            Ok(Some(hook))
        })
        .await?;
        Ok((secret::encode(&key), now + ROTATION_OVERLAP_MS))
    }

    /// Sends a `test` message without retries.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn test(&self, name: &NoteName, rights: Rights) -> Result<TestResult, HookError> {
        let hook = rights.require(self.find(name).await?.map(|(_, hook)| hook))?;
        let (started, now) = (clock::monotonic(), clock::cluster_ms());
        let body = match hook.format.map(chat::Message::new) {
            Some(mut message) => {
                let answers = vec![("Webhook".to_owned(), name.as_str()[PREFIX.len()..].to_owned())];
                message.push(&entry::Entry { heading: "This is a test message from Engage.".to_owned(), answers });
                message.body()
            }
            None => send::body("test", now, &[]),
        };
        let received = match self.outgoing(name, &hook, &format!("test_{now}"), body) {
            Some(outgoing) => self.post_test(&hook, outgoing).await,
            None => Err(UNDECRYPTABLE_SECRET.to_owned()),
        };
        let took = clock::monotonic().saturating_duration_since(started);
        let error = send::failure_reason(&hook, &received);
        Ok(TestResult { status: received.ok().map(|received| received.status), error, took })
    }

    /// Sends a test message once. It does not wait behind the responses for a busy Teams URL, which could take minutes.
    async fn post_test(&self, hook: &Hook, outgoing: Outgoing) -> Result<Received, String> {
        if hook.format.is_some() && !self.pacer.wait(outgoing.url.as_bytes(), pacer::Pace::Steady, TEST_WAIT_MAX).await {
            return Err("too many messages are waiting for this URL; hint: try again in a few seconds".to_owned());
        }
        self.parts.post.post(outgoing).await
    }

    /// Addresses a message, and signs it unless it is for a chat. Returns `None` unless [`Hooks::can_decrypt`].
    fn outgoing(&self, name: &NoteName, hook: &Hook, id: &str, body: String) -> Option<Outgoing> {
        let keys = Some(self.keys(name, hook)).filter(|keys| !keys.is_empty())?;
        let seconds = clock::cluster_ms() / 1_000;
        let signature = if hook.format.is_some() { String::new() } else { secret::signature(&keys, id, seconds, &body) };
        Some(Outgoing { url: self.full_url(name, hook)?, id: id.to_owned(), seconds, signature, body: body.into() })
    }

    /// Returns the unmasked URL, or `None` if this node cannot decrypt it.
    fn full_url(&self, name: &NoteName, hook: &Hook) -> Option<String> {
        let url = match (hook.format, &hook.sealed_url) {
            (Some(_), _) => self.keys(name, hook).into_iter().next()?,
            (None, Some(sealed)) => self.parts.sealer.open(name, sealed)?,
            (None, None) => return Some(hook.url.clone()),
        };
        Some(String::from_utf8_lossy(&url).into_owned())
    }

    /// Returns whether this node can decrypt the URL and one of the secrets.
    fn can_decrypt(&self, name: &NoteName, hook: &Hook) -> bool {
        !self.keys(name, hook).is_empty() && self.full_url(name, hook).is_some()
    }

    /// Returns the active secrets that this node can decrypt.
    fn keys(&self, name: &NoteName, hook: &Hook) -> Vec<secret::Key> {
        hook.keys(clock::cluster_ms()).filter_map(|key| self.parts.sealer.open(name, key)).collect()
    }

    async fn find(&self, name: &NoteName) -> Result<Option<(u64, Hook)>, ReadError> {
        let home = self.parts.read.feed_state(WEBHOOK_SHARD).await?;
        let found = hooks_of(&home).find(|(known, _, _)| *known == name).map(|(_, revision, hook)| (revision, hook));
        Ok(found)
    }

    /// Applies a requested change and returns the result. Increments the edition, which restarts the sender.
    async fn change(
        &self,
        name: &NoteName,
        change: impl Fn(Option<Hook>) -> Result<Option<Hook>, HookError>,
    ) -> Result<Option<Hook>, HookError> {
        let next = |hook: Hook| Hook { edition: hook.edition + 1, ..hook };
        self.rewrite(name, |hook| Ok(change(hook)?.map(next))).await
    }

    /// Updates a webhook by compare-and-swap without incrementing the edition, so message IDs stay the same.
    async fn rewrite(
        &self,
        name: &NoteName,
        change: impl Fn(Option<Hook>) -> Result<Option<Hook>, HookError>,
    ) -> Result<Option<Hook>, HookError> {
        for _ in 0..ATTEMPTS_MAX {
            let (revision, hook) = self.find(name).await?.map_or((0, None), |(revision, hook)| (revision, Some(hook)));
            let changed = change(hook)?;
            match self.write(name, revision, changed.as_ref()).await? {
                NoteReply::Written(_) => {
                    self.changed.notify_one();
                    return Ok(changed);
                }
                NoteReply::Another(_) => {}
                NoteReply::Full => return Err(NoteError::Full.into()),
            }
        }
        Err(CallError::Overloaded.into())
    }

    async fn write(&self, name: &NoteName, expected_revision: u64, hook: Option<&Hook>) -> Result<NoteReply, CallError> {
        let text = hook.map(text_of);
        match self.parts.users.call_shard(WEBHOOK_SHARD, Command::Note { name: name.clone(), seen: expected_revision, text }).await?.reply {
            Reply::Note(reply) => Ok(reply),
            _ => Err(CallError::Unknown),
        }
    }

    /// Replaces the cluster secrets and triggers re-encryption of the webhook secrets.
    pub(crate) fn take_cluster_secrets(&self, secrets: &[Secret]) {
        self.parts.sealer.replace(secrets);
        self.changed.notify_one();
    }

    /// Re-encrypts a webhook's secrets and URL unless they are encrypted with the current cluster secrets.
    async fn reseal(&self, name: &NoteName, hook: &Hook) {
        let sealer = &self.parts.sealer;
        if hook.secrets.iter().chain(&hook.sealed_url).all(|key| sealer.reseal(name, key).is_none()) {
            return;
        }
        let sealed = self.rewrite(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            for key in hook.secrets.iter_mut().chain(&mut hook.sealed_url) {
                if let Some(resealed) = sealer.reseal(name, key) {
                    *key = resealed;
                }
            }
            Ok(Some(hook))
        });
        match sealed.await {
            Ok(_) => info!(hook = name.as_str(), "webhook secrets re-encrypted with the current cluster secrets"),
            Err(error) => warn!(hook = name.as_str(), %error, "failed to re-encrypt webhook secrets with the current cluster secrets"),
        }
    }

    /// Runs a sender for each webhook while this node owns shard 0. Never returns.
    pub(crate) async fn run_maintenance(self: Arc<Self>) {
        let mut running: BTreeMap<NoteName, SenderTask> = BTreeMap::new();
        let mut readers = ReaderMonitor::default();
        let mut state_gauges = gauges::StateGauges::default();
        loop {
            // A timeout is the normal case.
            let _ = tokio::time::timeout(POLL_INTERVAL, self.changed.notified()).await;
            let owners = &self.parts.owners;
            if owners.owner_of(WEBHOOK_SHARD).is_none_or(|owner| owner.node != owners.me()) {
                running.clear();
                readers.reset();
                state_gauges.update(&[]);
                self.undecryptable.send_replace(Vec::new());
                continue;
            }
            let Ok(home) = self.parts.read.feed_state(WEBHOOK_SHARD).await else { continue };
            readers.check(self.parts.read.as_ref()).await;
            let all: Vec<(&NoteName, u64, Hook)> = hooks_of(&home).collect();
            state_gauges.update(&all);
            let undecryptable = all.iter().filter(|(name, _, hook)| !self.can_decrypt(name, hook));
            self.undecryptable.send_replace(undecryptable.map(|(name, ..)| name.as_str()[PREFIX.len()..].to_owned()).collect());
            // Include ended webhooks: a later PUT resumes them with their existing secret.
            for (name, _, hook) in &all {
                self.reseal(name, hook).await;
                self.seal_stored_url(name, hook).await;
            }
            let sending = all.into_iter().filter(|(_, _, hook)| !hook.is_ended);
            let hooks: BTreeMap<&NoteName, (u64, Hook)> = sending.map(|(name, revision, hook)| (name, (revision, hook))).collect();
            running
                .retain(|name, running| !running.task.is_finished() && hooks.get(name).is_some_and(|(_, hook)| running.is_current(hook)));
            for (name, (revision, hook)) in hooks {
                if !running.contains_key(name) {
                    let (edition, secrets, sealed_url) = (hook.edition, hook.secrets.clone(), hook.sealed_url.clone());
                    let task = runtime::spawn_here(send::run(Arc::clone(&self), name.clone(), revision, hook));
                    running.insert(name.clone(), SenderTask { edition, secrets, sealed_url, task });
                }
            }
        }
    }
}

/// A sender task, aborted on drop.
struct SenderTask {
    edition: u64,
    secrets: Vec<hook::SealedKey>,
    sealed_url: Option<hook::SealedKey>,
    task: JoinHandle<()>,
}

impl SenderTask {
    /// Returns whether the edition and the encrypted values are unchanged since the sender started.
    fn is_current(&self, hook: &Hook) -> bool {
        hook.edition == self.edition && hook.secrets == self.secrets && hook.sealed_url == self.sealed_url
    }
}

impl Drop for SenderTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn hooks_of(home: &FeedState) -> impl Iterator<Item = (&NoteName, u64, Hook)> {
    home.notes.iter().filter(|(name, _)| name.as_str().starts_with(PREFIX)).filter_map(|(name, Note { revision, text })| {
        let Payload(text) = text;
        match serde_json::from_slice(text) {
            Ok(hook) => Some((name, *revision, hook)),
            Err(error) => {
                warn!(hook = name.as_str(), %error, "failed to decode webhook; hint: a newer version may have created it");
                None
            }
        }
    })
}

/// Reports readers that are about to lose outcomes.
#[derive(Default)]
struct ReaderMonitor {
    checked_at: Option<Instant>,
    /// Readers with exported metrics, and the time of the last warning about each.
    exported: BTreeMap<ReaderName, Option<Instant>>,
}

/// Returns whether `every` has elapsed since `last`, or `last` is `None`.
fn is_due(last: Option<Instant>, now: Instant, every: Duration) -> bool {
    last.is_none_or(|last| now.saturating_duration_since(last) >= every)
}

impl ReaderMonitor {
    async fn check(&mut self, read: &dyn Read) {
        let now = clock::monotonic();
        if !is_due(self.checked_at, now, READER_CHECK_INTERVAL) {
            return;
        }
        self.checked_at = Some(now);
        // A failed read is retried at the next check.
        let Ok(all) = readers::all(read).await else { return };
        let mut exported = BTreeMap::new();
        for (name, status) in all {
            gauge!(names::OUTCOME_READER_HELD_PERCENT, "reader" => name.to_string()).set(status.held_percent as f64);
            let mut warned_at = self.exported.remove(&name).flatten();
            if status.is_at_risk() && is_due(warned_at, now, WARN_INTERVAL) {
                warned_at = Some(now);
                let (behind, held_percent) = (status.behind, status.held_percent);
                warn!(
                    reader = name.as_str(),
                    behind,
                    held_percent,
                    "reader is about to lose outcomes; hint: catch up, raise outcomes.max_bytes, or delete the reader"
                );
            }
            exported.insert(name, warned_at);
        }
        // The remaining entries are deleted readers.
        std::mem::replace(&mut self.exported, exported).keys().for_each(reset_gauge);
    }

    /// Resets the metrics when another node takes over the checks.
    fn reset(&mut self) {
        std::mem::take(&mut self.exported).keys().for_each(reset_gauge);
        self.checked_at = None;
    }
}

fn reset_gauge(name: &ReaderName) {
    gauge!(names::OUTCOME_READER_HELD_PERCENT, "reader" => name.to_string()).set(0.0);
}
