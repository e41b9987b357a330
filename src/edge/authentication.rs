//! Authenticates a hello by its token, and decides what each kind of token may do. Has no side effects.

use crate::ledger::model::command::{Attach, Greeting};
use crate::ledger::model::ids::{ConnectionId, DeviceId, UserId};
use crate::ledger::model::time::Millis;
use crate::protocol::client_message::ClientMessage;
use crate::protocol::code::Code;
use crate::protocol::hello::{Hello, HelloAck};
use crate::protocol::rejection::Rejection;
use crate::protocol::token::{Access, Claims, TokenError, Verifier};
use crate::session::edge::hello::{HelloAcks, VerifiedHello};

/// The connection and time at which a hello arrived.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HelloOrigin<'a> {
    pub connection: ConnectionId,
    /// Claims of the upgrade request's token, if any. A token in the hello takes precedence.
    pub bearer: Option<&'a Claims>,
    pub wall_ms: u64,
}

/// Authenticates a hello.
///
/// # Errors
/// The [`Rejection`] to send before the connection is closed.
pub(crate) fn authenticate(verifier: &Verifier, hello: Hello, origin: &HelloOrigin<'_>) -> Result<VerifiedHello, Rejection> {
    let claims = match (&hello.token, origin.bearer) {
        (Some(token), _) => verifier.verify(&token.0, origin.wall_ms).map_err(refusal)?,
        (None, Some(claims)) if claims.expires_at_ms <= origin.wall_ms => return Err(refusal(TokenError::Expired)),
        (None, Some(claims)) => claims.clone(),
        (None, None) => return Err(Rejection::new(Code::Unauthorized, "the token is missing; hint: include it in the hello")),
    };
    let device = device_for(&claims, hello.device)?;
    if hello.visitor_token.is_some() && claims.access.link_campaign().is_some() {
        return Err(Rejection::new(Code::Forbidden, "a link's token cannot merge a visitor"));
    }
    let mut acks = Vec::with_capacity(hello.acks.len() + hello.dismissals.len());
    let mut hello_acks = HelloAcks { dismissal_count: hello.dismissals.len(), ..HelloAcks::default() };
    for (index, HelloAck { ack, reference }) in hello.acks.into_iter().chain(hello.dismissals).enumerate() {
        hello_acks.references.push(reference);
        match ack {
            Ok(ack) => acks.push(ack),
            Err(refusal) => hello_acks.refused.push((index, refusal)),
        }
    }
    let attach = Attach {
        device,
        connection: origin.connection,
        visibility: hello.visibility,
        max_in_flight: hello.max_in_flight,
        acks,
        open: hello.open,
        greeting: Greeting::Hello,
        waited: Millis(0),
        tags: claims.tags,
        issued_at: claims.issued_at,
        revisions: hello.revisions,
        context: hello.context,
        is_visitor: claims.access.is_visitor(),
    };
    Ok(VerifiedHello {
        user: claims.user,
        attach,
        acks: hello_acks,
        expires_at_ms: claims.expires_at_ms,
        can_defer: hello.can_defer,
        access: claims.access,
        visitor: None,
    })
}

/// Returns the device that a client acts as: the one that it named, or the reserved device of its link.
///
/// # Errors
/// [`Code::Forbidden`] if the token may not use the named device.
pub(crate) fn device_for(claims: &Claims, named: DeviceId) -> Result<DeviceId, Rejection> {
    if let Some(campaign_number) = claims.access.link_campaign() {
        return Ok(DeviceId::of_link(campaign_number));
    }
    if named.link_campaign().is_some() {
        return Err(Rejection::new(Code::Forbidden, "this device ID is reserved for links; hint: use another one"));
    }
    if claims.device.as_ref().is_some_and(|allowed| *allowed != named) {
        return Err(Rejection::new(Code::Forbidden, "the token is for another device"));
    }
    Ok(named)
}

/// Checks that a client with this access may send the message.
///
/// # Errors
/// [`Code::Forbidden`], which rejects only this message.
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
pub(crate) fn permit(access: Access, message: &ClientMessage) -> Result<(), Rejection> {
    let is_allowed_for_links = match message {
        ClientMessage::Track { .. } | ClientMessage::Token(_) | ClientMessage::Seen(_) => false,
        ClientMessage::Hello(_)
        | ClientMessage::HelloWithUse(..)
        | ClientMessage::Used
        | ClientMessage::Ack { .. }
        | ClientMessage::Visible(_)
        | ClientMessage::Ping { .. }
        | ClientMessage::Defer(_)
        | ClientMessage::Request { .. } => true,
    };
    match access {
        Access::Link { .. } if !is_allowed_for_links => Err(message.refuse(Code::Forbidden, "a link's token does not allow this message")),
        Access::User | Access::Visitor | Access::Link { .. } => Ok(()),
    }
}

/// Checks that `claims` may replace the token of a client.
///
/// # Errors
/// [`Code::Forbidden`].
pub(crate) fn check_renewal(claims: &Claims, user: &UserId, device: &DeviceId, access: Access) -> Result<(), Rejection> {
    if claims.user != *user || claims.device.as_ref().is_some_and(|allowed| allowed != device) {
        return Err(Rejection::new(Code::Forbidden, "the token is for another user or device"));
    }
    if claims.access != access {
        return Err(Rejection::new(Code::Forbidden, "the token is of another kind than the one that it would replace"));
    }
    Ok(())
}

/// Converts a token error into a protocol `error`.
#[must_use]
pub(crate) fn refusal(error: TokenError) -> Rejection {
    let code = match error {
        TokenError::Expired => Code::TokenExpired,
        TokenError::NoKeyYet => Code::Unavailable,
        _ => Code::Unauthorized,
    };
    Rejection::new(code, error.to_string())
}
