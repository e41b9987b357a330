//! The startup sequence: binds the addresses, finds the cluster, builds the components and serves.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tracing::info;

use super::clustered::Clustered;
use super::forming::Formed;
use super::inner::{Foundation, Inner, Joining};
use super::joining::{self, CatchUpFailures, CatchingUp, JoiningNode};
use super::parts::LinkKeys;
use super::reload::{self, Reloaded};
use super::roster::LinkRoster;
use super::seeds::Seeds;
use super::threads::Threads;
use super::{Node, NodeError, alone, check, files, parts, watch};
use crate::clock;
use crate::cluster::links::{Answering, LinkTls, Links};
use crate::config::{Config, Storage, secrets};
use crate::http::server::socket;
use crate::http::server::tls::Certificate;
use crate::http::server::{self, Server, ServerError, Site};
use crate::ports::joining::Watcher;
use crate::ports::network::{IdentityRejection, Network as _};
use crate::shard::Home;
use crate::shard::data_dir::set_aside;
use crate::traces;

/// The resources that a node acquires before it knows its identity.
struct Base {
    listener: TcpListener,
    cluster_listener: TcpListener,
    secrets: secrets::Origin,
    server: server::Settings,
    threads: Threads,
}

impl Base {
    fn lay(config: &mut Config) -> Result<Base, NodeError> {
        // Bind before writing anything, so that the start after a bind failure still counts as the first start.
        let listener = server::bind(config.http.listen)?;
        let cluster_listener = joining::bind(&config.cluster)?;
        let secrets = secrets::fill(config)?;
        let budget = files::make_room(u64::from(config.limits.connections));
        config.limits.connections = u32::try_from(budget.connections_max).unwrap_or(u32::MAX);
        crate::telemetry::install_metrics()?;
        metrics::gauge!(crate::telemetry::names::CONNECTIONS_MAX).set(f64::from(config.limits.connections));
        super::memory::detect(config);
        let server = parts::server_settings(config, budget)?;
        let threads = Threads::start(usize::from(config.cluster.threads)).map_err(NodeError::Threads)?;
        if let Some(url) = &config.traces.otlp_url {
            let settings = traces::Settings { url, percent: config.traces.sample_percent, node: &config.node.name };
            traces::start(&settings, &threads.handle())?;
        }
        Ok(Base { listener, cluster_listener, secrets, server, threads })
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
pub(super) async fn node(mut config: Config, join_target: Option<JoinTarget>) -> Result<Node, NodeError> {
    let marks = reload::marks(&config);
    // Reload the API keys, because a node that restarts under a new ID does so long after loading its configuration.
    config.auth.read_api_keys().map_err(|what| NodeError::SecretFile { key: "auth.api_keys_file", what })?;
    let base = Base::lay(&mut config)?;
    let (run, keys) = (parts::draw_edge(), LinkKeys::read(&config)?);
    // Finding the cluster may take long, possibly because the secret is outdated, so start reloading now. From here on,
    // SIGHUP no longer terminates the process.
    let early_reload = base.threads.spawn(reload::run(of_link_keys(&config, &keys), marks.clone()));
    let cluster_address = base.cluster_listener.local_addr().map_err(ServerError::Start)?;
    let home = home(&config)?;
    let has_made_cluster = join_target.is_none() && home.identity().is_none();
    let SeedOutcome { seeds, joining, answering } = match join_target {
        None => SeedOutcome::default(),
        Some(target) => meet(target, &home, (&config, &keys), (&base.cluster_listener, &base.threads.handle())).await?,
    };
    let http_address = base.listener.local_addr().map_err(ServerError::Start)?;
    let joining_node = JoiningNode { config: &config, run, http: http_address, cluster: cluster_address };
    let mut links = None;
    let started = Inner::start(
        Foundation {
            config: &config,
            run,
            http: http_address,
            cluster: cluster_address,
            home,
            post: parts::post(&config),
            runtime: base.threads.handle(),
            network: &mut |identity, disks| {
                let link_config = parts::link_config(&joining_node, keys.clone(), (identity, Arc::clone(disks)));
                let made = Links::new(link_config, base.threads.handle());
                links = Some(Arc::clone(&made));
                Ok(made)
            },
            tune: &|_| {},
        },
        joining.as_ref(),
    )
    .await;
    if let Some(links) = links.as_ref().filter(|_| started.is_ok()) {
        links.listen(base.cluster_listener);
    }
    if let Some(answering) = answering {
        // Stop only after the links listen. In a gap, another starting cluster would not see this node.
        answering.end().await;
    }
    let inner = started?;
    let links = links.expect("a started node has links");
    if let Some(seeds) = seeds {
        let Clustered { directory, roster, .. } = &inner.clustered;
        base.threads.spawn(seeds.look_out(inner.shards.cluster_id().to_owned(), Arc::clone(directory), Arc::clone(roster)));
    }
    if let Err(unheard) = until_heard(&links).await {
        inner.end().await;
        return Err(NodeError::unheard(unheard, &config.node.data_dir));
    }

    let certificate = base.server.tls.clone();
    let site = Site::new(inner.served(), socket::on_connect(&inner.edge.limits));
    let server = match Server::start(base.listener, base.server, site).await {
        Ok(server) => server,
        Err(error) => {
            inner.end().await;
            return Err(error.into());
        }
    };
    info!(address = %server.address(), node = config.node.name, node_id = inner.shards.node_id().0, "node started");
    let (threads, secrets) = (base.threads, base.secrets);
    let mut reloaded = inner.reloaded_keys(&config);
    reloaded.extend(certificate.map(|certificate| of_http(&config, certificate)));
    reloaded.extend(inner.reloaded_secret(&config, keys.secret));
    reloaded.extend(keys.tls.map(|tls| of_links(&config, tls)));
    early_reload.abort();
    threads.spawn(reload::run(reloaded, marks));
    if let Some(address) = parts::key_address(&config) {
        threads.spawn(address.follow(Arc::clone(&inner.edge)));
    }
    let failed = watch::over(&threads, &inner.shards, &links, &inner.clustered);
    let catching_up = joining.map(|Joining { progress, .. }| {
        let failures = CatchUpFailures { removed: links.refused_as_removed(), unheard: links.unheard(), failed: failed.clone() };
        CatchingUp { failures, progress }
    });
    let removed = inner.obey(&config.limits);
    Ok(Node { config, secrets, has_made_cluster, threads, inner, removed, server, cluster_address, failed, catching_up })
}

/// The result of probing the seeds.
#[derive(Default)]
struct SeedOutcome {
    seeds: Option<Arc<Seeds>>,
    joining: Option<Joining>,
    /// Announces this node's identity until its links listen.
    answering: Option<Answering>,
}

/// Probes the seeds and decides whether this node creates a cluster, joins one or continues in its own.
async fn meet(
    JoinTarget { peers, expect, progress }: JoinTarget,
    home: &Home,
    (config, keys): (&Config, &LinkKeys),
    (listener, runtime): (&TcpListener, &Handle),
) -> Result<SeedOutcome, NodeError> {
    let progress = super::service_manager::report_bootstrap(progress);
    let mut seeds = Seeds::new(peers, config, keys.clone(), listener.local_addr().map_err(ServerError::Start)?);
    let data_dir = &config.node.data_dir;
    let (mut answering, mut joins) = (None, true);
    match (home.identity(), expect) {
        (None, Some(expect)) => {
            let forming = seeds.forming(expect, parts::meta_settings(config), Arc::clone(&progress));
            match forming.run(listener).await? {
                Formed::Found => {
                    home.give_up_join()?;
                    joins = false;
                }
                Formed::Join(hosts) => seeds.meet(hosts, home, data_dir)?,
            }
        }
        // Only a single-node cluster needs this check. A member of a larger cluster cannot serve without its peers.
        (Some(identity), _) if !LinkRoster::has_others(config) => {
            answering = Some(alone::wait_for_turn(&mut seeds, (home, &identity), (listener, runtime), data_dir).await?);
        }
        _ => {
            let hosts = seeds.hosts().await;
            seeds.meet(hosts, home, data_dir)?;
        }
    }
    let seeds = Arc::new(seeds);
    let joining = Joining { peer: seeds.names(), progress, guest: Arc::clone(&seeds) as _ };
    Ok(SeedOutcome { seeds: Some(seeds), joining: joins.then_some(joining), answering })
}

/// Returns the reloader for the HTTP certificate.
fn of_http(config: &Config, certificate: Arc<Certificate>) -> Reloaded {
    let files = [&config.http.tls_cert, &config.http.tls_key].into_iter().flatten().cloned().collect();
    let path = config.http.tls_cert.clone();
    let read = move || {
        check::own_time("http.tls_cert", path.as_deref()).and_then(|()| certificate.read_again().map_err(|error| error.to_string()))
    };
    Reloaded { what: "HTTP certificate and key", files, read: Box::new(read) }
}

/// Returns the reloader for the cluster certificates.
fn of_links(config: &Config, tls: LinkTls) -> Reloaded {
    let cluster = &config.cluster;
    let files = [&cluster.tls_cert, &cluster.tls_key, &cluster.tls_ca].into_iter().flatten().cloned().collect();
    let path = cluster.tls_cert.clone();
    let read =
        move || check::own_time("cluster.tls_cert", path.as_deref()).and_then(|()| tls.read_again().map_err(|error| error.to_string()));
    Reloaded { what: "cluster certificates and key", files, read: Box::new(read) }
}

/// Returns the reloaders for the link credentials, which are all that a node needs while it looks for its cluster.
fn of_link_keys(config: &Config, keys: &LinkKeys) -> Vec<Reloaded> {
    let (cluster, links) = (config.cluster.clone(), keys.secret.clone());
    let secret = cluster.secret_file.clone().map(|file| {
        let read = move || {
            links.replace(cluster.good_secrets()?.iter().map(|secret| secret.expose().as_bytes().to_vec()));
            Ok(())
        };
        Reloaded { what: "cluster secret", files: vec![file], read: Box::new(read) }
    });
    secret.into_iter().chain(keys.tls.clone().map(|tls| of_links(config, tls))).collect()
}

/// Opens the node's storage, first completing any interrupted set-aside.
fn home(config: &Config) -> Result<Home, NodeError> {
    match config.node.storage {
        Storage::Disk => set_aside::finish(&config.node.data_dir)?,
        Storage::Memory => {
            info!(max_bytes = parts::outcomes_bytes(config), "storing outcomes in memory, with this limit across all shards")
        }
    }
    parts::home(config)
}

/// If no peer responds within this time, the node serves what it can.
const HEARD_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until another member accepts this process, because a rejected process must not serve.
async fn until_heard(links: &Links) -> Result<(), IdentityRejection> {
    let (unheard, started) = (links.unheard(), clock::monotonic());
    loop {
        if let Some(why) = unheard.borrow().clone() {
            return Err(why);
        }
        let is_late = clock::monotonic().saturating_duration_since(started) >= HEARD_TIMEOUT;
        if !links.knows_anybody() || !links.up().is_empty() || (is_late && !links.is_doubted()) {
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
            let (pair, mut wanted) = (KeyPair::generate().unwrap(), CertificateParams::new(vec!["engage.example".to_owned()]).unwrap());
            (wanted.not_before, wanted.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(last_year, 1, 1));
            std::fs::write(&cert, wanted.self_signed(&pair).unwrap().pem()).unwrap();
            std::fs::write(&key, pair.serialize_pem()).unwrap();
        };
        issue(2090);
        let mut config = Config::default();
        config.http.tls_cert = Some(cert.clone());
        let reloaded = of_http(&config, Certificate::read(&cert, &key).unwrap());
        issue(2021);
        let error = (reloaded.read)().unwrap_err();
        assert!(error.contains("expired"), "{error}");
        issue(2091);
        (reloaded.read)().unwrap();
    }
}
