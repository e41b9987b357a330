//! Wire encoding of the messages between edges and owners: a version byte followed by a postcard body.

use serde::{Deserialize, Serialize};

use super::payload_cache::PayloadId;
use crate::session::messages::{ToEdge, ToOwner};

/// The first byte of every message. A node rejects unknown versions.
const VERSION: u8 = 1;

/// One message between an edge and an owner.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionMessage {
    ToOwner(ToOwner),
    ToEdge(ToEdge),
    /// `ToOwner` with the sender's monotonic send time, so that the receiver can add the transit delay to the age of a
    /// hello.
    ToOwnerAt {
        sent_at_ms: u64,
        message: ToOwner,
    },
    /// `ToEdge` whose first payload goes through the [`super::payload_cache`].
    ToEdgeCached {
        payload: PayloadId,
        message: ToEdge,
    },
}

/// Why a session message could not be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("unsupported session message version {0}; hint: run the same release on all nodes")]
    Version(u8),
    #[error("malformed session message")]
    Damaged,
}

impl SessionMessage {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        postcard::to_extend(self, &mut bytes).expect("invariant: session messages are serializable");
        bytes
    }

    /// Decodes the output of [`SessionMessage::encode`].
    ///
    /// # Errors
    /// [`DecodeError`].
    pub fn decode(bytes: &[u8]) -> Result<SessionMessage, DecodeError> {
        match bytes.split_first() {
            Some((&VERSION, body)) => postcard::from_bytes(body).map_err(|_| DecodeError::Damaged),
            Some((&other, _)) => Err(DecodeError::Version(other)),
            None => Err(DecodeError::Damaged),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::engagement::{Payload, Scope};
    use crate::ledger::model::ids::ShardId;
    use crate::ledger::model::time::LedgerTime;
    use crate::session::messages::{Attempt, DeviceMessage, Item};
    use crate::session::testing::fakes::{ack, attach, connection, offer, session, user};

    #[test]
    fn message_round_trips_and_rejects_corruption() {
        let attempt = Attempt { connection: connection(1), number: 2 };
        let mut with_data = ack("a");
        with_data.data = Some(Payload("{\"a\":1}".into()));
        let to_owner = ToOwner::Attach {
            user: user("u1"),
            attempt,
            attach: Box::new(attach("d", 1)),
            messages: vec![DeviceMessage::Ack { ack: with_data, number: 7 }],
        };
        let items = vec![
            Item::Welcome { window: session(), at: LedgerTime(9), acks: Vec::new() },
            Item::Do(offer("a", Scope::User, 2_000)),
            Item::NotNow,
        ];
        let to_edge = ToEdge { attempt, shard: ShardId(3), term: 4, items };
        let dated = SessionMessage::ToOwnerAt { sent_at_ms: 1_790_000_000_000, message: to_owner.clone() };
        for message in [SessionMessage::ToOwner(to_owner), SessionMessage::ToEdge(to_edge), dated] {
            let bytes = message.encode();
            assert_eq!(SessionMessage::decode(&bytes).unwrap(), message);
            for cut in 0..bytes.len() {
                assert!(SessionMessage::decode(&bytes[..cut]).is_err());
            }
            assert_eq!(SessionMessage::decode(&[&[9], &bytes[1..]].concat()), Err(DecodeError::Version(9)));
        }
    }
}
