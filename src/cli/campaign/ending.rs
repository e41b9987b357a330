//! `engage campaign end`, `archive` and `delete`.

use clap::Args;

use super::CampaignArgs;
use crate::cli::{confirmation, escape, output};
use crate::client::CampaignStatus;

#[derive(Debug, Args)]
pub(super) struct End {
    /// Has no effect, because the results are always kept
    #[arg(long, hide = true)]
    keep_results: bool,
    /// Has no effect, because nothing is deleted
    #[arg(long, short, hide = true)]
    yes: bool,
    #[command(flatten)]
    campaign: CampaignArgs,
}

#[derive(Debug, Args)]
pub(super) struct Delete {
    /// Do not ask for confirmation before deleting a campaign that has responses
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    campaign: CampaignArgs,
}

#[derive(Debug, Args)]
pub(super) struct Archive {
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    campaign: CampaignArgs,
}

impl End {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let (api, CampaignArgs { id, options }) = (self.campaign.api()?, &self.campaign);
        options.show(&api.stop_campaign(id).await?)
    }
}

impl Delete {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let (api, CampaignArgs { id, options }) = (self.campaign.api()?, &self.campaign);
        if !self.yes && confirmation::is_interactive() {
            let status = api.campaign_status(id).await?;
            if status.deleted_at.is_none() && may_have_responses(&status) {
                let responses = status.responses.map_or_else(|| "responses".to_owned(), |count| output::count(count, "response"));
                output::note(format_args!(
                    "This deletes campaign {} and its {responses}. To keep them, use `engage campaign end` instead.",
                    escape::line(id)
                ));
                confirmation::ask()?;
            }
        }
        let status = api.delete_campaign(id).await?;
        if may_have_responses(&status) {
            warn_of_deletion(&status);
        }
        options.show(&status)
    }
}

impl Archive {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let (api, CampaignArgs { id, options }) = (self.campaign.api()?, &self.campaign);
        if !self.yes && confirmation::is_interactive() {
            let status = api.campaign_status(id).await?;
            if status.archived_at.is_none() && status.deleted_at.is_none() {
                output::note(format_args!(
                    "This permanently archives campaign {} (now {}). Its results stay, but it takes no more answers or conversions, and follow-ups cannot test it.",
                    escape::line(id),
                    escape::line(&status.campaign.state)
                ));
                confirmation::ask()?;
            }
        }
        options.show(&api.archive_campaign(id).await?)
    }
}

/// Uses the totals if the node does not report the number of responses.
fn may_have_responses(status: &CampaignStatus) -> bool {
    status.responses.map_or(status.campaign.totals.shown > 0, |count| count > 0)
}

fn warn_of_deletion(status: &CampaignStatus) {
    output::warnings(&[format!(
        "the campaign is deleted, and its results will be removed after outcomes.keep or when its ID is reused; hint: save them with `engage campaign responses {} --csv`",
        status.campaign.id
    )]);
}
