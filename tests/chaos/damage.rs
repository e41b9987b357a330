//! Damages a random position in the files of a stopped or killed node. The node must either start with the same
//! deliveries for every user, or exit with code 1 and name the file. It must not panic, hang or silently lose data.
//!
//! `ENGAGE_DAMAGE=30 cargo test --test chaos damage -- --include-ignored --nocapture` runs the full set, and
//! `ENGAGE_SEED` selects other positions. The shard unit tests do the same 500 times in one process.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, Address, Settings, is_ready};
use crate::support::ports::reserve_port;
use crate::support::process::{Process, Start, log_path, tail};
use crate::support::runner::run;
use crate::support::wait::until_blocking_for;

/// A start that takes longer counts as a hang.
const START_MAX: Duration = Duration::from_secs(120);
const USERS: usize = 20;
const LOG_LINES: usize = 30;

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).ok().map_or(default, |text| text.parse().expect("a number"))
}

/// A node whose data directory the test prepares.
struct TestNode {
    home: PathBuf,
    address: Address,
    process: Option<Process>,
}

/// The result of a start.
#[derive(Debug, PartialEq, Eq)]
enum StartResult {
    Ready,
    Ended(Option<i32>),
}

impl TestNode {
    /// Creates a node with an empty directory.
    fn new() -> TestNode {
        let home = tempfile::Builder::new().prefix("engage-test-").tempdir().expect("a temporary directory").keep();
        TestNode { home, address: Address(format!("127.0.0.1:{}", reserve_port())), process: None }
    }

    fn data(&self) -> PathBuf {
        self.home.join("data")
    }

    /// The node generates its JWT and cluster secrets and stores them in its data directory.
    fn settings(&self) -> Settings {
        Settings::new()
            .without("auth.jwt_secret")
            .with("node.data_dir", self.data().to_str().expect("a UTF-8 path"))
            .with("http.listen", &self.address.0)
            .with("cluster.listen", "127.0.0.1:0")
    }

    fn start(&mut self) -> StartResult {
        let settings = self.settings();
        let start = Start { arguments: &["serve"], environment: settings.environment(), home: &self.home, open_files: None, host: None };
        let process = self.process.insert(Process::spawn(&start));
        until_blocking_for(START_MAX, "the node is ready or exits", || match process.exit_status() {
            Some(status) => Some(StartResult::Ended(status.code())),
            None => is_ready(&self.address.0).then_some(StartResult::Ready),
        })
    }

    fn stop(&mut self) {
        let process = self.process.take().expect("the node is running");
        process.signal(Signal::TERM);
        let (status, _) = process.wait_for_exit();
        assert!(status.success(), "expected exit code 0 after a stop, got {status}: {}", self.log());
    }

    fn api(&self) -> Api {
        Api::at(&self.address, Some(ADMIN_KEY))
    }

    fn log(&self) -> String {
        tail(&fs::read_to_string(log_path(&self.home)).unwrap_or_default(), LOG_LINES)
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill();
        }
        let _ = fs::remove_dir_all(&self.home);
    }
}

async fn publish(api: &Api, stem: &str) {
    for number in 0..3 * USERS {
        let engagement = json!({"id": format!("{stem}{number}"), "payload": {"of": stem}});
        api.queue(&format!("u{}", number % USERS), &engagement).await;
    }
}

/// Returns the deliveries of every user.
async fn deliveries(api: &Api) -> Vec<Value> {
    let mut all = Vec::new();
    for number in 0..USERS {
        all.push(api.get(&format!("/v1/users/u{number}/engagements")).await.ok(200)["deliveries"].clone());
    }
    all
}

/// A node's undamaged files, and the deliveries that it returned with them.
struct Image {
    name: &'static str,
    files: Vec<(PathBuf, Vec<u8>, u64)>,
    deliveries: Vec<Value>,
}

impl Image {
    fn of(name: &'static str, data: &Path, deliveries: Vec<Value>) -> Image {
        let mut files = Vec::new();
        collect(data, data, &mut files);
        files.sort();
        Image { name, files, deliveries }
    }

    fn unpack(&self, to: &Path) {
        use std::os::unix::fs::PermissionsExt as _;
        for (path, content, length) in &self.files {
            let path = to.join(path);
            fs::create_dir_all(path.parent().expect("the file has a parent")).expect("create the folder");
            fs::write(&path, content).expect("write the file");
            fs::File::options().write(true).open(&path).and_then(|file| file.set_len(*length)).expect("set the file length");
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("set the file mode");
        }
    }
}

/// Collects each file's path, content and length. The content omits trailing zeros, which may be preallocated.
fn collect(root: &Path, folder: &Path, files: &mut Vec<(PathBuf, Vec<u8>, u64)>) {
    for entry in fs::read_dir(folder).expect("list the directory") {
        let path = entry.expect("list the directory").path();
        if path.is_dir() {
            collect(root, &path, files);
            continue;
        }
        let mut content = fs::read(&path).expect("read the file");
        let length = content.len() as u64;
        content.truncate(content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
        files.push((path.strip_prefix(root).expect("the path is under the root").to_owned(), content, length));
    }
}

/// Returns images of a node after a stop and after a kill. The node is restored from a backup, so that it has
/// snapshots, and then receives more publishes.
async fn images() -> [Image; 2] {
    let mut first = TestNode::new();
    assert_eq!(first.start(), StartResult::Ready, "{}", first.log());
    publish(&first.api(), "first").await;
    let mut node = TestNode::new();
    let file = first.home.join("backup");
    let file = file.to_str().expect("a UTF-8 path");
    run(&["backup", file, "--url", &format!("http://{}", first.address.0)], &[("ENGAGE_API_KEY", ADMIN_KEY)]).succeeds();
    let data = node.data();
    let data_dir = data.to_str().expect("a UTF-8 path");
    run(&["restore", file, "--new-secrets"], &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", data_dir)]).succeeds();
    drop(first);

    assert_eq!(node.start(), StartResult::Ready, "{}", node.log());
    publish(&node.api(), "second").await;
    let before = deliveries(&node.api()).await;
    node.stop();
    let stopped = Image::of("stopped", &data, before);
    assert!(stopped.files.iter().any(|(path, ..)| path.ends_with("secrets.toml")), "the node generated no secrets");
    assert!(stopped.files.iter().any(|(path, ..)| path.ends_with("snapshot")), "the node has no snapshot");

    assert_eq!(node.start(), StartResult::Ready, "{}", node.log());
    publish(&node.api(), "third").await;
    let before = deliveries(&node.api()).await;
    node.process.take().expect("the node is running").kill();
    [stopped, Image::of("killed", &data, before)]
}

/// Damages one file at one position. Returns the file and a description of the damage.
fn damage(image: &Image, data: &Path, rng: &mut StdRng) -> (PathBuf, String) {
    let with_content: Vec<_> = image.files.iter().filter(|(_, content, _)| !content.is_empty()).collect();
    let (file, content, _) = with_content[rng.random_range(0..with_content.len())];
    let at = rng.random_range(0..content.len());
    let path = data.join(file);
    let mut bytes = fs::read(&path).expect("read the file");
    let what = match rng.random_range(0..10) {
        0..4 => {
            let bit = rng.random_range(0..8);
            bytes[at] ^= 1 << bit;
            format!("bit {bit} of byte {at} flipped")
        }
        4..6 => {
            bytes[at] = bytes[at].wrapping_add(77);
            format!("byte {at} changed")
        }
        6..8 => {
            bytes.truncate(at);
            format!("truncated at {at}")
        }
        8 => {
            let end = content.len().min(at + 3_000);
            bytes[at..end].fill(0);
            format!("zeros from {at} to {end}")
        }
        _ => {
            fs::remove_file(&path).expect("remove the file");
            return (file.clone(), "removed".to_owned());
        }
    };
    fs::write(&path, bytes).expect("write the file");
    (file.clone(), what)
}

#[tokio::test]
#[ignore = "slow"]
async fn damaged_file_is_reported_or_loses_nothing() {
    let (seed, case_count) = (number("ENGAGE_SEED", 1), number("ENGAGE_DAMAGE", 3));
    println!("seed {seed}, {case_count} cases");
    let images = images().await;
    let mut rng = StdRng::seed_from_u64(seed);
    let mut rejected_count = 0;
    for number in 0..case_count {
        let image = &images[rng.random_range(0..images.len())];
        let mut node = TestNode::new();
        image.unpack(&node.data());
        let (file, what) = damage(image, &node.data(), &mut rng);
        let case = format!("seed {seed}, case {number}, {}: {}: {what}", image.name, file.display());
        let started = node.start();
        println!("{case}: {started:?}");
        match started {
            StartResult::Ready => {
                assert_eq!(deliveries(&node.api()).await, image.deliveries, "{case}: the node started but silently lost data");
                node.stop();
            }
            StartResult::Ended(code) => {
                let log = node.log();
                assert_eq!(code, Some(1), "{case}: {log}");
                let last = log.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
                println!("    {last}");
                assert!(log.contains(node.data().to_str().expect("a UTF-8 path")), "{case}: no file is named: {log}");
                rejected_count += 1;
            }
        }
    }
    println!("{rejected_count} of {case_count} were rejected, the others lost nothing");
}
