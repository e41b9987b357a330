//! Adds the users to the lists of a few campaigns, and removes some of them shortly afterwards. A removed user must get
//! no new offer, and the others must get the campaign in the end.

use engage::tools::history::record::Event;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::plan::stream;
use crate::workloads::caller::{Caller, parse_json};
use crate::workloads::campaigns::campaign_path;

const CAMPAIGN_COUNT: u32 = 3;
const REMOVAL_CHANCE: f64 = 0.7;
/// The pause before each request. A connected user often acks the offer in this time.
const PAUSE_MS: std::ops::Range<u64> = 0..1_500;
const RETRY_DELAY_MS: u64 = 250;

/// Starts the workload. The task ends shortly after the active phase.
pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    let caller = Caller::new(context.clone(), stream(seed, "list calls"));
    let mut lists = Lists { context: context.clone(), caller, rng: stream(seed, "lists") };
    tokio::task::spawn_local(async move {
        for number in 0..CAMPAIGN_COUNT {
            if !lists.context.is_active() || lists.run(&format!("campaign-listed-{number}")).await.is_none() {
                return;
            }
        }
    })
}

/// A method returns `None` once it has failed the run.
struct Lists {
    context: Context,
    caller: Caller,
    rng: StdRng,
}

impl Lists {
    async fn run(&mut self, id: &str) -> Option<()> {
        let payload = json!({"campaign": id});
        self.context.record(Event::Campaign { id: id.to_owned(), payload: payload.clone() });
        let body = Some(json!({"audience": "listed", "engagement": {"payload": payload, "steps": 2}}));
        self.caller.retry_until_success(&Request { method: "PUT", path: campaign_path(id), body }).await.then_some(())?;
        for user in self.context.users() {
            let attempt_count = self.change(id, &user, false).await?;
            // An addition without a response could take effect after the removal.
            if attempt_count == 1 && self.context.is_active() && self.rng.random_bool(REMOVAL_CHANCE) {
                self.change(id, &user, true).await?;
                self.context.record(Event::Unlisted { campaign: id.to_owned(), user });
                coverage::count("user_unlisted");
            }
        }
        Some(())
    }

    /// Pauses, and then adds or removes a user. Returns the number of attempts.
    async fn change(&mut self, id: &str, user: &str, undo: bool) -> Option<u32> {
        sleep_ms(self.rng.random_range(PAUSE_MS)).await;
        let body = Some(json!({"users": [user], "undo": undo}));
        let request = Request { method: "POST", path: format!("{}/users", campaign_path(id)), body };
        let mut attempt_count = 0;
        while !self.context.is_past_deadline() {
            attempt_count += 1;
            let response = self.caller.attempt(&request).await;
            if response.is_ok_and(|response| response.status == 200 && parse_json(&response)["results"][0]["status"] != "error") {
                return Some(attempt_count);
            }
            sleep_ms(RETRY_DELAY_MS).await;
        }
        self.context.report_violation(format!("{} did not succeed for {user} in time", request.path));
        None
    }
}
