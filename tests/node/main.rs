//! Black-box tests of a single node, which runs as a real process and is reached over HTTP and WebSockets.

#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the harness")]
mod support;

mod nodes;
mod workbook;
mod publish;
mod deliver;
mod devices;
mod requests;
mod durability;
mod api;
mod protocol;
mod cli;
