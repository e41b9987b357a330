//! CONTRACT §7, campaigns: each person once, edited where it is, counted exactly, and gone with one command.

use crate::person::*;
use crate::snapshots::{bytes_of, restored};
use bytes::Bytes;
use engage::ledger::campaign::{Audience, CampaignReply, CampaignState, Change, Fixed, Reached, Wanted};
use engage::ledger::campaigns::{CampaignView, Which};
use engage::ledger::command::Attach;
use engage::ledger::engagement::{Engagement, Payload, Targets};
use engage::ledger::ids::{EngagementId, GroupName, UserId};
use engage::ledger::ledger::SWEPT_USERS_MAX;
use engage::ledger::limits::Settings;
use engage::ledger::reply::{AckReply, ListReply, PublishReply, Reply};
use engage::ledger::tags::Tags;
use engage::ledger::time::{LedgerTime, Millis};
use engage::ledger::totals::Totals;
use engage::ledger::version::Version;
use engage::ledger::{Command, Ledger};
use std::collections::{BTreeMap, BTreeSet};

pub fn id() -> EngagementId {
    EngagementId::parse("nps").unwrap()
}

/// For everyone, once for ever.
pub fn nps() -> Wanted {
    let engagement = Engagement { window: Some(Millis(366 * 24 * HOUR)), is_forever: true, ..tour("nps", 3) };
    Wanted::new(engagement, Audience::Everyone)
}

/// The same with another payload.
fn edited(text: &'static str, fingerprint: u64) -> Wanted {
    let wanted = nps();
    Wanted { engagement: Engagement { payload: Payload(Bytes::from_static(text.as_bytes())), fingerprint, ..wanted.engagement }, ..wanted }
}

fn change(person: &mut Person, change: Change) -> CampaignReply {
    match person.apply(Command::ChangeCampaign { id: id(), change }).reply {
        Reply::Campaign(reply) => reply,
        other => panic!("a change of a campaign was answered with {other:?}"),
    }
}

/// Begins or edits it, and lets it come to whoever is there.
pub fn put(person: &mut Person, wanted: Wanted) -> Vec<String> {
    let reply = change(person, Change::Put(Box::new(wanted)));
    assert!(matches!(reply, CampaignReply::Made(_) | CampaignReply::Changed(_)), "{reply:?}");
    person.pass(0)
}

fn totals(ledger: &Ledger) -> Totals {
    ledger.campaigns(&Which::Brief(id())).remove(0).totals
}

#[test]
fn a_campaign_too_many_is_refused_until_another_one_has_ended() {
    let mut person = Person::new();
    let change = |person: &mut Person, number: u32, change: fn(EngagementId) -> Change| {
        let id = EngagementId::parse(&format!("c{number}")).unwrap();
        person.apply(Command::ChangeCampaign { id: id.clone(), change: change(id) }).reply
    };
    let put = |id: EngagementId| Change::Put(Box::new(Wanted { engagement: Engagement { id, ..nps().engagement }, ..nps() }));
    person.bulk(|person| {
        for number in 0..256 {
            assert!(matches!(change(person, number, put), Reply::Campaign(CampaignReply::Made(_))), "{number}");
        }
    });
    assert!(matches!(change(&mut person, 256, put), Reply::Campaign(CampaignReply::Full)));
    change(&mut person, 0, |_| Change::TakeBack);
    assert!(matches!(change(&mut person, 256, put), Reply::Campaign(CampaignReply::Made(_))));
}

#[test]
fn who_is_there_gets_it_and_who_comes_later_and_nobody_twice() {
    let mut person = Person::new();
    person.attach("phone");
    assert_eq!(put(&mut person, nps()), ["phone: offer nps #1 step 1/3"]);
    person.ack("phone", "nps", 3);
    assert_eq!(person.close("phone"), Vec::<String>::new());
    person.pass(400 * 24 * HOUR);
    assert_eq!(person.attach("phone"), ["phone: caught up"], "once means for ever");
    person.user = UserId::parse("u2").unwrap();
    assert_eq!(person.attach("laptop")[0], "laptop: offer nps #1 step 1/3");
    assert_eq!(totals(&person.ledger), Totals { open: 1, offered: 2, shown: 1, completed: 1, steps: vec![1, 1, 1], ..Totals::default() });
}

#[test]
fn whoever_never_comes_costs_nothing() {
    let mut person = Person::new();
    put(&mut person, nps());
    assert_eq!((person.ledger.counts().users, totals(&person.ledger)), (0, Totals::of_steps(3)));
}

#[test]
fn tags_say_for_whom_it_is_and_the_newest_token_counts() {
    let tags = BTreeMap::from([
        ("plan".to_owned(), BTreeSet::from(["pro".to_owned(), "team".to_owned()])),
        ("lang".to_owned(), BTreeSet::from(["de".to_owned()])),
    ]);
    let mut person = Person::new();
    put(&mut person, Wanted { audience: Audience::Tags(tags), ..nps() });
    let with = |person: &Person, tags: &[(&str, &str)]| Attach { tags: Tags::new(tags.iter().copied()).unwrap(), ..person.hello("phone") };
    for missing in [&[][..], &[("plan", "pro")], &[("plan", "free"), ("lang", "de")]] {
        let hello = with(&person, missing);
        assert_eq!(person.attach_with(hello).1.last().unwrap(), "phone: caught up");
    }
    let hello = with(&person, &[("lang", "de"), ("plan", "team"), ("plan", "free")]);
    assert!(person.attach_with(hello).1.contains(&"phone: offer nps #1 step 1/3".to_owned()));
}

#[test]
fn an_older_token_on_another_device_says_nothing_of_the_person_any_more() {
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    let hello = |person: &Person, device: &str, plan, issued_at| Attach {
        tags: Tags::new([("plan", plan)]).unwrap(),
        issued_at,
        ..person.hello(device)
    };
    for (issued_at, is_asked) in [(1_000, true), (3_000, false)] {
        let mut person = Person::new();
        let new = hello(&person, "phone", "pro", 2_000);
        person.attach_with(new);
        let other = hello(&person, "laptop", "free", issued_at);
        person.attach_with(other);
        let said = put(&mut person, Wanted { audience: Audience::Tags(plans.clone()), ..nps() });
        assert_eq!(!said.is_empty(), is_asked, "{said:?}");
    }
}

#[test]
fn whoever_was_not_shown_it_yet_is_judged_by_the_campaign_as_it_is_now() {
    let mut person = Person::new();
    person.attach_hidden("phone");
    assert_eq!(put(&mut person, nps()), Vec::<String>::new());
    assert_eq!(totals(&person.ledger).waiting, 1, "it waits until somebody looks");
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    put(&mut person, Wanted { audience: Audience::Tags(plans), ..nps() });
    assert_eq!(person.show("phone"), Vec::<String>::new(), "it is for others now");
    let starts_at = Some(LedgerTime(person.now + HOUR));
    put(&mut person, Wanted { starts_at, ..nps() });
    assert_eq!(person.pass(HOUR - 1), Vec::<String>::new(), "it begins later now");
    assert_eq!(person.pass(1), ["phone: offer nps #1 step 1/3"]);
    // Who has seen it goes on, whatever is changed.
    person.ack("phone", "nps", 0);
    assert_eq!(put(&mut person, Wanted { audience: Audience::Listed, ..nps() }), Vec::<String>::new());
    person.close("phone");
    assert_eq!(person.attach("phone"), ["phone: offer nps #2 step 1/3", "phone: caught up"]);
}

#[test]
fn who_waited_when_the_start_was_put_off_is_asked_then_though_their_time_was_over() {
    let mut person = Person::new();
    person.attach_hidden("phone");
    let short = || Wanted { engagement: Engagement { ttl: Some(Millis(HOUR)), ..nps().engagement }, ..nps() };
    put(&mut person, short());
    let starts_at = Some(LedgerTime(person.now + 2 * HOUR));
    put(&mut person, Wanted { starts_at, ..short() });
    person.show("phone");
    assert_eq!(person.pass(2 * HOUR), ["phone: offer nps #1 step 1/3"]);
}

/// Names the person for it.
fn list(person: &mut Person) -> ListReply {
    match person.apply(Command::List { user: person.user.clone(), campaign: id() }).reply {
        Reply::List(reply) => reply,
        other => panic!("{other:?}"),
    }
}

#[test]
fn who_waited_when_its_end_was_put_off_is_asked_and_who_had_seen_it_is_not() {
    for (has_seen, expected) in [(false, vec!["phone: offer nps #1 step 1/3", "phone: caught up"]), (true, vec!["phone: caught up"])] {
        let mut person = Person::new();
        let until = |person: &Person, hours: u64| Wanted {
            audience: Audience::Listed,
            ends_at: Some(LedgerTime(person.now + hours * HOUR)),
            ..nps()
        };
        let wanted = until(&person, 1);
        put(&mut person, wanted);
        assert_eq!(list(&mut person), ListReply::Listed);
        if has_seen {
            person.attach("phone");
            person.ack("phone", "nps", 0);
            person.close("phone");
        }
        person.pass(HOUR);
        assert_eq!(person.outcomes().last().unwrap(), "expired nps CampaignEnded");
        let starts_at = Some(LedgerTime(person.now + HOUR));
        let wanted = Wanted { starts_at: starts_at.filter(|_| has_seen), ..until(&person, 9) };
        put(&mut person, wanted);
        person.pass(2 * HOUR);
        assert_eq!(person.attach("phone"), expected);
        let Totals { waiting, open, expired, .. } = totals(&person.ledger);
        assert_eq!((waiting, open, expired), if has_seen { (0, 0, 1) } else { (0, 1, 0) }, "each person is counted once");
    }
}

#[test]
fn what_was_offered_as_often_as_it_may_be_stays_ended_though_the_campaign_goes_on() {
    let mut person = Person::new();
    let ends_at = Some(LedgerTime(person.now + 24 * HOUR));
    put(&mut person, Wanted { engagement: Engagement { max_offers: 1, ..nps().engagement }, ends_at, ..nps() });
    assert_eq!(person.attach("phone").len(), 2);
    for _ in 0..2 {
        person.close("phone");
        assert_eq!(person.attach("phone"), ["phone: caught up"]);
    }
    assert_eq!(person.outcomes(), ["expired nps MaxOffers"]);
}

#[test]
fn when_its_end_is_put_off_it_still_comes_but_once_in_each_window() {
    let mut person = Person::new();
    let until = |person: &Person, hours: u64| {
        let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
        Wanted { engagement: weekly, ends_at: Some(LedgerTime(person.now + hours * HOUR)), ..nps() }
    };
    person.attach("phone");
    let wanted = until(&person, 1);
    put(&mut person, wanted);
    person.ack("phone", "nps", 3);
    let wanted = until(&person, 30 * 24);
    put(&mut person, wanted);
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).count();
    assert_eq!(offers(person.pass(7 * 24 * HOUR - 1)), 0);
    assert_eq!(offers(person.pass(1)), 1);
}

#[test]
fn repeat_interval_starts_at_the_answer() {
    const DAY: u64 = 24 * HOUR;
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).count();
    // The second case was answered before the upgrade.
    for (version, is_dismissed) in [(Version::NEWEST, false), (Version::SIXTH, false), (Version::NEWEST, true)] {
        let mut person = Person::under(version, Settings::default());
        person.attach("phone");
        put(
            &mut person,
            Wanted { engagement: Engagement { window: Some(Millis(90 * DAY)), is_forever: false, ..nps().engagement }, ..nps() },
        );
        person.pass(89 * DAY);
        if is_dismissed {
            person.dismiss("phone", "nps");
        } else {
            person.ack("phone", "nps", 3);
        }
        person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
        assert_eq!(offers(person.pass(90 * DAY - 1)), 0, "{version:?}");
        assert_eq!(offers(person.pass(1)), 1, "{version:?}");
    }
}

#[test]
fn snooze_lasts_into_the_next_round() {
    const DAY: u64 = 24 * HOUR;
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).count();
    let mut person = Person::new();
    person.attach("phone");
    let engagement = Engagement { window: Some(Millis(90 * DAY)), is_forever: false, snooze: Some(Millis(7 * DAY)), ..nps().engagement };
    put(&mut person, Wanted { engagement, ..nps() });
    person.pass(89 * DAY);
    person.dismiss("phone", "nps");
    assert_eq!(offers(person.pass(7 * DAY - 1)), 0);
    assert_eq!(offers(person.pass(1)), 1);
}

#[test]
fn who_waited_for_another_of_its_group_when_it_ended_is_asked_when_it_goes_on() {
    let mut person = Person::new();
    let group = Some(GroupName::parse("survey").unwrap());
    let spaced = || Engagement { group: group.clone(), spacing: Some(Millis(14 * 24 * HOUR)), ..nps().engagement };
    person.attach("phone");
    person.publish(Engagement { group: group.clone(), ..tour("other", 1) });
    person.ack("phone", "other", 1);
    let until = |person: &Person, hours| Wanted { engagement: spaced(), ends_at: Some(LedgerTime(person.now + hours * HOUR)), ..nps() };
    let wanted = until(&person, 1);
    put(&mut person, wanted);
    person.pass(HOUR);
    assert_eq!(person.outcomes().last().unwrap(), "expired nps Spacing");
    let wanted = until(&person, 30 * 24);
    put(&mut person, wanted);
    assert!(person.pass(14 * 24 * HOUR).contains(&"phone: offer nps #1 step 1/3".to_owned()));
}

#[test]
fn who_had_seen_it_under_the_rules_of_before_is_not_asked_when_its_end_is_put_off() {
    let mut person = Person::under(Version::FOURTH, Settings::default());
    person.attach("phone");
    let until = |person: &Person, hours| Wanted { ends_at: Some(LedgerTime(person.now + hours * HOUR)), ..nps() };
    let wanted = until(&person, 1);
    put(&mut person, wanted);
    person.ack("phone", "nps", 0);
    person.close("phone");
    person.pass(HOUR);
    person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    let wanted = until(&person, 9);
    put(&mut person, wanted);
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
}

#[test]
fn who_is_away_has_the_whole_time_from_a_start_that_was_put_off() {
    let mut person = Person::new();
    let soon =
        || Wanted { engagement: Engagement { unseen_after: Some(Millis(HOUR)), ..nps().engagement }, audience: Audience::Listed, ..nps() };
    put(&mut person, soon());
    list(&mut person);
    person.pass(HOUR / 2);
    let starts_at = Some(LedgerTime(person.now + 24 * HOUR));
    put(&mut person, Wanted { starts_at, ..soon() });
    person.pass(25 * HOUR - 1);
    assert_eq!(person.outcomes(), Vec::<String>::new());
    person.pass(1);
    assert_eq!(person.outcomes(), ["unseen nps"]);
}

#[test]
fn an_edit_says_anew_within_which_time_somebody_should_be_shown_it() {
    let within = |hours: Option<u64>, fingerprint| {
        let unseen_after = hours.map(|hours| Millis(hours * HOUR));
        Wanted { engagement: Engagement { unseen_after, fingerprint, ..nps().engagement }, audience: Audience::Listed, ..nps() }
    };
    for (before, after, is_told) in [(None, Some(2), true), (Some(1), Some(2), true), (Some(1), None, false)] {
        let mut person = Person::new();
        put(&mut person, within(before, 1));
        list(&mut person);
        put(&mut person, within(after, 2));
        person.pass(2 * HOUR - 1);
        assert_eq!(person.outcomes(), Vec::<String>::new());
        person.pass(HOUR);
        assert_eq!(person.outcomes().len(), usize::from(is_told), "{before:?} {after:?}");
    }
}

#[test]
fn what_came_each_week_and_was_done_stays_done_when_it_comes_but_once() {
    let mut person = Person::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut person, Wanted { engagement: weekly, ..nps() });
    person.attach("phone");
    person.pass(7 * 24 * HOUR - 1);
    person.ack("phone", "nps", 3);
    assert!(put(&mut person, edited("once", 2)).is_empty());
    let said = person.pass(30 * 24 * HOUR);
    assert!(!said.iter().any(|line| line.contains("offer")), "{said:?}");
}

#[test]
fn a_window_that_is_another_by_now_counts_for_who_has_answered_too() {
    let every = |days: Option<u64>, fingerprint| {
        let window = Some(Millis(days.unwrap_or(366) * 24 * HOUR));
        Wanted { engagement: Engagement { window, is_forever: days.is_none(), fingerprint, ..nps().engagement }, ..nps() }
    };
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).count();
    for (before, after) in [(Some(7), Some(30)), (None, Some(30)), (Some(30), None)] {
        let mut person = Person::new();
        put(&mut person, every(before, 1));
        person.attach("phone");
        person.ack("phone", "nps", 3);
        person.pass(HOUR);
        put(&mut person, every(after, 2));
        assert_eq!(offers(person.pass((30 * 24 - 1) * HOUR - 1)), 0, "{before:?} {after:?}");
        let mut said = person.pass(1);
        said.extend(person.attach("phone"));
        assert_eq!(offers(said) > 0, after.is_some(), "{before:?} {after:?}");
    }
}

#[test]
fn who_never_saw_what_came_each_week_is_asked_when_it_comes_but_once() {
    let mut person = Person::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ttl: Some(Millis(HOUR)), ..nps().engagement };
    put(&mut person, Wanted { engagement: weekly, audience: Audience::Listed, ..nps() });
    list(&mut person);
    person.pass(HOUR);
    put(&mut person, Wanted { audience: Audience::Listed, ..edited("once", 2) });
    person.pass(8 * 24 * HOUR);
    assert_eq!(person.attach("phone"), ["phone: offer nps #1 step 1/3 of 2", "phone: caught up"]);
}

#[test]
fn who_is_in_the_midst_of_it_when_it_asks_again_is_asked_once() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    person.ack("phone", "nps", 1);
    put(&mut person, Wanted { again: true, ..edited("new", 2) });
    assert!(person.ack("phone", "nps", 3).1.is_empty());
    assert!(person.pass(HOUR).is_empty());
    assert_eq!(put(&mut person, Wanted { again: true, ..edited("newer", 3) }), ["phone: offer nps #1 step 1/3 of 3"]);
}

#[test]
fn an_older_token_says_nothing_when_its_device_is_the_last_one_there() {
    let plans = BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))]);
    let mut person = Person::new();
    let with = |attach: Attach, plan, issued_at| Attach { tags: Tags::new([("plan", plan)]).unwrap(), issued_at, ..attach };
    let old = with(person.hello("laptop"), "free", 1_000);
    person.attach_with(old);
    let new = with(person.hello("phone"), "pro", 2_000);
    person.attach_with(new);
    person.close("phone");
    person.take_over();
    let again = with(person.again("laptop"), "free", 1_000);
    person.attach_with(again);
    assert_eq!(put(&mut person, Wanted { audience: Audience::Tags(plans), ..nps() }), ["laptop: offer nps #1 step 1/3"]);
}

#[test]
fn those_who_are_named_get_it_whether_or_not_they_are_there() {
    let mut person = Person::new();
    assert_eq!(list(&mut person), ListReply::Unknown);
    put(&mut person, nps());
    assert_eq!(list(&mut person), ListReply::NotByName);
    let starts_at = Some(LedgerTime(person.now + HOUR));
    put(&mut person, Wanted { audience: Audience::Listed, starts_at, ..nps() });
    assert_eq!([list(&mut person), list(&mut person)], [ListReply::Listed, ListReply::Duplicate]);
    assert_eq!(totals(&person.ledger), Totals { listed: 1, waiting: 1, ..Totals::of_steps(3) });
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
    assert_eq!(person.pass(HOUR), ["phone: offer nps #1 step 1/3"], "it begins by itself");
    assert_eq!(totals(&person.ledger), Totals { listed: 1, open: 1, offered: 1, ..Totals::of_steps(3) });
    change(&mut person, Change::TakeBack);
    assert_eq!(list(&mut person), ListReply::Ended);
}

#[test]
fn an_edit_comes_to_who_has_it_on_the_screen_and_step_and_answers_stay() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    let ack = person.ack_of("nps", 1, Some("[9]"));
    person.ack_with("phone", ack);
    assert_eq!(put(&mut person, edited("\"new\"", 2)), ["phone: update nps to 2: \"new\""]);
    // A device that was away names what it has.
    person.lose("phone");
    put(&mut person, edited("\"newer\"", 3));
    let back = |person: &Person, revisions| Attach { open: vec![person.key("nps")], revisions, ..person.hello("phone") };
    let hello = back(&person, vec![2]);
    assert_eq!(person.attach_with(hello).1, ["phone: update nps to 3: \"newer\"", "phone: caught up"]);
    let hello = back(&person, vec![3]);
    assert_eq!(person.attach_with(hello).1.last().unwrap(), "phone: caught up");
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(person.hide("phone"), ["phone: withdraw nps Moved", "laptop: offer nps #2 step 2/3 [9] of 3"]);
}

#[test]
fn what_people_work_on_keeps_its_steps() {
    let mut person = Person::new();
    put(&mut person, nps());
    let with = |engagement: Engagement| Change::Put(Box::new(Wanted { engagement, ..nps() }));
    let own = || Engagement { fingerprint: 2, ..nps().engagement };
    assert_eq!(change(&mut person, with(Engagement { steps: 4, ..own() })), CampaignReply::Fixed(Fixed::Steps));
    assert_eq!(change(&mut person, with(Engagement { targets: Targets::All, ..own() })), CampaignReply::Fixed(Fixed::Targets));
    assert!(matches!(change(&mut person, with(nps().engagement)), CampaignReply::Same(_)), "equal to the last one, it changes nothing");
}

#[test]
fn taken_back_it_is_gone_from_all_screens_and_every_hello_and_counted_at_once() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    let ack = person.ack_of("nps", 1, None);
    person.lose("phone");
    change(&mut person, Change::TakeBack);
    let counted = Totals { offered: 1, withdrawn: 1, ..Totals::of_steps(3) };
    assert_eq!(totals(&person.ledger), counted, "before anybody was looked at");
    let states =
        |person: &Person| person.ledger.deliveries(&person.user, 0, 9).iter().map(|view| format!("{:?}", view.state)).collect::<Vec<_>>();
    assert_eq!(states(&person), ["Withdrawn"], "nor does a reader see it open");
    // An ack that was under way is told how it ended.
    assert_eq!(confirmed(&person.ack_with("phone", ack.clone()).0), "Withdrawn 0/3");
    let hello = Attach { open: vec![person.key("nps")], ..person.hello("phone") };
    assert_eq!(person.attach_with(hello).1, ["phone: withdraw nps Withdrawn", "phone: caught up"]);
    person.pass(HOUR);
    assert_eq!(totals(&person.ledger), counted);
    assert_eq!(person.outcomes(), ["withdrawn nps Publisher"]);
}

#[test]
fn a_new_campaign_of_an_id_that_was_taken_back_asks_everybody() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    person.ack("phone", "nps", 3);
    change(&mut person, Change::TakeBack);
    assert_eq!(put(&mut person, nps()), ["phone: offer nps #1 step 1/3"]);
    assert_eq!(totals(&person.ledger), Totals { open: 1, offered: 1, ..Totals::of_steps(3) });
}

#[test]
fn who_has_settled_it_is_asked_again_only_where_that_is_wanted() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    person.ack("phone", "nps", 3);
    assert!(put(&mut person, edited("1", 2)).is_empty());
    assert_eq!(put(&mut person, Wanted { again: true, ..edited("2", 3) }), ["phone: offer nps #1 step 1/3 of 3"]);
    // Who has it open just goes on.
    assert_eq!(put(&mut person, Wanted { again: true, ..edited("3", 4) }), ["phone: update nps to 4: 3"]);
}

#[test]
fn a_publish_and_a_campaign_of_one_id_are_shown_once_together() {
    let mut person = Person::new();
    person.publish(Engagement { is_forever: true, window: Some(Millis(HOUR)), ..engagement("nps") });
    person.attach("phone");
    person.ack("phone", "nps", 0);
    assert!(put(&mut person, nps()).is_empty());
    person.user = UserId::parse("u2").unwrap();
    person.attach("phone");
    assert!(matches!(person.publish(engagement("nps")), PublishReply::Duplicate { .. }), "equal content: nothing new");
}

#[test]
fn paused_it_is_offered_to_nobody_and_goes_on_where_it_was() {
    let mut person = Person::new();
    put(&mut person, nps());
    change(&mut person, Change::Pause(true));
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
    assert!(matches!(change(&mut person, Change::Pause(true)), CampaignReply::Same(_)));
    change(&mut person, Change::Pause(false));
    assert_eq!(person.pass(0), ["phone: offer nps #1 step 1/3"]);
    person.lose("phone");
    change(&mut person, Change::Pause(true));
    person.pass(HOUR);
    assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn while_it_is_paused_nobody_should_have_been_shown_it() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(engagement("other"));
    let wanted = nps();
    let engagement = Engagement { unseen_after: Some(Millis(300_000)), ..wanted.engagement };
    person.hide("phone");
    put(&mut person, Wanted { engagement, ..wanted });
    person.close("phone");
    change(&mut person, Change::Pause(true));
    person.pass(30 * 24 * HOUR);
    assert!(!person.outcomes().contains(&"unseen nps".to_owned()), "{:?}", person.outcomes());
    change(&mut person, Change::Pause(false));
    person.pass(HOUR);
    assert_eq!(person.outcomes().iter().filter(|line| *line == "unseen nps").count(), 1);
}

#[test]
fn once_enough_were_reached_nobody_new_is_and_who_has_it_may_finish() {
    let mut person = Person::new();
    put(&mut person, Wanted { stop_after: vec![(Reached::Completed, 1)], ..nps() });
    person.attach("phone");
    let CampaignView { campaign, .. } = person.ledger.campaigns(&Which::Whole(id())).remove(0);
    change(&mut person, Change::Reached { number: campaign.number, revision: campaign.revision });
    person.close("phone");
    assert_eq!(person.attach("laptop")[0], "laptop: offer nps #2 step 1/3");
    person.user = UserId::parse("u2").unwrap();
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
}

#[test]
fn paused_when_enough_were_reached_it_goes_on_for_who_has_it() {
    let mut person = Person::new();
    put(&mut person, Wanted { stop_after: vec![(Reached::Completed, 1)], ..nps() });
    person.attach("phone");
    person.ack("phone", "nps", 1);
    person.close("phone");
    let CampaignView { campaign, .. } = person.ledger.campaigns(&Which::Whole(id())).remove(0);
    change(&mut person, Change::Pause(true));
    change(&mut person, Change::Reached { number: campaign.number, revision: campaign.revision });
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
    assert!(matches!(change(&mut person, Change::Pause(false)), CampaignReply::Changed(_)));
    assert_eq!(person.pass(0), ["phone: offer nps #2 step 2/3"]);
    assert_eq!(change(&mut person, Change::Pause(true)), CampaignReply::Ended);
}

#[test]
fn past_its_end_it_comes_to_nobody_new_and_stays_with_who_works_on_it() {
    let mut person = Person::new();
    let ends_at = LedgerTime(person.now + HOUR);
    put(&mut person, Wanted { ends_at: Some(ends_at), ..nps() });
    person.attach("phone");
    person.ack("phone", "nps", 1);
    let (first, last) = (person.user.clone(), person.ack_of("nps", 3, None));
    person.user = UserId::parse("u2").unwrap();
    person.attach("laptop");
    person.close("laptop");
    person.pass(HOUR);
    assert_eq!(person.outcomes().last().unwrap(), "expired nps CampaignEnded");
    let view = person.ledger.campaigns(&Which::All).remove(0);
    assert_eq!(view.campaign.state(LedgerTime(person.now)), CampaignState::Ended);
    person.user = first;
    assert_eq!(confirmed(&person.ack_with("phone", last).0), "Completed 3/3 yours");
    assert_eq!(
        totals(&person.ledger),
        Totals { offered: 2, shown: 1, completed: 1, expired: 1, steps: vec![1, 1, 1], ..Totals::default() }
    );
}

#[test]
fn with_a_window_of_its_own_it_comes_again_in_the_next() {
    let mut person = Person::new();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut person, Wanted { engagement: weekly, ..nps() });
    person.attach("phone");
    person.ack("phone", "nps", 3);
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).collect::<Vec<_>>();
    assert!(offers(person.pass(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(person.pass(1)), ["phone: offer nps #1 step 1/3"]);
    // A late answer is followed by a whole interval too.
    person.pass(7 * 24 * HOUR - 2);
    person.ack("phone", "nps", 3);
    assert!(offers(person.pass(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(person.pass(1)), ["phone: offer nps #1 step 1/3"]);
}

#[test]
fn who_dismisses_it_at_once_was_shown_it_and_counts_once() {
    for snooze in [None, Some(Millis(HOUR))] {
        let mut person = Person::new();
        person.attach("phone");
        put(&mut person, Wanted { engagement: Engagement { snooze, ..nps().engagement }, ..nps() });
        person.dismiss("phone", "nps");
        person.pass(HOUR);
        if snooze.is_some() {
            person.ack("phone", "nps", 3);
        }
        assert_eq!(totals(&person.ledger).shown, 1);
    }
}

#[test]
fn one_that_has_ended_goes_on_only_where_there_is_room() {
    let mut person = Person::new();
    let named = |name: &str| Wanted { engagement: Engagement { id: EngagementId::parse(name).unwrap(), ..nps().engagement }, ..nps() };
    let put_of = |person: &mut Person, wanted: Wanted| match person
        .apply(Command::ChangeCampaign { id: wanted.engagement.id.clone(), change: Change::Put(Box::new(wanted)) })
        .reply
    {
        Reply::Campaign(reply) => reply,
        other => panic!("{other:?}"),
    };
    let ends_at = Some(LedgerTime(person.now + 1));
    assert!(matches!(put_of(&mut person, Wanted { ends_at, ..nps() }), CampaignReply::Made(_)));
    person.now += 1;
    person.bulk(|person| {
        for number in 0..256 {
            assert!(matches!(put_of(person, named(&format!("c{number}"))), CampaignReply::Made(_)));
        }
    });
    assert_eq!(put_of(&mut person, named("more")), CampaignReply::Full);
    assert_eq!(put_of(&mut person, nps()), CampaignReply::Full);
}

#[test]
fn it_takes_no_place_in_the_replay_buffer() {
    let mut person = Person::with(engage::ledger::limits::Settings { buffer_deliveries_max: 1, ..Default::default() });
    put(&mut person, nps());
    person.attach("phone");
    assert!(matches!(person.publish(engagement("a")), PublishReply::Queued { .. }));
    assert!(matches!(person.publish(engagement("b")), PublishReply::Full(_)));
}

#[test]
fn people_are_looked_at_some_at_a_time_and_a_snapshot_in_between_goes_on_alike() {
    let mut person = Person::new();
    for number in 0..300 {
        person.user = UserId::parse(&format!("u{number}")).unwrap();
        person.attach("phone");
    }
    change(&mut person, Change::Put(Box::new(nps())));
    // The next ones come a little later: what others wait for is not held up.
    let next = |person: &mut Person| {
        person.now = person.ledger.next_due().unwrap().0;
        LedgerTime(person.now)
    };
    let at = next(&mut person);
    let mut first = person.ledger.apply(Command::Advance, at);
    assert!((1..100).contains(&first.effects.len()), "{} at once", first.effects.len());
    let mut copy = restored(&bytes_of(&person.ledger)).unwrap();
    let mut reached = first.effects.len();
    while reached < 300 && !first.effects.is_empty() {
        let at = next(&mut person);
        first = person.ledger.apply(Command::Advance, at);
        assert_eq!(copy.apply(Command::Advance, at), first);
        reached += first.effects.len();
    }
    assert_eq!(reached, 300);
    // A full last step has not seen the end of the users yet.
    let at = LedgerTime(person.now);
    assert_eq!(copy.apply(Command::Advance, at), person.ledger.apply(Command::Advance, at));
    assert!(person.ledger.next_due().unwrap().0 > person.now, "then there is nothing more to do");
    assert_eq!(bytes_of(&copy), bytes_of(&person.ledger));
    assert_eq!(totals(&copy).open, 300);
}

/// A campaign for those who are named, and 800 people who are, and are away.
fn with_many_away() -> Person {
    let mut person = Person::new();
    change_terms(&mut person, 1);
    for number in 0..800 {
        let user = UserId::parse(&format!("away{number}")).unwrap();
        person.apply(Command::List { user, campaign: EngagementId::parse("terms").unwrap() });
    }
    person.pass(HOUR);
    person
}

fn change_terms(person: &mut Person, fingerprint: u64) {
    let Wanted { engagement, .. } = edited("\"terms\"", fingerprint);
    let id = EngagementId::parse("terms").unwrap();
    let wanted = Wanted { engagement: Engagement { id: id.clone(), ..engagement }, audience: Audience::Listed, ..nps() };
    person.apply(Command::ChangeCampaign { id, change: Change::Put(Box::new(wanted)) });
}

/// Has the next people looked at. How many were told something.
fn look(person: &mut Person) -> usize {
    person.now = person.now.max(person.ledger.next_due().unwrap().0);
    person.apply(Command::Advance).effects.len()
}

#[test]
fn who_is_there_is_come_to_at_once_however_many_are_away_and_a_snapshot_in_between_goes_on_alike() {
    let mut person = with_many_away();
    for number in 0..80 {
        person.user = UserId::parse(&format!("there{number}")).unwrap();
        person.attach("phone");
    }
    // This concerns all who are away: they are looked at all the while.
    change_terms(&mut person, 2);
    let mut copy = restored(&bytes_of(&person.ledger)).unwrap();
    for step in [Change::Put(Box::new(nps())), Change::Put(Box::new(edited("new", 2))), Change::TakeBack] {
        look(&mut person);
        copy.apply(Command::Advance, LedgerTime(person.now));
        change(&mut person, step.clone());
        copy.apply(Command::ChangeCampaign { id: id(), change: step.clone() }, LedgerTime(person.now));
        copy = restored(&bytes_of(&copy)).unwrap();
        let told: usize = (0..80_usize.div_ceil(SWEPT_USERS_MAX))
            .map(|_| {
                let told = look(&mut person);
                assert_eq!(copy.apply(Command::Advance, LedgerTime(person.now)).effects.len(), told);
                told
            })
            .sum();
        assert_eq!(told, 80, "{step:?}");
    }
    let is_swept = |person: &Person| person.ledger.next_due().unwrap().0 > person.now + 1_000;
    assert!(!is_swept(&person));
    while !is_swept(&person) {
        look(&mut person);
        copy.apply(Command::Advance, LedgerTime(person.now));
    }
    assert_eq!(bytes_of(&copy), bytes_of(&person.ledger));
}

#[test]
fn who_is_away_is_not_looked_at_for_a_campaign_that_is_for_others() {
    let mut person = with_many_away();
    change(&mut person, Change::Put(Box::new(nps())));
    look(&mut person);
    assert!(person.ledger.next_due().unwrap().0 > person.now + 1_000, "one look is enough");
    // Those whom it names have it, and what is gone is forgotten.
    person.apply(Command::ChangeCampaign { id: EngagementId::parse("terms").unwrap(), change: Change::TakeBack });
    person.pass(HOUR);
    assert_eq!(person.outcomes().iter().filter(|line| *line == "withdrawn terms Publisher").count(), 800);
}

#[test]
fn who_has_no_room_for_it_holds_up_nobody_else_who_is_there() {
    let mut person = Person::with(Settings { records_max: 1, ..Settings::default() });
    for number in 0..240 {
        // In the order in which they are come to.
        person.user = UserId::parse(&format!("u{number:03}")).unwrap();
        person.attach("phone");
        if number < 160 {
            person.publish(engagement("a"));
        }
    }
    for wanted in [nps(), edited("new", 2)] {
        change(&mut person, Change::Put(Box::new(wanted)));
        assert_eq!((0..240_usize.div_ceil(SWEPT_USERS_MAX)).map(|_| look(&mut person)).sum::<usize>(), 80);
    }
}

#[test]
fn a_shard_that_is_brought_a_campaign_goes_by_the_newest() {
    let (mut home, mut other) = (Person::new(), Person::new());
    let CampaignReply::Made(first) = change(&mut home, Change::Put(Box::new(nps()))) else { panic!("it is new") };
    let CampaignReply::Changed(second) = change(&mut home, Change::Put(Box::new(edited("2", 2)))) else { panic!("it is known") };
    other.attach("phone");
    for campaign in [&second, &first, &second] {
        other.apply(Command::BringCampaign(campaign.clone()));
    }
    assert_eq!(other.pass(0), ["phone: offer nps #1 step 1/3 of 2"]);
    other.apply(Command::DropCampaign { id: id(), number: second.number + 1 });
    assert_eq!(other.ledger.campaigns(&Which::All).len(), 1);
    other.apply(Command::DropCampaign { id: id(), number: second.number });
    assert_eq!(other.pass(0), ["phone: withdraw nps Withdrawn"]);
}

#[test]
fn who_is_signed_out_is_refused_with_every_token_of_before() {
    let mut person = Person::new();
    put(&mut person, nps());
    let with = |person: &Person, device: &str, issued_at| Attach { issued_at, ..person.hello(device) };
    let (old, new) = (with(&person, "phone", 99), with(&person, "laptop", 100));
    person.attach_with(old);
    let new = Attach { connection: with(&person, "laptop", 0).connection, ..new };
    person.attach_with(new);
    let ack = person.ack_of("nps", 1, None);
    let applied = person.apply(Command::SignOut { user: person.user.clone(), before: 100 });
    assert_eq!(person.lines(&applied.effects)[0], "phone: close signed out");
    person.pass(89 * 24 * HOUR);
    for issued_at in [0, 99] {
        let hello = with(&person, "phone", issued_at);
        assert_eq!(person.attach_with(hello).0, engage::ledger::reply::AttachReply::SignedOut);
    }
    let posted = |issued_at| engage::ledger::command::By {
        issued_at,
        ..engage::ledger::command::By::posted(engage::ledger::ids::DeviceId::parse("phone").unwrap())
    };
    assert!(matches!(person.ack_by(posted(99), ack.clone()).0, AckReply::SignedOut { .. }));
    assert!(matches!(person.ack_by(posted(100), ack).0, AckReply::Confirm(_)));
}
