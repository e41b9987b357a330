//! The console's sample user counts only until a real user responds, and never for a quota.

use engage::ledger::Command;
use engage::ledger::campaign::{CampaignSpec, Reached};

use crate::audience::targeting::totals;
use crate::campaign::campaigns::{nps, put};
use crate::campaign::responses::reload;
use crate::delivery::merges::user;
use crate::harness::*;

const SAMPLE_USER: &str = "engage-sample-user";

fn complete_as(harness: &mut Harness, name: &str) {
    harness.user = user(name);
    harness.attach(name);
    assert_eq!(confirmed(&harness.ack(name, "nps", 3).0), "Completed 3/3 yours");
    reload(harness);
}

#[test]
fn sample_user_gives_way_to_real_users() {
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { stop_after: vec![(Reached::Completed, 5)], ..nps() });
    complete_as(&mut harness, SAMPLE_USER);
    assert_eq!((totals(&harness).reported().completed, totals(&harness).reached(Reached::Completed)), (1, 0));
    complete_as(&mut harness, "ann");
    let reported = totals(&harness).reported();
    assert_eq!((reported.offered, reported.completed, reported.steps.as_slice()), (1, 1, &[1, 1, 1][..]));
    harness.apply(Command::Forget { user: user(SAMPLE_USER) });
    assert_eq!(totals(&harness), reported);
}
