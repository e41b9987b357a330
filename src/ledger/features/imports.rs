//! Imported completions: users who finished a campaign in another tool, and must not get it again here (G15).
//!
//! An import stores the finish time in the user's [`Participation`], and blocks the campaign until that time plus the
//! campaign's window. It stays after that, because an edit can lengthen the window. It is neither a delivery nor a
//! record, so it has no outcome or response, and undoing it cannot touch a real completion.
//!
//! - **Marking** stores the time, and withdraws an open delivery. A user who has seen the campaign here is left as is.
//! - **Merging** two IDs keeps the later import, and withdraws an open delivery even if the other ID has seen it.
//! - **Undoing** removes the import. A delivery that it withdrew starts again, unless a late answer has completed it.
//!
//! For example, Ann is marked, and sees the first card of the tour before she signs in. The sign-in merges her IDs,
//! which closes the tour. After an undo, she gets the tour from its start.

use serde::{Deserialize, Serialize};

use super::participation::{Participation, Participations};
use super::{deliveries, follow_up, requests};
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::capacity::BulkRoom;
use crate::ledger::model::command::ImportChange;
use crate::ledger::model::reply::ImportReply;
use crate::ledger::model::time::NEVER;
use crate::ledger::model::{EngagementId, LedgerTime, State};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::USER_BYTES;
use crate::ledger::user::{Context, Delivery, Ending, Settled, User};

/// An imported completion. Of two, the greater one blocks for longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Import {
    round: u32,
    pub at: LedgerTime,
}

impl Import {
    /// Returns until when the import keeps the campaign from the user, if it still does at `now`.
    pub(crate) fn blocks_until(self, campaign: &Campaign, now: LedgerTime) -> Option<LedgerTime> {
        let engagement = &campaign.spec().engagement;
        let until = engagement.window.filter(|_| !engagement.is_forever).map_or(NEVER, |window| self.at.plus(window));
        (self.round >= campaign.round && until > now).then_some(until)
    }
}

/// Returns whether an import keeps the campaign from the user.
pub(crate) fn is_in_force(user: &User, campaigns: &Campaigns, id: &EngagementId, at: LedgerTime) -> bool {
    let until = |campaign: &Campaign| user.participations.get(campaign.number).import?.blocks_until(campaign, at);
    !user.participations.is_empty() && campaigns.get(id).is_some_and(|campaign| until(campaign).is_some())
}

/// Returns the time of the user's import into the campaign's current round, unless a new one would leave it as it is.
pub(crate) fn replaceable_time(user: &User, campaign: &Campaign) -> Option<LedgerTime> {
    let import = user.participations.get(campaign.number).import?;
    (import.round >= campaign.round && !has_seen(user, campaign)).then_some(import.at)
}

/// Stores or removes the user's import.
pub(crate) fn change(user: &mut User, context: &mut Context<'_>, id: &EngagementId, change: ImportChange, room: BulkRoom) -> ImportReply {
    let Some(campaign) = context.campaigns.get(id).cloned() else { return ImportReply::Unknown };
    if campaign.state(context.at) == CampaignState::Ended {
        return ImportReply::Ended;
    }
    let stored = user.participations.get(campaign.number).import;
    let finished_at = |at: LedgerTime| Import { round: campaign.round, at };
    let import = match change {
        ImportChange::Undo => return undo(user, context, &campaign),
        ImportChange::Mark(Some(at)) => finished_at(at),
        ImportChange::Mark(None) => finished_at(stored.map_or(context.at, |stored| stored.at)),
        ImportChange::MarkUnlessLater(at) => stored.map_or(finished_at(at), |stored| stored.max(finished_at(at))),
    };
    mark(user, context, &campaign, import, room)
}

fn mark(user: &mut User, context: &mut Context<'_>, campaign: &Campaign, import: Import, room: BulkRoom) -> ImportReply {
    let stored = user.participations.get(campaign.number).import;
    if stored == Some(import) || has_seen(user, campaign) {
        return ImportReply::Unchanged;
    }
    if stored.is_none() && (room == BulkRoom::Reserved || context.bytes_left < USER_BYTES) {
        return ImportReply::Full;
    }
    store(user, context, campaign.number, Some(import));
    withdraw_blocked(user, context, campaign, |_| true);
    let is_backdated = stored.is_some_and(|stored| import.at < stored.at);
    if is_backdated { ImportReply::Backdated } else { ImportReply::Changed }
}

fn undo(user: &mut User, context: &mut Context<'_>, campaign: &Campaign) -> ImportReply {
    if user.participations.get(campaign.number).import.is_none() {
        return ImportReply::Unchanged;
    }
    store(user, context, campaign.number, None);
    if context.settings.version.undo_reopens_seen_delivery() {
        // The record of an unseen delivery needs no change, because it does not block the campaign.
        requests::supersede_records(user, context, campaign, is_interrupted);
    }
    ImportReply::Changed
}

/// Returns whether an import withdrew a delivery that the user had seen, and no late answer has completed it.
fn is_interrupted(record: &Settled) -> bool {
    let was_seen = record.campaign_delivery.is_some_and(|past| past.was_seen);
    // A deleted response may have been such an answer.
    let may_be_completed_late = record.is_deleted() || record.data.is_some_and(|data| data.step >= record.steps);
    record.is_withdrawn_provisionally() && was_seen && !may_be_completed_late
}

/// Returns whether the campaign's next delivery replaces one that an import interrupted. It then continues the round:
/// a checklist keeps its ticks, and new answers replace the earlier ones.
pub(super) fn continues_round(user: &User, context: &Context<'_>, id: &EngagementId) -> bool {
    let is_of_round = |record: &Settled| context.campaigns.get(id).is_some_and(|campaign| record.is_of_round(context, campaign));
    context.settings.version.undo_reopens_seen_delivery()
        && user.settled.of(id).any(|record| is_interrupted(&record) && is_of_round(&record))
}

fn has_seen(user: &User, campaign: &Campaign) -> bool {
    let is_seen = |record: Settled| match record.campaign_delivery {
        Some(past) => past.campaign_number == campaign.number && past.was_seen,
        None => record.state.is_done(),
    };
    user.buffer.of(campaign.id()).any(Delivery::is_seen)
        || user.settled.of(campaign.id()).any(is_seen)
        || user.participations.get(campaign.number).result.as_ref().is_some_and(follow_up::CampaignResult::has_user_input)
}

/// Replaces the user's import, and updates the campaign's count.
pub(crate) fn store(user: &mut User, context: &mut Context<'_>, number: u64, import: Option<Import>) {
    let before = user.participations.get(number).import;
    if import != before {
        user.participations.update(number, |own| own.import = import);
        context.campaigns.count_imports(number, i64::from(import.is_some()) - i64::from(before.is_some()));
        user.evaluated_change.invalidate();
    }
}

/// Ends the user's wait for the campaign and the selected delivery, if an import is in force.
fn withdraw_blocked(user: &mut User, context: &mut Context<'_>, campaign: &Campaign, is_selected: impl Fn(&Delivery) -> bool) {
    if !is_in_force(user, context.campaigns, campaign.id(), context.at) {
        return;
    }
    if let Some(index) = user.buffer.position(|own| own.content.campaign() == Some(campaign.number) && is_selected(own)) {
        user.settle(context, index, Ending { is_provisional: true, ..Ending::because(State::Withdrawn, Reason::Publisher) });
    }
    if let Some(due) = context.campaigns.due(campaign.id(), None) {
        deliveries::hold_back(user, context, &due.content);
    }
}

/// Ends the deliveries that meet the other ID's import in a merge. A requested replay continues.
pub(crate) fn apply_after_merge(user: &mut User, context: &mut Context<'_>) {
    for (number, _) in Vec::from_iter(all(&user.participations)) {
        if let Some(campaign) = context.campaigns.by_number(number).cloned() {
            withdraw_blocked(user, context, &campaign, |delivery| !(delivery.is_exempt() && campaign.repeats_on_request()));
        }
    }
}

/// Schedules an evaluation of the campaigns for when the next import's window passes.
pub(super) fn schedule(user: &mut User, context: &Context<'_>) {
    let ends =
        all(&user.participations).filter_map(|(number, import)| import.blocks_until(context.campaigns.by_number(number)?, context.at));
    if let Some(at) = ends.min().filter(|at| *at < NEVER) {
        user.evaluate_campaigns_at(at);
    }
}

/// Returns each import with its campaign's number.
pub(crate) fn all(participations: &Participations) -> impl Iterator<Item = (u64, Import)> {
    participations.iter().filter_map(|own| Some((own.campaign_number, own.import?)))
}

/// Returns whether the ledger knows the user only from imports.
pub(crate) fn is_only_imported(user: &User) -> bool {
    !user.participations.is_empty()
        && user.participations.iter().all(|own| Participation { import: None, ..own }.is_empty())
        && User { participations: Participations::default(), ..user.clone() }.is_empty()
}

impl Campaigns {
    /// Changes a campaign's number of imports. That of an archived or deleted campaign is final.
    pub(super) fn count_imports(&mut self, number: u64, change: i64) {
        if change != 0 && !self.frees_user_state(number) {
            *self.imported.entry(number).or_default() += change;
        }
    }
}
