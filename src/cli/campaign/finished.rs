//! `engage campaign finished`: marks users who finished a campaign in another tool.

use std::collections::HashSet;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};

use super::add::BATCH_USERS_MAX;
use super::{OutputOptions, contents};
use crate::cli::polling::with_retries;
use crate::cli::progress::ProgressDisplay;
use crate::cli::target::Permission;
use crate::cli::user_list::{DateOptions, ListOptions};
use crate::cli::{escape, output, value_parsers};
use crate::util::clock;

/// How many rejected rows are printed on stderr. `--json` has all of them.
const SHOWN_REJECTIONS_MAX: usize = 50;
/// The start of the node's warning about the backdated users of one batch.
const BATCH_BACKDATED_WARNING: &str = "`at` ";
const NO_KNOWN_USER: &str = "warning: this list has no known user, so the IDs may be the other tool's own, or the users have not \
    connected yet; hint: if the IDs are wrong, run again with --undo, then pass --column with the IDs that your app sends";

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
    #[command(flatten)]
    date_options: DateOptions,
    /// Remove these users' marks, whatever their dates; real completions stay
    #[arg(long)]
    undo: bool,
    #[command(flatten)]
    options: OutputOptions,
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

#[derive(Default, Serialize)]
struct Report {
    marked: u64,
    unchanged: u64,
    rejected: Vec<Rejection>,
    warnings: Vec<String>,
    #[serde(skip)]
    backdated: u64,
    /// How many of the users the node knows, if it reports that.
    #[serde(skip)]
    known: Option<u64>,
}

#[derive(Serialize)]
struct Rejection {
    user: String,
    detail: String,
}

impl Finished {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let mut report = Report::default();
        let entries = self.entries(&mut report.rejected)?;
        if entries.is_empty() && report.rejected.is_empty() {
            bail!("the list contains no users");
        }
        if !self.undo && !entries.is_empty() && entries.iter().all(|entry| entry.user.contains('@')) {
            output::note(format_args!("these email addresses are taken as user IDs; hint: the console can look up users by email"));
        }
        let sent = self.send(&entries, &mut report).await;
        for Rejection { user, detail } in report.rejected.iter().take(SHOWN_REJECTIONS_MAX) {
            output::note(format_args!("rejected {user:?}: {}", escape::line(detail)));
        }
        if report.rejected.len() > SHOWN_REJECTIONS_MAX {
            output::note(format_args!("and {} more; --json lists all of them", report.rejected.len() - SHOWN_REJECTIONS_MAX));
        }
        if report.backdated > 0 {
            report.warnings.push(format!(
                "the finish date of {} became earlier; hint: unless this is a correction, import the file with the later dates again",
                output::count(report.backdated, "user")
            ));
        }
        output::warnings(&report.warnings);
        if report.known == Some(0) && !self.undo {
            output::note(format_args!("{NO_KNOWN_USER}"));
        }
        match report.marked + report.unchanged {
            0 => sent?,
            done => sent.with_context(|| format!("{done} of {} users done so far; it is safe to run the command again", entries.len()))?,
        }
        let verb = if self.undo { "no longer marked" } else { "marked" };
        let summary = format!("{} {verb} as finished in {}, {} unchanged", output::count(report.marked, "user"), self.id, report.unchanged);
        output::ignore_broken_pipe(if self.options.json { output::json(&report) } else { output::data(summary) })?;
        if report.unchanged > 0 && !self.undo {
            output::note(format_args!("unchanged users were already marked, or have seen the campaign here"));
        }
        if !report.rejected.is_empty() {
            bail!(
                "{} rejected; hint: fix the causes above; it is safe to run the command again",
                output::count(report.rejected.len() as u64, "row")
            );
        }
        Ok(())
    }

    /// Returns the distinct users of the file and the arguments. Rows without a valid date go to `rejected`.
    fn entries(&self, rejected: &mut Vec<Rejection>) -> anyhow::Result<Vec<Entry>> {
        let mut entries: Vec<Entry> = Vec::new();
        if let Some(file) = &self.file {
            let table = self.list_options.read(&contents(file)?)?;
            let dates = if self.undo || table.rows.is_empty() { None } else { self.date_options.read(&table, clock::wall_ms())? };
            if !self.undo {
                table.report_other_columns(dates.as_ref().map(|dates| dates.column));
            }
            for user in table.ids() {
                let at = dates.as_ref().and_then(|dates| dates.latest.get(&user).copied());
                if at.is_some() || dates.is_none() {
                    entries.push(Entry { user, at });
                }
            }
            rejected.extend(dates.unwrap_or_default().rejected.into_iter().map(|(user, detail)| Rejection { user, detail }));
        }
        entries.extend(self.users.iter().map(|user| Entry { user: user.clone(), at: None }));
        let mut seen = HashSet::new();
        entries.retain(|entry| seen.insert(entry.user.clone()));
        Ok(entries)
    }

    async fn send(&self, entries: &[Entry], report: &mut Report) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::ManageCampaigns)?;
        let mut progress = ProgressDisplay::new();
        for (index, batch) in entries.chunks(BATCH_USERS_MAX).enumerate() {
            if entries.len() > BATCH_USERS_MAX {
                progress.count((index * BATCH_USERS_MAX) as u64, entries.len() as u64, "users");
            }
            let users: Vec<Value> = batch.iter().map(Entry::to_json).collect();
            let reply = with_retries(async || api.mark_finished(&self.id, &users, self.undo).await).await?;
            for (entry, item) in batch.iter().zip(reply.results) {
                match item.status.as_str() {
                    "marked" => report.marked += 1,
                    "unchanged" => report.unchanged += 1,
                    _ => report.rejected.push(Rejection { user: entry.user.clone(), detail: item.detail.unwrap_or_default() }),
                }
            }
            report.backdated += reply.backdated;
            if let Some(known) = reply.known {
                *report.known.get_or_insert(0) += known;
            }
            for warning in reply.warnings {
                if !warning.starts_with(BATCH_BACKDATED_WARNING) && !report.warnings.contains(&warning) {
                    report.warnings.push(warning);
                }
            }
        }
        Ok(())
    }
}
