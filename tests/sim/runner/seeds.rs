//! Selects the seeds to run: explicit seeds, regression seeds, or new random seeds.

use std::fs::File;
use std::io::{self, Read};
use std::ops::{Range, RangeInclusive};
use std::str::FromStr;

/// The regression seeds. Each line has a seed and the bug that it found.
const FOUND: &str = include_str!("../seeds.txt");
/// The maximum length of a range.
const SEEDS_MAX: u64 = 1_000_000;
/// The range of new seeds. It starts above the seeds that are chosen by hand, and is wide enough that two draws are
/// unlikely to overlap.
const NEW: Range<u64> = 1_000_000..1_000_000_000_000;

/// A list of seeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seeds(pub Vec<u64>);

impl Seeds {
    /// Returns `count` consecutive new seeds. Reads `/dev/urandom` directly, because this binary's `getrandom` is
    /// deterministic.
    pub fn fresh(count: u64) -> io::Result<RangeInclusive<u64>> {
        let mut bytes = [0; 8];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        Ok(new_range(u64::from_le_bytes(bytes), count))
    }

    /// Returns the regression seeds, which have found a bug before.
    pub fn found() -> Vec<u64> {
        let parse_line =
            |line: &str| line.split_whitespace().next().map(|seed| seed.parse().expect("each line of seeds.txt must start with a seed"));
        FOUND.lines().filter(|line| !line.starts_with('#')).filter_map(parse_line).collect()
    }
}

fn new_range(entropy: u64, count: u64) -> RangeInclusive<u64> {
    let first = NEW.start + entropy % (NEW.end - NEW.start);
    first..=first + count - 1
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Seeds, String> {
        let number = |text: &str| text.trim().parse::<u64>().map_err(|_| format!("{text:?} is not a seed; hint: 1..200, 3,7,9, or found"));
        let mut seeds = Vec::new();
        for part in text.split(',') {
            if part.trim() == "found" {
                seeds.extend(Seeds::found());
                continue;
            }
            let range: RangeInclusive<u64> = match part.split_once("..") {
                Some((first, last)) => number(first)?..=number(last.trim_start_matches('='))?,
                None => number(part)?..=number(part)?,
            };
            if range.end().saturating_sub(*range.start()) >= SEEDS_MAX {
                return Err(format!("{part:?} has more than {SEEDS_MAX} seeds"));
            }
            seeds.extend(range);
        }
        if seeds.is_empty() { Err(format!("{text:?} contains no seeds")) } else { Ok(Seeds(seeds)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_accepts_ranges_single_seeds_and_found() {
        let parse = |text: &str| text.parse::<Seeds>().map(|seeds| seeds.0);
        assert_eq!(parse("1..3, 9"), Ok(vec![1, 2, 3, 9]));
        let found = Seeds::found();
        assert!(found.len() > 2 && parse("found") == Ok(found.clone()), "{found:?}");
        assert!(parse("one").is_err() && parse("1..2000000").is_err() && parse("5..1").is_err());
    }

    #[test]
    fn new_seeds_are_random_and_above_hand_picked_ones() {
        for entropy in [0, 1, u64::MAX] {
            let seeds = new_range(entropy, 1_000);
            assert!(*seeds.start() >= 1_000_000 && seeds.count() == 1_000);
        }
        assert_ne!(Seeds::fresh(1).unwrap(), Seeds::fresh(1).unwrap());
    }
}
