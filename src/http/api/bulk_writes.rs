//! Commits the attributes or listings of many users, as a nightly job sends them.
//!
//! Every replica has to log, decode and apply a command, and must compress an offline user again afterwards. Most of a
//! job's rows are unchanged, so each step first asks the shard's owner which of its commands would change anything,
//! and commits only those. The owner answers from a linearizable view of its users, without the ledger's lock.
//!
//! Most of a commit's other cost is per log entry, and other users wait while an entry is applied. A step is therefore
//! about one full entry of a single shard, and only a few steps are in flight.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use futures_util::{StreamExt as _, stream};

use crate::http::state::{Api, CallError, IDS_MAX};
use crate::interfaces::ReadError;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::reads::write_checks::WriteCheck;
use crate::ledger::{Command, Reply};
use crate::util::{batches, clock};

/// The limits of a step, which let it fit in a log entry.
const STEP_COMMANDS_MAX: usize = 256;
const STEP_MAX_BYTES: usize = 48 * 1024;
/// Limit on the commands in all concurrent steps of a request.
const COMMANDS_IN_FLIGHT_MAX: usize = 2 * STEP_COMMANDS_MAX;

/// A command's reply, or `None` if the command was left out because it would have changed nothing.
pub(super) type WriteResult = Result<Option<Reply>, CallError>;

/// A command with its position in the request.
type Numbered = (usize, Command);

/// Returns the result of each command. Those for one ID are applied in order.
pub(super) async fn write(api: &Api, commands: Vec<Command>) -> Result<Vec<WriteResult>, ReadError> {
    let writer = Writer { api, skips_redundant: api.supports(Version::BULK_READS).await? };
    let mut results: Vec<WriteResult> = vec![Err(CallError::Unavailable); commands.len()];
    let by_shard = writer.group_by_shard(commands.into_iter().enumerate().collect());
    let longest_step = by_shard.values().map(Vec::len).max().unwrap_or(0).clamp(1, STEP_COMMANDS_MAX);
    let shards = stream::iter(by_shard.into_values()).map(|commands| writer.write_shard(commands));
    let mut shards = shards.buffer_unordered(COMMANDS_IN_FLIGHT_MAX / longest_step);
    while let Some(of_shard) = shards.next().await {
        for (position, result) in of_shard {
            results[position] = result;
        }
    }
    Ok(results)
}

fn attribute_bytes((_, command): &Numbered) -> usize {
    if let Command::SetAttributes { patch, .. } = command { patch.bytes() } else { 0 }
}

struct Writer<'a> {
    api: &'a Api,
    /// `false` during an upgrade, when every command is committed.
    skips_redundant: bool,
}

impl Writer<'_> {
    fn group_by_shard(&self, commands: Vec<Numbered>) -> BTreeMap<ShardId, Vec<Numbered>> {
        let mut by_shard: BTreeMap<ShardId, Vec<Numbered>> = BTreeMap::new();
        for (position, command) in commands {
            let shard = self.api.read.shard_of(command.user().expect("a bulk write has only commands for users"));
            by_shard.entry(shard).or_default().push((position, command));
        }
        by_shard
    }

    /// Stops at a step that fails as a whole, because each further one would also wait for its timeout. The remaining
    /// commands then have no result.
    async fn write_shard(&self, commands: Vec<Numbered>) -> Vec<(usize, WriteResult)> {
        let mut results: Vec<(usize, WriteResult)> = Vec::with_capacity(commands.len());
        for step in batches::split(&commands, STEP_COMMANDS_MAX, STEP_MAX_BYTES, attribute_bytes) {
            let Ok(redundant) = self.find_redundant(step).await else { break };
            results.extend(redundant.iter().map(|position| (*position, Ok(None))));
            let needed = step.iter().filter(|(position, _)| !redundant.contains(position));
            let (positions, needed): (Vec<usize>, Vec<Command>) = needed.cloned().unzip();
            if needed.is_empty() {
                continue;
            }
            let started = clock::monotonic();
            let committed = self.api.users.call_many(needed).await;
            let has_failed = committed.iter().all(Result::is_err);
            let replies = committed.into_iter().map(|result| result.map(|applied| Some(applied.reply)));
            results.extend(positions.into_iter().zip(replies));
            if has_failed {
                break;
            }
            self.api.overload.slow_down(started).await;
        }
        results
    }

    /// Returns the positions of the commands that would change nothing. It follows merges, as the commands do.
    async fn find_redundant(&self, step: &[Numbered]) -> Result<BTreeSet<usize>, ReadError> {
        let mut redundant = BTreeSet::new();
        if !self.skips_redundant {
            return Ok(redundant);
        }
        // A user's later command may have to undo an earlier one, which the read does not see.
        let mut users = HashSet::new();
        let mut open: Vec<Numbered> = step.iter().filter(|&(_, command)| users.insert(command.user())).cloned().collect();
        for _ in 0..IDS_MAX {
            for (shard, numbered) in self.group_by_shard(std::mem::take(&mut open)) {
                let (positions, commands): (Vec<usize>, Vec<Command>) = numbered.into_iter().unzip();
                let reply = self.api.read.targeting(shard, &TargetingQuery::WriteChecks(commands)).await?;
                let TargetingReply::WriteChecks(checks) = reply else { return Err(ReadError) };
                for (position, check) in positions.into_iter().zip(checks) {
                    match check {
                        WriteCheck::Needed => {}
                        WriteCheck::Redundant => {
                            redundant.insert(position);
                        }
                        WriteCheck::Redirected(command) => open.push((position, *command)),
                    }
                }
            }
        }
        Ok(redundant)
    }
}
