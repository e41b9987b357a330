//! Reads the names and email addresses of many users.

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::reads::lookup::Contact;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// Maximum number of users in one query. Each has up to 4 KiB of attributes.
const QUERY_USERS_MAX: usize = 256;
const QUERIES_MAX: usize = 4;
/// Maximum length of the chain of merged IDs that is followed.
const IDS_MAX: usize = 8;

/// Returns one entry for each user. A merged ID gets that of its current ID.
pub(crate) async fn read(read: &dyn Read, users: Vec<UserId>) -> Result<Vec<Contact>, ReadError> {
    let mut contacts = vec![Contact::default(); users.len()];
    let mut pending: Vec<(usize, UserId)> = users.into_iter().enumerate().collect();
    for _ in 0..IDS_MAX {
        let mut by_shard: BTreeMap<ShardId, Vec<(usize, UserId)>> = BTreeMap::new();
        for (index, user) in pending.drain(..) {
            by_shard.entry(read.shard_of(&user)).or_default().push((index, user));
        }
        let queries = by_shard.iter().flat_map(|(shard, users)| users.chunks(QUERY_USERS_MAX).map(|chunk| query(read, *shard, chunk)));
        let found: Vec<(usize, Contact)> = stream::iter(queries).buffer_unordered(QUERIES_MAX).try_concat().await?;
        for (index, contact) in found {
            match contact.merged_into {
                Some(target) => pending.push((index, target)),
                None => contacts[index] = contact,
            }
        }
    }
    Ok(contacts)
}

async fn query(read: &dyn Read, shard: ShardId, users: &[(usize, UserId)]) -> Result<Vec<(usize, Contact)>, ReadError> {
    let (indexes, ids): (Vec<usize>, Vec<UserId>) = users.iter().cloned().unzip();
    match read.targeting(shard, &TargetingQuery::Contacts(ids)).await? {
        TargetingReply::Contacts(contacts) => Ok(indexes.into_iter().zip(contacts).collect()),
        _ => Err(ReadError),
    }
}
