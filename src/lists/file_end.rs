//! Recognises a file that was cut off, as by a full disk or an export that is still running.
//!
//! Some programs end a complete file without a line break, so that alone proves nothing. A file that was cut exactly
//! after a row cannot be recognised at all.

use super::text::Text;
use super::{List, Table};

/// How a file ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileEnd {
    LineBreak,
    /// This last line has no line break.
    Open {
        line: usize,
    },
    /// This last line has no line break, and fewer cells than the header.
    Short {
        line: usize,
    },
}

impl FileEnd {
    pub(super) fn of(text: &Text<'_>, table: &Table) -> FileEnd {
        let last_line = text.content.rsplit('\n').next().unwrap_or_default();
        if last_line.is_empty() {
            return FileEnd::LineBreak;
        }
        let line = text.content.lines().count();
        if last_line.split(table.delimiter).count() < table.header.len() { FileEnd::Short { line } } else { FileEnd::Open { line } }
    }
}

impl List {
    /// Returns whether the file ends in the middle of a row, or with the start of one of the IDs that it lacks.
    pub(crate) fn seems_cut_off(&self, missing_ids: &[String]) -> bool {
        match self.end {
            FileEnd::LineBreak => false,
            FileEnd::Short { .. } => true,
            FileEnd::Open { line } => {
                let ends_with_id = self.table.rows.last().filter(|row| row.line == line && row.cells.len() == self.table.id_column + 1);
                ends_with_id.is_some_and(|row| missing_ids.iter().any(|id| id.starts_with(self.table.id(row))))
            }
        }
    }
}
