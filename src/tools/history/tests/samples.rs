//! A builder for short test histories. Entries are 10 ms apart unless a test inserts a wait.

use serde_json::{Value, json};

use crate::tools::history::record::{Entry, Event, Fault, Key, Leave, Publish, Run, Session, Targets, Transport};

/// The wall clock at the start of each sample. Ledger time at the n-th step is `WALL_MS + 10 * n`.
pub(crate) const WALL_MS: u64 = 1_000_000;
pub(crate) const STEP_US: u64 = 10_000;

/// The default delivery in all samples.
pub fn key() -> Key {
    Key::new("u", "x", "w")
}

pub(crate) fn payload() -> Value {
    json!({"for": "u", "named": "x"})
}

/// A history under construction.
#[derive(Clone)]
pub struct Sample {
    pub entries: Vec<Entry>,
    now: u64,
    targets: Targets,
}

impl Sample {
    /// Creates a history with a 100 ms lease and a 1 s request timeout.
    pub fn new(targets: Targets) -> Sample {
        let run = Event::Run(Run { wall_ms: WALL_MS, lease_ms: 100, request_timeout_ms: 1_000, ..Run::default() });
        Sample { entries: vec![Entry::at(0, run)], now: 0, targets }
    }

    /// Changes the run's settings.
    pub fn with(mut self, change: impl FnOnce(&mut Run)) -> Sample {
        if let Event::Run(run) = &mut self.entries[0].what {
            change(run);
        }
        self
    }

    pub fn then(mut self, what: Event) -> Sample {
        self.now += STEP_US;
        self.entries.push(Entry::at(self.now, what));
        self
    }

    /// Advances time by `steps` steps.
    pub fn wait(mut self, steps: u64) -> Sample {
        self.now += steps * STEP_US;
        self
    }

    /// Ledger time at the next entry.
    pub fn at(&self) -> u64 {
        WALL_MS + (self.now + STEP_US) / 1_000
    }

    pub fn publish(self, call: u64) -> Sample {
        let targets = self.targets;
        let publish = Publish { call, user: "u".to_owned(), id: "x".to_owned(), targets, payload: payload(), ..Publish::default() };
        self.then(Event::Publish(publish))
    }

    /// Publishes an engagement other than the default one.
    pub(crate) fn publish_other(self, call: u64, id: &str) -> Sample {
        self.then(Event::Publish(Publish { call, user: "u".to_owned(), id: id.to_owned(), payload: payload(), ..Publish::default() }))
    }

    /// Records a 201 response with its window.
    pub fn created(self, call: u64, key: Key, closes_at: u64) -> Sample {
        let state = Some("queued".to_owned());
        self.then(Event::Published { call, status: 201, key: Some(key), state, step: Some(0), closes_at: Some(closes_at) })
    }

    pub fn published(self, call: u64, status: u16, state: &str) -> Sample {
        let step = if state == "completed" { 2 } else { 0 };
        self.then(Event::Published { call, status, key: Some(key()), state: Some(state.to_owned()), step: Some(step), closes_at: None })
    }

    /// Records a hello and a welcome. Odd sessions are a phone on n1, and even sessions are a laptop on n2.
    pub fn hello(self, session: Session) -> Sample {
        self.hello_with(session, &[])
    }

    pub(crate) fn hello_with(self, session: Session, open: &[Key]) -> Sample {
        let (device, node) = if session % 2 == 1 { ("phone", "n1") } else { ("laptop", "n2") };
        let hello = Event::Hello {
            session,
            user: "u".to_owned(),
            device: device.to_owned(),
            node: node.to_owned(),
            visible: true,
            max_in_flight: 2,
            open: open.to_vec(),
            transport: Transport::Websocket,
        };
        self.then(hello).then(Event::Welcome { session, window: None })
    }

    /// Changes a session's transport to server-sent events.
    pub(crate) fn on_stream(mut self, of: Session) -> Sample {
        for entry in &mut self.entries {
            if let Event::Hello { session, transport, .. } = &mut entry.what
                && *session == of
            {
                *transport = Transport::Stream;
            }
        }
        self
    }

    pub fn offer(self, session: Session, step: u64) -> Sample {
        let at = self.at();
        self.offer_at(session, step, at)
    }

    pub(crate) fn offer_at(self, session: Session, step: u64, at: u64) -> Sample {
        let data = if step > 1 { json!({"step": step - 1}) } else { Value::Null };
        self.then(Event::Offer { session, key: key(), offer: 1, step, at, data, payload: payload() })
    }

    pub fn offer_of(self, session: Session, key: Key) -> Sample {
        let at = self.at();
        self.then(Event::Offer { session, key, offer: 1, step: 1, at, data: Value::Null, payload: payload() })
    }

    /// Records an offer with the given offer count.
    pub(crate) fn offer_number(self, session: Session, offer: u64) -> Sample {
        let at = self.at();
        self.then(Event::Offer { session, key: key(), offer, step: 1, at, data: Value::Null, payload: payload() })
    }

    /// Inserts an ack between the last hello and its welcome.
    pub(crate) fn ack_of_hello(mut self, step: u64) -> Sample {
        let welcome = self.entries.pop().expect("a welcome");
        let session = crate::tools::history::violation::session_of(&welcome.what).expect("a welcome");
        let ack = Event::Ack { session, key: key(), step: Some(step), data: json!({"step": step}), reference: None, data_step: 0 };
        self.then(ack).then(welcome.what)
    }

    /// Records the confirm for an ack in a hello.
    pub(crate) fn confirm_of_hello(self, session: Session, step: u64, state: &str) -> Sample {
        let (at, yours) = (self.at(), state == "completed");
        self.then(Event::Confirm { session, key: key(), step, state: state.to_owned(), yours, at, reference: None, stored: None })
    }

    pub fn dismiss(self, session: Session) -> Sample {
        self.then(Event::Ack { session, key: key(), step: None, data: Value::Null, reference: Some(99), data_step: 0 })
    }

    pub fn ack(self, session: Session, step: u64) -> Sample {
        let reference = Some(i64::try_from(step).expect("a small number"));
        self.then(Event::Ack { session, key: key(), step: Some(step), data: json!({"step": step}), reference, data_step: 0 })
    }

    pub fn confirm(self, session: Session, step: u64, state: &str) -> Sample {
        let (at, reference) = (self.at(), i64::try_from(step).ok());
        self.then(Event::Confirm {
            session,
            key: key(),
            step,
            state: state.to_owned(),
            yours: state == "completed",
            at,
            reference,
            stored: None,
        })
    }

    pub fn withdraw(self, session: Session, reason: &str) -> Sample {
        let at = self.at();
        self.then(Event::Withdraw { session, key: key(), reason: reason.to_owned(), at })
    }

    /// Records the confirm for a dismiss.
    pub fn dismissed(self, session: Session, state: &str) -> Sample {
        let at = self.at();
        self.then(Event::Confirm {
            session,
            key: key(),
            step: 0,
            state: state.to_owned(),
            yours: state == "dismissed",
            at,
            reference: Some(99),
            stored: None,
        })
    }

    pub fn taken_back(self, call: u64, state: &str) -> Sample {
        let (user, id) = ("u".to_owned(), "x".to_owned());
        self.then(Event::TakeBack { call, user: user.clone(), id: id.clone() }).then(Event::Withdrawn {
            call,
            user,
            id,
            state: state.to_owned(),
        })
    }

    pub(crate) fn gave_up(self, call: u64) -> Sample {
        self.then(Event::GaveUp { call, why: "503".to_owned() })
    }

    pub fn unanswered(self, call: u64) -> Sample {
        self.then(Event::Unanswered { call, why: "no answer".to_owned() })
    }

    pub fn refused(self, call: u64) -> Sample {
        self.then(Event::Refused { call, code: "buffer_full".to_owned() })
    }

    pub fn replica(self, node: &str, applied_index: u64, state_hash: &str) -> Sample {
        self.then(Event::Replica { node: node.to_owned(), shard: 3, applied_index, state_hash: state_hash.to_owned() })
    }

    /// Records an outcome for any key: `published`, or a settled state with its reason.
    pub fn feed(self, key: Key, outcome: &str, reason: Option<&str>) -> Sample {
        let (at, cursor) = (Some(self.at()), format!("c{}", self.entries.len()));
        let state = crate::tools::history::record::is_settled(outcome).then(|| outcome.to_owned());
        self.then(Event::Outcome { key, outcome: outcome.to_owned(), state, cursor, at, reason: reason.map(str::to_owned) })
    }

    /// Creates or edits a campaign with the default engagement ID.
    pub fn campaign(self, payload: Value) -> Sample {
        self.then(Event::Campaign { id: "x".to_owned(), payload })
    }

    pub fn counted(self, state: &str, users: u64) -> Sample {
        self.then(Event::Counted { id: "x".to_owned(), totals: [(state.to_owned(), users)].into() })
    }

    /// Merges `from` into the default user.
    pub fn merge(self, from: &str) -> Sample {
        self.then(Event::Merge { user: "u".to_owned(), from: from.to_owned() })
    }

    /// Reassigns all entries so far to another user ID.
    pub(crate) fn recorded_for(mut self, name: &str) -> Sample {
        for entry in &mut self.entries {
            match &mut entry.what {
                Event::Publish(publish) => publish.user = name.to_owned(),
                Event::Hello { user, .. } => *user = name.to_owned(),
                Event::Offer { key, .. } | Event::Ack { key, .. } | Event::Confirm { key, .. } => key.user = name.to_owned(),
                Event::Published { key: Some(key), .. } => key.user = name.to_owned(),
                _ => {}
            }
        }
        self
    }

    /// Records a complete export of the default engagement. Each response is a key, a state, a step and data.
    pub fn export(self, responses: &[(Key, &str, u64, Value)]) -> Sample {
        let started = self.then(Event::Export { id: "x".to_owned() });
        let lines = responses.iter().cloned().map(|(key, state, step, data)| Event::Response {
            key,
            state: state.to_owned(),
            step,
            data,
            late: false,
            attributes: None,
        });
        lines.fold(started, Sample::then).then(Event::Exported { id: "x".to_owned() })
    }

    pub(crate) fn hooked(self) -> Sample {
        self.then(Event::Hooked { hook: "crm".to_owned() })
    }

    pub fn received(self, cursor: &str) -> Sample {
        self.then(Event::Received { hook: "crm".to_owned(), cursor: cursor.to_owned() })
    }

    pub fn end(self, session: Session, leave: Leave) -> Sample {
        self.then(Event::End { session, leave })
    }

    pub fn fault(self, node: &str, kind: Fault) -> Sample {
        self.then(Event::Fault { node: node.to_owned(), kind })
    }

    pub fn outcome(self, state: Option<&str>, cursor: &str) -> Sample {
        let outcome = state.unwrap_or("published").to_owned();
        self.then(Event::Outcome {
            key: key(),
            outcome,
            state: state.map(str::to_owned),
            cursor: cursor.to_owned(),
            at: None,
            reason: None,
        })
    }

    /// A delivery that was published, offered to the phone, completed, and reported in the feed.
    pub fn whole() -> Sample {
        Sample::settled().outcome(None, "c1").outcome(Some("completed"), "c2")
    }

    /// Like [`Sample::whole`], before the feed is read.
    pub fn settled() -> Sample {
        Sample::held().ack(1, 1).confirm(1, 1, "in_progress").ack(1, 2).confirm(1, 2, "completed")
    }

    /// A delivery that was published and offered to the phone.
    pub fn held() -> Sample {
        Sample::held_after(&[])
    }

    /// Like [`Sample::held`], after these faults of the holder's node.
    pub(crate) fn held_after(faults: &[Fault]) -> Sample {
        let published = Sample::new(Targets::Active).publish(1).published(1, 201, "queued");
        faults.iter().fold(published, |sample, fault| sample.fault("n1", *fault)).hello(1).offer(1, 1)
    }

    /// Returns the violated rules in time order.
    pub fn broken(&self) -> Vec<&'static str> {
        crate::tools::history::check_history(&self.entries).violations.iter().map(|violation| violation.rule).collect()
    }
}
