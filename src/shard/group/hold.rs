//! Pauses a proposer, for a leadership transfer or a backup.

use tokio::sync::oneshot;

/// A request to pause the proposer. Commands stay queued while it lasts.
pub struct Hold {
    /// `None` once the requester has been notified that nothing is in flight.
    held: Option<oneshot::Sender<()>>,
    released: oneshot::Receiver<()>,
}

/// The requester's side of a [`Hold`]. Dropping it ends the hold.
pub struct Holder {
    is_held: oneshot::Receiver<()>,
    release: oneshot::Sender<()>,
}

impl Hold {
    pub fn new() -> (Hold, Holder) {
        let (held, is_held) = oneshot::channel();
        let (release, released) = oneshot::channel();
        (Hold { held: Some(held), released }, Holder { is_held, release })
    }

    /// Notifies the requester that nothing is in flight.
    pub(crate) fn notify_held(&mut self) {
        if let Some(held) = self.held.take() {
            // The requester may have timed out.
            held.send(()).ok();
        }
    }

    /// Waits until the hold ends. Cancel safe.
    pub async fn released(&mut self) {
        // The sender is only ever dropped.
        (&mut self.released).await.ok();
    }
}

impl Holder {
    /// Waits until nothing is in flight. The hold lasts until the returned sender is dropped. Returns `None` if the
    /// proposer has stopped.
    pub async fn held(self) -> Option<oneshot::Sender<()>> {
        let Holder { is_held, release } = self;
        is_held.await.ok()?;
        Some(release)
    }
}
