//! Removes what people and programs write around an ID, and recognises IDs that are probably damaged.

use super::cells::{self, Shape};
use crate::ledger::model::ids::UserId;

const BULLETS: [&str; 4] = ["- ", "* ", "\u{2022} ", "\u{2013} "];
const QUOTES: [(char, char); 3] = [('\'', '\''), ('\u{2018}', '\u{2019}'), ('\u{201c}', '\u{201d}')];

/// Returns the ID in a cell such as `- u1`, `'u1'`, `'00123`, `Ann Lee <ann@example.com>` or `mailto:ann@example.com`.
pub(super) fn extract(cell: &str) -> &str {
    let cell = cells::trim(cell);
    let cell = BULLETS.iter().find_map(|bullet| cell.strip_prefix(bullet)).map_or(cell, cells::trim);
    let in_quotes = QUOTES.iter().find_map(|(open, close)| cell.strip_prefix(*open)?.strip_suffix(*close));
    // A spreadsheet keeps the leading zeros of a number that starts with an apostrophe.
    let number_as_text = || cell.strip_prefix('\'').filter(|rest| cells::shape(rest) == Shape::Number);
    let id = in_quotes.or_else(number_as_text).or_else(|| address_in(cell));
    id.map(cells::trim).filter(|id| !id.is_empty()).unwrap_or(cell)
}

fn address_in(cell: &str) -> Option<&str> {
    let after_name = cell.strip_suffix('>').and_then(|rest| rest.split_once('<')).map(|(_, address)| address);
    address_in_link(after_name.unwrap_or(cell)).or(after_name).filter(|address| cells::shape(address) == Shape::Email)
}

fn address_in_link(link: &str) -> Option<&str> {
    let (scheme, rest) = link.split_once(':')?;
    rest.split('?').next().filter(|_| scheme.eq_ignore_ascii_case("mailto"))
}

/// Returns why the text is unlikely to be an ID as the app sends it.
pub(super) fn doubt(id: &str) -> Option<&'static str> {
    if UserId::parse(id).is_err() || matches!(id, "." | "..") {
        Some("too long for an ID, or not a valid one")
    } else if cells::is_placeholder(id) {
        Some("placeholder or comment")
    } else if cells::is_shortened(id) {
        Some("a spreadsheet has rounded this ID")
    } else if is_formatted_number(id) {
        Some("a spreadsheet may have formatted this ID")
    } else if id.contains(' ') && id.split_whitespace().all(cells::is_coded) {
        Some("several IDs with spaces between them")
    } else if id.contains(['"', '<']) || id.starts_with(['(', '[']) || id.ends_with([',', ';', ']']) {
        Some("punctuation in the ID")
    } else if id.contains(is_hidden) {
        Some("an invisible character in the ID")
    } else {
        None
    }
}

/// The two joiners are left out, because Persian words and emoji contain them.
fn is_hidden(c: char) -> bool {
    cells::is_invisible(c) && !matches!(c, '\u{200c}' | '\u{200d}')
}

/// Whether the ID is a whole number that was formatted with decimals or thousands separators, such as `100234.0`.
fn is_formatted_number(id: &str) -> bool {
    let whole = id.trim_end_matches('0').strip_suffix(['.', ',']).filter(|_| id.ends_with('0')).unwrap_or(id);
    let groups: Vec<&str> = whole.split(['.', ',', ' ', '\'', '\u{2019}', '\u{a0}', '\u{202f}']).collect();
    let is_grouped = groups.len() > 1 && groups[0].len() <= 3 && groups[1..].iter().all(|group| group.len() == 3);
    (is_grouped || (groups.len() == 1 && whole != id)) && groups.iter().all(|group| cells::shape(group) == Shape::Number)
}
