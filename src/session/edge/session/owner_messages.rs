//! Handles an owner's messages: updates the held deliveries and produces client protocol messages.

use metrics::{counter, histogram};
use std::time::Instant;

use super::{Hello, Session, Stage, too_many_pending};
use crate::ledger::model::command::Key;
use crate::ledger::model::effect::{Action, CloseReason, Offer, OfferTiming};
use crate::ledger::model::reply::{AckReply, RequestReply};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::window::Window;
use crate::ledger::personalize;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::server_message::{AckResponse, Bye, ServerMessage, Welcome, respond_to_request};
use crate::session::edge::hello::HelloAcks;
use crate::session::edge::outbox::{Ending, Output};
use crate::session::edge::visitor_limits::VisitorLimit;
use crate::session::limits::Limits;
use crate::session::messages::{AttachRefused, Hold, Item};
use crate::telemetry::names;
use crate::telemetry::traces;

/// Edge-side values needed to build messages for the client.
#[derive(Clone, Copy, Debug)]
pub struct EdgeContext<'a> {
    /// The name of the node that holds the connection.
    pub node: &'a str,
    pub limits: &'a Limits,
    pub now: Instant,
}

impl Session {
    /// Handles the owner's items for the current attempt.
    pub fn take(&mut self, items: Vec<Item>, context: &EdgeContext<'_>, output: &mut Output) {
        let mut items = items.into_iter();
        while let Some(item) = items.next() {
            if self.owner().is_none() {
                break;
            }
            let timing = match items.as_slice().first() {
                Some(Item::Do(Action::OfferTiming(timing))) => *timing,
                _ => OfferTiming::default(),
            };
            self.handle_item(item, timing, context, output);
        }
        self.is_resuming = false;
    }

    /// Handles one item. `timing` applies if it is an offer.
    fn handle_item(&mut self, item: Item, timing: OfferTiming, context: &EdgeContext<'_>, output: &mut Output) {
        match item {
            Item::Welcome { window, at, acks } => {
                self.mark_attached();
                self.observe_time(at, context);
                // A second welcome would be a bug in the owner, and is ignored.
                match self.hello.take() {
                    Some(hello) if !hello.is_welcomed => self.handle_welcome(*hello, window, acks, context, output),
                    Some(_) if self.held.window != Some(window.id) => self.handle_action(&Action::Window(window), context, output),
                    Some(_) | None => {}
                }
            }
            Item::EarlyWelcome { window, at } => {
                if let Stage::Attaching { is_accepted_early, .. } = &mut self.stage {
                    *is_accepted_early = true;
                }
                if let Some(hello) = self.hello.as_mut().filter(|hello| !hello.is_welcomed) {
                    hello.is_welcomed = true;
                    let hello_acks = std::mem::take(&mut hello.hello_acks);
                    self.observe_time(at, context);
                    self.send_welcome(window, Vec::new(), hello_acks, context, output);
                    self.handle_action(&Action::CaughtUp, context, output);
                }
            }
            Item::Resumed => {
                self.mark_attached();
                self.is_resuming = true;
            }
            // The ledger may have accepted an earlier attempt. Ending the session here would never detach it.
            Item::Refused { why: AttachRefused::Overloaded, .. } if self.attempt > 1 => self.back_off(context.now),
            Item::Refused { why, acks } => self.handle_rejected_attach(why, acks, output),
            Item::NotNow => self.back_off(context.now),
            Item::Answer { number, reply } => self.handle_response(number, reply, context, output),
            Item::NotTaken { number } => self.handle_rejected_request(number, output),
            Item::Noted { key, step, hold } => self.held.noted(&key, step, hold),
            Item::Do(action) => match personalize::resolve(action) {
                Action::Offer(mut offer) => {
                    offer.resume = offer.resume.filter(|_| self.can_defer);
                    self.handle_offer(&offer, timing, context, output);
                }
                action => self.handle_action(&action, context, output),
            },
            Item::Notice { id, payload, at } => output.send(&ServerMessage::Notice { id: &id, payload: &payload, at }),
            // Only a user's token can be posted as a renewal.
            Item::NewToken(_) if self.is_visitor || self.is_link() => {}
            Item::NewToken(token) => {
                output.expires_at_ms = Some(token.expires_at_ms);
                self.renew((token.tags, token.issued_at), context.now);
            }
            Item::Visible(visibility) => self.visibility = self.visibility.followed_by(visibility),
            Item::Used => self.record_use(context.now),
            Item::Probe => output.needs_probe |= self.held.is_holding(),
            Item::Requested { number, reply } => self.handle_requested(number, reply, output),
            Item::FollowMerge(target) => self.follow_merge(target, context.now, output),
            Item::RevokeLink(revocation) => {
                // The session stays open until the connection ends, so that the owner is then told to detach it.
                if self.is_revoked_by(&revocation) {
                    output.end(Ending::bye(bye(CloseReason::SignedOut)));
                }
            }
        }
    }

    /// Records that the owner accepted the attach.
    fn mark_attached(&mut self) {
        if let Stage::Attaching { owner, .. } = self.stage {
            self.stage = Stage::Attached(owner);
            self.accepting_owner = Some(owner);
        }
        self.is_ownerless = false;
        self.lease_deadline = None;
        self.tries = 0;
    }

    fn observe_time(&mut self, at: LedgerTime, context: &EdgeContext<'_>) {
        self.last_ledger_time = (self.last_ledger_time.0.max(at), context.now);
    }

    fn handle_welcome(&mut self, hello: Hello, window: Window, acks: Vec<AckReply>, context: &EdgeContext<'_>, output: &mut Output) {
        self.held.open(hello.open, hello.revisions);
        for ack in &acks {
            if let AckReply::Confirm(confirm) = ack {
                self.held.confirmed(confirm, Hold::Kept);
                traces::confirmed(&self.user, confirm, context.now);
            }
        }
        self.send_welcome(window, acks, hello.hello_acks, context, output);
    }

    fn send_welcome(&mut self, window: Window, acks: Vec<AckReply>, hello_acks: HelloAcks, context: &EdgeContext<'_>, output: &mut Output) {
        self.held.window = Some(window.id);
        let (acks, dismissals) = hello_responses(acks, hello_acks);
        let welcome = Welcome {
            user: &self.user,
            device: &self.device,
            connection: self.connection,
            node: context.node,
            window,
            server_time: self.last_ledger_time.0,
            heartbeat_ms: context.limits.heartbeat_ms,
            max_in_flight: self.max_in_flight,
            acks: &acks,
            dismissals: &dismissals,
            link_schemes: &context.limits.link_schemes,
        };
        output.send(&ServerMessage::Welcome(welcome));
    }

    fn handle_rejected_attach(&mut self, why: AttachRefused, acks: Vec<AckReply>, output: &mut Output) {
        if let Some(hello) = self.hello.take() {
            // The hello's acks are applied only in these two cases.
            if matches!(why, AttachRefused::TooManyDevices | AttachRefused::Merged) {
                let (acks, dismissals) = hello_responses(acks, hello.hello_acks);
                for (response, reference) in acks.into_iter().chain(dismissals) {
                    output.send(&response.message(reference));
                }
            }
        }
        self.stage = if why == AttachRefused::Merged { Stage::Merged } else { Stage::Ended };
        let limited = |limit: &'static str, refusal: Rejection| {
            counter!(names::LIMITED_TOTAL, "limit" => limit).increment(1);
            Ending::refused(&refusal)
        };
        output.end(match why {
            AttachRefused::TooManyDevices => {
                let refusal = Rejection::new(Code::TooManyConnections, "this user has reached the connection limit");
                limited("connections_per_user", refusal)
            }
            AttachRefused::Full if self.is_visitor => Ending::bye(VisitorLimit::Ledger.turn_away()),
            AttachRefused::Full => limited("ledger_bytes_per_shard", Rejection::new(Code::Unavailable, "the user's shard is full")),
            AttachRefused::Overloaded => limited("user_queue", too_many_pending()),
            AttachRefused::Replaced => Ending::bye(bye(CloseReason::Replaced)),
            AttachRefused::Merged => Ending::bye(bye(CloseReason::Merged)),
            // Clients also look for "signed out" in these messages.
            AttachRefused::SignedOut if self.issued_at == 0 => Ending::refused(&Rejection::new(
                Code::Unauthorized,
                "the user signed out, and this token has no valid iat to show that it is newer; hint: set iat to the time of signing, and check the issuer's clock",
            )),
            AttachRefused::SignedOut => Ending::refused(&Rejection::new(
                Code::Unauthorized,
                "the user signed out after this token was issued; hint: get a new token",
            )),
            AttachRefused::Late => {
                Ending::refused(&Rejection::new(Code::Unavailable, "the device reconnected while this hello was delayed"))
            }
        });
    }

    fn handle_response(&mut self, number: u64, reply: AckReply, context: &EdgeContext<'_>, output: &mut Output) {
        let request = self.pending.answered(number);
        if let AckReply::Confirm(confirm) = &reply {
            self.observe_time(confirm.at, context);
            // A dismiss that does not settle the delivery snoozes it, so no device holds it.
            let hold = if request.as_ref().is_some_and(|request| request.is_dismiss()) { Hold::Over } else { Hold::Kept };
            self.held.confirmed(confirm, hold);
            // The attach in flight lists the delivery as open, and restores the holder if the snooze ends first.
            if self.is_attaching() && hold == Hold::Over && !confirm.state.is_settled() {
                self.detach(context.now);
            }
        }
        // The request has timed out. The client got `unavailable` and will resend it.
        let Some(request) = request else { return };
        if let AckReply::Confirm(confirm) = &reply {
            traces::confirmed(&self.user, confirm, request.taken_at);
        }
        let mut response = AckResponse::from(reply);
        response.refer_to(request.reference);
        count_response(&response);
        output.send(&response.message(request.reference));
        histogram!(names::ACK_SECONDS).record(context.now.saturating_duration_since(request.taken_at).as_secs_f64());
    }

    fn handle_requested(&mut self, number: u64, reply: RequestReply, output: &mut Output) {
        // A request that is no longer pending has timed out.
        let Some(request) = self.pending.answered(number) else { return };
        if let Some(id) = request.campaign() {
            respond_to_request(id, reply, request.reference, |message| output.send(message));
        }
    }

    fn handle_rejected_request(&mut self, number: u64, output: &mut Output) {
        let Some(request) = self.pending.answered(number) else { return };
        let refusal = request.identify(too_many_pending());
        counter!(names::LIMITED_TOTAL, "limit" => "user_queue").increment(1);
        if request.campaign().is_none() {
            counter!(names::ACKS_TOTAL, "result" => refusal.code.name()).increment(1);
        }
        output.send(&ServerMessage::Error(&refusal));
    }

    fn handle_offer(&mut self, offer: &Offer, timing: OfferTiming, context: &EdgeContext<'_>, output: &mut Output) {
        self.observe_time(offer.at, context);
        if !self.held.offered(offer) {
            counter!(names::SESSION_DROPPED_TOTAL, "reason" => "offered").increment(1);
            return;
        }
        counter!(names::OFFERS_TOTAL).increment(1);
        traces::offered(&self.user, offer);
        output.send(&ServerMessage::TimedOffer(offer, timing));
    }

    fn handle_action(&mut self, action: &Action, context: &EdgeContext<'_>, output: &mut Output) {
        match action {
            // `handle_item` sends these two as one message.
            Action::Offer(_) | Action::OfferTiming(_) => {}
            Action::Progress { id, window, step, data } => {
                self.held.progressed(&Key { id: id.clone(), window: *window }, *step);
                output.send(&ServerMessage::Progress { id, window: *window, step: *step, data: data.as_ref() });
            }
            Action::Withdraw { id, window, reason, at } => {
                self.observe_time(*at, context);
                let was_held = self.held.withdrawn(&Key { id: id.clone(), window: *window });
                // The re-attach listed this delivery, but an earlier ack has since been confirmed, so the client
                // already knows.
                if self.is_resuming && !was_held {
                    return;
                }
                output.send(&ServerMessage::Withdraw { id, window: *window, reason: *reason, at: *at });
            }
            Action::Update { id, window, payload, revision } => {
                if self.held.updated(&Key { id: id.clone(), window: *window }, *revision) {
                    output.send(&ServerMessage::Update { id, window: *window, payload, revision: *revision });
                }
            }
            Action::PersonalUpdate { .. } => self.handle_action(&personalize::resolve(action.clone()), context, output),
            Action::Grant { id, window, request } => output.send(&ServerMessage::Grant { id, window: *window, request: *request }),
            Action::ReportUse => output.send(&ServerMessage::ReportUse),
            Action::Window(window) => {
                self.held.window = Some(window.id);
                output.send(&ServerMessage::Window(*window));
            }
            Action::CaughtUp => {
                if !std::mem::replace(&mut self.held.is_caught_up, true) {
                    output.send(&ServerMessage::CaughtUp);
                }
            }
            // The response to the next attach names the merge target.
            Action::Close(CloseReason::Merged) if self.is_link() => self.detach(context.now),
            Action::Close(reason) => {
                self.stage = if *reason == CloseReason::Merged { Stage::Merged } else { Stage::Ended };
                output.end(Ending::bye(bye(*reason)));
            }
        }
    }
}

/// Responses, each with the client's `ref`.
type Responses = Vec<(AckResponse, Option<i64>)>;

/// Merges the ledger's replies with the entries that the edge rejected, in the order of the hello. Returns the responses
/// to the acks and those to the dismissals.
fn hello_responses(replies: Vec<AckReply>, hello_acks: HelloAcks) -> (Responses, Responses) {
    let mut responses: Vec<AckResponse> = replies.into_iter().map(AckResponse::from).collect();
    for (index, refusal) in hello_acks.refused {
        responses.insert(index.min(responses.len()), AckResponse::Error(refusal));
    }
    responses.iter().for_each(count_response);
    let ack_count = hello_acks.references.len() - hello_acks.dismissal_count;
    let mut acks: Responses = responses.into_iter().zip(hello_acks.references).collect();
    acks.iter_mut().for_each(|(response, reference)| response.refer_to(*reference));
    let dismissals = acks.split_off(ack_count.min(acks.len()));
    (acks, dismissals)
}

fn count_response(response: &AckResponse) {
    let result = if let AckResponse::Error(refusal) = response { refusal.code.name() } else { "confirm" };
    counter!(names::ACKS_TOTAL, "result" => result).increment(1);
}

/// The words "signed out" and "forgotten" are part of the protocol. Clients delete drafts if a reason has one.
fn bye(reason: CloseReason) -> Bye {
    match reason {
        CloseReason::Replaced => Bye { code: Code::Replaced, reason: "replaced by another connection from this device", after_ms: 0 },
        CloseReason::SignedOut => Bye { code: Code::Unauthorized, reason: "the user signed out", after_ms: 0 },
        CloseReason::Merged => {
            Bye { code: Code::Merged, reason: "the user was merged into another ID; hint: get a token for that ID", after_ms: 0 }
        }
        CloseReason::Forgotten => Bye { code: Code::Forbidden, reason: "the user was forgotten", after_ms: 0 },
    }
}
