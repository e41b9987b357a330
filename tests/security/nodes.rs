//! Nodes that tests share, each started on first use. They have one in-memory shard, so that they start quickly.

use std::sync::OnceLock;

use crate::support::node::{Node, Settings};

/// Returns the base settings for all nodes in this suite.
pub fn settings() -> Settings {
    Settings::new().with("cluster.shards", "1").with("node.storage", "memory").with("http.workers", "1").with("cluster.threads", "1")
}

/// Starts a node for one test, with these keys set. Tests that exhaust a node-wide limit must not share a node.
pub fn dedicated(keys: &[(&str, &str)]) -> Node {
    Node::start(keys.iter().fold(settings(), |settings, (key, value)| settings.with(key, value)))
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

/// The origins that may connect to the common node.
pub const ORIGIN: &str = "https://app.example";
pub const ORIGIN_WITH_PORT: &str = "https://shop.example:8443";
/// The origin of `http.public_url` on the node with visitors.
pub const PUBLIC_ORIGIN: &str = "https://engage.example";

shared!(
    /// Default limits, and two allowed origins.
    common,
    settings().with("http.allowed_origins", &format!("{ORIGIN},{ORIGIN_WITH_PORT}"))
);
shared!(
    /// Low limits per user, connection and request. The rate is so low that even a stalled client exceeds it.
    low_limits,
    settings()
        .with("limits.connections_per_user", "2")
        .with("limits.messages_per_second", "1")
        .with("limits.close_timeout", "60s")
        .with("limits.max_bulk_body", "64KiB")
);
shared!(
    /// Visitors are enabled, and one origin is allowed.
    with_visitors,
    settings()
        .with("visitors.enabled", "true")
        .with("http.allowed_origins", ORIGIN)
        .with("http.public_url", &format!("{PUBLIC_ORIGIN}/surveys/"))
);
