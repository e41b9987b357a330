//! `engage audience`: estimates the size of an audience, and lists the attributes that a condition can test.

use clap::{Args, Subcommand};

use crate::cli::campaign::{AudienceOptions, OutputOptions};
use crate::cli::output;
use crate::cli::target::Permission;
use crate::client::AttributeInUse;

/// The number of values that the table shows for one attribute.
const VALUES_SHOWN_MAX: usize = 5;

#[derive(Debug, Args)]
pub(in crate::cli) struct Audiences {
    #[command(subcommand)]
    verb: AudienceVerb,
}

#[derive(Debug, Subcommand)]
enum AudienceVerb {
    /// Estimate how many known users a campaign with this audience would select
    Estimate(Estimate),
    /// List the attributes in use, with their types and the values that at least five sampled users share
    Attributes(OutputOptions),
}

#[derive(Debug, Args)]
struct Estimate {
    #[command(flatten)]
    selection: AudienceOptions,
    #[command(flatten)]
    options: OutputOptions,
}

impl Audiences {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        match &self.verb {
            AudienceVerb::Estimate(estimate) => estimate.run().await,
            AudienceVerb::Attributes(options) => list_attributes(options).await,
        }
    }
}

impl Estimate {
    async fn run(&self) -> anyhow::Result<()> {
        let (audience, percent) = (self.selection.audience()?, self.selection.percent);
        let estimate = self.options.target.api(Permission::AnyRole)?.estimate_audience(&audience, percent).await?;
        output::warnings(&estimate.warnings);
        if self.options.json {
            return output::json(&estimate);
        }
        let about = if estimate.exact && percent.is_none() { "" } else { "about " };
        let caveat = if estimate.needs_tags { ", but the token tags of offline users cannot be checked" } else { "" };
        output::data(format_args!("{about}{} of {}{caveat}", estimate.users, output::count(estimate.known, "known user")))
    }
}

async fn list_attributes(options: &OutputOptions) -> anyhow::Result<()> {
    let list = options.target.api(Permission::Read)?.attributes_in_use().await?;
    output::warnings(&list.warnings);
    if options.json {
        return output::json(&list);
    }
    if list.attributes.is_empty() {
        output::note(format_args!("no sampled user has attributes or token tags"));
        return Ok(());
    }
    output::escaped_table(["NAME", "TYPES", "COMMON VALUES"], list.attributes.into_iter().map(row))
}

fn row(AttributeInUse { name, types, values, .. }: AttributeInUse) -> [String; 3] {
    let mut shown: Vec<String> = values.iter().take(VALUES_SHOWN_MAX).map(ToString::to_string).collect();
    if values.len() > shown.len() {
        shown.push(format!("and {} more", values.len() - shown.len()));
    }
    [name, types.join(", "), shown.join(", ")]
}
