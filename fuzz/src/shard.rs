//! The replication messages and storage formats, without the database.

#[path = "../../src/shard/types.rs"]
pub mod types;
#[path = "../../src/shard/raft_runtime.rs"]
pub mod raft_runtime;
#[path = "../../src/shard/error.rs"]
pub mod error;
#[path = "../../src/shard/log"]
pub mod log {
    pub mod record;
    pub mod sizes;
    pub mod tail;
    pub mod store;
    pub mod recovery;
}
#[path = "../../src/shard/snapshot"]
pub mod snapshot {
    pub mod format;
}
#[path = "../../src/shard/backup"]
pub mod backup {
    pub mod file;
}
#[path = "../../src/shard/replication"]
pub mod replication {
    pub mod wire;
}
#[path = "../../src/shard/state"]
pub mod state {
    pub mod content;
    pub mod replicated;
    pub mod ledger_cell;
    pub mod spill;
}
#[path = "../../tests/fuzz/checks/shard.rs"]
pub mod checks;

pub use state::replicated::{Replicated, SavedStateError};
