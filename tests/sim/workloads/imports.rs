//! Marks users as having finished a campaign elsewhere, merges some of them, and adds them to the campaign's list.
//! A lost import would begin a delivery, which the checker reports.

use engage::tools::history::record::Event;
use rand::RngExt;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::stream;
use crate::workloads::caller::{Caller, get, parse_json};
use crate::workloads::campaigns::campaign_path;

const ID: &str = "campaign-imported";
const PAUSE_MS: std::ops::Range<u64> = 0..1_500;

/// Starts the imports. The task ends shortly after the active phase.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let importer = Importer { context: context.clone(), caller: Caller::new(context.clone(), stream(seed, "import calls")) };
    tokio::task::spawn_local(async move {
        importer.run(seed).await;
    })
}

/// A method returns `None` once it has failed the run.
struct Importer {
    context: Context,
    caller: Caller,
}

impl Importer {
    async fn run(mut self, seed: u64) -> Option<()> {
        let mut rng = stream(seed, "imports");
        let body = Some(json!({"audience": "listed", "engagement": {"payload": {}}}));
        self.send(Request { method: "PUT", path: campaign_path(ID), body }).await?;
        let mut person_count = 0;
        while self.context.is_active() {
            person_count += 1;
            let user = format!("imported-{person_count}");
            let from = format!("{user}-before");
            let is_merged = rng.random_bool(0.5);
            if !is_merged || rng.random_bool(0.5) {
                self.post("finished", &user).await?;
            }
            if is_merged {
                self.post("finished", &from).await?;
                self.send(Request { method: "POST", path: format!("/v1/users/{user}/merge"), body: Some(json!({"from": from})) }).await?;
                coverage::count("import_merged");
            }
            self.context.record(Event::Imported { user: user.clone(), campaign: ID.to_owned() });
            sleep_ms(rng.random_range(PAUSE_MS)).await;
            self.post("users", &user).await?;
        }
        let totals = self.caller.read(&get(&campaign_path(ID))).await.map(|response| parse_json(&response)["totals"].take());
        if totals.as_ref().is_none_or(|totals| totals["imported"] != person_count || totals["waiting"] != 0) {
            self.context.report_violation(format!("{person_count} people were imported, but the totals are {totals:?}"));
        }
        Some(())
    }

    async fn send(&mut self, request: Request) -> Option<()> {
        self.caller.retry_until_success(&request).await.then_some(())
    }

    /// Repeats a request for one user until its item succeeds.
    async fn post(&mut self, route: &str, user: &str) -> Option<()> {
        let request = Request { method: "POST", path: format!("{}/{route}", campaign_path(ID)), body: Some(json!({"users": [user]})) };
        while !self.context.is_past_deadline() {
            let response = self.caller.read(&request).await;
            if response.is_some_and(|response| response.status == 200 && parse_json(&response)["results"][0]["status"] != "error") {
                return Some(());
            }
            sleep_ms(100).await;
        }
        self.context.report_violation(format!("{} did not succeed for {user} in time", request.path));
        None
    }
}
