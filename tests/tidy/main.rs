//! The house rules that a machine can check: what functions take, who may import whom, banned words, the style of log lines, links in the docs; and the tutorial, run as it
//! stands there. Plain text scanning, no parser: a rule that needs one belongs to a linter.

#[path = "../support/ports.rs"]
mod ports;
mod source;
mod parameters;
mod imports;
mod words;
mod logs;
mod secrets;
mod docs;
mod reference;
mod terminal;
mod walk;
mod mutants;
mod seeds;
mod toolchain;
