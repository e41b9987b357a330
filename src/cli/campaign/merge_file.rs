//! Writes the file for a mail merge: the columns of a list, with each user's link and token. The console writes the
//! same file.

use std::collections::HashMap;

use bytes::Bytes;

use crate::client::{Credential, Link};
use crate::lists::{List, Table};
use crate::util::export::table::{self, Cell};

const LINK_COLUMNS: [&str; 2] = ["survey_link", "survey_token"];

/// Returns one row per link. A user who is not in the list has only the ID.
pub(super) fn encode(list: Option<&List>, links: &[Link]) -> Bytes {
    let empty = Table::empty();
    let Table { names, id_column, delimiter, .. } = list.map_or(&empty, |list| &list.table);
    // The list may be the file of an earlier mailing.
    let columns: Vec<usize> = (0..names.len()).filter(|column| !LINK_COLUMNS.contains(&names[*column].as_str())).collect();
    let rows: HashMap<&str, Vec<&str>> = list.into_iter().flat_map(List::users).map(|user| (user.id, user.cells().collect())).collect();
    let header = columns.iter().map(|column| names[*column].as_str()).chain(LINK_COLUMNS).collect();
    let body = links.iter().map(|link| {
        let row = rows.get(link.user.as_str());
        let cell = |column: &usize| match row {
            _ if column == id_column => link.user.as_str(),
            Some(row) => row.get(*column).copied().unwrap_or_default(),
            None => "",
        };
        columns.iter().map(cell).chain([link.url.as_ref().map_or("", Credential::expose), link.token.expose()]).collect()
    });
    // A list with semicolons comes from a spreadsheet that also expects them.
    let delimiter = if *delimiter == ';' { ';' } else { ',' };
    let rows = std::iter::once(header).chain(body).map(|row: Vec<&str>| protect(&row, delimiter));
    // The byte order mark makes Excel read the file as UTF-8.
    ["\u{feff}".as_bytes(), &table::encode_with(delimiter, rows)].concat().into()
}

/// Protects a row against formulas, except for its numbers, which a mail tool would print with the apostrophe.
fn protect(row: &[&str], delimiter: char) -> Vec<Cell> {
    // A spreadsheet that does not split at commas joins the first cell with the next ones. Unless a cell ends that field
    // early, it includes the link, and so cannot be a valid formula.
    let may_end_early = row.iter().any(|cell| cell.contains([';', '\n', '\r']));
    let protect = |(column, text): (usize, &&str)| {
        let cell = if column == 0 && may_end_early { Cell::text(text) } else { Cell::text_or_phone_number(text) };
        if delimiter == ';' { cell.protected_after_commas() } else { cell }
    };
    row.iter().enumerate().map(protect).collect()
}
