//! Lets the shards of a busy node propose together, so that they share wake-ups, syncs and network writes.
//!
//! A shard asks for a ticket before it proposes. With few commands in flight, it gets one immediately. Otherwise it
//! waits for the node's next cycle, and its entry grows meanwhile. Cycles only delay proposals, and never reorder them.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use super::queue::Queue;
use crate::util::clock;

/// With this many commands in flight, further ones wait for the next cycle.
const BUSY_COMMANDS: usize = 32;
/// The longest wait for the next cycle.
const CYCLE_MAX: Duration = Duration::from_millis(30);
/// A cycle lasts at most this many times as long as its commits.
const CYCLE_COMMITS_MAX: u32 = 4;
/// An entry with this many commands gains little by growing further.
const LARGE_ENTRY_COMMANDS: usize = 64;

type Request = (Arc<Queue>, oneshot::Sender<Ticket>);

/// Counts the commands of one entry as in flight until it is dropped.
pub struct Ticket {
    in_flight: watch::Sender<usize>,
    command_count: usize,
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.in_flight.send_if_modified(|count| {
            *count -= self.command_count;
            *count == 0
        });
    }
}

/// A handle to the task that starts a node's cycles.
#[derive(Clone)]
pub struct Cycles {
    /// Holds at most one request per shard.
    requests: mpsc::UnboundedSender<Request>,
}

impl Cycles {
    /// Starts the task, which ends with the last handle.
    pub fn start() -> Cycles {
        let (requests, receiver) = mpsc::unbounded_channel();
        tokio::spawn(run(receiver));
        Cycles { requests }
    }

    /// Waits until the commands in `queue` may be proposed. Returns `None` if the runtime is stopping.
    pub async fn join(&self, queue: &Arc<Queue>) -> Option<Ticket> {
        let (sender, ticket) = oneshot::channel();
        self.requests.send((Arc::clone(queue), sender)).ok()?;
        ticket.await.ok()
    }
}

async fn run(mut requests: mpsc::UnboundedReceiver<Request>) {
    let (mut in_flight, mut waiting) = (watch::Sender::new(0), Vec::new());
    while !waiting.is_empty() || requests.recv_many(&mut waiting, usize::MAX).await > 0 {
        for (queue, sender) in waiting.drain(..) {
            // A burst of delayed acks or page views must not make the next publish wait for a cycle.
            let command_count = if queue.has_urgent() { queue.len() } else { 0 };
            in_flight.send_modify(|count| *count += command_count);
            // The shard may have stopped.
            sender.send(Ticket { in_flight: in_flight.clone(), command_count }).ok();
        }
        if *in_flight.borrow() >= BUSY_COMMANDS {
            // With a new count, the entry of a stalled shard delays only this cycle. The timeout is not an error.
            timeout(CYCLE_MAX, gather(std::mem::take(&mut in_flight), &mut requests, &mut waiting)).await.ok();
            waiting.extend(std::iter::from_fn(|| requests.try_recv().ok()));
        }
    }
}

/// Waits for the cycle's commits, and then for as long as commands keep arriving. Once none arrive, the senders are
/// probably waiting for their results.
async fn gather(in_flight: watch::Sender<usize>, requests: &mut mpsc::UnboundedReceiver<Request>, waiting: &mut Vec<Request>) {
    let started = clock::monotonic();
    in_flight.subscribe().wait_for(|count| *count == 0).await.expect("the sender is alive");
    let (commit_time, mut previous_count) = (clock::monotonic() - started, 0);
    while clock::monotonic() < started + commit_time * CYCLE_COMMITS_MAX {
        waiting.extend(std::iter::from_fn(|| requests.try_recv().ok()));
        let count: usize = waiting.iter().map(|(queue, _)| queue.len()).sum();
        if count == previous_count || count >= waiting.len() * LARGE_ENTRY_COMMANDS {
            return;
        }
        previous_count = count;
        sleep(commit_time / 2).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::Command;
    use crate::shard::config::Tuning;

    /// Returns a ticket for this many commands, unless it takes longer than `limit` in virtual time.
    async fn join(cycles: &Cycles, command_count: usize, limit: Duration) -> Option<Ticket> {
        let queue = Arc::new(Queue::new(&Tuning::default()));
        (0..command_count).for_each(|_| queue.push(Command::Advance, Box::new(drop)));
        timeout(limit, cycles.join(&queue)).await.ok().flatten()
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_busy_node_waits_and_a_stalled_shard_delays_one_cycle() {
        let (cycles, moment) = (Cycles::start(), Duration::from_millis(1));
        drop(join(&cycles, BUSY_COMMANDS - 1, moment).await.unwrap());
        let _first = join(&cycles, 1, moment).await.unwrap();
        let _stalled = join(&cycles, BUSY_COMMANDS, moment).await.expect("few commands are in flight");
        assert!(join(&cycles, 1, CYCLE_MAX / 2).await.is_none());
        let _next = join(&cycles, 1, CYCLE_MAX).await.expect("the cycle times out");
        assert!(join(&cycles, 1, moment).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn delayed_commands_do_not_make_a_node_busy() {
        let (cycles, queue) = (Cycles::start(), Arc::new(Queue::new(&Tuning::default())));
        (0..BUSY_COMMANDS).for_each(|_| queue.push_ack(Command::Advance, Box::new(drop)));
        let _acks = cycles.join(&queue).await.unwrap();
        assert!(join(&cycles, 1, Duration::from_millis(1)).await.is_some());
    }
}
