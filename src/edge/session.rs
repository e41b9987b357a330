//! One greeted connection, as its edge knows it: what was written to it, what it waits for, and which owner speaks for it. Pure: time and owners come in, messages go
//! out; nothing is sent here.
//!
//! [`held`] is what it was told, [`pending`] what it asked, [`told`] what becomes of an owner's words, [`tending`] what becomes of time and of owners that change,
//! [`late`] what is left to say where the person got another id.

pub mod held;
mod late;
pub mod pending;
mod tending;
mod told;

use metrics::counter;
use std::time::{Duration, Instant};

use super::admission::{Admitted, HelloAcks};
use crate::ledger::campaign::tags::Tags;
use crate::ledger::model::command::{Ack, Attach, Departure, Key, Visibility};
use crate::ledger::model::ids::{ConnectionId, DeviceId, UserId};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ports::owners::Owner;
use crate::ports::session::{Attempt, DeviceMessage, ToOwner};
use crate::protocol::code::Code;
use crate::protocol::refusal::Refusal;
use crate::telemetry::names;

use held::HeldDeliveries;
use pending::Pending;

pub use tending::ShardObservation;
pub use told::TellContext;

/// See the head of the file.
#[derive(Debug)]
pub struct Session {
    user: UserId,
    device: DeviceId,
    connection: ConnectionId,
    max_in_flight: u16,
    /// What the token of the hello says of the person, and when it was made.
    tags: Tags,
    issued_at: u64,
    /// What the device said of itself last.
    visibility: Visibility,
    /// The hello, until it is answered.
    hello: Option<Box<Hello>>,
    /// Counts the attaches. What an owner says to an earlier one means nothing.
    attempt: u32,
    stage: Stage,
    /// Whom the last attach was asked of.
    asked: Option<Owner>,
    /// The last owner that spoke for it.
    vouched: Option<Owner>,
    /// Attaches in a row that came to nothing.
    tries: u32,
    /// When the client said hello, or a little later. It may have been long under way.
    opened_at: Instant,
    /// No owner speaks for it.
    is_astray: bool,
    /// Until when the client keeps what it holds meanwhile.
    kept_until: Option<Instant>,
    held: HeldDeliveries,
    pending: Pending,
    /// What is told follows on a later attach.
    is_resuming: bool,
    /// Ledger time, as it was last heard, and when that was.
    heard_at: (LedgerTime, Instant),
}

/// What is kept of a hello.
#[derive(Debug)]
struct Hello {
    acks: Vec<Ack>,
    open: Vec<Key>,
    revisions: Vec<u64>,
    answers: HelloAcks,
    came_at: Instant,
}

/// How the session stands with its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// No owner knows of it, or none that may be believed. To be attached then, or as soon as there is another owner.
    Adrift { retry_at: Instant },
    /// An owner was asked, and has not answered.
    Attaching { owner: Owner, since: Instant },
    /// This owner speaks for it.
    Attached(Owner),
    /// Over: nothing is said or heard any more.
    Ended,
    /// Over, because the person goes by another id: nothing is told any more, but what the client acks and dismisses counts.
    LedOn,
}

/// What a client says after its hello, with its own number for it.
#[derive(Debug)]
pub struct ClientRequest {
    pub said: DeviceMessage,
    pub reference: Option<i64>,
}

impl From<DeviceMessage> for ClientRequest {
    fn from(said: DeviceMessage) -> ClientRequest {
        ClientRequest { said, reference: None }
    }
}

/// What becomes of what a client said.
#[derive(Debug, Default)]
pub struct RequestOutcome {
    /// For this owner, now; where there is none, the next attach brings what needs an answer.
    pub to_owner: Option<(Owner, ToOwner)>,
    /// To be answered at once.
    pub refusals: Vec<Refusal>,
}

impl Session {
    /// Of a hello that was admitted; to be attached at once.
    #[must_use]
    pub fn new(admitted: Admitted, now: Instant) -> Session {
        let Admitted { user, attach, acks: answers, .. } = admitted;
        let Attach { device, connection, visibility, max_in_flight, acks, open, revisions, tags, issued_at, waited, .. } = attach;
        Session {
            user,
            device,
            connection,
            max_in_flight,
            tags,
            issued_at,
            visibility,
            hello: Some(Box::new(Hello { acks, open, revisions, answers, came_at: now })),
            attempt: 0,
            stage: Stage::Adrift { retry_at: now },
            asked: None,
            vouched: None,
            tries: 0,
            opened_at: now.checked_sub(Duration::from_millis(waited.0)).unwrap_or(now),
            is_astray: true,
            kept_until: None,
            held: HeldDeliveries::default(),
            pending: Pending::default(),
            is_resuming: false,
            heard_at: (LedgerTime(0), now),
        }
    }

    /// Whose it is.
    #[must_use]
    pub fn user(&self) -> &UserId {
        &self.user
    }

    /// Whether the hello is answered: until then, nothing else may be told.
    #[must_use]
    pub fn is_welcomed(&self) -> bool {
        self.hello.is_none()
    }

    /// Whether it waits for an owner.
    #[must_use]
    pub fn is_adrift(&self) -> bool {
        matches!(self.stage, Stage::Adrift { .. })
    }

    /// The owner that is asked, or speaks for it.
    fn owner(&self) -> Option<Owner> {
        match self.stage {
            Stage::Attaching { owner, .. } | Stage::Attached(owner) => Some(owner),
            Stage::Adrift { .. } | Stage::Ended | Stage::LedOn => None,
        }
    }

    fn is_over(&self) -> bool {
        matches!(self.stage, Stage::Ended | Stage::LedOn)
    }

    fn attempt(&self) -> Attempt {
        Attempt { connection: self.connection, number: self.attempt }
    }

    /// Whether what is said to this attempt is meant for it as it is now.
    #[must_use]
    pub fn is_current(&self, attempt: Attempt) -> bool {
        attempt == self.attempt() && self.owner().is_some()
    }

    /// Whether it is of this term that its owner must speak.
    #[must_use]
    pub fn is_of_term(&self, term: u64) -> bool {
        self.owner().is_some_and(|owner| owner.term == term)
    }

    /// Asks an owner: with the hello again while that is not answered; else with all that the client was told. What is not answered comes along.
    pub fn attach(&mut self, owner: Owner, now: Instant) -> ToOwner {
        self.attempt += 1;
        self.stage = Stage::Attaching { owner, since: now };
        self.asked = Some(owner);
        let attach = Attach {
            visibility: self.visibility,
            max_in_flight: self.max_in_flight,
            tags: self.tags.clone(),
            issued_at: self.issued_at,
            waited: Millis::from(now.saturating_duration_since(self.opened_at)),
            ..Attach::new(self.device.clone(), self.connection)
        };
        let (attach, greeting) = match &self.hello {
            Some(hello) => {
                let (acks, open, revisions) = (hello.acks.clone(), hello.open.clone(), hello.revisions.clone());
                (Attach { acks, open, revisions, ..attach }, "hello")
            }
            None => (self.pending.count_in(self.held.report(attach)), "again"),
        };
        counter!(names::SESSION_ATTACHES_TOTAL, "greeting" => greeting).increment(1);
        ToOwner::Attach { user: self.user.clone(), attempt: self.attempt(), attach: Box::new(attach), said: self.pending.said() }
    }

    /// Takes what the client said. At most `pending_max` of its questions wait for an answer.
    pub fn say(&mut self, heard: Vec<ClientRequest>, now: Instant, pending_max: usize) -> RequestOutcome {
        let mut spoken = RequestOutcome::default();
        if self.stage == Stage::Ended {
            return spoken;
        }
        let mut said = Vec::with_capacity(heard.len());
        for ClientRequest { said: one, reference } in heard {
            if let DeviceMessage::Visible(visibility) = one {
                self.visibility = visibility;
            }
            if one.number().is_none() {
                said.push(one);
                continue;
            }
            match self.pending.ask(one, reference, now, pending_max) {
                Ok(numbered) => said.push(numbered),
                Err(refused) => {
                    let refusal = too_much_waits().with_reference(reference);
                    spoken.refusals.push(match refused.key() {
                        Some(key) => refusal.with_key(&key.id, key.window),
                        None => refusal,
                    });
                }
            }
        }
        if let Some(owner) = self.owner().filter(|_| !said.is_empty()) {
            spoken.to_owner = Some((owner, ToOwner::Said { user: self.user.clone(), attempt: self.attempt(), said }));
        }
        spoken
    }

    /// The client has a newer token. What it says of the person, and when it was made, the owner learns by an attach.
    pub fn renew(&mut self, (tags, issued_at): (Tags, u64), now: Instant) {
        if tags == self.tags && issued_at == self.issued_at {
            return;
        }
        (self.tags, self.issued_at) = (tags, issued_at);
        if self.owner().is_some() {
            self.drift(now);
        }
    }

    /// The connection is over. Gives back whom to tell: the ledger may have it, as long as the owner that was asked last is the owner.
    pub fn close(&mut self, departure: Departure) -> Option<(Owner, ToOwner)> {
        if self.is_over() {
            return None;
        }
        self.stage = Stage::Ended;
        let gone = ToOwner::Gone { user: self.user.clone(), device: self.device.clone(), attempt: self.attempt(), departure };
        self.asked.map(|owner| (owner, gone))
    }

    /// The connection is over, and the owner knows.
    pub fn end(&mut self) {
        if !self.is_over() {
            self.stage = Stage::Ended;
        }
    }

    /// About what the owner would call the time.
    fn ledger_time(&self, now: Instant) -> LedgerTime {
        let (at, heard_at) = self.heard_at;
        at.plus(Millis::from(now.saturating_duration_since(heard_at)))
    }
}

fn too_much_waits() -> Refusal {
    Refusal::new(Code::RateLimited, "too much waits for this user; hint: send it again in a second")
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::{ClientRequest as Heard, RequestOutcome as Spoken};

#[cfg(test)]
mod tests;
