//! Checks that secrets have types that hide them from `Debug`, and that they are compared in constant time.

use crate::source::{Source, files, line_of, nothing_in};

/// Names of fields that hold a secret.
const SECRET_FIELDS: &[&str] = &["token", "secret", "jwt_secret", "api_key", "password", "credentials", "bearer"];
/// The OpenAPI schema types, which are never instantiated.
const SCHEMAS_FILE: &str = "src/http/spec/openapi/schemas.rs";
/// Types whose `Debug` prints their contents.
const BARE_TYPES: &[&str] = &["String", "Option<String>", "&'a str", "Vec<u8>", "Bytes", "Option<&'a str>"];
/// Expressions that evaluate to a secret or a proof.
const SECRET_EXPRESSIONS: &[&str] = &["expose()", "presented", "credentials", "proof", "mac", "signature"];
/// Comparisons that stop at the first differing byte.
const VARIABLE_TIME: &[&str] = &["==", "!=", ".eq(", ".ne(", ".cmp(", ".starts_with(", ".contains("];
/// The files that compare secrets, and the constant-time call that each must use.
const CONSTANT_TIME: &[(&str, &str)] =
    &[("src/config/secret.rs", ".ct_eq("), ("src/http/middleware/auth.rs", ".ct_eq("), ("src/cluster/links/proof.rs", ".verify_slice(")];

#[test]
fn secret_fields_are_hidden_from_debug() {
    let found: Vec<String> = sources().iter().filter(|source| source.path != SCHEMAS_FILE).flat_map(bare_secrets).collect();
    nothing_in(&found, "use a type whose Debug hides the value");
}

#[test]
fn secrets_and_proofs_are_never_compared_in_variable_time() {
    let found: Vec<String> = sources().iter().flat_map(variable_time_comparisons).collect();
    nothing_in(&found, "compare with subtle::ConstantTimeEq or Mac::verify_slice");
}

#[test]
fn keys_secrets_and_proofs_are_compared_in_constant_time() {
    let sources = sources();
    let code_of = |path: &str| sources.iter().find(|source| source.path == path).map(Source::production_code).unwrap_or_default();
    let found: Vec<String> = CONSTANT_TIME
        .iter()
        .filter(|(path, call)| !code_of(path).contains(call))
        .map(|(path, call)| format!("{path}: no {call}"))
        .collect();
    nothing_in(&found, "update CONSTANT_TIME with the call that now does the comparison");
}

fn sources() -> Vec<Source> {
    files("src", ".rs")
}

fn bare_secrets(source: &Source) -> Vec<String> {
    let code = source.production_code();
    let lines = code.lines().enumerate();
    let is_bare = |line: &str| {
        let line = line.trim().trim_start_matches("pub(super) ").trim_start_matches("pub(crate) ").trim_start_matches("pub ");
        let field = line.strip_suffix(',').and_then(|line| line.split_once(": "));
        field.is_some_and(|(name, kind)| SECRET_FIELDS.contains(&name) && BARE_TYPES.contains(&kind))
    };
    lines.filter(|(_, line)| is_bare(line)).map(|(at, line)| format!("{}:{}: {}", source.path, at + 1, line.trim())).collect()
}

fn variable_time_comparisons(source: &Source) -> Vec<String> {
    let code = source.production_code();
    let mut found = Vec::new();
    for text in SECRET_EXPRESSIONS {
        let occurrences = code
            .match_indices(text)
            .filter(|(at, _)| !code[..*at].ends_with(is_identifier_char) && !code[at + text.len()..].starts_with(is_identifier_char));
        let compared = occurrences.filter(|(at, _)| is_compared(&code, *at, at + text.len()));
        found.extend(compared.map(|(at, _)| format!("{}:{}: {text}", source.path, line_of(&code, at))));
    }
    found
}

fn is_identifier_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Returns whether `code[start..end]` is either operand of a variable-time comparison.
fn is_compared(code: &str, start: usize, end: usize) -> bool {
    let after = code[end..].trim_start_matches(".as_bytes()").trim_start_matches(".as_str()").trim_start();
    let before = code[..start].trim_end_matches(|c: char| is_identifier_char(c) || ".&*".contains(c)).trim_end();
    VARIABLE_TIME.iter().any(|operator| after.starts_with(operator) || before.ends_with(operator))
}

#[test]
fn scanner_finds_bare_secrets_and_variable_time_comparisons() {
    let source = |code: &str| Source { path: "src/x.rs".to_owned(), text: code.to_owned(), code: code.to_owned() };
    assert_eq!(bare_secrets(&source("struct A {\n    pub token: Option<String>,\n    pub secret: Secret,\n}\n")).len(), 1);
    for line in [
        "if secret.expose() == other {}",
        "let x = proof != *given;",
        "key.expose().starts_with(x)",
        "other == key.secret.expose()",
        "a.eq(proof)",
    ] {
        assert_eq!(variable_time_comparisons(&source(line)).len(), 1, "{line}");
    }
    for line in [
        "if is_proof == 1 {}",
        "let x = secret == other;",
        "holds(secret, proof)",
        "let y = a == b;\nlet p = proof;",
        "find(|key| key.role == role).map(|key| key.expose())",
    ] {
        assert_eq!(variable_time_comparisons(&source(line)), Vec::<String>::new(), "{line}");
    }
}
