//! A fixed seed for property tests, so that a failure comes from a code change and not from chance.

use proptest::test_runner::{Config, RngSeed};

/// Returns the configuration for every property test. `PROPTEST_RNG_SEED` still overrides the seed, because `proptest!`
/// reads it later.
pub fn seeded() -> Config {
    Config { rng_seed: RngSeed::Fixed(1), ..Config::default() }
}
