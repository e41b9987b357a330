//! Finds the actor of a user, starts it where there is none, and lets it go when it is idle: without ever losing a message or having two of them. No
//! guard of the map leaves this file.

use actix::dev::channel::channel;
use actix::{Addr, Context};
use actix_rt::{Arbiter, ArbiterHandle};
use async_trait::async_trait;
use dashmap::{DashMap, Entry};
use metrics::gauge;
use std::collections::HashMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, Weak};
use std::thread::{self, ThreadId};
use tokio::sync::oneshot;
use xxhash_rust::xxh3::xxh3_64;

use super::edge_sender::EdgeSender;
use super::limits::Limits;
use super::mailbox::{Mailbox, NotSent};
use super::user::User;
use super::work::{AttachRequest, Call, Notice, ToUser};
use crate::clock;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::{Applied, Command};
use crate::ports::calls::{CallError, Users};
use crate::ports::owners::Owners;
use crate::ports::peers::NodeId;
use crate::ports::session::{DeviceMessage, Item, ToOwner};
use crate::ports::{CarryOut, Propose, Read};
use crate::telemetry::names;

/// How often a message is sent to a new actor, when the last one died under it.
const ATTEMPTS_MAX: usize = 4;

/// What all user actors share.
pub struct Shared {
    pub propose: Arc<dyn Propose>,
    /// The ledgers that this node owns.
    pub read: Arc<dyn Read>,
    /// Asked for the shards of users only.
    pub owners: Arc<dyn Owners>,
    pub limits: Arc<Limits>,
    /// What this node owns.
    pub terms: OwnedShards,
    /// The way to all users, whoever owns them: for what is led on to another id.
    pub everyone: ClusterUsers,
}

/// The way to the users of the whole cluster. It is made after the actors; weak, since it leads to them too.
#[derive(Default)]
pub struct ClusterUsers(OnceLock<Weak<dyn Users>>);

impl ClusterUsers {
    /// From now on it is this one.
    pub fn lead_to(&self, users: &Arc<dyn Users>) {
        // A second one would be the same.
        self.0.get_or_init(|| Arc::downgrade(users));
    }

    /// None before there is one, and when the node ends.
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
    /// Where actors are put: the threads of the HTTP workers.
    places: RwLock<Vec<(ThreadId, Arc<dyn ActorThread>)>>,
    me: Weak<Registry>,
}

impl Registry {
    /// An empty one.
    #[must_use]
    pub fn new(shared: Shared) -> Arc<Registry> {
        Arc::new_cyclic(|me| Registry {
            shared: Arc::new(shared),
            mailboxes: DashMap::new(),
            count: AtomicUsize::new(0),
            places: RwLock::default(),
            me: me.clone(),
        })
    }

    /// Puts actors on this thread too. Called by each HTTP worker as it starts, from its application factory, with `Arbiter::current()`. Without any, an actor
    /// starts on the thread that needs it.
    pub fn place(&self, place: impl ActorThread + 'static) {
        self.places.write().unwrap_or_else(PoisonError::into_inner).push((thread::current().id(), Arc::new(place)));
    }

    /// Where what is said to a merged id is led on.
    pub fn lead_to(&self, everyone: &Arc<dyn Users>) {
        self.shared.everyone.lead_to(everyone);
    }

    /// The way to all users, whoever owns them; see [`ClusterUsers::users`].
    #[must_use]
    pub fn everyone(&self) -> Option<Arc<dyn Users>> {
        self.shared.everyone.users()
    }

    /// How many actors live.
    #[must_use]
    pub fn actor_count(&self) -> usize {
        self.count.load(Relaxed)
    }

    /// Takes what an edge says. `sender` leads back to a connection that is to be attached.
    ///
    /// # Errors
    /// What to say to the connection, when it can't be taken. (Not said here: the edge may be this thread.)
    pub fn take(&self, node: NodeId, sender: &dyn Fn() -> Arc<dyn EdgeSender>, message: ToOwner) -> Result<(), Vec<Item>> {
        let Some(term) = self.reign_over(message.user()).1 else { return void(&message) };
        match message {
            ToOwner::Attach { user, attempt, attach, said } => {
                let arrival = AttachRequest { node, sender: sender(), term, attempt: attempt.number, attach: *attach, said };
                self.send(&user, ToUser::Attach(Box::new(arrival))).map_err(|_| vec![Item::NotNow])
            }
            ToOwner::Said { user, attempt, said } => match self.if_live(&user, ToUser::Said { attempt, said }, Mailbox::try_send) {
                Ok(()) => Ok(()),
                Err(NotSent::Full(ToUser::Said { said, .. })) => Err(not_taken(&said)),
                // No actor, so no connection of this user.
                Err(_) => Err(vec![Item::NotNow]),
            },
            ToOwner::Gone { user, device, attempt, departure } => {
                self.insist(&user, ToUser::Gone { device, attempt, departure }).map_err(|_| vec![Item::NotNow])
            }
            ToOwner::Posted { user, device, said } => self.try_tell(&user, ToUser::Posted { device, said }),
            ToOwner::Renew { user, device, expires_at_ms } => {
                self.try_tell(&user, ToUser::Renew { device, item: Item::Renew { expires_at_ms } })
            }
            ToOwner::NewToken { user, device, token } => self.try_tell(&user, ToUser::Renew { device, item: Item::NewToken(token) }),
        }
    }

    /// The link to a node broke: all that it holds is on a lease, until it attaches it anew. Looks at every actor: not for a thread that must not be held up.
    pub fn edge_lost(&self, node: NodeId) {
        for mailbox in self.mailboxes.iter().filter(|mailbox| mailbox.may_have_edge(node) && !mutant!(LostEdgeKeepsAll)) {
            mailbox.send(ToUser::EdgeLost(node));
        }
    }

    /// The shard of a user, and the term in which it is owned here, if it is.
    #[must_use]
    pub fn reign_over(&self, user: &UserId) -> (ShardId, Option<u64>) {
        let shard = self.shared.owners.shard_of(user);
        (shard, self.shared.terms.of(shard))
    }

    /// The bounds of the room.
    #[must_use]
    pub fn limits(&self) -> Arc<Limits> {
        Arc::clone(&self.shared.limits)
    }

    /// Whether all that was sent to a user's actor has been taken.
    #[cfg(test)]
    pub fn nobody_waits_for(&self, user: &UserId) -> bool {
        self.mailboxes.get(user).is_none_or(|mailbox| mailbox.nobody_waits())
    }

    /// Takes an idle actor out, unless something waits for it. Only then may it stop.
    pub(super) fn let_go(&self, user: &UserId, mailbox: &Arc<Mailbox>) -> bool {
        self.remove_if(user, |entry| Arc::ptr_eq(entry, mailbox) && mailbox.nobody_waits())
    }

    /// Without an actor, there is nothing that it could change.
    fn try_tell(&self, user: &UserId, message: ToUser) -> Result<(), Vec<Item>> {
        match self.if_live(user, message, Mailbox::try_send) {
            Ok(()) | Err(NotSent::Gone(_)) => Ok(()),
            Err(NotSent::Full(_)) => Err(vec![Item::NotNow]),
        }
    }

    /// Whether the last owner knew devices of a user that are not attached here yet: their edges hear of the new owner when everybody does. Who has not come after a while,
    /// has gone.
    async fn waits_for_devices_of(&self, user: &UserId) -> Result<bool, CallError> {
        let owned_for_ms = self.shared.terms.age_ms(self.shared.owners.shard_of(user)).ok_or(CallError::Unavailable)?;
        // Half of what a call may take: so there is an answer in time, whoever comes.
        if owned_for_ms >= self.shared.limits.request_timeout_ms / 2 {
            return Ok(false);
        }
        let known = self.shared.read.user(user).await.map_err(|_| CallError::Unavailable)?;
        Ok(known.is_some_and(|known| known.devices.iter().any(|device| device.lease_until.is_some())))
    }

    fn send(&self, user: &UserId, message: ToUser) -> Result<(), CallError> {
        self.start_and(user, message, Mailbox::try_send)
    }

    /// Sends what must not be refused.
    fn insist(&self, user: &UserId, message: ToUser) -> Result<(), CallError> {
        self.start_and(user, message, Mailbox::insist)
    }

    fn start_and(&self, user: &UserId, message: ToUser, how: fn(&Mailbox, ToUser) -> Result<(), NotSent>) -> Result<(), CallError> {
        let mut message = message;
        for _ in 0..ATTEMPTS_MAX {
            match self.if_live(user, message, how) {
                Ok(()) => return Ok(()),
                Err(NotSent::Full(_)) => return Err(CallError::Overloaded),
                Err(NotSent::Gone(back)) => message = back,
            }
            // Beside its first connection, offers, acks and confirms wake no further thread. Connections are dealt out evenly; calls may all come over one.
            let beside = matches!(message, ToUser::Attach(_)).then(|| thread::current().id());
            self.start(user, beside)?;
        }
        Err(CallError::Unavailable)
    }

    /// Counts the message under the guard of the entry, so that the actor cannot leave in between.
    fn if_live(&self, user: &UserId, message: ToUser, how: fn(&Mailbox, ToUser) -> Result<(), NotSent>) -> Result<(), NotSent> {
        let Some(mailbox) = self.mailboxes.get(user) else { return Err(NotSent::Gone(message)) };
        match how(&mailbox, message) {
            Err(NotSent::Gone(back)) => {
                // It died (a panic, or its thread is gone) without leaving.
                let dead = Arc::clone(&mailbox);
                drop(mailbox);
                self.remove_if(user, |entry| Arc::ptr_eq(entry, &dead));
                Err(NotSent::Gone(back))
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

    fn start(&self, user: &UserId, beside: Option<ThreadId>) -> Result<(), CallError> {
        if self.count.load(Relaxed) >= self.shared.limits.actors_max {
            return Err(CallError::Overloaded);
        }
        let place = self.place_of(user, beside).ok_or(CallError::Unavailable)?;
        if let Entry::Vacant(vacant) = self.mailboxes.entry(user.clone()) {
            // 0: no bound by actix: [`Mailbox`] has one.
            let (sender, receiver) = channel::<User>(0);
            let shard = self.shared.owners.shard_of(user);
            let mailbox = Arc::new(Mailbox::new(shard, Addr::new(sender), self.shared.limits.user_queue_max));
            vacant.insert(Arc::clone(&mailbox));
            self.count.fetch_add(1, Relaxed);
            gauge!(names::ACTORS).increment(1.0);
            let (user, registry, shared) = (user.clone(), self.me.clone(), Arc::clone(&self.shared));
            place.start(Box::new(move || {
                let actor = User::new(user, mailbox, registry, shared);
                actix_rt::spawn(Context::with_receiver(receiver).into_future(actor));
            }));
        }
        Ok(())
    }

    /// The thread `beside`, if it takes actors; else one by the hash of the user.
    fn place_of(&self, user: &UserId, beside: Option<ThreadId>) -> Option<Arc<dyn ActorThread>> {
        let places = self.places.read().unwrap_or_else(PoisonError::into_inner);
        let alive: Vec<_> = places.iter().filter(|(_, place)| place.is_alive()).collect();
        if alive.is_empty() {
            return Arbiter::try_current().map(|here| Arc::new(here) as Arc<dyn ActorThread>);
        }
        let at = xxh3_64(user.as_str().as_bytes()) % alive.len() as u64;
        let (_, place) = alive.iter().find(|(thread, _)| Some(*thread) == beside).unwrap_or(&alive[at as usize]);
        Some(Arc::clone(place))
    }
}

#[async_trait]
impl Users for Registry {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        // The shard's own commands are not for callers.
        let Some(user) = command.user().cloned() else { return Err(CallError::Unavailable) };
        let (answer, answered) = oneshot::channel();
        self.send(&user, ToUser::Call(Box::new(Call { command, answer })))?;
        answered.await.unwrap_or(Err(CallError::Unknown))
    }

    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        let (answer, answered) = oneshot::channel();
        // Whoever asked may have gone.
        self.shared.propose.propose_to(shard, command, Box::new(|result| drop(answer.send(result))));
        answered.await.map_or(Err(CallError::Unknown), |result| result.map_err(CallError::from))
    }

    /// A user without an actor has no devices, unless the shard was taken over just now.
    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        if self.waits_for_devices_of(&user).await? {
            return Err(CallError::Unavailable);
        }
        let (answer, answered) = oneshot::channel();
        match self.if_live(&user, ToUser::Notice(Box::new(Notice { id, payload, targets, answer })), Mailbox::try_send) {
            Ok(()) => {}
            Err(NotSent::Full(_)) => return Err(CallError::Overloaded),
            Err(NotSent::Gone(_)) => return Ok(0),
        }
        answered.await.unwrap_or(Err(CallError::Unknown))
    }
}

impl CarryOut for Registry {
    fn carry_out(&self, effects: Vec<Effect>) {
        let mut by_user: HashMap<UserId, Vec<Effect>> = HashMap::new();
        for effect in effects {
            by_user.entry(effect.user.clone()).or_default().push(effect);
        }
        for (user, effects) in by_user {
            if let Some(mailbox) = self.mailboxes.get(&user) {
                mailbox.send(ToUser::Effects(effects));
            }
        }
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

/// What to say where the shard is not owned. That a connection has gone means nothing here; all else is for the next owner.
fn void(message: &ToOwner) -> Result<(), Vec<Item>> {
    if matches!(message, ToOwner::Gone { .. }) { Ok(()) } else { Err(vec![Item::NotNow]) }
}

/// What to say where too much waits. Whether a device can be seen must not get lost: then its edge tells all anew.
fn not_taken(said: &[DeviceMessage]) -> Vec<Item> {
    let mut items = Vec::new();
    for said in said {
        items.extend(said.number().map(|number| Item::NotTaken { number }));
    }
    if said.iter().any(|said| matches!(said, DeviceMessage::Visible(_))) {
        items.push(Item::NotNow);
    }
    items
}

/// A thread that takes actors.
pub trait ActorThread: Send + Sync {
    /// Runs `start` there soon, on an executor for local tasks; drops it where the thread is gone.
    fn start(&self, start: Box<dyn FnOnce() + Send>);
    /// Whether the thread is still there.
    fn is_alive(&self) -> bool;
}

impl ActorThread for ArbiterHandle {
    fn start(&self, start: Box<dyn FnOnce() + Send>) {
        // Where the thread is gone, the actor's mailbox is dropped with what it captured, and who sends to it starts another.
        let _ = self.spawn_fn(start);
    }

    fn is_alive(&self) -> bool {
        self.alive()
    }
}

/// See the head of the file.
#[derive(Debug)]
pub struct OwnedShards {
    /// By shard; 0: not owned here. Terms of owners begin at 1.
    terms: Box<[AtomicU64]>,
    /// Since when, in monotonic ms.
    since_ms: Box<[AtomicU64]>,
}

impl OwnedShards {
    /// Of so many shards, none of them owned.
    #[must_use]
    pub fn new(shard_count: u16) -> OwnedShards {
        let zeros = || (0..shard_count).map(|_| AtomicU64::new(0)).collect();
        OwnedShards { terms: zeros(), since_ms: zeros() }
    }

    /// The term in which this node owns the shard, if it does.
    #[must_use]
    pub fn of(&self, shard: ShardId) -> Option<u64> {
        let term = self.terms.get(usize::from(shard.0))?.load(Ordering::Acquire);
        (term > 0).then_some(term)
    }

    /// For how long this node has owned the shard, if it does.
    #[must_use]
    pub fn age_ms(&self, shard: ShardId) -> Option<u64> {
        self.of(shard)?;
        let since_ms = self.since_ms.get(usize::from(shard.0))?.load(Ordering::Relaxed);
        Some(clock::monotonic_ms().saturating_sub(since_ms))
    }

    /// This node owns the shard.
    pub fn own(&self, shard: ShardId, term: u64) {
        if let Some(since_ms) = self.since_ms.get(usize::from(shard.0)) {
            since_ms.store(clock::monotonic_ms(), Ordering::Relaxed);
        }
        self.set(shard, term);
    }

    /// It does not any more.
    pub fn disown(&self, shard: ShardId) {
        self.set(shard, 0);
    }

    fn set(&self, shard: ShardId, term: u64) {
        if let Some(place) = self.terms.get(usize::from(shard.0)) {
            place.store(term, Ordering::Release);
        }
    }
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::ClusterUsers as Everyone;

#[cfg(test)]
mod tests;
