//! Creates campaigns for everyone, edits and pauses them, and ends or deletes some. A campaign that is still running
//! must have reached every user by the end of the run.

use engage::history::record::What;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::calls::{Caller, is_for_now, json_of};
use crate::coverage;
use crate::crowd::{Crowd, pass_ms};
use crate::outside::{Answer, Request};

const ID_PREFIX: &str = "campaign-";
const CAMPAIGNS_MAX: u32 = 2;
const CHANGES_MAX: u32 = 4;
/// Between two things that are done about a campaign.
const PAUSE_MS: std::ops::Range<u64> = 500..6_000;
/// Between two tries.
const AGAIN_MS: std::ops::Range<u64> = 50..1_000;

/// See the head of the file.
struct Campaigner {
    crowd: Crowd,
    caller: Caller,
    random: StdRng,
    /// A try had no answer: it may be done at any time, also after what is asked for next.
    may_come_late: bool,
}

/// Makes some campaigns, one after the other. Ends when nothing new is to be published.
pub fn live(crowd: &Crowd, seed: u64) -> JoinHandle<()> {
    let mut random = StdRng::seed_from_u64(seed);
    let caller = Caller::new(crowd.clone(), StdRng::seed_from_u64(random.random()));
    let mut campaigner = Campaigner { crowd: crowd.clone(), caller, random, may_come_late: false };
    tokio::task::spawn_local(async move {
        for number in 1..=campaigner.random.random_range(0..=CAMPAIGNS_MAX) {
            campaigner.run(&format!("{ID_PREFIX}{number}")).await;
        }
    })
}

/// Where a campaign is found.
pub fn path_of(id: &str) -> String {
    format!("/v1/campaigns/{id}")
}

/// Pauses a campaign, or lets it go on.
pub fn pause(id: &str, is_paused: bool) -> Request {
    Request { method: "PATCH", path: path_of(id), body: Some(json!({"paused": is_paused})) }
}

/// Ends a campaign and keeps its results.
pub fn end(id: &str) -> Request {
    Request { method: "PATCH", path: path_of(id), body: Some(json!({"ended": true})) }
}

/// Returns whether an engagement ID belongs to one of these campaigns.
pub fn is_campaign(id: &str) -> bool {
    id.starts_with(ID_PREFIX)
}

impl Campaigner {
    async fn run(&mut self, id: &str) {
        self.may_come_late = false;
        let steps = self.random.random_range(1..=3);
        for edit in 0..=self.random.random_range(0..=CHANGES_MAX) {
            pass_ms(self.random.random_range(PAUSE_MS)).await;
            if !self.crowd.is_lively() {
                return;
            }
            if edit > 0 && self.random.random_bool(0.3) {
                self.ask(pause(id, true), "campaign_paused").await;
                pass_ms(self.random.random_range(PAUSE_MS)).await;
                self.ask(pause(id, false), "campaign_resumed").await;
                continue;
            }
            let payload = json!({"campaign": id, "edit": edit});
            self.crowd.note(What::Campaign { id: id.to_owned(), payload: payload.clone() });
            let body = json!({"audience": "everyone", "engagement": {"payload": payload, "steps": steps}});
            let put = Request { method: "PUT", path: path_of(id), body: Some(body) };
            self.ask(put, if edit == 0 { "campaign_made" } else { "campaign_edited" }).await;
        }
        if self.random.random_bool(0.3) {
            pass_ms(self.random.random_range(PAUSE_MS)).await;
            self.ask(end(id), "campaign_ended").await;
        }
        // A PUT that comes after it would make another campaign of that id.
        if !self.may_come_late && self.random.random_bool(0.3) {
            self.crowd.note(What::DeleteCampaign { id: id.to_owned() });
            self.ask(Request { method: "DELETE", path: path_of(id), body: None }, "campaign_taken_back").await;
        }
    }

    /// Asks until it is answered for good.
    async fn ask(&mut self, request: Request, counter: &str) {
        loop {
            match self.caller.once(&request).await {
                Ok(answer) if matches!(answer.status, 200 | 201) => return coverage::count(counter),
                Ok(answer) if !is_for_now(answer.status) => return self.crowd.trouble(refusal(&request, &answer)),
                _ => self.may_come_late = true,
            }
            if self.crowd.has_failed() {
                return self.crowd.trouble(format!("{} {} was tried in vain", request.method, request.path));
            }
            pass_ms(self.random.random_range(AGAIN_MS)).await;
        }
    }
}

fn refusal(request: &Request, answer: &Answer) -> String {
    let body: Value = json_of(answer);
    format!("{} {} was answered {} {body}", request.method, request.path, answer.status)
}
