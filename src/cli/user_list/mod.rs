//! Reads user IDs from a plain list or a table, and asks about what is unclear.

mod headings;
mod cells;
mod rows;
mod layout;
mod classify;
mod list;
mod columns;
mod date_column;
mod dates;
#[cfg(test)]
mod tests;

use std::io::{BufRead, IsTerminal as _};

use anyhow::bail;
use clap::{Args, ValueEnum};

pub(super) use self::dates::DateOptions;
pub(super) use self::list::Table;
use self::list::UserList;
use super::{encoding, output};

/// How many invalid answers end the dialogue.
const ATTEMPTS_MAX: usize = 5;

#[derive(Debug, thiserror::Error)]
enum ListError {
    /// Several columns could hold the IDs. Contains one line per column.
    #[error("cannot tell which column holds the user IDs:\n{0}")]
    Column(String),
    /// Some rows may or may not be users. Contains one line per row.
    #[error("cannot tell whether these rows are users:\n{0}")]
    Rows(String),
    #[error("{0}")]
    Invalid(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum UnclearRows {
    Skip,
    Keep,
}

#[derive(Clone, Debug, Default, Args)]
pub(super) struct ListOptions {
    /// Column of the user IDs, as a header or a number from 1 [default: the column with a header such as `user_id`]
    #[arg(long, value_name = "NAME|NUMBER", requires = "file")]
    column: Option<String>,
    /// How to treat rows that may be titles, unknown headers, totals or notes [default: ask, or fail without a terminal]
    #[arg(long, value_enum, value_name = "ACTION", requires = "file")]
    unclear_rows: Option<UnclearRows>,
}

impl ListOptions {
    /// Returns the distinct users in a file, and reports what was read on stderr.
    pub(super) fn read(&self, bytes: &[u8]) -> anyhow::Result<Table> {
        let text = encoding::decode_table(bytes)?;
        let list = if is_interactive() { self.clone().ask(&text, &mut std::io::stdin().lock())? } else { self.read_unattended(&text)? };
        for line in &list.report {
            output::note(format_args!("{line}"));
        }
        Ok(list.table)
    }

    fn read_unattended(&self, text: &str) -> anyhow::Result<UserList> {
        match list::read(text, self.column.as_deref(), self.unclear_rows) {
            Err(error @ ListError::Column(_)) => bail!("{error}\nnothing was done; hint: pass --column with a header or a number"),
            Err(error @ ListError::Rows(_)) => bail!("{error}\nnothing was done; hint: pass --unclear-rows skip or --unclear-rows keep"),
            list => Ok(list?),
        }
    }

    /// Reads the list, and takes the answer to each open question from `answers`.
    fn ask(mut self, text: &str, answers: &mut impl BufRead) -> anyhow::Result<UserList> {
        loop {
            match list::read(text, self.column.as_deref(), self.unclear_rows) {
                Err(error @ ListError::Column(_)) => {
                    output::note(format_args!("{error}"));
                    let validate = |answer: &str| match list::read(text, Some(answer), Some(UnclearRows::Keep)) {
                        Ok(_) => Ok(answer.to_owned()),
                        Err(error) => Err(error.to_string()),
                    };
                    self.column = Some(prompt("Enter the column's header or number, or nothing to cancel:", answers, validate)?);
                }
                Err(error @ ListError::Rows(_)) => {
                    output::note(format_args!("{error}"));
                    let validate = |answer: &str| UnclearRows::from_str(answer, true);
                    self.unclear_rows = Some(prompt("Enter skip or keep, or nothing to cancel:", answers, validate)?);
                }
                list => return Ok(list?),
            }
        }
    }
}

fn is_interactive() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

fn prompt<T>(question: &str, answers: &mut impl BufRead, validate: impl Fn(&str) -> Result<T, String>) -> anyhow::Result<T> {
    for _ in 0..ATTEMPTS_MAX {
        output::note(format_args!("{question}"));
        let mut answer = String::new();
        answers.read_line(&mut answer)?;
        if answer.trim().is_empty() {
            break;
        }
        match validate(answer.trim()) {
            Ok(value) => return Ok(value),
            Err(cause) => output::note(format_args!("{cause}")),
        }
    }
    bail!("cancelled; nothing was done")
}
