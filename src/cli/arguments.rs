//! The top-level parser and command dispatch.

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};

use super::api::{audience, audit, connect, publish, settings, token, user, webhook};
use super::backups::{backup, restore};
use super::cluster::{drain, rebalance, remove, status};
use super::server::{check, join, serve};
use super::tools::{bench, check_history, completions, demo, manual};
use super::{campaign, output};
use crate::tools::history::HistoryError;

/// Deliver surveys, tours and banners once per user, across devices and failovers
#[derive(Debug, Parser)]
#[command(name = "engage", version = VERSION, arg_required_else_help = true)]
struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

/// The version and the commit that `build.rs` found. Mutant builds are marked because they must never be deployed.
const VERSION: &str = if cfg!(feature = "mutants") {
    concat!(env!("CARGO_PKG_VERSION"), "+mutants (", env!("ENGAGE_COMMIT"), ")")
} else {
    concat!(env!("CARGO_PKG_VERSION"), " (", env!("ENGAGE_COMMIT"), ")")
};

#[derive(Debug, Subcommand)]
enum Verb {
    /// Start a node, creating a single-node cluster on first start
    Serve(serve::Serve),
    /// Start a node and join an existing cluster
    Join(join::Join),
    /// Show the state of nodes and shards
    Status(status::Status),
    /// Move shard leaders and connections off a node
    Drain(drain::Drain),
    /// Even out client connections over the ready nodes
    Rebalance(rebalance::Rebalance),
    /// Permanently remove a dead or drained node
    Remove(remove::Remove),
    /// Back up the cluster to a file or to S3, or list and verify backups
    Backup(backup::Backup),
    /// Restore a backup into the data directory of a new cluster
    Restore(restore::Restore),
    /// Create a client token
    Token(token::Token),
    /// Publish an engagement to a user
    Publish(publish::Publish),
    /// Manage campaigns
    Campaign(campaign::Campaigns),
    /// Set a user's attributes, send events, and explain which campaigns the user gets
    User(user::Users),
    /// Estimate the size of an audience, and list the attributes in use
    Audience(audience::Audiences),
    /// Manage webhooks, including Slack and Teams notifications
    Webhook(webhook::Webhooks),
    /// Show or change the global cap, the team's theme, and retention, which deletes old responses
    Settings(settings::Settings),
    /// Manage single sign-on sessions
    Sso(settings::Sso),
    /// Show the audit log of administrative actions, newest first
    Audit(audit::Audit),
    /// Connect as a device and print server messages
    Connect(connect::Connect),
    /// Run a local three-node cluster with a demo page
    ///
    /// The page shows a phone and a laptop connected to the cluster. Publish a survey, answer half of it on the phone,
    /// then cut the phone's network or kill the user's owner node, and continue on the laptop.
    ///
    /// The demo ignores configuration files and environment settings. It listens on 127.0.0.1 and stores its data in a
    /// temporary directory, which is deleted when you press Ctrl-C.
    Demo(demo::Demo),
    /// Measure throughput, latency and memory use
    ///
    /// Without `--url`, the benchmark starts its own nodes, reports their CPU and memory use, and stops them
    /// afterwards. With `--url` (and `--also` for each further node), the `idle`, `deliver` and `recover` jobs run
    /// against an existing cluster. Only loopback addresses are accepted.
    ///
    /// Latency is measured from each operation's scheduled start, so a stalled generator or node cannot hide delays.
    /// Every job counts deliveries that are offered again after their confirm, and exits with 1 if there are any.
    Bench(bench::Bench),
    /// Validate a configuration file
    Check(check::Check),
    /// Check a recorded history against the delivery guarantees; exits with 1 on a violation
    CheckHistory(check_history::CheckHistory),
    /// Print a shell completion script
    Completions(completions::Completions),
    /// Generate man pages
    Manual(manual::Manual),
}

/// A usage error that clap cannot detect: the options are valid individually but not together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub &'static str);

/// Parses the command line and runs the command. On a usage error, prints the usage and exits with 2.
pub fn run() -> ExitCode {
    let done = match Arguments::parse().verb {
        Verb::Serve(serve) => in_runtime(serve.run()),
        Verb::Join(join) => in_runtime(join.run()),
        Verb::Status(status) => in_runtime(status.run()),
        Verb::Drain(drain) => in_runtime(drain.run()),
        Verb::Rebalance(rebalance) => in_runtime(rebalance.run()),
        Verb::Remove(remove) => in_runtime(remove.run()),
        Verb::Backup(backup) => in_runtime(backup.run()),
        Verb::Restore(restore) => in_runtime(restore.run()),
        Verb::Token(token) => token.run(),
        Verb::Publish(publish) => in_runtime(publish.run()),
        Verb::Campaign(campaigns) => in_runtime(campaigns.run()),
        Verb::User(users) => in_runtime(users.run()),
        Verb::Audience(audiences) => in_runtime(audiences.run()),
        Verb::Webhook(webhooks) => in_runtime(webhooks.run()),
        Verb::Settings(settings) => in_runtime(settings.run()),
        Verb::Sso(sso) => in_runtime(sso.run()),
        Verb::Audit(audit) => in_runtime(audit.run()),
        Verb::Connect(connect) => in_runtime(connect.run()),
        Verb::Demo(demo) => in_runtime(demo.run()),
        Verb::Bench(bench) => in_runtime(bench.run()),
        Verb::Check(check) => check.run(),
        Verb::CheckHistory(check) => check.run(),
        Verb::Completions(completions) => completions.run(Arguments::command()),
        Verb::Manual(manual) => manual.run(Arguments::command()),
    };
    let code = match done {
        Ok(()) => ExitCode::SUCCESS,
        // A closed stdout, as in `engage … | head`, is not a failure.
        Err(error) if output::is_closed(&error) => ExitCode::SUCCESS,
        Err(error) => {
            output::note_at(tracing::Level::ERROR, format_args!("engage: {error:#}"));
            match error.downcast_ref::<status::CheckFailed>() {
                Some(failed) => failed.exit_code(),
                // An unreadable history exits with 2, because 1 would mean that a guarantee was violated.
                None if error.is::<HistoryError>() || error.is::<UsageError>() => ExitCode::from(2),
                None => ExitCode::FAILURE,
            }
        }
    };
    crate::telemetry::Stderr::drain();
    code
}

/// Runs a command on a single-threaded runtime. A node starts its own threads.
fn in_runtime(command: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_is_well_formed() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn bench_help_describes_its_target() {
        let mut arguments = Arguments::command();
        let help = arguments.find_subcommand_mut("bench").expect("bench is a subcommand").render_long_help().to_string();
        assert!(help.contains("starts its own nodes") && !help.contains("http.listen"), "{help}");
    }

    #[test]
    fn key_and_token_are_redacted() {
        let call = ["engage", "connect", "--user", "u", "--device", "d", "--token", "planted-token", "--key", "planted-key"];
        let arguments = Arguments::try_parse_from(call).expect("the arguments are valid");
        assert!(!format!("{arguments:?}").contains("planted"), "{arguments:?}");
    }

    /// Keys generated by earlier builds can start with a hyphen (1 in 64).
    #[test]
    fn values_may_start_with_a_hyphen() {
        let options = ["--user", "-ann", "--key", "-pY3kd_0", "--json"];
        let publish = ["--id", "-x", "--payload", "-5"];
        assert!(Arguments::try_parse_from(["engage", "publish"].iter().chain(&options).chain(&publish)).is_ok());
        let connect = ["--device", "--Dk2_", "--token", "-token"];
        assert!(Arguments::try_parse_from(["engage", "connect"].iter().chain(&options).chain(&connect)).is_ok());
        assert!(Arguments::try_parse_from(["engage", "token", "--user", "-ann", "--device", "-phone"]).is_ok());
    }

    #[test]
    fn option_is_not_parsed_as_a_missing_value() {
        let called = Arguments::try_parse_from(["engage", "status", "--key", "--json"]).expect_err("the key is missing").to_string();
        assert!(called.contains("expected a value, found an option"), "{called}");
    }

    #[test]
    fn invalid_payload_is_a_usage_error() {
        let called = Arguments::try_parse_from(["engage", "publish", "--user", "u", "--id", "x", "--payload", "{"]);
        assert_eq!(called.expect_err("the payload is not JSON").exit_code(), 2);
    }
}
