//! Cluster bootstrap for `engage join --expect`. Only the named bootstrap nodes can create a cluster. One of them does
//! so when all of them respond at the same time, none belongs to a cluster, and all report the same set of nodes. A
//! node that finds an existing cluster joins it.
//!
//! This cannot create two clusters. Only the node with the smallest ID in the agreed set creates one. From then on it
//! responds as a member, so no other node sees all bootstrap nodes without a cluster.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures_util::future::join_all;
use rand::RngExt as _;
use tracing::info;

use super::NodeError;
use crate::clock;
use crate::cluster::links::{GuestConfig, Host, Place, Seen, Unformed, look_at};
use crate::cluster::membership::wire::{founder_settings, not_now, read_founder_settings};
use crate::cluster::meta::{Difference, Settings};
use crate::ports::joining::{Progress, Watcher};
use crate::rng::rng;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The faster interval used once all bootstrap nodes are up, when only their agreement and the new cluster are pending.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the set of bootstrap nodes must be stable, with no contact from a member of an existing cluster. Such
/// members try to reach their peers at least this often.
const STABLE_PERIOD: Duration = Duration::from_secs(2);
/// Advertised instead of the node list after contact from a member of an existing cluster. Sent on the wire.
const LOOKED_FOR: &[u8] = b"looked for";

/// Bootstrap nodes started with the same arguments agree within this time.
const AGREED_BY: Duration = Duration::from_secs(6);

const APART: &str = "all bootstrap nodes are up but see different sets of nodes; hint: start all of them with the same --expect and the same addresses in the same order; a DNS name for several nodes must always resolve to all of them";
/// The reason for waiting when the cluster is about to be created.
pub(super) const ALL_UP: &str = "all bootstrap nodes are up";
const OLDER: &str = "members of an existing cluster are trying to reach a bootstrap node; hint: to keep that cluster, give the address of one of its members; otherwise stop them";

/// The result of the bootstrap.
#[derive(Debug)]
pub(super) enum Formed {
    /// This node must create the cluster.
    Found,
    /// These members of one or more existing clusters were found.
    Join(Vec<Host>),
}

/// The bootstrap settings of a node.
pub(super) struct Forming {
    /// The minimum number of bootstrap nodes.
    pub(super) expect: usize,
    /// Node addresses, with the bootstrap nodes first.
    pub(super) names: Vec<String>,
    /// This node's advertised cluster address.
    pub(super) own_name: String,
    /// The settings that must match on all nodes.
    pub(super) settings: Settings,
    pub(super) guest: GuestConfig,
    pub(super) progress: Watcher,
}

/// The result of probing all addresses once.
#[derive(Default)]
struct DiscoveryRound {
    is_bootstrap_node: bool,
    members: Vec<Host>,
    unformed: Vec<BootstrapNode>,
    /// Bootstrap nodes that did not respond.
    missing: Vec<String>,
    /// A permanent error from one of the missing nodes.
    refused: Option<String>,
}

/// A bootstrap node that does not belong to a cluster yet.
struct BootstrapNode {
    name: String,
    uuid: String,
    says: Bytes,
    /// `None` if the node has not reported its settings yet, or runs an earlier version.
    settings: Option<Settings>,
}

/// The period during which nothing has argued against creating a cluster.
struct StablePeriod {
    since: Instant,
    /// The bootstrap nodes seen in the last complete round.
    nodes: Vec<String>,
}

impl StablePeriod {
    /// Records a complete round. If the set of nodes changed, restarts the period and returns true. Otherwise, a DNS
    /// name that returns a varying subset of nodes could produce several clusters.
    fn is_broken_by(&mut self, nodes: &[&str], now: Instant) -> bool {
        if self.nodes == nodes {
            return false;
        }
        self.nodes = nodes.iter().copied().map(str::to_owned).collect();
        self.since = now;
        true
    }

    fn left(&self, now: Instant) -> Duration {
        STABLE_PERIOD.saturating_sub(now.saturating_duration_since(self.since))
    }
}

impl Forming {
    /// Waits until this node must either create the cluster or join one. `listener` is the node's cluster port.
    ///
    /// # Errors
    /// Returns [`NodeError::ClusterListen`] if the listener cannot be used.
    pub(super) async fn run(&self, listener: &TcpListener) -> Result<Formed, NodeError> {
        let refused = |error| NodeError::ClusterListen { address: self.guest.listening.expect("the listen address is set"), error };
        let listener = listener.try_clone().and_then(|listener| listener.set_nonblocking(true).map(|()| listener)).map_err(refused)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(refused)?;
        let me = Arc::new(Unformed {
            secret: self.guest.secret.clone(),
            tls: self.guest.tls.clone(),
            uuid: format!("{:032x}", rng().random::<u128>()),
            name: self.guest.name.clone(),
            says: ArcSwap::from_pointee(Bytes::new()),
            settings: founder_settings(&self.settings),
            not_now: not_now(),
            is_looked_for: AtomicBool::new(false),
        });
        let answering = tokio::spawn(Arc::clone(&me).answer(listener));
        let formed = self.until_formed(&me).await;
        answering.abort();
        // Wait for the task to end, so that the links can take over the port.
        drop(answering.await);
        Ok(formed)
    }

    async fn until_formed(&self, me: &Unformed) -> Formed {
        let mut stable = StablePeriod { since: clock::monotonic(), nodes: Vec::new() };
        // When the current run of complete rounds began, and when the last complete round was.
        let (mut whole_since, mut whole_at) = (None, None);
        loop {
            let look = self.look(&me.uuid).await;
            if !look.members.is_empty() {
                return Formed::Join(look.members);
            }
            let now = clock::monotonic();
            let mut seen: Vec<&str> = look.unformed.iter().map(|node| node.uuid.as_str()).collect();
            seen.extend(look.is_bootstrap_node.then_some(me.uuid.as_str()));
            seen.sort_unstable();
            let is_whole = look.missing.is_empty() && seen.len() >= self.expect;
            if is_whole && stable.is_broken_by(&seen, now) {
                // Retract the previously advertised set so that no node acts on it.
                me.says.store(Arc::default());
            }
            if me.is_looked_for.swap(false, Ordering::AcqRel) {
                stable.since = now;
                me.says.store(Arc::new(Bytes::from_static(LOOKED_FOR)));
            }
            let says = Bytes::from(format!("{}\n{}", self.expect, seen.join("\n")));
            let do_agree = look.unformed.iter().all(|node| node.says == says) && self.difference(&look).is_none();
            let is_first = seen.first() == Some(&me.uuid.as_str());
            let stable_left = stable.left(now);
            // Advertise only after the stable period. Until then, a member of an existing cluster may still make
            // contact.
            if stable_left.is_zero() {
                me.says.store(Arc::new(says));
            }
            let seen_count = seen.len();
            if is_whole && do_agree && is_first && stable_left.is_zero() {
                info!(founders = seen_count, "all bootstrap nodes are up and none belongs to a cluster; creating the cluster");
                return Formed::Found;
            }
            whole_since = whole_since.or(Some(now)).filter(|_| is_whole);
            whole_at = if is_whole { Some(now) } else { whole_at };
            let is_within = |since: Option<Instant>| since.is_some_and(|since| now.saturating_duration_since(since) < AGREED_BY);
            let are_apart = whole_since.is_some() && !is_within(whole_since);
            let why = if **me.says.load() == LOOKED_FOR { Some(OLDER.to_owned()) } else { self.why(&look, seen_count) };
            let why = why.unwrap_or_else(|| if are_apart { APART } else { ALL_UP }.to_owned());
            (self.progress)(Progress::Waiting { why });
            let pause = if is_within(whole_at) && !are_apart { FAST_POLL_INTERVAL } else { POLL_INTERVAL };
            tokio::time::sleep(if stable_left.is_zero() { pause } else { stable_left.min(POLL_INTERVAL) }).await;
        }
    }

    /// Explains the wait if a bootstrap node is missing, has been contacted by an existing cluster, or has other
    /// settings.
    fn why(&self, look: &DiscoveryRound, seen_count: usize) -> Option<String> {
        if look.unformed.iter().any(|node| node.says == LOOKED_FOR) {
            Some(OLDER.to_owned())
        } else if !look.missing.is_empty() {
            let why = look.refused.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            Some(format!("waiting for {}{why}", look.missing.join(", ")))
        } else if seen_count < self.expect {
            Some(format!("waiting for {} more to form a cluster of {}", self.expect - seen_count, self.expect))
        } else {
            self.difference(look)
        }
    }

    /// Describes a setting that differs between this node and another bootstrap node.
    fn difference(&self, look: &DiscoveryRound) -> Option<String> {
        look.unformed.iter().find_map(|node| {
            let Difference { key, ours, theirs } = self.settings.difference(node.settings.as_ref()?)?;
            let name = &node.name;
            Some(format!(
                "all bootstrap nodes are up, but {key} is {ours} here and {theirs} on {name}; hint: use the same value on all nodes"
            ))
        })
    }

    /// Probes all addresses. `uuid` identifies this process.
    async fn look(&self, uuid: &str) -> DiscoveryRound {
        // With at least `expect` names, each of the first `expect` is one bootstrap node. With fewer, every address
        // that they resolve to is a bootstrap node.
        let bootstrap_count = if self.has_a_name_for_each() { self.expect } else { self.names.len() };
        let mut look = DiscoveryRound::default();
        for (index, found) in join_all(self.names.iter().map(|name| look_at(name, &self.guest))).await.into_iter().enumerate() {
            let (name, is_bootstrap_node) = (&self.names[index], index < bootstrap_count);
            let places = match found {
                Ok(places) => places,
                Err(error) => {
                    look.missing.extend(is_bootstrap_node.then(|| format!("{name} ({error})")));
                    continue;
                }
            };
            if is_bootstrap_node {
                self.note_missing(name, &places, &mut look);
            }
            for Place { seen, .. } in places {
                match seen {
                    Seen::Itself => look.is_bootstrap_node |= is_bootstrap_node,
                    // This process, reached through an address that does not look local.
                    Seen::Unformed { host, .. } if host.uuid == uuid => look.is_bootstrap_node |= is_bootstrap_node,
                    Seen::Member(host) => look.members.push(host),
                    Seen::Unformed { host, says, settings }
                        if is_bootstrap_node && look.unformed.iter().all(|known| known.uuid != host.uuid) =>
                    {
                        let settings = read_founder_settings(&settings);
                        look.unformed.push(BootstrapNode { name: host.name, uuid: host.uuid, says, settings });
                    }
                    Seen::Unformed { .. } | Seen::Starting(_) | Seen::Nobody { .. } => {}
                }
            }
        }
        look
    }

    fn has_a_name_for_each(&self) -> bool {
        self.names.len() >= self.expect
    }

    /// Records the addresses of a bootstrap name that did not respond. A node may listen on only some of its machine's
    /// addresses. An address that could be another machine is waited for, because that machine could create its own
    /// cluster.
    fn note_missing(&self, name: &str, places: &[Place], look: &mut DiscoveryRound) {
        let is_silent = |place: &&Place| matches!(place.seen, Seen::Nobody { .. } | Seen::Starting(_));
        let silent: Vec<&Place> = places.iter().filter(is_silent).collect();
        let is_one = self.has_a_name_for_each() && are_of_one_machine(places);
        if is_one && silent.len() < places.len() {
            return;
        }
        if is_one && self.is_own(name, places) {
            look.is_bootstrap_node = true;
            return;
        }
        if is_one || places.is_empty() {
            look.missing.push(name.to_owned());
        } else if self.has_a_name_for_each() {
            let hint = if silent.len() < places.len() {
                ", which may be another machine (hint: use an IP address, or listen on all addresses)"
            } else {
                ""
            };
            look.missing.extend(silent.iter().map(|place| format!("{name} at {}{hint}", place.address)));
        } else {
            look.missing.extend(silent.iter().map(|place| place.address.to_string()));
        }
        let why = |place: &&Place| if let Seen::Nobody { why } = &place.seen { why.clone() } else { None };
        look.refused = look.refused.take().or_else(|| silent.iter().find_map(why));
    }

    /// Whether an unresponsive name refers to this node. A machine may be unable to reach itself by its public name;
    /// Debian, for example, resolves it to 127.0.1.1.
    fn is_own(&self, name: &str, places: &[Place]) -> bool {
        let listening = self.guest.listening.expect("the listen address is set");
        let is_home = |place: &Place| place.address.ip().is_loopback() && place.address.port() == listening.port();
        let is_named = name == self.own_name && self.expect > 1;
        // With `--expect 1`, no peer can contradict this node, so a name that may come from a copied configuration is
        // not enough.
        !places.is_empty() && (is_named || (!listening.ip().is_loopback() && places.iter().all(is_home)))
    }
}

/// Whether the addresses can belong to one machine: all are local, or there is at most one IPv4 and one IPv6 address.
fn are_of_one_machine(places: &[Place]) -> bool {
    let elsewhere = || places.iter().filter(|place| !place.is_here);
    if elsewhere().count() < places.len() {
        return elsewhere().next().is_none();
    }
    let old_count = elsewhere().filter(|place| place.address.is_ipv4()).count();
    old_count <= 1 && elsewhere().count() - old_count <= 1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::cluster::links::LinkSecret;
    use crate::ports::peers::NodeId;

    #[test]
    fn changed_node_set_restarts_stable_period() {
        let start = clock::monotonic();
        let after = |ms| start + Duration::from_millis(ms);
        let mut stable = StablePeriod { since: start, nodes: Vec::new() };
        assert!(stable.is_broken_by(&["a", "b", "c"], after(500)));
        assert!(!stable.is_broken_by(&["a", "b", "c"], after(2_400)));
        assert_eq!(stable.left(after(2_400)), Duration::from_millis(100));
        // DNS returns three of five nodes, and now a different three.
        assert!(stable.is_broken_by(&["c", "d", "e"], after(2_450)));
        assert_eq!(stable.left(after(2_500)), STABLE_PERIOD - Duration::from_millis(50));
    }

    fn forming(expect: usize, names: &[&str], listening: &str) -> Forming {
        let guest = GuestConfig {
            listening: Some(listening.parse().unwrap()),
            ..GuestConfig::new(LinkSecret::new("s"), String::new(), "n1".to_owned())
        };
        let settings = Settings { shards: 1, replication: 3, lease_ms: 1, ledger: BTreeMap::new() };
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        Forming { expect, names, own_name: "n1:7401".to_owned(), settings, guest, progress: Arc::new(|_| ()) }
    }

    /// Builds the probe result for one address.
    fn place(address: &str, is_here: bool, is_answered: bool) -> Place {
        let host = Host { cluster_id: String::new(), uuid: "u".to_owned(), node: NodeId(0), name: "n2".to_owned(), address: String::new() };
        let seen = match is_answered {
            true => Seen::Unformed { host, says: Bytes::new(), settings: Bytes::new() },
            false => Seen::Nobody { why: None },
        };
        Place { address: address.parse().unwrap(), is_here, seen }
    }

    #[tokio::test]
    async fn unresolvable_name_is_reported() {
        // A name without a port fails before any DNS lookup.
        let forming = forming(1, &["n3"], "127.0.0.1:7401");
        let look = forming.look("uuid").await;
        let why = forming.why(&look, 0).unwrap();
        assert!(why.starts_with("waiting for n3 (invalid "), "{why}");
    }

    #[test]
    fn node_is_up_if_one_address_responds() {
        let forming = forming(2, &["n1:7401", "n2:7401"], "10.0.0.1:7401");
        let missing = |places: &[Place]| {
            let mut look = DiscoveryRound::default();
            forming.note_missing("n2:7401", places, &mut look);
            look.missing
        };
        // The node listens on 0.0.0.0.
        assert!(missing(&[place("[fd00::2]:7401", false, false), place("10.0.0.2:7401", false, true)]).is_empty());
        // `localhost`, or a host name that resolves to all of this machine's addresses.
        let of_this_machine = ["[::1]:7401", "[fd00::1]:7401", "[fe80::1]:7401"].map(|address| place(address, true, false));
        assert!(missing(&[&of_this_machine[..], &[place("127.0.0.1:7401", true, true)]].concat()).is_empty());
        assert_eq!(missing(&of_this_machine), ["n2:7401"], "once");
        assert_eq!(missing(&[]), ["n2:7401"]);
    }

    #[test]
    fn bootstrap_waits_for_every_possible_machine() {
        let pods = [place("10.0.0.2:7401", false, true), place("10.0.0.3:7401", false, false)];
        let beside_this_one = [place("10.0.0.1:7401", true, true), place("[fd00::3]:7401", false, false)];
        for (expect, name, places, missing) in [
            (3, "engage:7401", &pods, "10.0.0.3:7401"),
            (1, "engage:7401", &pods, "engage:7401 at 10.0.0.3:7401, which may be another machine"),
            (1, "engage:7401", &beside_this_one, "engage:7401 at [fd00::3]:7401, which may be another machine"),
        ] {
            let mut look = DiscoveryRound::default();
            forming(expect, &[name], "10.0.0.1:7401").note_missing(name, places, &mut look);
            let [said] = &look.missing[..] else { panic!("{:?}", look.missing) };
            assert_eq!(said.split(" (hint").next(), Some(missing));
        }
    }

    #[test]
    fn node_counts_itself_when_own_name_is_unreachable() {
        let (debian, outside) = (place("127.0.1.1:7401", true, false), place("192.0.2.1:7401", false, false));
        let is_there = |forming: &Forming, name: &str, place: &Place| {
            let mut look = DiscoveryRound::default();
            forming.note_missing(name, std::slice::from_ref(place), &mut look);
            assert_ne!(look.is_bootstrap_node, look.missing == [name]);
            look.is_bootstrap_node
        };
        let two = forming(2, &["n1:7401", "n2:7401"], "10.0.0.1:7401");
        assert!(is_there(&two, "n1:7401", &outside) && is_there(&two, "its-host-name:7401", &debian));
        assert!(!is_there(&two, "n2:7401", &outside));
        let alone = forming(1, &["n1:7401"], "10.0.0.1:7401");
        assert!(
            is_there(&alone, "n1:7401", &debian) && !is_there(&alone, "n1:7401", &outside),
            "another machine may have a copy of the configuration"
        );
        let on_loopback = forming(2, &["127.0.0.1:7401", "127.0.0.2:7401"], "127.0.0.1:7401");
        assert!(!is_there(&on_loopback, "127.0.0.2:7401", &place("127.0.0.2:7401", true, false)), "that is another node");
    }
}
