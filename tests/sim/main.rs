//! `engage-sim` runs simulated clusters in virtual time, injects faults, and checks what the clients observed.
//!
//! The nodes run production code. Disks, links, clocks and clients are simulated, and a seed determines the whole run.
//! Each seed runs in its own process. Start reading at [`world`].
//!
//! [`plan`] and [`population`] derive the inputs from the seed. [`workloads`] and [`clients`] use the [`cluster`]
//! through the [`network`]. [`checks`] and [`coverage`] evaluate the run.

#![cfg_attr(test, allow(unused_imports, dead_code, reason = "the modules' unit tests run in tests.rs"))]

mod runner;
mod workloads;
mod network;
mod clients;
mod context;
mod coverage;
mod cluster;
mod checks;
mod plan;
mod population;
mod determinism;
mod world;
#[cfg(test)]
mod self_tests;

use std::io::Write;
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use clap::Parser;
use engage::util::clock;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, fmt};

use coverage::gates;
use determinism::{random_probe, randomness, trace};
use runner::arguments::Arguments;
use runner::summary::Summary;
use runner::{arguments, child};
use world::Options;

fn main() -> ExitCode {
    #[cfg(test)]
    if std::env::var_os(self_tests::AS_SIMULATOR).is_none() {
        return self_tests::run();
    }
    // This must come first, because creating any `HashMap` draws random keys.
    if let Some(seed) = arguments::child_seed(std::env::args()) {
        randomness::seed(seed);
    }
    let arguments = Arguments::parse();
    match arguments.child {
        Some(_) if arguments.draws => print!("{}", random_probe::sample()),
        Some(seed) => {
            init_logging(&arguments);
            // Each thread has its own random stream, so argument parsing and log setup cannot affect the run.
            thread::scope(|scope| scope.spawn(|| run_seed(&arguments, seed)).join()).expect("the simulation thread panicked");
        }
        None if arguments.plan => print_plans(&arguments),
        None => return run_all(&arguments),
    }
    ExitCode::SUCCESS
}

fn init_logging(arguments: &Arguments) {
    let registry = tracing_subscriber::registry().with(coverage::logs::layer());
    // Avoid an `Option` layer here. It enables every span of every library, which costs nearly a third of the run time.
    if arguments.log {
        let filter = EnvFilter::try_from_env("ENGAGE_SIM_LOG").unwrap_or_else(|_| EnvFilter::new("engage=debug,info"));
        registry.with(fmt::layer().with_writer(std::io::stderr).with_timer(trace::VirtualTime).with_filter(filter)).init();
    } else {
        registry.init();
    }
}

/// Runs one seed in this process and prints its report. Must be called on a new thread.
fn run_seed(arguments: &Arguments, seed: u64) {
    if let Some(path) = &arguments.trace_file {
        trace::write_to(path);
    }
    let _metrics = coverage::metrics::install();
    count_panics();
    let options = Options { history: arguments.history.clone(), planted: arguments.plant };
    let mut report = world::run(arguments.plan_for(seed), options);
    // Include the counts from the shutdown of the world.
    coverage::sum(&mut report.counts, &coverage::take());
    report.violations.extend(gates::violations(&report.counts));
    let line = serde_json::to_string(&report).expect("a report serializes to JSON");
    // The write fails only if the parent is gone.
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// Counts panics. A panic in a task is stored in its join handle and could otherwise go unnoticed.
fn count_panics() {
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        coverage::count(gates::PANICS);
        previous_hook(panic);
    }));
}

fn print_plans(arguments: &Arguments) {
    for seed in arguments.seeds() {
        println!("{}", serde_json::to_string_pretty(&arguments.plan_for(seed)).expect("a plan serializes to JSON"));
    }
}

/// Runs all seeds in child processes, `--jobs` at a time.
fn run_all(arguments: &Arguments) -> ExitCode {
    let seeds = arguments.seeds();
    let cores = thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let jobs = arguments.jobs.unwrap_or(cores).clamp(1, seeds.len());
    let next = AtomicUsize::new(0);
    let deadline = arguments.within.map(|within_s| clock::monotonic() + Duration::from_secs(within_s));
    let mut summary = Summary::new(seeds.len());
    let (sender, results) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..jobs {
            let (sender, seeds, next) = (sender.clone(), &seeds, &next);
            scope.spawn(move || {
                while let Some(seed) = seeds.get(next.fetch_add(1, Ordering::Relaxed)) {
                    // `None` means that the time limit of `--within` has passed.
                    let Some(result) = child::run(arguments, *seed, deadline) else { break };
                    if sender.send(result).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        for result in results {
            summary.add(result, arguments);
            if summary.has_failed() && !arguments.continues_after_failure() {
                // Let the running seeds finish, but start no more.
                next.store(seeds.len(), Ordering::Relaxed);
            }
        }
    });
    if summary.finish(arguments) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
