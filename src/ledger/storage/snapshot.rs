//! A ledger as bytes, in chunks, and back. The same ledger gives the same bytes; what can be derived is not in them.

use serde::{Deserialize, Serialize};
use std::fmt;

use super::content::RecentContents;
use super::notes::Notes;
use super::store::{KnownUser, Store};
use crate::ledger::campaign::registry::{CampaignSnapshot, Campaigns, CampaignsMeta};
use crate::ledger::ledger::{Ledger, UserTotals};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, UserId, WindowId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::log::{OutcomeLog, OutcomeLogMeta};
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::outcomes::readers::Readers;
use crate::ledger::outcomes::segment::Segment;
use crate::ledger::user::profile::Profile;
use crate::ledger::user::state::User;

/// The version of the format that commit 1f145af reads; one higher for each version of a ledger's rules since.
const RELEASED_FORMAT: u16 = 3;
/// The newest that is known.
pub const SNAPSHOT_VERSION: u16 = RELEASED_FORMAT + Version::NEWEST.0 - Version::RELEASED.0;

/// About how large a chunk gets, in bytes.
const CHUNK_BYTES: usize = 256 * 1024;
/// After so many users, those who can sleep are packed: they never are all awake.
const PACKED_AFTER: u64 = 256;

/// What a snapshot is made from: shares all state with the ledger that it was taken of, and does not change.
#[derive(Clone, Debug)]
pub struct View {
    now: LedgerTime,
    settings: Settings,
    last_window: WindowId,
    pub(crate) users: Store,
    outcomes: OutcomeLog,
    notes: Notes,
    campaigns: Campaigns,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Head {
    version: u16,
    now: LedgerTime,
    settings: Settings,
    last_window: WindowId,
    user_count: u64,
    outcomes: OutcomeLogMeta,
}

impl View {
    pub(crate) fn of(ledger: &Ledger) -> View {
        View {
            now: ledger.now,
            settings: ledger.settings.clone(),
            last_window: ledger.last_window,
            users: ledger.users.clone(),
            outcomes: ledger.outcomes.clone(),
            notes: ledger.notes.clone(),
            campaigns: ledger.campaigns.clone(),
        }
    }

    /// The same, with all outcomes numbered higher by so much: for a copy that goes on apart from its original, so that a cursor of the one means nothing to the other.
    #[must_use]
    pub fn with_outcomes_moved(mut self, by: u64) -> View {
        self.outcomes.renumber(self.outcomes.before_oldest().saturating_add(by));
        self
    }

    /// The same, with other texts of notes; none: a note stays as it is.
    #[must_use]
    pub fn with_notes(mut self, new_text: impl Fn(&NoteName, &Payload) -> Option<Payload>) -> View {
        self.notes.reword(new_text);
        self
    }

    /// The snapshot, in chunks of bounded size (about 256 KiB, or one user). To be walked off the apply thread.
    pub fn chunks(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        let version = self.settings.version;
        let head = Head {
            version: format_of(version),
            now: self.now,
            settings: self.settings.clone(),
            last_window: self.last_window,
            user_count: self.users.len() as u64,
            outcomes: self.outcomes.books(version),
        };
        let is_released = version == Version::RELEASED;
        let mut head = encode(&head);
        if !is_released {
            let piece_count = self.outcomes.pieces().count() as u64;
            head.extend(encode(&Newer {
                piece_count,
                readers: self.outcomes.readers.clone(),
                notes: self.notes.clone(),
                outcome_totals: self.outcomes.newer_totals(),
                campaigns: self.campaigns.books().clone(),
                campaign_count: self.campaigns.standings().len() as u64,
            }));
        }
        let head = std::iter::once(head);
        let campaigns = Chunked { items: self.campaigns.standings().filter(move |_| !is_released), next: None };
        let users = Chunked { items: self.users.iter().map(move |user| OneUser(user, version)), next: None };
        let pieces = Chunked { items: self.outcomes.pieces().filter(move |_| !is_released), next: None };
        let one_by_one: Box<dyn Iterator<Item = Outcome>> =
            if is_released { Box::new(self.outcomes.iter()) } else { Box::new(self.outcomes.open().cloned()) };
        head.chain(campaigns).chain(users).chain(pieces).chain(Chunked { items: one_by_one, next: None })
    }
}

/// What stands behind the head since the released format.
#[derive(Debug, Serialize, Deserialize)]
struct Newer {
    piece_count: u64,
    readers: Readers,
    notes: Notes,
    outcome_totals: Vec<u64>,
    campaigns: CampaignsMeta,
    campaign_count: u64,
}

/// A user with the id.
struct OneUser<'a>(KnownUser<'a>, Version);

impl Serialize for OneUser<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // When memories end is not written.
        let user = self.0.user(Millis(0));
        (self.0.id(), &*user, NewerOfUser(&user, self.1)).serialize(serializer)
    }
}

/// What a user has since the released format; nothing of it in that one.
pub(crate) struct NewerOfUser<'a>(pub &'a User, pub Version);

impl Serialize for NewerOfUser<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let User { reset_in, judged, person, tags_issued_at, next_turn_at, .. } = self.0;
        match self.1 {
            Version::RELEASED => serializer.serialize_unit(),
            version if version < Version::FIFTH => (reset_in, judged, person).serialize(serializer),
            _ => (reset_in, judged, person, tags_issued_at, next_turn_at).serialize(serializer),
        }
    }
}

/// The same, as it is read.
pub(crate) type ReadOfUser = (Option<WindowId>, u64, Option<Box<Profile>>, u64, LedgerTime);

/// Reads it from the front of these bytes, as a snapshot of this format has it.
fn read_newer(bytes: &[u8], format: u16) -> postcard::Result<(ReadOfUser, &[u8])> {
    if format >= format_of(Version::FIFTH) {
        return postcard::take_from_bytes(bytes);
    }
    let ((reset_in, judged, person), rest) = postcard::take_from_bytes(bytes)?;
    Ok(((reset_in, judged, person, 0, LedgerTime(0)), rest))
}

fn format_of(version: Version) -> u16 {
    RELEASED_FORMAT + version.0 - Version::RELEASED.0
}

/// Packs items one behind the other until a chunk is full.
struct Chunked<I: Iterator> {
    items: I,
    /// An item that did not fit into the chunk before.
    next: Option<Vec<u8>>,
}

impl<I: Iterator> Iterator for Chunked<I>
where
    I::Item: Serialize,
{
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut chunk = self.next.take().unwrap_or_default();
        for item in self.items.by_ref() {
            let bytes = encode(&item);
            if !chunk.is_empty() && chunk.len() + bytes.len() > CHUNK_BYTES {
                self.next = Some(bytes);
                break;
            }
            chunk.extend_from_slice(&bytes);
        }
        if chunk.is_empty() { None } else { Some(chunk) }
    }
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_allocvec(value).expect("the ledger's own types encode")
}

/// Why a snapshot can't be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotError {
    /// It was written by another version of this program.
    Version { found: u16, known: u16 },
    /// It ends early, goes on too long, or does not decode.
    Damaged(&'static str),
}

impl fmt::Display for SnapshotError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotError::Version { found, known } => {
                write!(f, "the snapshot has format {found}, this program reads {known}; hint: run the version that wrote it")
            }
            SnapshotError::Damaged(what) => write!(f, "the snapshot is damaged: {what}"),
        }
    }
}

impl std::error::Error for SnapshotError {}

/// Puts a ledger together from chunks.
#[derive(Debug)]
pub struct Restore {
    ledger: Ledger,
    campaigns_left: u64,
    users_left: u64,
    pieces_left: u64,
    outcomes_left: u64,
    has_head: bool,
    format: u16,
    /// So that what was published to many is kept once again.
    lately: RecentContents,
}

/// Most engagements that are looked out for while a ledger is restored.
const LATELY_COUNT: usize = 4_096;

impl Default for Restore {
    fn default() -> Self {
        let lately = RecentContents::with_room(LATELY_COUNT);
        Restore {
            ledger: Ledger::default(),
            campaigns_left: 0,
            users_left: 0,
            pieces_left: 0,
            outcomes_left: 0,
            has_head: false,
            format: RELEASED_FORMAT,
            lately,
        }
    }
}

impl Restore {
    /// Takes the next chunk.
    ///
    /// # Errors
    /// [`SnapshotError`], when it does not decode, or comes after the end.
    pub fn push(&mut self, chunk: &[u8]) -> Result<(), SnapshotError> {
        let mut rest = chunk;
        if !self.has_head {
            rest = self.take_head(rest)?;
        }
        while !rest.is_empty() {
            if self.campaigns_left > 0 {
                let (standing, left): (CampaignSnapshot, _) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("a campaign does not decode"))?;
                self.ledger.campaigns.restore(standing);
                self.campaigns_left -= 1;
                rest = left;
            } else if self.users_left > 0 {
                let damaged = |_| SnapshotError::Damaged("a user does not decode");
                let ((id, mut user), mut left): ((UserId, User), _) = postcard::take_from_bytes(rest).map_err(damaged)?;
                if self.format > RELEASED_FORMAT {
                    let newer: ReadOfUser;
                    (newer, left) = read_newer(left, self.format).map_err(damaged)?;
                    user.take_newer(newer);
                }
                self.take_user(&id, user);
                rest = left;
            } else if self.pieces_left > 0 {
                let damaged = || SnapshotError::Damaged("outcomes do not decode");
                let (piece, left): (Segment, _) = postcard::take_from_bytes(rest).map_err(|_| damaged())?;
                self.ledger.outcomes.restore_piece(piece).ok_or_else(damaged)?;
                self.pieces_left -= 1;
                rest = left;
            } else if self.outcomes_left > 0 {
                let (outcome, left): (Outcome, _) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("an outcome does not decode"))?;
                self.ledger.outcomes.restore(outcome);
                self.outcomes_left -= 1;
                rest = left;
            } else {
                return Err(SnapshotError::Damaged("there is more than it says"));
            }
        }
        Ok(())
    }

    fn take_head<'a>(&mut self, chunk: &'a [u8]) -> Result<&'a [u8], SnapshotError> {
        let (version, _): (u16, _) = postcard::take_from_bytes(chunk).map_err(|_| SnapshotError::Damaged("it has no version"))?;
        if !(RELEASED_FORMAT..=SNAPSHOT_VERSION).contains(&version) {
            return Err(SnapshotError::Version { found: version, known: SNAPSHOT_VERSION });
        }
        let (head, mut rest): (Head, _) =
            postcard::take_from_bytes(chunk).map_err(|_| SnapshotError::Damaged("its head does not decode"))?;
        self.ledger.now = head.now;
        self.ledger.settings = head.settings;
        self.ledger.last_window = head.last_window;
        self.users_left = head.user_count;
        self.outcomes_left = head.outcomes.kept;
        self.ledger.outcomes = OutcomeLog::with_books(&head.outcomes);
        if version > RELEASED_FORMAT {
            let newer: Newer;
            (newer, rest) = postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("its head does not decode"))?;
            self.pieces_left = newer.piece_count;
            (self.ledger.outcomes.readers, self.ledger.notes) = (newer.readers, newer.notes);
            self.ledger.outcomes.set_newer_totals(&newer.outcome_totals);
            (self.ledger.campaigns, self.campaigns_left) = (Campaigns::with_books(newer.campaigns), newer.campaign_count);
        }
        self.has_head = true;
        self.format = version;
        Ok(rest)
    }

    fn take_user(&mut self, id: &UserId, mut user: User) {
        user.share_contents(&mut self.lately, &self.ledger.campaigns);
        user.replay.count_copies();
        user.settled.reckon_due(self.ledger.settings.window_carry);
        if mutant!(SnapshotForgetsCarried) {
            user.settled.reckon_due(Millis(0));
            user.settled.forget(self.ledger.now, Millis(0));
            user.settled.reckon_due(self.ledger.settings.window_carry);
        }
        let share = UserTotals::of(&user);
        *self.ledger.users.get_or_insert(id) = user;
        self.ledger.keep_books(id, UserTotals::default(), share);
        self.ledger.users.let_sleep(id);
        self.users_left -= 1;
        if self.users_left.is_multiple_of(PACKED_AFTER) {
            self.ledger.pack();
        }
    }

    /// The ledger.
    ///
    /// # Errors
    /// [`SnapshotError::Damaged`], when chunks are missing.
    pub fn finish(self) -> Result<Ledger, SnapshotError> {
        if !self.has_head || self.campaigns_left > 0 || self.users_left > 0 || self.pieces_left > 0 || self.outcomes_left > 0 {
            return Err(SnapshotError::Damaged("it ends early"));
        }
        Ok(self.ledger)
    }
}

impl User {
    /// Takes what is written apart from all else.
    pub(crate) fn take_newer(&mut self, newer: ReadOfUser) {
        (self.reset_in, self.judged, self.person, self.tags_issued_at, self.next_turn_at) = newer;
    }

    /// Makes equal contents one.
    fn share_contents(&mut self, lately: &mut RecentContents, campaigns: &Campaigns) {
        let deliveries = self.replay.iter_mut().map(|delivery| &mut delivery.content);
        for content in deliveries.chain(self.spreads.iter_mut().map(|spread| &mut spread.content)) {
            *content = campaigns.share(content).unwrap_or_else(|| lately.share(content.clone()));
        }
    }
}
