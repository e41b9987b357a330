//! Moves packed outcomes from the heap to memory-mapped files, so that the OS can page out old outcomes.
//!
//! The files are unnamed and disappear when the process exits. Recovery uses only the log and snapshots.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;

use bytes::Bytes;
use memmap2::Mmap;

use super::ledger_cell::LedgerCell;
use crate::ledger::outcomes::log::Spillable;

/// Minimum size worth spilling.
const BYTES_MIN: u64 = 256 * 1024;
/// Each file needs a mapping, and a process may have only 65,530. With higher retention, the files grow instead.
const FILES_MAX: u64 = 32_768;
/// Approximate maximum size of one spill.
const BYTES_MAX: u64 = 16 * 1024 * 1024;

/// Spills outcomes if enough have accumulated, and returns whether it did. Blocks.
pub(crate) fn spill(ledger: &LedgerCell, folder: &Path) -> io::Result<bool> {
    let (waiting, kept_max) = ledger.read(|ledger| (ledger.outcomes().packed_bytes().0, ledger.settings().outcomes_bytes_max));
    if waiting < bytes_min(kept_max) {
        return Ok(false);
    }
    write(ledger, folder, ledger.read(|ledger| ledger.outcomes().spillable(BYTES_MAX)))?;
    Ok(true)
}

/// Copies all spilled outcomes to a new file. This frees the old files, which may still hold outcomes that were
/// replaced when a user was erased. Blocks.
pub(crate) fn rewrite(ledger: &LedgerCell, folder: &Path) -> io::Result<()> {
    let in_files = ledger.read(|ledger| ledger.outcomes().in_files());
    if in_files.is_empty() { Ok(()) } else { write(ledger, folder, in_files) }
}

fn write(ledger: &LedgerCell, folder: &Path, spillable: Vec<Spillable>) -> io::Result<()> {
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
    Ok(())
}

/// Returns the spill threshold for a shard that retains up to `kept_max` bytes. Assumes 16 shards per node, although
/// there may be more.
fn bytes_min(kept_max: u64) -> u64 {
    const SHARDS: u64 = 16;
    BYTES_MIN.max(kept_max / (FILES_MAX / SHARDS))
}

#[expect(unsafe_code, reason = "a file that changes while it is mapped would be undefined behaviour")]
fn map(file: &File) -> io::Result<Mmap> {
    // SAFETY: the file is unnamed, so no other process can open it, and this process no longer writes to it.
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
        // Long, distinct IDs keep the outcomes from compressing too well.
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
    fn spilled_outcomes_can_be_read_and_erased() {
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
        assert!(!spill(&cell, folder.path()).unwrap(), "too few outcomes to spill");
        apply(&cell, (1..20_000).map(notice).collect());
        let before = outcomes(&cell);
        let spillable_before = cell.read(|ledger| ledger.outcomes().spillable(u64::MAX));
        assert!(spill(&cell, folder.path()).unwrap());
        let (in_memory, in_files) = cell.read(|ledger| ledger.outcomes().packed_bytes());
        assert_eq!((in_memory, in_files > BYTES_MIN), (0, true));
        assert_eq!(outcomes(&cell), before);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "spill files must be unnamed");

        apply(&cell, vec![Command::Forget { user: user(7) }]);
        let is_known = |cell: &LedgerCell| outcomes(cell).iter().any(|(_, outcome)| outcome.user == user(7));
        assert!(!is_known(&cell));
        // Complete a spill that started before the user was erased.
        let copies = spillable_before.into_iter().map(|outcomes| (outcomes.clone(), outcomes.packed)).collect();
        cell.outcomes_spilled(copies);
        assert!(!is_known(&cell));
    }
}
