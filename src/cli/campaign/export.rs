//! `engage campaign export`: writes campaigns to files.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use serde_json::json;

use super::OutputOptions;
use super::files::{file_name, paths, write_definition};
use crate::cli::target::Permission;
use crate::cli::{escape, output, value_parsers};
use crate::client::Campaign;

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
        if let Some(id) = self.ids.iter().find(|id| !current_ids.contains(id)) {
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
        if is_whole_cluster {
            self.report_rest(&exported, ended.len())?;
        }
        match self.options.json {
            true => output::json(&exported.iter().map(|[id, file]| json!({"id": id, "file": file})).collect::<Vec<_>>()),
            false => output::escaped_table(["ID", "FILE"], exported.into_iter()),
        }
    }

    /// Reports the files that were not written, and the campaigns that have ended.
    fn report_rest(&self, exported: &[[String; 2]], ended_count: usize) -> anyhow::Result<()> {
        let is_left_over = |path: &String| !exported.iter().any(|[_, written]| written == path);
        let left_over = paths(&self.dir)?.into_iter().map(|path| path.display().to_string()).filter(is_left_over);
        let hint = "`apply` would start it on another cluster; hint: remove the file";
        output::warnings(
            &left_over.map(|path| format!("{path}: its campaign has ended or does not exist, but {hint}")).collect::<Vec<_>>(),
        );
        if ended_count > 0 {
            let count = output::count(ended_count as u64, "ended or deleted campaign");
            output::note(format_args!("left out {count}; hint: `engage campaign definition ID` prints an ended one"));
        }
        Ok(())
    }
}
