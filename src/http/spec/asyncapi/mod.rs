//! The AsyncAPI 3.0 document of the client protocol: its three channels, all messages and the close codes.
//! `tests/browser/asyncapi.test.mjs` checks it against running nodes.

pub(crate) mod schemas;
pub(crate) mod codes;

use std::sync::OnceLock;

use actix_web::HttpResponse;
use actix_web::http::header::CONTENT_TYPE;
use bytes::Bytes;
use serde_json::{Map, Value, json};

use crate::http::clients::connect::SUBPROTOCOL;

const ABOUT: &str = "The protocol between client apps and Engage nodes. Once a confirm settles a delivery, it is never offered \
    again, on any device or after a failover.\n\n\
    A client opens a WebSocket at `/v1/connect` and sends `hello`. A client that cannot use a WebSocket posts its hello to \
    `/v1/stream`, receives server-sent events, and posts further messages to `/v1/messages`. Each text frame or event contains one \
    message or an array of messages. Clients ignore unknown message types and fields.\n\n\
    The server responds to every ack with one `confirm` or `error`. Until then, the client keeps the ack and resends it in its next \
    hello. It responds to every `track` with `tracked` or `error`, and to every `request` with `requested` or `error`. \
    Timestamps are milliseconds since the Unix epoch.";

/// Extension for WebSocket close codes, which AsyncAPI cannot express.
const CLOSES: &str = "x-close-codes";

/// `GET /asyncapi.json`.
pub async fn serve() -> HttpResponse {
    HttpResponse::Ok().insert_header((CONTENT_TYPE, "application/json")).body(text().clone())
}

/// Returns the serialized document.
fn text() -> &'static Bytes {
    static TEXT: OnceLock<Bytes> = OnceLock::new();
    TEXT.get_or_init(|| Bytes::from(document().to_string()))
}

fn document() -> Value {
    json!({
        "asyncapi": "3.0.0",
        "info": {
            "title": "Engage client protocol",
            "version": env!("CARGO_PKG_VERSION"),
            "description": ABOUT,
            "license": {"name": "Apache-2.0", "url": "https://www.apache.org/licenses/LICENSE-2.0"},
        },
        "defaultContentType": "application/json",
        "servers": servers(),
        "channels": {"connect": connect(), "stream": stream(), "messages": messages()},
        "operations": operations(),
        "components": {
            "messages": all_messages(),
            "schemas": schemas::all(),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer", "bearerFormat": "JWT", "description": "A user's, visitor's or link's token. It can also be sent in the hello or in the body of a POST, but never in the URL."}},
        },
    })
}

fn servers() -> Value {
    let server = |protocol: &str, about: &str| {
        json!({
            "host": "{host}",
            "protocol": protocol,
            "description": about,
            "variables": {"host": {"default": "127.0.0.1:7400", "description": "Any node of the cluster."}},
            "security": [{"$ref": "#/components/securitySchemes/token"}],
        })
    };
    json!({
        "ws": server("ws", "A node without TLS."),
        "wss": server("wss", "A node with TLS, or behind a proxy that terminates TLS."),
        "http": server("http", "A node without TLS, for clients that cannot use a WebSocket."),
        "https": server("https", "A node with TLS, for clients that cannot use a WebSocket."),
    })
}

fn connect() -> Value {
    let names = schemas::from_client().into_iter().chain(schemas::from_server()).map(|(name, _)| name);
    let headers = json!({
        "type": "object",
        "properties": {
            "Sec-WebSocket-Protocol": {"type": "string", "enum": [SUBPROTOCOL]},
            "Authorization": {"type": "string", "description": "`Bearer` followed by the user's JWT, for clients that can set headers."},
        },
    });
    json!({
        "address": "/v1/connect",
        "title": "WebSocket",
        "description": "The client must send `hello` within 5 seconds. The server then sends `welcome`, a `withdraw` for each key in \
            `open` that is settled or held by another device, the offers, and `caught_up`. Before the server closes the connection with \
            a code from `x-close-codes`, it sends the reason in an `error` or `bye`.",
        "servers": [{"$ref": "#/servers/ws"}, {"$ref": "#/servers/wss"}],
        "messages": refer(names),
        "bindings": {"ws": {"method": "GET", "headers": headers, "bindingVersion": "0.1.0"}},
        "x-subprotocol": SUBPROTOCOL,
        CLOSES: codes::closes(),
    })
}

fn stream() -> Value {
    let names = ["Hello"].into_iter().chain(schemas::from_server().into_iter().map(|(name, _)| name));
    json!({
        "address": "/v1/stream",
        "title": "Server-sent events",
        "description": "POST a hello. The response is a `text/event-stream` in which the data of each event is a `ServerFrame`.",
        "servers": over_http(),
        "messages": refer(names),
    })
}

fn messages() -> Value {
    json!({
        "address": "/v1/messages",
        "title": "Messages without a connection",
        "description": "Used by stream clients and by pages that are unloading. Any content type is accepted, so a beacon needs no CORS preflight.",
        "servers": over_http(),
        "messages": refer(["Post", "Answers"]),
    })
}

fn over_http() -> Value {
    json!([{"$ref": "#/servers/http"}, {"$ref": "#/servers/https"}])
}

fn operations() -> Value {
    let client = || schemas::from_client().into_iter().map(|(name, _)| name);
    let server = || schemas::from_server().into_iter().map(|(name, _)| name);
    let post = || json!({"http": {"method": "POST", "bindingVersion": "0.3.0"}});
    let reply = json!({"channel": {"$ref": "#/channels/messages"}, "messages": of_channel("messages", ["Answers"])});
    json!({
        "hear": {"action": "receive", "title": "Client messages", "channel": {"$ref": "#/channels/connect"}, "messages": of_channel("connect", client())},
        "say": {"action": "send", "title": "Server messages", "channel": {"$ref": "#/channels/connect"}, "messages": of_channel("connect", server())},
        "open": {"action": "receive", "title": "Hello that opens a stream", "channel": {"$ref": "#/channels/stream"}, "messages": of_channel("stream", ["Hello"]), "bindings": post()},
        "stream": {"action": "send", "title": "Server messages on a stream", "channel": {"$ref": "#/channels/stream"}, "messages": of_channel("stream", server())},
        "post": {"action": "receive", "title": "Posted client messages", "channel": {"$ref": "#/channels/messages"}, "messages": of_channel("messages", ["Post"]), "reply": reply, "bindings": post()},
    })
}

/// Builds a channel's message map.
fn refer(names: impl IntoIterator<Item = &'static str>) -> Value {
    let line = |name: &str| (name.to_owned(), json!({"$ref": format!("#/components/messages/{name}")}));
    Value::Object(names.into_iter().map(line).collect())
}

/// Builds an operation's message list, which must refer to the messages of its channel.
fn of_channel(channel: &str, names: impl IntoIterator<Item = &'static str>) -> Value {
    names.into_iter().map(|name| json!({"$ref": format!("#/channels/{channel}/messages/{name}")})).collect()
}

fn all_messages() -> Map<String, Value> {
    let carried = ["Post", "Answers"].map(|name| (name, name));
    let typed = schemas::from_client().into_iter().chain(schemas::from_server());
    let typed = typed.map(|(name, schema)| (name, schema["properties"]["type"]["const"].as_str().unwrap_or(name).to_owned()));
    let all = typed.chain(carried.map(|(name, word)| (name, word.to_owned())));
    all.map(|(name, word)| (name.to_owned(), json!({"name": word, "title": name, "payload": schemas::reference(name)}))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::code::Code;

    #[test]
    fn all_close_codes_are_documented() {
        let document = document();
        let closes = document["channels"]["connect"][CLOSES].as_array().unwrap();
        for code in Code::ALL {
            let meaning = code.meaning();
            let documented = closes.iter().find(|close| close["codes"].as_array().unwrap().iter().any(|it| it["code"] == meaning.name));
            assert_eq!(documented.map(|close| close["close"].as_u64().unwrap()), meaning.close.map(u64::from), "{}", meaning.name);
            let values = &document["components"]["schemas"]["ClientCode"]["enum"];
            let is_documented = values.as_array().unwrap().iter().any(|word| word == meaning.name);
            assert!(is_documented || meaning.close.is_none(), "{} ends connections", meaning.name);
        }
    }

    #[test]
    fn all_references_resolve() {
        let document = document();
        let text = document.to_string();
        let targets: Vec<&str> = text.split("{\"$ref\":\"#").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
        assert!(targets.len() > 50, "{}", targets.len());
        for target in targets {
            assert!(document.pointer(target).is_some(), "{target} is missing");
        }
    }
}
