//! Users with several devices: which device holds a delivery, and what happens when it disconnects (G5).

mod active;
mod all;
mod lease;
mod offline;
mod open;
mod page_views;
mod per_device;
mod usage;
