//! Builds the JSON bodies and engagement IDs that the generator sends.

use serde_json::json;

/// Returns the engagement ID for a user's exchange.
pub(crate) fn id(number: u64) -> String {
    format!("b{number}")
}

/// Parses the exchange number from an engagement ID.
pub(crate) fn number(id: &str) -> Option<u64> {
    id.strip_prefix('b').and_then(|number| number.parse().ok())
}

/// Builds a single-step engagement with a payload of about `payload_bytes`.
pub(crate) fn engagement(id: &str, payload_bytes: usize) -> String {
    // Size of the JSON around the text.
    const FRAME_BYTES: usize = 11;
    let text = "x".repeat(payload_bytes.saturating_sub(FRAME_BYTES));
    format!(r#"{{"id":"{id}","payload":{{"text":"{text}"}}}}"#)
}

/// Builds one item of a batch request.
pub(crate) fn item(user: &str, engagement: &str) -> String {
    format!(r#"{{"user":"{user}",{}"#, &engagement[1..])
}

/// Builds a request that publishes one engagement to many users.
pub(crate) fn many(users: &[String], engagement: &str) -> String {
    format!(r#"{{"users":{},"engagement":{engagement}}}"#, json!(users))
}

/// Builds an ack that settles the delivery.
pub(crate) fn ack(id: &str, window: &str) -> String {
    format!(r#"{{"type":"ack","id":"{id}","window":"{window}","step":1}}"#)
}

/// Builds the message with which a client defers an offer that is for another page.
pub(crate) fn defer(id: &str, window: &str) -> String {
    format!(r#"{{"type":"defer","id":"{id}","window":"{window}","deferred":true,"request":1}}"#)
}

/// Builds a hello. Unconfirmed acks and open deliveries are both given as (ID, window).
pub(crate) fn hello(token: &str, acks: &[(String, String)], open: &[(String, String)]) -> String {
    let acks: Vec<_> = acks.iter().map(|(id, window)| json!({"id": id, "window": window, "step": 1})).collect();
    let open: Vec<_> = open.iter().map(|(id, window)| json!({"id": id, "window": window})).collect();
    json!({"type": "hello", "token": token, "device": "phone", "max_in_flight": MAX_IN_FLIGHT, "acks": acks, "open": open, "client": "engage-bench"})
        .to_string()
}

/// Higher than the number of deliveries that wait for one user in these jobs.
const MAX_IN_FLIGHT: u32 = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payload_has_the_requested_size() {
        let body: serde_json::Value = serde_json::from_str(&engagement("b1", 200)).unwrap();
        assert_eq!(body["payload"].to_string().len(), 200);
        assert_eq!(number(&id(7)), Some(7));
        assert_eq!(number("other"), None);
    }
}
