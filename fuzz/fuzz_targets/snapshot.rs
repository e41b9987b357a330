//! Fuzzes snapshot files and ledger chunks.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::shard::checks::snapshot(data));
