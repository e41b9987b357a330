//! The command line of `engage-sim`.

use std::path::PathBuf;

use clap::Parser;

use crate::plan::Plan;
use crate::plan::fault::Kind;
use crate::planted::Planted;
use crate::seeds::Seeds;

/// Runs simulated clusters, one for each seed, and checks what their clients saw against the contract.
#[derive(Clone, Debug, Parser)]
#[command(name = "engage-sim", version)]
pub struct Arguments {
    /// Which seeds to run: a range with both ends (1..200), a list (3,7,9), or those that once found something (found)
    #[arg(long, default_value = "1..200,found")]
    pub seeds: Seeds,
    /// Runs one seed
    #[arg(long, conflicts_with = "seeds")]
    pub seed: Option<u64>,
    /// Runs so many seeds that nobody has run, says which, and goes on after a failure
    #[arg(long, conflicts_with_all = ["seeds", "seed"], value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub new: Option<u64>,
    /// Ends after so many wall-clock seconds; seeds that are not over by then don't count
    #[arg(long)]
    pub within: Option<u64>,
    /// How many seeds run at a time [default: one on each core]
    #[arg(long)]
    pub jobs: Option<usize>,
    /// Wall-clock seconds without progress in virtual time after which a seed counts as hung
    #[arg(long, default_value_t = 120)]
    pub limit: u64,
    /// Goes on after a seed has failed
    #[arg(long)]
    pub keep_going: bool,
    /// Makes faults of these kinds only; all else of the plans stays as it is
    #[arg(long, value_delimiter = ',', conflicts_with = "without")]
    pub only: Vec<Kind>,
    /// Makes no faults of these kinds
    #[arg(long, value_delimiter = ',')]
    pub without: Vec<Kind>,
    /// Writes what the nodes log to stderr; `ENGAGE_SIM_LOG` filters it (one seed)
    #[arg(long, visible_alias = "verbose")]
    pub log: bool,
    /// Writes the history of the seed to this file, as JSONL (one seed)
    #[arg(long)]
    pub history: Option<PathBuf>,
    /// Prints the hash of each seed's trace
    #[arg(long)]
    pub trace: bool,
    /// Keeps the trace in this file, a line for each event: two of them show where two runs part (one seed)
    #[arg(long)]
    pub trace_file: Option<PathBuf>,
    /// Prints the plans, and runs nothing
    #[arg(long)]
    pub plan: bool,
    /// Runs this seed in this process, and reports in a line of JSON. The binary starts itself so for each seed
    #[arg(long, hide = true)]
    pub child: Option<u64>,
    /// Breaks a promise in the history, so that the checker must find it
    #[arg(long, hide = true)]
    pub plant: Option<Planted>,
    /// Shows what this process draws for the seed of `--child`
    #[arg(long, hide = true)]
    pub draws: bool,
}

impl Arguments {
    /// The seeds to run, in order.
    pub fn seeds(&self) -> Vec<u64> {
        match (self.seed, self.new) {
            (Some(seed), _) => vec![seed],
            (None, None) => self.seeds.0.clone(),
            (None, Some(count)) => {
                let new = Seeds::fresh(count).expect("the system has random numbers");
                println!("seeds that nobody has run: --seeds {}..{}", new.start(), new.end());
                new.collect()
            }
        }
    }

    /// Whether a failure ends nothing.
    pub fn goes_on(&self) -> bool {
        self.keep_going || self.new.is_some()
    }

    /// The plan of a seed, with the faults that are wanted.
    pub fn plan_of(&self, seed: u64) -> Plan {
        Plan::of(seed).keeping(|kind| !self.without.contains(&kind) && (self.only.is_empty() || self.only.contains(&kind)))
    }

    /// What makes a seed run as it does, to be given on to its process and to be shown with a failure.
    pub fn of_the_run(&self) -> Vec<String> {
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

/// The seed that `--child` names, without the help of anything that might draw.
pub fn child_seed(arguments: impl Iterator<Item = String>) -> Option<u64> {
    arguments.skip_while(|argument| argument != "--child").nth(1)?.parse().ok()
}
