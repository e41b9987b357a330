//! Enforces which modules may import each other.

use crate::source::{GROUPS, Source, files, nothing_in};

/// Each module, and the modules that its code may import. Unit tests may import anything.
const ALLOWED: &[(&str, &str)] = &[
    ("mutant", ""),
    ("ledger", ""),
    ("util", ""),
    ("util/clock", "ledger"),
    ("util/rng", ""),
    ("util/backoff", "util/rng"),
    ("util/batches", ""),
    ("util/blocking", "util/clock"),
    ("util/bundles", ""),
    ("util/export", ""),
    ("util/in_flight", ""),
    ("util/json_text", ""),
    ("util/input", "util/clock"),
    ("util/local_address", ""),
    ("util/outbound", "util/clock"),
    ("util/plural", ""),
    ("util/throttle", "util/clock"),
    ("runtime", "ledger telemetry util/clock"),
    ("interfaces", "ledger"),
    ("telemetry", ""),
    ("telemetry/traces", "runtime ledger util/clock util/rng util/blocking util/outbound telemetry"),
    ("protocol", "ledger util/input util/json_text"),
    ("config", "ledger protocol telemetry"),
    ("shard", "ledger interfaces telemetry util/backoff util/clock util/rng util/blocking util/in_flight runtime util/throttle"),
    ("cluster", "runtime shard session protocol ledger interfaces telemetry util/clock util/rng util/backoff util/local_address"),
    (
        "session",
        "runtime ledger protocol interfaces telemetry telemetry/traces util/clock util/rng util/in_flight util/backoff util/throttle",
    ),
    ("edge", "session services/merges services/tracking ledger protocol interfaces telemetry util/clock util/rng runtime"),
    ("services", ""),
    ("services/outcome_feed", "ledger interfaces protocol"),
    ("services/response_feed", "ledger interfaces"),
    (
        "services/webhooks",
        "services/outcome_feed ledger interfaces protocol config runtime telemetry util/clock util/rng util/backoff util/outbound",
    ),
    ("services/campaigns", "runtime ledger interfaces telemetry util/blocking util/clock util/rng"),
    ("services/audiences", "ledger interfaces util/blocking"),
    ("services/merges", "ledger interfaces"),
    ("services/notes", "ledger interfaces"),
    ("services/tracking", "ledger interfaces telemetry util/clock util/rng"),
    ("lists", "ledger util/clock util/export util/input util/plural"),
    ("backup", "runtime shard ledger interfaces config telemetry util/clock util/rng util/backoff"),
    (
        "http",
        "services/campaigns services/merges services/tracking services/outcome_feed services/webhooks edge session protocol \
         services/audiences interfaces ledger config telemetry telemetry/traces util/blocking util/bundles util/clock util/export util/rng \
         services/notes services/response_feed runtime util/batches util/json_text util/plural lists",
    ),
    (
        "node",
        "services/campaigns services/merges services/outcome_feed services/webhooks http backup edge session cluster shard config \
         protocol interfaces ledger runtime telemetry telemetry/traces util/clock util/rng util/blocking util/backoff",
    ),
    ("client", ""),
    ("tools", ""),
    ("tools/history", "util/clock"),
    // It starts nodes as processes and uses only their public API.
    ("tools/local_cluster", "client config util/clock util/rng"),
    ("tools/demo", "client tools/local_cluster util/bundles util/clock util/rng"),
    // The `commit` job bypasses sockets and clients, so it needs the node's internals.
    ("tools/bench", "client config tools/local_cluster ledger node interfaces shard telemetry util/backoff util/clock"),
    (
        "cli",
        "tools/bench tools/demo tools/history tools/local_cluster backup client config node telemetry mutant util/backoff util/clock \
         util/batches util/bundles util/export util/input util/json_text util/local_address util/plural lists",
    ),
    ("lib", ""),
    ("main", "cli"),
];

/// The layers of the ledger, lowest first. A part may import its own layer and the lower ones.
const LEDGER_LAYERS: &[&str] = &[
    "model",
    "targeting",
    "personalize",
    "outcomes",
    "audit",
    "responses",
    "campaign",
    "user",
    "capacity",
    "features",
    "hooks",
    "merge",
    "storage",
    "ledger apply",
    "storage/snapshot",
    "reads",
    "invariants",
];

/// The modules of the ledger that may import a higher layer, and what they may import.
const LEDGER_EXCEPTIONS: &[(&str, &str)] = &[
    ("user", "hooks"),
    // A user's state, commands and replies contain the data of higher layers.
    ("user/state", "features merge"),
    ("model/command", "targeting outcomes audit responses campaign features/writes merge"),
    ("model/classification", "targeting campaign features/writes merge"),
    ("model/reply", "targeting outcomes responses campaign features/picker merge storage/notes"),
    ("model/view", "outcomes storage/notes"),
    ("model", "targeting/attributes targeting/condition"),
    // A filter names the fields of a response, and a layout is read from a campaign.
    ("targeting/condition/parse", "responses"),
    ("responses/layouts", "campaign"),
];

/// The layers of the `shard` module, lowest first.
const SHARD_LAYERS: &[&str] = &[
    "raft_runtime types error config timeouts hash files",
    "log",
    "data_dir revocations",
    "erasure",
    "state snapshot/format",
    "responses",
    "snapshot",
    "backup",
    "machine",
    "replication",
    "group",
    "shards alone",
];

#[test]
fn ledger_imports_only_lower_layers() {
    let mut found = upward_imports("ledger", LEDGER_LAYERS, LEDGER_EXCEPTIONS);
    // A method needs no import, so it would hide a call to a higher layer.
    for source in files("src/ledger", ".rs") {
        if source.code.contains("impl User {") && !is_within(&source.path, "src/ledger/user src/ledger/storage") {
            found.push(format!("{}: adds methods to `User`", source.path));
        }
    }
    nothing_in(&found, "move the code to a higher layer, or call it through `hooks`");
}

#[test]
fn shard_imports_only_lower_layers() {
    nothing_in(&upward_imports("shard", SHARD_LAYERS, &[]), "move the code to a higher layer");
}

fn is_within(path: &str, modules: &str) -> bool {
    modules.split(' ').any(|module| format!("{path}/").starts_with(&format!("{module}/")))
}

/// Describes the imports of a higher layer inside the module `root`, and the exceptions that are not used.
fn upward_imports(root: &str, layers: &[&str], exceptions: &[(&str, &str)]) -> Vec<String> {
    let layer_of = |path: &str| {
        let parts = layers.iter().enumerate().flat_map(|(layer, parts)| parts.split(' ').map(move |part| (layer, part)));
        let closest = parts.filter(|(_, part)| is_within(path, part)).max_by_key(|(_, part)| part.len());
        closest.unwrap_or_else(|| panic!("{path} has no layer")).0
    };
    let folder = format!("src/{root}");
    let (mut found, mut unused) = (Vec::new(), exceptions.to_vec());
    for source in files(&folder, ".rs").into_iter().filter(|source| source.path != format!("{folder}/mod.rs")) {
        let module = source.path[folder.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        for path in inner_paths(&source, root, module).into_iter().filter(|path| layer_of(path) > layer_of(module)) {
            match exceptions.iter().find(|(from, to)| is_within(module, from) && is_within(&path, to)) {
                Some(exception) => unused.retain(|other| other != exception),
                None => found.push(format!("{}: may not import {path}", source.path)),
            }
        }
    }
    found.extend(unused.iter().map(|exception| format!("{exception:?} is no longer needed")));
    found
}

/// Returns the paths inside `root` that one of its modules names, such as `user/state/User`.
fn inner_paths(source: &Source, root: &str, module: &str) -> Vec<String> {
    let root = format!("crate::{root}::");
    let code = source.production_code();
    let starts = code.match_indices(&root).chain(code.match_indices("super::").filter(|(at, _)| !code[..*at].ends_with("::")));
    let mut paths = Vec::new();
    for (at, prefix) in starts {
        let mut rest = code[at..].trim_start_matches(&root);
        let mut segments = if prefix == "super::" { module.split('/').collect() } else { Vec::new() };
        while let Some(tail) = rest[name_of(rest).len()..].strip_prefix("::") {
            match name_of(rest) {
                "super" => segments.truncate(segments.len() - 1),
                name => segments.push(name),
            }
            rest = tail;
        }
        paths.extend(items_of(rest).into_iter().map(|item| [&segments[..], &[name_of(item)]].concat().join("/")));
    }
    paths
}

#[test]
fn modules_import_only_what_is_allowed() {
    let mut found = Vec::new();
    let mut edges = 0;
    for source in files("src", ".rs") {
        let Some((_, allowed)) = ALLOWED.iter().find(|(module, _)| *module == source.module()) else {
            found.push(format!("{}: the module {} is not in the table", source.path, source.module()));
            continue;
        };
        let own_name = if source.path == "src/main.rs" { "engage::" } else { "crate::" };
        for module in imported(&source.production_code(), own_name) {
            edges += 1;
            if module != source.module() && !allowed.split_whitespace().any(|name| name == module) {
                found.push(format!("{}: {} may not import {module}", source.path, source.module()));
            }
        }
    }
    assert!(edges > 0, "the scanner found no imports");
    nothing_in(&found, "remove the import, or change the architecture and this table");
}

/// Returns the modules that `code` names after `prefix`.
fn imported(code: &str, prefix: &str) -> Vec<String> {
    let mut modules: Vec<String> = code.match_indices(prefix).flat_map(|(at, _)| modules_of(&code[at + prefix.len()..])).collect();
    modules.sort();
    modules.dedup();
    modules
}

/// Returns the modules that a path, or a list of paths in braces, starts with.
fn modules_of(path: &str) -> Vec<String> {
    let mut modules = Vec::new();
    for item in items_of(path) {
        let first = name_of(item);
        match item[first.len()..].strip_prefix("::") {
            Some(rest) if GROUPS.contains(&first) => modules.extend(items_of(rest).iter().map(|item| format!("{first}/{}", name_of(item)))),
            Some(rest) if first == "telemetry" => {
                let is_traces = |item: &&str| name_of(item) == "traces";
                modules.extend(items_of(rest).iter().map(|item| if is_traces(item) { "telemetry/traces" } else { first }.to_owned()));
            }
            _ => modules.push(first.to_owned()),
        }
    }
    modules
}

/// Returns the text from the start of each item of a list in braces, or else `path` itself.
fn items_of(path: &str) -> Vec<&str> {
    let Some(list) = path.strip_prefix('{') else { return vec![path] };
    let (mut items, mut depth) = (vec![list.trim_start()], 0_usize);
    for (at, c) in list.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => items.push(list[at + 1..].trim_start()),
            _ => {}
        }
    }
    items.retain(|item| !name_of(item).is_empty());
    items
}

fn name_of(path: &str) -> &str {
    path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

#[test]
fn lists_of_imports_are_parsed() {
    assert_eq!(modules_of("ledger::ids::{A, B};"), ["ledger"]);
    assert_eq!(modules_of("{edge::{a, b}, util::{rng, clock::x}, shard::x,\n};"), ["edge", "util/rng", "util/clock", "shard"]);
    assert_eq!(modules_of("telemetry::{names, traces::Span};"), ["telemetry", "telemetry/traces"]);
}
