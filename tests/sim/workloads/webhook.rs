//! The webhook workload: the client that nodes send with, and a receiver that alternates between healthy and faulty
//! modes. The receiver records every outcome that it accepts.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use engage::services::webhooks::{Outgoing, Post, Received};
use engage::tools::history::record::Event;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::context::{Context, Phase, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::network::message::{Address, CLIENT_HOST, Message};
use crate::network::net::Net;
use crate::network::pending::PendingRequests;
use crate::workloads::caller::Caller;

/// The name of the webhook.
pub const NAME: &str = "crm";
/// Matches the timeout of the real client.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the receiver stays in one mode.
const MODE_MS: std::ops::Range<u64> = 500..6_000;
const MODES: [Mode; 8] = [Mode::Well, Mode::Well, Mode::Well, Mode::Slow, Mode::Mute, Mode::Away, Mode::Broken, Mode::Busy];

/// Sends a node's webhook requests to the simulated receiver.
pub struct SimWebhookClient {
    net: Net,
    address: Address,
    reaches_receiver: bool,
    pending: PendingRequests<Option<Received>>,
}

impl SimWebhookClient {
    pub fn new(net: Net, address: Address, reaches_receiver: bool) -> Arc<SimWebhookClient> {
        Arc::new(SimWebhookClient { net, address, reaches_receiver, pending: PendingRequests::default() })
    }

    /// Completes a request. `received` is `None` if the connection failed.
    pub fn complete(&self, id: u64, received: Option<Received>) {
        self.pending.complete(id, received);
    }
}

#[async_trait]
impl Post for SimWebhookClient {
    fn check(&self, _: &str) -> Result<(), String> {
        Ok(())
    }

    async fn post(&self, outgoing: Outgoing) -> Result<Received, String> {
        if !self.reaches_receiver {
            return Err("connection refused".to_owned());
        }
        let send = |id| self.net.send_unordered((self.address, CLIENT_HOST), Message::WebhookRequest { from: self.address, id, outgoing });
        let received = self.pending.request(send, RESPONSE_TIMEOUT).await.ok_or("no answer in time")?;
        received.ok_or_else(|| "connection refused".to_owned())
    }
}

/// The receiver's current behavior. The variant names are part of the coverage counters, as in `hook_slow`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// Accepts the request and responds promptly.
    Well,
    /// Accepts the request, but usually responds after the sender's timeout.
    Slow,
    /// Accepts the request, but never responds.
    Mute,
    /// Rejects the connection.
    Away,
    /// Responds with 500.
    Broken,
    /// Responds with 429 and `Retry-After`.
    Busy,
}

/// Builds the request that creates or updates the webhook.
pub fn put() -> Request {
    let body = json!({"url": "https://crm.example/engage", "batch": 50});
    Request { method: "PUT", path: format!("/v1/webhooks/{NAME}"), body: Some(body) }
}

/// Starts the receiver, and creates the webhook as soon as the cluster is available.
pub async fn run(context: Context, seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    tokio::task::spawn_local(receive(context.clone(), rng));
    while context.is_active() {
        match caller.attempt(&put()).await {
            Ok(response) if matches!(response.status, 200 | 201) => return context.record(Event::Hooked { hook: NAME.to_owned() }),
            Ok(response) if response.status < 500 && response.status != 429 => {
                return context.report_violation(format!("creating the webhook failed: {}", String::from_utf8_lossy(&response.body)));
            }
            _ => sleep_ms(300).await,
        }
    }
}

async fn receive(context: Context, mut rng: StdRng) {
    let mut requests = context.client_net().take_webhook_requests();
    let (mut mode, mut until_us) = (Mode::Well, 0);
    while let Some((from, id, outgoing)) = requests.recv().await {
        if context.now_us() >= until_us {
            mode = *MODES.choose(&mut rng).expect("the list is not empty");
            until_us = context.now_us() + rng.random_range(MODE_MS) * 1_000;
        }
        // The receiver is healthy after the active phase.
        let mode = if context.phase() == Phase::Active { mode } else { Mode::Well };
        let (quick_ms, slow_ms) = (rng.random_range(0..50), rng.random_range(5_000..40_000));
        let context = context.clone();
        tokio::task::spawn_local(async move {
            let status = |status| Some(Received { status, retry_after: None, cause: None });
            let received = match mode {
                Mode::Well | Mode::Slow | Mode::Mute => {
                    record_outcomes(&context, &outgoing);
                    status(200)
                }
                Mode::Away => None,
                Mode::Broken => status(500),
                Mode::Busy => Some(Received { status: 429, retry_after: Some(Duration::from_millis(slow_ms)), cause: None }),
            };
            coverage::count(&format!("hook_{mode:?}").to_lowercase());
            sleep_ms(if mode == Mode::Slow { slow_ms } else { quick_ms }).await;
            if mode != Mode::Mute {
                context.client_net().respond_to_webhook((from, id), received);
            }
        });
    }
}

fn record_outcomes(context: &Context, outgoing: &Outgoing) {
    let body: Value = serde_json::from_slice(&outgoing.body).expect("the webhook body is JSON");
    for outcome in body["data"].as_array().expect("the webhook body has outcomes") {
        let cursor = outcome["cursor"].as_str().expect("each outcome has a cursor").to_owned();
        context.record(Event::Received { hook: NAME.to_owned(), cursor });
    }
}
