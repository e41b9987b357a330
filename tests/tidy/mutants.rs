//! Checks that every mutant is used in the code and listed in `tests/mutants/table.md`, with tests that exist.

use std::collections::{BTreeMap, BTreeSet};

use crate::source::{Source, files, nothing_in, root};

/// A row of the table: a mutant, and the tests that kill it.
struct Row {
    mutant: String,
    tests: Vec<String>,
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path} can't be read: {error}"))
}

fn rows() -> Vec<Row> {
    let quoted = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
    let page = read("tests/mutants/table.md");
    let section =
        page.split("\n## Mutants\n").nth(1).and_then(|rest| rest.split("\n## ").next()).expect("the page has a section about mutants");
    let lines = section.lines().filter(|line| line.starts_with("| `"));
    let cells = lines.map(|line| line.trim_matches('|').split('|').collect::<Vec<_>>());
    cells.map(|cells| Row { mutant: quoted(cells[0]).concat(), tests: quoted(cells[cells.len() - 1]) }).collect()
}

/// Returns the mutants in declaration order.
fn declared() -> Vec<String> {
    let file = Source::of("src/mutant.rs");
    let list = file.code.split("\nmutants! {").nth(1).and_then(|rest| rest.split('}').next()).expect("the mutants are declared");
    list.split(',').map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect()
}

#[test]
fn every_mutant_is_used_and_listed() {
    let declared = declared();
    assert!(declared.len() >= 12, "only {} mutants were found: the scanner is broken", declared.len());
    let code: String = files("src", ".rs").iter().filter(|file| file.path != "src/mutant.rs").map(Source::production_code).collect();
    let unused = declared.iter().filter(|name| !code.contains(&format!("mutant!({name})")));
    let mut found: Vec<String> = unused.map(|name| format!("{name} is not used in src/")).collect();
    let in_table: BTreeSet<String> = rows().into_iter().map(|row| row.mutant).collect();
    let in_code: BTreeSet<String> = declared.into_iter().collect();
    found.extend(
        in_code.symmetric_difference(&in_table).map(|name| format!("{name} is in only one of src/mutant.rs and tests/mutants/table.md")),
    );
    nothing_in(&found, "use the mutant in the code, and list the tests that kill it in tests/mutants/table.md");
}

#[test]
fn tests_listed_for_mutants_exist() {
    let mut found = Vec::new();
    let mut sources = BTreeMap::new();
    for Row { mutant, tests } in rows() {
        if tests.is_empty() {
            found.push(format!("{mutant}: no test kills it"));
        }
        for test in tests {
            let suite = test.split("::").next().unwrap_or_default();
            let folder = if suite == "lib" { "src".to_owned() } else { format!("tests/{suite}") };
            let name = format!("fn {}(", test.rsplit("::").next().unwrap_or_default());
            if !sources.entry(folder).or_insert_with_key(|folder| files(folder, ".rs")).iter().any(|file| file.code.contains(&name)) {
                found.push(format!("{mutant}: {test} does not exist"));
            }
        }
    }
    nothing_in(&found, "name a test that kills it");
}

#[test]
fn mutants_feature_is_off_by_default() {
    let manifest = read("Cargo.toml");
    let features = manifest.split("[features]").nth(1).and_then(|rest| rest.split("\n[").next()).expect("the features are listed");
    assert!(features.contains("mutants = []"), "{features}");
    assert!(!features.lines().any(|line| line.starts_with("default") && line.contains("mutants")), "{features}");
}
