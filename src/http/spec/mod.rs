//! Spec.

pub mod openapi;
pub mod asyncapi;
