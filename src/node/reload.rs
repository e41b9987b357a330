//! Files that are read again while the node runs: when they change, and at SIGHUP. One that can't be used changes nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tracing::{info, warn};
use xxhash_rust::xxh3::xxh3_64;

use crate::blocking;
use crate::config::Config;

/// How often the files are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// What each file holds, as a number; one that isn't there has one, too.
pub(super) type Marks = BTreeMap<PathBuf, u64>;

/// Something that stands in files.
pub(super) struct Reloaded {
    /// What it is, in the words of the log.
    pub(super) what: &'static str,
    pub(super) files: Vec<PathBuf>,
    /// Reads them, and has what they hold take effect.
    pub(super) read: Box<dyn Fn() -> Result<(), String> + Send + Sync>,
}

/// Those of all files that a configuration names. To be taken before the first of them is read: what changes while a node starts is noticed by it.
pub(super) fn marks(config: &Config) -> Marks {
    let Config { auth, cluster, http, .. } = config;
    let secrets = [&auth.jwt_secret_file, &auth.jwt_public_key_file, &auth.jwks_file, &auth.api_keys_file, &cluster.secret_file];
    let certificates = [&http.tls_cert, &http.tls_key, &cluster.tls_cert, &cluster.tls_key, &cluster.tls_ca];
    marks_of(secrets.into_iter().chain(certificates).flatten())
}

fn marks_of<'a>(files: impl IntoIterator<Item = &'a PathBuf>) -> Marks {
    let mark = |path: &Path| std::fs::read(path).map_or(0, |bytes| xxh3_64(&bytes));
    files.into_iter().map(|path| (path.clone(), mark(path))).collect()
}

/// Looks after them, for as long as it is polled. `known` has the marks of what is in force.
pub(super) async fn run(all: Vec<Reloaded>, known: Marks) {
    let mut hang_up = match signal(SignalKind::hangup()) {
        Ok(hang_up) => hang_up,
        Err(error) => return warn!(%error, "SIGHUP can't be waited for; files are not read again"),
    };
    let mut all: Vec<Watched> = all.into_iter().map(|reloaded| Watched::new(reloaded, &known)).collect();
    let mut wish = ReloadTrigger::IfChanged;
    loop {
        for watched in &mut all {
            watched.look(wish).await;
        }
        wish = tokio::select! {
            Some(()) = hang_up.recv() => ReloadTrigger::Anyway,
            () = tokio::time::sleep(LOOK_EVERY) => ReloadTrigger::IfChanged,
        };
        if wish == ReloadTrigger::Anyway && known.is_empty() {
            info!("SIGHUP: no file is configured that could be read again");
        }
    }
}

/// When files are to be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReloadTrigger {
    IfChanged,
    Anyway,
}

/// One of them, as it was read last.
struct Watched {
    reloaded: Arc<Reloaded>,
    marks: Marks,
    /// Why it could not be used.
    failed: Option<String>,
}

impl Watched {
    fn new(reloaded: Reloaded, known: &Marks) -> Watched {
        let marks = reloaded.files.iter().filter_map(|path| Some((path.clone(), *known.get(path)?))).collect();
        Watched { reloaded: Arc::new(reloaded), marks, failed: None }
    }

    async fn look(&mut self, wish: ReloadTrigger) {
        let reloaded = Arc::clone(&self.reloaded);
        // What can't be looked at now is looked at the next time.
        let Ok(marks) = blocking::run(move || marks_of(&reloaded.files)).await else { return };
        let is_new = wish == ReloadTrigger::Anyway || marks != self.marks;
        // What could not be used may be by now, though it is the same: a certificate whose time has come.
        if !is_new && self.failed.is_none() {
            return;
        }
        self.marks = marks;
        let (reloaded, what) = (Arc::clone(&self.reloaded), self.reloaded.what);
        let read = blocking::run(move || (reloaded.read)()).await.unwrap_or_else(|error| Err(error.to_string()));
        match &read {
            Ok(()) => info!(what, "read again, and in force"),
            Err(error) if is_new || self.failed.as_ref() != Some(error) => {
                warn!(what, error, "what was read again can't be used; the one before stays in force");
            }
            Err(_) => {}
        }
        self.failed = read.err();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn what_changed_while_a_node_started_is_read_and_what_did_not_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        std::fs::write(&file, "before").unwrap();
        let known = marks_of([&file]);
        let count = Arc::new(AtomicUsize::new(0));
        let read = {
            let count = Arc::clone(&count);
            move || {
                count.fetch_add(1, Ordering::Relaxed);
                Ok(())
            }
        };
        let mut watched = Watched::new(Reloaded { what: "a secret", files: vec![file.clone()], read: Box::new(read) }, &known);
        watched.look(ReloadTrigger::IfChanged).await;
        assert_eq!(count.load(Ordering::Relaxed), 0);
        std::fs::write(&file, "after").unwrap();
        for _ in 0..2 {
            watched.look(ReloadTrigger::IfChanged).await;
            assert_eq!(count.load(Ordering::Relaxed), 1);
        }
    }
}
