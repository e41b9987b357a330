//! Checks that the format reference covers every entry kind, rule and fault, and that its example is valid.

use std::collections::BTreeSet;

use super::planted;
use crate::tools::history::fault::Fault;
use crate::tools::history::read_files;

fn text() -> String {
    std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/src/tools/history/README.md")).expect("the format is documented")
}

/// Returns the text between `begin` and the next `end`.
fn between<'a>(text: &'a str, begin: &str, end: &str) -> &'a str {
    let (_, rest) = text.split_once(begin).unwrap_or_else(|| panic!("{begin:?} not found"));
    rest.split_once(end).map_or(rest, |(found, _)| found)
}

/// Returns the first cell of each body row in the table under `heading`.
fn table(text: &str, heading: &str) -> BTreeSet<String> {
    let lines = between(text, heading, "\n## ").lines().skip_while(|line| !line.starts_with("|---")).skip(1);
    lines.filter_map(|line| line.strip_prefix("| `")?.split('`').next()).map(str::to_owned).collect()
}

#[test]
fn example_is_valid_and_covers_every_entry_kind() {
    let text = text();
    let folder = tempfile::tempdir().expect("a temporary directory");
    let path = folder.path().join("example");
    std::fs::write(&path, between(&text, "```jsonl\n", "```")).expect("write succeeds");
    let entries = read_files(&[&path]).unwrap_or_else(|error| panic!("{error}"));
    let verdict = crate::tools::history::check_history(&entries);
    assert_eq!(verdict.violations, []);
    let shown: BTreeSet<String> = verdict.counts.keys().map(|kind| (*kind).to_owned()).collect();
    assert_eq!(shown, table(&text, "\n## Entries"));
}

#[test]
fn rules_and_faults_are_documented() {
    let text = text();
    assert_eq!(table(&text, "\n## Rules"), planted::NAMES.map(str::to_owned).into());
    for fault in Fault::ALL {
        let name = serde_json::to_string(&fault).expect("a fault has a name").replace('"', "`");
        assert!(text.contains(&name), "{name} is not documented");
    }
}
