//! `engage campaign finished`: marks users who finished a campaign in another tool.
//!
//! Nothing is written until every doubt is settled: those about the file, and those that a dry run raises.

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;

use anyhow::bail;
use clap::{Args, ValueEnum};
use serde::Serialize;
use serde_json::{Value, json};

use super::OutputOptions;
use super::add::BATCH_USERS_MAX;
use crate::cli::polling::with_retries;
use crate::cli::progress::BatchProgress;
use crate::cli::target::Permission;
use crate::cli::user_list::{self, ListFile, ListOptions};
use crate::cli::{confirmation, output, value_parsers};
use crate::client::Api;
use crate::lists::{Answers, DateOrder, Purpose, Rejection};
use crate::util::clock;

#[derive(Debug, Args)]
pub(super) struct Finished {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// User IDs to mark
    #[arg(value_parser = value_parsers::text)]
    users: Vec<String>,
    /// File of user IDs, one per line or in a CSV with an optional date column; times without a zone are in UTC;
    /// - reads stdin
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    list_options: ListOptions,
    /// Use only the rows with this value, as in status=completed; repeat it for more values, and write status=* for any
    #[arg(long = "where", value_name = "COLUMN=VALUE", requires = "file")]
    filters: Vec<String>,
    /// Mark every row, even if a column seems to show who did not finish
    #[arg(long, requires = "file", conflicts_with = "filters")]
    all_rows: bool,
    /// Column of the finish dates, as a header or a number from 1, or `none` [default: the only column of dates, if it
    /// has a header such as `completed_at`]
    #[arg(long, value_name = "NAME|NUMBER", requires = "file")]
    date_column: Option<String>,
    /// How to read a date like 03/12/2026 [default: the order that the other dates prove]
    #[arg(long, value_enum, value_name = "ORDER", requires = "file")]
    date_order: Option<DateOrder>,
    /// How to treat a date that is earlier than the user's imported one [default: ask, or fail without a terminal]
    #[arg(long, value_enum, value_name = "ACTION", requires = "file")]
    earlier_dates: Option<EarlierDates>,
    /// Mark the users even if follow-ups of the campaign may then select them
    #[arg(long)]
    allow_follow_ups: bool,
    /// Remove these users' marks, whatever their dates; real completions stay
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum EarlierDates {
    Skip,
    Replace,
}

struct Entry {
    user: String,
    at: Option<u64>,
}

impl Entry {
    fn to_json(&self) -> Value {
        self.at.map_or_else(|| json!(self.user), |at| json!({"user": self.user, "at": at}))
    }
}

/// The effects of an import that need a decision.
#[derive(Default)]
struct Effects {
    /// How many users have a later imported date.
    backdated: u64,
    follow_ups: BTreeSet<String>,
}

#[derive(Default, Serialize)]
struct Report {
    marked: u64,
    unchanged: u64,
    rejected: Vec<Rejection>,
    warnings: Vec<String>,
}

impl Finished {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::ManageCampaigns)?;
        let mut report = Report::default();
        let entries = self.entries(&api, &mut report.rejected).await?;
        if entries.is_empty() && report.rejected.is_empty() {
            bail!("the list contains no users");
        }
        let mut earlier_dates = EarlierDates::Skip;
        if !self.undo && !entries.is_empty() {
            user_list::report_known(&api, &entries.iter().map(|entry| entry.user.as_str()).collect::<Vec<_>>()).await?;
            let effects = self.dry_run(&api, &entries).await?;
            earlier_dates = self.decide_earlier_dates(effects.backdated)?;
            self.confirm_follow_ups(&effects.follow_ups)?;
        }
        let sent = self.send(&api, &entries, earlier_dates, &mut report).await;
        user_list::report_rejections("rejected", &report.rejected);
        output::warnings(&report.warnings);
        sent?;
        let verb = if self.undo { "no longer marked" } else { "marked" };
        let summary = format!("{} {verb} as finished in {}, {} unchanged", output::count(report.marked, "user"), self.id, report.unchanged);
        output::ignore_broken_pipe(if self.options.json { output::json(&report) } else { output::data(summary) })?;
        if report.unchanged > 0 && !self.undo {
            output::note(format_args!("unchanged users were already marked with the same or a later date, or have seen the campaign here"));
        }
        user_list::fail_if_rejected(&report.rejected)
    }

    /// Returns the distinct users of the file and the arguments. Rows without a valid date go to `rejected`.
    async fn entries(&self, api: &Api, rejected: &mut Vec<Rejection>) -> anyhow::Result<Vec<Entry>> {
        let mut entries: Vec<Entry> = Vec::new();
        if let Some(file) = &self.file {
            let purpose = if self.undo { Purpose::Ids } else { Purpose::Finished { now_ms: clock::wall_ms() } };
            let answers = Answers {
                filters: self.filters.clone(),
                uses_all_rows: self.all_rows,
                date_column: self.date_column.clone(),
                date_order: self.date_order,
                ..self.list_options.answers()
            };
            let list = ListFile::open(file, purpose, answers)?.read_and_check(api).await?;
            entries.extend(list.users().map(|user| Entry { user: user.id.to_owned(), at: user.at }));
            *rejected = list.rejected;
        }
        entries.extend(self.users.iter().map(|user| Entry { user: user.clone(), at: None }));
        let mut seen = HashSet::new();
        entries.retain(|entry| seen.insert(entry.user.clone()));
        Ok(entries)
    }

    async fn dry_run(&self, api: &Api, entries: &[Entry]) -> anyhow::Result<Effects> {
        let mut effects = Effects::default();
        for batch in entries.chunks(BATCH_USERS_MAX) {
            let users: Vec<Value> = batch.iter().map(Entry::to_json).collect();
            let reply = with_retries(async || api.try_mark_finished(&self.id, &users).await).await?;
            effects.backdated += reply.backdated;
            effects.follow_ups.extend(reply.follow_ups);
        }
        Ok(effects)
    }

    fn decide_earlier_dates(&self, backdated: u64) -> anyhow::Result<EarlierDates> {
        if backdated == 0 || self.earlier_dates.is_some() {
            return Ok(self.earlier_dates.unwrap_or(EarlierDates::Skip));
        }
        let doubt = format!("an earlier import has a later date than this list for {}", output::count(backdated, "user"));
        if !confirmation::is_interactive() {
            bail!(
                "{doubt}\nnothing was done; hint: pass --earlier-dates skip to keep the later dates, or --earlier-dates replace if this \
                 list corrects them"
            );
        }
        output::note(format_args!("{doubt}"));
        let request = "Enter skip to keep the later dates, replace if this list corrects them";
        user_list::prompt(request, |typed| EarlierDates::from_str(typed, true))
    }

    fn confirm_follow_ups(&self, follow_ups: &BTreeSet<String>) -> anyhow::Result<()> {
        if follow_ups.is_empty() || self.allow_follow_ups {
            return Ok(());
        }
        let names: Vec<String> = follow_ups.iter().map(|id| format!("{id:?}")).collect();
        let doubt = format!(
            "these follow-ups may select the imported users, however long ago they finished: {}\n\
             to leave them out, let each audience also test an answer, or a completion time after the imported ones",
            names.join(", ")
        );
        if !confirmation::is_interactive() {
            bail!("{doubt}\nnothing was done; hint: edit the follow-ups, or pass --allow-follow-ups");
        }
        output::note(format_args!("{doubt}"));
        confirmation::ask()
    }

    async fn send(&self, api: &Api, entries: &[Entry], earlier_dates: EarlierDates, report: &mut Report) -> anyhow::Result<()> {
        let keeps_later = earlier_dates == EarlierDates::Skip;
        let mut progress = BatchProgress::new(entries.len(), "users done");
        for batch in entries.chunks(BATCH_USERS_MAX) {
            let users: Vec<Value> = batch.iter().map(Entry::to_json).collect();
            let reply = with_retries(async || api.mark_finished(&self.id, &users, self.undo, keeps_later).await).await;
            let reply = reply.map_err(|error| progress.explain(error))?;
            for (entry, item) in batch.iter().zip(reply.results) {
                match item.status.as_str() {
                    "marked" => report.marked += 1,
                    "unchanged" => report.unchanged += 1,
                    _ => report.rejected.push(Rejection { user: entry.user.clone(), detail: item.detail.unwrap_or_default() }),
                }
            }
            for warning in reply.warnings {
                if !report.warnings.contains(&warning) {
                    report.warnings.push(warning);
                }
            }
            progress.advance(batch.len());
        }
        Ok(())
    }
}
