//! `engage campaign links`: prints a survey link per user, for a mail merge.

use std::collections::HashSet;
use std::io::Write as _;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use clap::Args;

use super::add::BATCH_USERS_MAX;
use super::{CampaignArgs, contents, merge_file};
use crate::cli::target::Permission;
use crate::cli::user_list::{ListOptions, Table};
use crate::cli::{input, output, value_parsers};
use crate::client::{Credential, Link};
use crate::config::Span;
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
        let list = match &self.file {
            Some(file) => self.list_options.read(&contents(file)?)?,
            None => Table::empty(),
        };
        let mut users = [self.users.clone(), list.ids()].concat();
        if self.merge {
            if list.rows.iter().flatten().chain(&list.names).any(|cell| cell.contains(char::REPLACEMENT_CHARACTER)) {
                bail!("the file is not UTF-8, so its letters would be damaged; hint: save it as UTF-8, which Excel calls CSV UTF-8");
            }
            // A second row would send the user a second email.
            let mut seen = HashSet::new();
            users.retain(|user| seen.insert(user.clone()));
        }
        if users.is_empty() {
            bail!("the list contains no users");
        }
        let (api, expires) = (self.campaign.options.target.api(Permission::Publish)?, self.expires.map(|span| span.to_string()));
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
        if users.iter().all(|user| user.contains('@')) {
            warnings
                .push("the addresses are used as user IDs; hint: if your users have other IDs, the console can look them up".to_owned());
        }
        output::warnings(&warnings);
        if self.campaign.options.json {
            return output::json(&links);
        }
        let mut out = std::io::stdout().lock();
        out.write_all(&if self.merge { merge_file::encode(&list, &links) } else { encode(&links) })?;
        Ok(out.flush()?)
    }
}

fn encode(links: &[Link]) -> Bytes {
    let rows = links.iter().map(|link| [link.user.as_str(), link.url.as_ref().map_or("", Credential::expose), link.token.expose()]);
    table::encode(std::iter::once(["user", "url", "token"]).chain(rows).map(|row| row.map(Cell::text)))
}
