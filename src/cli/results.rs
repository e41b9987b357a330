//! `engage campaign answers`, `responses` and `summary`: print a campaign's results.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _, Write as _};

use anyhow::{Context as _, ensure};
use clap::Args;
use serde_json::{Map, Value};

use super::escape::{self, StreamEscaper};
use super::target::{Permission, Target};
use super::time_range::RangeOptions;
use super::{input, output, value_parsers};
use crate::client::results::WORKBOOK;
use crate::client::{Pieces, QuestionSummary, ResponseExport, ResponseSearch, Summary, SummaryGroup, SummaryOptions, SummaryQuery};

const REMOVED: &str = " (removed)";
const INTERRUPTED: &str = "the download was interrupted; hint: run the command again";
/// The maximum of `--top`, and its default with `--sort`.
const TOP_MAX: u16 = 500;
/// A workbook is a ZIP file, whose last record has this size and signature.
const ZIP_END_BYTES: usize = 22;
const ZIP_END_SIGNATURE: &[u8] = b"PK\x05\x06";

/// The arguments of a command that streams results.
#[derive(Debug, Args)]
pub(super) struct Download {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// Print CSV instead of JSON lines
    #[arg(long)]
    csv: bool,
    /// Print an Excel workbook, in which IDs and texts stay as they are; redirect it to a file
    #[arg(long, conflicts_with = "csv")]
    xlsx: bool,
    #[command(flatten)]
    target: Target,
}

/// The options that select responses.
#[derive(Debug, Args)]
struct Filter {
    #[command(flatten)]
    range: RangeOptions,
    /// Only responses that pass this condition on answers and attributes, such as '{"answer.nps":{"$lte":6},"plan":"pro"}'
    #[arg(long = "match", value_name = "JSON", value_parser = value_parsers::object)]
    condition: Option<Map<String, Value>>,
}

#[derive(Debug, Args)]
pub(super) struct Responses {
    #[command(flatten)]
    filter: Filter,
    /// Print only this many of the newest responses, newest first; 1 to 1000
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<u32>(1..=1_000))]
    limit: Option<u32>,
    /// Print the page after this cursor, which the previous page printed
    #[arg(long, value_name = "CURSOR", requires = "limit")]
    after: Option<String>,
    /// Only responses that changed in any way since this time, in the formats of --from
    #[arg(long, value_name = "TIME", value_parser = input::time(input::DateAs::StartOfDay))]
    changed_since: Option<u64>,
    /// With flags, append the columns late and duplicate to the CSV
    #[arg(long, value_parser = ["flags"], requires = "csv", conflicts_with = "xlsx")]
    columns: Option<String>,
    /// Add each response's topics, or its user's current name or email address; separate several with commas
    #[arg(long, value_name = "FIELDS", value_delimiter = ',', value_parser = ["topics", "name", "email"])]
    include: Vec<String>,
    /// Print JSON lines, which is the default
    #[arg(long = "json", conflicts_with_all = ["csv", "xlsx"])]
    _json: bool,
    #[command(flatten)]
    download: Download,
}

#[derive(Debug, Args)]
pub(super) struct Summarize {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    #[command(flatten)]
    filter: Filter,
    /// Group by period, in UTC
    #[arg(long, value_parser = ["day", "week", "month", "quarter"])]
    interval: Option<String>,
    /// Group by this attribute, such as plan, by '$variant', by '$topic', by the survey's language with '$lang', or by a question such as answer.nps
    #[arg(long, value_name = "ATTRIBUTE", value_parser = value_parsers::text)]
    by: Option<String>,
    /// Keep only this many values of --by, those with the most responses or the first ones of --sort
    #[arg(long, value_name = "COUNT", requires = "by", value_parser = input::whole::<u16>(1..=TOP_MAX))]
    top: Option<u16>,
    /// List the values of --by with the lowest score in the first rating question first
    #[arg(long, requires = "by", value_parser = ["score"])]
    sort: Option<String>,
    /// Count each value of this attribute, such as account.id, once in scores and shares
    #[arg(long, value_name = "ATTRIBUTE", value_parser = value_parsers::text)]
    unit: Option<String>,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Download {
    pub(super) async fn answers(&self) -> anyhow::Result<()> {
        let media_type = self.media_type()?;
        self.print(self.target.api(Permission::Read)?.campaign_answers(&self.id, media_type).await?).await
    }

    pub(super) async fn assignments(&self) -> anyhow::Result<()> {
        let media_type = self.media_type()?;
        self.print(self.target.api(Permission::Read)?.campaign_assignments(&self.id, media_type).await?).await
    }

    pub(super) async fn users(&self) -> anyhow::Result<()> {
        let media_type = self.media_type()?;
        let api = self.target.api(Permission::AnyRole)?;
        if api.campaign_status(&self.id).await?.campaign.audience != "listed" {
            let hint = "`engage campaign show` prints its audience";
            output::warnings(&[format!("campaign {} does not select its users by a list; hint: {hint}", self.id)]);
        }
        self.print(api.campaign_users(&self.id, media_type).await?).await
    }

    fn media_type(&self) -> anyhow::Result<&'static str> {
        if self.xlsx {
            ensure!(!io::stdout().is_terminal(), "a workbook cannot be shown in a terminal; hint: add `> results.xlsx`");
            return Ok(WORKBOOK);
        }
        Ok(if self.csv { "text/csv" } else { "application/x-ndjson" })
    }

    async fn print(&self, mut body: Pieces) -> anyhow::Result<()> {
        output::warnings(&body.warnings());
        if self.xlsx {
            print_workbook(&mut body).await?
        } else {
            self.print_text(&mut body).await?
        }
        if let Some(cursor) = body.cursor() {
            output::note(format_args!("there are more responses; for the next page, add --after {}", escape::line(&cursor)));
        }
        Ok(())
    }

    async fn print_text(&self, body: &mut Pieces) -> anyhow::Result<()> {
        let (mut out, mut escaper) = (io::stdout().lock(), StreamEscaper::default());
        if self.csv {
            // Without a byte order mark, Excel misreads non-ASCII characters.
            out.write_all("\u{feff}".as_bytes())?;
        }
        while let Some(chunk) = body.next().await.context(INTERRUPTED)? {
            out.write_all(&escaper.push(&chunk))?;
        }
        out.write_all(&escaper.finish())?;
        Ok(out.flush()?)
    }
}

async fn print_workbook(body: &mut Pieces) -> anyhow::Result<()> {
    ensure!(body.has_media_type(WORKBOOK), "the node cannot write workbooks; hint: upgrade it, or use --csv");
    let mut out = io::stdout().lock();
    let mut end = Vec::new();
    while let Some(chunk) = body.next().await.context(INTERRUPTED)? {
        out.write_all(&chunk)?;
        end.extend_from_slice(&chunk);
        end.drain(..end.len().saturating_sub(ZIP_END_BYTES));
    }
    out.flush()?;
    // A proxy can turn an aborted response into one that ends normally.
    ensure!(end.starts_with(ZIP_END_SIGNATURE), INTERRUPTED);
    Ok(())
}

impl Responses {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let (download, condition) = (&self.download, self.filter.condition.clone().map(Value::Object));
        let search = ResponseSearch { range: self.filter.range.range()?, condition, limit: self.limit, after: self.after.clone() };
        let export = ResponseExport { search, changed_since: self.changed_since, columns: self.columns.clone() };
        let include = (!self.include.is_empty()).then(|| self.include.join(","));
        let media_type = download.media_type()?;
        let api = download.target.api(Permission::Read)?;
        download.print(api.export_including(&download.id, &export, include.as_deref(), media_type).await?).await
    }
}

impl Summarize {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let query = SummaryQuery { range: self.filter.range.range()?, interval: self.interval.clone(), by: self.by.clone() };
        let condition = self.filter.condition.clone().map(Value::Object);
        let options = SummaryOptions { condition, top: self.top, sort: self.sort.clone(), unit: self.unit.clone() };
        let summary = self.target.api(Permission::Read)?.summary_with(&self.id, &query, &options).await?;
        output::warnings(&summary.warnings);
        if self.json {
            return output::data(escape::line(&serde_json::to_string(&summary)?));
        }
        // `--sort` leaves out the responses without a value.
        let has_responses = !summary.groups.is_empty() || summary.omitted.is_some_and(|count| count > 0);
        let is_unused = has_responses && summary.groups.iter().all(|group| group.value.is_none());
        if let Some(by) = self.by.as_ref().filter(|_| is_unused) {
            output::note(format_args!("warning: no response in this range has the attribute {by:?}"));
        }
        output::data(report(&summary, &query, &options))
    }
}

/// Formats the scores, the progress and the attribute names as paragraphs.
fn report(summary: &Summary, query: &SummaryQuery, options: &SummaryOptions) -> String {
    let has_stops = summary.groups.iter().filter_map(|group| group.tour.as_ref()).any(|tour| tour.users > 0);
    let mut paragraphs = vec![table(&if has_stops { stop_rows(summary, query) } else { score_rows(summary, query) })];
    paragraphs.extend(summary.omitted.map(|count| format!("{}: {count}", omitted_label(summary, options))));
    if !summary.progress.is_empty() {
        let mut rows = vec![cells(["QUESTION", "SKIPPED", "LEFT", "OPEN"])];
        for (id, progress) in &summary.progress {
            rows.push(vec![id.clone(), progress.skipped.to_string(), progress.left.to_string(), progress.open.to_string()]);
        }
        paragraphs.push(table(&rows));
    }
    if !summary.attributes.is_empty() {
        paragraphs.push(escape::line(&format!("attributes for --by: {}", summary.attributes.join(", "))));
    }
    paragraphs.join("\n\n")
}

/// Describes the responses that `omitted` counts. Those without a value have their own group, except with `--sort`.
fn omitted_label(summary: &Summary, options: &SummaryOptions) -> &'static str {
    if options.sort.is_none() {
        return "responses with other values";
    }
    let values: BTreeSet<_> = summary.groups.iter().map(|group| &group.value).collect();
    let lists_all_values = values.len() < usize::from(options.top.unwrap_or(TOP_MAX));
    if lists_all_values { "responses without a value" } else { "responses with other values or without a value" }
}

/// Returns the headings of the columns that identify a group.
fn key_headings(query: &SummaryQuery) -> impl Iterator<Item = String> {
    query.interval.iter().chain(&query.by).map(|name| name.to_uppercase())
}

fn key_cells(group: &SummaryGroup, query: &SummaryQuery) -> impl Iterator<Item = String> {
    let value = query.by.as_ref().map(|by| match &group.value {
        Some(value) if by.starts_with("$event.") => shorten(value),
        Some(value) => value.clone(),
        None => "(none)".to_owned(),
    });
    group.period.clone().into_iter().chain(value)
}

/// Cuts the middle out of a long value from a client, which would otherwise widen every row of the table.
fn shorten(value: &str) -> String {
    const END_CHARS: usize = 30;
    let chars: Vec<char> = value.chars().collect();
    if chars.len() <= 2 * END_CHARS + 1 {
        return value.to_owned();
    }
    chars[..END_CHARS].iter().chain(&['…']).chain(&chars[chars.len() - END_CHARS..]).collect()
}

/// Returns a heading and one row per group and stop of a tour.
fn stop_rows(summary: &Summary, query: &SummaryQuery) -> Vec<Vec<String>> {
    let headings = cells(["USERS", "COMPLETED", "DISMISSED", "STOP", "SEEN", "MISSING", "SKIPPED", "LEFT", "OPEN"]);
    let mut rows: Vec<Vec<String>> = vec![key_headings(query).chain(headings).collect()];
    for group in &summary.groups {
        let Some(tour) = &group.tour else { continue };
        for (number, stop) in (1..).zip(&tour.stops) {
            let counts = [tour.users, tour.completed, tour.dismissed, number, stop.seen, stop.missing, stop.skipped, stop.left, stop.open];
            rows.push(key_cells(group, query).chain(counts.map(|count| count.to_string())).collect());
        }
    }
    rows
}

/// Returns a heading and one row per group and question.
fn score_rows(summary: &Summary, query: &SummaryQuery) -> Vec<Vec<String>> {
    let keys = key_headings(query);
    let is_weighted = summary.groups.iter().any(|group| group.units.is_some());
    let figures = if is_weighted { cells(["UNITS", "SCORE", "SHARES"]) } else { cells(["SCORE", "COUNTS"]) };
    let mut rows: Vec<Vec<String>> = vec![keys.chain(cells(["RESPONSES", "QUESTION", "VALID", "INVALID"])).chain(figures).collect()];
    for group in &summary.groups {
        let start: Vec<String> = key_cells(group, query).chain([group.responses.to_string()]).collect();
        rows.extend(group.questions.iter().map(|(id, question)| [start.clone(), question_cells(id, question)].concat()));
        if group.questions.is_empty() {
            rows.push(start);
        }
    }
    rows
}

fn question_cells(id: &str, question: &QuestionSummary) -> Vec<String> {
    let mut figures: Vec<(&String, String)> = match &question.shares {
        Some(shares) => shares.iter().map(|(label, share)| (label, format!("{:.1}%", 100.0 * share))).collect(),
        None => question.counts.iter().map(|(label, count)| (label, count.to_string())).collect(),
    };
    // Ratings sort as numbers, so that 10 follows 9.
    figures.sort_by_key(|(label, _)| label.parse::<u32>().ok());
    let mark = |label: &String| if question.removed_choices.contains(label) { REMOVED } else { "" };
    let figures: Vec<String> = figures.iter().map(|(label, figure)| format!("{label}={figure}{}", mark(label))).collect();
    let score = question.score.map_or_else(|| "-".to_owned(), |score| score.to_string());
    let name = id.to_owned() + if question.removed { REMOVED } else { "" };
    let mut row = vec![name, question.count.to_string(), question.invalid.to_string()];
    row.extend(question.units.map(|units| units.to_string()));
    row.extend([score, figures.join(" ")]);
    row
}

fn cells<const N: usize>(texts: [&str; N]) -> Vec<String> {
    texts.map(str::to_owned).to_vec()
}

fn table(rows: &[Vec<String>]) -> String {
    let escaped: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(String::as_str).map(escape::line).collect()).collect();
    output::table(&escaped)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn long_value_keeps_both_ends() {
        assert_eq!(shorten(&"é".repeat(61)), "é".repeat(61));
        assert_eq!(shorten(&("é".repeat(200) + &"z".repeat(200))), "é".repeat(30) + "…" + &"z".repeat(30));
    }

    #[test]
    fn report_lists_the_stops_of_a_tour() {
        let stop = |seen: u64, missing: u64| json!({"seen": seen, "missing": missing, "skipped": 0, "left": missing, "open": 0});
        let tour = json!({"users": 5, "completed": 4, "dismissed": 1, "stops": [stop(5, 0), stop(4, 1)]});
        let group = json!({"period": null, "value": "pro", "responses": 5, "questions": {}, "tour": tour});
        let summary = serde_json::from_value(json!({"groups": [group], "attributes": [], "progress": {}})).unwrap();
        let expected = [
            "PLAN  USERS  COMPLETED  DISMISSED  STOP  SEEN  MISSING  SKIPPED  LEFT  OPEN",
            "pro   5      4          1          1     5     0        0        0     0",
            "pro   5      4          1          2     4     1        0        1     0",
        ];
        let query = SummaryQuery { by: Some("plan".to_owned()), ..SummaryQuery::default() };
        assert_eq!(report(&summary, &query, &SummaryOptions::default()), expected.join("\n"));
        assert_eq!(serde_json::to_value(&summary).unwrap()["groups"][0]["tour"], tour);
    }

    #[test]
    fn weighted_report_has_units_and_shares() {
        let nps = json!({"count": 9, "invalid": 0, "counts": {"10": 8, "6": 1}, "score": 0.0, "units": 2, "shares": {"10": 0.5, "6": 0.5}});
        let group = json!({"period": null, "value": null, "responses": 9, "units": 2, "questions": {"nps": nps}});
        let summary = serde_json::from_value(json!({"groups": [group], "attributes": [], "progress": {}})).unwrap();
        let expected = [
            "RESPONSES  QUESTION  VALID  INVALID  UNITS  SCORE  SHARES",
            "9          nps       9      0        2      0      6=50.0% 10=50.0%",
        ];
        assert_eq!(report(&summary, &SummaryQuery::default(), &SummaryOptions::default()), expected.join("\n"));
    }

    #[test]
    fn report_sorts_ratings_and_escapes_values() {
        let nps = json!({"count": 3, "invalid": 1, "counts": {"10": 1, "9": 2}, "score": -4.5});
        let summary = json!({
            "groups": [{"period": "2027-01", "value": null, "responses": 1, "questions": {}},
                       {"period": "2027-01", "value": "p\u{1b}", "responses": 4, "questions": {"nps": nps}}],
            "attributes": ["plan"],
            "progress": {"nps": {"skipped": 0, "left": 7, "open": 3}},
        });
        let query = SummaryQuery { interval: Some("month".to_owned()), by: Some("plan".to_owned()), ..SummaryQuery::default() };
        let expected = [
            "MONTH    PLAN     RESPONSES  QUESTION  VALID  INVALID  SCORE  COUNTS",
            "2027-01  (none)   1",
            "2027-01  p\\u001b  4          nps       3      1        -4.5   9=2 10=1",
            "",
            "QUESTION  SKIPPED  LEFT  OPEN",
            "nps       0        7     3",
            "",
            "attributes for --by: plan",
        ];
        assert_eq!(report(&serde_json::from_value(summary).unwrap(), &query, &SummaryOptions::default()), expected.join("\n"));
    }
}
