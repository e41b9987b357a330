//! Checks that `cases.md` lists every test with its expected result, in source order. `UPDATE=1` regenerates it.

use std::path::{Path, PathBuf};

/// The test files, each with its heading in `cases.md`.
const SECTIONS: &[(&str, &str)] = &[
    ("origins", "Origins"),
    ("tokens", "Client tokens"),
    ("public_keys", "Tokens verified with public keys"),
    ("keys", "API keys"),
    ("isolation", "Other users' deliveries"),
    ("scoped_tokens", "Link and visitor tokens"),
    ("token_life", "Tokens after a merge, a sign-out and an erasure"),
    ("rates", "Rate limits"),
    ("concurrency", "Concurrency limits"),
    ("sizes", "Size limits"),
    ("links", "The cluster port"),
    ("cluster_tls", "TLS between nodes"),
    ("tls", "TLS on the HTTP port"),
    ("credential_health", "Keys and certificates in the health verdict"),
    ("configuration", "Unsafe configurations"),
    ("leaks", "Secrets, tokens, payloads"),
];
/// Files without test cases.
const HELPER_FILES: &[&str] = &["main", "expected", "nodes", "raw", "issuer", "peer", "certificates", "table"];
const START: &str = "<!-- table -->";
const END: &str = "<!-- /table -->";

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the name and the expected results of each test in a source file.
fn cases(text: &str) -> Vec<(String, String)> {
    let starts: Vec<usize> = text.match_indices("#[test]").chain(text.match_indices("#[tokio::test")).map(|(at, _)| at).collect();
    let mut starts = starts;
    starts.sort_unstable();
    let ends = starts.iter().skip(1).copied().chain([text.len()]);
    starts.iter().zip(ends).map(|(start, end)| case(&text[*start..end])).collect()
}

fn case(text: &str) -> (String, String) {
    let name = text.split("fn ").nth(1).and_then(|rest| rest.split('(').next()).expect("a test has a name");
    let mut results: Vec<&str> = text.split("expected_result(\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    results.dedup();
    assert!(!results.is_empty(), "{name} must declare its result with `expected_result`");
    (name.replace('_', " "), results.iter().map(|result| format!("`{result}`")).collect::<Vec<_>>().join(", "))
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{} can't be read: {error}", path.display()))
}

fn table() -> (String, usize) {
    let (mut table, mut count) = (String::new(), 0);
    for (file, heading) in SECTIONS {
        let cases = cases(&read(&root().join(format!("tests/security/{file}.rs"))));
        assert!(!cases.is_empty(), "{file} contains no tests");
        count += cases.len();
        table += &format!("\n### {heading}\n\n| case (`tests/security/{file}.rs`) | result |\n|---|---|\n");
        for (name, result) in cases {
            table += &format!("| {name} | {result} |\n");
        }
    }
    (table + "\n", count)
}

#[test]
fn cases_page_is_current() {
    let path = root().join("tests/security/cases.md");
    let document = read(&path);
    let (before, rest) = document.split_once(START).expect("the table's start is marked");
    let (written, after) = rest.split_once(END).expect("the table's end is marked");
    let (table, count) = table();
    assert!(count >= 40, "only {count} cases were found: the scanner is broken");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, format!("{before}{START}\n{table}{END}{after}")).expect("the document can be written");
        return;
    }
    assert!(
        written.trim() == table.trim(),
        "tests/security/cases.md differs from the tests; hint: UPDATE=1 cargo test --test security table"
    );
}

#[test]
fn every_test_file_has_a_section() {
    for entry in std::fs::read_dir(root().join("tests/security")).expect("the folder can be listed") {
        let path = entry.expect("an entry").path();
        if path.ends_with("cases.md") {
            continue;
        }
        let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("a name").to_owned();
        let is_known = HELPER_FILES.contains(&stem.as_str()) || SECTIONS.iter().any(|(file, _)| *file == stem);
        assert!(is_known, "{stem}.rs has no section in cases.md");
    }
}

#[test]
fn parser_finds_test_names_and_results() {
    let text = "#[test]\nfn a_b() {\n expected_result(\"1 x\");\n}\nfn helper() {}\n#[tokio::test(flavor)]\nasync fn c() { expected_result(\"2 y\"); expected_result(\"3 z\"); }";
    let cell = |name: &str, result: &str| (name.to_owned(), result.to_owned());
    assert_eq!(cases(text), [cell("a b", "`1 x`"), cell("c", "`2 y`, `3 z`")]);
}
