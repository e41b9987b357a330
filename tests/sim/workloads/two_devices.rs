//! Runs a built-in survey that each respondent answers on two devices. Neither is connected, so neither sees the
//! other's answers (G16). The survey ends halfway, which makes the remaining answers late.

use engage::tools::history::key::Key;
use engage::tools::history::record::Event;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Map, Value, json};
use tokio::task::JoinHandle;

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::Request;
use crate::workloads::caller::{Caller, get, parse_json};
use crate::workloads::campaigns::campaign_path;
use crate::workloads::posted_ack::PostedAck;
use crate::workloads::{export, survey};

const ID: &str = "two-devices";
const QUESTIONS: [&str; 4] = ["a", "b", "c", "d"];
const DEVICES: [&str; 2] = ["phone", "laptop"];
const RESPONDENTS: [&str; 3] = ["two-devices-1", "two-devices-2", "two-devices-3"];
const MESSAGES: u32 = 24;
const BETWEEN_MESSAGES_MS: std::ops::Range<u64> = 50..1_000;

struct Respondent {
    key: Key,
    /// The answers that each device has given.
    answers: [Map<String, Value>; 2],
}

pub fn start(context: &Context, seed: u64) -> JoinHandle<()> {
    tokio::task::spawn_local(run(context.clone(), StdRng::seed_from_u64(seed)))
}

async fn run(context: Context, mut rng: StdRng) {
    let mut caller = Caller::new(context.clone(), StdRng::seed_from_u64(rng.random()));
    let questions = QUESTIONS.map(|id| json!({"id": id, "type": "text", "title": id}));
    let body = json!({"audience": "listed", "engagement": {"payload": {"kind": "survey", "questions": questions}}});
    if !caller.retry_until_success(&Request { method: "PUT", path: campaign_path(ID), body: Some(body) }).await {
        return;
    }
    context.record(Event::Survey { campaign: ID.to_owned() });
    let mut respondents = invite(&mut caller).await;
    for number in 0..MESSAGES {
        sleep_ms(rng.random_range(BETWEEN_MESSAGES_MS)).await;
        if respondents.is_empty() || !context.is_active() {
            break;
        }
        if number == MESSAGES / 2 {
            context.record(Event::EndCampaign { id: ID.to_owned() });
            caller.retry_until_success(&Request { method: "PATCH", path: campaign_path(ID), body: Some(json!({"ended": true})) }).await;
        }
        let (index, device) = (rng.random_range(0..respondents.len()), rng.random_range(0..DEVICES.len()));
        let Respondent { key, answers } = &mut respondents[index];
        let answers = &mut answers[device];
        // Once all questions are answered, the device corrects the last one.
        answers.insert(QUESTIONS[answers.len().min(QUESTIONS.len() - 1)].to_owned(), json!(format!("answer {number}")));
        let ack = PostedAck { key: key.clone(), device: DEVICES[device], step: Some(answers.len() as u64), data: json!(answers) };
        if let Ok(response) = ack.post(&context, &mut caller).await {
            coverage::add("unseen_answer_kept", u64::from(parse_json(&response)[0]["stored"] == false));
        }
    }
    while context.is_active() {
        sleep_ms(100).await;
    }
    export::require(&context, &mut caller, ID).await;
    // An erasure exempts a user from the rules that need the outcome feed.
    for user in RESPONDENTS {
        survey::erase(&context, &mut caller, user).await;
    }
}

/// Lists the respondents, and returns those whose delivery could be read.
async fn invite(caller: &mut Caller) -> Vec<Respondent> {
    let path = format!("{}/users", campaign_path(ID));
    caller.retry_until_success(&Request { method: "POST", path, body: Some(json!({"users": RESPONDENTS})) }).await;
    let mut respondents = Vec::new();
    for user in RESPONDENTS {
        let delivery = caller.read(&get(&format!("/v1/users/{user}/engagements/{ID}"))).await;
        let key = delivery.and_then(|delivery| Key::of(user, &parse_json(&delivery)));
        respondents.extend(key.map(|key| Respondent { key, answers: Default::default() }));
    }
    respondents
}
