//! Exports the state of each webhook as a gauge.

use std::collections::BTreeMap;

use metrics::gauge;

use super::{Hook, PREFIX};
use crate::ledger::model::ids::NoteName;
use crate::telemetry::names;

const STATES: [&str; 4] = ["active", "failing", "throttled", "ended"];

/// The last exported state of each webhook.
#[derive(Default)]
pub(super) struct StateGauges(BTreeMap<NoteName, &'static str>);

impl StateGauges {
    /// Exports the states of `hooks`, and resets the gauges of all other webhooks.
    pub(super) fn update(&mut self, hooks: &[(&NoteName, u64, Hook)]) {
        let mut previous = std::mem::take(&mut self.0);
        for &(name, _, ref hook) in hooks {
            let state = state_of(hook);
            if previous.remove(name) != Some(state) {
                export(name, Some(state));
            }
            self.0.insert(name.clone(), state);
        }
        previous.keys().for_each(|name| export(name, None));
    }
}

fn state_of(hook: &Hook) -> &'static str {
    match &hook.failure {
        _ if hook.is_ended => "ended",
        Some(failure) if failure.is_throttled => "throttled",
        Some(_) => "failing",
        None => "active",
    }
}

fn export(name: &NoteName, current: Option<&str>) {
    let webhook = &name.as_str()[PREFIX.len()..];
    for state in STATES {
        gauge!(names::WEBHOOK_STATE, "webhook" => webhook.to_owned(), "state" => state).set(f64::from(current == Some(state)));
    }
}
