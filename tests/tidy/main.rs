//! Project conventions that can be checked automatically: imports, banned words, log style and links in the docs. This
//! suite also runs the commands in some pages.
//!
//! The checks scan plain text. A rule that needs a parser belongs in a linter.

#[path = "../support/ports.rs"]
mod ports;
mod source;
mod imports;
mod lanes;
mod words;
mod logs;
mod secrets;
mod docs;
mod reference;
mod terminal;
mod tutorial;
mod mutants;
mod seeds;
mod toolchain;
mod ci;
