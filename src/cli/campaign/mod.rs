//! `engage campaign`: the subcommands, and those that need only a campaign ID.

mod put;
mod targeting;
mod experiment;
mod add;
mod replacement;
mod finished;
mod links;
mod merge_file;
mod ending;
mod delete_response;
mod display;
mod history;
mod export;
mod sync;
mod plan;
mod files;
mod changes;

use std::io::Read as _;

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use serde_json::json;
use serde_json::value::RawValue;

use self::add::Add;
use self::delete_response::DeleteResponse;
use self::display::{details, storage_warning, table_rows};
use self::ending::{Archive, Delete, End};
use self::experiment::Winner;
use self::export::Export;
use self::finished::Finished;
use self::history::Definition;
use self::links::Links;
use self::put::Put;
use self::sync::{Diff, Directory};
pub(super) use self::targeting::{AudienceOptions, tag};
use super::results::{Download, Responses, Summarize};
use super::target::{Permission, Target};
use super::{encoding, escape, output, value_parsers};
use crate::client::{Api, CampaignStatus};
use crate::util::json_text::RepeatedKey;

#[derive(Debug, Args)]
pub(super) struct Campaigns {
    #[command(subcommand)]
    verb: CampaignVerb,
}

#[derive(Debug, Subcommand)]
enum CampaignVerb {
    /// Create or edit a campaign; devices that are showing it receive the new payload
    Put(Box<Put>),
    /// Launch a draft without changing its settings
    Launch(CampaignArgs),
    /// Show a campaign to one user now, whatever its state, audience or trigger; a test affects no results
    Test(Test),
    /// List all campaigns
    List(OutputOptions),
    /// Show a campaign and its totals
    Show(CampaignArgs),
    /// Print a campaign's settings in the format of `put --file`
    Definition(Definition),
    /// List who edited a campaign, when, and which fields
    Revisions(CampaignArgs),
    /// Write campaigns to JSON files
    Export(Export),
    /// Show what `apply` would change; a read key is enough
    Diff(Diff),
    /// Create or edit a campaign for each JSON file; needs a flag to undo an edit, an end or a deletion
    Apply(Directory),
    /// Add users to a campaign created with --listed, remove them, or replace its list
    Add(Add),
    /// Print the users on a campaign's list, one per line
    Users(Download),
    /// Mark users as finished, so that they do not see what they completed in another tool
    Finished(Finished),
    /// Print a survey link for each user, as CSV for a mail merge
    Links(Links),
    /// Pause a campaign, stopping all offers
    Pause(CampaignArgs),
    /// Resume a paused campaign
    Resume(CampaignArgs),
    /// End a campaign, withdraw it from all devices, and keep its results
    End(End),
    /// End a campaign permanently, keep its results, and free the memory that it uses per user
    Archive(Archive),
    /// Delete a campaign and withdraw it from all devices; its results are removed after outcomes.keep
    Delete(Delete),
    /// Print survey answers, one line per user
    Answers(Download),
    /// Print the responses of all rounds, one per line
    Responses(Responses),
    /// Permanently delete one response; its user is not asked again
    DeleteResponse(DeleteResponse),
    /// Show counts and scores, optionally by period and attribute
    Summary(Summarize),
    /// Show each variant's conversions, and whether it is better or worse than the baseline
    Experiment(CampaignArgs),
    /// Print each user's variant and conversion, one per line
    Assignments(Download),
    /// Freeze an experiment's results permanently, and give a variant to every user who has not seen the campaign
    Winner(Winner),
}

#[derive(Debug, Args)]
struct CampaignArgs {
    /// Campaign ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Debug, Args)]
struct Test {
    #[command(flatten)]
    campaign: CampaignArgs,
    /// ID of the user who receives the test
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Show this variant
    #[arg(long, value_name = "ID", value_parser = value_parsers::text)]
    variant: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct OutputOptions {
    /// Print the response as JSON
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub target: Target,
}

impl Campaigns {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            CampaignVerb::Put(put) => put.run().await,
            CampaignVerb::Launch(one) => one.launch().await,
            CampaignVerb::Test(test) => test.run().await,
            CampaignVerb::List(options) => {
                let list = options.target.api(Permission::AnyRole)?.campaign_list().await?;
                output::warnings(&list.warnings);
                output::warnings(list.storage.and_then(storage_warning).as_slice());
                if options.json { output::json(&list.campaigns) } else { output::data(output::table(&table_rows(&list.campaigns))) }
            }
            CampaignVerb::Show(one) => one.options.show(&one.options.target.api(Permission::AnyRole)?.campaign_status(&one.id).await?),
            CampaignVerb::Pause(one) => one.options.show(&one.api()?.patch_campaign_with_status(&one.id, &json!({"paused": true})).await?),
            CampaignVerb::Resume(one) => {
                one.options.show(&one.api()?.patch_campaign_with_status(&one.id, &json!({"paused": false})).await?)
            }
            CampaignVerb::End(end) => end.run().await,
            CampaignVerb::Archive(archive) => archive.run().await,
            CampaignVerb::Delete(one) => one.run().await,
            CampaignVerb::Definition(definition) => definition.run().await,
            CampaignVerb::Revisions(one) => one.revisions().await,
            CampaignVerb::Export(export) => export.run().await,
            CampaignVerb::Diff(diff) => diff.run().await,
            CampaignVerb::Apply(directory) => directory.apply().await,
            CampaignVerb::Add(add) => add.run().await,
            CampaignVerb::Users(download) => download.users().await,
            CampaignVerb::Finished(finished) => finished.run().await,
            CampaignVerb::Links(links) => links.run().await,
            CampaignVerb::Answers(download) => download.answers().await,
            CampaignVerb::Responses(responses) => responses.run().await,
            CampaignVerb::DeleteResponse(deletion) => deletion.run().await,
            CampaignVerb::Summary(summary) => summary.run().await,
            CampaignVerb::Experiment(one) => one.experiment().await,
            CampaignVerb::Assignments(download) => download.assignments().await,
            CampaignVerb::Winner(winner) => winner.run().await,
        }
    }
}

impl CampaignArgs {
    fn api(&self) -> anyhow::Result<Api> {
        self.options.target.api(Permission::ManageCampaigns)
    }

    async fn launch(&self) -> anyhow::Result<()> {
        let api = self.api()?;
        let status = api.campaign_status(&self.id).await?;
        // A PUT on a deleted campaign would create a new one.
        if status.deleted_at.is_some() || status.campaign.state == "ended" {
            bail!("campaign {} has ended and cannot be launched; hint: create a new one with `engage campaign put`", self.id);
        }
        if !status.draft {
            output::note(format_args!("campaign {} is not a draft; nothing was changed", self.id));
            return self.options.show(&status);
        }
        self.options.show(&api.launch_campaign(&self.id, None).await?)
    }
}

impl OutputOptions {
    fn show(&self, status: &CampaignStatus) -> anyhow::Result<()> {
        output::warnings(&status.campaign.warnings);
        if self.json { output::json(status) } else { output::data(details(status)) }
    }
}

impl Test {
    async fn run(&self) -> anyhow::Result<()> {
        let (api, id) = (self.campaign.api()?, &self.campaign.id);
        let test = match &self.variant {
            Some(variant) => api.test_variant(id, &self.user, variant).await?,
            None => api.test_campaign(id, &self.user).await?,
        };
        if self.campaign.options.json {
            return output::json(&test);
        }
        if test.state == "queued" {
            output::note(format_args!("the user has no visible device; the test stays queued for up to an hour"));
        }
        output::data(escape::line(&format!("{}: test {} for {}", test.id, test.state, test.user)))
    }
}

/// Reads a JSON file in any common encoding, and minifies it.
fn read_json(file: &std::path::Path) -> anyhow::Result<Box<RawValue>> {
    let text = encoding::decode(&contents(file)?).with_context(|| format!("cannot read {}", file.display()))?;
    let json = value_parsers::as_written(&text).with_context(|| format!("{} is not JSON", file.display()))?;
    // The callers read the outer object into a map. The node checks the nested ones, which it gets as they are.
    if let Some(repeated) = RepeatedKey::find(json.get()).filter(|repeated| repeated.parent.is_empty()) {
        bail!("{}: `{}` appears more than once; hint: keep only one", file.display(), escape::line(&repeated.key));
    }
    Ok(json)
}

pub(super) fn contents(file: &std::path::Path) -> anyhow::Result<Vec<u8>> {
    if file.as_os_str() == "-" {
        let mut all = Vec::new();
        std::io::stdin().lock().read_to_end(&mut all)?;
        return Ok(all);
    }
    std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))
}
