//! `engage publish`: publishes one engagement to one user and prints the result. Does not retry.

use anyhow::Context as _;
use clap::{Args, ValueEnum};
use serde_json::value::RawValue;

use crate::cli::input::{self, DateAs};
use crate::cli::target::{Permission, Target};
use crate::cli::{output, value_parsers};
use crate::client::{self, Published, PublishedOrExpired};

#[derive(Debug, Args)]
pub(in crate::cli) struct Publish {
    /// User ID
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    user: String,
    /// Engagement ID of your choice; publishing it again within its window is a duplicate
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::text)]
    id: String,
    /// Content to show, as any JSON value
    #[arg(long, allow_hyphen_values = true, value_parser = value_parsers::payload)]
    payload: Box<RawValue>,
    /// Number of steps [default: one per question or stop of a built-in view, otherwise 1]
    #[arg(long, value_parser = input::whole::<u8>(1..=100))]
    steps: Option<u8>,
    /// Ack that settles the delivery [default: completed for several steps or a built-in view that asks for input, otherwise shown]
    #[arg(long, value_enum)]
    settle_on: Option<SettleOn>,
    /// Deliver once per user or once per device [default: user]
    #[arg(long, value_enum)]
    scope: Option<Scope>,
    /// Offer to the active device only, or to all devices [default: active]
    #[arg(long, value_enum)]
    targets: Option<Targets>,
    /// Store and repeat until confirmed, or send only once [default: standard]
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Length of the delivery window, such as 2h, "180 days" or forever [default: the nodes' window.length, normally 24h]
    #[arg(long, value_name = "DURATION", value_parser = input::window())]
    window: Option<String>,
    /// Expire after this time, even while on screen [default: when the window closes, unless it is on screen]
    #[arg(long, value_name = "DURATION", value_parser = input::period())]
    ttl: Option<String>,
    /// Expire at this time, like --ttl; nothing is shown if it has passed, and a retry must give the same time
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::EndOfDay))]
    expires_at: Option<u64>,
    /// Earliest offer time, such as "2026-12-24 18:00 Europe/Berlin" or "in 2 hours"
    #[arg(long, value_name = "TIME", value_parser = input::time(DateAs::StartOfDay))]
    not_before: Option<u64>,
    /// Priority from -100 to 100; higher is offered first [default: 0]
    #[arg(long, allow_negative_numbers = true, value_parser = input::whole::<i8>(-100..=100))]
    priority: Option<i8>,
    /// Expire instead of offering more than this many times; 0 means no limit [default: 0]
    #[arg(long, value_parser = input::whole(0..=u32::MAX))]
    max_offers: Option<u32>,
    /// Snooze for this time when dismissed [default: a dismiss ends the delivery]
    #[arg(long, value_name = "DURATION", value_parser = input::period())]
    snooze: Option<String>,
    /// Payload revision; a higher revision replaces the payload of an open delivery
    #[arg(long, value_parser = input::whole(0..=u64::MAX))]
    revision: Option<u64>,
    /// Group name; a user sees only one engagement of a group at a time
    #[arg(long)]
    group: Option<String>,
    /// Minimum time since another engagement of the group was shown
    #[arg(long, value_name = "DURATION", requires = "group", value_parser = input::period())]
    spacing: Option<String>,
    /// Report an `unseen` outcome if it is not shown within this time of becoming available
    #[arg(long, value_name = "DURATION", value_parser = input::period())]
    unseen_after: Option<String>,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum SettleOn {
    Shown,
    Completed,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Scope {
    User,
    Device,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Targets {
    Active,
    All,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Mode {
    Standard,
    #[value(name = "fire_and_forget", alias = "fire-and-forget")]
    FireAndForget,
}

impl Publish {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let api = self.target.api(Permission::Publish)?;
        let (id, user) = (&self.id, &self.user);
        let result = match self.expires_at {
            Some(expires_at) => api.publish_until(user, &self.body(), expires_at).await,
            None => api.publish(user, &self.body()).await.map(PublishedOrExpired::Published),
        };
        let result = result.with_context(|| format!("cannot publish {id} to {user}"))?;
        let (warnings, text) = match &result {
            PublishedOrExpired::Published(published) => (published.warnings(), sentence(published, id, user, self.expires_at)),
            PublishedOrExpired::Expired { warnings, .. } => {
                (warnings.as_slice(), format!("expired: {id} for {user} is not shown, because its time has passed"))
            }
        };
        warnings.iter().for_each(|warning| output::note(format_args!("warning: {warning}")));
        if self.json { output::json(&result) } else { output::data(text) }
    }

    fn body(&self) -> client::Publish {
        client::Publish {
            id: self.id.clone(),
            payload: self.payload.clone(),
            steps: self.steps,
            settle_on: word(self.settle_on),
            scope: word(self.scope),
            targets: word(self.targets),
            mode: word(self.mode),
            window: self.window.clone(),
            ttl: self.ttl.clone(),
            not_before: self.not_before,
            priority: self.priority,
            max_offers: self.max_offers,
            snooze: self.snooze.clone(),
            revision: self.revision,
            group: self.group.clone(),
            spacing: self.spacing.clone(),
            unseen_after: self.unseen_after.clone(),
        }
    }
}

fn sentence(published: &Published, id: &str, user: &str, expires_at: Option<u64>) -> String {
    match published {
        Published::Queued { window, state, closes_at, .. } => {
            let ends_at = expires_at.map_or(*closes_at, |at| at.min(*closes_at));
            format!("queued: {id} for {user}, in window {window}, {state}, until {}", output::time(ends_at))
        }
        Published::Duplicate { window, state, step, closes_at, .. } => {
            let until = closes_at.map_or_else(|| "forever".to_owned(), |at| format!("until {}", output::time(at)));
            format!("duplicate: {id} for {user} is in window {window}, {state}, step {step}, {until}")
        }
        Published::Updated { window, state, step, .. } => format!("updated: {id} for {user} in window {window}, {state}, step {step}"),
        Published::Sent { devices } => format!("sent: {id} to {} of {user}", output::count(*devices, "device")),
    }
}

/// Returns the API name of an option value.
fn word<T: ValueEnum>(choice: Option<T>) -> Option<String> {
    choice.and_then(|choice| choice.to_possible_value()).map(|value| value.get_name().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queued_delivery_lasts_until_the_earlier_of_its_window_and_its_expiry() {
        const HOUR_MS: u64 = 3_600_000;
        let queued = r#"{"status": "queued", "user": "ann", "id": "a", "window": "1", "state": "queued", "closes_at": 7200000}"#;
        let queued: Published = serde_json::from_str(queued).unwrap();
        for (expires_at, ends_at) in [(None, 2 * HOUR_MS), (Some(HOUR_MS), HOUR_MS), (Some(3 * HOUR_MS), 2 * HOUR_MS)] {
            assert!(sentence(&queued, "a", "ann", expires_at).ends_with(&format!("until {}", output::time(ends_at))));
        }
    }

    #[test]
    fn option_values_use_api_names() {
        assert_eq!(word(Some(Mode::FireAndForget)).as_deref(), Some("fire_and_forget"));
        assert_eq!(word(Some(SettleOn::Completed)).as_deref(), Some("completed"));
        assert_eq!(word::<Scope>(None), None);
    }
}
