//! The modules under test, included file by file from the server's source. The decoders need neither sockets nor a
//! database, and leaving those out keeps the build fast.
//!
//! The `checks` modules hold the invariants. The server's unit tests run the same checks over the committed corpus.
#![allow(dead_code, unused_imports, unexpected_cfgs)]

#[macro_use]
#[path = "../../src/mutant.rs"]
pub mod mutant;
#[path = "../../src/ledger/mod.rs"]
pub mod ledger;
/// Including the parent folder lets the module's own submodules resolve as they do in the server.
#[path = "../../src/util"]
pub mod util {
    pub mod blocking;
    pub mod clock;
    pub mod input;
    pub mod json_text;
    pub mod rng;
    pub mod throttle;
}
#[path = "../../src/runtime/mod.rs"]
pub mod runtime;
#[path = "../../src/protocol/mod.rs"]
pub mod server_protocol;

pub mod interfaces;

/// The metric names that the included modules use.
pub mod telemetry {
    pub mod names {
        pub const OUTCOMES_TOTAL: &str = "engage_outcomes_total";
        pub const LATE_RECORDS_EVICTED_TOTAL: &str = "engage_late_records_evicted_total";
        pub const OUTCOMES_EVICTED_TOTAL: &str = "engage_outcomes_evicted_total";
        pub const VISITOR_OUTCOMES_REDUCED_TOTAL: &str = "engage_visitor_outcomes_reduced_total";
        pub const LANE_LAG_SECONDS: &str = "engage_lane_lag_seconds";
        pub const LINK_REFUSED_TOTAL: &str = "engage_link_refused_total";
    }
}

pub mod protocol;

pub mod session;

pub mod edge;

pub mod cluster;

pub mod shard;
