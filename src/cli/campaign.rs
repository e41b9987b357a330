//! `engage campaign`: begins, shows, edits and takes back what goes to many.

use std::cell::Cell;
use std::io::{Read as _, Write as _};
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand, value_parser};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::arguments::WrongCall;
use super::target::{Need, Target};
use super::waiting::{WaitLimit, may_pass};
use super::{output, pasted, people};
use crate::client::{Api, ApiError, Campaign, ManyItem};
use crate::config::Span;

/// Most people of one call.
const PEOPLE_MAX: usize = 10_000;
/// How long a node may be away while people are named.
const AWAY_MAX: Span = Span::from_secs(60);

#[derive(Debug, Args)]
pub(super) struct Campaigns {
    #[command(subcommand)]
    verb: CampaignVerb,
}

#[derive(Debug, Subcommand)]
enum CampaignVerb {
    /// Begin a campaign, or edit one: who has it on the screen gets the new payload
    Put(Box<Put>),
    /// Show all campaigns
    List(Seen),
    /// Show one, and how far it is
    Show(One),
    /// Name people for a campaign that is for those who are listed
    Add(Add),
    /// Offer it to nobody for a while
    Pause(One),
    /// Go on with one that is paused
    Resume(One),
    /// Take it back: nobody is offered it any more, and it goes from all screens
    End(One),
    /// Print what people have answered, a line for each
    Answers(Answers),
}

#[derive(Debug, Args)]
struct Put {
    /// Your name for it
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    /// All of it as the API takes it: a file of JSON, or - for standard input
    #[arg(long, value_name = "FILE", conflicts_with_all = [
        "payload", "everyone", "listed", "tag", "steps", "window", "priority", "group", "spacing", "starts_at", "ends_at", "stop_after", "again",
    ])]
    file: Option<PathBuf>,
    /// What to show, any JSON
    #[arg(long, allow_hyphen_values = true, required_unless_present = "file", value_parser = pasted::payload)]
    payload: Option<Box<RawValue>>,
    /// For everyone who is connected, or connects
    #[arg(long, group = "audience")]
    everyone: bool,
    /// For those whom `engage campaign add` names
    #[arg(long, group = "audience")]
    listed: bool,
    /// For those whose token has this tag; several values of a key: any of them, several keys: all
    #[arg(long, group = "audience", value_name = "KEY=VALUE", value_parser = tag)]
    tag: Vec<(String, String)>,
    /// How many steps it has [default: 1]
    #[arg(long, value_parser = value_parser!(u8).range(1..=100))]
    steps: Option<u8>,
    /// Each person gets it once in this time, like 7d [default: once for ever]
    #[arg(long, value_name = "DURATION")]
    window: Option<String>,
    /// -100 to 100; higher is offered first [default: 0]
    #[arg(long, allow_negative_numbers = true, value_parser = value_parser!(i8).range(-100..=100))]
    priority: Option<i8>,
    /// One of a group is on a person's screens at a time
    #[arg(long)]
    group: Option<String>,
    /// Not before so much time has passed since another one of its group was shown
    #[arg(long, value_name = "DURATION", requires = "group")]
    spacing: Option<String>,
    /// Nobody is offered it before; in ms since the epoch, or like 2026-12-24T18:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time)]
    starts_at: Option<u64>,
    /// Nobody new is offered it from then on
    #[arg(long, value_name = "TIME", value_parser = time)]
    ends_at: Option<u64>,
    /// Nobody new is offered it once so many have completed it
    #[arg(long, value_name = "COUNT")]
    stop_after: Option<u64>,
    /// Ask those again who have settled it
    #[arg(long)]
    again: bool,
    #[command(flatten)]
    seen: Seen,
}

/// What is put. Typed, since a `Value` would sort the payload's fields.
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
struct One {
    /// The campaign
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    #[command(flatten)]
    seen: Seen,
}

#[derive(Debug, Args)]
struct Add {
    /// The campaign
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    /// The people
    #[arg(value_parser = pasted::text)]
    users: Vec<String>,
    /// A list of people, one a line or the first column of a CSV; - for standard input
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
struct Answers {
    /// The campaign
    #[arg(allow_hyphen_values = true, value_parser = pasted::text)]
    id: String,
    /// As a table, for a spreadsheet
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
struct Seen {
    /// Print the answer as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Campaigns {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            CampaignVerb::Put(put) => {
                let campaign = put.seen.target.api(Need::Publish)?.put_campaign(&put.id, &put.body()?).await?;
                put.seen.show(&campaign)
            }
            CampaignVerb::List(seen) => {
                let all = seen.target.api(Need::SeeCampaigns)?.campaigns().await?;
                if seen.json { output::json(&all) } else { output::data(output::table(&rows(&all))) }
            }
            CampaignVerb::Show(one) => one.seen.show(&one.seen.target.api(Need::SeeCampaigns)?.campaign(&one.id).await?),
            CampaignVerb::Pause(one) => one.seen.show(&one.api()?.patch_campaign(&one.id, &json!({"paused": true})).await?),
            CampaignVerb::Resume(one) => one.seen.show(&one.api()?.patch_campaign(&one.id, &json!({"paused": false})).await?),
            CampaignVerb::End(one) => one.seen.show(&one.api()?.end_campaign(&one.id).await?),
            CampaignVerb::Add(add) => add.run().await,
            CampaignVerb::Answers(answers) => answers.run().await,
        }
    }
}

impl One {
    fn api(&self) -> anyhow::Result<Api> {
        self.seen.target.api(Need::Publish)
    }
}

impl Seen {
    fn show(&self, campaign: &Campaign) -> anyhow::Result<()> {
        campaign.warnings.iter().for_each(|warning| output::note(format_args!("warning: {warning}")));
        if self.json { output::json(campaign) } else { output::data(sentences(campaign)) }
    }
}

impl Put {
    fn body(&self) -> anyhow::Result<Box<RawValue>> {
        if let Some(file) = &self.file {
            let text = people::decoded(&contents(file)?).with_context(|| format!("{} can't be read", file.display()))?;
            let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
            return pasted::as_written(text).with_context(|| format!("{} is not JSON", file.display()));
        }
        let audience = match (self.everyone, self.listed) {
            (true, _) => json!("everyone"),
            (_, true) => json!("listed"),
            _ if self.tag.is_empty() => return Err(WrongCall("nobody is named; hint: --everyone, --listed or --tag plan=pro").into()),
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
            let (listed, heading) = people::read(&contents(file)?)?;
            if let Some(heading) = heading {
                output::note(format_args!("the first line, {heading:?}, is taken for a heading"));
            }
            if let Some(name) = listed.iter().find(|name| people::is_shortened(name)) {
                output::note(format_args!(
                    "warning: a spreadsheet has shortened some ids for good, such as {name}; hint: format that column as text, and save it again"
                ));
            }
            users.extend(listed);
        }
        if users.is_empty() {
            bail!("the list names nobody");
        }
        let api = self.target.api(Need::Publish)?;
        let (mut listed, mut known, mut refused) = (0, 0, 0);
        for part in users.chunks(PEOPLE_MAX) {
            let results = match self.list(&api, part).await {
                Err(error) if listed + known > 0 => {
                    let so_far = format!("{} of {} are listed so far, and it may be run again", listed + known, users.len());
                    return Err(error).context(so_far);
                }
                results => results?,
            };
            // The node names nobody whose id it can't read.
            for (user, item) in part.iter().zip(results) {
                match item.status.as_str() {
                    "listed" => listed += 1,
                    "duplicate" => known += 1,
                    _ => {
                        refused += 1;
                        output::note(format_args!("not listed: {user:?}: {}", item.detail.unwrap_or_default()));
                    }
                }
            }
        }
        output::read_or_not(output::data(format!("{} listed for {}, {known} were before", output::count(listed, "person"), self.id)))?;
        if refused > 0 {
            Err(anyhow::anyhow!("{refused} could not be listed; hint: run it again, those who are listed stay"))
        } else {
            Ok(())
        }
    }

    /// Names some of them, again while the node is away.
    async fn list(&self, api: &Api, users: &[String]) -> Result<Vec<ManyItem>, ApiError> {
        let is_told = Cell::new(false);
        let again = |error: &ApiError| {
            if may_pass(error) && !is_told.replace(true) {
                output::note(format_args!("trying again for up to {AWAY_MAX}: {error}"));
            }
            may_pass(error)
        };
        WaitLimit::new(AWAY_MAX).call(async || api.list_people(&self.id, users).await, again).await
    }
}

impl Answers {
    async fn run(&self) -> anyhow::Result<()> {
        let form = if self.csv { "text/csv" } else { "application/x-ndjson" };
        let mut answers = self.target.api(Need::Read)?.campaign_answers(&self.id, form).await?;
        let mut out = std::io::stdout().lock();
        if self.csv {
            // Without this mark, Excel misreads every letter beyond ASCII.
            out.write_all("\u{feff}".as_bytes())?;
        }
        while let Some(chunk) = answers.next().await.context("the answers broke off; hint: run it again")? {
            out.write_all(&chunk)?;
        }
        out.flush()?;
        Ok(())
    }
}

fn contents(file: &std::path::Path) -> anyhow::Result<Vec<u8>> {
    if file.as_os_str() == "-" {
        let mut all = Vec::new();
        std::io::stdin().lock().read_to_end(&mut all)?;
        return Ok(all);
    }
    std::fs::read(file).with_context(|| format!("{} can't be read", file.display()))
}

pub(super) fn tag(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .ok_or_else(|| "it is a key and a value, like plan=pro".to_owned())
}

/// Ms since the epoch, or a time as people write it.
pub(super) fn time(text: &str) -> Result<u64, String> {
    if let Ok(ms) = text.parse() {
        return Ok(ms);
    }
    let at = humantime::parse_rfc3339_weak(text).map_err(|_| "it is ms since the epoch, or like 2026-12-24T18:00:00Z".to_owned())?;
    let since = at.duration_since(std::time::UNIX_EPOCH).map_err(|_| "it lies before 1970".to_owned())?;
    u64::try_from(since.as_millis()).map_err(|_| "it lies too far ahead".to_owned())
}

/// Whom it is for, in a word or two.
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

fn rows(all: &[Campaign]) -> Vec<Vec<String>> {
    let head = ["CAMPAIGN", "STATE", "AUDIENCE", "OFFERED", "SHOWN", "COMPLETED", "OPEN"].map(str::to_owned).to_vec();
    let row = |campaign: &Campaign| {
        let totals = &campaign.totals;
        let counts = [totals.offered, totals.shown, totals.completed, totals.open].map(|count| count.to_string());
        [campaign.id.clone(), campaign.state.clone(), audience(campaign)].into_iter().chain(counts).collect()
    };
    std::iter::once(head).chain(all.iter().map(row)).collect()
}

fn sentences(campaign: &Campaign) -> String {
    let Campaign { id, state, revision, totals, .. } = campaign;
    let ended_by = campaign.ended_by.as_ref().map(|by| format!(" by {by}")).unwrap_or_default();
    let steps: Vec<String> = totals.steps.iter().map(ToString::to_string).collect();
    format!(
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
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_may_be_written_as_people_write_it() {
        assert_eq!(
            [time("1700000000000"), time("2023-11-14T22:13:20Z"), time("2023-11-14 22:13:20")],
            [const { Ok(1_700_000_000_000) }; 3]
        );
        assert!(time("tomorrow").is_err());
    }
}
