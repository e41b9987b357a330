//! Actors come and go, and nothing is lost on the way.

use futures_util::poll;
use std::sync::atomic::AtomicU64;

use super::*;
use crate::edge::testing::fakes::{FakeLedger, ack, attach, device, until, user, yes};
use crate::edge::testing::harness::{self, FakeOwners, TestNode};
use crate::ledger::model::command::By;

fn registry(ledger: Arc<FakeLedger>, limits: Limits) -> Arc<Registry> {
    harness::registry(ledger, FakeOwners::new(), limits)
}

fn command(name: &str) -> Command {
    Command::Ack { user: user(name), by: By::posted(device("d")), ack: ack("a") }
}

#[actix_web::test]
async fn no_call_is_lost_while_actors_come_and_go() {
    const USERS: u64 = 2;
    const THREADS: u64 = 3;
    const CALLS: u64 = 20_000;
    let answered_count = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&answered_count);
    let ledger = FakeLedger::new(move |command| {
        counted.fetch_add(1, Relaxed);
        Some(Ok(yes(command)))
    });
    // An actor leaves as soon as it has nothing to do; callers who wait for each answer meet it at any moment of that.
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
    assert_eq!(answered_count.load(Relaxed), THREADS * CALLS);
    until("all leave", || registry.actor_count() == 0).await;
    for arbiter in arbiters {
        arbiter.stop();
        arbiter.join().unwrap();
    }
}

/// A thread that counts the actors that it is given, and runs them where it is asked.
struct Counting(Arc<AtomicU64>);

impl ActorThread for Counting {
    fn start(&self, start: Box<dyn FnOnce() + Send>) {
        self.0.fetch_add(1, Relaxed);
        start();
    }

    fn is_alive(&self) -> bool {
        true
    }
}

#[actix_web::test]
async fn an_actor_starts_on_the_thread_of_its_connection_and_those_of_calls_are_spread() {
    // In one of the two orders, the hash of the user points to the other thread.
    for is_first_here in [true, false] {
        let house = TestNode::new(FakeLedger::agreeable());
        let (here, elsewhere) = (Arc::<AtomicU64>::default(), Arc::<AtomicU64>::default());
        for is_here in [is_first_here, !is_first_here] {
            if is_here {
                house.registry.place(Counting(here.clone()));
            } else {
                thread::scope(|scope| drop(scope.spawn(|| house.registry.place(Counting(elsewhere.clone())))));
            }
        }
        let _connection = house.connect(attach("phone", 1));
        until("it has an actor", || house.registry.actor_count() == 1).await;
        assert_eq!((here.load(Relaxed), elsewhere.load(Relaxed)), (1, 0));
        for number in 0..40 {
            house.registry.call(command(&format!("called{number}"))).await.unwrap();
        }
        assert!((10..=30).contains(&elsewhere.load(Relaxed)));
    }
}

#[actix_web::test]
async fn an_actor_that_a_message_waits_for_may_not_leave() {
    let registry = registry(FakeLedger::agreeable(), Limits::default());
    let arbiter = Arbiter::new();
    registry.place(arbiter.handle());
    let (go_on, wait) = std::sync::mpsc::channel::<()>();
    // Its thread stands still while a call is on the way.
    arbiter.spawn_fn(move || wait.recv().unwrap());
    let mut call = registry.call(command("u1"));
    assert!(poll!(&mut call).is_pending());
    let mailbox = Arc::clone(&registry.mailboxes.get(&user("u1")).unwrap());
    assert!(!registry.let_go(&user("u1"), &mailbox));
    go_on.send(()).unwrap();
    assert!(call.await.is_ok());
    until("nothing waits", || mailbox.nobody_waits()).await;
    assert!(registry.let_go(&user("u1"), &mailbox));
    assert!(!registry.let_go(&user("u1"), &mailbox));
    arbiter.stop();
    arbiter.join().unwrap();
}

#[actix_web::test]
async fn there_are_only_so_many_actors() {
    tokio::time::pause();
    let registry = registry(FakeLedger::agreeable(), Limits { actors_max: 2, actor_idle_ms: 20, ..Limits::default() });
    let call = |name: &str| registry.call(command(name));
    assert!(call("u1").await.is_ok() && call("u2").await.is_ok());
    assert_eq!(call("u3").await, Err(CallError::Overloaded));
    assert!(call("u1").await.is_ok());
    until("they leave", || registry.actor_count() == 0).await;
    assert!(call("u3").await.is_ok());
}

#[actix_web::test]
async fn the_commands_of_a_shard_are_not_for_callers() {
    let registry = registry(FakeLedger::agreeable(), Limits::default());
    assert_eq!(registry.call(Command::Advance).await, Err(CallError::Unavailable));
}

#[actix_web::test]
async fn an_actor_whose_thread_died_is_replaced() {
    let registry = registry(FakeLedger::agreeable(), Limits::default());
    let arbiter = Arbiter::new();
    registry.place(arbiter.handle());
    assert!(registry.call(command("u1")).await.is_ok());
    arbiter.stop();
    arbiter.join().unwrap();
    assert!(registry.call(command("u1")).await.is_ok());
    assert_eq!(registry.actor_count(), 1);
}
