//! `engage settings` and `engage sso`: the team's theme and cap, and its members' sessions.

use clap::{Args, Subcommand};
use serde_json::{Map, Value};

use crate::cli::campaign::OutputOptions;
use crate::cli::target::Permission;
use crate::cli::{escape, input, output, value_parsers};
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
    #[command(flatten)]
    options: OutputOptions,
}

impl Settings {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let api = self.options.target.api(Permission::Edit)?;
        let before = api.settings().await?;
        let mut settings = before.clone();
        if self.no_cap || self.cap.is_some() {
            settings.cap = self.cap.zip(self.per.clone()).map(|(max, per)| Cap { max, per });
        }
        if let Some(theme) = &self.theme {
            settings.theme = (!theme.is_empty()).then(|| Value::Object(theme.clone()));
        }
        if settings != before {
            settings = api.put_settings(&settings).await?;
            output::warnings(&settings.warnings);
        }
        if self.options.json {
            return output::json(&settings);
        }
        let cap = settings.cap.map_or("off".to_owned(), |Cap { max, per }| format!("{} per {per}", output::count(max.into(), "campaign")));
        let theme = settings.theme.map_or("none".to_owned(), |theme| theme.to_string());
        output::escaped_table(["SETTING", "VALUE"], [["cap".to_owned(), cap], ["theme".to_owned(), theme]].into_iter())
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
