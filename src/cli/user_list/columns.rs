//! Describes the columns beside the IDs. The console has the same rules in `targeting/list/columns.ts`.
//!
//! An export of events also has rows for users who only started a tour. No rule can recognise those in every tool's
//! export, so an import shows the values of each column that has only a few, and the author decides.

use std::fmt;

use super::Table;
use super::rows::filled_cells_by_column;
use crate::cli::output;

/// How many columns are examined. Only a broken row has more.
const EXAMINED_COLUMNS_MAX: usize = 1_000;
/// A column with more distinct values is unlikely to be a status.
const FEW_VALUES_MAX: usize = 10;
const SHOWN_COLUMNS_MAX: usize = 20;
const SHOWN_CHARS_MAX: usize = 40;

/// A column beside the IDs.
pub(super) struct Column<'a> {
    pub index: usize,
    pub name: &'a str,
    /// The cells that are not empty.
    pub cells: Vec<&'a str>,
}

impl fmt::Display for Column<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "column {} ({:?})", self.index + 1, shorten(self.name))
    }
}

/// A column that has only a few distinct values.
pub(super) struct FewValues<'a> {
    pub column: Column<'a>,
    /// Each value with its number of rows, in the order of the file.
    pub counts: Vec<(&'a str, usize)>,
}

impl Table {
    pub(super) fn other_columns(&self) -> Vec<Column<'_>> {
        let rows = self.all_rows().map(|(_, row)| row.iter().take(EXAMINED_COLUMNS_MAX).map(String::as_str));
        let mut cells = filled_cells_by_column(rows).into_iter();
        let names = self.names.iter().take(EXAMINED_COLUMNS_MAX).enumerate();
        let columns = names.map(|(index, name)| Column { index, name, cells: cells.next().unwrap_or_default() });
        columns.filter(|column| column.index != self.id_column).collect()
    }

    /// Returns the columns with few values. Those with a single value come last, because they tell the least.
    pub(super) fn columns_with_few_values(&self, date_column: Option<usize>) -> Vec<FewValues<'_>> {
        let columns = self.other_columns().into_iter().filter(|column| Some(column.index) != date_column && !column.cells.is_empty());
        let mut found: Vec<FewValues<'_>> =
            columns.filter_map(|column| Some(FewValues { counts: count_few_values(&column.cells)?, column })).collect();
        found.sort_by_key(|few| few.counts.len() == 1);
        found
    }

    /// Reports on stderr that the other columns do not select rows, with the values of those that have only a few.
    pub(in crate::cli) fn report_other_columns(&self, date_column: Option<usize>) {
        let used_count = if date_column.is_some() { 2 } else { 1 };
        if self.names.len() <= used_count {
            return;
        }
        output::note(format_args!(
            "warning: every row counts as finished, whatever its other columns say; hint: export only the users who finished"
        ));
        let row_count = self.all_rows().count();
        let found = self.columns_with_few_values(date_column);
        for FewValues { column, counts } in found.iter().take(SHOWN_COLUMNS_MAX) {
            let mut values: Vec<String> = counts.iter().map(|(value, count)| format!("{:?} ({count})", shorten(value))).collect();
            if column.cells.len() < row_count {
                values.push(format!("empty ({})", row_count - column.cells.len()));
            }
            output::note(format_args!("  {column}: {}", values.join(", ")));
        }
        if found.len() > SHOWN_COLUMNS_MAX {
            output::note(format_args!("  and {} more", found.len() - SHOWN_COLUMNS_MAX));
        }
    }
}

/// Counts the cells of each value. Returns `None` if there are more than a few values.
fn count_few_values<'a>(cells: &[&'a str]) -> Option<Vec<(&'a str, usize)>> {
    let mut counts: Vec<(&str, usize)> = Vec::new();
    for cell in cells {
        match counts.iter().position(|(value, _)| value == cell) {
            Some(index) => counts[index].1 += 1,
            None if counts.len() == FEW_VALUES_MAX => return None,
            None => counts.push((cell, 1)),
        }
    }
    Some(counts)
}

pub(super) fn shorten(cell: &str) -> String {
    cell.chars().take(SHOWN_CHARS_MAX).collect()
}
