//! Chooses the connections that this node closes during a rebalance.

use std::sync::Arc;

use metrics::counter;

use super::connections::Connections;
use crate::interfaces::shed::ShedLocal;
use crate::ledger::model::ids::ConnectionId;
use crate::session::edge::sessions::Sessions;
use crate::telemetry::names;

/// Implements [`ShedLocal`].
pub(crate) struct Shedder {
    pub connections: Arc<Connections>,
    pub sessions: Arc<Sessions>,
}

impl ShedLocal for Shedder {
    fn shed(&self, count: u64) -> u64 {
        let count = usize::try_from(count).unwrap_or(usize::MAX);
        let chosen = choose(self.connections.open_ids(), count, |id| self.sessions.is_holding(id));
        let closed = chosen.into_iter().filter(|id| self.connections.ask_to_reconnect(*id)).count() as u64;
        counter!(names::CONNECTIONS_SHED_TOTAL).increment(closed);
        closed
    }
}

/// Chooses up to `count` connections from the older half, preferring those that hold no delivery.
///
/// The newer half is spared because it contains the clients that have just moved. A client's reconnect delay grows if
/// it is closed again within seconds.
fn choose(mut ids: Vec<ConnectionId>, count: usize, is_holding: impl Fn(ConnectionId) -> bool) -> Vec<ConnectionId> {
    ids.sort_unstable_by_key(|id| id.number);
    ids.truncate(count.max(ids.len().div_ceil(2)));
    let (mut chosen, mut holding) = (Vec::new(), Vec::new());
    for id in ids {
        if chosen.len() == count {
            break;
        }
        if is_holding(id) { holding.push(id) } else { chosen.push(id) }
    }
    chosen.append(&mut holding);
    chosen.truncate(count);
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::testing::fakes::connection;

    #[test]
    fn old_idle_connections_are_chosen_first() {
        let chosen = |count| -> Vec<u64> {
            let ids = (1..=8).rev().map(connection).collect();
            choose(ids, count, |id| id.number % 2 == 1).iter().map(|id| id.number).collect()
        };
        assert_eq!(chosen(1), [2]);
        assert_eq!(chosen(3), [2, 4, 1], "an old connection with a delivery goes before a new idle one");
        assert_eq!(chosen(100).len(), 8);
    }
}
