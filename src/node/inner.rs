//! A node without its sockets: shards, actors, cluster and API, plugged into each other. What it is reached by comes from outside: TCP and HTTP where it serves,
//! something else in the simulation.

use actix_rt::Arbiter;
use actix_web::web;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::error;

use super::clustered::{ClusterParts, Clustered};
use super::disk_notes::DiskNotes;
use super::heard::HeardPeers;
use super::joining::JoiningNode;
pub use super::joining::{JoinTransport, Joining};
use super::reload::Reloaded;
use super::{NodeError, late_effects, parts};
use crate::campaigns::Campaigns;
use crate::cluster::directory::Directory;
use crate::cluster::known_disks::KnownDisks;
use crate::cluster::links::LinkSecret;
use crate::cluster::meta::group::Meta;
use crate::config::{self, Config};
use crate::edge::Edge;
use crate::edge::connections::Connections;
use crate::edge::routes::Routes;
use crate::edge::sessions::Sessions;
use crate::edge::token_keys::TokenKeys;
use crate::hooks::{Hooks, Post};
use crate::http::admin::cluster::Cluster;
use crate::http::admin::health;
use crate::http::admin::health::Health;
use crate::http::clients::edge;
use crate::http::clients::edge::ClientEdge;
use crate::http::state::Api;
use crate::http::{console, kit, routes};
use crate::ledger::model::ids::EdgeId;
use crate::merges::Merges;
use crate::owner::limits::Limits;
use crate::owner::registry::ActorThread;
use crate::owner::registry::Registry;
use crate::ports::calls::Users;
use crate::ports::network::{IdentityRejection, Network};
use crate::ports::peers::NodeId;
use crate::shard::config::Tuning;
use crate::shard::{Home, Identity, ShardPorts, Shards};

/// Makes the links of a node that knows who it is, and how far the disks of all nodes are.
pub type MakeNetwork<'a> = &'a mut dyn FnMut(&Identity, &Arc<KnownDisks>) -> Result<Arc<dyn Network>, NodeError>;
/// Changes numbers.
pub type Tune<'a> = &'a dyn Fn(&mut Tuning);

/// What a node is built on.
pub struct Foundation<'a> {
    /// Checked, and with all secrets.
    pub config: &'a Config,
    /// The number of this run, which no other has.
    pub run: EdgeId,
    /// Where publishers and clients reach it.
    pub http: SocketAddr,
    /// Where other nodes reach it.
    pub cluster: SocketAddr,
    pub home: Home,
    /// The way to the receivers of webhooks.
    pub post: Arc<dyn Post>,
    /// What shards and links run on.
    pub runtime: Handle,
    /// Makes the links of a node, once it is known who it is.
    pub network: MakeNetwork<'a>,
    /// Changes numbers of the shards that are in no configuration.
    pub tune: Tune<'a>,
}

/// A node without its sockets. To be ended by [`Inner::give_away`], [`Inner::send_away`], [`Inner::end`].
pub struct Inner {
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
    /// Sends what is due of the webhooks.
    sending: JoinHandle<()>,
    /// Finish and end what is due of campaigns and merges.
    tending: [JoinHandle<()>; 2],
    registry: Arc<Registry>,
    pub(super) runtime: Handle,
}

impl Inner {
    /// Builds a node and brings it up: a member as before, a new member, or the founder of a cluster. The other nodes can reach it already while this runs.
    ///
    /// # Errors
    /// [`NodeError`]; nothing runs on then.
    pub async fn start(foundation: Foundation<'_>, joining: Option<&Joining>) -> Result<Inner, NodeError> {
        let Foundation { config, run, http, cluster, home, post, runtime, network, tune } = foundation;
        let (keys, secrets) = (parts::token_keys(config)?, parts::cluster_secrets(config)?);
        let applicant = JoiningNode { config, run, http, cluster };
        let (identity, others) = who_it_is(&applicant, &home, joining).await?;
        let disks = DiskNotes::of(config).read(run);
        let links = network(&identity, &disks)?;
        let (ground, limits) = lay_ground(&applicant, (home, &identity, tune), (links, disks, runtime)).await?;
        let clustered = Clustered::start(config, &ground);
        clustered.meet(others);
        let introduction = applicant.introduction(&identity.node_uuid);
        if let Err(error) = clustered.present_itself(introduction, parts::meta_settings(config), &ground).await {
            ground.shards.stop().await;
            clustered.stop().await;
            return Err(error);
        }
        let hooks = parts::hooks(&secrets, &clustered, post);
        Ok(Inner::assemble(config, (ground, limits, keys), clustered, hooks))
    }

    fn assemble(
        config: &Config,
        (ground, limits, keys): (ClusterParts, Arc<Limits>, TokenKeys),
        clustered: Clustered,
        hooks: Arc<Hooks>,
    ) -> Inner {
        let ClusterParts { shards, registry, sessions, connections, runtime, .. } = ground;
        let edge = Arc::new(Edge { sessions, connections, keys, limits });
        let clients = ClientEdge::new(Arc::clone(&edge), clustered.router.clone(), config.http.allowed_origins.clone());
        let cluster =
            Cluster::new(clustered.status.clone(), clustered.figures.clone(), shards.clone(), config.http.request_timeout.duration());
        let cluster = cluster.with_advice(config.token_advice()).with_scheme(config.http.scheme());
        let campaigns = parts::campaigns(config, &clustered);
        let merges = parts::merges(&clustered);
        let everyone: Arc<dyn Users> = clustered.router.clone();
        registry.lead_to(&everyone);
        let data_dir = config.node.written_dir().map(Path::to_owned);
        Inner {
            sending: runtime.spawn(Arc::clone(&hooks).tend()),
            tending: [runtime.spawn(Arc::clone(&campaigns).tend()), runtime.spawn(Arc::clone(&merges).tend())],
            campaigns: web::Data::from(campaigns),
            merges: web::Data::from(merges),
            hooks: web::Data::from(hooks),
            api: web::Data::new(Api::new(parts::api(config, &clustered))),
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

    /// What an HTTP worker serves. Each worker also takes its share of the user actors.
    pub fn served(&self) -> impl Fn(&mut web::ServiceConfig) + Clone + Send + 'static + use<> {
        let (api, cluster, health, clients) = (self.api.clone(), self.cluster.clone(), self.health.clone(), self.clients.clone());
        let (hooks, campaigns, merges) = (self.hooks.clone(), self.campaigns.clone(), self.merges.clone());
        let registry = Arc::clone(&self.registry);
        move |app| {
            if let Some(arbiter) = Arbiter::try_current() {
                registry.place(arbiter);
            }
            app.app_data(api.clone()).app_data(cluster.clone()).app_data(health.clone()).app_data(clients.clone());
            app.app_data(hooks.clone()).app_data(campaigns.clone()).app_data(merges.clone());
            app.configure(routes::routes)
                .configure(edge::routes)
                .configure(health::routes)
                .configure(console::routes)
                .configure(kit::routes);
        }
    }

    /// What is read again when its file changes, of the keys that this node checks with.
    pub(super) fn reloaded_keys(&self, config: &Config) -> Vec<Reloaded> {
        let (auth, edge, api) = (config.auth.clone(), Arc::clone(&self.edge), self.api.clone());
        let files = [&auth.jwt_secret_file, &auth.jwt_public_key_file, &auth.jwks_file].into_iter().flatten().cloned().collect::<Vec<_>>();
        let tokens = {
            let auth = auth.clone();
            let read = move || parts::verifier(&auth).map(|keys| edge.keys.replace(keys)).map_err(|error| error.to_string());
            Reloaded { what: "the keys of tokens", files, read: Box::new(read) }
        };
        let files = auth.api_keys_file.iter().cloned().collect();
        let read = move || {
            let mut auth = auth.clone();
            auth.read_api_keys().map_err(|what| format!("auth.api_keys_file {what}"))?;
            auth.check_api_keys()?;
            api.keys.replace(auth.api_keys);
            Ok(())
        };
        let callers = Reloaded { what: "the keys of the API", files, read: Box::new(read) };
        [tokens, callers].into_iter().filter(|reloaded| !reloaded.files.is_empty()).collect()
    }

    /// The cluster's secret, where it stands in a file: links are proven with it, and what lies encrypted in the ledger.
    pub(super) fn reloaded_secret(&self, config: &Config, links: LinkSecret) -> Option<Reloaded> {
        let (cluster, hooks) = (config.cluster.clone(), self.hooks.clone());
        let files = vec![cluster.secret_file.clone()?];
        let read = move || {
            let secrets = cluster.good_secrets()?;
            links.replace(secrets.iter().map(|secret| secret.expose().as_bytes().to_vec()));
            hooks.take_cluster_secrets(&secrets);
            Ok(())
        };
        Some(Reloaded { what: "the secret of the cluster", files, read: Box::new(read) })
    }

    /// Puts user actors there too.
    pub fn place(&self, place: impl ActorThread + 'static) {
        self.registry.place(place);
    }

    /// Whether all that a new member is to hold has been copied to it, and it serves.
    #[must_use]
    pub fn has_caught_up(&self) -> bool {
        self.clustered.directory.catching_up().is_complete() && self.clustered.directory.not_ready_reasons().is_empty()
    }

    /// Becomes something when the other members do not hear this process.
    #[must_use]
    pub fn unheard(&self) -> watch::Receiver<Option<IdentityRejection>> {
        self.clustered.links.unheard()
    }

    /// Does from now on what the cluster decides about this node; see [`Clustered::obey`]. The receiver turns true when the node is to end, since it was removed.
    pub fn obey(&self, limits: &config::Limits) -> watch::Receiver<bool> {
        self.clustered.obey(&self.runtime, &self.edge.connections, limits)
    }

    /// The first part of a stop: it is not ready any more, and what it owns is handed to others. Tells how many shards it could not hand over.
    pub async fn give_away(&self) -> usize {
        self.health.drain();
        self.clustered.directory.stop();
        self.clustered.hand_over(&self.runtime, &self.shards).await
    }

    /// The second part: every client gets `bye` and a Close. Tells how many did not go by themselves.
    pub async fn send_away(&self, limits: &config::Limits) -> usize {
        self.api.close_feeds();
        let (spread, timeout) = (limits.drain_spread.duration(), limits.drain_timeout.duration());
        let connections = Arc::clone(&self.edge.connections);
        let drained = self.runtime.spawn(async move { connections.drain(spread, timeout).await }).await;
        drained.unwrap_or_else(|error| {
            error!(%error, "draining failed");
            self.edge.connections.count()
        })
    }

    /// The last part: the shards sync and end, and the links with them.
    pub async fn end(self) {
        self.sending.abort();
        self.tending.iter().for_each(JoinHandle::abort);
        self.shards.stop().await;
        self.clustered.stop().await;
    }
}

/// A member as before, a new member, or the founder of a cluster. With a new member come the addresses of the others.
async fn who_it_is(
    applicant: &JoiningNode<'_>,
    home: &Home,
    joining: Option<&Joining>,
) -> Result<(Identity, Vec<(NodeId, String)>), NodeError> {
    let configured = applicant.config.cluster.shards;
    let (identity, others) = match (joining, home.identity()) {
        (Some(joining), None) => applicant.join(home, joining).await?,
        (_, Some(identity)) => (identity, Vec::new()),
        (None, None) => (home.found(configured)?, Vec::new()),
    };
    if identity.shards != configured {
        return Err(NodeError::ShardCount { configured, shards: identity.shards });
    }
    Ok((identity, others))
}

/// Brings the shards up, and the actors around them.
async fn lay_ground(
    applicant: &JoiningNode<'_>,
    (home, identity, tune): (Home, &Identity, Tune<'_>),
    (links, disks, runtime): (Arc<dyn Network>, Arc<KnownDisks>, Handle),
) -> Result<(ClusterParts, Arc<Limits>), NodeError> {
    let config = applicant.config;
    let meta = Arc::new(Meta::default());
    let directory = Arc::new(Directory::new(parts::directory(applicant, identity, Arc::clone(&meta))));
    let effects = Arc::new(late_effects::LateEffects::default());
    let seams = ShardPorts { peers: Arc::new(HeardPeers(links.clone())), effects: effects.clone(), meta };
    let mut shards_config = parts::shards_config(config);
    tune(&mut shards_config.tuning);
    let shards = Shards::start(shards_config, home, seams, runtime.clone()).await?;
    let (group, me) = (Arc::downgrade(&shards), shards.node_id());
    directory.ask_for_own_vote(move || {
        let members = group.upgrade().and_then(|shards| shards.meta().members());
        members.is_some_and(|members| members.voters.contains(&me) && !members.is_joint)
    });
    if let Some(count) = shards.sync_count() {
        disks.count_own(count);
    }
    let limits = Arc::new(parts::actor_limits(config));
    let registry = Registry::new(parts::shared(shards.clone(), directory.clone(), limits.clone()));
    effects.lead_to(&registry);
    let ways = Routes::new(directory.clone(), links.clone(), registry.clone(), config.node.name.clone());
    let sessions = Sessions::new(ways, identity.shards);
    runtime.spawn(Sessions::tend(Arc::downgrade(&sessions)));
    let connections = Connections::new(applicant.run, limits.clone());
    runtime.spawn(Connections::sweep(Arc::downgrade(&connections)));
    let users: Arc<dyn Users> = registry.clone();
    Ok((ClusterParts { links, disks, directory, shards, registry, sessions, connections, users, runtime }, limits))
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::JoinTransport as Guest;
