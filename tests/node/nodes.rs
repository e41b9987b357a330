//! Nodes that tests share, one per configuration. Each starts when a test first uses it.

use std::sync::OnceLock;

use crate::support::node::{Node, Settings};

/// The minimum time that a test gets for steps that must finish before a window, lease or token expires.
///
/// A busy machine can stall any process for two seconds. Prefer an order of steps that has no such deadline.
pub const MARGIN_MS: u64 = 4_000;

/// The default settings, except for the timeouts that a busy machine could trigger.
pub fn settings() -> Settings {
    Settings::new().with("http.request_timeout", "60s").with("limits.hello_timeout", "60s").with("limits.close_timeout", "60s")
}

/// Starts a single-shard node for one test, with these keys set.
pub fn dedicated(keys: &[(&str, &str)]) -> Node {
    Node::start(keys.iter().fold(settings().with("cluster.shards", "1"), |settings, (key, value)| settings.with(key, value)))
}

macro_rules! shared {
    ($(#[$doc:meta])* $name:ident, $settings:expr) => {
        $(#[$doc])*
        pub fn $name() -> &'static Node {
            static NODE: OnceLock<Node> = OnceLock::new();
            NODE.get_or_init(|| Node::start($settings))
        }
    };
}

shared!(
    /// The default limits.
    common,
    settings()
);
shared!(
    /// A lease short enough to wait for, low connection and message limits, and a list of allowed origins.
    strict,
    settings()
        .with("cluster.lease", &format!("{MARGIN_MS}ms"))
        .with("limits.connections_per_user", "3")
        .with("limits.messages_per_second", "1")
        .with("http.allowed_origins", "https://app.example,https://shop.example:8443")
);
shared!(
    /// A replay buffer of three deliveries or 32 KiB that rejects publishes when it is full.
    small_buffer,
    settings().with("buffer.max_deliveries", "3").with("buffer.max_bytes", "32KiB")
);
shared!(
    /// A replay buffer of three deliveries or 32 KiB that drops the oldest delivery when it is full.
    small_buffer_drop_oldest,
    settings().with("buffer.max_deliveries", "3").with("buffer.max_bytes", "32KiB").with("buffer.overflow", "drop_oldest")
);
shared!(
    /// One shard that keeps about a thousand outcomes.
    short_feed,
    settings().with("cluster.shards", "1").with("limits.outcomes_per_shard", "1024")
);
shared!(
    /// A heartbeat short enough to wait for. A client has one heartbeat to respond to a ping. A silent client ignores
    /// the Close frame too, so it is removed only after the close timeout.
    short_heartbeat,
    settings().with("limits.heartbeat", &format!("{MARGIN_MS}ms")).with("limits.close_timeout", "200ms")
);
