//! Applies a command, and computes the digests of its results. Recordings depend on every byte that is hashed here.

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::revisions::HistoryQuery;
use engage::ledger::model::ids::UserId;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::reads::query::TargetingQuery;
use engage::ledger::responses::{Cause, StorageEffects, StoreChange};
use engage::ledger::{Command, Ledger};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::formats::snapshots::{restored, snapshot_chunks};

/// The subjects of a command's digests, in order. Append new ones.
pub const SUBJECTS: [&str; 10] =
    ["encoding", "reply", "effects", "storage effects", "snapshot", "due time", "shard reads", "user reads", "export", "explanations"];

/// The extent of the checks after a command. Each level includes the previous one.
#[derive(Clone, Copy, PartialEq, PartialOrd, Serialize, Deserialize)]
pub enum Level {
    Results,
    Snapshot,
    /// Runs the reads, and then replaces the ledger with one that is restored from the snapshot.
    Restore,
}

impl Level {
    /// Chooses the level for a command in a new recording. Long sequences have large snapshots, so they get few.
    pub fn choose(index: usize, command_count: usize) -> Level {
        let (snapshot_interval, restore_interval) = if command_count <= 150 { (1, 12) } else { (command_count / 4 + 1, command_count / 2) };
        match command_count - 1 - index {
            remaining if remaining.is_multiple_of(restore_interval) => Level::Restore,
            remaining if remaining.is_multiple_of(snapshot_interval) => Level::Snapshot,
            _ => Level::Results,
        }
    }
}

/// Returns the digests in the order of [`SUBJECTS`], as far as the level and the command have them.
pub fn apply(ledger: &mut Ledger, command: Command, at: LedgerTime, level: Level) -> Vec<u32> {
    let user = command.user().cloned();
    let encoding = digest(&command);
    let applied = ledger.apply(command, at);
    let storage_effects = digest_storage_effects(&ledger.take_storage_effects());
    let mut digests = vec![encoding, digest(&(applied.at, applied.reply)), digest(&applied.effects), storage_effects];
    if level >= Level::Snapshot {
        let chunks = snapshot_chunks(ledger);
        digests.extend([xxh3_64(&chunks.concat()) as u32, digest(&ledger.next_due())]);
        if level == Level::Restore {
            digests.push(digest_shard_reads(ledger));
            digests.extend(user.iter().flat_map(|user| digest_user_reads(ledger, user)));
            *ledger = restored(&chunks).unwrap();
            assert!(snapshot_chunks(ledger) == chunks, "the restored ledger has another snapshot");
        }
    }
    digests
}

fn digest(value: &impl Serialize) -> u32 {
    xxh3_64(&postcard::to_vec(value).unwrap()) as u32
}

/// Storage effects have no encoding of their own, so this function numbers their variants.
fn digest_storage_effects(effects: &StorageEffects) -> u32 {
    let number_of = |cause: Cause| match cause {
        Cause::User => 0,
        Cause::Server => 1,
        Cause::Closing => 2,
        Cause::UserWithSenderTags => 3,
    };
    let changes = effects.responses.iter().map(|change| match change {
        StoreChange::Put(response, cause) => digest(&(0, response, number_of(*cause))),
        StoreChange::Remove(key) => digest(&(1, key)),
        StoreChange::EraseUser(user) => digest(&(2, user)),
        StoreChange::DropCampaign(number) => digest(&(3, number)),
        StoreChange::Import(import) => {
            digest(&(4, Vec::from_iter(import.responses().map(|(response, cause)| (response, number_of(cause))))))
        }
        StoreChange::MarkDuplicate(key, at) => digest(&(5, key, at)),
        StoreChange::Delete(key, cutoff) => digest(&(6, key, cutoff)),
    });
    digest(&(Vec::from_iter(changes), effects.has_erased, effects.evicted_outcomes, effects.reduced_outcomes))
}

fn digest_query(ledger: &Ledger, query: &TargetingQuery) -> u32 {
    digest(&ledger.query_targeting(query, ledger.now()))
}

fn digest_shard_reads(ledger: &Ledger) -> u32 {
    let campaigns = ledger.campaigns(&CampaignFilter::All);
    let numbers = campaigns.iter().map(|view| view.campaign.number).take(4);
    let of_campaigns =
        numbers.flat_map(|number| [TargetingQuery::Experiment(number), TargetingQuery::History(HistoryQuery::Layouts(number))]);
    let queries = of_campaigns.chain([TargetingQuery::Triggers { known: 0 }, TargetingQuery::Capacity]);
    let replies = Vec::from_iter(queries.map(|query| digest_query(ledger, &query)));
    // The recordings end this digest with a flag that is false under all rules whose reads are compared.
    digest(&(campaigns, replies, ledger.merges(), ledger.pending_duplicates(), ledger.counts().ledger_bytes, false))
}

fn digest_user_reads(ledger: &Ledger, user: &UserId) -> [u32; 3] {
    let (past, outcomes) = ledger.past(user);
    let deliveries = ledger.deliveries(user, 0, usize::MAX);
    let engagement = deliveries.first().and_then(|first| ledger.engagement_parts(user, &first.id)).map(|(views, _)| views);
    [
        digest(&(ledger.user(user), deliveries, engagement, past, outcomes.last())),
        digest(&ledger.user_state(user)),
        digest_query(ledger, &TargetingQuery::Explain(user.clone())),
    ]
}
