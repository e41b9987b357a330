//! The startup sequence: binds the addresses, finds the cluster, builds the components and serves.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tracing::info;

use super::bootstrap::BootstrapOutcome;
use super::clustered::Clustered;
use super::core::{CoreInputs, Joining, NodeCore};
use super::credentials::CredentialWatch;
use super::drill::{self, Mode};
use super::joining::{self, CatchUpFailures, CatchingUp, JoiningNode};
use super::member_addresses::LinkRoster;
use super::reload::{self, ReloadStatus, Reloadable};
use super::seeds::Seeds;
use super::wiring::LinkKeys;
use super::{Node, NodeError, check, concurrent_start, file_limit, supervisor, wiring};
use crate::cluster::links::{LinkTls, Links, StartupListener};
use crate::config::{Config, Storage, secrets};
use crate::http::server::socket;
use crate::http::server::tls::Certificate;
use crate::http::server::{self, Server, ServerError, Site};
use crate::interfaces::joining::Watcher;
use crate::interfaces::network::{IdentityRejection, Network as _};
use crate::runtime::{Runtime, Threads};
use crate::shard::Home;
use crate::shard::data_dir::set_aside;
use crate::telemetry::traces;
use crate::util::clock;

/// The resources that a node acquires before it knows its identity.
struct Resources {
    listener: TcpListener,
    cluster_listener: TcpListener,
    secrets: secrets::Origin,
    server: server::Settings,
    threads: Threads,
}

impl Resources {
    fn acquire(config: &mut Config) -> Result<Resources, NodeError> {
        // Bind before writing anything, so that the start after a bind failure still counts as the first start.
        let listener = server::bind(config.http.listen)?;
        let cluster_listener = joining::bind(&config.cluster)?;
        let secrets = secrets::fill(config)?;
        let budget = file_limit::raise_limit(u64::from(config.limits.connections));
        config.limits.connections = u32::try_from(budget.connections_max).unwrap_or(u32::MAX);
        crate::telemetry::install_metrics()?;
        metrics::gauge!(crate::telemetry::names::CONNECTIONS_MAX).set(f64::from(config.limits.connections));
        super::memory::detect(config);
        let server = wiring::server_settings(config, budget)?;
        let threads = Threads::start(usize::from(config.cluster.threads)).map_err(NodeError::Threads)?;
        if let Some(url) = &config.traces.otlp_url {
            let settings = traces::Settings { url, percent: config.traces.sample_percent, node: &config.node.name };
            traces::start(&settings, &threads.runtime)?;
        }
        Ok(Resources { listener, cluster_listener, secrets, server, threads })
    }
}

/// The peers to join and the progress callback.
pub(super) struct JoinTarget {
    /// Cluster addresses of members, `host:port`.
    pub(super) peers: Vec<String>,
    /// The number of bootstrap nodes, if this node may create a cluster.
    pub(super) expect: Option<usize>,
    pub(super) progress: Watcher,
}

/// Starts a node; see [`Node::start`] and [`Node::join`].
pub(super) async fn node(mut config: Config, join_target: Option<JoinTarget>, mode: Mode) -> Result<Node, NodeError> {
    if mode == Mode::Drill {
        drill::isolate(&mut config);
    }
    let hashes = reload::hashes(&config);
    // Reload the API keys, because a node that restarts under a new ID does so long after loading its configuration.
    config.auth.read_api_keys().map_err(|what| NodeError::SecretFile { key: "auth.api_keys_file", what })?;
    // A generated secret is lost with the data directory, so former peers could not prove it.
    let may_have_former_peers = config.cluster.secret.is_some() || join_target.is_some();
    let resources = Resources::acquire(&mut config)?;
    let (run, keys) = (wiring::random_edge_id(), LinkKeys::read(&config)?);
    // Finding the cluster may take long, possibly because the secret is outdated, so start reloading now. From here on,
    // SIGHUP no longer terminates the process.
    let early_reloaders = link_key_reloaders(&config, &keys);
    let early_reload = reload::spawn(&resources.threads.runtime, early_reloaders, hashes.clone(), watch::Sender::default());
    let cluster_address = resources.cluster_listener.local_addr().map_err(ServerError::Start)?;
    let home = home(&config)?;
    let has_made_cluster = join_target.is_none() && home.identity().is_none();
    let SeedOutcome { seeds, joining, responder } = match join_target {
        None => SeedOutcome::default(),
        Some(target) => find_cluster(target, &home, &config, &keys, &resources.cluster_listener, &resources.threads.runtime).await?,
    };
    // `--expect` creates a cluster only after listening for former peers.
    let has_bootstrapped = seeds.is_some() && joining.is_none();
    let alone_after = if may_have_former_peers && !has_bootstrapped { FORMER_PEERS_WAIT } else { Duration::ZERO };
    let http_address = resources.listener.local_addr().map_err(ServerError::Start)?;
    let joining_node = JoiningNode { config: &config, run, http: http_address, cluster: cluster_address };
    let mut links = None;
    let started = NodeCore::start(
        CoreInputs {
            config: &config,
            run,
            http: http_address,
            cluster: cluster_address,
            home,
            post: drill::post(&config, mode),
            runtime: resources.threads.runtime.clone(),
            network: &mut |identity, disks| {
                let link_config = wiring::link_config(&joining_node, keys.clone(), identity, Arc::clone(disks));
                let new_links = Links::new(link_config, resources.threads.runtime.clone());
                links = Some(Arc::clone(&new_links));
                Ok(new_links)
            },
            tune: &|_| {},
        },
        joining.as_ref(),
    )
    .await;
    if let Some(links) = links.as_ref().filter(|_| started.is_ok()) {
        links.listen(resources.cluster_listener);
    }
    if let Some(responder) = responder {
        // Stop only after the links listen. In a gap, another starting cluster would not see this node.
        responder.end().await;
    }
    let core = started?;
    let links = links.expect("a started node has links");
    if let Some(seeds) = seeds.clone() {
        let Clustered { directory, roster, .. } = &core.clustered;
        resources.threads.runtime.background.spawn(seeds.probe_while_members_missing(
            core.shards.cluster_id().to_owned(),
            Arc::clone(directory),
            Arc::clone(roster),
        ));
    }
    if let Err(rejection) = until_accepted(&links, core.rejection(), alone_after).await {
        core.end().await;
        return Err(NodeError::from_rejection(rejection, &config.node.data_dir));
    }

    let certificate = resources.server.tls.clone();
    let site = Site::new(core.served(), socket::on_connect(&core.edge.limits));
    let server = match Server::start(resources.listener, resources.server, site).await {
        Ok(server) => server,
        Err(error) => {
            core.end().await;
            return Err(error.into());
        }
    };
    info!(address = %server.address(), node = config.node.name, node_id = core.shards.node_id().0, "node started");
    let (threads, secrets) = (resources.threads, resources.secrets);
    let (reload_status, reloads) = watch::channel(ReloadStatus::default());
    let credentials = CredentialWatch {
        node_name: config.node.name.clone(),
        directory: Arc::clone(&core.clustered.directory),
        links: Arc::clone(&links),
        cluster_tls: keys.tls.clone(),
        http_tls: certificate.clone(),
        reloads,
        problems: core.credential_problems.clone(),
    };
    threads.runtime.background.spawn(credentials.run());
    let mut reloaders = core.key_reloaders(&config);
    reloaders.extend(certificate.map(|certificate| http_cert_reloader(&config, certificate)));
    reloaders.extend(core.secret_reloader(&config, keys.secret));
    reloaders.extend(keys.tls.map(|tls| link_cert_reloader(&config, tls)));
    early_reload.abort();
    reload::spawn(&threads.runtime, reloaders, hashes, reload_status);
    if let Some(address) = wiring::jwks_source(&config).filter(|_| mode == Mode::Normal) {
        threads.runtime.background.spawn(address.keep_fresh(Arc::clone(&core.edge)));
    }
    let failed = supervisor::spawn(&threads.runtime, &core.shards, &links, &core.clustered);
    let catching_up = joining.zip(seeds).map(|(Joining { progress, .. }, seeds)| {
        let failures = CatchUpFailures { removed: links.refused_as_removed(), rejection: core.rejection(), failed: failed.clone() };
        CatchingUp { failures, progress, seeds }
    });
    let removed = core.obey(&config.limits);
    Ok(Node { config, secrets, has_made_cluster, threads, core, removed, server, cluster_address, failed, catching_up })
}

/// The result of probing the seeds.
#[derive(Default)]
struct SeedOutcome {
    seeds: Option<Arc<Seeds>>,
    joining: Option<Joining>,
    /// Announces this node's identity until its links listen.
    responder: Option<StartupListener>,
}

/// Probes the seeds and decides whether this node creates a cluster, joins one or continues in its own.
async fn find_cluster(
    JoinTarget { peers, expect, progress }: JoinTarget,
    home: &Home,
    config: &Config,
    keys: &LinkKeys,
    listener: &TcpListener,
    runtime: &Runtime,
) -> Result<SeedOutcome, NodeError> {
    let progress = super::service_manager::report_bootstrap(progress);
    let mut seeds = Seeds::new(peers, config, keys.clone(), listener.local_addr().map_err(ServerError::Start)?);
    let data_dir = &config.node.data_dir;
    let (mut responder, mut joins) = (None, true);
    match (home.identity(), expect) {
        (None, Some(expect)) => {
            let bootstrap = seeds.bootstrap(expect, wiring::meta_settings(config), Arc::clone(&progress));
            match bootstrap.run(listener).await? {
                BootstrapOutcome::Create => {
                    home.give_up_join()?;
                    joins = false;
                }
                BootstrapOutcome::Join(hosts) => seeds.check_hosts(hosts, home, data_dir)?,
            }
        }
        // Only a single-node cluster needs this check. A member of a larger cluster cannot serve without its peers.
        (Some(identity), _) if !LinkRoster::has_others(config) => {
            responder = Some(concurrent_start::wait_for_turn(&mut seeds, home, &identity, listener, runtime, data_dir).await?);
        }
        _ => {
            let hosts = seeds.hosts().await;
            seeds.check_hosts(hosts, home, data_dir)?;
        }
    }
    let seeds = Arc::new(seeds);
    let joining = Joining { peer: seeds.names(), progress, guest: Arc::clone(&seeds) as _ };
    Ok(SeedOutcome { seeds: Some(seeds), joining: joins.then_some(joining), responder })
}

/// Returns the reloader for the HTTP certificate.
fn http_cert_reloader(config: &Config, certificate: Arc<Certificate>) -> Reloadable {
    let files = [&config.http.tls_cert, &config.http.tls_key].into_iter().flatten().cloned().collect();
    let path = config.http.tls_cert.clone();
    let read = move || {
        check::leaf_validity("http.tls_cert", path.as_deref()).and_then(|()| certificate.read_again().map_err(|error| error.to_string()))
    };
    Reloadable { what: "HTTP certificate and key", files, read: Box::new(read) }
}

/// Returns the reloader for the cluster certificates.
fn link_cert_reloader(config: &Config, tls: LinkTls) -> Reloadable {
    let cluster = &config.cluster;
    let files = [&cluster.tls_cert, &cluster.tls_key, &cluster.tls_ca].into_iter().flatten().cloned().collect();
    let config = config.clone();
    let read = move || check::cluster_certificate(&config).and_then(|()| tls.read_again().map_err(|error| error.to_string()));
    Reloadable { what: "cluster certificates and key", files, read: Box::new(read) }
}

/// Returns the reloaders for the link credentials, which are all that a node needs while it looks for its cluster.
fn link_key_reloaders(config: &Config, keys: &LinkKeys) -> Vec<Reloadable> {
    let (cluster, links) = (config.cluster.clone(), keys.secret.clone());
    let secret = cluster.secret_file.clone().map(|file| {
        let read = move || {
            links.replace(cluster.good_secrets()?.iter().map(|secret| secret.expose().as_bytes().to_vec()));
            Ok(())
        };
        Reloadable { what: "cluster secret", files: vec![file], read: Box::new(read) }
    });
    secret.into_iter().chain(keys.tls.clone().map(|tls| link_cert_reloader(config, tls))).collect()
}

/// Opens the node's storage, first completing any interrupted set-aside.
fn home(config: &Config) -> Result<Home, NodeError> {
    match config.node.storage {
        Storage::Disk => set_aside::finish(&config.node.data_dir)?,
        Storage::Memory => {
            info!(max_bytes = wiring::outcomes_bytes(config), "storing outcomes in memory, with this limit across all shards")
        }
    }
    wiring::home(config)
}

/// If no peer responds within this time, the node serves what it can.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a single node listens for former peers before it serves. A member dials its peers at least once a second.
const FORMER_PEERS_WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until another member accepts this process, because a rejected process must not serve. A node without peers
/// waits for `alone_after`.
async fn until_accepted(
    links: &Links,
    recorded_rejection: watch::Receiver<Option<IdentityRejection>>,
    alone_after: Duration,
) -> Result<(), IdentityRejection> {
    let started = clock::monotonic();
    loop {
        if let Some(why) = recorded_rejection.borrow().clone() {
            return Err(why);
        }
        let waited = clock::monotonic().saturating_duration_since(started);
        let may_serve = match links.has_peers() {
            true => !links.up().is_empty() || (waited >= ACCEPT_TIMEOUT && !links.is_doubted()),
            false => waited >= alone_after,
        };
        if may_serve && links.rejection().borrow().is_none() {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    #[test]
    fn expired_certificate_is_not_reloaded() {
        let folder = tempfile::tempdir().unwrap();
        let (cert, key) = (folder.path().join("cert.pem"), folder.path().join("key.pem"));
        let issue = |last_year| {
            let (pair, mut params) = (KeyPair::generate().unwrap(), CertificateParams::new(vec!["engage.example".to_owned()]).unwrap());
            (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(last_year, 1, 1));
            std::fs::write(&cert, params.self_signed(&pair).unwrap().pem()).unwrap();
            std::fs::write(&key, pair.serialize_pem()).unwrap();
        };
        issue(2090);
        let mut config = Config::default();
        config.http.tls_cert = Some(cert.clone());
        let reloaders = http_cert_reloader(&config, Certificate::read(&cert, &key).unwrap());
        issue(2021);
        let error = (reloaders.read)().unwrap_err();
        assert!(error.contains("expired"), "{error}");
        issue(2091);
        (reloaders.read)().unwrap();
    }
}
