//! Writes a ledger as a sequence of chunks and restores it.
//!
//! A snapshot has a header, followed by campaigns, sign-outs of erased users, audit entries, revisions, layouts,
//! experiment counters, users, outcome segments and unpacked outcomes. Equal ledgers give identical bytes. Derived
//! state is not written.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::cold_users::ColdUser;
use super::encoding::{DecodedUserExtension, FieldsOfVersion8, UserExtension, encode};
use super::notes::Notes;
use super::sign_outs::ErasedSignOuts;
use super::store::{KnownUser, Store};
use crate::ledger::apply::cleanup::Cleanup;
use crate::ledger::audit::AuditLog;
use crate::ledger::campaign::applied::AppliedFiles;
use crate::ledger::campaign::collection::Collection;
use crate::ledger::campaign::registry::{CampaignSnapshot, Campaigns, CampaignsMeta};
use crate::ledger::campaign::revisions::History;
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::features::participation::Participations;
use crate::ledger::ledger::{Ledger, UserTotals};
use crate::ledger::model::content::RecentContents;
use crate::ledger::model::ids::NoteName;
use crate::ledger::model::{LedgerTime, Millis, Payload, Settings, UserId, Version, WindowId, impl_extensible};
use crate::ledger::outcomes::log::{OutcomeLog, OutcomeLogMeta};
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::outcomes::readers::Readers;
use crate::ledger::outcomes::segment::Segment;
use crate::ledger::responses::takeovers::Takeovers;
use crate::ledger::user::User;
use crate::ledger::user::state::late_records::LateRecords;

/// The snapshot format of rule version 1. Each later rule version adds one to the format number.
const FIRST_FORMAT: u16 = 3;
/// The newest snapshot format that this build supports.
pub const SNAPSHOT_VERSION: u16 = FIRST_FORMAT + Version::NEWEST.0 - Version::FIRST.0;

/// The target size of a chunk.
const CHUNK_BYTES: usize = 256 * 1024;
/// A restore compresses idle users in batches of this size.
const IDLE_USERS_MAX: usize = 1_024;

/// An immutable view of a ledger, from which a snapshot is written. It shares its memory with the ledger.
#[derive(Clone, Debug)]
pub struct View {
    now: LedgerTime,
    settings: Settings,
    last_window: WindowId,
    pub(crate) users: Store,
    outcomes: OutcomeLog,
    notes: Notes,
    pub(crate) campaigns: Campaigns,
    history: History,
    cleanup: Option<Cleanup>,
    erased_sign_outs: ErasedSignOuts,
    audit: AuditLog,
    response_sequence: u64,
    takeovers: Takeovers,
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
            history: ledger.history.clone(),
            cleanup: ledger.cleanup.clone(),
            erased_sign_outs: ledger.erased_sign_outs.clone(),
            audit: ledger.audit.clone(),
            response_sequence: ledger.response_sequence,
            takeovers: ledger.takeovers.clone(),
        }
    }

    /// Adds `by` to all outcome sequence numbers. Use this for a copy that will diverge from the original, so that
    /// their cursors cannot be confused.
    #[must_use]
    pub(crate) fn with_outcomes_moved(mut self, by: u64) -> View {
        self.outcomes.renumber(self.outcomes.before_oldest().saturating_add(by));
        self
    }

    /// Replaces the text of each note for which `new_text` returns a value.
    #[must_use]
    pub(crate) fn with_notes(mut self, new_text: impl Fn(&NoteName, &Payload) -> Option<Payload>) -> View {
        self.notes.rewrite(new_text);
        self
    }

    /// Encodes the snapshot in chunks of about 256 KiB, or one user if larger. Do not iterate on the apply thread.
    pub fn chunks(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        let version = self.settings.version;
        let head = Head {
            version: format_of(version),
            now: self.now,
            settings: self.settings.clone(),
            last_window: self.last_window,
            user_count: self.users.len() as u64,
            outcomes: self.outcomes.meta(version),
        };
        let is_released = version.uses_original_format();
        let mut head = encode(&head);
        if !is_released {
            let segment_count = self.outcomes.segments().count() as u64;
            head.extend(encode(&Newer {
                segment_count,
                readers: self.outcomes.readers.clone(),
                notes: self.notes.clone(),
                outcome_totals: self.outcomes.newer_totals(version),
                campaigns: self.campaigns.meta().clone(),
                campaign_count: self.campaigns.snapshots().len() as u64,
            }));
        }
        if version.stores_responses() {
            head.extend(encode(&HeadExtension {
                response_sequence: self.response_sequence,
                collection: self.campaigns.collection.clone(),
                sign_out_count: self.erased_sign_outs.iter().len() as u64,
                audit_count: self.audit.iter().len() as u64,
                history_since: self.outcomes.history_since,
                cleanup: self.cleanup.clone(),
                revision_count: self.history.revisions().len() as u64,
                layouts_count: self.campaigns.layouts.len() as u64,
                experiment_count: self.campaigns.experiments.len() as u64,
                skipped_campaigns: self.campaigns.skipped.clone(),
                crossed: self.campaigns.crossed.clone(),
                team: Arc::clone(&self.campaigns.team),
                imported: self.campaigns.imported.clone(),
                applied_files: Arc::clone(&self.history.files),
                takeovers: self.takeovers.clone(),
            }));
        }
        let head = std::iter::once(head);
        let sign_outs = chunked(self.erased_sign_outs.iter());
        let campaigns = chunked(self.campaigns.snapshots().filter(move |_| !is_released));
        let users = Chunked { items: self.users.iter().map(move |user| user_entry(&user, version)), next: None };
        let segments = chunked(self.outcomes.segments().filter(move |_| !is_released));
        let one_by_one: Box<dyn Iterator<Item = Outcome>> =
            if is_released { Box::new(self.outcomes.iter()) } else { Box::new(self.outcomes.open().cloned()) };
        let audit = chunked(self.audit.iter());
        let history = chunked(self.history.revisions()).chain(chunked(self.campaigns.layouts.iter()));
        head.chain(campaigns)
            .chain(sign_outs)
            .chain(audit)
            .chain(history)
            .chain(chunked(self.campaigns.experiments.iter()))
            .chain(users)
            .chain(segments)
            .chain(chunked(one_by_one))
    }
}

/// The header extension, present after rule version 1.
#[derive(Debug, Serialize, Deserialize)]
struct Newer {
    segment_count: u64,
    readers: Readers,
    notes: Notes,
    outcome_totals: Vec<u64>,
    campaigns: CampaignsMeta,
    campaign_count: u64,
}

/// The second header extension, present from rule version 7.
#[derive(Debug, Serialize, Deserialize)]
#[serde(remote = "Self")]
struct HeadExtension {
    response_sequence: u64,
    collection: Collection,
    sign_out_count: u64,
    audit_count: u64,
    #[serde(default)]
    history_since: LedgerTime,
    #[serde(default)]
    cleanup: Option<Cleanup>,
    #[serde(default)]
    revision_count: u64,
    #[serde(default)]
    layouts_count: u64,
    #[serde(default)]
    experiment_count: u64,
    #[serde(default)]
    skipped_campaigns: BTreeSet<u64>,
    #[serde(default)]
    crossed: BTreeMap<u64, i64>,
    #[serde(default)]
    team: Arc<TeamSettings>,
    #[serde(default)]
    imported: BTreeMap<u64, i64>,
    #[serde(default)]
    applied_files: Arc<AppliedFiles>,
    #[serde(default)]
    takeovers: Takeovers,
}
impl_extensible!(
    HeadExtension,
    released: 0,
    first: u64,
    as_released: |_| false,
    until 4: |head| head.history_since == LedgerTime(0) && head.cleanup.is_none()
        && [head.revision_count, head.layouts_count, head.experiment_count] == [0; 3] && head.fits_9_fields(),
    until 9: HeadExtension::fits_9_fields,
    until 12: HeadExtension::fits_12_fields,
    until 13: HeadExtension::fits_13_fields
);

impl HeadExtension {
    fn fits_9_fields(&self) -> bool {
        self.skipped_campaigns.is_empty() && self.crossed.is_empty() && self.team.revision == 0 && self.fits_12_fields()
    }

    fn fits_12_fields(&self) -> bool {
        self.imported.is_empty() && self.fits_13_fields()
    }

    fn fits_13_fields(&self) -> bool {
        self.applied_files.is_empty() && self.takeovers.is_empty()
    }
}

/// Encodes a user with its ID, in the format of the given rule version.
fn user_entry(known: &KnownUser<'_>, version: Version) -> Vec<u8> {
    match known {
        KnownUser::Cold(cold_user) if version == Version::NEWEST => cold_user.snapshot_entry(),
        KnownUser::Hot(..) | KnownUser::Cold(_) => {
            // Record expiry times are not written, so any carry will do.
            let user = known.user(Millis(0));
            encode(&(known.id(), &*user, UserExtension(&user, version)))
        }
    }
}

/// Decodes a [`DecodedUserExtension`] in the given snapshot format and returns the remaining bytes.
fn read_newer(bytes: &[u8], format: u16) -> Option<(DecodedUserExtension, &[u8])> {
    if format >= format_of(Version::LATE_RECORDS) {
        return postcard::take_from_bytes(bytes).ok();
    }
    let (fields, rest) = read_fields_of_version_8(bytes, format)?;
    Some(((fields, LateRecords::default()), rest))
}

fn read_fields_of_version_8(bytes: &[u8], format: u16) -> Option<(FieldsOfVersion8, &[u8])> {
    if format >= format_of(Version::EXPERIMENTS) {
        return postcard::take_from_bytes(bytes).ok();
    }
    let ((reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at), rest) = postcard::take_from_bytes(bytes).ok()?;
    let (targeting, rest) = if format >= format_of(Version::TARGETING) { postcard::take_from_bytes(rest).ok()? } else { (None, rest) };
    Some(((reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at, targeting, Participations::default()), rest))
}

fn format_of(version: Version) -> u16 {
    FIRST_FORMAT + version.0 - Version::FIRST.0
}

/// Concatenates encoded items into chunks of about [`CHUNK_BYTES`].
struct Chunked<I> {
    items: I,
    /// An item that did not fit into the previous chunk.
    next: Option<Vec<u8>>,
}

fn chunked(items: impl Iterator<Item: Serialize>) -> impl Iterator<Item = Vec<u8>> {
    Chunked { items: items.map(|item| encode(&item)), next: None }
}

impl<I: Iterator<Item = Vec<u8>>> Iterator for Chunked<I> {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut chunk = self.next.take().unwrap_or_default();
        for bytes in self.items.by_ref() {
            if !chunk.is_empty() && chunk.len() + bytes.len() > CHUNK_BYTES {
                self.next = Some(bytes);
                break;
            }
            chunk.extend_from_slice(&bytes);
        }
        if chunk.is_empty() { None } else { Some(chunk) }
    }
}

/// Why a snapshot cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SnapshotError {
    /// The snapshot's format is not supported by this build.
    Version { found: u16, known: u16 },
    /// The snapshot is truncated, has trailing data, or cannot be decoded.
    Damaged(&'static str),
}

impl fmt::Display for SnapshotError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SnapshotError::Version { found, known } => {
                write!(
                    f,
                    "snapshot format {found} is not supported (the newest supported format is {known}); hint: run the Engage version that wrote the snapshot"
                )
            }
            SnapshotError::Damaged(what) => write!(f, "snapshot is corrupt: {what}"),
        }
    }
}

impl std::error::Error for SnapshotError {}

/// Rebuilds a ledger from the chunks of a snapshot.
#[derive(Debug)]
pub struct Restore {
    ledger: Ledger,
    campaigns_left: u64,
    sign_outs_left: u64,
    audit_left: u64,
    revisions_left: u64,
    layouts_left: u64,
    experiments_left: u64,
    users_left: u64,
    segments_left: u64,
    outcomes_left: u64,
    has_head: bool,
    format: u16,
    /// Restores the sharing of content that was published to many users.
    recent: RecentContents,
    /// Idle users that are not in the ledger yet.
    idle_users: Vec<ColdUser>,
}

/// The size of the content cache during a restore.
const RECENT_CONTENTS_COUNT: usize = 4_096;

impl Default for Restore {
    fn default() -> Self {
        let recent = RecentContents::with_capacity(RECENT_CONTENTS_COUNT);
        Restore {
            ledger: Ledger::default(),
            campaigns_left: 0,
            sign_outs_left: 0,
            audit_left: 0,
            revisions_left: 0,
            layouts_left: 0,
            experiments_left: 0,
            users_left: 0,
            segments_left: 0,
            outcomes_left: 0,
            has_head: false,
            format: FIRST_FORMAT,
            recent,
            idle_users: Vec::new(),
        }
    }
}

impl Restore {
    /// Decodes the next chunk.
    ///
    /// # Errors
    /// Returns [`SnapshotError`] if the format is unsupported, the chunk is corrupt, or the snapshot was already
    /// complete.
    pub fn push(&mut self, chunk: &[u8]) -> Result<(), SnapshotError> {
        let mut rest = chunk;
        if !self.has_head {
            rest = self.take_head(rest)?;
        }
        while !rest.is_empty() {
            if self.campaigns_left > 0 {
                let (snapshot, left): (CampaignSnapshot, _) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode a campaign"))?;
                self.ledger.campaigns.insert(snapshot);
                self.campaigns_left -= 1;
                if self.campaigns_left == 0 {
                    self.ledger.campaigns.recompute_derived();
                }
                rest = left;
            } else if self.sign_outs_left > 0 {
                let ((id, signed_out), left) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode a sign-out"))?;
                self.ledger.erased_sign_outs.restore(id, signed_out);
                self.sign_outs_left -= 1;
                rest = left;
            } else if self.audit_left > 0 {
                let (entry, left) = postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode an audit entry"))?;
                self.ledger.audit.restore(entry);
                self.audit_left -= 1;
                rest = left;
            } else if self.revisions_left > 0 {
                let (revision, left) = postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode a revision"))?;
                self.ledger.history.restore(revision);
                self.revisions_left -= 1;
                rest = left;
            } else if self.layouts_left > 0 {
                let ((campaign, layouts), left) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode a layout"))?;
                self.ledger.campaigns.layouts.insert(campaign, layouts);
                self.layouts_left -= 1;
                rest = left;
            } else if self.experiments_left > 0 {
                let ((campaign, counters), left) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode an experiment"))?;
                self.ledger.campaigns.experiments.insert(campaign, counters);
                self.experiments_left -= 1;
                rest = left;
            } else if self.users_left > 0 {
                let damaged = || SnapshotError::Damaged("cannot decode a user");
                let ((id, mut user), mut left): ((UserId, User), _) = postcard::take_from_bytes(rest).map_err(|_| damaged())?;
                if self.format > FIRST_FORMAT {
                    let newer: DecodedUserExtension;
                    (newer, left) = read_newer(left, self.format).ok_or_else(damaged)?;
                    user.take_newer(newer);
                }
                self.take_user(&id, user);
                rest = left;
            } else if self.segments_left > 0 {
                let damaged = || SnapshotError::Damaged("cannot decode an outcome segment");
                let (segment, left): (Segment, _) = postcard::take_from_bytes(rest).map_err(|_| damaged())?;
                self.ledger.outcomes.restore_segment(segment).ok_or_else(damaged)?;
                self.segments_left -= 1;
                rest = left;
            } else if self.outcomes_left > 0 {
                let (outcome, left): (Outcome, _) =
                    postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode an outcome"))?;
                self.ledger.outcomes.restore(outcome);
                self.outcomes_left -= 1;
                rest = left;
            } else {
                return Err(SnapshotError::Damaged("unexpected trailing data"));
            }
        }
        Ok(())
    }

    /// Returns the incomplete ledger, so that the caller can move its outcomes off the heap between chunks.
    pub(crate) fn ledger_mut(&mut self) -> &mut Ledger {
        &mut self.ledger
    }

    /// Frees most outcomes that were decoded so far. The finished ledger must not be stored.
    pub(crate) fn discard_outcomes(&mut self) {
        self.ledger.outcomes.discard_older_segments();
    }

    fn take_head<'a>(&mut self, chunk: &'a [u8]) -> Result<&'a [u8], SnapshotError> {
        let (version, _): (u16, _) = postcard::take_from_bytes(chunk).map_err(|_| SnapshotError::Damaged("missing format version"))?;
        // No release wrote the formats between these.
        if version != FIRST_FORMAT && !(format_of(Version::SIXTH)..=SNAPSHOT_VERSION).contains(&version) {
            return Err(SnapshotError::Version { found: version, known: SNAPSHOT_VERSION });
        }
        let (head, mut rest): (Head, _) =
            postcard::take_from_bytes(chunk).map_err(|_| SnapshotError::Damaged("cannot decode the header"))?;
        self.ledger.now = head.now;
        self.ledger.settings = head.settings;
        self.ledger.last_window = head.last_window;
        self.users_left = head.user_count;
        self.outcomes_left = head.outcomes.kept;
        self.ledger.outcomes = OutcomeLog::with_meta(&head.outcomes);
        if version > FIRST_FORMAT {
            let newer: Newer;
            (newer, rest) = postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode the header"))?;
            self.segments_left = newer.segment_count;
            (self.ledger.outcomes.readers, self.ledger.notes) = (newer.readers, newer.notes);
            self.ledger.outcomes.set_newer_totals(&newer.outcome_totals);
            (self.ledger.campaigns, self.campaigns_left) = (Campaigns::with_meta(newer.campaigns), newer.campaign_count);
        }
        if version >= format_of(Version::RESPONSE_STORE) {
            let extension: HeadExtension;
            (extension, rest) = postcard::take_from_bytes(rest).map_err(|_| SnapshotError::Damaged("cannot decode the header"))?;
            HeadExtension {
                response_sequence: self.ledger.response_sequence,
                collection: self.ledger.campaigns.collection,
                sign_out_count: self.sign_outs_left,
                audit_count: self.audit_left,
                history_since: self.ledger.outcomes.history_since,
                cleanup: self.ledger.cleanup,
                revision_count: self.revisions_left,
                layouts_count: self.layouts_left,
                experiment_count: self.experiments_left,
                skipped_campaigns: self.ledger.campaigns.skipped,
                crossed: self.ledger.campaigns.crossed,
                team: self.ledger.campaigns.team,
                imported: self.ledger.campaigns.imported,
                applied_files: self.ledger.history.files,
                takeovers: self.ledger.takeovers,
            } = extension;
        }
        self.has_head = true;
        self.format = version;
        Ok(rest)
    }

    fn take_user(&mut self, id: &UserId, mut user: User) {
        user.share_contents(&mut self.recent, &self.ledger.campaigns);
        user.buffer.count_campaigns();
        user.settled.recompute_due(self.ledger.settings.window_carry);
        if mutant!(SnapshotForgetsCarried) {
            user.settled.recompute_due(Millis(0));
            user.settled.forget(self.ledger.now, Millis(0));
            user.settled.recompute_due(self.ledger.settings.window_carry);
        }
        let share = UserTotals::of(&user);
        self.ledger.update_indexes(id, UserTotals::default(), share);
        self.ledger.index_merge_target(id, user.kept_ids().cloned());
        if user.is_packable() {
            self.idle_users.push(ColdUser::of(id, user));
        } else {
            *self.ledger.users.get_or_insert(id) = user;
        }
        self.users_left -= 1;
        if self.users_left == 0 || self.idle_users.len() == IDLE_USERS_MAX {
            let due_changes = self.ledger.users.insert_cold(std::mem::take(&mut self.idle_users));
            self.ledger.expiry.apply(due_changes);
        }
    }

    /// Returns the restored ledger.
    ///
    /// # Errors
    /// Returns [`SnapshotError::Damaged`] if chunks are missing.
    pub fn finish(self) -> Result<Ledger, SnapshotError> {
        let left = [
            self.campaigns_left,
            self.sign_outs_left,
            self.audit_left,
            self.revisions_left,
            self.layouts_left,
            self.experiments_left,
            self.users_left,
            self.segments_left,
            self.outcomes_left,
        ];
        if !self.has_head || left.iter().any(|count| *count > 0) {
            return Err(SnapshotError::Damaged("unexpected end of data"));
        }
        Ok(self.ledger)
    }
}

impl User {
    /// Makes equal contents share one allocation.
    fn share_contents(&mut self, recent: &mut RecentContents, campaigns: &Campaigns) {
        let deliveries = self.buffer.iter_mut().map(|delivery| &mut delivery.content);
        for content in deliveries.chain(self.spreads.iter_mut().map(|spread| &mut spread.content)) {
            *content = campaigns.share(content).unwrap_or_else(|| recent.share(content.clone()));
        }
    }
}
