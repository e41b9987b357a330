//! The checks that the simulation adds to those of the history checker.

pub mod final_checks;
pub mod holders;
pub mod majority;
pub mod stalls;
pub mod zone_spread;
pub mod planted;
