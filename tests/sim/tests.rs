//! Unit tests of the simulator's parts. `self_tests.rs` tests the whole program.

mod bandwidth_tests;
mod clients {
    #[expect(dead_code, reason = "only its unit tests use the module here")]
    pub mod device_state;
}
mod checks {
    pub mod majority;
}
mod network {
    pub mod net {
        pub mod bandwidth;
    }
}
mod plan;
mod plan_tests;
#[expect(dead_code, reason = "plans generate a population but do not read it")]
mod population;
mod runner {
    pub mod seeds;
    pub mod watchdog;
}
