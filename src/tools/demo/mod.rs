//! `engage demo`: a local three-node cluster and a web page with a simulated phone and laptop. Start with [`Demo`].
//!
//! Devices reach the nodes through TCP proxies, so that the page can cut a connection without a Close frame. A *line*
//! is the proxy from one device to one node. A device's *wire* is the switch that cuts all its lines.
//!
//! The demo maintains these invariants:
//!
//! - Nothing outlives the demo process, however it exits.
//! - No API key or secret reaches the page.
//! - Everything listens on loopback, and the demo server accepts requests only from its own page.
//! - The nodes are controlled through the public HTTP API.

mod error;
mod ports;
mod wire;
mod proxies;
mod user;
mod assets;
mod guard;
mod problem;
mod view;
mod control;
mod publisher;
mod site;
mod start;

pub(crate) use error::DemoError;
pub(crate) use start::{Demo, DemoOptions};
