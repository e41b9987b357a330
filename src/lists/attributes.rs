//! Reads the columns beside the IDs as attributes.
//!
//! A column has one type, so that a condition compares all users alike. It is numeric or boolean only if all its values
//! are: one postcode such as `00123` or one version such as `2.10` keeps the whole column text. Conditions compare
//! numeric text as numbers, so a price such as `19.90` still works with `$gt`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;

use serde::{Serialize, Serializer};
use serde_json::Number;

use super::rows::Row;
use super::{List, ListError, Rejection, Report, Table, User, UserRow, quoted};
use crate::ledger::targeting::attributes::{NAME_MAX_BYTES, is_name};

/// A number with more digits may change in a 64-bit float, and so in JavaScript.
const DIGITS_MAX: usize = 15;

/// Returns the users whose rows can be stored, and the others.
pub(super) fn read(table: &Table, report: &mut Report) -> Result<(Vec<UserRow>, Vec<Rejection>), ListError> {
    check_header(table, report).map_err(ListError::Invalid)?;
    let mut first_rows: HashMap<&str, usize> = HashMap::with_capacity(table.rows.len());
    let mut user_rows = Vec::new();
    // By the index of the user's first row.
    let mut rejected: BTreeMap<usize, Rejection> = BTreeMap::new();
    for (index, row) in table.rows.iter().enumerate() {
        let first = *first_rows.entry(table.id(row)).or_insert(index);
        if first == index {
            user_rows.push(UserRow { row: index, at: None });
        }
        if let Some(detail) = fault(table, row, &table.rows[first]) {
            rejected.entry(first).or_insert_with(|| Rejection { user: table.id(row).to_owned(), detail });
        }
    }
    user_rows.retain(|user| !rejected.contains_key(&user.row));
    Ok((user_rows, rejected.into_values().collect()))
}

fn check_header(table: &Table, report: &mut Report) -> Result<(), String> {
    if !table.has_header() {
        return Err("found no header that names the attributes; hint: start the file with a line such as user_id,plan,seats".to_owned());
    }
    let mut names = HashSet::new();
    for (index, name) in other_headings(table) {
        if name.is_empty() {
            report.notes.push(format!("ignored column {}, which has no header", index + 1));
        } else if !is_name(name) {
            return Err(format!("the header {} must have at most {NAME_MAX_BYTES} bytes, and no control characters", quoted(name)));
        } else if !names.insert(name) {
            return Err(format!("several columns have the header {}; hint: rename or remove one", quoted(name)));
        }
    }
    if names.is_empty() {
        return Err("the file has no column beside the user IDs".to_owned());
    }
    Ok(())
}

/// Returns the index and the header of each column beside the IDs.
fn other_headings(table: &Table) -> impl Iterator<Item = (usize, &str)> {
    table.header.iter().map(String::as_str).enumerate().filter(move |(index, _)| *index != table.id_column)
}

/// Returns why a row cannot be stored. `first` is the first row with its ID.
fn fault(table: &Table, row: &Row, first: &Row) -> Option<String> {
    let line = row.line;
    if row.cells.len() > table.header.len() {
        Some(format!("line {line} has more cells than the header; hint: put a cell that contains {:?} in quotes", table.delimiter))
    } else if line != first.line && !row.trimmed().eq(first.trimmed()) {
        Some(format!("lines {} and {line} have different values for this user; hint: keep only one", first.line))
    } else {
        None
    }
}

/// A column that is stored as an attribute.
#[derive(Debug)]
pub(crate) struct AttributeColumn<'a> {
    index: usize,
    name: &'a str,
    kind: Kind,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Boolean,
    Number,
    Text,
}

/// The headers of the columns whose type the user has chosen.
#[derive(Clone, Copy)]
pub(crate) struct ChosenTypes<'a> {
    pub text: &'a [String],
    pub boolean: &'a [String],
}

impl fmt::Display for AttributeColumn<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            Kind::Boolean => "boolean",
            Kind::Number => "number",
            Kind::Text => "text",
        };
        write!(formatter, "{} ({kind})", quoted(self.name))
    }
}

impl List {
    /// Returns the attributes' columns with their types.
    pub(crate) fn attribute_columns(&self, chosen: ChosenTypes<'_>) -> Result<Vec<AttributeColumn<'_>>, String> {
        let mut columns = Vec::new();
        for (index, name) in other_headings(&self.table).filter(|(_, name)| !name.is_empty()) {
            columns.push(AttributeColumn { index, name, kind: self.kind_of(index, name, chosen)? });
        }
        match chosen.text.iter().chain(chosen.boolean).find(|name| columns.iter().all(|column| column.name != name.as_str())) {
            Some(unknown) => Err(format!("no column beside the user IDs has the header {}", quoted(unknown))),
            None => Ok(columns),
        }
    }

    fn kind_of(&self, column: usize, name: &str, chosen: ChosenTypes<'_>) -> Result<Kind, String> {
        let values = || self.users().map(move |user| user.row.cell(column)).filter(|cell| has_value(cell));
        let is_among = |names: &[String]| names.iter().any(|other| other == name);
        if is_among(chosen.boolean) {
            return match values().find(|cell| parse_any_boolean(cell).is_none()) {
                Some(cell) => Err(format!("the column {} has {}, which is not true, false, t or f", quoted(name), quoted(cell))),
                None => Ok(Kind::Boolean),
            };
        }
        let Some(first) = values().next().filter(|_| !is_among(chosen.text)) else { return Ok(Kind::Text) };
        if values().all(|cell| parse_boolean(cell).is_some()) {
            Ok(Kind::Boolean)
        } else if values().all(|cell| parse_postgres_boolean(cell).is_some()) {
            // A guess could change the attribute's type from one import to the next.
            if values().all(|cell| cell == first) {
                let name = quoted(name);
                return Err(format!(
                    "the column {name} has only {first}, which may be a boolean or a letter; hint: pass --boolean {name} or --text {name}"
                ));
            }
            Ok(Kind::Boolean)
        } else if values().all(|cell| parse_number(cell).is_some()) {
            Ok(Kind::Number)
        } else {
            Ok(Kind::Text)
        }
    }
}

/// Databases export a missing value as an empty cell, as `NULL` or as `\N`.
fn has_value(cell: &str) -> bool {
    !matches!(cell, "" | "NULL" | "\\N")
}

fn parse_boolean(cell: &str) -> Option<bool> {
    if cell.eq_ignore_ascii_case("true") {
        Some(true)
    } else if cell.eq_ignore_ascii_case("false") {
        Some(false)
    } else {
        None
    }
}

fn parse_any_boolean(cell: &str) -> Option<bool> {
    parse_boolean(cell).or_else(|| parse_postgres_boolean(cell))
}

fn parse_postgres_boolean(cell: &str) -> Option<bool> {
    match cell {
        "t" => Some(true),
        "f" => Some(false),
        _ => None,
    }
}

/// Reads a number that is written the same way after it was stored. JSON's syntax already excludes `007` and `+49170`.
fn parse_number(cell: &str) -> Option<Number> {
    let has_trailing_zero = cell.contains('.') && cell.ends_with('0');
    let is_too_long = cell.bytes().filter(u8::is_ascii_digit).count() > DIGITS_MAX;
    let would_change = has_trailing_zero || is_too_long || cell.contains(['e', 'E']) || cell == "-0";
    if would_change { None } else { cell.parse().ok() }
}

/// One user's attributes. They serialize as a JSON object, without the empty cells.
pub(crate) struct Attributes<'a> {
    row: &'a Row,
    columns: &'a [AttributeColumn<'a>],
}

#[derive(Serialize)]
#[serde(untagged)]
enum TypedCell<'a> {
    Boolean(bool),
    Number(Number),
    Text(&'a str),
}

impl<'a> Attributes<'a> {
    pub(crate) fn of(user: User<'a>, columns: &'a [AttributeColumn<'a>]) -> Attributes<'a> {
        Attributes { row: user.row, columns }
    }

    /// Returns the size of the JSON, without escapes.
    pub(crate) fn bytes(&self) -> usize {
        self.filled_cells().map(|(column, cell)| column.name.len() + cell.len() + r#""":"","#.len()).sum()
    }

    fn filled_cells(&self) -> impl Iterator<Item = (&'a AttributeColumn<'a>, &'a str)> {
        let row = self.row;
        self.columns.iter().map(move |column| (column, row.cell(column.index))).filter(|(_, cell)| has_value(cell))
    }
}

impl Serialize for Attributes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.filled_cells().map(|(column, cell)| (column.name, TypedCell::new(column.kind, cell))))
    }
}

impl<'a> TypedCell<'a> {
    fn new(kind: Kind, cell: &'a str) -> TypedCell<'a> {
        let typed = match kind {
            Kind::Boolean => parse_any_boolean(cell).map(TypedCell::Boolean),
            Kind::Number => parse_number(cell).map(TypedCell::Number),
            Kind::Text => None,
        };
        typed.unwrap_or(TypedCell::Text(cell))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::lists::Purpose;
    use crate::lists::tests::read_for;

    /// Returns each user's attributes, and the rejected users.
    fn import(file: &str, text_names: &[String]) -> (Value, Vec<String>) {
        let list = read_for(Purpose::Attributes, file, &[]).unwrap();
        let columns = list.attribute_columns(ChosenTypes { text: text_names, boolean: &[] }).unwrap();
        let users: BTreeMap<&str, Attributes<'_>> = list.users().map(|user| (user.id, Attributes::of(user, &columns))).collect();
        (json!(users), list.rejected.iter().map(|rejection| rejection.user.clone()).collect())
    }

    #[test]
    fn column_has_a_type_only_if_all_values_do() {
        let cases = [
            (["12", "-0.5"], json!([12, -0.5])),
            (["999999999999999", "100"], json!([999_999_999_999_999_u64, 100])),
            (["0", "19.9"], json!([0, 19.9])),
            (["2.10", "2.9"], json!(["2.10", "2.9"])),
            (["2.0", "3"], json!(["2.0", "3"])),
            (["1e5", "1"], json!(["1e5", "1"])),
            (["t", "f"], json!([true, false])),
            (["f", "m"], json!(["f", "m"])),
            (["T", "F"], json!(["T", "F"])),
            (["TRUE", "false"], json!([true, false])),
            (["00123", "90210"], json!(["00123", "90210"])),
            (["+4930123", "4930124"], json!(["+4930123", "4930124"])),
            (["9007199254740993", "1"], json!(["9007199254740993", "1"])),
            (["7", "7b"], json!(["7", "7b"])),
            (["true", "1"], json!(["true", "1"])),
            (["NaN", "1e999"], json!(["NaN", "1e999"])),
        ];
        for ([first, second], expected) in cases {
            let (users, _) = import(&format!("user_id,value\nu1,{first}\nu2,{second}\nu3,\n"), &[]);
            assert_eq!(users, json!({"u1": {"value": expected[0]}, "u2": {"value": expected[1]}, "u3": {}}));
        }
    }

    #[test]
    fn column_with_only_t_or_only_f_needs_a_type() {
        let list = read_for(Purpose::Attributes, "user_id,admin,size\nu1,f,t\nu2,f,f\nu3,f,m\n", &[]).unwrap();
        let (admin, size) = (["admin".to_owned()], ["size".to_owned()]);
        let first_column = |text: &[String], boolean: &[String]| {
            list.attribute_columns(ChosenTypes { text, boolean }).map(|columns| columns[0].to_string())
        };
        assert!(first_column(&[], &[]).unwrap_err().contains("--boolean"));
        assert_eq!(first_column(&admin, &[]).unwrap(), r#""admin" (text)"#);
        assert_eq!(first_column(&[], &admin).unwrap(), r#""admin" (boolean)"#);
        assert!(first_column(&admin, &size).unwrap_err().contains(r#"has "m""#));
    }

    #[test]
    fn null_of_a_database_is_an_empty_cell() {
        let (users, _) = import("user_id,name,seats\nu1,Null,12\nu2,NULL,\\N\nu3,Lee,NULL\n", &[]);
        assert_eq!(users, json!({"u1": {"name": "Null", "seats": 12}, "u2": {}, "u3": {"name": "Lee"}}));
    }

    #[test]
    fn named_column_stays_text_and_unnamed_one_is_ignored() {
        let file = ",user_id,version,seats\n0,u1,1.8,3\n1,u2,1.9,4\n";
        let (users, _) = import(file, &["version".to_owned()]);
        assert_eq!(users, json!({"u1": {"version": "1.8", "seats": 3}, "u2": {"version": "1.9", "seats": 4}}));
        assert!(
            read_for(Purpose::Attributes, file, &[])
                .unwrap()
                .attribute_columns(ChosenTypes { text: &["Version".to_owned()], boolean: &[] })
                .is_err()
        );
    }

    #[test]
    fn shifted_and_conflicting_rows_are_rejected() {
        let file = "user_id,company,seats\nu1,Acme, Inc.,3\nu2,Globex,4\nu3,Initech,5\nu2,Globex,4\nu4,Hooli\nu3,Initech,6\n";
        let (users, rejected) = import(file, &[]);
        assert_eq!(users, json!({"u2": {"company": "Globex", "seats": 4}, "u4": {"company": "Hooli"}}));
        assert_eq!(rejected, ["u1", "u3"]);
        assert_eq!(import("user_id,company,seats\nu1,Acme,", &[]).0, json!({"u1": {"company": "Acme"}}));
    }

    #[test]
    fn header_must_name_each_attribute_once() {
        for file in ["", "u1,pro\nu2,free\n", "user_id\nu1\n", "user_id,plan,plan\nu1,pro,free\n"] {
            assert!(matches!(read_for(Purpose::Attributes, file, &[]), Err(ListError::Invalid(_))), "{file:?}");
        }
        assert_eq!(import("user_id,plan\n", &[]).0, json!({}));
    }
}
