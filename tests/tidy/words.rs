//! Checks for words that are banned in the whole codebase or in one module.

use crate::source::{Source, files, line_of, nothing_in, rust};

/// The ledger must be deterministic: the same commands give the same state on every replica.
const WORDS_BANNED_IN_LEDGER: &[&str] = &[
    "SystemTime",
    "Instant",
    "HashMap",
    "HashSet",
    "DashMap",
    "Duration",
    "rand",
    "random",
    "tracing",
    "info",
    "warn",
    "debug",
    "trace",
    "async",
    "await",
    "tokio",
    "actix",
    "spawn",
    "thread",
    "Mutex",
    "RwLock",
    "println",
    "eprintln",
    "unsafe",
    "f32",
    "f64",
    "metrics",
];
const PATHS_BANNED_IN_LEDGER: &[&str] = &["std::fs", "std::net", "std::io", "std::env", "std::time", "std::process"];

/// Markers of unfinished work.
const UNFINISHED: &[&str] = &["TODO", "FIXME", "XXX", "HACK", "todo!", "unimplemented!", "dbg!", "#[ignore", "ignore)]", " ignore = "];

/// The only way to ignore a test. CI runs these tests too.
const SLOW: &str = "#[ignore = \"slow\"]";

#[test]
fn ledger_reads_no_clock_and_does_no_io() {
    let mut found = Vec::new();
    for source in files("src/ledger", ".rs") {
        let code = source.production_code();
        // A serde serializer needs methods for floats. Scores are computed only for reads, never by a command.
        let may_use_floats = ["src/ledger/model/extensible.rs", "src/ledger/responses/questions.rs"].contains(&source.path.as_str());
        let is_allowed = |word: &str| may_use_floats && word.starts_with('f');
        for word in WORDS_BANNED_IN_LEDGER.iter().filter(|word| !is_allowed(word)) {
            find_word(&source, &code, word, &mut found);
        }
        for path in PATHS_BANNED_IN_LEDGER {
            found.extend(code.match_indices(path).map(|(at, _)| format!("{}:{}: {path}", source.path, line_of(&code, at))));
        }
    }
    nothing_in(&found, "the ledger must stay a pure state machine");
}

#[test]
fn nothing_is_unwrapped_outside_tests() {
    let mut found = Vec::new();
    for source in files("src", ".rs") {
        let code = source.production_code();
        for call in [".unwrap()", ".unwrap_err()", ".expect(\"\")"] {
            found.extend(code.match_indices(call).map(|(at, _)| format!("{}:{}: {call}", source.path, line_of(&code, at))));
        }
    }
    nothing_in(&found, "handle the error, or name the invariant with expect");
}

#[test]
fn nothing_is_left_unfinished() {
    let mut found = Vec::new();
    // This file has to name the words.
    for source in rust().iter().filter(|source| !source.path.ends_with("tidy/words.rs")) {
        for word in UNFINISHED {
            let places = source.text.match_indices(word).filter(|(at, _)| !source.text[*at..].starts_with(SLOW));
            found.extend(places.map(|(at, _)| format!("{}:{}: {word}", source.path, line_of(&source.text, at))));
        }
    }
    nothing_in(&found, "finish it, or open an issue");
}

#[test]
fn every_file_has_a_module_comment() {
    let found: Vec<String> = rust().iter().filter(|source| !source.text.starts_with("//! ")).map(|source| source.path.clone()).collect();
    nothing_in(&found, "start the file with a //! comment that states its purpose");
}

/// Appends the location of each whole-word occurrence of `word` to `found`.
fn find_word(source: &Source, code: &str, word: &str, found: &mut Vec<String>) {
    let is_identifier_char = |c: char| c.is_alphanumeric() || c == '_';
    for (at, _) in code.match_indices(word) {
        if !code[..at].ends_with(is_identifier_char) && !code[at + word.len()..].starts_with(is_identifier_char) {
            found.push(format!("{}:{}: {word}", source.path, line_of(code, at)));
        }
    }
}
