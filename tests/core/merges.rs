//! CONTRACT §7, merge: two ids become one person, who is asked nothing twice and loses nothing, whatever is repeated or breaks off on the way.

use crate::campaigns::{nps, put};
use crate::person::*;
use crate::properties::{run, run_with, settings, steps};
use crate::seeded::seeded;
use crate::snapshots::{bytes_of, restored};
use engage::ledger::campaign::{Change, Wanted};
use engage::ledger::command::By;
use engage::ledger::engagement::{Engagement, Scope, Targets};
use engage::ledger::ids::{DeviceId, UserId};
use engage::ledger::limits::Settings;
use engage::ledger::merge::MergeStep;
use engage::ledger::reply::{Bound, MergeReply, PublishReply, Reply, State};
use engage::ledger::time::Millis;
use engage::ledger::{Command, Ledger};
use proptest::prelude::*;
use std::sync::Arc;

pub fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

/// An anonymous visitor, who is about to sign in as `ann`.
pub fn visitor() -> Person {
    let mut person = Person::new();
    person.user = user("anon");
    person
}

pub fn step(person: &mut Person, (of, other): (&str, &str), step: MergeStep) -> (MergeReply, Vec<String>) {
    let applied = person.apply(Command::Merge { user: user(of), other: user(other), step });
    let Reply::Merge(reply) = applied.reply else { panic!("a merge was answered with {:?}", applied.reply) };
    let said = person.lines(&applied.effects);
    (reply, said)
}

/// Has `ann` take in `anon`, whole; what connections were told.
pub fn merge(person: &mut Person) -> Vec<String> {
    merge_from(person, "anon")
}

/// The same with another visitor.
pub fn merge_from(person: &mut Person, visitor: &str) -> Vec<String> {
    let (ann, anon) = (("ann", visitor), (visitor, "ann"));
    let (MergeReply::Taken(mut taken), mut said) = step(person, ann, MergeStep::Begin) else { panic!("it does not begin") };
    loop {
        let (reply, told) = step(person, anon, MergeStep::Give { taken });
        said.extend(told);
        let MergeReply::Part(part) = reply else { panic!("{reply:?}") };
        if part.is_empty() {
            break;
        }
        let (MergeReply::Taken(now), told) = step(person, ann, MergeStep::Take(part)) else { panic!("nothing is taken") };
        said.extend(told);
        taken = now;
    }
    assert_eq!(step(person, anon, MergeStep::Given).0, MergeReply::Done);
    assert_eq!(step(person, ann, MergeStep::End).0, MergeReply::Done);
    assert_eq!(person.ledger.merges(), []);
    person.user = user("ann");
    said
}

/// Has `ann` on one shard take in `anon` on another, in one part.
pub fn merge_between(here: &mut Person, there: &mut Person) {
    step(here, ("ann", "anon"), MergeStep::Begin);
    let MergeReply::Part(part) = step(there, ("anon", "ann"), MergeStep::Give { taken: 0 }).0 else { panic!("nothing is given") };
    step(here, ("ann", "anon"), MergeStep::Take(part));
    step(there, ("anon", "ann"), MergeStep::Given);
    assert_eq!(step(here, ("ann", "anon"), MergeStep::End).0, MergeReply::Done);
}

#[test]
fn what_the_visitor_has_settled_is_not_asked_again_and_what_is_open_goes_on() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(tour("nps", 2));
    person.ack("laptop", "nps", 2);
    person.publish(tour("setup", 5));
    let answer = person.ack_of("setup", 3, Some("[7]"));
    person.ack_with("laptop", answer);
    person.user = user("ann");
    person.attach("phone");
    assert_eq!(merge(&mut person), ["laptop: close merged", "phone: offer setup #2 step 4/5 [7]"]);
    assert!(matches!(person.publish(tour("nps", 2)), PublishReply::Duplicate { state: State::Completed, step: 2, .. }));
    assert_eq!(confirmed(&person.ack("phone", "setup", 5).0), "Completed 5/5 yours");
}

#[test]
fn two_full_buffers_become_one_and_nothing_is_taken_away() {
    let mut person = Person::with(Settings { buffer_deliveries_max: 3, ..Settings::default() });
    person.user = user("anon");
    person.publish(tour("half", 5));
    person.attach("laptop");
    person.ack("laptop", "half", 3);
    person.publish(engagement("b"));
    person.publish(engagement("c"));
    person.user = user("ann");
    for id in ["d", "e", "f"] {
        person.publish(engagement(id));
    }
    merge(&mut person);
    assert!(!person.outcomes().iter().any(|line| line.starts_with("dropped")), "{:?}", person.outcomes());
    assert_eq!(person.ledger.user(&person.user).unwrap().buffered_count, 6);
    assert_eq!(person.publish(engagement("g")), PublishReply::Full(Bound::BufferDeliveries));
    assert!(person.attach("phone").contains(&"phone: offer half #2 step 4/5".to_owned()));
}

#[test]
fn what_each_device_gets_has_its_place_after_a_merge_too() {
    let mut person = Person::with(Settings { buffer_deliveries_max: 3, ..Settings::default() });
    person.user = user("anon");
    for id in ["a", "b", "c"] {
        person.publish(engagement(id));
    }
    person.user = user("ann");
    person.publish(Engagement { scope: Scope::Device, targets: Targets::All, ..engagement("each") });
    person.publish(engagement("d"));
    person.publish(engagement("e"));
    merge(&mut person);
    assert!(person.attach("phone").contains(&"phone: offer each #1 step 1/1".to_owned()));
    assert!(!person.outcomes().iter().any(|line| line.starts_with("dropped")), "{:?}", person.outcomes());
}

#[test]
fn of_two_copies_the_one_that_is_further_on_stays() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(tour("setup", 5));
    person.ack("laptop", "setup", 3);
    let of_visitor = person.ack_of("setup", 4, None);
    person.user = user("ann");
    person.publish(tour("setup", 5));
    person.attach("phone");
    person.ack("phone", "setup", 1);
    let said = merge(&mut person);
    assert_eq!(said, ["laptop: close merged", "phone: withdraw setup Moved", "phone: offer setup #2 step 4/5"]);
    // Both keys are the same thing now, whoever names it.
    assert_eq!(confirmed(&person.ack("phone", "setup", 3).0), "InProgress 3/5");
    let late = By::posted(DeviceId::parse("laptop").unwrap());
    let (reply, said) = person.ack_by(late, of_visitor);
    assert_eq!((confirmed(&reply).as_str(), said), ("InProgress 4/5", vec!["phone: progress setup 4".to_owned()]));
    assert!(person.outcomes().contains(&"withdrawn setup Merged".to_owned()), "{:?}", person.outcomes());
}

#[test]
fn what_one_of_them_has_done_takes_the_others_off_the_screen() {
    for is_visitor_done in [true, false] {
        let mut person = visitor();
        person.attach("laptop");
        person.publish(tour("terms", 2));
        person.ack("laptop", "terms", if is_visitor_done { 2 } else { 1 });
        person.user = user("ann");
        person.publish(tour("terms", 2));
        person.attach("phone");
        person.ack("phone", "terms", if is_visitor_done { 1 } else { 2 });
        let said = merge(&mut person);
        assert_eq!(said.contains(&"phone: withdraw terms Moved".to_owned()), is_visitor_done, "{said:?}");
        assert!(!said.iter().any(|line| line.contains("offer")), "{said:?}");
        assert!(matches!(person.publish(tour("terms", 2)), PublishReply::Duplicate { state: State::Completed, .. }));
    }
}

#[test]
fn what_was_put_off_under_one_id_waits_under_the_other_too() {
    let later = |scope| Engagement { snooze: Some(Millis(12 * HOUR)), scope, targets: Targets::All, ..tour("nps", 2) };
    for scope in [Scope::User, Scope::Device] {
        let mut person = visitor();
        let seen = |person: &mut Person, name: &str, device: &str| {
            person.user = user(name);
            person.attach(device);
            person.publish(later(scope));
            person.ack(device, "nps", 0);
        };
        seen(&mut person, "ann", "phone");
        person.close("phone");
        seen(&mut person, "anon", "laptop");
        person.dismiss("laptop", "nps");
        merge(&mut person);
        assert_eq!(person.attach("laptop"), ["laptop: caught up"]);
        assert_eq!(person.pass(12 * HOUR - 1), Vec::<String>::new());
        assert_eq!(person.pass(1).len(), 1);
    }
}

#[test]
fn whatever_is_said_to_the_old_id_is_led_on_but_for_its_own_affairs() {
    let mut person = visitor();
    person.attach("laptop");
    person.publish(engagement("a"));
    let ack = person.ack_of("a", 1, None);
    person.apply(Command::SignOut { user: user("anon"), before: 50 });
    merge(&mut person);
    let by = |issued_at| By { issued_at, ..By::posted(DeviceId::parse("laptop").unwrap()) };
    let said = |by| Command::Ack { user: user("anon"), by, ack: ack.clone() };
    let led_on = Command::Ack { user: user("ann"), by: by(0), ack: ack.clone() };
    assert_eq!(person.apply(said(by(60))).reply, Reply::Merged(Box::new(led_on.clone())));
    let refused = person.apply(said(by(40))).reply;
    assert!(matches!(&refused, Reply::Ack(reply) if confirmed(reply) == "signed out"), "{refused:?}");
    assert!(matches!(person.apply(led_on).reply, Reply::Ack(reply) if confirmed(&reply).starts_with("Completed")));
    // After that time no client comes with words of before, and the id may be somebody else's.
    person.pass(91 * 24 * HOUR);
    person.user = user("anon");
    assert!(matches!(person.publish(engagement("a")), PublishReply::Queued { .. }));
}

#[test]
fn an_id_goes_to_one_person_alone_and_that_one_leads_on() {
    let mut person = visitor();
    merge(&mut person);
    assert_eq!(step(&mut person, ("bob", "anon"), MergeStep::Begin).0, MergeReply::Taken(0));
    assert_eq!(step(&mut person, ("anon", "bob"), MergeStep::Give { taken: 0 }).0, MergeReply::Into(user("ann")));
    assert_eq!(step(&mut person, ("anon", "eve"), MergeStep::Begin).0, MergeReply::Into(user("ann")));
    // Who is about to take somebody in stays until that is done, or given up.
    assert_eq!(step(&mut person, ("bob", "ann"), MergeStep::Give { taken: 0 }).0, MergeReply::Busy);
    assert_eq!(step(&mut person, ("bob", "anon"), MergeStep::GiveUp).0, MergeReply::Done);
    assert!(matches!(step(&mut person, ("bob", "ann"), MergeStep::Give { taken: 0 }).0, MergeReply::Part(_)));
}

#[test]
fn a_person_takes_in_256_ids_and_each_of_them_again() {
    let mut person = Person::new();
    for number in 0..256 {
        let anon = format!("anon{number}");
        assert_eq!(step(&mut person, ("ann", &anon), MergeStep::Begin).0, MergeReply::Taken(0), "{anon}");
        assert_eq!(step(&mut person, ("ann", &anon), MergeStep::End).0, MergeReply::Done);
    }
    assert_eq!(step(&mut person, ("ann", "anon256"), MergeStep::Begin).0, MergeReply::Full);
    assert_eq!(step(&mut person, ("ann", "anon0"), MergeStep::Begin).0, MergeReply::Taken(0));
}

#[test]
fn while_it_goes_on_nobody_is_told_that_something_is_unknown() {
    let mut person = visitor();
    person.publish(tour("a", 2));
    let ack = person.ack_of("a", 1, None);
    step(&mut person, ("ann", "anon"), MergeStep::Begin);
    step(&mut person, ("anon", "ann"), MergeStep::Give { taken: 0 });
    let said = Command::Ack { user: user("ann"), by: By::posted(DeviceId::parse("d").unwrap()), ack };
    assert_eq!(person.apply(said.clone()).reply, Reply::NotYet);
    assert_eq!(person.apply(Command::Withdraw { user: user("ann"), id: engagement("a").id }).reply, Reply::NotYet);
    let publish = Command::Publish { user: user("ann"), engagement: Arc::new(tour("a", 2)) };
    assert_eq!(person.apply(publish.clone()).reply, Reply::NotYet, "it may be the second time");
    assert_eq!(person.apply(Command::Forget { user: user("anon") }).reply, Reply::NotYet, "half of it may have moved");
    merge(&mut person);
    assert!(matches!(person.apply(said).reply, Reply::Ack(reply) if confirmed(&reply) == "InProgress 1/2"));
    assert!(matches!(person.apply(publish).reply, Reply::Publish(PublishReply::Duplicate { step: 1, .. })));
}

#[test]
fn who_is_forgotten_takes_along_what_was_on_its_way_and_every_other_id() {
    let mut person = visitor();
    person.publish(tour("a", 2));
    step(&mut person, ("ann", "anon"), MergeStep::Begin);
    let MergeReply::Part(part) = step(&mut person, ("anon", "ann"), MergeStep::Give { taken: 0 }).0 else { panic!("nothing is given") };
    person.apply(Command::Forget { user: user("ann") });
    assert_eq!(step(&mut person, ("ann", "anon"), MergeStep::Take(part)).0, MergeReply::Unknown, "nobody forgotten comes back");
    let open = person.ledger.merges();
    assert!(open[0].is_forgotten && open.len() == 1, "{open:?}");
    step(&mut person, ("anon", "ann"), MergeStep::Forget { taken: open[0].taken });
    step(&mut person, ("ann", "anon"), MergeStep::End);
    assert_eq!((person.ledger.merges(), person.ledger.counts().users), (Vec::new(), 0));
    assert_eq!(person.outcomes(), ["dropped a UserForgotten"]);
    assert!(person.ledger.outcomes().after(0, 10).unwrap().iter().all(|(_, outcome)| outcome.is_anonymous));
}

#[test]
fn the_two_may_lie_on_different_shards() {
    let (mut here, mut there) = (Person::new(), visitor());
    there.publish(tour("a", 3));
    there.ack("d", "a", 2);
    let of = |user_name: &str, other: &str, step| Command::Merge { user: user(user_name), other: user(other), step };
    here.apply(of("ann", "anon", MergeStep::Begin));
    let Reply::Merge(MergeReply::Part(part)) = there.apply(of("anon", "ann", MergeStep::Give { taken: 0 })).reply else { panic!() };
    here.user = user("ann");
    here.attach("phone");
    let applied = here.apply(of("ann", "anon", MergeStep::Take(part)));
    assert_eq!(here.lines(&applied.effects), ["phone: offer a #1 step 3/3"]);
}

#[test]
fn what_a_publisher_took_back_from_one_id_is_gone_for_the_person() {
    for taken_from in ["anon", "ann"] {
        let mut person = visitor();
        for id in ["anon", "ann"] {
            person.user = user(id);
            person.publish(engagement("promo"));
        }
        person.user = user(taken_from);
        assert!(person.withdraw("promo").0.is_some());
        merge(&mut person);
        assert_eq!(person.attach("phone"), ["phone: caught up"], "taken back from {taken_from}");
    }
}

/// A visitor on one shard and ann on another, who know the same campaign; the visitor has completed it.
fn on_two_shards() -> (Person, Person) {
    let (mut here, mut there) = (Person::new(), visitor());
    put(&mut here, nps());
    there.attach("laptop");
    put(&mut there, nps());
    there.ack("laptop", "nps", 3);
    there.close("laptop");
    here.user = user("ann");
    (here, there)
}

#[test]
fn a_campaign_that_was_made_anew_asks_also_those_whose_visitor_has_done_the_old_one() {
    let (mut here, mut there) = on_two_shards();
    for shard in [&mut here, &mut there] {
        shard.apply(Command::ChangeCampaign { id: nps().engagement.id, change: Change::TakeBack });
        put(shard, nps());
    }
    merge_between(&mut here, &mut there);
    assert_eq!(here.attach("phone"), ["phone: offer nps #1 step 1/3", "phone: caught up"]);
}

#[test]
fn what_the_visitor_has_done_counts_also_where_the_campaign_came_later_to_the_persons_shard() {
    let (mut here, mut there) = (Person::new(), visitor());
    there.attach("laptop");
    put(&mut there, nps());
    there.ack("laptop", "nps", 3);
    there.close("laptop");
    here.now += HOUR;
    here.publish(tour("other", 1));
    put(&mut here, nps());
    here.user = user("ann");
    merge_between(&mut here, &mut there);
    assert_eq!(here.attach("phone"), ["phone: caught up"]);
}

#[test]
fn of_two_answers_the_one_that_counts_longer_stays() {
    let mut person = visitor();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut person, Wanted { engagement: weekly, ..nps() });
    let answer = |person: &mut Person, name: &str| {
        person.user = user(name);
        person.attach("phone");
        person.ack("phone", "nps", 3);
        person.close("phone");
    };
    answer(&mut person, "ann");
    person.pass(6 * 24 * HOUR);
    answer(&mut person, "anon");
    merge(&mut person);
    person.attach("phone");
    let offers = |said: Vec<String>| said.into_iter().filter(|line| line.contains("offer")).count();
    assert_eq!((offers(person.pass(7 * 24 * HOUR - 1)), offers(person.pass(1))), (0, 1));
}

#[test]
fn while_the_visitor_moves_in_no_campaign_asks_what_they_may_have_done() {
    let (mut here, mut there) = on_two_shards();
    step(&mut here, ("ann", "anon"), MergeStep::Begin);
    assert_eq!(here.attach("phone"), ["phone: caught up"]);
    merge_between(&mut here, &mut there);
    assert_eq!(here.pass(HOUR), Vec::<String>::new());
    // Nobody waits for longer than a lease for a shard that doesn't answer.
    let (mut here, _) = on_two_shards();
    step(&mut here, ("ann", "anon"), MergeStep::Begin);
    here.attach("phone");
    assert_eq!(here.pass(here.ledger.settings().lease.0), ["phone: offer nps #1 step 1/3"]);
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    fn two_lives_become_one_and_every_guarantee_holds(before in steps(), after in steps()) {
        let mut world = run(&before);
        world.merge(|ledger: &Ledger| {
            let chunks = bytes_of(ledger);
            assert_eq!(bytes_of(&restored(&chunks).unwrap()), chunks, "a snapshot has what is on its way");
        });
        for step in &after {
            world.take(&step.of_the_first());
        }
        world.end_all();
    }

    #[test]
    fn what_is_over_under_one_id_is_not_offered_from_the_other(before in steps(), after in steps()) {
        // Without room for its record, nothing says that it is over.
        let mut world = run_with(Settings { records_max: 1_000, ..settings() }, &before);
        let over = world.over();
        world.merge(|_| {});
        for step in &after {
            world.take(&step.of_the_first());
        }
        world.end_all();
        prop_assert_eq!(world.offered_of(&over), None);
    }
}
