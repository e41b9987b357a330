//! `engage campaign delete-response`.

use clap::Args;

use super::CampaignArgs;
use crate::cli::{escape, output, value_parsers};

#[derive(Debug, Args)]
pub(super) struct DeleteResponse {
    #[command(flatten)]
    campaign: CampaignArgs,
    /// The response's `user`, as `campaign responses` prints it
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// The response's `window`; required if the user has several responses
    #[arg(long, value_name = "WINDOW", value_parser = value_parsers::text)]
    window: Option<String>,
}

impl DeleteResponse {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let CampaignArgs { id, options } = &self.campaign;
        self.campaign.api()?.delete_response(id, &self.user, self.window.as_deref()).await?;
        output::note(format_args!("deleted the response of {} to {}", escape::line(&self.user), escape::line(id)));
        if options.json { output::json(&serde_json::json!({"id": id, "user": self.user, "deleted": true})) } else { Ok(()) }
    }
}
