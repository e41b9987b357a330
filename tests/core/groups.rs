//! CONTRACT §4, not too much of it: groups, spacing, `unseen`; and edits of single publishes.

use crate::campaigns::{id, nps, put};
use crate::person::*;
use bytes::Bytes;
use engage::ledger::Command;
use engage::ledger::campaign::{Audience, Change, Wanted};
use engage::ledger::command::Attach;
use engage::ledger::engagement::{Engagement, Payload, Scope, Targets};
use engage::ledger::ids::GroupName;
use engage::ledger::reply::PublishReply;
use engage::ledger::time::{LedgerTime, Millis};
use engage::ledger::view::Waits;

/// A survey that is to come a week after another one at the earliest.
fn survey(id: &str) -> Engagement {
    let week = Millis(7 * 24 * HOUR);
    let group = Some(GroupName::parse("survey").unwrap());
    Engagement { group, spacing: Some(week), window: Some(Millis(30 * 24 * HOUR)), ..tour(id, 2) }
}

fn waits(person: &Person, id: &str) -> Option<Waits> {
    person.ledger.deliveries(&person.user, 0, 99).into_iter().find(|view| view.id.as_str() == id).unwrap().waits
}

fn offers(said: Vec<String>) -> Vec<String> {
    said.into_iter().filter(|line| line.contains("offer")).collect()
}

#[test]
fn one_of_a_group_is_on_the_screens_at_a_time_and_the_next_waits_its_time() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(survey("a"));
    assert!(person.publish_told(survey("b")).1.is_empty());
    assert_eq!(waits(&person, "b"), Some(Waits::Group));
    assert_eq!(person.publish_told(engagement("other")).1, ["phone: offer other #1 step 1/1"], "others don't wait");
    person.ack("phone", "a", 1);
    assert!(person.ack("phone", "a", 2).1.is_empty());
    let shown_at = person.now;
    assert!(matches!(waits(&person, "b"), Some(Waits::Spacing(until)) if until.0 == shown_at + 7 * 24 * HOUR));
    assert!(offers(person.pass(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(person.pass(1)), ["phone: offer b #1 step 1/2"]);
}

#[test]
fn others_of_a_group_wait_from_the_first_device_on_that_showed_it() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(Engagement { scope: Scope::Device, ..survey("a") });
    person.ack("phone", "a", 2);
    let shown_at = person.now;
    person.publish(survey("b"));
    person.pass(6 * 24 * HOUR);
    person.attach("laptop");
    person.ack("laptop", "a", 2);
    assert!(matches!(waits(&person, "b"), Some(Waits::Spacing(until)) if until.0 == shown_at + 7 * 24 * HOUR));
}

#[test]
fn what_has_waited_longest_for_its_turn_comes_first_whatever_comes_again_and_again() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(survey("often"));
    person.ack("phone", "often", 2);
    person.publish(survey("rare"));
    for week in 0..3 {
        person.pass(HOUR);
        person.publish(survey(&format!("again{week}")));
    }
    assert_eq!(offers(person.pass(7 * 24 * HOUR)), ["phone: offer rare #1 step 1/2"]);
}

#[test]
fn what_was_shown_once_waits_no_more_and_what_never_got_its_turn_says_why_it_ended() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    person.ack("phone", "a", 0);
    person.dismiss("phone", "a");
    person.publish(Engagement { window: Some(Millis(24 * HOUR)), ..survey("short") });
    assert_eq!(offers(person.pass(HOUR)), ["phone: offer a #2 step 1/2"]);
    person.ack("phone", "a", 2);
    person.pass(24 * HOUR);
    assert_eq!(person.outcomes().last().unwrap(), "expired short Spacing");
}

#[test]
fn what_had_no_turn_while_another_was_on_the_screen_says_so() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(survey("long"));
    person.ack("phone", "long", 1);
    person.publish(Engagement { window: Some(Millis(HOUR)), spacing: None, ..survey("short") });
    person.pass(HOUR);
    assert_eq!(person.outcomes().last().unwrap(), "expired short Spacing");
}

#[test]
fn what_was_put_off_was_shown_though_its_device_never_said_so() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    person.dismiss("phone", "a");
    assert_eq!(person.publish_told(Engagement { spacing: None, ..survey("b") }).1, ["phone: offer b #1 step 1/2"]);
    person.ack("phone", "b", 2);
    assert_eq!(offers(person.pass(HOUR)), ["phone: offer a #2 step 1/2"]);
}

#[test]
fn what_comes_back_after_it_was_put_off_does_not_keep_others_of_its_group_waiting_anew() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    person.dismiss("phone", "a");
    let shown_at = person.now;
    person.publish(survey("b"));
    assert_eq!(offers(person.pass(HOUR)), ["phone: offer a #2 step 1/2"]);
    person.ack("phone", "a", 2);
    assert_eq!(waits(&person, "b"), Some(Waits::Spacing(LedgerTime(shown_at + 7 * 24 * HOUR))));
    assert_eq!(offers(person.pass(7 * 24 * HOUR - HOUR)), ["phone: offer b #1 step 1/2"]);
}

/// Returns a user whose phone has deferred `page` and was then offered `other`.
fn with_deferred(page: Engagement) -> Person {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(page);
    person.publish(survey("other"));
    assert_eq!(person.defer("phone", "page", 1), ["phone: grant page 1", "phone: offer other #1 step 1/2"]);
    person
}

#[test]
fn deferred_delivery_frees_its_group_and_resumes_after_the_spacing() {
    let mut person = with_deferred(survey("page"));
    let view = person.ledger.deliveries(&person.user, 0, 99).remove(0);
    assert_eq!((view.waits, view.open.unwrap().holders), (Some(Waits::App), Vec::new()));
    assert!(person.resume("phone", "page", 2).is_empty());
    assert_eq!(waits(&person, "page"), Some(Waits::Group));
    assert!(person.ack("phone", "other", 2).1.is_empty());
    assert_eq!(waits(&person, "page"), Some(Waits::Spacing(LedgerTime(person.now + 7 * 24 * HOUR))));
    let grant = "phone: grant page 2".to_owned();
    assert!(!person.pass(7 * 24 * HOUR - 1).contains(&grant));
    assert!(person.pass(1).contains(&grant));
    assert_eq!(waits(&person, "page"), None);
}

#[test]
fn grants_and_offers_share_one_priority_order() {
    for (priority, first) in [(1, "phone: offer new #1 step 1/2"), (-1, "phone: grant page 2")] {
        let mut person = with_deferred(Engagement { spacing: None, ..survey("page") });
        person.resume("phone", "page", 2);
        person.publish(Engagement { spacing: None, priority, ..survey("new") });
        assert_eq!(person.ack("phone", "other", 2).1, [first]);
    }
}

#[test]
fn repeated_request_keeps_the_turn() {
    let mut person = with_deferred(survey("page"));
    person.defer("phone", "other", 2);
    assert_eq!(person.resume("phone", "page", 3), ["phone: grant page 3"]);
    person.publish(Engagement { priority: 9, ..survey("urgent") });
    assert_eq!(person.resume("phone", "page", 3), ["phone: grant page 3"]);
}

#[test]
fn deferring_again_cancels_the_request_to_resume() {
    let mut person = with_deferred(Engagement { spacing: None, ..survey("page") });
    person.resume("phone", "page", 2);
    person.defer("phone", "page", 3);
    assert!(person.ack("phone", "other", 2).1.is_empty());
}

#[test]
fn ack_ends_a_deferral() {
    let mut person = with_deferred(survey("page"));
    person.ack("phone", "page", 0);
    assert_eq!(waits(&person, "page"), None);
}

#[test]
fn group_is_free_only_when_every_holder_has_deferred() {
    let mut person = Person::new();
    person.attach("laptop");
    person.attach("phone");
    person.publish(Engagement { targets: Targets::All, ..survey("page") });
    person.publish(survey("other"));
    assert!(offers(person.defer("phone", "page", 1)).is_empty());
    assert_eq!(offers(person.defer("laptop", "page", 1)), ["phone: offer other #1 step 1/2"]);
}

#[test]
fn reconnecting_does_not_bypass_the_spacing() {
    let mut person = with_deferred(survey("page"));
    person.ack("phone", "other", 2);
    person.close("phone");
    person.attach_with(Attach { open: vec![person.key("page")], ..person.hello("phone") });
    assert!(person.resume("phone", "page", 2).is_empty());
    assert!(matches!(waits(&person, "page"), Some(Waits::Spacing(_))));
}

#[test]
fn reattach_does_not_resend_a_deferred_offer() {
    let mut person = with_deferred(survey("page"));
    person.take_over();
    assert!(person.attach_with(person.again_with("phone", &[("other", 0)])).1.is_empty());
    assert_eq!(waits(&person, "page"), Some(Waits::Group));
}

#[test]
fn revision_that_adds_a_group_sends_an_update_and_delays_the_grant() {
    let mut person = Person::new();
    person.attach("phone");
    person.publish(Engagement { group: None, spacing: None, ..survey("page") });
    person.defer("phone", "page", 1);
    person.publish(survey("other"));
    let (_, sent) = person.publish_told(Engagement { revision: 1, fingerprint: 99, spacing: None, ..survey("page") });
    assert!(matches!(&sent[..], [update] if update.starts_with("phone: update page to 1")), "{sent:?}");
    assert!(person.resume("phone", "page", 2).is_empty());
    assert_eq!(person.ack("phone", "other", 2).1, ["phone: grant page 2"]);
}

/// Returns a user whose phone has deferred the campaign `nps` without showing it.
fn with_deferred_campaign() -> Person {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, nps());
    person.defer("phone", "nps", 1);
    person
}

fn set_paused(person: &mut Person, is_paused: bool) -> Vec<String> {
    person.apply(Command::ChangeCampaign { id: id(), change: Change::Pause(is_paused) });
    person.pass(0)
}

#[test]
fn paused_campaign_delays_the_grant_only_while_unseen() {
    let mut person = with_deferred_campaign();
    set_paused(&mut person, true);
    assert!(person.resume("phone", "nps", 2).is_empty());
    assert_eq!(set_paused(&mut person, false), ["phone: grant nps 2"]);
    person.ack("phone", "nps", 1);
    person.defer("phone", "nps", 3);
    set_paused(&mut person, true);
    assert_eq!(person.resume("phone", "nps", 4), ["phone: grant nps 4"]);
}

#[test]
fn grant_waits_while_the_audience_excludes_the_user() {
    let mut person = with_deferred_campaign();
    let audience = Audience::Tags([("plan".to_owned(), ["pro".to_owned()].into())].into());
    put(&mut person, Wanted { audience, ..nps() });
    assert!(person.resume("phone", "nps", 2).is_empty());
    assert!(put(&mut person, nps()).contains(&"phone: grant nps 2".to_owned()));
}

#[test]
fn request_without_a_grant_expires_as_spacing() {
    let mut person = with_deferred(Engagement { window: Some(Millis(HOUR)), ..survey("page") });
    person.resume("phone", "page", 2);
    person.pass(HOUR);
    assert_eq!(person.outcomes().last().unwrap(), "expired page Spacing");
}

#[test]
fn what_nobody_was_shown_in_time_is_told_once() {
    let mut person = Person::new();
    let urgent = |id: &str| Engagement { unseen_after: Some(Millis(300_000)), ..engagement(id) };
    person.publish(urgent("absent"));
    person.pass(299_999);
    assert!(person.outcomes().is_empty());
    person.pass(HOUR);
    assert_eq!(person.outcomes(), ["unseen absent"]);
    person.attach("phone");
    assert_eq!(confirmed(&person.ack("phone", "absent", 0).0), "Completed 0/1 yours", "an ack after that counts as ever");
    person.publish(urgent("seen"));
    person.ack("phone", "seen", 0);
    person.pass(HOUR);
    assert!(!person.outcomes().contains(&"unseen seen".to_owned()));
}

#[test]
fn who_puts_it_off_has_seen_it() {
    for steps in [1, 2] {
        let mut person = Person::new();
        let (snooze, unseen_after) = (Some(Millis(HOUR)), Some(Millis(HOUR / 2)));
        person.attach("phone");
        person.publish(Engagement { snooze, unseen_after, ..tour("nps", steps) });
        person.dismiss("phone", "nps");
        assert_eq!(person.pass(2 * HOUR), [format!("phone: offer nps #2 step 1/{steps}")]);
        assert_eq!(person.outcomes(), Vec::<String>::new());
    }
}

#[test]
fn what_waits_for_its_turn_is_not_unseen() {
    let mut person = Person::new();
    let urgent = |id: &str| Engagement { unseen_after: Some(Millis(300_000)), ..survey(id) };
    person.publish(survey("first"));
    person.attach("phone");
    person.publish(urgent("turn"));
    person.pass(HOUR);
    person.ack("phone", "first", 1);
    person.close("phone");
    let Some(Waits::Spacing(until)) = waits(&person, "turn") else { panic!("it does not wait") };
    person.pass(until.0 - person.now + 299_999);
    assert!(!person.outcomes().contains(&"unseen turn".to_owned()), "{:?}", person.outcomes());
    person.pass(1);
    assert!(person.outcomes().contains(&"unseen turn".to_owned()), "{:?}", person.outcomes());
}

#[test]
fn a_publish_with_a_higher_revision_replaces_the_payload_of_what_is_open() {
    let with = |revision, text: &'static str| {
        let payload = Payload(Bytes::from_static(text.as_bytes()));
        Engagement { payload, revision, fingerprint: revision + 10, ..tour("tour", 3) }
    };
    let mut person = Person::new();
    person.attach("phone");
    person.publish(with(0, "1"));
    person.ack("phone", "tour", 1);
    let (reply, said) = person.publish_told(with(2, "2"));
    assert!(matches!(reply, PublishReply::Updated { step: 1, .. }), "{reply:?}");
    assert_eq!(said, ["phone: update tour to 2: 2"]);
    for older in [with(0, "1"), with(1, "x")] {
        assert!(matches!(person.publish(older), PublishReply::Duplicate { .. }));
    }
    assert!(matches!(person.publish(Engagement { fingerprint: 99, ..with(2, "y") }), PublishReply::Different { .. }));
    assert!(matches!(person.publish(Engagement { steps: 4, ..with(3, "z") }), PublishReply::Different { .. }));
    person.ack("phone", "tour", 3);
    for settled in [with(4, "late"), with(0, "1")] {
        assert!(matches!(person.publish(settled), PublishReply::Duplicate { .. }), "what is settled stays as it was");
    }
}
