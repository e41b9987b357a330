//! Nodes that die, pause or lose their links.

mod kills;
mod pauses;
mod partitions;
mod quorum_loss;
mod surviving_nodes;
mod exit_detection;
mod failover;
