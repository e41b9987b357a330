//! `engage campaign links`: prints a survey link per user, for a mail merge.

use std::collections::HashSet;
use std::io::Write as _;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use clap::Args;

use super::add::BATCH_USERS_MAX;
use super::{CampaignArgs, merge_file};
use crate::cli::target::Permission;
use crate::cli::user_list::{self, ListFile, ListOptions};
use crate::cli::{input, output, value_parsers};
use crate::client::{Credential, Link};
use crate::config::Span;
use crate::lists::{List, Purpose};
use crate::util::export::table::{self, Cell};

#[derive(Debug, Args)]
pub(super) struct Links {
    #[command(flatten)]
    campaign: CampaignArgs,
    /// IDs of the users who get a link
    #[arg(value_parser = value_parsers::text)]
    users: Vec<String>,
    /// File of user IDs, one per line or in a column of a CSV; - reads stdin
    #[arg(long, value_name = "FILE", required_unless_present = "users")]
    file: Option<PathBuf>,
    #[command(flatten)]
    list_options: ListOptions,
    /// How long the links are valid, up to 90d [default: 30d]
    #[arg(long, value_name = "SPAN", value_parser = input::span())]
    expires: Option<Span>,
    /// Print the file for a mail merge: the list's columns, `survey_link` and `survey_token` [default: user, url, token]
    #[arg(long, conflicts_with = "json")]
    merge: bool,
}

impl Links {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.campaign.options.target.api(Permission::Publish)?;
        let purpose = if self.merge { Purpose::Merge } else { Purpose::Ids };
        let list = match &self.file {
            Some(file) => Some(ListFile::open(file, purpose, self.list_options.answers())?.read_and_check(&api).await?),
            None => None,
        };
        let mut users = self.users.clone();
        users.extend(list.iter().flat_map(List::ids));
        if self.merge {
            // A second row would send the user a second email.
            let mut seen = HashSet::new();
            users.retain(|user| seen.insert(user.clone()));
        }
        if users.is_empty() {
            bail!("the list contains no users");
        }
        user_list::report_known(&api, &users.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        let expires = self.expires.map(|span| span.to_string());
        // Nothing is printed before the last response, so that a failure cannot leave a partial mailing list.
        let (mut links, mut warnings) = (Vec::new(), Vec::new());
        for part in users.chunks(BATCH_USERS_MAX) {
            let created = match api.create_links(&self.campaign.id, part, expires.as_deref()).await {
                Err(error) if !links.is_empty() => return Err(error).context(format!("in the users after the first {}", links.len())),
                created => created?,
            };
            links.extend(created.links);
            warnings = created.warnings;
        }
        if links.iter().any(|link| link.url.is_none()) {
            warnings.push("the links have no URL; hint: set http.public_url on the nodes".to_owned());
        }
        output::warnings(&warnings);
        if self.campaign.options.json {
            return output::json(&links);
        }
        let mut out = std::io::stdout().lock();
        out.write_all(&if self.merge { merge_file::encode(list.as_ref(), &links) } else { encode(&links) })?;
        Ok(out.flush()?)
    }
}

fn encode(links: &[Link]) -> Bytes {
    let rows = links.iter().map(|link| [link.user.as_str(), link.url.as_ref().map_or("", Credential::expose), link.token.expose()]);
    table::encode(std::iter::once(["user", "url", "token"]).chain(rows).map(|row| row.map(Cell::text)))
}
