//! The command line, with one file per command. Start at [`run`] in `arguments.rs`.
//!
//! All commands follow these conventions:
//!
//! - Data goes to stdout and everything else to stderr. Commands that print data accept `--json`.
//! - A command reports what it is about to do and ends with the result.
//! - The exit code is 0 on success, 1 on failure and 2 on a usage error or an unreadable history.
//!   `status --check` exits with the cluster's health instead.
//!
//! Commands contain no delivery logic. Most call [`crate::client`]. `serve` and `join` start a [`crate::node`], `demo`
//! runs [`crate::tools::demo`], and `bench` runs [`crate::tools::bench`].

mod arguments;
mod output;
mod confirmation;
mod escape;
mod value_parsers;
mod input;
mod encoding;
mod target;
mod server;
mod cluster;
mod polling;
mod progress;
mod backups;
mod api;
mod campaign;
mod results;
mod time_range;
mod user_list;
mod tools;

pub use arguments::run;
