//! A node's data directory.
//!
//! Start at [`home::Home`], which locks the directory and opens the log. [`identity`] reads and writes `node.json`,
//! and [`set_aside`] moves unusable data out of the way.

pub(crate) mod home;
pub(crate) mod identity;
pub(crate) mod set_aside;
