//! Property tests over random commands. After each command, the ledger's invariants must hold. An oracle that sees only
//! what clients and publishers see checks the guarantees.

use crate::connections::show_on::{context, mobile_only};
use crate::formats::recordings::record::Capture;
use crate::seeded::seeded;
use bytes::Bytes;
use engage::ledger::campaign::registry::CampaignFilter;
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::{Ack, Attach, By, Defer, Departure, Key, Visibility};
use engage::ledger::model::effect::Action;
use engage::ledger::model::engagement::{Engagement, Payload, Scope, SettleOn, Targets};
use engage::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, GroupName, UserId, WindowId};
use engage::ledger::model::limits::{Overflow, Settings};
use engage::ledger::model::reply::{AckReply, AttachReply, MergeReply, PublishReply, State};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::model::view::MergeView;
use engage::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use engage::ledger::targeting::tags::Tags;
use engage::ledger::{Applied, Command, Ledger, Reply};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// One random event. The numbers index a small set of users, devices and engagements.
#[derive(Clone, Debug)]
pub enum Step {
    Publish { user: u8, id: u8, kind: u16 },
    Attach { user: u8, device: u8, kind: u16 },
    Detach { user: u8, device: u8, lost: bool },
    Visible { user: u8, device: u8, visible: bool },
    Use { user: u8, device: u8 },
    Release { user: u8, device: u8 },
    MissProbe { user: u8, device: u8 },
    Ack { user: u8, device: u8, id: u8, step: u8 },
    Dismiss { user: u8, device: u8, id: u8 },
    Defer { user: u8, device: u8, pick: u8, is_deferred: bool },
    Withdraw { user: u8, id: u8 },
    Forget { user: u8 },
    Takeover,
    Jump { windows: u8 },
    Advance { span_ms: u16 },
    Stall { windows: u8 },
    Campaign { id: u8, kind: u16 },
    TakeBack { id: u8 },
    End { id: u8 },
    Archive { id: u8 },
    ResponseStore { is_full: bool },
    Pause { id: u8, paused: bool },
    List { user: u8, id: u8 },
    SignOut { user: u8 },
}

impl Step {
    /// Returns this step with the first user as its subject.
    pub fn for_first_user(&self) -> Step {
        let mut step = self.clone();
        match &mut step {
            Step::Publish { user, .. }
            | Step::Attach { user, .. }
            | Step::Detach { user, .. }
            | Step::Visible { user, .. }
            | Step::Use { user, .. }
            | Step::Release { user, .. }
            | Step::MissProbe { user, .. }
            | Step::Ack { user, .. }
            | Step::Dismiss { user, .. }
            | Step::Defer { user, .. }
            | Step::Withdraw { user, .. }
            | Step::List { user, .. } => *user = 0,
            Step::Forget { user } | Step::SignOut { user } => *user = if *user < 2 { 0 } else { *user },
            Step::Takeover
            | Step::Jump { .. }
            | Step::Advance { .. }
            | Step::Stall { .. }
            | Step::Campaign { .. }
            | Step::TakeBack { .. }
            | Step::End { .. }
            | Step::Archive { .. }
            | Step::ResponseStore { .. }
            | Step::Pause { .. } => {}
        }
        step
    }
}

pub fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => (0..2u8, 0..6u8, any::<u16>()).prop_map(|(user, id, kind)| Step::Publish { user, id, kind }),
        5 => (0..2u8, 0..4u8, any::<u16>()).prop_map(|(user, device, kind)| Step::Attach { user, device, kind }),
        3 => (0..2u8, 0..4u8, any::<bool>()).prop_map(|(user, device, lost)| Step::Detach { user, device, lost }),
        4 => (0..2u8, 0..4u8, any::<bool>()).prop_map(|(user, device, visible)| Step::Visible { user, device, visible }),
        4 => (0..2u8, 0..4u8).prop_map(|(user, device)| Step::Use { user, device }),
        1 => (0..2u8, 0..4u8).prop_map(|(user, device)| Step::Release { user, device }),
        1 => (0..2u8, 0..4u8).prop_map(|(user, device)| Step::MissProbe { user, device }),
        14 => (0..2u8, 0..4u8, 0..8u8, 0..5u8).prop_map(|(user, device, id, step)| Step::Ack { user, device, id, step }),
        2 => (0..2u8, 0..4u8, 0..8u8).prop_map(|(user, device, id)| Step::Dismiss { user, device, id }),
        5 => (0..2u8, 0..4u8, any::<u8>(), any::<bool>()).prop_map(|(user, device, pick, is_deferred)| Step::Defer { user, device, pick, is_deferred }),
        1 => (0..2u8, 0..8u8).prop_map(|(user, id)| Step::Withdraw { user, id }),
        1 => (0..20u8).prop_map(|user| Step::Forget { user }),
        1 => Just(Step::Takeover),
        1 => (0..3u8).prop_map(|windows| Step::Jump { windows }),
        6 => (0..2_000u16).prop_map(|span_ms| Step::Advance { span_ms }),
        1 => (0..3u8).prop_map(|windows| Step::Stall { windows }),
        2 => (6..8u8, any::<u16>()).prop_map(|(id, kind)| Step::Campaign { id, kind }),
        1 => (6..8u8).prop_map(|id| Step::TakeBack { id }),
        1 => (6..8u8).prop_map(|id| Step::End { id }),
        1 => (6..8u8).prop_map(|id| Step::Archive { id }),
        1 => any::<bool>().prop_map(|is_full| Step::ResponseStore { is_full }),
        1 => (6..8u8, any::<bool>()).prop_map(|(id, paused)| Step::Pause { id, paused }),
        1 => (0..2u8, 6..8u8).prop_map(|(user, id)| Step::List { user, id }),
        1 => (0..20u8).prop_map(|user| Step::SignOut { user }),
    ];
    prop::collection::vec(step, 1..120)
}

/// Chooses the newest rules or those that a cluster uses while it is being upgraded.
fn versions() -> impl Strategy<Value = Version> {
    prop::sample::select(&[Version::NEWEST, Version::OLDEST_SERVED][..])
}

/// Returns small limits, so that random runs reach all of them.
pub fn settings() -> Settings {
    Settings {
        version: Version::NEWEST,
        window_length: Millis(25_000),
        window_carry: Millis(9_000),
        lease: Millis(1_000),
        buffer_deliveries_max: 4,
        buffer_bytes_max: 120,
        overflow: Overflow::DropOldest,
        records_max: 7,
        devices_max: 3,
        outcomes_max: 100_000,
        ledger_bytes_max: 1_000_000,
        // Retain all outcomes, because the final check counts them.
        outcomes_keep: Millis(366 * 24 * 3_600_000),
        ..Settings::default()
    }
}
/// The campaign with a long window.
const LASTING_ID: u8 = 7;
/// Long enough for a cleanup scan to start and finish.
const CLEANUP_MS: u64 = 11_000;

type OracleKey = (u8, Option<u8>, String, WindowId);

/// A ledger, its clients, and the oracle's record of what they observed.
pub struct World {
    pub ledger: Ledger,
    capture: Capture,
    now: u64,
    edge: u64,
    connections: u64,
    /// The live connection of each device.
    live: BTreeMap<(u8, u8), ConnectionId>,
    /// The issue time of new tokens. Each sign-out advances it by a second.
    issued_at: u64,
    connection_devices: BTreeMap<ConnectionId, (u8, u8)>,
    /// The last window in which each id was published.
    windows: BTreeMap<(u8, u8), WindowId>,
    /// The time at which each publish's window closes.
    published: BTreeMap<Publish, LedgerTime>,
    /// The last window in which each device was offered each ID, under any user.
    offered: BTreeMap<(u8, u8), WindowId>,
    /// The time of the first settling confirm of each delivery.
    confirmed: BTreeMap<OracleKey, u64>,
    steps: BTreeMap<OracleKey, u32>,
    /// The keys on screen at each live connection.
    screens: BTreeMap<ConnectionId, BTreeSet<(String, WindowId)>>,
    last_outcome: u64,
    settled: BTreeMap<OracleKey, OutcomeKind>,
    /// The number of user-scoped deliveries settled by an erasure. Their outcomes have no user ID.
    settled_by_erasure: usize,
    /// Whether the second user was merged into the first. The surviving copy of a delivery may be at a lower step.
    has_merged: bool,
    /// The final totals of each archived campaign.
    archived: BTreeMap<u8, Totals>,
}

/// Settled deliveries that must not be offered after a merge.
pub struct SettledDeliveries {
    ended: Vec<Outcome>,
    published: BTreeSet<Publish>,
    /// The sequence number of the last outcome before the merge.
    last_outcome: u64,
}

type Publish = (String, Option<WindowId>);

fn publish_of(outcome: &Outcome) -> Publish {
    (outcome.id.to_string(), outcome.window)
}

pub fn run(steps: &[Step]) -> World {
    run_with(settings(), steps)
}

pub fn run_with(settings: Settings, steps: &[Step]) -> World {
    let mut world = World::new(settings);
    for step in steps {
        world.run_step(step);
    }
    world
}

fn user_id(user: u8) -> UserId {
    UserId::parse(&format!("user{user}")).unwrap()
}

pub fn device_id(device: u8) -> DeviceId {
    DeviceId::parse(&format!("device{device}")).unwrap()
}

pub fn number(id: &str) -> u8 {
    id[id.len() - 1..].parse().unwrap()
}

pub fn engagement(id: u8, kind: u16) -> Engagement {
    let steps = 1 + (kind % 4) as u8;
    let flag = |bit: u16| kind >> bit & 1 == 1;
    Engagement {
        // Most publishes of an ID have the same content.
        fingerprint: u64::from(kind.is_multiple_of(7)),
        steps,
        settle_on: if flag(2) { SettleOn::Shown } else { SettleOn::Completed },
        // Each ID has a fixed scope, so that the oracle can derive its key.
        scope: if id < 2 { Scope::Device } else { Scope::User },
        targets: if id < 4 { Targets::All } else { Targets::Active },
        window: flag(3).then_some(Millis(3_000)),
        ttl: flag(4).then_some(Millis(2_000)),
        not_before: flag(5).then_some(LedgerTime(1_003_000)),
        priority: i8::try_from(kind % 3).unwrap(),
        max_offers: if flag(6) { u32::from(kind % 3) } else { 0 },
        snooze: flag(7).then_some(Millis(1_500)),
        group: flag(8).then(|| GroupName::parse("g").unwrap()),
        spacing: flag(9).then_some(Millis(1_200)),
        unseen_after: flag(10).then_some(Millis(700)),
        revision: u64::from(kind >> 11 & 3),
        ..Engagement::new(EngagementId::parse(&format!("e{id}")).unwrap(), Payload(Bytes::from(vec![b'1'; usize::from(kind % 50)])))
    }
}

impl World {
    fn new(settings: Settings) -> World {
        let mut world = World {
            ledger: Ledger::default(),
            capture: Capture::default(),
            now: 1_000_000,
            edge: 0,
            connections: 0,
            live: BTreeMap::new(),
            issued_at: 1,
            connection_devices: BTreeMap::new(),
            windows: BTreeMap::new(),
            published: BTreeMap::new(),
            offered: BTreeMap::new(),
            confirmed: BTreeMap::new(),
            steps: BTreeMap::new(),
            screens: BTreeMap::new(),
            last_outcome: 0,
            settled: BTreeMap::new(),
            settled_by_erasure: 0,
            has_merged: false,
            archived: BTreeMap::new(),
        };
        world.apply(Command::take_over(settings));
        world
    }

    /// Returns the current settings, so that a new leader keeps the rule version.
    fn settings(&self) -> Settings {
        self.ledger.settings().clone()
    }

    pub fn run_step(&mut self, step: &Step) -> Vec<Applied> {
        match *step {
            Step::Publish { user, id, kind } => self.publish(user, id, kind),
            Step::Attach { user, device, kind } => self.attach(user, device, kind),
            Step::Detach { user, device, lost } => self.detach(user, device, if lost { Departure::Lost } else { Departure::Closed }),
            Step::MissProbe { user, device } => self.detach(user, device, Departure::Unresponsive),
            Step::Use { user, device } => {
                let Some(connection) = self.live.get(&(user, device)).copied() else { return Vec::new() };
                vec![self.apply(Command::Used {
                    user: user_id(user),
                    device: device_id(device),
                    connection,
                    visibility: Visibility::Visible,
                })]
            }
            Step::Release { user, device } => {
                let Some(connection) = self.live.get(&(user, device)).copied() else { return Vec::new() };
                let visibility = Visibility::Released;
                vec![self.apply(Command::Visible { user: user_id(user), device: device_id(device), connection, visibility })]
            }
            Step::Visible { user, device, visible } => {
                let Some(connection) = self.live.get(&(user, device)).copied() else { return Vec::new() };
                let visibility = if visible { Visibility::Visible } else { Visibility::Hidden };
                vec![self.apply(Command::Visible { user: user_id(user), device: device_id(device), connection, visibility })]
            }
            Step::Ack { user, device, id, step } => {
                let Some(ack) = self.ack((user, device), id, step) else { return Vec::new() };
                vec![self.apply_ack(user, device, Command::Ack { user: user_id(user), by: By::posted(device_id(device)), ack })]
            }
            Step::Dismiss { user, device, id } => {
                let Some(window) = self.window_known_to((user, device), id) else { return Vec::new() };
                let id = EngagementId::parse(&format!("e{id}")).unwrap();
                let shown = (id.to_string(), window);
                let applied =
                    self.apply_ack(user, device, Command::Dismiss { user: user_id(user), by: By::posted(device_id(device)), id, window });
                // The client clears its own screen. Do that last, because the same command may first send an update.
                if let Some(screen) = self.live.get(&(user, device)).and_then(|connection| self.screens.get_mut(connection)) {
                    screen.remove(&shown);
                }
                vec![applied]
            }
            Step::Withdraw { user, id } => {
                vec![self.apply(Command::Withdraw { user: user_id(user), id: EngagementId::parse(&format!("e{id}")).unwrap() })]
            }
            Step::Forget { user } if user < 2 => {
                let mut all = vec![self.apply(Command::Forget { user: user_id(user) })];
                // Erase the IDs that were merged into the user as well.
                for MergeView { into, from, taken, .. } in self.ledger.merges() {
                    let forget = MergeStep::Forget { taken };
                    all.push(self.apply(Command::Merge { user: from.clone(), other: into.clone(), step: forget }));
                    all.push(self.apply(Command::Merge { user: into, other: from, step: MergeStep::End }));
                }
                all
            }
            Step::Forget { .. } => Vec::new(),
            Step::Takeover => {
                self.edge += 1;
                self.live.clear();
                self.screens.clear();
                vec![self.apply(Command::take_over(self.settings()))]
            }
            Step::Jump { windows } => {
                self.now += u64::from(windows) * 14_000;
                vec![self.apply(Command::RenewLeases)]
            }
            Step::Advance { span_ms } => self.advance(u64::from(span_ms)),
            Step::Campaign { id, kind } => {
                let audience = match kind >> 12 & 3 {
                    0 => Audience::Listed,
                    1 => Audience::Tags(BTreeMap::from([("plan".to_owned(), BTreeSet::from(["pro".to_owned()]))])),
                    _ => Audience::Everyone,
                };
                let flag = |bit: u16| kind >> bit & 1 == 1;
                // One campaign repeats within a run. The records of the other last until a cleanup scan.
                let window = Millis(if id == LASTING_ID { 60_000 } else { 3_000 });
                let engagement = Engagement { window: Some(window), revision: 0, steps: 2, ..engagement(id, kind) };
                let starts_at = flag(14).then_some(LedgerTime(self.now + 900));
                let ends_at = flag(15).then_some(LedgerTime(self.now + 4_000));
                let spec = CampaignSpec {
                    engagement,
                    audience,
                    starts_at,
                    ends_at,
                    stop_after: Vec::new(),
                    again: kind.is_multiple_of(5),
                    options: Default::default(),
                };
                vec![self.change(id, Change::Put(Box::new(spec)))]
            }
            Step::TakeBack { id } => vec![self.change(id, Change::TakeBack)],
            Step::Archive { id } => {
                let applied = self.change(id, Change::Archive { if_unchanged: None });
                self.archived.extend(self.archived_totals(id).map(|totals| (id, totals)));
                vec![applied]
            }
            Step::Defer { user, device, pick, is_deferred } => {
                let Some(connection) = self.live.get(&(user, device)).copied() else { return Vec::new() };
                let held = self.screens.get(&connection).and_then(|screen| screen.iter().cycle().nth(usize::from(pick)));
                let Some((id, window)) = held else { return Vec::new() };
                let key = Key { id: EngagementId::parse(id).unwrap(), window: *window };
                let defer = Defer { is_deferred, missing_step: pick % 3, ..Defer::new(key, u32::from(pick)) };
                vec![self.apply(Command::Defer { user: user_id(user), device: device_id(device), connection, defer })]
            }
            Step::End { id } => vec![self.change(id, Change::End)],
            Step::ResponseStore { is_full } => vec![self.apply(Command::ResponseStore { is_full })],
            Step::Pause { id, paused } => vec![self.change(id, Change::Pause(paused))],
            Step::List { user, id } => {
                let command = Command::List { user: user_id(user), campaign: EngagementId::parse(&format!("e{id}")).unwrap() };
                // Retry the command, because random steps rarely list the same user twice.
                vec![self.apply(command.clone()), self.apply(command)]
            }
            Step::SignOut { user } if user < 2 => {
                self.issued_at += 1;
                vec![self.apply(Command::SignOut { user: user_id(user), before: self.issued_at })]
            }
            Step::SignOut { .. } => Vec::new(),
            // Skip `Advance`, so that many timers are overdue together.
            Step::Stall { windows } => {
                self.now += u64::from(windows) * 14_000;
                Vec::new()
            }
        }
    }

    /// Merges the second user into the first, repeating steps to check idempotence. `inspect` receives the ledger while
    /// the merge is in progress.
    pub fn merge(&mut self, inspect: impl Fn(&Ledger)) {
        let (into, from) = (user_id(0), user_id(1));
        self.has_merged = true;
        let rename = |(user, device, id, window): OracleKey| (if user == 1 { 0 } else { user }, device, id, window);
        self.confirmed = std::mem::take(&mut self.confirmed).into_iter().map(|(key, at)| (rename(key), at)).collect();
        self.steps = std::mem::take(&mut self.steps).into_iter().map(|(key, step)| (rename(key), step)).collect();
        let mut apply_twice = |user: &UserId, other: &UserId, step: MergeStep| {
            let command = Command::Merge { user: user.clone(), other: other.clone(), step };
            let first = self.apply(command.clone()).reply;
            let again = self.apply(command).reply;
            let Reply::Merge(reply) = first else { panic!("{first:?}") };
            (reply, again)
        };
        let mut taken = 0;
        apply_twice(&into, &from, MergeStep::Begin);
        loop {
            let (MergeReply::Part(part), again) = apply_twice(&from, &into, MergeStep::Give { taken }) else {
                panic!("the source returned no part")
            };
            assert_eq!(again, Reply::Merge(MergeReply::Part(part.clone())));
            if part.is_empty() {
                break;
            }
            let (MergeReply::Taken(now), again) = apply_twice(&into, &from, MergeStep::Take(part)) else {
                panic!("the target did not accept the part")
            };
            assert_eq!(again, Reply::Merge(MergeReply::Taken(now)));
            taken = now;
        }
        inspect(&self.ledger);
        self.apply(Command::Merge { user: from.clone(), other: into.clone(), step: MergeStep::Given });
        self.apply(Command::Merge { user: into, other: from, step: MergeStep::End });
        for id in 0..8 {
            if let Some(window) = self.windows.remove(&(1, id)) {
                self.windows.entry((0, id)).or_insert(window);
            }
        }
    }

    /// Returns the completed, dismissed and withdrawn deliveries of both users whose window is still open.
    pub fn settled_deliveries(&mut self) -> SettledDeliveries {
        // Send due offers now, so that they are not attributed to the merge.
        self.advance(0);
        let outcomes = self.ledger.outcomes().after(0, usize::MAX).unwrap();
        let is_final = |outcome: &Outcome| matches!(outcome.what, OutcomeKind::Completed | OutcomeKind::Dismissed | OutcomeKind::Withdrawn);
        let is_open = |outcome: &Outcome| self.published.get(&publish_of(outcome)).is_some_and(|closes_at| closes_at.0 > self.now);
        let ended =
            outcomes.iter().map(|(_, outcome)| outcome).filter(|outcome| !outcome.is_anonymous && is_final(outcome) && is_open(outcome));
        SettledDeliveries {
            ended: ended.cloned().collect(),
            published: self.published.keys().cloned().collect(),
            last_outcome: self.last_outcome,
        }
    }

    /// Returns the first later offer of a delivery in `settled`, ignoring publishes made since.
    pub fn repeated_offer(&self, settled: &SettledDeliveries) -> Option<Outcome> {
        let is_again = |offer: &Outcome| {
            // A withdrawal applies to all devices.
            let is_for_all = |ended: &Outcome| number(ended.id.as_str()) >= 2 || ended.what == OutcomeKind::Withdrawn;
            let is_over = settled.ended.iter().any(|ended| ended.id == offer.id && (is_for_all(ended) || ended.device == offer.device));
            offer.what == OutcomeKind::Offered && is_over && settled.published.contains(&publish_of(offer))
        };
        self.ledger.outcomes().after(settled.last_outcome, usize::MAX).unwrap().into_iter().map(|(_, outcome)| outcome).find(is_again)
    }

    /// Ends all activity, and checks that every publish has settled exactly once.
    pub fn end_all(&mut self) {
        self.live.clear();
        self.screens.clear();
        self.apply(Command::take_over(self.settings()));
        for id in 6..8 {
            self.run_step(&Step::TakeBack { id });
        }
        // Group history, sign-outs and merged IDs are retained for 90 days.
        self.advance(91 * 24 * 3_600_000);
        // The former key of a response that a merge has moved stays until the node removes the deleted campaign.
        if self.has_merged {
            for view in self.ledger.campaigns(&CampaignFilter::All) {
                self.apply(Command::DropCampaign { id: view.campaign.id().clone(), number: view.campaign.number });
            }
            self.advance(CLEANUP_MS);
        }
        assert_eq!(self.ledger.counts().users, 0);
        let outcomes = self.ledger.outcomes();
        let published = outcomes.total(OutcomeKind::Published);
        let settling = [OutcomeKind::Completed, OutcomeKind::Dismissed, OutcomeKind::Expired, OutcomeKind::Withdrawn, OutcomeKind::Dropped];
        let settled: u64 = settling.iter().map(|what| outcomes.total(*what)).sum();
        assert!(settled >= published, "{settled} of {published} publishes have settled");
        let user_scoped = self.settled.keys().filter(|(_, device, id, _)| device.is_none() && number(id) >= 2).count();
        let all = outcomes.after(0, usize::MAX).unwrap();
        let published_user_scoped = all.iter().filter(|(_, o)| o.what == OutcomeKind::Published && number(o.id.as_str()) >= 2).count();
        assert_eq!(user_scoped + self.settled_by_erasure, published_user_scoped);
    }

    fn change(&mut self, id: u8, change: Change) -> Applied {
        if matches!(change, Change::TakeBack) {
            self.archived.remove(&id);
        }
        self.apply(Command::ChangeCampaign { id: EngagementId::parse(&format!("e{id}")).unwrap(), change })
    }

    /// Returns a campaign's totals if it is archived.
    fn archived_totals(&self, id: u8) -> Option<Totals> {
        let view = self.ledger.campaigns(&CampaignFilter::Brief(EngagementId::parse(&format!("e{id}")).unwrap())).pop()?;
        view.campaign.archived_at().map(|_| view.totals)
    }

    /// Returns the users and windows of the completed deliveries of [`LASTING_ID`] whose window is open at `at`.
    fn completions(&self, at: u64) -> Vec<(u8, WindowId)> {
        let views =
            |user| self.ledger.deliveries_at(LedgerTime(at), &user_id(user), (0, usize::MAX)).into_iter().map(move |view| (user, view));
        let completed = (0..2).flat_map(views).filter(|(_, view)| number(view.id.as_str()) == LASTING_ID && view.state == State::Completed);
        completed.map(|(user, view)| (user, view.window)).collect()
    }

    /// Returns the window that a device uses for `id`. After a merge devices can differ: each uses its last offer.
    fn window_known_to(&self, (user, device): (u8, u8), id: u8) -> Option<WindowId> {
        let published = self.windows.get(&(user, id));
        if self.has_merged { self.offered.get(&(device, id)).or(published.filter(|_| id >= 2)) } else { published }.copied()
    }

    fn ack(&self, by: (u8, u8), id: u8, step: u8) -> Option<Ack> {
        let window = self.window_known_to(by, id)?;
        let data = (step % 2 == 1).then(|| Payload(Bytes::from(format!("{step}"))));
        Some(Ack::new(EngagementId::parse(&format!("e{id}")).unwrap(), window, u32::from(step), data))
    }

    fn publish(&mut self, user: u8, id: u8, kind: u16) -> Vec<Applied> {
        let is_mobile = kind.is_multiple_of(11);
        let engagement = Arc::new(if is_mobile { mobile_only(engagement(id, kind)) } else { engagement(id, kind) });
        let tried = self.ledger.try_publish(&user_id(user), &engagement, LedgerTime(self.now));
        self.ledger.check().unwrap();
        let applied = self.apply(Command::Publish { user: user_id(user), engagement });
        assert_eq!(tried.map(Reply::Publish).as_ref(), Some(&applied.reply), "a dry run predicts the reply to the publish");
        let Reply::Publish(reply) = &applied.reply else { panic!("{:?}", applied.reply) };
        if let PublishReply::Queued { window, closes_at, .. } = reply {
            self.windows.insert((user, id), *window);
            self.published.insert((format!("e{id}"), Some(*window)), *closes_at);
        }
        vec![applied]
    }

    fn detach(&mut self, user: u8, device: u8, departure: Departure) -> Vec<Applied> {
        let Some(connection) = self.live.remove(&(user, device)) else { return Vec::new() };
        self.screens.remove(&connection);
        vec![self.apply(Command::Detach { user: user_id(user), device: device_id(device), connection, departure })]
    }

    fn attach(&mut self, user: u8, device: u8, kind: u16) -> Vec<Applied> {
        self.connections += 1;
        let connection = ConnectionId { edge: EdgeId(self.edge), number: self.connections };
        self.connection_devices.insert(connection, (user, device));
        let earlier = self.live.remove(&(user, device));
        let shown = earlier.and_then(|earlier| self.screens.remove(&earlier)).unwrap_or_default();
        let to_key = |(id, window): (String, WindowId)| Key { id: EngagementId::parse(&id).unwrap(), window };
        let open: Vec<Key> = if kind.is_multiple_of(2) { shown.into_iter().map(to_key).collect() } else { Vec::new() };
        self.screens.insert(connection, open.iter().map(|key| (key.id.to_string(), key.window)).collect());
        let acks: Vec<Ack> =
            (0..6).filter(|id| kind >> (id + 4) & 1 == 1).filter_map(|id| self.ack((user, device), id, (kind % 5) as u8)).collect();
        let attach = Attach {
            visibility: if kind.is_multiple_of(3) { Visibility::Hidden } else { Visibility::Visible },
            max_in_flight: 1 + kind % 4,
            acks,
            open,
            tags: if kind.is_multiple_of(5) { Tags::default() } else { Tags::new([("plan", "pro")]).unwrap() },
            issued_at: self.issued_at,
            revisions: if kind.is_multiple_of(7) { vec![9; 3] } else { Vec::new() },
            context: if device % 2 == 1 { context("ios") } else { Default::default() },
            ..Attach::new(device_id(device), connection)
        };
        let reports_use = kind >> 14 > 0;
        let command = match reports_use {
            true => Command::AttachWithUse { user: user_id(user), attach, idle: Millis(u64::from(kind >> 10 & 3) * 6_000) },
            false => Command::Attach { user: user_id(user), attach },
        };
        let quiet = self.ledger.quiet_window(&command, LedgerTime(self.now));
        let applied = self.commit(command);
        if let Some(window) = quiet {
            assert_eq!(applied.reply, Reply::Attach(AttachReply::Attached { window, acks: Vec::new() }), "a quiet attach is accepted");
            assert!(applied.effects.iter().all(|effect| matches!(effect.action, Action::CaughtUp | Action::Close(_))), "{applied:?}");
        }
        // Process the confirms before the effects: a delivery that the hello's acks settled must not be offered (G9).
        let Reply::Attach(reply) = &applied.reply else { panic!("{:?}", applied.reply) };
        let (AttachReply::Attached { acks, .. } | AttachReply::TooManyDevices { acks }) = reply else { panic!("the ledger is full") };
        for reply in acks {
            self.record_reply(user, device, reply);
        }
        if matches!(reply, AttachReply::Attached { .. }) {
            self.live.insert((user, device), connection);
        } else {
            self.screens.remove(&connection);
        }
        self.check_effects(&applied);
        vec![applied]
    }

    fn advance(&mut self, span_ms: u64) -> Vec<Applied> {
        let end = self.now + span_ms;
        let mut all = Vec::new();
        while let Some(due) = self.ledger.next_due().filter(|due| due.0 <= end) {
            self.now = self.now.max(due.0);
            all.push(self.apply(Command::Advance));
            // The sweep restarts immediately if a campaign changed while it was running.
            let next = self.ledger.next_due();
            assert!(next.is_none_or(|next| next.0 > self.now || next == self.ledger.now()), "at {}, {next:?} is still due", self.now);
        }
        self.now = end.max(self.now);
        all
    }

    /// Applies a command, and checks the invariants.
    fn commit(&mut self, command: Command) -> Applied {
        self.capture.push(LedgerTime(self.now), &command);
        let applied = self.ledger.apply(command, LedgerTime(self.now));
        self.ledger.check().unwrap();
        applied
    }

    fn apply(&mut self, command: Command) -> Applied {
        if let Command::Forget { user } = &command {
            self.forget(number(user.as_str()));
        }
        let applied = self.commit(command);
        self.check_effects(&applied);
        applied
    }

    /// Applies an ack or dismiss. The reply is processed before the effects, as on the wire.
    fn apply_ack(&mut self, user: u8, device: u8, command: Command) -> Applied {
        let applied = self.commit(command);
        let Reply::Ack(reply) = &applied.reply else { panic!("{:?}", applied.reply) };
        self.record_reply(user, device, reply);
        if let AckReply::Unknown { id, window } = reply {
            let screen = self.live.get(&(user, device)).and_then(|connection| self.screens.get(connection));
            assert!(
                !screen.is_some_and(|screen| screen.contains(&(id.to_string(), *window))),
                "{id} is on the screen, and its answer is lost"
            );
        }
        self.check_effects(&applied);
        applied
    }

    /// Resets the oracle for an erased user, to whom the guarantees no longer apply.
    fn forget(&mut self, user: u8) {
        self.confirmed.retain(|key, _| key.0 != user);
        self.steps.retain(|key, _| key.0 != user);
    }

    fn key(&self, user: u8, device: u8, id: &str, window: WindowId) -> OracleKey {
        (user, (number(id) < 2).then_some(device), id.to_string(), window)
    }

    fn record_reply(&mut self, user: u8, device: u8, reply: &AckReply) {
        let AckReply::Confirm(confirm) = reply else { return };
        let key = self.key(user, device, confirm.id.as_str(), confirm.window);
        let step = self.steps.entry(key.clone()).or_default();
        assert!(confirm.step >= *step || self.has_merged, "the step of {key:?} decreased from {step} to {}", confirm.step);
        *step = confirm.step;
        if confirm.state.is_settled() {
            self.confirmed.entry(key).or_insert(confirm.at.0);
        }
        assert!(!confirm.yours || matches!(confirm.state, State::Completed | State::Dismissed));
        if confirm.state.is_settled()
            && let Some(connection) = self.live.get(&(user, device))
            && let Some(screen) = self.screens.get_mut(connection)
        {
            screen.remove(&(confirm.id.to_string(), confirm.window));
        }
    }

    /// Checks G1, G4 and G5 from the clients' view, and that each key has at most one settling outcome.
    fn check_effects(&mut self, applied: &Applied) {
        for effect in &applied.effects {
            let (user, device) = self.connection_devices[&effect.connection];
            assert_eq!(effect.user, user_id(user), "an effect went to another user's connection");
            match &effect.action {
                Action::Offer(offer) => {
                    let key = self.key(user, device, offer.id.as_str(), offer.window);
                    self.offered.insert((device, number(offer.id.as_str())), offer.window);
                    if number(offer.id.as_str()) >= 6 {
                        self.windows.insert((user, number(offer.id.as_str())), offer.window);
                    }
                    assert!(!self.archived.contains_key(&number(offer.id.as_str())), "{key:?} was offered after its archiving");
                    assert!(!self.confirmed.contains_key(&key), "{key:?} was offered after it was confirmed as settled");
                    let known = self.steps.get(&key).copied().unwrap_or_default();
                    // After a merge, an ack under the other copy's key may have advanced the step.
                    assert!(offer.step == known + 1 || (self.has_merged && offer.step > known), "{key:?} was not resumed");
                    assert!(self.live.get(&(user, device)) == Some(&effect.connection), "{key:?} was offered to a connection that is gone");
                    if number(offer.id.as_str()) >= 4 {
                        let shown = (offer.id.to_string(), offer.window);
                        let mut others = self.screens.iter().filter(|(other, _)| self.connection_devices[*other].0 == user);
                        assert!(!others.any(|(_, screen)| screen.contains(&shown)), "{key:?} is on two screens");
                    }
                    let screen = self.screens.entry(effect.connection).or_default();
                    assert!(screen.insert((offer.id.to_string(), offer.window)) || offer.offer > 1, "{key:?} was offered twice");
                }
                Action::Withdraw { id, window, .. } => {
                    if let Some(screen) = self.screens.get_mut(&effect.connection) {
                        screen.remove(&(id.to_string(), *window));
                    }
                }
                Action::Close(_) => {
                    self.screens.remove(&effect.connection);
                    self.live.retain(|_, connection| *connection != effect.connection);
                }
                Action::Update { id, window, .. } | Action::PersonalUpdate { id, window, .. } => {
                    // An update may reach a connection that is closing or has just settled the delivery. The edge drops
                    // it.
                    let screen = self.screens.get(&effect.connection);
                    let is_over = self.confirmed.contains_key(&self.key(user, device, id.as_str(), *window));
                    let is_shown = is_over || screen.is_none_or(|screen| screen.contains(&(id.to_string(), *window)));
                    assert!(is_shown, "{id} was updated on a connection that does not show it");
                }
                Action::Grant { .. }
                | Action::Progress { .. }
                | Action::Window(_)
                | Action::CaughtUp
                | Action::OfferTiming(_)
                | Action::ReportUse => {}
            }
        }
        for (id, totals) in &self.archived {
            assert_eq!(self.archived_totals(*id).as_ref(), Some(totals), "archived campaign {id} changed");
        }
        self.check_outcomes();
    }

    fn check_outcomes(&mut self) {
        for (sequence, outcome) in self.ledger.outcomes().after(self.last_outcome, usize::MAX).unwrap() {
            self.last_outcome = sequence;
            let is_answer = matches!(outcome.what, OutcomeKind::Step | OutcomeKind::Late);
            assert!(!is_answer || !self.archived.contains_key(&number(outcome.id.as_str())), "an archived campaign took {outcome:?}");
            if matches!(
                outcome.what,
                OutcomeKind::Published
                    | OutcomeKind::Offered
                    | OutcomeKind::Shown
                    | OutcomeKind::Step
                    | OutcomeKind::Unseen
                    | OutcomeKind::Late
            ) {
                continue;
            }
            if outcome.is_anonymous {
                self.settled_by_erasure += usize::from(number(outcome.id.as_str()) >= 2);
                continue;
            }
            let device = outcome.device.as_ref().filter(|_| number(outcome.id.as_str()) < 2).map(|device| number(device.as_str()));
            let key = (number(outcome.user.as_str()), device, outcome.id.to_string(), outcome.window.unwrap());
            let first = self.settled.insert(key.clone(), outcome.what);
            assert_eq!(first, None, "{key:?} settled twice");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2 * seeded().cases, max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    fn invariants_and_guarantees_hold_under_random_commands(steps in steps(), version in versions()) {
        run_with(Settings { version, ..settings() }, &steps).end_all();
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: seeded().cases / 2, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn records_outlive_an_end_and_results_outlive_archiving(steps in steps()) {
        let (user, device, id) = (0, 0, LASTING_ID);
        let for_everyone = Step::Campaign { id, kind: 2 << 12 };
        let mut world = run(&[for_everyone, Step::Attach { user, device, kind: 1 }, Step::Ack { user, device, id, step: 2 }]);
        prop_assert_eq!(world.completions(world.now).len(), 1);
        for step in &steps {
            world.run_step(step);
        }
        world.advance(CLEANUP_MS);
        let completions = world.completions(world.now + CLEANUP_MS);
        world.run_step(&Step::End { id });
        world.advance(CLEANUP_MS);
        prop_assert_eq!(&world.completions(world.now), &completions);

        world.run_step(&Step::Archive { id });
        world.advance(CLEANUP_MS);
        for (user, window) in completions {
            let ack = Ack::new(EngagementId::parse(&format!("e{id}")).unwrap(), window, 2, None);
            let reply = world.apply(Command::Ack { user: user_id(user), by: By::posted(device_id(device)), ack }).reply;
            prop_assert!(matches!(reply, Reply::Ack(AckReply::Unknown { .. })), "{:?}", reply);
        }
        world.end_all();
    }
}

/// Runs the steps, and counts each kind of reply, effect and outcome in `found`.
fn count_coverage(world: &mut World, steps: &[Step], found: &mut BTreeMap<String, usize>) {
    for step in steps {
        for applied in world.run_step(step) {
            let reply = format!("{:?}", applied.reply);
            let kind = reply.split(['{', ' ']).next().unwrap_or_default().to_string();
            *found.entry(kind.replace("Some(EndState", "Some")).or_default() += 1;
            for effect in &applied.effects {
                let action = match &effect.action {
                    Action::Withdraw { reason, .. } => format!("withdraw {reason:?}"),
                    Action::Offer(offer) if offer.offer > 1 && offer.step > 1 => "offer resumed".to_string(),
                    Action::Close(reason) => format!("close {reason:?}"),
                    other => format!("{other:?}").split(['{', '(', ' ']).next().unwrap_or_default().to_string(),
                };
                *found.entry(action).or_default() += 1;
            }
        }
    }
    for (_, outcome) in world.ledger.outcomes().after(0, usize::MAX).unwrap() {
        *found.entry(format!("{} {:?}", outcome.what.as_str(), outcome.reason)).or_default() += 1;
    }
}

#[test]
#[ignore = "slow"]
fn random_commands_cover_every_reply_effect_and_outcome() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;
    let mut runner = TestRunner::deterministic();
    let mut found = BTreeMap::new();
    for _ in 0..400 {
        let steps = steps().new_tree(&mut runner).unwrap().current();
        count_coverage(&mut World::new(settings()), &steps, &mut found);
    }
    let expected = [
        "Publish(Queued",
        "Publish(Duplicate",
        "Publish(Different",
        "Publish(Full(BufferDeliveries))",
        "Publish(Full(Records))",
        "Publish(Updated",
        "Campaign(Created(Campaign",
        "Campaign(Changed(Campaign",
        "Campaign(Same(Campaign",
        "Campaign(Fixed(SettleOn))",
        "Campaign(Ended)",
        "Campaign(Unknown)",
        "List(Listed)",
        "List(Duplicate)",
        "List(NotByName)",
        "Update",
        "close SignedOut",
        "unseen None",
        "expired Some(CampaignEnded)",
        "expired Some(Spacing)",
        "Attach(Attached",
        "Attach(TooManyDevices",
        "Ack(Confirm(Confirm",
        "Ack(OutOfRange",
        "Ack(Unknown",
        "Withdraw(Some",
        "Withdraw(None)",
        "Offer",
        "offer resumed",
        "Progress",
        "Window",
        "CaughtUp",
        "close Replaced",
        "close Forgotten",
        "withdraw Moved",
        "withdraw DoneElsewhere",
        "withdraw Withdrawn",
        "withdraw Expired",
        "completed None",
        "dismissed None",
        "expired Some(WindowClosed)",
        "expired Some(Ttl)",
        "expired Some(MaxOffers)",
        "withdrawn Some(Publisher)",
        "dropped Some(BufferFull)",
        "dropped Some(UserForgotten)",
        "shown None",
        "step None",
        "late None",
    ];
    let missing: Vec<_> = expected.iter().filter(|name| !found.contains_key(**name)).collect();
    assert!(missing.is_empty(), "never reached: {missing:?}; reached: {found:?}");
}
