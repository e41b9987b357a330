//! Reading a campaign's list, and removing users from it.

use std::collections::BTreeSet;

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::ids::UserId;
use engage::ledger::model::reply::ListReply::{self, Listed, NotListed, Removed};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::listed_users::{EXAMINED_IDS_MAX, ListPage, ListQuery, ListedUser};
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::{Command, Reply};

use super::archives::named;
use super::campaigns::{id, nps, put};
use super::responses::{change, store_of};
use crate::audience::targeting::{restart, totals};
use crate::delivery::merges::{merge, step, user};
use crate::harness::*;

const OFFER: &str = "phone: offer nps #1 step 1/3";
const NO_OFFER: [&str; 1] = ["phone: caught up"];

fn apply(harness: &mut Harness, command: Command) -> (ListReply, Vec<String>) {
    let applied = harness.apply(command);
    let Reply::List(reply) = applied.reply else { panic!("{:?}", applied.reply) };
    (reply, harness.lines(&applied.effects))
}

fn add(harness: &mut Harness) -> (ListReply, Vec<String>) {
    let command = Command::List { user: harness.user.clone(), campaign: id() };
    apply(harness, command)
}

fn removal(name: &str) -> Command {
    Command::Unlist { user: user(name), campaign: id() }
}

fn remove(harness: &mut Harness) -> (ListReply, Vec<String>) {
    let command = removal(harness.user.as_str());
    apply(harness, command)
}

/// Returns a running campaign whose list has only `name`.
fn listing(name: &str) -> Harness {
    let mut harness = Harness::new();
    harness.user = user(name);
    put(&mut harness, named("nps", Audience::Listed));
    assert_eq!(add(&mut harness).0, Listed);
    harness
}

fn page(harness: &Harness, after: Option<UserId>) -> Option<ListPage> {
    let campaign_number = harness.ledger.campaigns(&CampaignFilter::Brief(id()))[0].campaign.number;
    let query = TargetingQuery::ListedUsers(ListQuery { campaign: id(), campaign_number, after });
    match harness.ledger.query_targeting(&query, LedgerTime(harness.now)) {
        TargetingReply::ListedUsers(page) => page,
        other => panic!("{other:?}"),
    }
}

fn listed(harness: &Harness) -> Vec<ListedUser> {
    page(harness, None).unwrap().users
}

#[test]
fn removal_needs_rules_that_0_8_0_lacks() {
    assert!(removal("ann").version() > Version(13));
}

#[test]
fn absent_user_leaves_nothing_behind_and_can_return() {
    let mut harness = listing("ann");
    assert_eq!([remove(&mut harness).0, remove(&mut harness).0], [Removed, NotListed]);
    assert_eq!(harness.outcomes(), ["withdrawn nps Publisher"]);
    assert_eq!((totals(&harness), harness.ledger.counts().users), (Totals::of_steps(3), 0));

    restart(&mut harness);
    assert_eq!(harness.attach("phone"), NO_OFFER);
    assert_eq!(add(&mut harness), (Listed, vec![OFFER.to_owned()]));
}

#[test]
fn user_who_waits_for_a_paused_campaign_stops_waiting() {
    let mut harness = Harness::new();
    put(&mut harness, named("nps", Audience::Listed));
    change(&mut harness, "nps", Change::Pause(true));
    add(&mut harness);
    assert_eq!(remove(&mut harness).0, Removed);
    change(&mut harness, "nps", Change::Pause(false));
    assert_eq!(harness.attach("phone"), NO_OFFER);
    assert_eq!(totals(&harness), Totals::of_steps(3));
    assert!(harness.outcomes().is_empty());
}

#[test]
fn unseen_offer_is_withdrawn_and_counts_once_after_a_return() {
    let mut harness = listing("ann");
    harness.attach("phone");
    let offered = totals(&harness);
    assert_eq!(remove(&mut harness).1, ["phone: withdraw nps Withdrawn"]);
    assert_eq!(totals(&harness), Totals { offered: 1, withdrawn: 1, ..Totals::of_steps(3) });
    restart(&mut harness);
    assert_eq!(add(&mut harness).1, [OFFER]);
    assert_eq!(totals(&harness), offered);
}

#[test]
fn late_answer_is_stored_and_prevents_a_second_showing() {
    let mut harness = listing("ann");
    harness.attach("phone");
    remove(&mut harness);
    harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]")));
    assert!(store_of(&harness).values().any(|record| record.is_late));
    assert_eq!(add(&mut harness), (Listed, Vec::new()));
}

#[test]
fn user_who_has_seen_the_campaign_can_finish_it_once() {
    let mut harness = listing("ann");
    harness.attach("phone");
    harness.ack("phone", "nps", 1);
    assert_eq!(remove(&mut harness), (Removed, Vec::new()));
    assert!(listed(&harness).is_empty());
    assert_eq!(confirmed(&harness.ack("phone", "nps", 3).0), "Completed 3/3 yours");
    assert_eq!(add(&mut harness), (Listed, Vec::new()));
    let Totals { listed, waiting, completed, withdrawn, .. } = totals(&harness);
    assert_eq!((listed, waiting, completed, withdrawn), (1, 0, 1, 0));
}

#[test]
fn removal_does_not_undo_a_withdrawal_by_the_publisher() {
    let mut harness = listing("ann");
    harness.withdraw("nps");
    remove(&mut harness);
    add(&mut harness);
    assert_eq!(harness.attach("phone"), NO_OFFER);
}

#[test]
fn merged_id_is_listed_and_removed_as_its_user() {
    let mut harness = listing("anon");
    merge(&mut harness);
    assert_eq!(listed(&harness), [ListedUser { user: user("ann"), merged: vec![user("anon")] }]);
    assert_eq!(totals(&harness).listed, 1);
    assert_eq!(harness.apply(removal("anon")).reply, Reply::Merged(Box::new(removal("ann"))));
    assert_eq!(remove(&mut harness).0, Removed);
    assert_eq!(harness.attach("phone"), NO_OFFER);
}

#[test]
fn total_is_the_size_of_the_list_after_a_merge_and_an_erasure() {
    let mut harness = listing("anon");
    for name in ["ann", "bob"] {
        harness.user = user(name);
        add(&mut harness);
    }
    merge(&mut harness);
    assert_eq!((totals(&harness).listed, listed(&harness).len()), (2, 2));
    harness.apply(Command::Forget { user: user("bob") });
    assert_eq!((totals(&harness).listed, listed(&harness).len()), (1, 1));
}

#[test]
fn removal_waits_for_a_merge_that_may_bring_the_listing() {
    let mut harness = listing("anon");
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    assert_eq!(harness.apply(removal("ann")).reply, Reply::NotYet);
}

#[test]
fn full_ledger_accepts_a_removal() {
    let mut harness = listing("ann");
    harness.fill_ledger();
    assert_eq!([apply(&mut harness, removal("bob")).0, remove(&mut harness).0], [NotListed, Removed]);
}

#[test]
fn removal_needs_a_campaign_with_a_list() {
    let mut harness = Harness::new();
    assert_eq!(remove(&mut harness).0, ListReply::Unknown);
    put(&mut harness, nps());
    assert_eq!(remove(&mut harness).0, ListReply::NotByName);
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn erasure_removes_the_user_and_ending_frees_the_list() {
    let mut harness = listing("ann");
    harness.apply(Command::Forget { user: user("ann") });
    assert!(listed(&harness).is_empty());
    change(&mut harness, "nps", Change::End);
    assert_eq!(page(&harness, None), None);
    assert_eq!(remove(&mut harness).0, ListReply::Ended);
}

#[test]
#[ignore = "slow"]
fn pages_return_each_user_once_even_if_the_last_one_read_is_removed() {
    let mut harness = Harness::new();
    put(&mut harness, named("nps", Audience::Listed));
    harness.skip_checks();
    let users: BTreeSet<UserId> = (0..EXAMINED_IDS_MAX + 50).map(|number| user(&format!("u{number}"))).collect();
    for user in &users {
        harness.apply(Command::List { user: user.clone(), campaign: id() });
    }
    let first = page(&harness, None).unwrap();
    harness.apply(removal(first.next.as_ref().unwrap().as_str()));
    let second = page(&harness, first.next).unwrap();
    assert_eq!((first.users.len(), second.users.len(), second.next), (EXAMINED_IDS_MAX, 50, None));
    assert_eq!(first.users.into_iter().chain(second.users).map(|listed| listed.user).collect::<BTreeSet<_>>(), users);
}
