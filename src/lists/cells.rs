//! Classifies single cells: IDs, totals, labels and the placeholders that spreadsheets write.

use crate::util::export::table::may_be_formula;

/// The words that start a total row.
const TOTALS: [&str; 16] = [
    "grand total",
    "subtotal",
    "totals",
    "totale",
    "totaal",
    "total",
    "summe",
    "somme",
    "suma",
    "sum",
    "gesamtergebnis",
    "gesamtsumme",
    "gesamt",
    "insgesamt",
    "anzahl",
    "count",
];
/// The nouns in a total such as `Total users` or `(3 rows)`.
const COUNTED: [&str; 11] = ["row", "rows", "affected", "record", "records", "user", "users", "customers", "results", "count", "général"];
/// Words that are common in headers and titles.
const LABEL_WORDS: [&str; 20] = [
    "id",
    "ids",
    "uuid",
    "guid",
    "identifier",
    "name",
    "number",
    "nr",
    "ref",
    "reference",
    "key",
    "account",
    "accounts",
    "email",
    "emails",
    "users",
    "customers",
    "subscriber",
    "export",
    "report",
];
/// The texts that spreadsheets, databases and programs write for a missing value.
const PLACEHOLDERS: [&str; 13] =
    ["#N/A", "#NV", "#REF!", "#VALUE!", "#NAME?", "N/A", "NULL", "\\N", "(blank)", "None", "NaN", "undefined", "-"];

/// Whether the character has no width, as those that web pages and chat programs put around copied text.
pub(super) fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
}

pub(super) fn trim(cell: &str) -> &str {
    cell.trim_matches(|c: char| c.is_whitespace() || is_invisible(c))
}

/// Returns the text in `="00123"`, with which exports keep a spreadsheet from dropping leading zeros.
pub(super) fn without_text_formula(cell: &str) -> &str {
    cell.trim().strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')).filter(|text| !text.contains('"')).unwrap_or(cell)
}

/// Removes the apostrophes that our CSV exports put before a possible formula: at the start of a cell, and after a
/// semicolon.
pub(super) fn without_formula_guard(cell: &str) -> String {
    cell.split_inclusive(';').map(|field| field.strip_prefix('\'').filter(|rest| may_be_formula(rest)).unwrap_or(field)).collect()
}

/// Whether the ID is a number that a spreadsheet has rounded to scientific notation, such as `4.9E+12`.
pub(super) fn is_shortened(name: &str) -> bool {
    let Some((number, power)) = name.split_once("E+") else { return false };
    let (whole, rest) = number.split_once(['.', ',']).unwrap_or((number, "0"));
    whole.len() == 1 && [whole, rest, power].iter().all(|part| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Whether the cell starts or ends a Markdown code block.
pub(super) fn is_fence(cell: &str) -> bool {
    cell.starts_with("```") || cell.starts_with("~~~")
}

/// Whether the cell is like `Total`, `Total: 3`, `Total users` or `(3 rows)`.
pub(super) fn is_total(cell: &str) -> bool {
    let cell = cell.to_lowercase();
    let is_count = |text: &str| words(text).all(|word| is_number(word) || COUNTED.contains(&word) || word == "total");
    match TOTALS.iter().find_map(|total| cell.strip_prefix(total)) {
        Some(rest) => rest.is_empty() || (rest.starts_with([' ', ':']) && is_count(rest)),
        None => cell.contains(' ') && words(&cell).next().is_some_and(is_number) && cell.contains(char::is_alphabetic) && is_count(&cell),
    }
}

/// Whether the cell is a horizontal line, as below the header in a database client's output.
pub(super) fn is_rule(cell: &str) -> bool {
    cell.len() >= 3 && cell.chars().all(|c| "-=+".contains(c))
}

/// Whether the cell is a comment or stands for a missing value.
pub(super) fn is_placeholder(cell: &str) -> bool {
    cell.starts_with("# ") || PLACEHOLDERS.iter().any(|placeholder| placeholder.eq_ignore_ascii_case(cell))
}

pub(super) fn is_number(cell: &str) -> bool {
    cell.contains(|c: char| c.is_ascii_digit()) && cell.chars().all(|c| c.is_ascii_digit() || ",. ".contains(c))
}

/// Whether the cell has a digit or an `@`, as most IDs do and most headers do not.
pub(super) fn is_coded(cell: &str) -> bool {
    cell.contains(|c: char| c.is_ascii_digit() || c == '@')
}

/// The kind of value in a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Number,
    Phrase,
    Email,
    Date,
    Code,
    Word,
}

pub(super) fn shape(cell: &str) -> Shape {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match cell {
        _ if is_digits(cell.strip_prefix('+').unwrap_or(cell)) || is_shortened(cell) => Shape::Number,
        _ if is_phrase(cell) => Shape::Phrase,
        _ if cell.contains('@') => Shape::Email,
        _ if is_date(cell) => Shape::Date,
        _ if is_coded(cell) => Shape::Code,
        _ => Shape::Word,
    }
}

/// Whether the cell is a number, an email address or a code such as `u1`.
pub(super) fn looks_like_id(cell: &str) -> bool {
    matches!(shape(cell), Shape::Number | Shape::Email | Shape::Code)
}

/// Whether the cell is a word like `ann` or `svc_backup`. Names and titles start with a capital letter.
pub(super) fn looks_like_login(cell: &str) -> bool {
    shape(cell) == Shape::Word && cell.starts_with(char::is_lowercase)
}

/// Whether the cell is like `2027-01-15`, `2027-01-15T09:00Z` or `15.01.2027`.
fn is_date(cell: &str) -> bool {
    let date = cell.split_once('T').map_or(cell, |(date, _)| date);
    let lengths = |separators: &[char]| date.split(separators).map(str::len).collect::<Vec<_>>();
    date.chars().all(|c| c.is_ascii_digit() || "-./".contains(c))
        && (lengths(&['-']) == [4, 2, 2] || matches!(lengths(&['.', '/']).as_slice(), [1 | 2, 1 | 2, 4]))
}

/// Whether the cell has several words or ends with a colon.
pub(super) fn is_phrase(cell: &str) -> bool {
    cell.contains(' ') || cell.ends_with(':')
}

/// Whether the cell is like `account_ref`, `accountId` or `Report`.
pub(super) fn has_label_word(cell: &str) -> bool {
    let is_camel_case_id = cell.strip_suffix("Id").or(cell.strip_suffix("ID")).is_some_and(|rest| rest.ends_with(char::is_lowercase));
    let lower = cell.to_lowercase();
    // In an ID such as `report-bot`, the label word is not the last one.
    let skipped = if is_phrase(cell) { 0 } else { words(&lower).count().saturating_sub(1) };
    !is_coded(cell) && (is_camel_case_id || words(&lower).skip(skipped).any(|word| LABEL_WORDS.contains(&word)))
}

/// Whether two cells follow the same pattern with digits or an `@`, as `u1` and `u23` do.
pub(super) fn are_alike(one: &str, other: &str) -> bool {
    let pattern = |cell: &str| {
        let class = |c: char| match c {
            _ if c.is_alphabetic() => 'a',
            _ if c.is_numeric() => '9',
            _ => c,
        };
        let mut classes: Vec<char> = cell.chars().map(class).collect();
        classes.dedup();
        classes
    };
    is_coded(one) && ((one.contains('@') && other.contains('@')) || pattern(one) == pattern(other))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}
