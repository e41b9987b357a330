//! The client protocol: invalid input, forged tokens, floods, slow readers, event streams, token renewal and draining.

mod bye_reasons;
mod connect_rate;
mod draining;
mod frames;
mod heartbeats;
mod hellos;
mod key_rotation;
mod messages;
mod open_files;
mod origins;
mod public_keys;
mod slow_clients;
mod streams;
mod tokens;
