//! The seeds: the addresses of members that `engage join` is given. A name may stand for many nodes, this one among them. Tells who lives there, and asks them to be taken in;
//! decides nothing about a cluster.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::join_all;
use tokio::runtime::Handle;
use tracing::error;

use super::NodeError;
use super::forming::Forming;
use super::joining::JoinTransport;
use super::parts::LinkKeys;
use super::roster::LinkRoster;
use crate::cluster::directory::Directory;
use crate::cluster::links::{Answering, GuestConfig, GuestError, Host, Seen, Starting, ask_as_guest, hosts_at, look_at};
use crate::cluster::membership::wire::{JoinError, read_answer};
use crate::cluster::meta::Settings;
use crate::config::Config;
use crate::ports::joining::Watcher;
use crate::shard::{Home, Identity};

/// Who lives at a seed says so within a moment, or is not waited for: a node with data can start without.
const HANDSHAKE_TIMEOUT_MS: u64 = 500;
/// Between two looks at the seeds, while a member is missing. Each is longer than the one before.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// See the head of the file.
pub(super) struct Seeds {
    addresses: Vec<String>,
    /// Where members were seen. What else is at the seeds may be about to join, and give no answer.
    members: Vec<String>,
    /// What the others know this node by.
    own_name: String,
    /// Members of other clusters that the log has named, by their addresses.
    strangers: BTreeMap<String, String>,
    guest: GuestConfig,
}

impl Seeds {
    /// For a node that listens for others at `listening`.
    pub(super) fn new(addresses: Vec<String>, config: &Config, keys: LinkKeys, listening: SocketAddr) -> Seeds {
        let mut guest = GuestConfig::new(keys.secret, "unnamed".to_owned(), config.node.name.clone());
        (guest.tls, guest.listening) = (keys.tls, Some(listening));
        let own_name = config.cluster_address(listening.port());
        Seeds { addresses, members: Vec::new(), own_name, strangers: BTreeMap::new(), guest }
    }

    /// How a cluster comes to be where there is none: of so many founders at least, with these settings.
    pub(super) fn forming(&self, expect: usize, settings: Settings, progress: Watcher) -> Forming {
        let (names, own_name) = (self.addresses.clone(), self.own_name.clone());
        Forming { expect, names, own_name, settings, guest: self.in_haste(), progress }
    }

    fn in_haste(&self) -> GuestConfig {
        GuestConfig { handshake_timeout_ms: HANDSHAKE_TIMEOUT_MS, answer_timeout_ms: HANDSHAKE_TIMEOUT_MS, ..self.guest.clone() }
    }

    /// All of them, for people.
    pub(super) fn names(&self) -> String {
        self.addresses.join(", ")
    }

    /// The members that answer there now, this one apart.
    pub(super) async fn hosts(&self) -> Vec<Host> {
        let guest = self.in_haste();
        join_all(self.addresses.iter().map(|address| hosts_at(address, &guest))).await.into_iter().flatten().collect()
    }

    /// The members that answer there now, and those that are only starting. Who has its port already and says nothing yet is waited for a little longer.
    pub(super) async fn look(&self) -> (Vec<Host>, Vec<Host>) {
        let guest = GuestConfig { answer_timeout_ms: HANDSHAKE_TIMEOUT_MS, ..self.guest.clone() };
        let places = join_all(self.addresses.iter().map(|address| look_at(address, &guest))).await;
        let (mut members, mut starting) = (Vec::new(), Vec::new());
        for place in places.into_iter().flatten().flatten() {
            match place.seen {
                Seen::Member(host) => members.push(host),
                Seen::Starting(host) => starting.push(host),
                Seen::Itself | Seen::Unformed { .. } | Seen::Nobody { .. } => {}
            }
        }
        (members, starting)
    }

    /// Says at this node's port that it is this member, and starts.
    ///
    /// # Errors
    /// [`NodeError::ClusterListen`].
    pub(super) fn answer_as(&self, identity: &Identity, listener: &TcpListener, runtime: &Handle) -> Result<Answering, NodeError> {
        let starting = Starting {
            secret: self.guest.secret.clone(),
            tls: self.guest.tls.clone(),
            cluster_id: identity.cluster_id.clone(),
            node: identity.node_id,
            uuid: identity.node_uuid.clone(),
            name: self.guest.name.clone(),
        };
        let refused = |error| NodeError::ClusterListen { address: self.guest.listening.expect("it listens"), error };
        starting.answer(listener, runtime).map_err(refused)
    }

    /// Makes sure that all members that were seen belong to one cluster, and to that of this node, where it has data: two clusters that serve the same people would each keep their
    /// promises, and together break them. A member whose own cluster answers, too, goes on with that: it has done nothing wrong. From now on these members are asked first.
    ///
    /// # Errors
    /// [`NodeError::OtherCluster`], [`NodeError::NeverServed`], [`NodeError::SeedsDiffer`].
    pub(super) fn meet(&mut self, mut hosts: Vec<Host>, home: &Home, data_dir: &Path) -> Result<(), NodeError> {
        let Some(first) = hosts.first() else { return Ok(()) };
        let ours = home.identity().map(|identity| identity.cluster_id);
        let wanted = ours.as_ref().unwrap_or(&first.cluster_id).clone();
        if let Some(host) = hosts.iter().find(|host| host.cluster_id != wanted) {
            let word = |host: &Host| format!("{} at {}", host.name, host.address);
            let Some(ours) = ours else {
                let word = |host: &Host| format!("{} to {}", word(host), host.cluster_id);
                return Err(NodeError::SeedsDiffer { one: word(first), other: word(host) });
            };
            if hosts.iter().all(|host| host.cluster_id != wanted) {
                let (data_dir, peer, theirs) = (data_dir.to_owned(), word(host), host.cluster_id.clone());
                // What was restored must not give way to the cluster that it is to replace.
                return Err(match home.is_founding() {
                    true => NodeError::NeverServed { data_dir, ours, peer, theirs },
                    false => NodeError::OtherCluster { data_dir, ours, peer, theirs },
                });
            }
        }
        for stranger in hosts.extract_if(.., |host| host.cluster_id != wanted) {
            note_stranger(&mut self.strangers, stranger, &wanted);
        }
        // Who joined last may not have found the others yet.
        hosts.sort_by_key(|host| host.node);
        hosts.dedup_by_key(|host| host.node);
        self.members = hosts.into_iter().map(|host| host.address).collect();
        Ok(())
    }

    /// Looks for members at the seeds whenever there is one without a link, for as long as it is polled: all of them may have moved.
    pub(super) async fn look_out(self: Arc<Self>, cluster_id: String, directory: Arc<Directory>, roster: Arc<LinkRoster>) {
        let mut pause = FIRST_PAUSE;
        let mut strangers = self.strangers.clone();
        loop {
            if !roster.is_anybody_missing(&directory) {
                pause = FIRST_PAUSE;
                tokio::time::sleep(LONGEST_PAUSE / 10).await;
                continue;
            }
            for host in self.hosts().await {
                if host.cluster_id == cluster_id {
                    strangers.remove(&host.address);
                    roster.found(host.node, &host.address, &directory);
                } else {
                    note_stranger(&mut strangers, host, &cluster_id);
                }
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }
}

/// Logs, once, that a member of another cluster was seen.
fn note_stranger(strangers: &mut BTreeMap<String, String>, stranger: Host, own_cluster: &str) {
    let Host { cluster_id: theirs, name, address, .. } = stranger;
    if strangers.insert(address.clone(), theirs.clone()).as_ref() != Some(&theirs) {
        error!(
            peer = name,
            address,
            its_cluster = theirs,
            own_cluster,
            "a peer that this node was to join belongs to another cluster; two that serve the same people break each other's promises; hint: end one of them"
        );
    }
}

#[async_trait]
impl JoinTransport for Seeds {
    /// The first that answers counts. One after the other: who doesn't know the secret that it is proven has the next one proven another. Where nobody answers, it tells what can't
    /// be helped by waiting, if there is such a thing.
    async fn ask(&self, node_uuid: &str, body: Bytes) -> Result<Bytes, GuestError> {
        let guest = GuestConfig { node_uuid: node_uuid.to_owned(), ..self.guest.clone() };
        let (mut failed, mut not_now) = (None, None);
        for address in self.members.iter().chain(&self.addresses) {
            match ask_as_guest(address, &guest, body.clone()).await {
                // It may be cut off from the others, who can.
                Ok(answer) if matches!(read_answer(&answer), Err(JoinError::NotNow)) => not_now = Some(answer),
                Ok(answer) => return Ok(answer),
                Err(error) if failed.as_ref().is_none_or(|failed: &GuestError| !failed.is_final()) => failed = Some(error),
                Err(_) => {}
            }
        }
        not_now.ok_or_else(|| failed.expect("the command line wants a seed at least"))
    }
}
