//! The changes that the ledger emits for the response store, and the rules for ending, blocking and erasing.

use std::collections::BTreeMap;

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::{CampaignEnd, CampaignReply, CampaignSpec, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::{Ack, Attach};
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::ids::EngagementId;
use engage::ledger::model::limits::{HashKey, Settings};
use engage::ledger::model::reply::AttachReply;
use engage::ledger::model::version::Version;
use engage::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use engage::ledger::responses::{Cause, Response, ResponseKey, ResponseRecord, StoreChange};
use engage::ledger::{Command, Reply};

use crate::campaign::campaigns::{edited, nps, put};
use crate::delivery::merges::{merge, merge_between, step, user};
use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;

const DAY: u64 = 24 * HOUR;

pub type Store = BTreeMap<ResponseKey, ResponseRecord>;

/// Applies a change as a replica's response store does.
pub fn apply_change(store: &mut Store, change: StoreChange) {
    fn upsert(store: &mut Store, Response { key, record }: Response, cause: Cause) {
        let record = match store.remove(&key) {
            Some(stored) => record.after(stored, cause),
            None => record,
        };
        store.insert(key, record);
    }
    match change {
        StoreChange::Put(response, cause) => upsert(store, response, cause),
        StoreChange::Import(import) => import.responses().for_each(|(response, cause)| upsert(store, response, cause)),
        StoreChange::Remove(removed) => store.retain(|key, _| *key != removed),
        StoreChange::Delete(deleted, cutoff) => {
            store.retain(|key, record| *key != deleted || cutoff.is_some_and(|cutoff| record.at >= cutoff))
        }
        StoreChange::EraseUser(user) => store.retain(|key, _| key.user != user),
        StoreChange::DropCampaign(campaign) => store.retain(|key, _| key.campaign != campaign),
        StoreChange::MarkDuplicate(key, at) => drop(store.entry(key).and_modify(|record| *record = record.as_duplicate(at))),
    }
}

/// Applies all emitted changes to an empty store.
pub fn store_of(harness: &Harness) -> Store {
    let mut store = Store::new();
    harness.response_changes.iter().for_each(|change| apply_change(&mut store, change.clone()));
    assert_eq!(harness.ledger.response_sequence(), harness.response_changes.len() as u64);
    store
}

/// Returns the stored records as `user state data`.
fn stored(harness: &Harness) -> Vec<String> {
    store_of(harness).iter().map(|(key, record)| format!("{} {:?} {}", key.user, record.state, text(record.data.as_ref()))).collect()
}

pub fn text(data: Option<&Payload>) -> String {
    data.map(|Payload(data)| String::from_utf8_lossy(data).into_owned()).unwrap_or_default()
}

/// Returns a user whose phone holds the campaign `nps`, which has three steps.
pub fn respondent(version: Version) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    harness.attach("phone");
    put(&mut harness, nps());
    harness
}

fn answer(harness: &mut Harness, step: u32, data: &str) -> String {
    let ack = harness.build_ack("nps", step, Some(data));
    confirmed(&harness.ack_with("phone", ack).0)
}

pub fn change(harness: &mut Harness, id: &str, change: Change) -> CampaignReply {
    match harness.apply(Command::ChangeCampaign { id: EngagementId::parse(id).unwrap(), change }).reply {
        Reply::Campaign(reply) => reply,
        other => panic!("expected a campaign reply, got {other:?}"),
    }
}

fn create(harness: &mut Harness, id: &str) -> CampaignReply {
    let engagement = Engagement { id: EngagementId::parse(id).unwrap(), ..nps().engagement };
    change(harness, id, Change::Put(Box::new(CampaignSpec { engagement, ..nps() })))
}

pub fn reload(harness: &mut Harness) {
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
}

#[test]
fn feed_reports_at_most_20_corrections() {
    for (version, step_count) in [(Version::SIXTH, 31), (Version::NEWEST, 21)] {
        let mut harness = respondent(version);
        for rating in 0..=30 {
            answer(&mut harness, 1, &rating.to_string());
            if rating == 10 {
                reload(&mut harness);
            }
        }
        if version == Version::NEWEST {
            assert_eq!(stored(&harness), ["u1 InProgress 30"]);
        }
        harness.dismiss("phone", "nps");

        let feed = harness.ledger.outcomes();
        let outcomes: Vec<Outcome> =
            feed.after(feed.before_oldest(), usize::MAX).unwrap().into_iter().map(|(_, outcome)| outcome).collect();
        assert_eq!(outcomes.iter().filter(|outcome| outcome.what == OutcomeKind::Step).count(), step_count, "{version:?}");
        let last = outcomes.last().unwrap();
        assert_eq!((last.what, text(last.data.as_ref())), (OutcomeKind::Dismissed, "30".to_owned()));
    }
}

#[test]
fn end_withdraws_deliveries_and_keeps_responses() {
    let mut harness = respondent(Version::NEWEST);
    answer(&mut harness, 1, "4");

    let CampaignReply::Changed(ended) = change(&mut harness, "nps", Change::End) else { panic!("the campaign did not end") };
    assert!(matches!(ended.ended, Some(CampaignEnd::Stopped(_))));
    assert_eq!(harness.advance(1_000), ["phone: withdraw nps Withdrawn"]);
    assert!(matches!(change(&mut harness, "nps", Change::End), CampaignReply::Same(_)));
    assert!(matches!(create(&mut harness, "nps"), CampaignReply::Same(_)));
    assert_eq!(change(&mut harness, "nps", Change::Put(Box::new(CampaignSpec { again: true, ..nps() }))), CampaignReply::Ended);
    assert_eq!(change(&mut harness, "nps", Change::Pause(false)), CampaignReply::Ended);

    change(&mut harness, "nps", Change::TakeBack);
    assert_eq!(stored(&harness), ["u1 Withdrawn 4"]);
    harness.apply(Command::DropCampaign { id: ended.id().clone(), number: ended.number });
    assert!(stored(&harness).is_empty());
}

#[test]
fn full_store_blocks_new_offers_until_space_is_freed() {
    let mut harness = respondent(Version::NEWEST);
    harness.apply(Command::ResponseStore { is_full: true });
    reload(&mut harness);
    harness.user = user("u2");
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);

    harness.user = user("u1");
    assert_eq!(answer(&mut harness, 3, "9"), "Completed 3/3 yours");
    assert_eq!(stored(&harness), ["u1 Completed 9"]);

    harness.apply(Command::ResponseStore { is_full: false });
    assert_eq!(harness.advance(1_000), ["laptop: offer nps #1 step 1/3"]);
}

#[test]
fn full_store_blocks_a_tour_that_records_its_stops() {
    let (recording, plain) = (r#"{"kind":"tour","record_stops":true}"#, r#"{"kind":"tour"}"#);
    for (version, payload, is_blocked) in
        [(Version::NEWEST, recording, true), (Version::NEWEST, plain, false), (Version(11), recording, false)]
    {
        let mut harness = Harness::with_version(version, Settings::default());
        harness.apply(Command::ResponseStore { is_full: true });
        put(&mut harness, edited(payload, 1));
        reload(&mut harness);
        assert_eq!(harness.attach("phone") == ["phone: caught up"], is_blocked, "{payload} under {version:?}");
    }
}

#[test]
#[ignore = "slow"]
fn campaign_limit_evicts_only_deleted_campaigns() {
    let mut harness = respondent(Version::NEWEST);
    answer(&mut harness, 3, "9");
    harness.close("phone");
    change(&mut harness, "nps", Change::End);
    harness.bulk(|harness| {
        for id in (1..1_024).map(|number| format!("c{number}")) {
            assert!(matches!(create(harness, &id), CampaignReply::Created(_)), "{id}");
            change(harness, &id, Change::End);
        }
    });
    assert_eq!(create(&mut harness, "new"), CampaignReply::TooManyStored);

    change(&mut harness, "c7", Change::TakeBack);
    assert!(matches!(create(&mut harness, "new"), CampaignReply::Created(_)));
    assert!(harness.ledger.campaigns(&CampaignFilter::Brief(EngagementId::parse("c7").unwrap())).is_empty());
    assert_eq!(stored(&harness), ["u1 Completed 9"]);

    change(&mut harness, "nps", Change::TakeBack);
    assert!(matches!(create(&mut harness, "newer"), CampaignReply::Created(_)));
    assert!(stored(&harness).is_empty());
}

#[test]
fn erased_sign_out_survives_a_snapshot_without_the_id() {
    const ID: &str = "Zq7vK2mXw9RtB4";
    let is_in_snapshot =
        |harness: &Harness| snapshot_chunks(&harness.ledger).concat().windows(ID.len()).any(|bytes| bytes == ID.as_bytes());
    let mut harness = Harness::with_settings(Settings { hash_key: HashKey([7; 16]), ..Settings::default() });
    harness.user = user(ID);
    harness.attach("phone");
    put(&mut harness, nps());
    answer(&mut harness, 1, "4");
    harness.apply(Command::SignOut { user: user(ID), before: 100 });
    assert!(is_in_snapshot(&harness));

    harness.apply(Command::Forget { user: user(ID) });
    assert!(!is_in_snapshot(&harness));
    assert!(stored(&harness).is_empty());

    reload(&mut harness);
    // A new leader proposes its own key, which must not replace the one in use.
    harness.apply(Command::take_over(Settings { hash_key: HashKey([8; 16]), ..harness.ledger.settings().clone() }));
    assert_eq!(harness.attach_with(Attach { issued_at: 99, ..harness.hello("phone") }).0, AttachReply::SignedOut);
    assert!(!is_in_snapshot(&harness));
    assert!(matches!(harness.attach_with(Attach { issued_at: 100, ..harness.hello("phone") }).0, AttachReply::Attached { .. }));
}

#[test]
fn merged_id_with_responses_is_remembered_beyond_90_days() {
    let mut harness = Harness::new();
    for (visitor, last_step) in [("silent", MergeStep::End), ("kept", MergeStep::EndAndKeep), ("erased", MergeStep::EndAndKeep)] {
        step(&mut harness, ("ann", visitor), MergeStep::Begin);
        step(&mut harness, (visitor, "ann"), MergeStep::Give { taken: 0 });
        step(&mut harness, (visitor, "ann"), MergeStep::Given);
        step(&mut harness, ("ann", visitor), last_step);
    }
    let merged_ids = |harness: &Harness| harness.ledger.user_state(&user("ann")).unwrap().merged_ids;
    assert_eq!(merged_ids(&harness).len(), 3);

    step(&mut harness, ("ann", "erased"), MergeStep::Unlink);
    harness.advance(400 * DAY);
    reload(&mut harness);
    assert_eq!(merged_ids(&harness), [user("kept")]);

    harness.apply(Command::Forget { user: user("ann") });
    let to_erase: Vec<_> = harness.ledger.merges().into_iter().map(|merge| (merge.from, merge.is_forgotten)).collect();
    assert_eq!(to_erase, [(user("kept"), true)]);
}

#[test]
fn upgrade_imports_every_round_once() {
    let mut harness = respondent(Version::SIXTH);
    answer(&mut harness, 1, "8");
    answer(&mut harness, 3, "9");
    put(&mut harness, CampaignSpec { again: true, ..nps() });
    harness.advance(1_000);
    answer(&mut harness, 1, "4");
    assert!(stored(&harness).is_empty());

    let upgrade = Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } };
    harness.apply(upgrade.clone());
    assert_eq!(stored(&harness), ["u1 Completed 9", "u1 InProgress 4"]);

    answer(&mut harness, 3, "5");
    harness.apply(upgrade);
    assert_eq!(stored(&harness), ["u1 Completed 9", "u1 Completed 5"]);
    assert_eq!(harness.response_changes.iter().filter(|change| matches!(change, StoreChange::Import(_))).count(), 1);
}

#[test]
fn upgrade_imports_a_merged_response_once() {
    let mut harness = Harness::with_version(Version::SIXTH, Settings::default());
    harness.user = user("anon");
    harness.attach("phone");
    put(&mut harness, nps());
    answer(&mut harness, 1, "8");
    merge(&mut harness);
    harness.attach("phone");
    answer(&mut harness, 3, "9");
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(stored(&harness), ["ann Completed 9"]);
}

#[test]
fn upgrade_keeps_the_time_of_unfinished_answers() {
    for version in [Version::SEVENTH, Version::NEWEST] {
        let mut harness = respondent(Version::SIXTH);
        harness.advance(HOUR);
        let answered_at = harness.now;
        answer(&mut harness, 1, "4");
        harness.advance(HOUR);
        // The outcomes of a merged answer stay under the old ID, so the import does not find them.
        let published_at = harness.now;
        harness.user = user("anon");
        harness.attach("phone");
        answer(&mut harness, 1, "8");
        merge(&mut harness);
        harness.advance(HOUR);

        harness.apply(Command::Upgrade { settings: Settings { version, ..Settings::default() } });
        let times: Vec<_> = store_of(&harness).values().map(|record| (record.started_at.0, record.at.0)).collect();
        let merged_at = if version == Version::SEVENTH { harness.now } else { published_at };
        assert_eq!(times, [(merged_at, merged_at), (answered_at, answered_at)], "{version:?}");
    }
}

#[test]
fn merge_keeps_both_responses_if_two_shards_issued_the_same_window() {
    let [mut target, mut source] = [("ann", 3, "9"), ("anon", 1, "2")].map(|(name, step, data)| {
        let mut harness = Harness::new();
        harness.user = user(name);
        harness.attach("phone");
        put(&mut harness, nps());
        answer(&mut harness, step, data);
        harness.skip_checks();
        harness
    });
    assert_eq!(target.key("nps"), source.key("nps"));
    merge_between(&mut target, &mut source);
    assert_eq!(stored(&target), ["ann Completed 9", "ann Withdrawn 2"]);
    assert!(stored(&source).is_empty());
}

#[test]
fn closing_changes_the_time_only_with_new_data() {
    for (version, data, keeps_time) in [
        (Version::NEWEST, None, true),
        (Version::NEWEST, Some("4"), true),
        (Version::NEWEST, Some("5"), false),
        (Version::EIGHTH, None, false),
    ] {
        for is_dismiss in [true, false] {
            let mut harness = respondent(version);
            answer(&mut harness, 1, "4");
            let answered_at = harness.now;
            harness.advance(1_000);
            harness.ack_with("phone", Ack { is_dismiss, ..harness.build_ack("nps", 3, data) });
            let times: Vec<_> = store_of(&harness).values().map(|record| (record.at.0, record.changed_at.0)).collect();
            assert_eq!(times, [(if keeps_time { answered_at } else { harness.now }, harness.now)], "{version:?} {data:?} {is_dismiss}");
        }
    }
}

#[test]
fn answers_leave_the_feed_with_their_removed_campaign() {
    let mut harness = respondent(Version::NEWEST);
    answer(&mut harness, 1, "4");
    harness.publish(tour("other", 1));
    harness.ack_with("phone", harness.build_ack("other", 1, Some("7")));
    let answers = |harness: &Harness| {
        let feed = harness.ledger.outcomes();
        let outcomes = feed.after(feed.before_oldest(), usize::MAX).unwrap();
        outcomes.iter().map(|(_, outcome)| text(outcome.data.as_ref())).collect::<String>()
    };
    let CampaignReply::Changed(deleted) = change(&mut harness, "nps", Change::TakeBack) else { panic!("the campaign was not deleted") };
    harness.advance(HOUR);
    assert!(answers(&harness).contains('4'));
    harness.apply(Command::DropCampaign { id: deleted.id().clone(), number: deleted.number });
    reload(&mut harness);
    harness.advance(0);
    assert!(!answers(&harness).contains('4') && answers(&harness).contains('7'), "{}", answers(&harness));
}
