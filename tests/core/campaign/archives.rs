//! Deleting and archiving free each user's part in a campaign, and ended campaigns use up no limit.

use std::sync::Arc;

use engage::ledger::campaign::experiment::Goal;
use engage::ledger::campaign::registry::CatalogScope;
use engage::ledger::campaign::registry::{CampaignFilter, KNOWN_MAX, TARGETING_MAX_BYTES};
use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, Change};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, ListReply};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::TargetingQuery;
use engage::ledger::targeting::condition::Condition;
use engage::ledger::{Command, Reply};
use serde_json::json;

use crate::audience::targeting::{event, restart, send, totals};
use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::experiments::{experiment, sums};
use crate::campaign::responses::{change, store_of};
use crate::delivery::merges::{merge_between, user, visitor};
use crate::harness::*;

const ARCHIVE: Change = Change::Archive { if_unchanged: None };
const MINUTE: u64 = 60_000;

pub fn named(name: &str, audience: Audience) -> CampaignSpec {
    let mut spec = CampaignSpec { audience, ..nps() };
    spec.engagement.id = engagement(name).id;
    spec
}

pub fn save(harness: &mut Harness, spec: CampaignSpec) -> CampaignReply {
    change(harness, &spec.engagement.id.to_string(), Change::Put(Box::new(spec)))
}

/// Lets the user complete `nps` and leave for longer than a session.
fn complete_and_leave(harness: &mut Harness) {
    harness.attach("phone");
    harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]")));
    harness.close("phone");
    harness.advance(100 * HOUR);
}

#[test]
fn deleting_and_archiving_free_absent_users() {
    for (ending, user_count) in [(Change::End, 1), (Change::TakeBack, 0), (ARCHIVE, 0)] {
        let mut harness = Harness::new();
        put(&mut harness, experiment([1, 0, 0]));
        complete_and_leave(&mut harness);
        change(&mut harness, "nps", ending.clone());
        restart(&mut harness);
        harness.take_over();
        harness.advance(MINUTE);
        assert_eq!(harness.ledger.counts().users, user_count, "{ending:?}");
        let (reply, _) = harness.ack("phone", "nps", 3);
        assert_eq!(matches!(reply, AckReply::Unknown { .. }), user_count == 0, "{ending:?}: {reply:?}");
    }
}

#[test]
fn upgrade_frees_campaigns_that_were_deleted_earlier() {
    let mut harness = Harness::with_version(Version::EIGHTH, Settings::default());
    put(&mut harness, nps());
    complete_and_leave(&mut harness);
    change(&mut harness, "nps", Change::TakeBack);
    harness.apply(Command::DropCampaign { id: id(), number: 1 });
    harness.advance(HOUR);
    assert_eq!(harness.ledger.counts().users, 1);
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    harness.advance(MINUTE);
    assert_eq!(harness.ledger.counts().ledger_bytes, 0);
}

#[test]
fn freeing_keeps_the_record_of_a_reused_id() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    complete_and_leave(&mut harness);
    change(&mut harness, "nps", Change::TakeBack);
    put(&mut harness, nps());
    complete_and_leave(&mut harness);
    assert_eq!(totals(&harness).completed, 1);
    assert!(harness.attach("phone").iter().all(|effect| !effect.contains("offer")));
}

#[test]
fn archived_results_are_final() {
    let mut harness = Harness::new();
    put(&mut harness, experiment([1, 0, 0]));
    harness.attach("phone");
    harness.ack_with("phone", harness.build_ack("nps", 1, Some("[1]")));
    change(&mut harness, "nps", ARCHIVE);
    assert_eq!(harness.advance(0), ["phone: withdraw nps Withdrawn"]);
    let results = |harness: &Harness| (totals(harness), sums(harness), store_of(harness));
    let before = results(&harness);
    assert_eq!((before.1, before.2.len()), ([1, 1, 0, 0, 0], 1));
    send(&mut harness, event(1));
    let (late, _) = harness.ack_with("phone", harness.build_ack("nps", 3, Some("[1,2,3]")));
    assert!(matches!(late, AckReply::Confirm(confirm) if confirm.stored == Some(false)));
    harness.advance(100 * HOUR);
    assert_eq!(results(&harness), before);
    assert!(matches!(change(&mut harness, "nps", ARCHIVE), CampaignReply::Same(_)));
    assert_eq!(save(&mut harness, nps()), CampaignReply::Ended);
}

#[test]
fn unfinished_follow_up_prevents_archiving() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    let condition = Condition::parse_audience(&json!({"$campaign": {"id": "nps", "match": {"state": "completed"}}}).to_string());
    save(&mut harness, named("thanks", Audience::Match(condition.unwrap())));
    assert_eq!(change(&mut harness, "nps", ARCHIVE), CampaignReply::InUse);
    change(&mut harness, "thanks", Change::End);
    assert!(matches!(change(&mut harness, "nps", Change::Archive { if_unchanged: Some((1, 7)) }), CampaignReply::Same(_)));
    assert!(matches!(change(&mut harness, "nps", ARCHIVE), CampaignReply::Changed(_)));
}

#[test]
fn merge_frees_the_open_delivery_of_an_archived_campaign() {
    let (mut source, mut target) = (visitor(), Harness::new());
    target.user = user("ann");
    for harness in [&mut source, &mut target] {
        harness.skip_checks();
        put(harness, experiment([1, 0, 0]));
    }
    source.attach("phone");
    change(&mut target, "nps", ARCHIVE);
    target.advance(HOUR);
    merge_between(&mut target, &mut source);
    assert!(matches!(target.ack_with("phone", source.build_ack("nps", 3, None)).0, AckReply::Unknown { .. }));
    assert_eq!(sums(&target), [0; 5]);
}

#[test]
fn campaign_that_has_not_arrived_keeps_its_merged_record() {
    let (mut source, mut target) = (visitor(), Harness::new());
    target.user = user("ann");
    put(&mut source, nps());
    complete_and_leave(&mut source);
    save(&mut source, named("later", Audience::Listed));
    let copy = |source: &Harness, name: &str| {
        Command::CopyCampaign(Arc::clone(&source.ledger.campaigns(&CampaignFilter::Whole(engagement(name).id))[0].campaign))
    };
    target.now = source.now;
    target.apply(copy(&source, "later"));
    restart(&mut target);
    merge_between(&mut target, &mut source);
    target.apply(copy(&source, "nps"));
    assert!(target.attach("phone").iter().all(|effect| !effect.contains("offer")));
}

#[test]
fn ended_campaigns_use_no_condition_budget_and_are_listed_in_pages() {
    let accounts: Vec<String> = (0..100).map(|number| format!("{number:0140}")).collect();
    let condition = Condition::parse_audience(&json!({"account": {"$in": accounts}}).to_string()).unwrap();
    let count = TARGETING_MAX_BYTES / condition.text().len();
    let spec = |number: usize| named(&format!("c{number:03}"), Audience::Match(condition.clone()));
    let mut harness = Harness::new();
    harness.bulk(|harness| (0..count).for_each(|number| assert!(matches!(save(harness, spec(number)), CampaignReply::Created(_)))));
    harness.bulk(|harness| {
        for number in 0..count {
            assert_eq!(save(harness, spec(count + number)), CampaignReply::TooLarge);
            change(harness, &format!("c{number:03}"), Change::End);
            assert!(matches!(save(harness, spec(count + number)), CampaignReply::Created(_)));
        }
    });
    let first = harness.ledger.campaign_definitions(CatalogScope::All, None);
    let second = harness.ledger.campaign_definitions(CatalogScope::All, first.views.last().map(|view| view.campaign.id()));
    assert!(first.has_more && first.views.len() <= count + 1);
    assert_eq!(second.views[0].campaign.number as usize, first.views.len() + 1);
}

#[test]
fn lists_of_campaigns_that_ended_by_time_use_no_limit() {
    let mut harness = Harness::new();
    harness.skip_checks();
    for number in 0..300 {
        let ends_at = Some(LedgerTime(harness.now + 1));
        let spec = CampaignSpec { ends_at, ..named(&format!("c{number}"), Audience::Listed) };
        let campaign = spec.engagement.id.clone();
        save(&mut harness, spec);
        assert_eq!(harness.apply(Command::List { user: harness.user.clone(), campaign }).reply, Reply::List(ListReply::Listed));
        harness.now += 1;
    }
}

#[test]
fn ended_campaigns_are_named_until_they_are_archived() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    complete_and_leave(&mut harness);
    for (step, named) in [(Change::Pause(true), vec![]), (Change::End, vec![id()]), (ARCHIVE, vec![])] {
        change(&mut harness, "nps", step);
        assert_eq!(Vec::from_iter(harness.ledger.ended_campaign_sizes().into_iter().map(|(id, _)| id)), named);
    }
}

/// Returns a condition of about 5 KB.
fn large_condition() -> Condition {
    let accounts: Vec<String> = (0..36).map(|number| format!("{number:0140}")).collect();
    Condition::parse(&json!({"account": {"$in": accounts}}).to_string()).unwrap()
}

#[test]
#[ignore = "slow"]
fn goals_added_after_the_end_are_limited() {
    let (mut harness, condition) = (Harness::new(), large_condition());
    harness.skip_checks();
    let goal = Goal { event: event(0).event, condition: Some(condition.clone()), within: ms(HOUR) };
    let rejected = (0..KNOWN_MAX).find(|number| {
        let id = format!("c{number}");
        let mut ended = CampaignSpec { ends_at: Some(LedgerTime(harness.now + 1)), ..named(&id, Audience::Everyone) };
        save(&mut harness, ended.clone());
        harness.now += 1;
        ended.options.goal = Some(goal.clone());
        change(&mut harness, &id, Change::Replace(Box::new(ended))) == CampaignReply::TooLarge
    });
    assert!(rejected.is_some_and(|count| count * condition.text().len() > 2 * TARGETING_MAX_BYTES), "{rejected:?}");
}

#[test]
#[ignore = "slow"]
fn replies_about_all_stored_campaigns_fit_into_one_message() {
    const MESSAGE_MAX_BYTES: usize = 4 * 1024 * 1024;
    let (mut harness, condition) = (Harness::new(), large_condition());
    assert!(KNOWN_MAX * condition.text().len() > MESSAGE_MAX_BYTES);
    harness.skip_checks();
    for number in 0..KNOWN_MAX {
        let id = format!("{number:0128}");
        let mut spec = named(&id, Audience::Match(condition.clone()));
        spec.engagement.steps = 100;
        spec.options.name = Some("😀".repeat(200));
        assert!(matches!(save(&mut harness, spec), CampaignReply::Created(_)));
        change(&mut harness, &id, Change::End);
    }
    for query in [
        TargetingQuery::Explain(user("ann")),
        TargetingQuery::Triggers { known: 1 },
        TargetingQuery::Copies(CatalogScope::All),
        TargetingQuery::Definitions { scope: CatalogScope::All, after: None },
    ] {
        let reply = harness.ledger.query_targeting(&query, LedgerTime(harness.now));
        // The other half is the margin for the running campaigns, whose conditions are limited in total.
        assert!(postcard::to_vec(&reply).unwrap().len() < MESSAGE_MAX_BYTES / 2, "{query:?}");
    }
}
