//! Answers that a device gave while it was offline: late answers (G12), stale data, revisions and dismissals in a hello.

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::model::command::{Ack, Attach};
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Reply};

use crate::campaigns::{id, nps, put};
use crate::merges::{merge, merge_between, user, visitor};
use crate::person::*;
use crate::responses::{change, reload, respondent, store_of, text};

/// Returns a user whose phone was offered `nps` and went offline. The laptop now holds the delivery.
fn moved_to_laptop(version: Version) -> Person {
    let mut person = respondent(version);
    person.lose("phone");
    person.attach("laptop");
    assert_eq!(person.pass(person.ledger.settings().lease.0), ["laptop: offer nps #2 step 1/3"]);
    person
}

/// Sends an ack or dismiss, and returns the confirm with its `stored`.
fn send(person: &mut Person, device: &str, ack: Ack) -> String {
    let reply = person.ack_with(device, ack).0;
    match &reply {
        AckReply::Confirm(confirm) => format!("{} {:?}", confirmed(&reply), confirm.stored),
        _ => confirmed(&reply),
    }
}

fn answer(person: &mut Person, device: &str, step: u32, data: &str) -> String {
    let ack = person.ack_of("nps", step, Some(data));
    send(person, device, ack)
}

fn dismissal(person: &Person, step: u32, data: &str) -> Ack {
    Ack { is_dismiss: true, ..person.ack_of("nps", step, Some(data)) }
}

/// Returns the responses as `state step data`, followed by `late` if they are.
fn responses(person: &Person) -> Vec<String> {
    let with_data = store_of(person).into_values().filter(|record| record.data.is_some());
    let late = |is_late| if is_late { " late" } else { "" };
    with_data.map(|record| format!("{:?} {} {}{}", record.state, record.step, text(record.data.as_ref()), late(record.is_late))).collect()
}

fn revisions(person: &Person) -> Vec<u64> {
    store_of(person).into_values().map(|record| record.revision).collect()
}

fn edit(person: &mut Person, fingerprint: u64) {
    put(person, CampaignSpec { engagement: Engagement { fingerprint, ..nps().engagement }, ..nps() });
}

#[test]
fn late_answer_is_stored_once_and_changes_no_state() {
    let mut person = moved_to_laptop(Version::NEWEST);
    person.dismiss("laptop", "nps");
    reload(&mut person);
    let totals = person.ledger.campaigns(&CampaignFilter::All);
    for _ in 0..2 {
        assert_eq!(answer(&mut person, "phone", 3, "[9]"), "Dismissed 0/3 Some(true)");
        reload(&mut person);
    }
    assert_eq!(answer(&mut person, "tablet", 3, "[1]"), "Dismissed 0/3 Some(false)");
    assert_eq!(answer(&mut person, "phone", 4, "[1]"), "out of range");
    assert_eq!(responses(&person), ["Dismissed 3 [9] late"]);
    assert_eq!(person.outcomes(), ["dismissed nps on laptop", "late nps on phone"]);
    assert_eq!(person.ledger.campaigns(&CampaignFilter::All), totals);
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
}

#[test]
fn late_answer_replaces_only_a_lower_step() {
    let mut person = moved_to_laptop(Version::NEWEST);
    // The laptop's acks never arrived, so only the dismiss has its step.
    let closed = dismissal(&person, 1, "[5]");
    assert_eq!(send(&mut person, "laptop", closed), "Dismissed 0/3 yours Some(true)");
    assert_eq!(answer(&mut person, "phone", 1, "[2]"), "Dismissed 0/3 Some(false)");
    assert_eq!(responses(&person), ["Dismissed 1 [5]"]);
    let further = dismissal(&person, 2, "[2,3]");
    assert_eq!(send(&mut person, "phone", further), "Dismissed 0/3 Some(true)");
    assert_eq!(responses(&person), ["Dismissed 2 [2,3] late"]);
}

#[test]
fn late_answer_is_kept_unless_completed_reset_deleted_or_erased() {
    let after = |version, end: &dyn Fn(&mut Person)| {
        let mut person = moved_to_laptop(version);
        end(&mut person);
        person.pass(HOUR);
        (answer(&mut person, "phone", 3, "[9]"), responses(&person).join(", "))
    };
    let check = |end: &dyn Fn(&mut Person), confirm: &str, response: &str| {
        assert_eq!(after(Version::NEWEST, end), (confirm.to_owned(), response.to_owned()));
    };
    let apply = |command: Command| move |person: &mut Person| drop(person.apply(command.clone()));
    check(&|person| drop(person.withdraw("nps")), "Withdrawn 0/3 Some(true)", "Withdrawn 3 [9] late");
    check(&|person| drop(change(person, "nps", Change::End)), "Withdrawn 0/3 Some(true)", "Withdrawn 3 [9] late");
    let ends_soon = |person: &mut Person| drop(put(person, CampaignSpec { ends_at: Some(LedgerTime(person.now + 1)), ..nps() }));
    check(&ends_soon, "Expired 0/3 Some(true)", "Expired 3 [9] late");
    check(&|person| drop(answer(person, "laptop", 3, "[1]")), "Completed 3/3 Some(false)", "Completed 3 [1]");
    check(&|person| drop(person.ack("laptop", "nps", 3)), "Completed 3/3 Some(false)", "");
    check(&|person| drop(change(person, "nps", Change::TakeBack)), "Withdrawn 0/3 Some(false)", "");
    check(&apply(Command::Forget { user: user("u1") }), "unknown", "");
    let reset = |person: &mut Person| {
        person.close("laptop");
        person.apply(Command::Reset { user: user("u1"), id: id() });
    };
    check(&reset, "unknown", "");
    assert_eq!(after(Version::SEVENTH, &|person| drop(person.withdraw("nps"))), ("Withdrawn 0/3 None".to_owned(), String::new()));
}

#[test]
fn late_answer_stops_a_postponed_campaign_from_asking_again() {
    let mut person = respondent(Version::NEWEST);
    person.lose("phone");
    let ends_at = Some(LedgerTime(person.now + 1));
    put(&mut person, CampaignSpec { ends_at, ..nps() });
    person.pass(HOUR);
    answer(&mut person, "phone", 3, "[9]");
    put(&mut person, nps());
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
}

#[test]
fn late_answer_to_a_direct_publish_is_an_outcome() {
    let mut person = Person::new();
    person.publish(tour("nps", 3));
    person.withdraw("nps");
    assert_eq!(answer(&mut person, "phone", 2, "[9]"), "Withdrawn 0/3 Some(true)");
    let (_, last) = person.ledger.outcomes().after(0, usize::MAX).unwrap().pop().unwrap();
    assert_eq!((last.what.as_str(), last.step, text(last.data.as_ref()).as_str()), ("late", 2, "[9]"));
}

#[test]
fn late_answer_is_kept_by_a_full_shard() {
    let mut person = moved_to_laptop(Version::NEWEST);
    person.dismiss("laptop", "nps");
    person.apply(Command::ResponseStore { is_full: true });
    person.apply(Command::take_over(Settings { ledger_bytes_max: 1, ..person.ledger.settings().clone() }));
    assert_eq!(answer(&mut person, "phone", 3, "[9]"), "Dismissed 0/3 Some(true)");
    assert_eq!(responses(&person), ["Dismissed 3 [9] late"]);
}

#[test]
fn record_of_older_rules_takes_only_a_higher_step() {
    let mut person = moved_to_laptop(Version::SEVENTH);
    answer(&mut person, "laptop", 1, "[5]");
    person.dismiss("laptop", "nps");
    person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(answer(&mut person, "phone", 1, "[2]"), "Dismissed 1/3 Some(false)");
    assert_eq!(answer(&mut person, "phone", 2, "[2,3]"), "Dismissed 1/3 Some(true)");
    assert_eq!(responses(&person), ["Dismissed 2 [2,3] late"]);
}

#[test]
fn late_answer_follows_a_merge() {
    let mut person = visitor();
    person.attach("phone");
    put(&mut person, nps());
    person.dismiss("laptop", "nps");
    merge(&mut person);
    let late = Command::Ack { user: user("anon"), by: person.by("phone"), ack: person.ack_of("nps", 3, Some("[9]")) };
    let Reply::Merged(redirected) = person.apply(late).reply else { panic!("the ack must be redirected") };
    person.apply(*redirected);
    assert_eq!(responses(&person), ["Dismissed 3 [9] late"]);
    person.apply(Command::Forget { user: user("ann") });
    assert_eq!(responses(&person), [""; 0]);
}

#[test]
fn merged_record_protects_the_response_that_shares_its_window() {
    let (mut here, mut there) = (Person::new(), visitor());
    here.user = user("ann");
    for person in [&mut here, &mut there] {
        person.skip_checks();
        person.attach("phone");
        put(person, nps());
    }
    assert_eq!(here.key("nps"), there.key("nps"), "both shards issue the same window ID");
    answer(&mut here, "phone", 2, "[5,6]");
    there.dismiss("phone", "nps");
    merge_between(&mut here, &mut there);
    assert_eq!(answer(&mut here, "tablet", 1, "[1]"), "Dismissed 0/3 Some(false)");
    assert_eq!(responses(&here), ["Withdrawn 2 [5,6]"]);
}

#[test]
fn stale_data_does_not_replace_newer_data() {
    let mut person = moved_to_laptop(Version::NEWEST);
    assert_eq!(answer(&mut person, "phone", 1, "[2]"), "InProgress 1/3 Some(true)");
    assert_eq!(answer(&mut person, "phone", 1, "[3]"), "InProgress 1/3 Some(true)", "the phone reached this step");
    assert_eq!(answer(&mut person, "laptop", 1, "[9]"), "InProgress 1/3 Some(true)", "the laptop is the holder");
    reload(&mut person);
    let stale = person.ack_of("nps", 1, Some("[3]"));
    assert_eq!(person.ack_with("phone", stale).1, [""; 0], "the laptop is not sent the stale data");
    assert_eq!(responses(&person), ["InProgress 1 [9]"]);
    let closed = dismissal(&person, 1, "[3]");
    assert_eq!(send(&mut person, "phone", closed), "Dismissed 1/3 yours Some(false)");
    assert_eq!(responses(&person), ["Dismissed 1 [9]"]);
}

#[test]
fn data_from_a_former_holder_is_stored_if_further_or_first() {
    let mut person = moved_to_laptop(Version::NEWEST);
    person.ack("laptop", "nps", 1);
    assert_eq!(answer(&mut person, "phone", 1, "[2]"), "InProgress 1/3 Some(true)");
    answer(&mut person, "laptop", 1, "[9]");
    assert_eq!(answer(&mut person, "phone", 2, "[2,3]"), "InProgress 2/3 Some(true)");
    assert_eq!(answer(&mut person, "phone", 1, "[2]"), "InProgress 2/3 Some(false)");
}

#[test]
fn response_records_the_revision_that_the_user_saw() {
    let mut person = respondent(Version::NEWEST);
    person.lose("phone");
    edit(&mut person, 2);
    reload(&mut person);
    answer(&mut person, "phone", 1, "[1]");
    assert_eq!(revisions(&person), [1], "no holder was sent the edit");
    person.attach("phone");
    answer(&mut person, "phone", 1, "[2]");
    assert_eq!(revisions(&person), [2]);
    edit(&mut person, 3);
    for (reported, recorded) in [(2, 2), (0, 3), (1, 1), (4, 3), (2, 2)] {
        let ack = Ack { revision: reported, ..person.ack_of("nps", 2, Some(&format!("[{reported}]"))) };
        send(&mut person, "phone", ack);
        assert_eq!(revisions(&person), [recorded], "reported {reported}");
    }
    person.dismiss("phone", "nps");
    assert_eq!(revisions(&person), [2], "a dismiss without data is not an answer");
    edit(&mut person, 4);
    answer(&mut person, "tablet", 3, "[7]");
    assert_eq!(revisions(&person), [3], "a late answer has the revision that was last sent");
}

#[test]
fn hello_applies_acks_then_dismissals_then_offers() {
    let mut person = respondent(Version::NEWEST);
    person.close("phone");
    let acks = vec![person.ack_of("nps", 1, Some("[9]")), Ack::dismiss(person.key("nps"), None)];
    let (reply, effects) = person.attach_with(Attach { acks, ..person.hello("phone") });
    let AttachReply::Attached { acks, .. } = reply else { panic!("{reply:?}") };
    assert_eq!(acks.iter().map(confirmed).collect::<Vec<_>>(), ["InProgress 1/3", "Dismissed 1/3 yours"]);
    assert_eq!(effects, ["phone: caught up"]);
    assert_eq!(responses(&person), ["Dismissed 1 [9]"]);
}

#[test]
fn commands_are_downgraded_for_older_rules() {
    let person = respondent(Version::NEWEST);
    let (user, by, key) = (person.user.clone(), person.by("phone"), person.key("nps"));
    let downgraded = |ack| Command::Ack { user: user.clone(), by: by.clone(), ack }.for_version(Version::SEVENTH).unwrap();
    let (plain, closed) = (person.ack_of("nps", 1, Some("[9]")), dismissal(&person, 1, "[9]"));
    let revised = Ack { revision: 2, ..plain.clone() };
    assert_eq!(downgraded(revised.clone()), Command::Ack { user: user.clone(), by: by.clone(), ack: plain.clone() });
    let data = plain.data.clone().unwrap();
    assert_eq!(downgraded(closed.clone()), Command::DismissWithData { user: user.clone(), by: by.clone(), key, data });
    let hello = |acks| Command::Attach { user: user.clone(), attach: Attach { acks, ..person.hello("phone") } };
    assert_eq!(hello(vec![revised, closed]).for_version(Version::SEVENTH), Some(hello(vec![plain])));
}
