//! Finds this node's own problems, reports them to the cluster, and gives up leadership while one of them requires it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use metrics::gauge;
use tokio::sync::watch;
use tracing::{error, info, warn};

use super::clustered::Clustered;
use super::lane_health::LaneHealth;
use super::ledger_health::LedgerHealth;
use super::problem_log::ProblemLog;
use crate::backup::BackupProblem;
use crate::cluster::directory::Directory;
use crate::config::{Config, Span};
use crate::interfaces::health::{HealthProblem, codes};
use crate::interfaces::peers::NodeId;
use crate::runtime::Runtime;
use crate::services::campaigns::Campaigns;
use crate::services::webhooks::Hooks;
use crate::shard::Shards;
use crate::telemetry::names;
use crate::util::clock;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// When a node starts or dies, its links come up or time out within this time of each other.
const LINK_BROKEN_AFTER: Duration = Duration::from_secs(5);
const RETENTION_LAG_MAX: Duration = Duration::from_secs(86_400);
/// With this limit, a problem's detail is never truncated.
const NAMED_WEBHOOKS_MAX: usize = 8;

/// Checks this node periodically. No check waits for a lock that a stalled disk could keep held.
pub(super) struct HealthMonitor {
    directory: Arc<Directory>,
    runtime: Runtime,
    shards: Arc<Shards>,
    campaigns: Arc<Campaigns>,
    hooks: Arc<Hooks>,
    backup: watch::Receiver<Option<BackupProblem>>,
    credential_problems: watch::Receiver<Vec<HealthProblem>>,
    log: ProblemLog,
    disk_stall: Span,
    lanes: LaneHealth,
    ledgers: LedgerHealth,
    /// Since when each member has been linked to one of this node's peers, but not to this node.
    unlinked_since: BTreeMap<NodeId, Instant>,
}

impl HealthMonitor {
    pub(super) fn new(
        config: &Config,
        clustered: &Clustered,
        runtime: Runtime,
        shards: Arc<Shards>,
        campaigns: Arc<Campaigns>,
        hooks: Arc<Hooks>,
        credential_problems: watch::Receiver<Vec<HealthProblem>>,
    ) -> HealthMonitor {
        HealthMonitor {
            directory: Arc::clone(&clustered.directory),
            runtime,
            shards,
            campaigns,
            hooks,
            backup: clustered.backup_problem.clone(),
            credential_problems,
            log: ProblemLog::default(),
            disk_stall: config.node.disk_stall,
            lanes: LaneHealth::default(),
            ledgers: LedgerHealth::new(super::memory::ledger_limit(config)),
            unlinked_since: BTreeMap::new(),
        }
    }

    /// Runs until cancelled.
    pub(super) async fn run(mut self) {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let problems = self.check_all();
            self.log.record(&problems, clock::monotonic());
            let directory = &self.directory;
            directory.report_problems(problems);
            let has_bad_disk = |node| directory.problems_of(node).iter().any(HealthProblem::is_about_the_disk);
            if has_bad_disk(directory.node()) {
                // A leader with a broken link still serves most nodes.
                self.shards.step_down(|node| !has_bad_disk(node)).await;
            } else if directory.should_not_lead(directory.node()) {
                self.shards.step_down(|node| !directory.should_not_lead(node)).await;
            }
        }
    }

    fn check_all(&mut self) -> Vec<HealthProblem> {
        let mut problems = Vec::new();
        problems.extend(self.check_disk());
        problems.extend(self.check_damage());
        problems.extend(self.check_links());
        problems.extend(self.check_lanes());
        problems.extend(self.check_backups());
        problems.extend(self.check_response_store());
        problems.extend(self.ledgers.check(&self.shards));
        problems.extend(self.check_retention());
        problems.extend(self.check_erasures());
        problems.extend(self.check_webhook_secrets());
        problems.extend_from_slice(&self.credential_problems.borrow());
        problems
    }

    fn check_disk(&self) -> Option<HealthProblem> {
        let limit = self.disk_stall;
        let is_stalled = self.shards.disk_wait() >= limit.duration();
        match (self.directory.is_stalled(self.directory.node()), is_stalled) {
            (false, true) => error!(
                disk_stall = %limit,
                "disk is stalled; this node is not ready and gives up its leaderships; hint: check the volume of node.data_dir"
            ),
            (true, false) => info!("disk is no longer stalled"),
            _ => {}
        }
        let detail = || format!("the disk has not finished a sync for over {limit}; hint: check the volume, or replace the node");
        is_stalled.then(|| HealthProblem::new(codes::DISK_STALLED, detail()))
    }

    fn check_damage(&self) -> Option<HealthProblem> {
        let damage = self.shards.damage();
        let hint = "the node repairs this from another replica; if no good copy exists, restore a backup";
        (!damage.is_empty()).then(|| HealthProblem::new(codes::DISK_DAMAGED, format!("{}; hint: {hint}", damage.join("; "))))
    }

    /// Finds running members that this node cannot reach. They could not use the shards that this node leads.
    fn check_links(&mut self) -> Option<HealthProblem> {
        let (directory, now) = (&self.directory, clock::monotonic());
        let state = directory.meta().state();
        let unlinked =
            state.members().map(|(node, _)| node).filter(|node| !directory.is_reachable(*node) && directory.is_linked_to_any(*node));
        self.unlinked_since = unlinked.map(|node| (node, self.unlinked_since.get(&node).copied().unwrap_or(now))).collect();
        let is_broken =
            |node| self.unlinked_since.get(&node).is_some_and(|since| now.saturating_duration_since(*since) >= LINK_BROKEN_AFTER);
        let peers: Vec<&str> = state.members().filter(|(node, _)| is_broken(*node)).map(|(_, member)| member.name.as_str()).collect();
        let peers = peers.join(", ");
        let was_broken = directory.problems_of(directory.node()).iter().any(|problem| problem.code == codes::LINK_BROKEN);
        match (was_broken, peers.is_empty()) {
            (false, false) => warn!(peers, "no link to a running member; this node gives up its leaderships"),
            (true, true) => info!("no link is broken any more"),
            _ => {}
        }
        let detail = || format!("no link to {peers}, which other nodes reach; hint: check the network and firewall between these nodes");
        (!peers.is_empty()).then(|| HealthProblem::new(codes::LINK_BROKEN, detail()))
    }

    fn check_lanes(&mut self) -> Option<HealthProblem> {
        let lags = self.runtime.lag_meters().into_iter().map(|meter| (meter.lane(), meter.current()));
        self.lanes.check(lags, clock::monotonic())
    }

    fn check_backups(&self) -> Option<HealthProblem> {
        let problem = self.backup.borrow().clone()?;
        let code = match problem {
            BackupProblem::Failing(_) => codes::BACKUP_FAILING,
            BackupProblem::Overdue(_) => codes::BACKUP_OVERDUE,
        };
        Some(HealthProblem::new(code, problem.to_string()))
    }

    fn check_response_store(&self) -> Option<HealthProblem> {
        let detail = "the response store is full or nearly full; hint: export and delete old campaigns, or raise responses.max_bytes";
        self.campaigns.is_store_nearly_full().then(|| HealthProblem::new(codes::RESPONSE_STORE_NEARLY_FULL, detail))
    }

    fn check_erasures(&self) -> Option<HealthProblem> {
        let folders: Vec<String> = self.shards.folders_blocking_erasure().iter().map(|folder| folder.display().to_string()).collect();
        let hint = "save the answers that you still need from it, then delete it";
        let detail = || format!("an erasure cannot reach the old data in {}; hint: {hint}", folders.join(" and "));
        (!folders.is_empty()).then(|| HealthProblem::new(codes::ERASURE_BLOCKED, detail()))
    }

    /// A receiver that fails is not a problem of the cluster, but a secret that this node cannot decrypt is.
    fn check_webhook_secrets(&self) -> Option<HealthProblem> {
        let names = self.hooks.undecryptable();
        let webhooks = match names.len() {
            0 => return None,
            1..=NAMED_WEBHOOKS_MAX => format!("webhook {}", names.join(", ")),
            count => format!("{count} webhooks"),
        };
        let hint =
            "add the old cluster secret as a second line of cluster.secret_file, or PUT the webhook again with its full URL and its secret";
        let detail = format!("the cluster secret does not decrypt the secret of {webhooks}, so nothing is sent; hint: {hint}");
        Some(HealthProblem::new(codes::WEBHOOK_UNDECRYPTABLE, detail))
    }

    /// Also updates the metric, so that it grows during a long round.
    fn check_retention(&self) -> Option<HealthProblem> {
        let lag = self.campaigns.retention_lag();
        gauge!(names::RETENTION_LAG_SECONDS).set(lag.as_secs_f64());
        let hint = "check the clocks and the log of shard 0's leader; if the clocks are correct, turn retention off and set it again";
        let detail = || format!("retention is {} hours behind, so expired responses are kept; hint: {hint}", lag.as_secs() / 3_600);
        (lag > RETENTION_LAG_MAX).then(|| HealthProblem::new(codes::RETENTION_BEHIND, detail()))
    }
}
