//! Decides for each row of a list whether it holds a user.

use super::layout::{Layout, is_own_export, typical_width};
use super::rows::Row;
use super::{UnclearRows, cells, headings, ids};

/// The longest run of rows at the top or the bottom that can be titles or notes. A longer run is data.
const MARGIN_ROWS_MAX: usize = 10;
/// How many rows in the middle are sampled to learn what an ID looks like.
const SAMPLE_ROWS: usize = 100;
pub(super) const NO_ID: &str = "no ID";
pub(super) const TITLE_OR_HEADER: &str = "title or header";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RowKind {
    User,
    /// Not a user, for the given reason.
    Skipped(&'static str),
    /// Possibly not a user, for the given reason.
    Unclear(&'static str),
}

impl RowKind {
    /// Returns whether the row is read as a user, given the answer about unclear rows.
    pub(super) fn is_user(self, unclear_rows: Option<UnclearRows>) -> bool {
        match self {
            RowKind::User => true,
            RowKind::Skipped(_) => false,
            RowKind::Unclear(_) => unclear_rows != Some(UnclearRows::Skip),
        }
    }

    /// Returns whether the row is left out, although it may stand for a user.
    pub(super) fn is_doubtful(self, unclear_rows: Option<UnclearRows>) -> bool {
        match self {
            RowKind::User | RowKind::Unclear(TITLE_OR_HEADER) => false,
            RowKind::Skipped(reason) => reason == NO_ID,
            RowKind::Unclear(_) => !self.is_user(unclear_rows),
        }
    }
}

/// The features that the sampled IDs have in common.
struct Profile {
    /// Every ID has a digit or an `@`.
    is_coded: bool,
    /// Every ID is a number, an email address or a long key such as a UUID.
    is_uniform: bool,
    has_numbers: bool,
    has_phrases: bool,
}

impl Profile {
    /// Samples the middle of the rows, because titles and totals are at the ends.
    fn of(rows: &[Row], column: usize) -> Profile {
        let is_id = |row: &&Row| !row.cell(column).is_empty() && !row.filled().any(cells::is_total);
        let step = rows.len().div_ceil(SAMPLE_ROWS * 10).max(1);
        let rows: Vec<&Row> = rows.iter().step_by(step).filter(is_id).collect();
        let middle = &rows[rows.len() / 2..];
        let count = (middle.len() / 2).clamp(1, SAMPLE_ROWS);
        let ids = || middle.iter().take(count).map(|row| row.cell(column));
        Profile {
            is_coded: ids().all(cells::is_coded),
            is_uniform: ids().all(|id| cells::is_number(id) || id.contains('@') || (cells::is_coded(id) && id.len() >= 16)),
            has_numbers: ids().any(cells::is_number),
            has_phrases: ids().any(cells::is_phrase),
        }
    }
}

pub(super) fn classify(rows: &[Row], layout: Layout) -> Vec<RowKind> {
    let header = layout.header.map(|index| &rows[index]);
    let body = &rows[layout.header.map_or(0, |index| index + 1)..];
    let mut kinds = vec![RowKind::Skipped("title"); layout.header.unwrap_or(0)];
    kinds.extend(header.map(|_| RowKind::Skipped("header")));
    if header.is_some_and(is_own_export) {
        // Our own exports hold only users, whatever their IDs look like.
        let is_header = |row: &Row| header.is_some_and(|header| header.cells == row.cells);
        kinds.extend(body.iter().map(|row| if is_header(row) { RowKind::Skipped("header") } else { RowKind::User }));
        return kinds;
    }
    let table = Body { rows: body, header, column: layout.column, width: typical_width(body), profile: Profile::of(body, layout.column) };
    let top = if header.is_some() { 0 } else { margin((0..body.len()).map(|index| table.is_heading(index))) };
    let bottom = body.len() - margin((0..body.len()).rev().map(|index| table.is_note(index)));
    kinds.extend((0..body.len()).map(|index| match table.kind(index) {
        RowKind::User if index < top => RowKind::Unclear(TITLE_OR_HEADER),
        RowKind::User if index >= bottom => RowKind::Unclear("note"),
        kind => kind,
    }));
    kinds
}

/// Returns how many rows at one end are outside the data.
fn margin(is_outside: impl ExactSizeIterator<Item = bool>) -> usize {
    let all = is_outside.len();
    let count = is_outside.take(MARGIN_ROWS_MAX + 1).take_while(|is_outside| *is_outside).count();
    if count > MARGIN_ROWS_MAX || count == all { 0 } else { count }
}

/// The rows below the header, or all rows if there is none.
struct Body<'a> {
    rows: &'a [Row],
    header: Option<&'a Row>,
    column: usize,
    width: usize,
    profile: Profile,
}

impl Body<'_> {
    fn kind(&self, index: usize) -> RowKind {
        let row = &self.rows[index];
        let id = row.cell(self.column);
        let is_labelled_total = row.filled().next().is_some_and(cells::is_total);
        match id {
            _ if self.header.is_some_and(|header| header.trimmed().eq(row.trimmed())) => RowKind::Skipped("header"),
            _ if row.filled().all(cells::is_rule) => RowKind::Skipped("line"),
            "" => RowKind::Skipped(if is_labelled_total { "total" } else { NO_ID }),
            _ if cells::is_total(id) && (cells::is_phrase(id) || (self.width > 1 && self.profile.is_coded)) => RowKind::Skipped("total"),
            // A user may be called `sum`.
            _ if cells::is_total(id) && (self.width > 1 || self.profile.is_coded || id.starts_with(char::is_uppercase)) => {
                RowKind::Unclear("total")
            }
            _ if is_labelled_total && cells::is_number(id) && self.profile.has_numbers => RowKind::Unclear("total"),
            _ if is_labelled_total && cells::is_number(id) => RowKind::Skipped("total"),
            _ if headings::is_unmistakable(id) && self.rows.len() > 1 => RowKind::Unclear("header"),
            // An unquoted delimiter in a cell shifts the cells after it.
            _ if self.header.is_some_and(|header| row.cells.len() > header.cells.len()) && self.may_be_shifted() => {
                RowKind::Unclear("more cells than the header")
            }
            _ => ids::doubt(id).map_or(RowKind::User, RowKind::Unclear),
        }
    }

    /// The first of several columns is not affected by a stray delimiter in a later one.
    fn may_be_shifted(&self) -> bool {
        self.column > 0 || self.width == 1
    }

    /// Whether a row at the top of a list without a known header looks like a title or a header.
    fn is_heading(&self, index: usize) -> bool {
        let (row, profile) = (&self.rows[index], &self.profile);
        let id = row.cell(self.column);
        let middle = &self.rows[self.rows.len() / 2];
        // A user such as `admin` may precede numeric IDs. The report has a note instead of a question.
        let is_login = |column: usize| column == self.column && cells::looks_like_login(id);
        let lacks_code = |column: usize| !cells::is_coded(row.cell(column)) && !is_login(column) && cells::is_coded(middle.cell(column));
        if self.width > 1 {
            let is_title = row.filled().count() == 1;
            let has_id = cells::looks_like_id(id) && cells::shape(id) == cells::shape(middle.cell(self.column));
            return !has_id && (is_title || row.filled().any(cells::has_label_word) || (0..row.cells.len()).any(lacks_code));
        }
        let is_long_phrase = id.split(' ').count() > 2 || id.ends_with(':');
        let is_set_off = self.rows.get(index + 1).is_some_and(|next| next.line > row.line + 1);
        let is_title = cells::is_phrase(id) && !profile.has_phrases && (profile.is_coded || is_long_phrase || is_set_off);
        let is_header = lacks_code(self.column) && profile.is_coded && (id.starts_with(char::is_uppercase) || profile.is_uniform);
        let is_caption = is_set_off && id.starts_with(char::is_uppercase) && !middle.cell(self.column).starts_with(char::is_uppercase);
        is_title || is_caption || is_header || cells::has_label_word(id) || cells::is_rule(id)
    }

    /// Whether a row at the bottom looks like a note, such as the date of the export.
    fn is_note(&self, index: usize) -> bool {
        let row = &self.rows[index];
        let id = row.cell(self.column);
        let is_set_off = index > 0 && self.rows[index - 1].line + 1 < row.line;
        let stands_out = id.split(' ').count() > 2 || id.contains(':') || is_set_off || row.filled().count() < self.width;
        let is_lone_sum = self.width > 1 && row.filled().count() == 1 && cells::is_number(id) && (is_set_off || !self.profile.has_numbers);
        self.kind(index) != RowKind::User || is_lone_sum || (cells::is_phrase(id) && !self.profile.has_phrases && stands_out)
    }
}
