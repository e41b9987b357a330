//! `engage webhook`: manages webhooks, including Slack and Teams notifications.

use clap::{Args, Subcommand};
use serde_json::{Map, Value, json};

use crate::cli::campaign::OutputOptions;
use crate::cli::target::Permission;
use crate::cli::{escape, input, output, value_parsers};
use crate::client::webhooks::{WebhookDetails, WebhookSettings};
use crate::config::Secret;

#[derive(Debug, Args)]
pub(in crate::cli) struct Webhooks {
    #[command(subcommand)]
    verb: WebhookVerb,
}

#[derive(Debug, Subcommand)]
enum WebhookVerb {
    /// Create a webhook or replace its settings, and print its signing secret if it has a new one
    Put(Put),
    /// List webhooks and their progress
    List(OutputOptions),
    /// Send a test message
    Test(Named),
    /// Delete a webhook
    Delete(Named),
}

#[derive(Debug, Args)]
struct Named {
    /// The webhook's name
    #[arg(value_parser = value_parsers::text)]
    name: String,
    #[command(flatten)]
    options: OutputOptions,
}

#[derive(Debug, Args)]
struct Put {
    /// The receiver's URL. Use the variable to keep a secret URL out of the process list
    #[arg(long, value_name = "URL", env = "WEBHOOK_URL", hide_env_values = true, value_parser = value_parsers::secret)]
    to: Secret,
    /// Post readable chat messages instead of signed JSON
    #[arg(long, value_parser = ["slack", "teams"])]
    format: Option<String>,
    /// Send only this campaign's outcomes; can be repeated
    #[arg(long = "campaign", value_name = "ID", value_parser = value_parsers::text)]
    campaigns: Vec<String>,
    /// Send only these outcome types, separated by commas; add response_deleted for deletions [default: all, or responses with --format]
    #[arg(long, value_name = "TYPES", value_delimiter = ',')]
    outcomes: Vec<String>,
    /// Post an unfinished response once it has been idle for this long [default: 10m]
    #[arg(long, value_name = "DURATION", requires = "format", conflicts_with = "outcomes", value_parser = input::period())]
    partial_after: Option<String>,
    /// Send only matching answers, such as '{"answer.nps":{"$lte":6}}'
    #[arg(long = "match", value_name = "JSON", value_parser = value_parsers::object)]
    condition: Option<Map<String, Value>>,
    /// The maximum number of outcomes in a message [default: 100]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<u16>(1..=1_000))]
    batch: Option<u16>,
    #[command(flatten)]
    webhook: Named,
}

impl Webhooks {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            WebhookVerb::Put(put) => put.run().await,
            WebhookVerb::List(options) => list(options).await,
            WebhookVerb::Test(webhook) => webhook.test().await,
            WebhookVerb::Delete(webhook) => webhook.delete().await,
        }
    }
}

impl Put {
    async fn run(&self) -> anyhow::Result<()> {
        let Named { name, options } = &self.webhook;
        let settings = WebhookSettings {
            url: self.to.expose().to_owned(),
            format: self.format.clone(),
            outcomes: self.outcomes.clone(),
            partial_after: self.partial_after.clone(),
            campaigns: self.campaigns.clone(),
            condition: self.condition.clone(),
            batch: self.batch,
            secret: None,
        };
        let saved = options.target.api(Permission::Admin)?.put_webhook(name, &settings).await?;
        output::warnings(&saved.warnings);
        if options.json {
            return output::json(&saved);
        }
        output::note(format_args!("saved webhook {name}"));
        let Some(secret) = saved.settings.secret else { return Ok(()) };
        output::note(format_args!("store this signing secret; it is shown only once"));
        output::data(secret.expose())
    }
}

impl Named {
    async fn test(&self) -> anyhow::Result<()> {
        let result = self.options.target.api(Permission::Admin)?.test_webhook(&self.name).await?;
        if self.options.json {
            output::ignore_broken_pipe(output::json(&result))?;
        }
        if let Some(error) = &result.error {
            anyhow::bail!("the test message was not delivered: {}", escape::line(error));
        }
        output::note(format_args!("the test message was delivered in {} ms", result.took_ms));
        Ok(())
    }

    async fn delete(&self) -> anyhow::Result<()> {
        self.options.target.api(Permission::Admin)?.delete_webhook(&self.name).await?;
        output::note(format_args!("deleted webhook {}", self.name));
        if self.options.json { output::json(&json!({"name": self.name, "deleted": true})) } else { Ok(()) }
    }
}

async fn list(options: &OutputOptions) -> anyhow::Result<()> {
    let webhooks = options.target.api(Permission::Admin)?.webhook_details().await?;
    if options.json {
        return output::json(&webhooks);
    }
    if webhooks.is_empty() {
        output::note(format_args!("there are no webhooks"));
        return Ok(());
    }
    output::escaped_table(["NAME", "FORMAT", "URL", "STATE", "SENT", "BEHIND", "REJECTED", "ERROR"], webhooks.into_iter().map(row))
}

fn row(webhook: WebhookDetails) -> [String; 8] {
    let [sent, rejected] = [webhook.sent, webhook.rejected].map(|count| count.to_string());
    let behind = if webhook.behind_exact || webhook.behind == 0 { webhook.behind.to_string() } else { format!("<={}", webhook.behind) };
    let format = webhook.settings.format.unwrap_or_else(|| "json".to_owned());
    let error = webhook.error.or(webhook.last_rejection).unwrap_or_default();
    [webhook.name, format, webhook.settings.url, webhook.state, sent, behind, rejected, error]
}
