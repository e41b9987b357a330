//! Tests of the order, the adaptation and the retry budget of attaches.

use std::iter::from_fn;

use super::*;
use crate::session::testing::fakes::connection;

const TIMELY: Duration = Duration::from_millis(5);
const LATE: Duration = Duration::from_millis(400);

/// Returns slots that are all taken, with `count` more re-attaches waiting.
fn with_waiting(count: u64) -> AttachSlots {
    let mut slots = AttachSlots::default();
    for number in 0..SLOTS_FIRST as u64 + count {
        let has_slot = slots.take_or_wait(connection(number), Priority::Reattach).is_ok();
        assert_eq!(has_slot, number < SLOTS_FIRST as u64);
    }
    slots
}

/// Accepts all attaches in flight after `delay`, and returns how many start next.
async fn round(slots: &mut AttachSlots, delay: Duration) -> usize {
    let sent_at = clock::monotonic();
    tokio::time::advance(delay).await;
    (0..slots.in_flight).for_each(|_| slots.release(AttachEnd::Accepted { sent_at }));
    from_fn(|| slots.take_for_next()).count()
}

#[test]
fn connections_attach_by_priority_then_by_arrival() {
    let mut slots = with_waiting(0);
    for number in 0..RESERVED_SLOTS as u64 {
        assert_eq!(slots.take_or_wait(connection(100 + number), Priority::Holder), Ok(()), "a holder has reserved slots");
    }
    let arrivals = [Priority::Hello, Priority::Reattach, Priority::Holder, Priority::Ack, Priority::Holder, Priority::Reattach];
    let tickets: Vec<_> =
        (0..).zip(arrivals).map(|(number, priority)| slots.take_or_wait(connection(number), priority).unwrap_err()).collect();
    slots.stop_waiting(tickets[5]);
    (0..slots.in_flight).for_each(|_| slots.release(AttachEnd::Cancelled));
    assert!(slots.take_or_wait(connection(6), Priority::Hello).is_err(), "a newcomer does not pass the queue");
    let order: Vec<u64> = from_fn(|| slots.take_for_next()).map(|(_, connection)| connection.number).collect();
    assert_eq!(order, [3, 2, 4, 1, 0, 6]);
}

#[tokio::test(start_paused = true)]
async fn slots_grow_while_attaches_are_timely_and_shrink_when_they_are_late() {
    let mut slots = with_waiting(10_000);
    for _ in 0..20 {
        round(&mut slots, TIMELY).await;
    }
    assert_eq!(slots.in_flight, SLOTS_MAX);
    assert_eq!(round(&mut slots, LATE).await, (SLOTS_MAX as f64 * SHRINK) as usize, "one stall counts once");
    for _ in 0..12 {
        round(&mut slots, LATE).await;
    }
    assert_eq!(slots.in_flight, SLOTS_MIN);
}

#[tokio::test(start_paused = true)]
async fn distant_owner_is_not_mistaken_for_load() {
    let mut slots = with_waiting(10_000);
    for _ in 0..20 {
        round(&mut slots, LATE).await;
    }
    assert_eq!(slots.in_flight, SLOTS_MAX);
}

#[tokio::test(start_paused = true)]
async fn each_burst_starts_with_few_slots() {
    let mut slots = with_waiting(2_000);
    while round(&mut slots, TIMELY).await > 0 {}
    let started = (0..100).filter(|number| slots.take_or_wait(connection(*number), Priority::Hello).is_ok()).count();
    assert_eq!(started, SLOTS_FIRST);
}

#[tokio::test(start_paused = true)]
async fn failures_limit_the_rate_of_retries() {
    let mut slots = with_waiting(10_000);
    (0..SLOTS_FIRST).for_each(|_| slots.release(AttachEnd::Failed));
    assert_eq!(slots.take_for_next(), None);
    tokio::time::advance(FAILURE_PAUSE).await;
    assert_eq!(from_fn(|| slots.take_for_next()).count(), SLOTS_FIRST);
}
