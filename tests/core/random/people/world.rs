//! Plays a story: its screens behave like the built-in views, and everything that they see is compared with the model.

mod deletions;
mod imports;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::Arc;

use engage::ledger::campaign::team::{Cap, TeamSettings};
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::{Ack, Attach, By, Defer, Departure, Key, Visibility};
use engage::ledger::model::effect::{Action, Effect, Offer};
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, UserId, VariantId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, RequestReply, State};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::outcomes::outcome::OutcomeKind;
use engage::ledger::responses::Response;
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::trigger::{Evaluation, Track};
use engage::ledger::{Command, Reply};
use serde_json::{Value, json};

use super::answers::{Answers, Attempt, data_of, serial_in, serial_of};
use super::cluster::Cluster;
use super::model::{Draft, History, ticks_in};
use super::story::{CAMPAIGNS, DAY, Edit, Event, Gesture, Kind, MINUTE, Plan, START, Screen, Story, Trait};
use super::{Verdict, ensure, parse};
use crate::harness::{EDGE, engagement};

/// Ann's two IDs, and Bob's. After her sign-in, the first one stands for both of hers.
const IDS: [&str; 3] = ["ann", "anonymous", "bob"];
const BOB: usize = 2;
/// Requests begin no delivery after this many in a day.
const DAILY_MAX: usize = 20;

/// Returns the story up to the broken rule, if there is one.
pub fn play(story: &Story) -> Verdict {
    let mut world = World::new(story);
    let verdict = story.events.iter().try_for_each(|event| world.play(*event)).and_then(|()| world.finish());
    verdict.map_err(|rule| format!("{rule}\n  {}\n", world.log.join("\n  ")))
}

/// Returns every combination of a person and a campaign.
fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..IDS.len()).flat_map(|person| [(person, 0), (person, 1)])
}

fn user(person: usize) -> UserId {
    UserId::parse(IDS[person]).unwrap()
}

fn campaign_of(id: &EngagementId) -> Option<usize> {
    CAMPAIGNS.iter().position(|known| *known == id.as_str())
}

struct Campaign {
    plan: Plan,
    number: u64,
    edition: u64,
    starts_at: Option<u64>,
    is_paused: bool,
    is_ended: bool,
    /// Also set if the campaign is deleted.
    is_archived: bool,
    is_deleted: bool,
    is_removed: bool,
    completions: i64,
    /// The windows of its offers, each with the ID that was offered it first.
    windows: BTreeSet<(usize, WindowId)>,
}

struct View {
    offer: Offer,
    ticks: BTreeSet<String>,
    is_drawn: bool,
    is_deferred: bool,
}

struct Page {
    person: usize,
    device: DeviceId,
    /// `None` while it is offline.
    connection: Option<ConnectionId>,
    is_visible: bool,
    views: BTreeMap<usize, View>,
    unsent: Vec<Ack>,
}

/// The latest request for a campaign.
struct Asked {
    screen: Screen,
    away_since: Option<u64>,
    is_awaited: bool,
}

struct World<'a> {
    story: &'a Story,
    cluster: Cluster,
    settings: TeamSettings,
    campaigns: [Campaign; 2],
    /// By person and campaign.
    histories: [[History; 2]; 3],
    asked: BTreeMap<(usize, usize), Asked>,
    has_tracked: [bool; 3],
    signed_in_at: Option<u64>,
    pages: BTreeMap<Screen, Page>,
    /// Until then, a page that went offline may keep a view from the others.
    lease_until: u64,
    /// The IDs of all offers, for the final checks.
    offered: BTreeSet<String>,
    /// Every ack with answers, and its sender.
    sent: Vec<(usize, DeviceId, Ack)>,
    answers: Answers,
    /// The answers that each screen has given or been sent.
    known_answers: BTreeSet<(Screen, u64)>,
    answer_count: u64,
    /// Makes each connection and each event unique.
    serial: u64,
    log: Vec<String>,
}

impl World<'_> {
    fn new(story: &Story) -> World<'_> {
        let version = if story.begins_with_rules_9 { Version::NINTH } else { Version::NEWEST };
        let mut cluster = Cluster::new(1 + usize::from(story.has_two_shards), version);
        let mut log = vec![format!("rules {}; the anonymous ID is a visitor: {}", version.0, story.is_visitor)];
        for (campaign, plan) in story.plans.iter().enumerate() {
            assert!(cluster.change_campaign(CAMPAIGNS[campaign], Change::Put(Box::new(plan.spec(campaign, 0, false)))));
            log.push(format!("{} is a {plan:?}", CAMPAIGNS[campaign]));
        }
        let campaigns = [0, 1].map(|index| Campaign {
            plan: story.plans[index].clone(),
            number: cluster.campaign(CAMPAIGNS[index]).0,
            edition: 0,
            starts_at: story.plans[index].starts_at(),
            is_paused: false,
            is_ended: false,
            is_archived: false,
            is_deleted: false,
            is_removed: false,
            completions: 0,
            windows: BTreeSet::new(),
        });
        World {
            story,
            cluster,
            settings: TeamSettings::default(),
            campaigns,
            histories: Default::default(),
            asked: BTreeMap::new(),
            has_tracked: [false; 3],
            signed_in_at: None,
            pages: BTreeMap::new(),
            lease_until: 0,
            offered: BTreeSet::new(),
            sent: Vec::new(),
            answers: Answers::default(),
            known_answers: BTreeSet::new(),
            answer_count: 0,
            serial: 0,
            log,
        }
    }

    fn person(&self, is_anonymous: bool) -> usize {
        usize::from(is_anonymous && self.signed_in_at.is_none())
    }

    fn person_named(&self, id: &UserId) -> usize {
        if id.as_str() == IDS[BOB] { BOB } else { self.person(id.as_str() == IDS[1]) }
    }

    fn is_visitor(&self, person: usize) -> bool {
        person == 1 && self.story.is_visitor
    }

    fn has_ended(&self, campaign: usize) -> bool {
        let Campaign { plan, is_ended, .. } = &self.campaigns[campaign];
        *is_ended || !plan.has(Trait::Draft) && plan.ends_at().is_some_and(|at| at <= self.cluster.now)
    }

    fn is_running(&self, campaign: usize) -> bool {
        let Campaign { plan, is_paused, .. } = &self.campaigns[campaign];
        !self.has_ended(campaign) && !is_paused && !plan.has(Trait::Draft) && self.has_started(campaign)
    }

    fn has_started(&self, campaign: usize) -> bool {
        self.campaigns[campaign].starts_at.is_none_or(|at| at <= self.cluster.now)
    }

    fn is_in_audience(&self, person: usize, campaign: usize) -> bool {
        let plan = &self.campaigns[campaign].plan;
        !plan.has(Trait::NobodyMatches) && (plan.has(Trait::ForVisitors) || !self.is_visitor(person))
    }

    fn is_due(&self, person: usize, campaign: usize) -> bool {
        let plan = &self.campaigns[campaign].plan;
        let is_automatic = !plan.has(Trait::Manual) && !plan.has(Trait::NoRollout);
        is_automatic && self.is_in_audience(person, campaign) && (self.has_tracked[person] || !plan.has(Trait::Trigger))
    }

    fn is_upgraded(&self) -> bool {
        self.cluster.settings().version == Version::NEWEST
    }

    /// Upgrades before the first event that rules 9 get wrong. A request may be abandoned before that.
    fn upgrade_before(&mut self, event: Event) {
        let is_safe = match event {
            Event::Close(_) | Event::RestoreSnapshot => true,
            Event::Load { .. } | Event::Request { .. } | Event::Edit(Edit::Text, _) => self.asked.is_empty(),
            Event::Do(..) => self.asked.is_empty() && self.story.plans.iter().all(|plan| plan.kind != Kind::Checklist),
            _ => false,
        };
        if !is_safe && !self.is_upgraded() {
            self.log.push("the rules are upgraded".to_owned());
            self.cluster.broadcast(&Command::Upgrade { settings: Settings { version: Version::NEWEST, ..self.cluster.settings() } });
        }
    }

    fn play(&mut self, event: Event) -> Verdict {
        self.upgrade_before(event);
        if !matches!(event, Event::Do(..)) {
            self.log.push(format!("{event:?}"));
        }
        match event {
            Event::Load { screen: Screen::Bobs, .. } => self.load(Screen::Bobs, BOB, self.story.max_in_flight)?,
            Event::Load { screen, is_anonymous } => self.load(screen, self.person(is_anonymous), self.story.max_in_flight)?,
            Event::Do(gesture, choice) => self.act(gesture, choice)?,
            Event::Request { screen, campaign, is_anonymous } => self.request(screen, campaign, self.person(is_anonymous))?,
            Event::Close(screen) => self.close(screen)?,
            Event::HideOrShow(screen) => self.hide_or_show(screen),
            Event::DisconnectOrReconnect(screen) => match self.pages.get(&screen).map(|page| page.connection) {
                Some(Some(_)) => self.detach(screen, Departure::Lost),
                Some(None) => self.connect(screen, self.story.max_in_flight)?,
                None => {}
            },
            Event::Track { is_anonymous } => self.track(self.person(is_anonymous)),
            Event::SignIn => self.sign_in(),
            Event::Wait(span_ms) => self.cluster.wait(span_ms),
            Event::StayAway(span_ms) => self.stay_away(span_ms)?,
            Event::Edit(edit, campaign) => self.edit(edit, campaign)?,
            Event::SetCap { max, per } => self.change_settings(|settings| settings.cap = Some(Cap { max, per: Millis(per) })),
            Event::Reset(campaign) => {
                self.reconnect_all()?;
                self.histories[0][campaign].draft = Draft::None;
                self.histories[0][campaign].begin_round(&self.campaigns[campaign].plan);
                self.asked.remove(&(0, campaign));
                self.cluster.apply(Command::Reset { user: user(0), id: EngagementId::parse(CAMPAIGNS[campaign]).unwrap() });
            }
            Event::Import { campaign, is_anonymous, is_undo } => self.import(self.person(is_anonymous), campaign, is_undo)?,
            Event::Erase => self.erase(),
            Event::Delete(choice) => {
                let responses = self.cluster.responses();
                responses.get(choice % responses.len().max(1)).map_or(Ok(()), |response| self.delete(response, None))?;
            }
            Event::Expire(period_ms) => self.expire(Millis(period_ms))?,
            Event::RestoreSnapshot => self.cluster.restore_snapshots(),
            Event::Failover => {
                self.cluster.broadcast(&Command::take_over(self.cluster.settings()));
                self.lease_until = self.cluster.now + self.cluster.settings().lease.0;
                self.observe()?;
                for screen in Vec::from_iter(self.pages.keys().copied()) {
                    self.connect(screen, self.story.max_in_flight)?;
                }
            }
        }
        self.settle()
    }

    fn change_settings(&mut self, change: impl FnOnce(&mut TeamSettings)) {
        change(&mut self.settings);
        self.settings.revision += 1;
        self.cluster.broadcast(&Command::CopyTeamSettings(Arc::new(self.settings.clone())));
    }

    fn load(&mut self, screen: Screen, person: usize, max_in_flight: u16) -> Verdict {
        self.close(screen)?;
        let device = match screen {
            Screen::Link(campaign) => DeviceId::of_link(self.campaigns[campaign].number),
            app => DeviceId::parse(&format!("{app:?}")).unwrap(),
        };
        self.pages.insert(screen, Page { person, device, connection: None, is_visible: true, views: BTreeMap::new(), unsent: Vec::new() });
        self.connect(screen, max_in_flight)
    }

    /// Sends what the person did offline, and then a hello.
    fn connect(&mut self, screen: Screen, max_in_flight: u16) -> Verdict {
        for ack in take(&mut self.pages.get_mut(&screen).unwrap().unsent) {
            self.send(screen, ack)?;
            self.observe()?;
        }
        self.serial += 1;
        let (connection, now) = (ConnectionId { edge: EDGE, number: self.serial }, self.cluster.now);
        let is_visitor = self.is_visitor(self.pages[&screen].person);
        let page = self.pages.get_mut(&screen).unwrap();
        page.connection = Some(connection);
        page.views.retain(|_, view| !view.is_deferred);
        let attach = Attach {
            open: page.views.values().map(|view| Key { id: view.offer.id.clone(), window: view.offer.window }).collect(),
            visibility: if page.is_visible { Visibility::Visible } else { Visibility::Hidden },
            issued_at: now / 1_000,
            max_in_flight,
            is_visitor,
            ..Attach::new(page.device.clone(), connection)
        };
        self.asked.retain(|(person, _), asked| {
            let is_back = *person == page.person && asked.screen == screen;
            !is_back || asked.away_since.take().is_none_or(|since| now < since + 10 * MINUTE)
        });
        self.cluster.apply(Command::Attach { user: user(page.person), attach });
        self.observe()
    }

    fn reconnect_all(&mut self) -> Verdict {
        let offline: Vec<Screen> = self.pages.iter().filter(|(_, page)| page.connection.is_none()).map(|(screen, _)| *screen).collect();
        offline.into_iter().try_for_each(|screen| self.connect(screen, self.story.max_in_flight))?;
        self.settle()
    }

    fn detach(&mut self, screen: Screen, departure: Departure) {
        let (page, now) = (self.pages.get_mut(&screen).unwrap(), self.cluster.now);
        let Some(connection) = page.connection.take() else { return };
        for (_, asked) in self.asked.iter_mut().filter(|((person, _), asked)| *person == page.person && asked.screen == screen) {
            (asked.away_since, asked.is_awaited) = (Some(now), false);
        }
        if departure == Departure::Lost {
            self.lease_until = now + self.cluster.settings().lease.0;
        }
        self.cluster.apply(Command::Detach { user: user(page.person), device: page.device.clone(), connection, departure });
    }

    fn close(&mut self, screen: Screen) -> Verdict {
        if self.pages.contains_key(&screen) {
            self.detach(screen, Departure::Closed);
            self.pages.remove(&screen);
        }
        self.observe()
    }

    fn hide_or_show(&mut self, screen: Screen) {
        let Some(page) = self.pages.get_mut(&screen) else { return };
        page.is_visible ^= true;
        let visibility = if page.is_visible { Visibility::Visible } else { Visibility::Hidden };
        if let Some(connection) = page.connection {
            self.cluster.apply(Command::Visible { user: user(page.person), device: page.device.clone(), connection, visibility });
        }
    }

    fn request(&mut self, screen: Screen, campaign: usize, person: usize) -> Verdict {
        let is_link = matches!(screen, Screen::Link(_));
        let screen = if is_link { Screen::Link(campaign) } else { screen };
        if is_link || self.pages.get(&screen).is_none_or(|page| page.connection.is_none()) {
            // A visitor gets no email.
            self.load(screen, if is_link && self.is_visitor(person) { 0 } else { person }, self.story.max_in_flight)?;
            self.settle()?;
        }
        let page = &self.pages[&screen];
        let (person, id) = (page.person, EngagementId::parse(CAMPAIGNS[campaign]).unwrap());
        let reply = self.cluster.apply(Command::Request { user: user(person), device: page.device.clone(), id });
        let Reply::Request(result) = reply else { panic!("unexpected reply to a request: {reply:?}") };
        self.log.push(format!("  the result is {result:?}"));

        let (Campaign { plan, is_archived, windows, .. }, history) = (&self.campaigns[campaign], &self.histories[person][campaign]);
        let is_final = history.round.is_finished() && !plan.repeats();
        let is_allowed = is_link || plan.on_request.is_some() && self.is_in_audience(person, campaign);
        let awaited_count = self.asked.values().filter(|asked| asked.screen == screen && asked.is_awaited).count();
        let may_open = !plan.has(Trait::Control)
            && windows.len() < DAILY_MAX
            && page.views.len() + awaited_count <= usize::from(self.story.max_in_flight);
        let expected = match (self.is_running(campaign), is_allowed) {
            (true, true) if is_final => Some(RequestReply::Completed),
            (true, true) if may_open => Some(RequestReply::Offered),
            (false, true) if !is_link && self.has_ended(campaign) && !is_archived && history.round.is_finished() => {
                Some(RequestReply::Completed)
            }
            _ => None,
        };
        ensure(expected.is_none_or(|expected| result == expected), "a request has the wrong result")?;
        ensure(result != RequestReply::Completed || history.has_ever_completed, "a request reports a completion that never was")?;
        if result == RequestReply::Offered {
            ensure(self.is_running(campaign) && !is_final, "a request opens what it must not")?;
            self.asked.insert((person, campaign), Asked { screen, away_since: None, is_awaited: self.is_upgraded() });
            self.histories[person][campaign].has_opened_checklist |= plan.kind == Kind::Checklist;
            // The page needs a new offer for what it has deferred.
            self.pages.get_mut(&screen).unwrap().views.retain(|own, view| *own != campaign || !view.is_deferred);
        }
        Ok(())
    }

    fn act(&mut self, gesture: Gesture, choice: usize) -> Verdict {
        let drawn = |(screen, page): (&Screen, &Page)| {
            Vec::from_iter(page.views.iter().filter(|(_, view)| view.is_drawn && page.is_visible).map(|(campaign, _)| (*screen, *campaign)))
        };
        let views: Vec<(Screen, usize)> = self.pages.iter().flat_map(drawn).collect();
        let Some(&(screen, campaign)) = views.get(choice % views.len().max(1)) else { return Ok(()) };
        self.answer_count += 1;
        let page = self.pages.get_mut(&screen).unwrap();
        let view = page.views.get_mut(&campaign).unwrap();
        let is_checklist = self.campaigns[campaign].plan.kind == Kind::Checklist;
        let mut data = data_of(self.answer_count);
        if is_checklist && gesture == Gesture::Answer {
            view.ticks.insert((self.answer_count % 3).to_string());
        }
        view.ticks.iter().for_each(|id| data[id] = json!(true));
        let ack = |step: u8, data: Option<Value>| {
            Ack::new(view.offer.id.clone(), view.offer.window, step.into(), data.map(|data| Payload(data.to_string().into())))
        };
        let ack = match gesture {
            Gesture::Answer => ack(view.offer.steps - 1, Some(data)),
            Gesture::FinishWithoutData if page.connection.is_some() => ack(view.offer.steps, None),
            Gesture::Finish | Gesture::FinishWithoutData => ack(view.offer.steps, Some(data)),
            Gesture::Dismiss => Ack { is_dismiss: true, ..ack(0, None) },
        };
        self.log.push(format!("{gesture:?} {} on {screen:?} (answer {})", CAMPAIGNS[campaign], self.answer_count));
        if gesture != Gesture::Answer {
            page.views.remove(&campaign);
        }
        if page.connection.is_none() {
            page.unsent.push(ack);
            return Ok(());
        }
        self.send(screen, ack)
    }

    /// Sends an ack, and tells the model what its confirm has promised.
    fn send(&mut self, screen: Screen, ack: Ack) -> Verdict {
        let (page, campaign) = (&self.pages[&screen], campaign_of(&ack.id).unwrap());
        let (person, data, is_dismiss) = (page.person, parse(ack.data.as_ref()), ack.is_dismiss);
        let by = By { connection: page.connection, ..By::posted(page.device.clone()) };
        // The page holds the delivery, or else nothing else has happened that could outrank the answer.
        let is_first = self.sent.iter().all(|(_, _, earlier)| earlier.id != ack.id) && self.campaigns[campaign].completions == 0;
        let may_be_stale = !is_first || self.campaigns[campaign].is_archived || self.campaigns[campaign].plan.kind == Kind::Checklist;
        let is_online = page.connection.is_some();
        let window = ack.window;
        let open_answer = serial_of(&self.cluster.open_data(&user(person), &ack.id));
        self.sent.extend(ack.data.is_some().then(|| (person, page.device.clone(), ack.clone())));
        let Reply::Ack(AckReply::Confirm(confirm)) = self.cluster.apply(Command::Ack { user: user(person), by, ack }) else {
            return ensure(!is_online || data.is_null(), "an answer is rejected");
        };
        let is_upgraded = self.is_upgraded();
        let history = &mut self.histories[person][campaign];
        let is_stored = confirm.stored == Some(true);
        ensure(is_stored || data.is_null() || !is_online && may_be_stale, "an answer is not confirmed as stored")?;
        let is_unseen = |draft: &Value| serial_in(draft).is_some_and(|serial| !self.known_answers.contains(&(screen, serial)));
        let is_survey = self.campaigns[campaign].plan.kind == Kind::Survey;
        if is_survey && !is_online && matches!(&history.draft, Draft::Is(draft) if is_unseen(draft)) {
            let is_open_attempt = !confirm.state.is_settled() || confirm.yours;
            ensure(!is_stored || !is_open_attempt, "a screen replaces an answer that it has not seen")?;
            ensure(confirm.state != State::Dismissed || !confirm.yours, "a screen dismisses a survey that was continued elsewhere")?;
        }
        self.known_answers.extend(serial_in(&data).map(|serial| (screen, serial)));
        if let Some(latest) = serial_in(&data).filter(|_| is_stored) {
            let attempt =
                Attempt { person, campaign, window, latest, is_completed: confirm.state == State::Completed, ..Attempt::default() };
            self.answers.add(attempt, (person == 0 && self.signed_in_at.is_some()).then(|| self.cluster.responses()).as_deref());
        }
        match confirm.state {
            State::Completed if confirm.yours && !is_dismiss && (is_stored || data.is_null()) => {
                if is_stored {
                    history.answer(&data);
                }
                history.finish();
                self.campaigns[campaign].completions += 1;
            }
            // A screen that was offline has completed a survey with the answers of another screen.
            State::Completed if confirm.yours && !is_dismiss && is_survey && open_answer.is_some() => {
                history.finish();
                self.campaigns[campaign].completions += 1;
                self.answers.complete(open_answer);
            }
            State::Completed => return Ok(()),
            State::Dismissed if confirm.yours && is_dismiss => history.dismiss(),
            state if state.is_settled() => {
                if !history.has_deletion {
                    history.tick(&data);
                }
                if is_stored {
                    history.answer_late();
                }
                return Ok(());
            }
            _ if is_dismiss => ensure(!history.round.is_finished() || !is_upgraded, "a replay is snoozed")?,
            _ if is_stored => history.answer(&data),
            _ => history.tick(&data),
        }
        if is_dismiss || confirm.state.is_settled() {
            self.asked.entry((person, campaign)).and_modify(|asked| asked.is_awaited = false);
        }
        Ok(())
    }

    fn track(&mut self, person: usize) {
        self.has_tracked[person] = true;
        let Some(trigger) = self.story.plans.iter().find_map(Plan::trigger) else { return };
        self.serial += 1;
        let track = Track {
            evaluations: vec![Evaluation { trigger: trigger.fingerprint(), is_match: true }],
            event: trigger.event,
            key: self.serial,
            issued_at: 0,
            is_anonymous: false,
            occurred_at: None,
            is_visitor: self.is_visitor(person),
        };
        self.cluster.apply(Command::Track { user: user(person), track });
    }

    fn sign_in(&mut self) {
        if self.signed_in_at.is_some() {
            return;
        }
        self.signed_in_at = Some(self.cluster.now);
        self.answers.attempts.iter_mut().filter(|attempt| attempt.person == 1).for_each(|attempt| attempt.person = 0);
        self.has_tracked[0] |= self.has_tracked[1];
        for (campaign, history) in take(&mut self.histories[1]).into_iter().enumerate() {
            self.histories[0][campaign].merge(history, &self.campaigns[campaign].plan);
        }
        // Either ID's request may be the one that stays, so the model forgets who has asked.
        self.asked.clear();
        self.log.push("  the anonymous pages lose their connections".to_owned());
        for page in self.pages.values_mut().filter(|page| page.person == 1) {
            (page.person, page.connection) = (0, None);
        }
        self.cluster.merge(&user(0), &user(1));
    }

    fn stay_away(&mut self, span_ms: u64) -> Verdict {
        self.reconnect_all()?;
        Vec::from_iter(self.pages.keys().copied()).into_iter().try_for_each(|screen| self.close(screen))?;
        self.cluster.wait(span_ms);
        self.observe()?;
        for (person, campaign) in pairs() {
            let plan = &self.campaigns[campaign].plan;
            if plan.has(Trait::Window) || self.is_visitor(person) {
                self.histories[person][campaign].draft = Draft::None;
                self.histories[person][campaign].begin_round(plan);
            }
        }
        Ok(())
    }

    fn edit(&mut self, edit: Edit, campaign: usize) -> Verdict {
        if self.campaigns[campaign].is_deleted {
            return Ok(());
        }
        if edit == Edit::Again {
            self.reconnect_all()?;
        }
        let (number, revision, _) = self.cluster.campaign(CAMPAIGNS[campaign]);
        let Campaign { plan, edition, is_paused, .. } = &self.campaigns[campaign];
        let mut plan = plan.clone();
        // Any save launches a draft.
        plan.traits.retain(|known| *known != Trait::Draft);
        if edit == Edit::Audience && plan.traits.extract_if(.., |known| *known == Trait::NobodyMatches).count() == 0 {
            plan.traits.push(Trait::NobodyMatches);
        }
        // The API rejects a start after the end.
        let is_postponed = edit == Edit::Postpone && !plan.has(Trait::EndsSoon);
        let starts_at = if is_postponed { Some(self.cluster.now + 10 * MINUTE) } else { self.campaigns[campaign].starts_at };
        let change = match edit {
            Edit::Text | Edit::Audience | Edit::Again | Edit::Postpone => {
                let spec = plan.spec(campaign, edition + 1, edit == Edit::Again);
                Change::Put(Box::new(CampaignSpec { starts_at: starts_at.map(LedgerTime), ..spec }))
            }
            Edit::Pause => Change::Pause(!is_paused),
            Edit::Winner => Change::Winner(VariantId::parse("a").unwrap()),
            Edit::FillQuota if plan.has(Trait::Quota) => Change::Filled { number, revision },
            Edit::FillQuota | Edit::End => Change::End,
            Edit::Archive => Change::Archive { if_unchanged: None },
            Edit::Delete | Edit::Remove => Change::TakeBack,
        };
        let withdraws = matches!(change, Change::End | Change::Archive { .. } | Change::TakeBack);
        if !self.cluster.change_campaign(CAMPAIGNS[campaign], change) {
            return Ok(());
        }
        if withdraws {
            self.histories.iter_mut().for_each(|histories| histories[campaign].expire());
        }
        // A launch begins no new round, so a draft's imports last.
        if edit == Edit::Again && !self.campaigns[campaign].plan.has(Trait::Draft) {
            self.histories.iter_mut().for_each(|histories| histories[campaign].begin_round(&plan));
        }
        let changed = &mut self.campaigns[campaign];
        match edit {
            Edit::Text | Edit::Audience | Edit::Again | Edit::Postpone => {
                changed.plan = plan;
                changed.edition += 1;
                changed.starts_at = starts_at;
            }
            Edit::Pause => changed.is_paused ^= true,
            Edit::Winner => {}
            Edit::FillQuota | Edit::End | Edit::Archive | Edit::Delete | Edit::Remove => changed.is_ended = true,
        }
        changed.is_deleted = matches!(edit, Edit::Delete | Edit::Remove);
        changed.is_archived |= edit == Edit::Archive || changed.is_deleted;
        if edit == Edit::Remove {
            changed.is_removed = true;
            self.cluster.wait(MINUTE);
            self.cluster.broadcast(&Command::DropCampaign { id: EngagementId::parse(CAMPAIGNS[campaign]).unwrap(), number });
            self.answers.delete(|attempt| attempt.campaign == campaign);
        }
        Ok(())
    }

    /// Passes the ledger's messages to the screens, and its expiries to the model.
    fn observe(&mut self) -> Verdict {
        for (person, campaign) in pairs() {
            self.histories[person][campaign].was_due |= self.is_due(person, campaign);
        }
        for Effect { connection, action, .. } in take(&mut self.cluster.effects) {
            let Some((&screen, page)) = self.pages.iter_mut().find(|(_, page)| page.connection == Some(connection)) else { continue };
            match action {
                Action::Offer(offer) => self.receive(screen, *offer)?,
                Action::Withdraw { id, window, .. } => page.views.retain(|_, view| (&view.offer.id, view.offer.window) != (&id, window)),
                Action::Progress { id, data, .. } => {
                    self.known_answers.extend(serial_of(&data).map(|serial| (screen, serial)));
                    page.views
                        .values_mut()
                        .filter(|view| view.offer.id == id)
                        .for_each(|view| view.ticks.extend(ticks_in(&parse(data.as_ref()))));
                }
                _ => {}
            }
        }
        for outcome in self.cluster.take_outcomes().into_iter().filter(|outcome| outcome.what == OutcomeKind::Expired) {
            let (person, Some(campaign)) = (self.person_named(&outcome.user), campaign_of(&outcome.id)) else { continue };
            let causes = [Trait::Ttl, Trait::MaxOffers, Trait::Window, Trait::EndsSoon, Trait::Trigger];
            let may_expire = causes.iter().any(|cause| self.campaigns[campaign].plan.has(*cause)) || self.is_visitor(person);
            ensure(may_expire || self.cluster.now >= START + 366 * DAY, "a delivery expires without a cause")?;
            self.log.push(format!("  {} expires for {}", outcome.id, IDS[person]));
            self.histories[person][campaign].expire();
            self.asked.remove(&(person, campaign));
        }
        Ok(())
    }

    fn receive(&mut self, screen: Screen, offer: Offer) -> Verdict {
        self.offered.insert(offer.id.to_string());
        let Some(campaign) = campaign_of(&offer.id) else { return Ok(()) };
        let (person, data) = (self.pages[&screen].person, parse(offer.data.as_ref()));
        self.known_answers.extend(serial_in(&data).map(|serial| (screen, serial)));
        let windows = &mut self.campaigns[campaign].windows;
        if self.signed_in_at.is_none() || !windows.contains(&(1, offer.window)) {
            windows.insert((person, offer.window));
        }
        self.log.push(format!("  {screen:?} is offered {} with {data}, requested: {}", offer.id, offer.is_requested));
        let (history, plan) = (&self.histories[person][campaign], &self.campaigns[campaign].plan);
        ensure(self.has_started(campaign), "a campaign is offered before its start")?;
        if self.is_upgraded() {
            let has_asked = self.asked.get(&(person, campaign)).map_or(self.signed_in_at.is_some(), |asked| asked.screen == screen);
            ensure(!offer.is_requested || has_asked, "an offer is marked as requested for a screen that has not just asked")?;
            history.objection_to_offer().filter(|_| !offer.is_requested).map_or(Ok(()), Err)?;
        }
        if let Draft::Is(draft) = &history.draft {
            ensure(data == *draft || plan.kind == Kind::Checklist, "unfinished answers do not resume")?;
        }
        ensure(!self.answers.is_deleted(&offer.data), "an offer has deleted answers")?;
        let ticks = ticks_in(&data);
        self.check_ticks(person, campaign, &ticks)?;
        self.pages.get_mut(&screen).unwrap().views.insert(campaign, View { offer, ticks, is_drawn: false, is_deferred: false });
        Ok(())
    }

    fn check_ticks(&self, person: usize, campaign: usize, ticks: &BTreeSet<String>) -> Verdict {
        if self.campaigns[campaign].plan.kind != Kind::Checklist || !self.is_upgraded() {
            return Ok(());
        }
        let other = &self.histories[person][1 - campaign];
        ensure(self.histories[person][campaign].round.ticks.is_subset(ticks), "a checklist loses a tick")?;
        ensure(other.has_ever_completed || !ticks.contains("other"), "a checklist ticks an unfinished campaign")?;
        let is_finished = other.round.is_finished() && !self.campaigns[1 - campaign].is_archived;
        ensure(!is_finished || ticks.contains("other"), "a checklist misses a finished campaign")
    }

    /// Lets the visible pages draw or defer their offers, and then checks everything that must hold between events.
    fn settle(&mut self) -> Verdict {
        self.repeat_deleted_answers();
        loop {
            self.cluster.wait(0);
            self.observe()?;
            for ((person, campaign), asked) in &mut self.asked {
                let holds = |page: &Page| page.person == *person && page.views.contains_key(campaign);
                asked.is_awaited &= !self.pages.get(&asked.screen).is_some_and(holds);
            }
            let mut visible = self.pages.iter().filter(|(_, page)| page.is_visible && page.connection.is_some());
            let is_new = |view: &View| !view.is_drawn && !view.is_deferred;
            match visible.find_map(|(screen, page)| Some((*screen, *page.views.iter().find(|(_, view)| is_new(view))?.0))) {
                Some((screen, campaign)) => self.draw(screen, campaign)?,
                None => break,
            }
        }
        self.check()?;
        self.cluster.wait(2_000);
        self.observe()
    }

    fn draw(&mut self, screen: Screen, campaign: usize) -> Verdict {
        let (page, plan) = (self.pages.get_mut(&screen).unwrap(), &self.campaigns[campaign].plan);
        let view = page.views.get_mut(&campaign).unwrap();
        let Offer { id, window, is_requested, .. } = view.offer.clone();
        if plan.has(Trait::NeverDrawn) && !is_requested {
            view.is_deferred = true;
            let (connection, defer) = (page.connection.unwrap(), Defer::new(Key { id, window }, 1));
            self.cluster.apply(Command::Defer { user: user(page.person), device: page.device.clone(), connection, defer });
            return Ok(());
        }
        view.is_drawn = true;
        let history = &mut self.histories[page.person][campaign];
        history.has_ever_seen = true;
        history.has_opened_checklist |= plan.kind == Kind::Checklist && is_requested;
        if !view.ticks.is_empty() {
            history.see_ticks();
        }
        if plan.kind == Kind::Banner {
            page.views.remove(&campaign);
        }
        self.send(screen, Ack::new(id, window, 0, None))
    }

    fn check(&mut self) -> Verdict {
        self.cluster.check()?;
        self.check_answers()?;
        for ((_, campaign), asked) in self.asked.iter().filter(|(_, asked)| asked.is_awaited) {
            let must_arrive = self.pages[&asked.screen].is_visible && self.is_running(*campaign) && self.lease_until < self.cluster.now;
            ensure(!must_arrive, "a request is offered, and nothing comes")?;
        }
        for page in self.pages.values().filter(|page| page.connection.is_some()) {
            ensure(page.views.len() <= usize::from(self.story.max_in_flight) + 1, "a page holds too many offers")?;
            let is_early = |campaign: &usize| !self.has_started(*campaign) && self.campaigns[*campaign].plan.kind == Kind::Checklist;
            ensure(!page.views.keys().any(is_early), "a postponed checklist stays on screen")?;
            let mut drawn = page.views.iter().filter(|(_, view)| view.is_drawn);
            drawn.try_for_each(|(campaign, view)| self.check_ticks(page.person, *campaign, &view.ticks))?;
        }
        for (campaign, Campaign { plan, number, completions, .. }) in
            self.campaigns.iter().enumerate().filter(|(_, known)| !known.is_removed)
        {
            let (_, _, completed_total) = self.cluster.campaign(CAMPAIGNS[campaign]);
            ensure(completed_total == *completions, "the totals do not count each completion")?;
            let [own, anonymous, bobs] = self.histories.each_ref().map(|histories| histories[campaign].responses(plan));
            let (counted, _) = self.cluster.summary(*number);
            ensure(counted >= own.start() + anonymous.start() + bobs.start(), "the summary lacks a response")?;
            let is_bobs = |response: &Response| response.key.user == user(BOB) && response.key.campaign == *number;
            let bobs_most = if self.cluster.responses().iter().any(is_bobs) { *bobs.end() } else { 0 };
            let most = own.end() + bobs_most + if self.signed_in_at.is_some() { 0 } else { *anonymous.end() };
            ensure(counted <= most || plan.repeats(), "a person counts twice")?;
        }
        Ok(())
    }

    /// Ann returns on a new page. Her follow-ups must agree with what she did, and what is due must arrive.
    fn finish(&mut self) -> Verdict {
        self.upgrade_before(Event::Failover);
        self.reconnect_all()?;
        Vec::from_iter(self.pages.keys().copied()).into_iter().try_for_each(|screen| self.close(screen))?;
        let mut follow_ups = Vec::new();
        for (campaign, (id, history)) in CAMPAIGNS.into_iter().zip(self.histories[0].clone()).enumerate() {
            let Campaign { plan, is_archived, .. } = &self.campaigns[campaign];
            let mut test = json!({"state": "completed"});
            if let Some(serial) = history.round.completed_answer.filter(|_| plan.remembers()) {
                test["answer.nps"] = data_of(serial)["nps"].take();
            }
            // What an earlier round leaves behind is not part of G15.
            if *is_archived || history.has_ever_completed != history.round.is_finished() {
                continue;
            }
            let audience = Condition::parse_audience(&json!({"$campaign": {"id": id, "match": test}}).to_string()).unwrap();
            let mut spec = CampaignSpec::new(engagement(&format!("after-{id}")), Audience::Match(audience));
            spec.options.ignores_cap = true;
            follow_ups.push((spec.engagement.id.to_string(), history.round.is_finished()));
            assert!(self.cluster.change_campaign(&format!("after-{id}"), Change::Put(Box::new(spec))));
        }
        self.offered.clear();
        self.log.push("Ann returns, and finishes what she sees".to_owned());
        self.load(Screen::Phone, 0, 16)?;
        for (id, is_expected) in follow_ups {
            ensure(self.offered.contains(&id) == is_expected, "a follow-up disagrees with what the person did")?;
        }
        self.settle()?;
        // Each campaign may have to wait for the cap once.
        for _ in 0..3 {
            self.play(Event::Do(Gesture::Finish, 0))?;
            self.play(Event::Wait(DAY + MINUTE))?;
        }
        for (campaign, History { round, .. }) in self.histories[0].iter().enumerate() {
            let plan = &self.campaigns[campaign].plan;
            let is_certain =
                !plan.has(Trait::Control) && !plan.has(Trait::Trigger) && self.is_running(campaign) && self.is_due(0, campaign);
            let is_over = round.is_finished() || round.is_dismissed || round.is_expired;
            ensure(!is_certain || is_over || self.offered.contains(CAMPAIGNS[campaign]), "what is due does not arrive")?;
        }
        Ok(())
    }
}
