//! Checks that log calls put values in fields and end with a constant message.

use crate::source::{files, line_of, nothing_in};

const MACROS: &[&str] = &["trace!(", "debug!(", "info!(", "warn!(", "error!("];

#[test]
fn log_messages_are_lower_case_without_full_stop_or_formatting() {
    let mut found = Vec::new();
    for source in files("src", ".rs") {
        let code = source.production_code();
        for name in MACROS {
            for (at, _) in code.match_indices(name).filter(|(at, _)| !code[..*at].ends_with(|c: char| c.is_alphanumeric() || c == '_')) {
                // `code` and `source.text` have the same character offsets, but not the same byte offsets.
                let start = code[..at].chars().count() + name.len();
                let problem = arguments(&source.text, start).and_then(|arguments| style_problem(&arguments));
                found.extend(problem.map(|problem| format!("{}:{}: {problem}", source.path, line_of(&code, at))));
            }
        }
    }
    nothing_in(&found, "write info!(shard, term, \"leader elected\")");
}

/// Returns the text of a macro's arguments, starting at the character offset `start`.
fn arguments(text: &str, start: usize) -> Option<String> {
    let mut depth = 1_usize;
    let mut in_string = false;
    let mut escaped = false;
    let mut out = String::new();
    for c in text.chars().skip(start) {
        match c {
            '"' if !escaped => in_string = !in_string,
            '(' if !in_string => depth += 1,
            ')' if !in_string => depth -= 1,
            _ => {}
        }
        escaped = c == '\\' && !escaped;
        if depth == 0 {
            return Some(out);
        }
        out.push(c);
    }
    None
}

/// Describes the style violation in a log call, if any. The message must be the last argument.
fn style_problem(arguments: &str) -> Option<String> {
    let arguments = arguments.trim().trim_end_matches(',').trim_end();
    let message = arguments.strip_suffix('"').and_then(|rest| rest.rsplit_once('"')).map(|(_, message)| message);
    let Some(message) = message else { return Some(format!("no plain message at the end of ({arguments})")) };
    let first = message.split_whitespace().next().unwrap_or_default();
    // Names such as Raft and TLS keep their capitals.
    let is_name = first.chars().nth(1).is_some_and(char::is_uppercase) || first == "Raft";
    let problem = if message.is_empty() {
        "is empty"
    } else if message.starts_with(char::is_uppercase) && !is_name {
        "begins with a capital"
    } else if message.ends_with(['.', '!']) {
        "ends with a full stop"
    } else if message.contains('{') {
        "formats values instead of giving them as fields"
    } else {
        return None;
    };
    Some(format!("{message:?} {problem}"))
}

#[test]
fn style_check_accepts_good_and_rejects_bad_messages() {
    assert_eq!(style_problem("shard, term = 3, \"leader elected\""), None);
    assert_eq!(style_problem("%error, \"TLS is off\",\n"), None);
    for bad in ["\"Leader elected\"", "\"leader elected.\"", "\"leader {} elected\", shard", "\"leader {shard}\"", "shard"] {
        assert!(style_problem(bad).is_some(), "{bad}");
    }
}
