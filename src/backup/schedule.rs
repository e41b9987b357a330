//! Scheduled backups. Every node lists the destination and reports the age of the newest backup. The leader of the
//! metadata group takes a backup when that age reaches the interval, and then prunes older ones.

use std::time::Duration;

use futures_util::future::OptionFuture;
use jiff::fmt::friendly::SpanPrinter;
use metrics::{counter, gauge};
use tokio::sync::watch;
use tracing::{error, info, warn};

use super::catalog::Catalog;
use super::revocations::{self, Copier};
use super::{BackupError, BackupName, Draft, Fetcher, Location, Origin, Published};
use crate::config::BackupUrl;
use crate::shard::backup::file::BackupHeader;
use crate::telemetry::names;
use crate::util::backoff::Backoff;
use crate::util::clock;

/// The destination is listed four times per interval, within these limits.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(250);
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// The delay after a failure doubles up to this limit or the interval, because each attempt may upload a whole backup.
const RETRY_DELAY_MAX: Duration = Duration::from_secs(30 * 60);
const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// A backup is overdue after two intervals and this margin, which covers a slow backup at a very short interval.
const OVERDUE_MARGIN: Duration = Duration::from_secs(10);

/// A reason why scheduled backups need attention. The text contains no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupProblem {
    /// The error of this node's last attempt to list the destination, to take a backup or to copy revocations.
    #[error("scheduled backups are failing: {0}")]
    Failing(String),
    /// The age of the newest backup in whole seconds, or this node's uptime if it knows of no backup.
    #[error("no scheduled backup has succeeded for {}", SpanPrinter::new().unsigned_duration_to_string(.0))]
    Overdue(Duration),
}

/// The settings and dependencies of scheduled backups.
pub struct Schedule {
    pub url: String,
    pub every: Duration,
    pub keep: usize,
    pub cluster_id: String,
    pub shard_count: u16,
    /// See [`BackupHeader::generated_secrets`].
    pub generated_secrets: Option<String>,
    pub fetcher: Fetcher,
    /// `None` with in-memory storage.
    pub copier: Option<Copier>,
    /// `Some` while this node leads the metadata group.
    pub leading: watch::Receiver<Option<u64>>,
    /// Receives the current problem, or `None` while all is well.
    pub problem: watch::Sender<Option<BackupProblem>>,
}

impl Schedule {
    /// Runs until dropped.
    pub async fn run(mut self) {
        gauge!(names::BACKUP_INTERVAL_SECONDS).set(self.every.as_secs_f64());
        counter!(names::BACKUP_FAILURES_TOTAL).increment(0);
        let (newest_ms, failure) = (watch::Sender::new(None), watch::Sender::new(None));
        let copy_failure = watch::Sender::new(None);
        let failures = [failure.subscribe(), copy_failure.subscribe()];
        let reporting = report(self.every, newest_ms.subscribe(), failures, self.problem.clone());
        let copying = OptionFuture::from(self.copier.take().map(|copier| copier.run(copy_failure)));
        let scheduler = Scheduler { schedule: self, directory: None, newest_ms, failure, has_warned_of_others: false };
        tokio::join!(reporting, copying, scheduler.run());
    }

    /// Creates and verifies one backup.
    async fn create(&self, target: &Location, made_at_ms: u64) -> Result<Published, BackupError> {
        let header = BackupHeader {
            cluster_id: self.cluster_id.clone(),
            shards: self.shard_count,
            made_at_ms,
            generated_secrets: self.generated_secrets.clone(),
        };
        let mut draft = Draft::begin(target, &header).await?;
        let published = self.fill(&mut draft).await;
        if published.is_err()
            && let Err(error) = draft.discard().await
        {
            warn!(%error, "cannot clean up after the failed backup");
        }
        published
    }

    async fn fill(&self, draft: &mut Draft) -> Result<Published, BackupError> {
        self.fetcher.copy_all(self.shard_count, draft).await?;
        draft.publish().await
    }
}

/// The state of a running [`Schedule`].
struct Scheduler {
    schedule: Schedule,
    /// The destination, once its client has been created.
    directory: Option<Location>,
    /// The time of the newest backup that this node knows of. A failed listing does not change it.
    newest_ms: watch::Sender<Option<u64>>,
    /// The error of the last poll.
    failure: watch::Sender<Option<String>>,
    has_warned_of_others: bool,
}

impl Scheduler {
    async fn run(mut self) {
        let mut leading = self.schedule.leading.clone();
        let poll_interval = (self.schedule.every / 4).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
        let mut backoff = Backoff::new(poll_interval, self.schedule.every.clamp(poll_interval, RETRY_DELAY_MAX));
        loop {
            let polled = self.poll().await;
            let delay = match &polled {
                Ok(()) => {
                    backoff.reset();
                    self.due_in().map_or(poll_interval, |due_in| due_in.min(poll_interval))
                }
                Err(error) if self.is_due() => {
                    counter!(names::BACKUP_FAILURES_TOTAL).increment(1);
                    let delay = backoff.next_bound();
                    error!(%error, retry_in_ms = delay.as_millis() as u64, "scheduled backup failed");
                    delay
                }
                Err(error) => {
                    if self.failure.borrow().is_none() {
                        warn!(%error, "cannot check the scheduled backups");
                    }
                    poll_interval
                }
            };
            self.failure.send_replace(polled.err().map(|error| error.to_string()));
            tokio::select! {
                () = tokio::time::sleep(delay) => {}
                Ok(()) = leading.changed() => {}
            }
        }
    }

    /// Returns the time until this node must take a backup, or `None` if it does not lead.
    fn due_in(&self) -> Option<Duration> {
        let is_leader = self.schedule.leading.borrow().is_some();
        let newest_ms = *self.newest_ms.borrow();
        is_leader.then(|| newest_ms.map_or(Duration::ZERO, |newest_ms| self.schedule.every.saturating_sub(age_of(newest_ms))))
    }

    fn is_due(&self) -> bool {
        self.due_in() == Some(Duration::ZERO)
    }

    /// Lists the destination, and takes a backup if one is due.
    async fn poll(&mut self) -> Result<(), BackupError> {
        let directory = self.directory()?;
        // Creating the directory would hide a missing mount, and put the backups on this node's own disk.
        directory.require_directory().await?;
        let catalog = directory.catalog().await?;
        self.newest_ms.send_replace(catalog.newest_ms(&self.schedule.cluster_id, clock::cluster_ms()));
        if !self.has_warned_of_others
            && let Some(other) = catalog.backups.iter().find(|name| name.cluster_id != self.schedule.cluster_id)
        {
            self.has_warned_of_others = true;
            warn!(backup = %directory.join(&other.to_string()), "backup.url holds backups of another cluster, which are never pruned");
        }
        if self.is_due() { self.back_up(&directory, &catalog).await } else { Ok(()) }
    }

    fn directory(&mut self) -> Result<Location, BackupError> {
        if let Some(directory) = &self.directory {
            return Ok(directory.clone());
        }
        let directory = Location::new(self.schedule.url.parse::<BackupUrl>().map_err(BackupError::Url)?)?;
        self.directory = Some(directory.clone());
        Ok(directory)
    }

    async fn back_up(&self, directory: &Location, catalog: &Catalog) -> Result<(), BackupError> {
        let schedule = &self.schedule;
        // Leftovers go first, because they may take up the space that this backup needs.
        prune(directory, catalog.leftovers(&schedule.cluster_id)).await;
        let name = BackupName { made_at_ms: clock::cluster_ms(), cluster_id: schedule.cluster_id.clone(), origin: Origin::Schedule };
        let target = directory.join(&name.to_string());
        let Published { summary, bytes, cleanup_error } = schedule.create(&target, name.made_at_ms).await?;
        self.newest_ms.send_replace(Some(name.made_at_ms));
        info!(backup = %target, users = summary.users, bytes, "scheduled backup created");
        if let Some(error) = cleanup_error {
            warn!(%error, "the backup's temporary file remains");
        }
        prune(directory, catalog.expired(&name, schedule.keep)).await;
        let oldest_backup_ms = catalog.backups.last().map_or(name.made_at_ms, |oldest| oldest.made_at_ms);
        prune(directory, revocations::expired(directory, oldest_backup_ms, name.made_at_ms).await?).await;
        Ok(())
    }
}

/// Deletes files until the first failure. The next backup tries the rest again.
async fn prune(directory: &Location, files: Vec<String>) {
    for name in files {
        let file = directory.join(&name);
        match file.delete().await {
            Ok(()) => info!(%file, "old backup file deleted"),
            Err(error @ BackupError::DeleteDenied { .. }) => {
                warn!(%error, "old backup files are not pruned");
                return;
            }
            Err(error) => {
                counter!(names::BACKUP_FAILURES_TOTAL).increment(1);
                error!(%error, "cannot prune old backups");
                return;
            }
        }
    }
}

fn age_of(made_at_ms: u64) -> Duration {
    Duration::from_millis(clock::cluster_ms().saturating_sub(made_at_ms))
}

/// Updates the age gauge and the problem independently of the requests to the destination, which may hang.
async fn report(
    every: Duration,
    newest_ms: watch::Receiver<Option<u64>>,
    failures: [watch::Receiver<Option<String>>; 2],
    problem: watch::Sender<Option<BackupProblem>>,
) {
    let started = clock::monotonic();
    loop {
        let made_at_ms = *newest_ms.borrow();
        let age = made_at_ms.map_or_else(|| clock::monotonic().saturating_duration_since(started), age_of);
        gauge!(names::BACKUP_AGE_SECONDS).set(age.as_secs_f64());
        let current = find_problem(failures.iter().find_map(|failure| failure.borrow().clone()), age, every);
        if *problem.borrow() != current {
            problem.send_replace(current);
        }
        tokio::time::sleep(REPORT_INTERVAL).await;
    }
}

fn find_problem(failure: Option<String>, age: Duration, every: Duration) -> Option<BackupProblem> {
    let overdue = (age > 2 * every + OVERDUE_MARGIN).then(|| BackupProblem::Overdue(Duration::from_secs(age.as_secs())));
    failure.map(BackupProblem::Failing).or(overdue)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_is_overdue_after_two_intervals_and_a_failure_comes_first() {
        let hour = Duration::from_secs(3600);
        assert_eq!(find_problem(None, 2 * hour, hour), None);
        let overdue = find_problem(None, 3 * hour + Duration::from_millis(7), hour).unwrap();
        assert_eq!(overdue.to_string(), "no scheduled backup has succeeded for 3h");
        assert_eq!(find_problem(Some("full".to_owned()), 3 * hour, hour), Some(BackupProblem::Failing("full".to_owned())));
    }
}
