//! Reads of a campaign's revisions and layouts, and the dry run of a change.

use std::sync::Arc;

use crate::ledger::campaign::revisions::{HistoryQuery, HistoryReply, REVISIONS_PER_REPLY};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::{LedgerTime, Reply, Version};

impl Ledger {
    /// Runs a query as of `at`.
    pub(crate) fn query_history(&self, query: &HistoryQuery, at: LedgerTime) -> HistoryReply {
        match query {
            HistoryQuery::Revisions { campaign, before } => {
                let earlier = self.history.of(*campaign).filter(|saved| saved.revision < *before);
                HistoryReply::Revisions(earlier.take(REVISIONS_PER_REPLY).cloned().collect())
            }
            HistoryQuery::Layouts(number) => {
                let campaign = self.campaigns.by_number(*number);
                let layouts =
                    campaign.map_or_else(|| self.campaigns.stored_layouts(*number), |campaign| self.campaigns.layouts_of(campaign));
                HistoryReply::Layouts(Arc::new(layouts))
            }
            HistoryQuery::DryRun(commands) => {
                let mut scratch = Ledger { campaigns: self.campaigns.clone(), history: self.history.clone(), ..Ledger::default() };
                // The real command would upgrade the rules.
                scratch.settings.version = Version::NEWEST;
                let last = commands.iter().fold(Reply::Done, |_, command| scratch.apply(command.clone(), at).reply);
                HistoryReply::DryRun(Box::new(last))
            }
            HistoryQuery::Applied(id) => HistoryReply::Applied(self.history.files.state(id, self.campaigns.get(id).map(Arc::as_ref))),
        }
    }
}
