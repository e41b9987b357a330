//! Turns requests from edges and callers into commands, or rejects them if the queue is full.

use metrics::counter;

use super::User;
use crate::clock;
use crate::ledger::model::command::{Defer, Departure, Greeting, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId};
use crate::ledger::model::reply::{EndState, Reply, State};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::{NoticeOutcome, Reason};
use crate::ledger::{Applied, Command};
use crate::owner::attached::{AttachedConnection, not_now};
use crate::owner::work::Step;
use crate::owner::work::{AttachNotice, AttachRequest, Call, Notice, Poster, ReplyTo, Work};
use crate::ports::calls::CallError;
use crate::ports::peers::NodeId;
use crate::ports::session::{AttachRefused, Attempt, DeviceMessage, Item};
use crate::telemetry::names;

impl User {
    pub(super) fn attach(&mut self, arrival: AttachRequest) {
        let attempt = Attempt { connection: arrival.attach.connection, number: arrival.attempt };
        // The shard may have been lost since the request arrived.
        if self.shared.terms.of(self.mailbox.shard) != Some(arrival.term) {
            let _ = arrival.sender.deliver(not_now(attempt, self.mailbox.shard, arrival.term));
            return;
        }
        if !self.attached.add(AttachedConnection::new(self.mailbox.shard, &arrival)) {
            return;
        }
        let AttachRequest { attach, said, .. } = arrival;
        let word = if attach.greeting == Greeting::Hello { AttachNotice::Welcome } else { AttachNotice::Resumed };
        let free_slots = self.shared.limits.user_queue_max.saturating_sub(self.queue.len());
        let command = Command::Attach { user: self.user.clone(), attach };
        let attach = Work { command, asker: ReplyTo::Attach { attempt, word } };
        match word {
            AttachNotice::Welcome if free_slots == 0 => {
                self.tell_one(attempt, Item::Refused { why: AttachRefused::Overloaded, acks: Vec::new() })
            }
            AttachNotice::Welcome => {
                self.queue.push_back(attach);
                self.said(attempt, said);
            }
            AttachNotice::Resumed if free_slots <= said.len() => self.send_back(attempt.connection),
            AttachNotice::Resumed => {
                // Apply the client's acks first, so that it is not offered deliveries that it has finished.
                self.said(attempt, said);
                self.queue.push_back(attach);
            }
        }
    }

    pub(super) fn said(&mut self, attempt: Attempt, said: Vec<DeviceMessage>) {
        let Some(attached) = self.attached.of_attempt(attempt) else { return };
        let (device, by) = (attached.device.clone(), attached.by());
        let mut step = Step::default();
        for said in said {
            match said {
                DeviceMessage::Visible(visibility) => self.show(attempt.connection, visibility),
                DeviceMessage::Seen(id) => self.seen(&device, id),
                DeviceMessage::Defer(defer) => self.defer(&device, attempt.connection, defer),
                asked => {
                    let (Some(number), Some(command)) = (asked.number(), asked.command(self.user.clone(), by.clone())) else { continue };
                    let asker = ReplyTo::Device { attempt, device: device.clone(), number };
                    self.ask(&mut step, Work { command, asker });
                }
            }
        }
        self.send_step(step);
    }

    /// Queues an ack or dismiss, or rejects it if the queue is full.
    fn ask(&mut self, step: &mut Step, work: Work) {
        match work.asker {
            ReplyTo::Device { attempt, number, .. } if self.queue_is_full() => step.tell(attempt.connection, Item::NotTaken { number }),
            _ => self.queue.push_back(work),
        }
    }

    /// Queues a request to defer or resume. If the queue is full, the client gets no grant and repeats the request.
    fn defer(&mut self, device: &DeviceId, connection: ConnectionId, defer: Defer) {
        if self.queue_is_full() {
            counter!(names::LIMITED_TOTAL, "limit" => "user_queue").increment(1);
            return;
        }
        let command = Command::Defer { user: self.user.clone(), device: device.clone(), connection, defer };
        self.queue.push_back(Work { command, asker: ReplyTo::Nobody });
    }

    fn show(&mut self, connection: ConnectionId, visibility: Visibility) {
        if self.attached.show(connection, visibility) {
            self.tell_visible(connection, 0);
        } else {
            // This change waits for the previous one, and must not wait long.
            self.shared.propose.flush_quiet(&self.user);
        }
    }

    /// Detaches a connection in the ledger even if this actor does not have it. The actor may be new, or may have asked
    /// the edge to re-attach.
    pub(super) fn gone(&mut self, device: DeviceId, attempt: Attempt, departure: Departure) {
        if let Some(attached) = self.attached.remove(attempt.connection) {
            attached.leave();
        }
        self.tell_gone(device, attempt.connection, departure, 0);
    }

    /// Marks all connections on `node` as lost after its link broke.
    pub(super) fn edge_lost(&mut self, node: NodeId) {
        for attached in self.attached.take_of(node) {
            self.tell_gone(attached.device.clone(), attached.connection, Departure::Lost, 0);
            attached.leave();
        }
    }

    /// Handles loss of the shard. Edges re-attach to the next owner without being asked, and queued calls fail.
    pub(super) fn disowned(&mut self) {
        self.attached.take().into_iter().for_each(AttachedConnection::leave);
        for Work { asker, .. } in std::mem::take(&mut self.queue) {
            if let ReplyTo::Call { answer, .. } = asker {
                // The caller may be gone.
                let _ = answer.send(Err(CallError::Unavailable));
            }
        }
        self.epoch += 1;
        (self.in_flight, self.urgent_left, self.retries) = (0, 0, 0);
        self.unsent_reattaches = Vec::new();
    }

    pub(super) fn call(&mut self, call: Call) {
        let Call { command, answer } = call;
        if self.queue_is_full() {
            // The caller may be gone.
            let _ = answer.send(Err(CallError::Overloaded));
            return;
        }
        if mutant!(WithdrawBeforeCommit) && matches!(command, Command::Withdraw { .. }) {
            let ended = EndState { state: State::Withdrawn, reason: Some(Reason::Publisher), step: 0 };
            let _ = answer.send(Ok(Applied { at: self.last_at, reply: Reply::Withdraw(Some(ended)), effects: Vec::new() }));
            return self.queue.push_back(Work { command, asker: ReplyTo::Nobody });
        }
        let device = match &command {
            Command::Ack { by, ack, .. } => Some(Poster { device: by.device.clone(), is_dismiss: ack.is_dismiss }),
            Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } => {
                Some(Poster { device: by.device.clone(), is_dismiss: true })
            }
            _ => None,
        };
        self.queue.push_back(Work { command, asker: ReplyTo::Call { device, answer } });
    }

    pub(super) fn posted(&mut self, device: &DeviceId, said: Vec<DeviceMessage>) {
        let attempt = self.attached.of_device(device).map(AttachedConnection::attempt);
        for said in said {
            match (said, attempt) {
                (DeviceMessage::Visible(visibility), Some(attempt)) => {
                    self.show(attempt.connection, visibility);
                    // The edge includes the visibility in every later attach.
                    self.tell_one(attempt, Item::Visible(visibility));
                }
                (DeviceMessage::Defer(defer), Some(attempt)) => self.defer(device, attempt.connection, defer),
                (DeviceMessage::Seen(id), _) => self.seen(device, id),
                // Posted acks arrive as calls instead.
                _ => {}
            }
        }
    }

    pub(super) fn renew(&mut self, device: &DeviceId, item: Item) {
        if let Some(attempt) = self.attached.of_device(device).map(AttachedConnection::attempt) {
            self.tell_one(attempt, item);
        }
    }

    pub(super) fn notice(&mut self, notice: Notice) {
        let Notice { id, payload, targets, answer } = notice;
        let targets = self.attached.targets(targets);
        if targets.is_empty() && !self.attached.is_empty() {
            // All connections are still attaching, so a retry will succeed shortly.
            self.shared.propose.flush_quiet(&self.user);
            let _ = answer.send(Err(CallError::Unavailable));
            return;
        }
        let at = LedgerTime(self.last_at.0.max(clock::cluster_ms()));
        let mut step = Step::default();
        for connection in &targets {
            step.tell(*connection, Item::Notice { id: id.clone(), payload: payload.clone(), at });
        }
        self.send_step(step);
        let mut device_count = 0;
        for connection in targets {
            // A connection that was dropped by this send did not get the notice.
            let Some(attached) = self.attached.get(connection) else { continue };
            let device = attached.device.clone();
            device_count += 1;
            counter!(names::NOTICES_SENT_TOTAL).increment(1);
            self.notices.sent(id.clone(), device.clone());
            self.report(id.clone(), device, NoticeOutcome::Sent);
        }
        let _ = answer.send(Ok(device_count));
    }

    fn seen(&mut self, device: &DeviceId, id: EngagementId) {
        if self.notices.seen(&id, device) {
            counter!(names::NOTICES_SEEN_TOTAL).increment(1);
            self.report(id, device.clone(), NoticeOutcome::Seen);
        }
    }

    /// Records a notice outcome in the outcome feed. Skipped if the queue is full.
    fn report(&mut self, id: EngagementId, device: DeviceId, outcome: NoticeOutcome) {
        if !self.queue_is_full() {
            let command = Command::Notice { user: self.user.clone(), id, device: Some(device), outcome };
            self.queue.push_back(Work { command, asker: ReplyTo::Nobody });
        }
    }
}
