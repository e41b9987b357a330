//! The command line of `engage-sim`.

use std::path::PathBuf;

use clap::Parser;

use crate::checks::planted::PlantedViolation;
use crate::plan::Plan;
use crate::plan::fault::Kind;
use crate::runner::seeds::Seeds;

/// Runs one simulated cluster per seed, and checks what the clients observed against the guarantees.
#[derive(Clone, Debug, Parser)]
#[command(name = "engage-sim", version)]
pub struct Arguments {
    /// Seeds to run: an inclusive range (1..200), a list (3,7,9), or the regression seeds (found)
    #[arg(long, default_value = "1..200,found")]
    pub seeds: Seeds,
    /// Run a single seed
    #[arg(long, conflicts_with = "seeds")]
    pub seed: Option<u64>,
    /// Run this many new random seeds, print their range, and continue after a failure
    #[arg(long, conflicts_with_all = ["seeds", "seed"], value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub new: Option<u64>,
    /// Stop after this many wall-clock seconds; unfinished seeds are ignored
    #[arg(long)]
    pub within: Option<u64>,
    /// Number of seeds to run in parallel [default: one per core]
    #[arg(long)]
    pub jobs: Option<usize>,
    /// Wall-clock seconds without progress in virtual time after which a seed counts as hung
    #[arg(long, default_value_t = 120)]
    pub limit: u64,
    /// Continue after a seed has failed
    #[arg(long)]
    pub keep_going: bool,
    /// Inject only these kinds of faults; the rest of each plan is unchanged
    #[arg(long, value_delimiter = ',', conflicts_with = "without")]
    pub only: Vec<Kind>,
    /// Do not inject these kinds of faults
    #[arg(long, value_delimiter = ',')]
    pub without: Vec<Kind>,
    /// Write the nodes' logs to stderr, filtered by `ENGAGE_SIM_LOG` (one seed)
    #[arg(long, visible_alias = "verbose")]
    pub log: bool,
    /// Write the history to this file as JSONL (one seed)
    #[arg(long)]
    pub history: Option<PathBuf>,
    /// Print the hash of each seed's trace
    #[arg(long)]
    pub trace: bool,
    /// Write the trace to this file, one line per event; diff two files to see where runs diverge (one seed)
    #[arg(long)]
    pub trace_file: Option<PathBuf>,
    /// Print the plans without running them
    #[arg(long)]
    pub plan: bool,
    /// Run this seed in this process and print a JSON report; used to start the child processes
    #[arg(long, hide = true)]
    pub child: Option<u64>,
    /// Insert a violation into the history, to test the checker
    #[arg(long, hide = true)]
    pub plant: Option<PlantedViolation>,
    /// Print samples of the random sources for the seed of `--child`
    #[arg(long, hide = true)]
    pub draws: bool,
}

impl Arguments {
    /// Returns the seeds to run, in order.
    pub fn seeds(&self) -> Vec<u64> {
        match (self.seed, self.new) {
            (Some(seed), _) => vec![seed],
            (None, None) => self.seeds.0.clone(),
            (None, Some(count)) => {
                let new = Seeds::fresh(count).expect("failed to read /dev/urandom");
                println!("new seeds: --seeds {}..{}", new.start(), new.end());
                new.collect()
            }
        }
    }

    pub fn continues_after_failure(&self) -> bool {
        self.keep_going || self.new.is_some()
    }

    /// Returns the plan of a seed, with its faults filtered by `--only` and `--without`.
    pub fn plan_for(&self, seed: u64) -> Plan {
        Plan::of(seed).retain_faults(|kind| !self.without.contains(&kind) && (self.only.is_empty() || self.only.contains(&kind)))
    }

    /// Returns the flags that affect a run. They are passed to the child process and printed with a failure.
    pub fn run_flags(&self) -> Vec<String> {
        let list = |kinds: &[Kind]| kinds.iter().map(Kind::to_string).collect::<Vec<_>>().join(",");
        let mut arguments = Vec::new();
        for (name, kinds) in [("--only", &self.only), ("--without", &self.without)] {
            if !kinds.is_empty() {
                arguments.extend([name.to_owned(), list(kinds)]);
            }
        }
        if let Some(planted) = self.plant {
            arguments.extend(["--plant".to_owned(), planted.to_string()]);
        }
        arguments
    }
}

/// Returns the value of `--child`. Avoids clap, which might draw random numbers before the seed is set.
pub fn child_seed(arguments: impl Iterator<Item = String>) -> Option<u64> {
    arguments.skip_while(|argument| argument != "--child").nth(1)?.parse().ok()
}
