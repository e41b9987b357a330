//! Seeds are the member addresses passed to `engage join`. A name may resolve to several nodes, including this one.
//! This module probes the seeds and sends join requests to them.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tracing::error;

use super::NodeError;
use super::bootstrap::Bootstrap;
use super::joining::JoinTransport;
use super::member_addresses::LinkRoster;
use super::wiring::LinkKeys;
use crate::cluster::directory::Directory;
use crate::cluster::links::{
    JoinerConfig, JoinerError, NodeInfo, ProbeResult, Starting, StartupListener, members_at, probe_address, send_join_request,
};
use crate::cluster::membership::wire::{JoinError, decode_join_response};
use crate::cluster::meta::Settings;
use crate::config::Config;
use crate::interfaces::joining::Watcher;
use crate::runtime::Runtime;
use crate::shard::{Home, Identity};
use crate::util::backoff::Backoff;

/// The timeouts of a probe. They are short because a node with data can start without its seeds. The handshake includes
/// that of TLS, for which a new process first has to seed its random numbers.
const HANDSHAKE_TIMEOUT_MS: u64 = 1_000;
const ANSWER_TIMEOUT_MS: u64 = 500;
/// The backoff between probes while a member is missing.
const BACKOFF_MIN: Duration = Duration::from_millis(250);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// The seed addresses and the results of probing them.
pub(super) struct Seeds {
    addresses: Vec<String>,
    /// Addresses at which members were seen. Other seeds may be about to join and may not respond.
    members: Vec<String>,
    /// This node's advertised cluster address.
    own_name: String,
    /// The cluster ID, by address, of foreign members that have already been logged.
    foreign_members: BTreeMap<String, String>,
    joiner: JoinerConfig,
}

impl Seeds {
    /// `listening` is the bound address of this node's cluster port.
    pub(super) fn new(addresses: Vec<String>, config: &Config, keys: LinkKeys, listening: SocketAddr) -> Seeds {
        let mut joiner = JoinerConfig::new(keys.secret, "unnamed".to_owned(), config.node.name.clone());
        (joiner.tls, joiner.listening) = (keys.tls, Some(listening));
        let own_name = config.cluster_address(listening.port());
        Seeds { addresses, members: Vec::new(), own_name, foreign_members: BTreeMap::new(), joiner }
    }

    /// Prepares a bootstrap with at least `expect` nodes and the given settings.
    pub(super) fn bootstrap(&self, expect: usize, settings: Settings, progress: Watcher) -> Bootstrap {
        let (names, own_name) = (self.addresses.clone(), self.own_name.clone());
        Bootstrap { expect, names, own_name, settings, joiner: self.probe_config(), progress }
    }

    fn probe_config(&self) -> JoinerConfig {
        JoinerConfig { handshake_timeout_ms: HANDSHAKE_TIMEOUT_MS, answer_timeout_ms: ANSWER_TIMEOUT_MS, ..self.joiner.clone() }
    }

    /// Returns the addresses for display.
    pub(super) fn names(&self) -> String {
        self.addresses.join(", ")
    }

    /// Returns the members that currently respond at the seeds, excluding this node.
    pub(super) async fn hosts(&self) -> Vec<NodeInfo> {
        let joiner = self.probe_config();
        join_all(self.addresses.iter().map(|address| members_at(address, &joiner))).await.into_iter().flatten().collect()
    }

    /// Returns the responding members and the nodes that are still starting. Allows more time for a node that has bound
    /// its port but does not respond yet.
    pub(super) async fn probe(&self) -> (Vec<NodeInfo>, Vec<NodeInfo>) {
        let joiner = JoinerConfig { answer_timeout_ms: ANSWER_TIMEOUT_MS, ..self.joiner.clone() };
        let probes = join_all(self.addresses.iter().map(|address| probe_address(address, &joiner))).await;
        let (mut members, mut starting) = (Vec::new(), Vec::new());
        for probe in probes.into_iter().flatten().flatten() {
            match probe.seen {
                ProbeResult::Member(host) => members.push(host),
                ProbeResult::Starting(host) => starting.push(host),
                ProbeResult::Itself | ProbeResult::Unformed { .. } | ProbeResult::Nobody { .. } => {}
            }
        }
        (members, starting)
    }

    /// Responds to probes on the cluster port with this node's identity, marked as starting.
    ///
    /// # Errors
    /// Returns [`NodeError::ClusterListen`] if the listener cannot be used.
    pub(super) fn respond_as(&self, identity: &Identity, listener: &TcpListener, runtime: &Runtime) -> Result<StartupListener, NodeError> {
        let starting = Starting {
            secret: self.joiner.secret.clone(),
            tls: self.joiner.tls.clone(),
            cluster_id: identity.cluster_id.clone(),
            node: identity.node_id,
            uuid: identity.node_uuid.clone(),
            name: self.joiner.name.clone(),
        };
        let listen_error = |error| NodeError::ClusterListen { address: self.joiner.listening.expect("the listen address is set"), error };
        starting.start_listener(listener, runtime).map_err(listen_error)
    }

    /// Checks that all hosts belong to one cluster, which must be this node's cluster if it has data. Two clusters that
    /// serve the same users would together break the delivery guarantees. If this node's own cluster also responds,
    /// foreign hosts are only logged. Later join requests go to these hosts first.
    ///
    /// # Errors
    /// Returns [`NodeError::OtherCluster`], [`NodeError::NeverServed`] or [`NodeError::SeedsDiffer`].
    pub(super) fn check_hosts(&mut self, mut hosts: Vec<NodeInfo>, home: &Home, data_dir: &Path) -> Result<(), NodeError> {
        let Some(first) = hosts.first() else { return Ok(()) };
        let ours = home.identity().map(|identity| identity.cluster_id);
        let expected = ours.as_ref().unwrap_or(&first.cluster_id).clone();
        if let Some(host) = hosts.iter().find(|host| host.cluster_id != expected) {
            let Some(ours) = ours else {
                let describe = |host: &NodeInfo| format!("{} in {}", describe(host), host.cluster_id);
                return Err(NodeError::SeedsDiffer { one: describe(first), other: describe(host) });
            };
            if hosts.iter().all(|host| host.cluster_id != expected) {
                let (data_dir, peer, theirs) = (data_dir.to_owned(), describe(host), host.cluster_id.clone());
                // Restored data must not be set aside in favour of the cluster that it replaces.
                return Err(match home.is_founding() {
                    true => NodeError::NeverServed { data_dir, ours, peer, theirs },
                    false => NodeError::OtherCluster { data_dir, ours, peer, theirs },
                });
            }
        }
        for foreign_member in hosts.extract_if(.., |host| host.cluster_id != expected) {
            log_foreign_member(&mut self.foreign_members, foreign_member, &expected);
        }
        // Prefer older members, because the newest may not have found its peers yet.
        hosts.sort_by_key(|host| host.node);
        hosts.dedup_by_key(|host| host.node);
        self.members = hosts.into_iter().map(|host| host.address).collect();
        Ok(())
    }

    /// Makes up for [`Seeds::check_hosts`] if no seed responded in time when the node started. Returns once the first
    /// seeds respond and all belong to another cluster, as after a restore. Never returns otherwise.
    pub(super) async fn until_other_cluster(&self, cluster_id: &str, data_dir: &Path) -> NodeError {
        let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
        while self.members.is_empty() {
            let (hosts, _starting) = self.probe().await;
            if hosts.iter().any(|host| host.cluster_id == cluster_id) {
                break;
            }
            if let Some(host) = hosts.first() {
                let (data_dir, ours) = (data_dir.to_owned(), cluster_id.to_owned());
                return NodeError::OtherCluster { data_dir, ours, peer: describe(host), theirs: host.cluster_id.clone() };
            }
            tokio::time::sleep(backoff.next_bound()).await;
        }
        std::future::pending().await
    }

    /// Probes the seeds whenever a member has no link, because all members may have changed address. Runs until
    /// cancelled.
    pub(super) async fn probe_while_members_missing(
        self: Arc<Self>,
        cluster_id: String,
        directory: Arc<Directory>,
        roster: Arc<LinkRoster>,
    ) {
        let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
        let mut foreign_members = self.foreign_members.clone();
        loop {
            if !roster.is_any_member_missing(&directory) {
                backoff.reset();
                tokio::time::sleep(BACKOFF_MAX / 10).await;
                continue;
            }
            for host in self.hosts().await {
                if host.cluster_id == cluster_id {
                    foreign_members.remove(&host.address);
                    roster.found(host.node, &host.address, &directory);
                } else {
                    log_foreign_member(&mut foreign_members, host, &cluster_id);
                }
            }
            tokio::time::sleep(backoff.next_bound()).await;
        }
    }
}

fn describe(host: &NodeInfo) -> String {
    format!("{} at {}", host.name, host.address)
}

/// Logs a member of another cluster, once per address and cluster.
fn log_foreign_member(foreign_members: &mut BTreeMap<String, String>, foreign_member: NodeInfo, own_cluster: &str) {
    let NodeInfo { cluster_id: theirs, name, address, .. } = foreign_member;
    if foreign_members.insert(address.clone(), theirs.clone()).as_ref() != Some(&theirs) {
        error!(
            peer = name,
            address,
            its_cluster = theirs,
            own_cluster,
            "a peer belongs to another cluster; two clusters that serve the same users break the delivery guarantees; hint: stop one of them"
        );
    }
}

#[async_trait]
impl JoinTransport for Seeds {
    /// Returns the first response. Seeds are tried sequentially, so that after a peer rejects one secret, the next
    /// attempt uses another. If no seed responds, a permanent error takes precedence over transient ones.
    async fn ask(&self, node_uuid: &str, body: Bytes) -> Result<Bytes, JoinerError> {
        let joiner = JoinerConfig { node_uuid: node_uuid.to_owned(), ..self.joiner.clone() };
        let (mut failed, mut not_now) = (None, None);
        for address in self.members.iter().chain(&self.addresses) {
            match send_join_request(address, &joiner, body.clone()).await {
                // This member may be cut off from the others, so try the next one.
                Ok(response) if matches!(decode_join_response(&response), Err(JoinError::NotNow)) => not_now = Some(response),
                Ok(response) => return Ok(response),
                Err(error) if failed.as_ref().is_none_or(|failed: &JoinerError| !failed.is_final()) => failed = Some(error),
                Err(_) => {}
            }
        }
        not_now.ok_or_else(|| failed.expect("the command line requires at least one seed"))
    }
}
