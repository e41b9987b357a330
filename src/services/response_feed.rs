//! The feed of changed responses, over all shards. `ledger::responses::feed` describes one shard's part.
//!
//! A key belongs to one shard, so the order between shards does not matter. A page reads them one after another, and
//! the next page starts with the shard at which it ended.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};

use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::feed::{CURSOR_LIFETIME, FeedChange, ShardCursor};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};

/// A page ends with the shard's reply that reaches this size.
const PAGE_BYTES: usize = 4 * 1024 * 1024;

/// A reader's position in the feed. It has no user ID, because readers store and log it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChangeCursor {
    issued_at: LedgerTime,
    /// The shard that is read first. Invariant: it is a valid index into `shards`.
    next_shard: u16,
    /// `None` for a shard that the reader has not reached yet.
    shards: Vec<Option<ShardCursor>>,
}

impl ChangeCursor {
    /// Parses a cursor from any cluster.
    pub(crate) fn parse(text: &str) -> Option<ChangeCursor> {
        let cursor: ChangeCursor = postcard::from_bytes(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
        let is_valid = usize::from(cursor.next_shard) < cursor.shards.len() && cursor.to_string() == text;
        is_valid.then_some(cursor)
    }

    /// Starts a new lifetime for the same position. The shards check the rest of the cursor.
    fn renewed(self, shard_count: u16, now: LedgerTime) -> Result<ChangeCursor, ChangesError> {
        let is_valid = self.shards.len() == usize::from(shard_count) && now < self.issued_at.plus(CURSOR_LIFETIME);
        if is_valid { Ok(ChangeCursor { issued_at: now, ..self }) } else { Err(ChangesError::Expired) }
    }
}

impl fmt::Display for ChangeCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(postcard::to_vec(self).expect("a cursor contains only numbers")))
    }
}

/// Changes in the order in which to apply them.
pub(crate) struct Page {
    pub changes: Vec<FeedChange>,
    pub cursor: ChangeCursor,
    /// Whether more changes may be available immediately. The page may then be empty.
    pub has_more: bool,
}

/// An error from reading the feed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ChangesError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(
        "this cursor is too old, or is from before a restore or a rollback, or from another cluster; hint: delete your copy, and start again without `after`"
    )]
    Expired,
}

/// Returns up to `limit` changes after a cursor. Without one, it starts with every stored response. All shards must
/// have rules that track these changes.
pub(crate) async fn page(read: &dyn Read, after: Option<ChangeCursor>, limit: usize, now: LedgerTime) -> Result<Page, ChangesError> {
    let shard_count = read.shard_count();
    let cursor = match after {
        None => ChangeCursor { issued_at: now, next_shard: 0, shards: vec![None; usize::from(shard_count)] },
        Some(after) => after.renewed(shard_count, now)?,
    };
    let mut page = Page { changes: Vec::new(), cursor, has_more: true };
    let mut bytes = 0;
    let mut finished_count = 0;
    while finished_count < shard_count && page.changes.len() < limit && bytes < PAGE_BYTES {
        let shard = page.cursor.next_shard;
        let query = ResponseQuery::Changes { after: page.cursor.shards[usize::from(shard)], limit: limit - page.changes.len() };
        let ResponseReply::Changes(part) = read.responses(ShardId(shard), &query).await? else { return Err(ReadError.into()) };
        let part = part.ok_or(ChangesError::Expired)?;
        page.cursor.shards[usize::from(shard)] = Some(part.next);
        if !part.has_more {
            finished_count += 1;
            page.cursor.next_shard = (shard + 1) % shard_count;
        } else if part.changes.is_empty() {
            // The shard is building its index or removing a campaign, which can take longer than a request should.
            break;
        }
        bytes += part.changes.iter().map(FeedChange::bytes).sum::<usize>();
        page.changes.extend(part.changes);
    }
    page.has_more = finished_count < shard_count;
    Ok(page)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::responses::feed::{HistoryMark, Position};

    #[test]
    fn cursor_is_valid_for_30_days_in_its_cluster() {
        let cursor = ChangeCursor { issued_at: LedgerTime(1_000), next_shard: 0, shards: vec![None; 2] };
        let end = LedgerTime(1_000 + 30 * 24 * 3_600_000);
        assert_eq!(cursor.clone().renewed(2, LedgerTime(end.0 - 1)).unwrap().issued_at, LedgerTime(end.0 - 1));
        assert_eq!(cursor.clone().renewed(2, end), Err(ChangesError::Expired));
        assert_eq!(cursor.renewed(3, LedgerTime(1_000)), Err(ChangesError::Expired));
    }

    #[test]
    fn only_a_whole_cursor_is_parsed() {
        let shard = ShardCursor { history: HistoryMark { sequence: 300, id: 7 }, deletions: Position::after(300), puts: Position::START };
        let cursor = ChangeCursor { issued_at: LedgerTime(1_000), next_shard: 1, shards: vec![Some(shard), None] };
        let text = cursor.to_string();
        assert_eq!(ChangeCursor::parse(&text), Some(cursor.clone()));
        let out_of_range = ChangeCursor { next_shard: 2, ..cursor }.to_string();
        for invalid in ["", "0-1.AQ", &text[..text.len() - 4], &format!("{text}AAAA"), &out_of_range] {
            assert_eq!(ChangeCursor::parse(invalid), None, "{invalid}");
        }
    }
}
