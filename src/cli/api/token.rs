//! `engage token`: signs a client token with the node's secret. Contacts no node.

use anyhow::bail;
use clap::Args;
use serde_json::json;

use crate::cli::target::Local;
use crate::cli::{input, output, value_parsers};
use crate::client::Claims;
use crate::config::Span;
use crate::util::clock;

/// The end of the year 9999, in seconds since the epoch.
const YEAR_9999_S: u64 = 253_402_300_799;

#[derive(Debug, Args)]
pub(in crate::cli) struct Token {
    /// User ID
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Bind the token to this device
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    device: Option<String>,
    /// Lifetime of the token
    #[arg(long, default_value = "1h", value_parser = input::span())]
    ttl: Span,
    /// Add a tag for campaign targeting; can be repeated, including for the same key
    #[arg(long, value_name = "KEY=VALUE", value_parser = crate::cli::campaign::tag)]
    tag: Vec<(String, String)>,
    /// Print the token, user, device and expiry as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    local: Local,
}

impl Token {
    pub(in crate::cli) fn run(&self) -> anyhow::Result<()> {
        if self.ttl.ms() == 0 {
            bail!("a token with --ttl 0s would already be expired; hint: use a value like 5m, 1h or 30d");
        }
        let claims = Claims::new(&self.user, self.device.as_deref(), clock::wall_ms(), self.ttl.ms()).with_tags(self.tag.iter().cloned());
        if claims.expires_at_s > YEAR_9999_S {
            bail!("a token with --ttl {} would expire after the year 9999; hint: use a value like 5m, 1h or 30d", self.ttl);
        }
        let token = self.local.sign(claims.clone(), "set auth.jwt_secret")?;
        if self.json {
            output::json(
                &json!({ "token": token, "user": claims.user, "device": claims.device, "expires_at": claims.expires_at_s * 1_000 }),
            )?;
        } else {
            output::data(&token)?;
        }
        let device = self.device.as_ref().map(|device| format!(" on device {device}")).unwrap_or_default();
        output::note(format_args!("valid for user {}{device} until {}", self.user, output::time(claims.expires_at_s * 1_000)));
        Ok(())
    }
}
