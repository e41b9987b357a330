//! Property tests draw the same cases in every run: a change fails for what it has changed, and not by chance.

use proptest::test_runner::{Config, RngSeed};

/// What every property test begins with. `PROPTEST_RNG_SEED` draws other cases: `proptest!` reads it after this.
pub fn seeded() -> Config {
    Config { rng_seed: RngSeed::Fixed(1), ..Config::default() }
}
