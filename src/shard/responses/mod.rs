//! A replica's response store: the answers to a shard's campaigns, on disk or in memory (G11).
//!
//! Start at [`ResponseStore`], which applies the ledger's changes to a `table::Table`. `read` serves queries,
//! `index` finds a user's records, `transfer` copies the store with a snapshot, and `integrity` verifies the files.
//! `changes` serves the feed of changes from its own index and the `tombstones`, and `entry` has the keys of both.
//!
//! The store has no journal, because the Raft log already is one:
//!
//! - The store is flushed before a snapshot is saved, so it is never older than the stored ledger.
//! - It may be newer. Changes are numbered, and a replay skips those that the store has.
//! - A copy is read page by page while the shard keeps running, so each record is as new as the snapshot or newer. The
//!   receiver replays the log after the snapshot, which brings every record to the same state as on other replicas.

mod table;
mod store;
mod index;
mod entry;
mod tombstones;
mod changes;
mod integrity;
mod read;
mod transfer;
#[cfg(test)]
mod tests;

pub(crate) use store::ResponseStore;
