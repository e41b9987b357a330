//! Checks that links, paths and functions in the docs resolve, and that the docs cover every module.

use std::collections::BTreeSet;
use std::path::Path;

use crate::source::{Source, files, line_of, nothing_in, root, top_files};

fn documents() -> Vec<Source> {
    let mut documents = files("docs", ".md");
    documents.extend(top_files(".md"));
    documents.extend(["benches/README.md", "tests/README.md", "tests/deploy/README.md", "src/tools/history/README.md"].map(Source::of));
    documents.extend(["tests/apps/README.md", "tests/outside/README.md", "tests/sim/README.md"].map(Source::of));
    documents.extend(["tests/ci.md", "tests/core/random/people/README.md"].map(Source::of));
    assert!(documents.iter().any(|source| source.path == "README.md"), "README.md was not found");
    documents
}

#[test]
fn every_link_resolves() {
    let mut found = Vec::new();
    for document in documents() {
        for (at, _) in document.text.match_indices("](") {
            let target = document.text[at + 2..].split(')').next().unwrap_or_default();
            if target.contains("://") || target.starts_with("mailto:") {
                continue;
            }
            let location = format!("{}:{}: {target}", document.path, line_of(&document.text, at));
            let (file, anchor) = target.split_once('#').map_or((target, None), |(file, anchor)| (file, Some(anchor)));
            let folder = root().join(&document.path).parent().map(Path::to_path_buf).unwrap_or_default();
            let path = if file.is_empty() { root().join(&document.path) } else { folder.join(file) };
            let has_anchor = |anchor: &str| std::fs::read_to_string(&path).is_ok_and(|text| anchors(&text).contains(anchor));
            if !path.exists() || anchor.is_some_and(|anchor| !has_anchor(anchor)) {
                found.push(location);
            }
        }
    }
    nothing_in(&found, "fix the link");
}

#[test]
fn every_path_in_the_docs_exists() {
    let mut found = Vec::new();
    for document in documents() {
        for (at, name) in document.text.split('`').scan(0, |at, part| {
            let start = *at;
            *at += part.len() + 1;
            Some((start, part))
        }) {
            let is_path = ["src/", "tests/", "docs/", "config/", "benches/", "fuzz/", ".ci/"].iter().any(|folder| name.starts_with(folder));
            let is_plain = !name.contains(|c: char| c.is_whitespace() || "*<>{}…".contains(c));
            if is_path && is_plain && !root().join(name.trim_end_matches('/')).exists() {
                found.push(format!("{}:{}: {name}", document.path, line_of(&document.text, at)));
            }
        }
    }
    nothing_in(&found, "fix or remove the path");
}

#[test]
fn architecture_page_lists_every_module() {
    let text = std::fs::read_to_string(root().join("docs/internals/architecture.md")).expect("the architecture page exists");
    let modules: BTreeSet<String> = files("src", ".rs").iter().map(Source::module).collect();
    let found: Vec<String> = modules
        .into_iter()
        .filter(|module| !text.contains(&format!("`src/{module}/`")) && !text.contains(&format!("`src/{module}.rs`")))
        .filter(|module| module != "lib")
        .collect();
    nothing_in(&found, "describe the module in docs/internals/architecture.md");
}

#[test]
fn functions_of_the_main_path_exist() {
    let page = Source::of("docs/internals/architecture.md");
    let (_, section) = page.text.split_once("## From a publish to its confirm").expect("the page has the main path");
    let table = section.lines().skip_while(|line| !line.starts_with("| 1 |")).take_while(|line| line.starts_with('|'));
    let rows: Vec<&str> = table.collect();
    assert!(!rows.is_empty(), "the table of the main path was not found");

    let mut found = Vec::new();
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        let (file, function) = (cells[2], cells[3]);
        let code = Source::of(file).production_code();
        if !code.contains(&format!("fn {function}(")) && !code.contains(&format!("fn {function}<")) {
            found.push(format!("{file}: {function}"));
        }
    }
    nothing_in(&found, "correct the table in docs/internals/architecture.md");
}

/// Returns the link anchors of the headings in a Markdown text.
fn anchors(text: &str) -> BTreeSet<String> {
    let headings = text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#').trim().to_lowercase());
    let slug = |heading: String| {
        heading.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c)).map(|c| if c == ' ' { '-' } else { c }).collect()
    };
    headings.map(slug).collect()
}
