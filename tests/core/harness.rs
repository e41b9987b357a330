//! A test harness that drives a ledger as one user. Most methods return the effects of their command as short strings,
//! such as `phone: offer a #1 step 1/3`.

use bytes::Bytes;
use engage::ledger::model::command::{Ack, Attach, By, Defer, Departure, Greeting, Key, Visibility};
use engage::ledger::model::effect::{Action, CloseReason, Effect};
use engage::ledger::model::engagement::{Engagement, Payload, SettleOn};
use engage::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, UserId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply, EndState, PublishReply, RequestReply};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::responses::StoreChange;
use engage::ledger::{Applied, Command, Ledger, Reply};
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::formats::recordings::record::Capture;

pub const EDGE: EdgeId = EdgeId(7);

/// The rule versions of the releases. Each must have a recording.
pub const RELEASED_VERSIONS: &[Version] =
    &[Version(1), Version(6), Version(7), Version(8), Version(9), Version(10), Version(11), Version(12), Version(13)];

/// Returns an engagement with default settings.
pub fn engagement(id: &str) -> Engagement {
    Engagement {
        fingerprint: 1,
        ..Engagement::new(EngagementId::parse(id).unwrap(), Payload(Bytes::from(format!("{{\"say\":\"{id}\"}}"))))
    }
}

/// Returns a multi-step engagement that settles on its last step.
pub fn tour(id: &str, steps: u8) -> Engagement {
    Engagement { steps, settle_on: SettleOn::Completed, ..engagement(id) }
}

pub struct Harness {
    pub ledger: Ledger,
    pub user: UserId,
    pub now: u64,
    /// All changes that the ledger has emitted for the response store.
    pub response_changes: Vec<StoreChange>,
    capture: Capture,
    connections: u64,
    command_count: u64,
    /// The invariants are checked once per this many commands.
    check_interval: u64,
    /// The device of each connection.
    devices: BTreeMap<ConnectionId, String>,
    current: BTreeMap<String, ConnectionId>,
    /// The window of the last publish of each id.
    windows: BTreeMap<String, WindowId>,
}

impl Harness {
    pub fn new() -> Harness {
        Harness::with_settings(Settings::default())
    }

    /// Creates a ledger that uses the newest rule version.
    pub fn with_settings(settings: Settings) -> Harness {
        Harness::with_version(Version::NEWEST, settings)
    }

    pub fn with_version(version: Version, settings: Settings) -> Harness {
        let mut harness = Harness {
            ledger: Ledger::default(),
            user: UserId::parse("u1").unwrap(),
            now: 1_000_000,
            response_changes: Vec::new(),
            capture: Capture::default(),
            connections: 0,
            command_count: 0,
            check_interval: 1,
            devices: BTreeMap::new(),
            current: BTreeMap::new(),
            windows: BTreeMap::new(),
        };
        harness.apply(Command::take_over(Settings { version, ..settings }));
        harness
    }

    /// Checks the invariants only after every 37th command and at the end of `fill`.
    ///
    /// A check costs far more than a command, so use this for loops that repeat the same commands to reach a limit. The
    /// interval is prime so that the checks cover every position in a loop.
    pub fn bulk(&mut self, fill: impl FnOnce(&mut Harness)) {
        self.check_interval = 37;
        fill(self);
        self.check_interval = 1;
        self.ledger.check().unwrap();
    }

    /// Stops checking the invariants, which assume that a campaign's deliveries never move between ledgers.
    pub fn skip_checks(&mut self) {
        self.check_interval = u64::MAX;
    }

    /// Applies a command at the current time, then checks the ledger's invariants.
    pub fn apply(&mut self, command: Command) -> Applied {
        self.capture.push(LedgerTime(self.now), &command);
        let applied = self.ledger.apply(command, LedgerTime(self.now));
        self.response_changes.extend(self.ledger.take_storage_effects().responses);
        self.command_count += 1;
        if self.command_count.is_multiple_of(self.check_interval) {
            self.ledger.check().unwrap();
        }
        self.record_windows(&applied.effects);
        applied
    }

    /// Advances the clock, running each timer at its due time.
    pub fn advance(&mut self, span_ms: u64) -> Vec<String> {
        let end = self.now + span_ms;
        let mut effects = Vec::new();
        let mut iterations = 0;
        while let Some(due) = self.ledger.next_due().filter(|due| due.0 <= end) {
            iterations += 1;
            assert!(iterations < 10_000, "the timer due at {due:?} never clears");
            self.now = self.now.max(due.0);
            let applied = self.apply(Command::Advance);
            effects.extend(self.lines(&applied.effects));
        }
        self.now = end;
        effects
    }

    pub fn publish(&mut self, engagement: Engagement) -> PublishReply {
        self.publish_with_effects(engagement).0
    }

    pub fn publish_with_effects(&mut self, engagement: Engagement) -> (PublishReply, Vec<String>) {
        let id = engagement.id.to_string();
        let applied = self.apply(Command::Publish { user: self.user.clone(), engagement: Arc::new(engagement) });
        let Reply::Publish(reply) = applied.reply else { panic!("unexpected reply to publish: {:?}", applied.reply) };
        if let PublishReply::Queued { window, .. } = reply {
            self.windows.insert(id, window);
        }
        let effects = self.lines(&applied.effects);
        (reply, effects)
    }

    pub fn hello(&self, device: &str) -> Attach {
        Attach::new(DeviceId::parse(device).unwrap(), ConnectionId { edge: EDGE, number: self.connections + 1 })
    }

    pub fn attach(&mut self, device: &str) -> Vec<String> {
        self.attach_with(self.hello(device)).1
    }

    pub fn attach_hidden(&mut self, device: &str) -> Vec<String> {
        self.attach_with(Attach { visibility: Visibility::Hidden, ..self.hello(device) }).1
    }

    pub fn attach_with(&mut self, attach: Attach) -> (AttachReply, Vec<String>) {
        self.apply_attach(attach, None)
    }

    /// Attaches a client that reports use, and that was last used `idle_ms` ago.
    pub fn attach_idle(&mut self, attach: Attach, idle_ms: u64) -> Vec<String> {
        self.apply_attach(attach, Some(Millis(idle_ms))).1
    }

    fn apply_attach(&mut self, attach: Attach, idle: Option<Millis>) -> (AttachReply, Vec<String>) {
        self.connections = self.connections.max(attach.connection.number);
        self.devices.insert(attach.connection, attach.device.to_string());
        self.current.insert(attach.device.to_string(), attach.connection);
        let applied = self.apply(match idle {
            Some(idle) => Command::AttachWithUse { user: self.user.clone(), attach, idle },
            None => Command::Attach { user: self.user.clone(), attach },
        });
        let Reply::Attach(reply) = applied.reply else { panic!("unexpected reply to attach: {:?}", applied.reply) };
        let effects = self.lines(&applied.effects);
        (reply, effects)
    }

    /// Returns a reattach for the device's connection, which is caught up and has nothing on screen.
    pub fn reattach(&self, device: &str) -> Attach {
        let window = self.ledger.user(&self.user).and_then(|user| user.window).map(|window| window.id);
        let greeting = Greeting::Again { window, steps: Vec::new(), is_caught_up: true };
        Attach { connection: self.current[device], greeting, ..self.hello(device) }
    }

    /// Like `reattach`, with the given keys on screen and the highest step sent for each.
    pub fn reattach_with(&self, device: &str, open: &[(&str, u32)]) -> Attach {
        let reattach = self.reattach(device);
        let Greeting::Again { window, .. } = reattach.greeting else { unreachable!("a reattach has no hello greeting") };
        let steps = open.iter().map(|(_, step)| *step).collect();
        let greeting = Greeting::Again { window, steps, is_caught_up: true };
        Attach { open: open.iter().map(|(id, _)| self.key(id)).collect(), greeting, ..reattach }
    }

    /// Lowers the memory limit to the current use.
    pub fn fill_ledger(&mut self) {
        let settings = Settings { ledger_bytes_max: self.ledger.counts().ledger_bytes, ..self.ledger.settings().clone() };
        self.apply(Command::Upgrade { settings });
    }

    /// Simulates a new leader, to which no edge is attached yet.
    pub fn take_over(&mut self) -> Vec<String> {
        let settings = self.ledger.settings().clone();
        let applied = self.apply(Command::take_over(settings));
        self.lines(&applied.effects)
    }

    /// Returns the attached and leased devices as `device/connection [until remaining_ms]`.
    pub fn devices(&self) -> Vec<String> {
        let user = self.ledger.user(&self.user);
        let devices = user.iter().flat_map(|user| &user.devices);
        devices
            .map(|device| {
                let lease = device.lease_until.map(|until| format!(" until {}", until.0 - self.now)).unwrap_or_default();
                format!("{}/{}{lease}", device.device, device.connection.number)
            })
            .collect()
    }

    /// Closes the device's connection cleanly.
    pub fn close(&mut self, device: &str) -> Vec<String> {
        self.detach(device, Departure::Closed)
    }

    /// Breaks the device's connection, which starts a lease.
    pub fn lose(&mut self, device: &str) -> Vec<String> {
        self.detach(device, Departure::Lost)
    }

    pub fn detach(&mut self, device: &str, departure: Departure) -> Vec<String> {
        let (user, connection) = (self.user.clone(), self.current[device]);
        let applied = self.apply(Command::Detach { user, device: DeviceId::parse(device).unwrap(), connection, departure });
        self.lines(&applied.effects)
    }

    pub fn show(&mut self, device: &str) -> Vec<String> {
        self.set_visibility(device, Visibility::Visible)
    }

    pub fn hide(&mut self, device: &str) -> Vec<String> {
        self.set_visibility(device, Visibility::Hidden)
    }

    pub fn set_visibility(&mut self, device: &str, visibility: Visibility) -> Vec<String> {
        let (user, connection) = (self.user.clone(), self.current[device]);
        let applied = self.apply(Command::Visible { user, device: DeviceId::parse(device).unwrap(), connection, visibility });
        self.lines(&applied.effects)
    }

    /// Reports a use of a visible device.
    pub fn use_device(&mut self, device: &str) -> Vec<String> {
        let (user, connection) = (self.user.clone(), self.current[device]);
        let applied =
            self.apply(Command::Used { user, device: DeviceId::parse(device).unwrap(), connection, visibility: Visibility::Visible });
        self.lines(&applied.effects)
    }

    pub fn defer(&mut self, device: &str, id: &str, request: u32) -> Vec<String> {
        self.send_defer(device, Defer::new(self.key(id), request))
    }

    pub fn resume(&mut self, device: &str, id: &str, request: u32) -> Vec<String> {
        self.send_defer(device, Defer { is_deferred: false, ..Defer::new(self.key(id), request) })
    }

    pub fn report_missing(&mut self, device: &str, key: Key, missing_step: u8) -> Vec<String> {
        self.send_defer(device, Defer { missing_step, ..Defer::new(key, 1) })
    }

    pub fn request(&mut self, device: &str, id: &str) -> (RequestReply, Vec<String>) {
        let (device, id) = (DeviceId::parse(device).unwrap(), EngagementId::parse(id).unwrap());
        let applied = self.apply(Command::Request { user: self.user.clone(), device, id });
        let Reply::Request(reply) = applied.reply else { panic!("unexpected reply to request: {:?}", applied.reply) };
        (reply, self.lines(&applied.effects))
    }

    fn send_defer(&mut self, device: &str, defer: Defer) -> Vec<String> {
        let (user, connection) = (self.user.clone(), self.current[device]);
        let applied = self.apply(Command::Defer { user, device: DeviceId::parse(device).unwrap(), connection, defer });
        self.lines(&applied.effects)
    }

    pub fn key(&self, id: &str) -> Key {
        Key { id: EngagementId::parse(id).unwrap(), window: self.windows[id] }
    }

    pub fn build_ack(&self, id: &str, step: u32, data: Option<&str>) -> Ack {
        let Key { id, window } = self.key(id);
        Ack::new(id, window, step, data.map(|text| Payload(Bytes::from(text.to_string()))))
    }

    pub fn ack(&mut self, device: &str, id: &str, step: u32) -> (AckReply, Vec<String>) {
        let ack = self.build_ack(id, step, None);
        self.ack_with(device, ack)
    }

    /// Returns the sender of a request on the device's latest connection.
    pub fn by(&self, device: &str) -> By {
        By { connection: self.current.get(device).copied(), ..By::posted(DeviceId::parse(device).unwrap()) }
    }

    pub fn ack_with(&mut self, device: &str, ack: Ack) -> (AckReply, Vec<String>) {
        let by = self.by(device);
        self.ack_by(by, ack)
    }

    pub fn ack_by(&mut self, by: By, ack: Ack) -> (AckReply, Vec<String>) {
        let applied = self.apply(Command::Ack { user: self.user.clone(), by, ack });
        self.ack_result(applied)
    }

    pub fn dismiss(&mut self, device: &str, id: &str) -> (AckReply, Vec<String>) {
        let by = self.by(device);
        self.dismiss_by(by, id)
    }

    pub fn dismiss_by(&mut self, by: By, id: &str) -> (AckReply, Vec<String>) {
        let Key { id, window } = self.key(id);
        let applied = self.apply(Command::Dismiss { user: self.user.clone(), by, id, window });
        self.ack_result(applied)
    }

    fn ack_result(&mut self, applied: Applied) -> (AckReply, Vec<String>) {
        let Reply::Ack(reply) = applied.reply else { panic!("unexpected reply to ack: {:?}", applied.reply) };
        let effects = self.lines(&applied.effects);
        (reply, effects)
    }

    pub fn withdraw(&mut self, id: &str) -> (Option<EndState>, Vec<String>) {
        let applied = self.apply(Command::Withdraw { user: self.user.clone(), id: EngagementId::parse(id).unwrap() });
        let Reply::Withdraw(reply) = applied.reply else { panic!("unexpected reply to withdraw: {:?}", applied.reply) };
        let effects = self.lines(&applied.effects);
        (reply, effects)
    }

    /// Returns the outcomes as `kind id [on device] [reason]`, except for `published` and `offered`.
    pub fn outcomes(&self) -> Vec<String> {
        let outcomes = self.ledger.outcomes();
        let all = outcomes.after(outcomes.before_oldest(), usize::MAX).unwrap();
        let lines = all.iter().map(|(_, outcome)| {
            let device = outcome.device.as_ref().map(|device| format!(" on {device}")).unwrap_or_default();
            let reason = outcome.reason.map(|reason| format!(" {reason:?}")).unwrap_or_default();
            format!("{} {}{device}{reason}", outcome.what.as_str(), outcome.id)
        });
        lines.filter(|line| !line.starts_with("published") && !line.starts_with("offered")).collect()
    }

    /// Records the window of each offer. Campaign deliveries have no publish reply to take it from.
    fn record_windows(&mut self, effects: &[Effect]) {
        for effect in effects {
            if let Action::Offer(offer) = &effect.action {
                self.windows.insert(offer.id.to_string(), offer.window);
            }
        }
    }

    pub fn lines(&self, effects: &[Effect]) -> Vec<String> {
        // An offer's timing is no message of its own.
        let messages = effects.iter().filter(|effect| !matches!(effect.action, Action::OfferTiming(_)));
        messages.map(|effect| format!("{}: {}", self.name(effect.connection), line(&effect.action))).collect()
    }

    /// Returns the device name, followed by the connection number if the connection was replaced.
    fn name(&self, connection: ConnectionId) -> String {
        let device = &self.devices[&connection];
        if self.current[device] == connection { device.clone() } else { format!("{device}/{}", connection.number) }
    }
}

fn line(action: &Action) -> String {
    match action {
        Action::Offer(offer) => {
            let data = offer.data.as_ref().map(|data| format!(" {}", String::from_utf8_lossy(&data.0))).unwrap_or_default();
            let data = if offer.revision > 1 { format!("{data} of {}", offer.revision) } else { data };
            format!("offer {} #{} step {}/{}{data}", offer.id, offer.offer, offer.step, offer.steps)
        }
        Action::Progress { id, step, data, .. } => {
            let data = data.as_ref().map(|data| format!(" {}", String::from_utf8_lossy(&data.0))).unwrap_or_default();
            format!("progress {id} {step}{data}")
        }
        Action::Withdraw { id, reason, .. } => format!("withdraw {id} {reason:?}"),
        Action::Grant { id, request, .. } => format!("grant {id} {request}"),
        Action::OfferTiming(timing) => format!("{timing:?}"),
        Action::ReportUse => "report use".to_string(),
        Action::Window(_) => "window".to_string(),
        Action::CaughtUp => "caught up".to_string(),
        Action::Close(CloseReason::Replaced) => "close replaced".to_string(),
        Action::Close(CloseReason::Forgotten) => "close forgotten".to_string(),
        Action::Close(CloseReason::SignedOut) => "close signed out".to_string(),
        Action::Close(CloseReason::Merged) => "close merged".to_string(),
        Action::PersonalUpdate { id, revision, values, .. } => format!("update {id} to {revision} with {values:?}"),
        Action::Update { id, revision, payload, .. } => format!("update {id} to {revision}: {}", String::from_utf8_lossy(&payload.0)),
    }
}

/// Formats a confirm as `State step/steps [yours]`.
pub fn confirmed(reply: &AckReply) -> String {
    match reply {
        AckReply::Confirm(confirm) => {
            let yours = if confirm.yours { " yours" } else { "" };
            format!("{:?} {}/{}{yours}", confirm.state, confirm.step, confirm.steps)
        }
        AckReply::Unknown { .. } => "unknown".to_string(),
        AckReply::OutOfRange { .. } => "out of range".to_string(),
        AckReply::SignedOut { .. } => "signed out".to_string(),
    }
}

pub const HOUR: u64 = 3_600_000;
pub const fn ms(span: u64) -> Millis {
    Millis(span)
}
