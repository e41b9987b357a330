//! A job queue whose publishes are late, repeated after their window, or overtaken by their withdrawal. Each job has its
//! own user, who stays offline.

use engage::tools::history::record::{Event, JobResult};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::cluster::machines::WALL_MS;
use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::cluster::SHORT_WINDOW_MS;
use crate::plan::{Plan, stream};
use crate::workloads::caller::{Caller, parse_json};

const ID: &str = "job";
/// The distance of `expires_at` from the true time. It is well above a job's duration and the skew of the clocks.
const DEADLINE_MS: u64 = 20 * 60_000;
/// The pause between two requests. It is often longer than the publish's window.
const PAUSE_MS: std::ops::Range<u64> = 0..2_000;

/// Starts the jobs. The task ends shortly after the active phase.
pub fn start(context: &Context, plan: &Plan) -> JoinHandle<()> {
    let mut queue = Queue {
        context: context.clone(),
        caller: Caller::new(context.clone(), stream(plan.seed, "job calls")),
        rng: stream(plan.seed, "jobs"),
        has_long_window: plan.cluster.window_ms > SHORT_WINDOW_MS,
    };
    tokio::task::spawn_local(async move {
        let mut job_count = 0;
        while queue.context.is_active() {
            job_count += 1;
            queue.run_job(&format!("job-user-{job_count}")).await;
        }
    })
}

struct Queue {
    context: Context,
    caller: Caller,
    rng: StdRng,
    /// Whether a withdrawal outlasts any fault that delays its publish.
    has_long_window: bool,
}

impl Queue {
    async fn run_job(&mut self, user: &str) {
        let now_ms = WALL_MS.cast_unsigned() + self.context.now_us() / 1_000;
        let expires_at = if self.rng.random_bool(0.25) { now_ms - DEADLINE_MS } else { now_ms + DEADLINE_MS };
        if self.has_long_window && self.rng.random_bool(0.3) {
            self.withdraw(user).await;
        }
        for _ in 0..2 {
            self.publish(user, expires_at).await;
            sleep_ms(self.rng.random_range(PAUSE_MS)).await;
        }
        // This also settles the delivery before the outcome feed is read.
        self.withdraw(user).await;
    }

    async fn publish(&mut self, user: &str, expires_at: u64) {
        let body = Some(json!({"id": ID, "payload": {}, "window": "1s", "expires_at": expires_at}));
        let request = Request { method: "POST", path: format!("/v1/users/{user}/engagements"), body };
        let Some(response) = self.caller.read(&request).await else { return };
        let body = parse_json(&response);
        let (result, counter) = match body["status"].as_str() {
            Some("queued") => (JobResult::Queued, "job_queued"),
            Some("duplicate") => (JobResult::Duplicate, "job_duplicate"),
            Some("expired") => (JobResult::Expired, "job_expired"),
            _ => return self.context.report_violation(format!("the job of {user} returned {} {body}", response.status)),
        };
        coverage::count(counter);
        self.record(user, result);
    }

    async fn withdraw(&mut self, user: &str) {
        let request = Request { method: "DELETE", path: format!("/v1/users/{user}/engagements/{ID}?before_publish=true"), body: None };
        if self.caller.retry_until_success(&request).await {
            self.record(user, JobResult::Withdrawn);
        }
    }

    fn record(&self, user: &str, result: JobResult) {
        self.context.record(Event::Job { user: user.to_owned(), id: ID.to_owned(), result });
    }
}
