//! Durability across stops, crashes and restores (G1, G2, G11), and erasure from disk. The `cluster` suite checks the
//! same guarantees under concurrent load.

mod erasure;
mod responses;
mod restarts;
mod restores;
