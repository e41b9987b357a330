//! Adds a recording: captures the commands of other tests, and saves them with their digests. See `README.md`.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::LazyLock;

use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Ledger};
use xxhash_rust::xxh3::xxh3_64;

use super::digest::{self, Level};
use super::{Entry, Sequence, folder, path_of, read, sorted_paths};

type TimedCommand = (LedgerTime, Command);

static CAPTURE_FOLDER: LazyLock<Option<PathBuf>> = LazyLock::new(|| std::env::var_os("ENGAGE_CAPTURE").map(PathBuf::from));

/// Collects a ledger's commands if `ENGAGE_CAPTURE` names a folder, and writes them to a file there when it is dropped.
#[derive(Default)]
pub struct Capture(Vec<TimedCommand>);

impl Capture {
    pub fn push(&mut self, at: LedgerTime, command: &Command) {
        if CAPTURE_FOLDER.is_some() {
            self.0.push((at, command.clone()));
        }
    }
}

impl Drop for Capture {
    fn drop(&mut self) {
        if !self.0.is_empty() && !std::thread::panicking() {
            write_capture(std::thread::current().name().and_then(|test| test.rsplit("::").next()).unwrap_or("unnamed"), &self.0);
        }
    }
}

fn capture_folder() -> &'static PathBuf {
    CAPTURE_FOLDER.as_ref().expect("ENGAGE_CAPTURE must name a folder")
}

fn write_capture(name: &str, commands: &[TimedCommand]) {
    let bytes = postcard::to_vec(commands).unwrap();
    fs::write(capture_folder().join(format!("{name}-{:08x}", xxh3_64(&bytes) as u32)), bytes).unwrap();
}

pub(super) fn record(name: String, commands: &[TimedCommand]) -> Sequence {
    let mut ledger = Ledger::default();
    let entries = commands.iter().enumerate().map(|(index, (at, command))| {
        let level = Level::choose(index, commands.len());
        let digests = digest::apply(&mut ledger, command.clone(), *at, level);
        Entry { at: *at, command: postcard::to_vec(command).unwrap().into(), level, digests }
    });
    Sequence { entries: entries.collect(), name }
}

fn settings_of((_, command): &mut TimedCommand) -> Option<&mut Settings> {
    match command {
        Command::Takeover { settings, .. } | Command::Upgrade { settings } => Some(settings),
        _ => None,
    }
}

/// Captures the previous rule version's sequences under the newest rules, and every eighth also with an upgrade midway.
fn capture_previous_recording() {
    let previous = Version(Version::NEWEST.0 - 1);
    for (index, Sequence { name, entries }) in read(&path_of(previous)).into_iter().enumerate() {
        let mut commands = Vec::from_iter(entries.iter().map(|entry| (entry.at, entry.decode().unwrap())));
        let (before, after) = commands.split_at_mut(entries.len() / 2);
        if index.is_multiple_of(8)
            && let Some(settings) = before.iter_mut().rev().find_map(settings_of)
        {
            let upgrade = Command::Upgrade { settings: Settings { version: Version::NEWEST, ..settings.clone() } };
            write_capture(&name, &[&*before, &[(after[0].0, upgrade)], &*after].concat());
        }
        for settings in commands.iter_mut().filter_map(settings_of).filter(|settings| settings.version == previous) {
            settings.version = Version::NEWEST;
        }
        write_capture(&name, &commands);
    }
}

/// Saves the captured commands. The first recording of the newest rules also gets the previous version's sequences.
pub(super) fn save(name: &str) {
    let path = folder().join(format!("{name}.bin"));
    if path == path_of(Version::NEWEST) && !path.exists() {
        capture_previous_recording();
    }
    let sequences = Vec::from_iter(sorted_paths(capture_folder()).iter().map(|path| {
        let commands: Vec<TimedCommand> = postcard::from_bytes(&fs::read(path).unwrap()).unwrap();
        record(path.file_name().unwrap().to_string_lossy().into_owned(), &commands)
    }));
    assert!(!sequences.is_empty(), "no commands were captured");
    let mut file = File::create_new(path).expect("a recording must have a new name");
    file.write_all(&lz4_flex::block::compress_prepend_size(&postcard::to_vec(&sequences).unwrap())).unwrap();
}
