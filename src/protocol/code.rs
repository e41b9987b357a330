//! The table of error codes, with each code's wire name, HTTP status, close code and retry behaviour.

/// An error code of the HTTP API or the client protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Code {
    BadRequest,
    UnknownField,
    BadMessage,
    Unauthorized,
    TokenExpired,
    Forbidden,
    NotFound,
    MethodNotAllowed,
    UnknownDelivery,
    StepOutOfRange,
    DifferentEngagement,
    NotDrained,
    LastNode,
    LosesMajority,
    TooMany,
    CampaignEnded,
    InUse,
    CursorExpired,
    Archived,
    PreconditionFailed,
    TooLarge,
    UnsupportedMediaType,
    RateLimited,
    TooManyConnections,
    HelloTimeout,
    Replaced,
    Merged,
    SlowConsumer,
    Draining,
    BufferFull,
    Unavailable,
    Internal,
}

/// The properties of a code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Meaning {
    /// The name on the wire.
    pub name: &'static str,
    /// The title of a problem document.
    pub title: &'static str,
    /// The status of an HTTP response with this code.
    pub status: u16,
    /// The WebSocket close code, if the error can end a connection.
    pub close: Option<u16>,
    /// Whether the request may be retried unchanged.
    pub retry: bool,
    /// Whether a client should reconnect after its connection ends with this code.
    pub reconnect: bool,
}

const fn meaning(name: &'static str, title: &'static str, status: u16) -> Meaning {
    Meaning { name, title, status, close: None, retry: false, reconnect: true }
}

impl Meaning {
    const fn closes(mut self, close: u16) -> Meaning {
        self.close = Some(close);
        self
    }

    const fn no_reconnect(mut self) -> Meaning {
        self.reconnect = false;
        self
    }

    const fn retried(mut self) -> Meaning {
        self.retry = true;
        self
    }
}

impl Code {
    /// All codes, in declaration order.
    pub const ALL: [Code; 32] = [
        Code::BadRequest,
        Code::UnknownField,
        Code::BadMessage,
        Code::Unauthorized,
        Code::TokenExpired,
        Code::Forbidden,
        Code::NotFound,
        Code::MethodNotAllowed,
        Code::UnknownDelivery,
        Code::StepOutOfRange,
        Code::DifferentEngagement,
        Code::NotDrained,
        Code::LastNode,
        Code::LosesMajority,
        Code::TooMany,
        Code::CampaignEnded,
        Code::InUse,
        Code::CursorExpired,
        Code::Archived,
        Code::PreconditionFailed,
        Code::TooLarge,
        Code::UnsupportedMediaType,
        Code::RateLimited,
        Code::TooManyConnections,
        Code::HelloTimeout,
        Code::Replaced,
        Code::Merged,
        Code::SlowConsumer,
        Code::Draining,
        Code::BufferFull,
        Code::Unavailable,
        Code::Internal,
    ];

    /// Returns the code's properties.
    #[must_use]
    pub(crate) const fn meaning(self) -> Meaning {
        match self {
            Code::BadRequest => meaning("bad_request", "The request is not valid", 400),
            Code::UnknownField => meaning("unknown_field", "The request has an unknown field", 400),
            Code::BadMessage => meaning("bad_message", "The message is not valid", 400).closes(4400).no_reconnect(),
            Code::Unauthorized => meaning("unauthorized", "Credentials are missing or invalid", 401).closes(4401).no_reconnect(),
            Code::TokenExpired => meaning("token_expired", "The token has expired", 401).closes(4401).no_reconnect(),
            Code::Forbidden => meaning("forbidden", "The request is not allowed", 403).closes(4403).no_reconnect(),
            Code::NotFound => meaning("not_found", "The resource was not found", 404),
            Code::MethodNotAllowed => meaning("method_not_allowed", "The route does not support this method", 405),
            Code::UnknownDelivery => meaning("unknown_delivery", "The delivery is unknown", 404),
            Code::StepOutOfRange => meaning("step_out_of_range", "The step is out of range", 400),
            Code::DifferentEngagement => meaning("different_engagement", "The engagement already exists with different content", 409),
            Code::NotDrained => meaning("not_drained", "The node is alive and not drained", 409),
            Code::LastNode => meaning("last_node", "This is the last node that can store the shards", 409),
            Code::LosesMajority => meaning("loses_majority", "A shard would lose its quorum", 409),
            Code::TooMany => meaning("too_many", "The limit for this resource has been reached", 409),
            Code::CampaignEnded => meaning("campaign_ended", "The campaign has ended", 409),
            Code::InUse => meaning("in_use", "Another campaign depends on this one", 409),
            Code::CursorExpired => meaning("cursor_expired", "The entries after this cursor are no longer retained", 410),
            Code::Archived => meaning("archived", "The campaign was archived or deleted", 410),
            Code::PreconditionFailed => meaning("precondition_failed", "The resource is not in the expected state", 412),
            Code::TooLarge => meaning("too_large", "The request is too large", 413).closes(4413),
            Code::UnsupportedMediaType => meaning("unsupported_media_type", "The body is not JSON", 415),
            Code::RateLimited => meaning("rate_limited", "Too many requests", 429).closes(4429).retried(),
            Code::TooManyConnections => meaning("too_many_connections", "Too many connections", 429).closes(4429).retried(),
            Code::HelloTimeout => meaning("hello_timeout", "Timed out waiting for a hello", 408).closes(4408),
            Code::Replaced => meaning("replaced", "Replaced by another connection from this device", 409).closes(4409).no_reconnect(),
            Code::Merged => meaning("merged", "The user was merged into another ID", 409).closes(4409).no_reconnect(),
            Code::SlowConsumer => meaning("slow_consumer", "The client is reading too slowly", 408).closes(4440),
            Code::Draining => meaning("draining", "The node is draining", 503).closes(1012).retried(),
            Code::BufferFull => meaning("buffer_full", "The user's replay buffer is full", 507),
            Code::Unavailable => meaning("unavailable", "The shard is unavailable", 503).closes(1011).retried(),
            Code::Internal => meaning("internal", "Internal server error", 500).closes(1011),
        }
    }

    /// Returns the name on the wire.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.meaning().name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_codes_are_listed_once() {
        for (index, code) in Code::ALL.into_iter().enumerate() {
            assert_eq!(code as usize, index, "{code:?}");
        }
        let meanings =
            include_str!("code.rs").lines().filter(|line| line.trim().starts_with("Code::") && line.contains("=> meaning(")).count();
        assert_eq!(Code::ALL.len(), meanings);
    }
}
