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
use crate::cluster::links::{JoinerConfig, NodeInfo, ProbeResult, ProbedAddress, Unformed, probe_address};
use crate::cluster::membership::wire::{decode_bootstrap_settings, encode_bootstrap_settings, encode_retry_later};
use crate::cluster::meta::{Difference, Settings};
use crate::interfaces::joining::{Progress, Watcher};
use crate::runtime;
use crate::util::clock;
use crate::util::rng::rng;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The faster interval used once all bootstrap nodes are up, when only their agreement and the new cluster are pending.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long the set of bootstrap nodes must be stable, with no contact from a member of an existing cluster. Such
/// members try to reach their peers at least this often.
const STABLE_PERIOD: Duration = Duration::from_secs(2);
/// Advertised instead of the node list after contact from a member of an existing cluster. Sent on the wire.
const CONTACTED_MARKER: &[u8] = b"looked for";

/// Bootstrap nodes started with the same arguments agree within this time.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(6);

const DISAGREEMENT_REASON: &str = "all bootstrap nodes are up but see different sets of nodes; hint: start all of them with the same --expect and the same addresses in the same order; a DNS name for several nodes must always resolve to all of them";
/// The reason for waiting when the cluster is about to be created.
pub(super) const ALL_UP: &str = "all bootstrap nodes are up";
const EXISTING_CLUSTER_REASON: &str = "members of an existing cluster are trying to reach a bootstrap node; hint: to keep that cluster, give the address of one of its members; otherwise stop them";

/// The result of the bootstrap.
#[derive(Debug)]
pub(super) enum BootstrapOutcome {
    /// This node must create the cluster.
    Create,
    /// These members of one or more existing clusters were found.
    Join(Vec<NodeInfo>),
}

/// The bootstrap settings of a node.
pub(super) struct Bootstrap {
    /// The minimum number of bootstrap nodes.
    pub(super) expect: usize,
    /// Node addresses, with the bootstrap nodes first.
    pub(super) names: Vec<String>,
    /// This node's advertised cluster address.
    pub(super) own_name: String,
    /// The settings that must match on all nodes.
    pub(super) settings: Settings,
    pub(super) joiner: JoinerConfig,
    pub(super) progress: Watcher,
}

/// The result of probing all addresses once.
#[derive(Default)]
struct DiscoveryScan {
    is_bootstrap_node: bool,
    members: Vec<NodeInfo>,
    unformed: Vec<BootstrapNode>,
    /// Bootstrap nodes that did not respond.
    missing: Vec<String>,
    /// A permanent error from one of the missing nodes.
    rejection: Option<String>,
}

/// A bootstrap node that does not belong to a cluster yet.
struct BootstrapNode {
    name: String,
    uuid: String,
    advertised: Bytes,
    /// `None` if the node has not reported its settings yet.
    settings: Option<Settings>,
}

/// The period during which nothing has argued against creating a cluster.
struct StablePeriod {
    since: Instant,
    /// The bootstrap nodes seen in the last complete scan.
    nodes: Vec<String>,
}

impl StablePeriod {
    /// Records a complete scan. If the set of nodes changed, restarts the period and returns true. Otherwise, a DNS
    /// name that returns a varying subset of nodes could produce several clusters.
    fn restart_if_changed(&mut self, nodes: &[&str], now: Instant) -> bool {
        if self.nodes == nodes {
            return false;
        }
        self.nodes = nodes.iter().copied().map(str::to_owned).collect();
        self.since = now;
        true
    }

    fn remaining(&self, now: Instant) -> Duration {
        STABLE_PERIOD.saturating_sub(now.saturating_duration_since(self.since))
    }
}

impl Bootstrap {
    /// Waits until this node must either create the cluster or join one. `listener` is the node's cluster port.
    ///
    /// # Errors
    /// Returns [`NodeError::ClusterListen`] if the listener cannot be used.
    pub(super) async fn run(&self, listener: &TcpListener) -> Result<BootstrapOutcome, NodeError> {
        let listen_error = |error| NodeError::ClusterListen { address: self.joiner.listening.expect("the listen address is set"), error };
        let listener = listener.try_clone().and_then(|listener| listener.set_nonblocking(true).map(|()| listener)).map_err(listen_error)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(listen_error)?;
        let me = Arc::new(Unformed {
            secret: self.joiner.secret.clone(),
            tls: self.joiner.tls.clone(),
            uuid: format!("{:032x}", rng().random::<u128>()),
            name: self.joiner.name.clone(),
            says: ArcSwap::from_pointee(Bytes::new()),
            settings: encode_bootstrap_settings(&self.settings),
            not_now: encode_retry_later(),
            is_looked_for: AtomicBool::new(false),
        });
        let responder = runtime::spawn_here(Arc::clone(&me).answer(listener));
        let formed = self.until_formed(&me).await;
        responder.abort();
        // Wait for the task to end, so that the links can take over the port.
        drop(responder.await);
        Ok(formed)
    }

    /// Probes the other nodes in a loop. Each pass has four parts:
    ///
    /// 1. If a member of a cluster responds, this node joins it.
    /// 2. This node updates what it advertises to the others: nothing, a marker, or the set of nodes that it sees.
    /// 3. If all nodes advertise the same set, and this node is its first, it creates the cluster.
    /// 4. Otherwise it reports why it waits, and pauses. The times of complete scans affect only this part.
    async fn until_formed(&self, me: &Unformed) -> BootstrapOutcome {
        let mut stable = StablePeriod { since: clock::monotonic(), nodes: Vec::new() };
        // When the current run of complete scans began, and when the last complete scan was.
        let (mut complete_since, mut last_complete_at) = (None, None);
        loop {
            let scan = self.probe_all(&me.uuid).await;
            if !scan.members.is_empty() {
                return BootstrapOutcome::Join(scan.members);
            }

            let now = clock::monotonic();
            let mut seen: Vec<&str> = scan.unformed.iter().map(|node| node.uuid.as_str()).collect();
            seen.extend(scan.is_bootstrap_node.then_some(me.uuid.as_str()));
            seen.sort_unstable();
            let is_complete = scan.missing.is_empty() && seen.len() >= self.expect;
            if is_complete && stable.restart_if_changed(&seen, now) {
                // Retract the previously advertised set so that no node acts on it.
                me.says.store(Arc::default());
            }
            // A member of an existing cluster has made contact since the last pass.
            if me.is_looked_for.swap(false, Ordering::AcqRel) {
                stable.since = now;
                me.says.store(Arc::new(Bytes::from_static(CONTACTED_MARKER)));
            }
            let advertised = Bytes::from(format!("{}\n{}", self.expect, seen.join("\n")));
            let all_agree = scan.unformed.iter().all(|node| node.advertised == advertised) && self.difference(&scan).is_none();
            let is_first = seen.first() == Some(&me.uuid.as_str());
            let stable_remaining = stable.remaining(now);
            // Advertise only after the stable period. Until then, a member of an existing cluster may still make
            // contact.
            if stable_remaining.is_zero() {
                me.says.store(Arc::new(advertised));
            }
            let seen_count = seen.len();
            if is_complete && all_agree && is_first && stable_remaining.is_zero() {
                info!(founders = seen_count, "all bootstrap nodes are up and none belongs to a cluster; creating the cluster");
                return BootstrapOutcome::Create;
            }

            complete_since = complete_since.or(Some(now)).filter(|_| is_complete);
            last_complete_at = if is_complete { Some(now) } else { last_complete_at };
            let is_within_agreement_timeout =
                |since: Option<Instant>| since.is_some_and(|since| now.saturating_duration_since(since) < AGREEMENT_TIMEOUT);
            let is_disagreeing = complete_since.is_some() && !is_within_agreement_timeout(complete_since);
            let why = if **me.says.load() == CONTACTED_MARKER {
                Some(EXISTING_CLUSTER_REASON.to_owned())
            } else {
                self.wait_reason(&scan, seen_count)
            };
            let why = why.unwrap_or_else(|| if is_disagreeing { DISAGREEMENT_REASON } else { ALL_UP }.to_owned());
            (self.progress)(Progress::Waiting { why });
            let pause = if is_within_agreement_timeout(last_complete_at) && !is_disagreeing { FAST_POLL_INTERVAL } else { POLL_INTERVAL };
            tokio::time::sleep(if stable_remaining.is_zero() { pause } else { stable_remaining.min(POLL_INTERVAL) }).await;
        }
    }

    /// Explains the wait if a bootstrap node is missing, has been contacted by an existing cluster, or has other
    /// settings.
    fn wait_reason(&self, scan: &DiscoveryScan, seen_count: usize) -> Option<String> {
        if scan.unformed.iter().any(|node| node.advertised == CONTACTED_MARKER) {
            Some(EXISTING_CLUSTER_REASON.to_owned())
        } else if !scan.missing.is_empty() {
            let why = scan.rejection.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            Some(format!("waiting for {}{why}", scan.missing.join(", ")))
        } else if seen_count < self.expect {
            Some(format!("waiting for {} more to form a cluster of {}", self.expect - seen_count, self.expect))
        } else {
            self.difference(scan)
        }
    }

    /// Describes a setting that differs between this node and another bootstrap node.
    fn difference(&self, scan: &DiscoveryScan) -> Option<String> {
        scan.unformed.iter().find_map(|node| {
            let Difference { key, ours, theirs } = self.settings.difference(node.settings.as_ref()?)?;
            let name = &node.name;
            Some(format!(
                "all bootstrap nodes are up, but {key} is {ours} here and {theirs} on {name}; hint: use the same value on all nodes"
            ))
        })
    }

    /// Probes all addresses. `uuid` identifies this process.
    async fn probe_all(&self, uuid: &str) -> DiscoveryScan {
        // With at least `expect` names, each of the first `expect` is one bootstrap node. With fewer, every address
        // that they resolve to is a bootstrap node.
        let bootstrap_count = if self.has_a_name_for_each() { self.expect } else { self.names.len() };
        let mut scan = DiscoveryScan::default();
        for (index, found) in join_all(self.names.iter().map(|name| probe_address(name, &self.joiner))).await.into_iter().enumerate() {
            let (name, is_bootstrap_node) = (&self.names[index], index < bootstrap_count);
            let probes = match found {
                Ok(probes) => probes,
                Err(error) => {
                    scan.missing.extend(is_bootstrap_node.then(|| format!("{name} ({error})")));
                    continue;
                }
            };
            if is_bootstrap_node {
                self.record_missing(name, &probes, &mut scan);
            }
            for ProbedAddress { seen, .. } in probes {
                match seen {
                    ProbeResult::Itself => scan.is_bootstrap_node |= is_bootstrap_node,
                    // This process, reached through an address that does not look local.
                    ProbeResult::Unformed { host, .. } if host.uuid == uuid => scan.is_bootstrap_node |= is_bootstrap_node,
                    ProbeResult::Member(host) => scan.members.push(host),
                    ProbeResult::Unformed { host, says: advertised, settings }
                        if is_bootstrap_node && scan.unformed.iter().all(|known| known.uuid != host.uuid) =>
                    {
                        let settings = decode_bootstrap_settings(&settings);
                        scan.unformed.push(BootstrapNode { name: host.name, uuid: host.uuid, advertised, settings });
                    }
                    ProbeResult::Unformed { .. } | ProbeResult::Starting(_) | ProbeResult::Nobody { .. } => {}
                }
            }
        }
        scan
    }

    fn has_a_name_for_each(&self) -> bool {
        self.names.len() >= self.expect
    }

    /// Records the addresses of a bootstrap name that did not respond. A node may listen on only some of its machine's
    /// addresses. An address that could be another machine is waited for, because that machine could create its own
    /// cluster.
    fn record_missing(&self, name: &str, probes: &[ProbedAddress], scan: &mut DiscoveryScan) {
        let is_silent = |probe: &&ProbedAddress| matches!(probe.seen, ProbeResult::Nobody { .. } | ProbeResult::Starting(_));
        let silent: Vec<&ProbedAddress> = probes.iter().filter(is_silent).collect();
        let is_one_machine = self.has_a_name_for_each() && are_of_one_machine(probes);
        if is_one_machine && silent.len() < probes.len() {
            return;
        }
        if is_one_machine && self.is_own(name, probes) {
            scan.is_bootstrap_node = true;
            return;
        }
        if is_one_machine || probes.is_empty() {
            scan.missing.push(name.to_owned());
        } else if self.has_a_name_for_each() {
            let hint = if silent.len() < probes.len() {
                ", which may be another machine (hint: use an IP address, or listen on all addresses)"
            } else {
                ""
            };
            scan.missing.extend(silent.iter().map(|probe| format!("{name} at {}{hint}", probe.address)));
        } else {
            scan.missing.extend(silent.iter().map(|probe| probe.address.to_string()));
        }
        let why = |probe: &&ProbedAddress| if let ProbeResult::Nobody { why } = &probe.seen { why.clone() } else { None };
        scan.rejection = scan.rejection.take().or_else(|| silent.iter().find_map(why));
    }

    /// Whether an unresponsive name refers to this node. A machine may be unable to reach itself by its public name;
    /// Debian, for example, resolves it to 127.0.1.1.
    fn is_own(&self, name: &str, probes: &[ProbedAddress]) -> bool {
        let listening = self.joiner.listening.expect("the listen address is set");
        let is_own_loopback = |probe: &ProbedAddress| probe.address.ip().is_loopback() && probe.address.port() == listening.port();
        let is_named = name == self.own_name && self.expect > 1;
        // With `--expect 1`, no peer can contradict this node, so a name that may come from a copied configuration is
        // not enough.
        !probes.is_empty() && (is_named || (!listening.ip().is_loopback() && probes.iter().all(is_own_loopback)))
    }
}

/// Whether the addresses can belong to one machine: all are local, or there is at most one IPv4 and one IPv6 address.
fn are_of_one_machine(probes: &[ProbedAddress]) -> bool {
    let remote = || probes.iter().filter(|probe| !probe.is_here);
    if remote().count() < probes.len() {
        return remote().next().is_none();
    }
    let ipv4_count = remote().filter(|probe| probe.address.is_ipv4()).count();
    ipv4_count <= 1 && remote().count() - ipv4_count <= 1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::cluster::links::LinkSecret;
    use crate::interfaces::peers::NodeId;

    #[test]
    fn changed_node_set_restarts_stable_period() {
        let start = clock::monotonic();
        let after = |ms| start + Duration::from_millis(ms);
        let mut stable = StablePeriod { since: start, nodes: Vec::new() };
        assert!(stable.restart_if_changed(&["a", "b", "c"], after(500)));
        assert!(!stable.restart_if_changed(&["a", "b", "c"], after(2_400)));
        assert_eq!(stable.remaining(after(2_400)), Duration::from_millis(100));
        // DNS returns three of five nodes, and now a different three.
        assert!(stable.restart_if_changed(&["c", "d", "e"], after(2_450)));
        assert_eq!(stable.remaining(after(2_500)), STABLE_PERIOD - Duration::from_millis(50));
    }

    fn forming(expect: usize, names: &[&str], listening: &str) -> Bootstrap {
        let joiner = JoinerConfig {
            listening: Some(listening.parse().unwrap()),
            ..JoinerConfig::new(LinkSecret::new("s"), String::new(), "n1".to_owned())
        };
        let settings = Settings { shards: 1, replication: 3, lease_ms: 1, ledger: BTreeMap::new() };
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        Bootstrap { expect, names, own_name: "n1:7401".to_owned(), settings, joiner, progress: Arc::new(|_| ()) }
    }

    /// Builds the probe result for one address.
    fn probe_result(address: &str, is_here: bool, has_responded: bool) -> ProbedAddress {
        let host =
            NodeInfo { cluster_id: String::new(), uuid: "u".to_owned(), node: NodeId(0), name: "n2".to_owned(), address: String::new() };
        let seen = match has_responded {
            true => ProbeResult::Unformed { host, says: Bytes::new(), settings: Bytes::new() },
            false => ProbeResult::Nobody { why: None },
        };
        ProbedAddress { address: address.parse().unwrap(), is_here, seen }
    }

    #[tokio::test]
    async fn unresolvable_name_is_reported() {
        // A name without a port fails before any DNS lookup.
        let forming = forming(1, &["n3"], "127.0.0.1:7401");
        let scan = forming.probe_all("uuid").await;
        let why = forming.wait_reason(&scan, 0).unwrap();
        assert!(why.starts_with("waiting for n3 (invalid "), "{why}");
    }

    #[test]
    fn node_is_up_if_one_address_responds() {
        let forming = forming(2, &["n1:7401", "n2:7401"], "10.0.0.1:7401");
        let missing = |probes: &[ProbedAddress]| {
            let mut scan = DiscoveryScan::default();
            forming.record_missing("n2:7401", probes, &mut scan);
            scan.missing
        };
        // The node listens on 0.0.0.0.
        assert!(missing(&[probe_result("[fd00::2]:7401", false, false), probe_result("10.0.0.2:7401", false, true)]).is_empty());
        // `localhost`, or a host name that resolves to all of this machine's addresses.
        let of_this_machine = ["[::1]:7401", "[fd00::1]:7401", "[fe80::1]:7401"].map(|address| probe_result(address, true, false));
        assert!(missing(&[&of_this_machine[..], &[probe_result("127.0.0.1:7401", true, true)]].concat()).is_empty());
        assert_eq!(missing(&of_this_machine), ["n2:7401"], "once");
        assert_eq!(missing(&[]), ["n2:7401"]);
    }

    #[test]
    fn bootstrap_waits_for_every_possible_machine() {
        let pods = [probe_result("10.0.0.2:7401", false, true), probe_result("10.0.0.3:7401", false, false)];
        let beside_this_one = [probe_result("10.0.0.1:7401", true, true), probe_result("[fd00::3]:7401", false, false)];
        for (expect, name, probes, missing) in [
            (3, "engage:7401", &pods, "10.0.0.3:7401"),
            (1, "engage:7401", &pods, "engage:7401 at 10.0.0.3:7401, which may be another machine"),
            (1, "engage:7401", &beside_this_one, "engage:7401 at [fd00::3]:7401, which may be another machine"),
        ] {
            let mut scan = DiscoveryScan::default();
            forming(expect, &[name], "10.0.0.1:7401").record_missing(name, probes, &mut scan);
            let [entry] = &scan.missing[..] else { panic!("{:?}", scan.missing) };
            assert_eq!(entry.split(" (hint").next(), Some(missing));
        }
    }

    #[test]
    fn node_counts_itself_when_own_name_is_unreachable() {
        let (debian, outside) = (probe_result("127.0.1.1:7401", true, false), probe_result("192.0.2.1:7401", false, false));
        let is_counted = |forming: &Bootstrap, name: &str, probe: &ProbedAddress| {
            let mut scan = DiscoveryScan::default();
            forming.record_missing(name, std::slice::from_ref(probe), &mut scan);
            assert_ne!(scan.is_bootstrap_node, scan.missing == [name]);
            scan.is_bootstrap_node
        };
        let two = forming(2, &["n1:7401", "n2:7401"], "10.0.0.1:7401");
        assert!(is_counted(&two, "n1:7401", &outside) && is_counted(&two, "its-host-name:7401", &debian));
        assert!(!is_counted(&two, "n2:7401", &outside));
        let alone = forming(1, &["n1:7401"], "10.0.0.1:7401");
        assert!(
            is_counted(&alone, "n1:7401", &debian) && !is_counted(&alone, "n1:7401", &outside),
            "another machine may have a copy of the configuration"
        );
        let on_loopback = forming(2, &["127.0.0.1:7401", "127.0.0.2:7401"], "127.0.0.1:7401");
        assert!(!is_counted(&on_loopback, "127.0.0.2:7401", &probe_result("127.0.0.2:7401", true, false)), "that is another node");
    }
}
