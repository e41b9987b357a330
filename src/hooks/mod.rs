//! Webhooks: what became of deliveries, sent to URLs. What a hook is, and how far it has sent, is a note of shard 0; whoever owns that shard sends. So a hook goes on through
//! restarts and failovers from where its last confirmed batch ended, and sends again what it can't know to have arrived.

mod addresses;
mod hook;
mod post;
mod secret;
mod send;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use metrics::gauge;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tracing::{info, warn};

pub use addresses::{Addresses, Lookup, SystemLookup};
pub use hook::{Failure, Hook, WebhookSpec};
pub use post::{HttpPost, Outgoing, Post, Received};
pub use secret::Sealer;

use crate::clock;
use crate::config::Secret;
use crate::feed::pages::{Feed, FeedError, states};
use crate::feed::readers::{self, NoteError};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, ReaderName, ShardId};
use crate::ledger::model::view::FeedState;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::storage::notes::{Note, NoteReply};
use crate::ledger::{Command, Reply};
use crate::ports::calls::{CallError, Users};
use crate::ports::owners::Owners;
use crate::ports::{Read, ReadError};
use crate::protocol::api::cursor::Cursor;
use crate::protocol::api::fields::new_id;
use crate::telemetry::names;

/// Where the notes on hooks are.
const HOME: ShardId = ShardId(0);
/// What the names of their notes and readers begin with.
const PREFIX: &str = "webhook/";
/// Longest name of a hook, in bytes.
pub const NAME_MAX_BYTES: usize = 64 - PREFIX.len();
/// How soon a change of a hook that another node took is noticed.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often readers are looked at that may lose something. It takes a read of each shard.
const READERS_EVERY: Duration = Duration::from_secs(10);
/// How often the log says so of one of them.
const WARN_EVERY: Duration = Duration::from_secs(60);
/// How often a change is made anew that met another one.
const ATTEMPTS_MAX: usize = 8;
/// How often a PUT goes on after it was not told whether it is committed.
const UNKNOWN_MAX: usize = 2;
/// Both secrets of a rotation sign for so long.
const BOTH_SIGN_MS: u64 = 24 * 3_600_000;

/// Why a hook sends nothing while its secret can't be read.
const UNSIGNED: &str = "its secret lies encrypted under a cluster.secret that this node doesn't have; hint: give all nodes the same ones, \
    an earlier one below the new one; if that is lost, PUT the hook with the secret that its receiver has";

/// A call on a hook failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum HookError {
    #[error("there is no webhook of that name")]
    NotFound,
    /// A field of the hook is not as it must be.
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

/// What the hooks are made of.
pub struct HooksParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub post: Arc<dyn Post>,
    pub sealer: Sealer,
    /// An outcome as JSON, as the feed words it.
    pub line: fn(&Cursor, &Outcome) -> String,
}

/// The webhooks of the cluster, from any node.
pub struct Hooks {
    parts: HooksParts,
    /// Something changed here: no need to wait for the next look.
    changed: Notify,
}

/// A hook, and how far it is.
#[derive(Clone, Debug)]
pub struct HookStatus {
    pub name: String,
    pub hook: Hook,
    /// Outcomes that it has not sent, or passed over, yet.
    pub behind: u64,
}

/// What came of a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tried {
    /// Of the answer, if there was one.
    pub status: Option<u16>,
    /// Why it does not count as delivered.
    pub error: Option<String>,
    pub took: Duration,
}

/// The note of a hook by its name in a path.
///
/// # Errors
/// What is wrong with the name.
pub fn note_name(name: &str) -> Result<NoteName, String> {
    if name.len() > NAME_MAX_BYTES {
        return Err(format!("may have up to {NAME_MAX_BYTES} bytes"));
    }
    // First by itself: what can't stand in a path must not hide behind the prefix.
    new_id(name, NoteName::parse)?;
    NoteName::parse(&format!("{PREFIX}{name}")).map_err(|error| format!("is not an id: {error}"))
}

/// What becomes of a hook's note in a cluster that is restored from a backup, where the outcomes of each shard are numbered higher by so much: it goes on behind what had arrived.
/// `None`: the note stays as it is.
#[must_use]
pub fn restored_note(name: &NoteName, text: &Payload, moved_by: &[u64]) -> Option<Payload> {
    let mut hook: Hook = name.as_str().starts_with(PREFIX).then(|| serde_json::from_slice(&text.0).ok())??;
    let cursor = Cursor::parse(&hook.cursor, u16::try_from(moved_by.len()).ok()?).ok()?;
    let positions = cursor.positions().iter().zip(moved_by).map(|(position, by)| position.saturating_add(*by)).collect();
    hook.cursor = Cursor::new(cursor.shard(), positions).to_string();
    Some(text_of(&hook))
}

fn text_of(hook: &Hook) -> Payload {
    Payload(serde_json::to_vec(hook).expect("a hook is made of texts and numbers").into())
}

fn reader_of(name: &NoteName) -> ReaderName {
    ReaderName::parse(name.as_str()).expect("both names have the same bounds")
}

impl Hooks {
    /// Puts the parts together. [`Hooks::tend`] must run for anything to be sent.
    #[must_use]
    pub fn new(parts: HooksParts) -> Arc<Hooks> {
        Arc::new(Hooks { parts, changed: Notify::new() })
    }

    /// All hooks, by name.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn all(&self) -> Result<Vec<HookStatus>, HookError> {
        let states = states(self.parts.read.as_ref()).await?;
        let home = states.first().ok_or(ReadError)?;
        Ok(hooks_of(home).map(|(name, _, hook)| standing(name, hook, &states)).collect())
    }

    /// One of them.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn get(&self, name: &NoteName) -> Result<HookStatus, HookError> {
        let hook = self.find(name).await?.ok_or(HookError::NotFound)?.1;
        Ok(standing(name, hook, &states(self.parts.read.as_ref()).await?))
    }

    /// Makes a hook, or changes one. Tells its secret if it has a new one.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn put(&self, name: &NoteName, wanted: WebhookSpec) -> Result<(HookStatus, Option<Secret>), HookError> {
        self.parts.post.check(&wanted.url).map_err(|must| HookError::Bad { field: "url", must })?;
        let read = |text: &Secret| secret::read(text.expose()).map_err(|must| HookError::Bad { field: "secret", must });
        let key = wanted.secret.as_ref().map_or_else(|| Ok(secret::draw()), read)?;
        let sealed = self.parts.sealer.seal(name, &key);
        // First: once the hook is committed, no failed read may keep its secret from whoever made it.
        let states = states(self.parts.read.as_ref()).await?;
        let (mut start, mut unknown_count): (Option<String>, usize) = (None, 0);
        let written = loop {
            let change = |hook: Option<Hook>| {
                let keeps_secret = hook.is_some() && wanted.secret.is_none();
                let made = || start.clone().map(|start| Hook::new(start, clock::cluster_ms()));
                let mut hook = hook.or_else(made).ok_or(HookError::NotFound)?;
                hook.take(&wanted);
                if !keeps_secret {
                    hook.secrets = vec![sealed.clone()];
                }
                Ok(Some(hook))
            };
            let written = self.change(name, change).await;
            match written {
                // There is none yet, or none any more.
                Err(HookError::NotFound) if start.is_none() => start = Some(self.start(name).await?),
                // If it is committed, the next round finds it, with the secret that nobody was told.
                Err(HookError::Note(NoteError::Call(CallError::Unknown))) if unknown_count < UNKNOWN_MAX => unknown_count += 1,
                written => break written?.expect("a PUT leaves a hook"),
            }
        };
        // Of two that make it at once, the second one has changed what the first one made.
        let is_told = written.secrets.contains(&sealed);
        Ok((standing(name, written, &states), is_told.then(|| secret::worded(&key))))
    }

    /// The place where a new hook begins: behind all that there is.
    async fn start(&self, name: &NoteName) -> Result<String, HookError> {
        let newest = Feed::newest(Arc::clone(&self.parts.read)).await?.cursor();
        // First, so that what it is to send is kept for it, and so that it is refused where there are too many.
        readers::note(self.parts.users.as_ref(), &reader_of(name), &newest).await?;
        Ok(newest.to_string())
    }

    /// Ends a hook.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn end(&self, name: &NoteName) -> Result<(), HookError> {
        let ended = self.change(name, |hook| hook.map(|_| None).ok_or(HookError::NotFound)).await.map(drop);
        // Also where there is none any more: a call that was cut short may have left the reader, for which outcomes are kept.
        if matches!(ended, Ok(()) | Err(HookError::NotFound)) {
            readers::end(self.parts.users.as_ref(), &reader_of(name), self.parts.read.shard_count()).await?;
        }
        ended
    }

    /// Sends again what came after a cursor.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn replay(&self, name: &NoteName, after: &Cursor) -> Result<HookStatus, HookError> {
        let after = &Feed::after(Arc::clone(&self.parts.read), after).await?.cursor();
        self.find(name).await?.ok_or(HookError::NotFound)?;
        // First, so that what it is to send again is kept for it.
        readers::note(self.parts.users.as_ref(), &reader_of(name), after).await?;
        self.change(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            // One that its receiver has ended stays so until it is PUT again, and begins there then.
            (hook.cursor, hook.failure) = (after.to_string(), hook.failure.filter(|_| hook.is_ended));
            Ok(Some(hook))
        })
        .await?;
        self.get(name).await
    }

    /// Gives a hook a new secret; the one before signs too, for a while. Tells the secret, and until when both do.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn rotate(&self, name: &NoteName) -> Result<(Secret, u64), HookError> {
        let key = secret::draw();
        let sealed = self.parts.sealer.seal(name, &key);
        let now = clock::cluster_ms();
        self.change(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            hook.rotate(sealed.clone(), now, now + BOTH_SIGN_MS);
            Ok(Some(hook))
        })
        .await?;
        Ok((secret::worded(&key), now + BOTH_SIGN_MS))
    }

    /// Sends a message of type `test`, at once and once.
    ///
    /// # Errors
    /// [`HookError`].
    pub async fn test(&self, name: &NoteName) -> Result<Tried, HookError> {
        let hook = self.find(name).await?.ok_or(HookError::NotFound)?.1;
        let (started, now) = (clock::monotonic(), clock::cluster_ms());
        let body = send::body("test", now, &[]);
        let received = match self.outgoing(name, &hook, &format!("test_{now}"), body) {
            Some(outgoing) => self.parts.post.post(outgoing).await,
            None => Err(UNSIGNED.to_owned()),
        };
        let took = clock::monotonic().saturating_duration_since(started);
        Ok(Tried { status: received.as_ref().ok().map(|received| received.status), error: send::refusal(&received), took })
    }

    /// A signed message. `None`: the secret can't be read.
    fn outgoing(&self, name: &NoteName, hook: &Hook, id: &str, body: String) -> Option<Outgoing> {
        let (keys, seconds) = (self.keys(name, hook), clock::cluster_ms() / 1_000);
        let signature = secret::signature(&keys, id, seconds, &body);
        (!keys.is_empty()).then(|| Outgoing { url: hook.url.clone(), id: id.to_owned(), seconds, signature, body: body.into() })
    }

    /// What signs now, as far as it can be read here.
    fn keys(&self, name: &NoteName, hook: &Hook) -> Vec<secret::Key> {
        hook.keys(clock::cluster_ms()).filter_map(|key| self.parts.sealer.open(name, key)).collect()
    }

    async fn find(&self, name: &NoteName) -> Result<Option<(u64, Hook)>, ReadError> {
        let home = self.parts.read.feed_state(HOME).await?;
        let found = hooks_of(&home).find(|(known, _, _)| *known == name).map(|(_, revision, hook)| (revision, hook));
        Ok(found)
    }

    /// Changes a hook as somebody has asked for, by what it is now, and tells what it has become; whoever sends for it begins anew.
    async fn change(
        &self,
        name: &NoteName,
        change: impl Fn(Option<Hook>) -> Result<Option<Hook>, HookError>,
    ) -> Result<Option<Hook>, HookError> {
        let next = |hook: Hook| Hook { edition: hook.edition + 1, ..hook };
        self.rewrite(name, |hook| Ok(change(hook)?.map(next))).await
    }

    /// The same for what nobody has asked for: its messages keep their ids.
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

    async fn write(&self, name: &NoteName, seen: u64, hook: Option<&Hook>) -> Result<NoteReply, CallError> {
        let text = hook.map(text_of);
        match self.parts.users.call_shard(HOME, Command::Note { name: name.clone(), seen, text }).await?.reply {
            Reply::Note(reply) => Ok(reply),
            _ => Err(CallError::Unknown),
        }
    }

    /// The cluster's secrets are others now: those of the hooks are encrypted anew.
    pub fn take_cluster_secrets(&self, secrets: &[Secret]) {
        self.parts.sealer.replace(secrets);
        self.changed.notify_one();
    }

    /// Encrypts the secrets of a hook anew that don't lie under those which the cluster has now.
    async fn seal_anew(&self, name: &NoteName, hook: &Hook) {
        let sealer = &self.parts.sealer;
        if hook.secrets.iter().all(|key| sealer.seal_anew(name, key).is_none()) {
            return;
        }
        let sealed = self.rewrite(name, |hook| {
            let mut hook = hook.ok_or(HookError::NotFound)?;
            for key in &mut hook.secrets {
                if let Some(anew) = sealer.seal_anew(name, key) {
                    *key = anew;
                }
            }
            Ok(Some(hook))
        });
        match sealed.await {
            Ok(_) => info!(hook = name.as_str(), "its secrets are encrypted under those that the cluster has now"),
            Err(error) => warn!(hook = name.as_str(), %error, "its secrets still lie under those that the cluster had before"),
        }
    }

    /// Sends for all hooks while this node owns their shard, for as long as it is polled.
    pub async fn tend(self: Arc<Self>) {
        let mut running: BTreeMap<NoteName, Running> = BTreeMap::new();
        let mut readers = ReadersWatch::default();
        loop {
            // The timeout is the usual way on.
            let _ = tokio::time::timeout(LOOK_EVERY, self.changed.notified()).await;
            let owners = &self.parts.owners;
            if owners.owner_of(HOME).is_none_or(|owner| owner.node != owners.me()) {
                running.clear();
                readers.forget();
                continue;
            }
            let Ok(home) = self.parts.read.feed_state(HOME).await else { continue };
            readers.look(self.parts.read.as_ref()).await;
            let all: Vec<(&NoteName, u64, Hook)> = hooks_of(&home).collect();
            // Of those that have ended, too: PUT again, they sign with the secret that they had.
            for (name, _, hook) in &all {
                self.seal_anew(name, hook).await;
            }
            let sending = all.into_iter().filter(|(_, _, hook)| !hook.is_ended);
            let hooks: BTreeMap<&NoteName, (u64, Hook)> = sending.map(|(name, revision, hook)| (name, (revision, hook))).collect();
            running.retain(|name, running| !running.task.is_finished() && hooks.get(name).is_some_and(|(_, hook)| running.knows(hook)));
            for (name, (revision, hook)) in hooks {
                if !running.contains_key(name) {
                    let (edition, secrets) = (hook.edition, hook.secrets.clone());
                    let task = tokio::spawn(send::run(Arc::clone(&self), name.clone(), revision, hook));
                    running.insert(name.clone(), Running { edition, secrets, task });
                }
            }
        }
    }
}

/// A hook that this node sends for. Dropped, it ends.
struct Running {
    edition: u64,
    secrets: Vec<hook::SealedKey>,
    task: JoinHandle<()>,
}

impl Running {
    /// Whether nobody but the sender has changed the hook since.
    fn knows(&self, hook: &Hook) -> bool {
        hook.edition == self.edition && hook.secrets == self.secrets
    }
}

impl Drop for Running {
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
                warn!(hook = name.as_str(), %error, "a webhook can't be read; hint: was it made by a later version?");
                None
            }
        }
    })
}

fn standing(name: &NoteName, hook: Hook, states: &[FeedState]) -> HookStatus {
    let shard_count = u16::try_from(states.len()).unwrap_or(u16::MAX);
    let cursor = Cursor::parse(&hook.cursor, shard_count).ok();
    let unread = |cursor: Cursor| states.iter().zip(cursor.positions()).map(|(state, position)| state.kept_after(*position)).sum();
    let behind = cursor.map_or(0, unread);
    HookStatus { name: name.as_str()[PREFIX.len()..].to_owned(), hook, behind }
}

/// Notices readers that are about to lose something.
#[derive(Default)]
struct ReadersWatch {
    looked_at: Option<Instant>,
    /// Those whose figures are shown, and when the log last warned of them.
    shown: BTreeMap<ReaderName, Option<Instant>>,
}

/// Whether it is time again for what was done last at this time, if ever.
fn is_due(last: Option<Instant>, now: Instant, every: Duration) -> bool {
    last.is_none_or(|last| now.saturating_duration_since(last) >= every)
}

impl ReadersWatch {
    async fn look(&mut self, read: &dyn Read) {
        let now = clock::monotonic();
        if !is_due(self.looked_at, now, READERS_EVERY) {
            return;
        }
        self.looked_at = Some(now);
        // Where they can't be read now, they are at the next look.
        let Ok(all) = readers::all(read).await else { return };
        let mut shown = BTreeMap::new();
        for (name, standing) in all {
            gauge!(names::OUTCOME_READER_HELD_PERCENT, "reader" => name.to_string()).set(standing.held_percent as f64);
            let mut warned_at = self.shown.remove(&name).flatten();
            if standing.is_at_risk() && is_due(warned_at, now, WARN_EVERY) {
                warned_at = Some(now);
                let (behind, held_percent) = (standing.behind, standing.held_percent);
                warn!(
                    reader = name.as_str(),
                    behind, held_percent, "a reader is about to lose outcomes; hint: read on, raise outcomes.max_bytes, or end it"
                );
            }
            shown.insert(name, warned_at);
        }
        // Those that are left have been ended.
        std::mem::replace(&mut self.shown, shown).keys().for_each(zero);
    }

    /// Another node looks now.
    fn forget(&mut self) {
        std::mem::take(&mut self.shown).keys().for_each(zero);
        self.looked_at = None;
    }
}

fn zero(name: &ReaderName) {
    gauge!(names::OUTCOME_READER_HELD_PERCENT, "reader" => name.to_string()).set(0.0);
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::WebhookSpec as Wanted;
