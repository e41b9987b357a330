//! The settings that every replica of a shard must apply alike. They come into the ledger by a command (`Takeover`), never from a configuration,
//! so that a log replayed under another configuration gives the same state.

use serde::{Deserialize, Serialize};

use super::time::Millis;
use super::version::Version;
use crate::ledger::storage::extensible::grown;

/// What bounds one shard's ledger. In force from the `Takeover` that brought it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Settings {
    /// How long a session window is open.
    pub window_length: Millis,
    /// How long a settled delivery counts as delivered beyond its session window.
    pub window_carry: Millis,
    /// How long a holder whose connection was lost keeps what it holds.
    pub lease: Millis,
    /// Most unsettled deliveries of a user.
    pub buffer_deliveries_max: u32,
    /// Most bytes (payloads and ids) of a user's unsettled deliveries.
    pub buffer_bytes_max: u64,
    /// What happens to a publish that passes the two bounds above.
    pub overflow: Overflow,
    /// Most deliveries remembered of a user, settled ones included.
    pub records_max: u32,
    /// Most devices of a user that are attached or on a lease.
    pub devices_max: u32,
    /// Most outcomes that this shard keeps.
    pub outcomes_max: u32,
    /// About the most memory that this shard's users may take, in bytes.
    pub ledger_bytes_max: u64,
    /// The rules that the ledger goes by. A takeover never lowers them.
    #[serde(default)]
    pub version: Version,
    /// How long outcomes are kept at least, where there is room.
    #[serde(default)]
    pub outcomes_keep: Millis,
    /// About the most memory that the outcomes of this shard may take, in bytes.
    #[serde(default)]
    pub outcomes_bytes_max: u64,
    /// Behind which number the outcomes of a new ledger count, so that a cursor of another cluster, or of one that is gone, is not taken for a place in this one.
    #[serde(default)]
    pub outcomes_behind: u64,
}
grown!(Settings, released: 10, first: u64, as_released: |settings| settings.version == Version::RELEASED && settings.window_length.0 > 0);

/// So many settled deliveries that are remembered for ever don't count as [`Settings::records_max`] has it: nothing would make room for others again.
pub const FOREVER_MAX: usize = 16_384;

/// What `limits.outcomes_per_shard` is unless it is set: then time and bytes bound the outcomes, and nothing else.
pub const OUTCOMES_MAX_UNSET: u32 = 50_000;

impl Settings {
    /// What a person's replay buffer may hold.
    pub(crate) fn buffer(&self) -> BufferLimits {
        BufferLimits { deliveries_max: self.buffer_deliveries_max.into(), bytes_max: self.buffer_bytes_max, overflow: self.overflow }
    }

    /// The same while another id of the person moves in: two buffers become one, and nobody could be told that something was refused.
    pub(crate) fn merged_buffer(&self) -> BufferLimits {
        let BufferLimits { deliveries_max, bytes_max, overflow } = self.buffer();
        if self.version < Version::THIRD || mutant!(MergeDropsWhatIsTooMuch) {
            return BufferLimits { deliveries_max, bytes_max, overflow };
        }
        BufferLimits { deliveries_max: 2 * deliveries_max, bytes_max: 2 * bytes_max, overflow: Overflow::DropOldest }
    }

    /// A count that somebody has set goes on to bound them.
    pub(crate) fn outcomes_count_max(&self) -> u64 {
        if self.outcomes_max == OUTCOMES_MAX_UNSET { u64::MAX } else { u64::from(self.outcomes_max) }
    }
}

/// The bounds of a replay buffer, and what happens to what passes them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BufferLimits {
    pub deliveries_max: u64,
    pub bytes_max: u64,
    pub overflow: Overflow,
}

/// What a full replay buffer does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Overflow {
    /// Refuses the publish.
    Reject,
    /// Drops the oldest delivery that nobody holds.
    DropOldest,
}

impl Default for Settings {
    /// The defaults of CONTRACT §10.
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
            version: Version::RELEASED,
            outcomes_keep: Millis(7 * 24 * 3_600_000),
            outcomes_bytes_max: 32 * 1024 * 1024,
            outcomes_behind: 0,
        }
    }
}
