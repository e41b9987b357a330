//! A survey campaign on in-process nodes, for the `answers` job. Answers are proposed directly, and results are read
//! over HTTP.
//!
//! Each respondent has one device and two attributes. A response takes two commands: a reset, which offers the survey
//! again and removes the ledger's record of the previous round, and an ack of the last step. The users of
//! accounts instead connect, answer once and leave.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rand::distr::{Alphanumeric, SampleString};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use serde_json::value::to_raw_value;
use tokio::sync::oneshot;

use super::absent::{CONCURRENCY, PendingReply, await_reply, device, setup_rejected};
use super::response_store::anonymous_bytes;
use crate::client::results::WORKBOOK;
use crate::client::{Api, ResponseSearch, Summary, SummaryOptions, SummaryQuery};
use crate::interfaces::{Propose as _, Read as _};
use crate::ledger::model::command::{Ack, Attach, By, Departure};
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ConnectionId, EdgeId, EngagementId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, Reply};
use crate::ledger::targeting::tags::Tags;
use crate::ledger::{Applied, Command};
use crate::shard::Shards;
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::util::clock;

const ID: &str = "bench-survey";
const STEPS: u32 = 2;
const PLANS: [&str; 3] = ["free", "pro", "team"];
const COUNTRIES: [&str; 5] = ["br", "de", "in", "jp", "us"];
pub(crate) const SEED: u64 = 20_261_219;
pub(super) const ACCOUNT_TAG: &str = "account.id";
/// The most users for one call of [`visit`]. Each has two commands in flight.
pub(super) const VISITS_MAX: usize = CONCURRENCY / 2;

/// A user who connects, answers a campaign and leaves.
pub(super) struct Visit {
    pub user: UserId,
    pub attach: Attach,
    pub data: Option<Payload>,
}

pub(crate) struct Survey<'a> {
    cluster: &'a InProcessCluster,
    api: Api,
    id: EngagementId,
    respondents: Vec<UserId>,
    answer_bytes: usize,
    rng: StdRng,
}

impl<'a> Survey<'a> {
    /// Creates the campaign and connects its respondents.
    pub(crate) async fn start(
        cluster: &'a InProcessCluster,
        respondent_count: usize,
        answer_bytes: usize,
    ) -> Result<Survey<'a>, BenchError> {
        let api = cluster.api()?;
        let questions = json!([
            {"id": "score", "type": "rating", "score": "nps", "title": "How likely are you to recommend us?"},
            {"id": "why", "type": "text", "title": "Why?"},
        ]);
        let campaign =
            json!({"engagement": {"payload": {"kind": "survey", "questions": questions}, "steps": STEPS}, "audience": "everyone"});
        api.put_campaign(ID, &to_raw_value(&campaign).expect("a JSON value serializes")).await?;
        // A new shard starts its response store at the first read of results.
        api.campaign_summary(ID, &SummaryQuery::default()).await?;
        let respondents: Vec<UserId> = (0..respondent_count).map(respondent).collect();
        let hellos: Vec<PendingReply> = respondents
            .iter()
            .enumerate()
            .map(|(number, user)| propose(cluster.owner_of(user), Command::Attach { user: user.clone(), attach: hello(number) }))
            .collect();
        for reply in hellos {
            await_reply(reply).await?;
        }
        let id = EngagementId::parse(ID).expect("valid ID");
        Ok(Survey { cluster, api, id, respondents, answer_bytes, rng: StdRng::seed_from_u64(SEED) })
    }

    /// Adds one response for each of these respondents.
    pub(crate) async fn answer(&mut self, numbers: &[usize]) -> Result<(), BenchError> {
        let offers: Vec<_> = numbers.iter().map(|number| self.offer_again(&self.respondents[*number])).collect();
        let mut acks = Vec::with_capacity(numbers.len());
        for (&number, offer) in numbers.iter().zip(offers) {
            let window = offer.await.ok().flatten().ok_or_else(setup_rejected)?;
            let ack = Ack::new(self.id.clone(), window, STEPS, Some(answer(&mut self.rng, self.answer_bytes)));
            let user = &self.respondents[number];
            acks.push(propose(self.cluster.owner_of(user), Command::Ack { user: user.clone(), by: By::posted(device(number)), ack }));
        }
        for ack in acks {
            let Reply::Ack(AckReply::Confirm(_)) = await_reply(ack).await? else { return Err(setup_rejected()) };
        }
        Ok(())
    }

    /// Adds one response for each of these new users, who belong to the accounts in turn.
    pub(super) async fn answer_in_accounts(&mut self, numbers: Range<usize>, account_count: usize) -> Result<(), BenchError> {
        let mut visits = Vec::with_capacity(numbers.len());
        for number in numbers {
            let account = number % account_count;
            let account_id = format!("{account:08x}-0000-4000-8000-00000000000a");
            let tags = Tags::new([(ACCOUNT_TAG, account_id.as_str()), ("plan", PLANS[account % PLANS.len()])]).expect("valid tags");
            let data = Some(answer(&mut self.rng, self.answer_bytes));
            visits.push(Visit { user: respondent(number), attach: Attach { tags, ..hello(number) }, data });
        }
        visit(self.cluster, &self.id, STEPS, visits).await
    }

    /// Resets the survey for a user. The receiver yields the window of the new offer.
    fn offer_again(&self, user: &UserId) -> oneshot::Receiver<Option<WindowId>> {
        propose_for_offer(self.cluster.owner_of(user), Command::Reset { user: user.clone(), id: self.id.clone() })
    }

    /// Returns one respondent of each shard that has any.
    pub(crate) fn one_per_shard(&self) -> Vec<usize> {
        let mut shards = std::collections::BTreeSet::new();
        let is_first = |number: &usize| {
            let user = &self.respondents[*number];
            shards.insert(self.cluster.owner_of(user).shard_of(user))
        };
        (0..self.respondents.len()).filter(is_first).collect()
    }

    /// Downloads responses. Returns their number and the time taken.
    pub(crate) async fn read(&self, search: &ResponseSearch) -> Result<(usize, Duration), BenchError> {
        let (started, mut count) = (clock::monotonic(), 0);
        let mut body = self.api.search_responses(ID, search, "application/x-ndjson").await?;
        while let Some(chunk) = body.next().await? {
            count += chunk.iter().filter(|byte| **byte == b'\n').count();
        }
        Ok((count, clock::monotonic().saturating_duration_since(started)))
    }

    /// Reads the feed of changes to its end, and advances `cursor`. Returns the number of changes and the time taken.
    pub(crate) async fn read_changes(&self, cursor: &mut Option<String>) -> Result<(usize, Duration), BenchError> {
        let (started, mut count) = (clock::monotonic(), 0);
        loop {
            let page = self.api.response_changes(cursor.as_deref(), None).await?;
            count += page.changes.len();
            *cursor = Some(page.cursor);
            if !page.more {
                return Ok((count, clock::monotonic().saturating_duration_since(started)));
            }
        }
    }

    /// Downloads all responses as a workbook. Returns the time taken, and the most anonymous memory seen meanwhile.
    pub(crate) async fn export_workbook(&self) -> Result<(Duration, u64), BenchError> {
        let started = clock::monotonic();
        let mut body = self.api.search_responses(ID, &ResponseSearch::default(), WORKBOOK).await?;
        let mut peak_bytes = anonymous_bytes()?;
        while body.next().await?.is_some() {
            peak_bytes = peak_bytes.max(anonymous_bytes()?);
        }
        Ok((clock::monotonic().saturating_duration_since(started), peak_bytes))
    }

    /// Requests a summary. Returns the number of responses in it and the time taken.
    pub(crate) async fn summarize(&self, query: &SummaryQuery) -> Result<(u64, Duration), BenchError> {
        let (summary, took) = self.time_summary(query, &SummaryOptions::default()).await?;
        Ok((summary.groups.iter().map(|group| group.responses).sum(), took))
    }

    /// Requests a summary. Returns it with the time taken.
    pub(super) async fn time_summary(&self, query: &SummaryQuery, options: &SummaryOptions) -> Result<(Summary, Duration), BenchError> {
        let started = clock::monotonic();
        let summary = self.api.summary_with(ID, query, options).await?;
        Ok((summary, clock::monotonic().saturating_duration_since(started)))
    }
}

/// Connects each user, acks this step of the campaign that the user is offered, and disconnects.
pub(super) async fn visit(cluster: &InProcessCluster, id: &EngagementId, step: u32, visits: Vec<Visit>) -> Result<(), BenchError> {
    let mut offers = Vec::with_capacity(visits.len());
    for Visit { user, attach, .. } in &visits {
        offers.push(propose_for_offer(cluster.owner_of(user), Command::Attach { user: user.clone(), attach: attach.clone() }));
    }
    let mut replies = Vec::with_capacity(2 * visits.len());
    for (Visit { user, attach, data }, offer) in visits.into_iter().zip(offers) {
        let ack = Ack::new(id.clone(), offer.await.ok().flatten().ok_or_else(setup_rejected)?, step, data);
        let owner = cluster.owner_of(&user);
        replies.push(propose(owner, Command::Ack { user: user.clone(), by: By::posted(attach.device.clone()), ack }));
        let detach = Command::Detach { user, device: attach.device, connection: attach.connection, departure: Departure::Closed };
        replies.push(propose(owner, detach));
    }
    for reply in replies {
        await_reply(reply).await?;
    }
    Ok(())
}

/// Proposes a command. The receiver yields the window of the offer that it causes.
fn propose_for_offer(owner: &Arc<Shards>, command: Command) -> oneshot::Receiver<Option<WindowId>> {
    let (sender, receiver) = oneshot::channel();
    let done = move |result: Result<Applied, _>| {
        let window = result.into_iter().flat_map(|applied| applied.effects).find_map(|effect| match effect.action {
            Action::Offer(offer) => Some(offer.window),
            _ => None,
        });
        // The receiver is gone only if the run has already failed.
        sender.send(window).ok();
    };
    owner.propose(command, Box::new(done));
    receiver
}

/// Generates a survey answer with a score and random text, which does not compress.
pub(crate) fn answer(rng: &mut StdRng, bytes: usize) -> Payload {
    let start = format!("{{\"score\":{},\"why\":\"", rng.random_range(0..=10));
    let text = Alphanumeric.sample_string(rng, bytes.saturating_sub(start.len() + 2));
    Payload(Bytes::from(format!("{start}{text}\"}}")))
}

fn respondent(number: usize) -> UserId {
    UserId::parse(&format!("{number:08x}-0000-4000-8000-00000000000b")).expect("valid ID")
}

fn hello(number: usize) -> Attach {
    let tags = Tags::new([("country", COUNTRIES[number % COUNTRIES.len()]), ("plan", PLANS[number % PLANS.len()])]).expect("valid tags");
    Attach { tags, ..Attach::new(device(number), ConnectionId { edge: EdgeId(1), number: number as u64 }) }
}
