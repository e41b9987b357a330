//! State shared by the simulated users on one worker thread.

use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::batcher::{Accepted, PublishBatcher};
use super::body;
use super::publisher::Publisher;
use super::workers::{Directive, Shared};
use crate::client::Claims;
use crate::tools::bench::tally::Tally;
use crate::tools::bench::waits::Waits;
use crate::util::clock;

/// How long a publish is retried.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(30);
const PUBLISH_RETRY_DELAY: Duration = Duration::from_millis(20);
/// Long enough for any run.
const TOKEN_TTL_MS: u64 = 24 * 3_600 * 1_000;

/// A worker's publisher, results and view of the schedule.
pub(crate) struct WorkerContext {
    pub(crate) shared: Arc<Shared>,
    pub(crate) publisher: Rc<Publisher>,
    batcher: Rc<PublishBatcher>,
    pub(crate) tally: RefCell<Tally>,
    pub(crate) over: watch::Receiver<bool>,
}

impl WorkerContext {
    pub(crate) fn new(shared: Arc<Shared>) -> WorkerContext {
        let publisher = Rc::new(Publisher::new(&shared.addresses, shared.key.expose()));
        let batcher = Rc::new(PublishBatcher::new(Rc::clone(&publisher), shared.addresses.len(), shared.batch_count));
        let over = shared.over.subscribe();
        WorkerContext { shared, publisher, batcher, tally: RefCell::new(Tally::new()), over }
    }

    /// Returns the node that a user connects to. Users are assigned round-robin, skipping a killed node.
    pub(crate) fn address_of(&self, number: usize) -> SocketAddr {
        let addresses = &self.shared.addresses;
        let node_indexes = (0..addresses.len()).map(|more| (number + more) % addresses.len());
        let alive = node_indexes.into_iter().find(|node_index| Some(*node_index) != self.directive().dead);
        addresses[alive.unwrap_or(number % addresses.len())]
    }

    /// Returns how many users with lower numbers connect to the same node.
    pub(crate) fn rank_of(&self, number: usize) -> usize {
        number / self.shared.addresses.len()
    }

    pub(crate) fn token(&self, user: &str) -> String {
        self.tagged_token(user, [])
    }

    pub(crate) fn tagged_token(&self, user: &str, tags: impl IntoIterator<Item = (String, String)>) -> String {
        let claims = Claims::new(user, None, clock::wall_ms(), TOKEN_TTL_MS).with_tags(tags);
        claims.sign(self.shared.jwt_secret.expose()).expect("HS256 accepts any secret")
    }

    pub(crate) fn directive(&self) -> Directive {
        *self.shared.directive.borrow()
    }

    pub(crate) fn is_closed_loop(&self) -> bool {
        self.shared.is_closed_loop
    }

    /// Returns whether new exchanges may still start.
    pub(crate) fn is_running(&self) -> bool {
        self.directive().until.is_none_or(|until| clock::monotonic() < until)
    }

    /// Records the latency from `intended` until now, if `intended` is within the measurement period.
    pub(crate) fn record_latency(&self, intended: Instant, which: impl Fn(&mut Tally) -> &mut Waits) {
        let directive = self.directive();
        let Some(from) = directive.from.filter(|from| *from <= intended) else { return };
        if directive.until.is_some_and(|until| intended >= until) {
            return;
        }
        let now = clock::monotonic();
        which(&mut self.tally.borrow_mut()).note(now.saturating_duration_since(from), now.saturating_duration_since(intended));
    }

    /// Records a completed exchange.
    pub(crate) fn confirmed(&self, user: usize, intended: Instant) {
        self.record_latency(intended, |tally| &mut tally.confirmed);
        self.shared.exchange_count.fetch_add(1, Ordering::Relaxed);
        self.shared.in_flight_count.fetch_sub(1, Ordering::Relaxed);
        self.shared.served(user, intended);
    }

    /// Records a user's first offer of the campaign, which was created at the start of the measurement period.
    pub(crate) fn reached(&self) {
        if let Some(created) = self.directive().from {
            self.record_latency(created, |tally| &mut tally.reached);
        }
        self.shared.reached_count.fetch_add(1, Ordering::Relaxed);
    }

    /// Retries a publish until a node accepts it or time runs out. Returns whether it was accepted.
    pub(crate) async fn publish(&self, node_index: usize, user: &str, number: u64, intended: Instant) -> bool {
        let give_up = clock::monotonic() + PUBLISH_TIMEOUT;
        for attempt in 0.. {
            match self.publish_once(node_index + attempt, user, number).await {
                Ok(Accepted::Yes) => {
                    self.record_latency(intended, |tally| &mut tally.published);
                    return true;
                }
                Ok(Accepted::No) => self.tally.borrow_mut().error("publish refused"),
                Err(error) => self.tally.borrow_mut().error(format!("publish: {}", error.kind())),
            }
            if clock::monotonic() >= give_up || *self.over.borrow() {
                break;
            }
            tokio::time::sleep(PUBLISH_RETRY_DELAY).await;
        }
        false
    }

    async fn publish_once(&self, node_index: usize, user: &str, number: u64) -> io::Result<Accepted> {
        let engagement = body::engagement(&body::id(number), self.shared.payload_bytes);
        if self.shared.batch_count > 1 {
            return self.batcher.post(node_index, body::item(user, &engagement)).await;
        }
        let response = self.publisher.post(node_index, &format!("/v1/users/{user}/engagements"), &engagement).await?;
        Ok(if matches!(response.status, 200 | 201) { Accepted::Yes } else { Accepted::No })
    }

    /// Returns the results so far and resets them.
    pub(crate) fn take(self: &Rc<WorkerContext>) -> Tally {
        self.tally.replace(Tally::new())
    }
}
