//! `engage campaign diff` and `apply`: compare a directory of campaign files with a cluster, and save them there.

use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;

use super::OutputOptions;
use super::files::{CampaignFile, read_all};
use super::plan::{ATTEMPTS_MAX, Action, Overrides, Planner, Step, is_outdated};
use crate::cli::target::Permission;
use crate::cli::{escape, output, value_parsers};
use crate::client::{Api, ApiError, Campaign};

#[derive(Debug, Args)]
pub(super) struct Directory {
    /// Directory with one file per campaign, named ID.json
    dir: PathBuf,
    /// Use only the files of these campaigns [default: all files]
    #[arg(value_name = "ID", value_parser = value_parsers::text)]
    ids: Vec<String>,
    #[command(flatten)]
    overrides: Overrides,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Debug, Args)]
pub(super) struct Diff {
    #[command(flatten)]
    directory: Directory,
    /// Exit with 1 if `apply` would change anything, or stop at a conflict
    #[arg(long)]
    check: bool,
}

impl Directory {
    pub(super) async fn apply(&self) -> anyhow::Result<()> {
        let (api, files) = (self.options.target.api(Permission::ManageCampaigns)?, self.files()?);
        let planned = self.plan(&api, &files).await?;
        let conflict_count = report_conflicts(&planned);
        if conflict_count > 0 {
            self.print_json(&planned.into_iter().filter(|step| step.action == Action::Conflict).collect::<Vec<_>>())?;
            let count = output::count(conflict_count as u64, "campaign");
            bail!("conflicts in {count}, so nothing was changed; hint: to apply only some files, list their IDs after the directory");
        }
        let mut steps = Vec::new();
        for (file, step) in files.iter().zip(planned) {
            let failed = || format!("cannot apply {}, so `apply` has stopped at this file", file.path.display());
            let step = self.save(&api, file, step).await.with_context(failed)?;
            if report_conflicts(std::slice::from_ref(&step)) > 0 {
                steps.push(step);
                self.print_json(&steps)?;
                bail!("{}: a conflict arose while `apply` was running", failed());
            }
            self.show(&step, ["created", "updated", "unchanged", "skipped", "conflict"])?;
            steps.push(step);
        }
        self.print_json(&steps)
    }

    fn print_json(&self, steps: &[Step]) -> anyhow::Result<()> {
        if self.options.json { output::json(&steps) } else { Ok(()) }
    }

    /// Reads the selected files.
    fn files(&self) -> anyhow::Result<Vec<CampaignFile>> {
        let mut files = read_all(&self.dir)?;
        if let Some(id) = self.ids.iter().find(|id| !files.iter().any(|file| file.id == **id)) {
            bail!(
                "{} has no file for campaign {}; hint: pass only the ID, without a directory or .json",
                self.dir.display(),
                escape::line(id)
            );
        }
        files.retain(|file| self.ids.is_empty() || self.ids.contains(&file.id));
        Ok(files)
    }

    /// Tries every file with a dry run. Fails if the server rejects any of them.
    async fn plan(&self, api: &Api, files: &[CampaignFile]) -> anyhow::Result<Vec<Step>> {
        if self.ids.is_empty() {
            report_campaigns_without_file(api, files).await?;
        }
        let planner = Planner { api, overrides: &self.overrides };
        let (mut steps, mut errors) = (Vec::new(), Vec::new());
        for file in files {
            match planner.step(file).await {
                Ok(step) => steps.push(step),
                Err(error) if matches!(error.status(), Some(400 | 409 | 412 | 413)) => {
                    errors.push(format!("{}: {error}", file.path.display()))
                }
                Err(error) => return Err(error.into()),
            }
        }
        if !errors.is_empty() {
            errors.iter().for_each(|error| output::note(format_args!("{}", escape::line(error))));
            bail!("the server rejects {}, so nothing was changed", output::count(errors.len() as u64, "file"));
        }
        Ok(steps)
    }

    /// Saves a file, and returns the step that was taken. After a concurrent change, such as that of another `apply`,
    /// the file is compared again, so the step may be a conflict.
    async fn save(&self, api: &Api, file: &CampaignFile, mut step: Step) -> anyhow::Result<Step> {
        for _ in 0..ATTEMPTS_MAX {
            let Some(condition) = &step.save_if else { return Ok(step) };
            match api.apply_campaign(&file.id, &file.definition, condition).await {
                Ok(_) => return Ok(step),
                Err(error) if is_outdated(&error) => {}
                Err(error) => return Err(error.into()),
            }
            step = Planner { api, overrides: &self.overrides }.step(file).await?;
        }
        bail!("the campaign keeps changing; hint: run `apply` again")
    }

    /// Prints a step, with one of the words for each [`Action`].
    fn show(&self, step: &Step, words: [&str; 5]) -> anyhow::Result<()> {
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
        let directory = &self.directory;
        let steps = directory.plan(&directory.options.target.api(Permission::AnyRole)?, &directory.files()?).await?;
        steps.iter().try_for_each(|step| directory.show(step, ["to create", "to update", "unchanged", "to skip", "conflict"]))?;
        let conflict_count = report_conflicts(&steps);
        directory.print_json(&steps)?;
        if self.check && conflict_count > 0 {
            bail!("`apply` would stop at conflicts in {}", output::count(conflict_count as u64, "campaign"));
        }
        let change_count = steps.iter().filter(|step| matches!(step.action, Action::Create | Action::Update)).count();
        if self.check && change_count > 0 {
            bail!("`apply` would change {}", output::count(change_count as u64, "campaign"));
        }
        Ok(())
    }
}

async fn report_campaigns_without_file(api: &Api, files: &[CampaignFile]) -> Result<(), ApiError> {
    let has_no_file = |campaign: &Campaign| campaign.state != "ended" && !files.iter().any(|file| file.id == campaign.id);
    let warning = |Campaign { id, state, .. }: Campaign| {
        format!("{id}: the campaign has no file, and stays as it is ({state}); hint: export it, or end it")
    };
    output::warnings(&api.campaigns().await?.into_iter().filter(has_no_file).map(warning).collect::<Vec<_>>());
    Ok(())
}

/// Prints the conflicts, and returns the number of campaigns that have any.
fn report_conflicts(steps: &[Step]) -> usize {
    for step in steps {
        for conflict in &step.conflicts {
            output::note(format_args!("conflict: {}: {}", escape::line(&step.id), escape::line(conflict)));
        }
    }
    steps.iter().filter(|step| step.action == Action::Conflict).count()
}

pub(super) fn if_found<T>(result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    result.map(Some).or_else(|error| if error.status() == Some(404) { Ok(None) } else { Err(error) })
}
