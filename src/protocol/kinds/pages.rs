//! Detects patterns in `where` and `except` that are valid but will not match the pages that their author means, and
//! pages of a tour that Next cannot open.
//!
//! These are warnings, because released servers accept such patterns and a real path may look like one. The console
//! applies the same rules, and both are tested against `where-cases.json`.

use serde_json::Value;

use super::Fault;
use super::object::Faults;

/// Warns about each such pattern in a valid payload.
#[must_use]
pub(crate) fn unmatchable(payload: &Value) -> Vec<Fault> {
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

/// Warns about each stop of a valid tour whose page has a wildcard and no `href`, unless the user is already there or
/// the app leads there.
pub(crate) fn unopenable(payload: &Value) -> Vec<Fault> {
    let mut faults = Faults::default();
    let mut previous_page = payload["where"].as_str().unwrap_or("/*");
    let mut is_reached_by_next = false;
    for (index, stop) in payload["stops"].as_array().into_iter().flatten().enumerate() {
        let (pattern, href) = (stop["where"].as_str(), stop["href"].as_str());
        let is_elsewhere = pattern.is_some_and(|pattern| pattern.contains('*') && !covers(pattern, previous_page));
        if is_reached_by_next && is_elsewhere && href.is_none() {
            let must = "has a wildcard, so Next cannot open this page; hint: set the stop's `href`, or let the stop before it \
                        advance with a click on a link to the page";
            faults.add(format!("payload.stops[{index}].where"), must);
        }
        previous_page = pattern.or(href).unwrap_or(previous_page);
        is_reached_by_next = stop["advance"] != "click" && stop["event"].is_null();
    }
    faults.into()
}

/// Whether `pattern` matches every page that `other` matches. A trailing slash is ignored, as in the views.
fn covers(pattern: &str, other: &str) -> bool {
    let bare = other.trim_end_matches('/');
    let matches = |text: &str| {
        let mut parts = pattern.split('*');
        let (first, last) = (parts.next().unwrap_or_default(), parts.next_back().unwrap_or_default());
        let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
        middle.and_then(|middle| parts.try_fold(middle, |rest, part| Some(rest.split_once(part)?.1))).is_some()
    };
    pattern == other || matches(bare) || matches(&format!("{bare}/")) && !other.ends_with('*')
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
            assert!(matches!(super::super::read(&payload, &[]), Some(Ok(_))), "{pattern:?} is accepted");
            let warnings = unmatchable(&payload);
            match expected {
                Some(words) => assert!(warnings.len() == 1 && warnings[0].must.contains(&words), "{pattern:?}: {warnings:?}"),
                None => assert!(warnings.is_empty(), "{pattern:?}: {warnings:?}"),
            }
        }
    }

    #[test]
    fn next_cannot_open_a_wildcard_on_another_page() {
        let record = json!({"where": "/pages/*/edit"});
        for (first, second, is_warned) in [
            (json!({}), record.clone(), true),
            (json!({"where": "/pages"}), record.clone(), true),
            (json!({"where": "/pages/*"}), record.clone(), true),
            (json!({}), json!({"where": "/*/*"}), true),
            (json!({}), json!({"where": "/*"}), false),
            (json!({}), json!({"where": "/pages"}), false),
            (json!({}), json!({"where": "/pages/*/edit", "href": "/pages/new/edit"}), false),
            (json!({"advance": "click"}), record.clone(), false),
            (json!({"event": "page_created"}), record.clone(), false),
            (record.clone(), record.clone(), false),
            (json!({"href": "/pages/1/edit"}), record.clone(), false),
            (json!({"where": "/pages"}), json!({"where": "/pages/*"}), false),
            (record.clone(), json!({"where": "/pages/*"}), false),
        ] {
            let warnings = unopenable(&json!({"kind": "tour", "stops": [first, second]}));
            let fields: Vec<&str> = warnings.iter().map(|fault| fault.field.as_str()).collect();
            assert_eq!(fields, Vec::from_iter(is_warned.then_some("payload.stops[1].where")), "{first} then {second}");
        }
    }

    #[test]
    fn warning_names_the_stop() {
        let tour = json!({"kind": "tour", "where": "/a,/b", "except": ["/a", "/:b"], "stops": [{"title": "A"}, {"title": "B", "where": "/users/:id"}]});
        let fields: Vec<String> = unmatchable(&tour).into_iter().map(|fault| fault.field).collect();
        assert_eq!(fields, ["payload.where", "payload.except[1]", "payload.stops[1].where"]);
    }
}
