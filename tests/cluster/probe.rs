//! Probes: one user for each shard with one device on a node of choice, that acks step after step and takes the time. What comes unasked fails the test.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engage::clock;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::cluster::Cluster;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::network::Place;
use crate::support::wait::pass;

/// Steps of an engagement, the most there can be.
const STEPS: u32 = 100;

/// So many names are tried at most for a user on each shard.
const NAMES_MAX: usize = 500;

/// Between two acks of a probe that goes on by itself.
const PAUSE: Duration = Duration::from_millis(5);

/// A user of a shard, with one device.
pub struct Probe {
    pub user: String,
    pub shard: usize,
    api: Api,
    device: Option<Device>,
    offer: Value,
    step: u32,
}

impl Probe {
    /// One for each shard, not yet connected.
    pub async fn for_each_shard(cluster: &Cluster) -> Vec<Probe> {
        let (api, shards) = (cluster.admin(), cluster.view().await.shards().len());
        let mut probes: Vec<Option<Probe>> = (0..shards).map(|_| None).collect();
        for _ in 0..NAMES_MAX {
            if probes.iter().all(Option::is_some) {
                break;
            }
            let user = fresh("probe");
            let offer = publish(&api, &user).await;
            let shard = api.get(&format!("/v1/users/{user}")).await.ok(200)["shard"].as_u64().expect("a shard");
            let shard = usize::try_from(shard).expect("there are few");
            probes[shard].get_or_insert(Probe { user, shard, api: api.clone(), device: None, offer, step: 0 });
        }
        probes.into_iter().map(|probe| probe.expect("a user on each shard")).collect()
    }

    /// Connects its device to a node, and takes what waits for it. A connection that it had is closed.
    pub async fn connect(&mut self, cluster: &Cluster, place: Place) {
        if let Some(device) = self.device.take() {
            device.close().await;
        }
        let member = cluster.member(place);
        self.api = member.admin();
        let mut device = Hello::new(&self.user, "probe").say_to(&member.address()).await;
        let offers = device.offers_until_caught_up().await;
        assert_eq!(offers.len(), 1, "one engagement waits for a probe: {offers:?}");
        self.step = u32::try_from(offers[0]["step"].as_u64().expect("a step")).expect("steps are few") - 1;
        self.offer = offers[0].clone();
        self.device = Some(device);
    }

    /// Acks the next step and returns how long its confirm took. Any other message fails the test.
    pub async fn ack(&mut self) -> Duration {
        let device = self.device.as_mut().expect("it was connected");
        self.step += 1;
        let sent = clock::monotonic();
        let confirm = device.ack(&self.offer, self.step).await;
        let took = clock::monotonic() - sent;
        assert_eq!(confirm["step"], self.step, "{confirm}");
        if self.step == STEPS {
            publish(&self.api, &self.user).await;
            self.offer = device.expect("offer").await;
            self.step = 0;
        }
        took
    }

    /// Keeps acking until `enough` is set. Returns the probe and its slowest ack.
    pub async fn go_on(mut self, enough: Arc<AtomicBool>) -> (Probe, Duration) {
        let mut slowest = Duration::ZERO;
        while !enough.load(Ordering::Relaxed) {
            slowest = slowest.max(self.ack().await);
            pass(PAUSE).await;
        }
        (self, slowest)
    }
}

/// Publishes an engagement of many steps; its key, as an offer names it.
async fn publish(api: &Api, user: &str) -> Value {
    api.queue(user, &json!({"id": fresh("steps"), "payload": 1, "steps": STEPS})).await
}
