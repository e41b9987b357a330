//! Makes a run repeatable: seeded randomness, virtual time and the trace.

pub mod randomness;
pub mod random_probe;
pub mod time;
pub mod trace;
