//! Queries, which change nothing and are not replicated.
//!
//! `inspect`, `views` and `responses` report the state of the shard, its users and its response store. [`query`] routes
//! the reads about campaigns and audiences to the files after it.

mod inspect;
mod views;
mod responses;
mod quiet;
pub mod past;
pub mod export;
pub mod search;
pub mod query;
mod history;
pub mod catalog;
pub mod explain;
pub mod link;
pub mod sample;
pub mod lookup;
pub mod usage;
pub mod assignment_list;
