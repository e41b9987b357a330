//! Benchmark errors.

use std::io;
use std::path::PathBuf;

use crate::client::ApiError;
use crate::tools::local_cluster::FleetError;

/// A benchmark could not run to completion.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    #[error(transparent)]
    Fleet(#[from] FleetError),
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("cannot connect to the node at {address}: {error}")]
    Connect { address: String, error: io::Error },
    #[error("{url} is not a node on this machine; hint: benchmarks only use loopback addresses such as http://127.0.0.1:7400")]
    NotLoopback { url: String },
    #[error("{count} sockets need {needed} open files, but the limit is {allowed}; hint: run ulimit -n {needed}, or reduce --users")]
    OpenFiles { count: usize, needed: u64, allowed: u64 },
    #[error("publish failed with status {status}: {body}")]
    Refused { status: u16, body: String },
    #[error("the node accepted only {accepted} of {sent} batch items: {detail}")]
    BatchRejected { accepted: u64, sent: u64, detail: String },
    #[error("timed out after {seconds} s waiting for: {what}")]
    TooSlow { what: &'static str, seconds: u64 },
    #[error("{job} must start its own nodes because it kills them, fills them with users or accesses their internals; hint: omit --url")]
    NeedsOwnNodes { job: &'static str },
    #[error("{job} must start its own nodes because it creates campaigns that could reach real users; hint: omit --url")]
    CreatesCampaigns { job: &'static str },
    #[error("cannot create a temporary directory: {0}; hint: set TMPDIR to another location")]
    Folder(io::Error),
    #[error("cannot start a generator thread: {0}")]
    Thread(io::Error),
    #[error("a generator thread exited early; see its output for the cause")]
    ThreadEnded,
    #[error("cannot write {}: {error}", path.display())]
    Write { path: PathBuf, error: io::Error },
    #[error("cannot read process resource usage; hint: this job needs /proc, which is available on Linux")]
    NoMemoryFigures,
    #[error("in-process node failed: {0}")]
    Node(#[from] crate::node::NodeError),
    #[error("invalid configuration for an in-process node: {0}")]
    Config(#[from] crate::config::ConfigError),
}
