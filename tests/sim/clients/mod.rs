//! The simulated users, their devices and their connections.

pub mod users;
pub mod account;
pub mod device;
pub mod device_state;
pub mod connection;
pub mod record;
pub mod usage;
