//! Model.

pub mod command;
pub mod effect;
pub mod reply;
pub mod engagement;
pub mod ids;
pub mod limits;
pub mod time;
pub mod version;
pub mod view;
pub mod window;
pub(super) mod text;
