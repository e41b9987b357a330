//! Reads a file of users for a command, and checks it against the users that the cluster knows.

mod dialogue;

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use anyhow::{anyhow, bail};
use clap::Args;
use encoding_rs::Encoding;

use super::campaign::contents;
use super::polling::with_retries;
use super::{escape, output};
use crate::client::{Api, ApiError};
use crate::lists::{self, Answers, List, ListError, Purpose, Rejection, SizeLimits, UnclearRows, known};

pub(super) use self::dialogue::prompt;

/// How many rejected rows are printed on stderr. `--json` has all of them.
const SHOWN_REJECTIONS_MAX: usize = 50;

#[derive(Clone, Debug, Default, Args)]
pub(super) struct ListOptions {
    /// Column of the user IDs, as a header or a number from 1, or `all` [default: the column with a header such as
    /// `user_id`]
    #[arg(long, value_name = "NAME|NUMBER", requires = "file")]
    column: Option<String>,
    /// How to treat rows that may be titles, totals, notes or damaged IDs [default: ask, or fail without a terminal]
    #[arg(long, value_enum, value_name = "ACTION", requires = "file")]
    unclear_rows: Option<UnclearRows>,
    /// Encoding of a file without a byte order mark, such as windows-1252 [default: UTF-8]
    #[arg(long, value_name = "NAME", requires = "file", value_parser = Answers::parse_encoding)]
    encoding: Option<&'static Encoding>,
}

impl ListOptions {
    pub(super) fn answers(&self) -> Answers {
        Answers { encoding: self.encoding, column: self.column.clone(), unclear_rows: self.unclear_rows, ..Answers::default() }
    }
}

/// A file of users, with the answers so far.
pub(super) struct ListFile {
    bytes: Vec<u8>,
    purpose: Purpose,
    answers: Answers,
}

impl ListFile {
    pub(super) fn open(path: &Path, purpose: Purpose, answers: Answers) -> anyhow::Result<ListFile> {
        Ok(ListFile { bytes: contents(path)?, purpose, answers })
    }

    /// Reads the list, and reports on stderr what was read.
    pub(super) fn read(mut self) -> anyhow::Result<List> {
        self.read_and_ask().inspect(report)
    }

    /// Like [`ListFile::read`], but also asks if the cluster knows the IDs of another column.
    pub(super) async fn read_and_check(mut self, api: &Api) -> anyhow::Result<List> {
        let mut list = self.read_and_ask()?;
        if self.answers.column.is_none()
            && let Some(question) = if_supported(known::doubt_column(&list, &|ids| look_up(api, ids)).await)?.flatten()
        {
            self.answers = dialogue::ask(&question, &self)?;
            list = self.read_and_ask()?;
        }
        report(&list);
        Ok(list)
    }

    fn read_and_ask(&mut self) -> anyhow::Result<List> {
        loop {
            match self.read_with(&self.answers) {
                Ok(list) => return Ok(list),
                Err(ListError::Invalid(cause)) => bail!(cause),
                Err(ListError::Unclear(question)) => self.answers = dialogue::ask(&question, self)?,
            }
        }
    }

    fn read_with(&self, answers: &Answers) -> Result<List, ListError> {
        lists::read(&self.bytes, self.purpose, answers, SizeLimits::NONE)
    }
}

fn report(list: &List) {
    for note in &list.report.notes {
        output::note(format_args!("{note}"));
    }
}

/// Reports on stderr how many of the users the cluster knows.
pub(super) async fn report_known(api: &Api, ids: &[&str]) -> anyhow::Result<()> {
    let Some(users) = if_supported(known::count(ids, &|ids| look_up(api, ids)).await)? else {
        output::note(format_args!("warning: this node cannot check which users are known; hint: upgrade it"));
        return Ok(());
    };
    let prefix = if users.known == 0 { "warning: " } else { "" };
    output::note(format_args!("{prefix}{users}"));
    if users.known < users.total && ids.iter().all(|id| id.contains('@')) {
        output::note(format_args!("the email addresses are used as user IDs; hint: the console can look up users by email"));
    }
    Ok(())
}

/// Prints the first rejections on stderr, each after `prefix`.
pub(super) fn report_rejections(prefix: &str, rejected: &[Rejection]) {
    for Rejection { user, detail } in rejected.iter().take(SHOWN_REJECTIONS_MAX) {
        output::note(format_args!("{prefix} {user:?}: {}", escape::line(detail)));
    }
    if rejected.len() > SHOWN_REJECTIONS_MAX {
        output::note(format_args!("and {} more; --json lists all of them", rejected.len() - SHOWN_REJECTIONS_MAX));
    }
}

/// Makes the command fail if any row was rejected.
pub(super) fn fail_if_rejected(rejected: &[Rejection]) -> anyhow::Result<()> {
    if !rejected.is_empty() {
        bail!("{} rejected; hint: fix the causes above; it is safe to run the command again", output::count(rejected.len() as u64, "row"));
    }
    Ok(())
}

/// Explains the response of a node of 0.8.0 that has a route's path, but not its method.
pub(super) fn explain_old_node(error: ApiError) -> anyhow::Error {
    if error.status() == Some(405) { anyhow!("this node does not support the command; hint: upgrade it") } else { error.into() }
}

async fn look_up(api: &Api, ids: BTreeSet<String>) -> Result<HashSet<String>, ApiError> {
    with_retries(async || api.known_users(&ids).await).await
}

/// Returns `None` for a node of 0.8.0, which lacks the route. A cluster has such nodes while it is upgraded.
fn if_supported<T>(result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match result {
        Err(error) if error.status() == Some(404) => Ok(None),
        result => result.map(Some),
    }
}
