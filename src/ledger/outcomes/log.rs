//! The outcome log, which is replicated with the ledger and read by sequence number.
//!
//! The newest outcomes are stored individually and older ones in packed segments. Retention is limited by age and size.
//! Outcomes that a named reader has not read are retained past the age limit.
//!
//! Outcomes are deleted at most 2% late. Unpacked outcomes count towards the size limit at their full size, and packed
//! ones at their smaller size.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::outcome::{CursorExpired, Outcome, OutcomeKind};
use super::readers::Readers;
use super::segment::{Segment, VisitorShare};
use crate::ledger::model::{EngagementId, LedgerTime, Millis, Settings, UserId, Version};

/// The number of outcomes in a full segment.
const SEGMENT_LEN: usize = 1024;
/// The size counted for an unpacked outcome, excluding its data. It approximates the packed size with IDs.
const OUTCOME_BYTES: u64 = 32;
/// A log with fewer than `PARTS` segments is trimmed by `PART_COUNT` outcomes at a time instead of by whole segments.
/// The size limit never removes the newest `PART_COUNT` outcomes.
const PARTS: usize = 8;
const PART_COUNT: usize = SEGMENT_LEN / PARTS;
/// The maximum number of expiry steps per retention period. On an idle shard, each step costs a log entry.
const TRIM_DIVISOR: u64 = 64;
/// The minimum number of read outcomes that justifies repacking a segment.
const TRIM_MIN: u64 = 64;

/// The retained outcomes, oldest first. Sequence numbers start at 1 and have no gaps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutcomeLog {
    /// Invariant: each segment has [`SEGMENT_LEN`] outcomes, except that the first may have lost its oldest ones.
    sealed: VecDeque<Arc<Segment>>,
    /// Invariant: the total size of `sealed`.
    sealed_bytes: u64,
    /// Invariant: the total size of the segments that are in memory.
    memory_bytes: u64,
    /// The newest outcomes, not yet packed. Invariant: at most [`SEGMENT_LEN`].
    open: Arc<Vec<Outcome>>,
    /// Invariant: the total counted size of `open`.
    open_bytes: u64,
    /// Invariant: the visitors' share of `sealed` and `open`.
    visitors: VisitorShare,
    /// The sequence number before the oldest retained outcome.
    dropped: u64,
    /// The number of outcomes ever appended of each kind, indexed like [`OutcomeKind::ALL`].
    totals: [u64; OutcomeKind::ALL.len()],
    pub(crate) readers: Readers,
    /// When the ledger went from rule version 1 directly to 8 or later, or 0. Earlier outcomes may name erased users,
    /// so history queries ignore them.
    pub(crate) history_since: LedgerTime,
    /// The number of outcomes that the current command evicted before their retention ended. 0 between commands.
    pub(crate) evicted: u64,
    /// The number of visitors' outcomes that the current command omitted or stored without data. 0 between commands.
    pub(crate) reduced: u64,
}

/// The log's counters, as stored in a snapshot's header.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutcomeLogMeta {
    /// The number of unpacked outcomes in the snapshot.
    pub kept: u64,
    dropped: u64,
    totals: [u64; OutcomeKind::RELEASED_COUNT],
}

/// An in-memory segment that can be moved to a file.
#[derive(Clone, Debug)]
pub struct Spillable {
    /// The sequence number before the segment's first outcome.
    before: u64,
    /// The immutable bytes of the segment.
    pub packed: Bytes,
}

/// An immutable range of the log. It is cheap to create, and the reader pays for unpacking it.
#[derive(Clone, Debug)]
pub struct OutcomePart {
    segments: Vec<Arc<Segment>>,
    open: Option<Arc<Vec<Outcome>>>,
    /// The number of outcomes to skip in the first segment.
    skip: usize,
    limit: usize,
    first: u64,
}

impl OutcomePart {
    /// Unpacks the outcomes, each with its sequence number.
    #[must_use]
    pub fn read(self) -> Vec<(u64, Outcome)> {
        let mut read = Vec::with_capacity(self.limit.min(SEGMENT_LEN));
        let sealed = self.segments.iter().flat_map(|segment| unpack(segment));
        let open = self.open.iter().flat_map(|open| open.iter().cloned());
        read.extend((self.first..).zip(sealed.chain(open).skip(self.skip).take(self.limit)));
        read
    }
}

fn unpack(segment: &Segment) -> Vec<Outcome> {
    segment.unpack().expect("invariant: segments are packed locally or validated on restore")
}

impl OutcomeLog {
    /// Appends an outcome and applies retention. Outcomes since `exist_since` are needed by campaigns.
    pub(crate) fn push(&mut self, outcome: Outcome, settings: &Settings, exist_since: LedgerTime) {
        self.totals[outcome.what as usize] += 1;
        let at = outcome.at;
        self.restore(outcome);
        if settings.version.retains_outcomes_by_count() {
            while !self.sealed.is_empty() && self.retained_count() > u64::from(settings.outcomes_max) {
                self.drop_oldest();
            }
        } else {
            self.pass_time(settings, at, exist_since);
        }
    }

    /// Enforces the size and count limits, and drops a batch of expired outcomes that no reader or campaign needs.
    pub(crate) fn pass_time(&mut self, settings: &Settings, at: LedgerTime, exist_since: LedgerTime) {
        if settings.version.retains_outcomes_by_count() {
            return;
        }
        self.make_room(settings, at);
        if self.next_due(settings, at, exist_since).is_none_or(|due| due > at) {
            return;
        }
        let is_old = |of: LedgerTime| of.plus(settings.outcomes_keep) <= at && of < exist_since;
        let needed_after = self.readers.needed_after(at);
        while let Some(oldest) = self.sealed.front()
            && is_old(oldest.last_at)
            && needed_after >= self.dropped + u64::from(oldest.count)
        {
            self.drop_oldest();
        }
        let old_of = |outcomes: &[Outcome], dropped: u64| {
            let old_count = outcomes.iter().take_while(|outcome| is_old(outcome.at)).count() as u64;
            old_count.min(needed_after.saturating_sub(dropped))
        };
        let old_count = if let Some(oldest) = self.sealed.front() {
            let outcomes = unpack(oldest);
            let old_count = old_of(&outcomes, self.dropped);
            if old_count > 0 {
                self.replace(0, Segment::of(&outcomes[old_count as usize..]));
            }
            old_count
        } else {
            let old_count = old_of(&self.open, self.dropped);
            if old_count > 0 {
                self.take_from_open(old_count as usize);
            }
            old_count
        };
        self.dropped += old_count;
    }

    /// Returns when the next batch of outcomes expires. If a reader still needs them, returns when a reader next times
    /// out instead. Returns `None` if the log is empty or a campaign needs the oldest outcome.
    pub(crate) fn next_due(&self, settings: &Settings, at: LedgerTime, exist_since: LedgerTime) -> Option<LedgerTime> {
        let oldest = self.oldest_at()?;
        if settings.version.retains_outcomes_by_count() || oldest >= exist_since {
            return None;
        }
        let Millis(keep) = settings.outcomes_keep;
        let due = oldest.plus(Millis(keep)).plus(Millis(keep / TRIM_DIVISOR));
        if due > at {
            return Some(due);
        }
        let read_count = self.readers.needed_after(at).saturating_sub(self.dropped);
        // A reader may advance one outcome at a time, and every removal repacks the segment.
        let least = self.sealed.front().map_or(1, |segment| TRIM_MIN.min(segment.count.into()));
        if read_count >= least { Some(due) } else { self.readers.silent_at(at) }
    }

    pub(crate) fn oldest_at(&self) -> Option<LedgerTime> {
        self.sealed.front().map(|segment| segment.first_at).or_else(|| Some(self.open.first()?.at))
    }

    fn is_over_limit(&self, settings: &Settings) -> bool {
        self.sealed_bytes + self.open_bytes > settings.outcomes_bytes_max || self.retained_count() > settings.outcomes_count_max()
    }

    /// Returns whether a delivery's later offers are reported. Every page view can cause one, so they must leave room
    /// for answers.
    pub(crate) fn takes_repeated_offers(&self, settings: &Settings) -> bool {
        let is_half_full = self.bytes() >= settings.outcomes_bytes_max / 2 || self.retained_count() >= settings.outcomes_count_max() / 2;
        !(settings.omits_repeated_offers || is_half_full && settings.version.limits_repeated_offers())
    }

    /// Returns whether the user is a visitor, and visitors fill half of the log's size or count limit. If so, it counts
    /// an outcome as reduced.
    pub(crate) fn reduces(&mut self, user: &UserId, settings: &Settings) -> bool {
        let is_filled = self.visitors.bytes >= settings.outcomes_bytes_max / 2 || self.visitors.count >= settings.outcomes_count_max() / 2;
        let reduces = is_filled && user.is_of_visitor() && settings.version.limits_visitor_outcomes();
        self.reduced += u64::from(reduces);
        reduces
    }

    /// Drops the oldest outcomes until the log is within its limits. A small log is trimmed in parts, because one
    /// segment may be most of it.
    fn make_room(&mut self, settings: &Settings, at: LedgerTime) {
        while self.is_over_limit(settings) {
            let dropped_before = self.dropped;
            let is_gradual = self.sealed.len() < PARTS;
            match self.sealed.front() {
                Some(oldest) if is_gradual && oldest.count as usize > PART_COUNT => {
                    let outcomes = unpack(oldest);
                    self.replace(0, Segment::of(&outcomes[PART_COUNT..]));
                    self.dropped += PART_COUNT as u64;
                }
                Some(_) => self.drop_oldest(),
                None if is_gradual && self.open_bytes > settings.outcomes_bytes_max && self.open.len() > PART_COUNT => {
                    let gone_count = self.open.len().div_ceil(PARTS).min(self.open.len() - PART_COUNT);
                    self.take_from_open(gone_count);
                    self.dropped += gone_count as u64;
                }
                None => return,
            }
            // The oldest remaining outcome stands in for the ages of those just dropped.
            if self.oldest_at().is_none_or(|oldest| oldest.plus(settings.outcomes_keep) > at) {
                self.evicted += self.dropped - dropped_before;
            }
        }
    }

    /// Removes the oldest `count` unpacked outcomes.
    fn take_from_open(&mut self, count: usize) {
        self.visitors = self.visitors.minus(visitor_share(&self.open[..count]));
        let gone_bytes: u64 = Arc::make_mut(&mut self.open).drain(..count).map(|outcome| counted_bytes(&outcome)).sum();
        self.open_bytes -= gone_bytes;
    }

    /// Drops all segments but the newest, which [`OutcomeLog::restore_segment`] needs to validate the next one.
    pub(crate) fn discard_older_segments(&mut self) {
        while self.sealed.len() > 1 {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        if let Some(oldest) = self.sealed.pop_front() {
            self.dropped += u64::from(oldest.count);
            self.count_out(&oldest);
        }
    }

    pub(crate) fn meta(&self, version: Version) -> OutcomeLogMeta {
        let kept = if version.uses_original_format() { self.retained_count() } else { self.open.len() as u64 };
        let totals = std::array::from_fn(|index| self.totals[index]);
        OutcomeLogMeta { kept, dropped: self.dropped, totals }
    }

    /// Returns the totals of the outcome kinds that [`OutcomeLogMeta`] has no fields for.
    pub(crate) fn newer_totals(&self, version: Version) -> Vec<u64> {
        let count = if version.keeps_offline_answers() { OutcomeKind::ALL.len() } else { OutcomeKind::Late as usize };
        self.totals[OutcomeKind::RELEASED_COUNT..count].to_vec()
    }

    pub(crate) fn set_newer_totals(&mut self, totals: &[u64]) {
        self.totals[OutcomeKind::RELEASED_COUNT..].iter_mut().zip(totals).for_each(|(own, total)| *own = *total);
    }

    /// Creates an empty log, to be filled with [`OutcomeLog::restore_segment`] and then [`OutcomeLog::restore`].
    pub(crate) fn with_meta(meta: &OutcomeLogMeta) -> OutcomeLog {
        let totals = std::array::from_fn(|index| meta.totals.get(index).copied().unwrap_or(0));
        OutcomeLog { dropped: meta.dropped, totals, ..OutcomeLog::default() }
    }

    /// Appends an outcome that the totals already include.
    pub(crate) fn restore(&mut self, outcome: Outcome) {
        if self.open.len() >= SEGMENT_LEN {
            self.visitors = self.visitors.minus(visitor_share(&self.open));
            let segment = Segment::of(&std::mem::take(&mut self.open));
            self.open_bytes = 0;
            self.seal(segment);
        }
        self.open_bytes += counted_bytes(&outcome);
        self.visitors = self.visitors.plus(visitor_share(std::slice::from_ref(&outcome)));
        Arc::make_mut(&mut self.open).push(outcome);
    }

    /// Appends a packed segment. Returns `None` if it is corrupt.
    pub(crate) fn restore_segment(&mut self, segment: Segment) -> Option<()> {
        let may_be_short = self.sealed.is_empty();
        let is_valid = |count: usize| count == SEGMENT_LEN || may_be_short && (1..SEGMENT_LEN).contains(&count);
        self.seal(segment.checked().filter(|segment| is_valid(segment.count as usize))?);
        Some(())
    }

    fn seal(&mut self, segment: Segment) {
        self.count_in(&segment);
        self.sealed.push_back(Arc::new(segment));
    }

    fn replace(&mut self, index: usize, segment: Segment) {
        self.count_in(&segment);
        let before = std::mem::replace(&mut self.sealed[index], Arc::new(segment));
        self.count_out(&before);
    }

    fn count_in(&mut self, segment: &Segment) {
        self.sealed_bytes += segment.bytes();
        self.visitors = self.visitors.plus(segment.visitors);
        self.memory_bytes += if segment.is_in_memory { segment.bytes() } else { 0 };
    }

    fn count_out(&mut self, segment: &Segment) {
        self.sealed_bytes -= segment.bytes();
        self.visitors = self.visitors.minus(segment.visitors);
        self.memory_bytes -= if segment.is_in_memory { segment.bytes() } else { 0 };
    }

    /// Returns the approximate size of the segments in memory and of those in files.
    #[must_use]
    pub(crate) fn packed_bytes(&self) -> (u64, u64) {
        (self.memory_bytes, self.sealed_bytes - self.memory_bytes)
    }

    /// Iterates over the segments, each with the sequence number before its first outcome.
    fn numbered_segments(&self) -> impl Iterator<Item = (u64, &Segment)> {
        self.segments().scan(self.dropped, |next, segment| {
            let before = *next;
            *next += u64::from(segment.count);
            Some((before, segment))
        })
    }

    /// Returns the segments that are in files.
    #[must_use]
    pub(crate) fn in_files(&self) -> Vec<Spillable> {
        let in_files = self.numbered_segments().filter(|(_, segment)| !segment.is_in_memory);
        in_files.map(|(before, segment)| Spillable { before, packed: segment.packed().clone() }).collect()
    }

    /// Returns the oldest in-memory segments, up to about `bytes_max`.
    #[must_use]
    pub(crate) fn spillable(&self, bytes_max: u64) -> Vec<Spillable> {
        let mut bytes = 0;
        let in_memory = self.numbered_segments().filter(|(_, segment)| segment.is_in_memory).take_while(|(_, segment)| {
            let has_room = bytes < bytes_max;
            bytes += segment.bytes();
            has_room
        });
        in_memory.map(|(before, segment)| Spillable { before, packed: segment.packed().clone() }).collect()
    }

    /// Switches segments to their file-backed copies. Skips segments that were dropped or rewritten in the meantime.
    pub(crate) fn spilled(&mut self, copies: Vec<(Spillable, Bytes)>) {
        for (Spillable { before, packed }, copy) in copies {
            let Some(before) = before.checked_sub(self.dropped).and_then(|before| usize::try_from(before).ok()) else { continue };
            let (index, _) = self.locate(before);
            let Some(segment) = self.sealed.get(index) else { continue };
            // Comparing addresses is safe: `packed` keeps the allocation alive, so no other segment can reuse it.
            if segment.packed().as_ptr() == packed.as_ptr() {
                let segment = segment.spilled(copy);
                self.replace(index, segment);
            }
        }
    }

    pub(crate) fn segments(&self) -> impl Iterator<Item = &Segment> {
        self.sealed.iter().map(Arc::as_ref)
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = &Outcome> {
        self.open.iter()
    }

    /// Iterates over all retained outcomes.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Outcome> + '_ {
        self.segments().flat_map(unpack).chain(self.open.iter().cloned())
    }

    /// Shifts all sequence numbers so that the oldest retained outcome follows `before_oldest`.
    pub(crate) fn renumber(&mut self, before_oldest: u64) {
        self.readers.renumber(self.dropped, before_oldest);
        self.dropped = before_oldest;
    }

    /// Removes the user ID, device and data from the user's outcomes. Repacks every segment that contains one.
    pub(crate) fn anonymize(&mut self, user: &UserId) {
        let is_own = |outcome: &Outcome| outcome.user == *user && !outcome.is_anonymous;
        self.change(LedgerTime(0)..=LedgerTime(u64::MAX), Some(user), is_own, |outcome| {
            (outcome.user, outcome.device, outcome.data, outcome.is_anonymous) = (UserId::checked("-"), None, None, true);
        });
    }

    /// Removes the data of the selected outcomes with these times, of one user or of all. Returns whether any had data.
    pub(crate) fn clear_data(
        &mut self,
        times: RangeInclusive<LedgerTime>,
        user: Option<&UserId>,
        selects: impl Fn(&Outcome) -> bool,
    ) -> bool {
        let is_cleared = |outcome: &Outcome| {
            outcome.data.is_some() && times.contains(&outcome.at) && user.is_none_or(|user| outcome.user == *user) && selects(outcome)
        };
        self.change(times.clone(), user, is_cleared, |outcome| outcome.data = None)
    }

    /// Changes the selected outcomes, and returns whether there were any. `times` and `user` only spare it the segments
    /// that cannot have one.
    fn change(
        &mut self,
        times: RangeInclusive<LedgerTime>,
        user: Option<&UserId>,
        selects: impl Fn(&Outcome) -> bool,
        change: impl Fn(&mut Outcome),
    ) -> bool {
        let change_all = |outcomes: &mut [Outcome]| outcomes.iter_mut().filter(|outcome| selects(outcome)).map(&change).count() > 0;
        let mut has_changed = false;
        let first = self.sealed.partition_point(|segment| segment.last_at < *times.start());
        for index in first..self.sealed.partition_point(|segment| segment.first_at <= *times.end()) {
            if user.is_some_and(|user| !self.sealed[index].may_contain(user)) {
                continue;
            }
            let mut outcomes = unpack(&self.sealed[index]);
            if change_all(&mut outcomes) {
                self.replace(index, Segment::of(&outcomes));
                has_changed = true;
            }
        }
        if self.open.iter().any(&selects) {
            let before = visitor_share(&self.open);
            has_changed |= change_all(Arc::make_mut(&mut self.open).as_mut_slice());
            self.visitors = self.visitors.minus(before).plus(visitor_share(&self.open));
            self.open_bytes = self.open.iter().map(counted_bytes).sum();
        }
        has_changed
    }

    /// Returns the time just after the first segment that has outcomes from `from` on.
    pub(crate) fn end_of_segment_after(&self, from: LedgerTime) -> Option<LedgerTime> {
        Some(self.sealed.get(self.sealed.partition_point(|segment| segment.last_at < from))?.last_at.plus(Millis(1)))
    }

    /// Returns the sequence number of the newest outcome, or [`OutcomeLog::before_oldest`] if the log is empty.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.dropped + self.retained_count()
    }

    /// Returns the sequence number before the oldest retained outcome.
    #[must_use]
    pub fn before_oldest(&self) -> u64 {
        self.dropped
    }

    /// Returns the approximate size of the retained outcomes, as counted for the size limit.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.sealed_bytes + self.open_bytes
    }

    /// Returns the number of outcomes of this kind ever appended on this shard.
    #[must_use]
    pub fn total(&self, what: OutcomeKind) -> u64 {
        self.totals[what as usize]
    }

    /// Returns the number of outcomes ever appended on this shard.
    pub(crate) fn appended_count(&self) -> u64 {
        self.totals.iter().sum()
    }

    /// Returns the named readers.
    #[must_use]
    pub fn readers(&self) -> &Readers {
        &self.readers
    }

    /// Returns up to `limit` outcomes after the sequence number `after`, without unpacking them.
    ///
    /// # Errors
    /// Returns [`CursorExpired`] if some of them were already dropped.
    pub fn part(&self, after: u64, limit: usize) -> Result<OutcomePart, CursorExpired> {
        if after < self.dropped {
            return Err(CursorExpired { oldest: self.dropped });
        }
        let before = usize::try_from(after - self.dropped).unwrap_or(usize::MAX);
        let (first_segment, offset) = self.locate(before);
        let segment_count = offset.saturating_add(limit).div_ceil(SEGMENT_LEN);
        let skip = if first_segment == 0 { offset - self.lost_count() } else { offset };
        let segments: Vec<Arc<Segment>> = self.sealed.iter().skip(first_segment).take(segment_count).cloned().collect();
        let has_open = first_segment <= self.sealed.len() && segments.len() < segment_count;
        Ok(OutcomePart { segments, open: has_open.then(|| Arc::clone(&self.open)), skip, limit, first: after.saturating_add(1) })
    }

    /// Like [`OutcomeLog::part`], but unpacks the outcomes immediately.
    ///
    /// # Errors
    /// Returns [`CursorExpired`] if some of them were already dropped.
    pub fn after(&self, after: u64, limit: usize) -> Result<Vec<(u64, Outcome)>, CursorExpired> {
        self.part(after, limit).map(OutcomePart::read)
    }

    /// Returns the retained outcomes of one engagement of one user, oldest first.
    pub(crate) fn of(&self, user: &UserId, id: &EngagementId) -> Vec<Outcome> {
        let is_of = |outcome: &Outcome| outcome.id == *id && outcome.user == *user && !outcome.is_anonymous;
        let sealed = self.segments().filter(|segment| segment.may_contain(user)).flat_map(unpack);
        sealed.filter(&is_of).chain(self.open.iter().filter(|outcome| is_of(outcome)).cloned()).collect()
    }

    /// Iterates over a user's outcomes after the sequence number `after`, each with its sequence number.
    pub(crate) fn of_user<'a>(&'a self, user: &'a UserId, after: u64) -> impl Iterator<Item = (u64, Outcome)> + 'a {
        let is_needed = move |(before, segment): &(u64, &Segment)| before + u64::from(segment.count) > after && segment.may_contain(user);
        let sealed = self.numbered_segments().filter(is_needed).flat_map(|(before, segment)| (before + 1..).zip(unpack(segment)));
        let open = (self.last() - self.open.len() as u64 + 1..).zip(self.open.iter().cloned());
        sealed.chain(open).filter(move |(sequence, outcome)| *sequence > after && outcome.user == *user && !outcome.is_anonymous)
    }

    /// Converts an index among the retained outcomes to a segment index and an offset. The offset includes the outcomes
    /// that the first segment has lost.
    fn locate(&self, before: usize) -> (usize, usize) {
        let before = before.saturating_add(self.lost_count());
        (before / SEGMENT_LEN, before % SEGMENT_LEN)
    }

    fn lost_count(&self) -> usize {
        self.sealed.front().map_or(0, |first| SEGMENT_LEN - first.count as usize)
    }

    fn retained_count(&self) -> u64 {
        (self.sealed.len() * SEGMENT_LEN + self.open.len() - self.lost_count()) as u64
    }
}

/// Returns the counted size of an unpacked outcome. Retention depends on it, so it must be equal on all replicas.
fn counted_bytes(outcome: &Outcome) -> u64 {
    OUTCOME_BYTES + outcome.data.as_ref().map_or(0, |data| data.0.len() as u64)
}

/// Returns the visitors' share of unpacked outcomes.
fn visitor_share(outcomes: &[Outcome]) -> VisitorShare {
    let of_visitors = outcomes.iter().filter(|outcome| outcome.user.is_of_visitor());
    of_visitors.map(|outcome| VisitorShare { count: 1, bytes: counted_bytes(outcome) }).fold(VisitorShare::default(), VisitorShare::plus)
}
