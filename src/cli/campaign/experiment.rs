//! `engage campaign experiment` and `winner`, and the options of `engage campaign put` that set up an experiment.

use clap::Args;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::CampaignArgs;
use crate::cli::target::Permission;
use crate::cli::{confirmation, escape, input, output, value_parsers};
use crate::client::VariantResult;
use crate::config::Span;

#[derive(Debug, Args)]
pub(super) struct ExperimentOptions {
    /// Show nothing to this percentage of users, as a control group; for other variants, use --file
    #[arg(long, value_name = "PERCENT", value_parser = input::whole::<u8>(1..=99))]
    control: Option<u8>,
    /// Count the users who send this event as converted
    #[arg(long, value_name = "EVENT", value_parser = value_parsers::text)]
    goal: Option<String>,
    /// Count only goal events whose properties match this condition
    #[arg(long, value_name = "JSON", requires = "goal", value_parser = value_parsers::object)]
    goal_match: Option<Map<String, Value>>,
    /// Time after a user's assignment in which the goal event counts [default: 3d]
    #[arg(long, value_name = "DURATION", requires = "goal", value_parser = input::span())]
    goal_within: Option<Span>,
    /// Number of users for which the experiment's interval is tightest [default: 5000]
    #[arg(long, value_name = "USERS", requires = "goal")]
    goal_tuning: Option<u32>,
}

#[derive(Debug, Args)]
pub(super) struct Winner {
    #[command(flatten)]
    campaign: CampaignArgs,
    /// ID of the variant; it cannot be the control
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    variant: String,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
}

impl Winner {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.campaign.api()?;
        if !self.yes && confirmation::is_interactive() {
            let (id, variant) = (escape::line(&self.campaign.id), escape::line(&self.variant));
            output::note(format_args!("This permanently ends the experiment of campaign {id}, with {variant} as the winner."));
            confirmation::ask()?;
        }
        self.campaign.options.show(&api.set_winner(&self.campaign.id, &self.variant).await?)
    }
}

/// The experiment fields of the PUT request.
#[derive(Serialize)]
pub(super) struct ExperimentBody {
    #[serde(skip_serializing_if = "Option::is_none")]
    variants: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    goal: Option<Value>,
}

impl ExperimentOptions {
    pub(super) fn body(&self) -> ExperimentBody {
        let variants = |percent: u8| json!([{"id": "a", "weight": 100 - percent}, {"id": "control", "weight": percent, "control": true}]);
        let within = self.goal_within.map(|span| span.to_string());
        let mut goal = self.goal.as_ref().map(|event| json!({"event": event, "match": self.goal_match, "within": within}));
        // Without the field, an edit keeps the stored tuning.
        if let Some((goal, tuning)) = goal.as_mut().zip(self.goal_tuning) {
            goal["tuning"] = tuning.into();
        }
        ExperimentBody { variants: self.control.map(variants), goal }
    }
}

impl CampaignArgs {
    pub(super) async fn experiment(&self) -> anyhow::Result<()> {
        let experiment = self.options.target.api(Permission::Read)?.campaign_experiment(&self.id).await?;
        if experiment.sample_ratio_mismatch {
            output::note(format_args!("warning: the numbers of assigned users do not fit the weights, so the results may be biased"));
        }
        if self.options.json {
            return output::json(&experiment);
        }
        let headings = ["VARIANT", "ASSIGNED", "SHOWN", "CONVERTED", "MATURED", "RATE", "DIFFERENCE", "INTERVAL", "VERDICT"];
        output::escaped_table(headings, experiment.variants.iter().map(|variant| row(variant, &experiment.baseline)))?;
        if experiment.crossed > 0 {
            let users = output::count(experiment.crossed, "merged user");
            output::note(format_args!("{users} had two variants; each counts under the first"));
        }
        if let Some((winner, at)) = experiment.winner.as_ref().zip(experiment.decided_at) {
            output::note(format_args!("the results are final; the winner is {}, since {}", escape::line(winner), output::time(at)));
        } else if experiment.variants.iter().any(|variant| variant.id != experiment.baseline && variant.interval.is_none()) {
            output::note(format_args!("a verdict needs a goal, and in both groups 10 matured users who converted and 10 who did not"));
        }
        Ok(())
    }
}

fn row(variant: &VariantResult, baseline: &str) -> [String; 9] {
    let [assigned, shown, converted, matured] =
        [variant.assigned, variant.shown, variant.converted, variant.matured].map(|count| count.to_string());
    let [rate, difference, interval] = [
        (variant.matured > 0).then(|| format!("{:.1}%", 100.0 * variant.matured_converted as f64 / variant.matured as f64)),
        variant.difference.map(|difference| format!("{:+.1} points", 100.0 * difference)),
        variant.interval.map(|[low, high]| format!("{:+.1} to {:+.1}", 100.0 * low, 100.0 * high)),
    ]
    .map(|cell| cell.unwrap_or_else(|| "-".to_owned()));
    let verdict = if variant.id == baseline { "baseline" } else { &variant.verdict };
    [variant.id.clone(), assigned, shown, converted, matured, rate, difference, interval, verdict.to_owned()]
}
