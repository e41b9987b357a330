//! Answers that a device gave while it was offline: late answers (G12), stale data, revisions and dismissals in a hello.

use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::model::command::{Ack, Attach};
use engage::ledger::model::engagement::{Engagement, SettleOn, Targets};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Reply};

use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::responses::{change, reload, respondent, store_of, text};
use crate::delivery::merges::{merge, merge_between, user, visitor};
use crate::harness::*;

/// Returns a user whose phone was offered `nps` and went offline. The laptop now holds the delivery.
fn moved_to_laptop(version: Version) -> Harness {
    let mut harness = respondent(version);
    harness.lose("phone");
    harness.attach("laptop");
    assert_eq!(harness.advance(harness.ledger.settings().lease.0), ["laptop: offer nps #2 step 1/3"]);
    harness
}

/// Sends an ack or dismiss, and returns the confirm followed by its `stored` field.
fn send(harness: &mut Harness, device: &str, ack: Ack) -> String {
    let reply = harness.ack_with(device, ack).0;
    match &reply {
        AckReply::Confirm(confirm) => format!("{} {:?}", confirmed(&reply), confirm.stored),
        _ => confirmed(&reply),
    }
}

fn answer(harness: &mut Harness, device: &str, step: u32, data: &str) -> String {
    let ack = harness.build_ack("nps", step, Some(data));
    send(harness, device, ack)
}

fn dismissal(harness: &Harness, step: u32, data: &str) -> Ack {
    Ack { is_dismiss: true, ..harness.build_ack("nps", step, Some(data)) }
}

/// Returns the responses as `state step data`, with the suffix `late` for late answers.
fn responses(harness: &Harness) -> Vec<String> {
    let with_data = store_of(harness).into_values().filter(|record| record.data.is_some());
    let late = |is_late| if is_late { " late" } else { "" };
    with_data.map(|record| format!("{:?} {} {}{}", record.state, record.step, text(record.data.as_ref()), late(record.is_late))).collect()
}

fn revisions(harness: &Harness) -> Vec<u64> {
    store_of(harness).into_values().map(|record| record.revision).collect()
}

fn edit(harness: &mut Harness, fingerprint: u64) {
    put(harness, CampaignSpec { engagement: Engagement { fingerprint, ..nps().engagement }, ..nps() });
}

#[test]
fn reconnecting_device_gets_answers_that_finished_no_step() {
    for (version, is_sent) in [(Version::TENTH, false), (Version::NEWEST, true)] {
        let mut harness = Harness::with_version(version, Settings::default());
        harness.attach("phone");
        harness.attach("laptop");
        harness.publish(Engagement { targets: Targets::All, settle_on: SettleOn::Completed, ..engagement("nps") });
        harness.lose("phone");
        assert_eq!(answer(&mut harness, "laptop", 0, "[9]"), "Shown 0/1 Some(true)");
        let hello = Attach { open: vec![harness.key("nps")], ..harness.hello("phone") };
        let lines = harness.attach_with(hello).1;
        assert_eq!(lines.contains(&"phone: progress nps 0 [9]".to_owned()), is_sent, "{lines:?}");
    }
}

#[test]
fn late_answer_is_stored_once_and_changes_no_state() {
    let mut harness = moved_to_laptop(Version::NEWEST);
    harness.dismiss("laptop", "nps");
    reload(&mut harness);
    let totals = harness.ledger.campaigns(&CampaignFilter::All);
    for _ in 0..2 {
        assert_eq!(answer(&mut harness, "phone", 3, "[9]"), "Dismissed 0/3 Some(true)");
        reload(&mut harness);
    }
    assert_eq!(answer(&mut harness, "tablet", 3, "[1]"), "Dismissed 0/3 Some(false)");
    assert_eq!(answer(&mut harness, "phone", 4, "[1]"), "out of range");
    assert_eq!(responses(&harness), ["Dismissed 3 [9] late"]);
    assert_eq!(harness.outcomes(), ["dismissed nps on laptop", "late nps on phone"]);
    assert_eq!(harness.ledger.campaigns(&CampaignFilter::All), totals);
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn late_answer_replaces_only_a_lower_step() {
    let mut harness = moved_to_laptop(Version::NEWEST);
    // The laptop's acks never arrived, so only the dismiss has its step.
    let closed = dismissal(&harness, 1, "[5]");
    assert_eq!(send(&mut harness, "laptop", closed), "Dismissed 0/3 yours Some(true)");
    assert_eq!(answer(&mut harness, "phone", 1, "[2]"), "Dismissed 0/3 Some(false)");
    assert_eq!(responses(&harness), ["Dismissed 1 [5]"]);
    let further = dismissal(&harness, 2, "[2,3]");
    assert_eq!(send(&mut harness, "phone", further), "Dismissed 0/3 Some(true)");
    assert_eq!(responses(&harness), ["Dismissed 2 [2,3] late"]);
}

#[test]
fn late_answer_is_kept_unless_completed_reset_deleted_or_erased() {
    let after = |version, end: &dyn Fn(&mut Harness)| {
        let mut harness = moved_to_laptop(version);
        end(&mut harness);
        harness.advance(HOUR);
        (answer(&mut harness, "phone", 3, "[9]"), responses(&harness).join(", "))
    };
    let check = |end: &dyn Fn(&mut Harness), confirm: &str, response: &str| {
        assert_eq!(after(Version::NEWEST, end), (confirm.to_owned(), response.to_owned()));
    };
    let apply = |command: Command| move |harness: &mut Harness| drop(harness.apply(command.clone()));
    check(&|harness| drop(harness.withdraw("nps")), "Withdrawn 0/3 Some(true)", "Withdrawn 3 [9] late");
    check(&|harness| drop(change(harness, "nps", Change::End)), "Withdrawn 0/3 Some(true)", "Withdrawn 3 [9] late");
    let ends_soon = |harness: &mut Harness| drop(put(harness, CampaignSpec { ends_at: Some(LedgerTime(harness.now + 1)), ..nps() }));
    check(&ends_soon, "Expired 0/3 Some(true)", "Expired 3 [9] late");
    check(&|harness| drop(answer(harness, "laptop", 3, "[1]")), "Completed 3/3 Some(false)", "Completed 3 [1]");
    check(&|harness| drop(harness.ack("laptop", "nps", 3)), "Completed 3/3 Some(false)", "");
    check(&|harness| drop(change(harness, "nps", Change::TakeBack)), "unknown", "");
    check(&apply(Command::Forget { user: user("u1") }), "unknown", "");
    let reset = |harness: &mut Harness| {
        harness.close("laptop");
        harness.apply(Command::Reset { user: user("u1"), id: id() });
    };
    check(&reset, "unknown", "");
    assert_eq!(after(Version::SEVENTH, &|harness| drop(harness.withdraw("nps"))).1, "", "rules 7 stored no late answer");
}

#[test]
fn late_answer_stops_a_postponed_campaign_from_asking_again() {
    let mut harness = respondent(Version::NEWEST);
    harness.lose("phone");
    let ends_at = Some(LedgerTime(harness.now + 1));
    put(&mut harness, CampaignSpec { ends_at, ..nps() });
    harness.advance(HOUR);
    answer(&mut harness, "phone", 3, "[9]");
    put(&mut harness, nps());
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
}

#[test]
fn late_answer_to_a_direct_publish_is_an_outcome() {
    let mut harness = Harness::new();
    harness.publish(tour("nps", 3));
    harness.withdraw("nps");
    assert_eq!(answer(&mut harness, "phone", 2, "[9]"), "Withdrawn 0/3 Some(true)");
    let (_, last) = harness.ledger.outcomes().after(0, usize::MAX).unwrap().pop().unwrap();
    assert_eq!((last.what.as_str(), last.step, text(last.data.as_ref()).as_str()), ("late", 2, "[9]"));
}

#[test]
fn late_answer_is_kept_by_a_full_shard() {
    let mut harness = moved_to_laptop(Version::NEWEST);
    harness.dismiss("laptop", "nps");
    harness.apply(Command::ResponseStore { is_full: true });
    harness.apply(Command::take_over(Settings { ledger_bytes_max: 1, ..harness.ledger.settings().clone() }));
    assert_eq!(answer(&mut harness, "phone", 3, "[9]"), "Dismissed 0/3 Some(true)");
    assert_eq!(responses(&harness), ["Dismissed 3 [9] late"]);
}

#[test]
fn record_of_older_rules_takes_only_a_higher_step() {
    let mut harness = moved_to_laptop(Version::SEVENTH);
    answer(&mut harness, "laptop", 1, "[5]");
    harness.dismiss("laptop", "nps");
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(answer(&mut harness, "phone", 1, "[2]"), "Dismissed 1/3 Some(false)");
    assert_eq!(answer(&mut harness, "phone", 2, "[2,3]"), "Dismissed 1/3 Some(true)");
    assert_eq!(responses(&harness), ["Dismissed 2 [2,3] late"]);
}

#[test]
fn late_answer_follows_a_merge() {
    let mut harness = visitor();
    harness.attach("phone");
    put(&mut harness, nps());
    harness.dismiss("laptop", "nps");
    merge(&mut harness);
    let late = Command::Ack { user: user("anon"), by: harness.by("phone"), ack: harness.build_ack("nps", 3, Some("[9]")) };
    let Reply::Merged(redirected) = harness.apply(late).reply else { panic!("the ack must be redirected") };
    harness.apply(*redirected);
    assert_eq!(responses(&harness), ["Dismissed 3 [9] late"]);
    harness.apply(Command::Forget { user: user("ann") });
    assert_eq!(responses(&harness), [""; 0]);
}

#[test]
fn merged_record_protects_the_response_that_shares_its_window() {
    let (mut target, mut source) = (Harness::new(), visitor());
    target.user = user("ann");
    for harness in [&mut target, &mut source] {
        harness.skip_checks();
        harness.attach("phone");
        put(harness, nps());
    }
    assert_eq!(target.key("nps"), source.key("nps"), "both shards issue the same window ID");
    answer(&mut target, "phone", 2, "[5,6]");
    source.dismiss("phone", "nps");
    merge_between(&mut target, &mut source);
    assert_eq!(answer(&mut target, "tablet", 1, "[1]"), "Dismissed 0/3 Some(false)");
    assert_eq!(responses(&target), ["Withdrawn 2 [5,6]"]);
}

#[test]
fn stale_data_does_not_replace_newer_data() {
    let mut harness = moved_to_laptop(Version::NEWEST);
    assert_eq!(answer(&mut harness, "phone", 1, "[2]"), "InProgress 1/3 Some(true)");
    assert_eq!(answer(&mut harness, "phone", 1, "[3]"), "InProgress 1/3 Some(true)", "the phone reached this step");
    assert_eq!(answer(&mut harness, "laptop", 1, "[9]"), "InProgress 1/3 Some(true)", "the laptop is the holder");
    reload(&mut harness);
    let stale = harness.build_ack("nps", 1, Some("[3]"));
    assert_eq!(harness.ack_with("phone", stale).1, [""; 0], "the laptop is not sent the stale data");
    assert_eq!(responses(&harness), ["InProgress 1 [9]"]);
    let closed = dismissal(&harness, 1, "[3]");
    assert_eq!(send(&mut harness, "phone", closed), "Dismissed 1/3 yours Some(false)");
    assert_eq!(responses(&harness), ["Dismissed 1 [9]"]);
}

#[test]
fn data_from_a_former_holder_is_stored_if_further_or_first() {
    let mut harness = moved_to_laptop(Version::NEWEST);
    harness.ack("laptop", "nps", 1);
    assert_eq!(answer(&mut harness, "phone", 1, "[2]"), "InProgress 1/3 Some(true)");
    answer(&mut harness, "laptop", 1, "[9]");
    assert_eq!(answer(&mut harness, "phone", 2, "[2,3]"), "InProgress 2/3 Some(true)");
    assert_eq!(answer(&mut harness, "phone", 1, "[2]"), "InProgress 2/3 Some(false)");
}

#[test]
fn response_records_the_revision_that_the_user_saw() {
    let mut harness = respondent(Version::NEWEST);
    harness.lose("phone");
    edit(&mut harness, 2);
    reload(&mut harness);
    answer(&mut harness, "phone", 1, "[1]");
    assert_eq!(revisions(&harness), [1], "no holder was sent the edit");
    harness.attach("phone");
    answer(&mut harness, "phone", 1, "[2]");
    assert_eq!(revisions(&harness), [2]);
    edit(&mut harness, 3);
    for (reported, recorded) in [(2, 2), (0, 3), (1, 1), (4, 3), (2, 2)] {
        let ack = Ack { revision: reported, ..harness.build_ack("nps", 2, Some(&format!("[{reported}]"))) };
        send(&mut harness, "phone", ack);
        assert_eq!(revisions(&harness), [recorded], "reported {reported}");
    }
    harness.dismiss("phone", "nps");
    assert_eq!(revisions(&harness), [2], "a dismiss without data is not an answer");
    edit(&mut harness, 4);
    answer(&mut harness, "tablet", 3, "[7]");
    assert_eq!(revisions(&harness), [3], "a late answer has the revision that was last sent");
}

#[test]
fn hello_applies_acks_then_dismissals_then_offers() {
    let mut harness = respondent(Version::NEWEST);
    harness.close("phone");
    let acks = vec![harness.build_ack("nps", 1, Some("[9]")), Ack::dismiss(harness.key("nps"), None)];
    let (reply, effects) = harness.attach_with(Attach { acks, ..harness.hello("phone") });
    let AttachReply::Attached { acks, .. } = reply else { panic!("{reply:?}") };
    assert_eq!(acks.iter().map(confirmed).collect::<Vec<_>>(), ["InProgress 1/3", "Dismissed 1/3 yours"]);
    assert_eq!(effects, ["phone: caught up"]);
    assert_eq!(responses(&harness), ["Dismissed 1 [9]"]);
}
