//! Serializes server messages as specified in `docs/reference/client-protocol.md`. Payloads and data are already JSON
//! and are copied verbatim.

use super::code::Code;
use super::object::Object;
use super::rejection::Rejection;
use crate::ledger::model::effect::{Offer, OfferTiming, Resume, WithdrawReason};
use crate::ledger::model::engagement::{Payload, Scope, SettleOn};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, Confirm, RequestReply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::window::Window;

/// A message to a client.
#[derive(Clone, Copy, Debug)]
pub enum ServerMessage<'a> {
    Welcome(Welcome<'a>),
    Offer(&'a Offer),
    CaughtUp,
    Confirm { confirm: &'a Confirm, reference: Option<i64> },
    Progress { id: &'a EngagementId, window: WindowId, step: u32, data: Option<&'a Payload> },
    Withdraw { id: &'a EngagementId, window: WindowId, reason: WithdrawReason, at: LedgerTime },
    Notice { id: &'a EngagementId, payload: &'a Payload, at: LedgerTime },
    Window(Window),
    Error(&'a Rejection),
    Pong { reference: Option<i64>, server_time: LedgerTime },
    Bye(Bye),
    Update { id: &'a EngagementId, window: WindowId, payload: &'a Payload, revision: u64 },
    Grant { id: &'a EngagementId, window: WindowId, request: u32 },
    Tracked { reference: Option<i64> },
    Requested { id: &'a EngagementId, result: &'static str, reference: Option<i64> },
    RequestedWhileBusy { id: &'a EngagementId, reference: Option<i64> },
    TimedOffer(&'a Offer, OfferTiming),
    ReportUse,
}

/// The response to a hello.
#[derive(Clone, Copy, Debug)]
pub struct Welcome<'a> {
    pub user: &'a UserId,
    pub device: &'a DeviceId,
    pub connection: ConnectionId,
    /// The name of the node that holds the connection.
    pub node: &'a str,
    pub window: Window,
    pub server_time: LedgerTime,
    pub heartbeat_ms: u64,
    pub max_in_flight: u16,
    /// One response per ack of the hello, in order.
    pub acks: &'a [(AckResponse, Option<i64>)],
    /// The same for its dismissals.
    pub dismissals: &'a [(AckResponse, Option<i64>)],
    /// `views.link_schemes`. The configuration admits no character that needs escaping.
    pub link_schemes: &'a [String],
}

/// The response to an ack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AckResponse {
    Confirm(Confirm),
    Error(Rejection),
}

impl AckResponse {
    /// Returns the response as a standalone message.
    #[must_use]
    pub fn message(&self, reference: Option<i64>) -> ServerMessage<'_> {
        match self {
            AckResponse::Confirm(confirm) => ServerMessage::Confirm { confirm, reference },
            AckResponse::Error(rejection) => ServerMessage::Error(rejection),
        }
    }
}

impl AckResponse {
    /// Sets the client's `ref` on an error. A confirm gets it from [`AckResponse::message`].
    pub(crate) fn refer_to(&mut self, reference: Option<i64>) {
        if let AckResponse::Error(rejection) = self {
            rejection.reference = reference;
        }
    }
}

impl From<AckReply> for AckResponse {
    fn from(reply: AckReply) -> AckResponse {
        match reply {
            AckReply::Confirm(confirm) => AckResponse::Confirm(confirm),
            AckReply::Unknown { id, window } => {
                AckResponse::Error(Rejection::new(Code::UnknownDelivery, "unknown delivery").with_key(id, window))
            }
            AckReply::SignedOut { id, window } => AckResponse::Error(
                Rejection::new(Code::Unauthorized, "the user signed out after this token was issued").with_key(id, window),
            ),
            AckReply::OutOfRange { id, window, steps } => {
                AckResponse::Error(Rejection::new(Code::StepOutOfRange, format!("step must be from 0 to {steps}")).with_key(id, window))
            }
        }
    }
}

/// Calls `send` with the response to a request for campaign `id`.
pub(crate) fn respond_to_request(id: &EngagementId, reply: RequestReply, reference: Option<i64>, send: impl FnOnce(&ServerMessage<'_>)) {
    let result = match reply {
        RequestReply::Offered => "offered",
        RequestReply::Completed => "completed",
        RequestReply::Unavailable => "unavailable",
        RequestReply::Busy => return send(&ServerMessage::RequestedWhileBusy { id, reference }),
        RequestReply::NotAttached => {
            let rejection = Rejection::new(Code::Unavailable, "the device has no connection; hint: connect, then send the request again");
            return send(&ServerMessage::Error(&rejection.with_reference(reference).with_id(id)));
        }
    };
    send(&ServerMessage::Requested { id, result, reference });
}

/// The last message before the server closes a connection through no fault of the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bye {
    pub code: Code,
    /// Human-readable.
    pub reason: &'static str,
    /// Minimum delay before the client reconnects.
    pub after_ms: u64,
}

impl ServerMessage<'_> {
    /// Returns the value of the `type` field.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            ServerMessage::Welcome(_) => "welcome",
            ServerMessage::Offer(_) | ServerMessage::TimedOffer(..) => "offer",
            ServerMessage::CaughtUp => "caught_up",
            ServerMessage::ReportUse => "report_use",
            ServerMessage::Confirm { .. } => "confirm",
            ServerMessage::Progress { .. } => "progress",
            ServerMessage::Withdraw { .. } => "withdraw",
            ServerMessage::Notice { .. } => "notice",
            ServerMessage::Window(_) => "window",
            ServerMessage::Error(_) => "error",
            ServerMessage::Pong { .. } => "pong",
            ServerMessage::Bye(_) => "bye",
            ServerMessage::Update { .. } => "update",
            ServerMessage::Grant { .. } => "grant",
            ServerMessage::Tracked { .. } => "tracked",
            ServerMessage::Requested { .. } | ServerMessage::RequestedWhileBusy { .. } => "requested",
        }
    }

    /// Returns a generous estimate of the serialized size.
    #[must_use]
    pub(crate) fn room_bytes(&self) -> usize {
        const OVERHEAD_BYTES: usize = 320;
        let json = |json: Option<&Payload>| json.map_or(0, |json| json.0.len());
        let carried = match self {
            ServerMessage::Offer(offer) | ServerMessage::TimedOffer(offer, _) => json(Some(&offer.payload)) + json(offer.data.as_ref()),
            ServerMessage::Notice { payload, .. } | ServerMessage::Update { payload, .. } => json(Some(payload)),
            ServerMessage::Progress { data, .. } => json(*data),
            ServerMessage::CaughtUp => return r#"{"type":"caught_up"}"#.len(),
            _ => 0,
        };
        carried + OVERHEAD_BYTES
    }

    /// Writes the message as a JSON object.
    pub fn write(&self, out: &mut String) {
        let mut object = Object::open(out, self.kind());
        match self {
            ServerMessage::Welcome(welcome) => write_welcome(&mut object, welcome),
            ServerMessage::Offer(offer) => write_offer(&mut object, offer),
            ServerMessage::TimedOffer(offer, timing) => {
                write_offer(&mut object, offer);
                write_timing(&mut object, timing);
            }
            ServerMessage::CaughtUp | ServerMessage::ReportUse => {}
            ServerMessage::Confirm { confirm, reference } => write_confirm(&mut object, confirm, *reference),
            ServerMessage::Progress { id, window, step, data } => {
                object.key(id, *window);
                object.number("step", step);
                object.json("data", *data);
            }
            ServerMessage::Withdraw { id, window, reason, at } => {
                object.key(id, *window);
                object.word("reason", withdraw_reason(*reason));
                if *reason == WithdrawReason::QuotaFilled {
                    object.number("may_finish", true);
                }
                object.number("at", at.0);
            }
            ServerMessage::Notice { id, payload, at } => {
                object.text("id", id.as_str());
                object.json("payload", Some(payload));
                object.number("at", at.0);
            }
            ServerMessage::Window(window) => object.window("window", window),
            ServerMessage::Error(rejection) => write_error(&mut object, rejection),
            ServerMessage::Pong { reference, server_time } => {
                object.reference(*reference);
                object.number("server_time", server_time.0);
            }
            ServerMessage::Tracked { reference } => object.reference(*reference),
            ServerMessage::Requested { id, result, reference } => {
                object.text("id", id.as_str());
                object.word("result", result);
                object.reference(*reference);
            }
            ServerMessage::RequestedWhileBusy { id, reference } => {
                object.text("id", id.as_str());
                object.word("result", "unavailable");
                object.number("busy", true);
                object.reference(*reference);
            }
            ServerMessage::Bye(bye) => write_bye(&mut object, bye),
            ServerMessage::Update { id, window, payload, revision } => {
                object.key(id, *window);
                object.json("payload", Some(payload));
                object.number("revision", revision);
            }
            ServerMessage::Grant { id, window, request } => {
                object.key(id, *window);
                object.number("request", request);
            }
        }
        object.close();
    }
}

fn write_welcome(object: &mut Object<'_>, welcome: &Welcome<'_>) {
    object.text("user", welcome.user.as_str());
    object.text("device", welcome.device.as_str());
    object.display("connection", welcome.connection);
    object.text("node", welcome.node);
    object.window("window", &welcome.window);
    object.number("server_time", welcome.server_time.0);
    object.number("heartbeat_ms", welcome.heartbeat_ms);
    object.number("max_in_flight", welcome.max_in_flight);
    if !welcome.link_schemes.is_empty() {
        object.list("link_schemes", welcome.link_schemes, |scheme, out| out.extend(["\"", scheme, "\""]));
    }
    let write = |(response, reference): &(AckResponse, Option<i64>), out: &mut String| response.message(*reference).write(out);
    object.list("features", &["dismissals", "request"], |feature, out| out.extend(["\"", feature, "\""]));
    object.list("dismissals", welcome.dismissals, write);
    object.list("acks", welcome.acks, write);
}

fn write_offer(object: &mut Object<'_>, offer: &Offer) {
    object.key(&offer.id, offer.window);
    object.word("scope", scope(offer.scope));
    object.number("offer", offer.offer);
    object.number("step", offer.step);
    object.number("steps", offer.steps);
    object.word("settle_on", settle_on(offer.settle_on));
    object.json("data", offer.data.as_ref());
    object.json("payload", Some(&offer.payload));
    object.number("priority", offer.priority);
    object.number("expires_in_ms", offer.expires_in.0);
    object.number("at", offer.at.0);
    if offer.revision > 0 {
        object.number("revision", offer.revision);
    }
    if offer.is_test {
        object.number("test", true);
    }
    if offer.is_requested {
        object.number("requested", true);
    }
    if offer.is_capped {
        object.number("capped", true);
    }
    if offer.follows_tags {
        object.number("follows_tags", true);
    }
    if let Some(round) = offer.round {
        object.text("round", &format!("{}.{}", round.campaign_number, round.number));
        round.repeats_after.into_iter().for_each(|span| object.number("repeats_after_ms", span.0));
    }
    if let Some(ends_in) = offer.ends_in {
        object.number("ends_in_ms", ends_in.0);
    }
    if let Some(variant) = &offer.variant {
        object.text("variant", variant.as_str());
    }
    match offer.resume {
        Some(Resume::Immediately) => object.word("resume", "immediately"),
        Some(Resume::AfterGrant) => object.word("resume", "after_grant"),
        None => {}
    }
}

fn write_timing(object: &mut Object<'_>, timing: &OfferTiming) {
    if timing.is_urgent {
        object.number("urgent", true);
    }
    if let Some(ttl_left) = timing.ttl_left {
        object.number("ttl_ms", ttl_left.0);
    }
    if timing.has_fixed_lifetime {
        object.number("fixed_lifetime", true);
    }
}

fn write_confirm(object: &mut Object<'_>, confirm: &Confirm, reference: Option<i64>) {
    object.key(&confirm.id, confirm.window);
    object.number("step", confirm.step);
    object.number("steps", confirm.steps);
    object.word("state", state(confirm.state));
    object.number("yours", confirm.yours);
    object.number("settled", confirm.state.is_settled());
    if let Some(stored) = confirm.stored {
        object.number("stored", stored);
    }
    object.number("at", confirm.at.0);
    object.reference(reference);
}

fn write_error(object: &mut Object<'_>, rejection: &Rejection) {
    object.word("code", rejection.code.name());
    object.text("message", &rejection.message);
    object.number("retry", rejection.code.meaning().retry);
    object.reference(rejection.reference);
    if let Some(id) = &rejection.id {
        object.text("id", id);
    }
    if let Some(window) = &rejection.window {
        object.text("window", window);
    }
}

fn write_bye(object: &mut Object<'_>, bye: &Bye) {
    object.word("code", bye.code.name());
    object.text("reason", bye.reason);
    object.number("reconnect", bye.code.meaning().reconnect);
    object.number("after_ms", bye.after_ms);
}

/// Returns a state's name in the client protocol and the HTTP API.
#[must_use]
pub(crate) fn state(state: State) -> &'static str {
    match state {
        State::Queued => "queued",
        State::Offered => "offered",
        State::Shown => "shown",
        State::InProgress => "in_progress",
        State::Completed => "completed",
        State::Dismissed => "dismissed",
        State::Expired => "expired",
        State::Withdrawn => "withdrawn",
        State::Dropped => "dropped",
    }
}

fn scope(scope: Scope) -> &'static str {
    match scope {
        Scope::User => "user",
        Scope::Device => "device",
    }
}

fn settle_on(settle_on: SettleOn) -> &'static str {
    match settle_on {
        SettleOn::Shown => "shown",
        SettleOn::Completed => "completed",
    }
}

fn withdraw_reason(reason: WithdrawReason) -> &'static str {
    match reason {
        WithdrawReason::Moved | WithdrawReason::QuotaFilled => "moved",
        WithdrawReason::DoneElsewhere => "done_elsewhere",
        WithdrawReason::Withdrawn => "withdrawn",
        WithdrawReason::Expired => "expired",
    }
}

#[cfg(test)]
mod tests;
