//! Queries, which change nothing and are not replicated.
//!
//! `inspect`, `views` and `responses` report the state of the shard, its users and its response store. [`query`] routes
//! the reads about campaigns and audiences to the files after it.

mod inspect;
mod views;
mod responses;
mod quiet;
mod evidence;
pub(crate) mod past;
pub(crate) mod export;
pub(crate) mod search;
pub mod query;
mod history;
pub(crate) mod catalog;
pub mod explain;
pub(crate) mod link;
pub mod sample;
pub(crate) mod lookup;
pub(crate) mod usage;
pub mod assignment_list;
pub mod listed_users;
pub mod write_checks;
