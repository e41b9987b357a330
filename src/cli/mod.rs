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
mod escape;
mod value_parsers;
mod input;
mod encoding;
mod target;
mod parent_watch;
mod slow_disk;
mod startup_message;
mod serve;
mod join;
mod status;
mod polling;
mod zone_warning;
mod progress;
mod drain;
mod rebalance;
mod remove;
mod backup;
mod backup_argument;
mod backup_data_dirs;
mod backup_inspect;
mod restore;
mod token;
mod publish;
mod campaign;
mod results;
mod user;
mod audience;
mod audit;
mod webhook;
mod time_range;
mod user_list;
mod connect;
mod device;
mod check;
mod check_history;
mod completions;
mod manual;
mod demo;
mod bench;

pub use arguments::run;
