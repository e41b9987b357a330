//! Fuzzes client messages: WebSocket frames and the body of `POST /v1/messages`.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| engage_fuzz::protocol::checks::client_message(data));
