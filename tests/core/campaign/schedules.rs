//! A campaign is shown only between its start and its end, also after either has moved.

use engage::ledger::campaign::CampaignSpec;
use engage::ledger::model::engagement::{Engagement, Payload, SettleOn};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;

use crate::audience::targeting::start_test;
use crate::campaign::campaigns::{nps, put};
use crate::campaign::responses::reload;
use crate::harness::*;

const WITHDRAW: &str = "phone: withdraw nps";

fn banner(settle_on: SettleOn) -> CampaignSpec {
    let payload = Payload(r#"{"kind":"banner","title":"Maintenance"}"#.into());
    CampaignSpec { engagement: Engagement { payload, steps: 1, settle_on, ..nps().engagement }, ..nps() }
}

/// Returns the campaign with a start and an end, in hours from now.
fn between(harness: &Harness, start: Option<u64>, end: u64, spec: CampaignSpec) -> CampaignSpec {
    let at = |hours: u64| LedgerTime(harness.now + hours * HOUR);
    CampaignSpec { starts_at: start.map(at), ends_at: Some(at(end)), ..spec }
}

/// Returns a user who has acked this step of a campaign that ends in an hour.
fn showing(version: Version, spec: &CampaignSpec, step: u32) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    harness.attach("phone");
    let spec = between(&harness, None, 1, spec.clone());
    put(&mut harness, spec);
    harness.ack("phone", "nps", step);
    harness
}

fn postpone(harness: &mut Harness, spec: CampaignSpec) -> Vec<String> {
    let spec = between(harness, Some(24), 25, spec);
    put(harness, spec)
}

fn has(effects: &[String], start: &str) -> bool {
    effects.iter().any(|line| line.starts_with(start))
}

#[test]
fn postponed_banner_leaves_the_screen_until_its_new_start() {
    let spec = banner(SettleOn::Completed);
    assert!(!has(&postpone(&mut showing(Version(13), &spec, 0), spec.clone()), WITHDRAW));

    let mut harness = showing(Version::NEWEST, &spec, 0);
    assert!(has(&postpone(&mut harness, spec), WITHDRAW));
    reload(&mut harness);
    harness.take_over();
    assert!(!has(&harness.attach("phone"), "phone: offer"));
    assert!(!has(&harness.advance(24 * HOUR - 1), "phone: offer"));
    assert!(has(&harness.advance(1_000), "phone: offer nps"));
    assert!(has(&harness.advance(HOUR), WITHDRAW));
}

#[test]
fn begun_survey_can_be_finished_and_a_test_is_shown() {
    for (step, is_withdrawn) in [(0, true), (1, false)] {
        let mut harness = showing(Version::NEWEST, &nps(), step);
        assert_eq!(has(&postpone(&mut harness, nps()), WITHDRAW), is_withdrawn);
        if is_withdrawn {
            assert!(has(&start_test(&mut harness).1, "phone: offer nps"));
        } else {
            assert_eq!(confirmed(&harness.ack("phone", "nps", 3).0), "Completed 3/3 yours");
        }
    }
}

#[test]
fn later_end_repeats_only_a_message_that_expired_unanswered() {
    let cases = [
        (banner(SettleOn::Completed), 0, true),
        (banner(SettleOn::Completed), 1, false),
        (banner(SettleOn::Shown), 0, false),
        (nps(), 0, false),
    ];
    for (spec, step, is_repeated) in cases {
        let mut harness = showing(Version::NEWEST, &spec, step);
        harness.close("phone");
        harness.advance(2 * HOUR);
        harness.attach("phone");
        assert!(!has(&postpone(&mut harness, spec), "phone: offer"));
        reload(&mut harness);
        assert_eq!(has(&harness.advance(24 * HOUR + 1_000), "phone: offer nps"), is_repeated, "step {step}");
    }
}
