//! The simulated machines and nodes, and the faults and operator actions that affect them.

pub mod machines;
pub mod host;
pub mod node;
pub mod fault_injector;
pub mod operator;
