//! Routes each command to the rule that decides it.

use crate::ledger::audit::AuditEntry;
use crate::ledger::capacity::Capacity;
use crate::ledger::features::{deliveries, picker, requests, targeting, test_delivery, triggers};
use crate::ledger::ledger::Ledger;
use crate::ledger::model::command::{Ack, By, Command, Key};
use crate::ledger::model::effect::Effect;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::{AckReply, AttachReply, ExceededLimit, ListReply, PublishReply, Reply, RequestReply, State, TrackReply};
use crate::ledger::outcomes::outcome::{NoticeOutcome, OutcomeKind};
use crate::ledger::outcomes::readers::Reader;
use crate::ledger::targeting::Identity;
use crate::ledger::user::{Context, OutcomeSubject, User};

impl Ledger {
    pub(crate) fn execute(&mut self, command: Command, effects: &mut Vec<Effect>) -> Reply {
        match command {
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
            Command::SaveTeamSettings { settings, expected } => {
                Reply::TeamSettings(self.campaigns.save_team_settings((*settings).clone(), expected.as_deref(), self.now))
            }
            Command::CopyTeamSettings(settings) => {
                self.campaigns.copy_team_settings(settings);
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
                    let waits = user.merge_wait_until(context.settings) > Some(context.at);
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
                self.with_user(&user, effects, |user, context| user.defer(context, &device, connection, &defer));
                Reply::Done
            }
            Command::SetAttributes { user, patch } => self.write_attributes(&user, effects, |user, context, capacity| {
                Reply::Attributes(targeting::set_attributes(user, context, patch, capacity))
            }),
            Command::Identify { user, identify } => self.write_attributes(&user, effects, |user, context, capacity| {
                // A merge in progress may bring newer values of the old ID.
                let waits = identify.identity == Identity::Merged && user.merge_wait_until(context.settings) > Some(context.at);
                if waits { Reply::NotYet } else { Reply::Attributes(targeting::identify(user, context, &identify, capacity)) }
            }),
            Command::Track { user, track } if track.is_visitor && self.rejects_merged_visitor(&user) => Reply::Track(TrackReply::SignedOut),
            Command::Track { user, track } if track.is_visitor && !self.admits_visitor(&user, None) => Reply::Track(TrackReply::Full),
            Command::Track { user, track } => {
                let capacity = self.targeting_capacity();
                self.with_any_user(&user, effects, |user, context| {
                    // A merge in progress may bring the key of this event.
                    let waits = user.merge_wait_until(context.settings) > Some(context.at);
                    if waits { Reply::NotYet } else { Reply::Track(triggers::track(user, context, &track, capacity)) }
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
            // A link that has followed a merge must find its delivery.
            Command::Attach { ref user, .. }
                if self.settings.version.has_links() && command.is_from_link() && self.waits_for_merge(user) =>
            {
                Reply::NotYet
            }
            Command::Publish { ref user, .. }
            | Command::Attach { ref user, .. }
            | Command::List { ref user, .. }
            | Command::SignOut { ref user, .. } => {
                let user = user.clone();
                self.apply_creating_user(&user, command, effects)
            }
            Command::Ack { ref user, .. }
            | Command::Dismiss { ref user, .. }
            | Command::DismissWithData { ref user, .. }
            | Command::Reset { ref user, .. }
            | Command::Withdraw { ref user, .. }
            | Command::Detach { ref user, .. }
            | Command::Visible { ref user, .. } => {
                let user = user.clone();
                let expects_reply = !matches!(&command, Command::Detach { .. } | Command::Visible { .. });
                // A message on one of the user's connections refers to a delivery that this ledger already has,
                // unless it is a link's connection that has followed a merge.
                let is_posted = !matches!(
                    &command,
                    Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } if by.connection.is_some()
                );
                let is_link = self.settings.version.has_links() && command.is_from_link();
                let may_arrive_by_merge = expects_reply && (is_posted || is_link) && self.merging.contains(&user);
                let is_withdraw =
                    may_arrive_by_merge && matches!(command, Command::Withdraw { .. }) && self.settings.version.withdraw_waits_for_merge();
                // A withdrawal must also end a copy that a merge has yet to transfer. The wait is limited, so that an
                // unresponsive source shard cannot keep a delivery on screen for long.
                let waits = is_withdraw && self.waits_for_merge(&user);
                if waits || may_arrive_by_merge && matches!(command, Command::Reset { .. }) {
                    return Reply::NotYet;
                }
                match self.apply_to_known(&user, command, effects) {
                    // The merge may not have transferred the delivery yet.
                    Reply::Ack(AckReply::Unknown { .. }) | Reply::Withdraw(None) if may_arrive_by_merge => Reply::NotYet,
                    // An incoming open copy would replace this one.
                    Reply::Withdraw(Some(end)) if is_withdraw && matches!(end.state, State::Expired | State::Dropped) => Reply::NotYet,
                    reply => reply,
                }
            }
        }
    }

    fn waits_for_merge(&self, id: &UserId) -> bool {
        self.users.hot(id).and_then(|user| user.merge_wait_until(&self.settings)) > Some(self.now)
    }

    fn write_attributes(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        write: impl FnOnce(&mut User, &Context<'_>, Capacity) -> Reply,
    ) -> Reply {
        let capacity = self.targeting_capacity();
        let reply = self.with_any_user(id, effects, |user, context| write(user, context, capacity));
        // An import creates users faster than `Advance` packs them.
        self.expiry.follow(self.users.pack_user(id));
        reply
    }

    /// Applies a command that creates the user if necessary.
    fn apply_creating_user(&mut self, id: &UserId, command: Command, effects: &mut Vec<Effect>) -> Reply {
        let is_full = !self.has_room_for_user() && self.users.hot(id).is_none();
        match command {
            Command::Publish { .. } if is_full => Reply::Publish(PublishReply::Full(ExceededLimit::Ledger)),
            Command::Publish { engagement, .. } => {
                self.users.get_or_insert(id);
                let publish = |user: &mut User, context: &mut Context<'_>| match user.must_wait_for_merge(context, &engagement) {
                    true => Reply::NotYet,
                    false => Reply::Publish(user.publish(context, &engagement)),
                };
                self.with_user(id, effects, publish).expect("the user was just inserted")
            }
            Command::Attach { .. } if is_full => Reply::Attach(AttachReply::Full),
            Command::Attach { attach, .. } if attach.is_visitor && !self.admits_visitor(id, Some(&attach.device)) => {
                Reply::Attach(AttachReply::Full)
            }
            Command::Attach { attach, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| user.attach(context, &attach));
                Reply::Attach(reply.expect("the user was just inserted"))
            }
            Command::List { .. } if is_full => Reply::List(ListReply::Full),
            Command::List { campaign, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| deliveries::list(user, context, &campaign));
                Reply::List(reply.expect("the user was just inserted"))
            }
            Command::SignOut { .. } if is_full => Reply::Full,
            Command::SignOut { before, .. } => {
                self.users.get_or_insert(id);
                self.with_user(id, effects, |user, context| user.sign_out(context, before));
                Reply::Done
            }
            _ => unreachable!("`execute` dispatches all other commands elsewhere"),
        }
    }

    /// Applies a command that has no effect on an unknown user.
    fn apply_to_known(&mut self, id: &UserId, command: Command, effects: &mut Vec<Effect>) -> Reply {
        match command {
            Command::Ack { by, ack, .. } => self.ack(id, &by, ack, effects),
            Command::Dismiss { by, id: engagement, window, .. } => {
                self.ack(id, &by, Ack::dismiss(Key { id: engagement, window }, None), effects)
            }
            Command::DismissWithData { by, key, data, .. } => self.ack(id, &by, Ack::dismiss(key, Some(data)), effects),
            Command::Reset { id: engagement, .. } => {
                self.with_user(id, effects, |user, context| user.reset(context, &engagement));
                Reply::Done
            }
            Command::Withdraw { id: engagement, .. } => {
                let reply = self.with_user(id, effects, |user, context| user.withdraw(context, &engagement));
                Reply::Withdraw(reply.flatten())
            }
            Command::Detach { device, connection, departure, .. } => {
                self.with_user(id, effects, |user, context| user.detach(context, &device, connection, departure));
                Reply::Done
            }
            Command::Visible { device, connection, visibility, .. } => {
                self.with_user(id, effects, |user, context| user.set_visibility(context, &device, connection, visibility));
                Reply::Done
            }
            _ => unreachable!("`execute` dispatches all other commands elsewhere"),
        }
    }

    fn ack(&mut self, id: &UserId, by: &By, ack: Ack, effects: &mut Vec<Effect>) -> Reply {
        let reply = self.with_user(id, effects, |user, context| user.ack(context, by, &ack));
        Reply::Ack(reply.unwrap_or(AckReply::Unknown { id: ack.id, window: ack.window }))
    }
}
