//! The count of users who never found the target of a tour's stop.

use engage::ledger::Command;
use engage::ledger::campaign::totals::Totals;
use engage::ledger::model::command::Defer;
use postcard::to_vec;

use crate::audience::targeting::{event, restart, send, start_test, totals, triggered};
use crate::campaign::campaigns::{edited, nps, put};
use crate::delivery::merges::{merge, merge_between, user, visitor};
use crate::harness::*;

fn offered() -> Harness {
    let mut harness = visitor();
    put(&mut harness, nps());
    harness.attach("laptop");
    harness
}

/// Reports a step, and returns the counts after a snapshot round trip.
fn report(harness: &mut Harness, device: &str, step: u8) -> Vec<i64> {
    assert_eq!(harness.report_missing(device, harness.key("nps"), step), [format!("{device}: grant nps 1")]);
    restart(harness);
    totals(harness).missing
}

#[test]
fn missing_target_counts_once_until_the_user_finds_it() {
    let mut harness = offered();
    assert_eq!((report(&mut harness, "laptop", 1), totals(&harness).shown), (vec![1], 0));
    harness.close("laptop");
    harness.take_over();
    put(&mut harness, edited("{}", 2));
    harness.attach("tablet");
    harness.fill_ledger();
    for step in [1, 2, 255] {
        assert_eq!(report(&mut harness, "tablet", step), [1]);
    }
    harness.ack("tablet", "nps", 0);
    assert_eq!(report(&mut harness, "tablet", 1), [0], "the first stop was shown");
    harness.ack("tablet", "nps", 1);
    report(&mut harness, "tablet", 2);
    for repeated in [0, 1] {
        harness.ack("tablet", "nps", repeated);
        assert_eq!(totals(&harness).missing, [0, 1]);
    }
    harness.ack("tablet", "nps", 2);
    assert_eq!(report(&mut harness, "tablet", 3), [0, 0, 1]);
    harness.dismiss("tablet", "nps");
    assert_eq!(totals(&harness).missing, [0, 0, 0]);
}

#[test]
fn merged_user_counts_once_and_stays_counted_after_erasure() {
    for (is_reported, acked, expected) in [(false, None, 1), (true, None, 1), (true, Some(0), 0), (false, Some(3), 0)] {
        let mut harness = offered();
        report(&mut harness, "laptop", 1);
        harness.user = user("ann");
        harness.attach("tablet");
        report(&mut harness, "tablet", u8::from(is_reported));
        if let Some(step) = acked {
            harness.ack("tablet", "nps", step);
        }
        merge(&mut harness);
        harness.apply(Command::Forget { user: user("ann") });
        assert_eq!(totals(&harness).missing, [expected], "{is_reported} {acked:?}");
    }
}

#[test]
fn report_is_reverted_on_another_shard_after_a_merge() {
    let (mut source, mut target) = (offered(), Harness::new());
    report(&mut source, "laptop", 1);
    put(&mut target, nps());
    source.skip_checks();
    target.skip_checks();
    merge_between(&mut target, &mut source);
    target.user = user("ann");
    target.ack_with("laptop", source.build_ack("nps", 0, None));
    assert_eq!(totals(&source).plus(&totals(&target)).missing, [0]);
}

#[test]
fn tests_count_nothing_and_a_repeated_trigger_counts_once() {
    let mut harness = visitor();
    put(&mut harness, triggered(1, 0));
    harness.attach("laptop");
    start_test(&mut harness);
    assert!(report(&mut harness, "laptop", 1).is_empty());
    for key in 1..3 {
        send(&mut harness, event(key));
        report(&mut harness, "laptop", 1);
        harness.advance(3 * HOUR);
        restart(&mut harness);
        let Totals { offered, expired, missing, .. } = totals(&harness);
        assert_eq!((offered, expired, missing), (1, 1, vec![1]));
    }
}

#[test]
fn totals_and_deferrals_keep_their_released_encoding() {
    assert_eq!(to_vec(&Totals::of_steps(2)), to_vec(&([0_i64; 10], vec![0_i64; 2])));
    let harness = offered();
    let (plain, hello) = (Defer::new(harness.key("nps"), 7), harness.hello("laptop"));
    assert_eq!(to_vec(&plain), to_vec(&(harness.key("nps"), true, 7_u32)));
    let command = |defer| Command::Defer { user: user("anon"), device: hello.device.clone(), connection: hello.connection, defer };
    let report = command(Defer { missing_step: 1, ..plain });
    assert_eq!(postcard::from_bytes::<Command>(&to_vec(&report).unwrap()).unwrap(), report);
}
