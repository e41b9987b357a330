//! Everything that a shard's ledger holds about one user.

use serde::{Deserialize, Serialize};

use super::views;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::features::participation::Participation;
use crate::ledger::features::{event_values, imports};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::ids::GroupName;
use crate::ledger::model::view::{DeliveryView, DeviceView};
use crate::ledger::model::{EngagementId, LedgerTime, Payload, State, UserId, VariantId, Version, impl_extensible};
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::targeting::attributes::{Attributes, Scalar, Value};
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::User;

/// Maximum number of outcomes in one page. Each has up to 4 KiB of data.
const OUTCOMES_MAX: usize = 256;

/// A user's state in the ledger.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct UserState {
    pub merged_into: Option<UserId>,
    /// The IDs that were merged into this one.
    pub merged_ids: Vec<UserId>,
    /// The tags of the latest token, as a JSON object.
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
    #[serde(default)]
    pub campaigns: Vec<CampaignExport>,
    /// The time of each conversion that has one, by campaign.
    #[serde(default)]
    pub conversions: Vec<(EngagementId, LedgerTime)>,
    /// The showings that the global cap counts.
    #[serde(default)]
    pub showings: Vec<LedgerTime>,
    /// The other token tags with which open deliveries were offered, as JSON objects.
    #[serde(default)]
    pub offered_tags: Vec<(EngagementId, Payload)>,
}
impl_extensible!(
    UserState,
    released: 0,
    first: u64,
    as_released: |_| false,
    until 11: |state| state.campaigns.is_empty() && state.showings.is_empty() && state.offered_tags.is_empty(),
    until 12: |state| state.conversions.is_empty() && state.showings.is_empty() && state.offered_tags.is_empty(),
    until 14: |state| state.offered_tags.is_empty()
);

/// A user's assignment and remembered result in one campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignExport {
    pub id: EngagementId,
    pub variant: Option<VariantId>,
    pub assigned_at: Option<LedgerTime>,
    pub is_converted: bool,
    pub state: Option<State>,
    pub settled_at: Option<LedgerTime>,
    /// By question ID, or by item ID for the ticks of a dismissed checklist.
    pub answers: Vec<(String, Value)>,
}

impl CampaignExport {
    fn of(
        Participation { campaign_number, assignment, result, unfinished, .. }: Participation,
        campaigns: &Campaigns,
    ) -> Option<CampaignExport> {
        let id = campaigns.by_number(campaign_number)?.id();
        let ticks = unfinished.into_iter().flat_map(|own| own.ticks).map(|item| (item, Value::One(Scalar::Bool(true))));
        let export = CampaignExport {
            id: id.clone(),
            variant: assignment.and_then(|assignment| campaigns.variant_id(id, assignment.arm)),
            assigned_at: assignment.map(|assignment| assignment.at),
            is_converted: assignment.is_some_and(|assignment| assignment.is_converted()),
            state: result.as_ref().map(|result| result.state),
            settled_at: result.as_ref().map(|result| result.at),
            answers: result.into_iter().flat_map(|result| result.answers).chain(ticks).collect(),
        };
        (assignment.is_some() || export.state.is_some() || !export.answers.is_empty()).then_some(export)
    }
}

/// The part of a user's state that rule version 12 adds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserExtras {
    /// The time of each imported completion.
    pub imports: Vec<(EngagementId, LedgerTime)>,
    /// The recorded properties that triggers and deliveries hold.
    pub event_values: Vec<(EngagementId, Attributes)>,
}

impl UserExtras {
    pub(super) fn of(user: &User, campaigns: &Campaigns) -> UserExtras {
        let imports =
            imports::all(&user.participations).filter_map(|(number, own)| Some((campaigns.by_number(number)?.id().clone(), own.at)));
        let triggers = user.targeting().into_iter().flat_map(|targeting| &targeting.progress);
        let of_triggers = triggers.filter_map(|own| Some((own.campaign.clone(), own.values.clone()?)));
        let of_deliveries = event_values::entries_of(user).iter().map(|entry| (entry.campaign.clone(), entry.values.clone()));
        UserExtras { imports: imports.collect(), event_values: of_triggers.chain(of_deliveries).collect() }
    }
}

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
        self.user_with_campaign_changes(user).as_deref().map(|user| user_state(user, &self.campaigns, self.now, self.settings.version))
    }
}

fn offered_tags(user: &User) -> Vec<(EngagementId, Payload)> {
    let mut all = Vec::new();
    for delivery in user.buffer.iter() {
        let tags = delivery.offered_tags.iter().flat_map(|offered| offered.iter());
        all.extend(tags.filter(|tags| !tags.is_empty() && Some(*tags) != user.shared_tags()).map(|tags| (delivery.id(), tags.to_json())));
    }
    all.dedup();
    all
}

fn user_state(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> UserState {
    let profile = user.profile.as_deref().cloned().unwrap_or_default();
    let contents = user.buffer.iter().filter(|delivery| delivery.device().is_none() && !delivery.is_test).map(|delivery| &delivery.content);
    let contents = contents.chain(user.spreads.iter().map(|spread| &spread.content));
    UserState {
        merged_into: user.merged_into().cloned(),
        merged_ids: profile.merges.iter().map(|merge| merge.from.clone()).collect(),
        tags: profile.tags.as_ref().map(Tags::to_json),
        signed_out_before: profile.signed_out.map(|signed_out| signed_out.before),
        listed_in: profile.listed.iter().map(|listing| listing.id.clone()).collect(),
        shown: profile.groups.iter().flat_map(|group| group.entries()).collect(),
        devices: views::user_view(user, version).devices,
        deliveries: views::all_delivery_views(user, campaigns, at, version),
        campaigns: user.participations.iter().filter_map(|own| CampaignExport::of(own, campaigns)).collect(),
        conversions: user
            .participations
            .iter()
            .filter_map(|own| Some((campaigns.by_number(own.campaign_number)?.id().clone(), own.assignment?.conversion?.at?)))
            .collect(),
        showings: user.targeting().and_then(|targeting| Some(targeting.showings.as_ref()?.times.clone())).unwrap_or_default(),
        offered_tags: offered_tags(user),
        payloads: contents.filter(|content| content.campaign().is_none()).map(|content| (content.id(), content.payload())).collect(),
        attributes: user.targeting().map(|targeting| targeting.attributes.clone()).unwrap_or_default(),
        triggers: user.targeting().iter().flat_map(|it| &it.progress).map(|progress| (progress.campaign.clone(), progress.count)).collect(),
    }
}
