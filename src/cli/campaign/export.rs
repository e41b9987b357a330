//! `engage campaign export`: writes campaigns to files.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use serde_json::json;

use super::OutputOptions;
use super::files::{campaign_id, file_name, mark_as_ended, paths, write_definition};
use super::sync::if_found;
use crate::cli::target::Permission;
use crate::cli::{escape, output, value_parsers};
use crate::client::{Api, ApiError, Campaign};

#[derive(Debug, Args)]
pub(super) struct Export {
    /// Directory for the files, which are named ID.json
    dir: PathBuf,
    /// Export only these campaigns [default: all that have not ended]
    #[arg(value_name = "ID", value_parser = value_parsers::text)]
    ids: Vec<String>,
    /// Also export the paused campaigns that have no file yet
    #[arg(long)]
    paused: bool,
    #[command(flatten)]
    options: OutputOptions,
}

impl Export {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::AnyRole)?;
        // An ended campaign's definition would start it on another cluster.
        let (ended, current): (Vec<_>, Vec<_>) = api.campaigns().await?.into_iter().partition(|campaign| campaign.state == "ended");
        let current_ids: Vec<String> = current.iter().map(|campaign| campaign.id.clone()).collect();
        let marked_ids = self.mark_stale_files(&api, &current_ids).await?;
        if let Some(id) = self.ids.iter().find(|id| !current_ids.contains(id) && !marked_ids.contains(id)) {
            bail!("campaign {} has ended or does not exist; hint: `engage campaign list` shows the campaigns", escape::line(id));
        }
        std::fs::create_dir_all(&self.dir).with_context(|| format!("cannot create the directory {}", self.dir.display()))?;
        let is_whole_cluster = self.ids.is_empty();
        let mut exported = Vec::new();
        for Campaign { id, state, .. } in current.iter().filter(|campaign| is_whole_cluster || self.ids.contains(&campaign.id)) {
            let path = self.dir.join(file_name(id, &current_ids));
            let is_paused = state == "paused";
            // An existing file must record the pause, or it would still start the campaign.
            if is_paused && is_whole_cluster && !self.paused && !path.exists() {
                output::note(format_args!("left out {}, because it is paused; hint: pass --paused to export it", escape::line(id)));
                continue;
            }
            let definition = api.campaign_definition(id).await.with_context(|| format!("cannot export {}", escape::line(id)))?.definition;
            write_definition(&path, &definition, is_paused)?;
            exported.push([id.clone(), path.display().to_string()]);
        }
        if is_whole_cluster && !ended.is_empty() {
            let count = output::count(ended.len() as u64, "ended or deleted campaign");
            output::note(format_args!("left out {count}; hint: `engage campaign definition ID` prints an ended one"));
        }
        match self.options.json {
            true => output::json(&exported.iter().map(|[id, file]| json!({"id": id, "file": file})).collect::<Vec<_>>()),
            false => output::escaped_table(["ID", "FILE"], exported.into_iter()),
        }
    }

    /// Marks the selected files whose campaigns have ended or were deleted, and returns their IDs. A file whose ID the
    /// cluster does not know stays as it is, because it may define a new campaign.
    async fn mark_stale_files(&self, api: &Api, current_ids: &[String]) -> anyhow::Result<Vec<String>> {
        let mut marked_ids = Vec::new();
        if !self.dir.is_dir() {
            return Ok(marked_ids);
        }
        for path in paths(&self.dir)? {
            let id = campaign_id(&path)?;
            let is_selected = self.ids.is_empty() || self.ids.contains(&id);
            if !is_selected || current_ids.contains(&id) {
                continue;
            }
            let warning = if has_ended(api, &id).await.with_context(|| format!("cannot look up {}", escape::line(&id)))? {
                mark_as_ended(&id, &path)?;
                marked_ids.push(id);
                "its campaign has ended or was deleted, so the file now has `\"ended\": true`, and `apply` skips it"
            } else {
                "this cluster has no such campaign, so the file is unchanged; hint: remove it unless `apply` should use it"
            };
            output::warnings(&[format!("{}: {warning}", path.display())]);
        }
        Ok(marked_ids)
    }
}

/// Returns whether a campaign has ended or was deleted, even if it is no longer stored.
async fn has_ended(api: &Api, id: &str) -> Result<bool, ApiError> {
    match if_found(api.campaign_status(id).await)? {
        Some(status) => Ok(status.campaign.state == "ended"),
        None => Ok(api.applied_campaign(id).await?.deleted),
    }
}
