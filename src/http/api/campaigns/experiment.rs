//! `GET /v1/campaigns/{id}/experiment`: the conversions of each variant, compared with the baseline.

use std::sync::Arc;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::future::try_join;
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::experiment::{ArmCounts, TUNING_DEFAULT};
use crate::ledger::campaign::options::CampaignOptions;
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;
use crate::services::campaigns::statistics::{self, Arm, Comparison, Verdict};

use super::to_problem;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;

/// The ID of the only arm of a campaign that has a goal and no variants.
pub(super) const ONLY_ARM: &str = "all";

/// The results of a campaign with variants or a goal.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ExperimentAnswer)]
pub(crate) struct ExperimentBody {
    /// The ID of the control, or else of the first variant.
    pub baseline: String,
    /// Whether the assignments differ from the weights by more than chance explains (chi-squared, p < 0.001).
    pub sample_ratio_mismatch: bool,
    /// Merged users whose IDs had different variants. Each counts under the earlier one.
    pub crossed: u64,
    /// The variant that was chosen to end the experiment. The results no longer change.
    pub winner: Option<String>,
    /// When the winner was set.
    pub decided_at: Option<u64>,
    /// In the campaign's order, including the baseline. A campaign without variants has the one entry `all`.
    pub variants: Vec<VariantResult>,
}

/// The user counts of one variant, and its comparison with the baseline.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct VariantResult {
    pub id: String,
    pub assigned: u64,
    pub shown: u64,
    /// Users who sent the goal event within `goal.within` of their assignment.
    pub converted: u64,
    /// Users whose `goal.within` has passed. The comparison uses only these users.
    pub matured: u64,
    pub matured_converted: u64,
    /// The conversion rate minus the baseline's. `null` for the baseline, without a goal, and until both have a matured user.
    pub difference: Option<f64>,
    /// The ends of a 95 % confidence sequence for `difference`. `null` until both the variant and the baseline have 10
    /// matured users who converted and 10 who did not.
    #[schema(value_type = Option<Vec<f64>>, min_items = 2, max_items = 2)]
    pub interval: Option<[f64; 2]>,
    #[schema(schema_with = enums::verdict)]
    pub verdict: Verdict,
}

/// Get a campaign's experiment results
///
/// Every variant is counted from assignment, whether or not the user saw it. The intervals stay valid however often you
/// request them.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/experiment", tag = "campaigns", operation_id = "campaignExperiment",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The counts and verdicts.", body = ExperimentBody),
        (status = 404, description = "`not_found`: the campaign does not exist, or has neither variants nor a goal."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let campaign = find(&api, &campaigns, &request).await?;
    let (arms, crossed) = try_join(campaigns.arms(&campaign), campaigns.crossed(&campaign)).await?;
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(ExperimentBody::new(&campaign, &arms, crossed)))
}

/// Returns the campaign in the path, which must have an experiment.
pub(super) async fn find(api: &Api, campaigns: &Campaigns, request: &HttpRequest) -> Result<Arc<Campaign>, Problem> {
    let campaign = campaigns.settings(&input::campaign(request)?).await.map_err(|error| to_problem(api, error))?;
    if !campaign.is_experiment() {
        return Err(Problem::new(Code::NotFound, "the campaign has no experiment; hint: give it a `goal` or `variants`"));
    }
    Ok(campaign)
}

impl ExperimentBody {
    fn new(campaign: &Campaign, arms: &[ArmCounts], crossed: i64) -> ExperimentBody {
        let CampaignOptions { variants, goal, goal_tuning, .. } = &campaign.spec().options;
        let tuning = goal_tuning.unwrap_or(TUNING_DEFAULT);
        // The shards are read at different times, so a sum can be negative during a merge.
        let count = |sum: i64| u64::try_from(sum).unwrap_or(0);
        let matured = |arm: &ArmCounts| Arm { converted: count(arm.matured_converted), users: count(arm.matured) };
        let id = |index: usize| variants.get(index).map_or(ONLY_ARM, |variant| variant.id.as_str()).to_owned();
        let baseline = variants.iter().position(|variant| variant.is_control).unwrap_or(0);
        let result = |(index, arm): (usize, &ArmCounts)| {
            let Comparison { difference, interval, verdict } = match goal {
                Some(_) if index != baseline => statistics::compare_tuned(matured(&arms[baseline]), matured(arm), arms.len() - 1, tuning),
                _ => Comparison::default(),
            };
            let [assigned, shown, converted, matured, matured_converted] =
                [arm.assigned, arm.shown, arm.converted, arm.matured, arm.matured_converted].map(count);
            VariantResult { id: id(index), assigned, shown, converted, matured, matured_converted, difference, interval, verdict }
        };
        let sizes: Vec<(u64, u32)> = arms.iter().zip(variants).map(|(arm, variant)| (count(arm.assigned), variant.weight)).collect();
        ExperimentBody {
            baseline: id(baseline),
            sample_ratio_mismatch: statistics::has_sample_ratio_mismatch(&sizes),
            crossed: count(crossed),
            winner: campaign.winner.as_ref().map(|winner| winner.variant.to_string()),
            decided_at: campaign.winner.as_ref().map(|winner| winner.at.0),
            variants: arms.iter().enumerate().map(result).collect(),
        }
    }
}
