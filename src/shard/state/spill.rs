//! Spills packed outcomes: their bytes go from memory to a file, which is mapped, so that a week of outcomes takes no memory that something else needs.
//!
//! The file has no name and ends with the process. What a restart reads are the log and the snapshots, as before.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Weak;
use std::time::Duration;

use bytes::Bytes;
use memmap2::Mmap;
use tracing::{info, warn};

use super::ledger_cell::LedgerCell;
use crate::blocking;
use crate::shard::group::groups::Groups;

const ROUND: Duration = Duration::from_secs(2);
/// Less of a shard stays in memory.
const BYTES_MIN: u64 = 256 * 1024;
/// Each file is a mapping, and a process may have 65,530: where more is kept, there is more in each.
const FILES_MAX: u64 = 32_768;
/// So much is copied at once, about.
const BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Looks after all shards of a node, for as long as it has them.
pub(crate) async fn spill_all(groups: Weak<Groups>, folder: PathBuf) {
    let mut has_failed = false;
    loop {
        tokio::time::sleep(ROUND).await;
        let Some(groups) = groups.upgrade() else { return };
        for group in groups.iter() {
            let (ledger, folder) = (group.ledger.clone(), folder.clone());
            let spilled = blocking::run(move || spill(&ledger, &folder)).await.map_err(io::Error::other);
            match spilled.flatten() {
                Ok(true) if has_failed => {
                    has_failed = false;
                    info!("outcomes go to the disk again");
                }
                // Once: it is tried again all the time.
                Err(error) if !has_failed => {
                    has_failed = true;
                    warn!(%error, "outcomes stay in memory; hint: see that the disk of data_dir has room");
                }
                Ok(_) | Err(_) => {}
            }
        }
    }
}

/// Copies what is worth it. Returns whether there was something. Blocks.
fn spill(ledger: &LedgerCell, folder: &Path) -> io::Result<bool> {
    let (waiting, kept_max) = ledger.read(|ledger| (ledger.outcomes().packed_bytes().0, ledger.settings().outcomes_bytes_max));
    if waiting < bytes_min(kept_max) {
        return Ok(false);
    }
    let spillable = ledger.read(|ledger| ledger.outcomes().spillable(BYTES_MAX));
    let mut file = BufWriter::new(tempfile::tempfile_in(folder)?);
    spillable.iter().try_for_each(|outcomes| file.write_all(&outcomes.packed))?;
    let mapped = Bytes::from_owner(map(&file.into_inner()?)?);
    let mut start = 0;
    let copies = spillable.into_iter().map(|outcomes| {
        let end = start + outcomes.packed.len();
        let copy = mapped.slice(start..end);
        start = end;
        (outcomes, copy)
    });
    ledger.outcomes_spilled(copies.collect());
    Ok(true)
}

/// From how much on a shard that may keep so many bytes makes a file. There may be this many shards on a node, and more.
fn bytes_min(kept_max: u64) -> u64 {
    const SHARDS: u64 = 16;
    BYTES_MIN.max(kept_max / (FILES_MAX / SHARDS))
}

#[expect(unsafe_code, reason = "a file that changes while it is mapped would be undefined behaviour")]
fn map(file: &File) -> io::Result<Mmap> {
    // SAFETY: the file has no name, so that no other process opens it, and nobody here writes to it any more.
    unsafe { Mmap::map(file) }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio::sync::watch;

    use super::super::content::{Content, Proposed};
    use super::*;
    use crate::ledger::Command;
    use crate::ledger::model::ids::{EngagementId, UserId};
    use crate::ledger::model::limits::Settings;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::model::version::Version;
    use crate::ledger::outcomes::outcome::{NoticeOutcome, Outcome};
    use crate::shard::types::{Batch, Data};

    fn user(number: u64) -> UserId {
        // Long and all different, so that they are not packed to next to nothing.
        UserId::parse(&format!("{:016x}{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15), !number.wrapping_mul(0xbf58_476d_1ce4_e5b9)))
            .unwrap()
    }

    fn apply(cell: &LedgerCell, commands: Vec<Command>) {
        cell.apply(Data::Commands(Batch { at: LedgerTime(1_000), commands: Arc::new(commands) }), Proposed::Elsewhere).unwrap();
    }

    fn outcomes(cell: &LedgerCell) -> Vec<(u64, Outcome)> {
        cell.read(|ledger| ledger.outcomes().after(0, usize::MAX)).unwrap()
    }

    #[test]
    fn outcomes_in_a_file_are_read_and_forgotten_like_others() {
        let cell = LedgerCell::new(Arc::new(watch::Sender::new(0)));
        apply(&cell, vec![Command::take_over(Settings { version: Version::NEWEST, ..Settings::default() })]);
        let notice = |number: u64| Command::Notice {
            user: user(number),
            id: EngagementId::parse("hello").unwrap(),
            device: None,
            outcome: NoticeOutcome::Sent,
        };
        let folder = tempfile::tempdir().unwrap();
        apply(&cell, vec![notice(0)]);
        assert!(!spill(&cell, folder.path()).unwrap(), "a few stay in memory");
        apply(&cell, (1..20_000).map(notice).collect());
        let before = outcomes(&cell);
        let asked = cell.read(|ledger| ledger.outcomes().spillable(u64::MAX));
        assert!(spill(&cell, folder.path()).unwrap());
        let (in_memory, in_files) = cell.read(|ledger| ledger.outcomes().packed_bytes());
        assert_eq!((in_memory, in_files > BYTES_MIN), (0, true));
        assert_eq!(outcomes(&cell), before);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "nothing is left to be cleaned up");

        apply(&cell, vec![Command::Forget { user: user(7) }]);
        let is_known = |cell: &LedgerCell| outcomes(cell).iter().any(|(_, outcome)| outcome.user == user(7));
        assert!(!is_known(&cell));
        // A copy that was begun before the user was forgotten.
        let copies = asked.into_iter().map(|outcomes| (outcomes.clone(), outcomes.packed)).collect();
        cell.outcomes_spilled(copies);
        assert!(!is_known(&cell));
    }
}
