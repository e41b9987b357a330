//! Reloads key and certificate files when they change and on SIGHUP. An invalid file leaves the current value in use.
//!
//! The old value hides the mistake: a revoked key still works, and the node could not restart. [`ReloadStatus`] therefore
//! takes each failure to the health verdict.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{info, warn};
use xxhash_rust::xxh3::xxh3_64;

use crate::config::Config;
use crate::runtime::Runtime;
use crate::util::blocking;

/// How often the files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How soon a failed reload is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The state of all reloadable files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReloadStatus {
    /// The number of successful reloads so far.
    pub(super) reload_count: u64,
    /// The error of each value whose files are not in use, by its name.
    pub(super) failures: BTreeMap<&'static str, String>,
}

/// The content hash of each file, or 0 if it is unreadable.
pub(super) type FileHashes = BTreeMap<PathBuf, u64>;

/// A value that is loaded from files.
pub(super) struct Reloadable {
    /// The value's name in log messages.
    pub(super) what: &'static str,
    pub(super) files: Vec<PathBuf>,
    /// Reads the files and applies their contents.
    pub(super) read: Box<dyn Fn() -> Result<(), String> + Send + Sync>,
}

/// Hashes all reloadable files of a configuration. Call this before the files are first read, so that changes during
/// startup are detected.
pub(super) fn hashes(config: &Config) -> FileHashes {
    let Config { auth, cluster, http, .. } = config;
    let secrets = [&auth.jwt_secret_file, &auth.jwt_public_key_file, &auth.jwks_file, &auth.api_keys_file, &cluster.secret_file];
    let certificates = [&http.tls_cert, &http.tls_key, &cluster.tls_cert, &cluster.tls_key, &cluster.tls_ca];
    hashes_of(secrets.into_iter().chain(certificates).chain([&auth.oidc.client_secret_file]).flatten())
}

fn hashes_of<'a>(files: impl IntoIterator<Item = &'a PathBuf>) -> FileHashes {
    let hash = |path: &Path| std::fs::read(path).map_or(0, |bytes| xxh3_64(&bytes));
    files.into_iter().map(|path| (path.clone(), hash(path))).collect()
}

/// Starts a task that watches the files until it is aborted. `known` holds the hashes of the contents in use.
pub(super) fn spawn(runtime: &Runtime, all: Vec<Reloadable>, known: FileHashes, status: watch::Sender<ReloadStatus>) -> JoinHandle<()> {
    let _context = runtime.background.enter();
    // Install the handler before the task starts, which can be late on a busy machine. Until then, SIGHUP terminates
    // the process.
    let hang_up = signal(SignalKind::hangup());
    runtime.background.spawn(async move {
        match hang_up {
            Ok(hang_up) => run(all, known, status, hang_up).await,
            Err(error) => warn!(%error, "cannot listen for SIGHUP; files will not be reloaded"),
        }
    })
}

async fn run(all: Vec<Reloadable>, known: FileHashes, status: watch::Sender<ReloadStatus>, mut hang_up: Signal) {
    let mut all: Vec<Watched> = all.into_iter().map(|reloadable| Watched::new(reloadable, &known)).collect();
    let mut trigger = ReloadTrigger::IfChanged;
    loop {
        for watched in &mut all {
            watched.reload_if_needed(trigger).await;
        }
        status.send_replace(status_of(&all));
        let interval = if all.iter().any(|watched| watched.failed.is_some()) { RETRY_INTERVAL } else { POLL_INTERVAL };
        trigger = tokio::select! {
            Some(()) = hang_up.recv() => ReloadTrigger::Forced,
            () = tokio::time::sleep(interval) => ReloadTrigger::IfChanged,
        };
        if trigger == ReloadTrigger::Forced && known.is_empty() {
            info!("received SIGHUP, but no reloadable files are configured");
        }
    }
}

fn status_of(all: &[Watched]) -> ReloadStatus {
    // One failure can mean that a certificate has been replaced, and its key is about to be.
    let failing = all.iter().filter(|watched| watched.failure_count > 1);
    let failures = failing.filter_map(|watched| Some((watched.reloadable.what, watched.failed.clone()?))).collect();
    ReloadStatus { reload_count: all.iter().map(|watched| watched.reload_count).sum(), failures }
}

/// Whether to reload only changed files or all files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReloadTrigger {
    IfChanged,
    Forced,
}

/// A reloadable value and the result of its last load.
struct Watched {
    reloadable: Arc<Reloadable>,
    hashes: FileHashes,
    /// The error of the last load, if it failed.
    failed: Option<String>,
    /// The number of failures since the last successful load.
    failure_count: u64,
    reload_count: u64,
}

impl Watched {
    fn new(reloadable: Reloadable, known: &FileHashes) -> Watched {
        let hashes = reloadable.files.iter().filter_map(|path| Some((path.clone(), *known.get(path)?))).collect();
        Watched { reloadable: Arc::new(reloadable), hashes, failed: None, failure_count: 0, reload_count: 0 }
    }

    async fn reload_if_needed(&mut self, trigger: ReloadTrigger) {
        let reloadable = Arc::clone(&self.reloadable);
        // On failure, retry in the next pass.
        let Ok(hashes) = blocking::run(move || hashes_of(&reloadable.files)).await else { return };
        let is_new = trigger == ReloadTrigger::Forced || hashes != self.hashes;
        // Retry a failed file even if it is unchanged, because a certificate may have become valid.
        if !is_new && self.failed.is_none() {
            return;
        }
        self.hashes = hashes;
        let (reloadable, what) = (Arc::clone(&self.reloadable), self.reloadable.what);
        let read = blocking::run(move || (reloadable.read)()).await.unwrap_or_else(|error| Err(error.to_string()));
        match &read {
            Ok(()) => info!(what, "files reloaded"),
            Err(error) if is_new || self.failed.as_ref() != Some(error) => {
                warn!(what, error, "reload failed; the previous value stays in use");
            }
            Err(_) => {}
        }
        if read.is_ok() {
            self.reload_count += 1;
            self.failure_count = 0;
        } else {
            self.failure_count += 1;
        }
        self.failed = read.err();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use rustix::process;

    use super::*;

    #[test]
    fn sighup_before_the_task_starts_causes_a_reload() {
        // This runtime runs its tasks only during `block_on`.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let (status, mut statuses) = watch::channel(ReloadStatus::default());
        let unchanged = Reloadable { what: "a secret", files: Vec::new(), read: Box::new(|| Ok(())) };
        spawn(&runtime.block_on(async { Runtime::current() }), vec![unchanged], FileHashes::new(), status);

        process::kill_process(process::getpid(), process::Signal::HUP).unwrap();

        runtime.block_on(async {
            let reloaded = statuses.wait_for(|status| status.reload_count > 0);
            tokio::time::timeout(Duration::from_secs(60), reloaded).await.expect("SIGHUP causes a reload").unwrap();
        });
    }

    #[tokio::test]
    async fn file_is_reloaded_only_after_a_change() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        std::fs::write(&file, "before").unwrap();
        let known = hashes_of([&file]);
        let count = Arc::new(AtomicUsize::new(0));
        let read = {
            let count = Arc::clone(&count);
            move || {
                count.fetch_add(1, Ordering::Relaxed);
                Ok(())
            }
        };
        let mut watched = Watched::new(Reloadable { what: "a secret", files: vec![file.clone()], read: Box::new(read) }, &known);
        watched.reload_if_needed(ReloadTrigger::IfChanged).await;
        assert_eq!(count.load(Ordering::Relaxed), 0);
        std::fs::write(&file, "after").unwrap();
        for _ in 0..2 {
            watched.reload_if_needed(ReloadTrigger::IfChanged).await;
            assert_eq!(count.load(Ordering::Relaxed), 1);
        }
    }
}
