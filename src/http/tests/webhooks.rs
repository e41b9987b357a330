//! Tests of webhooks, with the test as the receiver: expired outcomes, failover and concurrent changes.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::Value;
use sha2::Sha256;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};

use super::fakes::{FakeNode, FakeUsers, node};
use crate::config::Secret;
use crate::http::api::outcomes::webhook_line;
use crate::interfaces::Read as _;
use crate::interfaces::calls::{CallError, Users};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{EngagementId, NoteName, ReaderName, ShardId, UserId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::targeting::condition::Condition;
use crate::ledger::{Applied, Command, Reply};
use crate::protocol::api::cursor::Cursor;
use crate::services::webhooks::{self, Backlog, Hooks, HooksParts, Outgoing, Post, Received, Rights, Sealer, WebhookSpec};

/// A webhook message and the channel for its response.
type Message = (Outgoing, oneshot::Sender<Received>);

/// A `Post` implementation that sends messages to the test.
struct ToTest(mpsc::UnboundedSender<Message>);

#[async_trait]
impl Post for ToTest {
    fn check(&self, _: &str) -> Result<(), String> {
        Ok(())
    }

    async fn post(&self, outgoing: Outgoing) -> Result<Received, String> {
        let (respond, response) = oneshot::channel();
        self.0.send((outgoing, respond)).map_err(|_| "the receiver is gone".to_owned())?;
        response.await.map_err(|_| "no response".to_owned())
    }
}

struct Receiver(mpsc::UnboundedReceiver<Message>);

impl Receiver {
    /// Returns the next message. The sender waits for a response as long as the channel is held.
    async fn next(&mut self) -> Message {
        timeout(Duration::from_secs(60), self.0.recv()).await.expect("a message arrives in time").expect("the sender is alive")
    }

    /// Accepts the next message and returns the engagement IDs of its outcomes.
    async fn take(&mut self) -> Vec<String> {
        self.respond(204).await
    }

    /// Like `take`, but responds with `status`.
    async fn respond(&mut self, status: u16) -> Vec<String> {
        let (outgoing, respond) = self.next().await;
        respond.send(Received { status, retry_after: None, cause: None }).expect("the sender is waiting");
        outcomes_of(&outgoing).iter().map(|outcome| outcome["id"].as_str().unwrap().to_owned()).collect()
    }
}

fn outcomes_of(outgoing: &Outgoing) -> Vec<Value> {
    let body: Value = serde_json::from_slice(&outgoing.body).unwrap();
    body["data"].as_array().unwrap().clone()
}

/// A callback that runs after a note is committed and before its writer gets the result.
type AfterCommit = Box<dyn FnOnce() -> Result<(), CallError> + Send>;

/// Wraps the fake actors and runs a callback after the first note.
struct Interrupted {
    users: Arc<FakeUsers>,
    then: Mutex<Option<AfterCommit>>,
}

#[async_trait]
impl Users for Interrupted {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        self.users.call(command).await
    }

    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        let is_note = matches!(command, Command::Note { .. });
        let applied = self.users.call_shard(shard, command).await?;
        let then = if is_note { self.then.lock().unwrap().take() } else { None };
        then.map_or(Ok(()), |then| then())?;
        Ok(applied)
    }

    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        self.users.notice(user, id, payload, targets).await
    }
}

/// Creates a `Hooks` instance. Each call simulates another node of the same cluster.
fn hooks_of(node: &FakeNode) -> (Arc<Hooks>, Receiver) {
    hooks_by(node, node.users.clone())
}

/// Like `hooks_of`, with custom user actors.
fn hooks_by(node: &FakeNode, users: Arc<dyn Users>) -> (Arc<Hooks>, Receiver) {
    hooks_with(node, users, &["of the cluster"])
}

/// Like `hooks_by`, with custom cluster secrets.
fn hooks_with(node: &FakeNode, users: Arc<dyn Users>, secrets: &[&str]) -> (Arc<Hooks>, Receiver) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let hooks = Hooks::new(HooksParts {
        users,
        read: node.read.clone(),
        owners: node.members.clone(),
        post: Arc::new(ToTest(sender)),
        sealer: Sealer::new(&all(secrets)),
        line: webhook_line,
    });
    (hooks, Receiver(receiver))
}

fn all(secrets: &[&str]) -> Vec<Secret> {
    secrets.iter().map(|secret| Secret::new(*secret)).collect()
}

fn crm() -> NoteName {
    webhooks::note_name("crm").unwrap()
}

/// Returns a webhook filtered to `campaigns`. An empty list means no filter.
fn spec(campaigns: &[&str]) -> WebhookSpec {
    let campaigns = campaigns.iter().map(|id| EngagementId::parse(id).unwrap()).collect();
    WebhookSpec {
        url: "https://crm.example/engage".to_owned(),
        outcomes: Vec::new(),
        sends_deletions: false,
        campaigns,
        batch: 100,
        secret: None,
        format: None,
        condition: None,
        partial_after: None,
    }
}

#[tokio::test(start_paused = true)]
async fn backlog_is_read_only_a_few_times() {
    const OUTCOMES: usize = 3_000;
    // A run is a number of consecutive outcomes from one shard. Long answers end a batch early.
    for (run, answer_bytes, score_max) in [(1, 10, None), (700, 10, None), (30, 4_000, None), (1, 10, Some(8)), (30, 10, Some(0))] {
        let node = node();
        let (hooks, mut receiver) = hooks_of(&node);
        // Saving a `match` sends a command, to check the rule version.
        node.users.will_reply(Ok(Reply::NotYet));
        let condition = score_max.map(|most| Condition::parse_filter(&format!(r#"{{"answer.nps":{{"$lte":{most}}}}}"#)).unwrap());
        hooks.put(&crm(), WebhookSpec { condition, ..spec(&["nps"]) }, Rights::All).await.unwrap();
        (0..OUTCOMES).for_each(|at| node.read.happened(["a", "bb", "ccc"][at / run % 3], "nps", at as u64));
        node.read.change(|facts| {
            for outcome in facts.logs.iter_mut().flat_map(|log| &mut log.retained) {
                let data = serde_json::json!({"nps": outcome.at.0 % 10, "why": "x".repeat(answer_bytes)});
                outcome.data = Some(Payload(data.to_string().into()));
            }
        });
        let sending = tokio::spawn(Arc::clone(&hooks).run_maintenance());
        let expected: Vec<u64> = (0..OUTCOMES as u64).filter(|at| score_max.is_none_or(|most| at % 10 <= most)).collect();
        let mut sent = Vec::new();
        while sent.len() < expected.len() {
            let (outgoing, respond) = receiver.next().await;
            sent.extend(outcomes_of(&outgoing).iter().map(|outcome| outcome["at"].as_u64().unwrap()));
            respond.send(Received { status: 204, retry_after: None, cause: None }).unwrap();
        }
        sending.abort();
        assert_eq!(sent, expected);
        node.read.change(|facts| assert!(facts.outcomes_returned <= 4 * OUTCOMES, "{run}, {answer_bytes}: {}", facts.outcomes_returned));
    }
}

#[tokio::test(start_paused = true)]
async fn backlog_is_counted_in_limited_steps_and_only_once() {
    const OUTCOMES: u64 = 50_000;
    let node = node();
    let (hooks, _receiver) = hooks_of(&node);
    let everything = webhooks::note_name("everything").unwrap();
    hooks.put(&crm(), spec(&["nps"]), Rights::All).await.unwrap();
    hooks.put(&everything, spec(&[]), Rights::All).await.unwrap();
    (0..OUTCOMES).for_each(|at| node.read.happened("a", if at % 6_250 == 0 { "nps" } else { "other" }, at));
    assert_eq!(hooks.get(&everything).await.unwrap().backlog, Backlog { count: OUTCOMES, is_exact: true });
    node.read.change(|facts| assert_eq!(facts.outcomes_returned, 0));

    let first = hooks.get(&crm()).await.unwrap().backlog;
    assert!(!first.is_exact && (8..OUTCOMES).contains(&first.count), "{first:?}");
    for _ in 0..2 {
        assert_eq!(hooks.get(&crm()).await.unwrap().backlog, Backlog { count: 8, is_exact: true });
    }
    node.read.change(|facts| assert_eq!(facts.outcomes_returned as u64, OUTCOMES));
    let (edited, _) = hooks.put(&crm(), spec(&["other"]), Rights::All).await.unwrap();
    assert!(edited.backlog.count >= OUTCOMES - 8, "other filters need another count");
}

#[tokio::test(start_paused = true)]
async fn replay_skips_expired_outcomes() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    hooks.put(&crm(), spec(&[]), Rights::All).await.unwrap();
    tokio::spawn(Arc::clone(&hooks).run_maintenance());
    // After this long, the webhook also saves its reader position after each send.
    sleep(Duration::from_secs(40)).await;
    for (at, (user, id)) in (1..).zip([("a", "a1"), ("a", "a2"), ("a", "a3"), ("a", "a4"), ("bb", "b1"), ("bb", "b2")]) {
        node.read.happened(user, id, at);
    }
    assert_eq!(receiver.take().await, ["a1", "a2", "a3", "a4", "b1", "b2"]);
    sleep(Duration::from_secs(1)).await;

    hooks.replay(&crm(), &Cursor::new(ShardId(1), vec![0, 1, 1]), Rights::All).await.unwrap();
    let state = node.read.feed_state(ShardId(1)).await.unwrap();
    let reader = state.reader(&ReaderName::parse(crm().as_str()).unwrap()).expect("the webhook has a reader");
    assert_eq!(reader.after, 1, "outcomes to replay are retained");
    node.read.change(|facts| {
        facts.logs[1].dropped = 3;
        facts.logs[1].retained.drain(..3);
    });
    assert_eq!(receiver.take().await, ["a4", "b2"]);
}

/// Regression test: a rejected batch used to be retried forever and block all later outcomes.
#[tokio::test(start_paused = true)]
async fn rejected_batch_blocks_only_until_it_expires() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    hooks.put(&crm(), WebhookSpec { batch: 1, ..spec(&[]) }, Rights::All).await.unwrap();
    tokio::spawn(Arc::clone(&hooks).run_maintenance());
    node.read.happened("a", "refused", 1);
    node.read.happened("a", "next", 2);
    node.read.happened("bb", "last", 3);
    for _ in 0..2 {
        assert_eq!(receiver.respond(400).await, ["refused"]);
    }
    node.read.change(|facts| {
        facts.logs[1].dropped = 1;
        facts.logs[1].retained.drain(..1);
    });
    assert_eq!([receiver.take().await, receiver.take().await].concat(), ["next", "last"]);
}

#[tokio::test(start_paused = true)]
async fn retry_omits_erased_user() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    hooks.put(&crm(), spec(&["nps"]), Rights::All).await.unwrap();
    tokio::spawn(hooks.run_maintenance());
    node.read.happened("a", "other", 1);
    node.read.happened("a", "nps", 2);
    let (first, respond) = receiver.next().await;
    assert_eq!(outcomes_of(&first)[0]["user"], "a");
    // This outcome arrives before the retry, but belongs to the next message.
    node.read.happened("bb", "nps", 1);
    node.read.change(|facts| facts.logs[1].retained[1].is_anonymous = true);
    respond.send(Received { status: 503, retry_after: None, cause: None }).unwrap();
    let (again, _answer) = receiver.next().await;
    let outcomes = outcomes_of(&again);
    assert_eq!((&again.id, outcomes.len(), &outcomes[0]["user"]), (&first.id, 1, &Value::Null));
}

#[tokio::test(start_paused = true)]
async fn message_id_survives_failover_but_not_replay() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    hooks.put(&crm(), spec(&["nps"]), Rights::All).await.unwrap();
    let sending = tokio::spawn(hooks.run_maintenance());
    sleep(Duration::from_secs(2)).await;
    // The webhook skips this outcome and commits that position later.
    node.read.happened("a", "other", 1);
    sleep(Duration::from_secs(2)).await;
    node.read.happened("a", "nps", 2);
    let (first, _answer) = receiver.next().await;
    sending.abort();

    let (hooks, mut receiver) = hooks_of(&node);
    tokio::spawn(Arc::clone(&hooks).run_maintenance());
    let (second, _answer) = receiver.next().await;
    assert_eq!((second.id.as_str(), &second.body), (first.id.as_str(), &first.body));
    hooks.replay(&crm(), &Cursor::new(ShardId(0), vec![0, 0, 0]), Rights::All).await.unwrap();
    let (again, _answer) = receiver.next().await;
    assert_ne!(again.id, first.id);
}

#[tokio::test]
async fn concurrent_creates_return_one_valid_secret() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    let name = crm();
    let (one, other) = tokio::join!(hooks.put(&name, spec(&[]), Rights::All), hooks.put(&name, spec(&[]), Rights::All));
    let secrets: Vec<Secret> = [one, other].into_iter().filter_map(|created| created.unwrap().1).collect();
    let [secret] = &secrets[..] else { panic!("{} callers received a secret", secrets.len()) };
    assert_signs(secret, hooks, &mut receiver).await;
}

/// Checks that the webhook signs with this secret.
async fn assert_signs(secret: &Secret, hooks: Arc<Hooks>, receiver: &mut Receiver) {
    tokio::spawn(async move { hooks.test(&crm(), Rights::All).await });
    let (outgoing, _answer) = receiver.next().await;
    let key = STANDARD.decode(secret.expose().strip_prefix("whsec_").unwrap()).unwrap();
    let mut mac = Hmac::<Sha256>::new_from_slice(&key).unwrap();
    mac.update(format!("{}.{}.", outgoing.id, outgoing.seconds).as_bytes());
    mac.update(&outgoing.body);
    assert_eq!(outgoing.signature, format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())));
}

/// Regression test: the caller used to get a retryable error and never received the secret.
#[tokio::test]
async fn create_returns_secret_if_shard_fails_after_commit() {
    let node = node();
    let read = Arc::clone(&node.read);
    let lose_reply: AfterCommit = Box::new(|| Err(CallError::Unknown));
    let fail_reads: AfterCommit = Box::new(move || {
        read.change(|facts| facts.is_down = true);
        Ok(())
    });
    for then in [lose_reply, fail_reads] {
        let users = Interrupted { users: node.users.clone(), then: Mutex::new(Some(then)) };
        let (hooks, mut receiver) = hooks_by(&node, Arc::new(users));
        let (status, secret) = hooks.put(&crm(), spec(&[]), Rights::All).await.unwrap();
        assert_eq!((status.name.as_str(), status.backlog.count), ("crm", 0));
        node.read.change(|facts| facts.is_down = false);
        assert_signs(&secret.expect("the creator receives the secret"), Arc::clone(&hooks), &mut receiver).await;
        hooks.end(&crm(), Rights::All).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn filtered_webhook_batches_reads() {
    let node = node();
    let (hooks, mut receiver) = hooks_of(&node);
    hooks.put(&crm(), spec(&["nps"]), Rights::All).await.unwrap();
    tokio::spawn(hooks.run_maintenance());
    sleep(Duration::from_secs(2)).await;
    let reads = node.read.reads_of_a_busy_second().await;
    assert!((10..=60).contains(&reads), "each shard was read {reads} times in a second");
    sleep(Duration::from_secs(1)).await;
    node.read.happened("a", "nps", 2_000);
    let sent = timeout(Duration::from_millis(25), receiver.take()).await.expect("a single outcome is sent immediately");
    assert_eq!(sent, ["nps"]);
}

#[tokio::test]
async fn put_during_delete_creates_new_webhook() {
    let node = node();
    let (hooks, _receiver) = hooks_of(&node);
    let name = crm();
    hooks.put(&name, spec(&[]), Rights::All).await.unwrap();
    node.read.happened("a", "before", 1);
    // `join` polls the delete first at each step.
    let (ended, created) = futures_util::future::join(hooks.end(&name, Rights::All), hooks.put(&name, spec(&[]), Rights::All)).await;
    ended.unwrap();
    let (status, secret) = created.unwrap();
    assert!(secret.is_some(), "the creator receives the secret");
    assert_eq!(status.hook.cursor, Cursor::new(ShardId(0), vec![0, 1, 0]).to_string(), "the new webhook starts at the end of the feed");
}

/// Regression test: an owner without the new cluster secret used to send nothing and report a receiver error.
#[tokio::test(start_paused = true)]
async fn any_owner_delivers_during_cluster_secret_rotation() {
    let node = node();
    let of_member = |secrets: &[&str]| hooks_with(&node, node.users.clone(), secrets);
    let (_, secret) = of_member(&["old"]).0.put(&crm(), spec(&[]), Rights::All).await.unwrap();
    let secret = secret.expect("the webhook is new");
    let owners: [&[&str]; 6] = [&["old"], &["new", "old"], &["old"], &["old", "new"], &["new"], &["new", "old"]];
    for (at, secrets) in (1..).zip(owners) {
        let (hooks, mut receiver) = of_member(secrets);
        let sending = tokio::spawn(Arc::clone(&hooks).run_maintenance());
        // Allow time for re-encryption before and after the delivery.
        sleep(Duration::from_secs(3)).await;
        node.read.happened("a", "nps", at);
        assert_eq!(receiver.take().await, ["nps"], "the owner has {secrets:?}");
        sleep(Duration::from_secs(3)).await;
        sending.abort();
        assert_signs(&secret, hooks, &mut receiver).await;
    }
}

/// Regression test: the ID used to change, so a receiver that deduplicates by ID processed the message twice.
#[tokio::test(start_paused = true)]
async fn retry_keeps_id_during_cluster_secret_rotation() {
    let node = node();
    let (hooks, mut receiver) = hooks_with(&node, node.users.clone(), &["old"]);
    hooks.put(&crm(), spec(&[]), Rights::All).await.unwrap();
    tokio::spawn(Arc::clone(&hooks).run_maintenance());
    node.read.happened("a", "nps", 1);
    let (first, respond) = receiver.next().await;
    respond.send(Received { status: 503, retry_after: None, cause: None }).unwrap();
    hooks.take_cluster_secrets(&all(&["new", "old"]));
    let (second, respond) = receiver.next().await;
    respond.send(Received { status: 503, retry_after: None, cause: None }).unwrap();
    hooks.take_cluster_secrets(&all(&["new"]));
    let (third, _answer) = receiver.next().await;
    assert_eq!((&second.id, &third.id), (&first.id, &first.id));
}

#[tokio::test(start_paused = true)]
async fn undecryptable_secret_is_reported_and_recovers() {
    let node = node();
    hooks_with(&node, node.users.clone(), &["old"]).0.put(&crm(), spec(&[]), Rights::All).await.unwrap();
    let (hooks, mut receiver) = hooks_with(&node, node.users.clone(), &["new"]);
    tokio::spawn(Arc::clone(&hooks).run_maintenance());
    node.read.happened("a", "nps", 1);
    // After failures by the receiver for this long, the backoff would be a minute.
    sleep(Duration::from_secs(100)).await;
    let failure = hooks.get(&crm()).await.unwrap().hook.failure.expect("the webhook is failing");
    assert!(failure.error.contains("cluster.secret") && failure.tries == 0, "{failure:?}");
    assert_eq!(hooks.test(&crm(), Rights::All).await.unwrap().error, Some(failure.error));
    hooks.take_cluster_secrets(&all(&["new", "old"]));
    assert_eq!(timeout(Duration::from_secs(3), receiver.take()).await.expect("delivery resumes without backoff"), ["nps"]);
}

fn set_rules(node: &FakeNode, version: Version) {
    let takeover = Command::take_over(Settings { version, ..Settings::default() });
    node.users.shards.lock().unwrap().entry(ShardId(0)).or_default().apply(takeover, LedgerTime(1));
}

async fn stored_note(node: &FakeNode) -> String {
    let notes = node.read.feed_state(ShardId(0)).await.unwrap().notes;
    String::from_utf8(notes[0].1.text.0.to_vec()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn stored_url_is_encrypted_at_the_switch_and_follows_the_cluster_secret() {
    let node = node();
    set_rules(&node, Version::OLDEST_SERVED);
    let (hooks, mut receiver) = hooks_with(&node, node.users.clone(), &["old"]);
    let url = spec(&[]).url;
    hooks.put(&crm(), spec(&[]), Rights::All).await.unwrap();
    let sending = tokio::spawn(Arc::clone(&hooks).run_maintenance());
    sleep(Duration::from_secs(3)).await;
    assert!(stored_note(&node).await.contains(&url), "an older node needs the plain URL");

    set_rules(&node, Version::NEWEST);
    sleep(Duration::from_secs(3)).await;
    assert!(!stored_note(&node).await.contains("/engage"));
    node.read.happened("a", "nps", 1);
    assert_eq!(receiver.next().await.0.url, url);

    hooks.take_cluster_secrets(&all(&["new", "old"]));
    sleep(Duration::from_secs(3)).await;
    sending.abort();
    let (hooks, mut receiver) = hooks_with(&node, node.users.clone(), &["new"]);
    tokio::spawn(async move { hooks.test(&crm(), Rights::All).await });
    assert_eq!(receiver.next().await.0.url, url);
}
