//! The commands that act as a publisher or a device, except `engage campaign`.

pub(super) mod publish;
pub(super) mod user;
mod user_erase;
mod user_import;
mod user_reset;
mod user_withdraw;
pub(super) mod audience;
pub(super) mod audit;
pub(super) mod settings;
pub(super) mod webhook;
pub(super) mod token;
pub(super) mod connect;
pub(super) mod device;
