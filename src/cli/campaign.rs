//! `engage campaign`: creates, shows, edits, ends and deletes campaigns.

use std::cell::Cell;
use std::io::Read as _;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::arguments::UsageError;
use super::input::{self, DateAs};
use super::results::{Download, Responses, Summarize};
use super::target::{Need, Target};
use super::user_list::ListOptions;
use super::waiting::{WaitLimit, is_transient};
use super::{encoding, output, pasted};
use crate::client::{Api, ApiError, Campaign, CampaignStatus, ManyItem, ResponseStorage};
use crate::config::Span;

/// The maximum number of users per request.
const BATCH_USERS_MAX: usize = 10_000;
/// How long to retry an unavailable node while adding users.
const RETRY_TIMEOUT: Span = Span::from_secs(60);
/// The percentage of the response store's limit at which `list` prints a warning.
const STORAGE_WARNING_PERCENT: u64 = 80;

#[derive(Debug, Args)]
pub(super) struct Campaigns {
    #[command(subcommand)]
    verb: CampaignVerb,
}

#[derive(Debug, Subcommand)]
enum CampaignVerb {
    /// Create or edit a campaign; devices that are showing it receive the new payload
    Put(Box<Put>),
    /// List all campaigns
    List(OutputOptions),
    /// Show a campaign and its totals
    Show(CampaignArgs),
    /// Add users to a campaign created with --listed
    Add(Add),
    /// Pause a campaign, stopping all offers
    Pause(CampaignArgs),
    /// Resume a paused campaign
    Resume(CampaignArgs),
    /// End a campaign and withdraw it from all devices; without --keep-results, this is the same as `delete`
    End(End),
    /// Delete a campaign and withdraw it from all devices; its results are removed after outcomes.keep
    Delete(CampaignArgs),
    /// Print survey answers, one line per user
    Answers(Download),
    /// Print the responses of all rounds, one per line
    Responses(Responses),
    /// Show counts and scores, optionally by period and attribute
    Summary(Summarize),
}

#[derive(Debug, Args)]
struct Put {
    /// Campaign ID of your choice
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    /// Read the whole campaign from a JSON file in the HTTP API's format; - reads stdin
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "payload", "everyone", "listed", "tag", "steps", "window", "priority", "group", "spacing", "starts_at", "ends_at", "stop_after", "again",
    ])]
    file: Option<PathBuf>,
    /// Content to show, as any JSON value
    #[arg(long, allow_hyphen_values = true, required_unless_present = "file", value_parser = pasted::payload)]
    payload: Option<Box<RawValue>>,
    /// Target every user who is connected or connects later
    #[arg(long, group = "audience")]
    everyone: bool,
    /// Target the users added with `engage campaign add`
    #[arg(long, group = "audience")]
    listed: bool,
    /// Target users whose token has this tag; can be repeated. Every key must match one of its values
    #[arg(long, group = "audience", value_name = "KEY=VALUE", value_parser = tag)]
    tag: Vec<(String, String)>,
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
    #[command(flatten)]
    options: OutputOptions,
}

/// The body of the PUT request. A struct, because a `Value` would sort the payload's fields.
#[derive(Serialize)]
struct CampaignBody<'a> {
    engagement: Engagement<'a>,
    audience: Value,
    starts_at: Option<u64>,
    ends_at: Option<u64>,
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
}

#[derive(Debug, Args)]
struct CampaignArgs {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Debug, Args)]
struct Add {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    /// User IDs to add
    #[arg(value_parser = pasted::text)]
    users: Vec<String>,
    /// File of user IDs, one per line or in a column of a CSV; - reads stdin
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    list_options: ListOptions,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
struct End {
    /// Keep the results until the campaign is deleted; its ID cannot be reused until then
    #[arg(long)]
    keep_results: bool,
    #[command(flatten)]
    campaign: CampaignArgs,
}

#[derive(Debug, Args)]
struct OutputOptions {
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Campaigns {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            CampaignVerb::Put(put) => {
                let campaign = put.options.target.api(Need::Publish)?.put_campaign_with_status(&put.id, &put.body()?).await?;
                put.options.show(&campaign)
            }
            CampaignVerb::List(options) => {
                let list = options.target.api(Need::SeeCampaigns)?.campaign_list().await?;
                output::warnings(&list.warnings);
                output::warnings(list.storage.and_then(storage_warning).as_slice());
                if options.json { output::json(&list.campaigns) } else { output::data(output::table(&rows(&list.campaigns))) }
            }
            CampaignVerb::Show(one) => one.options.show(&one.options.target.api(Need::SeeCampaigns)?.campaign_status(&one.id).await?),
            CampaignVerb::Pause(one) => one.options.show(&one.api()?.patch_campaign_with_status(&one.id, &json!({"paused": true})).await?),
            CampaignVerb::Resume(one) => {
                one.options.show(&one.api()?.patch_campaign_with_status(&one.id, &json!({"paused": false})).await?)
            }
            CampaignVerb::End(End { keep_results: true, campaign: one }) => one.options.show(&one.api()?.stop_campaign(&one.id).await?),
            // Scripts rely on `end` to free the ID for the next `put`.
            CampaignVerb::End(End { keep_results: false, campaign: one }) | CampaignVerb::Delete(one) => one.delete().await,
            CampaignVerb::Add(add) => add.run().await,
            CampaignVerb::Answers(download) => download.answers().await,
            CampaignVerb::Responses(responses) => responses.run().await,
            CampaignVerb::Summary(summary) => summary.run().await,
        }
    }
}

impl CampaignArgs {
    fn api(&self) -> anyhow::Result<Api> {
        self.options.target.api(Need::Publish)
    }

    async fn delete(&self) -> anyhow::Result<()> {
        let status = self.api()?.delete_campaign(&self.id).await?;
        // The totals show whether there may be results if the node does not report the number of responses.
        if status.responses.map_or(status.campaign.totals.shown > 0, |count| count > 0) {
            output::note(format_args!(
                "warning: the campaign is deleted, and its results will be removed after outcomes.keep or when its ID is reused; hint: save them with `engage campaign responses {} --csv`; `end --keep-results` ends a campaign without deleting it",
                self.id
            ));
        }
        self.options.show(&status)
    }
}

impl OutputOptions {
    fn show(&self, status: &CampaignStatus) -> anyhow::Result<()> {
        output::warnings(&status.campaign.warnings);
        if self.json { output::json(status) } else { output::data(sentences(status)) }
    }
}

impl Put {
    fn body(&self) -> anyhow::Result<Box<RawValue>> {
        if let Some(file) = &self.file {
            let text = encoding::decode(&contents(file)?).with_context(|| format!("cannot read {}", file.display()))?;
            return pasted::as_written(&text).with_context(|| format!("{} is not JSON", file.display()));
        }
        let audience = match (self.everyone, self.listed) {
            (true, _) => json!("everyone"),
            (_, true) => json!("listed"),
            _ if self.tag.is_empty() => {
                return Err(UsageError("no audience given; hint: use --everyone, --listed or --tag plan=pro").into());
            }
            _ => {
                let mut tags = Map::new();
                for (key, value) in &self.tag {
                    if let Some(values) = tags.entry(key).or_insert_with(|| json!([])).as_array_mut() {
                        values.push(json!(value));
                    }
                }
                json!({ "tags": tags })
            }
        };
        let engagement = Engagement {
            payload: self.payload.as_deref(),
            steps: self.steps,
            window: self.window.as_deref(),
            priority: self.priority,
            group: self.group.as_deref(),
            spacing: self.spacing.as_deref(),
        };
        let stop_after = self.stop_after.map(|count| json!({ "completed": count }));
        let (starts_at, ends_at, again) = (self.starts_at, self.ends_at, self.again);
        Ok(to_raw_value(&CampaignBody { engagement, audience, starts_at, ends_at, stop_after, again })?)
    }
}

impl Add {
    async fn run(&self) -> anyhow::Result<()> {
        let mut users = self.users.clone();
        if let Some(file) = &self.file {
            users.extend(self.list_options.read(&contents(file)?)?);
        }
        if users.is_empty() {
            bail!("the list contains no users");
        }
        let api = self.target.api(Need::Publish)?;
        let (mut listed, mut known, mut rejected) = (0, 0, 0);
        for part in users.chunks(BATCH_USERS_MAX) {
            let results = match self.list(&api, part).await {
                Err(error) if listed + known > 0 => {
                    let so_far = format!("{} of {} users added so far; it is safe to run the command again", listed + known, users.len());
                    return Err(error).context(so_far);
                }
                results => results?,
            };
            // Match results by position: the node omits the user ID from a result if the ID is invalid.
            for (user, item) in part.iter().zip(results) {
                match item.status.as_str() {
                    "listed" => listed += 1,
                    "duplicate" => known += 1,
                    _ => {
                        rejected += 1;
                        output::note(format_args!("cannot add {user:?}: {}", item.detail.unwrap_or_default()));
                    }
                }
            }
        }
        output::ignore_broken_pipe(output::data(format!(
            "{} added to {}, {known} already listed",
            output::count(listed, "user"),
            self.id
        )))?;
        if rejected > 0 {
            Err(anyhow::anyhow!("{rejected} could not be added; hint: run the command again, users who were added stay listed"))
        } else {
            Ok(())
        }
    }

    /// Adds one batch of users, retrying while the node is unavailable.
    async fn list(&self, api: &Api, users: &[String]) -> Result<Vec<ManyItem>, ApiError> {
        let is_told = Cell::new(false);
        let again = |error: &ApiError| {
            if is_transient(error) && !is_told.replace(true) {
                output::note(format_args!("retrying for up to {RETRY_TIMEOUT}: {error}"));
            }
            is_transient(error)
        };
        WaitLimit::new(RETRY_TIMEOUT).call(async || api.list_people(&self.id, users).await, again).await
    }
}

fn contents(file: &std::path::Path) -> anyhow::Result<Vec<u8>> {
    if file.as_os_str() == "-" {
        let mut all = Vec::new();
        std::io::stdin().lock().read_to_end(&mut all)?;
        return Ok(all);
    }
    std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))
}

pub(super) fn tag(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or_else(|| "expected KEY=VALUE, such as plan=pro".to_owned())
}

/// Formats the audience for display.
fn audience(campaign: &Campaign) -> String {
    match &campaign.audience {
        Value::String(word) => word.clone(),
        other => {
            let tags = other["tags"].as_object().cloned().unwrap_or_default();
            let any_of = |values: &Value| values.as_array().into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>().join("|");
            tags.iter().map(|(key, values)| format!("{key}={}", any_of(values))).collect::<Vec<_>>().join(" ")
        }
    }
}

fn storage_warning(storage: ResponseStorage) -> Option<String> {
    let percent = storage.bytes.saturating_mul(100) / storage.max_bytes.max(1);
    let state = match percent {
        _ if storage.full => "full, so campaigns that collect responses are not offered to more users".to_owned(),
        STORAGE_WARNING_PERCENT.. => format!("{percent}% full"),
        _ => return None,
    };
    Some(format!("the response store is {state}; hint: export and delete old campaigns, or raise responses.max_bytes"))
}

fn rows(all: &[CampaignStatus]) -> Vec<Vec<String>> {
    let head = ["CAMPAIGN", "STATE", "AUDIENCE", "OFFERED", "SHOWN", "COMPLETED", "OPEN", "RESPONSES", "NOTE"].map(str::to_owned).to_vec();
    let row = |status: &CampaignStatus| {
        let campaign = &status.campaign;
        let totals = &campaign.totals;
        let counts = [totals.offered, totals.shown, totals.completed, totals.open].map(|count| count.to_string());
        let responses = status.responses.map_or_else(|| "-".to_owned(), |count| count.to_string());
        let deleted = status.deleted_at.map(|_| "deleted".to_owned());
        let note = deleted.or_else(|| status.blocked_by.as_ref().map(|cause| format!("blocked by {cause}")));
        [campaign.id.clone(), campaign.state.clone(), audience(campaign)].into_iter().chain(counts).chain([responses]).chain(note).collect()
    };
    std::iter::once(head).chain(all.iter().map(row)).collect()
}

fn sentences(status: &CampaignStatus) -> String {
    let campaign = &status.campaign;
    let Campaign { id, state, revision, totals, .. } = campaign;
    let ended_by = campaign.ended_by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
    let steps: Vec<String> = totals.steps.iter().map(ToString::to_string).collect();
    let mut text = format!(
        "{id}: {state}{ended_by}, revision {revision}, for {}\noffered {}, shown {}, steps {}, completed {}, dismissed {}\nwaiting {}, open {}, expired {}, withdrawn {}, dropped {}",
        audience(campaign),
        totals.offered,
        totals.shown,
        steps.join("/"),
        totals.completed,
        totals.dismissed,
        totals.waiting,
        totals.open,
        totals.expired,
        totals.withdrawn,
        totals.dropped,
    );
    text.extend(status.responses.map(|count| format!("\nresponses {count}")));
    text.extend(status.blocked_by.as_ref().map(|cause| format!("\nblocked by {cause}: not offered to more users")));
    text.extend(status.deleted_at.map(|at| format!("\ndeleted at {}", output::time(at))));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_warning_starts_at_80_percent() {
        let warning =
            |bytes: u64| storage_warning(serde_json::from_value(json!({"bytes": bytes, "max_bytes": 100, "full": bytes >= 100})).unwrap());
        assert_eq!(warning(79), None);
        assert!(warning(80).unwrap().contains("80% full") && warning(100).unwrap().contains("not offered"));
    }
}
