//! Compares the `(6 rows)` with which psql ends its output with the rows above it.
//!
//! Joined outputs each have their own footer. A mismatch means that one of them was cut off or edited.

use super::classify::RowKind;
use super::rows::Row;
use super::{ListError, UnclearRows, count};

const HINT: &str = "the file may be cut off or joined with another; hint: export it again, or remove that line if you edited the rows";

/// The rows since the previous footer.
#[derive(Default)]
struct Section {
    user_count: usize,
    /// The blank lines and doubtful rows. Each may be a row whose ID is `NULL`.
    unknown_count: usize,
    last_line: Option<usize>,
}

/// Fails if a footer has another number than the rows above it, or if users follow the last footer.
pub(super) fn check_row_counts(rows: &[Row], kinds: &[RowKind], unclear_rows: Option<UnclearRows>) -> Result<(), ListError> {
    let mut section = Section::default();
    let mut last_footer = None;
    for (row, kind) in rows.iter().zip(kinds) {
        if let Some(previous_line) = section.last_line.replace(row.line) {
            section.unknown_count += row.line.saturating_sub(previous_line + 1);
        }
        if kind.is_user(unclear_rows) {
            section.user_count += 1;
        } else if let Some(stated_count) = stated_count(row) {
            if !(section.user_count..=section.user_count + section.unknown_count).contains(&stated_count) {
                let found = count(section.user_count as u64, "row");
                return Err(ListError::Invalid(format!("{} does not match the {found} above it, so {HINT}", row.excerpt())));
            }
            section = Section::default();
            last_footer = Some(row);
        } else if kind.is_doubtful(unclear_rows) {
            section.unknown_count += 1;
        }
    }
    match last_footer {
        Some(footer) if section.user_count > 0 => {
            let found = count(section.user_count as u64, "row");
            Err(ListError::Invalid(format!("{} does not count the {found} below it, so {HINT}", footer.excerpt())))
        }
        _ => Ok(()),
    }
}

/// Returns the number in a row such as `(6 rows)` or `(1 row)`.
fn stated_count(row: &Row) -> Option<usize> {
    let (number, noun) = row.cell(0).strip_prefix('(')?.split_once(' ')?;
    if matches!(noun, "row)" | "rows)") { number.parse().ok() } else { None }
}
