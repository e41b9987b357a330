//! `engage campaign export`, `diff` and `apply`: keep campaigns as files, and move them between clusters.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use serde::Serialize;
use serde_json::json;

use super::OutputOptions;
use super::changes::{FieldChange, changes};
use super::files::{CampaignFile, file_name, indented, paths, read_all};
use crate::cli::target::Permission;
use crate::cli::{escape, output};
use crate::client::{Api, ApiError, Campaign, CampaignStatus, PutCondition, SaveOptions};

#[derive(Debug, Args)]
pub(super) struct Directory {
    /// Directory with one file per campaign, named ID.json
    dir: PathBuf,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Debug, Args)]
pub(super) struct Diff {
    #[command(flatten)]
    directory: Directory,
    /// Exit with 1 if `apply` would change anything
    #[arg(long)]
    check: bool,
}

/// The planned change for one file.
#[derive(Serialize)]
struct Step {
    id: String,
    action: Action,
    changes: Vec<FieldChange>,
    warnings: Vec<String>,
    /// Ensures that the campaign is still as it was compared.
    #[serde(skip)]
    condition: PutCondition,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Action {
    Create,
    Update,
    Unchanged,
    Skip,
}

impl Directory {
    pub(super) async fn export(&self) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::AnyRole)?;
        // An ended campaign's definition would start it on another cluster.
        let (ended, current): (Vec<_>, Vec<_>) = api.campaigns().await?.into_iter().partition(|campaign| campaign.state == "ended");
        let ids: Vec<String> = current.into_iter().map(|campaign| campaign.id).collect();
        std::fs::create_dir_all(&self.dir).with_context(|| format!("cannot create the directory {}", self.dir.display()))?;
        let mut exported = Vec::new();
        for id in &ids {
            let definition = api.campaign_definition(id).await.with_context(|| format!("cannot export {}", escape::line(id)))?.definition;
            let path = self.dir.join(file_name(id, &ids));
            std::fs::write(&path, indented(&definition) + "\n").with_context(|| format!("cannot write {}", path.display()))?;
            exported.push([id.clone(), path.display().to_string()]);
        }
        let is_left_over = |path: &String| !exported.iter().any(|[_, written]| written == path);
        let left_over = paths(&self.dir)?.into_iter().map(|path| path.display().to_string()).filter(is_left_over);
        let hint = "`apply` would start it on another cluster; hint: remove the file";
        output::warnings(
            &left_over.map(|path| format!("{path}: its campaign has ended or does not exist, but {hint}")).collect::<Vec<_>>(),
        );
        if !ended.is_empty() {
            let count = output::count(ended.len() as u64, "ended or deleted campaign");
            output::note(format_args!("left out {count}; hint: `engage campaign definition ID` prints an ended one"));
        }
        match self.options.json {
            true => output::json(&exported.iter().map(|[id, file]| json!({"id": id, "file": file})).collect::<Vec<_>>()),
            false => output::escaped_table(["ID", "FILE"], exported.into_iter()),
        }
    }

    pub(super) async fn apply(&self) -> anyhow::Result<()> {
        let (api, files) = (self.options.target.api(Permission::ManageCampaigns)?, read_all(&self.dir)?);
        let steps = plan(&api, &files).await?;
        for (file, step) in files.iter().zip(&steps) {
            if step.is_change() {
                let options = SaveOptions { condition: step.condition.clone(), dry_run: false };
                let failed = || format!("cannot apply {}; the files before it were applied", file.path.display());
                api.save_campaign(&file.id, &file.definition, &options).await.with_context(failed)?;
            }
            self.show(step, ["created", "updated", "unchanged", "skipped"])?;
        }
        if self.options.json { output::json(&steps) } else { Ok(()) }
    }

    /// Prints a step, with one of the words for each [`Action`].
    fn show(&self, step: &Step, words: [&str; 4]) -> anyhow::Result<()> {
        output::warnings(&step.warnings.iter().map(|warning| format!("{}: {warning}", step.id)).collect::<Vec<_>>());
        if self.options.json {
            return Ok(());
        }
        let heading = format!("{}: {}", step.id, words[step.action as usize]);
        let lines = std::iter::once(heading).chain(step.changes.iter().map(|change| format!("  {change}")));
        // A closed pipe must not interrupt `apply`.
        output::ignore_broken_pipe(output::data(lines.map(|line| escape::line(&line)).collect::<Vec<_>>().join("\n")))
    }
}

impl Diff {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let Directory { dir, options } = &self.directory;
        let steps = plan(&options.target.api(Permission::ManageCampaigns)?, &read_all(dir)?).await?;
        steps.iter().try_for_each(|step| self.directory.show(step, ["to create", "to update", "unchanged", "to skip"]))?;
        if options.json {
            output::json(&steps)?;
        }
        let count = steps.iter().filter(|step| step.is_change()).count();
        if self.check && count > 0 {
            bail!("`apply` would change {}", output::count(count as u64, "campaign"));
        }
        Ok(())
    }
}

/// Tries every file with a dry run. Fails if the server rejects any of them.
async fn plan(api: &Api, files: &[CampaignFile]) -> anyhow::Result<Vec<Step>> {
    let (mut steps, mut errors) = (Vec::new(), Vec::new());
    let has_no_file = |campaign: &Campaign| campaign.state != "ended" && !files.iter().any(|file| file.id == campaign.id);
    let warning = |Campaign { id, state, .. }: Campaign| {
        format!("{id}: the campaign has no file, and stays as it is ({state}); hint: export it, or end it")
    };
    output::warnings(&api.campaigns().await?.into_iter().filter(has_no_file).map(warning).collect::<Vec<_>>());
    for file in files {
        match Step::of(api, file).await {
            Ok(step) => steps.push(step),
            Err(error) if matches!(error.status(), Some(400 | 409 | 412 | 413)) => errors.push(format!("{}: {error}", file.path.display())),
            Err(error) => return Err(error.into()),
        }
    }
    if !errors.is_empty() {
        errors.iter().for_each(|error| output::note(format_args!("{}", escape::line(error))));
        bail!("the server rejects {}, so nothing was changed", output::count(errors.len() as u64, "file"));
    }
    Ok(steps)
}

impl Step {
    async fn of(api: &Api, file: &CampaignFile) -> Result<Step, ApiError> {
        // The tag is read first, so that the dry run fails if the campaign changes before its status is read.
        let etag = if_found(api.campaign_definition(&file.id).await)?.map(|definition| definition.etag);
        let before = if_found(api.campaign_status(&file.id).await)?;
        let options = SaveOptions { condition: etag.map_or(PutCondition::Missing, PutCondition::Unchanged), dry_run: true };
        let step =
            |action, changes, warnings| Step { id: file.id.clone(), action, changes, warnings, condition: options.condition.clone() };
        let skip = |reason: &str| {
            let warning = format!(
                "the campaign {reason}, and `apply` never restarts one; hint: remove the file, or rename it to create a new campaign"
            );
            Ok(step(Action::Skip, Vec::new(), vec![warning]))
        };
        let has_ended = before.as_ref().is_some_and(|before| before.campaign.state == "ended");
        let is_edit = |after: &CampaignStatus| before.as_ref().is_some_and(|before| before.campaign.revision != after.campaign.revision);
        if before.as_ref().is_some_and(|before| before.deleted_at.is_some()) {
            return skip("was deleted");
        }
        let after = match api.save_campaign(&file.id, &file.definition, &options).await {
            Ok(after) if has_ended && is_edit(&after) => return skip("has ended"),
            Err(error) if has_ended && error.status() == Some(409) => return skip("has ended"),
            after => after?,
        };
        Ok(match &before {
            None => step(Action::Create, Vec::new(), after.campaign.warnings),
            Some(before) if is_edit(&after) => {
                step(Action::Update, changes(&json!(before.settings()), &json!(after.settings())), after.campaign.warnings)
            }
            Some(_) => step(Action::Unchanged, Vec::new(), Vec::new()),
        })
    }

    fn is_change(&self) -> bool {
        matches!(self.action, Action::Create | Action::Update)
    }
}

pub(super) fn if_found<T>(result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    result.map(Some).or_else(|error| if error.status() == Some(404) { Ok(None) } else { Err(error) })
}
