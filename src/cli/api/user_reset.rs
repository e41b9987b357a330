//! `engage user reset`: lets a user get a campaign or a published engagement again.

use clap::Args;
use serde_json::json;

use crate::cli::target::{Permission, Target};
use crate::cli::{confirmation, escape, output, value_parsers};

#[derive(Debug, Args)]
pub(super) struct Reset {
    /// User ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// ID of the campaign or the published engagement
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Reset {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Reset)?;
        let (user, id) = (escape::line(&self.user), escape::line(&self.id));
        // The node resets any ID, so a typo would go unnoticed.
        match api.delivery(&self.user, &self.id).await {
            Ok(_) => {}
            Err(error) if error.status() == Some(404) => {
                output::note(format_args!(
                    "warning: {user} has no recent delivery of {id}; hint: unless it was imported as finished, check both IDs"
                ));
            }
            Err(error) => return Err(error.into()),
        }
        if !self.yes && confirmation::is_interactive() {
            output::note(format_args!("{user} can then get {id} again. A stored response stays, and a new answer counts as another one."));
            confirmation::ask()?;
        }
        api.reset(&self.user, &self.id).await?;
        if self.json {
            return output::json(&json!({"user": self.user, "id": self.id, "status": "reset"}));
        }
        output::data(format!("reset {id} for {user}; stored responses are kept"))
    }
}
