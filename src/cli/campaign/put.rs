//! `engage campaign put`: builds a campaign from options or reads it from a file.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::Args;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::experiment::{ExperimentBody, ExperimentOptions};
use super::files::reject_export_flags;
use super::sync::if_found;
use super::targeting::{Targeting, TargetingBody};
use super::{OutputOptions, read_json};
use crate::cli::input::{self, DateAs};
use crate::cli::target::Permission;
use crate::cli::{output, value_parsers};
use crate::client::{Api, PutCondition, SaveOptions};

#[derive(Debug, Args)]
pub(super) struct Put {
    /// Campaign ID of your choice
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// Read the whole campaign from a JSON file in the HTTP API's format; - reads stdin
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "payload", "everyone", "listed", "tag", "steps", "window", "priority", "group", "spacing", "show_on", "starts_at", "ends_at", "stop_after", "again",
        "name", "draft", "condition", "percent", "trigger", "trigger_match", "trigger_count", "trigger_delay", "trigger_expires", "record",
        "control", "goal", "goal_match", "goal_within", "remember", "personalize", "ignore_cap", "on_request", "manual", "visitors",
    ])]
    file: Option<PathBuf>,
    /// Content to show, as any JSON value
    #[arg(long, allow_hyphen_values = true, required_unless_present = "file", value_parser = value_parsers::payload)]
    payload: Option<Box<RawValue>>,
    /// Name to display in lists and in the console
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    name: Option<String>,
    /// Save the campaign without offering it; it stays a draft until `engage campaign launch`
    #[arg(long)]
    draft: bool,
    #[command(flatten)]
    targeting: Targeting,
    /// User attribute to store with each response, or '$event.NAME' for a property of the triggering event;
    /// can be repeated or comma-separated
    #[arg(long, value_name = "ATTRIBUTE", value_delimiter = ',', value_parser = value_parsers::text)]
    record: Vec<String>,
    #[command(flatten)]
    experiment: ExperimentOptions,
    /// Question whose answer follow-ups can test; can be repeated or comma-separated
    #[arg(long, value_name = "QUESTION", value_delimiter = ',', value_parser = value_parsers::text)]
    remember: Vec<String>,
    /// User attribute, or $event.NAME of the trigger's event, that replaces its placeholders in the payload; can be repeated or comma-separated
    #[arg(long, value_name = "ATTRIBUTE", value_delimiter = ',', value_parser = value_parsers::text)]
    personalize: Vec<String>,
    /// Neither wait for the global cap nor count towards it
    #[arg(long)]
    ignore_cap: bool,
    /// Let users open the campaign themselves, until they complete it or repeatedly
    #[arg(long, value_name = "MODE", value_parser = ["once", "repeat"])]
    on_request: Option<String>,
    /// Do not offer the campaign automatically; only a request or a link opens it
    #[arg(long)]
    manual: bool,
    /// Offer the campaign to signed-out visitors too
    #[arg(long)]
    visitors: bool,
    /// Number of steps [default: derived from a survey or tour payload, otherwise 1]
    #[arg(long, value_parser = input::whole::<u8>(1..=100))]
    steps: Option<u8>,
    /// Deliver once per user in each window of this length, such as 7d or "90 days" [default: once ever]
    #[arg(long, value_name = "DURATION", value_parser = input::window())]
    window: Option<String>,
    /// Priority from -100 to 100; higher is offered first [default: 0]
    #[arg(long, allow_negative_numbers = true, value_parser = input::whole::<i8>(-100..=100))]
    priority: Option<i8>,
    /// Group name; a user sees only one engagement of a group at a time
    #[arg(long)]
    group: Option<String>,
    /// Minimum time since another engagement of the group was shown
    #[arg(long, value_name = "DURATION", requires = "group", value_parser = input::period())]
    spacing: Option<String>,
    /// Offer only to devices whose context matches this condition, such as '{"platform":"ios"}' [default: web for a tour, otherwise all]
    #[arg(long, value_name = "JSON", value_parser = value_parsers::object)]
    show_on: Option<Map<String, Value>>,
    /// Start time, such as 2026-12-24T18:00:00Z or "24 Dec 2026 18:00 Europe/Berlin"
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::StartOfDay))]
    starts_at: Option<u64>,
    /// Time after which no further users are offered the campaign; a date includes that day
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::EndOfDay))]
    ends_at: Option<u64>,
    /// Stop offering to further users after this many completions
    #[arg(long, value_name = "COUNT", value_parser = input::whole(0..=u64::MAX))]
    stop_after: Option<u64>,
    /// Offer the campaign again to users who have already settled it
    #[arg(long)]
    again: bool,
    /// Print the result, warnings and errors without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Fail if the campaign has changed since `engage campaign definition` printed this ETag
    #[arg(long, value_name = "ETAG", value_parser = value_parsers::text)]
    if_match: Option<String>,
    /// Fail if the campaign exists
    #[arg(long, conflicts_with = "if_match")]
    create_only: bool,
    #[command(flatten)]
    options: OutputOptions,
}

/// The body of the PUT request. A struct, because a `Value` would sort the payload's fields.
#[derive(Serialize)]
struct CampaignBody<'a> {
    engagement: Engagement<'a>,
    #[serde(flatten)]
    targeting: TargetingBody<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    draft: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ignore_cap: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    on_request: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    automatic: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    visitors: Option<bool>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    record: Vec<String>,
    #[serde(flatten)]
    experiment: ExperimentBody,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remember: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    personalize: Vec<String>,
    starts_at: Option<u64>,
    // A `null` would remove the limit, and restart a campaign that has reached it.
    #[serde(skip_serializing_if = "Option::is_none")]
    ends_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stop_after: Option<Value>,
    again: bool,
}

#[derive(Serialize)]
struct Engagement<'a> {
    payload: Option<&'a RawValue>,
    steps: Option<u8>,
    window: Option<&'a str>,
    priority: Option<i8>,
    group: Option<&'a str>,
    spacing: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    show_on: Option<&'a Map<String, Value>>,
}

impl Put {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let mut body = self.body()?;
        let api = self.options.target.api(Permission::ManageCampaigns)?;
        let draft = self.as_draft(&api, &body).await?;
        let stays_draft = draft.is_some();
        body = draft.unwrap_or(body);
        let condition = if self.create_only { Some(PutCondition::Missing) } else { self.if_match.clone().map(PutCondition::Unchanged) };
        let options = SaveOptions { condition: condition.unwrap_or_default(), dry_run: self.dry_run };
        self.options.show(&api.save_campaign(&self.id, &body, &options).await?)?;
        if stays_draft {
            output::note(format_args!("the campaign is still a draft; hint: `engage campaign launch` launches it"));
        }
        if self.dry_run {
            output::note(format_args!("dry run: nothing was changed"));
        }
        Ok(())
    }

    /// Returns the body with `draft` set, if it does not have that field and the stored campaign is a draft.
    async fn as_draft(&self, api: &Api, body: &RawValue) -> anyhow::Result<Option<Box<RawValue>>> {
        // The node reports a body that is not an object.
        let Ok(mut fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(body.get()) else { return Ok(None) };
        if fields.contains_key("draft") {
            return Ok(None);
        }
        let stored = if_found(api.campaign(&self.id).await)?;
        if stored.is_none_or(|stored| stored.state != "draft") {
            return Ok(None);
        }
        fields.insert("draft".to_owned(), RawValue::TRUE);
        Ok(Some(to_raw_value(&fields)?))
    }

    fn body(&self) -> anyhow::Result<Box<RawValue>> {
        if let Some(file) = &self.file {
            let definition = read_json(file)?;
            reject_export_flags(file, &definition)?;
            return Ok(definition);
        }
        let engagement = Engagement {
            payload: self.payload.as_deref(),
            steps: self.steps,
            window: self.window.as_deref(),
            priority: self.priority,
            group: self.group.as_deref(),
            spacing: self.spacing.as_deref(),
            show_on: self.show_on.as_ref(),
        };
        Ok(to_raw_value(&CampaignBody {
            engagement,
            targeting: self.targeting.body()?,
            name: self.name.as_deref(),
            draft: self.draft.then_some(true),
            record: self.record.clone(),
            experiment: self.experiment.body(),
            remember: self.remember.clone(),
            personalize: self.personalize.clone(),
            ignore_cap: self.ignore_cap.then_some(true),
            on_request: self.on_request.as_deref(),
            automatic: self.manual.then_some(false),
            visitors: self.visitors.then_some(true),
            starts_at: self.starts_at,
            ends_at: self.ends_at,
            stop_after: self.stop_after.map(|count| json!({ "completed": count })),
            again: self.again,
        })?)
    }
}
