//! Middleware.

pub(super) mod access;
pub mod auth;
pub(super) mod deadline;
pub mod exchange;
pub mod limits;
pub(super) mod measure;
pub mod origin;
pub(super) mod request_id;
pub mod sender;
pub(super) mod warnings;
