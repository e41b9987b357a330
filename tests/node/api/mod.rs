//! CONTRACT §7: reading, withdrawing, forgetting, the feed of outcomes, bounds, roles and errors.

mod audit;
mod batch;
mod bounds;
mod campaigns;
mod drafts;
mod errors;
mod feed;
mod merges;
mod operations;
mod requests;
mod response_store;
mod responses;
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
