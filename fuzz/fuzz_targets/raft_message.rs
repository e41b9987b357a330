//! Fuzzes the Raft messages between replicas.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::shard::checks::raft_message(data));
