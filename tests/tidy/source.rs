//! Reads the repository's files, and separates code from comments, strings and tests with a minimal Rust lexer.

use std::fs;
use std::path::{Path, PathBuf};

/// The top-level modules that only group other modules.
pub const GROUPS: [&str; 3] = ["services", "tools", "util"];

/// A file of the repository.
pub struct Source {
    /// The path relative to the repository root.
    pub path: String,
    pub text: String,
    /// The text with comments, strings and character literals blanked. Lines and columns are preserved.
    pub code: String,
}

impl Source {
    /// Reads the file at `path`, relative to the repository root.
    pub fn of(path: &str) -> Source {
        Source::read(&root(), &root().join(path))
    }

    fn read(root: &Path, path: &Path) -> Source {
        let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{} can't be read: {error}", path.display()));
        let path = path.strip_prefix(root).expect("the path is under the root").to_string_lossy().into_owned();
        let code = code_of(&text);
        Source { path, text, code }
    }

    /// Returns whether the file is used only by tests.
    pub fn is_test(&self) -> bool {
        let name = self.path.rsplit('/').next().unwrap_or_default();
        let has_test_name = ["fakes.rs", "tests.rs", "testing.rs"].contains(&name);
        !self.path.starts_with("src/") || has_test_name || self.path.contains("/tests/") || self.path.contains("/testing/")
    }

    /// Returns the code with test-only items blanked.
    pub fn production_code(&self) -> String {
        if self.is_test() { String::new() } else { without_tests(&self.code) }
    }

    /// The module of a file in `src/`, such as `ledger` or `util/clock`.
    pub fn module(&self) -> String {
        let path = self.path.strip_prefix("src/").unwrap_or(&self.path).trim_end_matches(".rs").trim_end_matches("/mod");
        let is_nested = GROUPS.iter().any(|group| path.starts_with(group)) || path.starts_with("telemetry/traces");
        path.split('/').take(if is_nested { 2 } else { 1 }).collect::<Vec<_>>().join("/")
    }
}

/// The root of the repository.
pub fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the files under `folder` whose names end with `suffix`, sorted by path.
pub fn files(folder: &str, suffix: &str) -> Vec<Source> {
    let root = root();
    let mut paths = Vec::new();
    collect(&root.join(folder), suffix, &mut paths);
    paths.sort();
    paths.iter().map(|path| Source::read(&root, path)).collect()
}

/// Returns the files directly in the repository root whose names end with `suffix`.
pub fn top_files(suffix: &str) -> Vec<Source> {
    let root = root();
    let entries = fs::read_dir(&root).expect("the root can be listed");
    let mut paths: Vec<PathBuf> = entries.filter_map(Result::ok).map(|entry| entry.path()).collect();
    paths.retain(|path| path.is_file() && path.to_string_lossy().ends_with(suffix));
    paths.sort();
    paths.iter().map(|path| Source::read(&root, path)).collect()
}

/// Returns all Rust files of the project.
pub fn rust() -> Vec<Source> {
    let all: Vec<Source> = ["src", "tests", "benches", "fuzz"].into_iter().flat_map(|folder| files(folder, ".rs")).collect();
    assert!(all.iter().any(|source| source.path == "src/lib.rs"), "the crate was not found");
    all
}

fn collect(folder: &Path, suffix: &str, paths: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{} can't be listed: {error}", folder.display()));
    for entry in entries {
        let path = entry.expect("the folder can be listed").path();
        if path.is_dir() {
            let is_ours = !path.ends_with("target") && !path.ends_with("node_modules");
            if is_ours {
                collect(&path, suffix, paths);
            }
        } else if path.to_string_lossy().ends_with(suffix) {
            paths.push(path);
        }
    }
}

/// Blanks comments, strings and characters.
fn code_of(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    while at < chars.len() {
        let end = non_code_end(&chars, at);
        if end == at {
            out.push(chars[at]);
            at += 1;
        } else {
            out.extend(chars[at..end].iter().map(|c| if *c == '\n' { '\n' } else { ' ' }));
            at = end;
        }
    }
    out
}

/// Returns the end of the comment or literal that starts at `at`, or `at` if none starts there.
fn non_code_end(chars: &[char], at: usize) -> usize {
    let rest = &chars[at..];
    let word_before = at > 0 && (chars[at - 1].is_alphanumeric() || chars[at - 1] == '_');
    match rest {
        ['/', '/', ..] => at + rest.iter().position(|c| *c == '\n').unwrap_or(rest.len()),
        ['/', '*', ..] => at + find(rest, &['*', '/']),
        ['r', '"' | '#', ..] if !word_before => raw_string_end(chars, at + 1).unwrap_or(at),
        ['b', 'r', '"' | '#', ..] if !word_before => raw_string_end(chars, at + 2).unwrap_or(at),
        ['"', ..] => at + quoted_len(rest, '"'),
        ['\'', '\\', ..] => at + quoted_len(rest, '\''),
        ['\'', _, '\'', ..] => at + 3,
        _ => at,
    }
}

fn find(chars: &[char], end: &[char]) -> usize {
    chars.windows(end.len()).position(|window| window == end).map_or(chars.len(), |start| start + end.len())
}

/// Returns the length of a literal, including its quotes.
fn quoted_len(chars: &[char], quote: char) -> usize {
    let mut at = 1;
    while at < chars.len() && chars[at] != quote {
        at += if chars[at] == '\\' { 2 } else { 1 };
    }
    (at + 1).min(chars.len())
}

/// Returns the end of the raw string whose hashes start at `at`, or `None` if there is no raw string.
fn raw_string_end(chars: &[char], at: usize) -> Option<usize> {
    let hashes = chars[at..].iter().take_while(|c| **c == '#').count();
    if chars.get(at + hashes) != Some(&'"') {
        return None;
    }
    let start = at + hashes + 1;
    let end: Vec<char> = std::iter::once('"').chain(std::iter::repeat_n('#', hashes)).collect();
    Some(start + find(&chars[start..], &end))
}

/// Blanks each item under `#[cfg(test)]`.
fn without_tests(code: &str) -> String {
    let mut out = code.to_owned();
    while let Some(start) = out.find("#[cfg(test)]") {
        let body = out[start..].find(['{', ';']).map_or(out.len(), |at| start + at);
        let end = if out[body..].starts_with('{') { closing_brace(&out, body) } else { (body + 1).min(out.len()) };
        let blank: String = out[start..end].chars().map(|c| if c == '\n' { '\n' } else { ' ' }).collect();
        out.replace_range(start..end, &blank);
    }
    out
}

/// Returns the offset after the brace that closes the one at `open`.
fn closing_brace(code: &str, open: usize) -> usize {
    let mut depth = 0_usize;
    for (at, c) in code[open..].char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 1 => return open + at + 1,
            '}' => depth -= 1,
            _ => {}
        }
    }
    code.len()
}

/// Returns the line number of the byte offset `at`.
pub fn line_of(text: &str, at: usize) -> usize {
    text[..at].matches('\n').count() + 1
}

/// Fails if there are violations, and lists them under `rule`.
pub fn nothing_in(found: &[String], rule: &str) {
    assert!(found.is_empty(), "{rule}:\n  {}", found.join("\n  "));
}

#[test]
fn comments_and_literals_are_blanked() {
    let text = "let a = \"x // {\"; // {\nlet b = '{'; let c = '\\''; /* { */ let d = r#\"{\"#; fn f<'a>() {}";
    let code = code_of(text);
    assert_eq!(code.matches('{').count(), 1, "{code}");
    assert_eq!(code.len(), text.len());
    assert!(code.contains("fn f<'a>() {}"), "{code}");
}

#[test]
fn test_only_items_are_not_production_code() {
    let code = without_tests("fn a() {}\n#[cfg(test)]\nmod tests {\n fn b() { c() }\n}\n#[cfg(test)]\nmod more;\nfn d() {}");
    assert!(code.contains("fn a") && code.contains("fn d") && !code.contains("fn b") && !code.contains("more"), "{code}");
}
