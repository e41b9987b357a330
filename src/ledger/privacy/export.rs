//! Everything that a shard's ledger holds about one user.

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::tags::Tags;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{EngagementId, GroupName, UserId};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{DeliveryView, DeviceView};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::storage::extensible::impl_extensible;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::user::state::User;

/// Maximum number of outcomes in one page. Each has up to 4 KiB of data.
const OUTCOMES_MAX: usize = 256;

/// A user's state in the ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct UserState {
    pub merged_into: Option<UserId>,
    /// The IDs that were merged into this one.
    pub merged_ids: Vec<UserId>,
    /// The token tags, as a JSON object.
    pub tags: Option<Payload>,
    /// Tokens issued before this time, in Unix seconds, are rejected.
    pub signed_out_before: Option<u64>,
    /// The campaigns that list the user.
    pub listed_in: Vec<EngagementId>,
    /// The engagements of each group that the user saw last, and when.
    pub shown: Vec<(GroupName, EngagementId, LedgerTime)>,
    pub devices: Vec<DeviceView>,
    pub deliveries: Vec<DeliveryView>,
    /// The payloads of open direct publishes. Campaign payloads are the same for all users and are left out.
    pub payloads: Vec<(EngagementId, Payload)>,
    pub attributes: Attributes,
    /// The number of events counted towards each campaign's trigger.
    pub triggers: Vec<(EngagementId, u32)>,
}
impl_extensible!(UserState);

/// One page of an export.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportPage {
    /// Set on the first page, if the user is in the ledger.
    pub state: Option<UserState>,
    /// Oldest first, each with its sequence number.
    pub outcomes: Vec<(u64, Outcome)>,
    /// The sequence number to continue after, or `None` on the last page.
    pub next: Option<u64>,
}

impl ExportPage {
    /// Builds a page. This scans the outcome log, so call it without the ledger's lock.
    #[must_use]
    pub fn new(state: Option<UserState>, outcomes: &OutcomeLog, user: &UserId, after: u64) -> ExportPage {
        let outcomes: Vec<(u64, Outcome)> = outcomes.of_user(user, after).take(OUTCOMES_MAX).collect();
        ExportPage { state, next: outcomes.get(OUTCOMES_MAX - 1).map(|(sequence, _)| *sequence), outcomes }
    }
}

impl Ledger {
    /// Returns a user's state, or `None` if the user is not in the ledger.
    #[must_use]
    pub fn user_state(&self, user: &UserId) -> Option<UserState> {
        self.user_with_campaign_changes(user).as_deref().map(|user| user.export(self.now))
    }
}

impl User {
    fn export(&self, at: LedgerTime) -> UserState {
        let profile = self.profile.as_deref().cloned().unwrap_or_default();
        let contents =
            self.replay.iter().filter(|delivery| delivery.device().is_none() && !delivery.is_test).map(|delivery| &delivery.content);
        let contents = contents.chain(self.spreads.iter().map(|spread| &spread.content));
        UserState {
            merged_into: self.merged_into().cloned(),
            merged_ids: profile.merges.iter().map(|merge| merge.from.clone()).collect(),
            tags: profile.tags.as_ref().map(Tags::to_json),
            signed_out_before: profile.signed_out.map(|signed_out| signed_out.before),
            listed_in: profile.listed.iter().map(|listing| listing.id.clone()).collect(),
            shown: profile.groups.iter().flat_map(|group| group.entries()).collect(),
            devices: self.view().devices,
            deliveries: self.all_delivery_views(at),
            payloads: contents.filter(|content| content.campaign().is_none()).map(|content| (content.id(), content.payload())).collect(),
            attributes: self.targeting().map(|targeting| targeting.attributes.clone()).unwrap_or_default(),
            triggers: self
                .targeting()
                .iter()
                .flat_map(|it| &it.progress)
                .map(|progress| (progress.campaign.clone(), progress.count))
                .collect(),
        }
    }
}
