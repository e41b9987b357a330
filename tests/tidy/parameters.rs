//! Checks that functions take few parameters and no bools, so that calls are readable.

use crate::source::{line_of, nothing_in, rust};

/// `&mut` parameters do not count.
const PARAMETERS_MAX: usize = 4;
/// Functions that may take more parameters. An RPC needs a node, a lane, a service, a body and a timeout.
const MANY_PARAMETERS_ALLOWED: &[(&str, &str)] = &[
    ("src/interfaces/peers.rs", "ask"),
    ("src/cluster/links/mod.rs", "ask"),
    ("src/shard/alone.rs", "ask"),
    ("src/node/raft_gate.rs", "ask"),
];
/// Functions that may take a bool: an assertion helper, and a method of serde's `Visitor`.
const BOOL_ALLOWED: &[(&str, &str)] = &[("src/ledger/invariants.rs", "ensure"), ("src/protocol/json.rs", "visit_bool")];

/// A function signature in the source text.
struct Function<'a> {
    name: &'a str,
    parameters: &'a str,
    line: usize,
}

#[test]
fn no_function_takes_more_than_four_parameters_or_a_bool() {
    let mut found = Vec::new();
    for source in rust().iter().filter(|source| source.path.starts_with("src/")) {
        let code = source.production_code();
        for function in functions(&code) {
            let parameters = split(function.parameters);
            let without_self: Vec<&String> = parameters.iter().filter(|text| !is_self(text)).collect();
            let inputs = without_self.iter().filter(|text| !text.contains(": &mut ")).count();
            let may_take_many = MANY_PARAMETERS_ALLOWED.contains(&(source.path.as_str(), function.name));
            if !may_take_many && inputs > PARAMETERS_MAX {
                found.push(format!("{}:{}: {} takes {inputs}", source.path, function.line, function.name));
            }
            let may_take_bool = BOOL_ALLOWED.contains(&(source.path.as_str(), function.name));
            if !may_take_bool && without_self.iter().any(|text| text.ends_with(": bool")) {
                found.push(format!("{}:{}: {} takes a bool", source.path, function.line, function.name));
            }
        }
    }
    nothing_in(&found, "replace the parameters with a struct or an enum");
}

fn functions(code: &str) -> Vec<Function<'_>> {
    let starts = code.match_indices("fn ").filter(|(at, _)| !code[..*at].ends_with(|c: char| c.is_alphanumeric() || c == '_'));
    starts.filter_map(|(at, _)| function(code, at)).collect()
}

fn function(code: &str, at: usize) -> Option<Function<'_>> {
    let rest = &code[at + 3..];
    let name = &rest[..rest.find(|c: char| !c.is_alphanumeric() && c != '_')?];
    if name.is_empty() {
        return None; // A function pointer type.
    }
    let open = at + 3 + parameters_start(rest)?;
    let close = open + closing_parenthesis(&code[open..])?;
    Some(Function { name, parameters: &code[open + 1..close], line: line_of(code, at) })
}

/// Returns the offset of the parameter list. Skips generics, which may contain parentheses.
fn parameters_start(rest: &str) -> Option<usize> {
    let mut depth = 0_i32;
    let mut before = ' ';
    for (at, c) in rest.char_indices() {
        match c {
            '<' => depth += 1,
            '>' if before != '-' => depth -= 1,
            '(' if depth == 0 => return Some(at),
            _ => {}
        }
        before = c;
    }
    None
}

/// Returns the offset of the parenthesis that closes the first one in `text`.
fn closing_parenthesis(text: &str) -> Option<usize> {
    let mut depth = 0_usize;
    for (at, c) in text.char_indices() {
        match c {
            '(' => depth += 1,
            ')' if depth == 1 => return Some(at),
            ')' => depth -= 1,
            _ => {}
        }
    }
    None
}

/// Splits at the commas that separate parameters.
fn split(parameters: &str) -> Vec<String> {
    let mut depth = 0_i32;
    let mut out = vec![String::new()];
    let mut before = ' ';
    for c in parameters.chars() {
        match c {
            '(' | '<' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            '>' if before != '-' => depth -= 1,
            ',' if depth == 0 => {
                out.push(String::new());
                continue;
            }
            _ => {}
        }
        before = c;
        out.last_mut().expect("the list is never empty").push(c);
    }
    out.iter().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()).collect()
}

fn is_self(parameter: &str) -> bool {
    parameter.split(':').next().is_some_and(|name| name.trim().split([' ', '&']).next_back() == Some("self"))
}

#[test]
fn functions_and_their_parameters_are_found() {
    let code = "impl A {\n fn a<F: Fn(u8) -> u8>(&mut self, f: F, (b, c): (u8, Map<u8, u8>)) -> u8\n {\n  1\n }\n}\ntype T = fn (u8);\nfn b(on: bool);";
    let found = functions(code);
    assert_eq!(found.iter().map(|function| (function.name, function.line)).collect::<Vec<_>>(), [("a", 2), ("b", 8)]);
    assert_eq!(split(found[0].parameters), ["&mut self", "f: F", "(b, c): (u8, Map<u8, u8>)"]);
    assert!(is_self("&mut self") && is_self("self") && is_self("self: Box<Self>") && !is_self("itself: u8"));
}
