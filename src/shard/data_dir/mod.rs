//! Data_dir.

pub mod home;
pub mod identity;
pub mod set_aside;
pub(super) mod files;
