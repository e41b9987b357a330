//! Collects the warnings of a campaign's PUT. `edit_warnings` compares two revisions, and `view_warnings` checks views.

use actix_web::HttpRequest;

use super::edit_warnings::Comparison;
use super::links::event_values_warning;
use super::view_warnings::view_warnings;
use crate::http::api::webhooks::rights;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::state::Api;
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::registry::{CampaignView, KNOWN_MAX};
use crate::ledger::model::ids::EngagementId;
use crate::protocol::api::campaign::LINK_LIFETIME_DEFAULT;
use crate::protocol::kinds::Fault;
use crate::protocol::personalize;
use crate::services::campaigns::{Campaigns, Saved};

/// The number of stored campaigns from which a PUT warns about evictions.
const EVICTION_WARNING_COUNT: usize = 900;
const VISITORS_DISABLED: &str = "`visitors` has no effect, because visitors are disabled; hint: set visitors.enabled on every node";
const VISITORS_USE_QUOTA: &str = "`stop_after` also counts visitors, so anyone can use up this quota and end the campaign for all users; hint: use `ends_at`, or a separate campaign for visitors";

/// The warnings of one PUT.
pub(super) struct PutWarnings<'a> {
    pub campaigns: &'a Campaigns,
    pub request: &'a HttpRequest,
    /// The stored campaign with this ID, which may be deleted.
    pub before: Option<&'a CampaignView>,
    /// The warnings about one field each, which come first.
    pub faults: Vec<Fault>,
    pub others: Vec<String>,
}

impl PutWarnings<'_> {
    /// Adds the warnings that depend on the state before the save.
    pub(super) async fn check(&mut self, api: &Api, spec: &CampaignSpec) -> Result<(), Problem> {
        let PutWarnings { campaigns, request, .. } = *self;
        self.faults.extend(personalize::warnings(spec));
        self.faults.extend(view_warnings(campaigns, spec).await?);
        match self.before {
            Some(before) if before.campaign.is_deleted() => {
                warnings::warn_in_header(request, replacement_warning(campaigns.storage().await?.responses_of(&before.campaign)));
            }
            Some(before) => {
                let comparison = Comparison { campaigns, read: api.read.as_ref(), rights: rights(request), before, spec };
                self.faults.extend(comparison.warnings().await?);
            }
            None => {}
        }
        self.others.extend(campaigns.follow_up_warnings(&spec.audience).await?);
        // Most automatic campaigns never get links, so they are warned about when links are created.
        if spec.options.is_manual {
            self.others.extend(event_values_warning(spec, LINK_LIFETIME_DEFAULT));
        }
        if spec.options.is_for_visitors {
            self.others.extend(api.visitors.is_none().then(|| VISITORS_DISABLED.to_owned()));
            self.others.extend((!spec.stop_after.is_empty()).then(|| VISITORS_USE_QUOTA.to_owned()));
        }
        Ok(())
    }

    /// Adds the warnings about the saved campaign, and attaches all of them to the request.
    pub(super) async fn report(mut self, saved: &Saved, stored_count: usize) -> Result<(), Problem> {
        self.others.extend(self.campaigns.ttl_warning(&saved.view.campaign).await?);
        warnings::warn(self.request, self.faults.iter().map(ToString::to_string).chain(self.others).collect());
        if let Some(warning) = eviction_warning(saved.evicted.as_ref(), stored_count) {
            warnings::warn_in_header(self.request, warning);
        }
        Ok(())
    }
}

/// Returns the warning about an eviction that removed results, or about those to come.
fn eviction_warning(evicted: Option<&EngagementId>, stored_count: usize) -> Option<String> {
    let hint = "hint: delete the campaigns that you no longer need";
    match evicted {
        Some(id) => Some(format!("the limit of {KNOWN_MAX} stored campaigns is reached, so `{id}` is evicted with its results; {hint}")),
        None => (stored_count >= EVICTION_WARNING_COUNT).then(|| {
            format!("{stored_count} of {KNOWN_MAX} campaigns are stored; at the limit, a new one evicts an ended one that has no responses and no experiment; {hint}")
        }),
    }
}

/// Returns the warning for a PUT that replaces a deleted campaign.
fn replacement_warning(response_count: u64) -> String {
    let removed = match response_count {
        1 => "its 1 response is".to_owned(),
        count => format!("its {count} responses are"),
    };
    format!("this campaign replaces a deleted campaign with the same ID, and {removed} removed")
}
