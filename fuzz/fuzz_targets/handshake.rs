//! Fuzzes both sides of the link handshake.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::cluster::links::checks::handshake(data));
