//! `engage settings` and `engage sso`: the team's theme, cap and retention, and its members' sessions.

use clap::{Args, Subcommand};
use serde_json::{Map, Value};

use crate::cli::campaign::OutputOptions;
use crate::cli::target::Permission;
use crate::cli::{confirmation, escape, input, output, value_parsers};
use crate::client::Cap;

#[derive(Debug, Args)]
pub(in crate::cli) struct Settings {
    /// Show each user at most this many new campaigns per period, from 1 to 20
    #[arg(long, value_name = "COUNT", requires = "per", value_parser = input::whole::<u8>(1..=20))]
    cap: Option<u8>,
    /// Period of the cap, such as 1d or "2 weeks"
    #[arg(long, value_name = "DURATION", requires = "cap", value_parser = input::period())]
    per: Option<String>,
    /// Turn the cap off
    #[arg(long, conflicts_with_all = ["cap", "per"])]
    no_cap: bool,
    /// Theme that new campaigns start with in the console, such as '{"accent":"#0a7d55"}'; '{}' removes it
    #[arg(long, value_name = "JSON", value_parser = value_parsers::object)]
    theme: Option<Map<String, Value>>,
    /// Permanently delete responses this long after their last answer, at least 30d; needs an admin's key
    #[arg(long, value_name = "DURATION", value_parser = input::period())]
    keep_responses: Option<String>,
    /// Turn --keep-responses off
    #[arg(long, conflicts_with = "keep_responses")]
    keep_all_responses: bool,
    /// Do not ask for confirmation before deleting responses
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    options: OutputOptions,
}

impl Settings {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let changes_retention = self.keep_responses.is_some() || self.keep_all_responses;
        let api = self.options.target.api(if changes_retention { Permission::Admin } else { Permission::Edit })?;
        let before = api.settings().await?;
        let mut settings = before.clone();
        if self.no_cap || self.cap.is_some() {
            settings.cap = self.cap.zip(self.per.clone()).map(|(max, per)| Cap { max, per });
        }
        if let Some(theme) = &self.theme {
            settings.theme = (!theme.is_empty()).then(|| Value::Object(theme.clone()));
        }
        if let Some(period) = &self.keep_responses {
            if !self.yes && confirmation::is_interactive() {
                let count = output::count(api.expiring_responses(period).await?, "response");
                output::note(format_args!("This permanently deletes {count} now, and every other response once it is {period} old."));
                confirmation::ask()?;
            }
            settings.keep_responses = Some(period.clone());
        }
        if self.keep_all_responses && before.keep_responses.is_some() {
            settings = api.put_settings_without_retention(&settings).await?;
        } else if settings != before {
            settings = api.put_settings(&settings).await?;
        }
        output::warnings(&settings.warnings);
        if self.options.json {
            return output::json(&settings);
        }
        let cap = settings.cap.map_or("off".to_owned(), |Cap { max, per }| format!("{} per {per}", output::count(max.into(), "campaign")));
        let theme = settings.theme.map_or("none".to_owned(), |theme| theme.to_string());
        let rows = [("cap", cap), ("theme", theme), ("keep_responses", settings.keep_responses.unwrap_or_else(|| "off".to_owned()))];
        output::escaped_table(["SETTING", "VALUE"], rows.into_iter().map(|(name, value)| [name.to_owned(), value]))
    }
}

#[derive(Debug, Args)]
pub(in crate::cli) struct Sso {
    #[command(subcommand)]
    verb: SsoVerb,
}

#[derive(Debug, Subcommand)]
enum SsoVerb {
    /// End a person's console sessions on every node
    SignOut {
        /// Email address, or the name in the audit log
        #[arg(value_parser = value_parsers::text)]
        name: String,
        #[command(flatten)]
        options: OutputOptions,
    },
}

impl Sso {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let SsoVerb::SignOut { name, options } = &self.verb;
        let warnings = options.target.api(Permission::Admin)?.end_sso_sessions_with_warnings(name).await?;
        output::warnings(&warnings);
        let mut body = serde_json::json!({"name": name});
        match warnings.is_empty() {
            true => {
                output::note(format_args!("ended the sessions of {}; hint: remove their access at the provider too", escape::line(name)))
            }
            false => body["warnings"] = warnings.into(),
        }
        if options.json { output::json(&body) } else { Ok(()) }
    }
}
