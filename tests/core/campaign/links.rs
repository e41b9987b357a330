//! Links: a reserved device with access to one campaign.

use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::command::Attach;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::AttachReply;
use engage::ledger::model::reply::RequestReply::{Completed, Offered, Unavailable};
use engage::ledger::model::version::Version;
use engage::ledger::targeting::tags::Tags;

use super::archives::{named, save};
use super::campaigns::{nps, put};
use crate::audience::targeting::restart;
use crate::harness::*;

/// The device of the first campaign's links.
const LINK: &str = "engage.link:1";

fn without_device(effects: Vec<String>) -> Vec<String> {
    effects.iter().map(|effect| effect.replace(LINK, "link")).collect()
}

#[test]
fn link_and_app_share_one_delivery() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    harness.attach("phone");
    harness.ack("phone", "nps", 1);
    assert_eq!(without_device(harness.attach(LINK)), ["link: caught up"]);
    assert_eq!(without_device(harness.request(LINK, "nps").1), ["phone: withdraw nps Moved", "link: offer nps #2 step 2/3"]);
    harness.ack(LINK, "nps", 2);
    restart(&mut harness);
    assert_eq!(harness.close(LINK), ["phone: offer nps #3 step 3/3"]);
    harness.ack("phone", "nps", 3);
    harness.attach(LINK);
    assert_eq!(harness.request(LINK, "nps").0, Completed);
}

#[test]
fn link_reaches_only_its_campaign() {
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..nps() });
    save(&mut harness, named("other", Audience::Everyone));
    harness.publish(engagement("direct"));
    let hello = Attach { open: vec![harness.key("direct")], tags: Tags::new([("plan", "pro")]).unwrap(), ..harness.hello(LINK) };
    assert_eq!(without_device(harness.attach_with(hello).1), ["link: withdraw direct Expired", "link: caught up"]);
    assert!(harness.devices().is_empty(), "a link is not presence");
    assert_eq!(harness.request(LINK, "other").0, Unavailable);
    assert_eq!(confirmed(&harness.ack(LINK, "direct", 1).0), "unknown");
    assert_eq!(harness.request(LINK, "nps").0, Offered, "it needs neither the audience nor on_request");
    assert_eq!(harness.attach("phone"), ["phone: offer direct #1 step 1/1", "phone: offer other #1 step 1/3", "phone: caught up"]);
}

#[test]
fn erasure_revokes_links_but_not_the_apps_tokens() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    let issued_at = harness.now / 1_000;
    harness.apply(Command::Forget { user: harness.user.clone() });
    restart(&mut harness);
    for (device, issued_at, is_accepted) in [(LINK, issued_at, false), (LINK, issued_at + 1, true), ("phone", issued_at, true)] {
        let reply = harness.attach_with(Attach { issued_at, ..harness.hello(device) }).0;
        assert_eq!(reply != AttachReply::SignedOut, is_accepted, "{device} at {issued_at}");
    }
}

#[test]
fn older_rules_treat_a_link_as_any_device() {
    let mut harness = Harness::with_version(Version::EIGHTH, Settings::default());
    put(&mut harness, nps());
    assert_eq!(harness.attach(LINK).len(), 2, "an older leader's entry must apply as it does there");
}
