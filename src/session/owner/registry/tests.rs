//! Tests that no message is lost while actors start and stop.

use futures_util::poll;
use std::sync::atomic::AtomicU64;

use super::*;
use crate::ledger::model::command::{By, ImportChange};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::targeting::attributes::AttributePatch;
use crate::session::testing::fakes::{FakeLedger, ack, attach, device, engagement, success, until, user};
use crate::session::testing::harness::{self, FakeOwners, TestNode};

fn registry(ledger: Arc<FakeLedger>, limits: Limits) -> Arc<Registry> {
    harness::registry(ledger, FakeOwners::new(), limits)
}

fn command(name: &str) -> Command {
    Command::Ack { user: user(name), by: By::posted(device("d")), ack: ack("a") }
}

#[actix_web::test]
#[ignore = "slow"]
async fn calls_survive_actor_churn() {
    const USERS: u64 = 2;
    const THREADS: u64 = 3;
    const CALLS: u64 = 20_000;
    let applied_count = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&applied_count);
    let ledger = FakeLedger::new(move |command| {
        counted.fetch_add(1, Relaxed);
        Some(Ok(success(command)))
    });
    // Actors stop as soon as they are idle, so sequential callers race with every phase of stopping.
    let registry = registry(ledger, Limits { actor_idle_ms: 0, ..Limits::default() });
    let arbiters = [Arbiter::new(), Arbiter::new()];
    for arbiter in &arbiters {
        registry.place(arbiter.handle());
    }
    let callers: Vec<_> = (0..THREADS)
        .map(|thread| {
            let registry = Arc::clone(&registry);
            std::thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
                runtime.block_on(async move {
                    for at in 0..CALLS {
                        let name = format!("u{}", (at + thread) % USERS);
                        registry.call(command(&name)).await.expect("no call is lost");
                    }
                });
            })
        })
        .collect();
    for caller in callers {
        caller.join().unwrap();
    }
    assert_eq!(applied_count.load(Relaxed), THREADS * CALLS);
    until("all actors stop", || registry.actor_count() == 0).await;
    for arbiter in arbiters {
        arbiter.stop();
        arbiter.join().unwrap();
    }
}

/// Counts the actors that it starts, and runs them on the calling thread.
struct CountingThread(Arc<AtomicU64>);

impl ActorThread for CountingThread {
    fn start(&self, start: Box<dyn FnOnce() + Send>) {
        self.0.fetch_add(1, Relaxed);
        start();
    }

    fn is_alive(&self) -> bool {
        true
    }
}

#[actix_web::test]
async fn actor_starts_on_connection_thread_and_calls_are_spread() {
    // In one of the two orders, the user's hash selects the other thread.
    for is_first_here in [true, false] {
        let node = TestNode::new(FakeLedger::accepting_all());
        let (here, elsewhere) = (Arc::<AtomicU64>::default(), Arc::<AtomicU64>::default());
        for is_here in [is_first_here, !is_first_here] {
            if is_here {
                node.registry.place(CountingThread(here.clone()));
            } else {
                thread::scope(|scope| drop(scope.spawn(|| node.registry.place(CountingThread(elsewhere.clone())))));
            }
        }
        let _connection = node.connect(attach("phone", 1));
        until("the actor starts", || node.registry.actor_count() == 1).await;
        assert_eq!((here.load(Relaxed), elsewhere.load(Relaxed)), (1, 0));
        for number in 0..40 {
            node.registry.call(command(&format!("called{number}"))).await.unwrap();
        }
        assert!((10..=30).contains(&elsewhere.load(Relaxed)));
    }
}

#[actix_web::test]
async fn actor_with_waiting_message_is_not_removed() {
    let registry = registry(FakeLedger::accepting_all(), Limits::default());
    let arbiter = Arbiter::new();
    registry.place(arbiter.handle());
    let (resume, wait) = std::sync::mpsc::channel::<()>();
    // Block the actor's thread while a call is in flight.
    arbiter.spawn_fn(move || wait.recv().unwrap());
    let mut call = registry.call(command("u1"));
    assert!(poll!(&mut call).is_pending());
    let mailbox = Arc::clone(&registry.mailboxes.get(&user("u1")).unwrap());
    assert!(!registry.remove_idle(&user("u1"), &mailbox));
    resume.send(()).unwrap();
    assert!(call.await.is_ok());
    until("the mailbox is empty", || mailbox.is_empty()).await;
    assert!(registry.remove_idle(&user("u1"), &mailbox));
    assert!(!registry.remove_idle(&user("u1"), &mailbox));
    arbiter.stop();
    arbiter.join().unwrap();
}

#[actix_web::test]
async fn actor_count_is_limited() {
    tokio::time::pause();
    let registry = registry(FakeLedger::accepting_all(), Limits { actors_max: 2, actor_idle_ms: 20, ..Limits::default() });
    let call = |name: &str| registry.call(command(name));
    assert!(call("u1").await.is_ok() && call("u2").await.is_ok());
    assert_eq!(call("u3").await, Err(CallError::Overloaded));
    assert!(call("u1").await.is_ok());
    until("the actors stop", || registry.actor_count() == 0).await;
    assert!(call("u3").await.is_ok());
}

#[actix_web::test]
async fn attribute_import_keeps_no_actors() {
    let registry = registry(FakeLedger::accepting_all(), Limits { actor_idle_ms: 3_600_000, ..Limits::default() });
    let set = |name: &str| registry.call(Command::SetAttributes { user: user(name), patch: AttributePatch::default() });
    registry.call(command("active")).await.unwrap();
    for name in ["active", "u1", "u2", "u1"] {
        set(name).await.unwrap();
    }
    until("only the active user's actor is left", || registry.actor_count() == 1).await;
}

#[actix_web::test]
async fn lists_and_imports_start_no_actors() {
    let registry = registry(FakeLedger::accepting_all(), Limits { actor_idle_ms: 3_600_000, ..Limits::default() });
    registry.call(Command::List { user: user("u1"), campaign: engagement("tour") }).await.unwrap();
    registry.call(Command::Import { user: user("u2"), campaign: engagement("tour"), change: ImportChange::Mark(None) }).await.unwrap();
    assert_eq!(registry.actor_count(), 0);
}

#[actix_web::test]
async fn rejected_command_holds_back_only_its_users_later_ones() {
    let publish = |name: &str, id: &str| Command::Publish {
        user: user(name),
        engagement: Arc::new(Engagement::new(engagement(id), Payload("1".into()))),
    };
    for has_actor in [false, true] {
        let ledger = FakeLedger::new(|command| match command {
            Command::Publish { engagement, .. } if engagement.id.as_str() == "large" => Some(Err(ProposeError::Unavailable)),
            _ => Some(Ok(success(command))),
        });
        let registry = registry(Arc::clone(&ledger), Limits { actor_idle_ms: 3_600_000, ..Limits::default() });
        if has_actor {
            registry.call(command("ann")).await.unwrap();
        }
        let commands = vec![publish("ann", "first"), publish("ann", "large"), publish("bob", "small"), publish("ann", "small")];
        let errors: Vec<_> = registry.call_many(commands).await.into_iter().map(Result::err).collect();
        assert_eq!(errors, [None, Some(CallError::Unavailable), None, Some(CallError::Unavailable)], "actor: {has_actor}");
        assert!(!ledger.commands().contains(&publish("ann", "small")));
        assert!(registry.call(publish("ann", "small")).await.is_ok(), "the next call is not affected");
    }
}

#[actix_web::test]
async fn call_rejects_shard_commands() {
    let registry = registry(FakeLedger::accepting_all(), Limits::default());
    assert_eq!(registry.call(Command::Advance).await, Err(CallError::Unavailable));
}

#[actix_web::test]
async fn actor_on_dead_thread_is_replaced() {
    let registry = registry(FakeLedger::accepting_all(), Limits::default());
    let arbiter = Arbiter::new();
    registry.place(arbiter.handle());
    assert!(registry.call(command("u1")).await.is_ok());
    arbiter.stop();
    arbiter.join().unwrap();
    assert!(registry.call(command("u1")).await.is_ok());
    assert_eq!(registry.actor_count(), 1);
}
