//! The columns beside the IDs.

use std::fmt;

use super::question::Choice;
use super::rows::filled_cells_by_column;
use super::{ListError, Table, headings, quoted};

/// How many columns are examined and offered. Only a broken row has more.
pub(super) const EXAMINED_COLUMNS_MAX: usize = 1_000;

/// A column beside the IDs.
pub(super) struct Column<'a> {
    pub index: usize,
    pub name: &'a str,
    /// The cells that are not empty.
    pub cells: Vec<&'a str>,
}

impl fmt::Display for Column<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "column {} ({})", self.index + 1, quoted(self.name))
    }
}

impl Column<'_> {
    /// Offers the column by its number, with its name and its first value.
    pub(super) fn to_choice(&self) -> Choice {
        let first = self.cells.first().copied().unwrap_or_default();
        Choice::new((self.index + 1).to_string(), format!("{}, {}", quoted(self.name), quoted(first)))
    }
}

impl Table {
    pub(super) fn other_columns(&self) -> Vec<Column<'_>> {
        let mut cells = filled_cells_by_column(&self.rows, EXAMINED_COLUMNS_MAX).into_iter();
        let names = self.names.iter().take(EXAMINED_COLUMNS_MAX).enumerate();
        let columns = names.map(|(index, name)| Column { index, name, cells: cells.next().unwrap_or_default() });
        columns.filter(|column| column.index != self.id_column).collect()
    }
}

/// Returns the column that has this header, or this number from 1.
pub(super) fn find<'a>(columns: &'a [Column<'a>], choice: &str) -> Result<&'a Column<'a>, ListError> {
    let plain = headings::plain(choice);
    let is_chosen = |column: &&Column<'_>| match choice.trim().parse::<usize>() {
        Ok(number) => number == column.index + 1,
        Err(_) => headings::plain(column.name) == plain,
    };
    match columns.iter().filter(is_chosen).collect::<Vec<_>>().as_slice() {
        [column] => Ok(column),
        _ => {
            let listed = describe(columns.iter().map(Column::to_choice));
            Err(ListError::Invalid(format!("{} must name exactly one column beside the IDs:{listed}", quoted(choice))))
        }
    }
}

/// Lists columns, each on a new line.
pub(super) fn describe(columns: impl IntoIterator<Item = Choice>) -> String {
    columns.into_iter().map(|Choice { value, label }| format!("\n  {value}: {label}")).collect()
}
