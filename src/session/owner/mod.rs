//! The owner's side of a session: connects the ledger to the user's connections. The ledger makes all decisions.
//!
//! Start with the [`user`] actor. It alone proposes a user's commands and sends to that user's connections, on any
//! node. The [`registry`] finds and starts actors and removes idle ones. Each actor has a [`mailbox`]. Messages to a
//! connection go through an [`edge_sender`], either directly to the local edge or over a link.
//!
//! This module does not use sockets or import from `edge`.

pub(crate) mod edge_sender;
pub(crate) mod mailbox;
pub mod registry;
pub(crate) mod work;
pub(crate) mod attached;
pub(crate) mod recent;
pub(crate) mod user;
