//! Visitors: users who have not signed in.

use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::command::{Ack, Attach, By};
use engage::ledger::model::ids::{DeviceId, UserId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply, Reply, TrackReply};
use engage::ledger::model::version::Version;
use engage::ledger::outcomes::outcome::OutcomeKind;
use engage::ledger::targeting::trigger::Track;

use super::archives::{named, save};
use super::campaigns::{nps, put};
use super::responses::store_of;
use crate::audience::targeting::{event, restart};
use crate::delivery::merges::{merge, merge_from, user, visitor};
use crate::harness::*;

const OFFERED: [&str; 2] = ["phone: offer nps #1 step 1/3", "phone: caught up"];
const DAY: u64 = 24 * HOUR;

fn public() -> CampaignSpec {
    let mut spec = nps();
    spec.options.is_for_visitors = true;
    spec
}

fn visit(harness: &mut Harness) -> (AttachReply, Vec<String>) {
    harness.attach_with(Attach { is_visitor: true, ..harness.hello("phone") })
}

#[test]
fn visitor_gets_other_campaigns_only_after_signing_in() {
    let mut harness = visitor();
    put(&mut harness, public());
    save(&mut harness, named("private", Audience::Everyone));
    assert_eq!(visit(&mut harness).1, OFFERED);
    restart(&mut harness);
    assert!(harness.ack("phone", "nps", 3).1.is_empty());
    merge(&mut harness);
    harness.user = user("ann");
    assert_eq!(harness.attach("laptop"), ["laptop: offer private #1 step 1/3", "laptop: caught up"]);
}

#[test]
fn idle_visitor_expires_and_keeps_the_response() {
    let mut harness = visitor();
    put(&mut harness, public());
    visit(&mut harness);
    harness.ack("phone", "nps", 3);
    harness.close("phone");
    harness.advance(29 * DAY);
    assert_eq!(visit(&mut harness).1, ["phone: caught up"]);
    harness.close("phone");
    harness.advance(29 * DAY);
    assert_eq!(harness.ledger.counts().users, 1);
    harness.advance(DAY);
    assert_eq!((harness.ledger.counts().users, store_of(&harness).len()), (0, 1));
    assert_eq!(visit(&mut harness).1, OFFERED);
}

#[test]
fn visitors_leave_half_of_the_ledger_to_users() {
    let mut harness = Harness::with_settings(Settings { ledger_bytes_max: 20_000, ..Settings::default() });
    put(&mut harness, public());
    let rejected = (0..100).find(|number| {
        harness.user = user(&format!("visitor{number}"));
        visit(&mut harness).0 == AttachReply::Full
    });
    assert!(rejected > Some(5) && harness.ledger.counts().ledger_bytes < 11_000, "{rejected:?}");
    harness.user = user("visitor0");
    assert!(matches!(visit(&mut harness).0, AttachReply::Attached { .. }), "a known visitor can finish");
    let bytes_before = harness.ledger.counts().ledger_bytes;
    for (step, is_stored) in [(1, false), (3, true)] {
        let ack = harness.build_ack("nps", step, Some(&format!("[{}]", "1".repeat(2_000))));
        let AckReply::Confirm(confirm) = harness.ack_with("phone", ack).0 else { panic!("step {step} was not confirmed") };
        assert_eq!((confirm.step, confirm.stored), (step, Some(is_stored)));
        assert!(harness.ledger.counts().ledger_bytes <= bytes_before);
    }
    harness.user = user("ann");
    assert_eq!(harness.attach("phone"), OFFERED);
}

#[test]
fn half_full_response_store_keeps_surveys_from_visitors_only() {
    let mut harness = Harness::new();
    put(&mut harness, public());
    harness.apply(Command::VisitorResponses { is_blocked: true });
    restart(&mut harness);
    assert_eq!(harness.attach("laptop").len(), 2);
    harness.user = user("anon");
    assert_eq!(visit(&mut harness).1, ["phone: caught up"]);
    harness.apply(Command::VisitorResponses { is_blocked: false });
    assert_eq!(harness.advance(0), OFFERED[..1]);
}

const VISITOR: &str = "visitor-0123456789abcdef0123456789abcdef";

/// Returns Ann, who has a delivery of `private`, after a visitor with a delivery of `nps` was merged into her.
fn merged_visitor(version: Version) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    put(&mut harness, public());
    save(&mut harness, named("private", Audience::Everyone));
    harness.user = user(VISITOR);
    visit(&mut harness);
    merge_from(&mut harness, VISITOR);
    harness.user = user("ann");
    harness.attach("laptop");
    restart(&mut harness);
    harness
}

/// Sends an ack as the visitor's connection does, and follows the redirect.
fn ack_as_visitor(harness: &mut Harness, ack: Ack) -> &'static str {
    let mut command = Command::Ack { user: user(VISITOR), by: By::posted(DeviceId::parse("phone").unwrap()), ack };
    loop {
        match harness.apply(command).reply {
            Reply::Merged(redirected) => command = *redirected,
            Reply::Ack(AckReply::Confirm(_)) => return "confirmed",
            Reply::Ack(AckReply::Unknown { .. }) => return "unknown",
            Reply::Ack(AckReply::SignedOut { .. }) => return "signed out",
            other => panic!("{other:?}"),
        }
    }
}

fn acks_as_visitor(harness: &mut Harness) -> [&'static str; 2] {
    ["nps", "private"].map(|id| {
        let ack = harness.build_ack(id, 1, None);
        ack_as_visitor(harness, ack)
    })
}

fn sign_out(harness: &mut Harness, before: u64) {
    harness.apply(Command::SignOut { user: user("ann"), before });
}

#[test]
fn merged_visitor_finishes_only_own_deliveries_until_a_later_sign_out() {
    let mut harness = merged_visitor(Version::NEWEST);
    let merged_at = harness.now / 1_000;
    sign_out(&mut harness, merged_at - 1);
    assert_eq!(acks_as_visitor(&mut harness), ["confirmed", "unknown"]);
    let track = Command::Track { user: user(VISITOR), track: Track { is_visitor: true, issued_at: 1, ..event(1) } };
    assert_eq!(harness.apply(track).reply, Reply::Track(TrackReply::SignedOut));
    let from_backend = Command::Track { user: user(VISITOR), track: event(1) };
    assert!(matches!(harness.apply(from_backend).reply, Reply::Merged(_)));
    sign_out(&mut harness, merged_at);
    assert_eq!(acks_as_visitor(&mut harness), ["signed out", "unknown"]);
}

#[test]
fn merged_visitor_cannot_ack_the_users_own_delivery_of_a_public_campaign() {
    let mut harness = Harness::new();
    merge_from(&mut harness, VISITOR);
    put(&mut harness, public());
    harness.user = user("ann");
    harness.attach("laptop");
    let ack = harness.build_ack("nps", 1, None);
    assert_eq!(ack_as_visitor(&mut harness, ack), "unknown");
}

#[test]
fn visitor_merged_before_the_upgrade_is_limited_to_public_campaigns() {
    let mut harness = merged_visitor(Version::NINTH);
    assert_eq!(acks_as_visitor(&mut harness), ["confirmed", "confirmed"], "rules 9 are frozen");
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(acks_as_visitor(&mut harness), ["confirmed", "unknown"]);
}

/// Returns data of about a kilobyte that does not compress.
fn noise(seed: u64) -> String {
    let words = (0..64).map(|index| {
        format!("{:016x}", (seed * 64 + index + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29).wrapping_mul(0xbf58_476d_1ce4_e5b9))
    });
    format!("\"{}\"", words.collect::<String>())
}

/// Answers with one correction. Returns whether each new step and completion in the feed has data.
fn answer(harness: &mut Harness, seed: u64) -> Vec<bool> {
    let before = harness.ledger.outcomes().last();
    harness.attach_with(Attach { is_visitor: harness.user.is_of_visitor(), ..harness.hello("phone") });
    for (index, step) in (0..).zip([1, 1, 3]) {
        harness.ack_with("phone", harness.build_ack("nps", step, Some(&noise(3 * seed + index))));
    }
    harness.close("phone");
    let outcomes = harness.ledger.outcomes().after(before, usize::MAX).unwrap().into_iter().map(|(_, outcome)| outcome);
    outcomes
        .filter(|outcome| matches!(outcome.what, OutcomeKind::Step | OutcomeKind::Completed))
        .map(|outcome| outcome.data.is_some())
        .collect()
}

#[test]
#[ignore = "slow"]
fn visitors_leave_half_of_the_feed_to_users() {
    const FEED_BYTES: u64 = 1_200_000;
    let mut harness = Harness::with_settings(Settings { outcomes_bytes_max: FEED_BYTES, ..Settings::default() });
    put(&mut harness, public());
    harness.skip_checks();
    let complete = answer(&mut harness, 0);
    assert_eq!(complete, [true; 4]);
    let first = harness.ledger.outcomes().before_oldest();
    let mut results = Vec::new();
    for number in 1..=400 {
        harness.user = UserId::of_visitor(number.into());
        results.push(answer(&mut harness, number));
        if number % 100 == 0 {
            let before = harness.ledger.outcomes().clone();
            restart(&mut harness);
            assert!(*harness.ledger.outcomes() == before, "a restored replica must count the same");
        }
    }
    assert_eq!((&results[100], &results[399]), (&complete, &vec![false; 3]));
    let outcomes = harness.ledger.outcomes();
    assert!(outcomes.before_oldest() == first && (FEED_BYTES / 2..FEED_BYTES * 6 / 10).contains(&outcomes.bytes()), "{}", outcomes.bytes());
    assert!(store_of(&harness).values().all(|record| record.data.is_some()));
    harness.user = user("bob");
    assert_eq!(answer(&mut harness, 401), complete);

    (1..=100).for_each(|number| drop(harness.apply(Command::Forget { user: UserId::of_visitor(number) })));
    harness.user = UserId::of_visitor(402);
    assert_eq!(answer(&mut harness, 402), complete, "an erasure frees the visitors' share");
}
