//! A restore drill: a node that serves a restored backup while the real cluster keeps running.
//!
//! An ordinary node would send the copy's outcomes to the production webhooks. For example, it would report a delivery as
//! expired that the user has completed since the backup. A drill therefore opens no connection and writes no backup.

use std::sync::Arc;

use async_trait::async_trait;
use reqwest::Url;

use super::member_addresses::LinkRoster;
use super::wiring;
use crate::config::{Config, Oidc, shown_address};
use crate::services::webhooks::{Listener, Outgoing, Post, Received};

/// Whether a node runs normally or as a drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Normal,
    Drill,
}

/// Why a data directory cannot serve for a drill.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DrillError {
    #[error("{0} has no data for a drill; hint: run `engage restore` first, with the same node.data_dir")]
    NoData(String),
    #[error("{0} belongs to a member of a cluster, which would contact the other nodes; hint: restore a backup into another node.data_dir")]
    HasPeers(String),
}

/// Checks that the data directory holds a single-node cluster.
pub(crate) fn check_data(config: &Config) -> Result<(), DrillError> {
    let data_dir = config.node.data_dir.display().to_string();
    if !config.node.written_dir().is_some_and(|folder| folder.join("node.json").exists()) {
        return Err(DrillError::NoData(data_dir));
    }
    if LinkRoster::has_others(config) {
        return Err(DrillError::HasPeers(data_dir));
    }
    Ok(())
}

/// Describes everything that a normal node with this configuration contacts. `webhooks` has each one's name and URL.
pub(crate) fn contacts(config: &Config, webhooks: &[(String, String)]) -> Vec<String> {
    let mut contacts: Vec<String> = webhooks.iter().map(|(name, url)| format!("webhook {name} at {}", origin_of(url))).collect();
    let settings = [
        ("backup.url", &config.backup.url),
        ("traces.otlp_url", &config.traces.otlp_url),
        ("auth.jwks_url", &config.auth.jwks_url),
        ("auth.oidc.issuer", &config.auth.oidc.issuer),
    ];
    for (key, url) in settings {
        contacts.extend(url.as_deref().map(|url| format!("{key} at {}", shown_address(url))));
    }
    contacts
}

/// Leaves out the path, which is often a webhook's credential.
fn origin_of(url: &str) -> String {
    Url::parse(url).map_or_else(|_| "an invalid URL".to_owned(), |url| url.origin().ascii_serialization())
}

/// Turns off scheduled backups, traces and single sign-on. `auth.jwks_url` stays, so that its cached keys still work.
pub(super) fn isolate(config: &mut Config) {
    config.backup.url = None;
    config.traces.otlp_url = None;
    config.auth.oidc = Oidc::default();
}

/// Returns the webhook transport of a node.
pub(super) fn post(config: &Config, mode: Mode) -> Arc<dyn Post> {
    match mode {
        Mode::Normal => wiring::post(config),
        Mode::Drill => Arc::new(NoPost(wiring::post(config))),
    }
}

/// Validates URLs like the real transport, but fails every message. A webhook's cursor therefore does not move.
struct NoPost(Arc<dyn Post>);

#[async_trait]
impl Post for NoPost {
    fn check(&self, url: &str) -> Result<(), String> {
        self.0.check(url)
    }

    fn listener(&self) -> Listener {
        self.0.listener()
    }

    async fn post(&self, _outgoing: Outgoing) -> Result<Received, String> {
        Err("not sent, because this node runs with --drill".to_owned())
    }
}
