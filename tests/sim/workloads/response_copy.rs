//! Follows the feed of changed responses through the faults, as a warehouse does. At the end of the run, it records
//! every campaign's export, which the checker compares with the copy.

use std::collections::{BTreeMap, BTreeSet};

use engage::tools::history::record::Event;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;
use tokio::task::JoinHandle;

use crate::clients::record::text;
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Response;
use crate::plan::stream;
use crate::workloads::caller::{Caller, get, parse_json, parse_json_lines};
use crate::workloads::campaigns::campaign_path;

pub const CHANGES_PATH: &str = "/v1/responses/changes";
const PAUSE_MS: std::ops::Range<u64> = 200..3_000;
/// Pages are small, so that many end within a shard.
const PAGE_SIZE: std::ops::Range<u32> = 1..12;
const RETRY_DELAY_MS: u64 = 50;
/// The time limit for catching up and exporting, at the end of the run.
const FINISH_TIMEOUT_US: u64 = 60_000_000;

pub struct Follower {
    context: Context,
    caller: Caller,
    rng: StdRng,
    cursor: Option<String>,
    /// The campaign of each row in the copy, by the feed's key.
    rows: BTreeMap<String, String>,
    /// The number of changes to the copy so far.
    change_count: u64,
}

/// Starts to follow the feed. The task ends after the active phase, and returns the follower for [`Follower::finish`].
pub fn start(context: &Context, seed: u64) -> JoinHandle<Follower> {
    let mut follower = Follower {
        context: context.clone(),
        caller: Caller::new(context.clone(), stream(seed, "copy calls")),
        rng: stream(seed, "copy"),
        cursor: None,
        rows: BTreeMap::new(),
        change_count: 0,
    };
    tokio::task::spawn_local(async move {
        while follower.context.is_active() {
            let is_current = follower.read_page().await;
            sleep_ms(if is_current { follower.rng.random_range(PAUSE_MS) } else { RETRY_DELAY_MS }).await;
        }
        follower
    })
}

impl Follower {
    /// Catches up, and records the exports. They count only if the next read shows that nothing has changed meanwhile.
    pub async fn finish(mut self) {
        let deadline_us = self.context.now_us() + FINISH_TIMEOUT_US;
        while self.context.now_us() < deadline_us {
            sleep_ms(RETRY_DELAY_MS).await;
            if !self.read_page().await {
                continue;
            }
            let change_count = self.change_count;
            let Some(exports) = self.read_exports().await else { continue };
            if self.read_page().await && self.change_count == change_count {
                coverage::count("copy_compared");
                return exports.into_iter().for_each(|export| self.context.record(export));
            }
        }
        self.context.report_violation("the copy of the responses did not catch up in time".to_owned());
    }

    /// Applies the next page. Returns whether the copy is then up to date.
    async fn read_page(&mut self) -> bool {
        let after = self.cursor.as_ref().map(|cursor| format!("&after={cursor}")).unwrap_or_default();
        let path = format!("{CHANGES_PATH}?limit={}{after}", self.rng.random_range(PAGE_SIZE));
        let Some(response) = self.caller.read(&get(&path)).await else { return false };
        match response.status {
            200 => {
                let page = parse_json(&response);
                page["changes"].as_array().expect("a page has changes").iter().for_each(|change| self.apply(change));
                self.cursor = Some(text(&page, "cursor").to_owned());
                return page["more"] == false;
            }
            // A node that crashes while it installs a snapshot may lack deletions.
            410 => self.restart(),
            _ => self.report_rejection(&path, &response),
        }
        false
    }

    fn apply(&mut self, change: &Value) {
        let row = text(change, "key").to_owned();
        self.change_count += 1;
        if change["change"] == "put" {
            let campaign = text(change, "campaign").to_owned();
            self.rows.insert(row.clone(), campaign.clone());
            self.context.record(Event::CopyPut { row, campaign, response: change["response"].clone() });
        } else {
            coverage::add("copied_row_deleted", u64::from(self.rows.remove(&row).is_some()));
            self.context.record(Event::CopyDelete { row });
        }
    }

    fn restart(&mut self) {
        coverage::count("copy_restarted");
        self.cursor = None;
        self.change_count += 1;
        for row in std::mem::take(&mut self.rows).into_keys() {
            self.context.record(Event::CopyDelete { row });
        }
    }

    /// Exports each campaign that the cluster or the copy has. Returns `None` if a request fails.
    async fn read_exports(&mut self) -> Option<Vec<Event>> {
        let list = parse_json(&self.caller.read(&get("/v1/campaigns")).await?);
        let listed = list["campaigns"].as_array()?.iter().map(|campaign| text(campaign, "id").to_owned());
        let campaigns: BTreeSet<String> = listed.chain(self.rows.values().cloned()).collect();
        let mut exports = Vec::new();
        for campaign in campaigns {
            let path = format!("{}/responses", campaign_path(&campaign));
            let response = self.caller.read(&get(&path)).await?;
            let responses = match response.status {
                200 => parse_json_lines(&response.body),
                // The campaign's results were removed.
                404 => Vec::new(),
                _ => {
                    self.report_rejection(&path, &response);
                    return None;
                }
            };
            exports.push(Event::Stored { campaign, responses });
        }
        Some(exports)
    }

    fn report_rejection(&self, path: &str, response: &Response) {
        self.context.report_violation(format!("{path} returned {} {}", response.status, String::from_utf8_lossy(&response.body)));
    }
}
