//! Aggregates the results of all seeds. Prints progress while they run, and a table at the end.

use std::fmt::Write;

use engage::util::clock;

use crate::coverage::{self, Counts, gates};
use crate::runner::arguments::Arguments;
use crate::runner::child::SeedResult;

/// The interval between progress lines.
const PROGRESS_MS: u64 = 10_000;
/// The maximum number of violations that are printed per seed.
const VIOLATIONS_SHOWN_MAX: usize = 8;

/// The totals of the seeds that have finished.
pub struct Summary {
    total: usize,
    counts: Counts,
    done: usize,
    failed: Vec<SeedResult>,
    virtual_ms: u64,
    events: u64,
    slowest: Option<(u64, u64)>,
    start: std::time::Instant,
    last_progress: std::time::Instant,
}

impl Summary {
    pub fn new(total: usize) -> Summary {
        let now = clock::monotonic();
        let counts = Counts::new();
        Summary { total, counts, done: 0, failed: Vec::new(), virtual_ms: 0, events: 0, slowest: None, start: now, last_progress: now }
    }

    pub fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    /// Adds a seed's result, and prints its violations.
    pub fn add(&mut self, result: SeedResult, arguments: &Arguments) {
        self.done += 1;
        coverage::sum(&mut self.counts, &result.report.counts);
        self.virtual_ms += result.report.virtual_ms;
        self.events += result.report.events;
        self.slowest = self.slowest.max(Some((result.wall_ms, result.seed)));
        if arguments.trace {
            println!("seed {} trace {:016x} events {}", result.seed, result.report.trace_hash, result.report.events);
        }
        if !result.report.violations.is_empty() {
            eprint!("{}", format_failure(&result, arguments));
            self.failed.push(result);
        }
        if self.last_progress.elapsed().as_millis() >= u128::from(PROGRESS_MS) {
            self.last_progress = clock::monotonic();
            eprintln!("{} of {} seeds, {} failed", self.done, self.total, self.failed.len());
        }
    }

    /// Prints the table. Returns whether all seeds and coverage gates passed.
    pub fn finish(&self, arguments: &Arguments) -> bool {
        let missed = self.missed_gates(arguments);
        print!("{}", self.table());
        for gate in &missed {
            eprintln!("missed: {gate}");
        }
        if !self.failed.is_empty() {
            let seeds: Vec<String> = self.failed.iter().map(|result| result.seed.to_string()).collect();
            eprintln!("failed: {} of {} seeds: {}", seeds.len(), self.done, seeds.join(","));
        }
        missed.is_empty() && self.failed.is_empty()
    }

    /// Returns the missed coverage gates. They apply only if enough seeds ran, with all their faults.
    fn missed_gates(&self, arguments: &Arguments) -> Vec<String> {
        let gates_apply =
            arguments.only.is_empty() && arguments.without.is_empty() && (arguments.continues_after_failure() || !self.has_failed());
        let gates_apply = gates_apply && self.done >= gates::SEEDS_MIN;
        if gates_apply { gates::missed(&self.counts) } else { Vec::new() }
    }

    fn table(&self) -> String {
        let wall_s = self.start.elapsed().as_secs_f64();
        let (slowest_ms, slowest_seed) = self.slowest.unwrap_or_default();
        let outage_ms = self.counts.get("outage_max_ms").copied().unwrap_or(0);
        let mut table = String::new();
        let mut row = |name: &str, value: String| writeln!(table, "{name:<28} {value:>14}").expect("writing to a string cannot fail");
        row("seeds", self.done.to_string());
        row("failed", self.failed.len().to_string());
        row("virtual hours", format!("{:.2}", self.virtual_ms as f64 / 3_600_000.0));
        row("events", self.events.to_string());
        row("longest outage", format!("{:.1} s", outage_ms as f64 / 1_000.0));
        row("slowest seed", format!("{slowest_seed}: {:.1} s", slowest_ms as f64 / 1_000.0));
        row("seeds/s", format!("{:.2}", self.done as f64 / wall_s));
        let (faults, paths): (Vec<_>, Vec<_>) =
            self.counts.iter().filter(|(name, _)| !name.ends_with("_max_ms")).partition(|(name, _)| name.starts_with("fault_"));
        for (title, counts) in [("faults", faults), ("paths", paths)] {
            let _ = writeln!(table, "\n{title}");
            for (name, value) in counts {
                let _ = writeln!(table, "  {:<26} {value:>14}", name.trim_start_matches("fault_"));
            }
        }
        table
    }
}

/// Formats a seed's violations and the command that reproduces them.
fn format_failure(result: &SeedResult, arguments: &Arguments) -> String {
    let mut text = format!("seed {} failed:\n", result.seed);
    for violation in result.report.violations.iter().take(VIOLATIONS_SHOWN_MAX) {
        let _ = writeln!(text, "  {violation}");
    }
    if result.report.violations.len() > VIOLATIONS_SHOWN_MAX {
        let _ = writeln!(text, "  and {} more", result.report.violations.len() - VIOLATIONS_SHOWN_MAX);
    }
    for line in result.stderr.lines() {
        let _ = writeln!(text, "  | {line}");
    }
    let flags = arguments.run_flags().iter().map(|argument| format!(" {argument}")).collect::<String>();
    let _ = writeln!(
        text,
        "  repeat: cargo run --release --features simulation --bin engage-sim -- --seed {}{flags} --log --history seed-{0}.jsonl",
        result.seed
    );
    text
}
