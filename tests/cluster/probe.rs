//! Probes: one user per shard, whose device acks step after step and measures the latency. An unexpected message fails
//! the test.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engage::util::clock;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::cluster::Cluster;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::network::NodeIndex;
use crate::support::wait::pass;

/// The maximum number of steps in an engagement.
const STEPS: u32 = 100;

/// The number of user IDs to try in order to find one on each shard.
const NAMES_MAX: usize = 500;

/// The pause between acks in [`Probe::ack_until`].
const PAUSE: Duration = Duration::from_millis(5);

/// A user on a known shard, with one device.
pub struct Probe {
    pub user: String,
    pub shard: usize,
    api: Api,
    device: Option<Device>,
    offer: Value,
    step: u32,
}

impl Probe {
    /// Returns one unconnected probe per shard.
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
            let shard = usize::try_from(shard).expect("the shard fits in usize");
            probes[shard].get_or_insert(Probe { user, shard, api: api.clone(), device: None, offer, step: 0 });
        }
        probes.into_iter().map(|probe| probe.expect("a user on each shard")).collect()
    }

    /// Closes any previous connection, connects to a node and reads the pending offer.
    pub async fn connect(&mut self, cluster: &Cluster, index: NodeIndex) {
        if let Some(device) = self.device.take() {
            device.close().await;
        }
        let member = cluster.member(index);
        self.api = member.admin();
        let mut device = Hello::new(&self.user, "probe").connect_to(&member.address()).await;
        let offers = device.offers_until_caught_up().await;
        assert_eq!(offers.len(), 1, "a probe must have exactly one offer: {offers:?}");
        self.step = u32::try_from(offers[0]["step"].as_u64().expect("a step")).expect("the step fits in u32") - 1;
        self.offer = offers[0].clone();
        self.device = Some(device);
    }

    /// Acks the next step and returns how long its confirm took. Any other message fails the test.
    pub async fn ack(&mut self) -> Duration {
        let device = self.device.as_mut().expect("the probe is connected");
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

    /// Keeps acking until `should_stop` is set. Returns the probe and its slowest ack.
    pub async fn ack_until(mut self, should_stop: Arc<AtomicBool>) -> (Probe, Duration) {
        let mut slowest = Duration::ZERO;
        while !should_stop.load(Ordering::Relaxed) {
            slowest = slowest.max(self.ack().await);
            pass(PAUSE).await;
        }
        (self, slowest)
    }
}

/// Publishes an engagement with many steps. Returns the response, which has the same key fields as an offer.
async fn publish(api: &Api, user: &str) -> Value {
    api.queue(user, &json!({"id": fresh("steps"), "payload": 1, "steps": STEPS})).await
}

/// Returns a user with one pending delivery, on a shard that one of `owners` leads.
pub async fn user_owned_by(cluster: &Cluster, owners: &[NodeIndex]) -> String {
    let probes = Probe::for_each_shard(cluster).await;
    let view = cluster.until_balanced().await;
    let names: Vec<String> = owners.iter().map(|index| cluster.name(*index)).collect();
    let is_owned = |probe: &&Probe| names.iter().any(|name| view.leader(probe.shard) == Some(name.as_str()));
    probes.iter().find(is_owned).expect("each node leads a shard").user.clone()
}
