//! A node's data directory.
//!
//! Start at [`home::Home`], which locks the directory and opens the log. [`identity`] reads and writes `node.json`,
//! and [`set_aside`] moves unusable data out of the way.

pub mod home;
pub mod identity;
pub mod set_aside;
