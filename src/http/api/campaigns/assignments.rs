//! `GET /v1/campaigns/{id}/assignments`: one line per user of an experiment, as NDJSON, CSV or a workbook.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::{StreamExt as _, TryStreamExt as _, future, stream};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::reads::assignment_list::AssignmentRow;
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;

use super::experiment::{self, ONLY_ARM};
use super::to_problem;
use crate::http::export::table::{self, Cell};
use crate::http::export::{self, Format, json, workbook};
use crate::http::problem::Problem;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

const COLUMNS: [&str; 6] = ["user", "variant", "assigned_at", "shown", "converted", "converted_at"];
const HEADINGS: [&str; 6] = ["User", "Variant", "Assigned (UTC)", "Shown", "Converted", "Converted (UTC)"];

/// One user's assignment.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AssignmentLine<'a> {
    pub user: &'a str,
    /// The variant that the user counts under, or `all` if the campaign has no variants.
    pub variant: &'a str,
    pub assigned_at: u64,
    /// Whether the user has seen that variant.
    pub shown: bool,
    pub converted: bool,
    /// The time of the first goal event. `null` without one, or if it was stored before version 0.4.0.
    pub converted_at: Option<u64>,
}

/// Assignments as CSV, with a header row.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub(crate) struct AssignmentTable(#[expect(dead_code, reason = "only used to generate the schema")] String);

/// Export an experiment's assignments
///
/// Returns one line for each assigned user, in no particular order. Until a winner is set, the lines add up to the
/// experiment's results.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/assignments", tag = "campaigns", operation_id = "campaignAssignments",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The assignments, in the format selected by `Accept`.", content((AssignmentLine = "application/x-ndjson"), (AssignmentTable = "text/csv"), (schemas::Workbook = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
        (status = 404, description = "`not_found`: the campaign does not exist, or has neither variants nor a goal."),
        (status = 410, description = "`archived`: the campaign was archived or deleted, which frees its assignments."),
    ),
)]
pub(crate) async fn list(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let campaign = experiment::find(&api, &campaigns, &request).await?;
    if !campaign.keeps_user_state() {
        let detail = "the campaign was archived or deleted, which frees its assignments; hint: `/experiment` still has the counts";
        return Err(Problem::new(Code::Archived, detail));
    }
    let format = Format::of(&request);
    let pages = campaigns.assignments(&campaign).await.map_err(|error| to_problem(&api, error))?;
    let pages = pages.try_filter(|page| future::ready(!page.is_empty()));
    let response = format.response("assignments");
    match format {
        Format::Ndjson => Ok(export::streamed(response, pages.map_ok(|page| json::lines(page.iter().map(AssignmentLine::from))), permit)),
        Format::Csv => {
            let header = table::encode([COLUMNS.map(Cell::text)]);
            let rows = pages.map_ok(|page| table::encode(page.iter().map(|row| AssignmentLine::from(row).cells())));
            Ok(export::streamed(response, stream::iter([Ok(header)]).chain(rows), permit))
        }
        Format::Workbook => {
            let rows = pages.map_ok(|page| page.into_iter().map(|row| AssignmentLine::from(&row).typed_cells()));
            workbook::streamed(response, "Assignments", HEADINGS.map(str::to_owned).into(), rows, permit).await
        }
    }
}

impl<'a> From<&'a AssignmentRow> for AssignmentLine<'a> {
    fn from(row: &'a AssignmentRow) -> AssignmentLine<'a> {
        AssignmentLine {
            user: row.user.as_str(),
            variant: row.variant.as_ref().map_or(ONLY_ARM, |variant| variant.as_str()),
            assigned_at: row.assigned_at.0,
            shown: row.is_shown,
            converted: row.is_converted,
            converted_at: row.converted_at.map(|at| at.0),
        }
    }
}

impl AssignmentLine<'_> {
    fn cells(&self) -> [Cell; COLUMNS.len()] {
        let [shown, converted] = [self.shown, self.converted].map(|flag| Cell::text(&flag.to_string()));
        let converted_at = self.converted_at.map(Cell::number).unwrap_or_default();
        [Cell::text(self.user), Cell::text(self.variant), Cell::number(self.assigned_at), shown, converted, converted_at]
    }

    fn typed_cells(&self) -> Vec<workbook::Cell> {
        use workbook::Cell;
        vec![
            Cell::text(self.user),
            Cell::text(self.variant),
            Cell::Time(self.assigned_at),
            Cell::Flag(self.shown),
            Cell::Flag(self.converted),
            self.converted_at.map(Cell::Time).unwrap_or_default(),
        ]
    }
}
