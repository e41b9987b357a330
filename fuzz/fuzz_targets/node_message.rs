//! Fuzzes the bodies of messages between nodes, and the commands of the metadata group.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::cluster::checks::node_message(data));
