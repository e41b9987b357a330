//! Load clients that use the JS SDK, in a Node.js process. They write their own history, which is merged with the main
//! one before it is checked.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use engage::tools::history;
use engage::tools::history::record::{Entry, Event};
use serde_json::{Value, json};

use super::Shared;
use crate::support::token::token;
use crate::support::wait::until;

const PROGRAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/chaos/js/person.mjs");
/// The SDK bundle that the binary embeds.
const CLIENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/web/generated/engage.js");
/// The prefix of their device IDs.
pub const DEVICE_PREFIX: &str = "js-";

/// A deliberate bug in the JS clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedBug {
    None,
    /// The outbox is lost when the page reloads.
    LosesOutbox,
}

#[derive(Clone, Copy, Debug)]
pub struct JsClientOptions {
    /// The number of users that get one JS client. Half use a WebSocket and half use a stream.
    pub clients: usize,
    pub bug: InjectedBug,
}

/// The running JS clients.
pub struct JsClients {
    process: Child,
    folder: tempfile::TempDir,
}

impl JsClients {
    /// Checks that Node.js and the SDK bundle are available. The error names what is missing.
    pub fn check_available() -> Result<(), String> {
        let output = Command::new("node").arg("--version").output().map_err(|error| format!("node can't be run: {error}"))?;
        let version = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        let major = version.strip_prefix('v').and_then(|rest| rest.split('.').next()?.parse::<u32>().ok());
        if major.is_none_or(|major| major < 20) {
            return Err(format!("node is {version}, and 20 or newer is needed"));
        }
        if Path::new(CLIENT).exists() {
            Ok(())
        } else {
            Err(format!("the client is not built: {CLIENT}; hint: npm run build in clients/js"))
        }
    }

    /// Starts the clients. They connect to any node in the roster.
    pub(super) fn start(options: JsClientOptions, shared: &Shared, seed: u64) -> JsClients {
        let folder = tempfile::Builder::new().prefix("engage-js-clients-").tempdir().expect("a temporary folder");
        let log = File::create(folder.path().join("log")).expect("a log");
        let process = Command::new("node")
            .arg(PROGRAM)
            .arg(plan(options, shared, (folder.path(), seed)).to_string())
            .stdin(Stdio::piped())
            .stdout(log.try_clone().expect("a second handle"))
            .stderr(log)
            .spawn()
            .expect("node starts");
        JsClients { process, folder }
    }

    /// Sends a command. A write error is ignored, because the exit status reports any failure.
    pub(super) fn send_command(&mut self, word: &str) {
        let _ = self.process.stdin.as_mut().map(|stdin| writeln!(stdin, "{word}"));
    }

    /// Waits for the process to exit, and returns its history merged with `others`.
    pub(super) async fn merged_with(mut self, others: &[Entry]) -> Vec<Entry> {
        let ended = until("the JS clients exit", || std::future::ready(self.ended())).await;
        assert!(ended.success(), "the JS clients exited with {ended}: {}", self.log());
        let main_history = self.folder.path().join("ours.jsonl");
        history::file::write(&main_history, others).expect("a history can be written");
        history::read_files(&[main_history, js_history_path(self.folder.path())]).expect("the JS clients wrote a valid history")
    }

    fn ended(&mut self) -> Option<ExitStatus> {
        self.process.try_wait().expect("read the exit status")
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }
}

impl Drop for JsClients {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn js_history_path(folder: &Path) -> PathBuf {
    folder.join("theirs.jsonl")
}

fn plan(options: JsClientOptions, shared: &Shared, (folder, seed): (&Path, u64)) -> Value {
    let Some(Entry { what: Event::Run(run), .. }) = shared.history.entries().into_iter().next() else {
        panic!("a history must start with a run entry")
    };
    let nodes: Vec<Value> =
        shared.roster.all().into_iter().map(|(name, address)| json!({"name": name, "url": format!("http://{}", address.0)})).collect();
    let client = |number: usize| {
        let user = format!("user-{number}");
        let transport = if number.is_multiple_of(2) { "websocket" } else { "stream" };
        json!({"token": token(&user), "user": user, "device": format!("{DEVICE_PREFIX}{number}"), "transport": transport})
    };
    json!({
        "client": CLIENT,
        "history": js_history_path(folder),
        "run": run,
        "nodes": nodes,
        "people": (0..options.clients).map(client).collect::<Vec<_>>(),
        "seed": seed % u64::from(u32::MAX),
        "fault": (options.bug == InjectedBug::LosesOutbox).then_some("forgets"),
    })
}
