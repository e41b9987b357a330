//! Explains why each campaign is or is not shown to a user. This is a read, so commands never depend on its wording.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::evidence::{self, Milestone};
use super::views;
use crate::ledger::campaign::registry::{Presence, StoredCampaign};
use crate::ledger::campaign::{Audience, Campaign, CampaignEnd, CampaignState};
use crate::ledger::capacity::Capacity;
use crate::ledger::features::imports::Import;
use crate::ledger::features::selection::{Criteria, Exclusion, Subject};
use crate::ledger::features::targeting::Targeting;
use crate::ledger::features::triggers::Stage;
use crate::ledger::features::{cap, deliveries, device_tags, experiments};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::view::Waits;
use crate::ledger::model::{DeviceId, EngagementId, LedgerTime, Millis, State, UserId};
use crate::ledger::targeting::number::Number;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::device_filter::DeviceFilter;
use crate::ledger::user::{Delivery, Device, User};

/// The main reason why a campaign is or is not shown to a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    Draft,
    Scheduled,
    Paused,
    Ended,
    Storage,
    Audience,
    Percent,
    Trigger,
    Spacing,
    Group,
    Page,
    Offline,
    Open,
    Settled,
    Device,
    Control,
    Cap,
    OnRequest,
}

impl Cause {
    /// All variants.
    pub const ALL: [Cause; 18] = {
        use Cause::*;
        [
            Draft, Scheduled, Paused, Ended, Storage, Audience, Percent, Trigger, Spacing, Group, Page, Offline, Open, Settled, Device,
            Control, Cap, OnRequest,
        ]
    };
}

/// The status of one campaign for one user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    pub id: EngagementId,
    pub name: Option<String>,
    pub cause: Cause,
    /// A sentence for support staff.
    pub detail: String,
}

type Finding = (Cause, Cow<'static, str>);

const TAGS_UNKNOWN: &str = "Token tags cannot be checked while the user is offline";
const IMPORTED: &str = "an import marks the user as having finished it elsewhere";
const STORE_FULL: Finding = (Cause::Storage, Cow::Borrowed("the response store is full, so the campaign is not offered to more users"));
const NO_ROOM_FOR_VISITORS: Finding =
    (Cause::Storage, Cow::Borrowed("the user is a visitor, and the ledger or the response store is half full"));
const LEDGER_FULL: Finding =
    (Cause::Storage, Cow::Borrowed("the ledger of the user's shard is full, so the campaign is not offered to more users"));
const EVENTS_REJECTED: Finding =
    (Cause::Storage, Cow::Borrowed("the ledger of the user's shard is nearly full, so the user's events are not counted"));

/// One user's state, for explaining any campaign.
struct Inquiry<'a> {
    ledger: &'a Ledger,
    user: &'a User,
    subject: Subject<'a>,
}

impl Ledger {
    /// Explains every campaign that is not deleted, newest first.
    pub(crate) fn explain(&self, id: &UserId, at: LedgerTime) -> Vec<Explanation> {
        let user = self.user_with_campaign_changes(id).unwrap_or_default();
        let mut subject = Subject::of(id, &user, &self.campaigns, at, self.settings.version);
        if subject.presence == Presence::Offline {
            // The tags of the last token are kept for a while, but the next token decides.
            subject.tags = None;
        }
        let inquiry = Inquiry { ledger: self, user: &user, subject };
        let mut all: Vec<&StoredCampaign> = self.campaigns.by_id.values().filter(|stored| !stored.snapshot.campaign.is_deleted()).collect();
        all.sort_by_key(|stored| Reverse(stored.snapshot.campaign.number));
        let explain = |stored: &StoredCampaign| {
            let (campaign, (cause, detail)) = (&stored.snapshot.campaign, inquiry.find(stored));
            let detail = match inquiry.import(campaign).filter(|_| !detail.contains(IMPORTED)) {
                Some(import) => format!("{detail}. In addition, {IMPORTED} {} ago", approximately(at.since(import.at))),
                None => detail.into_owned(),
            };
            let detail = detail + &inquiry.matching_devices(campaign, cause).unwrap_or_default();
            Explanation { id: campaign.id().clone(), name: campaign.spec().options.name.clone(), cause, detail }
        };
        all.into_iter().map(explain).collect()
    }
}

impl Inquiry<'_> {
    fn find(&self, stored: &StoredCampaign) -> Finding {
        let campaign = &stored.snapshot.campaign;
        let storage = || self.ledger.campaigns.is_blocked(stored).then_some(STORE_FULL);
        if let Some((cause, detail)) = self.not_running(campaign) {
            return match self.past(campaign) {
                Some(past) => (cause, format!("{detail}. {past}").into()),
                None => (cause, detail),
            };
        }
        if let Some(finding) = self.abandoned(campaign) {
            return finding;
        }
        if let Some(delivery) = self.user.buffer.of(campaign.id()).next() {
            let storage = storage().filter(|_| delivery.state == State::Queued);
            let finding = storage.or_else(|| self.withheld(campaign, delivery));
            let excluded = device_tags::excluded_devices(self.user, &self.subject, delivery);
            let device = || self.no_matching_device(campaign, excluded).filter(|_| delivery.holders().is_empty());
            return finding.or_else(device).unwrap_or_else(|| self.open(campaign, delivery));
        }
        if experiments::is_in_control(&self.user.participations, campaign) {
            return (Cause::Control, "the user is in the control group, which is offered nothing".into());
        }
        let finding = self.settled(campaign).or_else(storage).or_else(|| self.excluded(campaign));
        let finding = finding.or_else(|| self.untriggered(campaign).filter(|_| !self.subject.has_unused_trigger(campaign)));
        finding.or_else(|| self.no_matching_device(campaign, self.devices_with_other_tags(campaign))).unwrap_or(
            match self.subject.presence {
                _ if self.ledger.capacity() == Capacity::Full => LEDGER_FULL,
                _ if self.ledger.campaigns.is_blocked_for(campaign.id(), &self.subject) => NO_ROOM_FOR_VISITORS,
                _ if self.subject.is_visitor && !self.ledger.has_room_for_visitor() => NO_ROOM_FOR_VISITORS,
                Presence::Offline => self.offline(campaign),
                Presence::Connected if !campaign.spec().options.variants.is_empty() => {
                    (Cause::Open, "the user matches and gets a variant by the next page view".into())
                }
                Presence::Connected => (Cause::Open, "the user matches and is offered the campaign by the next page view".into()),
            },
        )
    }

    fn not_running(&self, campaign: &Campaign) -> Option<Finding> {
        Some(match (campaign.state(self.subject.at), campaign.ended) {
            (CampaignState::Running, _) => return None,
            (CampaignState::Draft, _) => (Cause::Draft, "the campaign is a draft and has not been launched".into()),
            (CampaignState::Paused, _) => (Cause::Paused, "the campaign is paused".into()),
            (CampaignState::Scheduled, _) => {
                (Cause::Scheduled, format!("the campaign starts in {}", self.until(campaign.spec().starts_at?)).into())
            }
            (CampaignState::Ended, Some(CampaignEnd::Reached(_))) => (Cause::Ended, "the campaign has reached its quota".into()),
            (CampaignState::Ended, Some(CampaignEnd::Archived { .. })) => (Cause::Ended, "the campaign is archived".into()),
            (CampaignState::Ended, _) => (Cause::Ended, "the campaign has ended".into()),
        })
    }

    /// Describes whether the user saw or finished a campaign that is not running.
    fn past(&self, campaign: &Campaign) -> Option<String> {
        if !campaign.keeps_user_state() {
            return Some("Who saw it is no longer stored, but any answers are among the user's responses".to_owned());
        }
        let past = match Milestone::furthest(self.user, campaign) {
            Some(Milestone::Completed(at)) => return Some(format!("The user completed it {} ago", self.since(at))),
            Some(Milestone::Dismissed(at)) => return Some(format!("The user dismissed it {} ago", self.since(at))),
            Some(Milestone::Undone) => "The user saw it, and the result was then reset or deleted",
            Some(Milestone::Seen) => "The user saw it, but did not finish it",
            Some(Milestone::Offered) => "It was offered to the user, but no device showed it",
            None if campaign.state(self.subject.at) != CampaignState::Ended => return None,
            None if experiments::is_in_control(&self.user.participations, campaign) => "The user was in the control group",
            None if campaign.spec().engagement.is_forever => "The user did not see it, or its record was reset",
            None => "No record shows that the user saw it, but records of this campaign expire with its window",
        };
        Some(past.to_owned())
    }

    /// Describes an offline user whom nothing else excludes.
    fn offline(&self, campaign: &Campaign) -> Finding {
        let mut detail = self.unchecked_audience(campaign).unwrap_or_else(|| "the user is not connected".to_owned());
        let connected_since = evidence::connected_since(self.user);
        let active_at = self.user.targeting().and_then(Targeting::last_active_at);
        if let Some(at) = active_at.filter(|_| active_at > connected_since) {
            detail += &format!(". The user last connected or caused an event at most {} ago", self.since(at));
        } else if let Some(at) = connected_since {
            detail += &format!(". The user was last connected at most {} ago", self.since(at));
        }
        (Cause::Offline, detail.into())
    }

    /// Describes a test of the audience that only the user's next token can decide.
    fn unchecked_audience(&self, campaign: &Campaign) -> Option<String> {
        let tested = match &campaign.spec().audience {
            _ if self.subject.presence == Presence::Connected => return None,
            Audience::Tags(required) => format!("the token tag {}", required.keys().next()?),
            Audience::Match(condition) => format!("{}, which is not a stored attribute", condition.undecided_name(self.subject.inputs())?),
            Audience::Everyone | Audience::Listed => return None,
        };
        Some(format!("the audience tests {tested}. {TAGS_UNKNOWN}"))
    }

    /// Describes a delivery that only a request has opened, and whose device has left.
    fn abandoned(&self, campaign: &Campaign) -> Option<Finding> {
        let delivery = self.user.buffer.of(campaign.id()).find(|delivery| delivery.is_on_demand() && delivery.holders().is_empty())?;
        let next = match delivery.request.as_deref() {
            None => "it resumes at the next request or link".to_owned(),
            Some(request) => {
                format!("it resumes on device {} within {}, or at the next request", request.device, self.until(request.lapses_at?))
            }
        };
        Some(match self.settled(campaign) {
            Some((cause, detail)) => (cause, format!("{detail}. The user opened it again and left; {next}").into()),
            None => (Cause::OnRequest, format!("the user opened it and left; {next}").into()),
        })
    }

    fn open(&self, campaign: &Campaign, delivery: &Delivery) -> Finding {
        let (user, at) = (self.user, self.subject.at);
        let holder = delivery.holders().iter().find(|holder| holder.deferral.is_none());
        let filter = self.device_filter(campaign, device_tags::excluded_devices(user, &self.subject, delivery));
        match (views::waits(user, &self.ledger.campaigns, delivery, at, self.ledger.settings.version), holder) {
            (Some(Waits::Cap(Some(until))), _) => {
                let detail = format!("the user has reached the global cap; it can be shown in {}", self.until(until));
                (Cause::Cap, (detail + &self.cap_holders(delivery)).into())
            }
            (Some(Waits::Cap(None)), _) => {
                (Cause::Cap, format!("the user's other offers fill the global cap{}", self.cap_holders(delivery)).into())
            }
            (Some(Waits::App), _) => (Cause::Page, "the user's device has it, but waits for the right page or for the app".into()),
            (Some(Waits::Group), _) => (Cause::Group, "another engagement of its group is on the user's screen".into()),
            (Some(Waits::Spacing(until)), _) => (
                Cause::Spacing,
                format!("the user recently saw another engagement of its group; it can be shown in {}", self.until(until)).into(),
            ),
            (Some(Waits::Snooze(until) | Waits::NotBefore(until)), _) => {
                (Cause::Open, format!("it is snoozed and can be shown in {}", self.until(until)).into())
            }
            (None, Some(holder)) if delivery.is_seen() => (Cause::Open, format!("it is on the screen of device {}", holder.device).into()),
            (None, Some(holder)) => (Cause::Open, format!("it was offered to device {}, which has not shown it yet", holder.device).into()),
            (None, None) if delivery.is_seen() => (Cause::Open, "the user has seen it and can continue on the next visit".into()),
            (None, None) if self.subject.presence == Presence::Offline => self.offline(campaign),
            (None, None) if user.devices.iter().any(|device| device.is_in_grace_period() && !filter.excluded.contains(&device.id)) => {
                (Cause::Open, "it waits a few seconds for the device that the user used last".into())
            }
            (None, None) if filter.active(&user.devices).is_none() => {
                (Cause::Offline, "the app is not visible on any of the user's devices that can show it".into())
            }
            (None, None) => (Cause::Open, "it waits until the user's device can take another engagement".into()),
        }
    }

    /// Names the offers that count towards the cap, as the end of a sentence.
    fn cap_holders(&self, waiting: &Delivery) -> String {
        let pending = cap::pending_offers(self.user, &self.ledger.campaigns, waiting, self.ledger.settings.version);
        let describe = |offer: &Delivery| {
            let device =
                offer.holders().iter().find(|holder| holder.deferral.is_none()).map(|holder| &holder.device).or(offer.former().first())?;
            Some(format!("; {} was offered to device {device}, which has neither shown nor deferred it", offer.id()))
        };
        pending.filter_map(describe).collect()
    }

    fn import(&self, campaign: &Campaign) -> Option<Import> {
        self.user.participations.get(campaign.number).import
    }

    fn settled(&self, campaign: &Campaign) -> Option<Finding> {
        let campaigns = &self.ledger.campaigns;
        let at = self.subject.at;
        let version = self.ledger.settings.version;
        if deliveries::may_receive(self.user, campaigns, at, version, campaign.id()) {
            return None;
        }
        if let Some(import) = self.import(campaign)
            && let Some(until) = import.blocks_until(campaign, at)
            && self.user.settled.of(campaign.id()).all(|record| record.state != State::Completed)
        {
            return Some(self.settled_at(IMPORTED, import.at, until, campaign.repeats_on_request()));
        }
        let Some(record) = self.user.settled.of(campaign.id()).max_by_key(|record| (!record.is_superseded(), record.times.settled_at))
        else {
            return Some((Cause::Open, "an engagement with the same ID was published to the user's devices".into()));
        };
        let what = match record.state {
            State::Completed => "the user completed it",
            State::Dismissed => "the user dismissed it",
            State::Withdrawn => "it was withdrawn",
            _ => "it expired",
        };
        let opens_on_request = campaign.spec().options.on_request.is_some() && record.yields_to_request(campaigns);
        Some(self.settled_at(what, record.times.settled_at, campaigns.counts_until(&record, version), opens_on_request))
    }

    fn settled_at(&self, what: &str, at: LedgerTime, blocks_until: LedgerTime, opens_on_request: bool) -> Finding {
        let next = match blocks_until {
            LedgerTime(u64::MAX) if opens_on_request => "it is not shown again, except on request".to_owned(),
            LedgerTime(u64::MAX) => "it is not shown again".to_owned(),
            until => format!("it can be shown again in {}", self.until(until)),
        };
        (Cause::Settled, format!("{what} {} ago; {next}", self.since(at)).into())
    }

    /// Describes the first requirement that the user does not meet.
    fn excluded(&self, campaign: &Campaign) -> Option<Finding> {
        self.subject.exclusions(Criteria::of(campaign)).find_map(|exclusion| match exclusion {
            Exclusion::Audience => self.outside_audience(campaign).map(|detail| (Cause::Audience, detail.into())),
            Exclusion::Request => Some((Cause::OnRequest, "it opens only when the user requests it or follows a link".into())),
            Exclusion::Rollout => {
                let percent = Number::parse(&format!("{}e-2", campaign.spec().options.rollout?))?;
                Some((Cause::Percent, format!("the user is not among the selected {percent}% of users").into()))
            }
            Exclusion::Trigger => self.untriggered(campaign),
        })
    }

    /// Describes the requirement that keeps an open delivery from being shown.
    fn withheld(&self, campaign: &Campaign, delivery: &Delivery) -> Option<Finding> {
        self.excluded(campaign).filter(|_| !delivery.is_seen() && !delivery.is_exempt())
    }

    fn outside_audience(&self, campaign: &Campaign) -> Option<String> {
        match &campaign.spec().audience {
            _ if self.subject.is_visitor && !campaign.spec().options.is_for_visitors => {
                Some("the user is a visitor, and the campaign is only for signed-in users".to_owned())
            }
            Audience::Match(condition) if self.subject.lacks_tested_answer(condition) => {
                Some("the audience tests an answer of a response that was deleted, or of an imported completion".to_owned())
            }
            _ if self.unchecked_audience(campaign).is_some() => None,
            Audience::Match(_) | Audience::Tags(_) if self.user.has_mixed_tags() && self.subject.presence == Presence::Connected => {
                self.mismatch_on_each_device(campaign)
            }
            Audience::Match(_) | Audience::Tags(_) => mismatch(campaign, &self.subject),
            Audience::Everyone | Audience::Listed => Some("the user is not on the campaign's list".to_owned()),
        }
    }

    fn connected_devices(&self) -> impl Iterator<Item = &Device> {
        self.user.devices.iter().filter(|device| device.is_present())
    }

    fn device_filter(&self, campaign: &Campaign, excluded: Vec<DeviceId>) -> DeviceFilter {
        DeviceFilter { excluded, ..self.ledger.campaigns.device_filter(campaign.id(), self.subject.at, self.ledger.settings.version) }
    }

    /// Returns the devices outside the audience, if the user's devices have different tags.
    fn devices_with_other_tags(&self, campaign: &Campaign) -> Vec<DeviceId> {
        if self.user.has_mixed_tags() { device_tags::devices_outside_audience(self.user, &self.subject, campaign) } else { Vec::new() }
    }

    /// Names the devices in the audience, as the end of a sentence, if other connected devices are outside it.
    fn matching_devices(&self, campaign: &Campaign, cause: Cause) -> Option<String> {
        if matches!(cause, Cause::Draft | Cause::Ended | Cause::Settled | Cause::Audience) {
            return None;
        }
        let outside = self.devices_with_other_tags(campaign);
        let matching =
            Vec::from_iter(self.connected_devices().filter(|device| !outside.contains(&device.id)).map(|device| device.id.as_str()));
        let is_partial = !matching.is_empty() && matching.len() < self.connected_devices().count();
        is_partial.then(|| format!(". The audience matches only the token tags of device {}", matching.join(" and device ")))
    }

    fn mismatch_on_each_device(&self, campaign: &Campaign) -> Option<String> {
        let describe = |device: &Device| {
            Some(format!(". On device {}, {}", device.id, mismatch(campaign, &self.subject.with_tags(self.user.tags_of(device)))?))
        };
        let mismatches: String = self.connected_devices().filter_map(describe).collect();
        (!mismatches.is_empty()).then(|| format!("no connected device is in the audience{mismatches}"))
    }

    /// Describes why no connected device can get the campaign. The tags of the `excluded` ones keep it from them.
    fn no_matching_device(&self, campaign: &Campaign, excluded: Vec<DeviceId>) -> Option<Finding> {
        let filter = self.device_filter(campaign, excluded);
        if filter.accepts_any(&self.user.devices) {
            return None;
        }
        let Some(device) = self.connected_devices().find(|device| !filter.excluded.contains(&device.id)) else {
            return Some((Cause::Audience, self.mismatch_on_each_device(campaign)?.into()));
        };
        let mismatch = filter.show_on.as_ref()?.mismatch(&filter.inputs(&device.context))?;
        Some((Cause::Device, format!("no connected device can show it. On device {}, {mismatch}", device.id).into()))
    }

    fn untriggered(&self, campaign: &Campaign) -> Option<Finding> {
        let (trigger, progress) = (campaign.trigger()?, self.subject.progress(campaign));
        let (event, count) = (&trigger.event, progress.map_or(0, |progress| progress.count));
        let detail = match progress.map(|progress| progress.stage) {
            Some(Stage::Delayed { ready_at, .. }) if count >= trigger.count => {
                format!("the user has triggered it, and it is due in {}", self.until(ready_at))
            }
            _ if !self.ledger.capacity().accepts_targeting(self.user) => return Some(EVENTS_REJECTED),
            _ if count >= trigger.count => {
                format!("the user triggered it, but did not see it in time; it waits for the next {event} event")
            }
            _ => format!("the user has sent {count} of {} matching {event} events", trigger.count),
        };
        Some((Cause::Trigger, detail.into()))
    }

    fn until(&self, time: LedgerTime) -> String {
        approximately(time.since(self.subject.at))
    }

    fn since(&self, time: LedgerTime) -> String {
        approximately(self.subject.at.since(time))
    }
}

/// Describes why the subject's tags and attributes are outside the campaign's audience.
fn mismatch(campaign: &Campaign, subject: &Subject<'_>) -> Option<String> {
    match &campaign.spec().audience {
        audience @ Audience::Match(condition) => {
            let mismatch = condition.mismatch(subject.inputs())?;
            Some(match subject.hidden_attribute(audience) {
                Some(name) => format!("{mismatch}. The stored {name} is ignored, because the token has an account.* tag"),
                None => mismatch,
            })
        }
        Audience::Tags(required) => missing_tag(subject.tags, required),
        Audience::Everyone | Audience::Listed => None,
    }
}

fn missing_tag(tags: Option<&Tags>, required: &BTreeMap<String, BTreeSet<String>>) -> Option<String> {
    let (key, values) = required.iter().find(|(key, values)| !tags.is_some_and(|tags| tags.has_any(key, values)))?;
    let actual: Vec<&str> = tags.iter().flat_map(|tags| tags.values(key)).collect();
    let actual = if actual.is_empty() { "not set".to_owned() } else { actual.join(", ") };
    Some(format!("the tag {key} is {actual}; the campaign requires {}", Vec::from_iter(values.iter().cloned()).join(" or ")))
}

/// Rounds a duration to the largest unit of which it has at least two.
fn approximately(span: Millis) -> String {
    let units = [("days", 86_400_000), ("hours", 3_600_000), ("minutes", 60_000), ("seconds", 1_000)];
    let unit = units.into_iter().find(|(_, unit_ms)| span.0 >= 2 * unit_ms);
    unit.map_or_else(|| "a moment".to_owned(), |(name, unit_ms)| format!("{} {name}", span.0.saturating_add(unit_ms / 2) / unit_ms))
}
