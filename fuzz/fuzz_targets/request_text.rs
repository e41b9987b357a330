//! Fuzzes the values in paths, queries and headers: escaped IDs, durations, cursors and tokens.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::protocol::checks::request_text(data));
