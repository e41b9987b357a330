//! Endpoints and types for a campaign's variants and goal.

use reqwest::Method;
use reqwest::header::ACCEPT;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::campaign::path;
use super::pieces::{DOWNLOAD_TIMEOUT, Pieces};
use super::{Api, ApiError, CampaignStatus, CampaignTest};

/// One version of a campaign, or its control group.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignVariant {
    pub id: String,
    /// The share of users, relative to the other variants.
    pub weight: u32,
    /// `None` if the variant uses the campaign's payload, and in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<Box<RawValue>>,
    /// Whether the variant's users are offered nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub control: bool,
}

/// The event that counts as a conversion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignGoal {
    pub event: String,
    /// The condition on the event's properties.
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    pub condition: Option<Value>,
    /// How long after the assignment the event counts, such as `3d`.
    pub within: String,
    /// The fields that this client does not know.
    #[serde(flatten)]
    pub other: serde_json::Map<String, Value>,
}

/// The result of [`Api::campaign_experiment`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Experiment {
    /// The ID of the variant that the others are compared with.
    pub baseline: String,
    /// Whether the assignments differ from the weights by more than chance explains.
    pub sample_ratio_mismatch: bool,
    /// Merged users whose IDs had different variants. Each counts under the earlier one.
    #[serde(default)]
    pub crossed: u64,
    /// The variant that was chosen to end the experiment. The results no longer change.
    pub winner: Option<String>,
    pub decided_at: Option<u64>,
    pub variants: Vec<VariantResult>,
}

/// The user counts of one variant, and its comparison with the baseline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct VariantResult {
    pub id: String,
    pub assigned: u64,
    pub shown: u64,
    pub converted: u64,
    /// Users whose time to convert has passed. The comparison uses only these users.
    pub matured: u64,
    pub matured_converted: u64,
    /// The conversion rate minus the baseline's.
    pub difference: Option<f64>,
    /// A 95 % confidence sequence for `difference`. `None` until there are enough users.
    pub interval: Option<[f64; 2]>,
    /// `better`, `worse` or `undecided`.
    pub verdict: String,
}

impl Api {
    /// Returns the conversions of each variant: `GET /v1/campaigns/{id}/experiment`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`, also for a campaign with neither variants nor a goal.
    pub async fn campaign_experiment(&self, id: &str) -> Result<Experiment, ApiError> {
        self.json(self.request(Method::GET, &format!("{}/experiment", path(id)))).await
    }

    /// Freezes an experiment's results permanently, and gives a variant to every user who has not seen the campaign.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `bad_request` for an unknown variant or the control, and
    /// `different_engagement` if the campaign has another winner.
    pub async fn set_winner(&self, id: &str, variant: &str) -> Result<CampaignStatus, ApiError> {
        self.patch_campaign_with_status(id, &json!({"winner": variant})).await
    }

    /// Streams each user's variant and conversion: `GET /v1/campaigns/{id}/assignments`.
    ///
    /// `form` is the media type: `application/x-ndjson` or `text/csv`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `archived`.
    pub async fn campaign_assignments(&self, id: &str, form: &str) -> Result<Pieces, ApiError> {
        self.pieces(self.request(Method::GET, &format!("{}/assignments", path(id))).header(ACCEPT, form).timeout(DOWNLOAD_TIMEOUT)).await
    }

    /// Like [`Api::test_campaign`], with the payload of one variant.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `bad_request` for an unknown variant or the control.
    pub async fn test_variant(&self, id: &str, user: &str, variant: &str) -> Result<CampaignTest, ApiError> {
        self.json(self.request(Method::POST, &format!("{}/test", path(id))).json(&json!({"user": user, "variant": variant}))).await
    }
}
