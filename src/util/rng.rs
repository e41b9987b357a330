//! The node's only source of randomness, including for secrets and proofs.
//!
//! The generator is seeded by the operating system, or by the run's seed in the simulation.

use std::cell::RefCell;
use std::convert::Infallible;

use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _, TryRng};

thread_local! {
    static SEEDED: RefCell<Option<StdRng>> = const { RefCell::new(None) };
}

/// Seeds this thread's generator. For the simulation only: anyone who knows the seed can predict the output.
pub fn simulate(seed: u64) {
    SEEDED.set(Some(StdRng::seed_from_u64(seed)));
}

/// Returns a handle to the current thread's random number generator.
#[must_use]
pub fn rng() -> SharedRng {
    SharedRng(())
}

/// See [`rng`].
#[derive(Debug)]
pub struct SharedRng(());

impl TryRng for SharedRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(SEEDED.with_borrow_mut(|seeded| seeded.as_mut().map_or_else(|| rand::rng().next_u32(), StdRng::next_u32)))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(SEEDED.with_borrow_mut(|seeded| seeded.as_mut().map_or_else(|| rand::rng().next_u64(), StdRng::next_u64)))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        SEEDED.with_borrow_mut(|seeded| match seeded {
            Some(seeded) => seeded.fill_bytes(bytes),
            None => rand::rng().fill_bytes(bytes),
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::RngExt as _;

    #[test]
    fn seeded_output_is_deterministic() {
        let draw = |seed| {
            simulate(seed);
            let drawn: [u64; 4] = std::array::from_fn(|_| rng().random());
            SEEDED.set(None);
            drawn
        };
        assert_eq!(draw(1), draw(1));
        assert_ne!(draw(1), draw(2));
    }

    #[test]
    fn unseeded_output_differs() {
        assert_ne!(rng().random::<u128>(), rng().random::<u128>());
    }
}
