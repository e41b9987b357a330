//! Features that span shards. Each one drives the ledgers through [`crate::interfaces`].

pub(crate) mod audiences;
pub mod campaigns;
pub(crate) mod merges;
pub(crate) mod notes;
pub(crate) mod outcome_feed;
pub(crate) mod response_feed;
pub(crate) mod tracking;
pub mod webhooks;
