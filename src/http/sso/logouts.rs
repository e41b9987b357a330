//! The sessions that have logged out. A signed cookie is valid until it expires, so removing it from the browser would
//! leave a copy working.
//!
//! The list is a note in shard 0, which each request with a session reads. The console must also work while that shard
//! is unavailable, so a node that has seen a session keeps a recent copy.
//!
//! Each logout removes the entries of expired sessions. If the list is still full, the oldest entry becomes a cutoff
//! that ends every session up to its start, so a logout is never undone.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use serde::{Deserialize, Serialize};
use tracing::debug;

use crate::http::problem::Problem;
use crate::http::state::{Api, CallError};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::ledger::storage::notes::NoteReply;
use crate::ledger::{Command, Ledger};
use crate::protocol::code::Code;
use crate::services::notes;
use crate::util::clock;

const NOTE: &str = "sso/logouts";
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long a request waits for the list before it uses the copy.
const READ_TIMEOUT: Duration = Duration::from_millis(500);
const SESSIONS_MAX: usize = 256;
const ATTEMPTS_MAX: usize = 8;

/// Identifies one session cookie. The cookie cannot be derived from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Session {
    /// A hash of the cookie's content.
    pub(super) id: String,
    pub(super) started_at_ms: u64,
    pub(super) expires_at_ms: u64,
}

/// The content of the note.
#[derive(Default, Serialize, Deserialize)]
struct EndedSessions {
    /// Sorted by start.
    sessions: Vec<Session>,
    /// Every session that started before this time has ended.
    cutoff_ms: u64,
}

impl EndedSessions {
    fn contains(&self, session: &Session) -> bool {
        session.started_at_ms < self.cutoff_ms || self.sessions.contains(session)
    }

    fn insert(&mut self, session: Session, now_ms: u64) {
        self.sessions.retain(|ended| now_ms < ended.expires_at_ms);
        self.sessions.push(session);
        self.sessions.sort_by_key(|ended| ended.started_at_ms);
        if self.sessions.len() > SESSIONS_MAX {
            let oldest = self.sessions.remove(0);
            self.cutoff_ms = self.cutoff_ms.max(oldest.started_at_ms + 1);
        }
    }
}

/// This node's copy of the list. It is `None` until the first read.
#[derive(Default)]
pub(crate) struct Logouts(ArcSwapOption<EndedSessions>);

impl Logouts {
    /// Keeps the copy current once there is one. Never returns.
    pub(crate) async fn poll(&self, read: &dyn Read) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let is_loaded = self.0.load().is_some();
            if is_loaded && self.refresh(read).await.is_err() {
                debug!("cannot read the logouts; using the last copy");
            }
        }
    }

    /// Returns whether a session has logged out. Fails if the node has no copy and cannot read the list.
    pub(super) async fn contains(&self, read: &dyn Read, session: &Session) -> Result<bool, ReadError> {
        let ended = match self.0.load_full() {
            Some(copy) => tokio::time::timeout(READ_TIMEOUT, self.refresh(read)).await.ok().and_then(Result::ok).unwrap_or(copy),
            None => self.refresh(read).await?,
        };
        Ok(ended.contains(session))
    }

    async fn refresh(&self, read: &dyn Read) -> Result<Arc<EndedSessions>, ReadError> {
        let ended: Arc<EndedSessions> = Arc::new(notes::read(read, NOTE).await?.1);
        self.0.store(Some(Arc::clone(&ended)));
        Ok(ended)
    }
}

/// Returns the command that ends every session, if `ledger` is that of the shard with the list. A restore needs it,
/// because the backup lacks the later logouts and sign-outs.
pub(crate) fn end_all_sessions(shard: ShardId, ledger: &Ledger) -> Option<Command> {
    let ended = EndedSessions { sessions: Vec::new(), cutoff_ms: clock::wall_ms() };
    notes::overwrite(shard, ledger, NOTE, &serde_json::json!(ended))
}

/// Ends sessions on every node.
pub(super) async fn end(api: &Api, sessions: &[Session]) -> Result<(), Problem> {
    for session in sessions {
        record(api, session).await?;
    }
    Ok(())
}

async fn record(api: &Api, session: &Session) -> Result<(), Problem> {
    for _ in 0..ATTEMPTS_MAX {
        let (seen, mut ended) = notes::read::<EndedSessions>(api.read.as_ref(), NOTE).await?;
        if ended.contains(session) {
            return Ok(());
        }
        ended.insert(session.clone(), clock::cluster_ms());
        match notes::write(api.users.as_ref(), NOTE, seen, Some(serde_json::json!(ended))).await.map_err(|error| api.unavailable(error))? {
            NoteReply::Written(_) => return Ok(()),
            NoteReply::Full => {
                let detail = "the logout cannot be stored, because the limit on webhooks is reached; hint: delete a webhook";
                return Err(Problem::new(Code::Unavailable, detail));
            }
            NoteReply::Another(_) => {}
        }
    }
    Err(api.unavailable(CallError::Overloaded))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH_MS: u64 = 10_000;

    fn session(id: &str, started_at_ms: u64) -> Session {
        Session { id: id.to_owned(), started_at_ms, expires_at_ms: started_at_ms + LENGTH_MS }
    }

    #[test]
    fn entry_is_freed_when_its_session_expires() {
        let mut ended = EndedSessions::default();
        ended.insert(session("first", 0), 1);
        ended.insert(session("second", 5), LENGTH_MS - 1);
        assert!(ended.contains(&session("first", 0)) && !ended.contains(&session("other", 0)));
        ended.insert(session("third", 6), LENGTH_MS);
        assert_eq!(ended.sessions, [session("second", 5), session("third", 6)]);
    }

    #[test]
    fn full_list_ends_the_oldest_sessions_and_undoes_no_logout() {
        let all: Vec<Session> = (0..SESSIONS_MAX as u64 + 10).rev().map(|start| session("ended", start)).collect();
        let mut ended = EndedSessions::default();
        for session in &all {
            ended.insert(session.clone(), 1_000);
        }
        assert_eq!(ended.sessions.len(), SESSIONS_MAX);
        assert!(all.iter().all(|session| ended.contains(session)));
        assert!(ended.contains(&session("open", 9)) && !ended.contains(&session("open", 10)));
    }
}
