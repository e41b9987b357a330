//! Tests of the workbook's cell types and limits, on the XML of real files.

use std::io::{self, Cursor};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::StreamExt as _;
use zip::ZipArchive;

use super::*;

fn writer(limits: SheetLimits) -> Writer {
    Writer::start("Rows", vec!["Value".to_owned()], limits).unwrap()
}

/// Returns a file with one row for each cell.
fn file_of(limits: SheetLimits, cells: impl IntoIterator<Item = Cell>) -> Vec<u8> {
    let mut writer = writer(limits);
    [writer.append(cells.into_iter().map(|cell| vec![cell])).unwrap(), writer.finish().unwrap()].concat()
}

fn part(file: &[u8], name: &str) -> String {
    io::read_to_string(ZipArchive::new(Cursor::new(file)).unwrap().by_name(name).unwrap()).unwrap()
}

/// Returns the XML of each text in a sheet.
fn texts(file: &[u8], sheet: usize) -> Vec<String> {
    let xml = part(file, &format!("xl/worksheets/sheet{sheet}.xml"));
    xml.split("<is>").skip(1).map(|cell| cell[cell.find('>').unwrap() + 1..cell.find("</t>").unwrap()].to_owned()).collect()
}

/// Returns rows that hardly compress.
fn page(number: u64) -> impl Iterator<Item = Vec<Cell>> {
    let noise = |row: u64| xxhash_rust::xxh3::xxh3_128(&row.to_le_bytes());
    (number * 1_000..(number + 1) * 1_000).map(move |row| vec![Cell::Text(format!("{:x}", noise(row)))])
}

#[test]
fn json_values_keep_their_type() {
    for (json, expected) in [
        (r#""00123""#, Cell::text("00123")),
        (r#""7""#, Cell::text("7")),
        (r#""true""#, Cell::text("true")),
        ("-3.5", Cell::Number(-3.5)),
        ("999999999999999", Cell::Number(999_999_999_999_999.0)),
        ("1000000000000001", Cell::text("1000000000000001")),
        ("108234567890123456789", Cell::text("108234567890123456789")),
        ("1e999", Cell::text("1e999")),
        ("false", Cell::Flag(false)),
        ("null", Cell::Empty),
        (r#"{"a":1}"#, Cell::text(r#"{"a":1}"#)),
        (r#"["a, b","c\nd",5]"#, Cell::text("a, b\nc d\n5")),
    ] {
        assert_eq!(Cell::json(serde_json::from_str(json).unwrap()), expected, "{json}");
    }
}

#[test]
fn formulas_and_control_characters_stay_text() {
    let file = file_of(SheetLimits::EXCEL, ["=1+1", "a\0\u{1b}\r\u{ffff}<", "_x0041_", " a\tb "].map(Cell::text));
    assert_eq!(texts(&file, 1), ["Value", "=1+1", "a_x0000__x001B__x000D__xFFFF_&lt;", "_x005F_x0041_", " a\tb "]);
    assert!(!part(&file, "xl/worksheets/sheet1.xml").contains("<f>"));
}

#[test]
fn only_a_text_over_the_limit_is_cut() {
    let longest = "é".repeat(32_767);
    let file = file_of(SheetLimits::EXCEL, [Cell::text(&longest), Cell::Text("😀".repeat(16_384))]);
    let texts = texts(&file, 1);
    assert_eq!(texts[1], longest);
    assert!(texts[2].ends_with("😀 [cut at Excel's limit; the CSV export has the full text]"));
    assert!((32_766..=32_767).contains(&texts[2].encode_utf16().count()));
}

#[test]
fn full_sheet_continues_on_the_next() {
    for limits in [SheetLimits { rows: 3, ..SheetLimits::EXCEL }, SheetLimits { xml_bytes: 200, ..SheetLimits::EXCEL }] {
        assert!(part(&file_of(limits, ["a", "b"].map(Cell::text)), "xl/workbook.xml").contains(r#"<sheet name="Rows" "#));
        let file = file_of(limits, ["a", "b", "c"].map(Cell::text));
        assert_eq!([texts(&file, 1), texts(&file, 2)], [&["Value", "a", "b"][..], &["Value", "c"]]);
        let names = part(&file, "xl/workbook.xml");
        assert!(names.contains(r#"name="Rows 1 of 2""#) && names.contains("'Rows 2 of 2'!$A$1:$A$2"), "{names}");
    }
}

#[test]
fn first_sheet_takes_all_rows_that_excel_allows() {
    let empty = std::iter::repeat_n(Cell::Empty, 1_048_574);
    let file = file_of(SheetLimits::EXCEL, empty.chain(["last", "next"].map(Cell::text)));
    assert!(part(&file, "xl/worksheets/sheet1.xml").contains(r#"<c r="A1048576""#));
    assert_eq!([texts(&file, 1), texts(&file, 2)], [["Value", "last"], ["Value", "next"]]);
}

#[tokio::test]
async fn failed_export_is_no_workbook() {
    let pages = stream::iter((0..5).map(|number| Ok(page(number))).chain([Err(ReadError)]));
    let mut sent: Vec<_> = chunks(writer(SheetLimits::EXCEL), pages).collect().await;
    assert!(matches!(sent.pop(), Some(Err(WorkbookError::Read(_)))));
    let file: Vec<u8> = sent.into_iter().flat_map(Result::unwrap).collect();
    assert!(!file.is_empty() && ZipArchive::new(Cursor::new(file)).is_err());
}

#[tokio::test]
async fn pages_are_read_as_the_client_reads() {
    let pages_read = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&pages_read);
    let endless = stream::iter(0..).map(move |number| {
        counter.fetch_add(1, Ordering::Relaxed);
        Ok(page(number))
    });
    let sent: Vec<Bytes> = chunks(writer(SheetLimits::EXCEL), endless).take(10).try_collect().await.unwrap();
    assert!(sent.concat().len() > 100_000, "the rows are sent before the end");
    assert_eq!(pages_read.load(Ordering::Relaxed), 10);
    assert_eq!(Arc::strong_count(&pages_read), 1, "an abandoned export drops its source");
}
