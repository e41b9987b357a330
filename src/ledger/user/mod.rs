//! User.

pub(super) mod state;
pub(super) mod ack;
pub(super) mod attach;
pub(super) mod detach;
pub(super) mod device;
pub(super) mod delivery;
pub(super) mod due;
pub(super) mod offer;
pub(super) mod groups;
pub(super) mod revise;
pub(super) mod screen;
pub(super) mod replay;
pub(super) mod spread;
pub mod profile;
pub(super) mod settled;
pub(super) mod context;
pub(super) mod view;
