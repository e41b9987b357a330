//! Builds and wires the cluster components: links, directory, membership, balancer, heartbeats and request forwarding.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tracing::{error, info};

use super::adapters::{GroupLog, LinkNotifier, LocalReplicas, LocalReporter};
use super::disk_states::DiskStateFiles;
use super::member_addresses::LinkRoster;
use super::node_metrics::LocalMetricsReader;
use super::raft_gate::{GatedPeers, GatedService};
use super::session_inbox::SessionInbox;
use super::{NodeError, wiring};
use crate::backup::revocations::Copier;
use crate::backup::{BackupProblem, Exports, Fetcher, Schedule};
use crate::cluster::balancer::Balancer;
use crate::cluster::balancer::ops::{Leaders, ServeSteps};
use crate::cluster::directory::Directory;
use crate::cluster::directory::heartbeat::Heartbeats;
use crate::cluster::directory::problems::ProblemExchange;
use crate::cluster::forward::serve::ServeCalls;
use crate::cluster::forward::{Router, RouterParts};
use crate::cluster::known_disks::{KnownDisks, OnlyMember};
use crate::cluster::membership::addresses::{Addresses, announce_moved_members};
use crate::cluster::membership::wipe::wipe_leftovers;
use crate::cluster::membership::{Membership, MembershipParts, Roster as _, ServeMembership};
use crate::cluster::meta::command::{Introduction, MetaRejection};
use crate::cluster::meta::{MemberStatus, NodeProfile};
use crate::cluster::metrics::{MetricsCollector, MetricsService};
use crate::cluster::shed::ShedRouter;
use crate::cluster::status::ClusterStatus;
use crate::cluster::wall_clocks::WallClocks;
use crate::config::{Config, Limits};
use crate::edge::connections::Connections;
use crate::edge::shed::Shedder;
use crate::interfaces::backup::EXPORTS_MAX;
use crate::interfaces::calls::Users;
use crate::interfaces::network::Network;
use crate::interfaces::owners::Owners as _;
use crate::interfaces::peers::{NodeId, Service};
use crate::interfaces::shed::Shed;
use crate::runtime::Runtime;
use crate::session::edge::sessions::Sessions;
use crate::session::owner::registry::Registry;
use crate::session::service::SessionService;
use crate::shard::Shards;

/// How long a single node waits for its shards to become ready.
const START_TIMEOUT: Duration = Duration::from_secs(120);
/// Shards that are not handed over within this time elect a new leader instead.
const HAND_OVER_TIMEOUT: Duration = Duration::from_millis(1_500);

/// The dependencies of [`Clustered`].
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
    pub(super) runtime: Runtime,
}

/// The running cluster components. Their tasks run until [`Clustered::stop`].
pub(super) struct Clustered {
    pub(super) links: Arc<dyn Network>,
    pub(super) directory: Arc<Directory>,
    pub(super) membership: Arc<Membership>,
    pub(super) status: Arc<ClusterStatus>,
    /// Metrics of all nodes.
    pub(super) metrics: Arc<MetricsCollector>,
    pub(super) shed: Arc<dyn Shed>,
    /// Routes requests to each user's owner.
    pub(super) router: Arc<Router>,
    pub(super) roster: Arc<LinkRoster>,
    /// Set when the cluster rejects this node's settings. The node must then exit.
    pub(super) has_rejected_settings: Arc<AtomicBool>,
    /// Limits the concurrent exports of this node's shards, over HTTP and over the links together.
    pub(super) export_permits: Arc<Semaphore>,
    pub(super) fetcher: Arc<Fetcher>,
    pub(super) backup_problem: watch::Receiver<Option<BackupProblem>>,
    disks: Arc<KnownDisks>,
    disk_state_files: DiskStateFiles,
    tasks: Vec<JoinHandle<()>>,
}

impl Clustered {
    /// Starts the components and connects to previously known members.
    pub(super) fn start(config: &Config, components: &ClusterParts) -> Clustered {
        let ClusterParts { links, directory, shards, runtime, .. } = components;
        let log = Arc::new(GroupLog { shards: Arc::clone(shards) });
        let membership = Membership::new(MembershipParts {
            cluster_id: shards.cluster_id().to_owned(),
            directory: Arc::clone(directory),
            log: log.clone(),
            peers: links.clone(),
            runtime: runtime.clone(),
        });
        let router = Arc::new(router(config, components));
        let replicas = Arc::new(LocalReplicas { shards: Arc::clone(shards), directory: Arc::clone(directory) });
        let heartbeats = heartbeats(components);
        let peers = GatedPeers { network: links.clone(), disks: components.disks.clone() };
        links.serve(Service::Raft, Arc::new(GatedService { peers, service: shards.raft_service() }));
        links.serve(Service::Shard, Arc::new(ServeSteps::new(replicas.clone(), runtime.clone())));
        let inbox = SessionInbox::start(&runtime.apply);
        links.serve(Service::Session, inbox.serve(sessions(components)));
        links.serve(Service::Call, inbox.serve(ServeCalls::new(Arc::clone(&components.users), shards.clone(), runtime.clone())));
        links.serve(Service::Pulse, heartbeats.clone());
        let problems = Arc::new(ProblemExchange { directory: Arc::clone(directory), peers: links.clone() });
        links.serve(Service::Problems, problems.clone());
        links.serve(Service::Disk, components.disks.clone());
        links.serve(Service::Meta, Arc::new(ServeMembership::meta(Arc::clone(&membership))));
        links.serve(Service::Join, Arc::new(ServeMembership::join(Arc::clone(&membership))));
        let gauges = Arc::new(LocalMetricsReader::new(config, Arc::clone(shards)));
        links.serve(Service::Figures, Arc::new(MetricsService::new(gauges.clone(), runtime.clone())));
        let clocks = WallClocks::new(Arc::clone(directory), links.clone(), runtime.clone());
        links.serve(Service::Clock, clocks.clone());
        let shedder = Arc::new(Shedder { connections: Arc::clone(&components.connections), sessions: Arc::clone(&components.sessions) });
        let shed = ShedRouter::new(Arc::clone(directory), links.clone(), shedder, runtime.clone());
        links.serve(Service::Shed, shed.clone());
        let export_permits = Arc::new(Semaphore::new(EXPORTS_MAX));
        let exports = Arc::new(Exports::new(shards.clone(), Arc::clone(&export_permits), runtime.clone()));
        links.serve(Service::Backup, exports.clone());
        let fetcher = Arc::new(Fetcher { exports: exports.clone(), owners: directory.clone(), peers: links.clone() });
        let notifier = LinkNotifier {
            directory: Arc::clone(directory),
            registry: Arc::clone(&components.registry),
            inbox,
            clocks: Arc::clone(&clocks),
            shards: Arc::downgrade(shards),
        };
        links.on_change(Arc::new(notifier));
        let data_dir = config.node.written_dir().map(Path::to_owned);
        let roster = LinkRoster::open(Arc::clone(links), data_dir);
        let addresses = Arc::new(Addresses::new(Arc::clone(directory), links.clone(), roster.clone()));
        links.serve(Service::Addresses, addresses.clone());

        let leaders = Leaders { me: shards.node_id(), ops: replicas.clone(), peers: links.clone() };
        let balancer = Balancer::new(Arc::clone(directory), log, leaders).replacing_after(config.cluster.replace_after.duration());
        let (disks, disk_state_files) = (Arc::clone(&components.disks), DiskStateFiles::of(config));
        let Runtime { consensus, apply, background, .. } = runtime;
        let mut tasks = vec![
            consensus.spawn(Arc::clone(&disks).announce(Arc::clone(directory), links.clone())),
            consensus.spawn(Arc::clone(directory).watch_over()),
            consensus.spawn(heartbeats.run()),
            consensus.spawn(problems.run()),
            consensus.spawn(addresses.announce()),
            consensus.spawn(Arc::clone(&clocks).run()),
            // It wakes after every applied entry, so another lane would cost a thread switch each time.
            apply.spawn(Arc::clone(&router).watch_outcomes()),
            background.spawn(disk_state_files.clone().persist_peers(Arc::clone(&disks))),
            background.spawn(Arc::clone(&membership).follow(roster.clone())),
            background.spawn(Arc::clone(&membership).keep_profile(profile(config))),
            background.spawn(Arc::clone(&roster).persist()),
            background.spawn(announce_moved_members(Arc::clone(&membership))),
            background.spawn(balancer.run()),
            background.spawn(wipe_leftovers(Arc::clone(directory), replicas)),
        ];
        let schedule = backup_schedule(config, components, exports);
        let backup_problem = schedule.as_ref().map_or_else(|| watch::channel(None).1, |schedule| schedule.problem.subscribe());
        tasks.extend(schedule.map(|schedule| background.spawn(schedule.run())));
        let status = Arc::new(ClusterStatus::new(Arc::clone(directory), Arc::clone(&membership), shards.clone(), clocks));
        let metrics = Arc::new(MetricsCollector::new(Arc::clone(directory), links.clone(), gauges));
        let (links, directory) = (Arc::clone(links), Arc::clone(directory));
        let has_rejected_settings = Arc::default();
        Clustered {
            links,
            directory,
            membership,
            status,
            metrics,
            shed,
            router,
            roster,
            has_rejected_settings,
            export_permits,
            fetcher,
            backup_problem,
            disks,
            disk_state_files,
            tasks,
        }
    }

    /// Registers the members returned by a join.
    pub(super) fn add_members(&self, others: Vec<(NodeId, String)>) {
        others.into_iter().for_each(|(node, address)| self.roster.know(node, address));
    }

    /// Announces this node to the cluster. A single node first initialises the cluster, if necessary. Any other node
    /// announces its current addresses in the background, without waiting for its peers.
    ///
    /// # Errors
    /// Fails if a single node's shards do not become ready, or if an immutable setting differs from the cluster's.
    pub(super) async fn announce_self(
        &self,
        introduction: Introduction,
        config: &Config,
        components: &ClusterParts,
    ) -> Result<(), NodeError> {
        let (settings, profile) = (wiring::meta_settings(config), profile(config));
        if components.shards.is_alone().await? {
            components.shards.wait_until_led(START_TIMEOUT).await?;
            self.membership.found(introduction.clone(), settings.clone()).await?;
            self.membership.report_profile(&profile).await;
            self.membership.announce(introduction, settings).await?;
            self.until_owners_are_known().await;
            return Ok(());
        }
        // With a different lease, this node could offer a delivery to one device while another still holds it.
        let agreed = self.directory.meta().state().settings.clone();
        if let Some(difference) = agreed.and_then(|agreed| agreed.fixed_difference(&settings)) {
            return Err(MetaRejection::from(difference).into());
        }
        let (membership, has_rejected_settings) = (Arc::clone(&self.membership), Arc::clone(&self.has_rejected_settings));
        components.runtime.background.spawn(async move {
            membership.report_profile(&profile).await;
            if let Err(refusal) = membership.announce(introduction, settings).await {
                error!(%refusal, "the cluster rejected this node's announcement");
                // The check above missed this because the local copy of the metadata was behind.
                has_rejected_settings.store(matches!(refusal, MetaRejection::Setting(_)), Ordering::Relaxed);
            }
        });
        Ok(())
    }

    /// Lets the links detect callers that a single node must not have. Call after [`Clustered::announce_self`], when a
    /// single node has applied its whole log.
    pub(super) fn detect_former_peers(&self, shards: &Arc<Shards>) {
        let (shards, meta) = (Arc::downgrade(shards), Arc::clone(self.directory.meta()));
        self.disks.ask_if_only_member(move || {
            let (shards, state) = (shards.upgrade()?, meta.state());
            let group = shards.meta().members()?;
            let me = shards.node_id();
            let is_alone = group.is_leader && group.voters == [me] && state.members().map(|(node, _)| node).eq([me]);
            let is_restored = is_alone.then(|| shards.is_restored())??;
            Some(OnlyMember { last_node: NodeId(state.last_node), is_restored })
        });
    }

    /// Waits until the directory knows the owners, which is quick on a single node.
    async fn until_owners_are_known(&self) {
        let mut changed = self.directory.changed();
        let known = async { while !self.directory.not_ready_reasons().is_empty() && changed.changed().await.is_ok() {} };
        // Serve even after a timeout. `/readyz` reports what is missing.
        tokio::time::timeout(START_TIMEOUT, known).await.ok();
    }

    /// Hands this node's shards over to other voters. Returns how many transferable shards it still leads.
    pub(super) async fn hand_over(&self, runtime: &Runtime, shards: &Arc<Shards>) -> usize {
        let (shards, directory) = (Arc::clone(shards), Arc::clone(&self.directory));
        let task = runtime.background.spawn(async move {
            let load = |node: NodeId| directory.neighbour(node).map_or(usize::MAX, |neighbour| neighbour.about.owned.len());
            shards.hand_over_all(HAND_OVER_TIMEOUT, load).await
        });
        task.await.unwrap_or_default()
    }

    /// Follows the cluster's decisions about this node. Disconnects the clients when the node is drained. The returned
    /// receiver becomes true when the node has been removed and must exit.
    pub(super) fn watch_own_status(&self, runtime: &Runtime, connections: &Arc<Connections>, limits: &Limits) -> watch::Receiver<bool> {
        let (removed, is_removed) = watch::channel(false);
        let (mut status, mut rejected) = (self.membership.standing(), self.links.refused_as_removed());
        let connections = Arc::clone(connections);
        let (spread, timeout) = (limits.drain_spread.duration(), limits.drain_timeout.duration());
        runtime.background.spawn(async move {
            let is_leaving = |status: &Option<MemberStatus>| {
                matches!(status, Some(MemberStatus::Draining | MemberStatus::Leaving | MemberStatus::Removed))
            };
            tokio::select! {
                Ok(_) = status.wait_for(is_leaving) => {}
                Ok(_) = rejected.wait_for(|rejected| *rejected) => {}
                else => return,
            }
            let connection_count = connections.count();
            let cut_count = connections.drain(spread, timeout).await;
            info!(connection_count, cut_count, "node drained; clients disconnected");
            tokio::select! {
                Ok(_) = status.wait_for(|status| *status == Some(MemberStatus::Removed)) => {}
                Ok(_) = rejected.wait_for(|rejected| *rejected) => {}
                else => return,
            }
            removed.send_replace(true);
        });
        is_removed
    }

    /// Stops the tasks and the links.
    pub(super) async fn stop(self) {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.links.stop().await;
        self.roster.persist_now().await;
        self.disk_state_files.write_peers(&self.disks.to_stored()).await;
    }
}

fn profile(config: &Config) -> NodeProfile {
    NodeProfile { zone: config.node.zone().map(str::to_owned), is_edge: config.node.is_edge }
}

fn router(config: &Config, components: &ClusterParts) -> Router {
    let shards = Arc::clone(&components.shards);
    Router::new(RouterParts {
        owners: components.directory.clone(),
        peers: components.links.clone(),
        users: Arc::clone(&components.users),
        read: components.shards.clone(),
        timeout: config.http.request_timeout.duration(),
        holds_all: Box::new(move || wiring::has_every_shard(&shards)),
    })
}

/// Returns `None` if scheduled backups are off.
fn backup_schedule(config: &Config, components: &ClusterParts, exports: Arc<Exports>) -> Option<Schedule> {
    let url = config.backup.url.clone()?;
    let node_uuid = components.shards.node_uuid().to_owned();
    Some(Schedule {
        copier: components.shards.revocations().map(|journal| Copier { url: url.clone(), journal, node_uuid }),
        generated_secrets: config.generated_secrets.clone(),
        url,
        every: config.backup.every.duration(),
        keep: config.backup.keep as usize,
        cluster_id: components.shards.cluster_id().to_owned(),
        shard_count: config.cluster.shards,
        fetcher: Fetcher { exports, owners: components.directory.clone(), peers: components.links.clone() },
        leading: components.shards.meta().leading(),
        problem: watch::Sender::new(None),
    })
}

fn heartbeats(components: &ClusterParts) -> Arc<Heartbeats> {
    let reporter = LocalReporter { shards: Arc::clone(&components.shards), connections: Arc::clone(&components.connections) };
    Arc::new(Heartbeats::new(Arc::clone(&components.directory), Arc::new(reporter), components.links.clone()))
}

fn sessions(components: &ClusterParts) -> SessionService {
    let (registry, sessions) = (Arc::clone(&components.registry), Arc::clone(&components.sessions));
    SessionService::new(registry, sessions, components.links.clone(), components.directory.clone())
}
