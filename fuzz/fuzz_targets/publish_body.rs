//! Fuzzes the bodies of single and bulk publishes.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::protocol::checks::publish_body(data));
