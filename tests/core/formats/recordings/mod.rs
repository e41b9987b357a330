//! Replays recorded command sequences, to prove that the released rules have not changed. See `README.md`.

mod digest;
pub mod record;

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Ledger};
use serde::{Deserialize, Serialize};

use self::digest::{Level, SUBJECTS};
use crate::harness::RELEASED_VERSIONS;

/// The reads among [`SUBJECTS`] that were changed on purpose, and are no longer compared.
const CHANGED_READS: &[&str] = &["explanations"];

/// The subjects that are compared under rules that only replay. No client or other node sees their replies and reads.
const REPLAYED_SUBJECTS: &[&str] = &["effects", "storage effects", "snapshot", "due time"];

fn is_compared(subject: &str, version: Version) -> bool {
    if version < Version::OLDEST_SERVED {
        return REPLAYED_SUBJECTS.contains(&subject);
    }
    // The replay compares the command's bytes instead. Recorded digests also cover its forms for older nodes.
    subject != "encoding" && !CHANGED_READS.contains(&subject)
}

/// The commands of one ledger, which begins empty.
#[derive(Serialize, Deserialize)]
struct Sequence {
    name: String,
    entries: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    at: LedgerTime,
    /// In the log's encoding.
    command: Bytes,
    level: Level,
    digests: Vec<u32>,
}

impl Sequence {
    /// Returns an error that describes the first command whose results differ from the recording.
    fn replay(&self) -> Result<(), String> {
        let mut ledger = Ledger::default();
        for (index, entry) in self.entries.iter().enumerate() {
            let Version(version) = ledger.settings().version;
            entry.replay(&mut ledger).map_err(|problem| {
                format!("{}: command {index} under rules {version} {problem}\n    at {}: {:?}", self.name, entry.at.0, entry.decode())
            })?;
        }
        Ok(())
    }
}

impl Entry {
    fn decode(&self) -> Option<Command> {
        postcard::from_bytes(&self.command).ok()
    }

    fn replay(&self, ledger: &mut Ledger) -> Result<(), String> {
        let command = self.decode().ok_or("cannot be decoded")?;
        if postcard::to_vec(&command).unwrap() != self.command {
            return Err("differs in: encoding".to_owned());
        }
        let digests = catch_unwind(AssertUnwindSafe(|| digest::apply(ledger, command, self.at, self.level))).map_err(|_| "panics")?;
        let differing = (0..self.digests.len()).filter(|index| digests.get(*index) != self.digests.get(*index));
        let version = ledger.settings().version;
        let subjects = Vec::from_iter(differing.map(|index| SUBJECTS[index]).filter(|subject| is_compared(subject, version)));
        if subjects.is_empty() { Ok(()) } else { Err(format!("differs in: {}", subjects.join(", "))) }
    }
}

/// Returns this file's folder. `file!` is relative to the package, which is the working directory of a test.
fn folder() -> &'static Path {
    Path::new(file!()).parent().unwrap()
}

fn path_of(Version(version): Version) -> PathBuf {
    folder().join(format!("rules-{version}.bin"))
}

fn sorted_paths(folder: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::from_iter(fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()));
    paths.sort();
    paths
}

fn read(path: &Path) -> Vec<Sequence> {
    postcard::from_bytes(&lz4_flex::block::decompress_size_prepended(&fs::read(path).unwrap()).unwrap()).unwrap()
}

/// Fails with the difference in the shortest sequence, which is the easiest to debug.
fn replay_file(path: &Path) {
    let mut sequences = read(path);
    sequences.sort_by_key(|sequence| sequence.entries.len());
    for sequence in &sequences {
        if let Err(difference) = sequence.replay() {
            for (index, entry) in sequence.entries.iter().enumerate().take(150) {
                println!("{} #{index} at {}: {:?}", sequence.name, entry.at.0, entry.decode());
            }
            panic!("{}: {difference}\nhint: recorded rules are frozen, so put the change behind a new rule version", path.display());
        }
    }
}

#[test]
fn recorded_rules_are_unchanged() {
    if let Ok(name) = std::env::var("ENGAGE_RECORDING") {
        record::save(&name);
    }
    let paths = sorted_paths(folder());
    for version in RELEASED_VERSIONS {
        assert!(paths.contains(&path_of(*version)), "{version:?} has no recording");
    }
    std::thread::scope(|scope| {
        for path in paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "bin")) {
            scope.spawn(|| replay_file(path));
        }
    });
}

#[test]
fn replay_names_the_first_differing_command() {
    let mut sequence = record::record("idle".to_owned(), &vec![(LedgerTime(1), Command::Advance); 4]);
    assert_eq!(sequence.replay(), Ok(()));
    sequence.entries[2].at = LedgerTime(2);
    assert_eq!(sequence.replay().unwrap_err(), "idle: command 2 under rules 1 differs in: snapshot\n    at 2: Some(Advance)");
}
