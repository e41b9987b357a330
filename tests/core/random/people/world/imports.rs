//! Plays imports of completions from another tool.

use engage::ledger::model::command::ImportChange;
use engage::ledger::model::ids::EngagementId;
use engage::ledger::model::reply::ImportReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::{Command, Reply};

use super::super::story::CAMPAIGNS;
use super::super::{Verdict, ensure};
use super::{World, user};

impl World<'_> {
    pub(super) fn import(&mut self, person: usize, campaign: usize, is_undo: bool) -> Verdict {
        // Another tool cannot know a visitor's ID.
        if self.is_visitor(person) || self.has_ended(campaign) {
            return Ok(());
        }
        let change = if is_undo { ImportChange::Undo } else { ImportChange::Mark(Some(LedgerTime(self.cluster.now))) };
        let command = Command::Import { user: user(person), campaign: EngagementId::parse(CAMPAIGNS[campaign]).unwrap(), change };
        let is_changed = self.cluster.apply(command.clone()) == Reply::Import(ImportReply::Changed);
        ensure(self.cluster.apply(command) == Reply::Import(ImportReply::Unchanged), "an import is not idempotent")?;
        let history = &mut self.histories[person][campaign];
        if is_undo {
            return ensure(!std::mem::take(&mut history.round.is_imported) || is_changed, "an import is not undone");
        }
        if !is_changed {
            return ensure(history.has_ever_seen, "an import skips a person who has seen nothing");
        }
        history.round.is_imported = true;
        history.has_ever_completed = true;
        self.asked.remove(&(person, campaign));
        ensure(!history.round.is_completed, "an import changes a person who has completed the campaign here")
    }
}
