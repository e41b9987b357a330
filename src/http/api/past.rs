//! An engagement of which the ledger does not know all: one that it remembers no more, or that the person had under another id. The outcomes tell what is missing, for as long as
//! they are kept.

use futures_util::future::join_all;

use crate::http::state::Api;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::view::{DeliveryView, EngagementView};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind, Reason};
use crate::ledger::outcomes::past::PastView;
use crate::ports::ReadError;

/// Adds what only outcomes know to what the ledger remembers of a person's engagement. Most are whole, and need no further look.
///
/// # Errors
/// [`ReadError`].
pub(crate) async fn completed(
    api: &Api,
    (person, id): (&UserId, &EngagementId),
    remembered: Option<EngagementView>,
) -> Result<Option<EngagementView>, ReadError> {
    if remembered.as_ref().is_some_and(is_whole) {
        return Ok(remembered);
    }
    let past = api.read.past(person, id).await?;
    // Most people have had one, or none. The ledger bounds them.
    let others = join_all(past.other_ids.iter().map(|other| api.read.past(other, id))).await;
    let others: Vec<PastView> = match &remembered {
        // What is known stays true, whoever can't be asked now.
        Some(_) => others.into_iter().flatten().collect(),
        None => others.into_iter().collect::<Result<_, _>>()?,
    };
    let earlier = others.into_iter().flat_map(|other| other.timeline);
    Ok(match remembered {
        Some(EngagementView { deliveries, timeline }) => {
            let is_shown = |outcome: &Outcome| deliveries.iter().any(|delivery| outcome.window == Some(delivery.window));
            let timeline = in_order(earlier.filter(is_shown).chain(timeline));
            Some(EngagementView { deliveries, timeline })
        }
        None => forgotten(in_order(earlier.chain(past.timeline)), past.remembered_since),
    })
}

/// Whether all that happened to its deliveries stands in its timeline, from the publish on.
fn is_whole(view: &EngagementView) -> bool {
    let is_publish_of =
        |outcome: &Outcome, delivery: &DeliveryView| outcome.what == OutcomeKind::Published && outcome.window == Some(delivery.window);
    view.deliveries.iter().all(|delivery| view.timeline.iter().any(|outcome| is_publish_of(outcome, delivery)))
}

fn in_order(outcomes: impl Iterator<Item = Outcome>) -> Vec<Outcome> {
    let mut outcomes: Vec<Outcome> = outcomes.collect();
    outcomes.sort_by_key(|outcome| outcome.at);
    outcomes
}

/// What is left of an engagement that nobody remembers: how it ended in the last window in which it was delivered.
fn forgotten(mut timeline: Vec<Outcome>, remembered_since: LedgerTime) -> Option<EngagementView> {
    // What was before a reset is to be forgotten.
    let reset = timeline.iter().rposition(|outcome| outcome.reason == Some(Reason::Reset));
    timeline.drain(..reset.map_or(0, |place| place + 1));
    let last = timeline.iter().rfind(|outcome| end_of(outcome).is_some())?;
    // Where nothing was open, a reset leaves no outcome. But what has settled since then would be remembered without one.
    if last.at > remembered_since {
        return None;
    }
    let window = last.window?;
    timeline.retain(|outcome| outcome.window == Some(window));
    let ends: Vec<(&Outcome, State)> = timeline.iter().filter_map(|outcome| Some((outcome, end_of(outcome)?))).collect();
    // Each device has an end of its own, also one that nobody brought about there.
    let is_each = ends.len() > 1 || ends.iter().any(|(end, _)| end.device.is_some() && end.reason.is_some());
    // As many as are known of.
    let steps = timeline.iter().map(|outcome| outcome.step).max().unwrap_or_default().max(1);
    let delivery = |(end, state): (&Outcome, State)| DeliveryView {
        // Its place among others is not known, and not shown.
        sequence: 1,
        id: end.id.clone(),
        window,
        device: end.device.clone(),
        scope: if is_each { Scope::Device } else { Scope::User },
        state,
        reason: end.reason,
        step: end.step,
        steps: u8::try_from(steps).unwrap_or(u8::MAX),
        open: None,
        settled_at: Some(end.at),
        waits: None,
    };
    let deliveries = ends.into_iter().map(delivery).collect();
    Some(EngagementView { deliveries, timeline })
}

/// The state in which a delivery ended by this; none, if it didn't. Of two copies one gave way when two ids became one person: the other one counts.
fn end_of(outcome: &Outcome) -> Option<State> {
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

    fn outcome(at: u64, what: OutcomeKind, window: &str) -> Outcome {
        let (user, id) = (UserId::parse("ann").unwrap(), EngagementId::parse("nps").unwrap());
        let window = window.parse().ok();
        Outcome { at: LedgerTime(at), what, user, device: None, id, window, step: 0, reason: None, data: None, is_anonymous: false }
    }

    fn on(device: &str, outcome: Outcome) -> Outcome {
        Outcome { device: DeviceId::parse(device).ok(), ..outcome }
    }

    fn because(reason: Reason, outcome: Outcome) -> Outcome {
        Outcome { reason: Some(reason), ..outcome }
    }

    #[test]
    fn the_last_window_is_shown_with_its_own_timeline() {
        let timeline = vec![
            outcome(1, OutcomeKind::Published, "w1"),
            because(Reason::WindowClosed, outcome(2, OutcomeKind::Expired, "w1")),
            outcome(3, OutcomeKind::Published, "w2"),
            Outcome { step: 2, ..on("phone", outcome(4, OutcomeKind::Completed, "w2")) },
            because(Reason::Merged, outcome(5, OutcomeKind::Withdrawn, "w3")),
        ];
        let view = forgotten(timeline, LedgerTime(9)).expect("it has ended");
        let [delivery] = &view.deliveries[..] else { panic!("{view:?}") };
        assert_eq!((delivery.window.to_string().as_str(), delivery.state, delivery.scope), ("w2", State::Completed, Scope::User));
        assert_eq!((delivery.step, delivery.steps, delivery.settled_at, view.timeline.len()), (2, 2, Some(LedgerTime(4)), 2));
    }

    #[test]
    fn each_device_has_its_own_end() {
        let both = vec![on("d1", outcome(1, OutcomeKind::Completed, "w1")), on("d2", outcome(2, OutcomeKind::Dismissed, "w1"))];
        let view = forgotten(both, LedgerTime(9)).expect("both have ended");
        let ends: Vec<_> = view.deliveries.iter().map(|delivery| (delivery.scope, delivery.state)).collect();
        assert_eq!(ends, [(Scope::Device, State::Completed), (Scope::Device, State::Dismissed)]);
    }

    #[test]
    fn what_was_reset_stays_forgotten() {
        let mut timeline = vec![outcome(1, OutcomeKind::Completed, "w1"), because(Reason::Reset, outcome(2, OutcomeKind::Withdrawn, "w2"))];
        assert_eq!(forgotten(timeline.clone(), LedgerTime(9)), None);
        timeline.pop();
        assert_eq!(forgotten(timeline.clone(), LedgerTime(0)), None, "it would still be remembered");
        assert!(forgotten(timeline, LedgerTime(1)).is_some());
    }
}
