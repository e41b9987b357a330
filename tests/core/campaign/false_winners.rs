//! Experiments without a real effect, run through the ledger, rarely show a winner.

use engage::ledger::Command;
use engage::ledger::campaign::experiment::ArmCounts;
use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::RequestReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::targeting::trigger::Track;
use engage::services::campaigns::statistics::{Arm, Verdict, compare};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::audience::targeting::event;
use crate::campaign::campaigns::{id, put};
use crate::campaign::experiments::{counts, experiment};
use crate::delivery::merges::{merge_into, user};
use crate::harness::*;

const PEOPLE: u64 = 500;
const MINUTE: u64 = 60_000;

/// Requests the campaign, and sometimes dismisses it. Only users outside the control group get it.
fn request(harness: &mut Harness, name: &str, rng: &mut StdRng) {
    harness.user = user(name);
    harness.attach("phone");
    if harness.request("phone", "nps").0 == RequestReply::Offered && rng.random_bool(0.5) {
        harness.dismiss("phone", "nps");
    }
    harness.close("phone");
}

/// Runs an experiment whose variant has no effect, and reads the verdict after every person. Half of the people sign in,
/// and they convert far more often. Their events come before or after the merge, on time or hours late.
///
/// Where the rules allow it, those people also request the campaign, and odd seeds assign users only on request.
fn ever_has_verdict(version: Version, seed: u64) -> bool {
    let (mut harness, mut rng) = (Harness::with_version(version, Settings::default()), StdRng::seed_from_u64(seed));
    harness.skip_checks();
    let (has_requests, mut spec) = (version >= Version::REQUESTS, experiment([1, 0, 1]));
    let is_manual = has_requests && seed % 2 == 1;
    (spec.options.on_request, spec.options.is_manual) = (has_requests.then_some(OnRequest::Repeat), is_manual);
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..spec });
    let mut late = Vec::new();
    (0..PEOPLE).any(|person| {
        let (visitor, member) = (format!("visitor-{seed}-{person}"), format!("member-{seed}-{person}"));
        let signs_in = rng.random_bool(0.5);
        let ids = if signs_in { vec![&visitor, &member] } else { vec![&visitor] };
        for name in &ids {
            harness.apply(Command::List { user: user(name), campaign: id() });
            if is_manual || has_requests && signs_in && rng.random_bool(0.3) {
                request(&mut harness, name, &mut rng);
            }
            harness.now += MINUTE;
        }
        if rng.random_bool(if signs_in { 0.9 } else { 0.1 }) {
            let track = Track { occurred_at: Some(LedgerTime(harness.now)), ..event(person) };
            match rng.random_bool(0.2) {
                true => late.push(Command::Track { user: user(ids[ids.len() - 1]), track }),
                false => drop(harness.apply(Command::Track { user: user(ids[rng.random_range(0..ids.len())]), track })),
            }
        }
        if signs_in {
            merge_into(&mut harness, &member, &visitor);
            if has_requests && rng.random_bool(0.3) {
                request(&mut harness, &member, &mut rng);
            }
        }
        if person % 100 == 99 {
            late.drain(..).for_each(|command| drop(harness.apply(command)));
        }
        let arms = counts(&harness);
        let matured = |arm: &ArmCounts| Arm { converted: arm.matured_converted as u64, users: arm.matured as u64 };
        compare(matured(&arms[2]), matured(&arms[0]), 1).verdict != Verdict::Undecided
    })
}

#[test]
#[ignore = "slow"]
fn at_most_5_percent_of_experiments_without_an_effect_ever_show_a_winner() {
    let winners = |version: Version, count: u64| (0..count).filter(|seed| ever_has_verdict(version, *seed)).count();
    assert!(winners(Version::NEWEST, 40) <= 2);
    assert!(winners(Version::EIGHTH, 5) > 0, "the earlier rule for merges must fail this test");
}
