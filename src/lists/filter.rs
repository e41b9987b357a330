//! Selects the rows of a table by the values in its other columns.

use std::collections::BTreeMap;

use super::columns::{self, Column};
use super::rows::Row;
use super::text::Text;
use super::{ListError, Report, Table, count, quoted};

/// The value that every cell matches.
pub(super) const ANY_VALUE: &str = "*";
const FILTERS_MAX: usize = 200;

/// The values that count, by the index of their column.
pub(super) type Filters<'a> = BTreeMap<usize, Vec<&'a str>>;

/// Parses filters such as `event=completed`.
pub(super) fn parse<'a>(filters: &'a [String], columns: &[Column<'_>]) -> Result<Filters<'a>, ListError> {
    if filters.len() > FILTERS_MAX {
        return Err(ListError::Invalid(format!("at most {FILTERS_MAX} values can select the rows")));
    }
    let mut values = Filters::new();
    for filter in filters {
        let Some((column, value)) = filter.split_once('=') else {
            return Err(ListError::Invalid(format!(
                "{} is not a column and a value; hint: write it like status=completed",
                quoted(filter)
            )));
        };
        values.entry(columns::find(columns, column)?.index).or_default().push(value.trim());
    }
    Ok(values)
}

/// Removes the rows that the filters do not select.
pub(super) fn select_rows(table: &mut Table, text: &Text<'_>, filters: &[String], report: &mut Report) -> Result<(), ListError> {
    if filters.is_empty() || table.rows.is_empty() {
        return Ok(());
    }
    let mut values = parse(filters, &table.other_columns())?;
    values.retain(|_, values| !values.contains(&ANY_VALUE));
    for (column, chosen) in &values {
        table.rows.iter().try_for_each(|row| text.check(row.line, row.cell(*column)))?;
        // A mistyped value would leave its users out.
        if let Some(value) = chosen.iter().find(|value| !table.rows.iter().any(|row| is_same(row.cell(*column), value))) {
            let (value, name) = (quoted(value), quoted(&table.names[*column]));
            return Err(ListError::Invalid(format!("no row has {value} in the column {name}; hint: check its spelling, or leave it out")));
        }
    }
    let is_selected = |row: &Row| values.iter().all(|(column, values)| values.iter().any(|value| is_same(row.cell(*column), value)));
    let row_count = table.rows.len();
    table.rows.retain(is_selected);
    if table.rows.is_empty() {
        let filters: Vec<String> = filters.iter().map(|filter| quoted(filter)).collect();
        return Err(ListError::Invalid(format!("no row has the chosen values: {}", filters.join(", "))));
    }
    if table.rows.len() < row_count {
        report.notes.push(format!("left out {} without the chosen values", count((row_count - table.rows.len()) as u64, "row")));
    }
    Ok(())
}

/// Compares a cell with a typed value, whatever their case and spacing.
fn is_same(cell: &str, value: &str) -> bool {
    fn folded(text: &str) -> impl Iterator<Item = char> {
        text.chars().filter(|c| !c.is_whitespace()).flat_map(char::to_lowercase)
    }
    folded(cell).eq(folded(value))
}
