//! Generates the reference of commands and options from the binary's help.

use std::process::Command;

use super::{check, escape, wrap};

/// The page leaves this command's many options to its help.
const BENCH: &str = "engage bench";

/// The short help of a command that has no subcommands.
struct Help {
    name: String,
    about: String,
    options: Vec<Entry>,
}

/// An argument, option or subcommand in a help text.
#[derive(PartialEq)]
struct Entry {
    syntax: String,
    description: String,
}

impl Entry {
    fn name(&self) -> &str {
        self.syntax.split(' ').next().unwrap_or_default()
    }

    fn list_item(&self) -> String {
        assert!(!self.description.is_empty(), "{} has no help text", self.syntax);
        wrap(&format!("- `{}`: {}", self.syntax, escape(&self.description)), "  ")
    }
}

#[test]
fn cli_page_is_current() {
    let commands = commands_under("engage");
    // An option that most commands have is described only once.
    let mut common: Vec<&Entry> = Vec::new();
    for option in commands.iter().flat_map(|command| &command.options) {
        let count = commands.iter().filter(|command| command.options.contains(option)).count();
        if count > commands.len() / 2 && !common.contains(&option) {
            common.push(option);
        }
    }
    let mut block = "## Common options\n\n".to_owned();
    block.extend(common.iter().map(|option| option.list_item()));
    for command in &commands {
        // A command without options of its own already ends with a blank line.
        block.truncate(block.trim_end().len());
        block += &format!("\n\n## {}\n\n{}\n", command.name, wrap(&format!("{}.", escape(&command.about)), ""));
        if command.name == BENCH {
            block += &format!("Run `{BENCH} --help` for its jobs and options.\n");
        } else {
            block.extend(command.options.iter().filter(|option| !common.contains(option)).map(Entry::list_item));
        }
    }
    check("cli.md", &block);
}

/// Returns the help of the command `name`, or of all its subcommands if it has any.
fn commands_under(name: &str) -> Vec<Help> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_engage"));
    let output = command.args(name.split(' ').skip(1)).arg("-h").env_clear().output().expect("the binary runs");
    assert!(output.status.success(), "{name} -h failed");
    let help = String::from_utf8(output.stdout).expect("the help is UTF-8");
    let (about, sections) = help.split_once("Usage:").expect("the help has a usage line");
    if let Some(list) = sections.split("\n\n").find(|section| section.starts_with("Commands:")) {
        return entries(list).iter().flat_map(|entry| commands_under(&format!("{name} {}", entry.name()))).collect();
    }
    let options = sections.split("\n\n").skip(1).flat_map(entries).collect();
    vec![Help { name: name.to_owned(), about: about.trim().trim_end_matches('.').to_owned(), options }]
}

/// Parses one section of a help text, without the entries for the help itself.
fn entries(section: &str) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for line in section.lines().filter(|line| line.starts_with("  ")) {
        let (syntax, description) = line.trim().split_once("  ").unwrap_or((line.trim(), ""));
        match entries.last_mut() {
            // clap indents a description that has its own line further than any option.
            Some(last) if line.starts_with("        ") => last.description += line,
            _ => entries.push(Entry { syntax: syntax.to_owned(), description: description.trim().to_owned() }),
        }
    }
    entries.retain(|entry| entry.syntax != "help" && entry.syntax != "-h, --help");
    entries
}
