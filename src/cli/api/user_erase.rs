//! `engage user erase`: erases the named users, or those in a file.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use futures_util::{StreamExt as _, stream};
use serde_json::json;

use crate::cli::polling::with_retries;
use crate::cli::progress::ProgressDisplay;
use crate::cli::target::{Permission, Target};
use crate::cli::user_list::{ListFile, ListOptions};
use crate::cli::{confirmation, escape, output, value_parsers};
use crate::lists::Purpose;

/// How many users are erased concurrently.
const REQUESTS_MAX: usize = 16;

#[derive(Debug, Args)]
pub(super) struct Erase {
    /// User IDs to erase
    #[arg(value_parser = value_parsers::text)]
    users: Vec<String>,
    /// File of user IDs, one per line or in a column of a CSV; - reads stdin
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    list_options: ListOptions,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Erase {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let users = self.read_users()?;
        let api = self.target.api(Permission::Admin)?;
        let total = users.len() as u64;
        if !self.yes && confirmation::is_interactive() {
            output::note(format_args!("This erases {} with all their responses, and cannot be undone.", output::count(total, "user")));
            confirmation::ask()?;
        }

        let erase = async |user: &String| (user.clone(), with_retries(async || api.forget_with_warnings(user).await).await);
        let mut results = stream::iter(&users).map(erase).buffer_unordered(REQUESTS_MAX);
        let mut display = ProgressDisplay::new();
        let (mut erased, mut invalid) = (0, 0);
        let mut all_warnings = Vec::new();
        while let Some((user, result)) = results.next().await {
            match result {
                Ok(warnings) => {
                    erased += 1;
                    for warning in warnings {
                        output::note(format_args!("warning: {}: {}", escape::line(&user), escape::line(&warning)));
                        all_warnings.push(json!({ "user": user, "warning": warning }));
                    }
                }
                // One invalid ID must not keep the other users from being erased.
                Err(error) if matches!(error.status(), Some(400 | 404)) => {
                    invalid += 1;
                    output::note(format_args!("cannot erase {}: {error}", escape::line(&user)));
                }
                Err(error) => {
                    return Err(error).context(format!("{erased} of {total} users erased so far; it is safe to run the command again"));
                }
            }
            display.count(erased + invalid, total, "users erased");
        }
        drop(display);

        if self.json {
            output::json(&json!({ "erased": erased, "invalid": invalid, "warnings": all_warnings }))?;
        } else {
            let warnings = output::count(all_warnings.len() as u64, "warning");
            output::ignore_broken_pipe(output::data(format!("{} erased, with {warnings}", output::count(erased, "ID"))))?;
        }
        if invalid > 0 {
            bail!("{} could not be erased; hint: correct those IDs, and run the command again", output::count(invalid, "user"));
        }
        Ok(())
    }

    fn read_users(&self) -> anyhow::Result<BTreeSet<String>> {
        let mut users = BTreeSet::from_iter(self.users.iter().cloned());
        if let Some(file) = &self.file {
            users.extend(ListFile::open(file, Purpose::Ids, self.list_options.answers())?.read()?.ids());
        }
        if users.is_empty() {
            bail!("the list contains no users");
        }
        Ok(users)
    }
}
