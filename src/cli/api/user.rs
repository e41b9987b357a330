//! `engage user`: reads, sets and imports attributes, sends events, explains campaigns, and resets and erases users.

use clap::{Args, Subcommand};
use serde_json::{Map, Value};

use super::user_erase::Erase;
use super::user_import::Import;
use super::user_reset::Reset;
use super::user_withdraw::Withdraw;
use crate::cli::target::{Permission, Target};
use crate::cli::{escape, output, value_parsers};
use crate::client::Track;

#[derive(Debug, Args)]
pub(in crate::cli) struct Users {
    #[command(subcommand)]
    verb: UserVerb,
}

#[derive(Debug, Subcommand)]
enum UserVerb {
    /// Show or change a user's stored attributes
    Attributes(Attributes),
    /// Store the columns of a CSV as its users' attributes; an empty cell changes nothing
    Import(Import),
    /// Send an event for a user, which may trigger campaigns
    Track(TrackEvent),
    /// Show why each campaign is or is not shown to a user
    Explain(UserArgs),
    /// Withdraw a published engagement from a user
    Withdraw(Withdraw),
    /// Let a user get a campaign or a published engagement again; stored responses are kept
    Reset(Reset),
    /// Erase users with all their data and responses
    Erase(Erase),
}

#[derive(Debug, Args)]
struct UserArgs {
    /// User ID
    #[arg(allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
struct Attributes {
    /// Merge this object into the attributes, such as '{"plan":"pro","seats":12}'; null removes an attribute
    #[arg(long, value_name = "JSON", value_parser = value_parsers::user_data)]
    set: Option<Map<String, Value>>,
    #[command(flatten)]
    args: UserArgs,
}

#[derive(Debug, Args)]
struct TrackEvent {
    #[command(flatten)]
    args: UserArgs,
    /// Event name, such as checkout
    #[arg(value_parser = value_parsers::text)]
    event: String,
    /// Properties of the event, such as '{"total":80}'
    #[arg(long, value_name = "JSON", value_parser = value_parsers::user_data)]
    properties: Option<Map<String, Value>>,
    /// Event ID that makes retries safe; the same event and ID count once within 24 hours
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: Option<String>,
}

impl Users {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            UserVerb::Attributes(attributes) => attributes.run().await,
            UserVerb::Import(import) => import.run().await,
            UserVerb::Track(track) => track.run().await,
            UserVerb::Explain(args) => explain(args).await,
            UserVerb::Withdraw(withdraw) => withdraw.run().await,
            UserVerb::Reset(reset) => reset.run().await,
            UserVerb::Erase(erase) => erase.run().await,
        }
    }
}

impl Attributes {
    async fn run(&self) -> anyhow::Result<()> {
        let UserArgs { user, json, target } = &self.args;
        let stored = match &self.set {
            Some(changes) => target.api(Permission::Publish)?.set_attributes(user, changes).await?,
            None => target.api(Permission::AnyRole)?.attributes(user).await?,
        };
        if *json {
            return output::json(&stored);
        }
        if stored.attributes.is_empty() {
            output::note(format_args!("{} has no stored attributes", escape::line(user)));
            return Ok(());
        }
        // Values are printed as JSON, because conditions distinguish 5 from "5".
        output::escaped_table(["ATTRIBUTE", "VALUE"], stored.attributes.into_iter().map(|(name, value)| [name, value.to_string()]))
    }
}

impl TrackEvent {
    async fn run(&self) -> anyhow::Result<()> {
        let mut track = Track::new(&self.event);
        track.properties.clone_from(&self.properties);
        track.id.clone_from(&self.id);
        let tracked = self.args.target.api(Permission::Publish)?.track(&self.args.user, &track).await?;
        if self.args.json {
            return output::json(&tracked);
        }
        output::data(escape::line(&format!("tracked {} for {}", tracked.event, tracked.user)))
    }
}

async fn explain(args: &UserArgs) -> anyhow::Result<()> {
    let campaigns = args.target.api(Permission::AnyRole)?.explain_campaigns(&args.user).await?;
    if args.json {
        return output::json(&campaigns);
    }
    if campaigns.is_empty() {
        output::note(format_args!("there are no campaigns"));
        return Ok(());
    }
    let rows = campaigns.into_iter().map(|one| [one.id, one.name.unwrap_or_else(|| "-".to_owned()), one.reason, one.detail]);
    output::escaped_table(["CAMPAIGN", "NAME", "REASON", "DETAIL"], rows)
}
