//! The `recover` job, as in `engage bench recover`. Every user has queued messages, and all users connect
//! simultaneously. Once everything is confirmed, they disconnect and reconnect. Any further offer is a duplicate.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use engage::util::backoff::Backoff;
use engage::util::clock;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::bench::{Bench, POLL_INTERVAL, Report, User};
use crate::link::{Link, Publisher};
use crate::protocol::{Event, MessageId, body};

/// Gives the servers time to notice closed connections.
const PAUSE: Duration = Duration::from_secs(2);
/// Socket.IO has no `caught_up` message, so wait this long for duplicates after all users reconnect.
const REDELIVERY_WAIT: Duration = Duration::from_secs(3);
/// The maximum number of publishes in flight.
const PUBLISHING_MAX: u64 = 512;

/// The results of one reconnect storm.
#[derive(Default)]
struct Storm {
    connected_count: Cell<usize>,
    connected_after: Cell<Duration>,
    offers: Cell<u64>,
    confirmed: Cell<u64>,
    confirmed_after: Cell<Duration>,
}

pub async fn run(bench: Rc<Bench>) -> io::Result<Value> {
    let (count, waiting) = (bench.options.user_count, bench.options.waiting_count);
    let expected = (count * waiting) as u64;
    let accepted = Rc::new(Cell::new(0));
    let counter = Rc::clone(&accepted);
    let on_event = move |event| counter.set(counter.get() + u64::from(matches!(event, Event::Accepted(_))));
    let publisher: Publisher = Publisher::open(&bench.servers, on_event).await?;
    let users = register_users(&bench, &publisher).await?;
    tokio::time::sleep(PAUSE).await;
    publish(&bench, &publisher, &accepted).await?;

    let (first, users) = storm(&bench, users, expected).await;
    let peak = bench.servers.peak_bytes();
    tokio::time::sleep(PAUSE).await;
    let (second, _users) = storm(&bench, users, 0).await;

    let mut report = Report::default();
    if first.confirmed.get() == expected {
        report.add("all_confirmed_s", first.confirmed_after.get().as_secs_f64());
    }
    report.add("not_confirmed", (expected - first.confirmed.get()) as f64);
    report.add("offers", first.offers.get() as f64);
    report.add("second_all_back_s", second.connected_after.get().as_secs_f64());
    report.add("second_offers", second.offers.get() as f64);
    report.add("peak_mib", peak as f64 / 1_048_576.0);
    Ok(report.end(&format!("recover, {count} users, {waiting} waiting for each"), &bench.tally.borrow()))
}

/// Connects every user, delivers one message and disconnects, so that the servers have a session for each.
async fn register_users(bench: &Rc<Bench>, publisher: &Publisher) -> io::Result<Vec<User>> {
    let now = clock::monotonic();
    let mut tasks = JoinSet::new();
    for (mut user, mut link) in bench.connect((0..bench.options.user_count).map(User::new).collect()).await {
        let number = bench.begin(user.number, now);
        publisher.publish(MessageId { user: user.number, number }, &body(number, bench.options.payload_bytes));
        let bench = Rc::clone(bench);
        tasks.spawn_local(async move {
            let (mut events, mut is_done) = (Vec::new(), false);
            while !is_done {
                link.receive(&mut user.protocol, &mut events).await?;
                for event in events.drain(..) {
                    is_done |= bench.handle_event(user.number, event);
                }
            }
            Ok(user)
        });
    }
    let users: io::Result<Vec<User>> = tasks.join_all().await.into_iter().collect();
    bench.round_count.set(0);
    users
}

/// Queues messages for all users while they are offline.
async fn publish(bench: &Rc<Bench>, publisher: &Publisher, accepted: &Rc<Cell<u64>>) -> io::Result<()> {
    let (now, mut sent) = (clock::monotonic(), bench.options.user_count as u64);
    for _ in 0..bench.options.waiting_count {
        for user in 0..bench.options.user_count {
            let number = bench.begin(user, now);
            publisher.publish(MessageId { user, number }, &body(number, bench.options.payload_bytes));
            sent += 1;
            if sent - accepted.get() >= PUBLISHING_MAX {
                publisher.check()?;
                bench.wait_until(|| sent - accepted.get() < PUBLISHING_MAX / 2).await;
            }
        }
    }
    match bench.wait_until(|| accepted.get() == sent).await {
        true => Ok(()),
        false => Err(io::Error::other(format!("{} of {sent} publishes were accepted", accepted.get()))),
    }
}

/// Connects all users simultaneously, and keeps them connected until `expected` deliveries are confirmed.
async fn storm(bench: &Rc<Bench>, users: Vec<User>, expected: u64) -> (Rc<Storm>, Vec<User>) {
    let (count, begun) = (users.len(), clock::monotonic());
    let storm = Rc::new(Storm::default());
    let mut tasks = JoinSet::new();
    bench.over.send_replace(false);
    for user in users {
        tasks.spawn_local(reconnect(Rc::clone(bench), Rc::clone(&storm), user, begun));
    }
    bench.wait_until(|| storm.connected_count.get() == count && storm.confirmed.get() >= expected).await;
    if expected == 0 {
        tokio::time::sleep(REDELIVERY_WAIT).await;
    }
    bench.over.send_replace(true);
    (storm, tasks.join_all().await)
}

async fn reconnect(bench: Rc<Bench>, storm: Rc<Storm>, mut user: User, begun: Instant) -> User {
    let mut over = bench.over.subscribe();
    let mut backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(30));
    loop {
        tokio::select! {
            _ = over.wait_for(|is_over| *is_over) => return user,
            ended = run_connection(&bench, &storm, &mut user, begun) => if let Err(error) = ended {
                bench.error("connection", &error);
            }
        }
        bench.tally.borrow_mut().reconnects += 1;
        tokio::time::sleep(backoff.next_wait().max(POLL_INTERVAL)).await;
    }
}

/// Connects and acks every offer.
async fn run_connection(bench: &Bench, storm: &Storm, user: &mut User, begun: Instant) -> io::Result<()> {
    let mut events = Vec::new();
    let mut link: Link = Link::open_into(&mut user.protocol, &bench.servers, user.number, &mut events).await?;
    storm.connected_count.set(storm.connected_count.get() + 1);
    storm.connected_after.set(clock::monotonic() - begun);
    loop {
        for event in events.drain(..) {
            storm.offers.set(storm.offers.get() + u64::from(matches!(event, Event::Offer(_))));
            if bench.handle_event(user.number, event) {
                storm.confirmed.set(storm.confirmed.get() + 1);
                storm.confirmed_after.set(clock::monotonic() - begun);
            }
        }
        link.receive(&mut user.protocol, &mut events).await?;
    }
}
