//! `engage campaign add`: adds users to a listed audience.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;

use crate::cli::polling::with_retries;
use crate::cli::target::{Permission, Target};
use crate::cli::user_list::{self, ListFile, ListOptions};
use crate::cli::{output, value_parsers};
use crate::lists::Purpose;

/// The maximum number of users per request.
pub(super) const BATCH_USERS_MAX: usize = 10_000;
/// A full ledger rejects all further users with the same message, which is printed only this often.
const SHOWN_WITHOUT_ROOM_MAX: u64 = 20;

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
    #[command(flatten)]
    target: Target,
}

impl Add {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::ManageCampaigns)?;
        let mut users = self.users.clone();
        if let Some(file) = &self.file {
            users.extend(ListFile::open(file, Purpose::Ids, self.list_options.answers())?.read_and_check(&api).await?.ids());
        }
        if users.is_empty() {
            bail!("the list contains no users");
        }
        user_list::report_known(&api, &users.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        let (mut listed, mut known, mut rejected) = (0, 0, 0);
        let mut without_room = 0;
        for part in users.chunks(BATCH_USERS_MAX) {
            let results = match with_retries(async || api.list_people(&self.id, part).await).await {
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
                        let is_full = item.code.as_deref() == Some("buffer_full");
                        without_room += u64::from(is_full);
                        if !is_full || without_room <= SHOWN_WITHOUT_ROOM_MAX {
                            output::note(format_args!("cannot add {user:?}: {}", item.detail.unwrap_or_default()));
                        }
                    }
                }
            }
        }
        if without_room > SHOWN_WITHOUT_ROOM_MAX {
            output::note(format_args!("and {} more who reached such a limit", without_room - SHOWN_WITHOUT_ROOM_MAX));
        }
        output::ignore_broken_pipe(output::data(format!(
            "{} added to {}, {known} already listed",
            output::count(listed, "user"),
            self.id
        )))?;
        if rejected > 0 {
            Err(anyhow::anyhow!(
                "{rejected} could not be added; hint: fix the cause and run the command again, users who were added stay listed"
            ))
        } else {
            Ok(())
        }
    }
}
