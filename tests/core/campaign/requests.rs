//! Requests: a user opens a campaign.

use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::Ack;
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::GroupName;
use engage::ledger::model::reply::RequestReply::{Completed, NotAttached, Offered, Unavailable};
use engage::ledger::reads::explain::Cause;

use super::archives::{named, save};
use super::campaigns::{nps, put};
use super::cap::set_cap;
use super::experiments::{experiment, sums};
use super::responses::{change, store_of};
use crate::audience::targeting::{explain, restart};
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

const FIRST_OFFER: &str = "phone: offer nps #1 step 1/3";

fn manual(mode: OnRequest) -> CampaignSpec {
    let mut spec = nps();
    (spec.options.on_request, spec.options.is_manual) = (Some(mode), true);
    spec
}

/// Returns a user with a phone, who has not been offered the campaign.
fn connected(spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    put(&mut harness, spec);
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    harness
}

#[test]
fn once_opens_again_only_after_a_dismissal() {
    let mut harness = connected(manual(OnRequest::Once));
    assert_eq!(explain(&harness).0, Cause::OnRequest);
    assert_eq!(harness.request("laptop", "nps").0, NotAttached);
    assert_eq!(harness.request("phone", "nps"), (Offered, vec![FIRST_OFFER.to_owned()]));
    assert_eq!(harness.request("phone", "nps"), (Offered, Vec::new()));
    let first = harness.key("nps");
    harness.dismiss("phone", "nps");
    assert_eq!(harness.request("phone", "nps").1, [FIRST_OFFER]);
    assert_ne!(harness.key("nps"), first);
    harness.ack("phone", "nps", 3);
    harness.ack_with("phone", Ack::new(first.id, first.window, 1, Some(Payload("[1]".into()))));
    assert_eq!(store_of(&harness).values().filter(|record| record.is_late).count(), 1);
    harness.advance(48 * HOUR);
    assert_eq!(harness.request("phone", "nps"), (Completed, Vec::new()));
}

#[test]
fn repeat_begins_20_deliveries_a_day() {
    let mut harness = connected(manual(OnRequest::Repeat));
    let mut sizes = Vec::new();
    for _ in 0..2 {
        for _ in 0..20 {
            assert_eq!(harness.request("phone", "nps").1, [FIRST_OFFER]);
            harness.ack("phone", "nps", 3);
        }
        restart(&mut harness);
        assert_eq!(harness.request("phone", "nps").0, Unavailable);
        let full_bytes = harness.ledger.counts().ledger_bytes;
        harness.advance(25 * HOUR);
        assert!(harness.ledger.counts().ledger_bytes < full_bytes / 2);
        sizes.push(harness.ledger.counts().ledger_bytes);
    }
    assert_eq!(sizes[0], sizes[1]);
    assert_eq!(store_of(&harness).len(), 40);
}

#[test]
fn open_delivery_moves_with_its_progress() {
    let mut harness = connected(manual(OnRequest::Once));
    harness.attach("laptop");
    assert_eq!(harness.request("phone", "nps").1, [FIRST_OFFER]);
    harness.ack("phone", "nps", 1);
    restart(&mut harness);
    assert_eq!(harness.request("laptop", "nps").1, ["phone: withdraw nps Moved", "laptop: offer nps #2 step 2/3"]);
    harness.defer("laptop", "nps", 1);
    assert_eq!(harness.request("laptop", "nps").1, ["laptop: withdraw nps Moved", "laptop: offer nps #3 step 2/3"]);
    harness.lose("laptop");
    assert_eq!(harness.request("phone", "nps"), (Offered, Vec::new()), "the lost device may still show it");
    assert_eq!(harness.advance(harness.ledger.settings().lease.0), ["phone: offer nps #4 step 2/3"]);
}

#[test]
fn request_ignores_rollout_group_cap_and_snooze() {
    let mut spec = manual(OnRequest::Once);
    let group = GroupName::parse("prompts").ok();
    spec.options.rollout = Some(0);
    (spec.engagement.group, spec.engagement.snooze) = (group.clone(), Some(ms(HOUR)));
    let mut harness = connected(spec);
    set_cap(&mut harness, 1);
    let mut other = named("other", Audience::Everyone);
    other.engagement.group = group;
    save(&mut harness, other);
    harness.advance(0);
    harness.ack("phone", "other", 0);
    assert_eq!(harness.request("phone", "nps").1, [FIRST_OFFER]);
    harness.dismiss("phone", "nps");
    assert_eq!(harness.request("phone", "nps").1, ["phone: offer nps #2 step 1/3"]);
    harness.dismiss("phone", "nps");
    harness.ack("phone", "other", 3);
    assert!(harness.advance(2 * HOUR).iter().all(|effect| !effect.contains("offer")), "only a request opens it");
}

#[test]
fn request_does_not_count_towards_the_cap() {
    let mut harness = connected(manual(OnRequest::Once));
    set_cap(&mut harness, 1);
    harness.request("phone", "nps");
    harness.ack("phone", "nps", 0);
    save(&mut harness, named("other", Audience::Everyone));
    assert_eq!(harness.advance(0), ["phone: offer other #1 step 1/3"]);
}

#[test]
fn request_is_unavailable_without_permission_or_room() {
    let obstacles: [fn(&mut Harness); 5] = [
        |harness| drop(change(harness, "nps", Change::Pause(true))),
        |harness| drop(put(harness, CampaignSpec { audience: Audience::Listed, ..manual(OnRequest::Repeat) })),
        |harness| drop((put(harness, nps()), harness.dismiss("phone", "nps"))),
        |harness| drop((harness.request("phone", "nps"), harness.withdraw("nps"))),
        Harness::fill_ledger,
    ];
    for (index, obstacle) in obstacles.into_iter().enumerate() {
        let mut harness = connected(manual(OnRequest::Repeat));
        obstacle(&mut harness);
        assert_eq!(harness.request("phone", "nps"), (Unavailable, Vec::new()), "obstacle {index}");
    }
}

#[test]
fn request_assigns_a_control_user() {
    let mut spec = experiment([0, 0, 1]);
    (spec.options.on_request, spec.options.is_manual) = (Some(OnRequest::Once), true);
    let mut harness = connected(spec);
    assert_eq!(sums(&harness)[0], 0);
    for _ in 0..2 {
        assert_eq!(harness.request("phone", "nps").0, Unavailable);
    }
    assert_eq!(sums(&harness)[0], 1);
}

#[test]
fn merge_keeps_a_requested_delivery_unless_once_was_completed() {
    let cases = [(OnRequest::Once, false, true), (OnRequest::Once, true, false), (OnRequest::Repeat, true, true)];
    for (mode, is_completed, continues) in cases {
        for (settled, open) in [("ann", "anon"), ("anon", "ann")] {
            let mut harness = Harness::new();
            put(&mut harness, manual(mode));
            for name in [settled, open] {
                harness.user = user(name);
                harness.attach(name);
                harness.request(name, "nps");
                match (name == open, is_completed) {
                    (true, _) => harness.ack(name, "nps", 1),
                    (false, true) => harness.ack(name, "nps", 3),
                    (false, false) => harness.dismiss(name, "nps"),
                };
                harness.close(name);
            }
            merge(&mut harness);
            assert_eq!(harness.attach("phone"), ["phone: caught up"]);
            let is_offered = harness.request("phone", "nps").1 == ["phone: offer nps #2 step 2/3"];
            assert_eq!(is_offered, continues, "{mode:?}, settled by {settled}, completed: {is_completed}");
        }
    }
}

#[test]
fn replay_follows_its_device_through_a_merge() {
    let mut harness = visitor();
    put(&mut harness, manual(OnRequest::Repeat));
    harness.attach("phone");
    harness.request("phone", "nps");
    harness.ack("phone", "nps", 3);
    harness.request("phone", "nps");
    harness.ack("phone", "nps", 1);
    merge(&mut harness);
    harness.user = user("ann");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.attach("phone"), ["phone: offer nps #2 step 2/3", "phone: caught up"]);
}
