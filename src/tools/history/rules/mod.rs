//! The checker's rules.
//!
//! Each module checks one guarantee or a few related properties, and has a `violations` function that takes the
//! history. [`crate::tools::history`] maps rule names to modules. [`merged`], `erased` and `freed` are preprocessing
//! steps.

pub mod never_again;
pub mod nothing_lost;
pub mod conservation;
pub mod answered;
pub mod first_wins;
pub mod resume;
pub mod one_holder;
pub mod server_time;
pub mod buffer;
pub mod undisturbed;
pub mod acks_first;
pub mod withdrawn;
pub mod phantom;
pub mod live;
pub mod offer_count;
pub mod replicas;
pub mod hooked;
pub mod merged;
pub mod campaigns;
pub mod responses;
pub mod triggers;
pub mod variants;
pub mod cap;
pub mod requests;
pub(super) mod usage;
pub(super) mod erased;
mod freed;
