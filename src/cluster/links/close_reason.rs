//! Logs and counts the reason a link ended.

use tokio::task::JoinError;
use tracing::{error, info, warn};

use super::frame::FrameError;
use super::inbox::InboxError;
use super::rejection::LinkRejection;
use super::shared::LinkState;
use crate::interfaces::network::LinkUp;

/// Why a link ended.
#[derive(Debug)]
pub enum CloseReason {
    /// This node closed it.
    Requested,
    /// The peer closed it. The reason is `None` for a normal shutdown.
    Goodbye(Option<LinkRejection>),
    /// Nothing was received within the timeout.
    Silent,
    Broken(InboxError),
    /// A service panicked while handling a message.
    Panicked,
}

impl CloseReason {
    /// Converts the result of the first link task to finish.
    pub fn of(ended: Option<Result<CloseReason, JoinError>>) -> CloseReason {
        match ended {
            Some(Ok(close_reason)) => close_reason,
            Some(Err(_)) | None => CloseReason::Panicked,
        }
    }

    /// Logs the reason and updates metrics.
    pub fn report(&self, up: &LinkUp, shared: &LinkState) {
        let (node, name, link) = (up.node, &up.name, up.link);
        match self {
            CloseReason::Requested => info!(%node, name, link, "link closed"),
            CloseReason::Goodbye(None) => info!(%node, name, link, "link closed by peer"),
            CloseReason::Goodbye(Some(rejection)) => warn!(%node, name, link, reason = rejection.word(), "link terminated by peer"),
            CloseReason::Silent => warn!(%node, name, link, "link down: peer timed out"),
            CloseReason::Broken(InboxError::Frame(error)) => {
                let rejection = if *error == FrameError::TooLong { LinkRejection::TooLong } else { LinkRejection::Broken };
                shared.rejections.count(rejection);
                error!(%node, name, link, %error, "link down: peer sent an invalid frame");
            }
            CloseReason::Broken(error) => warn!(%node, name, link, %error, "link down"),
            CloseReason::Panicked => error!(%node, name, link, "link down: message handler panicked"),
        }
        if matches!(self, CloseReason::Goodbye(Some(LinkRejection::Removed))) {
            shared.was_removed();
        }
    }
}
