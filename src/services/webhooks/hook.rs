//! The stored form of a webhook. It is JSON so that later versions can add fields.

use serde::{Deserialize, Serialize};

use crate::config::Secret;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::services::outcome_feed::filter::Filter;

/// A webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    pub url: String,
    /// Outcome kinds to send. Empty means all.
    #[serde(default)]
    pub outcomes: Vec<String>,
    /// Campaigns whose outcomes are sent. Empty means no restriction.
    #[serde(default)]
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// Newest first. Never shown.
    pub secrets: Vec<SealedKey>,
    /// Incremented by every requested change. Starts at the creation time, so that a recreated webhook is not mistaken
    /// for its predecessor.
    pub edition: u64,
    /// The position after the last delivered outcome.
    pub cursor: String,
    /// Number of outcomes delivered.
    #[serde(default)]
    pub sent: u64,
    #[serde(default)]
    pub last_sent_at: Option<u64>,
    /// Set while delivery is failing.
    #[serde(default)]
    pub failure: Option<Failure>,
    /// Whether the receiver responded with 410.
    #[serde(default)]
    pub is_ended: bool,
}

/// An encrypted signing secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedKey {
    pub sealed: String,
    /// Copies encrypted with the other cluster secrets during a rotation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<String>,
    /// When the key stops signing, in ms since the epoch. `None` means never.
    pub until: Option<u64>,
}

impl SealedKey {
    /// Returns the ciphertexts, one per cluster secret.
    pub(super) fn copies(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.sealed).chain(&self.also).map(String::as_str)
    }
}

/// Failed attempts since the last successful delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    pub since: u64,
    pub tries: u32,
    /// The most recent error.
    pub error: String,
    pub next_try_at: u64,
    /// Whether the last response had a `Retry-After` of an hour or more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_throttled: bool,
}

/// Webhook settings supplied by the caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebhookSpec {
    pub url: String,
    pub outcomes: Vec<OutcomeKind>,
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// A `whsec_…` secret. `None` keeps the existing secret or generates one.
    pub secret: Option<Secret>,
}

impl Hook {
    /// Creates a webhook that starts after `cursor`.
    pub(super) fn new(cursor: String, now: u64) -> Hook {
        Hook {
            url: String::new(),
            outcomes: Vec::new(),
            campaigns: Vec::new(),
            batch: 1,
            secrets: Vec::new(),
            edition: now,
            cursor,
            sent: 0,
            last_sent_at: None,
            failure: None,
            is_ended: false,
        }
    }

    pub(super) fn apply_spec(&mut self, spec: &WebhookSpec) {
        let WebhookSpec { url, outcomes, campaigns, batch, secret: _ } = spec;
        (self.url, self.batch) = (url.clone(), *batch);
        self.outcomes = outcomes.iter().map(|what| what.as_str().to_owned()).collect();
        self.campaigns.clone_from(campaigns);
        (self.failure, self.is_ended) = (None, false);
    }

    pub(super) fn rotate(&mut self, newest: SealedKey, now: u64, until: u64) {
        self.secrets.retain(|key| key.until.is_none_or(|end| end > now));
        self.secrets.iter_mut().for_each(|key| key.until = Some(key.until.unwrap_or(until)));
        self.secrets.insert(0, newest);
        // Rapid rotations keep only the newest secrets.
        self.secrets.truncate(4);
    }

    /// Returns the secrets that have not expired.
    pub(super) fn keys(&self, now: u64) -> impl Iterator<Item = &SealedKey> {
        self.secrets.iter().filter(move |key| key.until.is_none_or(|end| end > now))
    }

    pub(super) fn filter(&self) -> Filter {
        let known = |name: &String| OutcomeKind::ALL.iter().find(|what| what.as_str() == name).copied();
        let outcomes = self.outcomes.iter().filter_map(known).collect();
        Filter { campaigns: self.campaigns.clone(), outcomes, ..Filter::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recreated_hook_has_a_new_edition() {
        let [before, again] = [1_000, 1_001].map(|now| Hook::new(String::new(), now));
        assert_ne!(before.edition, again.edition);
    }
}
