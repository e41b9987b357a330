//! Routes each command to the rule that decides it.

use crate::ledger::audit::AuditEntry;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::capacity::Capacity;
use crate::ledger::features::writes::{Identify, MessageKind};
use crate::ledger::features::{deliveries, imports, picker, requests, targeting, test_delivery, triggers};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::reply::{AckReply, AttachReply, ExceededLimit, ListReply, PublishReply, RequestReply, TrackReply};
use crate::ledger::model::{
    Ack, Attach, By, Command, DeviceId, Effect, Engagement, EngagementId, Key, LedgerTime, Millis, Reply, State, UserId, Version,
};
use crate::ledger::outcomes::outcome::{NoticeOutcome, OutcomeKind};
use crate::ledger::outcomes::readers::Reader;
use crate::ledger::responses::revocation::RevocationKind;
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::recorded::RecordedValues;
use crate::ledger::targeting::trigger::Track;
use crate::ledger::user::ack::Carrier;
use crate::ledger::user::{Context, OutcomeSubject, User};

impl Ledger {
    pub(crate) fn execute(&mut self, command: Command, effects: &mut Vec<Effect>) -> Reply {
        match command {
            Command::Publish { user, engagement } => self.publish(&user, &engagement, effects),
            Command::Attach { user, attach } => self.attach(&user, &attach, None, effects),
            Command::AttachWithUse { user, attach, idle } => self.attach(&user, &attach, Some(idle), effects),
            Command::Ack { user, by, ack } => self.ack(&user, &by, ack, effects),
            Command::Dismiss { user, by, id, window } => self.ack(&user, &by, Ack::dismiss(Key { id, window }, None), effects),
            Command::DismissWithData { user, by, key, data } => self.ack(&user, &by, Ack::dismiss(key, Some(data)), effects),
            Command::Withdraw { user, id } => self.withdraw(&user, &id, effects),
            Command::WithdrawBeforePublish { user, id } => self.withdraw_before_publish(&user, &id, effects),
            Command::Reset { user, .. } | Command::Import { user, .. } if self.merging.contains(&user) => Reply::NotYet,
            Command::Reset { user, id } => self.update_user(&user, effects, |user, context| user.reset(context, &id)),
            Command::Detach { user, device, connection, departure } => {
                self.update_user(&user, effects, |user, context| user.detach(context, &device, connection, departure))
            }
            Command::Visible { user, device, connection, visibility } => {
                self.update_user(&user, effects, |user, context| user.set_visibility(context, &device, connection, visibility))
            }
            Command::Used { user, device, connection, visibility } => {
                self.update_user(&user, effects, |user, context| user.report_use(context, &device, connection, visibility))
            }
            Command::SignOut { user, before } => self.sign_out(&user, before, effects),
            Command::List { user, campaign } => {
                let room = self.bulk_room_for(&user);
                let reply = self.with_admitted_user(&user, effects, |user, context| deliveries::list(user, context, &campaign, room));
                Reply::List(reply.unwrap_or(ListReply::Full))
            }
            // A merge in progress may bring the listing.
            Command::Unlist { user, .. } if self.merging.contains(&user) => Reply::NotYet,
            Command::Unlist { user, campaign } => {
                self.write_offline_data(&user, effects, |user, context, _| Reply::List(deliveries::unlist(user, context, &campaign)))
            }
            Command::Advance => self.advance(effects),
            Command::Takeover { settings, .. } => self.take_over(settings, effects),
            Command::RenewLeases => self.renew_leases(effects),
            Command::Upgrade { settings } => self.upgrade(settings),
            Command::Reader { name, after: Some(after) } => {
                let reader = Reader { after: after.min(self.outcomes.last()), said_at: self.now };
                if self.outcomes.readers.note(name, reader) { Reply::Done } else { Reply::Full }
            }
            Command::Reader { name, after: None } => {
                self.outcomes.readers.end(&name);
                Reply::Done
            }
            Command::Note { name, seen, text } => Reply::Note(self.notes.write(name, seen, text)),
            Command::ChangeCampaign { id, change } => Reply::Campaign(self.change_campaign(&id, change)),
            Command::CopyCampaign(campaign) => {
                self.copy_campaign(&campaign);
                Reply::Done
            }
            Command::DropCampaign { id, number } => {
                self.campaigns.drop(&id, number);
                Reply::Done
            }
            Command::SaveTeamSettings { settings, expected } => Reply::TeamSettings(
                self.change_team_settings(|campaigns, at| campaigns.save_team_settings((*settings).clone(), expected.as_deref(), at)),
            ),
            Command::CopyTeamSettings(settings) => {
                self.change_team_settings(|campaigns, _| campaigns.copy_team_settings(settings));
                Reply::Done
            }
            Command::ResponseStore { is_full } => {
                match is_full {
                    true => self.campaigns.collection.is_full = true,
                    false => self.campaigns.unblock(),
                }
                Reply::Done
            }
            Command::VisitorResponses { is_blocked } => {
                match is_blocked {
                    true => self.campaigns.collection.blocks_visitors = true,
                    false => self.campaigns.unblock_visitors(),
                }
                Reply::Done
            }
            Command::DeleteResponses { deletions, expiry } => self.delete_responses(deletions, expiry, effects),
            Command::Request { user, device, id } => {
                let reply = self.with_user(&user, effects, |user, context| {
                    // A merge in progress may bring the user's completion.
                    let waits = user.waits_for_merge(context);
                    if waits { Reply::NotYet } else { Reply::Request(requests::request(user, context, &device, &id)) }
                });
                reply.unwrap_or(Reply::Request(RequestReply::NotAttached))
            }
            Command::Notice { user, id, device, outcome } => {
                let what = if outcome == NoticeOutcome::Sent { OutcomeKind::NoticeSent } else { OutcomeKind::NoticeSeen };
                let about = OutcomeSubject { device, ..OutcomeSubject::engagement(id, None) };
                self.with_context(&user, effects, |context| context.report(what, about));
                Reply::Done
            }
            Command::Defer { user, device, connection, defer } => {
                self.update_user(&user, effects, |user, context| user.defer(context, &device, connection, &defer))
            }
            Command::SetAttributes { user, patch } => self.write_offline_data(&user, effects, |user, context, capacity| {
                Reply::Attributes(targeting::set_attributes(user, context, patch, capacity))
            }),
            Command::Identify { user, identify } => self.identify(&user, &identify, MessageKind::Identify, effects),
            Command::Group { user, identify } => self.identify(&user, &identify, MessageKind::Group, effects),
            Command::Track { user, track } => self.track(&user, &track, &RecordedValues::default(), effects),
            Command::TrackWithValues { user, track, values } => self.track(&user, &track, &values, effects),
            Command::Import { user, campaign, change } => {
                let room = self.bulk_room_for(&user);
                self.write_offline_data(&user, effects, |user, context, _| {
                    Reply::Import(imports::change(user, context, &campaign, change, room))
                })
            }
            Command::Test { user, campaign } => {
                Reply::Test(self.with_any_user(&user, effects, |user, context| test_delivery::start(user, context, &campaign, None)))
            }
            Command::TestVariant { user, campaign, variant } => Reply::Test(
                self.with_any_user(&user, effects, |user, context| test_delivery::start(user, context, &campaign, Some(&variant))),
            ),
            Command::StartPicker { user } => self.with_any_user(&user, effects, picker::start).map_or(Reply::Full, Reply::Picker),
            Command::WithdrawPicker { user } => Reply::Picker(self.with_user(&user, effects, picker::withdraw).flatten()),
            Command::Audit(entry) => {
                self.audit.append(AuditEntry { at: self.now, ..*entry }, self.settings.version);
                Reply::Done
            }
            Command::Forget { user } => self.forget(&user, effects),
            Command::Merge { user, other, step } => {
                Reply::Merge(self.reindexing_kept_ids(&user, |ledger| ledger.merge(&user, &other, &step, effects)))
            }
        }
    }

    fn publish(&mut self, id: &UserId, engagement: &Engagement, effects: &mut Vec<Effect>) -> Reply {
        let reply = self.with_admitted_user(id, effects, |user, context| match user.must_wait_for_merge(context, engagement) {
            true => Reply::NotYet,
            false => Reply::Publish(user.publish(context, engagement)),
        });
        match reply {
            Some(reply) => reply,
            None if engagement.has_expired(self.now) => Reply::Publish(PublishReply::Expired),
            None => Reply::Publish(PublishReply::Full(ExceededLimit::Ledger)),
        }
    }

    fn attach(&mut self, id: &UserId, attach: &Attach, idle: Option<Millis>, effects: &mut Vec<Effect>) -> Reply {
        // A link that has followed a merge must find its delivery.
        if self.is_link(&attach.device) && self.waits_for_merge(id) {
            return Reply::NotYet;
        }
        if attach.is_visitor && !self.admits_visitor(id, Some(&attach.device)) {
            return Reply::Attach(AttachReply::Full);
        }
        let reply = self.with_admitted_user(id, effects, |user, context| user.attach(context, attach, idle));
        Reply::Attach(reply.unwrap_or(AttachReply::Full))
    }

    fn sign_out(&mut self, id: &UserId, before: u64, effects: &mut Vec<Effect>) -> Reply {
        if self.with_admitted_user(id, effects, |user, context| user.sign_out(context, before)).is_none() {
            return Reply::Full;
        }
        self.record_revocation(id, RevocationKind::SignOut { before });
        Reply::Done
    }

    fn ack(&mut self, id: &UserId, by: &By, ack: Ack, effects: &mut Vec<Effect>) -> Reply {
        // An ack on one of the user's connections refers to a delivery that this ledger already has, unless it is a
        // link's connection that has followed a merge.
        let may_arrive_by_merge = self.merging.contains(id) && (by.connection.is_none() || self.is_link(&by.device));
        match self.with_user(id, effects, |user, context| user.ack(context, by, &ack, Carrier::Other)) {
            None | Some(AckReply::Unknown { .. }) if may_arrive_by_merge => Reply::NotYet,
            reply => Reply::Ack(reply.unwrap_or(AckReply::Unknown { id: ack.id, window: ack.window })),
        }
    }

    fn identify(&mut self, id: &UserId, identify: &Identify, kind: MessageKind, effects: &mut Vec<Effect>) -> Reply {
        self.write_offline_data(id, effects, |user, context, capacity| {
            // A merge in progress may bring newer values of the old ID.
            let waits = identify.identity == Identity::Merged && user.waits_for_merge(context);
            if waits { Reply::NotYet } else { Reply::Attributes(targeting::identify(user, context, identify, kind, capacity)) }
        })
    }

    fn track(&mut self, id: &UserId, track: &Track, values: &RecordedValues, effects: &mut Vec<Effect>) -> Reply {
        if track.is_visitor && self.rejects_merged_visitor(id) {
            return Reply::Track(TrackReply::SignedOut);
        }
        if track.is_visitor && !self.admits_visitor(id, None) {
            return Reply::Track(TrackReply::Full);
        }
        let capacity = self.targeting_capacity();
        self.with_any_user(id, effects, |user, context| {
            // A merge in progress may bring the key of this event.
            let waits = user.waits_for_merge(context);
            if waits { Reply::NotYet } else { Reply::Track(triggers::track(user, context, track, values, capacity)) }
        })
    }

    /// Applies a change of the team's settings. A new retention period also applies to recorded event values.
    fn change_team_settings<R>(&mut self, change: impl FnOnce(&mut Campaigns, LedgerTime) -> R) -> R {
        let retention = self.campaigns.team.retention;
        let result = change(&mut self.campaigns, self.now);
        if self.campaigns.team.retention != retention && self.settings.version >= Version::EVENT_VALUES {
            self.schedule_cleanup();
        }
        result
    }

    fn withdraw(&mut self, id: &UserId, engagement: &EngagementId, effects: &mut Vec<Effect>) -> Reply {
        let is_merging = self.merging.contains(id);
        // A withdrawal must also end a copy that a merge has yet to transfer. The wait is limited, so that an
        // unresponsive source shard cannot keep a delivery on screen for long.
        if is_merging && self.waits_for_merge(id) {
            return Reply::NotYet;
        }
        match self.with_user(id, effects, |user, context| user.withdraw(context, engagement)).flatten() {
            None if is_merging => Reply::NotYet,
            // An incoming open copy would replace this one.
            Some(end) if is_merging && matches!(end.state, State::Expired | State::Dropped) => Reply::NotYet,
            end => Reply::Withdraw(end),
        }
    }

    fn withdraw_before_publish(&mut self, id: &UserId, engagement: &EngagementId, effects: &mut Vec<Effect>) -> Reply {
        // Only the end of a merge shows whether the other ID had the delivery. A copy that is already here ends now.
        if self.merging.contains(id) {
            self.withdraw(id, engagement, effects);
            return Reply::NotYet;
        }
        let end = self.with_admitted_user(id, effects, |user, context| user.withdraw_before_publish(context, engagement));
        match end.unwrap_or(Err(ExceededLimit::Ledger)) {
            Ok(end) => Reply::Withdraw(Some(end)),
            Err(limit) => Reply::Exceeded(limit),
        }
    }

    /// Applies a command that has no result, and no effect on an unknown user.
    fn update_user(&mut self, id: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut User, &mut Context<'_>)) -> Reply {
        self.with_user(id, effects, change);
        Reply::Done
    }

    /// Like [`Ledger::with_user`], but creates an unknown user. Returns `None` if the ledger is too full for that.
    fn with_admitted_user<R>(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        change: impl FnOnce(&mut User, &mut Context<'_>) -> R,
    ) -> Option<R> {
        if self.has_room_for_user() {
            self.users.get_or_insert(id);
        }
        self.with_user(id, effects, change)
    }

    fn is_link(&self, device: &DeviceId) -> bool {
        self.settings.version.has_links() && device.link_campaign().is_some()
    }

    fn waits_for_merge(&self, id: &UserId) -> bool {
        self.users.hot(id).and_then(|user| user.merge_wait_until(&self.settings)) > Some(self.now)
    }

    fn write_offline_data(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        write: impl FnOnce(&mut User, &mut Context<'_>, Capacity) -> Reply,
    ) -> Reply {
        let capacity = self.targeting_capacity();
        let reply = self.with_any_user(id, effects, |user, context| write(user, context, capacity));
        // An import creates users faster than `Advance` packs them.
        if let Some(due_changes) = self.users.pack_user(id) {
            self.expiry.apply(due_changes);
        }
        reply
    }
}
