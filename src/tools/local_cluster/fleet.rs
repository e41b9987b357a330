//! Starts a local cluster and restarts killed nodes. The readiness checks are in `health`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::FleetError;
use super::folder::Folder;
use super::health::{self, WaitLimit};
use super::ports;
use super::process::Process;
use super::settings::Settings;
use crate::client::Api;
use crate::config::secrets::{self, Secrets};

/// The one-based number of the node whose syncs can be slowed down. This is not the bootstrap node.
pub(crate) const SLOW_NODE: usize = 2;
/// Startup is retried because another process may take a port after it was chosen.
const ATTEMPTS: usize = 3;
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to wait for leaders to be balanced. An unbalanced cluster is still usable. After a kill, leaders return
/// only once the cluster is calm.
const BALANCE_TIMEOUT: Duration = Duration::from_secs(3);
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(20);

/// Startup progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The bootstrap node is starting.
    First,
    /// The other nodes are joining.
    Joining,
    /// `done` of `all` shards are fully replicated.
    Spreading { done: usize, all: usize },
}

/// The configuration of a [`Fleet`].
#[derive(Clone, Debug)]
pub struct Plan {
    /// Name prefix of the temporary directories.
    pub prefix: &'static str,
    pub count: usize,
    pub shards: u16,
    pub lease: Duration,
    pub commit_delay: Duration,
    /// Whether the log is synced to disk rather than kept in memory.
    pub is_durable: bool,
    /// Browser origins that may connect.
    pub origins: Vec<String>,
    /// Where the search for free ports starts. `None` picks a random port.
    pub first_port: Option<u16>,
    /// Connection threads and shard threads per node. 0 selects the default.
    pub threads: Option<(u16, u16)>,
    /// Parent directory for each node's temporary data directory. Nodes without an entry use the fleet's directory.
    pub disks: Vec<PathBuf>,
    /// Extra latency added to each sync on the second node.
    pub slower_syncs: Option<Duration>,
    /// Additional TOML appended to each node's configuration.
    pub more: String,
}

impl Default for Plan {
    fn default() -> Plan {
        Plan {
            prefix: "engage-fleet-",
            count: 3,
            shards: 16,
            lease: Duration::from_secs(10),
            commit_delay: Duration::ZERO,
            is_durable: true,
            origins: Vec::new(),
            first_port: None,
            threads: None,
            disks: Vec::new(),
            slower_syncs: None,
            more: String::new(),
        }
    }
}

/// A running local cluster and its credentials. Dropping it stops the nodes.
pub struct Fleet {
    processes: Vec<Process>,
    secrets: Secrets,
    apis: Vec<Api>,
    /// The directories hold the nodes' data, so they must be dropped after the processes.
    folder: Folder,
    _disks: Vec<Folder>,
}

impl Fleet {
    /// Starts the nodes and waits until every shard is fully replicated.
    ///
    /// # Errors
    /// Returns [`FleetError`] after stopping the nodes and removing their files.
    pub async fn start(plan: Plan, on_progress: &dyn Fn(Progress)) -> Result<Fleet, FleetError> {
        let mut first_port = plan.first_port.unwrap_or_else(ports::random_start);
        for _ in 1..ATTEMPTS {
            match Fleet::attempt(&plan, first_port, on_progress).await {
                // Most likely another process has just taken one of the ports.
                Err(FleetError::NodeEnded { .. }) => first_port = ports::random_start(),
                done => return done,
            }
        }
        Fleet::attempt(&plan, first_port, on_progress).await
    }

    async fn attempt(plan: &Plan, first_port: u16, on_progress: &dyn Fn(Progress)) -> Result<Fleet, FleetError> {
        let folder = Folder::create(plan.prefix)?;
        let disks = plan.disks.iter().map(|parent| Folder::create_in(parent, plan.prefix)).collect::<Result<Vec<_>, _>>()?;
        let processes = configure_nodes(&folder, &disks, plan, first_port)?;
        let limit = WaitLimit::new(START_TIMEOUT);
        let (first, others) = processes.split_first().expect("a fleet has a node");
        on_progress(Progress::First);
        first.start(&["serve"])?;
        let (api, secrets) = health::ready(first, limit).await?;
        let mut apis = vec![api];
        on_progress(Progress::Joining);
        let peer = format!("127.0.0.1:{}", first.settings().cluster_port);
        let secrets_file = first.settings().data_dir().join(secrets::FILE_NAME);
        let secrets_file = secrets_file.to_string_lossy();
        for process in others {
            process.start(&["join", &peer, "--secrets", &secrets_file])?;
        }
        for process in others {
            apis.push(health::ready(process, limit).await?.0);
        }
        health::replicated(&apis[0], plan.count, limit, BALANCE_TIMEOUT, on_progress).await?;
        Ok(Fleet { processes, secrets, apis, folder, _disks: disks })
    }

    /// Returns each node with its API client, ordered by name.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&Process, &Api)> {
        self.processes.iter().zip(&self.apis)
    }

    /// Returns the nodes whose process is running.
    pub(crate) fn running(&self) -> impl Iterator<Item = (&Process, &Api)> {
        self.all().filter(|(process, _)| process.is_running())
    }

    pub(crate) fn named(&self, name: &str) -> Option<&Process> {
        self.processes.iter().find(|process| process.settings().name == name)
    }

    /// Returns the secret that signs device tokens.
    pub(crate) fn jwt_secret(&self) -> &str {
        self.secrets.auth.jwt_secret.expose()
    }

    /// Returns an API key with full access.
    pub(crate) fn key(&self) -> &str {
        self.secrets.auth.api_keys[0].key.expose()
    }

    /// Returns the directory that contains the nodes' files.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Restarts a node with its existing data and waits until every shard is fully replicated.
    pub(crate) async fn restart(&self, node_index: usize) -> Result<(), FleetError> {
        let limit = WaitLimit::new(START_TIMEOUT);
        self.processes[node_index].start(&["serve"])?;
        drop(health::ready(&self.processes[node_index], limit).await?);
        let limit = WaitLimit::new(START_TIMEOUT + REBALANCE_TIMEOUT);
        health::replicated(&self.apis[node_index], self.processes.len(), limit, REBALANCE_TIMEOUT, &|_| ()).await
    }

    /// Kills all nodes.
    pub(crate) fn end(&self) {
        for process in &self.processes {
            process.kill();
        }
    }
}

fn name(number: usize) -> String {
    format!("n{number}")
}

/// Writes each node's configuration without starting it.
fn configure_nodes(folder: &Folder, disks: &[Folder], plan: &Plan, first_port: u16) -> Result<Vec<Process>, FleetError> {
    let ports = ports::free(first_port, 2 * plan.count)?;
    let (http_ports, cluster_ports) = ports.split_at(plan.count);
    let ports = http_ports.iter().zip(cluster_ports).zip(1..);
    ports
        .map(|((http_port, cluster_port), number)| {
            let data_dir = disks.get(number - 1).unwrap_or(folder).path().join(name(number));
            let (http_port, cluster_port) = (*http_port, *cluster_port);
            let settings = Settings { name: name(number), http_port, cluster_port, folder: folder.path().to_owned(), data_dir };
            settings.write(plan)?;
            Ok(Process::new(settings, plan.slower_syncs.filter(|_| number == SLOW_NODE)))
        })
        .collect()
}
