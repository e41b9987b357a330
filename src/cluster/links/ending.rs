//! Logs and counts the reason a link ended.

use tokio::task::JoinError;
use tracing::{error, info, warn};

use super::frame::FrameError;
use super::inbox::InboxError;
use super::refusal::LinkRefusal;
use super::shared::LinkState;
use crate::ports::network::LinkUp;

/// Why a link ended.
#[derive(Debug)]
pub enum Ending {
    /// This node closed it.
    Requested,
    /// The peer closed it. The reason is `None` for a normal shutdown.
    Goodbye(Option<LinkRefusal>),
    /// Nothing was received within the timeout.
    Silent,
    Broken(InboxError),
    /// A service panicked while handling a message.
    Panicked,
}

impl Ending {
    /// Converts the result of the first link task to finish.
    pub fn of(ended: Option<Result<Ending, JoinError>>) -> Ending {
        match ended {
            Some(Ok(ending)) => ending,
            Some(Err(_)) | None => Ending::Panicked,
        }
    }

    /// Logs the reason and updates metrics.
    pub fn report(&self, up: &LinkUp, shared: &LinkState) {
        let (node, name, link) = (up.node, &up.name, up.link);
        match self {
            Ending::Requested => info!(%node, name, link, "link closed"),
            Ending::Goodbye(None) => info!(%node, name, link, "link closed by peer"),
            Ending::Goodbye(Some(refusal)) => warn!(%node, name, link, reason = refusal.word(), "link terminated by peer"),
            Ending::Silent => warn!(%node, name, link, "link down: peer timed out"),
            Ending::Broken(InboxError::Frame(error)) => {
                let refusal = if *error == FrameError::TooLong { LinkRefusal::TooLong } else { LinkRefusal::Broken };
                shared.refusals.count(refusal);
                error!(%node, name, link, %error, "link down: peer sent an invalid frame");
            }
            Ending::Broken(error) => warn!(%node, name, link, %error, "link down"),
            Ending::Panicked => error!(%node, name, link, "link down: message handler panicked"),
        }
        if matches!(self, Ending::Goodbye(Some(LinkRefusal::Removed))) {
            shared.was_removed();
        }
    }
}
