//! Error and close codes of the client protocol, generated from the table in `protocol::code`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::protocol::code::{Code, Meaning};

/// Returns the schema of the codes that a client can receive in `error` or `bye`.
pub(super) fn of_clients() -> Value {
    let names: Vec<&str> = Code::ALL.into_iter().filter(|code| is_of_clients(*code)).map(Code::name).collect();
    json!({"type": "string", "enum": names, "description": "Stable code of an `error` or `bye` message."})
}

/// Lists each WebSocket close code with its error codes and whether the client should reconnect.
pub(super) fn closes() -> Value {
    let mut closes: BTreeMap<u16, Vec<Meaning>> = BTreeMap::new();
    for meaning in Code::ALL.map(Code::meaning) {
        if let Some(close) = meaning.close {
            closes.entry(close).or_default().push(meaning);
        }
    }
    let line = |(close, meanings): (&u16, &Vec<Meaning>)| {
        let codes: Vec<Value> = meanings.iter().map(|it| json!({"code": it.name, "title": it.title, "reconnect": it.reconnect})).collect();
        json!({"close": close, "codes": codes})
    };
    closes.iter().map(line).collect()
}

/// Every code that closes a connection is first sent as a message. The other two codes reject a single message.
fn is_of_clients(code: Code) -> bool {
    code.meaning().close.is_some() || matches!(code, Code::UnknownDelivery | Code::StepOutOfRange)
}
