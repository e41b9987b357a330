//! How nodes that belong to no cluster make one by themselves: `engage join --expect`. Only the founders that are named ever make one, and of them one alone: when all of them answer at the same time, none
//! belongs to a cluster, and each has seen the same others. Whoever finds a cluster joins it.
//!
//! There can't be two: the one with the smallest id of all that everybody has seen makes it, and from then on it answers as a member, so that nobody else sees all founders without a cluster.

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

const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The same once all founders were there: what is to come is their word, and then the first answer of the one that makes the cluster.
const LOOK_SOON: Duration = Duration::from_millis(50);
/// Members of an older cluster look for their own at least as often: so long none of them must have come to a founder. And so long it must have seen the same founders.
const QUIET: Duration = Duration::from_secs(2);
/// What a founder says instead of whom it sees, when one has come.
const LOOKED_FOR: &[u8] = b"looked for";

/// Founders that were started alike have seen the same others by then.
const AGREED_BY: Duration = Duration::from_secs(6);

const APART: &str = "all founders are there, and don't see the same ones; hint: start all of them with the same --expect, the same names and in the same order; a name that stands for many must give all of them each time";
const OLDER: &str =
    "members of an older cluster look for their own at a founder; hint: to go on with that one, name one of them; else end them";

/// What comes of it.
#[derive(Debug)]
pub(super) enum Formed {
    /// This node is to make the cluster.
    Found,
    /// There is one, or more than one: these members were seen.
    Join(Vec<Host>),
}

/// What a node is told of the others.
pub(super) struct Forming {
    /// So many founders there must be, at least.
    pub(super) expect: usize,
    /// Names of nodes, the founders first.
    pub(super) names: Vec<String>,
    /// What the others know this node by.
    pub(super) own_name: String,
    /// What must be the same on all nodes.
    pub(super) settings: Settings,
    pub(super) guest: GuestConfig,
    pub(super) progress: Watcher,
}

/// What one look at all names has shown.
#[derive(Default)]
struct DiscoveryRound {
    is_founder: bool,
    members: Vec<Host>,
    unformed: Vec<BootstrapNode>,
    /// Founders that don't answer.
    missing: Vec<String>,
    /// Why one of them never will.
    refused: Option<String>,
}

/// A founder that belongs to no cluster.
struct BootstrapNode {
    name: String,
    uuid: String,
    says: Bytes,
    /// None: it doesn't say yet, or is of an earlier version.
    settings: Option<Settings>,
}

/// Since when nothing speaks against a new cluster.
struct StablePeriod {
    since: Instant,
    /// Those that were seen when all were there last.
    founders: Vec<String>,
}

impl StablePeriod {
    /// All founders are there. True: they are others than before, and the quiet begins anew. Else a name that stands for some of many nodes at a time could make several clusters.
    fn is_broken_by(&mut self, founders: &[&str], now: Instant) -> bool {
        if self.founders == founders {
            return false;
        }
        self.founders = founders.iter().copied().map(str::to_owned).collect();
        self.since = now;
        true
    }

    fn left(&self, now: Instant) -> Duration {
        QUIET.saturating_sub(now.saturating_duration_since(self.since))
    }
}

impl Forming {
    /// Waits until it is clear who makes the cluster. `listener` is where the other nodes reach this one.
    ///
    /// # Errors
    /// [`NodeError::ClusterListen`].
    pub(super) async fn run(&self, listener: &TcpListener) -> Result<Formed, NodeError> {
        let refused = |error| NodeError::ClusterListen { address: self.guest.listening.expect("it listens"), error };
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
        // The port is free for the links when the task is gone.
        drop(answering.await);
        Ok(formed)
    }

    async fn until_formed(&self, me: &Unformed) -> Formed {
        let mut quiet = StablePeriod { since: clock::monotonic(), founders: Vec::new() };
        // Since when all founders are there, and when they were last.
        let (mut whole_since, mut whole_at) = (None, None);
        loop {
            let look = self.look(&me.uuid).await;
            if !look.members.is_empty() {
                return Formed::Join(look.members);
            }
            let now = clock::monotonic();
            let mut seen: Vec<&str> = look.unformed.iter().map(|founder| founder.uuid.as_str()).collect();
            seen.extend(look.is_founder.then_some(me.uuid.as_str()));
            seen.sort_unstable();
            let is_whole = look.missing.is_empty() && seen.len() >= self.expect;
            if is_whole && quiet.is_broken_by(&seen, now) {
                // Nobody is to go by what this node has said of others.
                me.says.store(Arc::default());
            }
            if me.is_looked_for.swap(false, Ordering::AcqRel) {
                quiet.since = now;
                me.says.store(Arc::new(Bytes::from_static(LOOKED_FOR)));
            }
            let says = Bytes::from(format!("{}\n{}", self.expect, seen.join("\n")));
            let do_agree = look.unformed.iter().all(|founder| founder.says == says) && self.difference(&look).is_none();
            let is_first = seen.first() == Some(&me.uuid.as_str());
            let quiet_left = quiet.left(now);
            // Before, somebody may still come who looks for an older cluster here: the others must not go by this node yet.
            if quiet_left.is_zero() {
                me.says.store(Arc::new(says));
            }
            let seen_count = seen.len();
            if is_whole && do_agree && is_first && quiet_left.is_zero() {
                info!(founders = seen_count, "all founders are there, and none belongs to a cluster: this node makes it");
                return Formed::Found;
            }
            whole_since = whole_since.or(Some(now)).filter(|_| is_whole);
            whole_at = if is_whole { Some(now) } else { whole_at };
            let is_within = |since: Option<Instant>| since.is_some_and(|since| now.saturating_duration_since(since) < AGREED_BY);
            let are_apart = whole_since.is_some() && !is_within(whole_since);
            let why = if **me.says.load() == LOOKED_FOR { Some(OLDER.to_owned()) } else { self.why(&look, seen_count) };
            let why = why.unwrap_or_else(|| if are_apart { APART } else { "all founders are there" }.to_owned());
            (self.progress)(Progress::Waiting { why });
            let pause = if is_within(whole_at) && !are_apart { LOOK_SOON } else { LOOK_EVERY };
            tokio::time::sleep(if quiet_left.is_zero() { pause } else { quiet_left.min(LOOK_EVERY) }).await;
        }
    }

    /// Why there is no cluster yet, if it is for want of a founder, or for what one of them says.
    fn why(&self, look: &DiscoveryRound, seen_count: usize) -> Option<String> {
        if look.unformed.iter().any(|founder| founder.says == LOOKED_FOR) {
            Some(OLDER.to_owned())
        } else if !look.missing.is_empty() {
            let why = look.refused.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            Some(format!("waiting for {}{why}", look.missing.join(", ")))
        } else if seen_count < self.expect {
            Some(format!("waiting for {} more to make a cluster of {}", self.expect - seen_count, self.expect))
        } else {
            self.difference(look)
        }
    }

    /// A setting that must be the same on all nodes, and is not.
    fn difference(&self, look: &DiscoveryRound) -> Option<String> {
        look.unformed.iter().find_map(|founder| {
            let Difference { key, ours, theirs } = self.settings.difference(founder.settings.as_ref()?)?;
            let name = &founder.name;
            Some(format!("all founders are there, and {key} is {ours} here and {theirs} on {name}; hint: configure it alike on all nodes"))
        })
    }

    /// Looks at all names. `uuid` is this process's own.
    async fn look(&self, uuid: &str) -> DiscoveryRound {
        // As many names as founders: each stands for one. Fewer: all that they stand for are founders.
        let founder_count = if self.has_a_name_for_each() { self.expect } else { self.names.len() };
        let mut look = DiscoveryRound::default();
        for (index, found) in join_all(self.names.iter().map(|name| look_at(name, &self.guest))).await.into_iter().enumerate() {
            let (name, is_founder) = (&self.names[index], index < founder_count);
            let places = match found {
                Ok(places) => places,
                Err(error) => {
                    look.missing.extend(is_founder.then(|| format!("{name} ({error})")));
                    continue;
                }
            };
            if is_founder {
                self.note_missing(name, &places, &mut look);
            }
            for Place { seen, .. } in places {
                match seen {
                    Seen::Itself => look.is_founder |= is_founder,
                    // By a way around, which does not look like one home.
                    Seen::Unformed { host, .. } if host.uuid == uuid => look.is_founder |= is_founder,
                    Seen::Member(host) => look.members.push(host),
                    Seen::Unformed { host, says, settings } if is_founder && look.unformed.iter().all(|known| known.uuid != host.uuid) => {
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

    /// Notes whom a founder's name leads to in vain. A node may listen at some of its machine's addresses only. What may be another machine is waited for: it could make a cluster
    /// of its own.
    fn note_missing(&self, name: &str, places: &[Place], look: &mut DiscoveryRound) {
        let is_silent = |place: &&Place| matches!(place.seen, Seen::Nobody { .. } | Seen::Starting(_));
        let silent: Vec<&Place> = places.iter().filter(is_silent).collect();
        let is_one = self.has_a_name_for_each() && are_of_one_machine(places);
        if is_one && silent.len() < places.len() {
            return;
        }
        if is_one && self.is_own(name, places) {
            look.is_founder = true;
            return;
        }
        if is_one || places.is_empty() {
            look.missing.push(name.to_owned());
        } else if self.has_a_name_for_each() {
            let hint = if silent.len() < places.len() {
                ", which may be another machine (hint: name an address, or listen on all of them)"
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

    /// Whether a name at which nobody answers is this node's own. A machine may not reach itself by the name that others have for it: Debian has that lead to 127.0.1.1.
    fn is_own(&self, name: &str, places: &[Place]) -> bool {
        let listening = self.guest.listening.expect("it listens");
        let is_home = |place: &Place| place.address.ip().is_loopback() && place.address.port() == listening.port();
        let is_named = name == self.own_name && self.expect > 1;
        // One founder alone has nobody who would contradict: there, a name that was copied with a configuration is not enough.
        !places.is_empty() && (is_named || (!listening.ip().is_loopback() && places.iter().all(is_home)))
    }
}

/// Whether the addresses of a name can be those of one machine: all of this one's, or one of each kind.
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
    fn founders_that_change_begin_the_quiet_anew() {
        let start = clock::monotonic();
        let after = |ms| start + Duration::from_millis(ms);
        let mut quiet = StablePeriod { since: start, founders: Vec::new() };
        assert!(quiet.is_broken_by(&["a", "b", "c"], after(500)));
        assert!(!quiet.is_broken_by(&["a", "b", "c"], after(2_400)));
        assert_eq!(quiet.left(after(2_400)), Duration::from_millis(100));
        // The name server gives three of five, and now others.
        assert!(quiet.is_broken_by(&["c", "d", "e"], after(2_450)));
        assert_eq!(quiet.left(after(2_500)), QUIET - Duration::from_millis(50));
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

    /// A place where somebody answers, or nobody.
    fn place(address: &str, is_here: bool, is_answered: bool) -> Place {
        let host = Host { cluster_id: String::new(), uuid: "u".to_owned(), node: NodeId(0), name: "n2".to_owned(), address: String::new() };
        let seen = match is_answered {
            true => Seen::Unformed { host, says: Bytes::new(), settings: Bytes::new() },
            false => Seen::Nobody { why: None },
        };
        Place { address: address.parse().unwrap(), is_here, seen }
    }

    #[tokio::test]
    async fn a_name_that_leads_nowhere_is_waited_for_with_the_reason() {
        // Without a port it is no question to any name server.
        let forming = forming(1, &["n3"], "127.0.0.1:7401");
        let look = forming.look("uuid").await;
        let why = forming.why(&look, 0).unwrap();
        assert!(why.starts_with("waiting for n3 (invalid "), "{why}");
    }

    #[test]
    fn a_founder_is_there_when_it_answers_at_one_address_of_its_name() {
        let forming = forming(2, &["n1:7401", "n2:7401"], "10.0.0.1:7401");
        let missing = |places: &[Place]| {
            let mut look = DiscoveryRound::default();
            forming.note_missing("n2:7401", places, &mut look);
            look.missing
        };
        // It listens on 0.0.0.0.
        assert!(missing(&[place("[fd00::2]:7401", false, false), place("10.0.0.2:7401", false, true)]).is_empty());
        // `localhost`, and a name of this machine that leads to all of its addresses.
        let of_this_machine = ["[::1]:7401", "[fd00::1]:7401", "[fe80::1]:7401"].map(|address| place(address, true, false));
        assert!(missing(&[&of_this_machine[..], &[place("127.0.0.1:7401", true, true)]].concat()).is_empty());
        assert_eq!(missing(&of_this_machine), ["n2:7401"], "once");
        assert_eq!(missing(&[]), ["n2:7401"]);
    }

    #[test]
    fn each_address_that_may_be_another_machine_is_waited_for() {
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
    fn a_node_that_does_not_reach_itself_by_its_name_is_there_all_the_same() {
        let (debian, outside) = (place("127.0.1.1:7401", true, false), place("192.0.2.1:7401", false, false));
        let is_there = |forming: &Forming, name: &str, place: &Place| {
            let mut look = DiscoveryRound::default();
            forming.note_missing(name, std::slice::from_ref(place), &mut look);
            assert_ne!(look.is_founder, look.missing == [name]);
            look.is_founder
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
