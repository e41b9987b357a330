//! The benchmark jobs.

pub(super) mod deliver;
pub(super) mod recover;
pub(super) mod failover;
pub(super) mod idle;
pub(super) mod page_views;
pub(super) mod visitors;
pub(super) mod campaign;
pub(super) mod targeting;
pub(super) mod absent;
pub(super) mod experiment;
pub(super) mod history;
mod background;
pub(super) mod freeing;
mod retention;
pub(super) mod answers;
pub(super) mod accounts;
pub(super) mod response_store;
pub(super) mod survey;
pub(super) mod growth;
pub(super) mod commit;
