//! ID types. Text IDs are validated once, when parsed. The ledger generates only [`WindowId`]s, from ledger time.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use smol_str::SmolStr;
use std::{fmt, str::FromStr};

use super::time::LedgerTime;

/// Why a string is not a valid ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdError {
    /// Empty, or longer than `max_bytes`.
    Length { max_bytes: usize },
    /// Contains a control character.
    Control,
}

impl fmt::Display for IdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IdError::Length { max_bytes } => write!(f, "an ID must be 1 to {max_bytes} bytes long"),
            IdError::Control => write!(f, "an ID must not contain control characters"),
        }
    }
}

impl std::error::Error for IdError {}

fn check(text: &str, max_bytes: usize) -> Result<(), IdError> {
    if text.is_empty() || text.len() > max_bytes {
        return Err(IdError::Length { max_bytes });
    }
    if text.chars().any(char::is_control) {
        return Err(IdError::Control);
    }
    Ok(())
}

macro_rules! text_id {
    ($(#[$doc:meta])* $name:ident, $max:expr) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(SmolStr);

        impl $name {
            /// Maximum length of this ID, in bytes of UTF-8.
            pub const MAX_BYTES: usize = $max;

            /// Validates the length and characters of `text`.
            ///
            /// # Errors
            /// Returns [`IdError`] if `text` is empty, too long, or contains a control character.
            pub fn parse(text: &str) -> Result<Self, IdError> {
                check(text, Self::MAX_BYTES)?;
                Ok(Self(SmolStr::new(text)))
            }

            /// Wraps text that was already validated.
            #[allow(dead_code, reason = "only some ID types are decoded from packed bytes")]
            pub(crate) fn checked(text: &str) -> Self {
                Self(SmolStr::new(text))
            }

            /// Returns the ID as UTF-8 bytes.
            #[must_use]
            pub fn as_bytes(&self) -> &[u8] {
                self.0.as_bytes()
            }

            /// Returns the ID as a string.
            #[must_use]
            pub fn as_str(&self) -> &str {
                self.0.as_str()
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(self.as_str(), f)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.as_str())
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                /// Validates the borrowed text without allocating a `String`.
                struct Checked;

                impl serde::de::Visitor<'_> for Checked {
                    type Value = $name;

                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        write!(f, "an ID of 1 to {} bytes", $max)
                    }

                    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<$name, E> {
                        $name::parse(text).map_err(E::custom)
                    }
                }

                deserializer.deserialize_str(Checked)
            }
        }
    };
}

text_id!(
    /// Identifies a user.
    UserId,
    128
);
text_id!(
    /// Identifies one installation of a client app. The client generates and stores it.
    DeviceId,
    64
);

const VISITOR_PREFIX: &str = "visitor-";
/// The user as whom the console's sample page connects.
pub(crate) const SAMPLE_USER: &str = "engage-sample-user";

impl UserId {
    /// Returns the ID of the visitor with this number, which nobody must be able to guess.
    #[must_use]
    pub fn of_visitor(number: u128) -> UserId {
        UserId::checked(&format!("{VISITOR_PREFIX}{number:032x}"))
    }

    /// Returns whether the ID has the form of [`UserId::of_visitor`]. Unlike the ledger's mark, this also identifies a
    /// visitor in an outcome, and one whose state has moved or expired.
    #[must_use]
    pub fn is_of_visitor(&self) -> bool {
        let is_number = |digits: &str| digits.len() == 32 && digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
        self.as_str().strip_prefix(VISITOR_PREFIX).is_some_and(is_number)
    }

    /// Returns whether this is the user of the console's sample page.
    #[must_use]
    pub fn is_sample(&self) -> bool {
        self.as_bytes() == SAMPLE_USER.as_bytes()
    }
}

const LINK_DEVICE_PREFIX: &str = "engage.link:";

impl DeviceId {
    /// Returns the reserved device through which links reach the campaign with this number.
    #[must_use]
    pub fn of_link(campaign_number: u64) -> DeviceId {
        DeviceId::checked(&format!("{LINK_DEVICE_PREFIX}{campaign_number}"))
    }

    /// Returns the campaign's number if this is the reserved device of a link.
    #[must_use]
    pub(crate) fn link_campaign(&self) -> Option<u64> {
        self.as_str().strip_prefix(LINK_DEVICE_PREFIX)?.parse().ok()
    }
}

text_id!(
    /// The publisher's ID for an engagement.
    EngagementId,
    128
);

text_id!(
    /// The name of a reader of the outcome feed.
    ReaderName,
    64
);

text_id!(
    /// The key of a note.
    NoteName,
    64
);

text_id!(
    /// The name of a group of engagements that a user sees one at a time.
    GroupName,
    64
);

text_id!(
    /// The name of an event, such as `checkout`.
    EventName,
    128
);

text_id!(
    /// The sender's ID for one event.
    EventId,
    128
);

text_id!(
    /// The publisher's ID for one variant of a campaign.
    VariantId,
    64
);

/// Identifies a window. It is never reused for a user.
///
/// The ID is derived from ledger time plus a counter, so it stays unique even after a node with `storage = "memory"`
/// loses its state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct WindowId(pub(crate) u64);

const WINDOWS_PER_MS: u64 = 1024;

impl WindowId {
    /// Returns the time at which the ID was issued.
    pub(crate) fn opened_at(self) -> LedgerTime {
        LedgerTime(self.0 / WINDOWS_PER_MS)
    }

    /// Returns an ID that is greater than `last` and no lower than the first ID for time `at`.
    #[must_use]
    pub fn next(last: WindowId, at: LedgerTime) -> WindowId {
        if mutant!(WindowIdReused) {
            return WindowId(at.0.saturating_mul(WINDOWS_PER_MS));
        }
        WindowId((last.0 + 1).max(at.0.saturating_mul(WINDOWS_PER_MS)))
    }
}

const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

impl fmt::Display for WindowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0u8; 14];
        let mut start = text.len();
        let mut rest = self.0;
        loop {
            start -= 1;
            text[start] = DIGITS[(rest % 36) as usize];
            rest /= 36;
            if rest == 0 {
                break;
            }
        }
        start -= 1;
        text[start] = b'w';
        f.write_str(std::str::from_utf8(&text[start..]).expect("base 36 digits are ASCII"))
    }
}

/// The text is not a valid window ID, so any delivery that it refers to is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoWindowId;

impl FromStr for WindowId {
    type Err = NoWindowId;

    fn from_str(text: &str) -> Result<Self, NoWindowId> {
        let digits = text.strip_prefix('w').ok_or(NoWindowId)?;
        let canonical = digits.bytes().all(|b| b.is_ascii_digit() || b.is_ascii_lowercase());
        if !canonical || digits.is_empty() || (digits.len() > 1 && digits.starts_with('0')) {
            return Err(NoWindowId);
        }
        u64::from_str_radix(digits, 36).map(WindowId).map_err(|_| NoWindowId)
    }
}

/// Identifies one connection of a device. It is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ConnectionId {
    /// A random number that the edge node generates at each start.
    pub edge: EdgeId,
    /// A counter of the connections since that start.
    pub number: u64,
}

impl fmt::Display for ConnectionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}-{:x}", self.edge.0, self.number)
    }
}

/// Identifies one run of an edge node, from start to exit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EdgeId(pub u64);

/// A shard: one Raft group and the users hashed onto it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ShardId(pub u16);

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_rejects_bad_length_and_control_characters() {
        assert!(UserId::parse(&"u".repeat(128)).is_ok());
        assert_eq!(UserId::parse(&"u".repeat(129)), Err(IdError::Length { max_bytes: 128 }));
        assert_eq!(DeviceId::parse(""), Err(IdError::Length { max_bytes: 64 }));
        assert_eq!(DeviceId::parse("a\u{7f}b"), Err(IdError::Control));
        assert!(EngagementId::parse("ä survey / 1").is_ok());
    }

    #[test]
    fn window_id_round_trips_as_text() {
        for number in [0, 1, 35, 36, 1_700_000_000_000 * 1024, u64::MAX] {
            let id = WindowId(number);
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        for text in ["", "w", "x1", "wW", "w01", "w-1", "w+1", "wzzzzzzzzzzzzzzzz"] {
            assert_eq!(text.parse::<WindowId>(), Err(NoWindowId), "{text}");
        }
    }

    #[test]
    fn window_ids_increase_within_one_millisecond() {
        let at = LedgerTime(5);
        let first = WindowId::next(WindowId(0), at);
        assert!(WindowId::next(first, at) > first);
    }
}
