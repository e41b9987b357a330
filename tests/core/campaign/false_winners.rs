//! Experiments without a real effect, run through the ledger, rarely show a winner.

use engage::ledger::Command;
use engage::ledger::campaign::experiment::ArmCounts;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::limits::Settings;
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

/// Runs an experiment whose variant has no effect, and reads the verdict after every person. Half of the people sign in,
/// and they convert far more often. Their events come before or after the merge, on time or hours late.
fn ever_has_verdict(version: Version, seed: u64) -> bool {
    let (mut harness, mut rng) = (Harness::with_version(version, Settings::default()), StdRng::seed_from_u64(seed));
    harness.skip_checks();
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..experiment([1, 0, 1]) });
    let mut late = Vec::new();
    (0..PEOPLE).any(|person| {
        let (visitor, member) = (format!("visitor-{seed}-{person}"), format!("member-{seed}-{person}"));
        let signs_in = rng.random_bool(0.5);
        let ids = if signs_in { vec![&visitor, &member] } else { vec![&visitor] };
        for name in &ids {
            harness.apply(Command::List { user: user(name), campaign: id() });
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
fn at_most_5_percent_of_experiments_without_an_effect_ever_show_a_winner() {
    let winners = |version: Version, count: u64| (0..count).filter(|seed| ever_has_verdict(version, *seed)).count();
    assert!(winners(Version::NEWEST, 40) <= 2);
    assert!(winners(Version::EIGHTH, 5) > 0, "the earlier rule for merges must fail this test");
}
