//! The changes that the ledger emits for the response store, and the rules for ending, blocking and erasing.

use std::collections::BTreeMap;

use engage::ledger::campaign::{CampaignEnd, CampaignReply, Change, Wanted};
use engage::ledger::campaigns::Which;
use engage::ledger::command::Attach;
use engage::ledger::engagement::{Engagement, Payload};
use engage::ledger::ids::EngagementId;
use engage::ledger::limits::{HashKey, Settings};
use engage::ledger::merge::MergeStep;
use engage::ledger::outcome::{Outcome, What};
use engage::ledger::reply::AttachReply;
use engage::ledger::responses::{Cause, Response, ResponseChange, ResponseKey, ResponseRecord};
use engage::ledger::version::Version;
use engage::ledger::{Command, Reply};

use crate::campaigns::{nps, put};
use crate::merges::{merge, merge_between, step, user};
use crate::person::*;
use crate::snapshots::{bytes_of, restored};

const DAY: u64 = 24 * HOUR;

/// Applies all emitted changes to an empty store.
pub fn store_of(person: &Person) -> BTreeMap<ResponseKey, ResponseRecord> {
    fn upsert(store: &mut BTreeMap<ResponseKey, ResponseRecord>, Response { key, record }: Response, cause: Cause) {
        let record = match store.remove(&key) {
            Some(stored) => record.after(stored, cause),
            None => record,
        };
        store.insert(key, record);
    }
    let mut store = BTreeMap::new();
    for change in person.response_changes.clone() {
        match change {
            ResponseChange::Put(response, cause) => upsert(&mut store, response, cause),
            ResponseChange::Import(import) => import.responses().for_each(|(response, cause)| upsert(&mut store, response, cause)),
            ResponseChange::Remove(removed) => store.retain(|key, _| *key != removed),
            ResponseChange::EraseUser(user) => store.retain(|key, _| key.user != user),
            ResponseChange::DropCampaign(campaign) => store.retain(|key, _| key.campaign != campaign),
        }
    }
    assert_eq!(person.ledger.response_sequence(), person.response_changes.len() as u64);
    store
}

/// Returns the stored records as `user state data`.
fn stored(person: &Person) -> Vec<String> {
    store_of(person).iter().map(|(key, record)| format!("{} {:?} {}", key.user, record.state, text(record.data.as_ref()))).collect()
}

pub fn text(data: Option<&Payload>) -> String {
    data.map(|Payload(data)| String::from_utf8_lossy(data).into_owned()).unwrap_or_default()
}

/// Returns a user whose phone holds the campaign `nps`, which has three steps.
pub fn respondent(version: Version) -> Person {
    let mut person = Person::under(version, Settings::default());
    person.attach("phone");
    put(&mut person, nps());
    person
}

fn answer(person: &mut Person, step: u32, data: &str) -> String {
    let ack = person.ack_of("nps", step, Some(data));
    confirmed(&person.ack_with("phone", ack).0)
}

pub fn change(person: &mut Person, id: &str, change: Change) -> CampaignReply {
    match person.apply(Command::ChangeCampaign { id: EngagementId::parse(id).unwrap(), change }).reply {
        Reply::Campaign(reply) => reply,
        other => panic!("expected a campaign reply, got {other:?}"),
    }
}

fn create(person: &mut Person, id: &str) -> CampaignReply {
    let engagement = Engagement { id: EngagementId::parse(id).unwrap(), ..nps().engagement };
    change(person, id, Change::Put(Box::new(Wanted { engagement, ..nps() })))
}

pub fn reload(person: &mut Person) {
    person.ledger = restored(&bytes_of(&person.ledger)).unwrap();
}

#[test]
fn feed_reports_at_most_20_corrections() {
    for (version, step_count) in [(Version::SIXTH, 31), (Version::NEWEST, 21)] {
        let mut person = respondent(version);
        for rating in 0..=30 {
            answer(&mut person, 1, &rating.to_string());
            if rating == 10 {
                reload(&mut person);
            }
        }
        if version == Version::NEWEST {
            assert_eq!(stored(&person), ["u1 InProgress 30"]);
        }
        person.dismiss("phone", "nps");

        let feed = person.ledger.outcomes();
        let outcomes: Vec<Outcome> =
            feed.after(feed.before_oldest(), usize::MAX).unwrap().into_iter().map(|(_, outcome)| outcome).collect();
        assert_eq!(outcomes.iter().filter(|outcome| outcome.what == What::Step).count(), step_count, "{version:?}");
        let last = outcomes.last().unwrap();
        assert_eq!((last.what, text(last.data.as_ref())), (What::Dismissed, "30".to_owned()));
    }
}

#[test]
fn end_withdraws_deliveries_and_keeps_responses() {
    let mut person = respondent(Version::NEWEST);
    answer(&mut person, 1, "4");

    let CampaignReply::Changed(ended) = change(&mut person, "nps", Change::End) else { panic!("the campaign did not end") };
    assert!(matches!(ended.ended, Some(CampaignEnd::Stopped(_))));
    assert_eq!(person.pass(1_000), ["phone: withdraw nps Withdrawn"]);
    assert!(matches!(change(&mut person, "nps", Change::End), CampaignReply::Same(_)));
    assert!(matches!(create(&mut person, "nps"), CampaignReply::Same(_)));
    assert_eq!(change(&mut person, "nps", Change::Put(Box::new(Wanted { again: true, ..nps() }))), CampaignReply::Ended);
    assert_eq!(change(&mut person, "nps", Change::Pause(false)), CampaignReply::Ended);

    change(&mut person, "nps", Change::TakeBack);
    assert_eq!(stored(&person), ["u1 Withdrawn 4"]);
    person.apply(Command::DropCampaign { id: ended.id().clone(), number: ended.number });
    assert!(stored(&person).is_empty());
}

#[test]
fn full_store_blocks_new_offers_until_space_is_freed() {
    let mut person = respondent(Version::NEWEST);
    person.apply(Command::ResponseStore { is_full: true });
    reload(&mut person);
    person.user = user("u2");
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);

    person.user = user("u1");
    assert_eq!(answer(&mut person, 3, "9"), "Completed 3/3 yours");
    assert_eq!(stored(&person), ["u1 Completed 9"]);

    person.apply(Command::ResponseStore { is_full: false });
    assert_eq!(person.pass(1_000), ["laptop: offer nps #1 step 1/3"]);
}

#[test]
fn campaign_limit_evicts_only_deleted_campaigns() {
    let mut person = respondent(Version::NEWEST);
    answer(&mut person, 3, "9");
    person.close("phone");
    change(&mut person, "nps", Change::End);
    person.bulk(|person| {
        for id in (1..1_024).map(|number| format!("c{number}")) {
            assert!(matches!(create(person, &id), CampaignReply::Made(_)), "{id}");
            change(person, &id, Change::End);
        }
    });
    assert_eq!(create(&mut person, "new"), CampaignReply::TooManyStored);

    change(&mut person, "c7", Change::TakeBack);
    assert!(matches!(create(&mut person, "new"), CampaignReply::Made(_)));
    assert!(person.ledger.campaigns(&Which::Brief(EngagementId::parse("c7").unwrap())).is_empty());
    assert_eq!(stored(&person), ["u1 Completed 9"]);

    change(&mut person, "nps", Change::TakeBack);
    assert!(matches!(create(&mut person, "newer"), CampaignReply::Made(_)));
    assert!(stored(&person).is_empty());
}

#[test]
fn erased_sign_out_survives_a_snapshot_without_the_id() {
    const ID: &str = "Zq7vK2mXw9RtB4";
    let is_in_snapshot = |person: &Person| bytes_of(&person.ledger).concat().windows(ID.len()).any(|bytes| bytes == ID.as_bytes());
    let mut person = Person::with(Settings { hash_key: HashKey([7; 16]), ..Settings::default() });
    person.user = user(ID);
    person.attach("phone");
    put(&mut person, nps());
    answer(&mut person, 1, "4");
    person.apply(Command::SignOut { user: user(ID), before: 100 });
    assert!(is_in_snapshot(&person));

    person.apply(Command::Forget { user: user(ID) });
    assert!(!is_in_snapshot(&person));
    assert!(stored(&person).is_empty());

    reload(&mut person);
    // A new leader proposes its own key, which must not replace the one in use.
    person.apply(Command::take_over(Settings { hash_key: HashKey([8; 16]), ..person.ledger.settings().clone() }));
    assert_eq!(person.attach_with(Attach { issued_at: 99, ..person.hello("phone") }).0, AttachReply::SignedOut);
    assert!(!is_in_snapshot(&person));
    assert!(matches!(person.attach_with(Attach { issued_at: 100, ..person.hello("phone") }).0, AttachReply::Attached { .. }));
}

#[test]
fn merged_id_with_responses_is_remembered_beyond_90_days() {
    let mut person = Person::new();
    for (visitor, last_step) in [("silent", MergeStep::End), ("kept", MergeStep::EndAndKeep), ("erased", MergeStep::EndAndKeep)] {
        step(&mut person, ("ann", visitor), MergeStep::Begin);
        step(&mut person, (visitor, "ann"), MergeStep::Give { taken: 0 });
        step(&mut person, (visitor, "ann"), MergeStep::Given);
        step(&mut person, ("ann", visitor), last_step);
    }
    let merged_ids = |person: &Person| person.ledger.user_state(&user("ann")).unwrap().merged_ids;
    assert_eq!(merged_ids(&person).len(), 3);

    step(&mut person, ("ann", "erased"), MergeStep::Unlink);
    person.pass(400 * DAY);
    reload(&mut person);
    assert_eq!(merged_ids(&person), [user("kept")]);

    person.apply(Command::Forget { user: user("ann") });
    let to_erase: Vec<_> = person.ledger.merges().into_iter().map(|merge| (merge.from, merge.is_forgotten)).collect();
    assert_eq!(to_erase, [(user("kept"), true)]);
}

#[test]
fn upgrade_imports_every_round_once() {
    let mut person = respondent(Version::SIXTH);
    answer(&mut person, 1, "8");
    answer(&mut person, 3, "9");
    put(&mut person, Wanted { again: true, ..nps() });
    person.pass(1_000);
    answer(&mut person, 1, "4");
    assert!(stored(&person).is_empty());

    let upgrade = Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } };
    person.apply(upgrade.clone());
    assert_eq!(stored(&person), ["u1 Completed 9", "u1 InProgress 4"]);

    answer(&mut person, 3, "5");
    person.apply(upgrade);
    assert_eq!(stored(&person), ["u1 Completed 9", "u1 Completed 5"]);
    assert_eq!(person.response_changes.iter().filter(|change| matches!(change, ResponseChange::Import(_))).count(), 1);
}

#[test]
fn upgrade_imports_a_merged_response_once() {
    let mut person = Person::under(Version::SIXTH, Settings::default());
    person.user = user("anon");
    person.attach("phone");
    put(&mut person, nps());
    answer(&mut person, 1, "8");
    merge(&mut person);
    person.attach("phone");
    answer(&mut person, 3, "9");
    person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(stored(&person), ["ann Completed 9"]);
}

#[test]
fn upgrade_keeps_the_time_of_unfinished_answers() {
    for version in [Version::SEVENTH, Version::NEWEST] {
        let mut person = respondent(Version::SIXTH);
        person.pass(HOUR);
        let answered_at = person.now;
        answer(&mut person, 1, "4");
        person.pass(HOUR);
        // The outcomes of a merged answer stay under the old ID, so the import does not find them.
        let published_at = person.now;
        person.user = user("anon");
        person.attach("phone");
        answer(&mut person, 1, "8");
        merge(&mut person);
        person.pass(HOUR);

        person.apply(Command::Upgrade { settings: Settings { version, ..Settings::default() } });
        let times: Vec<_> = store_of(&person).values().map(|record| (record.started_at.0, record.at.0)).collect();
        let merged_at = if version == Version::SEVENTH { person.now } else { published_at };
        assert_eq!(times, [(merged_at, merged_at), (answered_at, answered_at)], "{version:?}");
    }
}

#[test]
fn merge_keeps_both_responses_if_two_shards_issued_the_same_window() {
    let [mut here, mut there] = [("ann", 3, "9"), ("anon", 1, "2")].map(|(name, step, data)| {
        let mut person = Person::new();
        person.user = user(name);
        person.attach("phone");
        put(&mut person, nps());
        answer(&mut person, step, data);
        person.skip_checks();
        person
    });
    assert_eq!(here.key("nps"), there.key("nps"));
    merge_between(&mut here, &mut there);
    assert_eq!(stored(&here), ["ann Completed 9", "ann Withdrawn 2"]);
    assert!(stored(&there).is_empty());
}
