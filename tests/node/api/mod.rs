//! The HTTP API: users, campaigns, withdrawal, erasure, the outcome feed, webhooks, limits, roles and errors.

mod audiences;
mod audit;
mod batch;
mod campaigns;
mod drafts;
mod edits;
mod errors;
mod feed;
mod limits;
mod merges;
mod operations;
mod requests;
mod response_filters;
mod response_store;
mod responses;
mod revisions;
mod roles;
mod self_signed;
mod span_export;
mod summary;
mod targeting;
mod triggers;
mod users;
mod webhook_proxy;
mod webhooks;
mod withdraw;
