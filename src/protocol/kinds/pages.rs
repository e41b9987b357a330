//! Detects patterns in `where` and `except` that are valid but will not match the pages that their author means.
//!
//! These are warnings, because released servers accept such patterns and a real path may look like one. The console
//! applies the same rules, and both are tested against `where-cases.json`.

use serde_json::Value;

use super::Fault;
use super::object::Faults;

/// Warns about each such pattern in a valid payload.
#[must_use]
pub fn unmatchable(payload: &Value) -> Vec<Fault> {
    let stops = payload.get("stops").and_then(Value::as_array).into_iter().flatten().enumerate();
    let stops = stops.map(|(index, stop)| (format!("payload.stops[{index}].where"), &stop["where"]));
    let exceptions = payload["except"].as_array().into_iter().flatten().enumerate();
    let exceptions = exceptions.map(|(index, pattern)| (format!("payload.except[{index}]"), pattern));
    let mut faults = Faults::default();
    for (field, pattern) in std::iter::once(("payload.where".to_owned(), &payload["where"])).chain(exceptions).chain(stops) {
        if let Some(mistake) = pattern.as_str().and_then(mistake) {
            faults.add(field, mistake);
        }
    }
    faults.into()
}

fn mistake(pattern: &str) -> Option<&'static str> {
    // A query may contain anything, including lists and URLs.
    let route = pattern.split_once('?').map_or(pattern, |(route, _)| route);
    let mut segments = route.split('/');
    if is_list(pattern) {
        Some("looks like a list, which never matches; hint: use one pattern with *, or one engagement per page")
    } else if pattern.ends_with(char::is_whitespace) || pattern.contains(char::is_control) {
        Some("has a line break, a tab or a trailing space, which never matches; hint: remove it")
    } else if has_host(route) {
        Some("looks like a full URL, which never matches; hint: remove the scheme and the host")
    } else if route.contains(['\\', '|', '^']) || route.contains("/.*") || route.contains(".+") || route.ends_with('$') {
        Some("looks like a regular expression, which never matches; hint: * is the only wildcard")
    } else if segments.clone().any(|segment| segment.starts_with([':', '{', '[', '<'])) {
        Some("has a placeholder, which never matches; hint: use * instead, as in /users/*/edit")
    } else if segments.any(|segment| matches!(segment, "." | "..")) {
        Some("has a . or .. segment, which never matches; hint: write the path as the address bar shows it")
    } else {
        None
    }
}

/// Whether a separator is followed by the start of another pattern.
fn is_list(pattern: &str) -> bool {
    let is_separator = |char: char| matches!(char, ',' | ';' | '|') || char.is_whitespace();
    pattern.contains(", ") || pattern.split(is_separator).skip(1).any(|rest| rest.starts_with('/') || rest.starts_with("*/"))
}

/// Whether a route starts with a scheme or a host, as `*://example.com/a`, `//example.com` and `*.example.com/a` do.
fn has_host(route: &str) -> bool {
    route.starts_with("//")
        || route.contains("://")
        || route.split_once('/').is_some_and(|(first, _)| first.contains('.') && !first.contains('#'))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn shared_cases_get_their_warning() {
        let cases: Vec<(String, Option<String>)> = serde_json::from_str(include_str!("where-cases.json")).expect("the cases are valid");
        for (pattern, expected) in cases {
            let payload = json!({"kind": "banner", "title": "A", "where": pattern});
            assert!(matches!(super::super::read(&payload), Some(Ok(_))), "{pattern:?} is accepted");
            let warnings = unmatchable(&payload);
            match expected {
                Some(words) => assert!(warnings.len() == 1 && warnings[0].must.contains(&words), "{pattern:?}: {warnings:?}"),
                None => assert!(warnings.is_empty(), "{pattern:?}: {warnings:?}"),
            }
        }
    }

    #[test]
    fn warning_names_the_stop() {
        let tour = json!({"kind": "tour", "where": "/a,/b", "except": ["/a", "/:b"], "stops": [{"title": "A"}, {"title": "B", "where": "/users/:id"}]});
        let fields: Vec<String> = unmatchable(&tour).into_iter().map(|fault| fault.field).collect();
        assert_eq!(fields, ["payload.where", "payload.except[1]", "payload.stops[1].where"]);
    }
}
