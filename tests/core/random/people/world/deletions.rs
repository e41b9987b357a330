//! Plays deletions, retention and erasures, and checks every place that holds answers.

use std::collections::{BTreeMap, BTreeSet};

use engage::ledger::Command;
use engage::ledger::campaign::team::Retention;
use engage::ledger::merge::REDIRECT_RETENTION;
use engage::ledger::model::command::By;
use engage::ledger::model::reply::State;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::responses::Response;
use engage::ledger::responses::deletion::Expiry;
use serde_json::json;

use super::super::answers::{serial_in, serial_of};
use super::super::model::ticks_in;
use super::super::story::{CAMPAIGNS, Kind, Trait};
use super::super::{Verdict, ensure, parse};
use super::{World, campaign_of, pairs, user};

impl World<'_> {
    /// Returns the person and the campaign of a response.
    fn owner_of(&self, response: &Response) -> (usize, usize) {
        (self.person_named(&response.key.user), self.campaigns.iter().position(|known| known.number == response.key.campaign).unwrap())
    }

    /// Returns the remembered answer in the users' exports, by person and campaign.
    fn remembered(&self) -> BTreeMap<(usize, usize), u64> {
        let serial = |person, campaign: usize| serial_in(&self.cluster.remembered(&user(person), CAMPAIGNS[campaign]));
        let remembering = pairs().filter(|(_, campaign)| self.campaigns[*campaign].plan.remembers());
        remembering.filter_map(|(person, campaign)| Some(((person, campaign), serial(person, campaign)?))).collect()
    }

    pub(super) fn erase(&mut self) {
        self.pages.retain(|_, page| page.person != 0);
        self.asked.retain(|(person, _), _| *person != 0);
        self.histories[0] = Default::default();
        self.answers.delete(|attempt| attempt.person == 0);
        self.cluster.erase(&user(0));
        // After the redirect has ended, the old ID may be a separate user.
        if self.signed_in_at.is_some_and(|at| at + REDIRECT_RETENTION.0 <= self.cluster.now) {
            self.cluster.erase(&user(1));
        }
    }

    pub(super) fn expire(&mut self, period: Millis) -> Verdict {
        let retention = Retention { period, set_at: LedgerTime(self.cluster.now) };
        let expiry = Expiry { set_at: retention.set_at, cutoff: retention.cutoff(retention.set_at) };
        self.change_settings(|settings| settings.retention = Some(retention));
        self.cluster.broadcast(&Command::DeleteResponses { deletions: Vec::new(), expiry: Some(expiry) });
        self.answers.outcomes.retain(|(at, _)| *at >= expiry.cutoff);
        ensure(self.cluster.outcomes_with_data().iter().all(|outcome| outcome.at >= expiry.cutoff), "an outcome keeps an expired answer")?;
        for response in self.cluster.responses().iter().filter(|response| response.record.at < expiry.cutoff) {
            if response.record.state.is_settled() || self.campaigns[self.owner_of(response).1].plan.kind != Kind::Checklist {
                self.delete(response, Some(expiry))?;
            }
        }
        Ok(())
    }

    pub(super) fn delete(&mut self, response: &Response, expiry: Option<Expiry>) -> Verdict {
        let Response { key, record } = response;
        let (person, campaign) = self.owner_of(response);
        self.log.push(format!("  deletes {} of {} in {:?}", parse(record.data.as_ref()), key.user, record.state));
        self.check_answers()?;
        self.answers.delete(|attempt| Some(attempt.latest) == serial_of(&record.data));
        let mut others = self.cluster.responses();
        others.retain(|other| other.key != *key);
        let mut remembered = self.remembered();
        remembered.retain(|_, serial| !self.answers.deleted.contains(serial));

        self.cluster.delete_response(response, expiry);
        ensure(self.cluster.responses() == others, "a deletion keeps its response, or changes another")?;
        others.retain(|other| self.owner_of(other) == (person, campaign));
        // A documented limit: an answer from rules 9 does not name its response. It is deleted in doubt, which arises
        // after a merge, once the campaign's window has freed the records.
        let may_lack_records = self.signed_in_at.is_some() && self.campaigns[campaign].plan.has(Trait::Window);
        let is_in_doubt = self.story.begins_with_rules_9 && may_lack_records && record.state != State::Completed;
        if is_in_doubt && !self.remembered().contains_key(&(person, campaign)) {
            remembered.remove(&(person, campaign));
            self.histories[person][campaign].round.completed_answer = None;
        }
        ensure(self.remembered() == remembered, "a deletion keeps its remembered answer, or removes another")?;
        let ticks_of = |response: &Response| ticks_in(&parse(response.record.data.as_ref()));
        let other_ticks = BTreeSet::from_iter(others.iter().flat_map(ticks_of));
        let all_ticks = ticks_in(&self.cluster.remembered(&user(person), CAMPAIGNS[campaign]));
        ensure(all_ticks.is_empty() || !others.is_empty(), "a tick outlives all responses")?;
        let kept_ticks = &all_ticks & &ticks_of(response);
        // A documented limit: after a late answer, the response that counts may lack a duplicate's ticks.
        let stay_with = |other: &Response| record.is_superseded && !other.record.is_superseded && (record.is_late || other.record.is_late);
        ensure(kept_ticks.is_subset(&other_ticks) || others.iter().any(stay_with), "a tick outlives its last response")?;

        self.histories[person][campaign].delete(serial_of(&record.data), record);
        if !record.state.is_settled() {
            self.asked.entry((person, campaign)).and_modify(|asked| asked.is_awaited = false);
        }
        self.observe()
    }

    /// Repeats the acks whose answers were deleted, as a device does that has missed their confirms.
    pub(super) fn repeat_deleted_answers(&mut self) {
        for (person, device, ack) in self.sent.iter().filter(|(_, _, ack)| self.answers.is_deleted(&ack.data)) {
            // A documented limit: if both IDs were given the same window, the ack also names the other delivery.
            let windows = &self.campaigns[campaign_of(&ack.id).unwrap()].windows;
            if self.signed_in_at.is_some() && [0, 1].into_iter().all(|id| windows.contains(&(id, ack.window))) {
                continue;
            }
            self.cluster.apply(Command::Ack { user: user(*person), by: By::posted(device.clone()), ack: ack.clone() });
        }
    }

    pub(super) fn check_answers(&mut self) -> Verdict {
        if self.sent.is_empty() {
            return Ok(());
        }
        let store = self.cluster.responses();
        let counting = BTreeSet::from_iter(store.iter().filter(|one| !one.record.is_superseded).map(|one| self.owner_of(one)));
        self.answers.check_store(&store, |person, campaign| counting.contains(&(person, campaign)))?;
        self.answers.check_outcomes(&self.cluster.outcomes_with_data())?;
        let remembered = self.remembered();
        ensure(remembered.values().all(|serial| !self.answers.deleted.contains(serial)), "an export keeps a deleted answer")?;
        for (campaign, known) in self.campaigns.iter().enumerate() {
            ensure(self.cluster.summary(known.number).1 == self.answers.ratings(campaign), "the summary has the wrong ratings")?;
            if known.is_archived || !known.plan.remembers() {
                continue;
            }
            let selected = self.cluster.audience(CAMPAIGNS[campaign], &json!({"answer.nps": {"$in": [1, 2, 4, 5, 7, 8]}}));
            for (person, histories) in self.histories.iter().enumerate() {
                let serial = remembered.get(&(person, campaign)).copied();
                let is_selected = selected.contains(&user(person));
                let matches = serial.is_some_and(|serial| matches!(serial % 11, 1 | 2 | 4 | 5 | 7 | 8));
                // After a merge, a dismissal hides the other ID's completion of an earlier round.
                let round = &histories[campaign].round;
                let may_be_hidden = self.signed_in_at.is_some() && histories[campaign].has_ever_completed && !round.is_completed;
                // A real completion outranks an import, even if it is of an earlier round.
                let is_of_completion = self.answers.attempts.iter().any(|attempt| attempt.is_completed && Some(attempt.latest) == serial);
                let is_excluded = self.is_visitor(person) || round.is_imported && !round.is_completed && !is_of_completion;
                let agrees = is_selected == (matches && !is_excluded) || !is_selected && may_be_hidden;
                ensure(agrees, "a follow-up disagrees with the export")?;
                let completed = round.completed_answer;
                ensure(completed.is_none() || completed == serial, "the completed response is not the remembered one")?;
            }
        }
        Ok(())
    }
}
