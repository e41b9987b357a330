//! Collects the state of the nodes, lines and user, which the page polls a few times per second.

use std::sync::atomic::Ordering;

use futures_util::future::join_all;
use serde::Serialize;
use tokio::time::timeout;

use super::proxies::Proxy;
use super::site::Shared;
use super::start::LEASE;
use super::user::{self, USER};
use crate::client::{Api, Cluster, UserDevice};
use crate::tools::local_cluster::{Fleet, Process, RESPONSE_TIMEOUT, is_ready};

/// The response to `GET /demo/state`.
#[derive(Debug, Serialize)]
pub(super) struct View {
    user: &'static str,
    lease_ms: u64,
    nodes: Vec<NodeView>,
    /// The node that owns the user. `None` if there is no owner or it is unknown.
    owner: Option<String>,
    shard: Option<u32>,
    devices: Vec<DeviceView>,
    /// When the user was last erased, in milliseconds since the Unix epoch.
    forgotten_at: u64,
    /// The user's connected devices according to the owner. `None` if unknown.
    connected: Option<Vec<UserDevice>>,
}

#[derive(Debug, Serialize)]
struct NodeView {
    name: String,
    url: String,
    state: NodeState,
    pid: Option<u32>,
    /// Number of shards that the node leads.
    leads: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum NodeState {
    Up,
    /// The process is running but not ready yet.
    Starting,
    Down,
}

#[derive(Debug, Serialize)]
struct DeviceView {
    device: &'static str,
    is_cut: bool,
    lines: Vec<Proxy>,
}

/// Queries the nodes for the current state.
pub(super) async fn collect(shared: &Shared) -> View {
    let nodes = &shared.nodes;
    let states = join_all(nodes.all().map(|(process, api)| state(process, api))).await;
    let first_up = nodes.all().zip(&states).find(|(_, state)| **state == NodeState::Up).map(|((_, api), _)| api);
    let (cluster, user) = match first_up {
        Some(api) => {
            let (cluster, user) = tokio::join!(timeout(RESPONSE_TIMEOUT, api.cluster()), timeout(RESPONSE_TIMEOUT, api.user(USER)));
            (cluster.ok().and_then(Result::ok), user.ok().and_then(Result::ok))
        }
        None => (None, None),
    };
    // A user's shard never changes, so the cached value is valid while no node responds.
    let shard = user.as_ref().map(|user| *shared.shard.get_or_init(|| user.shard)).or_else(|| shared.shard.get().copied());
    View {
        user: USER,
        lease_ms: u64::try_from(LEASE.as_millis()).unwrap_or(u64::MAX),
        nodes: views(nodes, &states, cluster.as_ref()),
        owner: cluster.as_ref().zip(shard).and_then(|(cluster, shard)| owner(nodes, cluster, shard)),
        shard,
        devices: devices(shared),
        forgotten_at: shared.forgotten_at.load(Ordering::Relaxed),
        connected: user.map(|user| user.devices),
    }
}

async fn state(process: &Process, api: &Api) -> NodeState {
    match process.is_running() {
        false => NodeState::Down,
        true if is_ready(api).await => NodeState::Up,
        true => NodeState::Starting,
    }
}

/// Returns the shard's leader if it is running. Other nodes may still report a leader that was just killed.
fn owner(nodes: &Fleet, cluster: &Cluster, shard: u32) -> Option<String> {
    let leader = cluster.shards.iter().find(|known| known.shard == shard)?.leader.clone()?;
    nodes.named(&leader)?.is_running().then_some(leader)
}

fn views(nodes: &Fleet, states: &[NodeState], cluster: Option<&Cluster>) -> Vec<NodeView> {
    let view = |(process, state): (&Process, NodeState)| {
        let settings = process.settings();
        let leads = |cluster: &Cluster| cluster.nodes.iter().find(|node| node.name == settings.name).map(|node| node.leaders);
        NodeView {
            name: settings.name.clone(),
            url: settings.url(),
            state,
            pid: process.id(),
            leads: cluster.filter(|_| state == NodeState::Up).and_then(leads),
        }
    };
    nodes.all().map(|(process, _)| process).zip(states.iter().copied()).map(view).collect()
}

fn devices(shared: &Shared) -> Vec<DeviceView> {
    let view =
        |device: &super::proxies::Device| DeviceView { device: device.name, is_cut: device.wire.is_cut(), lines: device.lines.clone() };
    shared.lines.all().iter().map(view).collect()
}

/// Looks up the user's shard. Called once at startup.
pub(super) async fn shard(nodes: &Fleet) -> Option<u32> {
    let (_, api) = nodes.running().next()?;
    timeout(RESPONSE_TIMEOUT, user::shard(api)).await.ok().flatten()
}
