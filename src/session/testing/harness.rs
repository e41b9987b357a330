//! A test node with real sessions and user actors, and with fake outboxes, owners and links.

use async_trait::async_trait;
use bytes::Bytes;
use serde_json::Value;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

use super::fakes::{FakeLedger, user};
use crate::interfaces::EffectSink as _;
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::{Lane, NodeId, PeerError, Peers, Service};
use crate::ledger::model::command::Attach;
use crate::ledger::model::ids::{EdgeId, ShardId, UserId};
use crate::ledger::model::time::Millis;
use crate::protocol::batch::Batch;
use crate::protocol::rejection::Rejection;
use crate::protocol::token::Access;
use crate::session::edge::hello::{HelloAcks, VerifiedHello};
use crate::session::edge::outbox::{Ending, Outbox, OutboxError};
use crate::session::edge::routes::Routes;
use crate::session::edge::session_handle::SessionHandle;
use crate::session::edge::sessions::Sessions;
use crate::session::limits::Limits;
use crate::session::owner::registry::OwnedShards;
use crate::session::owner::registry::{ClusterUsers, Registry, Shared};
use crate::session::service::SessionService;
use crate::session::wire::SessionMessage;

/// The local node.
pub(crate) const ME: NodeId = NodeId(1);
pub(crate) const OTHER: NodeId = NodeId(2);
/// The only shard.
pub(crate) const SHARD: ShardId = ShardId(0);

/// Shard ownership controlled by the test.
pub struct FakeOwners {
    owner: Mutex<Option<Owner>>,
    /// The oldest valid term.
    valid_from: Mutex<u64>,
    lease_left: Mutex<Duration>,
    delay: Mutex<Millis>,
    changed: watch::Sender<u64>,
}

impl FakeOwners {
    /// Starts with the local node as owner in term 1.
    pub fn new() -> Arc<FakeOwners> {
        let owner = Mutex::new(Some(owner(ME, 1)));
        Arc::new(FakeOwners {
            owner,
            valid_from: Mutex::new(1),
            lease_left: Mutex::new(Duration::from_secs(10)),
            delay: Mutex::default(),
            changed: watch::channel(0).0,
        })
    }

    /// Sets the owner without changing which terms are valid.
    pub fn set(&self, owner: Option<Owner>) {
        *self.owner.lock().unwrap() = owner;
        self.changed.send_modify(|count| *count += 1);
    }

    /// Sets the remaining time of every lease.
    pub(crate) fn set_lease_left(&self, lease_left: Duration) {
        *self.lease_left.lock().unwrap() = lease_left;
    }

    /// Sets the transit delay reported for later messages.
    pub(crate) fn set_delay(&self, delay: Millis) {
        *self.delay.lock().unwrap() = delay;
    }

    /// Invalidates earlier terms.
    pub(crate) fn valid_from(&self, term: u64) {
        *self.valid_from.lock().unwrap() = term;
    }
}

/// Returns an owner on link 0.
pub(crate) fn owner(node: NodeId, term: u64) -> Owner {
    Owner { node, term, link: 0 }
}

impl Owners for FakeOwners {
    fn me(&self) -> NodeId {
        ME
    }

    fn shard_of(&self, _: &UserId) -> ShardId {
        SHARD
    }

    fn owner_of(&self, _: ShardId) -> Option<Owner> {
        *self.owner.lock().unwrap()
    }

    fn is_valid(&self, _: ShardId, term: u64) -> bool {
        term >= *self.valid_from.lock().unwrap()
    }

    fn lease_left(&self, _: ShardId, _: u64) -> Duration {
        *self.lease_left.lock().unwrap()
    }

    fn delay_of(&self, _: NodeId, _: EdgeId, _: u64) -> Millis {
        *self.delay.lock().unwrap()
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    fn name_of_edge(&self, _: EdgeId) -> Option<String> {
        None
    }

    fn name_of(&self, _: NodeId) -> Option<String> {
        None
    }
}

/// Links that record the messages sent while they are up.
#[derive(Default)]
pub struct FakePeers {
    is_down: AtomicBool,
    sent: Mutex<Vec<(NodeId, SessionMessage)>>,
}

/// Strips the send time from a message.
fn without_send_time((to, message): (NodeId, SessionMessage)) -> (NodeId, SessionMessage) {
    match message {
        SessionMessage::ToOwnerAt { message, .. } => (to, SessionMessage::ToOwner(message)),
        message => (to, message),
    }
}

impl FakePeers {
    /// Returns the messages sent since the last call, without send times.
    pub fn take(&self) -> Vec<(NodeId, SessionMessage)> {
        self.take_as_sent().into_iter().map(without_send_time).collect()
    }

    /// Like [`FakePeers::take`], with send times.
    pub(crate) fn take_as_sent(&self) -> Vec<(NodeId, SessionMessage)> {
        std::mem::take(&mut *self.sent.lock().unwrap())
    }

    pub(crate) fn go_down(&self) {
        self.is_down.store(true, SeqCst);
    }

    pub(crate) fn come_up(&self) {
        self.is_down.store(false, SeqCst);
    }
}

#[async_trait]
impl Peers for FakePeers {
    fn tell(&self, to: NodeId, lane: Lane, service: Service, body: Bytes) -> Result<(), PeerError> {
        assert_eq!((lane, service), (Lane::Session, Service::Session));
        if self.is_down.load(SeqCst) {
            return Err(PeerError::NotSent);
        }
        self.sent.lock().unwrap().push((to, SessionMessage::decode(&body).unwrap()));
        Ok(())
    }

    async fn ask(&self, _: NodeId, _: Lane, _: Service, _: Bytes, _: Duration) -> Result<Bytes, PeerError> {
        Err(PeerError::NotSent)
    }
}

/// A node that owns its single shard.
pub struct TestNode {
    pub ledger: Arc<FakeLedger>,
    pub owners: Arc<FakeOwners>,
    pub peers: Arc<FakePeers>,
    pub registry: Arc<Registry>,
    pub sessions: Arc<Sessions>,
    pub service: SessionService,
}

impl TestNode {
    pub fn new(ledger: Arc<FakeLedger>) -> TestNode {
        TestNode::with(ledger, Limits::default())
    }

    pub fn with(ledger: Arc<FakeLedger>, limits: Limits) -> TestNode {
        let (owners, peers) = (FakeOwners::new(), Arc::<FakePeers>::default());
        let registry = registry(ledger.clone(), owners.clone(), limits);
        let sessions = Sessions::new(Routes::new(owners.clone(), peers.clone(), registry.clone(), "n1".to_owned(), 1));
        actix_rt::spawn(Sessions::run_maintenance(Arc::downgrade(&sessions)));
        let service = SessionService::new(registry.clone(), sessions.clone(), peers.clone(), owners.clone());
        TestNode { ledger, owners, peers, registry, sessions, service }
    }

    /// Opens a session for user `u1`.
    pub fn connect(&self, attach: Attach) -> (Arc<FakeOutbox>, Arc<SessionHandle>) {
        self.connect_to(FakeOutbox::new(), attach, Vec::new())
    }

    pub fn connect_to(
        &self,
        outbox: Arc<FakeOutbox>,
        attach: Attach,
        refused: Vec<(usize, Rejection)>,
    ) -> (Arc<FakeOutbox>, Arc<SessionHandle>) {
        let handle = self.sessions.open(outbox.clone(), verified(attach, refused), None);
        (outbox, handle)
    }
}

/// Builds the registry of a node that owns the shard.
pub fn registry(ledger: Arc<FakeLedger>, owners: Arc<FakeOwners>, limits: Limits) -> Arc<Registry> {
    let registry = Registry::new(Shared {
        read: ledger.readable.clone(),
        propose: ledger,
        owners,
        limits: Arc::new(limits),
        terms: OwnedShards::new(1),
        cluster_users: ClusterUsers::default(),
    });
    registry.owned(SHARD, 1);
    registry
}

/// Builds a verified hello of user `u1`.
pub(crate) fn verified(attach: Attach, refused: Vec<(usize, Rejection)>) -> VerifiedHello {
    let references = vec![None; attach.acks.len() + refused.len()];
    VerifiedHello {
        user: user("u1"),
        attach,
        acks: HelloAcks { dismissal_count: 0, refused, references },
        expires_at_ms: u64::MAX,
        can_defer: false,
        access: Access::User,
        visitor: None,
    }
}

/// Records frames, up to an optional limit.
#[derive(Default)]
pub struct FakeOutbox {
    frames: Mutex<Vec<String>>,
    endings: Mutex<Vec<Ending>>,
    frames_max: Option<usize>,
}

impl FakeOutbox {
    pub fn new() -> Arc<FakeOutbox> {
        Arc::default()
    }

    pub(crate) fn full_after(frames: usize) -> Arc<FakeOutbox> {
        Arc::new(FakeOutbox { frames_max: Some(frames), ..FakeOutbox::default() })
    }

    /// All messages so far.
    pub fn messages(&self) -> Vec<Value> {
        let parsed = self.frames.lock().unwrap().iter().map(|frame| serde_json::from_str(frame).unwrap()).collect::<Vec<Value>>();
        parsed.into_iter().flat_map(|frame| if let Value::Array(list) = frame { list } else { vec![frame] }).collect()
    }

    /// Returns the types of all messages, in order.
    pub fn kinds(&self) -> Vec<String> {
        self.messages().iter().map(|message| message["type"].as_str().unwrap().to_owned()).collect()
    }

    pub(crate) fn frame_count(&self) -> usize {
        self.frames.lock().unwrap().len()
    }

    /// Returns the close code, once closed.
    pub(crate) fn close_code(&self) -> Option<u16> {
        self.endings.lock().unwrap().first().map(|ending| ending.close)
    }

    /// Returns the final message sent with the close.
    pub(crate) fn final_message(&self) -> Value {
        let last = self.endings.lock().unwrap().first().and_then(|ending| ending.last.clone());
        last.map_or(Value::Null, |last| serde_json::from_str(&last.into_text()).unwrap())
    }
}

impl Outbox for FakeOutbox {
    fn try_send(&self, batches: Vec<Batch>) -> Result<(), OutboxError> {
        let mut frames = self.frames.lock().unwrap();
        if self.frames_max.is_some_and(|max| frames.len() >= max) {
            return Err(OutboxError::Full);
        }
        frames.extend(batches.into_iter().map(|batch| batch.into_text().to_string()));
        Ok(())
    }

    fn answer(&self, responses: Batch) -> Result<(), OutboxError> {
        self.try_send(vec![responses])
    }

    fn close(&self, ending: Ending) {
        self.endings.lock().unwrap().push(ending);
    }

    fn renew(&self, _: u64) {}

    fn probe(&self) -> bool {
        true
    }
}
