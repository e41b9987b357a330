//! What a hook is, as its note keeps it: JSON, so that later versions can add to it.

use serde::{Deserialize, Serialize};

use crate::config::Secret;
use crate::feed::filter::Filter;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::outcomes::outcome::OutcomeKind;

/// A webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    pub url: String,
    /// The words of those that are sent; empty: all.
    #[serde(default)]
    pub outcomes: Vec<String>,
    /// Only of these; empty: of all.
    #[serde(default)]
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// Newest first. Never shown.
    pub secrets: Vec<SealedKey>,
    /// One higher with every change that somebody asked for. Begins at the time when the hook was made: one that is made again is never taken for the one before.
    pub edition: u64,
    /// Behind what has arrived.
    pub cursor: String,
    /// Outcomes that have arrived.
    #[serde(default)]
    pub sent: u64,
    #[serde(default)]
    pub last_sent_at: Option<u64>,
    /// While what it sends is not taken.
    #[serde(default)]
    pub failure: Option<Failure>,
    /// Its receiver answered 410.
    #[serde(default)]
    pub is_ended: bool,
}

/// A secret, encrypted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedKey {
    pub sealed: String,
    /// The same under the cluster's other secrets, while one gives way to another.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<String>,
    /// It signs until then, in ms since the epoch; none: for good.
    pub until: Option<u64>,
}

impl SealedKey {
    /// The same, under one secret of the cluster each.
    pub(super) fn copies(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.sealed).chain(&self.also).map(String::as_str)
    }
}

/// Tries that failed since the last that went well.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    pub since: u64,
    pub tries: u32,
    /// Of the last.
    pub error: String,
    pub next_try_at: u64,
}

/// What somebody wants of a hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebhookSpec {
    pub url: String,
    pub outcomes: Vec<OutcomeKind>,
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// `whsec_…`; none: the one that it has, or a new one.
    pub secret: Option<Secret>,
}

impl Hook {
    /// One that is made now, and begins behind a cursor.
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

    pub(super) fn take(&mut self, wanted: &WebhookSpec) {
        let WebhookSpec { url, outcomes, campaigns, batch, secret: _ } = wanted;
        (self.url, self.batch) = (url.clone(), *batch);
        self.outcomes = outcomes.iter().map(|what| what.as_str().to_owned()).collect();
        self.campaigns.clone_from(campaigns);
        (self.failure, self.is_ended) = (None, false);
    }

    pub(super) fn rotate(&mut self, newest: SealedKey, now: u64, until: u64) {
        self.secrets.retain(|key| key.until.is_none_or(|end| end > now));
        self.secrets.iter_mut().for_each(|key| key.until = Some(key.until.unwrap_or(until)));
        self.secrets.insert(0, newest);
        // Whoever rotates more often than anybody can follow has the newest.
        self.secrets.truncate(4);
    }

    /// The secrets that sign now.
    pub(super) fn keys(&self, now: u64) -> impl Iterator<Item = &SealedKey> {
        self.secrets.iter().filter(move |key| key.until.is_none_or(|end| end > now))
    }

    pub(super) fn filter(&self) -> Filter {
        let known = |word: &String| OutcomeKind::ALL.iter().find(|what| what.as_str() == word).copied();
        let outcomes = self.outcomes.iter().filter_map(known).collect();
        Filter { campaigns: self.campaigns.clone(), outcomes, ..Filter::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_that_is_made_again_is_not_the_edition_that_it_was() {
        let [before, again] = [1_000, 1_001].map(|now| Hook::new(String::new(), now));
        assert_ne!(before.edition, again.edition);
    }
}
