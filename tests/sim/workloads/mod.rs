//! The workloads that call the HTTP API, and their helpers.

pub mod publisher;
pub mod jobs;
pub mod campaigns;
pub mod cap;
pub mod accounts;
pub mod requests;
pub mod imports;
pub mod lists;
pub mod sign_ins;
pub mod visitors;
pub mod survey;
pub mod two_devices;
pub mod triggers;
pub mod experiment;
pub mod backups;
pub mod archives;
pub mod webhook;
pub mod response_copy;
pub mod caller;
pub mod engagements;
pub mod posted_ack;
pub mod export;
