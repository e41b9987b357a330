//! Tests of the CSV encoder against a real parser, with each delimiter that spreadsheets use.

use serde_json::{Value, json};

use super::*;

fn parse(table: &[u8], delimiter: u8) -> Vec<String> {
    let mut reader = csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(delimiter).from_reader(table);
    reader.records().flat_map(|row| row.unwrap().iter().map(str::to_owned).collect::<Vec<_>>()).collect()
}

fn answer(json: &str) -> String {
    Cell::fields(format!("{{\"q\": {json} }}").as_bytes(), &["q".to_owned()]).remove(0).0
}

/// Returns every string of up to `length` characters from `alphabet`.
fn all_texts(alphabet: &str, length: usize) -> Vec<String> {
    let (mut all, mut longest) = (Vec::new(), vec![String::new()]);
    for _ in 0..length {
        longest = longest.iter().flat_map(|text| alphabet.chars().map(move |c| format!("{text}{c}"))).collect();
        all.extend(longest.iter().cloned());
    }
    all
}

#[test]
fn ordinary_text_is_unchanged() {
    for text in [
        "",
        "1-1",
        "a = b + c",
        "ann@example.com",
        "good, - but slow",
        "fast; cheap",
        "She said \"no\"",
        "two\nlines\r\nor three",
        "  indented",
        "'quoted'",
        "C:\\new",
        "ümlaut 日本語 👩\u{200d}💻 שלום\u{200f}",
    ] {
        assert_eq!(parse(&encode([[Cell::text(text), Cell::number(7_u32)]]), b','), [text, "7"]);
    }
}

#[test]
fn formulas_get_an_apostrophe() {
    for (text, cell) in [
        ("=1+1", "'=1+1"),
        ("+49 30", "'+49 30"),
        ("-1", "'-1"),
        ("@sum", "'@sum"),
        ("  =1+1", "'  =1+1"),
        ("\u{3000}\u{feff}＝1+1", "'\u{3000}\u{feff}＝1+1"),
        ("\r\nx", "'\r\nx"),
        ("x;=1+1", "x;'=1+1"),
        ("x; ＠a;-b", "x;' ＠a;'-b"),
        ("x\n=1+1", "x\n'=1+1"),
        ("x\r\n=1+1", "x\r\n'=1+1"),
        ("a;\"=1+1", "a;'\"=1+1"),
    ] {
        assert_eq!(Cell::text(text).0, cell);
    }
}

#[test]
fn control_characters_are_escaped() {
    assert_eq!(
        Cell::text("x\t=1\r=2\0\u{1b}[2J\u{7f}\u{9b}\u{202e}\u{2066}").0,
        r"x\u0009=1\u000d=2\u0000\u001b[2J\u007f\u009b\u202e\u2066"
    );
    assert_eq!(Cell::json("[\n-1,\t\"\u{9b}\u{202e}\"]".as_bytes()).0, r#"[ -1, "\u009b\u202e"]"#);
}

#[test]
fn numbers_keep_their_literal() {
    for number in ["-5", "0", "-0.50", "1e3", "-1.5E+10", "12345678901234567890123", "-9007199254740993"] {
        assert_eq!(answer(number), number);
        assert_eq!(answer(&format!("\"{number}\"")), number);
        assert_eq!(answer(&format!("[1, {number}]")), format!("1, {number}"));
        assert_eq!(Cell::json(format!(" {number}\n").as_bytes()).0, number);
    }
    for text in ["-", "-1+1", "-5 ", "-e1", "-inf", "-NaN", "-5,5", "+4930123"] {
        assert_eq!(answer(&format!("\"{text}\"")), format!("'{text}"));
    }
}

#[test]
fn answers_of_any_shape_fit_one_cell() {
    for (json, cell) in [
        ("null", ""),
        ("[]", ""),
        ("true", "true"),
        (r#"["speed","price"]"#, "speed, price"),
        (r#"["=a","b;=c"]"#, "'=a, b;'=c"),
        ("[-1,2]", "'-1, 2"),
        (r#"{"a":";=1"}"#, r#"{"a":";\u003d1"}"#),
    ] {
        assert_eq!(answer(json), cell);
    }
    for data in ["", "5", "[1]", "{}"] {
        assert_eq!(Cell::fields(data.as_bytes(), &["q".to_owned()])[0].0, "");
    }
}

#[test]
fn no_short_text_is_a_formula_with_any_delimiter() {
    for texts in all_texts("=x;,\" \t\r\n\\", 4).chunks(50) {
        let row = |text: &String| {
            let object = json!({"q": text, text.as_str(): [text, text]});
            let (json, string) = (Cell::json(object.to_string().as_bytes()), Cell::json(json!(text).to_string().as_bytes()));
            assert_eq!(serde_json::from_str::<Value>(&json.0).unwrap(), object);
            assert_eq!(serde_json::from_str::<String>(&string.0).unwrap(), *text);
            [Cell::text(text), json, string, Cell(answer(&json!([text, text]).to_string())), Cell::text(text)]
        };
        let table = encode(texts.iter().map(row));
        assert_eq!(parse(&table, b',').len(), texts.len() * 5);
        let raw = std::str::from_utf8(&table).unwrap();
        assert!(!raw.replace("\r\n", "").replace('\n', "").contains(is_unprintable), "{raw:?}");
        // The second list is what a parser sees that ignores quoting.
        let parsed = b",;\t".iter().copied().flat_map(|delimiter| parse(&table, delimiter));
        for field in parsed.chain(raw.split([';', '\t', '\r', '\n']).map(|field| field.replace('"', ""))) {
            assert!(!field.trim_start().starts_with('='), "{field:?} in {raw:?}");
        }
    }
}
