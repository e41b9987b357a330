//! Finds or builds the binaries of released commits, and selects the binary that each node runs.

use std::future::ready;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::{runner, wait};

/// Names a folder that contains `engage-<commit>` for each release. The value `build` builds them from Git instead.
const VARIABLE: &str = "ENGAGE_RELEASED";

/// The folder with `engage-<commit>.xz`, relative to the checkout.
const ARCHIVES: &str = "../shared/released";

/// Returns the binary of this build.
pub fn current() -> PathBuf {
    std::fs::canonicalize(runner::binary()).expect("the binary of this build exists")
}

/// Returns the binary of 0.8.0, which is the only release that can share a cluster with this build.
pub fn previous() -> PathBuf {
    released("a4dfb19")
}

/// Returns the binary of a released commit.
pub fn released(commit: &str) -> PathBuf {
    // Tests run concurrently, and must not unpack or build into the same path at the same time.
    static PREPARING: Mutex<()> = Mutex::new(());
    let _guard = PREPARING.lock().unwrap_or_else(PoisonError::into_inner);

    let name = format!("engage-{commit}");
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(ARCHIVES).join(format!("{name}.xz"));
    match std::env::var(VARIABLE) {
        Ok(value) if value == "build" => build(commit),
        Ok(folder) => {
            let binary = std::fs::canonicalize(Path::new(&folder).join(&name));
            binary.unwrap_or_else(|error| panic!("{VARIABLE}: cannot find {name} in the folder {folder}: {error}"))
        }
        Err(_) if archive.exists() => unpack(&archive, &name),
        Err(_) => panic!("{ARCHIVES}/{name}.xz does not exist; hint: set {VARIABLE}=build, or see \"Requirements\" in tests/README.md"),
    }
}

/// The binary that one node runs: a symbolic link that can be replaced while the node is stopped.
pub struct Installation(TempDir);

impl Installation {
    pub fn of(binary: &Path) -> Installation {
        let installation = Installation(tempfile::tempdir().expect("a temporary directory"));
        symlink(binary, installation.link()).expect("the link is created");
        installation
    }

    pub fn replace(&self, binary: &Path) {
        std::fs::remove_file(self.link()).expect("the link exists");
        symlink(binary, self.link()).expect("the link is created");
    }

    /// Restarts the member at `index`, which runs this installation, with the current build.
    pub async fn upgrade(&self, cluster: &mut Cluster, index: usize) {
        cluster.stop(index).await;
        self.replace(&current());
        cluster.restart(index).await;
        cluster.until_healthy().await;
    }

    /// Returns a host that runs the installed binary instead of this build.
    pub fn host(&self) -> Host {
        let link = self.link().to_str().expect("the path is UTF-8").to_owned();
        Host::on_loopback().launched_by(vec!["sh".to_owned(), "-c".to_owned(), "shift; exec \"$0\" \"$@\"".to_owned(), link])
    }

    fn link(&self) -> PathBuf {
        self.0.path().join("engage")
    }
}

/// A single node whose binary can be replaced.
pub struct UpgradableNode {
    pub member: Member,
    installation: Installation,
}

impl UpgradableNode {
    pub async fn start(binary: &Path) -> UpgradableNode {
        let installation = Installation::of(binary);
        let mut node = UpgradableNode { member: Member::new("n1", Settings::new(), installation.host()), installation };
        node.serve().await;
        node
    }

    /// Kills the node instead of stopping it, so that the next leader may be elected before it has applied its log.
    pub async fn restart_with(&mut self, binary: &Path) {
        self.member.kill();
        self.installation.replace(binary);
        self.serve().await;
    }

    async fn serve(&mut self) {
        self.member.start(&["serve"]);
        wait::until("the node is ready", || ready(self.member.is_ready_now().then_some(()))).await;
    }
}

impl Drop for UpgradableNode {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("end of the node's log:\n{}", self.member.log_tail(40));
        }
    }
}

fn unpack(packed: &Path, name: &str) -> PathBuf {
    let binary = folder().join(name);
    if !binary.exists() {
        // Rename, so that the binary appears atomically. Write it in a child process, because a file that this process
        // has open for writing could not be executed.
        let script = "xz -dc \"$1\" >\"$2.new\" && chmod +x \"$2.new\" && mv \"$2.new\" \"$2\"";
        succeeds(Command::new("sh").args(["-c", script, "sh"]).arg(packed).arg(&binary));
    }
    binary
}

/// Builds a commit as `tests/released/README.md` describes. The worktree is cached in the target folder.
fn build(commit: &str) -> PathBuf {
    let worktree = folder().join(format!("worktree-{commit}"));
    // A build cache can keep the worktree's folders without their files.
    if !worktree.join(".git").exists() {
        succeeds(Command::new("rm").arg("-rf").arg(&worktree));
        let root = env!("CARGO_MANIFEST_DIR");
        // `--force` is needed if Git still lists a worktree that was deleted with the target folder.
        succeeds(Command::new("git").args(["-C", root, "worktree", "add", "--detach", "--force"]).arg(&worktree).arg(commit));
    }
    let target = worktree.join("target");
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    let build = ["build", "--release", "--locked", "--bin", "engage", "--target-dir"];
    succeeds(Command::new(cargo).args(build).arg(&target).current_dir(&worktree));
    target.join("release/engage")
}

/// Returns Cargo's temporary folder for tests.
fn folder() -> &'static Path {
    Path::new(env!("CARGO_TARGET_TMPDIR"))
}

fn succeeds(command: &mut Command) {
    let status = command.status().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(status.success(), "{command:?}: {status}");
}
