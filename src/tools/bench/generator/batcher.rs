//! Batches one worker's publishes, as a high-volume publisher would.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;

use serde::Deserialize;
use tokio::sync::oneshot;

use super::publisher::Publisher;

/// Concurrent requests per node. With two, the node has work while a response is in transit.
const IN_FLIGHT_MAX: usize = 2;

/// Queues publishes per node and sends them in batches.
pub(crate) struct PublishBatcher {
    publisher: Rc<Publisher>,
    queues: Vec<NodeQueue>,
    /// Maximum items per request.
    batch_max: usize,
}

/// The publishes waiting for one node.
#[derive(Default)]
struct NodeQueue {
    waiting: RefCell<VecDeque<QueuedItem>>,
    in_flight: Cell<usize>,
}

struct QueuedItem {
    /// An item of the request, as JSON.
    item: String,
    sender: oneshot::Sender<io::Result<Accepted>>,
}

/// Whether a node accepted an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Accepted {
    Yes,
    No,
}

#[derive(Deserialize)]
struct Results<'a> {
    #[serde(borrow)]
    results: Vec<Outcome<'a>>,
}

#[derive(Deserialize)]
struct Outcome<'a> {
    status: &'a str,
}

impl PublishBatcher {
    pub(crate) fn new(publisher: Rc<Publisher>, node_count: usize, batch_max: usize) -> PublishBatcher {
        PublishBatcher { publisher, queues: (0..node_count).map(|_| NodeQueue::default()).collect(), batch_max }
    }

    /// Sends an item in the next batch. After an error, the item may or may not have been accepted.
    ///
    /// The queue is bounded by the number of callers, because each waits for its result.
    pub(crate) async fn post(self: &Rc<Self>, node_index: usize, item: String) -> io::Result<Accepted> {
        let number = node_index % self.queues.len();
        let queue = &self.queues[number];
        let (sender, receiver) = oneshot::channel();
        queue.waiting.borrow_mut().push_back(QueuedItem { item, sender });
        if queue.in_flight.get() < IN_FLIGHT_MAX {
            queue.in_flight.set(queue.in_flight.get() + 1);
            tokio::task::spawn_local(Rc::clone(self).drain_queue(number));
        }
        receiver.await.map_err(io::Error::other)?
    }

    /// Sends batches until the node's queue is empty.
    async fn drain_queue(self: Rc<Self>, number: usize) {
        let queue = &self.queues[number];
        loop {
            // Let other ready tasks enqueue their items first.
            tokio::task::yield_now().await;
            let batch: Vec<QueuedItem> = {
                let mut waiting = queue.waiting.borrow_mut();
                let count = waiting.len().min(self.batch_max);
                waiting.drain(..count).collect()
            };
            if batch.is_empty() {
                break;
            }
            let items: Vec<&str> = batch.iter().map(|queued| queued.item.as_str()).collect();
            let body = format!(r#"{{"items":[{}]}}"#, items.join(","));
            let results =
                self.publisher.post(number, "/v1/engagements", &body).await.and_then(|response| read(&response.body, batch.len()));
            for (index, queued) in batch.into_iter().enumerate() {
                let result = match &results {
                    Ok(accepted) => Ok(accepted[index]),
                    Err(error) => Err(error.kind().into()),
                };
                // The receiver is gone once the run has ended.
                let _ = queued.sender.send(result);
            }
        }
        queue.in_flight.set(queue.in_flight.get() - 1);
    }
}

/// Parses the per-item results of a batch response.
fn read(body: &[u8], count: usize) -> io::Result<Vec<Accepted>> {
    let read: Results<'_> = serde_json::from_slice(body).map_err(|_| io::Error::from(io::ErrorKind::InvalidData))?;
    if read.results.len() != count {
        return Err(io::ErrorKind::InvalidData.into());
    }
    Ok(read.results.iter().map(|one| if matches!(one.status, "queued" | "duplicate") { Accepted::Yes } else { Accepted::No }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_response_needs_one_result_per_item() {
        let body = br#"{"results":[{"user":"u","id":"a","status":"queued"},{"user":"u","status":"error","code":"overloaded"},{"status":"duplicate"}]}"#;
        assert_eq!(read(body, 3).unwrap(), [Accepted::Yes, Accepted::No, Accepted::Yes]);
        assert!(read(body, 2).is_err());
        assert!(read(b"busy", 1).is_err());
    }
}
