//! The cluster room of a node, built and plugged in: links, directory, membership, balancer, pulses, and the ways to users whom other nodes own.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{error, info};

use super::bridges::{GroupLog, LinkNotifier, LocalReplicas, LocalReporter};
use super::disk_notes::DiskNotes;
use super::figures::Gauges;
use super::heard::HeardService;
use super::roster::LinkRoster;
use super::{NodeError, parts};
use crate::cluster::balancer::Balancer;
use crate::cluster::balancer::ops::{Leaders, ServeSteps};
use crate::cluster::directory::Directory;
use crate::cluster::directory::heartbeat::Heartbeats;
use crate::cluster::forward::serve::ServeCalls;
use crate::cluster::forward::{Router, RouterParts};
use crate::cluster::known_disks::KnownDisks;
use crate::cluster::membership::addresses::{Addresses, speak_up};
use crate::cluster::membership::wipe::wipe_leftovers;
use crate::cluster::membership::{Membership, MembershipParts, Roster as _, ServeMembership};
use crate::cluster::meta::command::{Introduction, MetaRefusal};
use crate::cluster::meta::{MemberStatus, Settings};
use crate::cluster::metrics::{AllFigures, ServeFigures};
use crate::cluster::status::ClusterStatus;
use crate::cluster::wall_clocks::WallClocks;
use crate::config::{Config, Limits};
use crate::edge::connections::Connections;
use crate::edge::service::SessionService;
use crate::edge::sessions::Sessions;
use crate::owner::registry::Registry;
use crate::ports::calls::Users;
use crate::ports::network::Network;
use crate::ports::owners::Owners as _;
use crate::ports::peers::{NodeId, Service};
use crate::shard::Shards;

/// A node that is alone has its shards by then, or never.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// What is not handed over by then is left to an election.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// What the cluster room is built from.
pub(super) struct ClusterParts {
    pub(super) links: Arc<dyn Network>,
    pub(super) disks: Arc<KnownDisks>,
    pub(super) directory: Arc<Directory>,
    pub(super) shards: Arc<Shards>,
    pub(super) registry: Arc<Registry>,
    pub(super) sessions: Arc<Sessions>,
    pub(super) connections: Arc<Connections>,
    /// The users that this node owns.
    pub(super) users: Arc<dyn Users>,
    pub(super) runtime: Handle,
}

/// The cluster room. Its tasks run until [`Clustered::stop`].
pub(super) struct Clustered {
    pub(super) links: Arc<dyn Network>,
    pub(super) directory: Arc<Directory>,
    pub(super) membership: Arc<Membership>,
    pub(super) status: Arc<ClusterStatus>,
    /// What all nodes measure.
    pub(super) figures: Arc<AllFigures>,
    /// All users, whoever owns them.
    pub(super) router: Arc<Router>,
    pub(super) roster: Arc<LinkRoster>,
    /// The cluster does not take this node with the settings that it has: it must end.
    pub(super) is_misfit: Arc<AtomicBool>,
    disks: Arc<KnownDisks>,
    disk_notes: DiskNotes,
    tasks: Vec<JoinHandle<()>>,
}

impl Clustered {
    /// Builds it; it reaches the members that this node knows from before.
    pub(super) fn start(config: &Config, ground: &ClusterParts) -> Clustered {
        let ClusterParts { links, directory, shards, runtime, .. } = ground;
        let log = Arc::new(GroupLog(Arc::clone(shards.meta()), shards.node_id()));
        let membership = Membership::new(MembershipParts {
            cluster_id: shards.cluster_id().to_owned(),
            directory: Arc::clone(directory),
            log: log.clone(),
            peers: links.clone(),
            runtime: runtime.clone(),
        });
        let router = Arc::new(router(config, ground));
        let replicas = Arc::new(LocalReplicas { shards: Arc::clone(shards), directory: Arc::clone(directory) });
        let pulses = pulses(ground);
        links.serve(Service::Raft, Arc::new(HeardService { network: links.clone(), service: shards.raft_service() }));
        links.serve(Service::Shard, Arc::new(ServeSteps::new(replicas.clone(), runtime.clone())));
        links.serve(Service::Session, Arc::new(sessions(ground)));
        links.serve(Service::Call, Arc::new(ServeCalls::new(Arc::clone(&ground.users), shards.clone(), runtime.clone())));
        links.serve(Service::Pulse, pulses.clone());
        links.serve(Service::Disk, ground.disks.clone());
        links.serve(Service::Meta, Arc::new(ServeMembership::meta(Arc::clone(&membership))));
        links.serve(Service::Join, Arc::new(ServeMembership::join(Arc::clone(&membership))));
        let gauges = Arc::new(Gauges::new(config, Arc::clone(shards)));
        links.serve(Service::Figures, Arc::new(ServeFigures::new(gauges.clone(), runtime.clone())));
        let clocks = WallClocks::new(Arc::clone(directory), links.clone(), runtime.clone());
        links.serve(Service::Clock, clocks.clone());
        let news = LinkNotifier {
            directory: Arc::clone(directory),
            registry: Arc::clone(&ground.registry),
            clocks: Arc::clone(&clocks),
            shards: Arc::downgrade(shards),
        };
        links.on_change(Arc::new(news));
        let data_dir = config.node.written_dir().map(Path::to_owned);
        let roster = LinkRoster::open(Arc::clone(links), data_dir);
        let addresses = Arc::new(Addresses::new(Arc::clone(directory), links.clone(), roster.clone()));
        links.serve(Service::Addresses, addresses.clone());

        let leaders = Leaders { me: shards.node_id(), ops: replicas.clone(), peers: links.clone() };
        let balancer = Balancer::new(Arc::clone(directory), log, leaders);
        let (disks, disk_notes) = (Arc::clone(&ground.disks), DiskNotes::of(config));
        let tasks = vec![
            runtime.spawn(Arc::clone(&disks).tell(Arc::clone(directory), links.clone())),
            runtime.spawn(disk_notes.clone().keep(Arc::clone(&disks))),
            runtime.spawn(Arc::clone(&membership).follow(roster.clone())),
            runtime.spawn(Arc::clone(&roster).keep()),
            runtime.spawn(Arc::clone(directory).watch_over()),
            runtime.spawn(pulses.run()),
            runtime.spawn(addresses.tell()),
            runtime.spawn(speak_up(Arc::clone(&membership))),
            runtime.spawn(Arc::clone(&clocks).run()),
            runtime.spawn(balancer.run()),
            runtime.spawn(wipe_leftovers(Arc::clone(directory), replicas)),
            runtime.spawn(Arc::clone(&router).watch_outcomes()),
        ];
        let status = Arc::new(ClusterStatus::new(Arc::clone(directory), Arc::clone(&membership), shards.clone(), clocks));
        let figures = Arc::new(AllFigures::new(Arc::clone(directory), links.clone(), gauges));
        let (links, directory) = (Arc::clone(links), Arc::clone(directory));
        let is_misfit = Arc::default();
        Clustered { links, directory, membership, status, figures, router, roster, is_misfit, disks, disk_notes, tasks }
    }

    /// Other members, by what a join was told.
    pub(super) fn meet(&self, others: Vec<(NodeId, String)>) {
        others.into_iter().for_each(|(node, address)| self.roster.know(node, address));
    }

    /// Makes itself known to the cluster: a node without others founds it, unless that was done; any other says where it is now, as soon as it is heard.
    ///
    /// # Errors
    /// Of a node that is alone: its shards do not get ready. Of any other: a setting that never changes is not the cluster's. What other nodes must answer is not waited for.
    pub(super) async fn present_itself(
        &self,
        introduction: Introduction,
        settings: Settings,
        ground: &ClusterParts,
    ) -> Result<(), NodeError> {
        if ground.shards.is_alone().await? {
            ground.shards.wait_until_led(START_TIMEOUT).await?;
            self.membership.found(introduction.clone(), settings.clone()).await?;
            self.membership.announce(introduction, settings).await?;
            self.until_owners_are_known().await;
            return Ok(());
        }
        // With another lease than the others it would give to one device what another one still holds.
        let agreed = self.directory.meta().state().settings.clone();
        if let Some(difference) = agreed.and_then(|agreed| agreed.fixed_difference(&settings)) {
            return Err(MetaRefusal::from(difference).into());
        }
        let (membership, is_misfit) = (Arc::clone(&self.membership), Arc::clone(&self.is_misfit));
        ground.runtime.spawn(async move {
            if let Err(refusal) = membership.announce(introduction, settings).await {
                error!(%refusal, "the cluster does not take what this node says of itself");
                // Its own copy of what the cluster has agreed on was not that far.
                is_misfit.store(matches!(refusal, MetaRefusal::Setting(_)), Ordering::Relaxed);
            }
        });
        Ok(())
    }

    /// What a node owns itself it knows within a moment.
    async fn until_owners_are_known(&self) {
        let mut changed = self.directory.changed();
        let known = async { while !self.directory.not_ready_reasons().is_empty() && changed.changed().await.is_ok() {} };
        // It serves either way; `/readyz` says what is missing.
        tokio::time::timeout(START_TIMEOUT, known).await.ok();
    }

    /// Hands the shards that this node leads to other voters. Tells how many it still leads that others could.
    pub(super) async fn hand_over(&self, runtime: &Handle, shards: &Arc<Shards>) -> usize {
        let (shards, directory) = (Arc::clone(shards), Arc::clone(&self.directory));
        let handing = runtime.spawn(async move {
            let load = |node: NodeId| directory.neighbour(node).map_or(usize::MAX, |neighbour| neighbour.about.owned.len());
            shards.hand_over_all(HAND_OVER_TIMEOUT, load).await
        });
        handing.await.unwrap_or_default()
    }

    /// Does what the cluster has decided about this node: drained, it sends its clients away; removed, it is to end, which the receiver tells.
    pub(super) fn obey(&self, runtime: &Handle, connections: &Arc<Connections>, limits: &Limits) -> watch::Receiver<bool> {
        let (removed, is_removed) = watch::channel(false);
        let (mut standing, mut refused) = (self.membership.standing(), self.links.refused_as_removed());
        let connections = Arc::clone(connections);
        let (spread, timeout) = (limits.drain_spread.duration(), limits.drain_timeout.duration());
        runtime.spawn(async move {
            let leaves = |standing: &Option<MemberStatus>| {
                matches!(standing, Some(MemberStatus::Draining | MemberStatus::Leaving | MemberStatus::Removed))
            };
            tokio::select! {
                Ok(_) = standing.wait_for(leaves) => {}
                Ok(_) = refused.wait_for(|refused| *refused) => {}
                else => return,
            }
            let connection_count = connections.count();
            let cut_count = connections.drain(spread, timeout).await;
            info!(connection_count, cut_count, "this node is drained: its clients have been sent away");
            tokio::select! {
                Ok(_) = standing.wait_for(|standing| *standing == Some(MemberStatus::Removed)) => {}
                Ok(_) = refused.wait_for(|refused| *refused) => {}
                else => return,
            }
            removed.send_replace(true);
        });
        is_removed
    }

    /// Ends the tasks and the links.
    pub(super) async fn stop(self) {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.links.stop().await;
        self.roster.keep_now().await;
        self.disk_notes.write(self.disks.all()).await;
    }
}

fn router(config: &Config, ground: &ClusterParts) -> Router {
    let shards = Arc::clone(&ground.shards);
    Router::new(RouterParts {
        owners: ground.directory.clone(),
        peers: ground.links.clone(),
        users: Arc::clone(&ground.users),
        read: ground.shards.clone(),
        timeout: config.http.request_timeout.duration(),
        holds_all: Box::new(move || parts::holds_all(&shards)),
    })
}

fn pulses(ground: &ClusterParts) -> Arc<Heartbeats> {
    let myself = LocalReporter { shards: Arc::clone(&ground.shards), connections: Arc::clone(&ground.connections) };
    Arc::new(Heartbeats::new(Arc::clone(&ground.directory), Arc::new(myself), ground.links.clone()))
}

fn sessions(ground: &ClusterParts) -> SessionService {
    let (registry, sessions) = (Arc::clone(&ground.registry), Arc::clone(&ground.sessions));
    SessionService { registry, sessions, peers: ground.links.clone(), owners: ground.directory.clone() }
}
