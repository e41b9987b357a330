//! The checker's rules.
//!
//! Each module checks one guarantee or a few related properties, and has a `violations` function that takes the
//! history. [`crate::tools::history`] maps rule names to modules. [`merged`], `erased` and `freed` are preprocessing
//! steps.

pub(crate) mod never_again;
pub(crate) mod nothing_lost;
pub(crate) mod conservation;
pub(crate) mod answered;
pub(crate) mod first_wins;
pub(crate) mod resume;
pub(crate) mod one_holder;
pub(crate) mod server_time;
pub(crate) mod buffer;
pub(crate) mod undisturbed;
pub(crate) mod acks_first;
pub(crate) mod withdrawn;
pub(crate) mod jobs;
pub(crate) mod phantom;
pub(crate) mod live;
pub(crate) mod offer_count;
pub(crate) mod replicas;
pub(crate) mod hooked;
pub(crate) mod copy;
pub(crate) mod merged;
pub(crate) mod campaigns;
pub(crate) mod lists;
pub(crate) mod responses;
pub(crate) mod triggers;
pub(crate) mod tags;
pub(crate) mod variants;
pub(crate) mod cap;
pub(crate) mod requests;
pub(super) mod usage;
pub(super) mod erased;
mod freed;
