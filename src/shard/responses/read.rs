//! Serves queries from a replica's response store. Each query scans a limited number of records.

use std::io;

use super::ResponseStore;
use super::store::{Totals, damaged, decode};
use crate::ledger::Ledger;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::model::ids::UserId;
use crate::ledger::responses::query::{CampaignUsage, ResponseQuery, ResponseReply, StoreUsage};
use crate::ledger::responses::rows::{RowQuery, RowWriter};
use crate::ledger::responses::summary::{Counter, SummarySpec};
use crate::ledger::responses::{Response, ResponseKey, ResponseRecord};

/// The number of records that one query scans.
const SCANNED_MAX: usize = 16_384;
/// A reply ends at about this size, well below the limit for a message between nodes.
pub(super) const REPLY_BYTES: usize = 512 * 1024;
/// A summary checks its size after every batch of this many records.
const BATCH_LEN: usize = 64;

impl ResponseStore {
    /// Runs a query. Blocks.
    pub fn query(&self, query: &ResponseQuery) -> io::Result<ResponseReply> {
        self.check()?;
        match query {
            ResponseQuery::Usage => Ok(self.usage(CatalogScope::All)),
            ResponseQuery::UnarchivedUsage => Ok(self.usage(CatalogScope::Unarchived)),
            ResponseQuery::PendingDuplicates => Ok(ResponseReply::PendingDuplicates(self.ledger.read(Ledger::pending_duplicates))),
            ResponseQuery::Campaign { campaign, range, after } => {
                page(self.responses(&campaign.to_be_bytes(), after.as_ref()), |record| range.contains(record.at))
            }
            ResponseQuery::Changed { campaign, range, since, after } => {
                let is_selected = |record: &ResponseRecord| range.contains(record.at) && record.is_changed_since(Some(*since));
                page(self.responses(&campaign.to_be_bytes(), after.as_ref()), is_selected)
            }
            ResponseQuery::User { user, after } => self.page_of_user(user, after.as_ref()),
            ResponseQuery::PlainSummary(retired) | ResponseQuery::Summary(retired) => match *retired {},
            ResponseQuery::Tally { spec, changed_since, after } => {
                self.tally(&SummarySpec { changed_since: *changed_since, ..spec.clone() }, after.as_ref())
            }
            ResponseQuery::TopicTally { spec, changed_since, topics, after } => {
                let mut spec = SummarySpec { changed_since: *changed_since, ..spec.clone() };
                spec.map.topics = Some(topics.clone());
                self.tally(&spec, after.as_ref())
            }
            ResponseQuery::Rows(query) => self.rows(query),
            ResponseQuery::Changes { after, limit } => self.changes(*after, *limit).map(ResponseReply::Changes),
            ResponseQuery::Deletions { after, limit } => self.deletions(*after, *limit).map(ResponseReply::Deletions),
            ResponseQuery::FeedKeys(deliveries) => {
                let keys = deliveries.iter().map(|delivery| self.feed_key(delivery));
                Ok(ResponseReply::FeedKeys(keys.collect::<io::Result<_>>()?))
            }
        }
    }

    /// Calls `freeze`, and returns its result with a hash of all responses at that moment. Returns `None` if `freeze`
    /// does, or if the store does not match the ledger because changes are in flight or being replayed.
    pub(crate) fn digest_with<T>(&self, freeze: impl FnOnce() -> Option<T>) -> Option<(T, u64)> {
        let totals = self.totals();
        let is_in_step = || self.ledger.read(Ledger::response_sequence) == totals.sequence;
        let frozen = is_in_step().then(freeze)?.filter(|_| is_in_step())?;
        Some((
            frozen,
            totals.campaigns.values().filter(|campaign| !campaign.is_dropped).fold(0, |digest, campaign| digest ^ campaign.digest),
        ))
    }

    /// Returns the user of each record. Blocks.
    pub(crate) fn respondents(&self) -> impl Iterator<Item = io::Result<UserId>> {
        self.responses(&[], None).map(|response| Ok(response?.0.key.user))
    }

    /// Returns the number of responses.
    pub fn count(&self) -> u64 {
        self.totals().campaigns.values().map(|campaign| campaign.responses).sum()
    }

    /// Returns the size of all responses.
    pub(crate) fn stored_bytes(&self) -> u64 {
        self.totals().campaigns.values().map(|campaign| campaign.bytes).sum()
    }

    fn usage(&self, scope: CatalogScope) -> ResponseReply {
        let (campaigns, is_full) = self.ledger.read(|ledger| (ledger.collecting_campaigns(scope), ledger.is_response_store_full()));
        let reply =
            if self.ledger.read(Ledger::blocks_visitor_responses) { ResponseReply::UsageWithoutVisitors } else { ResponseReply::Usage };
        let totals = self.totals();
        // The responses of deleted campaigns count until they are gone.
        let mut usage =
            StoreUsage { is_full, bytes: totals.campaigns.values().map(|campaign| campaign.bytes).sum(), ..StoreUsage::default() };
        for (campaign, collects) in campaigns {
            let stored = totals.campaigns.get(&campaign).copied().unwrap_or_default();
            usage.campaigns.push(CampaignUsage { campaign, responses: stored.responses, digest: stored.digest, collects });
        }
        reply(usage)
    }

    fn page_of_user(&self, user: &UserId, after: Option<&ResponseKey>) -> io::Result<ResponseReply> {
        let live = |totals: &Totals| {
            totals
                .campaigns
                .iter()
                .filter(|(_, campaign)| !campaign.is_dropped)
                .map(|(number, _)| ResponseKey::prefix(*number, user))
                .collect()
        };
        let prefixes: Vec<Vec<u8>> = live(&self.totals());
        let unread = prefixes.iter().filter(|prefix| after.is_none_or(|after| **prefix >= ResponseKey::prefix(after.campaign, user)));
        page(unread.flat_map(|prefix| self.responses(prefix, after)), |_| true)
    }

    fn tally(&self, spec: &SummarySpec, after: Option<&ResponseKey>) -> io::Result<ResponseReply> {
        let mut counter = Counter::new(spec);
        let next = self.scan_until_full(spec.campaign, after, |response, scanned| {
            counter.count(response);
            scanned.is_multiple_of(BATCH_LEN) && counter.tally.bytes() > REPLY_BYTES
        })?;
        Ok(ResponseReply::Tally { tally: counter.tally, digest: self.campaign_digest(spec.campaign), next })
    }

    fn rows(&self, query: &RowQuery) -> io::Result<ResponseReply> {
        let spec = query.spec();
        let mut writer = RowWriter::new(&spec, query.unit.as_deref());
        let next = self.scan_until_full(spec.campaign, query.after.as_ref(), |response, _| {
            writer.add(response);
            writer.bytes() > REPLY_BYTES
        })?;
        let (rows, tally) = writer.finish();
        Ok(ResponseReply::Rows { rows, tally, digest: self.campaign_digest(spec.campaign), next })
    }

    /// Passes each of a campaign's records to `add`, with the number scanned so far. `add` returns whether the reply is
    /// full. Returns the key after which the next query continues, or `None` at the end.
    fn scan_until_full(
        &self,
        campaign: u64,
        after: Option<&ResponseKey>,
        mut add: impl FnMut(&Response, usize) -> bool,
    ) -> io::Result<Option<ResponseKey>> {
        for (response, scanned) in self.responses(&campaign.to_be_bytes(), after).zip(1..) {
            let (response, _) = response?;
            if add(&response, scanned) || scanned == SCANNED_MAX {
                return Ok(Some(response.key));
            }
        }
        Ok(None)
    }

    fn campaign_digest(&self, campaign: u64) -> u64 {
        self.totals().campaigns.get(&campaign).map_or(0, |totals| totals.digest)
    }

    /// Iterates over decoded records, each with its size.
    fn responses<'a>(
        &'a self,
        prefix: &'a [u8],
        after: Option<&ResponseKey>,
    ) -> impl Iterator<Item = io::Result<(Response, usize)>> + use<'a> {
        self.scan(prefix, after.map(ResponseKey::to_bytes).as_deref()).map(|pair| {
            let (key, value) = pair?;
            Ok((decode_response(&key, &value)?, key.len() + value.len()))
        })
    }
}

pub(super) fn decode_response(key: &[u8], value: &[u8]) -> io::Result<Response> {
    Ok(Response { key: ResponseKey::from_bytes(key).ok_or_else(|| damaged("a key cannot be decoded"))?, record: decode(value)? })
}

fn page(
    scanned: impl Iterator<Item = io::Result<(Response, usize)>>,
    selects: impl Fn(&ResponseRecord) -> bool,
) -> io::Result<ResponseReply> {
    let (mut responses, mut page_bytes) = (Vec::new(), 0);
    for (scanned, count) in scanned.zip(1..) {
        let (response, bytes) = scanned?;
        let is_selected = selects(&response.record);
        page_bytes += if is_selected { bytes } else { 0 };
        let next = (count == SCANNED_MAX || page_bytes > REPLY_BYTES).then(|| response.key.clone());
        responses.extend(is_selected.then_some(response));
        if next.is_some() {
            return Ok(ResponseReply::Page { responses, next });
        }
    }
    Ok(ResponseReply::Page { responses, next: None })
}
