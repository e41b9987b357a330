//! Request.

pub(super) mod accept;
pub mod body;
pub mod input;
pub(super) mod sanitize;
