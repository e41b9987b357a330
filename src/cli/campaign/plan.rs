//! Decides what `engage campaign apply` does with one file, and whether that would undo something.
//!
//! The cluster records the revision that `apply` last saved or matched. A field that differs between that revision and
//! the current one was edited by hand, and a file conflicts with the campaign if it has another value there. A file
//! that already has the edit can change other fields.

use clap::Args;
use serde::Serialize;
use serde_json::json;

use super::changes::{FieldChange, changes, overwritten_fields};
use super::files::CampaignFile;
use super::sync::if_found;
use crate::cli::output;
use crate::client::{Api, ApiError, AppliedCampaign, CampaignDefinition, CampaignStatus, PutCondition, SaveOptions};

/// A file is compared or saved again after a concurrent change of its campaign, up to this many attempts.
pub(super) const ATTEMPTS_MAX: usize = 5;

const DELETED: &str =
    "the campaign was deleted, and creating it again would offer it to all its users again; hint: remove the file, or pass --restart";
const ENDED: &str = "the campaign has ended; hint: remove the file, or rename it to create a new campaign; \
    --restart works only if the file raises the `ends_at` or `stop_after` that has ended it";
const ENDED_AT_SOURCE: &str =
    "the campaign has ended or was deleted where it was exported from; hint: remove the file, or its `ended` field to apply it";
const LAUNCHED: &str = "the campaign was launched, but its file is a draft; hint: remove the file's `draft` field";
const PAUSED: &str = "the campaign was paused when it was exported, but users would get this version; \
    hint: remove the file or its `paused` field, or pass --ignore-paused";
const STAYS_PAUSED: &str = "the campaign is paused, and stays paused; hint: `engage campaign resume` resumes it";

/// The flags that each allow one kind of change that is otherwise skipped or a conflict.
#[derive(Debug, Args)]
pub(super) struct Overrides {
    /// Allow a file to overwrite edits that were made on the cluster since the last apply
    #[arg(long)]
    overwrite: bool,
    /// Allow a file to create a deleted campaign again, or to restart one that has reached its end time or quota
    #[arg(long)]
    restart: bool,
    /// Allow a file that was exported from a paused campaign to start or change a running one
    #[arg(long)]
    ignore_paused: bool,
}

/// The planned change for one file.
#[derive(Serialize)]
pub(super) struct Step {
    pub id: String,
    pub action: Action,
    pub changes: Vec<FieldChange>,
    pub warnings: Vec<String>,
    /// The reasons why the file must not be applied.
    pub conflicts: Vec<String>,
    /// Ensures that the campaign is still as it was compared. `None` if there is nothing to save.
    #[serde(skip)]
    pub save_if: Option<PutCondition>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Action {
    Create,
    Update,
    Unchanged,
    /// The file is outdated, because its campaign was launched, ended or deleted. The other files are applied.
    Skip,
    /// No file is applied.
    Conflict,
}

impl Step {
    fn new(file: &CampaignFile, action: Action) -> Step {
        Step { id: file.id.clone(), action, changes: Vec::new(), warnings: Vec::new(), conflicts: Vec::new(), save_if: None }
    }

    fn skip(file: &CampaignFile, reason: &str) -> Step {
        Step { warnings: vec![reason.to_owned()], ..Step::new(file, Action::Skip) }
    }

    /// Turns the step into a conflict if there is a reason.
    fn with_conflicts(self, conflicts: Vec<String>) -> Step {
        if conflicts.is_empty() { self } else { Step { action: Action::Conflict, conflicts, save_if: None, ..self } }
    }
}

/// Returns whether a request failed because its campaign has changed since it was read.
pub(super) fn is_outdated(error: &ApiError) -> bool {
    error.status() == Some(412)
}

/// Compares files with the campaigns of one cluster. It only reads.
pub(super) struct Planner<'a> {
    pub api: &'a Api,
    pub overrides: &'a Overrides,
}

impl Planner<'_> {
    pub(super) async fn step(&self, file: &CampaignFile) -> Result<Step, ApiError> {
        if file.has_ended {
            return Ok(Step::skip(file, ENDED_AT_SOURCE));
        }
        for _ in 1..ATTEMPTS_MAX {
            match self.compare(file).await {
                Err(error) if is_outdated(&error) => {}
                result => return result,
            }
        }
        self.compare(file).await
    }

    async fn compare(&self, file: &CampaignFile) -> Result<Step, ApiError> {
        // The definition is read first, so that the dry run fails if the campaign changes during the other reads.
        let current = if_found(self.api.campaign_definition(&file.id).await)?;
        let applied = self.api.applied_campaign(&file.id).await?;
        match current {
            Some(current) => self.edit(file, &current, applied).await,
            None if applied.deleted && !self.overrides.restart => Ok(Step::skip(file, DELETED)),
            None => self.creation(file).await,
        }
    }

    async fn creation(&self, file: &CampaignFile) -> Result<Step, ApiError> {
        let after = self.dry_run(file, PutCondition::Missing).await?;
        let conflicts = Vec::from_iter(self.pause_conflict(file, &after));
        let step = Step { warnings: after.campaign.warnings, save_if: Some(PutCondition::Missing), ..Step::new(file, Action::Create) };
        Ok(step.with_conflicts(conflicts))
    }

    async fn edit(&self, file: &CampaignFile, current: &CampaignDefinition, applied: AppliedCampaign) -> Result<Step, ApiError> {
        let condition = PutCondition::Unchanged(current.etag.clone());
        let before = self.api.campaign_status(&file.id).await?;
        let is_launched = !matches!(before.campaign.state.as_str(), "draft" | "ended");
        if is_launched && json!(file.definition)["draft"] == true {
            return Ok(Step::skip(file, LAUNCHED));
        }
        let after = match self.dry_run(file, condition.clone()).await {
            Err(error) if error.code() == Some("campaign_ended") => return Ok(Step::skip(file, ENDED)),
            after => after?,
        };
        let revision = before.campaign.revision;
        let has_ended = before.campaign.state == "ended";
        if after.campaign.revision == revision {
            // Saving an equal file changes nothing, and makes this revision the one that later files are compared with.
            let save_if = (applied.revision != Some(revision)).then_some(condition);
            let step = if has_ended { Step::skip(file, ENDED) } else { Step::new(file, Action::Unchanged) };
            return Ok(Step { save_if, ..step });
        }
        if has_ended && !self.overrides.restart {
            return Ok(Step::skip(file, ENDED));
        }
        let mut conflicts = Vec::from_iter(self.pause_conflict(file, &after));
        if !self.overrides.overwrite
            && let Some(cause) = self.overwritten_edit(file, current, revision, applied).await?
        {
            let hint = "to keep the edit, make it in the file too, and where the file is exported from; to undo it, pass --overwrite";
            conflicts.push(format!("{cause}; hint: {hint}"));
        }
        let changes = changes(&json!(before.settings()), &json!(after.settings()));
        let mut warnings = after.campaign.warnings;
        if after.campaign.state == "paused" {
            warnings.push(STAYS_PAUSED.to_owned());
        }
        Ok(Step { changes, warnings, save_if: Some(condition), ..Step::new(file, Action::Update) }.with_conflicts(conflicts))
    }

    async fn dry_run(&self, file: &CampaignFile, condition: PutCondition) -> Result<CampaignStatus, ApiError> {
        self.api.save_campaign(&file.id, &file.definition, &SaveOptions { condition, dry_run: true }).await
    }

    fn pause_conflict(&self, file: &CampaignFile, after: &CampaignStatus) -> Option<String> {
        let reaches_users = matches!(after.campaign.state.as_str(), "running" | "scheduled");
        (file.is_paused && reaches_users && !self.overrides.ignore_paused).then(|| PAUSED.to_owned())
    }

    /// Describes the edit by hand that the file would overwrite, if any. `revision` is that of `current`.
    async fn overwritten_edit(
        &self,
        file: &CampaignFile,
        current: &CampaignDefinition,
        revision: u64,
        applied: AppliedCampaign,
    ) -> Result<Option<String>, ApiError> {
        let (base_revision, since) = match applied.revision {
            Some(base_revision) => (base_revision, "since the last apply"),
            None if applied.deleted => return Ok(Some("the campaign was deleted and created again, and not by `apply`".to_owned())),
            None => (1, "since its creation, and no apply is recorded"),
        };
        if base_revision == revision {
            return Ok(None);
        }
        let revisions = self.api.campaign_revisions(&file.id).await?;
        let find = |number: u64| revisions.iter().find(|saved| saved.revision == number);
        let last_edit = find(revision).and_then(|saved| Some(format!(" (last by {} at {})", saved.by.as_ref()?, output::time(saved.at))));
        let edited = format!("the campaign was edited {since}{}", last_edit.unwrap_or_default());
        let Some(base) = find(base_revision) else {
            return Ok(Some(format!("{edited}; revision {base_revision} is no longer stored, so any change may overwrite an edit")));
        };
        let fields = overwritten_fields(&json!(base.definition), &json!(current.definition), &json!(file.definition));
        Ok((!fields.is_empty()).then(|| format!("{edited}; the file would overwrite `{}`", fields.join("`, `"))))
    }
}
