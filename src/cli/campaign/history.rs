//! `engage campaign definition` and `revisions`.

use anyhow::Context as _;
use clap::Args;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::CampaignArgs;
use super::changes::changes;
use super::files::indented;
use crate::cli::target::Permission;
use crate::cli::{escape, input, output};
use crate::client::CampaignRevision;

#[derive(Debug, Args)]
pub(super) struct Definition {
    #[command(flatten)]
    campaign: CampaignArgs,
    /// Print this earlier revision; to restore it, pipe it to `engage campaign put ID --file -`
    #[arg(long, value_parser = input::whole(1..=u64::MAX))]
    revision: Option<u64>,
}

impl Definition {
    pub(super) async fn run(&self) -> anyhow::Result<()> {
        let CampaignArgs { id, options } = &self.campaign;
        let api = options.target.api(Permission::AnyRole)?;
        let definition = if let Some(number) = self.revision {
            let found = api.campaign_revisions(id).await?.into_iter().find(|saved| saved.revision == number);
            found
                .with_context(|| format!("revision {number} is not stored; hint: `engage campaign revisions` lists those that are"))?
                .definition
        } else {
            let current = api.campaign_definition(id).await?;
            output::note(format_args!("ETag: {}", escape::line(&current.etag)));
            current.definition
        };
        if options.json { output::json(&definition) } else { print_indented(&definition) }
    }
}

fn print_indented(json: &RawValue) -> anyhow::Result<()> {
    output::data(indented(json).lines().map(escape::line).collect::<Vec<_>>().join("\n"))
}

impl CampaignArgs {
    pub(super) async fn revisions(&self) -> anyhow::Result<()> {
        let revisions = self.options.target.api(Permission::AnyRole)?.campaign_revisions(&self.id).await?;
        if self.options.json {
            return output::json(&revisions);
        }
        let definition = |saved: &CampaignRevision| -> Value { json!(saved.definition) };
        let rows = revisions.iter().enumerate().map(|(index, saved)| {
            let changed = revisions.get(index + 1).map(|earlier| changes(&definition(earlier), &definition(saved))).unwrap_or_default();
            let fields: Vec<String> = changed.into_iter().map(|change| change.field).collect();
            [saved.revision.to_string(), output::time(saved.at), saved.by.clone().unwrap_or_else(|| "-".to_owned()), fields.join(", ")]
        });
        output::escaped_table(["REVISION", "SAVED", "BY", "CHANGED"], rows)
    }
}
