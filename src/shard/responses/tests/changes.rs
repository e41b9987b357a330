//! A reader of the feed of changes keeps an exact copy, whichever replica it reads.

use std::collections::BTreeMap;

use super::{Replica, survey, user};
use crate::ledger::model::limits::{HashKey, Settings};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::responses::feed::{CURSOR_LIFETIME, FeedChange, FeedKey, ShardCursor};
use crate::ledger::{Command, Ledger};
use crate::shard::responses::tombstones::TOMBSTONES;
use crate::shard::state::content::{Content as _, DetachedState};

/// The time of every command.
const NOW: LedgerTime = LedgerTime(1_000);

/// A reader's copy of the responses.
#[derive(Clone, Default)]
struct Mirror {
    rows: BTreeMap<FeedKey, String>,
    cursor: Option<ShardCursor>,
}

impl Mirror {
    fn of(replica: &Replica) -> Mirror {
        let mut mirror = Mirror::default();
        mirror.pull(replica).unwrap();
        mirror
    }

    /// Applies the next change, and returns the number of changes and whether more follow. `None` means expired.
    fn pull_one(&mut self, replica: &Replica) -> Option<(usize, bool)> {
        let page = replica.store.changes(self.cursor, 1).unwrap()?;
        for change in &page.changes {
            match change {
                FeedChange::Put { key, response, .. } => {
                    let data = String::from_utf8_lossy(&response.record.data.as_ref().unwrap().0);
                    self.rows.insert(*key, format!("{} {data}", response.key.user))
                }
                FeedChange::Delete { key } => self.rows.remove(key),
            };
        }
        self.cursor = Some(page.next);
        Some((page.changes.len(), page.has_more))
    }

    /// Applies all changes, checks that the copy then equals the store, and returns their number.
    #[track_caller]
    fn pull(&mut self, replica: &Replica) -> Option<usize> {
        let (mut total, mut has_more) = (0, true);
        while has_more {
            let count;
            (count, has_more) = self.pull_one(replica)?;
            total += count;
        }
        let mut rows: Vec<String> = self.rows.values().cloned().collect();
        rows.sort();
        assert_eq!(rows, replica.answers());
        Some(total)
    }
}

impl Replica {
    fn with_answers(names: &[&str]) -> Replica {
        let mut replica = Replica::with_survey(None);
        names.iter().for_each(|name| replica.answer(name, "1"));
        replica
    }

    fn erase(&mut self, name: &str) {
        self.apply(Command::Forget { user: user(name) });
    }

    /// Applies a takeover. `key` stands for the random key of its proposal.
    fn take_over(&mut self, key: u8) {
        let settings = self.cell.read(|ledger| ledger.settings().clone());
        self.apply(Command::take_over(Settings { hash_key: HashKey([key; 16]), ..settings }));
    }

    fn replay(&mut self, commands: &[Command]) {
        commands.iter().for_each(|command| drop(self.apply(command.clone())));
    }

    /// Returns a new replica with the current responses, and a snapshot that was taken earlier.
    fn copy(&self, snapshot: Ledger) -> Replica {
        let receiver = Replica::open(Ledger::default(), None).unwrap();
        receiver.store.install(&snapshot, &mut &self.section()[..]).unwrap();
        receiver.cell.replace(DetachedState::Ledger(Box::new(snapshot))).unwrap();
        receiver
    }

    fn tombstone_count(&self) -> usize {
        self.store.scan_table(TOMBSTONES, None).count()
    }
}

#[test]
fn reader_gets_only_the_last_change_of_each_response() {
    let folder = tempfile::tempdir().unwrap();
    for folder in [None, Some(folder.path().join("responses"))] {
        let mut replica = Replica::with_survey(folder.as_deref());
        let mut mirror = Mirror::of(&replica);
        assert!(!replica.store.is_used(), "a read must not create files");
        ["ann", "bob", "cat"].iter().for_each(|name| replica.answer(name, "1"));
        assert_eq!([mirror.pull(&replica), mirror.pull(&replica)], [Some(3), Some(0)]);

        replica.answer("bob", "2");
        replica.answer("bob", "3");
        replica.erase("ann");
        assert_eq!(mirror.pull(&replica), Some(2));
        assert_eq!(Mirror::default().pull(&replica), Some(2), "a new reader needs no earlier deletions");

        replica.apply(Command::DropCampaign { id: survey(), number: 1 });
        assert_eq!(mirror.pull(&replica), Some(2));
        assert!(mirror.rows.is_empty());
    }
}

#[test]
fn responses_from_earlier_rules_are_in_the_feed() {
    let mut replica = Replica::with_rules(None, Version::OLDEST_SERVED);
    ["ann", "bob", "cat", "dan", "eve"].iter().for_each(|name| replica.answer(name, "1"));
    replica.erase("eve");
    replica.store.tidy(NOW).unwrap();
    assert_eq!(replica.tombstone_count(), 0, "an old release would take a tombstone for a record");

    replica.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    let mut mirror = Mirror::default();
    assert_eq!(mirror.pull_one(&replica), Some((1, true)));
    replica.erase("ann");
    replica.answer("bob", "2");
    mirror.pull(&replica.copy(replica.ledger())).unwrap();
    assert_eq!(mirror.rows.len(), 3);
}

#[test]
fn cursor_works_on_a_replica_whose_copy_was_newer_than_its_snapshot() {
    let mut sender = Replica::with_answers(&["ann", "bob", "cat", "dan"]);
    let early = Mirror::of(&sender);
    sender.erase("ann");
    let (snapshot, covered) = (sender.ledger(), sender.log.len());
    sender.erase("bob");
    sender.answer("cat", "2");
    let late = Mirror::of(&sender);
    sender.answer("cat", "3");
    let mut receiver = sender.copy(snapshot);
    sender.erase("dan");
    receiver.replay(&sender.log[covered..]);

    assert_eq!(receiver.digest(), sender.digest());
    assert_eq!([early, late].map(|mut mirror| mirror.pull(&receiver)), [Some(4), Some(2)]);
}

#[test]
fn copy_has_the_tombstones_of_a_campaign_that_is_not_removed_yet() {
    let mut sender = Replica::with_answers(&["ann", "bob"]);
    let mut mirror = Mirror::of(&sender);
    sender.apply(Command::DropCampaign { id: survey(), number: 1 });
    let receiver = sender.copy(sender.ledger());
    assert_eq!(mirror.pull_one(&receiver), Some((1, true)));
    assert_eq!(mirror.pull(&sender), Some(1));
}

#[test]
fn unfinished_removal_of_a_campaign_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("responses");
    let mut before = Replica::with_survey(Some(&path));
    ["ann", "bob"].iter().for_each(|name| before.answer(name, "1"));
    let mut mirror = Mirror::of(&before);
    before.apply(Command::DropCampaign { id: survey(), number: 1 });
    before.store.flush().unwrap();
    let snapshot = before.ledger();
    drop(before);
    assert_eq!(mirror.pull(&Replica::open(snapshot, Some(&path)).unwrap()), Some(2));
}

#[test]
fn interrupted_copy_expires_the_cursors_that_could_miss_a_deletion() {
    let mut sender = Replica::with_answers(&["ann", "bob"]);
    let mut receiver = Replica::open(Ledger::default(), None).unwrap();
    receiver.replay(&sender.log);
    let (mut mirror, covered) = (Mirror::of(&sender), sender.log.len());
    sender.erase("ann");
    let section = sender.section();
    assert!(receiver.store.install(&sender.ledger(), &mut &section[..section.len() - 1]).is_err());
    receiver.replay(&sender.log[covered..]);
    assert_eq!(mirror.pull(&receiver), None);
    assert_eq!(Mirror::of(&receiver).pull(&receiver), Some(0));
}

#[test]
fn restored_store_lists_the_responses_that_were_newer_than_its_snapshot() {
    let mut source = Replica::with_answers(&["ann", "bob"]);
    let snapshot = source.ledger();
    source.answer("cat", "1");
    source.erase("ann");
    let restored = Replica::open(Ledger::default(), None).unwrap();
    restored.store.restore(&snapshot, &mut &source.section()[..]).unwrap();
    restored.cell.replace(DetachedState::Ledger(Box::new(snapshot))).unwrap();
    assert_eq!(Mirror::default().pull(&restored), Some(2));
    assert_eq!(restored.tombstone_count(), 0, "the deletion's number will be used again");
}

#[test]
fn cursor_survives_takeovers_but_not_a_rollback() {
    let mut original = Replica::with_survey(None);
    // The ledger keeps this key.
    original.take_over(1);
    original.answer("ann", "1");
    let before_copy = Mirror::of(&original);
    let mut copy = Replica::open(Ledger::default(), None).unwrap();
    copy.replay(&original.log);

    original.take_over(2);
    let unchanged_since_copy = Mirror::of(&original);
    original.answer("bob", "1");
    let mut after_copy = Mirror::of(&original);
    copy.take_over(3);
    for name in ["cat", "dan", "eve"] {
        assert_eq!(after_copy.clone().pull(&copy), None);
        for (replica, key) in [(&mut original, 4), (&mut copy, 5)] {
            replica.answer(name, "1");
            replica.take_over(key);
        }
    }
    assert_eq!([before_copy, unchanged_since_copy].map(|mut mirror| mirror.pull(&copy)), [Some(3), Some(3)]);
    assert_eq!(after_copy.pull(&original), Some(3));
}

#[test]
fn tombstones_name_no_user_and_are_freed() {
    let mut replica = Replica::with_answers(&["erased-ann", "erased-bob", "cat"]);
    let first = Mirror::of(&replica);
    replica.erase("erased-ann");
    let second = Mirror::of(&replica);
    replica.erase("erased-bob");
    let mut current = Mirror::of(&replica);
    for pair in replica.store.scan_table(&[], None) {
        let (key, value) = pair.unwrap();
        assert!(!String::from_utf8_lossy(&[key.to_vec(), value.to_vec()].concat()).contains("erased"));
    }
    replica.store.tidy(NOW.plus(CURSOR_LIFETIME)).unwrap();
    assert_eq!(first.clone().pull(&replica), Some(2));

    replica.store.free_tombstones(NOW, 1).unwrap();
    for replica in [&replica, &replica.copy(replica.ledger())] {
        assert_eq!([first.clone().pull(replica), second.clone().pull(replica)], [None, Some(1)]);
    }
    replica.store.tidy(NOW.plus(Millis(2 * CURSOR_LIFETIME.0))).unwrap();
    assert_eq!(replica.tombstone_count(), 0);
    assert_eq!([second.clone().pull(&replica), current.pull(&replica)], [None, Some(0)]);
}
