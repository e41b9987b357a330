//! Recognises a file that was cut off, as by a full disk or an export that is still running.
//!
//! Some programs end a complete file without a line break, so that alone proves nothing. A file that was cut exactly
//! after a row cannot be recognised at all.

use super::classify::{NO_ID, RowKind};
use super::rows::Row;
use super::text::Text;
use super::{List, UnclearRows};

/// How a file ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileEnd {
    LineBreak,
    /// This last line has no line break.
    Open {
        line: usize,
    },
    /// The last row starts on this line, and lacks cells.
    Short {
        line: usize,
    },
}

impl FileEnd {
    pub(super) fn of(text: &Text<'_>, rows: &[Row], kinds: &[RowKind], header: Option<&Row>, unclear_rows: Option<UnclearRows>) -> FileEnd {
        let has_line_break = text.content.ends_with('\n');
        let (Some(last), Some(kind)) = (rows.last(), kinds.last()) else { return FileEnd::LineBreak };
        // A row that was cut before its ID looks like a note, except that it has no line break.
        let is_data = kind.is_user(unclear_rows) || (*kind == RowKind::Skipped(NO_ID) && !has_line_break);
        let column_count = match header {
            Some(header) => header.cells.len(),
            None => rows[..rows.len() - 1].iter().map(|row| row.cells.len()).min().unwrap_or(0),
        };
        if is_data && last.written_count < column_count {
            FileEnd::Short { line: last.line }
        } else if has_line_break {
            FileEnd::LineBreak
        } else {
            FileEnd::Open { line: text.content.lines().count() }
        }
    }
}

impl List {
    /// Fails if the last row lacks cells. Its last value may then be incomplete, and further rows may be missing.
    pub(crate) fn check_last_row(&self) -> Result<(), String> {
        match self.table.end {
            FileEnd::Short { line } => Err(format!(
                "line {line} has too few cells, so the file may be cut off there; hint: export it again, or add the missing {:?}",
                self.table.delimiter
            )),
            FileEnd::LineBreak | FileEnd::Open { .. } => Ok(()),
        }
    }

    /// Returns whether the file ends in the middle of a row, or with the start of one of the IDs that it lacks.
    pub(crate) fn seems_cut_off(&self, missing_ids: &[String]) -> bool {
        match self.table.end {
            FileEnd::LineBreak => false,
            FileEnd::Short { .. } => true,
            FileEnd::Open { line } => {
                let ends_with_id = self.table.rows.last().filter(|row| row.line == line && row.cells.len() == self.table.id_column + 1);
                ends_with_id.is_some_and(|row| missing_ids.iter().any(|id| id.starts_with(self.table.id(row))))
            }
        }
    }
}
