//! Turns requests from edges and callers into commands, or rejects them if the queue is full.

use std::collections::VecDeque;

use metrics::counter;

use super::User;
use crate::interfaces::calls::CallError;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::command::{Defer, Departure, Greeting, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId};
use crate::ledger::model::reply::{EndState, Reply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::{NoticeOutcome, Reason};
use crate::ledger::{Applied, Command};
use crate::session::messages::{AttachRefused, Attempt, DeviceMessage, Item, LinkRevocation};
use crate::session::owner::attached::{AttachedConnection, reattach_request};
use crate::session::owner::work::StepOutput;
use crate::session::owner::work::{AttachRequest, AttachResponse, Call, CampaignRequest, Notice, PostingDevice, QueuedCommand, ReplyTo};
use crate::telemetry::names;
use crate::util::clock;

impl User {
    pub(super) fn handle_attach(&mut self, request: AttachRequest) {
        let attempt = Attempt { connection: request.attach.connection, number: request.attempt };
        // The shard may have been lost since the request arrived.
        if self.shared.terms.of(self.mailbox.shard) != Some(request.term) {
            let _ = request.sender.deliver(reattach_request(attempt, self.mailbox.shard, request.term));
            return;
        }
        if !self.attached.add(AttachedConnection::new(self.mailbox.shard, &request)) {
            return;
        }
        let AttachRequest { attach, mut messages, .. } = request;
        let idle = messages.iter().find_map(DeviceMessage::idle);
        messages.retain(|message| message.idle().is_none());
        let response = if attach.greeting == Greeting::Hello { AttachResponse::Welcome } else { AttachResponse::Resumed };
        let free_slots = self.shared.limits.user_queue_max.saturating_sub(self.queue.len());
        let command = match idle {
            Some(idle) => Command::AttachWithUse { user: self.user.clone(), attach, idle },
            None => Command::Attach { user: self.user.clone(), attach },
        };
        let attach = QueuedCommand { command, reply_to: ReplyTo::Attach { attempt, response } };
        match response {
            AttachResponse::Welcome if free_slots == 0 => {
                self.send_item(attempt, Item::Refused { why: AttachRefused::Overloaded, acks: Vec::new() })
            }
            AttachResponse::Welcome => {
                self.queue.push_back(attach);
                self.handle_messages(attempt, messages);
            }
            AttachResponse::Resumed if free_slots <= messages.len() => self.request_reattach(attempt.connection),
            AttachResponse::Resumed => {
                // Apply the client's acks first, so that it is not offered deliveries that it has finished. A request
                // needs the attached connection.
                let (requests, acks): (Vec<_>, Vec<_>) = messages.into_iter().partition(DeviceMessage::is_request);
                self.handle_messages(attempt, acks);
                self.queue.push_back(attach);
                self.handle_messages(attempt, requests);
            }
        }
    }

    pub(super) fn handle_messages(&mut self, attempt: Attempt, messages: Vec<DeviceMessage>) {
        let Some(attached) = self.attached.of_attempt(attempt) else { return };
        let (device, by) = (attached.device.clone(), attached.by());
        let mut output = StepOutput::default();
        for message in messages {
            match message {
                DeviceMessage::Visible(visibility) => self.set_visibility(attempt.connection, visibility),
                DeviceMessage::Used => self.queue_use(attempt),
                DeviceMessage::Seen(id) => self.handle_seen(&device, id),
                DeviceMessage::Defer(defer) => self.queue_defer(&device, attempt.connection, defer),
                DeviceMessage::Request { id, number } => self.queue_request(&mut output, CampaignRequest { attempt, number, id, tries: 0 }),
                request => {
                    let (Some(number), Some(command)) = (request.number(), request.command(self.user.clone(), by.clone())) else {
                        continue;
                    };
                    let reply_to = ReplyTo::Device { attempt, device: device.clone(), number };
                    self.queue_or_reject(&mut output, QueuedCommand { command, reply_to });
                }
            }
        }
        self.send_output(output);
    }

    /// Queues an ack or dismiss, or rejects it if the queue is full.
    fn queue_or_reject(&mut self, output: &mut StepOutput, queued: QueuedCommand) {
        match queued.reply_to {
            ReplyTo::Device { attempt, number, .. } if self.queue_is_full() => output.send(attempt.connection, Item::NotTaken { number }),
            _ => self.queue.push_back(queued),
        }
    }

    /// Queues a request to defer or resume. If the queue is full, the client gets no grant and repeats the request.
    fn queue_defer(&mut self, device: &DeviceId, connection: ConnectionId, defer: Defer) {
        if self.queue_is_full() {
            counter!(names::LIMITED_TOTAL, "limit" => "user_queue").increment(1);
            return;
        }
        let command = Command::Defer { user: self.user.clone(), device: device.clone(), connection, defer };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Nobody });
    }

    /// Queues a use. It has the latest visibility, because that change may still wait for an earlier one.
    fn queue_use(&mut self, attempt: Attempt) {
        let connection = attempt.connection;
        self.attached.mark_used(connection);
        if self.queue_is_full() {
            return self.request_reattach(connection);
        }
        let Some(attached) = self.attached.get(connection) else { return };
        let command =
            Command::Used { user: self.user.clone(), device: attached.device.clone(), connection, visibility: attached.visibility };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Used(attempt) });
    }

    fn set_visibility(&mut self, connection: ConnectionId, visibility: Visibility) {
        if self.attached.show(connection, visibility) {
            self.queue_visibility(connection, 0);
        } else {
            // This change waits for the previous one, and must not wait long.
            self.shared.propose.flush_quiet(&self.user);
        }
    }

    /// Detaches a connection in the ledger even if this actor does not have it. The actor may be new, or may have asked
    /// the edge to re-attach.
    pub(super) fn handle_detach(&mut self, device: DeviceId, attempt: Attempt, departure: Departure) {
        // A release may still wait for an earlier change. Without it, the device would get a grace period.
        if self
            .attached
            .get(attempt.connection)
            .is_some_and(|attached| attached.has_visibility_in_flight && attached.visibility == Visibility::Released)
        {
            self.queue_visibility(attempt.connection, 0);
        }
        if let Some(attached) = self.attached.remove(attempt.connection) {
            attached.leave();
        }
        self.queue_detach(device, attempt.connection, departure, 0);
    }

    /// Marks all connections on `node` as lost after its link broke.
    pub(super) fn handle_edge_lost(&mut self, node: NodeId) {
        for attached in self.attached.take_of(node) {
            self.queue_detach(attached.device.clone(), attached.connection, Departure::Lost, 0);
            attached.leave();
        }
    }

    /// Handles loss of the shard. Edges re-attach to the next owner without being asked, and queued calls fail.
    pub(super) fn handle_shard_lost(&mut self) {
        self.attached.take().into_iter().for_each(AttachedConnection::leave);
        self.reject_queued_calls();
        self.queue = VecDeque::new();
        self.epoch += 1;
        (self.in_flight, self.non_quiet_results_left, self.retries) = (0, 0, 0);
        self.unsent_reattaches = Vec::new();
    }

    /// Fails the commands of callers that have not been proposed yet. Other commands stay queued.
    pub(super) fn reject_queued_calls(&mut self) {
        for queued in std::mem::take(&mut self.queue) {
            if let ReplyTo::Call { responder, .. } = queued.reply_to {
                // The caller may be gone.
                let _ = responder.send(Err(CallError::Unavailable));
            } else {
                self.queue.push_back(queued);
            }
        }
    }

    pub(super) fn handle_call(&mut self, call: Call) {
        let Call { command, responder } = call;
        if self.queue_is_full() {
            // The caller may be gone.
            let _ = responder.send(Err(CallError::Overloaded));
            return;
        }
        if mutant!(WithdrawBeforeCommit) && matches!(command, Command::Withdraw { .. }) {
            let ended = EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step: 0 };
            let _ = responder.send(Ok(Applied { at: self.last_at, reply: Reply::Withdraw(Some(ended)), effects: Vec::new() }));
            return self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Nobody });
        }
        let device = match &command {
            Command::Ack { by, ack, .. } => Some(PostingDevice { device: by.device.clone(), is_dismiss: ack.is_dismiss }),
            Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } => {
                Some(PostingDevice { device: by.device.clone(), is_dismiss: true })
            }
            _ => None,
        };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Call { device, responder } });
    }

    pub(super) fn handle_posted(&mut self, device: &DeviceId, messages: Vec<DeviceMessage>) {
        let attempt = self.attached.of_device(device).map(AttachedConnection::attempt);
        for message in messages {
            match (message, attempt) {
                (DeviceMessage::Visible(visibility), Some(attempt)) => {
                    self.set_visibility(attempt.connection, visibility);
                    // The edge includes the visibility in every later attach.
                    self.send_item(attempt, Item::Visible(visibility));
                }
                (DeviceMessage::Used, Some(attempt)) => {
                    self.send_item(attempt, Item::Used);
                    self.queue_use(attempt);
                }
                (DeviceMessage::Defer(defer), Some(attempt)) => self.queue_defer(device, attempt.connection, defer),
                (DeviceMessage::Seen(id), _) => self.handle_seen(device, id),
                // Posted acks arrive as calls instead.
                _ => {}
            }
        }
    }

    pub(super) fn handle_renewal(&mut self, device: &DeviceId, item: Item) {
        if let Some(attempt) = self.attached.of_device(device).map(AttachedConnection::attempt) {
            self.send_item(attempt, item);
        }
    }

    pub(super) fn handle_link_revocation(&mut self, revocation: &LinkRevocation) {
        let mut output = StepOutput::default();
        self.attached.links().for_each(|connection| output.send(connection, Item::RevokeLink(revocation.clone())));
        self.send_output(output);
    }

    pub(super) fn handle_notice(&mut self, notice: Notice) {
        let Notice { id, payload, targets, responder } = notice;
        let targets = self.attached.targets(targets);
        if targets.is_empty() && self.attached.len() > self.attached.links().count() {
            // All connections are still attaching, so a retry will succeed shortly.
            self.shared.propose.flush_quiet(&self.user);
            let _ = responder.send(Err(CallError::Unavailable));
            return;
        }
        let at = LedgerTime(self.last_at.0.max(clock::cluster_ms()));
        let mut output = StepOutput::default();
        for connection in &targets {
            output.send(*connection, Item::Notice { id: id.clone(), payload: payload.clone(), at });
        }
        self.send_output(output);
        let mut device_count = 0;
        for connection in targets {
            // A connection that was dropped by this send did not get the notice.
            let Some(attached) = self.attached.get(connection) else { continue };
            let device = attached.device.clone();
            device_count += 1;
            counter!(names::NOTICES_SENT_TOTAL).increment(1);
            self.notices.sent(id.clone(), device.clone());
            self.record_notice_outcome(id.clone(), device, NoticeOutcome::Sent);
        }
        let _ = responder.send(Ok(device_count));
    }

    fn handle_seen(&mut self, device: &DeviceId, id: EngagementId) {
        if self.notices.seen(&id, device) {
            counter!(names::NOTICES_SEEN_TOTAL).increment(1);
            self.record_notice_outcome(id, device.clone(), NoticeOutcome::Seen);
        }
    }

    /// Records a notice outcome in the outcome feed. Skipped if the queue is full.
    fn record_notice_outcome(&mut self, id: EngagementId, device: DeviceId, outcome: NoticeOutcome) {
        if !self.queue_is_full() {
            let command = Command::Notice { user: self.user.clone(), id, device: Some(device), outcome };
            self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Nobody });
        }
    }
}
