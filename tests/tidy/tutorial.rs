//! Runs the commands of the cluster page and three guides, and compares their output with the pages.
//!
//! Between `<!-- walk -->` and `<!-- /walk -->`, each code block tagged `console N` runs in terminal N:
//!
//! - `$ ` starts a command, and `^C` is Ctrl-C. Every other line is expected output.
//! - `…` matches any text. Alone on a line, it matches any number of lines.
//!
//! Terminals do not wait for each other. If a command depends on another terminal, the page must first expect some
//! output from that terminal. `ENGAGE_BIN` overrides the binary under test.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use crate::ports::reserve_port;
use crate::source::root;
use crate::terminal::Terminal;

/// The addresses used in the pages and the three node configurations. The test replaces them with free ones.
const ADDRESSES: [&str; 6] = ["127.0.0.1:7400", "127.0.0.1:7401", "127.0.0.1:7410", "127.0.0.1:7411", "127.0.0.1:7420", "127.0.0.1:7421"];

/// A line of a console block.
#[derive(Debug, PartialEq, Eq)]
enum Line {
    Command(String),
    Interrupt,
    Output(String),
}

#[test]
fn cluster_output_matches_the_page() {
    run_page("docs/operating/cluster.md");
}

#[test]
fn targeting_guide_output_matches_the_page() {
    run_page("docs/guides/targeting-cli.md");
}

#[test]
fn experiments_guide_output_matches_the_page() {
    run_page("docs/guides/experiments.md");
}

#[test]
fn offline_recovery_guide_output_matches_the_page() {
    run_page("docs/guides/offline-recovery.md");
}

fn run_page(path: &str) {
    let text = std::fs::read_to_string(root().join(path)).expect("the page exists");
    let lines = read(&text);
    let commands = lines.iter().filter(|(_, line)| matches!(line, Line::Command(_))).count();
    assert!(commands >= 5, "only {commands} commands were found in {path}");

    let folder = tempfile::tempdir().expect("a temporary directory");
    let addresses = Addresses::free();
    let variables = prepare(folder.path(), &addresses);
    // With `ENGAGE_CONFIG` set, the node adds `--config` to its hints. Readers of the pages do not set it.
    let hidden = format!(" --config {}", variables["ENGAGE_CONFIG"]);
    let mut terminals: BTreeMap<String, Terminal> = BTreeMap::new();
    for (terminal, line) in lines {
        let terminal = terminals.entry(terminal).or_insert_with(|| Terminal::open(folder.path(), &variables, hidden.clone()));
        match line {
            Line::Command(command) => terminal.run(&addresses.substitute(&command)),
            Line::Interrupt => terminal.interrupt(),
            Line::Output(pattern) => terminal.expect(&addresses.substitute(&pattern)),
        }
    }
    terminals.values_mut().for_each(Terminal::end);
}

/// Maps each address in the pages to a free address.
struct Addresses(Vec<(&'static str, String)>);

impl Addresses {
    /// Reserves a port for each address. The ports stay reserved while a node is down.
    fn free() -> Addresses {
        Addresses(ADDRESSES.map(|documented| (documented, format!("127.0.0.1:{}", reserve_port()))).into())
    }

    /// Replaces the documented addresses in `text` with the free ones.
    fn substitute(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, (documented, free)| text.replace(documented, free))
    }
}

/// Copies the nodes' configuration files to `folder`. Returns environment variables that put `engage` on the `PATH`
/// and give free ports to a node that has no configuration of its own.
fn prepare(folder: &Path, addresses: &Addresses) -> BTreeMap<String, String> {
    let binary = std::env::var_os("ENGAGE_BIN").map_or_else(|| PathBuf::from(env!("CARGO_BIN_EXE_engage")), |path| root().join(path));
    assert!(binary.exists(), "{} does not exist", binary.display());
    let bin = folder.join("bin");
    std::fs::create_dir(&bin).expect("the folder is empty");
    symlink(binary, bin.join("engage")).expect("the folder is empty");
    for name in ["node1.toml", "node2.toml", "node3.toml"] {
        let shipped = std::fs::read_to_string(root().join("config").join(name)).expect("the configuration exists");
        std::fs::write(folder.join(name), addresses.substitute(&shipped)).expect("the folder can be written to");
    }
    let listen = |section: &str, documented: &str| addresses.substitute(&format!("[{section}]\nlisten = \"{documented}\"\n"));
    let config = folder.join("bin/engage.toml");
    let text = listen("http", ADDRESSES[0]) + &listen("cluster", ADDRESSES[1]);
    std::fs::write(&config, text).expect("the folder can be written to");
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap_or_default());
    [("PATH", path), ("ENGAGE_CONFIG", config.display().to_string())].map(|(name, value)| (name.to_owned(), value)).into()
}

/// Parses the console blocks between the markers. Returns each line with the name of its terminal.
fn read(text: &str) -> Vec<(String, Line)> {
    let walk = text.split_once("<!-- walk -->").and_then(|(_, rest)| rest.split_once("<!-- /walk -->"));
    let (walk, _) = walk.expect("the page has both walk markers");
    let mut lines: Vec<(String, Line)> = Vec::new();
    let mut terminal: Option<String> = None;
    for line in walk.lines() {
        if let Some(info) = line.strip_prefix("```") {
            terminal = info.strip_prefix("console ").map(str::to_owned);
            continue;
        }
        let Some(terminal) = &terminal else { continue };
        if let Some((_, Line::Command(command))) = lines.last_mut()
            && command.ends_with('\\')
        {
            command.push('\n');
            command.push_str(line);
            continue;
        }
        let line = match line.strip_prefix("$ ") {
            Some(command) => Line::Command(command.to_owned()),
            None if line == "^C" => Line::Interrupt,
            None => Line::Output(line.to_owned()),
        };
        lines.push((terminal.clone(), line));
    }
    lines
}

#[test]
fn parser_reads_only_marked_console_blocks() {
    let text = "```console 1\n$ not yet\n```\n<!-- walk -->\nprose\n```console 1\n$ a \\\n  b\nout\n```\n```sh\n$ other\n```\n```console 2\n^C\n```\n<!-- /walk -->";
    let one = |line| ("1".to_owned(), line);
    let expected = [one(Line::Command("a \\\n  b".to_owned())), one(Line::Output("out".to_owned())), ("2".to_owned(), Line::Interrupt)];
    assert_eq!(read(text), expected);
}

/// `connect --ack` completes every campaign of its user, so the tutorial's app would show nothing afterwards.
#[test]
fn first_examples_leave_the_tutorials_user_alone() {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).expect("the file exists");
    let tutorial = read("docs/guides/tutorial.md");
    let user = tutorial.split("signToken(\"").nth(1).and_then(|rest| rest.split('"').next()).expect("the tutorial's app has a user");
    for path in ["README.md", "src/cli/server/startup_message.rs"] {
        assert!(!read(path).contains(&format!("connect --user {user} ")), "{path} connects as {user}");
    }
}
