//! Imported completions: users who finished a campaign in another tool (G15).
//!
//! An import is neither a delivery nor a record, so it has no key, outcome or response, and undoing it cannot touch a
//! real completion. It stays after its window has passed, because an edit can lengthen the window.
//!
//! The record of a delivery that an import withdraws blocks the campaign only if the user has seen that delivery. That
//! takes a late answer or a merge. After an undo, only a request opens the campaign for such a user.
//!
//! A dismissed replay stays in force beside an import, so the campaign's window also counts from that dismissal.
//!
//! If a file has both IDs of a merged user, repeating it first sets the current ID's time, even if that is the earlier.

use serde::{Deserialize, Serialize};

use super::participation::{Participation, Participations};
use super::{deliveries, follow_up};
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
    pub fn blocks_until(self, campaign: &Campaign, now: LedgerTime) -> Option<LedgerTime> {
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

/// Stores or removes the user's import.
pub(crate) fn change(user: &mut User, context: &mut Context<'_>, id: &EngagementId, change: ImportChange, room: BulkRoom) -> ImportReply {
    let Some(campaign) = context.campaigns.get(id).cloned() else { return ImportReply::Unknown };
    if campaign.state(context.at) == CampaignState::Ended {
        return ImportReply::Ended;
    }
    let before = user.participations.get(campaign.number).import;
    let after = match change {
        ImportChange::Undo => None,
        _ if has_seen(user, &campaign) => before,
        _ if before.is_none() && (room == BulkRoom::Reserved || context.bytes_left < USER_BYTES) => return ImportReply::Full,
        ImportChange::MarkUnlessLater(at) => before.max(Some(Import { round: campaign.round, at })),
        ImportChange::Mark(at) => Some(Import { round: campaign.round, at: at.or(before.map(|own| own.at)).unwrap_or(context.at) }),
    };
    if after == before {
        return ImportReply::Unchanged;
    }
    store(user, context, campaign.number, after);
    withdraw_blocked(user, context, &campaign, |_| true);
    ImportReply::Changed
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
        user.settle(context, index, Ending { is_by_import: true, ..Ending::because(State::Withdrawn, Reason::Publisher) });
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
