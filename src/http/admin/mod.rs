//! Routes for operators: health checks, metrics, cluster membership, backups and replica hashes.
//!
//! Start with [`cluster::Cluster`], the state shared by the `/v1/cluster` routes. Those routes require the `admin`
//! role. The routes in [`health`] are unauthenticated.

pub(crate) mod backup;
pub(crate) mod cluster;
pub(crate) mod formats;
pub(crate) mod metrics;
pub(crate) mod health;
pub(crate) mod replicas;
pub(crate) mod shed;
