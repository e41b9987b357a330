//! OpenAPI descriptions of the client protocol, health and static file routes. These functions are never called.
#![expect(dead_code, reason = "only used to generate the document")]

use super::schemas;

/// Open a WebSocket connection
///
/// Uses the client protocol with subprotocol `engage.v1.json`. The first message must be a hello.
#[utoipa::path(get, path = "/v1/connect", tag = "clients", operation_id = "connect", responses((status = 101, description = "The connection is open.")))]
pub fn connect() {}

/// Open a connection over server-sent events
///
/// For clients that cannot use a WebSocket. The data of each event is one server message or an array of messages.
///
/// An invalid entry of `acks` or `dismissals` does not reject the hello. The response is 200, and the welcome has an
/// `error` in that entry's position.
#[utoipa::path(
    post, path = "/v1/stream", tag = "clients", operation_id = "stream",
    request_body(content = ref("#/components/schemas/Hello")),
    responses((status = 200, description = "The connection is open.", body = schemas::ClientEvent, content_type = "text/event-stream")),
)]
pub fn stream() {}

/// Send client messages
///
/// Works with or without an open connection, except that a `request` needs one for its offer. A link's token cannot
/// send `track`, `token` or `seen`.
#[utoipa::path(
    post, path = "/v1/messages", tag = "clients", operation_id = "messages",
    request_body(content = ref("#/components/schemas/Post")),
    responses((status = 200, description = "The responses to the messages, in order.", body = ref("#/components/schemas/Answers"))),
)]
pub(crate) fn messages() {}

/// Check liveness
#[utoipa::path(get, path = "/healthz", tag = "node", operation_id = "healthz", responses((status = 200, description = "The process is running.", body = schemas::Health)))]
pub(crate) fn healthz() {}

/// Check readiness
#[utoipa::path(
    get, path = "/readyz", tag = "node", operation_id = "readyz",
    params((
        "shards" = Option<String>, Query, pattern = "^(all|most)$",
        description = "Whether `all` shards (the default) or `most` shards must have a known leader. Use `most` for load balancers, so that one leaderless shard does not take every node out of rotation.",
    )),
    responses(
        (status = 200, description = "The node is ready.", body = schemas::Health),
        (status = 400, description = "`bad_request`: `shards` is not `all` or `most`."),
        (status = 503, description = "The node has not joined, is missing replicas, does not know the shard leaders, or is draining."),
    ),
)]
pub(crate) fn readyz() {}

/// Get Prometheus metrics
///
/// The metrics contain no user data.
#[utoipa::path(
    get, path = "/metrics", tag = "node", operation_id = "metrics",
    responses((status = 200, description = "Metrics in the Prometheus text format.", body = String, content_type = "text/plain")),
)]
pub(crate) fn metrics() {}

/// Open the console
///
/// The console asks for a key with role `read`, `editor` or `admin`, and shows no data without one.
#[utoipa::path(
    get, path = "/console", tag = "node", operation_id = "console",
    responses((status = 200, description = "The console page. Its assets are under `/console/`.", body = String, content_type = "text/html")),
)]
pub(crate) fn console() {}

/// Get the built-in views
///
/// A JavaScript module that renders published engagements. Load it with `<script type="module" src="…/engage-ui.js"
/// data-token-url="…"></script>`. It also runs as a classic script, and accepts `?token-url=…` instead of the attribute.
#[utoipa::path(
    get, path = "/engage-ui.js", tag = "node", operation_id = "views",
    responses((status = 200, description = "The module. Pages of any origin may load it.", body = String, content_type = "text/javascript")),
)]
pub(crate) fn views() {}

/// Get the element picker's script
///
/// The built-in views load this module when a tour's author picks an element. Pages do not load it themselves.
#[utoipa::path(
    get, path = "/engage-picker.js", tag = "node", operation_id = "pickerScript",
    responses((status = 200, description = "The module. Pages of any origin may load it.", body = String, content_type = "text/javascript")),
)]
pub(crate) fn picker_script() {}

/// Get the payload schema of the built-in views
#[utoipa::path(
    get, path = "/schemas/engagement.json", tag = "node", operation_id = "engagementSchema",
    responses((status = 200, description = "JSON Schema 2020-12.", content_type = "application/json", body = Object)),
)]
pub(crate) fn engagement_schema() {}

/// Get this OpenAPI document
#[utoipa::path(
    get, path = "/openapi.json", tag = "node", operation_id = "openapi",
    responses((status = 200, description = "OpenAPI 3.1.", content_type = "application/json", body = Object)),
)]
pub fn openapi() {}

/// Get the AsyncAPI document of the client protocol
#[utoipa::path(
    get, path = "/asyncapi.json", tag = "node", operation_id = "asyncapi",
    responses((status = 200, description = "AsyncAPI 3.0.", content_type = "application/json", body = Object)),
)]
pub(crate) fn asyncapi() {}
