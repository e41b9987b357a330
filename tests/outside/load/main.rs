//! An echo server and load generators for `tests/outside/run`. Run one job at a time, for example `cargo bench --bench
//! outside -- never-read --clients 1000`. A load job prints one line of results, and exits with 1 if a check fails.
//!
//! - `echo`: serves WebSocket echo with the node's implementation. Prints its address and runs until stdin closes.
//! - `never-read`: measures the effect of clients that never read on the node's memory and on other clients.
//! - `storm`: kills one of three nodes, and checks that its clients reconnect in time and that all guarantees hold.

mod echo;
mod never_read;
mod storm;
mod user;
mod publisher;
mod nodes;
mod server;
mod socket;

use std::process::ExitCode;
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The options of a run.
#[derive(Clone, Debug)]
pub struct Options {
    job: String,
    pub clients: usize,
    /// How long `never-read` keeps its clients connected.
    pub duration: Duration,
    pub seed: u64,
}

/// The failed checks of a run.
pub type Failures = Vec<String>;

impl Options {
    fn from_arguments() -> Result<Options, String> {
        let mut options = Options { job: String::new(), clients: 1_000, duration: Duration::from_secs(40), seed: 1 };
        let mut arguments = std::env::args().skip(1).filter(|argument| argument != "--bench");
        while let Some(argument) = arguments.next() {
            let mut number = || -> Result<u64, String> {
                let text = arguments.next().ok_or(format!("{argument} needs a value"))?;
                text.parse().map_err(|_| format!("{text} is not a number"))
            };
            match argument.as_str() {
                "echo" | "never-read" | "storm" => options.job = argument,
                "--clients" => options.clients = usize::try_from(number()?).unwrap_or(usize::MAX).clamp(1, 10_000),
                "--seconds" => options.duration = Duration::from_secs(number()?.clamp(2, 600)),
                "--seed" => options.seed = number()?,
                other => return Err(format!("unknown argument {other}; hint: echo | never-read | storm, --clients, --seconds, --seed")),
            }
        }
        if options.job.is_empty() {
            return Err("missing job; hint: echo | never-read | storm".to_owned());
        }
        Ok(options)
    }
}

fn main() -> ExitCode {
    let options = match Options::from_arguments() {
        Ok(options) => options,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::from(2);
        }
    };
    raise_open_files();
    let runtime = tokio::runtime::Runtime::new().expect("the runtime starts");
    let failures = match options.job.as_str() {
        "echo" => runtime.block_on(echo::run()),
        "never-read" => runtime.block_on(never_read::run(&options)),
        _ => runtime.block_on(storm::run(&options)),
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

pub fn now() -> Instant {
    engage::util::clock::monotonic()
}
