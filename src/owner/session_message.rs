//! What edges and owners say to each other, as bytes on a link: a version, then the words. Knows nothing of links.

use serde::{Deserialize, Serialize};

use crate::ports::session::{ToEdge, ToOwner};

/// The first byte of every message. A node refuses a version that it does not know.
const VERSION: u8 = 1;

/// One message between an edge and an owner.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionMessage {
    ToOwner(ToOwner),
    ToEdge(ToEdge),
    /// The same as the first, with the time at which it was sent, by the monotonic clock of the sender: what the words say of time is older by what they were held up on their way.
    ToOwnerAt {
        sent_at_ms: u64,
        message: ToOwner,
    },
}

/// Why bytes are no session message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotReadable {
    #[error("a session message of version {0} can't be read; hint: bring all nodes to one release")]
    Version(u8),
    #[error("a session message is damaged")]
    Damaged,
}

impl SessionMessage {
    /// As bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        postcard::to_extend(self, vec![VERSION]).expect("invariant: words have a form in bytes")
    }

    /// Reads what [`SessionMessage::encode`] wrote.
    ///
    /// # Errors
    /// [`NotReadable`].
    pub fn decode(bytes: &[u8]) -> Result<SessionMessage, NotReadable> {
        match bytes.split_first() {
            Some((&VERSION, words)) => postcard::from_bytes(words).map_err(|_| NotReadable::Damaged),
            Some((&other, _)) => Err(NotReadable::Version(other)),
            None => Err(NotReadable::Damaged),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::testing::fakes::{ack, attach, connection, offer, session, user};
    use crate::ledger::model::engagement::{Payload, Scope};
    use crate::ledger::model::ids::ShardId;
    use crate::ledger::model::time::LedgerTime;
    use crate::ports::session::{Attempt, DeviceMessage, Item};

    #[test]
    fn a_letter_is_read_as_it_was_written_and_nothing_else_is() {
        let attempt = Attempt { connection: connection(1), number: 2 };
        let mut with_data = ack("a");
        with_data.data = Some(Payload("{\"a\":1}".into()));
        let to_owner = ToOwner::Attach {
            user: user("u1"),
            attempt,
            attach: Box::new(attach("d", 1)),
            said: vec![DeviceMessage::Ack { ack: with_data, number: 7 }],
        };
        let items = vec![
            Item::Welcome { window: session(), at: LedgerTime(9), acks: Vec::new() },
            Item::Do(offer("a", Scope::User, 2_000)),
            Item::NotNow,
        ];
        let to_edge = ToEdge { attempt, shard: ShardId(3), term: 4, items };
        let dated = SessionMessage::ToOwnerAt { sent_at_ms: 1_790_000_000_000, message: to_owner.clone() };
        for letter in [SessionMessage::ToOwner(to_owner), SessionMessage::ToEdge(to_edge), dated] {
            let bytes = letter.encode();
            assert_eq!(SessionMessage::decode(&bytes).unwrap(), letter);
            for cut in 0..bytes.len() {
                assert!(SessionMessage::decode(&bytes[..cut]).is_err());
            }
            assert_eq!(SessionMessage::decode(&[&[9], &bytes[1..]].concat()), Err(NotReadable::Version(9)));
        }
    }
}
