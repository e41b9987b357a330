//! The options of `engage campaign put` that select who gets a campaign, and when.

use clap::Args;
use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::cli::arguments::UsageError;
use crate::cli::{input, value_parsers};
use crate::config::Span;

// The options that `engage audience estimate` shares. A doc comment would replace the help of both commands.
#[derive(Debug, Args)]
pub(in crate::cli) struct AudienceOptions {
    /// Target every user who is connected or connects later
    #[arg(long, group = "audience")]
    everyone: bool,
    /// Target the users added with `engage campaign add`
    #[arg(long, group = "audience")]
    listed: bool,
    /// Target users whose token has this tag; can be repeated. Every key must match one of its values
    #[arg(long, group = "audience", value_name = "KEY=VALUE", value_parser = tag)]
    tag: Vec<(String, String)>,
    /// Target users whose attributes and tags match this condition, such as '{"seats":{"$gt":5}}'
    #[arg(long = "match", group = "audience", value_name = "JSON", value_parser = value_parsers::object)]
    condition: Option<Map<String, Value>>,
    /// Limit the campaign to this percentage of the audience, such as 10 or 2.5%; raising it keeps the selected users
    #[arg(long, allow_negative_numbers = true, value_parser = input::percent())]
    pub percent: Option<f64>,
}

#[derive(Debug, Args)]
pub(super) struct Targeting {
    #[command(flatten)]
    selection: AudienceOptions,
    /// Offer the campaign only after the user has sent this event
    #[arg(long, value_name = "EVENT", value_parser = value_parsers::text)]
    trigger: Option<String>,
    /// Count only events whose properties match this condition, such as '{"total":{"$gt":50}}'
    #[arg(long, value_name = "JSON", requires = "trigger", value_parser = value_parsers::object)]
    trigger_match: Option<Map<String, Value>>,
    /// Number of matching events required [default: 1]
    #[arg(long, value_name = "COUNT", requires = "trigger", value_parser = input::whole::<u16>(1..=1_000))]
    trigger_count: Option<u16>,
    /// Time from the last required event to the offer [default: 0s]
    #[arg(long, value_name = "DURATION", requires = "trigger", value_parser = input::span())]
    trigger_delay: Option<Span>,
    /// If the campaign is not shown within this time, it waits for the next matching event [default: 1h, or 7d if your backend sent the event and the user is away]
    #[arg(long, value_name = "DURATION", requires = "trigger", value_parser = input::span())]
    trigger_expires: Option<Span>,
}

/// The targeting fields of the PUT request.
#[derive(Serialize)]
pub(super) struct TargetingBody<'a> {
    audience: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    percent: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trigger: Option<TriggerBody<'a>>,
}

#[derive(Serialize)]
struct TriggerBody<'a> {
    event: &'a str,
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    condition: Option<&'a Map<String, Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    delay: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires: Option<String>,
}

impl Targeting {
    pub(super) fn body(&self) -> Result<TargetingBody<'_>, UsageError> {
        let trigger = self.trigger.as_deref().map(|event| TriggerBody {
            event,
            condition: self.trigger_match.as_ref(),
            count: self.trigger_count,
            delay: self.trigger_delay.map(|span| span.to_string()),
            expires: self.trigger_expires.map(|span| span.to_string()),
        });
        Ok(TargetingBody { audience: self.selection.audience()?, percent: self.selection.percent, trigger })
    }
}

impl AudienceOptions {
    pub(in crate::cli) fn audience(&self) -> Result<Value, UsageError> {
        if self.everyone {
            return Ok(json!("everyone"));
        }
        if self.listed {
            return Ok(json!("listed"));
        }
        if let Some(condition) = &self.condition {
            return Ok(json!({ "match": condition }));
        }
        if self.tag.is_empty() {
            return Err(UsageError("no audience given; hint: use --everyone, --listed or --tag plan=pro, or --match with a condition"));
        }
        let mut tags = Map::new();
        for (key, value) in &self.tag {
            if let Some(values) = tags.entry(key).or_insert_with(|| json!([])).as_array_mut() {
                values.push(json!(value));
            }
        }
        Ok(json!({ "tags": tags }))
    }
}

pub(in crate::cli) fn tag(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or_else(|| "expected KEY=VALUE, such as plan=pro".to_owned())
}
