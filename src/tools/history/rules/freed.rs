//! Indexes the deletions and archivings, after which the ledger frees a campaign's records.

use std::collections::HashMap;

use crate::tools::history::order::{Moment, Order};
use crate::tools::history::record::{Entry, Event};

/// The deleted and archived campaigns of a history.
pub(super) struct FreedCampaigns<'a> {
    order: Order,
    /// The first attempt to delete or archive each campaign.
    requested: HashMap<&'a str, Moment>,
    /// The first successful response to each archiving.
    archived: HashMap<&'a str, Moment>,
}

impl<'a> FreedCampaigns<'a> {
    pub fn new(entries: &'a [Entry], order: Order) -> FreedCampaigns<'a> {
        let (mut requested, mut archived) = (HashMap::new(), HashMap::new());
        for (position, entry) in entries.iter().enumerate() {
            let (moments, id) = match &entry.what {
                Event::DeleteCampaign { id } | Event::Archive { id } => (&mut requested, id),
                Event::Archived { id } => (&mut archived, id),
                _ => continue,
            };
            moments.entry(id.as_str()).or_insert(order.moment(entries, position));
        }
        FreedCampaigns { order, requested, archived }
    }

    /// Returns whether the campaign may have been deleted or archived by this moment.
    pub(crate) fn may_be_freed(&self, id: &str, moment: Moment) -> bool {
        self.requested.get(id).is_some_and(|requested| !self.order.is_before(moment, *requested))
    }

    /// Returns whether the campaign was definitely archived before this moment.
    pub fn is_archived(&self, id: &str, moment: Moment) -> bool {
        self.archived.get(id).is_some_and(|archived| self.order.is_before(*archived, moment))
    }
}
