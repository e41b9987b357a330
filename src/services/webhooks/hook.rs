//! The stored form of a webhook. It is JSON so that later versions can add fields.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::answers::AnswerReader;
use super::chat::ChatFormat;
use super::deletions::RESPONSE_DELETED;
use super::mask;
use crate::config::Secret;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::Millis;
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use crate::ledger::responses::feed::Position;
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::stops::STOPS_ANSWER;
use crate::ledger::targeting::attributes::Value;
use crate::ledger::targeting::condition::{Condition, Inputs};
use crate::protocol::api::cursor::Cursor;
use crate::services::outcome_feed::filter::Filter;

/// The default of `partial_after`.
const PARTIAL_AFTER: Millis = Millis(600_000);

/// A webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    /// Masked if the webhook has a chat format or a `sealed_url`.
    pub url: String,
    /// The full URL of a webhook that sends signed JSON. `None` if `url` is the full one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sealed_url: Option<SealedKey>,
    /// `None` sends signed JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<ChatFormat>,
    /// A test of an outcome's answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<Condition>,
    /// Outcome kinds to send, and [`RESPONSE_DELETED`]. Empty means all kinds, or responses for a chat format.
    #[serde(default)]
    pub outcomes: Vec<String>,
    /// Campaigns whose outcomes are sent. Empty means no restriction.
    #[serde(default)]
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// The signing keys, newest first, or the full URL of a chat webhook. Never shown.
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
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejections: Option<Rejections>,
    /// `None` means the default. See [`Hook::idle_time`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_after: Option<Millis>,
    /// The position before the oldest unfinished response that is not posted yet. `None` means `cursor`. Versions that
    /// do not post unfinished responses remove this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_cursor: Option<String>,
    /// Each shard's position after the last delivered deletion. `None` unless the webhook subscribes to deletions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletions_after: Option<Vec<Position>>,
    /// Whether the webhook subscribes to deletions, and has yet to report a restore.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_reset_due: bool,
}

/// The chat messages that were rejected and skipped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejections {
    pub count: u64,
    pub last_at: u64,
    pub last_error: String,
}

/// An encrypted signing secret or URL.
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
    pub format: Option<ChatFormat>,
    pub condition: Option<Condition>,
    /// Empty means all, unless `sends_deletions` is set.
    pub outcomes: Vec<OutcomeKind>,
    pub sends_deletions: bool,
    pub campaigns: Vec<EngagementId>,
    pub batch: u16,
    /// A `whsec_…` secret. `None` keeps the existing secret or generates one.
    pub secret: Option<Secret>,
    /// How long an unfinished response must be idle before it is posted. `None` means the default.
    pub partial_after: Option<Millis>,
}

impl WebhookSpec {
    /// Returns `partial_after` unless it is the default.
    pub(super) fn custom_partial_after(&self) -> Option<Millis> {
        self.partial_after.filter(|span| *span != PARTIAL_AFTER)
    }
}

impl Hook {
    /// Creates a webhook that starts after `cursor`.
    pub(super) fn new(cursor: String, now: u64) -> Hook {
        Hook {
            url: String::new(),
            sealed_url: None,
            format: None,
            condition: None,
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
            rejections: None,
            partial_after: None,
            partial_cursor: None,
            deletions_after: None,
            is_reset_due: false,
        }
    }

    /// Replaces the settings. A new subscription to deletions starts after `newest_deletions`.
    pub(super) fn apply_spec(&mut self, spec: &WebhookSpec, newest_deletions: &[Position]) {
        let WebhookSpec { url, format, condition, outcomes, sends_deletions, campaigns, batch, secret: _, partial_after: _ } = spec;
        if !mask::is_masked(url) {
            self.url = if format.is_some() { mask::mask(url) } else { url.clone() };
            self.sealed_url = None;
        }
        (self.format, self.condition, self.batch) = (*format, condition.clone(), *batch);
        self.outcomes = outcomes.iter().map(|what| what.as_str().to_owned()).collect();
        if *sends_deletions {
            self.outcomes.push(RESPONSE_DELETED.to_owned());
            self.deletions_after.get_or_insert_with(|| newest_deletions.to_vec());
        } else {
            self.deletions_after = None;
            self.is_reset_due = false;
        }
        self.campaigns.clone_from(campaigns);
        (self.failure, self.is_ended) = (None, false);
        self.partial_after = spec.custom_partial_after();
        if self.idle_time().is_none() {
            self.partial_cursor = None;
        }
    }

    /// Returns whether `url` may contain a credential in plain text.
    pub(super) fn has_plain_credential(&self) -> bool {
        self.format.is_none() && self.sealed_url.is_none() && mask::may_have_credential(&self.url)
    }

    /// Returns how long an unfinished response must be idle before it is posted, or `None` if none is posted.
    #[must_use]
    pub(crate) fn idle_time(&self) -> Option<Millis> {
        (self.format.is_some() && self.outcomes.is_empty()).then_some(self.partial_after.unwrap_or(PARTIAL_AFTER))
    }

    /// Moves the webhook to `after`. Unfinished responses keep waiting, unless the move skips outcomes.
    pub(super) fn move_to(&mut self, after: &Cursor) {
        let shard_count = u16::try_from(after.positions().len()).unwrap_or(u16::MAX);
        let parse = |text: &str| Cursor::parse(text, shard_count).ok();
        let is_rewind = parse(&self.cursor).is_some_and(|cursor| after.earliest(&cursor) == *after);
        let partial_cursor = self.partial_cursor.as_deref().and_then(parse).filter(|_| is_rewind);
        self.partial_cursor = partial_cursor.map(|cursor| cursor.earliest(after).to_string());
        self.cursor = after.to_string();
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

    /// Returns whether the webhook gets no outcomes, although [`Hook::filter`] then takes every kind.
    pub(super) fn sends_only_deletions(&self) -> bool {
        self.outcomes == [RESPONSE_DELETED]
    }

    /// Returns whether [`Hook::selects`] can exclude an outcome by its answers.
    pub(super) fn filters_by_answers(&self) -> bool {
        self.format.is_some() || self.condition.is_some()
    }

    /// Returns whether to send an outcome that has passed [`Hook::filter`].
    pub(super) fn selects(&self, outcome: &Outcome, reader: &AnswerReader) -> bool {
        let is_selected = self.format.is_none() || !self.outcomes.is_empty() || is_finished_response(outcome);
        is_selected && !self.sends_only_deletions() && self.meets_condition(outcome, reader)
    }

    /// Returns whether to post an outcome if its response stays idle.
    pub(super) fn selects_unfinished(&self, outcome: &Outcome, reader: &AnswerReader) -> bool {
        outcome.what == OutcomeKind::Step && has_answers(outcome) && !outcome.is_anonymous && self.meets_condition(outcome, reader)
    }

    fn meets_condition(&self, outcome: &Outcome, reader: &AnswerReader) -> bool {
        let has_data = || if self.format.is_some() { has_answers(outcome) } else { outcome.data.is_some() };
        self.condition.as_ref().is_none_or(|condition| has_data() && answers_match(condition, outcome, reader))
    }
}

/// Partial answers count too, because many users give a score and then close the survey.
pub(super) fn is_finished_response(outcome: &Outcome) -> bool {
    match outcome.what {
        OutcomeKind::Completed => true,
        OutcomeKind::Dismissed | OutcomeKind::Expired | OutcomeKind::Late => has_answers(outcome),
        _ => false,
    }
}

/// The recorded stops of a tour are no answers.
fn has_answers(outcome: &Outcome) -> bool {
    let has_only_stops =
        |data: &[u8]| serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(data).is_ok_and(|fields| fields.keys().eq([STOPS_ANSWER]));
    outcome.data.as_ref().is_some_and(|data| !has_only_stops(&data.0))
}

fn answers_match(condition: &Condition, outcome: &Outcome, reader: &AnswerReader) -> bool {
    let data = reader.answers(outcome);
    let value = |name: &str| Value::from_json(data.get(name.strip_prefix(ANSWER_PREFIX)?)?);
    let values = condition.names().into_iter().filter_map(|name| Some((name, value(name)?)));
    condition.matches(&Inputs::of_response(values, outcome.at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recreated_hook_has_a_new_edition() {
        let [before, again] = [1_000, 1_001].map(|now| Hook::new(String::new(), now));
        assert_ne!(before.edition, again.edition);
    }

    #[test]
    fn replay_keeps_unfinished_responses_unless_it_skips() {
        let at = |position| Cursor::new(crate::ledger::model::ids::ShardId(0), vec![position]);
        for (target, expected) in [(2, Some(2)), (7, Some(5)), (12, None)] {
            let mut hook = Hook { partial_cursor: Some(at(5).to_string()), ..Hook::new(at(10).to_string(), 0) };
            hook.move_to(&at(target));
            assert_eq!(hook.partial_cursor, expected.map(|position| at(position).to_string()));
        }
    }
}
