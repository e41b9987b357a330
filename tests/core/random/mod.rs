//! Property tests over random commands and failures, and their models.

pub mod properties;
pub mod edge_model;
pub mod owner_model;
mod failover;
mod people;
