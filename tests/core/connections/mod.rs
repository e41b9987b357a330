//! Devices, their connections and their leases.

mod devices;
mod reattach;
mod takeover;
mod usage;
mod device_scope;
mod device_scope_merges;
pub mod show_on;
