//! Handlers and response types for publishers and readers: engagements, users, campaigns, outcomes and webhooks.
//!
//! A handler parses the request, sends a ledger command or reads a view through [`Api`](super::state::Api), and builds
//! the response. Start with [`publish`]. The doc comments of handlers and response types appear in `/openapi.json`.

pub(crate) mod publish;
mod publish_warnings;
mod publish_conflicts;
pub(crate) mod bulk;
pub(super) mod merge;
pub(crate) mod users;
pub(crate) mod user_search;
pub(super) mod user_export;
pub(super) mod engagement_history;
pub(crate) mod responses;
pub(crate) mod delivery_responses;
pub(super) mod campaigns;
pub(super) mod targeting;
pub(super) mod picker;
pub(super) mod audiences;
pub(super) mod lists;
pub(crate) mod outcomes;
pub(super) mod outcome_streams;
pub(super) mod response_changes;
pub(super) mod readers;
pub(super) mod webhooks;
pub(super) mod batch;
mod batch_erasures;
pub(super) mod attribute_import;
mod bulk_writes;
pub(super) mod audit;
pub(super) mod settings;
pub(super) mod topics;
pub(super) mod events;
pub(super) mod connections;
pub(super) mod key;
pub(super) mod sample_token;
