//! Finds a user's actor, starts it on demand and removes it when it is idle.
//!
//! No message is lost, and a user never has two actors. Map guards never leave this file.

use actix::dev::channel::channel;
use actix::{Addr, Context};
use actix_rt::{Arbiter, ArbiterHandle};
use async_trait::async_trait;
use dashmap::{DashMap, Entry};
use futures_util::{StreamExt as _, stream};
use metrics::gauge;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, Weak};
use std::thread::{self, ThreadId};
use tokio::sync::oneshot;
use xxhash_rust::xxh3::xxh3_64;

use super::edge_sender::EdgeSender;
use super::mailbox::{Mailbox, NotSent};
use super::user::User;
use super::work::{AttachRequest, Call, Notice, ToUser};
use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::Owners;
use crate::interfaces::peers::NodeId;
use crate::interfaces::{EffectSink, Propose, ProposeError, Read};
use crate::ledger::model::effect::Effect;
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::{Applied, Command, Reply};
use crate::runtime;
use crate::session::limits::Limits;
use crate::session::messages::{DeviceMessage, Item, ToOwner};
use crate::telemetry::names;
use crate::telemetry::traces::Commit;
use crate::util::clock;
use crate::util::in_flight::InProgress;

/// How many times a message is tried if actors keep dying before they receive it.
const ATTEMPTS_MAX: usize = 4;

/// State shared by all user actors.
pub struct Shared {
    pub propose: Arc<dyn Propose>,
    /// The ledgers that this node owns.
    pub read: Arc<dyn Read>,
    /// Used only to map users to shards.
    pub owners: Arc<dyn Owners>,
    pub limits: Arc<Limits>,
    pub terms: OwnedShards,
    /// Forwards commands for a merged ID to the user that it was merged into.
    pub cluster_users: ClusterUsers,
}

/// A handle to the users of the whole cluster. It is set after the registry is built, and is weak because it refers
/// back to the registry.
#[derive(Default)]
pub struct ClusterUsers(OnceLock<Weak<dyn Users>>);

impl ClusterUsers {
    /// Sets the handle.
    pub(crate) fn set(&self, users: &Arc<dyn Users>) {
        // Later calls would pass the same value.
        self.0.get_or_init(|| Arc::downgrade(users));
    }

    /// Returns `None` before the handle is set and during shutdown.
    #[must_use]
    pub fn users(&self) -> Option<Arc<dyn Users>> {
        self.0.get()?.upgrade()
    }
}

/// The user actors of this node.
pub struct Registry {
    shared: Arc<Shared>,
    mailboxes: DashMap<UserId, Arc<Mailbox>>,
    count: AtomicUsize,
    /// The threads that run actors: those of the HTTP workers.
    threads: RwLock<Vec<(ThreadId, Arc<dyn ActorThread>)>>,
    /// Counts a marker task that is queued on each thread behind each batch of effects.
    backlog: InProgress,
    me: Weak<Registry>,
}

impl Registry {
    #[must_use]
    pub fn new(shared: Shared) -> Arc<Registry> {
        Arc::new_cyclic(|me| Registry {
            shared: Arc::new(shared),
            mailboxes: DashMap::new(),
            count: AtomicUsize::new(0),
            threads: RwLock::default(),
            backlog: InProgress::default(),
            me: me.clone(),
        })
    }

    /// Registers the current thread for running actors.
    ///
    /// Each HTTP worker calls this from its application factory with `Arbiter::current()`. If no thread is registered,
    /// an actor starts on the thread that first needs it.
    pub fn place(&self, actor_thread: impl ActorThread + 'static) {
        self.threads.write().unwrap_or_else(PoisonError::into_inner).push((thread::current().id(), Arc::new(actor_thread)));
    }

    /// Sets where commands for merged IDs are forwarded.
    pub(crate) fn set_cluster_users(&self, users: &Arc<dyn Users>) {
        self.shared.cluster_users.set(users);
    }

    /// Returns the users of the whole cluster. See [`ClusterUsers::users`].
    #[must_use]
    pub fn cluster_users(&self) -> Option<Arc<dyn Users>> {
        self.shared.cluster_users.users()
    }

    /// Returns the number of live actors.
    #[cfg(test)]
    pub(crate) fn actor_count(&self) -> usize {
        self.count.load(Relaxed)
    }

    /// Handles a message from an edge. `sender` supplies the return path for an attach.
    ///
    /// # Errors
    /// The items to send to the connection if the message is rejected. They are returned instead of sent because the
    /// edge may be running on this thread.
    pub fn take(&self, node: NodeId, sender: &dyn Fn() -> Arc<dyn EdgeSender>, message: ToOwner) -> Result<(), Vec<Item>> {
        let Some(term) = self.shard_and_term(message.user()).1 else { return reject_when_not_owner(&message) };
        match message {
            ToOwner::Attach { user, attempt, attach, messages } => {
                let request = AttachRequest { node, sender: sender(), term, attempt: attempt.number, attach: *attach, messages };
                self.send(&user, ToUser::Attach(Box::new(request))).map_err(|_| vec![Item::NotNow])
            }
            ToOwner::Messages { user, attempt, messages } => {
                match self.with_mailbox(&user, ToUser::Messages { attempt, messages }, Mailbox::try_send) {
                    Ok(()) => Ok(()),
                    Err(NotSent::Full(ToUser::Messages { messages, .. })) => Err(reject_when_full(&messages)),
                    // No actor, so no connection of this user.
                    Err(_) => Err(vec![Item::NotNow]),
                }
            }
            ToOwner::Gone { user, device, attempt, departure } => {
                self.force_send(&user, ToUser::Gone { device, attempt, departure }).map_err(|_| vec![Item::NotNow])
            }
            ToOwner::Posted { user, device, messages } => self.send_if_running(&user, ToUser::Posted { device, messages }),
            ToOwner::NewToken { user, device, token } => self.send_if_running(&user, ToUser::Renew { device, item: Item::NewToken(token) }),
            ToOwner::RevokeLinks { user, revocation } => self.send_if_running(&user, ToUser::RevokeLinks(Box::new(revocation))),
        }
    }

    /// Starts the lease of every connection on `node` after its link broke. The lease runs until the connection
    /// re-attaches. Scans all actors, so do not call this on a latency-sensitive thread.
    pub(crate) fn edge_lost(&self, node: NodeId) {
        for mailbox in self.mailboxes.iter().filter(|mailbox| mailbox.may_have_edge(node) && !mutant!(LostEdgeKeepsAll)) {
            mailbox.send(ToUser::EdgeLost(node));
        }
    }

    /// Returns a user's shard and, if this node owns it, the term.
    #[must_use]
    pub(crate) fn shard_and_term(&self, user: &UserId) -> (ShardId, Option<u64>) {
        let shard = self.shared.owners.shard_of(user);
        (shard, self.shared.terms.of(shard))
    }

    #[must_use]
    pub fn limits(&self) -> Arc<Limits> {
        Arc::clone(&self.shared.limits)
    }

    /// Whether the user's mailbox is empty.
    #[cfg(test)]
    pub(crate) fn has_empty_mailbox(&self, user: &UserId) -> bool {
        self.mailboxes.get(user).is_none_or(|mailbox| mailbox.is_empty())
    }

    /// Removes an idle actor if its mailbox is empty. The actor may stop only if this returns `true`.
    pub(super) fn remove_idle(&self, user: &UserId, mailbox: &Arc<Mailbox>) -> bool {
        self.remove_if(user, |entry| Arc::ptr_eq(entry, mailbox) && mailbox.is_empty())
    }

    /// Sends to an existing actor. Without an actor the message would have no effect.
    fn send_if_running(&self, user: &UserId, message: ToUser) -> Result<(), Vec<Item>> {
        match self.with_mailbox(user, message, Mailbox::try_send) {
            Ok(()) | Err(NotSent::Gone(_)) => Ok(()),
            Err(NotSent::Full(_)) => Err(vec![Item::NotNow]),
        }
    }

    /// Whether devices known to the previous owner have yet to re-attach here. All edges learn of a new owner at about
    /// the same time, so a device that has not re-attached after a short while is gone.
    async fn waits_for_devices_of(&self, user: &UserId) -> Result<bool, CallError> {
        let owned_for_ms = self.shared.terms.age_ms(self.shared.owners.shard_of(user)).ok_or(CallError::Unavailable)?;
        // Wait for at most half the request timeout, so that the caller always gets a response in time.
        if owned_for_ms >= self.shared.limits.request_timeout_ms / 2 {
            return Ok(false);
        }
        let view = self.shared.read.user(user).await.map_err(|_| CallError::Unavailable)?;
        Ok(view.is_some_and(|view| view.devices.iter().any(|device| device.lease_until.is_some())))
    }

    /// Submits a user's command without waiting for its result.
    fn submit(&self, command: Command) -> Result<PendingResult, CallError> {
        // Shard commands must use `call_shard`.
        let user = command.user().cloned().ok_or(CallError::Unavailable)?;
        let (responder, response) = oneshot::channel();
        if command.is_offline_write() && !self.mailboxes.contains_key(&user) {
            self.propose_without_actor(command, responder);
        } else {
            self.send(&user, ToUser::Call(Box::new(Call { command, responder })))?;
        }
        Ok(response)
    }

    /// Submits commands in order, without waiting for their results.
    ///
    /// A full queue can reject a large command and accept the next, smaller one. The caller's retry would then reverse the
    /// two. Once a command is rejected, its user's later commands are therefore rejected too.
    fn submit_in_order(&self, commands: Vec<Command>) -> Vec<Submitted> {
        let mut submitted = Vec::with_capacity(commands.len());
        let mut rejected_users = BTreeSet::new();
        let mut for_actors: BTreeMap<UserId, ActorCalls> = BTreeMap::new();
        for command in commands {
            let Some(user) = command.user().cloned().filter(|user| !rejected_users.contains(user)) else {
                submitted.push(Submitted::Finished(Err(CallError::Unavailable)));
                continue;
            };
            let (responder, mut response) = oneshot::channel();
            // A single publish needs the actor, which limits how much of the shard's queue one user can fill.
            let may_skip_actor = command.is_offline_write() || matches!(command, Command::Publish { .. });
            if !may_skip_actor || self.mailboxes.contains_key(&user) || for_actors.contains_key(&user) {
                let own = for_actors.entry(user).or_default();
                own.positions.push(submitted.len());
                own.calls.push(Call { command, responder });
                submitted.push(Submitted::Pending(response));
                continue;
            }
            self.propose_without_actor(command, responder);
            // A full queue responds immediately.
            let Ok(result) = response.try_recv() else {
                submitted.push(Submitted::Pending(response));
                continue;
            };
            if matches!(result, Err(CallError::Unavailable)) {
                rejected_users.insert(user);
            }
            submitted.push(Submitted::Finished(result));
        }
        for (user, ActorCalls { positions, calls }) in for_actors {
            if let Err(error) = self.send(&user, ToUser::Calls(calls)) {
                positions.into_iter().for_each(|position| submitted[position] = Submitted::Finished(Err(error)));
            }
        }
        submitted
    }

    /// Proposes a command directly. An import, a list or a bulk publish would otherwise start an actor for each offline
    /// user, and idle actors take more memory than the ledger does.
    ///
    /// A hello that arrives during the commit can count as quiet, which delays its offer by up to a second.
    fn propose_without_actor(&self, command: Command, responder: oneshot::Sender<Result<Applied, CallError>>) {
        let me = self.me.clone();
        let commit = Commit::begin(&command);
        let done = move |result: Result<Applied, ProposeError>| {
            if let (Some(commit), Ok(applied)) = (commit, &result) {
                commit.end(applied);
            }
            // The user may have connected since.
            let result = dispatched(&me, result)
                .map_err(CallError::from)
                .and_then(|applied| if matches!(applied.reply, Reply::NotYet) { Err(CallError::Unavailable) } else { Ok(applied) });
            // The caller may be gone.
            drop(responder.send(result));
        };
        self.shared.propose.propose(command, Box::new(done));
    }

    fn send(&self, user: &UserId, message: ToUser) -> Result<(), CallError> {
        self.start_and_send(user, message, Mailbox::try_send)
    }

    /// Sends a message that must not be rejected.
    fn force_send(&self, user: &UserId, message: ToUser) -> Result<(), CallError> {
        self.start_and_send(user, message, Mailbox::force_send)
    }

    fn start_and_send(
        &self,
        user: &UserId,
        message: ToUser,
        send_fn: fn(&Mailbox, ToUser) -> Result<(), NotSent>,
    ) -> Result<(), CallError> {
        let mut message = message;
        for _ in 0..ATTEMPTS_MAX {
            match self.with_mailbox(user, message, send_fn) {
                Ok(()) => return Ok(()),
                Err(NotSent::Full(_)) => return Err(CallError::Overloaded),
                Err(NotSent::Gone(returned)) => message = returned,
            }
            // Run the actor on the thread of its first connection, so that offers, acks and confirms wake no other
            // thread. Connections are spread evenly over threads, but all calls may arrive on one connection.
            let preferred = matches!(message, ToUser::Attach(_)).then(|| thread::current().id());
            self.start(user, preferred)?;
        }
        Err(CallError::Unavailable)
    }

    /// Sends while holding the entry's guard, so that the actor cannot be removed in between.
    fn with_mailbox(&self, user: &UserId, message: ToUser, send_fn: fn(&Mailbox, ToUser) -> Result<(), NotSent>) -> Result<(), NotSent> {
        let Some(mailbox) = self.mailboxes.get(user) else { return Err(NotSent::Gone(message)) };
        match send_fn(&mailbox, message) {
            Err(NotSent::Gone(returned)) => {
                // The actor died without deregistering: it panicked or its thread exited.
                let dead = Arc::clone(&mailbox);
                drop(mailbox);
                self.remove_if(user, |entry| Arc::ptr_eq(entry, &dead));
                Err(NotSent::Gone(returned))
            }
            other => other,
        }
    }

    fn remove_if(&self, user: &UserId, condition: impl FnOnce(&Arc<Mailbox>) -> bool) -> bool {
        let was_removed = self.mailboxes.remove_if(user, |_, entry| condition(entry)).is_some();
        if was_removed {
            self.count.fetch_sub(1, Relaxed);
            gauge!(names::ACTORS).decrement(1.0);
        }
        was_removed
    }

    fn start(&self, user: &UserId, preferred: Option<ThreadId>) -> Result<(), CallError> {
        let actors_max = self.shared.limits.actors_max;
        // The last fifth is reserved for signed-in users.
        if self.count.load(Relaxed) >= if user.is_of_visitor() { actors_max - actors_max / 5 } else { actors_max } {
            return Err(CallError::Overloaded);
        }
        let actor_thread = self.thread_for(user, preferred).ok_or(CallError::Unavailable)?;
        if let Entry::Vacant(vacant) = self.mailboxes.entry(user.clone()) {
            // 0 disables actix's limit. `Mailbox` enforces its own.
            let (sender, receiver) = channel::<User>(0);
            let shard = self.shared.owners.shard_of(user);
            let mailbox = Arc::new(Mailbox::new(shard, Addr::new(sender), self.shared.limits.user_queue_max));
            vacant.insert(Arc::clone(&mailbox));
            self.count.fetch_add(1, Relaxed);
            gauge!(names::ACTORS).increment(1.0);
            let (user, registry, shared) = (user.clone(), self.me.clone(), Arc::clone(&self.shared));
            actor_thread.start(Box::new(move || {
                let actor = User::new(user, mailbox, registry, shared);
                runtime::spawn_local(Context::with_receiver(receiver).into_future(actor));
            }));
        }
        Ok(())
    }

    /// Returns the thread `preferred` if it is registered, otherwise a thread chosen by the hash of the user.
    fn thread_for(&self, user: &UserId, preferred: Option<ThreadId>) -> Option<Arc<dyn ActorThread>> {
        let threads = self.threads.read().unwrap_or_else(PoisonError::into_inner);
        let alive: Vec<_> = threads.iter().filter(|(_, actor_thread)| actor_thread.is_alive()).collect();
        if alive.is_empty() {
            return Arbiter::try_current().map(|here| Arc::new(here) as Arc<dyn ActorThread>);
        }
        let index = xxh3_64(user.as_str().as_bytes()) % alive.len() as u64;
        let (_, actor_thread) = alive.iter().find(|(thread, _)| Some(*thread) == preferred).unwrap_or(&alive[index as usize]);
        Some(Arc::clone(actor_thread))
    }
}

type PendingResult = oneshot::Receiver<Result<Applied, CallError>>;

/// The state of one of several commands that were submitted together.
enum Submitted {
    Pending(PendingResult),
    Finished(Result<Applied, CallError>),
}

impl Submitted {
    async fn result(self) -> Result<Applied, CallError> {
        match self {
            Submitted::Pending(response) => response.await.unwrap_or(Err(CallError::Unknown)),
            Submitted::Finished(result) => result,
        }
    }
}

/// The commands for one user's actor, with their positions among all submitted commands.
#[derive(Default)]
struct ActorCalls {
    positions: Vec<usize>,
    calls: Vec<Call>,
}

#[async_trait]
impl Users for Registry {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        self.submit(command)?.await.unwrap_or(Err(CallError::Unknown))
    }

    async fn call_many(&self, commands: Vec<Command>) -> Vec<Result<Applied, CallError>> {
        stream::iter(self.submit_in_order(commands)).then(Submitted::result).collect().await
    }

    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        let (responder, response) = oneshot::channel();
        let me = self.me.clone();
        // The caller may be gone.
        self.shared.propose.propose_to(shard, command, Box::new(move |result| drop(responder.send(dispatched(&me, result)))));
        response.await.map_or(Err(CallError::Unknown), |result| result.map_err(CallError::from))
    }

    /// A user without an actor has no connected devices, except just after a takeover.
    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        if self.waits_for_devices_of(&user).await? {
            return Err(CallError::Unavailable);
        }
        let (responder, response) = oneshot::channel();
        match self.with_mailbox(&user, ToUser::Notice(Box::new(Notice { id, payload, targets, responder })), Mailbox::try_send) {
            Ok(()) => {}
            Err(NotSent::Full(_)) => return Err(CallError::Overloaded),
            Err(NotSent::Gone(_)) => return Ok(0),
        }
        response.await.unwrap_or(Err(CallError::Unknown))
    }
}

/// Dispatches the effects of a command that no actor proposed. Results arrive in log order, so the effects keep
/// their place.
fn dispatched(registry: &Weak<Registry>, mut result: Result<Applied, ProposeError>) -> Result<Applied, ProposeError> {
    if let Some(applied) = result.as_mut().ok().filter(|applied| !applied.effects.is_empty())
        && let Some(registry) = registry.upgrade()
    {
        registry.dispatch_effects(std::mem::take(&mut applied.effects));
    }
    result
}

impl EffectSink for Registry {
    fn dispatch_effects(&self, effects: Vec<Effect>) {
        let mut by_user: HashMap<UserId, Vec<Effect>> = HashMap::new();
        for effect in effects {
            by_user.entry(effect.user.clone()).or_default().push(effect);
        }
        for (user, effects) in by_user {
            if let Some(mailbox) = self.mailboxes.get(&user) {
                mailbox.send(ToUser::Effects(effects));
            }
        }
        for (_, thread) in self.threads.read().unwrap_or_else(PoisonError::into_inner).iter() {
            let marker = self.backlog.enter();
            thread.start(Box::new(move || drop(marker)));
        }
    }

    fn has_backlog(&self) -> bool {
        self.backlog.is_busy()
    }

    fn owned(&self, shard: ShardId, term: u64) {
        self.shared.terms.own(shard, term);
    }

    fn disowned(&self, shard: ShardId) {
        self.shared.terms.disown(shard);
        for mailbox in self.mailboxes.iter().filter(|mailbox| mailbox.shard == shard) {
            mailbox.send(ToUser::Disowned);
        }
    }
}

/// The response when this node does not own the shard. `Gone` is ignored. Other messages must go to the next owner.
fn reject_when_not_owner(message: &ToOwner) -> Result<(), Vec<Item>> {
    if matches!(message, ToOwner::Gone { .. }) { Ok(()) } else { Err(vec![Item::NotNow]) }
}

/// The response when the mailbox is full. A visibility change or a use must not be lost, so it triggers a re-attach.
fn reject_when_full(messages: &[DeviceMessage]) -> Vec<Item> {
    let mut items = Vec::new();
    for message in messages {
        items.extend(message.number().map(|number| Item::NotTaken { number }));
    }
    if messages.iter().any(|message| matches!(message, DeviceMessage::Visible(_) | DeviceMessage::Used)) {
        items.push(Item::NotNow);
    }
    items
}

/// A thread that runs actors.
pub trait ActorThread: Send + Sync {
    /// Schedules `start` on the thread's local executor, or drops it if the thread has exited.
    fn start(&self, start: Box<dyn FnOnce() + Send>);
    fn is_alive(&self) -> bool;
}

impl ActorThread for ArbiterHandle {
    fn start(&self, start: Box<dyn FnOnce() + Send>) {
        // If the thread has exited, dropping the closure closes the mailbox, and the next sender starts a new actor.
        let _ = self.spawn_fn(start);
    }

    fn is_alive(&self) -> bool {
        self.alive()
    }
}

/// The shards that this node owns, with their terms.
#[derive(Debug)]
pub struct OwnedShards {
    /// Indexed by shard. 0 means not owned, since an owner's term is at least 1.
    terms: Box<[AtomicU64]>,
    /// When ownership began, in monotonic ms.
    since_ms: Box<[AtomicU64]>,
}

impl OwnedShards {
    /// Creates the table with no shard owned.
    #[must_use]
    pub fn new(shard_count: u16) -> OwnedShards {
        let zeros = || (0..shard_count).map(|_| AtomicU64::new(0)).collect();
        OwnedShards { terms: zeros(), since_ms: zeros() }
    }

    /// Returns the term in which this node owns the shard, if it does.
    #[must_use]
    pub fn of(&self, shard: ShardId) -> Option<u64> {
        let term = self.terms.get(usize::from(shard.0))?.load(Ordering::Acquire);
        (term > 0).then_some(term)
    }

    /// Returns how long this node has owned the shard, if it does.
    #[must_use]
    pub fn age_ms(&self, shard: ShardId) -> Option<u64> {
        self.of(shard)?;
        let since_ms = self.since_ms.get(usize::from(shard.0))?.load(Ordering::Relaxed);
        Some(clock::monotonic_ms().saturating_sub(since_ms))
    }

    pub fn own(&self, shard: ShardId, term: u64) {
        if let Some(since_ms) = self.since_ms.get(usize::from(shard.0)) {
            since_ms.store(clock::monotonic_ms(), Ordering::Relaxed);
        }
        self.set(shard, term);
    }

    pub(crate) fn disown(&self, shard: ShardId) {
        self.set(shard, 0);
    }

    fn set(&self, shard: ShardId, term: u64) {
        if let Some(slot) = self.terms.get(usize::from(shard.0)) {
            slot.store(term, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests;
