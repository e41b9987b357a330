//! Settings that must be identical on every replica of a shard.
//!
//! They reach the ledger through a `Takeover` or `Upgrade` command, never directly from the configuration. Replaying a
//! log under a different configuration therefore gives the same state.

use hmac::{Hmac, KeyInit as _, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use super::extensible::impl_extensible;
use super::time::Millis;
use super::version::Version;

/// The limits and timings of one shard's ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Settings {
    /// How long a session window is open.
    pub window_length: Millis,
    /// How long after settling a delivery still blocks redelivery, even if its window has closed.
    pub window_carry: Millis,
    /// How long a device keeps its deliveries after losing its connection.
    pub lease: Millis,
    /// Maximum number of unsettled deliveries per user.
    pub buffer_deliveries_max: u32,
    /// Maximum size of a user's unsettled deliveries, counting payloads and IDs.
    pub buffer_bytes_max: u64,
    /// How to handle a publish that exceeds either buffer limit.
    pub overflow: Overflow,
    /// Maximum number of deliveries stored per user, including settled ones.
    pub records_max: u32,
    /// Maximum number of attached devices per user. Including devices on a lease, twice as many are allowed.
    pub devices_max: u32,
    /// Maximum number of outcomes that this shard retains.
    pub outcomes_max: u32,
    /// Approximate memory limit for this shard's users.
    pub ledger_bytes_max: u64,
    /// The rule version in effect. A takeover never lowers it.
    #[serde(default)]
    pub version: Version,
    /// Minimum retention of outcomes, provided that they fit the size limit.
    #[serde(default)]
    pub outcomes_keep: Millis,
    /// Approximate size limit for this shard's outcomes.
    #[serde(default)]
    pub outcomes_bytes_max: u64,
    /// The sequence number after which a new ledger numbers its outcomes. The offset prevents a cursor from another
    /// cluster, or from an earlier one, from being mistaken for a position in this ledger.
    #[serde(default)]
    pub outcomes_behind: u64,
    /// The key for hashing the IDs of erased users. A ledger keeps the first key that it receives.
    #[serde(default)]
    pub hash_key: HashKey,
    /// Only a delivery's first offer is reported as an outcome.
    #[serde(default)]
    pub omits_repeated_offers: bool,
}
impl_extensible!(
    Settings,
    released: 10,
    first: u64,
    as_released: |settings| settings.version.uses_original_format() && settings.window_length.0 > 0,
    until 14: |settings| !settings.version.hashes_erased_sign_outs(),
    until 15: |settings| !settings.omits_repeated_offers || !settings.version.may_omit_repeated_offers()
);

/// A random key, or all zeros if none is set. `Debug` does not print it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashKey(pub [u8; 16]);

impl HashKey {
    /// Returns the truncated HMAC-SHA-256 of the concatenated parts.
    pub(crate) fn hash(self, parts: &[&[u8]]) -> [u8; 16] {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC accepts keys of any length");
        for part in parts {
            mac.update(part);
        }
        let digest = mac.finalize().into_bytes();
        std::array::from_fn(|index| digest[index])
    }

    /// Like [`HashKey::hash`], for an ID that only has to differ from a few others.
    pub(crate) fn short_hash(self, parts: &[&[u8]]) -> u32 {
        let hash = self.hash(parts);
        u32::from_be_bytes(std::array::from_fn(|index| hash[index]))
    }
}

impl std::fmt::Debug for HashKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("<key>")
    }
}

/// The number of permanent records that are exempt from [`Settings::records_max`]. Permanent records never expire, so
/// they would otherwise fill the limit and block all later publishes.
pub(crate) const FOREVER_MAX: usize = 16_384;

/// The default of `limits.outcomes_per_shard`. With this value, only age and size limit the outcomes.
pub(crate) const OUTCOMES_MAX_UNSET: u32 = 50_000;

impl Settings {
    /// Returns the limits of a user's replay buffer.
    pub(crate) fn buffer(&self) -> BufferLimits {
        BufferLimits { deliveries_max: self.buffer_deliveries_max.into(), bytes_max: self.buffer_bytes_max, overflow: self.overflow }
    }

    /// Returns the buffer limits for a merge. It combines two buffers, and there is no caller to return a rejection to.
    pub(crate) fn merged_buffer(&self) -> BufferLimits {
        let BufferLimits { deliveries_max, bytes_max, overflow } = self.buffer();
        if mutant!(MergeDropsWhatIsTooMuch) {
            return BufferLimits { deliveries_max, bytes_max, overflow };
        }
        BufferLimits { deliveries_max: 2 * deliveries_max, bytes_max: 2 * bytes_max, overflow: Overflow::DropOldest }
    }

    /// Returns the limit on the number of outcomes, which applies only if it was changed from the default.
    pub(crate) fn outcomes_count_max(&self) -> u64 {
        if self.outcomes_max == OUTCOMES_MAX_UNSET { u64::MAX } else { u64::from(self.outcomes_max) }
    }
}

/// The limits and overflow policy of a replay buffer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BufferLimits {
    pub deliveries_max: u64,
    pub bytes_max: u64,
    pub overflow: Overflow,
}

/// How a full replay buffer handles a publish.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Overflow {
    /// Rejects the publish.
    Reject,
    /// Drops the oldest delivery that no device holds.
    DropOldest,
}

impl Default for Settings {
    /// The defaults listed in `docs/reference/configuration.md`.
    fn default() -> Self {
        Settings {
            window_length: Millis(24 * 3_600_000),
            window_carry: Millis(6 * 3_600_000),
            lease: Millis(10_000),
            buffer_deliveries_max: 256,
            buffer_bytes_max: 256 * 1024,
            overflow: Overflow::Reject,
            records_max: 4096,
            devices_max: 16,
            outcomes_max: 50_000,
            ledger_bytes_max: 512 * 1024 * 1024,
            version: Version::FIRST,
            outcomes_keep: Millis(7 * 24 * 3_600_000),
            outcomes_bytes_max: 32 * 1024 * 1024,
            outcomes_behind: 0,
            hash_key: HashKey::default(),
            omits_repeated_offers: false,
        }
    }
}
