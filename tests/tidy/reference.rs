//! Checks that the generated parts of `docs/reference/` are current. Each page has one generated block between two
//! markers, and the text around it is written by hand. `UPDATE=1 cargo test --test tidy reference` rewrites the blocks,
//! and the OpenAPI document, which is generated whole.

mod alerts;
mod cli;

use std::fs;

use engage::http::routes::{Access, ROUTES};
use engage::http::spec::openapi;
use engage::telemetry::write_gauge;
use serde_json::Value;

use crate::source::{Source, root};

const START: &str = "<!-- generated:start -->\n";
const END: &str = "<!-- generated:end -->\n";
const WIDTH: usize = 120;

#[test]
fn configuration_page_is_current() {
    let file = Source::of("config/engage.toml").text;
    let mut block = String::new();
    let mut comment: Vec<&str> = Vec::new();
    for line in file.lines().skip_while(|line| !line.starts_with('[')).filter(|line| !line.is_empty()) {
        let text = line.trim_start_matches('#').trim();
        let setting = text.split_once(" = ").filter(|(key, _)| key.chars().all(|c| c.is_ascii_lowercase() || c == '_'));
        if line.starts_with('[') {
            block += &format!("\n## {}\n\n", line.trim_matches(['[', ']']));
        } else if let Some((key, value)) = setting {
            assert!(!comment.is_empty(), "{key} has no description");
            let default = if line.starts_with('#') { String::new() } else { format!(" (`{value}`)") };
            block += &wrap(&format!("- `{key}`{default}: {}", escape(&comment.join(" "))), "  ");
            comment.clear();
        } else {
            assert!(line.starts_with('#'), "neither a key nor a comment: {line}");
            comment.push(text);
        }
    }
    check("configuration.md", &block);
}

#[test]
fn metrics_page_is_current() {
    let source = Source::of("src/telemetry.rs").text;
    let constants = source.lines().filter(|line| line.trim_start().starts_with("pub const"));
    let mut names: Vec<&str> = constants.filter_map(|line| line.split('"').nth(1)).collect();
    names.sort_unstable();
    let mut block = String::new();
    for name in names {
        let mut exposition = String::new();
        write_gauge(&mut exposition, name, [(String::new(), 0)]);
        let prefix = format!("# HELP {name} ");
        let help = exposition.lines().find_map(|line| line.strip_prefix(prefix.as_str())).unwrap_or_default();
        assert!(!help.is_empty(), "{name} has no help text");
        block += &wrap(&format!("- `{name}`: {}", escape(help)), "  ");
    }
    check("metrics.md", &block);
}

/// The manual's site renders the committed document, so that it builds without Rust.
#[tokio::test]
async fn openapi_document_is_current() {
    let document = served_document().await;
    let path = root().join("docs/reference/openapi.json");
    if is_updating() {
        fs::write(&path, format!("{document:#}\n")).expect("the document is writable");
    } else {
        let text = fs::read_to_string(&path).expect("the document exists");
        let is_current = serde_json::from_str::<Value>(&text).is_ok_and(|committed| committed == document);
        assert!(is_current, "docs/reference/openapi.json is stale; hint: run `UPDATE=1 cargo test --test tidy reference`");
    }
}

#[tokio::test]
async fn route_table_is_current() {
    let document = served_document().await;
    let mut rows: Vec<(&str, String)> = Vec::new();
    for (path, item) in document["paths"].as_object().expect("the document has paths") {
        for (method, operation) in item.as_object().expect("a path has operations") {
            let method = method.to_uppercase();
            let summary = operation["summary"].as_str().expect("every operation has a summary").replace('\n', " ");
            let summary = escape(summary.trim_end_matches('.')).replace('|', "\\|");
            let access = access(&method, path, operation);
            rows.push((path.as_str(), format!("| `{method} {path}` | {access} | {summary} |\n")));
        }
    }
    rows.sort();
    let mut block = "| Route | Access | Purpose |\n|---|---|---|\n".to_owned();
    block.extend(rows.into_iter().map(|(_, row)| row));
    check("http-api.md", &block);
}

/// Returns the OpenAPI document that a node serves.
async fn served_document() -> Value {
    let body = actix_web::body::to_bytes(openapi::serve().await.into_body()).await.expect("the body is in memory");
    serde_json::from_slice(&body).expect("the document is JSON")
}

/// Returns the credential that a route requires: the roles of an API key, a user token, or none.
fn access(method: &str, path: &str, operation: &Value) -> String {
    let route = ROUTES.iter().find(|route| route.path == path && route.method.as_str() == method);
    match route.map(|route| route.access) {
        // An editor may call every route that `read` may.
        Some(Access::Roles(roles)) => format!("{roles:?}").trim_matches(['[', ']']).to_lowercase().replace("read", "read, editor"),
        _ if operation["security"].to_string().contains("token") => "token".to_owned(),
        _ => "public".to_owned(),
    }
}

/// Escapes `<` outside code spans, where Markdown would treat it as the start of an HTML tag.
fn escape(text: &str) -> String {
    let parts = text.split('`').enumerate().map(|(index, part)| if index % 2 == 0 { part.replace('<', "\\<") } else { part.to_owned() });
    parts.collect::<Vec<_>>().join("`")
}

/// Wraps a paragraph at [`WIDTH`] columns and starts each continuation line with `indent`.
fn wrap(text: &str, indent: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < WIDTH => *line += &format!(" {word}"),
            Some(_) => lines.push(format!("{indent}{word}")),
            None => lines.push(word.to_owned()),
        }
    }
    lines.join("\n") + "\n"
}

/// Fails if the page's generated block differs from `block`. With `UPDATE=1`, rewrites the block instead.
fn check(page: &str, block: &str) {
    assert!(!block.trim().is_empty(), "nothing was generated for {page}");
    let path = root().join("docs/reference").join(page);
    let text = fs::read_to_string(&path).expect("the page exists");
    let (before, rest) = text.split_once(START).expect("the page has a start marker");
    let (_, after) = rest.split_once(END).expect("the page has an end marker");
    let current = format!("{before}{START}\n{}\n\n{END}{after}", block.trim());
    if is_updating() {
        fs::write(&path, current).expect("the page is writable");
    } else {
        assert!(text == current, "docs/reference/{page} is stale; hint: run `UPDATE=1 cargo test --test tidy reference`");
    }
}

/// Returns whether `UPDATE=1` is set.
fn is_updating() -> bool {
    std::env::var_os("UPDATE").is_some_and(|value| value == "1")
}
