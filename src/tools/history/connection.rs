//! A connection as observed by its client.

use std::collections::{BTreeMap, HashMap};

use super::record::{Key, Leave, Session, Transport};

/// An ack or dismiss, with the time of its response.
#[derive(Clone, Debug)]
pub struct AckRecord<'a> {
    pub t: u64,
    pub key: &'a Key,
    pub is_dismiss: bool,
    pub answered: Option<u64>,
}

/// A summary of one connection's entries.
#[derive(Clone, Debug)]
pub struct Connection<'a> {
    pub session: Session,
    pub user: &'a str,
    pub device: &'a str,
    pub node: &'a str,
    /// Time of the hello.
    pub hello: u64,
    /// Index of the hello entry.
    pub place: usize,
    /// Position among the connections of the same device.
    pub index: usize,
    pub open: &'a [Key],
    pub max_in_flight: usize,
    pub transport: Transport,
    pub welcome: Option<u64>,
    /// When and how the client ended the connection.
    pub end: Option<(u64, Leave)>,
    /// When the server or network ended the connection, with the close code if there was one.
    pub ended: Option<(u64, Option<u16>)>,
    /// When the client first reported that it was hidden.
    pub hidden: Option<u64>,
    /// Acks and dismisses by reference.
    pub asked: BTreeMap<i64, AckRecord<'a>>,
    /// The time, code and retry flag of each error.
    pub errors: Vec<(u64, &'a str, bool)>,
    /// The receive time and ledger time of each withdraw.
    pub withdraws: HashMap<&'a Key, Vec<(u64, u64)>>,
    /// When each dismiss was sent and confirmed. A dismiss that does not settle a delivery snoozes and releases it.
    pub dismisses: HashMap<&'a Key, Vec<u64>>,
    /// Indexes of the connection's entries, in order.
    pub seen: Vec<usize>,
}

impl Connection<'_> {
    /// Returns when the connection ended, if it did.
    #[must_use]
    pub fn over(&self) -> Option<u64> {
        let ends = [self.end.map(|(t, _)| t), self.ended.map(|(t, _)| t)];
        ends.into_iter().flatten().min()
    }

    /// Returns whether the response for this reference arrived through a separate POST rather than the stream.
    #[must_use]
    pub(crate) fn is_posted(&self, reference: Option<i64>) -> bool {
        self.transport == Transport::Stream && reference.is_some()
    }

    pub(super) fn record_response(&mut self, reference: i64, t: u64) {
        if let Some(ack) = self.asked.get_mut(&reference) {
            ack.answered.get_or_insert(t);
        }
    }
}
