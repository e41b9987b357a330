//! Takes backups during the faults, while respondents are merged and their campaign is edited, and restores each one.
//!
//! A restored node must hold every response that was confirmed before its backup began exactly once (G11), and must
//! not ask those users again (G1). In some runs the campaign is archived meanwhile. Later backups must then have its
//! final results. In the end all respondents are erased, and a restore of the last backup must not bring them back (G17).

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use engage::config::{ApiKey, Config, Role, Secret};
use engage::node::backup::{self, BackupHeader, Revocation, Writer};
use engage::shard::RamDisk;
use engage::tools::history::key::Key;
use engage::tools::history::record::Event;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::cluster::machines::{WALL_MS, temp_root};
use crate::cluster::node::{self, Handler, NodeSpec, Status};
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{ADMIN_KEY, JWT_SECRET, Request};
use crate::network::message::{Address, Message};
use crate::network::net::Net;
use crate::plan::Plan;
use crate::workloads::archives;
use crate::workloads::caller::{Caller, get, parse_json, parse_json_lines};
use crate::workloads::campaigns::campaign_path;
use crate::workloads::posted_ack::PostedAck;

const ID: &str = "backed-up";
const RESPONDENTS: usize = 3;
const BACKUPS_MAX: usize = 3;
const MERGES_MAX: usize = 40;
const BETWEEN_SHARDS_MS: std::ops::Range<u64> = 0..600;
const BETWEEN_MERGES_MS: std::ops::Range<u64> = 0..100;
/// The time that a restored node gets to finish the merges that were in progress.
const SETTLE_MS: u64 = 10_000;
const COPY_INTERVAL_MS: u64 = 1_000;

/// Starts the workload. The task ends when all its users are erased. `root` has the machines' data directories.
pub fn start(context: &Context, plan: &Plan, root: &Path) -> JoinHandle<()> {
    tokio::task::spawn_local(run(context.clone(), plan.clone(), root.to_owned()))
}

async fn run(context: Context, plan: Plan, root: PathBuf) {
    let mut rng = StdRng::seed_from_u64(plan.seed ^ 0x6261_636b);
    let (mut caller, mut merger) = (Worker::new(&context, rng.random()), Worker::new(&context, rng.random()));
    if !caller.put_campaign(0).await {
        return;
    }
    let mut users: Vec<String> = (0..RESPONDENTS).map(|number| format!("backed-up-{number}")).collect();
    let mut confirmed = Vec::new();
    for user in &users {
        confirmed.extend(caller.respond(user).await);
    }
    let (mut taken, mut merges) = (0, 0);
    let mut last_backup = None;
    while taken < BACKUPS_MAX && context.is_active() {
        sleep_ms(rng.random_range(500..3_000)).await;
        let archived = context.archives().results(ID);
        let is_done = Cell::new(false);
        let backing_up = async {
            let file = caller.back_up(plan.cluster.shards).await;
            is_done.set(true);
            file
        };
        let merging = async {
            while !is_done.get() && merges < MERGES_MAX {
                merges += 1;
                merger.merge(&mut users[merges % RESPONDENTS], merges).await;
            }
        };
        if let (Some(file), ()) = tokio::join!(backing_up, merging) {
            taken += 1;
            coverage::add("archived_backup_taken", u64::from(archived.is_some()));
            let expected = Expected::Responses { confirmed: &confirmed, archived: archived.as_ref() };
            match check_restore(&file, &plan, &BTreeSet::new(), expected).await {
                Ok(()) => coverage::count("backup_restored"),
                Err(violation) => context.report_violation(format!("after a restore, {violation}")),
            }
            last_backup = Some(file);
        }
    }
    let mut erased_count = 0;
    for user in users {
        context.record(Event::Erase { user: user.clone() });
        if caller.caller.retry_until_success(&Request { method: "DELETE", path: format!("/v1/users/{user}"), body: None }).await {
            context.record(Event::Erased { user });
            erased_count += 1;
        }
    }
    if let Some(file) = last_backup.filter(|_| erased_count == RESPONDENTS) {
        let revocations = collect_revocations(&context, &root).await;
        match check_restore(&file, &plan, &revocations, Expected::Nothing).await {
            Ok(()) => coverage::count("erasure_repeated"),
            Err(violation) => context.report_violation(format!("after a restore, {violation}")),
        }
    }
}

/// Copies the machines' revocations as the nodes do with `backup.url`, until the cluster has recovered from the faults.
async fn collect_revocations(context: &Context, root: &Path) -> BTreeSet<Revocation> {
    let mut revocations = BTreeSet::new();
    let mut calm_ms = 0;
    while calm_ms < SETTLE_MS {
        for machine in 0..context.client_net().node_count() {
            // A machine that was wiped, or has recorded nothing, has no such folder.
            for entry in std::fs::read_dir(node::data_dir(root, machine).join("revocations")).into_iter().flatten() {
                let path = entry.expect("the folder can be listed").path();
                let segment = std::fs::read(path).expect("the segment can be read");
                revocations.extend(backup::decode_revocations(&segment).expect("the segment is intact"));
            }
        }
        sleep_ms(COPY_INTERVAL_MS).await;
        calm_ms += if context.is_active() { 0 } else { COPY_INTERVAL_MS };
    }
    revocations
}

/// What a restored node must have.
#[derive(Clone, Copy)]
enum Expected<'a> {
    /// `archived` has the campaign's results if it was archived before the backup began.
    Responses {
        confirmed: &'a [Value],
        archived: Option<&'a Value>,
    },
    Nothing,
}

struct Worker {
    context: Context,
    caller: Caller,
    rng: StdRng,
}

impl Worker {
    fn new(context: &Context, seed: u64) -> Worker {
        Worker {
            context: context.clone(),
            caller: Caller::new(context.clone(), StdRng::seed_from_u64(!seed)),
            rng: StdRng::seed_from_u64(seed),
        }
    }

    async fn put_campaign(&mut self, priority: usize) -> bool {
        let body = json!({"audience": "listed", "engagement": {"payload": {"campaign": ID}, "priority": priority}});
        self.caller.retry_until_success(&Request { method: "PUT", path: campaign_path(ID), body: Some(body) }).await
    }

    /// Completes the campaign as `user`, and returns the answer if it was confirmed.
    async fn respond(&mut self, user: &str) -> Option<Value> {
        self.caller
            .retry_until_success(&Request {
                method: "POST",
                path: format!("{}/users", campaign_path(ID)),
                body: Some(json!({"users": [user]})),
            })
            .await;
        let delivery = self.caller.read(&get(&format!("/v1/users/{user}/engagements/{ID}"))).await?;
        let ack = PostedAck { device: "browser", key: Key::of(user, &parse_json(&delivery))?, step: Some(1), data: json!({"by": user}) };
        let response = ack.post(&self.context, &mut self.caller).await.ok()?;
        (parse_json(&response)[0]["state"] == "completed").then_some(ack.data)
    }

    /// Merges a user into a new ID, and sometimes edits or archives the campaign.
    async fn merge(&mut self, user: &mut String, number: usize) {
        let from = std::mem::replace(user, format!("backed-up-merged-{number}"));
        self.context.record(Event::Merge { user: user.clone(), from: from.clone() });
        self.caller
            .retry_until_success(&Request { method: "POST", path: format!("/v1/users/{user}/merge"), body: Some(json!({"from": from})) })
            .await;
        if self.context.archives().results(ID).is_some() {
            coverage::count("archived_user_merged");
        } else if self.rng.random_bool(0.25) {
            self.put_campaign(number).await;
        } else if self.context.archives().is_enabled && self.rng.random_bool(0.2) {
            archives::archive(&self.context, &mut self.caller, ID).await;
        }
        sleep_ms(self.rng.random_range(BETWEEN_MERGES_MS)).await;
    }

    /// Makes one attempt at a backup, as the CLI does.
    async fn back_up(&mut self, shards: u16) -> Option<Vec<u8>> {
        let header =
            BackupHeader { cluster_id: "simulated".to_owned(), shards, made_at_ms: WALL_MS.cast_unsigned(), generated_secrets: None };
        let (mut writer, cut) = (Writer::begin(Vec::new(), &header).expect("a buffer accepts writes"), self.rng.random::<u64>());
        for shard in 0..shards {
            let bytes = self.fetch(&get(&format!("/v1/cluster/backup?shard={shard}&cut={cut}"))).await?;
            writer.piece(&bytes).and_then(|()| writer.end_shard()).expect("a buffer accepts writes");
            sleep_ms(self.rng.random_range(BETWEEN_SHARDS_MS)).await;
        }
        Some(writer.finish().expect("a buffer accepts writes"))
    }

    /// Asks every node in turn, because only the shard's owner responds with the data.
    async fn fetch(&mut self, request: &Request) -> Option<Vec<u8>> {
        for node in 0..self.context.client_net().node_count() {
            if let Some(response) = self.caller.attempt_at(node, request).await.ok().filter(|response| response.status == 200) {
                return Some(response.body);
            }
        }
        None
    }
}

/// Restores a backup, and starts it as a single node on a network of its own.
async fn check_restore(file: &[u8], plan: &Plan, revocations: &BTreeSet<Revocation>, expected: Expected<'_>) -> Result<(), String> {
    let folder = tempfile::tempdir_in(temp_root()).expect("a temporary folder");
    let mut config = Config::default();
    (config.node.name, config.node.data_dir, config.cluster.shards) =
        ("restored".to_owned(), folder.path().join("data"), plan.cluster.shards);
    config.auth.jwt_secret = Some(Secret::new(JWT_SECRET));
    config.auth.api_keys = vec![ApiKey { name: "all".to_owned(), key: Secret::new(ADMIN_KEY), role: Role::Admin }];
    config.cluster.secret = Some(Secret::new("the secret of the restored cluster"));
    let path = folder.path().join("backup");
    std::fs::write(&path, file).expect("the backup can be written");
    backup::restore(&path, &config, revocations, |_| {}).map_err(|error| error.to_string())?;

    let (status, net) = (Rc::new(RefCell::new(Status::default())), Net::new(&plan.cluster, plan.seed));
    let (address, disk) = (Address { machine: 0, run: 1 }, RamDisk::default());
    let spec = NodeSpec { address, config, disk, joins: false, keep_log_bytes: 0, lone_copy: None, net, status: Rc::clone(&status) };
    let (inbox, messages) = tokio::sync::mpsc::unbounded_channel();
    let running = tokio::task::spawn_local(node::run(spec, messages));
    let mut result = Err("the node did not start".to_owned());
    for _ in 0..SETTLE_MS / 250 {
        sleep_ms(250).await;
        let Some(inner) = status.borrow().inner.clone() else { continue };
        let handler = node::http_handler(&inner).await;
        result = match expected {
            Expected::Responses { confirmed, archived } => check_responses(handler.as_ref(), confirmed, archived).await,
            Expected::Nothing => check_erased(handler.as_ref()).await,
        };
        if result.is_ok() {
            break;
        }
    }
    // The node is gone already if it failed to start.
    inbox.send(Message::Stop).ok();
    running.await.expect("the restored node does not panic");
    result.map_err(|violation| format!("{violation}; the node ended with {:?}", status.borrow().exit))
}

async fn check_erased(node: &dyn Handler) -> Result<(), String> {
    let responses = node.handle(get(&format!("{}/responses", campaign_path(ID)))).await;
    if !responses.as_ref().is_some_and(|responses| responses.status == 200 && responses.body.is_empty()) {
        return Err(format!("G17: the erased users' responses are {responses:?}"));
    }
    let first_ids = (0..RESPONDENTS).map(|number| format!("backed-up-{number}"));
    for user in first_ids.chain((1..=MERGES_MAX).map(|number| format!("backed-up-merged-{number}"))) {
        let delivery = node.handle(get(&format!("/v1/users/{user}/engagements/{ID}"))).await;
        if delivery.as_ref().is_none_or(|delivery| delivery.status != 404) {
            return Err(format!("G17: {user} was erased, but has the delivery {delivery:?}"));
        }
    }
    Ok(())
}

async fn check_responses(node: &dyn Handler, confirmed: &[Value], archived: Option<&Value>) -> Result<(), String> {
    let results = archives::read_results(async |request| node.handle(request).await, ID).await.unwrap_or_default();
    if let Some(archived) = archived.filter(|archived| **archived != results) {
        return Err(format!("the results of the archived campaign changed from {archived} to {results}"));
    }
    let read = async |path: String| {
        let response = node.handle(get(&path)).await;
        response.clone().filter(|response| response.status == 200).ok_or_else(|| format!("GET {path} returned {response:?}"))
    };
    let mut users_by_answer: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for line in parse_json_lines(&read(format!("{}/responses", campaign_path(ID))).await?.body) {
        users_by_answer.entry(line["data"].to_string()).or_default().extend(line["user"].as_str().map(str::to_owned));
    }
    for answer in confirmed {
        let users = users_by_answer.remove(&answer.to_string()).unwrap_or_default();
        let [user] = users.as_slice() else { return Err(format!("G11: the answer {answer} is stored for {users:?}")) };
        let path = format!("/v1/users/{user}/engagements/{ID}");
        if results["archived_at"].is_u64() && node.handle(get(&path)).await.is_some_and(|response| response.status == 404) {
            continue;
        }
        let delivery = parse_json(&read(path).await?);
        if delivery["state"] != "completed" {
            return Err(format!("G1: {user} has answered, but the delivery is {delivery}"));
        }
    }
    Ok(())
}
