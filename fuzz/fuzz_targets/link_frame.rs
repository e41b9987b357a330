//! Fuzzes the frames on a link between nodes.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::cluster::links::checks::link_frame(data));
