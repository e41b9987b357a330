//! Follows the history of the `storm` job, to find out how each user recovers from the kill.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use engage::tools::history::record::{Entry, Event, Key, Session, is_settled};
use engage::tools::history::recorder::Recorder;

/// The state of all users. Durations start at the kill.
#[derive(Default)]
pub struct Recovery {
    /// The users who have received a welcome.
    pub welcomed: HashSet<String>,
    /// The users who lost a connection after the kill.
    pub lost: HashSet<String>,
    /// When each of those users caught up on a new connection.
    pub reconnected_after: HashMap<String, Duration>,
    /// When each user first received the confirm of an ack that was sent after the kill.
    pub served_after: HashMap<String, Duration>,
    /// The accepted deliveries that no client has seen settle.
    pub unsettled: HashSet<Key>,
    settled: HashSet<Key>,
    /// The last step that was acked after the kill, for each delivery.
    acked: HashMap<Key, u64>,
    users: HashMap<Session, String>,
    killed_at_us: Option<u64>,
    position: usize,
}

impl Recovery {
    /// Reads the entries that were recorded since the last call.
    pub fn update(&mut self, history: &Recorder) -> &Recovery {
        self.position = history.since(self.position, |entry| self.apply(entry));
        self
    }

    fn apply(&mut self, entry: &Entry) {
        let since_kill = self.killed_at_us.map(|killed_at_us| Duration::from_micros(entry.t - killed_at_us));
        match (&entry.what, since_kill) {
            (Event::Fault { .. }, None) => self.killed_at_us = Some(entry.t),
            (Event::Hello { session, user, .. }, _) => _ = self.users.insert(*session, user.clone()),
            (Event::Welcome { session, .. }, _) => _ = self.welcomed.insert(self.users[session].clone()),
            (Event::Ended { session, .. }, Some(_)) => _ = self.lost.insert(self.users[session].clone()),
            (Event::CaughtUp { session }, Some(elapsed)) if self.lost.contains(&self.users[session]) => {
                self.reconnected_after.entry(self.users[session].clone()).or_insert(elapsed);
            }
            (Event::Published { key: Some(key), .. }, _) if !self.settled.contains(key) => _ = self.unsettled.insert(key.clone()),
            (Event::Ack { key, step: Some(step), .. }, Some(_)) => _ = self.acked.insert(key.clone(), *step),
            (Event::Confirm { key, step, state, .. }, _) => {
                if let Some(elapsed) = since_kill
                    && self.acked.get(key).is_some_and(|acked| acked <= step || is_settled(state))
                {
                    self.served_after.entry(key.user.clone()).or_insert(elapsed);
                }
                if is_settled(state) {
                    self.unsettled.remove(key);
                    self.settled.insert(key.clone());
                }
            }
            _ => {}
        }
    }
}
