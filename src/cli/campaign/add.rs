//! `engage campaign add`: adds users to a listed audience, removes them, or replaces the whole list.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use serde::Serialize;

use super::OutputOptions;
use super::replacement::Replacement;
use crate::cli::polling::with_retries;
use crate::cli::progress::BatchProgress;
use crate::cli::target::Permission;
use crate::cli::user_list::{self, ListFile, ListOptions};
use crate::cli::{escape, output, value_parsers};
use crate::client::{Api, ApiError, ManyItem, Problem};
use crate::lists::{List, Purpose, Rejection};

/// The maximum number of users per request.
pub(super) const BATCH_USERS_MAX: usize = 10_000;
/// The error code for a user whose shard has no leader.
const UNAVAILABLE: &str = "unavailable";

#[derive(Debug, Args)]
pub(super) struct Add {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// User IDs to add
    #[arg(value_parser = value_parsers::text)]
    users: Vec<String>,
    /// File of user IDs, one per line or in a column of a CSV; - reads stdin
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    list_options: ListOptions,
    /// Also remove every other user from the list
    #[arg(long)]
    replace: bool,
    /// With --replace, remove users without asking, even over half of the list
    #[arg(short, long)]
    yes: bool,
    /// Remove these users from the list instead
    #[arg(long, conflicts_with = "replace")]
    undo: bool,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Clone, Copy)]
enum Change {
    Add,
    Remove,
}

#[derive(Default, Serialize)]
struct Report {
    added: u64,
    removed: u64,
    /// The named users who were already listed, or with `--undo` were not listed.
    unchanged: u64,
    rejected: Vec<Rejection>,
}

impl Add {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::ManageCampaigns)?;
        let file = match &self.file {
            Some(path) => Some(ListFile::open(path, Purpose::Ids, self.list_options.answers())?.read_and_check(&api).await?),
            None => None,
        };
        if self.replace
            && let Some(word) = file.as_ref().and_then(|file| file.table.possible_lone_header())
        {
            bail!("the file has only {word:?}, which may be a header or a user; hint: pass --column {word:?}, or add a header above it");
        }
        if self.replace
            && let Some(file) = &file
        {
            file.check_last_row().map_err(anyhow::Error::msg)?;
        }
        let mut users = self.users.clone();
        users.extend(file.iter().flat_map(List::ids));
        // A query without rows still writes its header, and a failed export writes nothing.
        let may_be_empty = self.replace && file.as_ref().is_some_and(|file| file.table.has_header());
        if users.is_empty() && !may_be_empty {
            bail!("the list contains no users");
        }
        if !self.undo && !users.is_empty() {
            user_list::report_known(&api, &users.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        }

        let mut report = Report::default();
        let sent = if self.replace {
            self.replace_list(&api, &users, file.as_ref(), &mut report).await
        } else {
            self.send(&api, &users, if self.undo { Change::Remove } else { Change::Add }, &mut report).await
        };
        user_list::report_rejections(if self.undo { "cannot remove" } else { "cannot add" }, &report.rejected);
        sent?;
        output::ignore_broken_pipe(if self.options.json { output::json(&report) } else { output::data(self.summary(&report)) })?;
        if !report.rejected.is_empty() {
            bail!(
                "{} could not be {}; hint: fix the causes above; it is safe to run the command again",
                report.rejected.len(),
                if self.undo { "removed" } else { "added" }
            );
        }
        Ok(())
    }

    fn summary(&self, Report { added, removed, unchanged, .. }: &Report) -> String {
        if self.undo {
            return format!("{} removed from {}, {unchanged} not listed", output::count(*removed, "user"), self.id);
        }
        let summary = format!("{} added to {}, {unchanged} already listed", output::count(*added, "user"), self.id);
        if self.replace { format!("{summary}, {removed} removed") } else { summary }
    }

    /// Removes users only after all others are added, so that a failure never leaves out a user who should stay.
    async fn replace_list(&self, api: &Api, users: &[String], file: Option<&List>, report: &mut Report) -> anyhow::Result<()> {
        let listed = with_retries(async || api.listed_users(&self.id).await).await.map_err(user_list::explain_old_node)?;
        let replacement = Replacement::new(users, &listed);
        if !self.yes {
            replacement.confirm(file)?;
        }
        report.unchanged = (users.len() - replacement.additions.len()) as u64;
        self.send(api, &replacement.additions, Change::Add, report).await.context("no user was removed")?;

        let mut removal = Report::default();
        let sent = self.send(api, &replacement.removals, Change::Remove, &mut removal).await;
        sent.context("the new users are listed, but not all others are removed")?;
        report.removed = removal.removed;
        if let Some(Rejection { user, detail }) = removal.rejected.first() {
            bail!("the new users are listed, but {user:?} cannot be removed: {}", escape::line(detail));
        }
        Ok(())
    }

    async fn send(&self, api: &Api, users: &[String], change: Change, report: &mut Report) -> anyhow::Result<()> {
        let label = match change {
            Change::Add => "users added",
            Change::Remove => "users removed",
        };
        let mut progress = BatchProgress::new(users.len(), label);
        for batch in users.chunks(BATCH_USERS_MAX) {
            let results = with_retries(async || self.send_batch(api, batch, change).await).await;
            let results = results.map_err(|error| progress.explain(error))?;
            // Match results by position: the node omits the user ID from a result if the ID is invalid.
            for (user, item) in batch.iter().zip(results) {
                match item.status.as_str() {
                    "listed" => report.added += 1,
                    "removed" => report.removed += 1,
                    "duplicate" | "unchanged" => report.unchanged += 1,
                    _ => report.rejected.push(Rejection { user: user.clone(), detail: item.detail.unwrap_or_default() }),
                }
            }
            progress.advance(batch.len());
        }
        Ok(())
    }

    /// Fails like an unavailable node if the shard of any user is unavailable, so that the batch is sent again.
    async fn send_batch(&self, api: &Api, users: &[String], change: Change) -> Result<Vec<ManyItem>, ApiError> {
        let results = match change {
            Change::Add => api.list_people(&self.id, users).await?,
            Change::Remove => api.unlist_people(&self.id, users).await?,
        };
        let Some(item) = results.iter().find(|item| item.code.as_deref() == Some(UNAVAILABLE)) else { return Ok(results) };
        let detail = item.detail.clone().unwrap_or_default();
        Err(Problem { status: 503, code: UNAVAILABLE.to_owned(), title: String::new(), detail, retry_after_s: None }.into())
    }
}
