//! Sends acks over HTTP, as a page without a connection does.

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Leave, Session, Transport};
use serde_json::{Value, json};

use crate::context::Context;
use crate::network::client_net::{Lost, Request, Response, token};
use crate::workloads::caller::{Caller, is_retryable, parse_json};

/// An ack or a dismiss from a device of `key.user`.
pub struct PostedAck {
    pub key: Key,
    /// Tells the user's devices apart.
    pub device: &'static str,
    /// `None` for a dismiss.
    pub step: Option<u64>,
    pub data: Value,
}

impl PostedAck {
    fn device(&self) -> String {
        format!("{}-of-{}", self.device, self.key.user)
    }

    pub fn request(&self) -> Request {
        let PostedAck { key, step, data, .. } = self;
        let message = match step {
            Some(step) => json!({"type": "ack", "id": key.id, "window": key.window, "step": step, "data": data, "ref": 1}),
            None => json!({"type": "dismiss", "id": key.id, "window": key.window, "data": data, "ref": 1}),
        };
        let body = json!({"token": token(&key.user), "device": self.device(), "messages": [message]});
        Request { method: "POST", path: "/v1/messages".to_owned(), body: Some(body) }
    }

    /// Posts the ack once and records the attempt as a session on the node that receives it.
    ///
    /// G8 covers only clients of nodes without a fault, so the checker needs the node of each attempt. Errors are
    /// recorded too: otherwise a retry would hide a healthy node that rejects the ack.
    pub async fn post(&self, context: &Context, caller: &mut Caller) -> Result<Response, Lost> {
        let (session, node) = (context.history().next_session(), caller.pick_node());
        context.record(Event::Hello {
            session,
            user: self.key.user.clone(),
            device: self.device(),
            node: context.client_net().name(node),
            visible: true,
            max_in_flight: 1,
            open: Vec::new(),
            transport: Transport::Stream,
        });
        context.record(Event::Ack {
            session,
            key: self.key.clone(),
            step: self.step,
            data: self.data.clone(),
            reference: Some(1),
            data_step: 0,
        });
        let response = caller.attempt_at(node, &self.request()).await;
        if let Ok(response) = &response {
            context.record(ack_result(session, &self.key, response));
        }
        context.record(Event::End { session, leave: Leave::Lost });
        response
    }
}

/// Converts the response to a posted ack into a history entry.
fn ack_result(session: Session, key: &Key, response: &Response) -> Event {
    let body = parse_json(response);
    let message = if response.status == 200 { &body[0] } else { &body };
    let text = |field: &str| message[field].as_str().unwrap_or_default().to_owned();
    if message["type"] != "confirm" {
        let retry = is_retryable(response.status) || message["retry"] == true;
        return Event::Error { session, code: text("code"), retry, reference: Some(1) };
    }
    let (step, at) = (message["step"].as_u64().unwrap_or(0), message["at"].as_u64().unwrap_or(0));
    Event::Confirm {
        session,
        key: key.clone(),
        step,
        state: text("state"),
        yours: message["yours"] == true,
        at,
        reference: Some(1),
        stored: message["stored"].as_bool(),
    }
}
