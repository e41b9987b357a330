//! A response store stays in step with its ledger through crashes and copies.

mod changes;

use std::io::Read as _;
use std::path::Path;
use std::sync::Arc;

use tokio::sync::watch;

use super::ResponseStore;
use crate::ledger::campaign::{Audience, CampaignSpec, Change};
use crate::ledger::model::command::{Ack, Attach, By};
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::{Engagement, Payload, SettleOn};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, UserId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::responses::query::{ResponseQuery, ResponseReply, TimeRange};
use crate::ledger::responses::rows::RowQuery;
use crate::ledger::responses::summary::SummarySpec;
use crate::ledger::{Applied, Command, Ledger};
use crate::shard::error::is_damage;
use crate::shard::files;
use crate::shard::state::content::{Content, DetachedState, Proposed};
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{Batch, Data, Replies};

/// A ledger with its store, and the commands that it has applied.
struct Replica {
    cell: Arc<LedgerCell>,
    store: Arc<ResponseStore>,
    log: Vec<Command>,
}

fn survey() -> EngagementId {
    EngagementId::parse("nps").unwrap()
}

fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

impl Replica {
    fn open(ledger: Ledger, folder: Option<&Path>) -> std::io::Result<Replica> {
        let cell = Arc::new(LedgerCell::new(Arc::new(watch::Sender::new(0))));
        cell.replace(DetachedState::Ledger(Box::new(ledger)))?;
        Ok(Replica { store: Arc::new(ResponseStore::open(cell.clone(), folder.map(Path::to_owned))?), cell, log: Vec::new() })
    }

    fn with_survey(folder: Option<&Path>) -> Replica {
        Replica::with_rules(folder, Version::NEWEST)
    }

    fn with_rules(folder: Option<&Path>, version: Version) -> Replica {
        let mut replica = Replica::open(Ledger::default(), folder).unwrap();
        replica.apply(Command::take_over(Settings { version, ..Settings::default() }));
        let engagement = Engagement {
            steps: 2,
            settle_on: SettleOn::Completed,
            window: Some(Millis(60_000)),
            ..Engagement::new(survey(), Payload("{}".into()))
        };
        let spec = CampaignSpec::new(engagement, Audience::Everyone);
        replica.apply(Command::ChangeCampaign { id: survey(), change: Change::Put(Box::new(spec)) });
        replica
    }

    fn apply(&mut self, command: Command) -> Applied {
        self.log.push(command.clone());
        let batch = Batch { at: LedgerTime(1_000), commands: Arc::new(vec![command]) };
        let Replies::Applied(mut applied) = self.cell.apply(Data::Commands(batch), Proposed::Elsewhere).unwrap() else { panic!() };
        self.store.catch_up().unwrap();
        applied.remove(0)
    }

    /// Answers the first question.
    fn answer(&mut self, name: &str, data: &str) {
        let device = DeviceId::parse("phone").unwrap();
        let attach = Attach::new(device.clone(), ConnectionId { edge: EdgeId(1), number: self.log.len() as u64 });
        let effects = self.apply(Command::Attach { user: user(name), attach }).effects;
        let window = effects.iter().find_map(|effect| if let Action::Offer(offer) = &effect.action { Some(offer.window) } else { None });
        let ack = Ack::new(survey(), window.unwrap(), 1, Some(Payload(data.to_owned().into())));
        self.apply(Command::Ack { user: user(name), by: By::posted(device), ack });
    }

    fn ledger(&self) -> Ledger {
        self.cell.read(Ledger::clone)
    }

    fn answers(&self) -> Vec<String> {
        let (mut answers, mut after) = (Vec::new(), None);
        loop {
            let query = ResponseQuery::Campaign { campaign: 1, range: TimeRange::default(), after };
            let ResponseReply::Page { responses, next } = self.store.query(&query).unwrap() else { panic!() };
            answers.extend(
                responses.into_iter().map(|one| format!("{} {}", one.key.user, String::from_utf8_lossy(&one.record.data.unwrap().0))),
            );
            if next.is_none() {
                return answers;
            }
            after = next;
        }
    }

    fn digest(&self) -> u64 {
        self.store.digest_with(|| Some(())).unwrap().1
    }

    fn section(&self) -> Vec<u8> {
        let mut section = Vec::new();
        self.store.section().unwrap().read_to_end(&mut section).unwrap();
        section
    }
}

#[test]
fn pages_cover_every_response_once() {
    let folder = tempfile::tempdir().unwrap();
    for folder in [None, Some(folder.path().join("responses"))] {
        let mut replica = Replica::with_survey(folder.as_deref());
        let expected: Vec<String> = (100..400).map(|number| format!("{number} {}", "7".repeat(4_000))).collect();
        expected.iter().filter_map(|line| line.split_once(' ')).for_each(|(name, data)| replica.answer(name, data));
        assert!(replica.answers() == expected);
    }
}

#[test]
fn rows_cover_every_response_once_in_limited_replies() {
    let mut replica = Replica::with_survey(None);
    let expected: Vec<String> = (100..400).map(|number| format!("{number}{}", "7".repeat(4_000))).collect();
    expected.iter().for_each(|value| replica.answer(&value[..3], &format!(r#"{{"$lang":"{value}"}}"#)));
    let spec = SummarySpec { campaign: 1, by: Some("$lang".to_owned()), ..SummarySpec::default() };
    let mut values: Vec<String> = Vec::new();
    let mut after = None;
    loop {
        let reply = replica.store.query(&ResponseQuery::Rows(Box::new(RowQuery::new(spec.clone(), None, after)))).unwrap();
        let encoded = postcard::to_vec(&reply).unwrap();
        assert!(encoded.len() < 600 * 1024, "{} bytes", encoded.len());
        let ResponseReply::Rows { rows, next, .. } = postcard::from_bytes::<ResponseReply>(&encoded).unwrap() else { panic!() };
        values.extend(rows.into_iter().flat_map(|row| row.values).flatten());
        if next.is_none() {
            break;
        }
        after = next;
    }
    assert!(values == expected);
}

#[test]
fn replay_after_a_crash_restores_the_store() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("responses");
    let mut before = Replica::with_survey(Some(&path));
    before.answer("ann", "1");
    let (snapshot, covered) = (before.ledger(), before.log.len());
    before.answer("bob", "2");
    before.store.flush().unwrap();
    before.answer("ann", "3");
    let (digest, log) = (before.digest(), before.log.split_off(covered));
    drop(before);

    let mut after = Replica::open(snapshot, Some(&path)).unwrap();
    assert_eq!(after.answers(), ["ann 1", "bob 2"]);
    log.into_iter().for_each(|command| drop(after.apply(command)));
    assert_eq!((after.answers(), after.digest()), (vec!["ann 3".to_owned(), "bob 2".to_owned()], digest));
    let error = Replica::open(after.ledger(), Some(&path)).err().expect("the store lacks the last change");
    assert_eq!(error.kind(), std::io::ErrorKind::InvalidData);
}

#[test]
fn copy_newer_than_its_snapshot_converges() {
    let mut sender = Replica::with_survey(None);
    ["ann", "bob", "cat"].iter().for_each(|name| sender.answer(name, "1"));
    let mut receiver = Replica::open(Ledger::default(), None).unwrap();
    sender.log.iter().for_each(|command| drop(receiver.apply(command.clone())));
    sender.apply(Command::Forget { user: user("ann") });
    sender.answer("bob", "2");
    let (snapshot, covered) = (sender.ledger(), sender.log.len());
    sender.answer("dan", "3");
    sender.apply(Command::Forget { user: user("cat") });
    let section = sender.section();

    for length in [0, 3, section.len() - 1] {
        assert!(receiver.store.install(&snapshot, &mut &section[..length]).is_err(), "cut at {length}");
    }
    receiver.store.install(&snapshot, &mut &section[..]).unwrap();
    receiver.cell.replace(DetachedState::Ledger(Box::new(snapshot))).unwrap();
    sender.log[covered..].iter().for_each(|command| drop(receiver.apply(command.clone())));
    assert_eq!(receiver.answers(), ["bob 2", "dan 3"]);
    assert_eq!(receiver.store.query(&ResponseQuery::Usage).unwrap(), sender.store.query(&ResponseQuery::Usage).unwrap());
}

#[test]
fn store_that_missed_a_change_stays_failed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("responses");
    let mut source = Replica::with_survey(None);
    source.answer("ann", "1");
    let replica = Replica::open(Ledger::default(), Some(&path)).unwrap();
    replica.cell.apply(Data::Commands(Batch { at: LedgerTime(1_000), commands: Arc::new(source.log) }), Proposed::Elsewhere).unwrap();
    std::fs::write(&path, "not a folder").unwrap();
    assert!(replica.store.catch_up().is_err());
    std::fs::remove_file(&path).unwrap();
    assert!(replica.store.catch_up().is_err() && replica.store.flush().is_err() && replica.store.query(&ResponseQuery::Usage).is_err());
}

#[test]
fn dropped_campaign_is_removed_in_the_background() {
    let mut replica = Replica::with_survey(None);
    replica.answer("ann", "1");
    replica.apply(Command::DropCampaign { id: survey(), number: 1 });
    assert_eq!((replica.digest(), replica.answers().len()), (0, 1));
    replica.store.tidy(LedgerTime(1_000)).unwrap();
    assert_eq!(replica.answers().len(), 0);
}

#[test]
fn frozen_section_ignores_later_changes() {
    let folder = tempfile::tempdir().unwrap();
    let mut sender = Replica::with_survey(Some(&folder.path().join("responses")));
    ["ann", "bob"].iter().for_each(|name| sender.answer(name, "1"));
    let (snapshot, mut section) = (sender.ledger(), sender.store.frozen_section().unwrap().unwrap());
    sender.answer("cat", "2");
    sender.apply(Command::Forget { user: user("ann") });
    sender.store.rewrite().unwrap();

    let receiver = Replica::open(Ledger::default(), None).unwrap();
    receiver.store.install(&snapshot, &mut section).unwrap();
    assert_eq!(receiver.answers(), ["ann 1", "bob 1"]);
}

#[test]
fn index_finds_records_from_before_and_after_it_was_built() {
    let mut replica = Replica::with_survey(None);
    ["ann", "anna"].iter().for_each(|name| replica.answer(name, "1"));
    replica.store.tidy(LedgerTime(1_000)).unwrap();
    assert!(matches!(replica.store.totals().index, super::index::Index::Complete));
    replica.answer("bob", "2");
    ["ann", "bob"].iter().for_each(|name| drop(replica.apply(Command::Forget { user: user(name) })));
    assert_eq!(replica.answers(), ["anna 1"]);
    assert_eq!(replica.store.table_for_writing().unwrap().scan(&[super::index::INDEX], None).count(), 1);
}

#[test]
fn every_flipped_bit_is_detected() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("responses");
    let mut replica = Replica::with_survey(Some(&path));
    (0..20).for_each(|number| replica.answer(&format!("user-{number}"), "1"));
    replica.store.flush().unwrap();
    let ledger = replica.ledger();
    drop(replica);
    // Opening removes the old manifests.
    drop(Replica::open(ledger.clone(), Some(&path)).unwrap());
    let listed = [path.clone(), path.join("tables")].into_iter().flat_map(|folder| std::fs::read_dir(folder).unwrap());
    let files: Vec<_> = listed.map(|entry| entry.unwrap().path()).filter(|file| file.is_file()).collect();
    assert_eq!(files.len(), 3, "{files:?}");
    for file in files {
        let bytes = std::fs::read(&file).unwrap();
        // The last byte of `current` is never read.
        for position in (0..bytes.len() - 1).step_by(7) {
            let mut flipped = bytes.clone();
            flipped[position] ^= 1 << (position % 8);
            std::fs::write(&file, flipped).unwrap();
            match Replica::open(ledger.clone(), Some(&path)) {
                Ok(Replica { store, .. }) => {
                    store.files().into_iter().for_each(|file| _ = store.verify(file).unwrap());
                    assert!(store.damage().is_some_and(|damage| damage.contains(file.to_str().unwrap())), "{file:?} at {position}");
                }
                Err(error) => assert!(is_damage(&error), "{file:?} at {position}: {error}"),
            }
            files::remove(&path.join("damaged")).unwrap();
        }
        std::fs::write(&file, bytes).unwrap();
    }
}
