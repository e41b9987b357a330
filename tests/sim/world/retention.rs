//! Checks retention under wrong clocks and failovers.
//!
//! The shortest period is 30 days, and retention deletes the responses of every workload. This phase therefore follows
//! the final checks, and skips time by setting all clocks.

use engage::ledger::Ledger;
use engage::ledger::model::ids::ShardId;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::tools::history::key::Key;
use engage::util::clock;
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::json;
use tokio::sync::oneshot;

use super::{TICK_US, World};
use crate::coverage;
use crate::network::client_net::{Request, Response};
use crate::workloads::caller::{Caller, get, parse_json, parse_json_lines};
use crate::workloads::campaigns::campaign_path;
use crate::workloads::posted_ack::PostedAck;

const ID: &str = "retained";
const HOME: ShardId = ShardId(0);
const OLD: &str = "retained-old";
/// Answers a day after [`OLD`]. Even at double speed, the cutoff cannot get there within the phase.
const RECENT: &str = "retained-recent";
const DAY_MS: i64 = 86_400_000;
/// The clock jumps of a run cannot add up to this offset, so no ledger is ahead of it.
const START_MS: i64 = 2 * DAY_MS;
/// Retention is set at most this long before the old response expires.
const LEAD_MS: i64 = 20_000;
/// Long enough for an election and the new owner's first round. Only the coverage depends on that.
const PAUSE_MS: u64 = 4_000;
const POLL_INTERVAL_MS: u64 = 1_000;
const TIMEOUT_MS: u64 = 120_000;
/// After a scan that a pause interrupted, the next round can be an hour away.
const DELETION_TIMEOUT_MS: u64 = 3_600_000 + TIMEOUT_MS;

impl World {
    /// Runs the phase, and returns its first violation.
    pub(super) fn check_retention(&mut self) -> Result<(), String> {
        self.set_clocks(START_MS)?;
        let body = json!({"audience": "listed", "engagement": {"payload": {"campaign": ID}}});
        self.call(Request { method: "PUT", path: campaign_path(ID), body: Some(body) })?;
        self.respond(OLD)?;
        let answered_us = self.now_us;
        self.set_clocks(START_MS + DAY_MS)?;
        self.respond(RECENT)?;

        let correct_ms = START_MS + 30 * DAY_MS - LEAD_MS - (self.now_us - answered_us).cast_signed() / 1_000;
        self.set_clocks(correct_ms)?;
        self.call(Request { method: "PUT", path: "/v1/settings".to_owned(), body: Some(json!({"keep_responses": "30d"})) })?;
        self.wait_until("a cutoff is stored", TIMEOUT_MS, |world| Ok(world.stored_cutoff() > Some(LedgerTime(0))))?;
        for wrong_by_ms in [3 * DAY_MS, -365 * DAY_MS] {
            let before = self.stored_cutoff();
            self.set_clocks(correct_ms + wrong_by_ms)?;
            self.pause_home_owner();
            let after = self.stored_cutoff();
            if after < before {
                return Err(format!("the stored cutoff fell from {before:?} to {after:?}"));
            }
        }

        self.set_clocks(correct_ms)?;
        self.wait_until("the expired response is deleted", DELETION_TIMEOUT_MS, |world| Ok(!world.has_response(OLD)?))?;
        coverage::count("retention_expired");
        if self.has_response(RECENT)? { Ok(()) } else { Err("a response was deleted a day early".to_owned()) }
    }

    /// Sets all wall clocks, and waits until every node's cluster time follows them.
    fn set_clocks(&mut self, offset_ms: i64) -> Result<(), String> {
        self.machines.set_wall_clocks(offset_ms);
        self.wait_until("the nodes agree on the time", TIMEOUT_MS, |world| {
            let errors_ms = world.machines.read_nodes(|_| Some(clock::cluster_ms().abs_diff(clock::wall_ms())));
            Ok(errors_ms.values().all(|error_ms| *error_ms < 60_000))
        })
    }

    fn pause_home_owner(&mut self) {
        let Some(owner) = self.home_owner() else { return };
        self.machines.pause(owner, self.now_us);
        self.run_for(PAUSE_MS);
        coverage::add("retention_failover", u64::from(self.home_owner().is_some()));
        self.machines.resume(owner, self.now_us);
        self.run_for(PAUSE_MS);
    }

    fn home_owner(&self) -> Option<usize> {
        self.machines.read_nodes(|node| node.shards.ownership().into_iter().find(|owned| owned.shard == HOME)).into_keys().next()
    }

    /// Returns the highest cutoff among the replicas of shard 0, because some may be behind.
    fn stored_cutoff(&self) -> Option<LedgerTime> {
        let cutoff = |ledger: &Ledger| match ledger.query_targeting(&TargetingQuery::Expiry, LedgerTime(0)) {
            TargetingReply::Expiry(expiry) => expiry.cutoff,
            _ => LedgerTime(0),
        };
        self.machines.read_nodes(|node| node.shards.read_replica(HOME, cutoff)).into_values().max()
    }

    fn respond(&mut self, user: &str) -> Result<(), String> {
        self.call(Request { method: "POST", path: format!("{}/users", campaign_path(ID)), body: Some(json!({"users": [user]})) })?;
        self.wait_until("the answer is stored", TIMEOUT_MS, |world| {
            let delivery = parse_json(&world.call(get(&format!("/v1/users/{user}/engagements/{ID}")))?);
            let key = Key::of(user, &delivery).ok_or_else(|| format!("{user} has no delivery: {delivery}"))?;
            world.call(PostedAck { device: "browser", key, step: Some(1), data: json!({"by": user}) }.request())?;
            world.has_response(user)
        })
    }

    fn has_response(&mut self, user: &str) -> Result<bool, String> {
        let export = self.call(get(&format!("{}/responses", campaign_path(ID))))?;
        Ok(parse_json_lines(&export.body).iter().any(|line| line["user"] == user))
    }

    /// Runs the world until an idempotent request has succeeded.
    fn call(&mut self, request: Request) -> Result<Response, String> {
        let name = format!("{} {}", request.method, request.path);
        let mut caller = Caller::new(self.context.clone(), StdRng::seed_from_u64(self.now_us));
        let (sender, mut receiver) = oneshot::channel();
        self.client_host.block_on(async {
            tokio::task::spawn_local(async move { sender.send(caller.read(&request).await) });
        });
        loop {
            match receiver.try_recv() {
                Err(oneshot::error::TryRecvError::Empty) => self.run_for(10),
                Ok(Some(response)) if (200..300).contains(&response.status) => return Ok(response),
                Ok(Some(Response { status, body })) => return Err(format!("{name} returned {status} {}", String::from_utf8_lossy(&body))),
                _ => return Err(format!("{name} did not succeed in time")),
            }
        }
    }

    fn wait_until(&mut self, what: &str, timeout_ms: u64, is_met: impl Fn(&mut World) -> Result<bool, String>) -> Result<(), String> {
        let deadline_us = self.now_us + timeout_ms * 1_000;
        while !is_met(self)? {
            if self.now_us > deadline_us {
                return Err(format!("timed out waiting until {what}"));
            }
            self.run_for(POLL_INTERVAL_MS);
        }
        Ok(())
    }

    fn run_for(&mut self, duration_ms: u64) {
        for _ in 0..duration_ms * 1_000 / TICK_US {
            self.injector.run_due(&mut self.machines, self.now_us, &self.client_host);
            self.tick();
        }
    }
}
