//! Generates the campaigns and the events of a story. Every value shrinks towards the simplest choice.

use std::collections::{BTreeMap, BTreeSet};

use engage::ledger::campaign::experiment::{Goal, Variant};
use engage::ledger::campaign::options::{CampaignOptions, OnRequest};
use engage::ledger::campaign::{Audience, CampaignSpec, Reached};
use engage::ledger::model::engagement::{Engagement, Payload, Scope, SettleOn, Targets};
use engage::ledger::model::ids::{EngagementId, EventName, GroupName, VariantId};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::trigger::Trigger;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use serde_json::json;

pub const START: u64 = 1_800_000_000_000;
pub const MINUTE: u64 = 60_000;
pub const DAY: u64 = 24 * 60 * MINUTE;
pub const CAMPAIGNS: [&str; 2] = ["first", "second"];
/// Only [`Event::StayAway`] outlasts a window or a visitor's retention. All other waits of a story add up to less.
const WINDOW: u64 = 30 * DAY;
const EVENTS_MAX: usize = 24;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Survey,
    Tour,
    Checklist,
    Banner,
}

/// A campaign's departures from the defaults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Trait {
    Manual,
    NobodyMatches,
    Snooze,
    AllDevices,
    Remember,
    ForVisitors,
    /// No page draws it unless it is requested.
    NeverDrawn,
    Window,
    Ttl,
    MaxOffers,
    Group,
    Priority,
    IgnoreCap,
    Trigger,
    NoRollout,
    Variants,
    Control,
    Goal,
    Draft,
    StartsLater,
    EndsSoon,
    Quota,
    /// All options that should not affect who sees what.
    Extras,
}

#[derive(Clone, Debug)]
pub struct Plan {
    pub kind: Kind,
    pub on_request: Option<OnRequest>,
    pub traits: Vec<Trait>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Screen {
    Laptop,
    Phone,
    /// The only screen of a second person.
    Bobs,
    /// The survey page of this campaign.
    Link(usize),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Gesture {
    Answer,
    Finish,
    FinishWithoutData,
    Dismiss,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Edit {
    Text,
    Audience,
    Again,
    Pause,
    /// Moves the start ten minutes into the future.
    Postpone,
    Winner,
    FillQuota,
    End,
    Archive,
    Delete,
    /// Deletes the campaign, and removes it as the server does later.
    Remove,
}

/// `is_anonymous` selects the person's ID before the sign-in.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Event {
    Load {
        screen: Screen,
        is_anonymous: bool,
    },
    /// Applies to one of the views that are open on any screen.
    Do(Gesture, usize),
    Request {
        screen: Screen,
        campaign: usize,
        is_anonymous: bool,
    },
    Close(Screen),
    HideOrShow(Screen),
    DisconnectOrReconnect(Screen),
    Track {
        is_anonymous: bool,
    },
    SignIn,
    Wait(u64),
    StayAway(u64),
    Edit(Edit, usize),
    SetCap {
        max: u8,
        per: u64,
    },
    Reset(usize),
    /// Marks the person as having finished the campaign in another tool, or undoes that.
    Import {
        campaign: usize,
        is_anonymous: bool,
        is_undo: bool,
    },
    Erase,
    /// Deletes one of the stored responses.
    Delete(usize),
    /// Retention deletes the responses that are older than this.
    Expire(u64),
    RestoreSnapshot,
    Failover,
}

#[derive(Clone, Debug)]
pub struct Story {
    pub plans: [Plan; 2],
    pub events: Vec<Event>,
    pub is_visitor: bool,
    pub has_two_shards: bool,
    pub begins_with_rules_9: bool,
    pub max_in_flight: u16,
}

pub fn story() -> impl Strategy<Value = Story> {
    let flags = (prop::bool::weighted(0.3), any::<bool>(), prop::bool::weighted(0.15), select(&[16, 16, 1][..]));
    ([plan(), plan()], events(), flags).prop_map(|(plans, events, (is_visitor, has_two_shards, begins_with_rules_9, max_in_flight))| {
        Story { plans, events, is_visitor, has_two_shards, begins_with_rules_9, max_in_flight }
    })
}

fn plan() -> impl Strategy<Value = Plan> {
    use Trait::*;
    let common = subsequence(&[Manual, NobodyMatches, Snooze, AllDevices, Remember, ForVisitors, NeverDrawn, Window][..], 0..=4);
    let rare = &[
        Ttl,
        MaxOffers,
        Group,
        Priority,
        IgnoreCap,
        Trigger,
        NoRollout,
        Variants,
        Control,
        Goal,
        Draft,
        StartsLater,
        EndsSoon,
        Quota,
        Extras,
    ];
    let kind = select(&[Kind::Survey, Kind::Survey, Kind::Tour, Kind::Checklist, Kind::Checklist, Kind::Banner][..]);
    let on_request = select(&[Some(OnRequest::Once), Some(OnRequest::Repeat), Some(OnRequest::Once), Some(OnRequest::Repeat), None][..]);
    (kind, on_request, common, subsequence(&[Remember][..], 0..=1), subsequence(&rare[..], 0..=3))
        .prop_map(|(kind, on_request, common, remember, rare)| Plan { kind, on_request, traits: [common, remember, rare].concat() })
}

fn deletion() -> impl Strategy<Value = Event> {
    prop_oneof![3 => (0..4_usize).prop_map(Event::Delete), 1 => select(&[1_000, 7_000, MINUTE][..]).prop_map(Event::Expire)]
}

/// Generates only the events that give a person many responses to the first campaign, and delete some.
fn answering_event() -> impl Strategy<Value = Event> {
    let screen = || select(&[Screen::Laptop, Screen::Phone][..]);
    let gesture = select(&[Gesture::Answer, Gesture::Answer, Gesture::Answer, Gesture::Dismiss, Gesture::Dismiss, Gesture::Finish][..]);
    prop_oneof![
        12 => (gesture, select(&[0, 0, 1, 2][..])).prop_map(|(gesture, view)| Event::Do(gesture, view)),
        6 => screen().prop_map(|screen| Event::Request { screen, campaign: 0, is_anonymous: screen == Screen::Phone }),
        2 => screen().prop_map(Event::DisconnectOrReconnect),
        2 => select(&[Event::SignIn, Event::Edit(Edit::Again, 0)][..]),
        1 => deletion(),
    ]
}

/// Deletions matter most after many answers and a sign-in, so stories often end with them.
fn events() -> impl Strategy<Value = Vec<Event>> {
    let pause = subsequence(&[Event::SignIn, Event::StayAway(100 * DAY)][..], 0..=2);
    let start = prop_oneof![2 => vec(event(), 0..=EVENTS_MAX), 1 => vec(answering_event(), 0..=2 * EVENTS_MAX)];
    (start, pause, vec(deletion(), 0..=2)).prop_map(|parts| <[_; 3]>::from(parts).concat())
}

fn event() -> impl Strategy<Value = Event> {
    let app = || select(&[Screen::Laptop, Screen::Laptop, Screen::Laptop, Screen::Phone, Screen::Phone, Screen::Bobs][..]);
    let screen = || select(&[Screen::Laptop, Screen::Laptop, Screen::Laptop, Screen::Phone, Screen::Phone, Screen::Link(0)][..]);
    let campaign = || select(&[0, 0, 0, 1][..]);
    let gestures = &[Gesture::Answer, Gesture::Answer, Gesture::Dismiss, Gesture::Dismiss, Gesture::Finish, Gesture::FinishWithoutData];
    let edits = &[Edit::Text, Edit::Text, Edit::Audience, Edit::Again, Edit::Again, Edit::Pause, Edit::Pause, Edit::Postpone, Edit::Winner];
    prop_oneof![
        12 => (app(), any::<bool>()).prop_map(|(screen, is_anonymous)| Event::Load { screen, is_anonymous }),
        32 => (select(&gestures[..]), 0..4_usize).prop_map(|(gesture, view)| Event::Do(gesture, view)),
        20 => (screen(), campaign(), any::<bool>()).prop_map(|(screen, campaign, is_anonymous)| Event::Request { screen, campaign, is_anonymous }),
        4 => screen().prop_map(Event::Close),
        3 => screen().prop_map(Event::HideOrShow),
        6 => screen().prop_map(Event::DisconnectOrReconnect),
        1 => any::<bool>().prop_map(|is_anonymous| Event::Track { is_anonymous }),
        5 => Just(Event::SignIn),
        5 => select(&[MINUTE, 11 * MINUTE, DAY + MINUTE][..]).prop_map(Event::Wait),
        2 => select(&[40 * DAY, 100 * DAY, 100 * DAY][..]).prop_map(Event::StayAway),
        5 => (select(&edits[..]), campaign()).prop_map(|(edit, campaign)| Event::Edit(edit, campaign)),
        2 => (select(&[Edit::End, Edit::FillQuota, Edit::Archive, Edit::Delete, Edit::Remove][..]), 0..2_usize).prop_map(|(edit, campaign)| Event::Edit(edit, campaign)),
        2 => (1..=2_u8, select(&[MINUTE, DAY][..])).prop_map(|(max, per)| Event::SetCap { max, per }),
        1 => prop_oneof![campaign().prop_map(Event::Reset), Just(Event::Erase)],
        6 => deletion(),
        8 => (0..2_usize, any::<bool>(), prop::bool::weighted(0.3)).prop_map(|(campaign, is_anonymous, is_undo)| Event::Import { campaign, is_anonymous, is_undo }),
        2 => select(&[Event::RestoreSnapshot, Event::Failover][..]),
    ]
}

impl Plan {
    pub fn has(&self, option: Trait) -> bool {
        self.traits.contains(&option)
    }

    pub fn repeats(&self) -> bool {
        self.on_request == Some(OnRequest::Repeat)
    }

    pub fn remembers(&self) -> bool {
        self.kind == Kind::Survey && self.has(Trait::Remember)
    }

    pub fn trigger(&self) -> Option<Trigger> {
        let event = EventName::parse("clicked").unwrap();
        self.has(Trait::Trigger).then_some(Trigger {
            event,
            condition: None,
            count: 1,
            delay: Millis(0),
            expires: Millis(DAY),
            waits_for_visit: false,
        })
    }

    pub fn starts_at(&self) -> Option<u64> {
        self.has(Trait::StartsLater).then_some(START + 5 * MINUTE)
    }

    pub fn ends_at(&self) -> Option<u64> {
        self.has(Trait::EndsSoon).then_some(START + 2 * DAY)
    }

    fn payload(&self, campaign: usize, edition: u64) -> Payload {
        let payload = match self.kind {
            Kind::Survey => {
                let questions =
                    json!([{"id": "nps", "type": "rating", "score": "nps"}, {"id": "elevens", "type": "rating", "score": "nps"}]);
                json!({"kind": "survey", "title": edition, "questions": questions})
            }
            Kind::Tour => json!({"kind": "tour", "title": edition}),
            Kind::Banner => json!({"kind": "banner", "title": edition}),
            Kind::Checklist => {
                let items = json!([{"id": "0"}, {"id": "1"}, {"id": "2"}, {"id": "other", "request": CAMPAIGNS[1 - campaign]}]);
                json!({"kind": "engage.checklist", "title": edition, "items": items})
            }
        };
        Payload(payload.to_string().into())
    }

    /// Lists every field, so that a new option does not compile until it is generated.
    pub fn spec(&self, campaign: usize, edition: u64, again: bool) -> CampaignSpec {
        let span = |option, span_ms| self.has(option).then_some(Millis(span_ms));
        let names = |option, name: &str| Vec::from_iter(self.has(option).then(|| name.to_owned()));
        let variant = |id, is_control| Variant { id: VariantId::parse(id).unwrap(), weight: 1, payload: None, is_control };
        let has_variants = self.has(Trait::Variants) || self.has(Trait::Control);
        let engagement = Engagement {
            id: EngagementId::parse(CAMPAIGNS[campaign]).unwrap(),
            payload: self.payload(campaign, edition),
            fingerprint: edition + 1,
            steps: if matches!(self.kind, Kind::Survey | Kind::Tour) { 2 } else { 1 },
            settle_on: if self.kind == Kind::Banner { SettleOn::Shown } else { SettleOn::Completed },
            targets: if self.has(Trait::AllDevices) { Targets::All } else { Targets::Active },
            window: span(Trait::Window, WINDOW).or(Some(Millis(366 * DAY))),
            is_forever: !self.has(Trait::Window),
            ttl: span(Trait::Ttl, 10 * MINUTE),
            priority: i8::from(self.has(Trait::Priority)),
            max_offers: if self.has(Trait::MaxOffers) { 2 } else { 0 },
            snooze: span(Trait::Snooze, DAY),
            group: self.has(Trait::Group).then(|| GroupName::parse("prompts").unwrap()),
            spacing: span(Trait::Group, MINUTE),
            unseen_after: span(Trait::Extras, MINUTE),
            show_on: self.has(Trait::Extras).then(|| Condition::parse(r#"{"platform":"web"}"#).unwrap()),
            // A campaign cannot set these.
            scope: Scope::User,
            not_before: None,
            expires_at: None,
            revision: 0,
            campaign: 0,
        };
        let options = CampaignOptions {
            name: names(Trait::Extras, "Named").pop(),
            is_draft: self.has(Trait::Draft),
            rollout: self.has(Trait::NoRollout).then_some(0),
            trigger: self.trigger(),
            record: names(Trait::Extras, "plan"),
            variants: if has_variants { vec![variant("a", false), variant("b", self.has(Trait::Control))] } else { Vec::new() },
            goal: span(Trait::Goal, DAY).map(|within| Goal { event: EventName::parse("paid").unwrap(), condition: None, within }),
            goal_tuning: None,
            remember: [names(Trait::Remember, "nps"), names(Trait::Remember, "elevens")].concat(),
            personalize: names(Trait::Extras, "plan"),
            ignores_cap: self.has(Trait::IgnoreCap),
            on_request: self.on_request,
            is_manual: self.has(Trait::Manual),
            is_for_visitors: self.has(Trait::ForVisitors),
        };
        let nobody = || Audience::Tags(BTreeMap::from([("plan".to_owned(), BTreeSet::from(["none".to_owned()]))]));
        CampaignSpec {
            engagement,
            audience: if self.has(Trait::NobodyMatches) { nobody() } else { Audience::Everyone },
            starts_at: self.starts_at().map(LedgerTime),
            ends_at: self.ends_at().map(LedgerTime),
            stop_after: Vec::from_iter(self.has(Trait::Quota).then_some((Reached::Completed, 1))),
            again,
            options,
        }
    }
}
