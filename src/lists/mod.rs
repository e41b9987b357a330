//! Reads lists of users as people save them: one ID per line, or a table that a spreadsheet or another tool wrote.
//!
//! The CLI calls [`read`], and the console reaches it through `POST /v1/lists/read`. Where a file could mean several
//! things, the reader returns a [`Question`] instead of guessing. The caller adds the answer to its [`Answers`], and
//! reads the file again.
//!
//! | Step | Module |
//! |---|---|
//! | Bytes to text | `text` |
//! | Text to rows | `rows` |
//! | The header, and the column of the IDs | `layout` |
//! | The rows that are users | `classify`, `ids`, `table` |
//! | The rows with the values that the user has chosen | `filter` |
//! | Who finished a campaign, and when | `finished` |
//! | The users' attributes, and their types | `attributes` |
//! | Signs that the file was cut off | `file_end`, `footer` |
//! | The IDs that the cluster knows | `known` |

mod question;
mod text;
mod rows;
mod cells;
mod headings;
mod layout;
mod ids;
mod classify;
mod table;
mod columns;
mod filter;
mod finished;
pub(crate) mod attributes;
mod file_end;
mod footer;
pub(crate) mod known;
#[cfg(test)]
mod tests;

use serde::Serialize;
use utoipa::ToSchema;

pub(crate) use self::finished::DateOrder;
pub(crate) use self::question::{Answers, ListError, Question, Topic, UnclearRows};
use self::rows::Row;
pub(crate) use self::rows::SizeLimits;
pub(crate) use self::table::Table;
use self::text::Text;
use crate::util::plural::count;

/// The use of a list, which decides the cells that must be readable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Only the IDs are used.
    Ids,
    /// Every cell is copied to a mailing.
    Merge,
    /// The users are marked as finished, at the dates in the list.
    Finished { now_ms: u64 },
    /// The other columns are stored as the users' attributes.
    Attributes,
}

/// A list that was read.
#[derive(Debug)]
pub(crate) struct List {
    pub table: Table,
    /// The distinct users, in the order of the file.
    user_rows: Vec<UserRow>,
    /// The rows without a valid date, or without usable attributes.
    pub rejected: Vec<Rejection>,
    pub report: Report,
}

/// A user's place in the table, and their finish time.
#[derive(Clone, Copy, Debug)]
struct UserRow {
    /// The index of the user's row with the latest date, or else of their first row.
    row: usize,
    at: Option<u64>,
}

/// A user in a list.
#[derive(Clone, Copy, Debug)]
pub(crate) struct User<'a> {
    pub id: &'a str,
    /// When the user finished, in milliseconds since the epoch.
    pub at: Option<u64>,
    row: &'a Row,
}

/// A row that cannot be imported.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ListRejection)]
pub(crate) struct Rejection {
    pub user: String,
    pub detail: String,
}

/// Describes how a list was read.
#[derive(Debug, Default)]
pub(crate) struct Report {
    /// Each has one statement. Further lines list the rows that it is about.
    pub notes: Vec<String>,
    /// The questions that the reader has answered itself.
    pub assumptions: Vec<Question>,
}

/// Reads a list.
pub(crate) fn read(bytes: &[u8], purpose: Purpose, answers: &Answers, limits: SizeLimits) -> Result<List, ListError> {
    let text = Text::decode(bytes, answers.encoding)?;
    let mut report = Report::default();
    let mut table = table::read(&text, answers, limits, &mut report)?;
    if matches!(purpose, Purpose::Merge | Purpose::Attributes) {
        table.check_all_cells(&text)?;
    }
    filter::select_rows(&mut table, &text, &answers.filters, &mut report)?;
    let (user_rows, rejected) = match purpose {
        Purpose::Finished { now_ms } if !table.rows.is_empty() => finished::read(&table, &text, answers, now_ms, &mut report)?,
        Purpose::Attributes => attributes::read(&table, &mut report)?,
        _ => (table.distinct_users(), Vec::new()),
    };
    let duplicate_count = table.rows.len() - user_rows.len() - rejected.len();
    if duplicate_count > 0 {
        report.notes.push(format!("ignored {}", count(duplicate_count as u64, "duplicate")));
    }
    let mut list = List { table, user_rows, rejected, report };
    if purpose == Purpose::Attributes {
        list.check_last_row().map_err(ListError::Invalid)?;
    }
    list.report.notes.insert(0, list.summary());
    Ok(list)
}

impl List {
    /// How many IDs the summary shows.
    const SHOWN_IDS_MAX: usize = 5;

    pub(crate) fn users(&self) -> impl ExactSizeIterator<Item = User<'_>> {
        self.user_rows.iter().map(|user| {
            let row = &self.table.rows[user.row];
            User { id: self.table.id(row), at: user.at, row }
        })
    }

    pub(crate) fn ids(&self) -> Vec<String> {
        self.users().map(|user| user.id.to_owned()).collect()
    }

    fn summary(&self) -> String {
        let summary = format!("read {} from {}", count(self.user_rows.len() as u64, "user ID"), self.table.source);
        let first: Vec<String> = self.users().take(List::SHOWN_IDS_MAX).map(|user| quoted(user.id)).collect();
        match self.user_rows.len() {
            0 => summary,
            1..=List::SHOWN_IDS_MAX => format!("{summary}: {}", first.join(", ")),
            _ => format!("{summary}: {}, …", first.join(", ")),
        }
    }
}

impl<'a> User<'a> {
    /// Returns the cells of the user's row. Empty ones at its end are missing.
    pub(crate) fn cells(self) -> impl Iterator<Item = &'a str> {
        self.row.trimmed()
    }
}

/// Quotes the start of a user's text for a message, and escapes what a terminal would act on.
fn quoted(text: &str) -> String {
    const SHOWN_CHARS_MAX: usize = 60;
    match text.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((end, _)) => format!("{:?}", format!("{}…", &text[..end])),
        None => format!("{text:?}"),
    }
}
