//! A node without sockets: shards, actors, cluster components and API, wired together. The caller supplies the
//! transports, which are TCP and HTTP in production and simulated in tests.

use actix_rt::Arbiter;
use actix_web::web;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::error;

use super::clustered::{ClusterParts, Clustered};
use super::disk_states::DiskStateFiles;
use super::health::HealthMonitor;
use super::joining::JoiningNode;
pub use super::joining::{JoinTransport, Joining};
use super::raft_gate::GatedPeers;
use super::rejection_file::RejectionFile;
use super::reload::Reloadable;
use super::{NodeError, effect_relay, wiring};
use crate::cluster::directory::Directory;
use crate::cluster::event_names::EventNameCollector;
use crate::cluster::known_disks::KnownDisks;
use crate::cluster::links::LinkSecret;
use crate::cluster::meta::group::Meta;
use crate::config::{self, Config, Secret};
use crate::edge::Edge;
use crate::edge::connections::Connections;
use crate::edge::token_keys::TokenKeys;
use crate::http::admin::cluster::Cluster;
use crate::http::admin::health;
use crate::http::admin::health::Health;
use crate::http::clients::edge;
use crate::http::clients::edge::ClientEdge;
use crate::http::middleware::address_rate::AddressRate;
use crate::http::sso::Sso;
use crate::http::sso::key_sessions::KeySessions;
use crate::http::state::Api;
use crate::http::{console, routes, survey_page, views, visitors};
use crate::interfaces::calls::Users;
use crate::interfaces::events::ClusterEvents;
use crate::interfaces::health::HealthProblem;
use crate::interfaces::network::{IdentityRejection, Network};
use crate::interfaces::peers::NodeId;
use crate::interfaces::peers::Service;
use crate::ledger::model::ids::EdgeId;
use crate::runtime::Runtime;
use crate::services::campaigns::Campaigns;
use crate::services::merges::Merges;
use crate::services::webhooks::{Hooks, Post};
use crate::session::edge::routes::Routes;
use crate::session::edge::sessions::Sessions;
use crate::session::limits::Limits;
use crate::session::owner::registry::ActorThread;
use crate::session::owner::registry::Registry;
use crate::shard::config::Tuning;
use crate::shard::{Home, Identity, ShardPorts, Shards};

/// Creates a node's links from its identity and the known disk states.
pub type MakeNetwork<'a> = &'a mut dyn FnMut(&Identity, &Arc<KnownDisks>) -> Result<Arc<dyn Network>, NodeError>;
/// Adjusts the shards' tuning parameters.
pub type Tune<'a> = &'a dyn Fn(&mut Tuning);

/// The inputs of [`NodeCore::start`].
pub struct CoreInputs<'a> {
    /// A validated configuration with all secrets filled in.
    pub config: &'a Config,
    /// The unique ID of this process run.
    pub run: EdgeId,
    /// The address for publishers and clients.
    pub http: SocketAddr,
    /// The address for other nodes.
    pub cluster: SocketAddr,
    pub home: Home,
    /// The webhook transport.
    pub post: Arc<dyn Post>,
    pub runtime: Runtime,
    /// Creates the links once the node's identity is known.
    pub network: MakeNetwork<'a>,
    /// Adjusts shard parameters that have no configuration key.
    pub tune: Tune<'a>,
}

/// A node without sockets. To stop it, call [`NodeCore::give_away`], [`NodeCore::send_away`] and [`NodeCore::end`] in order.
pub struct NodeCore {
    pub shards: Arc<Shards>,
    pub edge: Arc<Edge>,
    pub(super) clustered: Clustered,
    pub(super) api: web::Data<Api>,
    pub(super) health: web::Data<Health>,
    cluster: web::Data<Cluster>,
    clients: web::Data<ClientEdge>,
    hooks: web::Data<Hooks>,
    campaigns: web::Data<Campaigns>,
    merges: web::Data<Merges>,
    /// The webhook delivery task.
    webhook_task: JoinHandle<()>,
    /// The background tasks for campaigns, merges, health and the rejection of this process.
    background_tasks: [JoinHandle<()>; 7],
    event_names: Arc<dyn ClusterEvents>,
    /// Takes the problems with keys and certificates to the health monitor.
    pub(super) credential_problems: watch::Sender<Vec<HealthProblem>>,
    rejection: watch::Receiver<Option<IdentityRejection>>,
    registry: Arc<Registry>,
    pub(super) runtime: Runtime,
}

impl NodeCore {
    /// Builds and starts a node as an existing member, a joining node or the first node of a new cluster. Other nodes
    /// can already reach it while this runs.
    ///
    /// # Errors
    /// Returns [`NodeError`] if the node cannot start. Nothing is left running.
    pub async fn start(foundation: CoreInputs<'_>, joining: Option<&Joining>) -> Result<NodeCore, NodeError> {
        let CoreInputs { config, run, http, cluster, home, post, runtime, network, tune } = foundation;
        let (keys, secrets) = (wiring::token_keys(config)?, wiring::cluster_secrets(config)?);
        keys.issued.replace_secrets(secrets.iter().map(Secret::expose));
        let joining_node = JoiningNode { config, run, http, cluster };
        let (identity, others) = resolve_identity(&joining_node, &home, joining).await?;
        if let Some(reason) = RejectionFile::of(config, &identity).read() {
            return Err(NodeError::from_rejection(reason, &config.node.data_dir));
        }
        let disks = DiskStateFiles::of(config).read_peers(run);
        let links = network(&identity, &disks)?;
        let (components, limits) = start_components(&joining_node, home, &identity, tune, links, disks, runtime).await?;
        let clustered = Clustered::start(config, &components);
        clustered.add_members(others);
        let introduction = joining_node.introduction(&identity.node_uuid);
        if let Err(error) = clustered.announce_self(introduction, config, &components).await {
            components.shards.stop().await;
            clustered.stop().await;
            return Err(error);
        }
        clustered.detect_former_peers(&components.shards);
        let hooks = wiring::hooks(&secrets, &clustered, post);
        Ok(NodeCore::assemble(config, components, limits, keys, clustered, hooks))
    }

    fn assemble(
        config: &Config,
        components: ClusterParts,
        limits: Arc<Limits>,
        keys: TokenKeys,
        clustered: Clustered,
        hooks: Arc<Hooks>,
    ) -> NodeCore {
        let ClusterParts { shards, registry, sessions, connections, runtime, .. } = components;
        let mut api = Api::new(wiring::api(config, &clustered, &runtime));
        api.sso = Sso::new(config).map(Arc::new);
        api.key_sessions = KeySessions::new(config, &shards.identity().cluster_id);
        api.manual_url = config.http.manual_url.clone();
        api.public_url = config.http.public_url().map(str::to_owned);
        api.editors_create_links = config.auth.editors_create_links;
        api.visitors = config.visitors.enabled.then(|| AddressRate::per_hour(config.visitors.per_address));
        api.tokens = Arc::clone(&keys.issued);
        api.overload = Arc::clone(shards.overload());
        let events = Arc::clone(&api.events);
        let own = Box::new(move || events.recent.list());
        let event_names = Arc::new(EventNameCollector { directory: Arc::clone(&clustered.directory), peers: clustered.links.clone(), own });
        clustered.links.serve(Service::Events, event_names.clone());
        let merges = wiring::merges(&clustered);
        let edge = Arc::new(Edge { sessions, connections, keys, limits, events: Arc::clone(&api.events), merges: Arc::clone(&merges) });
        let clients = ClientEdge::new(Arc::clone(&edge), clustered.router.clone(), config.http.client_origins());
        let cluster =
            Cluster::new(clustered.status.clone(), clustered.metrics.clone(), shards.clone(), config.http.request_timeout.duration());
        let cluster = cluster.with_scheme(config.http.scheme());
        let cluster = cluster.with_generated_secrets(config.generated_secrets.clone());
        let cluster = cluster.with_exports(clustered.fetcher.clone(), Arc::clone(&clustered.export_permits));
        let campaigns = wiring::campaigns(config, &clustered);
        let users: Arc<dyn Users> = clustered.router.clone();
        registry.set_cluster_users(&users);
        let data_dir = config.node.written_dir().map(Path::to_owned);
        let credential_problems = watch::Sender::new(Vec::new());
        let monitor = HealthMonitor::new(
            config,
            &clustered,
            runtime.clone(),
            shards.clone(),
            Arc::clone(&campaigns),
            Arc::clone(&hooks),
            credential_problems.subscribe(),
        );
        let (recorded, rejection) = watch::channel(None);
        let (sso, logouts, read) = (api.sso.clone(), Arc::clone(&api.logouts), Arc::clone(&api.read));
        NodeCore {
            webhook_task: runtime.background.spawn(Arc::clone(&hooks).run_maintenance()),
            background_tasks: [
                runtime.background.spawn(Arc::clone(&campaigns).run_maintenance()),
                runtime.background.spawn(Arc::clone(&campaigns).run_archiving(config.campaigns.archive_after.duration().into())),
                runtime.background.spawn(Arc::clone(&campaigns).run_retention()),
                runtime.background.spawn(Arc::clone(&merges).run_maintenance()),
                runtime.background.spawn(monitor.run()),
                runtime.background.spawn(async move {
                    let sign_outs = async {
                        if let Some(sso) = sso {
                            sso.sign_outs.poll(read.as_ref()).await;
                        }
                    };
                    futures_util::future::join(sign_outs, logouts.poll(read.as_ref())).await;
                }),
                runtime.background.spawn(RejectionFile::of(config, shards.identity()).record(clustered.links.rejection(), recorded)),
            ],
            credential_problems,
            rejection,
            event_names,
            campaigns: web::Data::from(campaigns),
            merges: web::Data::from(merges),
            hooks: web::Data::from(hooks),
            api: web::Data::new(api),
            health: web::Data::new(Health::new(shards.clone(), clustered.status.clone(), data_dir)),
            cluster: web::Data::new(cluster),
            clients: web::Data::new(clients),
            shards,
            edge,
            clustered,
            registry,
            runtime,
        }
    }

    /// Returns the route configuration for an HTTP worker. Each worker also runs a share of the user actors.
    pub fn served(&self) -> impl Fn(&mut web::ServiceConfig) + Clone + Send + 'static + use<> {
        let (api, cluster, health, clients) = (self.api.clone(), self.cluster.clone(), self.health.clone(), self.clients.clone());
        let (hooks, campaigns, merges) = (self.hooks.clone(), self.campaigns.clone(), self.merges.clone());
        let shed = web::Data::from(Arc::clone(&self.clustered.shed));
        let event_names = web::Data::from(Arc::clone(&self.event_names));
        let (registry, connection_lane) = (Arc::clone(&self.registry), self.runtime.connections.clone());
        move |app| {
            if let Some(arbiter) = Arbiter::try_current() {
                registry.place(arbiter);
                connection_lane.add_current_thread();
            }
            app.app_data(api.clone()).app_data(cluster.clone()).app_data(health.clone()).app_data(clients.clone());
            app.app_data(hooks.clone()).app_data(campaigns.clone()).app_data(merges.clone()).app_data(shed.clone());
            app.app_data(event_names.clone());
            // Routes are tried in order. The clients' are the most frequent, and need no pattern matching.
            app.configure(edge::routes)
                .configure(visitors::routes)
                .configure(routes::routes)
                .configure(health::routes)
                .configure(console::routes)
                .configure(survey_page::routes)
                .configure(views::routes);
        }
    }

    /// Returns the reloaders for token keys, API keys and single sign-on secrets that come from files.
    pub(super) fn key_reloaders(&self, config: &Config) -> Vec<Reloadable> {
        let (auth, edge, api) = (config.auth.clone(), Arc::clone(&self.edge), self.api.clone());
        let files = [&auth.jwt_secret_file, &auth.jwt_public_key_file, &auth.jwks_file].into_iter().flatten().cloned().collect::<Vec<_>>();
        let tokens = {
            let auth = auth.clone();
            let read = move || {
                let keys = wiring::verifier(&auth).map_err(|error| error.to_string())?;
                auth.check_token_secrets()?;
                edge.keys.replace(keys);
                Ok(())
            };
            Reloadable { what: "token keys", files, read: Box::new(read) }
        };
        let files = auth.api_keys_file.iter().cloned().collect();
        let read = move || {
            let mut auth = auth.clone();
            auth.read_api_keys().map_err(|what| format!("auth.api_keys_file {what}"))?;
            auth.check_api_keys()?;
            api.keys.replace(auth.api_keys);
            Ok(())
        };
        let api_keys = Reloadable { what: "API keys", files, read: Box::new(read) };
        [tokens, api_keys].into_iter().chain(self.sso_reloader(config)).filter(|reloaded| !reloaded.files.is_empty()).collect()
    }

    fn sso_reloader(&self, config: &Config) -> Option<Reloadable> {
        let (sso, cluster, oidc) = (self.api.sso.clone()?, config.cluster.clone(), config.auth.oidc.clone());
        let files = [&cluster.secret_file, &oidc.client_secret_file].into_iter().flatten().cloned().collect();
        let read = move || {
            sso.replace_secrets(&cluster.good_secrets()?, oidc.read_client_secret()?);
            Ok(())
        };
        Some(Reloadable { what: "single sign-on secrets", files, read: Box::new(read) })
    }

    /// Returns the reloader for `cluster.secret_file`. The secret authenticates links and encrypts webhook secrets in
    /// the ledger.
    pub(super) fn secret_reloader(&self, config: &Config, links: LinkSecret) -> Option<Reloadable> {
        let (cluster, hooks, api) = (config.cluster.clone(), self.hooks.clone(), self.api.clone());
        let edge = Arc::clone(&self.edge);
        let files = vec![cluster.secret_file.clone()?];
        let read = move || {
            let secrets = cluster.good_secrets()?;
            links.replace(secrets.iter().map(|secret| secret.expose().as_bytes().to_vec()));
            hooks.take_cluster_secrets(&secrets);
            edge.keys.issued.replace_secrets(secrets.iter().map(Secret::expose));
            api.key_sessions.iter().for_each(|sessions| sessions.replace_secrets(&secrets));
            Ok(())
        };
        Some(Reloadable { what: "cluster secret", files, read: Box::new(read) })
    }

    /// Adds a thread on which user actors can run.
    pub fn place(&self, place: impl ActorThread + 'static) {
        self.registry.place(place);
    }

    /// Returns whether this node has a working link to another node.
    #[must_use]
    pub fn reaches(&self, node: NodeId) -> bool {
        self.clustered.directory.is_reachable(node)
    }

    /// Returns a receiver that becomes `Some` when the other members reject this process. A permanent rejection is on
    /// disk by then.
    #[must_use]
    pub fn rejection(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.rejection.clone()
    }

    /// Starts following the cluster's decisions about this node; see [`Clustered::watch_own_status`]. The receiver becomes true
    /// when the node has been removed and must exit.
    pub fn obey(&self, limits: &config::Limits) -> watch::Receiver<bool> {
        self.clustered.watch_own_status(&self.runtime, &self.edge.connections, limits)
    }

    /// Shutdown step 1: reports not ready and hands the shards over. Returns how many could not be handed over.
    pub async fn give_away(&self) -> usize {
        self.health.drain();
        self.clustered.directory.stop();
        self.clustered.hand_over(&self.runtime, &self.shards).await
    }

    /// Shutdown step 2: sends `bye` and a Close frame to every client. Returns how many had to be disconnected
    /// forcibly.
    pub async fn send_away(&self, limits: &config::Limits) -> usize {
        self.api.close_feeds();
        let (spread, timeout) = (limits.drain_spread.duration(), limits.drain_timeout.duration());
        let connections = Arc::clone(&self.edge.connections);
        let drained = self.runtime.background.spawn(async move { connections.drain(spread, timeout).await }).await;
        drained.unwrap_or_else(|error| {
            error!(%error, "draining failed");
            self.edge.connections.count()
        })
    }

    /// Shutdown step 3: syncs and stops the shards, then stops the links.
    pub async fn end(self) {
        self.webhook_task.abort();
        self.background_tasks.iter().for_each(JoinHandle::abort);
        self.shards.stop().await;
        self.clustered.stop().await;
    }
}

/// Loads the node's identity, or obtains one by joining or creating a cluster. A join also returns the addresses of the
/// other members.
async fn resolve_identity(
    joining_node: &JoiningNode<'_>,
    home: &Home,
    joining: Option<&Joining>,
) -> Result<(Identity, Vec<(NodeId, String)>), NodeError> {
    let configured = joining_node.config.cluster.shards;
    let (identity, others) = match (joining, home.identity()) {
        (Some(joining), None) => joining_node.join(home, joining).await?,
        (_, Some(identity)) => (identity, Vec::new()),
        (None, None) => (home.found(configured)?, Vec::new()),
    };
    if identity.shards != configured {
        return Err(NodeError::ShardCount { configured, shards: identity.shards });
    }
    Ok((identity, others))
}

/// Starts the shards and the actors that use them.
async fn start_components(
    joining_node: &JoiningNode<'_>,
    home: Home,
    identity: &Identity,
    tune: Tune<'_>,
    links: Arc<dyn Network>,
    disks: Arc<KnownDisks>,
    runtime: Runtime,
) -> Result<(ClusterParts, Arc<Limits>), NodeError> {
    let config = joining_node.config;
    let meta = Arc::new(Meta::default());
    let directory = Arc::new(Directory::new(wiring::directory(joining_node, identity, Arc::clone(&meta))));
    let effects = Arc::new(effect_relay::EffectRelay::default());
    let peers = Arc::new(GatedPeers { network: links.clone(), disks: disks.clone() });
    let ports = ShardPorts { peers, effects: effects.clone(), meta };
    let mut shards_config = wiring::shards_config(config);
    tune(&mut shards_config.tuning);
    let shards = Shards::start(shards_config, home, ports, runtime.clone()).await?;
    links.require(shards.version());
    if shards.is_unswitched() {
        links.start_unswitched();
    }
    let (group, me) = (Arc::downgrade(&shards), shards.node_id());
    directory.ask_for_own_vote(move || {
        let members = group.upgrade().and_then(|shards| shards.meta().members());
        members.is_some_and(|members| members.voters.contains(&me) && !members.is_joint)
    });
    if let Some(count) = shards.sync_count() {
        disks.count_own(count);
        match DiskStateFiles::of(config).add_run(disks.own()).await {
            Ok(history) => disks.set_history(history),
            Err(error) => {
                shards.stop().await;
                return Err(error.into());
            }
        }
    }
    let limits = Arc::new(wiring::actor_limits(config));
    let registry = Registry::new(wiring::shared(shards.clone(), directory.clone(), limits.clone()));
    effects.connect(&registry);
    let edge_routes = Routes::new(directory.clone(), links.clone(), registry.clone(), config.node.name.clone(), identity.shards);
    let sessions = Sessions::new(edge_routes);
    runtime.apply.spawn(Sessions::run_maintenance(Arc::downgrade(&sessions)));
    let connections = Connections::with_overload(joining_node.run, limits.clone(), Arc::clone(shards.overload()));
    runtime.background.spawn(Connections::sweep(Arc::downgrade(&connections)));
    let users: Arc<dyn Users> = registry.clone();
    Ok((ClusterParts { links, disks, directory, shards, registry, sessions, connections, users, runtime }, limits))
}
