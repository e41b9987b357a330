//! Maps users to shards. The hash must never change, or existing users would be looked up in the wrong shard.

use xxhash_rust::xxh3::xxh3_64;

use crate::ledger::model::ids::{ShardId, UserId};

/// Returns the shard that stores `user`.
///
/// # Panics
/// Panics if `shard_count` is 0.
#[must_use]
pub fn shard_of(user: &UserId, shard_count: u16) -> ShardId {
    assert!(shard_count > 0, "shard_count must be at least 1");
    // The high half of the product is as uniform as a remainder and avoids a division.
    let hash = u128::from(xxh3_64(user.as_str().as_bytes()));
    let shard = (hash * u128::from(shard_count)) >> 64;
    ShardId(u16::try_from(shard).expect("result is less than shard_count"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard(user: &str, shard_count: u16) -> u16 {
        shard_of(&UserId::parse(user).unwrap(), shard_count).0
    }

    #[test]
    fn shard_assignment_is_stable() {
        assert_eq!(["u1", "alice", "ä survey"].map(|user| shard(user, 16)), [9, 4, 7]);
        assert_eq!(["u1", "alice", "ä survey"].map(|user| shard(user, 1)), [0, 0, 0]);
    }

    #[test]
    fn users_spread_over_all_shards() {
        let mut counts = [0u32; 16];
        for number in 0..16_000 {
            counts[usize::from(shard(&format!("user-{number}"), 16))] += 1;
        }
        assert!(counts.iter().all(|&count| (850..1150).contains(&count)), "{counts:?}");
    }
}
