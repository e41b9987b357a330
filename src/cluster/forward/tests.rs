//! Tests that the router serves any user from any node in one hop, and waits for an owner until the timeout.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::*;
use crate::cluster::forward::serve::ServeCalls;
use crate::cluster::testing::{Net, shard_of, until};
use crate::interfaces::peers::{NodeId, PeerResponder, Serve};
use crate::interfaces::testing::LoneLedger;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::{DeviceId, EdgeId};
use crate::ledger::model::reply::{PublishReply, Reply};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::runtime::Runtime;

const SHARDS: u16 = 4;

/// The users of one node, backed by a single ledger.
struct FakeOwner {
    shards: Arc<LoneLedger>,
    is_able: AtomicBool,
    is_silent: AtomicBool,
    /// Number of upcoming calls that fail with a full queue.
    full_count: AtomicU64,
    calls: AtomicU64,
}

impl FakeOwner {
    fn new() -> Arc<FakeOwner> {
        Arc::new(FakeOwner {
            shards: Arc::new(LoneLedger { shard_count: SHARDS, ..LoneLedger::default() }),
            is_able: AtomicBool::new(true),
            is_silent: AtomicBool::new(false),
            full_count: AtomicU64::new(0),
            calls: AtomicU64::new(0),
        })
    }

    fn check(&self) -> Result<(), CallError> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        if self.is_able.load(Ordering::Relaxed) { Ok(()) } else { Err(CallError::Unavailable) }
    }
}

#[async_trait]
impl Users for FakeOwner {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        self.check()?;
        if self.is_silent.load(Ordering::Relaxed) {
            return std::future::pending().await;
        }
        if self.full_count.try_update(Ordering::Relaxed, Ordering::Relaxed, |count| count.checked_sub(1)).is_ok() {
            return Err(CallError::Overloaded);
        }
        Ok(self.shards.apply(command, LedgerTime(1_000)))
    }

    async fn call_shard(&self, _shard: ShardId, command: Command) -> Result<Applied, CallError> {
        self.call(command).await
    }

    async fn notice(&self, _user: UserId, _id: EngagementId, _payload: Payload, _targets: Targets) -> Result<u32, CallError> {
        self.check()?;
        if self.is_silent.load(Ordering::Relaxed) {
            return std::future::pending().await;
        }
        Ok(3)
    }
}

/// Reports one configurable owner for all shards.
struct FakeOwners {
    me: NodeId,
    owner: Mutex<Option<Owner>>,
    changed: watch::Sender<u64>,
}

impl FakeOwners {
    fn now(&self, node: Option<u64>) {
        *self.owner.lock().unwrap() = node.map(|node| Owner { node: NodeId(node), term: node, link: 0 });
        self.changed.send_modify(|count| *count += 1);
    }
}

impl Owners for FakeOwners {
    fn me(&self) -> NodeId {
        self.me
    }

    fn shard_of(&self, user: &UserId) -> ShardId {
        shard_of(user, SHARDS)
    }

    fn owner_of(&self, _: ShardId) -> Option<Owner> {
        *self.owner.lock().unwrap()
    }

    fn is_valid(&self, _: ShardId, _: u64) -> bool {
        true
    }

    fn lease_left(&self, _: ShardId, _: u64) -> Duration {
        Duration::from_secs(10)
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

struct Node {
    owners: Arc<FakeOwners>,
    local: Arc<FakeOwner>,
    router: Arc<Router>,
}

/// Creates nodes 1 to 3, which all see `owner` as the owner.
fn nodes(owner: Option<u64>, timeout_ms: u64) -> (Arc<Net>, Vec<Node>) {
    let net = Arc::new(Net::default());
    let node = |me: u64| {
        let owners = Arc::new(FakeOwners { me: NodeId(me), owner: Mutex::default(), changed: watch::Sender::new(0) });
        owners.now(owner);
        let local = FakeOwner::new();
        net.serve(me, Service::Call, Arc::new(ServeCalls::new(local.clone(), local.shards.clone(), Runtime::current())));
        let parts = RouterParts {
            owners: owners.clone(),
            peers: net.peers_of(me),
            users: local.clone(),
            read: local.shards.clone(),
            timeout: Duration::from_millis(timeout_ms),
            holds_all: Box::new(|| false),
        };
        Node { owners, local, router: Arc::new(Router::new(parts)) }
    };
    let nodes = (1..=3).map(node).collect();
    (net, nodes)
}

fn user() -> UserId {
    UserId::parse("u").unwrap()
}

fn publish(id: &str) -> Command {
    let engagement = Engagement { fingerprint: 1, ..Engagement::new(EngagementId::parse(id).unwrap(), Payload(Bytes::from_static(b"{}"))) };
    Command::Publish { user: user(), engagement: Arc::new(engagement) }
}

fn is_queued(applied: Result<Applied, CallError>) -> bool {
    matches!(applied, Ok(Applied { reply: Reply::Publish(PublishReply::Queued { .. }), .. }))
}

#[tokio::test(start_paused = true)]
async fn calls_run_only_on_the_owner() {
    let (_net, nodes) = nodes(Some(2), 1_000);
    for (index, node) in nodes.iter().enumerate() {
        assert!(is_queued(node.router.call(publish(&format!("e{index}"))).await), "node {}", index + 1);
    }
    let calls: Vec<_> = nodes.iter().map(|node| node.local.calls.load(Ordering::Relaxed)).collect();
    assert_eq!(calls, [0, 3, 0]);
    assert_eq!(nodes[2].router.notice(user(), EngagementId::parse("x").unwrap(), Payload(Bytes::new()), Targets::All).await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn older_owner_gets_only_the_commands_that_it_supports() {
    let (net, nodes) = nodes(Some(2), 1_000);
    net.older_nodes.lock().unwrap().insert(NodeId(2));
    let id = EngagementId::parse("job").unwrap();
    let engagement = Engagement { expires_at: Some(LedgerTime(9_000)), ..Engagement::new(id.clone(), Payload(Bytes::from_static(b"{}"))) };
    let job = Command::Publish { user: user(), engagement: Arc::new(engagement) };
    for command in [job.clone(), Command::WithdrawBeforePublish { user: user(), id }] {
        assert_eq!(nodes[0].router.call(command).await, Err(CallError::TooNew));
    }
    let mut results = nodes[0].router.call_many(vec![job.clone(), publish("plain")]).await;
    assert!(is_queued(results.remove(1)));
    assert_eq!(results, [Err(CallError::TooNew)]);
    assert_eq!(nodes[1].local.calls.load(Ordering::Relaxed), 1);

    net.older_nodes.lock().unwrap().clear();
    assert!(is_queued(nodes[0].router.call(job).await));
}

#[tokio::test(start_paused = true)]
async fn reads_on_any_node_return_the_owners_data() {
    let (_net, nodes) = nodes(Some(2), 1_000);
    // More than fit in one response.
    let count = 260_usize;
    for index in 0..count {
        let _ = nodes[1].local.shards.apply(publish(&format!("e{index}")), LedgerTime(1_000));
    }
    let here = nodes[1].router.as_ref();
    for node in [0, 2] {
        let router = nodes[node].router.as_ref();
        assert_eq!(router.user(&user()).await.unwrap(), here.user(&user()).await.unwrap());
        let deliveries = router.deliveries(&user(), 0, 1_000).await.unwrap();
        assert_eq!(deliveries, here.deliveries(&user(), 0, 1_000).await.unwrap());
        assert!(deliveries.len() >= 256);
        assert_eq!(router.deliveries(&user(), 0, 2).await.unwrap().len(), 2);
        let id = EngagementId::parse("e1").unwrap();
        assert_eq!(router.engagement(&user(), &id).await.unwrap(), here.engagement(&user(), &id).await.unwrap());
        assert_eq!(router.past(&user(), &id).await.unwrap(), here.past(&user(), &id).await.unwrap());
        let outcomes = router.outcomes(ShardId(1), 3, 2_000).await.unwrap();
        assert_eq!(outcomes, here.outcomes(ShardId(1), 3, 2_000).await.unwrap());
        assert_eq!(router.outcomes_before_oldest(ShardId(1)).await, Ok(0));
        assert_eq!(router.user(&UserId::parse("zz").unwrap()).await, Ok(None));
        let Command::Publish { engagement, .. } = publish("e1") else { unreachable!() };
        let tried = router.try_publish(&user(), &engagement).await;
        assert!(matches!(tried, Ok(PublishReply::Duplicate { .. })), "{tried:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn call_waits_for_an_owner() {
    let (_net, nodes) = nodes(None, 5_000);
    let router = nodes[0].router.clone();
    let call = tokio::spawn(async move { router.call(publish("e")).await });
    tokio::task::yield_now().await;
    nodes[0].owners.now(Some(3));
    assert!(is_queued(call.await.unwrap()));
    let (_net, nodes) = self::nodes(None, 20);
    assert_eq!(nodes[0].router.call(publish("e")).await, Err(CallError::Unavailable));
    assert_eq!(nodes[0].router.user(&user()).await, Err(ReadError));
}

#[tokio::test(start_paused = true)]
async fn non_owner_does_not_forward_again() {
    let (_net, nodes) = nodes(Some(2), 5_000);
    nodes[1].local.is_able.store(false, Ordering::Relaxed);
    nodes[1].owners.now(Some(3));
    let router = nodes[0].router.clone();
    let call = tokio::spawn(async move { router.call(publish("e")).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > 0).await;
    assert_eq!(nodes[2].local.calls.load(Ordering::Relaxed), 0);
    // The caller learns the new owner and retries there.
    nodes[0].owners.now(Some(3));
    assert!(is_queued(call.await.unwrap()));
}

#[tokio::test(start_paused = true)]
async fn command_is_retried_on_the_next_owner() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    nodes[1].local.is_silent.store(true, Ordering::Relaxed);
    let router = nodes[0].router.clone();
    let call = tokio::spawn(async move { router.call(publish("e")).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > 0).await;
    // Having no owner does not abort the call, because the response may be in flight.
    nodes[0].owners.now(None);
    nodes[0].owners.now(Some(3));
    assert!(is_queued(call.await.unwrap()));
}

#[tokio::test(start_paused = true)]
async fn short_window_publish_is_not_retried() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    let Command::Publish { user, engagement } = publish("e") else { unreachable!("the command is a publish") };
    let short = Engagement { window: Some(Millis(4_000)), ..Engagement::clone(&engagement) };
    let short = Command::Publish { user, engagement: Arc::new(short) };
    nodes[1].local.full_count.store(1, Ordering::Relaxed);
    assert!(is_queued(nodes[0].router.call(short.clone()).await), "a full queue is safe to retry");
    nodes[1].local.is_silent.store(true, Ordering::Relaxed);
    let (router, calls_before) = (nodes[0].router.clone(), nodes[1].local.calls.load(Ordering::Relaxed));
    let call = tokio::spawn(async move { router.call(short).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > calls_before).await;
    nodes[0].owners.now(Some(3));
    assert_eq!(call.await.unwrap().err(), Some(CallError::Unknown));
    assert_eq!(nodes[2].local.calls.load(Ordering::Relaxed), 0);
}

#[tokio::test(start_paused = true)]
async fn full_queue_retries_publish_but_not_ack() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    nodes[1].local.full_count.store(3, Ordering::Relaxed);
    let ack = Ack::new(EngagementId::parse("e").unwrap(), "w1".parse().unwrap(), 0, None);
    let acked = nodes[0].router.call(Command::Ack { user: user(), by: By::posted(DeviceId::parse("d").unwrap()), ack }).await;
    assert_eq!(acked, Err(CallError::Overloaded));
    assert!(is_queued(nodes[0].router.call(publish("e")).await));
}

#[tokio::test]
async fn forwarded_ack_is_submitted_before_the_next_message_is_read() {
    let owner = FakeOwner::new();
    let service = ServeCalls::new(owner.clone(), owner.shards.clone(), Runtime::current());
    let ack = Ack::new(EngagementId::parse("e").unwrap(), "w1".parse().unwrap(), 0, None);
    let request = OwnerRequest::Command(Command::Ack { user: user(), by: By::posted(DeviceId::parse("d").unwrap()), ack });
    service.asked(NodeId(2), format::encode(&Call::new(request, Duration::from_secs(5))), PeerResponder::new(drop));
    assert_eq!(owner.calls.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn commands_share_a_request() {
    let (net, nodes) = nodes(Some(2), 60_000);
    // The first command finds a full queue, and is sent again alone.
    nodes[1].local.full_count.store(1, Ordering::Relaxed);
    let results = nodes[0].router.call_many(["a", "b", "c"].map(publish).into()).await;
    assert_eq!(results.into_iter().map(is_queued).collect::<Vec<_>>(), [true; 3]);
    assert_eq!(net.message_count.load(Ordering::Relaxed), 2);
}

#[tokio::test(start_paused = true)]
async fn shared_request_is_retried_on_the_next_owner() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    nodes[1].local.is_silent.store(true, Ordering::Relaxed);
    let router = nodes[0].router.clone();
    let call = tokio::spawn(async move { router.call_many(["a", "b"].map(publish).into()).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > 0).await;
    nodes[0].owners.now(Some(3));
    assert_eq!(call.await.unwrap().into_iter().map(is_queued).collect::<Vec<_>>(), [true; 2]);
    nodes[0].owners.now(None);
    assert_eq!(nodes[0].router.call_many(["c", "d"].map(publish).into()).await, [Err(CallError::Unavailable), Err(CallError::Unavailable)]);
}

#[tokio::test(start_paused = true)]
async fn shared_request_does_not_repeat_a_publish_with_a_short_window() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    nodes[1].local.is_silent.store(true, Ordering::Relaxed);
    let Command::Publish { user, mut engagement } = publish("brief") else { unreachable!() };
    Arc::make_mut(&mut engagement).window = Some(Millis(1_000));
    let router = nodes[0].router.clone();
    let call = tokio::spawn(async move { router.call_many(vec![Command::Publish { user, engagement }, publish("b")]).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > 0).await;
    nodes[0].owners.now(Some(3));
    let [brief, other] = call.await.unwrap().try_into().unwrap();
    assert_eq!(brief, Err(CallError::Unknown));
    assert!(is_queued(other));
}

#[tokio::test(start_paused = true)]
async fn possibly_sent_notice_is_not_retried() {
    let (_net, nodes) = nodes(Some(2), 60_000);
    nodes[1].local.is_silent.store(true, Ordering::Relaxed);
    let router = nodes[0].router.clone();
    let notice =
        tokio::spawn(async move { router.notice(user(), EngagementId::parse("x").unwrap(), Payload(Bytes::new()), Targets::All).await });
    until("the call arrives", || nodes[1].local.calls.load(Ordering::Relaxed) > 0).await;
    nodes[0].owners.now(Some(3));
    assert_eq!(notice.await.unwrap(), Err(CallError::Unknown));
    assert_eq!(nodes[2].local.calls.load(Ordering::Relaxed), 0);
}

#[tokio::test(start_paused = true)]
async fn read_is_retried_on_the_next_owner() {
    let (net, nodes) = nodes(Some(2), 5_000);
    net.cut(1, 2);
    let router = nodes[0].router.clone();
    let read = tokio::spawn(async move { router.user(&user()).await });
    tokio::task::yield_now().await;
    nodes[0].owners.now(Some(3));
    assert_eq!(read.await.unwrap(), Ok(None));
}

/// An owner whose responses spend a fixed time on the link.
struct DelayedResponses {
    owner: ServeCalls,
    delay: Duration,
}

impl Serve for DelayedResponses {
    fn told(&self, from: NodeId, body: Bytes) {
        self.owner.told(from, body);
    }

    fn asked(&self, from: NodeId, body: Bytes, responder: PeerResponder) {
        let delay = self.delay;
        let send_later = move |response| {
            tokio::spawn(async move {
                tokio::time::sleep(delay).await;
                responder.send(response);
            });
        };
        self.owner.asked(from, body, PeerResponder::new(send_later));
    }
}

#[tokio::test(start_paused = true)]
async fn only_large_reads_outlast_the_timeout() {
    for (delay, is_in_time) in [(READ_TRANSFER_MAX / 2, true), (READ_TRANSFER_MAX * 2, false)] {
        let (net, nodes) = nodes(Some(2), 5_000);
        let owner = ServeCalls::new(nodes[1].local.clone(), nodes[1].local.shards.clone(), Runtime::current());
        net.serve(2, Service::Call, Arc::new(DelayedResponses { owner, delay }));
        let router = &nodes[0].router;
        assert_eq!(router.outcomes(ShardId(0), 0, 10).await.is_ok(), is_in_time);
        assert_eq!(router.export(&user(), 0).await.is_ok(), is_in_time);
        assert_eq!(router.assignments(ShardId(0), 1, None).await.is_ok(), is_in_time);
        assert_eq!(router.merged_into(&user()).await, Err(ReadError));
        assert_eq!(router.call(publish("e")).await, Err(CallError::Unknown));
    }
}

#[tokio::test(start_paused = true)]
async fn remote_outcomes_are_polled_while_watched() {
    let (_net, nodes) = nodes(Some(2), 1_000);
    let watching = tokio::spawn(nodes[0].router.clone().watch_outcomes());
    let mut changed = nodes[0].router.outcomes_changed();
    tokio::time::timeout(Duration::from_secs(5), changed.changed()).await.unwrap().unwrap();
    nodes[0].local.shards.outcomes_changed.send_modify(|count| *count += 1);
    tokio::time::timeout(Duration::from_secs(5), changed.changed()).await.unwrap().unwrap();
    watching.abort();
}
