//! Builds and sends `/v1/batch` requests that resemble those of Segment's server SDKs.

use std::ops::Range;

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::client::Api;
use crate::tools::bench::BenchError;

/// Concurrent requests.
pub(super) const REQUESTS_MAX: usize = 8;
/// The number of attributes that [`identify`] sets.
pub(super) const ATTRIBUTE_COUNT: usize = 10;
const SENT_AT: &str = "2026-06-01T09:30:00.000Z";

/// Returns a 36-byte user ID, the size of a UUID.
pub(super) fn user_id(number: usize) -> String {
    format!("{number:08x}-0000-4000-8000-00000000000a")
}

/// Builds a `track` item for an event that no campaign names.
pub(super) fn track(user: &str, number: usize) -> Value {
    let rng = &mut StdRng::seed_from_u64(number as u64);
    let mut item = item("track", user, number);
    item["event"] = json!(pick(rng, &["Product Viewed", "Product Added", "Cart Viewed", "Products Searched", "Report Exported"]));
    item["properties"] = json!({
        "product_id": format!("sku-{}", rng.random_range(10_000..100_000)),
        "category": pick(rng, &["books", "games", "kitchen", "outdoor"]),
        "price": f64::from(rng.random_range(100..20_000_u32)) / 100.0,
        "currency": "EUR",
        "quantity": rng.random_range(1..5),
        "url": format!("https://shop.example.com/products/{number}"),
    });
    item
}

/// Builds an `identify` item. No user has signed up after 2025, has 200 seats or more, or runs a version other than 4.
pub(super) fn identify(user: &str, number: usize) -> Value {
    let rng = &mut StdRng::seed_from_u64(number as u64);
    let date = format!("{}-{:02}-{:02}", rng.random_range(2020..2026), rng.random_range(1..13), rng.random_range(1..29));
    let time = format!("{:02}:{:02}:{:02}", rng.random_range(0..24), rng.random_range(0..60), rng.random_range(0..60));
    let company = pick(rng, &["Northwind Traders", "Acme Labs", "Globex", "Initech Software"]);
    let mut item = item("identify", user, number);
    // As in an import, each user has other write times. Those of a message that was just sent would take no memory.
    item["timestamp"] = json!(format!("{date}T{time}Z"));
    item["traits"] = json!({
        "plan": pick(rng, &["free", "starter", "pro", "enterprise"]),
        "seats": rng.random_range(1..200),
        "country": pick(rng, &["US", "DE", "GB", "FR", "BR", "IN", "JP"]),
        "language": pick(rng, &["en", "de", "fr", "pt", "ja"]),
        "role": pick(rng, &["owner", "member", "viewer"]),
        "company": format!("{company} {}", rng.random_range(1..100_000)),
        "signed_up_at": format!("{date}T{time}Z"),
        "app_version": format!("4.{}.{}", rng.random_range(0..30), rng.random_range(0..10)),
        "is_admin": rng.random_bool(0.2),
        "newsletter": rng.random_bool(0.5),
    });
    item
}

fn item(kind: &str, user: &str, number: usize) -> Value {
    json!({
        "type": kind,
        "userId": user,
        "messageId": format!("{number:08x}-0000-4000-8000-00000000000e"),
        "timestamp": SENT_AT,
        "context": {"library": {"name": "analytics-python", "version": "2.3.3"}},
        "integrations": {},
    })
}

fn pick(rng: &mut StdRng, values: &[&'static str]) -> &'static str {
    values[rng.random_range(0..values.len())]
}

/// A request body that can be sent many times.
pub(super) struct Batch {
    pub(super) body: Bytes,
    pub(super) item_count: u64,
}

impl Batch {
    pub(super) fn new(items: impl Iterator<Item = Value>) -> Batch {
        let items: Vec<String> = items.map(|item| item.to_string()).collect();
        let body = format!(r#"{{"batch":[{}],"sentAt":"{SENT_AT}"}}"#, items.join(","));
        Batch { body: Bytes::from(body), item_count: items.len() as u64 }
    }

    /// Sends the batch, and fails unless the node accepts every item.
    pub(super) async fn send(&self, api: &Api) -> Result<(), BenchError> {
        let result = api.batch(self.body.clone()).await?;
        if result.accepted == self.item_count {
            return Ok(());
        }
        let detail = result.errors.into_iter().next().map_or_else(|| "the others were ignored".to_owned(), |error| error.detail);
        Err(BenchError::BatchRejected { accepted: result.accepted, sent: self.item_count, detail })
    }
}

/// Sets the attributes of numbered users.
pub(crate) struct Identifier {
    pub(crate) api: Api,
    pub(crate) user_id: fn(usize) -> String,
    /// Items per request.
    pub(crate) batch_count: usize,
}

impl Identifier {
    /// Sends an `identify` item for each user. Passes the end of each completed batch to `progress`.
    pub(crate) async fn run(&self, users: Range<usize>, progress: &dyn Fn(usize)) -> Result<(), BenchError> {
        let last = users.end;
        let send = |first: usize| async move {
            let end = last.min(first + self.batch_count);
            let batch = Batch::new((first..end).map(|number| identify(&(self.user_id)(number), number)));
            batch.send(&self.api).await.map(|()| end)
        };
        let mut sent = stream::iter(users.step_by(self.batch_count)).map(send).buffered(REQUESTS_MAX);
        while let Some(end) = sent.try_next().await? {
            progress(end);
        }
        Ok(())
    }
}
