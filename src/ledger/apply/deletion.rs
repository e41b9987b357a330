//! Applies the deletion of responses, and removes expired answers and those of removed campaigns from the outcome log.

use crate::ledger::campaign::Campaign;
use crate::ledger::features::deletion::{self, AnswerDeletion};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{Effect, LedgerTime, Millis, Reply};
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::responses::deletion::{Deletion, DeletionReply, Expiry, ExpiryProgress, Part, RemovedCampaign};
use crate::ledger::responses::revocation::RevocationKind;
use crate::ledger::responses::{ResponseKey, StoreChange};

/// Maximum number of outcome segments that one `Advance` clears of a removed campaign's answers.
const CLEARED_SEGMENTS_MAX: usize = 4;

impl Ledger {
    pub(crate) fn delete_responses(&mut self, deletions: Vec<Deletion>, expiry: Option<Expiry>, effects: &mut Vec<Effect>) -> Reply {
        let mut reply = DeletionReply::default();
        let cutoff = match (expiry, self.campaigns.team.retention) {
            (None, _) => None,
            (Some(expiry), Some(retention)) if expiry.set_at == retention.set_at => Some(expiry.cutoff.min(retention.cutoff(self.now))),
            // An admin has changed the setting since.
            (Some(_), _) => return Reply::Deleted(reply),
        };
        if deletions.iter().any(|deletion| deletion.part == Part::MovedByMerge && self.merging.contains(&deletion.key.user)) {
            return Reply::NotYet;
        }
        for deletion in deletions {
            match self.merged_into(&deletion.key.user).filter(|_| deletion.part != Part::LeftByMerge) {
                Some(target) => reply.merged.push((deletion, target)),
                None => self.delete_response(deletion, cutoff, effects),
            }
        }
        if let Some((expiry, cutoff)) = expiry.zip(cutoff) {
            reply.has_more = self.clear_expired_outcomes(Expiry { cutoff, ..expiry });
        }
        Reply::Deleted(reply)
    }

    fn delete_response(&mut self, deletion: Deletion, cutoff: Option<LedgerTime>, effects: &mut Vec<Effect>) {
        let Some(campaign) = self.campaigns.by_number(deletion.key.campaign).cloned() else { return };
        let answers = self.delete_user_answers(&campaign, &deletion, cutoff.is_some(), effects);
        if cutoff.is_none() && answers != AnswerDeletion::Changed {
            let ResponseKey { campaign, user, window } = &deletion.key;
            let is_moved = deletion.part == Part::MovedByMerge;
            self.record_revocation(user, RevocationKind::ResponseDeletion { campaign: *campaign, window: *window, is_moved });
        }
        // Only an open delivery takes its response along in a merge.
        if deletion.part == Part::MovedByMerge && answers != AnswerDeletion::DeletedFromOpenDelivery {
            return;
        }
        // Earlier outcomes are cleared by their age.
        if answers != AnswerDeletion::Changed && cutoff.is_none_or(|cutoff| deletion.has_outcomes_after(cutoff)) {
            let ResponseKey { user, window, .. } = &deletion.key;
            let times = cutoff.map_or(LedgerTime(0)..=self.now, |cutoff| cutoff..=deletion.changed_at);
            self.outcomes.clear_data(times, Some(user), |outcome| outcome.id == *campaign.id() && outcome.window == Some(*window));
        }
        self.change_responses(StoreChange::Delete(deletion.key, cutoff));
    }

    fn delete_user_answers(
        &mut self,
        campaign: &Campaign,
        deletion: &Deletion,
        is_retention: bool,
        effects: &mut Vec<Effect>,
    ) -> AnswerDeletion {
        if deletion.hash == 0 || deletion.part == Part::LeftByMerge {
            return AnswerDeletion::NoOpenDelivery;
        }
        // Retention must not take answers that arrived after its read. After a merge, the window may be another
        // response's.
        let needs_same_answers = is_retention || deletion.part == Part::MovedByMerge;
        let id = &deletion.key.user;
        self.load(id);
        let answers = self.with_user(id, effects, |user, context| {
            let is_changed = deletion::hash_of_answers(user, campaign, deletion).is_some_and(|hash| hash != deletion.hash);
            let answers = if needs_same_answers && is_changed {
                AnswerDeletion::Changed
            } else if is_retention && deletion::expire_recorded_stops(user, context, campaign, deletion) {
                AnswerDeletion::DeletedFromOpenDelivery
            } else {
                deletion::delete_delivery_data(user, context, campaign, deletion)
            };
            if answers != AnswerDeletion::Changed {
                user.late_records.remove(campaign.id(), Some(deletion.key.window));
            }
            if context.settings.version.deletes_exactly() {
                deletion::delete_result(user, context, campaign, deletion, answers);
                deletion::delete_ticks_and_moves(user, context, campaign, deletion, answers);
            } else if answers != AnswerDeletion::Changed {
                deletion::delete_participation_by_time(user, context, campaign, deletion, answers);
            }
            answers
        });
        self.users.mark_packable(id);
        answers.unwrap_or(AnswerDeletion::NoOpenDelivery)
    }

    /// Clears the data of about one segment of the campaigns' expired outcomes. Returns whether more remain.
    pub(super) fn clear_expired_outcomes(&mut self, expiry: Expiry) -> bool {
        let ExpiryProgress { latest, cleared_until: from } = self.campaigns.collection.expiry;
        let until = self.outcomes.end_of_segment_after(from).map_or(expiry.cutoff, |end| end.min(expiry.cutoff));
        if from < until {
            let removed = Vec::from_iter(self.campaigns.collection.removed.iter().filter(|campaign| *campaign.lifetime.start() < until));
            let is_response = |outcome: &Outcome| {
                self.campaigns.get(&outcome.id).is_some_and(|campaign| campaign.created_at <= outcome.at)
                    || removed.iter().any(|campaign| campaign.id == outcome.id && campaign.lifetime.contains(&outcome.at))
            };
            self.storage_effects.has_erased |= self.outcomes.clear_data(from..=LedgerTime(until.0 - 1), None, is_response);
        }
        if expiry.set_at != latest.set_at && self.settings.version.keeps_highest_cutoff() {
            self.campaigns.collection.earlier_cutoff = self.campaigns.collection.expired_before();
        }
        let has_fallen = expiry.set_at == latest.set_at && expiry.cutoff < latest.cutoff;
        self.campaigns.collection.expiry = if has_fallen && self.settings.version.keeps_highest_cutoff() && !mutant!(RetentionCutoffFalls) {
            ExpiryProgress { latest, cleared_until: until.max(from) }
        } else {
            ExpiryProgress { latest: expiry, cleared_until: until }
        };
        self.free_removed_campaigns();
        until < expiry.cutoff
    }

    /// Keeps what is needed to clear the answers of a campaign that was just removed.
    pub(in crate::ledger) fn keep_removed_campaign(&mut self, campaign: &Campaign) {
        if !mutant!(RetentionSkipsRemoved) {
            let removed = RemovedCampaign { id: campaign.id().clone(), lifetime: campaign.created_at..=self.now };
            self.campaigns.collection.removed.push_back(removed);
        }
    }

    /// Returns whether the outcome log still has answers of removed campaigns to clear.
    pub(in crate::ledger) fn is_clearing_removed_campaigns(&self) -> bool {
        self.settings.version.clears_removed_campaigns() && !self.campaigns.collection.removed.is_empty()
    }

    /// Clears the answers of removed campaigns in the next few segments of the outcome log.
    pub(in crate::ledger) fn clear_removed_campaigns(&mut self) {
        for _ in 0..CLEARED_SEGMENTS_MAX {
            if !self.is_clearing_removed_campaigns() {
                return;
            }
            let Some(RemovedCampaign { id, lifetime }) = self.campaigns.collection.removed.pop_front() else { return };
            let (start, end) = lifetime.into_inner();
            let rest = self.outcomes.end_of_segment_after(start).filter(|next| *next <= end);
            let until = rest.map_or(end, |next| next.before(Millis(1)));
            self.storage_effects.has_erased |= self.outcomes.clear_data(start..=until, None, |outcome| outcome.id == id);
            if let Some(next) = rest {
                self.campaigns.collection.removed.push_front(RemovedCampaign { id, lifetime: next..=end });
            }
        }
    }

    /// Frees the removed campaigns whose outcomes are gone or have no data.
    pub(in crate::ledger) fn free_removed_campaigns(&mut self) {
        let collection = &mut self.campaigns.collection;
        let data_since = self.outcomes.oldest_at().map(|oldest| oldest.max(collection.expiry.cleared_until));
        let count = collection.removed.partition_point(|campaign| data_since.is_none_or(|since| *campaign.lifetime.end() < since));
        collection.removed.drain(..count);
    }
}
