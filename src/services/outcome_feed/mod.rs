//! The outcome feed, used by the HTTP API and by webhooks.
//!
//! Start with [`pages::Feed`], which merges the outcome logs of all shards from a cursor. [`filter::Filter`] selects
//! outcomes, and [`readers`] stores the positions of named readers in the cluster.

mod buffers;
pub(crate) mod filter;
pub(crate) mod pages;
pub(crate) mod readers;
