//! Limits for the edge and the owner, as plain values. The `config` module names and validates them.

/// Limits on connections and user actors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum size of a client's WebSocket message, a stream's hello or a body of posted messages.
    pub frame_max_bytes: usize,
    /// Maximum number of connections on this node.
    pub connections_max: usize,
    /// Maximum number of new connections per second. 0 means no limit.
    pub connects_per_second: u32,
    /// Average number of messages that a client may send per second. Bursts may be twice as large.
    pub messages_per_second: u32,
    /// Interval between server pings. A connection that is silent for two intervals is closed.
    pub heartbeat_ms: u64,
    /// Time allowed for a new connection to send its hello.
    pub hello_timeout_ms: u64,
    /// Maximum number of messages queued for one client. Above it, the client is disconnected as a slow consumer. The
    /// ledger keeps the deliveries that the client missed.
    pub outbox_messages_max: usize,
    /// Maximum size of those messages. The output of one step, such as a welcome, always fits into an empty outbox.
    pub outbox_bytes_max: usize,
    /// Maximum number of commands queued in a user actor, and of messages in its mailbox. Further ones are rejected as
    /// `rate_limited`.
    pub user_queue_max: usize,
    /// Maximum number of proposed commands per user that await a result.
    pub user_in_flight_max: usize,
    /// Maximum number of user actors. Above it, calls and connections for other users are rejected.
    pub actors_max: usize,
    /// Time after which an idle user actor stops.
    pub actor_idle_ms: u64,
    /// Time allowed for a closing connection to flush its queue and receive the client's Close frame.
    pub close_timeout_ms: u64,
    /// How long the kernel retries writes to a client that is gone or not reading.
    pub write_timeout_ms: u64,
    /// How long an ack waits for its confirm, and a hello for its welcome.
    pub request_timeout_ms: u64,
    /// How long a device keeps its deliveries while it has no owner.
    pub lease_ms: u64,
    /// The URL schemes that clients may open, in addition to the standard ones.
    pub link_schemes: Vec<String>,
    /// Kernel send buffer per connection. Kept small so that a client that stops reading is detected early.
    pub send_buffer_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            frame_max_bytes: 64 * 1024,
            connections_max: 100_000,
            connects_per_second: 0,
            messages_per_second: 50,
            heartbeat_ms: 25_000,
            hello_timeout_ms: 5_000,
            outbox_messages_max: 1024,
            outbox_bytes_max: 2 * 1024 * 1024,
            user_queue_max: 1024,
            user_in_flight_max: 64,
            actors_max: 500_000,
            actor_idle_ms: 10_000,
            close_timeout_ms: 2_000,
            write_timeout_ms: 10_000,
            request_timeout_ms: 5_000,
            lease_ms: 10_000,
            link_schemes: Vec::new(),
            send_buffer_bytes: 64 * 1024,
        }
    }
}
