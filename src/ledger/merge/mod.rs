//! Merging two user IDs, typically after an anonymous visitor signs in.
//!
//! All state of the source ID moves to the target ID in parts, possibly between shards. Later commands for the source
//! are redirected to the target. Start with [`MergeStep`] and `apply_step`. `combine` decides which of two copies
//! stays, `spread` handles device-scoped engagements, and `campaigns` moves assignments and responses.
//! `apply::redirect` decides which commands for the source reach the target.
//!
//! A merge survives a crash at any point:
//!
//! - The target records the merge first and keeps that entry until the merge ends.
//! - The source keeps every item until the target has received all of them.
//! - Every step is idempotent.

mod combine;
mod spread;
mod campaigns;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::features::participation::Participation;
use super::features::targeting::Targeting;
use super::features::unfinished::{self, Unfinished};
use super::features::{deliveries, device_tags, imports, lapse, triggers};
use super::model::effect::CloseReason;
use super::model::reply::MergeReply;
use super::model::time::NEVER;
use super::model::{Action, Key, LedgerTime, Millis, State, UserId, WindowId, impl_extensible};
use super::outcomes::outcome::Reason;
use super::responses::{Response, ResponseKey};
use super::user::aliases::KeyAlias;
use super::user::state::device::Devices;
use super::user::state::profile::{GroupShown, Listing, Profile};
use super::user::{Context, Delivery, Ending, Settled, Spread, User};
use crate::ledger::model::Version;
use crate::ledger::user::state::late_records::UnfinishedSurvey;

/// Maximum number of items in one [`Part`].
const PART_COUNT: usize = 64;
/// Maximum number of IDs merged into one user.
pub(crate) const MERGES_MAX: usize = 256;
/// How long commands for a merged ID are redirected and the target remembers that ID. Clients should not keep an
/// unconfirmed ack for longer.
pub const REDIRECT_RETENTION: Millis = Millis(90 * 24 * 3_600_000);

/// One step of a merge, applied to either the source or the target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeStep {
    /// Target: records the merge.
    Begin,
    /// Source: closes its connections and returns the next part, skipping the first `taken` items.
    Give { taken: u32 },
    /// Target: applies a part.
    Take(Arc<Part>),
    /// Source: discards its items, because the target has all of them.
    Given,
    /// Source: erases its remaining state, because the target was erased after receiving `taken` items.
    Forget { taken: u32 },
    /// Target: ends the merge, after the source has applied `Given` or `Forget`.
    End,
    /// Target: cancels a merge that has transferred nothing.
    GiveUp,
    /// Target: like `End`, but remembers the source permanently. The source has stored responses, which must be erased
    /// and exported with the target.
    EndAndKeep,
    /// Target: removes the entry of a finished merge, because the source is being erased.
    Unlink,
    /// Target: like `Take`, with the stored responses of the part's deliveries, whose attributes and times the source's
    /// ledger does not know. Their data is omitted.
    TakeWithResponses(Arc<Part>, Vec<Response>),
    /// Source, any time after the merge: marks its response as a duplicate. See [`super::responses::PendingDuplicate`].
    MarkDuplicate { campaign: u64, window: WindowId },
    /// Target: records that the source has done so.
    DuplicateMarked { campaign: u64, window: WindowId },
}

/// A batch of items that moves from the source to the target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The number of items in earlier parts.
    taken: u32,
    items: Vec<MergeItem>,
}

impl Part {
    /// Returns whether the source has nothing left to transfer.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns the lowest rule version that stores all items, among those under which a shard serves.
    pub(crate) fn version(&self) -> Version {
        self.items.iter().map(MergeItem::version).fold(Version::OLDEST_SERVED, Version::max)
    }

    /// Returns whether the part has a delivery that the user has begun to answer.
    pub(crate) fn has_answers(&self) -> bool {
        self.answered().next().is_some()
    }

    /// Returns whether this response of the source may belong to one of the part's deliveries.
    pub(crate) fn moves(&self, key: &ResponseKey) -> bool {
        self.answered().any(|own| own.window == key.window && own.content.campaign().is_none_or(|number| number == key.campaign))
    }

    fn answered(&self) -> impl Iterator<Item = &Delivery> {
        self.items.iter().filter_map(|item| match item {
            MergeItem::Delivery(delivery) if delivery.has_answers() => Some(delivery),
            _ => None,
        })
    }

    /// Returns the approximate size.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.items.iter().map(MergeItem::bytes).sum()
    }
}

/// An item that a merge transfers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum MergeItem {
    Settled(Settled),
    Delivery(Delivery),
    Spread(Spread),
    Listing(Listing),
    Shown(GroupShown),
    Key(KeyAlias),
    Merge(Merge),
    Targeting(Box<Targeting>),
    /// `window` identifies the source's current delivery of the campaign.
    Participation {
        participation: Participation,
        window: Option<WindowId>,
    },
    Unfinished {
        campaign_number: u64,
        unfinished: Unfinished,
    },
    LateRecord(Settled),
    UnfinishedSurvey(Box<UnfinishedSurvey>),
}

impl MergeItem {
    /// Returns the approximate size.
    pub fn bytes(&self) -> usize {
        const ITEM_BYTES: usize = 320;
        let texts = match self {
            MergeItem::Delivery(delivery) => {
                let tags_bytes = delivery.offered_tags.as_ref().map_or(0, |offered| offered.bytes() as usize);
                delivery.content.text_bytes() + delivery.data().map_or(0, |data| data.0.len()) + tags_bytes
            }
            MergeItem::Spread(spread) => spread.content.text_bytes(),
            MergeItem::Targeting(targeting) => targeting.bytes() as usize,
            MergeItem::Unfinished { unfinished, .. } => unfinished.ticks.iter().map(String::len).sum(),
            MergeItem::Participation { participation, .. } => participation.moves.len() * ITEM_BYTES,
            MergeItem::UnfinishedSurvey(survey) => survey.bytes(),
            MergeItem::Settled(_)
            | MergeItem::LateRecord(_)
            | MergeItem::Listing(_)
            | MergeItem::Shown(_)
            | MergeItem::Key(_)
            | MergeItem::Merge(_) => 0,
        };
        ITEM_BYTES + texts
    }

    fn version(&self) -> Version {
        match self {
            MergeItem::LateRecord(_) | MergeItem::UnfinishedSurvey(_) => Version::LATE_RECORDS,
            MergeItem::Delivery(delivery) if delivery.offered_tags.is_some() => Version::DEVICE_TAGS,
            MergeItem::Delivery(Delivery { content, .. }) | MergeItem::Spread(Spread { content, .. }) if content.expires_at().is_some() => {
                Version::QUEUED_JOBS
            }
            _ => Version::OLDEST_SERVED,
        }
    }

    /// Returns the key under which a device acks the item, if it is a delivery or its record.
    fn key(&self) -> Option<Key> {
        match self {
            MergeItem::Settled(record) | MergeItem::LateRecord(record) => Some(record.key()),
            MergeItem::Delivery(delivery) => Some(Key { id: delivery.id(), window: delivery.window }),
            MergeItem::Spread(spread) => Some(Key { id: spread.id(), window: spread.window }),
            _ => None,
        }
    }
}

/// The source's state after it was merged into another ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Merged {
    pub into: UserId,
    pub at: LedgerTime,
    /// The items to transfer, kept until the target has all of them.
    pub moving: Option<Vec<MergeItem>>,
    /// The deliveries that a visitor had. `None` for any other ID, and for a merge before rule version 10.
    #[serde(default)]
    pub visitor_keys: Option<Vec<Key>>,
}
impl_extensible!(Merged, released: 3, first: &'de str, as_released: |merged| merged.visitor_keys.is_none());

/// The target's entry for a source ID, during or after the merge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Merge {
    pub from: UserId,
    /// When the merge began, or `NEVER` for an entry that does not expire.
    pub at: LedgerTime,
    pub stage: Stage,
}

impl Merge {
    pub(crate) fn has_expired(&self, at: LedgerTime) -> bool {
        self.stage == Stage::Over && self.at.plus(REDIRECT_RETENTION) <= at
    }

    pub fn is_forgotten(&self) -> bool {
        matches!(self.stage, Stage::Forgotten(_))
    }

    /// Marks the source for erasure, because the target was erased.
    pub fn forget(&mut self) {
        self.stage = match self.stage {
            Stage::Taking(taken) | Stage::Forgotten(taken) => Stage::Forgotten(taken),
            Stage::Over => Stage::Forgotten(u32::MAX),
        };
    }
}

/// The progress of a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// In progress, with this many items received.
    Taking(u32),
    Over,
    /// The target was erased after receiving this many items. The source must be erased too.
    Forgotten(u32),
}

/// Applies one merge step. `other` is the other ID of the merge.
pub(crate) fn apply_step(user: &mut User, context: &mut Context<'_>, other: &UserId, step: &MergeStep) -> MergeReply {
    match step {
        MergeStep::Begin => begin_merge(user, context, other),
        MergeStep::Give { taken } => export_part(user, context, other, *taken),
        MergeStep::Take(part) => receive_part(user, context, other, part, &[]),
        MergeStep::TakeWithResponses(part, responses) => receive_part(user, context, other, part, responses),
        MergeStep::Given => {
            let merged = user.profile.as_mut().and_then(|profile| profile.merged.as_mut());
            for moved in merged.filter(|merged| merged.into == *other).and_then(|merged| merged.moving.take()).into_iter().flatten() {
                if let MergeItem::Delivery(delivery) = moved {
                    context.remove_moved_response(&delivery);
                }
            }
            MergeReply::Done
        }
        MergeStep::Forget { taken } => {
            restore_untransferred(user, *taken as usize);
            user.forget(context);
            MergeReply::Done
        }
        MergeStep::End | MergeStep::EndAndKeep | MergeStep::GiveUp | MergeStep::Unlink => end_merge(user, context, other, step),
        MergeStep::MarkDuplicate { .. } | MergeStep::DuplicateMarked { .. } => unreachable!("`Ledger::merge` applies these"),
    }
}

fn begin_merge(user: &mut User, context: &Context<'_>, from: &UserId) -> MergeReply {
    if let Some(into) = user.merged_into() {
        return MergeReply::Into(into.clone());
    }
    campaigns::store_unfinished(user, context);
    let merges = &mut user.profile.get_or_insert_default().merges;
    match merges.iter().position(|merge| merge.from == *from) {
        Some(index) => match merges[index].stage {
            Stage::Taking(taken) => return MergeReply::Taken(taken),
            Stage::Forgotten(_) => return MergeReply::Busy,
            // Merge again, because the old ID may have been used after its redirect was removed.
            Stage::Over => drop(merges.remove(index)),
        },
        None if merges.len() >= MERGES_MAX => return MergeReply::Full,
        None => {}
    }
    merges.push(Merge { from: from.clone(), at: context.at, stage: Stage::Taking(0) });
    MergeReply::Taken(0)
}

fn export_part(user: &mut User, context: &mut Context<'_>, into: &UserId, taken: u32) -> MergeReply {
    // Merges into this ID must finish first, so that their items move too.
    if user.open_merges().next().is_some() {
        return MergeReply::Busy;
    }
    if user.merged().is_none() {
        // The caller is resuming a merge that is over: the user was erased, and this ID now belongs to a new user.
        if taken > 0 {
            return MergeReply::Unknown;
        }
        prepare_transfer(user, context, into);
    }
    match user.merged() {
        Some(merged) if merged.into == *into => {
            let items = merged.moving.iter().flatten().skip(taken as usize).take(PART_COUNT).cloned();
            MergeReply::Part(Arc::new(Part { taken, items: items.collect() }))
        }
        Some(merged) => MergeReply::Into(merged.into.clone()),
        None => MergeReply::Unknown,
    }
}

/// Returns when the delivery is certain to be off all screens. A device on a lease may still show it.
fn off_screens_at(devices: &Devices, delivery: &Delivery) -> LedgerTime {
    let shown_on = delivery.holders().iter().map(|holder| &holder.device).chain(delivery.former());
    let leases = shown_on.filter(|_| delivery.is_single_holder()).filter_map(|device| devices.get(device)?.lease_until);
    leases.max().unwrap_or_default()
}

/// Closes the source's connections and converts its state into the list of items to transfer.
fn prepare_transfer(user: &mut User, context: &mut Context<'_>, into: &UserId) {
    for device in user.devices.iter().filter(|device| device.is_attached()) {
        context.send(device.connection, Action::Close(CloseReason::Merged));
    }
    device_tags::prepare_merge(user, context.settings.version);
    let real = user.buffer.iter().filter(|delivery| !delivery.is_test);
    let mut deliveries: Vec<Delivery> = real.map(|delivery| delivery.without_holders(off_screens_at(&user.devices, delivery))).collect();
    deliveries.sort_by_key(|delivery| delivery.sequence);
    let unfinished = campaigns::move_unfinished(user, context);
    let participations = campaigns::moved_participations(user, context);
    let User { settled, late_records, spreads, profile, .. } = std::mem::take(user);
    let Profile { listed, groups, signed_out, merges, key_aliases, targeting, .. } = profile.map(|profile| *profile).unwrap_or_default();
    // Only this shard can tell whether a record still blocks its campaign, because window IDs are per shard.
    let is_blocking_campaign = |record: &Settled| context.campaigns.is_blocked_by(&record.id, record);
    let void_if_stale = |record: Settled| if is_blocking_campaign(&record) { record } else { record.voided() };
    let mut records: Vec<Settled> = settled.iter().map(void_if_stale).collect();
    records.sort_by_key(|record| record.sequence);
    let moving = unfinished.into_iter().chain(records.into_iter().map(MergeItem::Settled));
    let moving = moving.chain(deliveries.into_iter().map(MergeItem::Delivery)).chain(participations);
    let moving = moving.chain(spreads.into_iter().map(MergeItem::Spread)).chain(listed.into_iter().map(MergeItem::Listing));
    let moving = moving.chain(groups.into_iter().map(MergeItem::Shown)).chain(key_aliases.into_iter().map(MergeItem::Key));
    let surveys = late_records.surveys().map(|survey| MergeItem::UnfinishedSurvey(Box::new(survey.clone())));
    let moving = moving.chain(late_records.records().map(MergeItem::LateRecord)).chain(surveys);
    let moving: Vec<MergeItem> =
        moving.chain(merges.into_iter().map(MergeItem::Merge)).chain(targeting.map(MergeItem::Targeting)).collect();
    let is_limited = context.user.is_of_visitor() && context.settings.version.limits_merged_visitors();
    let visitor_keys = is_limited.then(|| moving.iter().filter_map(MergeItem::key).collect());
    let merged = Some(Merged { into: into.clone(), at: context.at, moving: Some(moving), visitor_keys });
    user.profile = Some(Box::new(Profile { signed_out, merged, ..Profile::default() }));
}

/// Restores the items that the target has not received, so that erasing the source ends them properly.
fn restore_untransferred(user: &mut User, taken: usize) {
    let Some(merged) = user.profile.as_mut().and_then(|profile| profile.merged.take()) else { return };
    for item in merged.moving.into_iter().flatten().skip(taken) {
        match item {
            MergeItem::Delivery(delivery) => user.buffer.insert(delivery),
            MergeItem::Spread(spread) => user.spreads.push(spread),
            MergeItem::Listing(listing) => user.profile.get_or_insert_default().listed.push(listing),
            MergeItem::Merge(merge) => user.profile.get_or_insert_default().merges.push(merge),
            MergeItem::Participation { participation, .. } => {
                user.participations.update(participation.campaign_number, |own| *own = participation)
            }
            MergeItem::Settled(_)
            | MergeItem::Shown(_)
            | MergeItem::Key(_)
            | MergeItem::Targeting(_)
            | MergeItem::Unfinished { .. }
            | MergeItem::LateRecord(_)
            | MergeItem::UnfinishedSurvey(_) => {}
        }
    }
}

fn receive_part(user: &mut User, context: &mut Context<'_>, from: &UserId, part: &Part, responses: &[Response]) -> MergeReply {
    let stage = user.open_merges().find(|(known, _)| *known == from).map(|(_, stage)| stage);
    let Some(Stage::Taking(taken)) = stage else { return MergeReply::Unknown };
    if part.taken != taken {
        return MergeReply::Taken(taken);
    }
    for item in &part.items {
        let taken_key = item.key().filter(|key| campaigns::is_key_taken(user, &key.id, key.window));
        receive_item(user, context, from, item.clone(), responses);
        if let Some(key) = taken_key {
            device_tags::mark_key_as_ambiguous(user, &key, context.settings.version);
        }
    }
    imports::apply_after_merge(user, context);
    combine::restrict_to_requests(user, context);
    // The new items may change which campaigns the user should receive.
    user.evaluated_change.invalidate();
    let taken = taken + part.items.len() as u32;
    let merges = user.profile.iter_mut().flat_map(|profile| &mut profile.merges);
    merges.filter(|merge| merge.from == *from).for_each(|merge| merge.stage = Stage::Taking(taken));
    MergeReply::Taken(taken)
}

fn end_merge(user: &mut User, context: &mut Context<'_>, from: &UserId, step: &MergeStep) -> MergeReply {
    if *step == MergeStep::Unlink {
        campaigns::forget_merged_id(&mut user.participations, from);
    }
    // Only now is it certain which open deliveries stay.
    let answered = user.buffer.iter().filter(|own| own.data().is_some()).map(|own| (own.content.campaign(), own.window));
    for (campaign, window) in Vec::from_iter(answered) {
        unfinished::count_once(user, context, campaign, window);
    }
    let merges = &mut user.profile.get_or_insert_default().merges;
    let Some(index) = merges.iter().position(|merge| merge.from == *from) else { return MergeReply::Unknown };
    match (merges[index].stage, step) {
        (Stage::Taking(_), MergeStep::End) => merges[index].stage = Stage::Over,
        (Stage::Taking(_), MergeStep::EndAndKeep) => (merges[index].stage, merges[index].at) = (Stage::Over, NEVER),
        (Stage::Forgotten(_), MergeStep::End | MergeStep::EndAndKeep)
        | (Stage::Taking(0), MergeStep::GiveUp)
        | (Stage::Over, MergeStep::Unlink) => drop(merges.remove(index)),
        _ => {}
    }
    MergeReply::Done
}

fn receive_item(user: &mut User, context: &mut Context<'_>, from: &UserId, item: MergeItem, responses: &[Response]) {
    match item {
        MergeItem::Settled(record) => combine::receive_record(user, context, record),
        MergeItem::Delivery(mut delivery) => {
            if delivery.has_old_request(context.settings.version) {
                lapse::convert_stored_request(user, context, &mut delivery);
            }
            device_tags::receive_delivery(user, &mut delivery, context.settings.version);
            campaigns::receive_response(user, context, from, &mut delivery, responses);
            combine::receive_delivery(user, context, delivery);
        }
        MergeItem::Participation { participation, window } => campaigns::receive_participation(user, context, participation, window),
        MergeItem::Unfinished { campaign_number, unfinished } => campaigns::receive_unfinished(user, context, campaign_number, unfinished),
        MergeItem::LateRecord(record) => {
            context.reserve_window_id(record.window);
            user.late_records.put(&record);
        }
        MergeItem::UnfinishedSurvey(survey) => {
            // The merge may have discarded its record in favour of another copy.
            if user.settled.of(&survey.key.id).chain(user.late_records.records()).any(|record| record.key() == survey.key) {
                user.late_records.put_survey(*survey);
            }
        }
        MergeItem::Spread(spread) => spread::receive_spread(user, context, spread),
        MergeItem::Listing(listing) => deliveries::receive_listing(user, context, listing),
        MergeItem::Shown(shown) => user.profile.get_or_insert_default().add_shown(shown),
        MergeItem::Targeting(targeting) => {
            user.ensure_targeting().absorb(*targeting, context.settings.version);
            triggers::pass_time(user, context);
            user.ensure_targeting().pass_time(context.at);
        }
        MergeItem::Key(key) => user.profile.get_or_insert_default().key_aliases.push(key),
        MergeItem::Merge(merge) => {
            let merges = &mut user.profile.get_or_insert_default().merges;
            if merge.from != *context.user && merges.iter().all(|known| known.from != merge.from) {
                merges.push(merge);
            }
        }
    }
}

/// Returns the ending for the copy that a merge discards.
pub(super) fn discarded_by_merge() -> Ending {
    Ending { has_duplicate_response: true, ..Ending::because(State::Withdrawn, Reason::Merged) }
}
