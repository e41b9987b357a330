//! Records how far a user has caught up with campaign changes.

use serde::{Deserialize, Serialize};

/// The campaign change count at which campaigns were last evaluated for a user, and whether that evaluation finished.
///
/// The number is part of the snapshot format. It is the count for a complete evaluation, and the bitwise inverse of the
/// count for an incomplete one. The default is 0, the count before the first campaign change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct EvaluatedChange(u64);

impl EvaluatedChange {
    /// The user has received all campaigns as of `change_count`.
    pub fn complete(change_count: u64) -> EvaluatedChange {
        EvaluatedChange(change_count)
    }

    /// The user was visited at `change_count`, but a delivery had to wait.
    pub fn incomplete(change_count: u64) -> EvaluatedChange {
        EvaluatedChange(!change_count)
    }

    /// Forces a new evaluation.
    pub(crate) fn invalidate(&mut self) {
        *self = EvaluatedChange::default();
    }

    /// Returns whether the user has received all campaigns as of `change_count`.
    pub(crate) fn is_complete_at(self, change_count: u64) -> bool {
        self == EvaluatedChange::complete(change_count)
    }

    /// Returns the change count of the evaluation, whether or not it is complete.
    pub(crate) fn change_count(self) -> u64 {
        // A count never reaches 2^63, so it is smaller than its inverse.
        self.0.min(!self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoding_matches_released_versions() {
        let cases: [(EvaluatedChange, &[u8], &str); 3] = [
            (EvaluatedChange::default(), &[0], "0"),
            (EvaluatedChange::complete(300), &[0xac, 0x02], "300"),
            (EvaluatedChange::incomplete(300), &[0xd3, 0xfd, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01], "18446744073709551315"),
        ];
        for (value, bytes, json) in cases {
            assert_eq!(postcard::to_vec(&value).unwrap(), bytes);
            assert_eq!(postcard::from_bytes::<EvaluatedChange>(bytes).unwrap(), value);
            assert_eq!(serde_json::to_string(&value).unwrap(), json);
            assert_eq!(serde_json::from_str::<EvaluatedChange>(json).unwrap(), value);
        }
        assert_eq!(size_of::<EvaluatedChange>(), size_of::<u64>());
    }

    #[test]
    fn incomplete_evaluation_keeps_its_count() {
        let mut evaluated = EvaluatedChange::incomplete(7);
        assert!(!evaluated.is_complete_at(7));
        assert_eq!(evaluated.change_count(), 7);
        evaluated.invalidate();
        assert_eq!(evaluated.change_count(), 0);
    }
}
