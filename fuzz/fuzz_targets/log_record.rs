//! Fuzzes the recovery of a log from its records on disk.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::shard::checks::log_record(data));
