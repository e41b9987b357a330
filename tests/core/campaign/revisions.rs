//! The history on shard 0: its limits, retried edits, snapshots, and how buttons are paired between revisions.

use std::sync::Arc;

use engage::ledger::campaign::applied::AppliedState;
use engage::ledger::campaign::experiment::Variant;
use engage::ledger::campaign::revisions::{Edit, HistoryQuery, HistoryReply, Precondition, REVISIONS_MAX, Revision};
use engage::ledger::campaign::{CampaignReply, CampaignSpec, Change};
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::ids::{EngagementId, VariantId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{Reply, State};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::responses::ResponseRecord;
use engage::ledger::responses::layouts::{LAYOUTS_MAX, Layouts};
use engage::ledger::responses::question_map::Origin;
use engage::ledger::{Command, Ledger};
use serde_json::{Value, json};

use crate::campaign::campaigns::{id, nps};
use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::Harness;

fn payload(json: &Value) -> Payload {
    Payload(json.to_string().into())
}

fn spec(id: &str, json: &Value) -> CampaignSpec {
    let (id, payload) = (EngagementId::parse(id).unwrap(), payload(json));
    let fingerprint = xxhash_rust::xxh3::xxh3_64(&payload.0);
    CampaignSpec { engagement: Engagement { id, payload, fingerprint, ..nps().engagement }, ..nps() }
}

/// Parses buttons such as `yes:Sure,No`, in which the first has an ID.
fn modal(buttons: &str) -> Value {
    let button = |button: &str| button.split_once(':').map_or(json!({"text": button}), |(id, text)| json!({"id": id, "text": text}));
    json!({"kind": "modal", "buttons": buttons.split(',').map(button).collect::<Value>()})
}

fn change(harness: &mut Harness, id: EngagementId, change: Change) -> CampaignReply {
    let Reply::Campaign(reply) = harness.apply(Command::ChangeCampaign { id, change }).reply else { panic!("not a campaign reply") };
    reply
}

fn put(harness: &mut Harness, spec: CampaignSpec) -> CampaignReply {
    change(harness, spec.engagement.id.clone(), Change::Put(Box::new(spec)))
}

fn edit_by_hand(id: u64, payload: u64) -> Edit {
    let (spec, author) = (spec("nps", &json!(payload)), "ann".to_owned());
    Edit { id, spec, author, precondition: Precondition::None, is_replacement: false, is_from_file: false }
}

/// Returns the record of `nps` after a round trip through a snapshot.
fn applied(harness: &Harness) -> AppliedState {
    let ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    match ledger.query_targeting(&TargetingQuery::History(HistoryQuery::Applied(id())), LedgerTime(0)) {
        TargetingReply::History(HistoryReply::Applied(state)) => state,
        other => panic!("unexpected reply: {other:?}"),
    }
}

fn revisions(ledger: &Ledger, campaign: u64) -> Vec<Arc<Revision>> {
    let mut all: Vec<Arc<Revision>> = Vec::new();
    loop {
        let query = HistoryQuery::Revisions { campaign, before: all.last().map_or(u64::MAX, |oldest| oldest.revision) };
        match ledger.query_targeting(&TargetingQuery::History(query), LedgerTime(0)) {
            TargetingReply::History(HistoryReply::Revisions(page)) if !page.is_empty() => all.extend(page),
            _ => return all,
        }
    }
}

#[test]
fn oldest_revisions_are_dropped() {
    let mut harness = Harness::new();
    let large = |number: usize| json!([number, "x".repeat(16_000)]);
    harness.bulk(|harness| (1..=120).for_each(|number| drop(put(harness, spec("c0", &large(number))))));
    assert!(revisions(&harness.ledger, 1).iter().map(|saved| saved.revision).eq((21..=120).rev()));

    harness.bulk(|harness| {
        (0..1_000).for_each(|number| drop(put(harness, spec(&format!("c{}", 1 + number / REVISIONS_MAX), &large(number)))))
    });
    let counts: Vec<usize> = (1..=11).map(|campaign| revisions(&harness.ledger, campaign).len()).collect();
    assert_eq!(counts, [15, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100]);
}

#[test]
#[ignore = "slow"]
fn edits_beyond_the_limits_keep_the_oldest_and_newest_layouts() {
    // The number of choices and of edits, and the range of the number of layouts that are kept.
    for (choice_count, edit_count, kept) in [(2, 520, 501..=501), (20, 250, LAYOUTS_MAX + 1..=249)] {
        let mut harness = Harness::new();
        let choice = |edit: usize, index: usize| format!("{edit:030}-{index}");
        harness.bulk(|harness| {
            for edit in 0..edit_count {
                let choices: Vec<Value> = (0..choice_count).map(|index| json!({"id": choice(edit, index), "text": "Topic"})).collect();
                let questions = ["next", "last"].map(|id| json!({"id": id, "type": "one", "title": "Topic?", "choices": choices}));
                let poll = json!({"kind": "survey", "questions": questions});
                assert!(matches!(put(harness, spec("nps", &poll)), CampaignReply::Created(_) | CampaignReply::Changed(_)));
            }
        });
        let query = TargetingQuery::History(HistoryQuery::Layouts(1));
        let TargetingReply::History(HistoryReply::Layouts(layouts)) = harness.ledger.query_targeting(&query, LedgerTime(0)) else {
            panic!("the reply has layouts")
        };
        let labels = layouts.pair().0.questions.remove(0).labels;
        assert!(kept.contains(&(labels.len() / choice_count)), "{} labels", labels.len());
        assert_eq!([&labels[0].key, &labels[labels.len() - choice_count].key], [&choice(0, 0), &choice(edit_count - 1, 0)]);
    }
}

#[test]
fn rule_version_8_limits_layouts_but_not_texts_and_drafts() {
    let mut harness = Harness::with_version(Version::EIGHTH, Settings::default());
    let with_button = |number: usize| spec("nps", &modal(&number.to_string()));
    for number in 100..200 {
        let mut draft = with_button(number);
        draft.options.is_draft = true;
        assert_ne!(put(&mut harness, draft), CampaignReply::TooManyLayouts);
    }
    (0..LAYOUTS_MAX).for_each(|number| assert!(matches!(put(&mut harness, with_button(number)), CampaignReply::Changed(_))));
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert_eq!(put(&mut harness, with_button(LAYOUTS_MAX)), CampaignReply::TooManyLayouts);
    let mut retitled = modal("0");
    retitled["title"] = json!("Another title");
    assert!(matches!(put(&mut harness, spec("nps", &retitled)), CampaignReply::Changed(_)));

    change(&mut harness, id(), Change::TakeBack);
    assert_eq!(revisions(&harness.ledger, 1).len(), REVISIONS_MAX);
    assert!(matches!(put(&mut harness, with_button(LAYOUTS_MAX)), CampaignReply::Created(_)));
    assert!(revisions(&harness.ledger, 1).is_empty());
}

#[test]
fn retried_edit_neither_fails_nor_overwrites_a_later_one() {
    let mut harness = Harness::new();
    let edit = |id: u64, precondition| Change::Edit(Box::new(Edit { precondition, ..edit_by_hand(id, id) }));
    let (create, update) = (edit(1, Precondition::Missing), edit(2, Precondition::Unchanged(vec![(1, 1)])));
    for step in [create.clone(), update.clone(), edit(3, Precondition::None)] {
        change(&mut harness, id(), step);
    }
    harness.ledger = restored(&snapshot_chunks(&harness.ledger)).unwrap();
    assert!(matches!(change(&mut harness, id(), create), CampaignReply::Created(campaign) if campaign.revision == 3));
    assert!(matches!(change(&mut harness, id(), update), CampaignReply::Same(campaign) if campaign.revision == 3));
    assert_eq!(change(&mut harness, id(), edit(4, Precondition::Unchanged(vec![(1, 1)]))), CampaignReply::PreconditionFailed);
}

#[test]
fn applied_revision_follows_only_edits_from_a_file() {
    let mut harness = Harness::new();
    let from_file = |id: u64, payload: u64| Edit { is_from_file: true, ..edit_by_hand(id, payload) };
    for (edit, expected) in [
        (edit_by_hand(1, 1), None),
        (from_file(2, 2), Some(2)),
        (edit_by_hand(3, 3), Some(2)),
        // A retry, and a rejected edit.
        (from_file(2, 2), Some(2)),
        (Edit { precondition: Precondition::Missing, ..from_file(4, 3) }, Some(2)),
        // The file has taken over the edit.
        (from_file(5, 3), Some(3)),
    ] {
        change(&mut harness, id(), Change::Edit(Box::new(edit)));
        assert_eq!(applied(&harness), AppliedState { revision: expected, was_deleted: false });
    }
}

#[test]
fn deleted_id_is_known_after_its_removal_and_reuse() {
    let mut harness = Harness::new();
    let deleted = AppliedState { revision: None, was_deleted: true };
    change(&mut harness, id(), Change::Edit(Box::new(Edit { is_from_file: true, ..edit_by_hand(1, 1) })));
    change(&mut harness, id(), Change::TakeBack);
    assert_eq!(applied(&harness), deleted);
    harness.apply(Command::DropCampaign { id: id(), number: 1 });
    assert_eq!(applied(&harness), deleted);
    put(&mut harness, spec("nps", &json!(1)));
    assert_eq!(applied(&harness), deleted);
}

#[test]
fn rules_of_0_8_0_record_no_files() {
    let command = |edit: Edit| Command::ChangeCampaign { id: id(), change: Change::Edit(Box::new(edit)) };
    assert_eq!(command(edit_by_hand(1, 1)).version(), Version::OLDEST_SERVED);
    assert!(command(Edit { is_from_file: true, ..edit_by_hand(1, 1) }).version() > Version::OLDEST_SERVED);

    let mut harness = Harness::with_version(Version::OLDEST_SERVED, Settings::default());
    harness.apply(command(edit_by_hand(1, 1)));
    change(&mut harness, id(), Change::TakeBack);
    harness.apply(Command::DropCampaign { id: id(), number: 1 });
    assert!(!applied(&harness).was_deleted);
}

#[test]
fn history_starts_with_the_revision_from_before_the_upgrade() {
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    put(&mut harness, spec("nps", &json!(1)));
    put(&mut harness, spec("nps", &json!(2)));
    assert!(revisions(&harness.ledger, 1).is_empty());
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    put(&mut harness, spec("nps", &json!(3)));
    assert_eq!(revisions(&harness.ledger, 1).iter().map(|saved| saved.revision).collect::<Vec<_>>(), [3, 2]);
}

#[test]
fn buttons_are_paired_by_id_then_text_then_position() {
    // The revisions, and the keys under which the buttons of the first one are reported.
    for (history, expected) in [
        ("Yes,No > No,Yes", json!([2, 1])),
        ("Yes,No > Sure,No", json!([1, 2])),
        ("Yes,No > No,Later", json!(["Yes", 1])),
        ("Yes,No > No > Later,No", json!(["Yes", 2])),
        ("Yes,No > No > Yes,No", json!([1, 2])),
        ("Yes,No > Sure,No > No,Sure", json!([2, 1])),
        ("a:Yes,b:No > b:Yes,a:No", json!([2, 1])),
        ("a:Yes,b:No > c:Maybe,b:No", json!(["a", 2])),
        ("a:Yes,b:No > b:No > a:Later,b:No", json!(["a", 2])),
        ("Yes,No > a:Sure,b:No", json!([1, 2])),
        ("OK,OK > OK", json!([1, "OK"])),
        ("OK,OK > OK,OK > Later,OK", json!([1, 2])),
        ("1,2 > 2", json!(["1@1", 1])),
    ] {
        let mut layouts = Layouts::default();
        for (buttons, revision) in history.split(" > ").zip(1..) {
            layouts.record(&payload(&modal(buttons)), revision, LedgerTime(revision));
        }
        let (map, record) = (layouts.pair().0, ResponseRecord::new(State::Completed, LedgerTime(0)));
        let key = |button: u8| {
            let data = json!({"button": button}).to_string();
            serde_json::from_slice::<Value>(&map.with_current_keys(&(&record).into(), data.as_bytes())).unwrap()["button"].take()
        };
        assert_eq!(json!([key(1), key(2)]), expected, "{history}");
    }
}

#[test]
fn variant_buttons_are_paired_with_the_campaigns_own() {
    // Each revision's own buttons and its variant's, and the keys of the variant's first two in the last revision.
    for (history, expected) in [
        ("Yes,No/No,Yes", json!([2, 1])),
        ("a:Yes,b:No/b:Nope,a:Sure", json!([2, 1])),
        ("a:Yes,b:No/c:Sure,d:Nope", json!([1, 2])),
        ("Yes/Yes,Later", json!([1, 2])),
        ("Yes/Later,Yes", json!(["Later", 1])),
        ("Yes,No/Sure,Nope > Yes,No/Nope,Sure", json!([2, 1])),
        ("Yes,No/Sure,Nope > No,Yes/Sure,Nope", json!([2, 1])),
        ("Yes,No/Yes,No > No,Yes/Yes,No", json!([2, 1])),
        ("Yes/Later,Yes > Yes,Later/Later,Yes", json!([2, 1])),
    ] {
        let (mut layouts, id) = (Layouts::default(), VariantId::parse("b").unwrap());
        for (buttons, revision) in history.split(" > ").zip(1..) {
            let (own, other) = buttons.split_once('/').unwrap();
            let mut spec = spec("nps", &modal(own));
            spec.options.variants = vec![Variant { id: id.clone(), weight: 1, payload: Some(payload(&modal(other))), is_control: false }];
            layouts.record_spec(&spec, revision, LedgerTime(revision));
        }
        let (map, origin) = (layouts.pair().0, Origin::new(2, Some(id)));
        let key = |button: u8| {
            let data = json!({"button": button}).to_string();
            serde_json::from_slice::<Value>(&map.with_current_keys(&origin, data.as_bytes())).unwrap()["button"].take()
        };
        assert_eq!(json!([key(1), key(2)]), expected, "{history}");
    }
}
