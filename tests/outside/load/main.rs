//! An echo server and load generators for `tests/outside/run`. Run one job at a time, for example `cargo bench --bench
//! outside -- never-read --clients 1000`. A load job prints one line of results, and fails if a check fails.
//!
//! - `echo`: serves WebSocket echo with the node's implementation. Prints its address and runs until stdin closes.
//! - `never-read`: measures the effect of clients that never read on the node's memory and on other clients.
//! - `storm`: kills one of three nodes, and checks that its clients reconnect in time and that all guarantees hold.

#[path = "../../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the harness")]
mod support;

#[path = "../../cluster/load/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the load")]
mod load;

mod echo;
mod never_read;
mod storm;
mod publisher;
mod recovery;

use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, ValueEnum, value_parser};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

#[derive(Clone, Copy, ValueEnum)]
enum Job {
    Echo,
    NeverRead,
    Storm,
}

#[derive(Parser)]
struct Options {
    job: Job,
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u16).range(100..=10_000))]
    clients: u16,
    /// How long `never-read` keeps its clients connected.
    #[arg(long, default_value_t = 40, value_parser = value_parser!(u64).range(2..=600))]
    seconds: u64,
    /// Cargo passes this flag to every benchmark.
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

/// The failed checks of a run.
pub type Failures = Vec<String>;

#[tokio::main]
async fn main() -> ExitCode {
    let options = Options::parse();
    raise_open_files();
    let failures = match options.job {
        Job::Echo => echo::run().await,
        Job::NeverRead => never_read::run(options.clients.into(), Duration::from_secs(options.seconds)).await,
        Job::Storm => storm::run(options.clients.into()).await,
    };
    failures.iter().for_each(|failure| eprintln!("FAILED: {failure}"));
    ExitCode::from(u8::from(!failures.is_empty()))
}

/// Raises the limit on open files. The default in most shells is too low for 10,000 clients.
fn raise_open_files() {
    let limit = getrlimit(Resource::Nofile);
    let raised = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
    raised.expect("the soft limit can be raised to the hard limit");
}

pub fn quantile_ms(latencies: &mut [Duration], quantile: f64) -> f64 {
    latencies.sort_unstable();
    let at = ((latencies.len() as f64 * quantile) as usize).min(latencies.len().saturating_sub(1));
    latencies.get(at).map_or(f64::NAN, |latency| latency.as_secs_f64() * 1_000.0)
}
