//! A scripted ledger and sample values for tests. See [`super::harness`] for a whole node.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use crate::interfaces::testing::LoneLedger;
use crate::interfaces::{Done, Propose, ProposeError};
use crate::ledger::model::command::{Ack, Attach};
use crate::ledger::model::effect::{Action, Effect, Offer};
use crate::ledger::model::engagement::{Payload, Scope, SettleOn};
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, AttachReply, Confirm, Reply, State};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::window::Window;
use crate::ledger::{Applied, Command};
use crate::util::clock;

/// Returns the fake ledger's result for a command, or `None` to hold the command.
pub(crate) type Script = Box<dyn FnMut(&Command) -> Option<Result<Applied, ProposeError>> + Send>;

/// Records commands and responds according to a script.
pub struct FakeLedger {
    state: Mutex<Record>,
    /// The ledger that reads see. Empty unless a test fills it.
    pub readable: Arc<LoneLedger>,
}

struct Record {
    commands: Vec<Command>,
    page_views: Vec<Command>,
    held: VecDeque<(Command, Done)>,
    script: Script,
}

impl FakeLedger {
    pub fn new(script: impl FnMut(&Command) -> Option<Result<Applied, ProposeError>> + Send + 'static) -> Arc<FakeLedger> {
        let state = Mutex::new(Record { commands: Vec::new(), page_views: Vec::new(), held: VecDeque::new(), script: Box::new(script) });
        Arc::new(FakeLedger { state, readable: Arc::default() })
    }

    pub(crate) fn accepting_all() -> Arc<FakeLedger> {
        FakeLedger::new(|command| Some(Ok(success(command))))
    }

    fn state(&self) -> MutexGuard<'_, Record> {
        self.state.lock().unwrap()
    }

    pub fn commands(&self) -> Vec<Command> {
        self.state().commands.clone()
    }

    /// The commands that were proposed with [`Propose::propose_page_view`].
    pub fn page_views(&self) -> Vec<Command> {
        self.state().page_views.clone()
    }

    /// Completes the oldest held command.
    pub fn release(&self, result: Result<Applied, ProposeError>) -> Command {
        let (command, done) = self.state().held.pop_front().expect("a command is held");
        done(result);
        command
    }

    pub(crate) fn held_count(&self) -> usize {
        self.state().held.len()
    }
}

impl Propose for FakeLedger {
    fn propose(&self, command: Command, done: Done) {
        let mut state = self.state();
        state.commands.push(command.clone());
        let outcome = (state.script)(&command);
        match outcome {
            Some(result) => {
                drop(state);
                done(result);
            }
            None => state.held.push_back((command, done)),
        }
    }

    fn propose_page_view(&self, command: Command, done: Done) {
        self.state().page_views.push(command.clone());
        self.propose(command, done);
    }

    fn propose_to(&self, _: ShardId, command: Command, done: Done) {
        self.propose(command, done);
    }
}

/// Returns a plausible successful result.
pub(crate) fn success(command: &Command) -> Applied {
    let confirmed =
        |ack: &Ack| AckReply::Confirm(confirm(&ack.id, ack.window, if ack.is_dismiss { State::Dismissed } else { State::InProgress }));
    let reply = match command {
        Command::Attach { attach, .. } => {
            Reply::Attach(AttachReply::Attached { window: session(), acks: attach.acks.iter().map(confirmed).collect() })
        }
        Command::Ack { ack, .. } => Reply::Ack(confirmed(ack)),
        Command::Withdraw { .. } => Reply::Withdraw(None),
        _ => Reply::Done,
    };
    Applied { at: LedgerTime(7), reply, effects: Vec::new() }
}

/// Like [`success`], with effects.
pub(crate) fn success_with(command: &Command, effects: Vec<Effect>) -> Applied {
    Applied { effects, ..success(command) }
}

pub fn session() -> Window {
    Window { id: window("w1"), opened_at: LedgerTime(1), closes_at: LedgerTime(1_000) }
}

pub fn confirm(id: &EngagementId, window: WindowId, state: State) -> Confirm {
    Confirm { id: id.clone(), window, step: 1, steps: 3, state, yours: true, at: LedgerTime(7), stored: None }
}

pub(crate) fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

pub fn device(name: &str) -> DeviceId {
    DeviceId::parse(name).unwrap()
}

pub fn engagement(name: &str) -> EngagementId {
    EngagementId::parse(name).unwrap()
}

pub fn window(text: &str) -> WindowId {
    text.parse().unwrap()
}

pub fn connection(number: u64) -> ConnectionId {
    ConnectionId { edge: EdgeId(1), number }
}

pub(crate) fn attach(name: &str, number: u64) -> Attach {
    Attach::new(device(name), connection(number))
}

pub(crate) fn ack(name: &str) -> Ack {
    Ack::new(engagement(name), window("w1"), 1, None)
}

pub fn effect(to: ConnectionId, action: Action) -> Effect {
    Effect { user: user("u1"), connection: to, action }
}

pub fn offer(name: &str, scope: Scope, payload_bytes: usize) -> Action {
    Action::Offer(Box::new(Offer {
        id: engagement(name),
        window: window("w1"),
        scope,
        offer: 1,
        step: 1,
        steps: 3,
        settle_on: SettleOn::Completed,
        data: None,
        payload: Payload(format!("\"{}\"", "x".repeat(payload_bytes)).into()),
        priority: 0,
        expires_in: Millis(1),
        at: LedgerTime(7),
        revision: 0,
        resume: None,
        variant: None,
        values: None,
        ends_in: None,
        is_test: false,
        is_requested: false,
        is_capped: false,
        follows_tags: false,
        round: None,
    }))
}

/// Waits until a condition holds. Fails after 30 seconds.
pub(crate) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = clock::monotonic() + Duration::from_secs(30);
    while !condition() {
        assert!(clock::monotonic() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
