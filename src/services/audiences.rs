//! Estimates audiences and lists the attributes in use, from a sample of every shard's users. Also finds users by
//! audience, ID or address.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use serde_json::Value;

use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::Audience;
use crate::ledger::campaign::options::ROLLOUT_ALL;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::reads::lookup::{LookupPage, LookupQuery, SCANNED_MAX, normalize_address};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::reads::sample::{MemberQuery, Sample, SampleQuery, SampleTopic, TESTED_MAX};
use crate::ledger::reads::usage::{AttributeUsage, ValueType};
use crate::util::blocking;

/// For an audience of 10 %, this sample has a relative standard error of 1.8 %.
const ESTIMATE_SAMPLE_SIZE: u64 = 28_000;
/// Smaller, because the shards return the values themselves.
const ATTRIBUTES_SAMPLE_SIZE: u64 = 12_000;
/// A search stops after testing this many users.
const SEARCH_BUDGET: usize = 5 * TESTED_MAX;
/// A lookup by address stops after scanning this many users.
const LOOKUP_BUDGET: usize = 4 * SCANNED_MAX;
/// A read of an almost empty shard is charged as this many users.
const READ_COST: usize = 500;
/// A value that fewer users share could identify one of them.
const SHARED_BY_MIN: u64 = 5;

const LISTED_WARNING: &str =
    "a `listed` audience is empty until users are added; hint: a campaign's `totals.listed` is the size of its list";
const TAGS_WARNING: &str = "the audience tests token tags, which are known only while a user is connected, so more or fewer users may match once they connect; hint: store the values as attributes, and test them with `match`";

/// The number of known users in the cluster.
pub(crate) struct KnownUsers {
    pub count: u64,
    /// Whether the sample had all of them.
    pub is_exact: bool,
}

/// The size of an audience.
pub(crate) struct Estimate {
    pub user_count: u64,
    pub known: KnownUsers,
    /// Whether some users are offline, and the audience tests a name that only their tokens can supply.
    pub needs_tags: bool,
    pub warnings: Vec<String>,
}

/// The attributes in use.
pub(crate) struct AttributeList {
    /// Sorted by name.
    pub attributes: Vec<ListedAttribute>,
    pub known: KnownUsers,
    /// Whether rare names or values may be missing because of a size limit.
    pub is_truncated: bool,
}

/// One attribute or tag.
pub(crate) struct ListedAttribute {
    pub name: String,
    pub types: BTreeSet<ValueType>,
    /// The values that enough users share, most common first.
    pub values: Vec<Value>,
}

/// Estimates how many known users are in an audience and its rollout.
pub(crate) async fn estimate(read: &dyn Read, audience: &Audience, rollout: Option<u16>) -> Result<Estimate, ReadError> {
    let samples = sample_shards(read, &SampleTopic::Audience(audience.clone()), ESTIMATE_SAMPLE_SIZE).await?;
    let matching_count: u64 = samples.iter().map(|sample| sample.extrapolate(sample.audience.matching_count)).sum();
    // The campaign's ID determines who is in the rollout, so only the expected share is known.
    let (share, all) = (u64::from(rollout.unwrap_or(ROLLOUT_ALL)), u64::from(ROLLOUT_ALL));
    Ok(Estimate {
        user_count: (matching_count * share + all / 2) / all,
        known: known_users(&samples),
        needs_tags: needs_tags(audience, &samples),
        warnings: warnings(audience, &samples),
    })
}

/// Where a search continues: in this shard, after this user.
pub(crate) type SearchPosition = (ShardId, Option<UserId>);

/// Finds up to `limit` users in an audience. Also returns where to continue, unless all users are tested.
pub(crate) async fn members(
    read: &dyn Read,
    audience: &Audience,
    (mut shard, mut after): SearchPosition,
    limit: usize,
) -> Result<(Vec<UserId>, Option<SearchPosition>), ReadError> {
    let (mut users, mut spent) = (Vec::new(), 0);
    while shard.0 < read.shard_count() {
        if users.len() >= limit || spent >= SEARCH_BUDGET {
            return Ok((users, Some((shard, after))));
        }
        let query = TargetingQuery::Members(MemberQuery { audience: audience.clone(), after, limit: limit - users.len() });
        let TargetingReply::Members(page) = read.targeting(shard, &query).await? else { return Err(ReadError) };
        users.extend(page.users);
        spent += page.tested_count.max(READ_COST);
        after = page.next;
        shard.0 += u16::from(after.is_none());
    }
    Ok((users, None))
}

/// A value of a lookup, and a user who has it.
pub(crate) type Match = (String, UserId);

/// Returns the values that are known user IDs.
pub(crate) async fn known_ids(read: &dyn Read, values: &BTreeSet<String>) -> Result<Vec<Match>, ReadError> {
    let mut by_shard: BTreeMap<ShardId, Vec<UserId>> = BTreeMap::new();
    for id in values.iter().filter_map(|value| UserId::parse(value).ok()) {
        by_shard.entry(read.shard_of(&id)).or_default().push(id);
    }
    let pages = try_join_all(by_shard.into_iter().map(|(shard, ids)| look_up(read, shard, LookupQuery::Ids(ids)))).await?;
    Ok(pages.into_iter().flat_map(|page| page.users.into_values().flatten()).map(|id| (id.to_string(), id)).collect())
}

/// Finds the users whose `email` is one of the values. Also returns where to continue, unless all users are scanned.
pub(crate) async fn users_by_email(
    read: &dyn Read,
    values: &BTreeSet<String>,
    (mut shard, mut after): SearchPosition,
) -> Result<(Vec<Match>, Option<SearchPosition>), ReadError> {
    let addresses: Vec<String> = values.iter().map(|value| normalize_address(value)).collect();
    let (mut matches, mut scanned_count) = (Vec::new(), 0);
    while shard.0 < read.shard_count() {
        if scanned_count >= LOOKUP_BUDGET {
            return Ok((matches, Some((shard, after))));
        }
        let page = look_up(read, shard, LookupQuery::Emails { addresses: addresses.iter().cloned().collect(), after }).await?;
        for (value, address) in values.iter().zip(&addresses) {
            matches.extend(page.users.get(address).into_iter().flatten().map(|user| (value.clone(), user.clone())));
        }
        scanned_count += page.scanned_count;
        after = page.next;
        shard.0 += u16::from(after.is_none());
    }
    Ok((matches, None))
}

async fn look_up(read: &dyn Read, shard: ShardId, query: LookupQuery) -> Result<LookupPage, ReadError> {
    match read.targeting(shard, &TargetingQuery::Lookup(query)).await? {
        TargetingReply::Lookup(page) => Ok(page),
        _ => Err(ReadError),
    }
}

/// Lists the attributes and token tags of the sampled users.
pub(crate) async fn attributes(read: &dyn Read) -> Result<AttributeList, ReadError> {
    let samples = sample_shards(read, &SampleTopic::Attributes, ATTRIBUTES_SAMPLE_SIZE).await?;
    let known = known_users(&samples);
    // Combining the values takes tens of milliseconds, which would delay the connections of this thread.
    blocking::run(move || list_shared(samples, known)).await.map_err(|_| ReadError)
}

fn list_shared(samples: Vec<Sample>, known: KnownUsers) -> AttributeList {
    let mut usage = AttributeUsage::default();
    for sample in samples {
        usage.merge(sample.attributes);
    }
    usage.by_name.values_mut().for_each(|usage| usage.values.retain(|_, count| *count >= SHARED_BY_MIN));
    let AttributeUsage { by_name, is_truncated } = usage.within_limits();
    let attributes = by_name.into_iter().map(|(name, usage)| {
        let mut values = Vec::from_iter(usage.values);
        values.sort_by_key(|(_, count)| Reverse(*count));
        let values = values.iter().map(|(text, _)| text.parse().expect("a shard counts values by their JSON text")).collect();
        ListedAttribute { name, types: usage.types, values }
    });
    AttributeList { attributes: attributes.collect(), known, is_truncated }
}

/// Returns one sample per shard. Together they have at least `size` known users, or else all of them.
async fn sample_shards(read: &dyn Read, topic: &SampleTopic, size: u64) -> Result<Vec<Sample>, ReadError> {
    let mut pending: Vec<ShardId> = (0..read.shard_count()).map(ShardId).collect();
    let mut shard_size = size.div_ceil(u64::from(read.shard_count()));
    let mut complete: Vec<Sample> = Vec::new();
    // One pass is enough unless some shards have fewer users than their share. The others then make up for them.
    loop {
        let query = TargetingQuery::Sample(SampleQuery { size: shard_size, topic: topic.clone() });
        let replies = try_join_all(pending.iter().map(|shard| read.targeting(*shard, &query))).await?;
        let mut partial = Vec::new();
        for (shard, reply) in std::mem::take(&mut pending).into_iter().zip(replies) {
            let TargetingReply::Sample(sample) = reply else { return Err(ReadError) };
            if sample.is_complete() {
                complete.push(sample);
            } else {
                pending.push(shard);
                partial.push(sample);
            }
        }
        if pending.is_empty() || complete.iter().chain(&partial).map(|sample| sample.known_count).sum::<u64>() >= size {
            complete.append(&mut partial);
            return Ok(complete);
        }
        shard_size *= 2;
    }
}

fn known_users(samples: &[Sample]) -> KnownUsers {
    let count = samples.iter().map(|sample| sample.extrapolate(sample.known_count)).sum();
    KnownUsers { count, is_exact: samples.iter().all(Sample::is_complete) }
}

fn needs_tags(audience: &Audience, samples: &[Sample]) -> bool {
    let counts = || samples.iter().map(|sample| &sample.audience);
    let reads_stored = matches!(audience, Audience::Match(_));
    let has_unstored_name =
        audience.names().into_iter().any(|name| !reads_stored || !counts().any(|counts| counts.stored_names.contains(&name)));
    has_unstored_name && counts().any(|counts| counts.offline_count > 0)
}

/// Returns the reasons why the estimate may not be what the author expects.
fn warnings(audience: &Audience, samples: &[Sample]) -> Vec<String> {
    let counts = || samples.iter().map(|sample| &sample.audience);
    let reads_stored = matches!(audience, Audience::Match(_));
    let (mut warnings, mut depends_on_tags) = (Vec::new(), false);
    for name in audience.names() {
        let is_stored = counts().any(|counts| counts.stored_names.contains(&name));
        let is_tag = counts().any(|counts| counts.tag_names.contains(&name));
        match (is_stored, is_tag) {
            (true, _) if reads_stored => {}
            (_, true) => depends_on_tags = true,
            (true, false) => warnings.push(format!(
                "no sampled user has the token tag `{name}`; hint: it is a stored attribute, which `tags` does not read; use `match`"
            )),
            (false, false) => warnings.push(format!(
                "no sampled user has an attribute or tag named `{name}`; hint: check its spelling and letter case; token tags are known only while a user is connected"
            )),
        }
    }
    warnings.extend((depends_on_tags && counts().any(|counts| counts.offline_count > 0)).then(|| TAGS_WARNING.to_owned()));
    warnings.extend((*audience == Audience::Listed).then(|| LISTED_WARNING.to_owned()));
    warnings
}
