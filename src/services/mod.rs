//! Features that span shards. Each one drives the ledgers through [`crate::interfaces`].

pub(crate) mod audiences;
pub mod campaigns;
pub mod merges;
pub(crate) mod notes;
pub mod outcome_feed;
pub mod tracking;
pub mod webhooks;
