//! Zero-copy parsing of the server message fields that the benchmarks need.

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;

/// A message from the server to a device.
#[derive(Debug, Deserialize)]
pub(crate) struct ServerMessage<'a> {
    #[serde(rename = "type", borrow)]
    pub(crate) kind: Cow<'a, str>,
    #[serde(borrow, default)]
    pub(crate) id: Option<Cow<'a, str>>,
    /// A quoted window ID, or a window object in a welcome.
    #[serde(borrow, default)]
    window: Option<&'a RawValue>,
    #[serde(borrow, default)]
    pub(crate) code: Option<Cow<'a, str>>,
    #[serde(default)]
    pub(crate) retry: bool,
    /// The responses to the acks in a hello.
    #[serde(borrow, default)]
    acks: Vec<ServerMessage<'a>>,
}

impl ServerMessage<'_> {
    /// Returns the window ID of an offer or confirm.
    pub(crate) fn window(&self) -> &str {
        let quoted = self.window.map_or("", RawValue::get);
        quoted.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or_default()
    }
}

/// Passes each message in a frame to `take`, including those nested in a welcome. Passes `None` for an invalid frame,
/// which the caller must count as an error.
pub(crate) fn each<'a>(text: &'a str, mut take: impl FnMut(Option<ServerMessage<'a>>)) {
    if text.starts_with('[') {
        match serde_json::from_str::<Vec<ServerMessage<'_>>>(text) {
            Ok(many) => many.into_iter().for_each(|one| open(one, &mut take)),
            Err(_) => take(None),
        }
    } else {
        match serde_json::from_str(text) {
            Ok(one) => open(one, &mut take),
            Err(_) => take(None),
        }
    }
}

fn open<'a>(mut message: ServerMessage<'a>, take: &mut impl FnMut(Option<ServerMessage<'a>>)) {
    let acks = std::mem::take(&mut message.acks);
    take(Some(message));
    acks.into_iter().for_each(|one| take(Some(one)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parser_handles_messages_arrays_and_invalid_json() {
        let kinds = |text: &str| {
            let mut kinds = Vec::new();
            each(text, |message| kinds.push(message.map(|message| format!("{} {}", message.kind, message.window()))));
            kinds
        };
        assert_eq!(kinds(r#"{"type":"offer","id":"a","window":"w1","payload":{"type":"x"}}"#), [Some("offer w1".to_owned())]);
        let welcome =
            r#"[{"type":"welcome","window":{"id":"w1"},"acks":[{"type":"confirm","id":"a","window":"w1"}]},{"type":"caught_up"}]"#;
        assert_eq!(kinds(welcome), ["welcome ", "confirm w1", "caught_up "].map(|kind| Some(kind.to_owned())));
        assert_eq!(kinds("{"), [None]);
    }
}
