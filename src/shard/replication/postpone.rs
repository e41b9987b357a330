//! Delays and merges commit index updates. openraft sends each one immediately, which costs a round trip per follower
//! and delays the next entries.
//!
//! An append is dropped only if a later one carries the same information.

use std::pin::pin;
use std::time::{Duration, Instant};

use futures_util::stream::{self, BoxStream, Fuse};
use futures_util::{Stream, StreamExt as _};
use openraft::raft::AppendEntriesRequest;

use crate::shard::raft_runtime;
use crate::shard::types::{LogId, TypeConfig};
use crate::util::clock;

/// Minimum delay. It is extended to the next aligned tick, so that the delayed appends of all groups share a write.
/// The delay is harmless because followers serve no reads.
const POSTPONE_DELAY: Duration = Duration::from_millis(50);

type Append = AppendEntriesRequest<TypeConfig>;

/// Wraps the append stream to one follower. Poll the next append only after the response to the previous one.
pub(crate) fn postponed(appends: impl Stream<Item = Append> + Send + Unpin + 'static) -> BoxStream<'static, Append> {
    let postponed = Postponed { appends: appends.fuse(), last_sent: None };
    stream::unfold(postponed, |mut postponed| async move { Some((postponed.next().await?, postponed)) }).boxed()
}

struct Postponed<S> {
    appends: Fuse<S>,
    /// The last commit index sent to the follower, and when. `None` before the first append.
    last_sent: Option<(Option<LogId>, Instant)>,
}

impl<S: Stream<Item = Append> + Unpin> Postponed<S> {
    async fn next(&mut self) -> Option<Append> {
        let mut append = self.appends.next().await?;
        // The first append is a log probe or a heartbeat.
        if self.last_sent.is_none() {
            return Some(self.with_commit(append));
        }
        let mut due = pin!(raft_runtime::pause(POSTPONE_DELAY));
        while append.entries.is_empty() {
            let later = tokio::select! {
                biased;
                later = self.appends.next() => later,
                () = &mut due => None,
            };
            // A later append supersedes an empty one.
            let Some(later) = later else { return Some(self.with_commit(append)) };
            append = later;
        }
        Some(self.with_throttled_commit(append))
    }

    /// Repeats the previous commit index unless it was sent long ago. openraft sends the index again once these entries
    /// are committed.
    fn with_throttled_commit(&mut self, mut append: Append) -> Append {
        let now = clock::monotonic();
        match &self.last_sent {
            Some((last_sent, at)) if now.saturating_duration_since(*at) < POSTPONE_DELAY => append.leader_commit = *last_sent,
            _ => self.last_sent = Some((append.leader_commit, now)),
        }
        append
    }

    /// Sends the current commit index and records it.
    fn with_commit(&mut self, append: Append) -> Append {
        self.last_sent = Some((append.leader_commit, clock::monotonic()));
        append
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::entry::RaftEntry as _;
    use tokio::sync::mpsc;

    use crate::shard::types::{CommittedLeader, Entry, LogId, Vote};

    fn at(index: u64) -> LogId {
        LogId::new(CommittedLeader::new(1), index)
    }

    /// An append of `count` entries after `prev`, with commit index `committed`.
    fn append(prev: u64, count: u64, committed: u64) -> Append {
        let entries = (1..=count).map(|more| Entry::new_blank(at(prev + more))).collect();
        Append { vote: Vote::new_committed(1, 1), prev_log_id: Some(at(prev)), entries, leader_commit: Some(at(committed)) }
    }

    /// Returns an append's entry count and commit index.
    fn summary(append: &Append) -> (usize, u64) {
        (append.entries.len(), append.leader_commit.as_ref().unwrap().index)
    }

    type Ends = (mpsc::UnboundedSender<Append>, BoxStream<'static, Append>);

    fn stream() -> Ends {
        let (sender, receiver) = mpsc::unbounded_channel();
        let appends = Box::pin(futures_util::stream::unfold(receiver, async |mut receiver| Some((receiver.recv().await?, receiver))));
        (sender, postponed(appends))
    }

    #[tokio::test(start_paused = true)]
    async fn commit_index_is_throttled_but_entries_are_not() {
        let (sender, mut postponed) = stream();
        sender.send(append(1, 2, 1)).unwrap();
        assert_eq!(summary(&postponed.next().await.unwrap()), (2, 1));
        sender.send(append(3, 0, 3)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_pending());
        sender.send(append(3, 1, 3)).unwrap();
        assert_eq!(summary(&postponed.next().await.unwrap()), (1, 1), "the commit index was sent recently");
        tokio::time::sleep(POSTPONE_DELAY).await;
        sender.send(append(4, 1, 4)).unwrap();
        assert_eq!(summary(&postponed.next().await.unwrap()), (1, 4));
        assert!(tokio::time::timeout(2 * POSTPONE_DELAY, postponed.next()).await.is_err(), "the commit index is sent only once");
    }

    #[tokio::test(start_paused = true)]
    async fn commit_only_appends_are_coalesced() {
        let (sender, mut postponed) = stream();
        sender.send(append(1, 2, 1)).unwrap();
        postponed.next().await.unwrap();
        for committed in [2, 3] {
            sender.send(append(3, 0, committed)).unwrap();
        }
        let soon = tokio::time::timeout(Duration::from_millis(200), postponed.next()).await;
        assert_eq!(summary(&soon.unwrap().unwrap()), (0, 3));
        sender.send(append(3, 0, 3)).unwrap();
        drop(sender);
        assert_eq!(summary(&postponed.next().await.unwrap()), (0, 3));
        assert!(postponed.next().await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn first_append_is_never_delayed() {
        let (sender, mut postponed) = stream();
        sender.send(append(7, 0, 7)).unwrap();
        assert!(futures_util::poll!(postponed.next()).is_ready(), "the log probe must not be delayed");
    }
}
