//! Valid and invalid histories for S1.

use super::samples::{Sample, WALL_MS, key};
use crate::tools::history::record::{Event, Fault, Leave, Session, Targets};

const PHONE: Session = 1;
const LAPTOP: Session = 2;
const PHONE_AGAIN: Session = 3;
/// The number of a sample's steps in a second.
const SECOND: u64 = 100;

/// The laptop is idle, and the phone was used last. A delivery is published, and both devices are visible.
pub(crate) fn on_phone() -> Sample {
    let start = Sample::new(Targets::Active).with(|run| run.lease_ms = 10_000).then(Event::Rules { version: 13 }).wait(60 * SECOND);
    let laptop = start.hello(LAPTOP).then(Event::Idle { session: LAPTOP, idle_ms: 50_000 });
    let phone = laptop.hello(PHONE).then(Event::Idle { session: PHONE, idle_ms: 0 });
    phone.then(Event::ReportUse { session: LAPTOP }).publish(1).created(1, key(), WALL_MS + 3_600_000).wait(2 * SECOND)
}

fn hide(sample: Sample) -> Sample {
    sample.then(Event::Visible { session: PHONE, visible: false })
}

fn use_laptop(sample: Sample) -> Sample {
    sample.then(Event::Used { session: LAPTOP }).then(Event::ReportUse { session: PHONE })
}

fn moved_to_laptop() -> Sample {
    hide(on_phone().offer(PHONE, 1)).wait(7 * SECOND).withdraw(PHONE, "moved").offer_number(LAPTOP, 2)
}

fn breaks_s1(sample: Sample) -> bool {
    sample.wait(5 * SECOND).then(Event::CaughtUp { session: LAPTOP }).broken().contains(&"S1")
}

#[test]
fn offer_must_not_pass_over_the_device_used_last() {
    assert!(breaks_s1(on_phone().offer(LAPTOP, 1)));
    assert!(breaks_s1(on_phone().merge("anon").offer(LAPTOP, 1)), "the target of a merge is checked");
    assert!(!breaks_s1(on_phone().offer(PHONE, 1)));
    assert!(!breaks_s1(use_laptop(on_phone()).offer(LAPTOP, 1)));
    assert!(!breaks_s1(on_phone().then(Event::Fault { node: "n3".to_owned(), kind: Fault::Cut }).offer(LAPTOP, 1)));
}

#[test]
fn grace_period_lasts_until_a_release_or_its_end() {
    let close = |sample: Sample| sample.then(Event::End { session: PHONE, leave: Leave::Closed });
    assert!(breaks_s1(hide(on_phone()).wait(5 * SECOND).offer(LAPTOP, 1)));
    assert!(breaks_s1(close(on_phone()).wait(5 * SECOND).offer(LAPTOP, 1)));
    assert!(!breaks_s1(close(hide(on_phone()).wait(5 * SECOND)).wait(2 * SECOND).offer(LAPTOP, 1)));
    assert!(!breaks_s1(hide(on_phone()).then(Event::Release { session: PHONE }).offer(LAPTOP, 1)));
}

#[test]
fn used_holder_keeps_its_delivery_while_it_is_visible() {
    let held = || use_laptop(on_phone().offer(PHONE, 1)).then(Event::Used { session: PHONE }).then(Event::ReportUse { session: LAPTOP });
    assert!(breaks_s1(held().wait(2 * SECOND).withdraw(PHONE, "moved")));
    assert!(!breaks_s1(hide(held().wait(2 * SECOND)).withdraw(PHONE, "moved")));
}

#[test]
fn unattended_delivery_must_follow_the_next_use() {
    let returns = |sample: Sample| sample.then(Event::Visible { session: PHONE, visible: true }).then(Event::Used { session: PHONE });
    assert!(breaks_s1(returns(moved_to_laptop())));
    assert!(!breaks_s1(returns(moved_to_laptop()).withdraw(LAPTOP, "moved")));
    assert!(!breaks_s1(returns(use_laptop(moved_to_laptop())).then(Event::ReportUse { session: LAPTOP })));
}

#[test]
fn direct_publish_neither_waits_for_a_link_nor_moves_to_it() {
    let link = |session| Event::Link { session, campaign: "nps".to_owned() };
    assert!(!breaks_s1(on_phone().then(link(PHONE)).offer(LAPTOP, 1)));

    let reconnected = || moved_to_laptop().hello(PHONE_AGAIN).then(Event::Idle { session: PHONE_AGAIN, idle_ms: 50_000 });
    let use_phone = |sample: Sample| sample.then(Event::Used { session: PHONE_AGAIN });
    assert!(breaks_s1(use_phone(reconnected())));
    assert!(!breaks_s1(use_phone(reconnected().then(link(PHONE_AGAIN)))));
}

#[test]
fn device_is_asked_only_and_always_after_another_was_used() {
    assert!(breaks_s1(on_phone().then(Event::Used { session: LAPTOP })));
    assert!(!breaks_s1(use_laptop(on_phone())));
    let alone = Sample::new(Targets::Active).then(Event::Rules { version: 13 }).hello(LAPTOP);
    assert!(breaks_s1(alone.then(Event::Idle { session: LAPTOP, idle_ms: 0 }).then(Event::ReportUse { session: LAPTOP })));
}
