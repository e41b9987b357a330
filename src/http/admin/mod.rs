//! Routes for operators: health checks, metrics, cluster membership, backups and replica hashes.
//!
//! Start with [`cluster::Cluster`], the state shared by the `/v1/cluster` routes. Those routes require the `admin`
//! role. The routes in [`health`] are unauthenticated.

pub mod backup;
pub mod cluster;
pub(crate) mod formats;
pub mod metrics;
pub mod health;
pub mod replicas;
pub mod shed;
