//! Damages a data directory at a random position. The node must then start with the same state, or fail with an error
//! that names the file. It must never hang, panic or silently lose committed data.
//!
//! Run the full set with `ENGAGE_PLACES=500 cargo test --lib random_damage -- --include-ignored --nocapture`. Set
//! `ENGAGE_SEED` to choose other positions.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::support::*;
use crate::interfaces::Read;
use crate::ledger::model::view::DeliveryView;
use crate::ledger::outcomes::outcome::Outcome;
use crate::shard::ShardsConfig;
use crate::shard::log::disk::Disk;

/// A start that takes longer counts as a hang.
const START_MAX: Duration = Duration::from_secs(60);
const USERS: usize = 50;

type State = (Vec<Vec<DeliveryView>>, Vec<Vec<(u64, Outcome)>>);

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).ok().map_or(default, |text| text.parse().expect("a number"))
}

fn users() -> Vec<String> {
    (0..USERS).map(|number| format!("u{number}")).collect()
}

fn config_of(folder: &Path) -> ShardsConfig {
    let mut config = config(Some(folder));
    config.tuning.snapshot_log_bytes = 8 * 1024;
    config.tuning.keep_log_bytes = 4 * 1024;
    config
}

/// An in-memory copy of a data directory, without the trailing zeros of preallocated files.
struct Image {
    name: &'static str,
    files: Vec<(PathBuf, Vec<u8>, u64)>,
    state: State,
}

impl Image {
    fn of(name: &'static str, folder: &Path, state: State) -> Image {
        let mut files = Vec::new();
        collect(folder, folder, &mut files);
        files.sort();
        Image { name, files, state }
    }

    fn unpack(&self, to: &Path) {
        for (path, content, length) in &self.files {
            let path = to.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            write_sparse(&path, content, *length);
        }
    }
}

/// Copies the directory of a running node while it is idle, which is the state that a kill leaves.
async fn still(name: &'static str, folder: &Path, state: State) -> Image {
    let mut image = Image::of(name, folder, state.clone());
    eventually("the node stops writing", async || {
        tokio::time::sleep(Duration::from_millis(50)).await;
        let next = Image::of(name, folder, state.clone());
        std::mem::replace(&mut image, next).files == image.files
    })
    .await;
    image
}

fn collect(root: &Path, folder: &Path, files: &mut Vec<(PathBuf, Vec<u8>, u64)>) {
    for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let path = entry.path();
        if path.is_dir() {
            collect(root, &path, files);
            continue;
        }
        let (content, length) = match read_trimmed(&path) {
            // A running node renames and deletes files. `still` then sees a difference and reads again.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            read => read.unwrap(),
        };
        files.push((path.strip_prefix(root).unwrap().to_owned(), content, length));
    }
}

/// Returns images of a stopped node, a killed node, and a killed node that lost its log high-water mark in a power
/// loss.
async fn images() -> [Image; 3] {
    let folder = tempfile::tempdir().unwrap();
    let shards = start(config_of(folder.path())).await.unwrap();
    for number in 0..300 {
        propose(&shards, publish(&format!("u{}", number % USERS), &format!("e{number}"))).await.unwrap();
    }
    eventually("both shards have a snapshot", async || shards.status().iter().all(|shard| shard.snapshot_index > 0)).await;
    shards.stop().await;
    Disk::open(&folder.path().join("log")).unwrap().make_tables();
    let mut images = Vec::new();
    for name in ["stopped", "killed"] {
        let shards = start(config_of(folder.path())).await.unwrap();
        for number in 0..60 {
            propose(&shards, publish(&format!("u{}", number % USERS), &format!("{name}{number}"))).await.unwrap();
        }
        let state = all_of(&shards, &users()).await;
        if name == "killed" {
            images.push(still(name, folder.path(), state).await);
            shards.stop().await;
        } else {
            shards.stop().await;
            images.push(Image::of(name, folder.path(), state));
        }
    }
    let [stopped, killed] = <[Image; 2]>::try_from(images).ok().unwrap();
    let files = killed.files.iter().filter(|(path, ..)| path != Path::new("log.witness")).cloned().collect();
    let without_mark = Image { name: "without the mark", files, state: killed.state.clone() };
    assert!(without_mark.files.len() < killed.files.len(), "log.witness does not exist");
    [stopped, killed, without_mark]
}

/// Damage to one file.
#[derive(Clone, Debug)]
enum Damage {
    FlippedBit(u64),
    OtherByte(u64),
    CutAt(u64),
    Zeros(u64, u64),
    Removed,
}

/// The location and kind of damage.
struct DamageSite<'i> {
    image: &'i Image,
    file: &'i Path,
    damage: Damage,
}

impl fmt::Display for DamageSite<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} {:?}", self.image.name, self.file.display(), self.damage)
    }
}

impl<'i> DamageSite<'i> {
    /// Half of the draws choose uniformly among files, and the other half among bytes.
    fn draw(image: &'i Image, random: &mut StdRng) -> DamageSite<'i> {
        let all: usize = image.files.iter().map(|(_, content, _)| content.len()).sum();
        let mut at = random.random_range(0..all);
        let is_by_bytes = random.random_bool(0.5);
        let by_bytes = image.files.iter().find(|(_, content, _)| {
            let is_here = at < content.len();
            at = at.saturating_sub(content.len());
            is_here
        });
        let with_content: Vec<_> = image.files.iter().filter(|(_, content, _)| !content.is_empty()).collect();
        let by_file = with_content[random.random_range(0..with_content.len())];
        let (file, content, _) = if is_by_bytes { by_bytes.unwrap() } else { by_file };
        let at = random.random_range(0..content.len().max(1)) as u64;
        let damage = match random.random_range(0..10) {
            0..4 => Damage::FlippedBit(at * 8 + random.random_range(0..8)),
            4..6 => Damage::OtherByte(at),
            6..8 => Damage::CutAt(at),
            8 => Damage::Zeros(at, random.random_range(1..5_000)),
            _ => Damage::Removed,
        };
        DamageSite { image, file, damage }
    }

    fn apply_damage(&self, folder: &Path) {
        let path = folder.join(self.file);
        let (mut content, mut file_length) = read_trimmed(&path).unwrap();
        match self.damage {
            Damage::Removed => return std::fs::remove_file(&path).unwrap(),
            Damage::CutAt(length) => file_length = file_length.min(length),
            Damage::FlippedBit(bit) => {
                if let Some(byte) = content.get_mut(bit as usize / 8) {
                    *byte ^= 1 << (bit % 8);
                }
            }
            Damage::OtherByte(at) => {
                if let Some(byte) = content.get_mut(at as usize) {
                    *byte = byte.wrapping_add(77);
                }
            }
            Damage::Zeros(at, length) => {
                let end = content.len().min((at + length) as usize);
                content[(at as usize).min(end)..end].fill(0);
            }
        }
        write_sparse(&path, &content, file_length);
    }
}

/// The result of starting from a damaged directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    /// The state is unchanged.
    Equal,
    Refused,
    /// Committed data is missing.
    Lost,
}

async fn start_damaged(site: &DamageSite<'_>) -> (End, String) {
    let folder = tempfile::tempdir().unwrap();
    site.image.unpack(folder.path());
    site.apply_damage(folder.path());
    let started = tokio::time::timeout(START_MAX, start(config_of(folder.path()))).await;
    match started.unwrap_or_else(|_| panic!("{site}: the start hangs")) {
        Ok(shards) => {
            let is_equal = all_of(&shards, &users()).await == site.image.state;
            tokio::time::timeout(START_MAX, shards.stop()).await.unwrap_or_else(|_| panic!("{site}: the stop hangs"));
            (if is_equal { End::Equal } else { End::Lost }, String::new())
        }
        Err(error) => {
            let text = error.to_string();
            assert!(text.contains(folder.path().to_str().unwrap()), "{site}: the error names no file: {text}");
            (End::Refused, text)
        }
    }
}

/// Result counts by image and file kind.
type Ends = BTreeMap<(&'static str, String, End), u32>;

fn kind(file: &Path) -> String {
    let name = file.file_name().unwrap().to_string_lossy();
    match file.extension() {
        Some(ending) if ending == "jnl" => "journal".to_owned(),
        _ if file.starts_with("log") => "tables and manifests".to_owned(),
        _ => name.into_owned(),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn random_damage_is_reported_or_harmless() {
    let (seed, site_count) = (number("ENGAGE_SEED", 1), number("ENGAGE_PLACES", 24));
    println!("seed {seed}, {site_count} places");
    let images = images().await;
    let [stopped, killed, without_mark] = &images;
    let mut random = StdRng::seed_from_u64(seed);
    let mut ends = Ends::new();
    for number in 0..site_count {
        let image = match number % 4 {
            0 | 2 => stopped,
            1 => killed,
            _ => without_mark,
        };
        let site = DamageSite::draw(image, &mut random);
        let (end, error) = start_damaged(&site).await;
        println!("{number}: {site}: {end:?} {error}");
        // Losing both the mark and the end of the synced log is undetectable, so it is only counted.
        let may_lose = image.name == without_mark.name && kind(site.file) == "journal";
        assert!(end != End::Lost || may_lose, "seed {seed}, place {number}, {site}: committed data was silently lost");
        *ends.entry((image.name, kind(site.file), end)).or_default() += 1;
    }
    for ((image, kind, end), count) in &ends {
        println!("{image:>16} {kind:>24} {end:>8?} {count:>4}");
    }
    assert!(ends.keys().any(|(.., end)| *end == End::Refused), "no damage was detected: the test checked nothing");
    assert!(ends.keys().any(|(.., end)| *end == End::Equal), "nothing started: the test checked nothing");
}
