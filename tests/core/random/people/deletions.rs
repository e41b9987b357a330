//! Deletions in the cases that the random stories reach rarely or never: chains of merges, equal windows and upgrades.

use std::sync::Arc;

use engage::ledger::Command;
use engage::ledger::campaign::Change;
use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::team::{Retention, TeamSettings};
use engage::ledger::model::command::{Ack, Attach, By, Departure};
use engage::ledger::model::effect::Action;
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, UserId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::responses::Response;
use engage::ledger::responses::deletion::Expiry;

use super::answers::{data_of, serial_in, serial_of};
use super::cluster::Cluster;
use super::story::{CAMPAIGNS, DAY, Kind, MINUTE, Plan, START, Trait};
use crate::harness::{EDGE, engagement};

const ID: &str = CAMPAIGNS[0];

fn user(id: &str) -> UserId {
    UserId::parse(id).unwrap()
}

fn survey(version: Version) -> Cluster {
    let mut cluster = Cluster::new(2, version);
    let plan = Plan { kind: Kind::Survey, on_request: Some(OnRequest::Once), traits: vec![Trait::Remember] };
    assert!(cluster.change_campaign(ID, Change::Put(Box::new(plan.spec(0, 0, false)))));
    cluster
}

impl Cluster {
    /// Visits the app, answers the offer, and returns its window.
    fn respond(&mut self, id: &str, step: u32, serial: u64, is_dismiss: bool) -> WindowId {
        let device = DeviceId::parse("phone").unwrap();
        let connection = ConnectionId { edge: EDGE, number: serial };
        self.apply(Command::Attach { user: user(id), attach: Attach::new(device.clone(), connection) });
        let offer =
            self.effects.drain(..).rev().find_map(|effect| if let Action::Offer(offer) = effect.action { Some(offer) } else { None });
        let offer = offer.unwrap();
        let ack = Ack { is_dismiss, ..Ack::new(offer.id, offer.window, step, Some(Payload(data_of(serial).to_string().into()))) };
        self.apply(Command::Ack { user: user(id), by: By::posted(device.clone()), ack });
        self.apply(Command::Detach { user: user(id), device, connection, departure: Departure::Closed });
        offer.window
    }

    fn begin(&mut self, id: &str, serial: u64) -> WindowId {
        self.respond(id, 1, serial, false)
    }

    fn complete(&mut self, id: &str, serial: u64) -> WindowId {
        self.respond(id, 2, serial, false)
    }

    fn merge_and_end_redirect(&mut self, into: &str, from: &str) {
        self.merge(&user(into), &user(from));
        self.wait(100 * DAY);
        self.restore_snapshots();
    }

    fn upgrade(&mut self) {
        self.broadcast(&Command::Upgrade { settings: Settings { version: Version::NEWEST, ..self.settings() } });
    }

    fn response(&self, serial: u64) -> Response {
        self.responses().into_iter().find(|response| serial_of(&response.record.data) == Some(serial)).unwrap()
    }

    /// Deletes a response, and returns the answers that remain in the outcomes and in Ann's export.
    fn delete_answer(&mut self, serial: u64) -> (Vec<u64>, Option<u64>) {
        self.delete_response(&self.response(serial), None);
        (self.answers_in_outcomes(), serial_in(&self.remembered(&user("ann"), ID)))
    }

    fn answers_in_outcomes(&self) -> Vec<u64> {
        let mut serials = Vec::from_iter(self.outcomes_with_data().iter().filter_map(|outcome| serial_of(&outcome.data)));
        serials.sort_unstable();
        serials.dedup();
        serials
    }

    fn remove_campaign(&mut self) {
        let (number, ..) = self.campaign(ID);
        assert!(self.change_campaign(ID, Change::TakeBack));
        self.wait(DAY);
        self.broadcast(&Command::DropCampaign { id: EngagementId::parse(ID).unwrap(), number });
        self.wait(MINUTE);
    }

    /// Runs a round of retention for the setting that was saved at `set_at`, and returns the stored cutoff.
    fn expire(&mut self, set_at: u64, cutoff: u64) -> u64 {
        let retention = Retention { period: Millis(DAY), set_at: LedgerTime(set_at) };
        let settings = TeamSettings { revision: set_at, retention: Some(retention), ..TeamSettings::default() };
        self.broadcast(&Command::CopyTeamSettings(Arc::new(settings)));
        let expiry = Some(Expiry { set_at: retention.set_at, cutoff: LedgerTime(cutoff) });
        self.broadcast(&Command::DeleteResponses { deletions: Vec::new(), expiry });
        let Some(TargetingReply::Expiry(stored)) = self.query_all(&TargetingQuery::Expiry).next() else { panic!("unexpected reply") };
        stored.cutoff.0
    }
}

#[test]
fn deletion_follows_a_chain_of_ended_redirects() {
    let mut cluster = survey(Version::NEWEST);
    cluster.begin("id-1", 1);
    cluster.merge_and_end_redirect("id-2", "id-1");
    cluster.begin("id-2", 2);
    cluster.merge_and_end_redirect("id-3", "id-2");
    cluster.complete("id-3", 3);
    cluster.merge_and_end_redirect("id-4", "id-3");
    cluster.merge_and_end_redirect("ann", "id-4");
    // These IDs are separate users again.
    cluster.complete("id-1", 4);
    cluster.complete("id-3", 5);

    assert_eq!(cluster.delete_answer(5), (vec![1, 2, 3, 4], Some(3)));
    let key = cluster.response(3).key;
    assert_eq!(cluster.delete_answer(3), (vec![4], None));
    assert_eq!(cluster.former_keys(&user("ann"), &key), [key], "the moves are freed");
}

#[test]
fn responses_with_the_same_window_are_deleted_separately() {
    for (is_old_id_done, deleted) in [(false, 1), (false, 2), (true, 1), (true, 2)] {
        let mut cluster = survey(Version::NEWEST);
        let window = if is_old_id_done { cluster.respond("anonymous", 1, 1, true) } else { cluster.begin("anonymous", 1) };
        assert_eq!(cluster.complete("ann", 2), window);
        cluster.merge(&user("ann"), &user("anonymous"));
        assert_eq!(cluster.delete_answer(deleted), (vec![3 - deleted], (deleted == 1).then_some(2)), "{is_old_id_done}");
    }
}

#[test]
fn deleted_response_makes_no_other_a_duplicate() {
    let mut cluster = survey(Version::NEWEST);
    cluster.complete("ann", 1);
    cluster.delete_answer(1);
    cluster.begin("anonymous", 2);
    cluster.merge(&user("ann"), &user("anonymous"));
    assert!(!cluster.response(2).record.is_superseded);
}

#[test]
fn move_outlives_archiving_but_not_its_campaign() {
    let mut cluster = survey(Version::NEWEST);
    cluster.begin("anonymous", 1);
    cluster.merge_and_end_redirect("ann", "anonymous");
    let key = cluster.response(1).key;
    assert!(cluster.change_campaign(ID, Change::Archive { if_unchanged: None }));
    cluster.wait(DAY);
    assert_eq!(cluster.former_keys(&user("ann"), &key).len(), 1);
    cluster.remove_campaign();
    assert_eq!(cluster.former_keys(&user("ann"), &key), []);
}

#[test]
fn merge_under_rules_10_is_followed_if_its_redirect_ends_after_the_upgrade() {
    let mut cluster = survey(Version::TENTH);
    cluster.begin("anonymous", 1);
    cluster.merge(&user("ann"), &user("anonymous"));
    cluster.complete("ann", 2);
    cluster.upgrade();
    cluster.restore_snapshots();
    cluster.wait(100 * DAY);
    assert_eq!(cluster.delete_answer(2), (vec![], None));
}

#[test]
fn result_of_rules_10_is_matched_by_its_time() {
    let mut cluster = survey(Version::TENTH);
    cluster.respond("ann", 1, 1, true);
    cluster.wait(MINUTE);
    cluster.complete("anonymous", 2);
    cluster.merge_and_end_redirect("ann", "anonymous");
    cluster.upgrade();
    assert_eq!(cluster.delete_answer(1), (vec![2], Some(2)));
    assert_eq!(cluster.delete_answer(2), (vec![], None));
}

#[test]
fn removal_clears_a_campaigns_answers_but_not_a_later_publish_of_its_id() {
    // Under rules 13, they stay until retention reaches them.
    for (version, expected) in [(Version(13), &[1, 2][..]), (Version::NEWEST, &[2])] {
        let mut cluster = survey(version);
        cluster.complete("ann", 1);
        cluster.remove_campaign();
        cluster.apply(Command::Publish { user: user("ann"), engagement: engagement(ID).into() });
        cluster.begin("ann", 2);
        cluster.wait(2 * DAY);
        cluster.restore_snapshots();
        assert_eq!(cluster.answers_in_outcomes(), expected);
        cluster.expire(START, cluster.now);
        assert_eq!(cluster.answers_in_outcomes(), [2]);
    }
}

#[test]
fn cutoff_falls_only_with_a_new_setting() {
    let mut cluster = survey(Version::NEWEST);
    let rounds = [(START, 500), (START, 100), (START, 600), (START + 1, 200)];
    assert_eq!(rounds.map(|(set_at, cutoff)| cluster.expire(set_at, cutoff)), [500, 500, 600, 200]);
}

#[test]
fn longer_retention_period_keeps_the_time_that_was_deleted() {
    let mut cluster = survey(Version::NEWEST);
    cluster.wait(2 * DAY);
    assert_eq!([(1, 900), (2, 500), (3, 700)].map(|(set_at, cutoff)| cluster.expire(set_at, cutoff)), [900, 500, 700]);
    assert_eq!(cluster.query_all(&TargetingQuery::ExpiredBefore).next(), Some(TargetingReply::ExpiredBefore(LedgerTime(900))));
}
