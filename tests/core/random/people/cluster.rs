//! One or two shards with their response stores, and the services that connect them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::{Audience, CampaignReply, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::effect::Effect;
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::{EngagementId, UserId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::MergeReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::outcomes::outcome::Outcome;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::reads::sample::MemberQuery;
use engage::ledger::responses::deletion::{Deletion, Expiry};
use engage::ledger::responses::question_map::QuestionMap;
use engage::ledger::responses::questions::Question;
use engage::ledger::responses::summary::{Counter, SummarySpec};
use engage::ledger::responses::{PendingDuplicate, Response, ResponseKey};
use engage::ledger::targeting::condition::Condition;
use engage::ledger::{Command, Ledger, Reply};
use serde_json::{Value, json};

use super::story::{DAY, START};
use crate::campaign::responses::{Store, apply_change};
use crate::formats::recordings::record::Capture;
use crate::formats::snapshots::{restored, snapshot_chunks};

#[derive(Default)]
struct Shard {
    ledger: Ledger,
    store: Store,
    capture: Capture,
    last_read_outcome: u64,
}

pub struct Cluster {
    shards: Vec<Shard>,
    pub now: u64,
    /// The effects that no screen has received yet.
    pub effects: Vec<Effect>,
}

impl Cluster {
    pub fn new(shard_count: usize, version: Version) -> Cluster {
        let mut cluster = Cluster { shards: (0..shard_count).map(|_| Shard::default()).collect(), now: START, effects: Vec::new() };
        cluster.broadcast(&Command::take_over(Settings { version, outcomes_keep: Millis(10_000 * DAY), ..Settings::default() }));
        cluster
    }

    pub fn settings(&self) -> Settings {
        self.shards[0].ledger.settings().clone()
    }

    fn apply_on(&mut self, index: usize, command: Command) -> Reply {
        let shard = &mut self.shards[index];
        shard.capture.push(LedgerTime(self.now), &command);
        let applied = shard.ledger.apply(command, LedgerTime(self.now));
        shard.ledger.take_storage_effects().responses.into_iter().for_each(|change| apply_change(&mut shard.store, change));
        self.effects.extend(applied.effects);
        applied.reply
    }

    fn shard_of(&self, user: &UserId) -> usize {
        usize::from(user.as_str() != "ann") % self.shards.len()
    }

    /// Applies a command on its user's shard, and follows a merge.
    pub fn apply(&mut self, command: Command) -> Reply {
        match self.apply_on(command.user().map_or(0, |user| self.shard_of(user)), command) {
            Reply::Merged(redirected) => self.apply(*redirected),
            reply => reply,
        }
    }

    pub fn broadcast(&mut self, command: &Command) {
        for index in 0..self.shards.len() {
            self.apply_on(index, command.clone());
        }
    }

    /// Returns whether the campaign has changed.
    pub fn change_campaign(&mut self, id: &str, change: Change) -> bool {
        let reply = self.apply(Command::ChangeCampaign { id: EngagementId::parse(id).unwrap(), change });
        let Reply::Campaign(CampaignReply::Created(campaign) | CampaignReply::Changed(campaign)) = reply else { return false };
        self.broadcast(&Command::CopyCampaign(campaign));
        true
    }

    fn step(&mut self, user: &UserId, other: &UserId, step: MergeStep) -> MergeReply {
        match self.apply(Command::Merge { user: user.clone(), other: other.clone(), step }) {
            Reply::Merge(reply) => reply,
            other => panic!("unexpected reply to a merge step: {other:?}"),
        }
    }

    pub fn merge(&mut self, into: &UserId, from: &UserId) {
        let mut reply = self.step(into, from, MergeStep::Begin);
        while let MergeReply::Taken(taken) = reply
            && let MergeReply::Part(part) = self.step(from, into, MergeStep::Give { taken })
            && !part.is_empty()
        {
            let originals = self.responses().into_iter().filter(|response| response.key.user == *from).collect();
            reply = self.step(into, from, MergeStep::TakeWithResponses(part, originals));
        }
        self.step(from, into, MergeStep::Given);
        let has_responses = self.shards[self.shard_of(from)].store.keys().any(|key| key.user == *from);
        self.step(into, from, if has_responses { MergeStep::EndAndKeep } else { MergeStep::End });
    }

    pub fn erase(&mut self, user: &UserId) {
        self.apply(Command::Forget { user: user.clone() });
        for merge in self.shards[0].ledger.merges() {
            self.step(&merge.from, user, MergeStep::Forget { taken: merge.taken });
            self.step(user, &merge.from, MergeStep::End);
        }
    }

    /// Returns the stored responses that have answers.
    pub fn responses(&self) -> Vec<Response> {
        let stored = self.shards.iter().flat_map(|shard| &shard.store).filter(|(_, record)| record.data.is_some());
        stored.map(|(key, record)| Response { key: key.clone(), record: record.clone() }).collect()
    }

    /// Returns the data of the user's open delivery of an engagement.
    pub fn open_data(&self, user: &UserId, id: &EngagementId) -> Option<Payload> {
        let deliveries = self.shards[self.shard_of(user)].ledger.deliveries(user, 0, usize::MAX);
        deliveries.into_iter().filter(|delivery| delivery.id == *id).find_map(|delivery| delivery.open?.data)
    }

    pub fn query_all(&self, query: &TargetingQuery) -> impl Iterator<Item = TargetingReply> {
        self.shards.iter().map(|shard| shard.ledger.query_targeting(query, LedgerTime(self.now)))
    }

    pub fn delete_response(&mut self, response: &Response, expiry: Option<Expiry>) {
        let (key, deletion) = (&response.key, Deletion::from(response));
        let mut targets = Vec::new();
        for reply in self.query_all(&TargetingQuery::MergeTargets(vec![key.user.clone()])) {
            let TargetingReply::MergeTargets(found) = reply else { panic!("unexpected reply: {reply:?}") };
            targets.extend(found.concat());
        }
        // Retention clears the earlier outcomes by their age.
        for former in self.former_keys(targets.first().unwrap_or(&key.user), key).into_iter().filter(|_| expiry.is_none()) {
            let mut step = deletion.left_with(former.user);
            step.key.window = former.window;
            self.delete(step, None);
        }
        if key.window <= WindowId::next(WindowId::default(), LedgerTime(self.now - 89 * DAY)) {
            targets.into_iter().for_each(|target| self.delete(deletion.moved_to(target), expiry));
        }
        self.delete(deletion, expiry);
    }

    /// Returns the keys that a response may have had, unless another response has them now.
    pub fn former_keys(&self, user: &UserId, key: &ResponseKey) -> Vec<ResponseKey> {
        let reply = self.query_all(&TargetingQuery::FormerKeys { user: user.clone(), key: key.clone() }).nth(self.shard_of(user));
        let Some(TargetingReply::FormerKeys(keys)) = reply else { panic!("unexpected reply: {reply:?}") };
        keys.into_iter().filter(|key| self.responses().iter().all(|stored| stored.key != *key)).collect()
    }

    /// Returns the answers and ticks of a campaign in the user's export.
    pub fn remembered(&self, user: &UserId, id: &str) -> Value {
        let campaigns = self.shards[self.shard_of(user)].ledger.user_state(user).unwrap_or_default().campaigns;
        let answers = campaigns.into_iter().filter(|campaign| campaign.id.as_str() == id).flat_map(|campaign| campaign.answers);
        answers.map(|(id, value)| (id, value.to_json())).collect()
    }

    /// Returns the users whom a follow-up to the campaign would select.
    pub fn audience(&self, id: &str, test: &Value) -> Vec<UserId> {
        let condition = Condition::parse_audience(&json!({"$campaign": {"id": id, "match": test}}).to_string()).unwrap();
        let query = MemberQuery { audience: Audience::Match(condition), after: None, limit: 10 };
        self.shards.iter().flat_map(|shard| shard.ledger.population(LedgerTime(self.now)).members(&query).users).collect()
    }

    /// Sends one step of a deletion, and follows a merge.
    fn delete(&mut self, deletion: Deletion, expiry: Option<Expiry>) {
        let shard = self.shard_of(&deletion.key.user);
        let Reply::Deleted(reply) = self.apply_on(shard, Command::DeleteResponses { deletions: vec![deletion], expiry }) else {
            panic!("the deletion is postponed");
        };
        for (deletion, target) in reply.merged {
            self.delete(deletion.moved_to(target), expiry);
            self.delete(deletion.left_with(deletion.key.user.clone()), expiry);
        }
    }

    pub fn outcomes_with_data(&self) -> Vec<Outcome> {
        let feeds = self.shards.iter().map(|shard| shard.ledger.outcomes());
        let outcomes = feeds.flat_map(|feed| feed.after(feed.before_oldest(), usize::MAX).unwrap());
        outcomes.map(|(_, outcome)| outcome).filter(|outcome| outcome.data.is_some()).collect()
    }

    /// Lets time pass, and does the work that is due meanwhile.
    pub fn wait(&mut self, span_ms: u64) {
        let end = self.now + span_ms;
        let next_due =
            |cluster: &Cluster| cluster.shards.iter().zip(0..).filter_map(|(shard, index)| Some((shard.ledger.next_due()?, index))).min();
        while let Some((due, index)) = next_due(self).filter(|(due, _)| due.0 <= end) {
            self.now = self.now.max(due.0);
            self.apply_on(index, Command::Advance);
        }
        self.now = end;
        for PendingDuplicate { key, user } in Vec::from_iter(self.shards.iter().flat_map(|shard| shard.ledger.pending_duplicates())) {
            self.step(&key.user, &user, MergeStep::MarkDuplicate { campaign: key.campaign, window: key.window });
            self.step(&user, &key.user, MergeStep::DuplicateMarked { campaign: key.campaign, window: key.window });
        }
    }

    pub fn restore_snapshots(&mut self) {
        for shard in &mut self.shards {
            shard.ledger = restored(&snapshot_chunks(&shard.ledger)).unwrap();
        }
    }

    /// Checks the ledger's own invariants, which assume that merges stay on one shard.
    pub fn check(&self) -> Result<(), String> {
        match &self.shards[..] {
            [shard] => shard.ledger.check().map_err(|violation| violation.0),
            _ => Ok(()),
        }
    }

    pub fn take_outcomes(&mut self) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for Shard { ledger, last_read_outcome, .. } in &mut self.shards {
            let feed = ledger.outcomes();
            let unread = feed.after(feed.before_oldest().max(*last_read_outcome), usize::MAX).unwrap();
            outcomes.extend(unread.into_iter().map(|(_, outcome)| outcome));
            *last_read_outcome = feed.last();
        }
        outcomes
    }

    /// Returns the campaign's number and revision, and its total of completions.
    pub fn campaign(&self, id: &str) -> (u64, u64, i64) {
        let filter = CampaignFilter::Brief(EngagementId::parse(id).unwrap());
        let views: Vec<_> = self.shards.iter().flat_map(|shard| shard.ledger.campaigns(&filter)).collect();
        (views[0].campaign.number, views[0].campaign.revision, views.iter().map(|view| view.totals.completed).sum())
    }

    /// Returns the number of responses in the campaign's summary, and the count of each rating.
    pub fn summary(&self, campaign: u64) -> (u64, BTreeMap<u64, u64>) {
        static MAP: LazyLock<QuestionMap> = LazyLock::new(|| {
            let payload = r#"{"kind": "survey", "questions": [{"id": "nps", "type": "rating", "score": "nps"}]}"#;
            QuestionMap::unedited(Question::all_of(&Payload(payload.into())))
        });
        let spec = SummarySpec { campaign, map: MAP.clone(), ..SummarySpec::default() };
        let mut counter = Counter::new(&spec);
        for (key, record) in self.shards.iter().flat_map(|shard| &shard.store).filter(|(key, _)| key.campaign == campaign) {
            counter.count(&Response { key: key.clone(), record: record.clone() });
        }
        let group = counter.tally.groups.into_values().next().unwrap_or_default();
        let counts = group.questions.into_iter().flat_map(|question| question.counts);
        (group.responses, (0..).zip(counts).filter(|(_, count)| *count > 0).collect())
    }
}
