//! What became of deliveries, kept for publishers: a log that is replicated with the ledger and read by sequence number. What doesn't change any more is packed.
//!
//! It is kept by time and by bytes; what a named reader has not read yet is kept beyond the time.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;

use super::outcome::{CursorExpired, Outcome, OutcomeKind};
use super::readers::Readers;
use super::segment::Segment;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;

/// Outcomes in a piece of the log.
const PIECE_COUNT: usize = 1024;
/// What an outcome that is not packed yet counts beside its data: about what it takes packed, with its ids.
const OUTCOME_BYTES: u64 = 32;
/// A log of fewer pieces loses no whole one at once, but so many of its oldest outcomes. As many of the newest stay, whatever they take.
const PARTS: usize = 8;
const PART_COUNT: usize = PIECE_COUNT / PARTS;
/// In so many steps at most is forgotten what happened in the time for which it is kept: each is an entry of its own where nothing else happens.
const FORGOTTEN_IN: u64 = 64;
/// So many that a reader has read are worth a step, where they are packed.
const FORGOTTEN_MIN: u64 = 64;

/// The outcomes kept, oldest first. Sequence numbers start at 1 and have no gaps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutcomeLog {
    /// Invariant: each holds [`PIECE_COUNT`], but for the first, which may have lost some of its oldest.
    sealed: VecDeque<Arc<Segment>>,
    /// Invariant: the sum of their bytes.
    sealed_bytes: u64,
    /// Invariant: the sum of the bytes of those that lie in memory.
    memory_bytes: u64,
    /// The newest. Invariant: at most [`PIECE_COUNT`].
    open: Arc<Vec<Outcome>>,
    /// Invariant: the sum of what those count.
    open_bytes: u64,
    /// How many were dropped for good; the sequence number before the first kept.
    dropped: u64,
    /// How many of each [`OutcomeKind`] there ever were, by its place in [`OutcomeKind::ALL`].
    totals: [u64; OutcomeKind::ALL.len()],
    pub(crate) readers: Readers,
}

/// What the log knows beside the outcomes that it keeps.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutcomeLogMeta {
    /// Outcomes that stand one by one.
    pub kept: u64,
    dropped: u64,
    totals: [u64; OutcomeKind::RELEASED_COUNT],
}

/// Packed outcomes that lie in memory and may as well lie in a file.
#[derive(Clone, Debug)]
pub struct Spillable {
    /// The sequence number before the first.
    before: u64,
    /// Never changes.
    pub packed: Bytes,
}

/// Some outcomes of a log, as it was when they were asked for. Cheap to make; unpacked by whoever reads them.
#[derive(Clone, Debug)]
pub struct OutcomePart {
    pieces: Vec<Arc<Segment>>,
    open: Option<Arc<Vec<Outcome>>>,
    /// How many of the first piece are left out.
    skip: usize,
    limit: usize,
    first: u64,
}

impl OutcomePart {
    /// The outcomes, each with its sequence number.
    #[must_use]
    pub fn read(self) -> Vec<(u64, Outcome)> {
        let mut read = Vec::with_capacity(self.limit.min(PIECE_COUNT));
        let sealed = self.pieces.iter().flat_map(|piece| unpack(piece));
        let open = self.open.iter().flat_map(|open| open.iter().cloned());
        read.extend((self.first..).zip(sealed.chain(open).skip(self.skip).take(self.limit)));
        read
    }
}

fn unpack(piece: &Segment) -> Vec<Outcome> {
    piece.unpack().expect("invariant: a piece is packed here, or checked when it comes from a snapshot")
}

impl OutcomeLog {
    /// Appends one, and drops the oldest that need not be kept any more. What campaigns have brought since `exist_since` is needed.
    pub(crate) fn push(&mut self, outcome: Outcome, settings: &Settings, exist_since: LedgerTime) {
        self.totals[outcome.what as usize] += 1;
        let at = outcome.at;
        self.restore(outcome);
        match settings.version {
            Version::RELEASED => {
                while !self.sealed.is_empty() && self.kept_count() > u64::from(settings.outcomes_max) {
                    self.drop_oldest();
                }
            }
            Version::SECOND => self.forget_old(settings, at),
            _ => self.pass_time(settings, (at, exist_since)),
        }
    }

    /// Drops whatever is too much, and, some at a time, what is older than it is kept for and nobody needs.
    pub(crate) fn pass_time(&mut self, settings: &Settings, (at, exist_since): (LedgerTime, LedgerTime)) {
        if settings.version < Version::THIRD {
            return;
        }
        self.make_room(settings);
        if self.next_due(settings, (at, exist_since)).is_none_or(|due| due > at) {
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

    /// When the oldest is old enough that it is worth while to look for more like it; where a reader needs it, when that one has been silent for too long. None where a campaign needs it, or there is nothing.
    pub(crate) fn next_due(&self, settings: &Settings, (at, exist_since): (LedgerTime, LedgerTime)) -> Option<LedgerTime> {
        let oldest = self.sealed.front().map(|piece| piece.first_at).or_else(|| Some(self.open.first()?.at))?;
        if settings.version < Version::THIRD || oldest >= exist_since {
            return None;
        }
        let Millis(keep) = settings.outcomes_keep;
        let due = oldest.plus(Millis(keep)).plus(Millis(keep / FORGOTTEN_IN));
        if due > at {
            return Some(due);
        }
        let read_count = self.readers.needed_after(at).saturating_sub(self.dropped);
        // A reader may go on one by one, and a piece is packed anew for whatever goes.
        let least = self.sealed.front().map_or(1, |piece| FORGOTTEN_MIN.min(piece.count.into()));
        if read_count >= least { Some(due) } else { self.readers.silent_at(at) }
    }

    /// Drops what is older than it is kept for, unless a reader needs it; and whatever is too much.
    fn forget_old(&mut self, settings: &Settings, at: LedgerTime) {
        while let Some(oldest) = self.sealed.front() {
            let last = self.dropped + u64::from(oldest.count);
            let is_old = oldest.last_at.plus(settings.outcomes_keep) <= at && self.readers.needed_after(at) >= last;
            if !(is_old || self.is_too_much(settings)) {
                return;
            }
            self.drop_oldest();
        }
    }

    fn is_too_much(&self, settings: &Settings) -> bool {
        let open_bytes = if settings.version >= Version::FIFTH { self.open_bytes } else { 0 };
        self.sealed_bytes + open_bytes > settings.outcomes_bytes_max || self.kept_count() > settings.outcomes_count_max()
    }

    /// Drops the oldest while there is too much: a whole piece of many, and otherwise a part at a time, since a piece may be most of what a small log has.
    fn make_room(&mut self, settings: &Settings) {
        while self.is_too_much(settings) {
            let is_by_parts = settings.version >= Version::FIFTH && self.sealed.len() < PARTS;
            match self.sealed.front() {
                Some(oldest) if is_by_parts && oldest.count as usize > PART_COUNT => {
                    let outcomes = unpack(oldest);
                    self.replace(0, Segment::of(&outcomes[PART_COUNT..]));
                    self.dropped += PART_COUNT as u64;
                }
                Some(_) => self.drop_oldest(),
                None if is_by_parts && self.open_bytes > settings.outcomes_bytes_max && self.open.len() > PART_COUNT => {
                    let gone_count = self.open.len().div_ceil(PARTS).min(self.open.len() - PART_COUNT);
                    self.take_from_open(gone_count);
                    self.dropped += gone_count as u64;
                }
                None => return,
            }
        }
    }

    /// Takes the oldest out of what is not packed yet.
    fn take_from_open(&mut self, count: usize) {
        let gone_bytes: u64 = Arc::make_mut(&mut self.open).drain(..count).map(|outcome| counted_bytes(&outcome)).sum();
        self.open_bytes -= gone_bytes;
    }

    fn drop_oldest(&mut self) {
        if let Some(oldest) = self.sealed.pop_front() {
            self.dropped += u64::from(oldest.count);
            self.count_out(&oldest);
        }
    }

    pub(crate) fn books(&self, version: Version) -> OutcomeLogMeta {
        let kept = if version == Version::RELEASED { self.kept_count() } else { self.open.len() as u64 };
        let totals = std::array::from_fn(|place| self.totals[place]);
        OutcomeLogMeta { kept, dropped: self.dropped, totals }
    }

    /// The totals that the released books have no place for.
    pub(crate) fn newer_totals(&self) -> Vec<u64> {
        self.totals[OutcomeKind::RELEASED_COUNT..].to_vec()
    }

    pub(crate) fn set_newer_totals(&mut self, totals: &[u64]) {
        self.totals[OutcomeKind::RELEASED_COUNT..].iter_mut().zip(totals).for_each(|(own, total)| *own = *total);
    }

    /// A log with these books, to be filled with [`OutcomeLog::restore_piece`] and then [`OutcomeLog::restore`].
    pub(crate) fn with_books(books: &OutcomeLogMeta) -> OutcomeLog {
        let totals = std::array::from_fn(|place| books.totals.get(place).copied().unwrap_or(0));
        OutcomeLog { dropped: books.dropped, totals, ..OutcomeLog::default() }
    }

    /// Appends an outcome that the books count already.
    pub(crate) fn restore(&mut self, outcome: Outcome) {
        if self.open.len() >= PIECE_COUNT {
            let piece = Segment::of(&std::mem::take(&mut self.open));
            self.open_bytes = 0;
            self.seal(piece);
        }
        self.open_bytes += counted_bytes(&outcome);
        Arc::make_mut(&mut self.open).push(outcome);
    }

    /// Appends a packed piece. `None`: it is damaged.
    pub(crate) fn restore_piece(&mut self, piece: Segment) -> Option<()> {
        let may_be_short = self.sealed.is_empty();
        let is_sound = |count: usize| count == PIECE_COUNT || may_be_short && (1..PIECE_COUNT).contains(&count);
        self.seal(piece.checked().filter(|piece| is_sound(piece.count as usize))?);
        Some(())
    }

    fn seal(&mut self, piece: Segment) {
        self.count_in(&piece);
        self.sealed.push_back(Arc::new(piece));
    }

    fn replace(&mut self, place: usize, piece: Segment) {
        self.count_in(&piece);
        let before = std::mem::replace(&mut self.sealed[place], Arc::new(piece));
        self.count_out(&before);
    }

    fn count_in(&mut self, piece: &Segment) {
        self.sealed_bytes += piece.bytes();
        self.memory_bytes += if piece.is_in_memory { piece.bytes() } else { 0 };
    }

    fn count_out(&mut self, piece: &Segment) {
        self.sealed_bytes -= piece.bytes();
        self.memory_bytes -= if piece.is_in_memory { piece.bytes() } else { 0 };
    }

    /// About what packed outcomes take in memory, and what they take in files.
    #[must_use]
    pub fn packed_bytes(&self) -> (u64, u64) {
        (self.memory_bytes, self.sealed_bytes - self.memory_bytes)
    }

    /// Packed outcomes that lie in memory, oldest first: about `bytes_max` of them.
    #[must_use]
    pub fn spillable(&self, bytes_max: u64) -> Vec<Spillable> {
        let mut bytes = 0;
        let numbered = self.sealed.iter().scan(self.dropped, |next, piece| {
            let before = *next;
            *next += u64::from(piece.count);
            Some((before, piece))
        });
        let in_memory = numbered.filter(|(_, piece)| piece.is_in_memory).take_while(|(_, piece)| {
            let has_room = bytes < bytes_max;
            bytes += piece.bytes();
            has_room
        });
        in_memory.map(|(before, piece)| Spillable { before, packed: piece.packed().clone() }).collect()
    }

    /// Has outcomes lie where they were copied to. What was dropped or made anonymous since they were asked for stays that.
    pub(crate) fn spilled(&mut self, copies: Vec<(Spillable, Bytes)>) {
        for (Spillable { before, packed }, copy) in copies {
            let Some(before) = before.checked_sub(self.dropped).and_then(|before| usize::try_from(before).ok()) else { continue };
            let (place, _) = self.place_of(before);
            let Some(piece) = self.sealed.get(place) else { continue };
            // The same memory, which can't have been given to another piece meanwhile.
            if piece.packed().as_ptr() == packed.as_ptr() {
                let piece = piece.spilled(copy);
                self.replace(place, piece);
            }
        }
    }

    pub(crate) fn pieces(&self) -> impl Iterator<Item = &Segment> {
        self.sealed.iter().map(Arc::as_ref)
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = &Outcome> {
        self.open.iter()
    }

    /// All that is kept, one by one.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Outcome> + '_ {
        self.pieces().flat_map(unpack).chain(self.open.iter().cloned())
    }

    /// Has the oldest outcome kept follow this sequence number, and the others follow on.
    pub(crate) fn renumber(&mut self, before_oldest: u64) {
        self.readers.renumber(self.dropped, before_oldest);
        self.dropped = before_oldest;
    }

    /// Nothing says any more that it was this user. Costs a piece for each in which there was something.
    pub(crate) fn make_anonymous(&mut self, user: &UserId) {
        for place in 0..self.sealed.len() {
            if !self.sealed[place].may_hold(user) {
                continue;
            }
            let mut outcomes = unpack(&self.sealed[place]);
            if anonymous(&mut outcomes, user) {
                self.replace(place, Segment::of(&outcomes));
            }
        }
        if self.open.iter().any(|outcome| outcome.user == *user) {
            anonymous(Arc::make_mut(&mut self.open).as_mut_slice(), user);
            self.open_bytes = self.open.iter().map(counted_bytes).sum();
        }
    }

    /// The sequence number of the newest outcome; 0 when there was none.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.dropped + self.kept_count()
    }

    /// The sequence number before the oldest kept outcome.
    #[must_use]
    pub fn before_oldest(&self) -> u64 {
        self.dropped
    }

    /// About what the kept ones take, as their bound counts them.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.sealed_bytes + self.open_bytes
    }

    /// How many of each there ever were on this shard.
    #[must_use]
    pub fn total(&self, what: OutcomeKind) -> u64 {
        self.totals[what as usize]
    }

    /// The named readers.
    #[must_use]
    pub fn readers(&self) -> &Readers {
        &self.readers
    }

    /// The outcomes after the sequence number `after`, at most `limit`.
    ///
    /// # Errors
    /// [`CursorExpired`], when some of them were dropped.
    pub fn part(&self, after: u64, limit: usize) -> Result<OutcomePart, CursorExpired> {
        if after < self.dropped {
            return Err(CursorExpired { oldest: self.dropped });
        }
        let before = usize::try_from(after - self.dropped).unwrap_or(usize::MAX);
        let (first_piece, behind) = self.place_of(before);
        let piece_count = behind.saturating_add(limit).div_ceil(PIECE_COUNT);
        let skip = if first_piece == 0 { behind - self.lost_count() } else { behind };
        let pieces: Vec<Arc<Segment>> = self.sealed.iter().skip(first_piece).take(piece_count).cloned().collect();
        let has_open = first_piece <= self.sealed.len() && pieces.len() < piece_count;
        Ok(OutcomePart { pieces, open: has_open.then(|| Arc::clone(&self.open)), skip, limit, first: after.saturating_add(1) })
    }

    /// The same, read at once, each with its number.
    ///
    /// # Errors
    /// [`CursorExpired`].
    pub fn after(&self, after: u64, limit: usize) -> Result<Vec<(u64, Outcome)>, CursorExpired> {
        self.part(after, limit).map(OutcomePart::read)
    }

    /// The kept outcomes of one engagement of one user, oldest first.
    pub(crate) fn of(&self, user: &UserId, id: &EngagementId) -> Vec<Outcome> {
        let is_of = |outcome: &Outcome| outcome.id == *id && outcome.user == *user && !outcome.is_anonymous;
        let sealed = self.pieces().filter(|piece| piece.may_hold(user)).flat_map(unpack);
        sealed.filter(&is_of).chain(self.open.iter().filter(|outcome| is_of(outcome)).cloned()).collect()
    }

    /// In which piece the outcome lies that has so many before it, and how many stand before it there, with those that the first piece has lost.
    fn place_of(&self, before: usize) -> (usize, usize) {
        let before = before.saturating_add(self.lost_count());
        (before / PIECE_COUNT, before % PIECE_COUNT)
    }

    fn lost_count(&self) -> usize {
        self.sealed.front().map_or(0, |first| PIECE_COUNT - first.count as usize)
    }

    fn kept_count(&self) -> u64 {
        (self.sealed.len() * PIECE_COUNT + self.open.len() - self.lost_count()) as u64
    }
}

/// What an outcome counts while it is not packed. The same on all replicas: what is dropped hangs on it.
fn counted_bytes(outcome: &Outcome) -> u64 {
    OUTCOME_BYTES + outcome.data.as_ref().map_or(0, |data| data.0.len() as u64)
}

/// Whether there was anything of the user.
fn anonymous(outcomes: &mut [Outcome], user: &UserId) -> bool {
    let mut any = false;
    for outcome in outcomes.iter_mut().filter(|outcome| outcome.user == *user && !outcome.is_anonymous) {
        (outcome.user, outcome.device, outcome.data, outcome.is_anonymous) = (UserId::checked("-"), None, None, true);
        any = true;
    }
    any
}
