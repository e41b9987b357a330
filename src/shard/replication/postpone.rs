//! What a follower need not hear at once goes out later, with more. That is how far the group has committed: sent at once, as openraft would, each commit costs a question and an
//! answer to every follower, and entries wait behind it. And it is the entries themselves, for a follower in [reserve](super::reserve). Drops nothing that no later append carries.

use std::pin::pin;
use std::time::{Duration, Instant};

use futures_util::stream::{self, BoxStream, Fuse};
use futures_util::{FutureExt as _, Stream, StreamExt as _};
use openraft::raft::AppendEntriesRequest;

use super::deferred_follower::FollowerRole;
use crate::clock;
use crate::shard::runtime;
use crate::shard::types::{LogId, TypeConfig};

/// What is put off waits that long, and then for the next common moment, where what all groups have put off shares a write and a sync. No follower is read.
const PUT_OFF: Duration = Duration::from_millis(50);

type Append = AppendEntriesRequest<TypeConfig>;

/// The appends of one stream to one follower, as they are to go out. They must be taken one by one: each when the one before was answered.
pub fn postponed(appends: impl Stream<Item = Append> + Send + Unpin + 'static, duty: FollowerRole) -> BoxStream<'static, Append> {
    let postponed = Postponed { appends: appends.fuse(), duty, told: None };
    stream::unfold(postponed, |mut postponed| async move { Some((postponed.next().await?, postponed)) }).boxed()
}

struct Postponed<S> {
    appends: Fuse<S>,
    duty: FollowerRole,
    /// What the follower was told last of the commits, and when; none before the first append.
    told: Option<(Option<LogId>, Instant)>,
}

impl<S: Stream<Item = Append> + Unpin> Postponed<S> {
    async fn next(&mut self) -> Option<Append> {
        let mut append = self.appends.next().await?;
        // The first one asks what the follower has, or is a heartbeat.
        if self.told.is_none() {
            return Some(self.telling(append));
        }
        let mut due = pin!(runtime::pause(PUT_OFF));
        while append.entries.is_empty() {
            let later = tokio::select! {
                biased;
                later = self.appends.next() => later,
                () = &mut due => None,
            };
            // A later one says all that an earlier one said.
            let Some(later) = later else { return Some(self.telling(append)) };
            append = later;
        }
        if !self.duty.may_hold(append.entries[0].log_id.index) {
            return Some(self.telling_seldom(append));
        }
        // openraft is not asked for more meanwhile, so that no entry wakes this task.
        tokio::select! {
            biased;
            () = self.duty.released() => {}
            () = due => {}
        }
        if let Some(Some(later)) = self.appends.next().now_or_never() {
            assert_eq!(later.prev_log_id, append.entries.last().map(|last| last.log_id), "the appends of a stream follow each other");
            append.entries.extend(later.entries);
            append.leader_commit = later.leader_commit;
        }
        Some(self.telling(append))
    }

    /// An append of entries says no more than the follower knows, unless that is long ago. Once they are committed, openraft tells it anew.
    fn telling_seldom(&mut self, mut append: Append) -> Append {
        let now = clock::monotonic();
        match &self.told {
            Some((told, at)) if now.saturating_duration_since(*at) < PUT_OFF => append.leader_commit = *told,
            _ => self.told = Some((append.leader_commit, now)),
        }
        append
    }

    /// An append says how far the group has committed.
    fn telling(&mut self, append: Append) -> Append {
        self.told = Some((append.leader_commit, clock::monotonic()));
        append
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::entry::RaftEntry as _;
    use openraft::storage::{IOFlushed, RaftLogStorage as _};
    use tokio::sync::mpsc;

    use crate::ledger::model::ids::ShardId;
    use crate::shard::log::raft_log::GroupLog;
    use crate::shard::replication::deferred_follower::{Deferral, HELD_ENTRIES_MAX};
    use crate::shard::types::{CommittedLeader, Entry, LogId, Vote};

    fn at(index: u64) -> LogId {
        LogId::new(CommittedLeader::new(1), index)
    }

    /// An append of so many entries after `prev`, of a leader that has committed up to `committed`.
    fn append(prev: u64, count: u64, committed: u64) -> Append {
        let entries = (1..=count).map(|more| Entry::new_blank(at(prev + more))).collect();
        Append { vote: Vote::new_committed(1, 1), prev_log_id: Some(at(prev)), entries, leader_commit: Some(at(committed)) }
    }

    /// What goes out: how many entries, and how far it says that the leader has committed.
    fn said(append: &Append) -> (usize, u64) {
        (append.entries.len(), append.leader_commit.as_ref().unwrap().index)
    }

    type Ends = (mpsc::UnboundedSender<Append>, BoxStream<'static, Append>);

    /// A stream to a follower that is needed.
    fn stream() -> Ends {
        stream_with(Deferral::new(GroupLog::in_memory(ShardId(0), None).shared()).duty())
    }

    /// A stream to a follower that answered for entry 1 when that was committed already, of a log that goes up to `last`.
    async fn stream_to_reserve(last: u64) -> (Deferral, FollowerRole, Ends) {
        let mut log = GroupLog::in_memory(ShardId(0), None);
        log.append((0..=last).map(|index| Entry::new_blank(at(index))), IOFlushed::noop()).await.unwrap();
        log.save_committed(Some(at(1))).await.unwrap();
        let reserve = Deferral::new(log.shared());
        let duty = reserve.duty();
        let (sender, mut postponed) = stream_with(duty.clone());
        sender.send(append(0, 1, 0)).unwrap();
        postponed.next().await.unwrap();
        duty.answered(at(1));
        (reserve, duty, (sender, postponed))
    }

    fn stream_with(duty: FollowerRole) -> Ends {
        let (sender, receiver) = mpsc::unbounded_channel();
        let appends = Box::pin(futures_util::stream::unfold(receiver, async |mut receiver| Some((receiver.recv().await?, receiver))));
        (sender, postponed(appends, duty))
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_was_not_needed_gets_its_entries_soon_and_together() {
        let (_reserve, _, (sender, mut postponed)) = stream_to_reserve(4).await;
        sender.send(append(1, 1, 1)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_pending());
        sender.send(append(2, 2, 4)).unwrap();
        let all = tokio::time::timeout(4 * PUT_OFF, postponed.next()).await.unwrap().unwrap();
        assert_eq!((all.prev_log_id, said(&all)), (Some(at(1)), (3, 4)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_is_called_gets_its_entries_at_once_and_goes_on_so_if_it_was_needed() {
        let (reserve, duty, (sender, mut postponed)) = stream_to_reserve(3).await;
        sender.send(append(1, 1, 1)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_pending());
        reserve.call();
        assert!(futures_util::poll!(postponed.next()).is_ready());
        duty.answered(at(2));
        reserve.stand_down();
        sender.send(append(2, 1, 2)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn a_follower_that_catches_up_is_not_slowed() {
        let (_reserve, _, (sender, mut postponed)) = stream_to_reserve(1 + HELD_ENTRIES_MAX).await;
        sender.send(append(1, 1, 1)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn entries_go_at_once_and_say_now_and_then_how_far_the_group_has_committed() {
        let (sender, mut postponed) = stream();
        sender.send(append(1, 2, 1)).unwrap();
        assert_eq!(said(&postponed.next().await.unwrap()), (2, 1));
        sender.send(append(3, 0, 3)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_pending());
        sender.send(append(3, 1, 3)).unwrap();
        assert_eq!(said(&postponed.next().await.unwrap()), (1, 1), "that was told a moment ago");
        tokio::time::sleep(PUT_OFF).await;
        sender.send(append(4, 1, 4)).unwrap();
        assert_eq!(said(&postponed.next().await.unwrap()), (1, 4));
        assert!(tokio::time::timeout(2 * PUT_OFF, postponed.next()).await.is_err(), "it is said once");
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_that_no_entries_follow_is_said_soon_and_the_latest_only() {
        let (sender, mut postponed) = stream();
        sender.send(append(1, 2, 1)).unwrap();
        postponed.next().await.unwrap();
        for committed in [2, 3] {
            sender.send(append(3, 0, committed)).unwrap();
        }
        let soon = tokio::time::timeout(Duration::from_millis(200), postponed.next()).await;
        assert_eq!(said(&soon.unwrap().unwrap()), (0, 3));
        sender.send(append(3, 0, 3)).unwrap();
        drop(sender);
        assert_eq!(said(&postponed.next().await.unwrap()), (0, 3));
        assert!(postponed.next().await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_append_of_a_stream_goes_at_once_also_without_entries() {
        let (sender, mut postponed) = stream();
        sender.send(append(7, 0, 7)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_ready(), "it asks what the follower has");
    }
}
