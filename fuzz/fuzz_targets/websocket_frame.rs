//! Fuzzes WebSocket frame decoding and the reassembly of fragments.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::edge::checks::websocket_frame(data));
