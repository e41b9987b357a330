//! A switch for a device's simulated network. The proxies in `proxies` watch it and reset their connections.

use tokio::sync::watch;

/// The simulated network of one device.
pub(super) struct Wire {
    state: watch::Sender<WireState>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct WireState {
    is_cut: bool,
    /// Number of times that the connections were reset, whether or not the wire stayed cut.
    reset_count: u64,
}

/// One connection's subscription to a [`Wire`].
pub(super) struct Watch {
    state: watch::Receiver<WireState>,
    at_first: WireState,
}

impl Wire {
    pub(super) fn new() -> Wire {
        Wire { state: watch::Sender::new(WireState::default()) }
    }

    /// Resets all connections and blocks new ones until [`Wire::restore`] is called.
    pub(super) fn cut(&self) {
        self.state.send_modify(|state| *state = WireState { is_cut: true, reset_count: state.reset_count + 1 });
    }

    /// Resets all connections but allows new ones.
    pub(super) fn reset(&self) {
        self.state.send_modify(|state| state.reset_count += 1);
    }

    /// Allows new connections again.
    pub(super) fn restore(&self) {
        self.state.send_modify(|state| state.is_cut = false);
    }

    pub(super) fn is_cut(&self) -> bool {
        self.state.borrow().is_cut
    }

    pub(super) fn watch(&self) -> Watch {
        let state = self.state.subscribe();
        let at_first = *state.borrow();
        Watch { state, at_first }
    }
}

impl Watch {
    /// Returns whether the wire was cut when this watch was created.
    pub(super) fn is_cut(&self) -> bool {
        self.at_first.is_cut
    }

    /// Completes when the connection that this watch belongs to must be reset.
    pub(super) async fn until_reset(&mut self) {
        let reset_count = self.at_first.reset_count;
        // A dropped wire also resets the connection.
        let _ = self.state.wait_for(|state| state.is_cut || state.reset_count != reset_count).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    #[test]
    fn tear_resets_only_existing_connections() {
        let wire = Wire::new();
        let mut before = wire.watch();
        assert_eq!(before.until_reset().now_or_never(), None);
        wire.reset();
        assert_eq!(before.until_reset().now_or_never(), Some(()));
        let mut after = wire.watch();
        assert!(!after.is_cut());
        assert_eq!(after.until_reset().now_or_never(), None);
    }

    #[test]
    fn cut_blocks_connections_until_restored() {
        let wire = Wire::new();
        let mut before = wire.watch();
        wire.cut();
        assert!(wire.watch().is_cut() && wire.is_cut());
        wire.restore();
        assert!(!wire.watch().is_cut());
        assert_eq!(before.until_reset().now_or_never(), Some(()), "it was cut in between");
    }
}
