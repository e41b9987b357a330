//! Visitors: users who have not signed in.

use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::command::Attach;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply};

use super::archives::{named, save};
use super::campaigns::{nps, put};
use super::responses::store_of;
use crate::audience::targeting::restart;
use crate::delivery::merges::{merge, user, visitor};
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
