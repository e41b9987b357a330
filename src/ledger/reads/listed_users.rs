//! Reads a campaign's list. Only its users store their listings, so this scans users, and commands must not call it.

use serde::{Deserialize, Serialize};

use super::sample::Population;
use crate::ledger::model::{EngagementId, UserId};

/// Maximum number of IDs that one page examines, including the merged IDs of its users.
pub const EXAMINED_IDS_MAX: usize = 10_000;

/// A request for a part of one shard's list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListQuery {
    pub campaign: EngagementId,
    pub campaign_number: u64,
    /// Continues after this ID, in the order of the user store.
    pub after: Option<UserId>,
}

/// A user on a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedUser {
    pub user: UserId,
    /// The IDs that were merged into the user. The user may have been added under one of them.
    pub merged: Vec<UserId>,
}

/// The result of a [`ListQuery`]. It may be empty even if `next` is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListPage {
    pub users: Vec<ListedUser>,
    /// The `after` of the next page.
    pub next: Option<UserId>,
}

impl Population {
    /// Returns `None` if the campaign was withdrawn, which frees its list.
    pub(crate) fn listed_users(&self, query: &ListQuery) -> Option<ListPage> {
        if self.campaigns.is_gone(&query.campaign, query.campaign_number) {
            return None;
        }
        let mut page = ListPage::default();
        let mut examined_count = 0;
        // A listed user is never cold.
        for (id, user) in self.users.iter_hot_after(query.after.as_ref()) {
            examined_count += 1;
            if user.profile.as_ref().is_some_and(|profile| profile.is_listed(query.campaign_number)) {
                let merged: Vec<UserId> = user.merges().filter(|merge| !merge.is_forgotten()).map(|merge| merge.from.clone()).collect();
                examined_count += merged.len();
                page.users.push(ListedUser { user: id.clone(), merged });
            }
            if examined_count >= EXAMINED_IDS_MAX {
                page.next = Some(id.clone());
                break;
            }
        }
        Some(page)
    }
}
