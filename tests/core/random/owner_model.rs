//! A model of an owner for the failover tests. It commits commands, but sends the resulting messages late or never. The
//! guarantees are asserted after each step.

use engage::ledger::model::command::{Attach, By, Departure, Greeting, Visibility};
use engage::ledger::model::effect::Action;
use engage::ledger::model::ids::{ConnectionId, EdgeId, UserId, WindowId};
use engage::ledger::model::reply::{AckReply, AttachReply, PublishReply};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use engage::ledger::{Applied, Command, Ledger, Reply};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::random::edge_model::{Connection, DeliveryKey, Edges, Message, Progress, device_number, key_of};
use crate::random::properties::{device_id, engagement, number, settings};

/// A ledger, the owner's unsent messages, and the edges.
pub struct World {
    ledger: Ledger,
    /// The time on the edges' clocks.
    now: u64,
    /// The offset by which the owner's clock is ahead of the edges.
    ahead: u64,
    connection_count: u64,
    request_count: u64,
    pub edges: Edges,
    pub outbox: VecDeque<(ConnectionId, u32, Message)>,
    pub windows: BTreeMap<u8, WindowId>,
    /// The highest committed step of each key.
    pub steps: BTreeMap<(Option<u8>, DeliveryKey), u32>,
    /// The last offer number sent for each device and key.
    offer_numbers: BTreeMap<(u8, DeliveryKey), u32>,
    pub coverage: BTreeMap<&'static str, usize>,
}

pub fn user() -> UserId {
    UserId::parse("user0").unwrap()
}

impl World {
    pub fn new() -> World {
        let mut world = World {
            ledger: Ledger::default(),
            now: 1_000_000,
            ahead: 0,
            connection_count: 0,
            request_count: 0,
            edges: Edges::default(),
            outbox: VecDeque::new(),
            windows: BTreeMap::new(),
            steps: BTreeMap::new(),
            offer_numbers: BTreeMap::new(),
            coverage: BTreeMap::new(),
        };
        world.apply(Command::take_over(settings()));
        world
    }

    fn cover(&mut self, what: &'static str) {
        *self.coverage.entry(what).or_default() += 1;
    }

    /// Commits a command and checks its result. The caller queues the messages.
    pub fn apply(&mut self, command: Command) -> Applied {
        self.expire_leases();
        let arrival = match &command {
            Command::Attach { attach, .. } => Some(attach.clone()),
            _ => None,
        };
        let sender = match &command {
            Command::Attach { attach, .. } => device_number(&attach.device),
            Command::Ack { by, .. } | Command::Dismiss { by, .. } => device_number(&by.device),
            _ => 0,
        };
        let last_before = self.ledger.outcomes().last();
        let applied = self.ledger.apply(command, LedgerTime(self.now + self.ahead));
        self.ledger.check().unwrap();
        self.check_steps(&applied, sender);
        let has_resent = self.check_offers(&applied, last_before);
        assert!(arrival.is_some() || !has_resent, "an offer was resent without an attach");
        if let Some(attach) = &arrival {
            self.record_coverage(&applied, attach);
            match attach.greeting {
                Greeting::Again { .. } if has_resent => self.cover("an offer was told again"),
                Greeting::Hello if has_resent => self.cover("a repeated hello was told its offer again"),
                _ => {}
            }
        }
        applied
    }

    /// Checks that each offer either has an outcome or is a resend with the same offer number. Returns whether any
    /// offer was a resend.
    fn check_offers(&mut self, applied: &Applied, last_before: u64) -> bool {
        let outcomes = self.ledger.outcomes().after(last_before, usize::MAX).unwrap();
        let mut reported =
            outcomes.into_iter().map(|(_, outcome)| outcome).filter(|outcome| outcome.what == OutcomeKind::Offered).collect::<Vec<_>>();
        let mut has_resent = false;
        for effect in &applied.effects {
            let Action::Offer(offer) = &effect.action else { continue };
            let device = self.edges.connections[&effect.connection].device;
            let key = (device, (offer.id.to_string(), offer.window));
            let is_match = |outcome: &Outcome| outcome.id == offer.id && outcome.device == Some(device_id(device));
            match reported.iter().position(is_match) {
                Some(index) => drop(reported.remove(index)),
                None => {
                    assert_eq!(self.offer_numbers.get(&key), Some(&offer.offer), "{key:?} was resent with a different offer number");
                    has_resent = true;
                }
            }
            self.offer_numbers.insert(key, offer.offer);
        }
        assert!(reported.is_empty(), "offered outcomes without an offer: {reported:?}");
        has_resent
    }

    /// Expires leases at the edges, which always happens before they expire in the ledger.
    pub fn expire_leases(&mut self) {
        if self.edges.expire_leases(self.now, settings().lease.0) > 0 {
            self.cover("an edge withdrew what its connections held");
        }
    }

    /// Appends the effects to the outbox.
    fn queue_effects(&mut self, applied: &Applied) {
        for effect in &applied.effects {
            if let Some(state) = self.edges.connections.get(&effect.connection) {
                self.outbox.push_back((effect.connection, state.attempt, Message::Action(effect.action.clone())));
            }
        }
    }

    pub fn apply_and_queue(&mut self, command: Command) -> Applied {
        let applied = self.apply(command);
        self.queue_effects(&applied);
        applied
    }

    /// Checks that each offer resumes after the highest committed step (G4).
    fn check_steps(&mut self, applied: &Applied, sender: u8) {
        let own = |device: u8, id: &str| (number(id) < 2).then_some(device);
        // Record acks first, because the same command may offer a delivery that it acked.
        let replies = match &applied.reply {
            Reply::Attach(AttachReply::Attached { acks, .. } | AttachReply::TooManyDevices { acks }) => acks.as_slice(),
            Reply::Ack(reply) => std::slice::from_ref(reply),
            _ => &[],
        };
        replies.iter().for_each(|reply| self.record_step(sender, reply));
        for effect in &applied.effects {
            let Action::Offer(offer) = &effect.action else { continue };
            let Some(state) = self.edges.connections.get(&effect.connection) else { panic!("an offer went to an unknown connection") };
            let key = (own(state.device, offer.id.as_str()), (offer.id.to_string(), offer.window));
            assert_eq!(offer.step, self.steps.get(&key).copied().unwrap_or_default() + 1, "{key:?} was not resumed");
        }
    }

    fn record_step(&mut self, device: u8, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let id = confirm.id.as_str();
        let key = ((number(id) < 2).then_some(device), (id.to_string(), confirm.window));
        let step = self.steps.entry(key.clone()).or_default();
        assert!(confirm.step >= *step, "the step of {key:?} decreased");
        *step = confirm.step;
    }

    fn record_coverage(&mut self, applied: &Applied, attach: &Attach) {
        let has =
            |is: fn(&Action) -> bool| applied.effects.iter().any(|effect| effect.connection == attach.connection && is(&effect.action));
        let is_reattach = matches!(attach.greeting, Greeting::Again { .. });
        let seen = [
            ("an again was replaced", applied.reply == Reply::Attach(AttachReply::Replaced)),
            ("progress by steps", is_reattach && has(|action| matches!(action, Action::Progress { .. }))),
            ("withdraw by an again", is_reattach && has(|action| matches!(action, Action::Withdraw { .. }))),
            ("window by an again", is_reattach && has(|action| matches!(action, Action::Window(_)))),
            ("caught up by an again", is_reattach && has(|action| matches!(action, Action::CaughtUp))),
            ("an again that told nothing", is_reattach && applied.effects.is_empty()),
        ];
        for (what, _) in seen.iter().filter(|(_, is_covered)| *is_covered) {
            self.cover(what);
        }
    }

    pub fn publish(&mut self, id: u8, kind: u16) {
        let applied = self.apply_and_queue(Command::Publish { user: user(), engagement: Arc::new(engagement(id, kind)) });
        if let Reply::Publish(PublishReply::Queued { window, .. }) = applied.reply {
            self.windows.insert(id, window);
        }
    }

    pub fn hello(&mut self, device: u8, kind: u16) {
        self.connection_count += 1;
        let connection = ConnectionId { edge: EdgeId(u64::from(kind % 3)), number: self.connection_count };
        let earlier = self.edges.current(device);
        let mut acks = Vec::new();
        if let Some(earlier) = earlier {
            // Only the client knows that it has switched connections. The old edge does not notice.
            let state = self.edges.connections.get_mut(&earlier).unwrap();
            let pending = std::mem::take(&mut state.pending).into_values();
            acks.extend(pending.filter_map(|command| if let Command::Ack { ack, .. } = command { Some(ack) } else { None }));
            state.is_current = false;
            self.edges.last_screens.insert(device, state.screen.clone());
            if !state.is_welcomed {
                self.edges.connections.remove(&earlier);
            }
        }
        let last_screen = self.edges.last_screens.remove(&device).unwrap_or_default();
        let is_remembered = kind >> 4 & 1 == 1;
        let mut screen = if is_remembered { last_screen } else { BTreeMap::new() };
        screen.values_mut().for_each(|progress| progress.is_sent = false);
        let hello = Attach {
            visibility: if kind.is_multiple_of(4) { Visibility::Hidden } else { Visibility::Visible },
            max_in_flight: 1 + kind % 5,
            acks,
            open: screen.keys().map(key_of).collect(),
            ..Attach::new(device_id(device), connection)
        };
        let state = Connection {
            device,
            hello,
            hello_order: self.edges.next_order(),
            attempt: 0,
            lost_at: Some(self.now),
            is_current: true,
            is_welcomed: false,
            is_caught_up: false,
            window: None,
            screen,
            lost_withdraws: BTreeSet::new(),
            pending: BTreeMap::new(),
        };
        self.edges.connections.insert(connection, state);
        self.attach(connection);
    }

    /// Attaches a connection to the owner, after resending its pending requests.
    fn attach(&mut self, connection: ConnectionId) {
        // The edge may just have ended the connection because its hello timed out.
        let Some(state) = self.edges.connections.get_mut(&connection) else { return };
        state.attempt += 1;
        state.lost_at = None;
        for (number, command) in state.pending.clone() {
            self.apply_request(connection, number, command);
        }
        // Build the attach only now, because the lease may have expired and cleared the screen.
        let attach = self.edges.connections[&connection].attach();
        let (is_hello, before) = (attach.greeting == Greeting::Hello, self.held_by(&attach));
        let applied = self.apply(Command::Attach { user: user(), attach: attach.clone() });
        let message = match &applied.reply {
            Reply::Attach(AttachReply::Attached { window, acks }) if is_hello => Message::Welcome { window: window.id, acks: acks.clone() },
            Reply::Attach(AttachReply::Attached { .. }) => Message::Resumed,
            Reply::Attach(_) => Message::Rejected,
            other => panic!("unexpected reply to attach: {other:?}"),
        };
        if before.difference(&self.held_by(&attach)).any(|shown| !attach.open.contains(&key_of(shown))) && !is_hello {
            self.cover("a lost offer was taken back");
        }
        let held = self.held_by(&attach);
        let state = self.edges.connections.get_mut(&connection).expect("the connection was just attached");
        state.lost_withdraws.retain(|shown| !held.contains(shown));
        self.outbox.push_back((connection, state.attempt, message));
        self.queue_effects(&applied);
    }

    fn held_by(&self, attach: &Attach) -> BTreeSet<DeliveryKey> {
        let deliveries = self.ledger.deliveries(&user(), 0, 1_000).into_iter();
        let held = deliveries.filter(|view| view.open.as_ref().is_some_and(|open| open.holders.contains(&attach.device)));
        held.map(|view| (view.id.to_string(), view.window)).collect()
    }

    /// Sends an ack or dismiss from a client.
    pub fn request(&mut self, device: u8, command: Command) {
        let Some(connection) = self.edges.current(device) else {
            // Without a connection the request is posted, so its reply is never queued.
            let applied = self.apply_and_queue(command);
            let Reply::Ack(reply) = &applied.reply else { panic!("{:?}", applied.reply) };
            self.record_step(device, reply);
            return;
        };
        self.request_count += 1;
        let number = self.request_count;
        let state = self.edges.connections.get_mut(&connection).unwrap();
        state.pending.insert(number, command.clone());
        if state.lost_at.is_none() {
            self.apply_request(connection, number, command);
        }
    }

    /// Returns the sender of a request from this device.
    pub fn by(&self, device: u8) -> By {
        By { connection: self.edges.current(device), ..By::posted(device_id(device)) }
    }

    fn apply_request(&mut self, connection: ConnectionId, number: u64, command: Command) {
        let is_dismiss = matches!(command, Command::Dismiss { .. });
        let applied = self.apply(command);
        let Reply::Ack(reply) = applied.reply.clone() else { panic!("{:?}", applied.reply) };
        let state = &self.edges.connections[&connection];
        let (device, attempt) = (state.device, state.attempt);
        self.record_step(device, &reply);
        self.outbox.push_back((connection, attempt, Message::Reply { number, reply, is_dismiss }));
        self.queue_effects(&applied);
    }

    /// Removes the delivery from the client's screen, then sends the dismiss.
    pub fn dismiss(&mut self, device: u8, id: u8) {
        let Some(connection) = self.edges.current(device) else { return };
        let state = self.edges.connections.get_mut(&connection).unwrap();
        let Some(shown) = state.screen.keys().find(|shown| number(&shown.0) == id).cloned() else { return };
        state.screen.remove(&shown);
        let key = key_of(&shown);
        self.request(device, Command::Dismiss { user: user(), by: self.by(device), id: key.id, window: key.window });
    }

    pub fn show(&mut self, device: u8, visibility: Visibility) {
        let Some(connection) = self.edges.current(device) else { return };
        let state = self.edges.connections.get_mut(&connection).unwrap();
        state.hello.visibility = visibility;
        if state.lost_at.is_none() {
            self.apply_and_queue(Command::Visible { user: user(), device: device_id(device), connection, visibility });
        }
    }

    /// Ends a client's connection. An edge without an owner reports a clean close to the next owner.
    pub fn end(&mut self, device: u8, departure: Departure) {
        let Some(connection) = self.edges.current(device) else { return };
        let is_reported = self.edges.connections[&connection].lost_at.is_none() || departure == Departure::Closed;
        self.edges.end(connection);
        if is_reported {
            self.apply_and_queue(Command::Detach { user: user(), device: device_id(device), connection, departure });
        }
    }

    pub fn send(&mut self, count: usize) {
        for _ in 0..count {
            let Some((connection, attempt, message)) = self.outbox.pop_front() else { return };
            self.edges.receive(connection, attempt, &message);
        }
    }

    pub fn cut(&mut self, device: u8) {
        let Some(connection) = self.edges.current(device) else { return };
        let state = self.edges.connections.get_mut(&connection).unwrap();
        if state.lost_at.is_some() {
            return;
        }
        state.lost_at = Some(self.now);
        for (_, _, message) in self.outbox.iter().filter(|(to, attempt, _)| *to == connection && *attempt == state.attempt) {
            if let Message::Action(Action::Withdraw { id, window, .. }) = message {
                state.lost_withdraws.insert((id.to_string(), *window));
            }
        }
        state.attempt += 1;
        self.apply_and_queue(Command::Detach { user: user(), device: device_id(device), connection, departure: Departure::Lost });
    }

    pub fn take_over(&mut self, outage_ms: u64, ahead_ms: u64) {
        if !self.outbox.is_empty() {
            self.cover("an owner died with words unsaid");
        }
        self.outbox.clear();
        for state in self.edges.connections.values_mut() {
            state.attempt += 1;
            state.lost_at = state.lost_at.or(Some(self.now));
        }
        self.now += outage_ms;
        self.ahead += ahead_ms;
        let chunks = snapshot_chunks(&self.ledger);
        self.ledger = restored(&chunks).unwrap();
        assert_eq!(snapshot_chunks(&self.ledger), chunks);
        let applied = self.apply(Command::take_over(settings()));
        assert!(applied.effects.is_empty(), "a takeover must have no effects, got {:?}", applied.effects);
    }

    pub fn reattach(&mut self, filter: impl Fn(&Connection) -> bool) {
        let lost = self.edges.connections.iter().filter(|(_, state)| state.lost_at.is_some() && filter(state));
        for connection in lost.map(|(connection, _)| *connection).collect::<Vec<_>>() {
            self.attach(connection);
        }
    }

    pub fn advance(&mut self, span_ms: u64) {
        let end = self.now + span_ms;
        while let Some(due) = self.ledger.next_due().filter(|due| due.0 <= end + self.ahead) {
            self.now = self.now.max(due.0.saturating_sub(self.ahead));
            self.apply_and_queue(Command::Advance);
        }
        self.now = end.max(self.now);
    }

    /// Checks that each attached connection shows exactly the deliveries that its device holds. The outbox must be
    /// empty.
    pub fn check_screens(&mut self) {
        let Some(view) = self.ledger.user(&user()) else { return };
        let mut checked = 0;
        for device in view.devices.iter().filter(|device| device.lease_until.is_none()) {
            let Some(state) = self.edges.connections.get(&device.connection).filter(|state| state.is_current && state.lost_at.is_none())
            else {
                continue;
            };
            let deliveries = self.ledger.deliveries(&user(), 0, 1_000).into_iter();
            let held = deliveries.filter(|delivery| delivery.open.as_ref().is_some_and(|open| open.holders.contains(&device.device)));
            let held: BTreeMap<DeliveryKey, u32> =
                held.map(|delivery| ((delivery.id.to_string(), delivery.window), delivery.step)).collect();
            let shown: BTreeSet<&DeliveryKey> = state.screen.keys().collect();
            assert_eq!(shown, held.keys().collect(), "{} shows different deliveries than its device holds", device.connection);
            for (key, Progress { step, is_sent }) in &state.screen {
                let is_right = if *is_sent { *step == held[key] } else { *step <= held[key] };
                assert!(is_right, "{} knows step {step} of {key:?}, which is at {}", device.connection, held[key]);
            }
            assert!(state.is_welcomed && state.is_caught_up, "{} did not receive CaughtUp", device.connection);
            assert!(
                state.window.is_some() && state.window == view.window.map(|window| window.id),
                "{} has the wrong window",
                device.connection
            );
            checked += 1;
        }
        if checked > 0 {
            self.cover("screens were compared");
        }
    }

    /// Reattaches all connections, sends all messages and checks the final state.
    pub fn quiesce(&mut self) {
        self.expire_leases();
        self.reattach(|_| true);
        self.send(usize::MAX);
        self.check_screens();
        let attached = self.edges.connections.values().filter(|state| state.is_current).count();
        let devices = self.ledger.user(&user()).map_or(0, |view| view.devices.iter().filter(|device| device.lease_until.is_none()).count());
        assert!(devices >= attached, "{attached} connections are live, but only {devices} are attached");
    }
}
