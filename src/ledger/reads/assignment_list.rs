//! Lists the assignments of an experiment. It scans users, so commands must not call it.

use serde::{Deserialize, Serialize};

use crate::ledger::model::{LedgerTime, Millis, UserId, VariantId};
use crate::ledger::storage::snapshot::View;

/// Maximum number of users that one page examines.
const EXAMINED_MAX: usize = 4_096;

/// One user's assignment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentRow {
    pub user: UserId,
    /// The variant that the user counts under. `None` if the campaign has only a goal.
    pub variant: Option<VariantId>,
    pub assigned_at: LedgerTime,
    pub is_shown: bool,
    pub is_converted: bool,
    pub converted_at: Option<LedgerTime>,
}

/// A part of a shard's assignments. It may be empty even if `next` is set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentPage {
    pub rows: Vec<AssignmentRow>,
    /// The `after` of the next page.
    pub next: Option<UserId>,
}

impl View {
    /// Returns the assignments of the users that follow `after`, or `None` if the campaign no longer keeps them.
    #[must_use]
    pub fn assignments(&self, campaign_number: u64, after: Option<&UserId>) -> Option<AssignmentPage> {
        let campaign = self.campaigns.by_number(campaign_number).filter(|campaign| campaign.keeps_user_state())?;
        let mut page = AssignmentPage { rows: Vec::new(), next: None };
        for (index, stored) in self.users.iter_after(after).take(EXAMINED_MAX).enumerate() {
            page.next = (index + 1 == EXAMINED_MAX).then(|| stored.id().clone());
            page.rows.extend(stored.user(Millis(0)).participations.get(campaign_number).assignment.map(|assignment| AssignmentRow {
                user: stored.id().clone(),
                variant: campaign.variant(assignment.arm).map(|variant| variant.id.clone()),
                assigned_at: assignment.at,
                is_shown: assignment.is_shown,
                is_converted: assignment.is_converted(),
                converted_at: assignment.conversion.and_then(|conversion| conversion.at),
            }));
        }
        Some(page)
    }
}
