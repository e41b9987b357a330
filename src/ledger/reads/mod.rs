//! Queries, which change nothing and are not replicated.
//!
//! `inspect` and `views` report the state of the shard and its users. [`query`] routes the reads about campaigns and
//! audiences to the files after it.

mod inspect;
mod views;
mod quiet;
pub mod past;
pub mod export;
pub mod search;
pub mod query;
pub mod catalog;
pub mod explain;
pub mod link;
pub mod sample;
pub mod lookup;
pub mod usage;
pub mod assignment_list;
