//! `engage user import`: stores the columns of a table as its users' attributes.

use std::path::PathBuf;

use anyhow::{Context as _, anyhow};
use clap::Args;
use futures_util::{StreamExt as _, stream};
use serde::Serialize;

use crate::cli::output;
use crate::cli::polling::with_retries;
use crate::cli::progress::BatchProgress;
use crate::cli::target::{Permission, Target};
use crate::cli::user_list::{self, ListFile, ListOptions};
use crate::client::{Api, ApiError, ImportedAttributes};
use crate::lists::attributes::{Attributes, ChosenTypes};
use crate::lists::{Purpose, Rejection};
use crate::util::batches;

/// The limits of one request. Its size leaves room for escapes.
const BATCH_USERS_MAX: usize = 10_000;
const BATCH_MAX_BYTES: usize = 2 * 1024 * 1024;
/// The node parses one request while it commits the other.
const REQUESTS_MAX: usize = 2;

#[derive(Debug, Args)]
pub(super) struct Import {
    /// CSV with a header, a column of user IDs, and a column for each attribute; - reads stdin
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    list_options: ListOptions,
    /// Store this column as text, even if all its values are numbers or booleans; repeat it for more columns
    #[arg(long, value_name = "NAME")]
    text: Vec<String>,
    /// Store this column as booleans, even if it has only t or only f; repeat it for more columns
    #[arg(long, value_name = "NAME")]
    boolean: Vec<String>,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

/// A user's ID and attributes.
type Item<'a> = (&'a str, Attributes<'a>);

#[derive(Serialize)]
struct Report {
    updated: u64,
    unchanged: u64,
    rejected: Vec<Rejection>,
}

impl Import {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Publish)?;
        let list = ListFile::open(&self.file, Purpose::Attributes, self.list_options.answers())?.read_and_check(&api).await?;
        let columns = list.attribute_columns(ChosenTypes { text: &self.text, boolean: &self.boolean }).map_err(|cause| anyhow!(cause))?;
        output::note(format_args!("attributes: {}", columns.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")));
        let items: Vec<Item<'_>> = list.users().map(|user| (user.id, Attributes::of(user, &columns))).collect();

        let mut report = Report { updated: 0, unchanged: 0, rejected: list.rejected.clone() };
        let sent = send(&api, &items, &mut report).await;
        user_list::report_rejections("rejected", &report.rejected);
        sent?;
        let summary = format!("{} updated, {} unchanged", output::count(report.updated, "user"), report.unchanged);
        output::ignore_broken_pipe(if self.json { output::json(&report) } else { output::data(summary) })?;
        user_list::fail_if_rejected(&report.rejected)
    }
}

async fn send(api: &Api, items: &[Item<'_>], report: &mut Report) -> anyhow::Result<()> {
    let batches = batches::split(items, BATCH_USERS_MAX, BATCH_MAX_BYTES, |(user, attributes)| user.len() + attributes.bytes());
    let mut results = stream::iter(batches.iter().copied()).map(|batch| send_batch(api, batch)).buffered(REQUESTS_MAX);
    let mut progress = BatchProgress::new(items.len(), "users done");
    for batch in &batches {
        let result = results.next().await.expect("each batch has a result").map_err(user_list::explain_old_node);
        let imported = result.map_err(|error| progress.explain(error))?;
        report.updated += imported.updated;
        report.unchanged += imported.unchanged;
        for item in imported.rejected {
            let (user, _) = batch.get(item.index).context("the node rejected an item that was not sent")?;
            report.rejected.push(Rejection { user: (*user).to_owned(), detail: item.detail });
        }
        progress.advance(batch.len());
    }
    Ok(())
}

async fn send_batch(api: &Api, batch: &[Item<'_>]) -> Result<ImportedAttributes, ApiError> {
    with_retries(async || api.import_attributes(batch).await).await
}
