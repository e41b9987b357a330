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
pub(super) struct Inbox {
    publisher: Rc<Publisher>,
    places: Vec<NodeQueue>,
    /// Maximum items per request.
    batch_max: usize,
}

/// The publishes waiting for one node.
#[derive(Default)]
struct NodeQueue {
    waiting: RefCell<VecDeque<Envelope>>,
    in_flight: Cell<usize>,
}

struct Envelope {
    /// An item of the request, as JSON.
    item: String,
    answer: oneshot::Sender<io::Result<Taken>>,
}

/// Whether a node accepted an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Taken {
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

impl Inbox {
    pub(super) fn new(publisher: Rc<Publisher>, place_count: usize, batch_max: usize) -> Inbox {
        Inbox { publisher, places: (0..place_count).map(|_| NodeQueue::default()).collect(), batch_max }
    }

    /// Sends an item in the next batch. After an error, the item may or may not have been accepted.
    ///
    /// The queue is bounded by the number of callers, because each waits for its result.
    pub(super) async fn post(self: &Rc<Self>, place: usize, item: String) -> io::Result<Taken> {
        let number = place % self.places.len();
        let place = &self.places[number];
        let (answer, answered) = oneshot::channel();
        place.waiting.borrow_mut().push_back(Envelope { item, answer });
        if place.in_flight.get() < IN_FLIGHT_MAX {
            place.in_flight.set(place.in_flight.get() + 1);
            tokio::task::spawn_local(Rc::clone(self).empty(number));
        }
        answered.await.map_err(io::Error::other)?
    }

    /// Sends batches until the node's queue is empty.
    async fn empty(self: Rc<Self>, number: usize) {
        let place = &self.places[number];
        loop {
            // Let other ready tasks enqueue their items first.
            tokio::task::yield_now().await;
            let envelopes: Vec<Envelope> = {
                let mut waiting = place.waiting.borrow_mut();
                let count = waiting.len().min(self.batch_max);
                waiting.drain(..count).collect()
            };
            if envelopes.is_empty() {
                break;
            }
            let items: Vec<&str> = envelopes.iter().map(|envelope| envelope.item.as_str()).collect();
            let body = format!(r#"{{"items":[{}]}}"#, items.join(","));
            let answers =
                self.publisher.post(number, "/v1/engagements", &body).await.and_then(|answer| read(&answer.body, envelopes.len()));
            for (place, envelope) in envelopes.into_iter().enumerate() {
                let answer = match &answers {
                    Ok(taken) => Ok(taken[place]),
                    Err(error) => Err(error.kind().into()),
                };
                // The receiver is gone once the run has ended.
                let _ = envelope.answer.send(answer);
            }
        }
        place.in_flight.set(place.in_flight.get() - 1);
    }
}

/// Parses the per-item results of a batch response.
fn read(body: &[u8], count: usize) -> io::Result<Vec<Taken>> {
    let read: Results<'_> = serde_json::from_slice(body).map_err(|_| io::Error::from(io::ErrorKind::InvalidData))?;
    if read.results.len() != count {
        return Err(io::ErrorKind::InvalidData.into());
    }
    Ok(read.results.iter().map(|one| if matches!(one.status, "queued" | "duplicate") { Taken::Yes } else { Taken::No }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_response_needs_one_result_per_item() {
        let body = br#"{"results":[{"user":"u","id":"a","status":"queued"},{"user":"u","status":"error","code":"overloaded"},{"status":"duplicate"}]}"#;
        assert_eq!(read(body, 3).unwrap(), [Taken::Yes, Taken::No, Taken::Yes]);
        assert!(read(body, 2).is_err());
        assert!(read(b"busy", 1).is_err());
    }
}
