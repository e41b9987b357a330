//! How a delivery is offered, acked, confirmed and settled.

mod acks;
mod defer;
mod expiry;
mod offers;
mod personalization;
mod resume;
mod windows;
