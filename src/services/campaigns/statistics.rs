//! Compares the conversion rates of an experiment's arms.
//!
//! The interval is the asymptotic confidence sequence of Waudby-Smith and others ("Time-uniform central limit theory and
//! asymptotic confidence sequences"). Unlike a confidence interval, it stays valid however often it is inspected.

use std::f64::consts::PI;

use serde::Serialize;

use crate::ledger::campaign::experiment::TUNING_DEFAULT;

/// The accepted probability that an experiment without an effect ever gets a verdict.
const ALPHA: f64 = 0.05;
/// An arm needs this many users who converted, and as many who did not. With fewer, its variance is unreliable.
const OUTCOMES_MIN: u64 = 10;
const MISMATCH_P: f64 = 0.001;
/// The chi-squared test is valid once every arm expects this many users.
const EXPECTED_MIN: f64 = 5.0;

/// The users of one arm.
#[derive(Clone, Copy, Debug, Default)]
pub struct Arm {
    pub converted: u64,
    pub users: u64,
}

/// How a variant compares with the baseline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Better,
    Worse,
    #[default]
    Undecided,
}

/// A variant's conversion rate minus the baseline's.
#[derive(Clone, Copy, Debug, Default)]
pub struct Comparison {
    pub difference: Option<f64>,
    pub interval: Option<[f64; 2]>,
    pub verdict: Verdict,
}

impl Arm {
    fn rate(self) -> f64 {
        self.converted as f64 / self.users as f64
    }

    fn variance_of_rate(self) -> f64 {
        self.rate() * (1.0 - self.rate()) / self.users as f64
    }

    fn has_enough_outcomes(self) -> bool {
        self.converted >= OUTCOMES_MIN && self.users >= self.converted + OUTCOMES_MIN
    }
}

/// Compares a variant with the baseline, as one of `comparison_count` comparisons that share the error probability.
#[must_use]
pub fn compare(baseline: Arm, variant: Arm, comparison_count: usize) -> Comparison {
    compare_tuned(baseline, variant, comparison_count, TUNING_DEFAULT)
}

/// Like [`compare`], with an interval that is tightest when both arms together have `tuning` users.
pub(crate) fn compare_tuned(baseline: Arm, variant: Arm, comparison_count: usize, tuning: u32) -> Comparison {
    let difference = (baseline.users > 0 && variant.users > 0).then(|| variant.rate() - baseline.rate());
    let interval = difference.filter(|_| baseline.has_enough_outcomes() && variant.has_enough_outcomes()).map(|difference| {
        let log_alpha = -2.0 * (ALPHA / comparison_count as f64).ln();
        // The paper's n times rho squared.
        let size = (baseline.users + variant.users) as f64 * (log_alpha + log_alpha.ln_1p()) / f64::from(tuning);
        let variance = baseline.variance_of_rate() + variant.variance_of_rate();
        let radius = (variance * (1.0 + 1.0 / size) * (size.ln_1p() + log_alpha)).sqrt();
        [difference - radius, difference + radius]
    });
    let verdict = match interval {
        Some([low, _]) if low > 0.0 => Verdict::Better,
        Some([_, high]) if high < 0.0 => Verdict::Worse,
        _ => Verdict::Undecided,
    };
    Comparison { difference, interval, verdict }
}

/// Returns whether the arms' sizes are too far from their weights for chance. Each arm is its users and its weight.
pub(crate) fn has_sample_ratio_mismatch(arms: &[(u64, u32)]) -> bool {
    sample_ratio_p(arms).is_some_and(|p| p < MISMATCH_P)
}

fn sample_ratio_p(arms: &[(u64, u32)]) -> Option<f64> {
    let users_per_weight =
        arms.iter().map(|(users, _)| *users as f64).sum::<f64>() / arms.iter().map(|(_, weight)| f64::from(*weight)).sum::<f64>();
    let deviation = |&(users, weight): &(u64, u32)| {
        let expected = users_per_weight * f64::from(weight);
        (expected >= EXPECTED_MIN).then(|| (users as f64 - expected).powi(2) / expected)
    };
    let statistic = arms.iter().map(deviation).sum::<Option<f64>>()?;
    (arms.len() > 1).then(|| chi_squared_tail(statistic, arms.len() - 1))
}

/// Returns the probability of at least `statistic`, from the power series of the incomplete gamma function.
fn chi_squared_tail(statistic: f64, degrees: usize) -> f64 {
    // The tail beyond this limit is smaller than the rounding error, and the limit bounds the number of terms.
    let x = statistic.min(200.0) / 2.0;
    // Term `a` is x^a e^-x / Γ(a + 1). The distribution function is the sum of the terms from `degrees / 2` on.
    let first = if degrees.is_multiple_of(2) { (0.0, (-x).exp()) } else { (0.5, 2.0 * (x / PI).sqrt() * (-x).exp()) };
    let terms = std::iter::successors(Some(first), |&(a, term): &(f64, f64)| Some((a + 1.0, term * x / (a + 1.0))));
    1.0 - terms.skip(degrees / 2).take(300).map(|(_, term)| term).sum::<f64>()
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn arm(converted: u64, users: u64) -> Arm {
        Arm { converted, users }
    }

    /// The expected values were computed with gbstats 0.8.0 (GrowthBook) and SciPy.
    #[test]
    fn results_match_reference_values() {
        for (baseline, variant, expected, verdict) in [
            (arm(1_396, 3_000), arm(2_422, 3_461), [0.198_048_796_939, 0.270_880_029_026], Verdict::Better),
            (arm(20, 500), arm(290, 4_500), [-0.004_381_745_593, 0.053_270_634_482], Verdict::Undecided),
            (arm(1_200, 10_000), arm(1_000, 10_000), [-0.033_830_190_400, -0.006_169_809_600], Verdict::Worse),
        ] {
            let result = compare(baseline, variant, 1);
            assert!(result.interval.unwrap().iter().zip(expected).all(|(end, expected)| (end - expected).abs() < 1e-9), "{result:?}");
            assert_eq!(result.verdict, verdict);
            assert!(compare(baseline, variant, 2).interval.unwrap()[1] > expected[1] + 1e-4);
        }
        assert!((sample_ratio_p(&[(310, 3), (98, 1)]).unwrap() - 0.647_434_185_702).abs() < 1e-9);
        assert!((sample_ratio_p(&[(500, 34), (500, 33), (600, 33)]).unwrap() - 0.000_592_637_932).abs() < 1e-9);
        assert!(has_sample_ratio_mismatch(&[(0, 1), (1_000_000, 1)]) && !has_sample_ratio_mismatch(&[(50, 1); 8]));
    }

    #[test]
    fn lower_tuning_decides_a_small_experiment() {
        let verdicts = [TUNING_DEFAULT, 500].map(|tuning| compare_tuned(arm(13, 79), arm(59, 130), 1, tuning).verdict);
        assert_eq!(verdicts, [Verdict::Undecided, Verdict::Better]);
    }

    #[test]
    fn small_samples_have_no_result() {
        let has_interval = |converted| compare(arm(converted, 100), arm(50, 100), 1).interval.is_some();
        assert_eq!([9, 10, 90, 91].map(has_interval), [false, true, true, false]);
        assert!(compare(arm(0, 0), arm(50, 100), 1).difference.is_none());
        assert!(!has_sample_ratio_mismatch(&[(1, 5), (0, 95)]) && !has_sample_ratio_mismatch(&[]));
    }

    /// Simulates 20,000 users who all convert at `rate`, and inspects the result after every 100. The first of
    /// `percents` is the baseline.
    fn ever_has_verdict(rng: &mut StdRng, percents: &[u64], rate: f64, tuning: u32) -> bool {
        // Drawing the number of users until the next conversion is much faster than drawing each user.
        let mut gap = || ((1.0 - rng.random::<f64>()).ln() / (1.0 - rate).ln()) as u64 + 1;
        let mut arms: Vec<(Arm, u64)> = percents.iter().map(|_| (Arm::default(), gap())).collect();
        (0..200).any(|_| {
            for ((arm, next_conversion), percent) in arms.iter_mut().zip(percents) {
                arm.users += percent;
                while *next_conversion <= arm.users {
                    arm.converted += 1;
                    *next_conversion += gap();
                }
            }
            arms[1..].iter().any(|(variant, _)| compare_tuned(arms[0].0, *variant, arms.len() - 1, tuning).verdict != Verdict::Undecided)
        })
    }

    #[test]
    #[ignore = "slow"]
    fn at_most_5_percent_of_experiments_without_an_effect_ever_get_a_verdict() {
        let mut rng = StdRng::seed_from_u64(1);
        for (percents, rate) in [(&[10, 90][..], 0.02), (&[10, 45, 45], 0.02), (&[50, 50], 0.1)] {
            for tuning in [TUNING_DEFAULT, 500] {
                let count = (0..2_000).filter(|_| ever_has_verdict(&mut rng, percents, rate, tuning)).count();
                assert!((1..=100).contains(&count), "{count} of 2,000 for {percents:?} at a rate of {rate}, tuned for {tuning}");
            }
        }
    }
}
