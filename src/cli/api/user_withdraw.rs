//! `engage user withdraw`: withdraws an engagement from a user, and prints the delivery's final state.

use anyhow::Context as _;
use clap::Args;

use crate::cli::target::{Permission, Target};
use crate::cli::{escape, output, value_parsers};

#[derive(Debug, Args)]
pub(super) struct Withdraw {
    /// User ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Engagement ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// Also withdraw it if it is not published yet; its publish is then a duplicate for the nodes' window.length, normally 24h
    #[arg(long)]
    before_publish: bool,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl Withdraw {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Publish)?;
        let (user, id) = (escape::line(&self.user), escape::line(&self.id));
        let end = match self.before_publish {
            true => api.withdraw_before_publish(&self.user, &self.id).await,
            false => api.withdraw(&self.user, &self.id).await,
        };
        let end = end.with_context(|| format!("cannot withdraw {id} from {user}"))?;
        if self.json {
            return output::json(&end);
        }
        let remark = if end.state == "withdrawn" { "" } else { " had already settled" };
        output::data(format!("{}: {id} for {user}{remark}", escape::line(&end.state)))
    }
}
