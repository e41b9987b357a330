//! Fuzzes the session messages between an edge and an owner.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::edge::checks::session_letter(data));
