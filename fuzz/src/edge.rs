//! The decoders of the edge.

#[path = "../../src/edge/wire.rs"]
pub mod wire;
#[path = "../../src/edge/assembler.rs"]
pub mod assembler;
#[path = "../../tests/fuzz/checks/edge.rs"]
pub mod checks;
