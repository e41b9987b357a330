//! Reconstructs an engagement from retained outcomes. This is needed when the ledger has dropped the engagement, or
//! when the user received it under an ID that was later merged.

use futures_util::future::join_all;

use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::State;
use crate::ledger::model::view::{DeliveryView, EngagementView};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind, Reason};
use crate::ledger::reads::past::PastView;

/// Fills the gaps in the ledger's view of an engagement from outcomes. Most views are complete and need no extra read.
///
/// # Errors
/// [`ReadError`].
pub(crate) async fn fill_from_outcomes(
    api: &Api,
    user: &UserId,
    id: &EngagementId,
    ledger_view: Option<EngagementView>,
) -> Result<Option<EngagementView>, ReadError> {
    if ledger_view.as_ref().is_some_and(is_complete) {
        return Ok(ledger_view);
    }
    let past = api.read.past(user, id).await?;
    // Most users have at most one other ID, and the ledger limits the number.
    let others = join_all(past.other_ids.iter().map(|other| api.read.past(other, id))).await;
    let others: Vec<PastView> = match &ledger_view {
        // The ledger's view is still valid if some shards cannot be read.
        Some(_) => others.into_iter().flatten().collect(),
        None => others.into_iter().collect::<Result<_, _>>()?,
    };
    let earlier = others.into_iter().flat_map(|other| other.timeline);
    Ok(match ledger_view {
        Some(EngagementView { deliveries, timeline }) => {
            let is_shown = |outcome: &Outcome| deliveries.iter().any(|delivery| outcome.window == Some(delivery.window));
            let timeline = sorted_by_time(earlier.filter(is_shown).chain(timeline));
            Some(EngagementView { deliveries, timeline })
        }
        None => rebuild(sorted_by_time(earlier.chain(past.timeline))),
    })
}

/// Returns whether the timeline covers every delivery from its publish onwards.
fn is_complete(view: &EngagementView) -> bool {
    let is_publish_of =
        |outcome: &Outcome, delivery: &DeliveryView| outcome.what == OutcomeKind::Published && outcome.window == Some(delivery.window);
    view.deliveries.iter().all(|delivery| view.timeline.iter().any(|outcome| is_publish_of(outcome, delivery)))
}

fn sorted_by_time(outcomes: impl Iterator<Item = Outcome>) -> Vec<Outcome> {
    let mut outcomes: Vec<Outcome> = outcomes.collect();
    outcomes.sort_by_key(|outcome| outcome.at);
    outcomes
}

/// Rebuilds an engagement that the ledger has dropped, from the outcomes of the last window in which it ended.
fn rebuild(mut timeline: Vec<Outcome>) -> Option<EngagementView> {
    // Ignore everything before the last reset.
    let reset = timeline.iter().rposition(|outcome| outcome.reason == Some(Reason::Reset));
    timeline.drain(..reset.map_or(0, |index| index + 1));
    let last = timeline.iter().rfind(|outcome| final_state(outcome).is_some())?;
    let window = last.window?;
    timeline.retain(|outcome| outcome.window == Some(window));
    let ends: Vec<(&Outcome, State)> = timeline.iter().filter_map(|outcome| Some((outcome, final_state(outcome)?))).collect();
    // With device scope each device has its own final outcome, and that outcome names the device even if the user did
    // not cause it.
    let is_per_device = ends.len() > 1 || ends.iter().any(|(end, _)| end.device.is_some() && end.reason.is_some());
    // The real step count is unknown, so use the highest step seen.
    let steps = timeline.iter().map(|outcome| outcome.step).max().unwrap_or_default().max(1);
    let delivery = |(end, state): (&Outcome, State)| DeliveryView {
        // The sequence number is unknown, and the response does not include it.
        sequence: 1,
        id: end.id.clone(),
        window,
        device: end.device.clone(),
        scope: if is_per_device { Scope::Device } else { Scope::User },
        state,
        reason: end.reason,
        step: end.step,
        steps: u8::try_from(steps).unwrap_or(u8::MAX),
        open: None,
        variant: end.variant.clone(),
        settled_at: Some(end.at),
        waits: None,
    };
    let deliveries = ends.into_iter().map(delivery).collect();
    Some(EngagementView { deliveries, timeline })
}

/// Returns the final state if this outcome ended a delivery. The copy that a merge discarded is ignored in favour of
/// the surviving copy.
fn final_state(outcome: &Outcome) -> Option<State> {
    match outcome.what {
        _ if outcome.reason == Some(Reason::Merged) => None,
        OutcomeKind::Completed => Some(State::Completed),
        OutcomeKind::Dismissed => Some(State::Dismissed),
        OutcomeKind::Expired => Some(State::Expired),
        OutcomeKind::Withdrawn => Some(State::Withdrawn),
        OutcomeKind::Dropped => Some(State::Dropped),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::ids::DeviceId;
    use crate::ledger::model::time::LedgerTime;

    fn outcome(at: u64, what: OutcomeKind, window: &str) -> Outcome {
        let (user, id) = (UserId::parse("ann").unwrap(), EngagementId::parse("nps").unwrap());
        let window = window.parse().ok();
        Outcome {
            at: LedgerTime(at),
            what,
            user,
            device: None,
            id,
            window,
            step: 0,
            reason: None,
            data: None,
            is_anonymous: false,
            variant: None,
            revision: 0,
        }
    }

    fn on(device: &str, outcome: Outcome) -> Outcome {
        Outcome { device: DeviceId::parse(device).ok(), ..outcome }
    }

    fn because(reason: Reason, outcome: Outcome) -> Outcome {
        Outcome { reason: Some(reason), ..outcome }
    }

    #[test]
    fn rebuild_uses_last_window() {
        let timeline = vec![
            outcome(1, OutcomeKind::Published, "w1"),
            because(Reason::WindowClosed, outcome(2, OutcomeKind::Expired, "w1")),
            outcome(3, OutcomeKind::Published, "w2"),
            Outcome { step: 2, ..on("phone", outcome(4, OutcomeKind::Completed, "w2")) },
            because(Reason::Merged, outcome(5, OutcomeKind::Withdrawn, "w3")),
        ];
        let view = rebuild(timeline).expect("the delivery has ended");
        let [delivery] = &view.deliveries[..] else { panic!("{view:?}") };
        assert_eq!((delivery.window.to_string().as_str(), delivery.state, delivery.scope), ("w2", State::Completed, Scope::User));
        assert_eq!((delivery.step, delivery.steps, delivery.settled_at, view.timeline.len()), (2, 2, Some(LedgerTime(4)), 2));
    }

    #[test]
    fn rebuild_keeps_one_delivery_per_device() {
        let both = vec![on("d1", outcome(1, OutcomeKind::Completed, "w1")), on("d2", outcome(2, OutcomeKind::Dismissed, "w1"))];
        let view = rebuild(both).expect("both have ended");
        let ends: Vec<_> = view.deliveries.iter().map(|delivery| (delivery.scope, delivery.state)).collect();
        assert_eq!(ends, [(Scope::Device, State::Completed), (Scope::Device, State::Dismissed)]);
    }

    #[test]
    fn rebuild_ignores_outcomes_before_reset() {
        let mut timeline = vec![outcome(1, OutcomeKind::Completed, "w1"), because(Reason::Reset, outcome(2, OutcomeKind::Withdrawn, "w2"))];
        assert_eq!(rebuild(timeline.clone()), None);
        timeline.pop();
        assert!(rebuild(timeline).is_some());
    }
}
