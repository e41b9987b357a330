//! Reads the first sheet of an exported workbook.

use std::io::{self, Cursor};

use serde_json::{Value, json};
use zip::ZipArchive;

pub const MEDIA_TYPE: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// Returns the rows, with `null` for an empty cell. A time is its number of days since 1899-12-30.
pub fn rows(file: &[u8]) -> Vec<Vec<Value>> {
    let mut archive = ZipArchive::new(Cursor::new(file)).expect("a complete ZIP file");
    let xml = io::read_to_string(archive.by_name("xl/worksheets/sheet1.xml").expect("a sheet")).expect("UTF-8");
    assert!(!xml.contains("<f>"), "a cell is a formula: {xml}");
    xml.split("<row ").skip(1).map(cells).collect()
}

fn cells(row: &str) -> Vec<Value> {
    let mut cells = Vec::new();
    for cell in row.split("<c r=\"").skip(1) {
        // The tests have at most 26 columns.
        cells.resize(usize::from(cell.as_bytes()[0] - b'A'), Value::Null);
        let (tags, _) = cell.split_once("</").expect("a closing tag");
        let (tags, content) = tags.rsplit_once('>').expect("an opening tag");
        cells.push(match tags {
            _ if tags.contains(r#"t="inlineStr""#) => json!(content),
            _ if tags.contains(r#"t="b""#) => json!(content == "1"),
            _ => serde_json::from_str(content).expect("a number"),
        });
    }
    cells
}
