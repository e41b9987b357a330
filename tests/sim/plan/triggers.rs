//! The part of a plan that tests a triggered campaign.

use rand::RngExt;
use rand::rngs::StdRng;
use serde::Serialize;

use super::responses::ResponsePlan;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TriggerPlan {
    /// `trigger.count`.
    pub count: usize,
    /// `trigger.delay`.
    pub delay_s: u64,
    /// The number of distinct matching events for each user.
    pub events: Vec<usize>,
}

/// Returns `None` if the run has no triggered campaign.
pub fn draw(rng: &mut StdRng, users: u32, responses: ResponsePlan) -> Option<TriggerPlan> {
    // A full response store stops offers, so a missing offer would prove nothing.
    if responses.store_bytes.is_some() || rng.random_ratio(1, 2) {
        return None;
    }
    let count = rng.random_range(2..=4);
    let delay_s = if rng.random_ratio(1, 3) { rng.random_range(1..=3) } else { 0 };
    // The first user detects an event that counts twice, and the second detects a lost event.
    let mut events = vec![count - 1, count];
    events.extend((2..users).map(|_| [count - 1, count - 1, count, 2 * count][rng.random_range(0..4)]));
    Some(TriggerPlan { count, delay_s, events })
}
