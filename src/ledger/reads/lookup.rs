//! Looks up users by ID or by their `email` attribute. The latter scans the users, so commands must not do it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::sample::Population;
use crate::ledger::features::imports;
use crate::ledger::model::UserId;
use crate::ledger::targeting::attributes::{Scalar, Value};
use crate::ledger::user::User;
use crate::ledger::user::state::profile::Profile;

const EMAIL_ATTRIBUTE: &str = "email";
/// Maximum number of users that one query scans.
pub(crate) const SCANNED_MAX: usize = 100_000;
/// Two users are enough to show that an address is ambiguous.
const USERS_PER_ADDRESS_MAX: usize = 2;

/// A request for the users of one shard who have one of some values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LookupQuery {
    Ids(Vec<UserId>),
    /// The addresses are normalized. The scan continues after the ID, in the order of the user store.
    Emails {
        addresses: BTreeSet<String>,
        after: Option<UserId>,
    },
}

/// The result of a [`LookupQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LookupPage {
    /// The users that have each value.
    pub users: BTreeMap<String, Vec<UserId>>,
    pub scanned_count: usize,
    /// The next `after`, unless the shard has no more users.
    pub next: Option<UserId>,
}

/// A user's `name` and `email` attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    pub(crate) name: Option<Value>,
    pub(crate) email: Option<Value>,
    /// The ID that has the attributes instead.
    pub(crate) merged_into: Option<UserId>,
}

/// Returns the form in which addresses are compared.
pub(crate) fn normalize_address(address: &str) -> String {
    address.trim().to_lowercase()
}

/// Anything can be added to a campaign's list, such as an address instead of an ID, so a listing proves nothing.
/// Nor does an import.
fn exists_outside_lists(user: &User) -> bool {
    let Some(profile) = user.profile.as_deref().filter(|profile| !profile.listed.is_empty()) else {
        return !user.is_forgotten() && !imports::is_only_imported(user);
    };
    let has_connected = !user.devices.is_empty()
        || user.buffer.iter().any(|delivery| delivery.is_seen())
        || user.settled.iter().any(|record| record.state.is_done());
    has_connected || !Profile { listed: Vec::new(), ..profile.clone() }.is_empty()
}

impl Population {
    /// Runs a lookup. A merged ID is known, but only the user it was merged into has an address.
    #[must_use]
    pub fn look_up(&self, query: &LookupQuery) -> LookupPage {
        match query {
            LookupQuery::Ids(ids) => {
                let is_known = |id: &&UserId| self.users.get(id).is_some_and(|stored| exists_outside_lists(&stored.user(self.carry)));
                let users = ids.iter().filter(is_known).map(|id| (id.to_string(), vec![id.clone()])).collect();
                LookupPage { users, ..LookupPage::default() }
            }
            LookupQuery::Emails { addresses, after } => self.find_addresses(addresses, after.as_ref(), SCANNED_MAX),
        }
    }

    /// Returns one entry for each ID.
    pub(crate) fn contacts(&self, ids: &[UserId]) -> Vec<Contact> {
        let contact = |user: &User| {
            let attribute = |name| user.targeting()?.attributes.get(name).cloned();
            Contact { name: attribute("name"), email: attribute(EMAIL_ATTRIBUTE), merged_into: user.merged_into().cloned() }
        };
        ids.iter().map(|id| self.users.get(id).map(|stored| contact(&stored.user(self.carry))).unwrap_or_default()).collect()
    }

    fn find_addresses(&self, addresses: &BTreeSet<String>, after: Option<&UserId>, scanned_max: usize) -> LookupPage {
        let mut page = LookupPage::default();
        for stored in self.users.iter_after(after).take(scanned_max) {
            page.scanned_count += 1;
            page.next = (page.scanned_count == scanned_max).then(|| stored.id().clone());
            let user = stored.user(self.carry);
            let email = user.targeting().filter(|_| user.merged_into().is_none()).and_then(|own| own.attributes.get(EMAIL_ATTRIBUTE));
            let texts = email.into_iter().flat_map(|email| email.items()).filter_map(|item| match item {
                Scalar::Text(text) => Some(normalize_address(text)),
                Scalar::Bool(_) | Scalar::Number(_) => None,
            });
            for address in texts.filter(|address| addresses.contains(address)) {
                let users = page.users.entry(address).or_default();
                if users.len() < USERS_PER_ADDRESS_MAX && !users.contains(stored.id()) {
                    users.push(stored.id().clone());
                }
            }
        }
        page
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::targeting::attributes::AttributePatch;
    use crate::ledger::{Command, Ledger};

    #[test]
    fn scan_continues_on_the_next_page() {
        const PAGE: usize = 3_000;
        let (mut ledger, user_count) = (Ledger::default(), PAGE + 10);
        let address = |number: usize| format!("{number}@example.com");
        for number in 0..user_count {
            let patch = AttributePatch::from_json(json!({"email": address(number)}).as_object().unwrap()).unwrap();
            ledger.apply(Command::SetAttributes { user: UserId::parse(&number.to_string()).unwrap(), patch }, LedgerTime(1));
        }
        let addresses: BTreeSet<String> = (0..user_count).map(address).collect();
        let look_up = |after: Option<UserId>| ledger.population(LedgerTime(1)).find_addresses(&addresses, after.as_ref(), PAGE);
        let mut first = look_up(None);
        let mut second = look_up(first.next.clone());
        assert_eq!((first.scanned_count, second.scanned_count, second.next), (PAGE, 10, None));
        first.users.append(&mut second.users);
        assert_eq!(first.users.len(), user_count);
    }
}
