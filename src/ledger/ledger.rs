//! The [`Ledger`] type: dispatches commands to users and maintains the shard-wide indexes and totals.
//!
//! The rules for a single user are in [`super::user`].

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use super::audit::{AuditEntry, AuditLog};
use super::campaign::Change;
use super::campaign::cleanup::Cleanup;
use super::campaign::registry::{CampaignFilter, CampaignView, Campaigns, Moment};
use super::campaign::revisions::History;
use super::capacity::Capacity;
use super::merge::{MERGES_MAX, MergeStep, Stage};
use super::model::command::{Ack, By, Command, Key};
use super::model::effect::Effect;
use super::model::engagement::Engagement;
use super::model::ids::{EngagementId, UserId, WindowId};
use super::model::limits::{HashKey, Settings};
use super::model::reply::{AckReply, Applied, AttachReply, ExceededLimit, ListReply, MergeReply, PublishReply, Reply, State};
use super::model::time::{LedgerTime, Millis};
use super::model::view::{Counts, DeliveryView, FeedState, MergeView, UserView};
use super::outcomes::log::{OutcomeLog, Spillable};
use super::outcomes::outcome::{NoticeOutcome, OutcomeKind};
use super::outcomes::readers::Reader;
use super::privacy::sign_outs::ErasedSignOuts;
use super::responses::{ResponseChange, StorageEffects};
use super::storage::content::RecentContents;
use super::storage::notes::Notes;
use super::storage::snapshot::View;
use super::storage::store::{KnownUser, Store};
use super::targeting::Identity;
use super::targeting::condition::Comparison;
use super::user::context::{Context, OutcomeSubject};
use super::user::due::Expiry;
use super::user::state::{USER_BYTES, User};

/// Maximum number of due users that one `Advance` processes.
pub const ADVANCE_USERS_MAX: usize = 256;
/// Maximum number of users that one step of the campaign sweep updates, with the owner's pace and with the fixed one.
pub const SWEPT_USERS_MAX: usize = 24;
const FIXED_PACE_USERS_MAX: usize = 16;
/// Maximum number of users that one step examines.
const EXAMINED_USERS_MAX: usize = 4_096;

/// The state machine of one shard.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    pub(super) now: LedgerTime,
    pub(super) settings: Settings,
    pub(super) last_window: WindowId,
    pub(super) users: Store,
    pub(super) outcomes: OutcomeLog,
    pub(super) notes: Notes,
    pub(super) campaigns: Campaigns,
    pub(super) history: History,
    /// The pending scan for the leftovers of withdrawn campaigns.
    pub(super) cleanup: Option<Cleanup>,
    pub(super) erased_sign_outs: ErasedSignOuts,
    pub(super) audit: AuditLog,
    /// The number of changes emitted for the response store.
    pub(super) response_sequence: u64,
    /// The storage effects of the last command.
    pub(super) storage_effects: StorageEffects,
    /// Derived cache that deduplicates engagement contents.
    pub(super) recent: RecentContents,
    /// Derived index of each user's next due time.
    pub(super) expiry: Expiry,
    /// Derived index of the users with devices, keyed by the campaign change count at their last visit. It lets a
    /// takeover skip offline users, and lets the sweep visit connected users first.
    pub(super) connected: BTreeSet<(u64, UserId)>,
    /// Derived index of the users with a merge in progress.
    pub(super) merging: BTreeSet<UserId>,
    /// Derived count of the users that were merged into another ID. Usually 0, which saves a lookup per command.
    pub(super) merged_count: u64,
    /// Derived sums over all users.
    pub(super) counts: Counts,
}

/// One user's contribution to the ledger's indexes and totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct UserTotals {
    due: Option<LedgerTime>,
    counts: Counts,
    /// The campaign change count at the user's last visit. `None` if the user has no devices.
    visited_change: Option<u64>,
    is_merging: bool,
    is_merged: bool,
}

impl UserTotals {
    /// Computes the contribution. An empty user is not stored and contributes nothing.
    pub fn of(user: &User) -> UserTotals {
        if user.is_empty() {
            return UserTotals::default();
        }
        let counts = Counts {
            users: 1,
            devices: user.devices.len() as u64,
            buffered_deliveries: user.buffered_count(),
            buffered_bytes: user.buffered_bytes(),
            ledger_bytes: user.bytes(),
        };
        let (is_merging, is_merged) = (user.open_merges().next().is_some(), user.merged_into().is_some());
        let visited_change = (!user.devices.is_empty()).then(|| user.visited_change());
        UserTotals { due: user.due, counts, visited_change, is_merging, is_merged }
    }
}

impl Ledger {
    /// Applies one command. Ledger time never decreases: an `at` in the past is treated as the last command's time.
    pub fn apply(&mut self, command: Command, at: LedgerTime) -> Applied {
        self.now = if mutant!(TimeRunsBack) { at } else { self.now.max(at) };
        if let Some(user) = command.user() {
            self.load(user);
        }
        let mut effects = Vec::new();
        self.storage_effects = StorageEffects::default();
        let reply = self.reject_erased_token(&command).unwrap_or_else(|| match self.redirect(command) {
            Ok(command) => self.execute(command, &mut effects),
            Err(redirected) => Reply::Merged(redirected),
        });
        for campaign in self.campaigns.take_removed() {
            self.remove_responses(ResponseChange::DropCampaign(campaign));
            self.history.remove_campaign(campaign);
        }
        if self.campaigns.take_has_withdrawn() {
            self.schedule_cleanup();
        }
        self.response_sequence += self.storage_effects.responses.len() as u64;
        self.storage_effects.evicted_outcomes = std::mem::take(&mut self.outcomes.evicted);
        Applied { at: self.now, reply, effects }
    }

    /// Returns the storage effects of the last command. The next command discards any that were not taken.
    pub fn take_storage_effects(&mut self) -> StorageEffects {
        std::mem::take(&mut self.storage_effects)
    }

    /// Returns `Err` with a readdressed command if the user was merged into another ID, otherwise the command itself.
    fn redirect(&self, command: Command) -> Result<Command, Box<Command>> {
        let Some(user) = command.user().filter(|_| self.merged_count > 0).and_then(|user| self.users.hot(user)) else {
            return Ok(command);
        };
        let Some(into) = user.merged_into() else { return Ok(command) };
        let issued_at = match &command {
            Command::Attach { attach, .. } => Some(attach.issued_at),
            Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } => Some(by.issued_at),
            Command::Track { track, .. } => Some(track.issued_at),
            _ => None,
        };
        // Sign-outs stay with the old ID, so it must reject its own tokens. A hello whose token has no issue time
        // counts as issued before any sign-out.
        let is_dated = matches!(command, Command::Attach { .. }) && self.settings.version.merged_id_rejects_undated_token();
        if issued_at.is_some_and(|issued_at| (issued_at > 0 || is_dated) && user.is_signed_out(issued_at)) {
            return Ok(command);
        }
        command.redirected(into).map_or(Ok(command), |redirected| Err(Box::new(redirected)))
    }

    fn execute(&mut self, command: Command, effects: &mut Vec<Effect>) -> Reply {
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
                self.campaigns.upsert(campaign, self.moment());
                Reply::Done
            }
            Command::DropCampaign { id, number } => {
                self.campaigns.drop(&id, number);
                Reply::Done
            }
            Command::ResponseStore { is_full } => {
                match is_full {
                    true => self.campaigns.collection.is_full = true,
                    false => self.campaigns.unblock(),
                }
                Reply::Done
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
                Reply::Attributes(user.set_attributes(context, patch, capacity))
            }),
            Command::Identify { user, identify } => self.write_attributes(&user, effects, |user, context, capacity| {
                // A merge in progress may bring newer values of the old ID.
                let waits = identify.identity == Identity::Merged && user.merge_wait_until(context.settings) > Some(context.at);
                if waits { Reply::NotYet } else { Reply::Attributes(user.identify(context, &identify, capacity)) }
            }),
            Command::Track { user, track } => {
                let capacity = self.targeting_capacity();
                self.with_any_user(&user, effects, |user, context| {
                    // A merge in progress may bring the key of this event.
                    let waits = user.merge_wait_until(context.settings) > Some(context.at);
                    if waits { Reply::NotYet } else { Reply::Track(user.track(context, &track, capacity)) }
                })
            }
            Command::Test { user, campaign } => {
                Reply::Test(self.with_any_user(&user, effects, |user, context| user.start_test(context, &campaign, None)))
            }
            Command::TestVariant { user, campaign, variant } => {
                Reply::Test(self.with_any_user(&user, effects, |user, context| user.start_test(context, &campaign, Some(&variant))))
            }
            Command::StartPicker { user } => self.with_any_user(&user, effects, User::start_picker).map_or(Reply::Full, Reply::Picker),
            Command::WithdrawPicker { user } => Reply::Picker(self.with_user(&user, effects, User::withdraw_picker).flatten()),
            Command::Audit(entry) => {
                self.audit.append(AuditEntry { at: self.now, ..*entry }, self.settings.version);
                Reply::Done
            }
            Command::Forget { user } => self.forget(&user, effects),
            Command::Merge { user, other, step } => Reply::Merge(self.merge(&user, (&other, &step), effects)),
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
                // A message on one of the user's connections refers to a delivery that this ledger already has.
                let is_posted = !matches!(
                    &command,
                    Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } if by.connection.is_some()
                );
                let may_arrive_by_merge = expects_reply && is_posted && self.merging.contains(&user);
                let is_withdraw =
                    may_arrive_by_merge && matches!(command, Command::Withdraw { .. }) && self.settings.version.withdraw_waits_for_merge();
                // A withdrawal must also end a copy that a merge has yet to transfer. The wait is limited, so that an
                // unresponsive source shard cannot keep a delivery on screen for long.
                let waits = is_withdraw && self.users.hot(&user).and_then(|user| user.merge_wait_until(&self.settings)) > Some(self.now);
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

    /// Applies one merge step. Only `Begin` and `Give` may create the user.
    fn merge(&mut self, id: &UserId, (other, step): (&UserId, &MergeStep), effects: &mut Vec<Effect>) -> MergeReply {
        if matches!(step, MergeStep::Begin | MergeStep::Give { .. }) {
            if !self.has_room_for_user() && self.users.hot(id).is_none() {
                return MergeReply::Full;
            }
            self.users.get_or_insert(id);
        }
        // These steps name an erased ID on a shard that does not apply its erasure, or that applied it long before.
        let is_erasing = |user: &User| user.open_merges().any(|(_, stage)| matches!(stage, Stage::Forgotten(_)));
        self.storage_effects.has_erased |= *step == MergeStep::Unlink || self.users.hot(id).is_some_and(is_erasing);
        let reply = self.with_user(id, effects, |user, context| {
            user.mark_identified();
            let reply = user.merge(context, other, step);
            // The scan for leftovers may have passed this user already.
            if matches!(step, MergeStep::Take(_)) && context.settings.version.limits_targeting_data() {
                user.free_leftovers(context);
            }
            reply
        });
        if matches!(step, MergeStep::Forget { .. }) {
            self.finish_erasure(id);
        }
        reply.unwrap_or(MergeReply::Unknown)
    }

    fn has_room_for_user(&self) -> bool {
        self.counts.ledger_bytes + self.erased_sign_outs.bytes() + USER_BYTES <= self.settings.ledger_bytes_max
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
            Command::Attach { attach, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| user.attach(context, &attach));
                Reply::Attach(reply.expect("the user was just inserted"))
            }
            Command::List { .. } if is_full => Reply::List(ListReply::Full),
            Command::List { campaign, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| user.list(context, &campaign));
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

    /// Unpacks the user if cold. Commands operate only on hot users.
    pub(super) fn load(&mut self, id: &UserId) {
        self.expiry.follow(self.users.load(id, self.settings.window_carry));
    }

    /// Packs a batch of idle users into cold storage.
    pub(super) fn pack(&mut self) {
        self.expiry.follow(Some(self.users.pack()));
    }

    /// Runs the user's timed work, calls `change`, makes all possible offers and updates the indexes. Returns `None` if
    /// the user is unknown.
    pub(super) fn with_user<R>(
        &mut self,
        id: &UserId,
        effects: &mut Vec<Effect>,
        change: impl FnOnce(&mut User, &mut Context<'_>) -> R,
    ) -> Option<R> {
        let user = self.users.get_mut(id)?;
        let before = UserTotals::of(user);
        let mut context = Context {
            at: self.now,
            user: id,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            recent: &mut self.recent,
            campaigns: &mut self.campaigns,
            effects,
            responses: &mut self.storage_effects.responses,
            bytes_left: self.settings.ledger_bytes_max.saturating_sub(self.counts.ledger_bytes),
        };
        // Campaign changes come first, so that a withdrawn delivery ends as withdrawn rather than expired, and an end
        // time that moved earlier takes effect immediately.
        user.apply_campaign_changes(&mut context);
        user.pass_time(&mut context);
        let result = change(user, &mut context);
        user.fill(&mut context);
        user.update_unseen_timers(&context);
        user.drop_unused_state(self.settings.version);
        user.mark_visited(&context);
        user.due = user.next_due(self.now, &self.settings);
        let after = UserTotals::of(user);
        if user.is_empty() {
            self.users.remove(id);
        }
        self.update_indexes(id, before, after);
        Some(result)
    }

    /// Like [`Ledger::with_user`], but starts with an empty user if necessary. `change` must check the memory limit.
    fn with_any_user<R>(&mut self, id: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut User, &mut Context<'_>) -> R) -> R {
        self.users.get_or_insert(id);
        let result = self.with_user(id, effects, change).expect("the user was just inserted");
        // Most users who have attributes or events are offline, and have no timer that would get them packed.
        self.users.mark_packable(id);
        result
    }

    pub(super) fn update_indexes(&mut self, id: &UserId, before: UserTotals, after: UserTotals) {
        self.expiry.change(id, before.due, after.due);
        if before.visited_change != after.visited_change {
            if let Some(change) = before.visited_change {
                self.connected.remove(&(change, id.clone()));
            }
            if let Some(change) = after.visited_change {
                self.connected.insert((change, id.clone()));
            }
        }
        match (before.is_merging, after.is_merging) {
            (false, true) => drop(self.merging.insert(id.clone())),
            (true, false) => drop(self.merging.remove(id)),
            (true, true) | (false, false) => {}
        }
        self.merged_count = self.merged_count + u64::from(after.is_merged) - u64::from(before.is_merged);
        let (counts, before, after) = (&mut self.counts, before.counts, after.counts);
        counts.users = counts.users + after.users - before.users;
        counts.devices = counts.devices + after.devices - before.devices;
        counts.buffered_deliveries = counts.buffered_deliveries + after.buffered_deliveries - before.buffered_deliveries;
        counts.buffered_bytes = counts.buffered_bytes + after.buffered_bytes - before.buffered_bytes;
        counts.ledger_bytes = counts.ledger_bytes + after.ledger_bytes - before.ledger_bytes;
    }

    /// Calls `change` with a context but without loading the user, for commands that only append outcomes.
    pub(super) fn with_context(&mut self, user: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut Context<'_>)) {
        change(&mut Context {
            at: self.now,
            user,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            recent: &mut self.recent,
            campaigns: &mut self.campaigns,
            effects,
            responses: &mut self.storage_effects.responses,
            bytes_left: 0,
        });
    }

    fn advance(&mut self, effects: &mut Vec<Effect>) -> Reply {
        let due = self.load_due();
        for id in &due {
            self.with_user(id, effects, |_, _| ());
        }
        self.campaigns.pass_time(self.now);
        self.erased_sign_outs.pass_time(self.now);
        self.sweep(effects);
        self.clean_up(effects);
        self.outcomes.pass_time(&self.settings, (self.now, self.campaigns.exist_since()));
        due.iter().for_each(|id| self.users.mark_packable(id));
        self.pack();
        Reply::Done
    }

    /// Loads and returns the next batch of due users, most overdue first.
    fn load_due(&mut self) -> Vec<UserId> {
        loop {
            let due = self.expiry.due(self.now, ADVANCE_USERS_MAX);
            // The index has only the earliest user of each cold chunk. Loading that user adds the chunk's next one.
            let cold: Vec<&UserId> = due.iter().filter(|id| self.users.hot(id).is_none()).collect();
            if cold.is_empty() {
                return due;
            }
            cold.into_iter().for_each(|id| self.load(id));
        }
    }

    /// Applies campaign changes to the next batch of users. Connected users come first, however many are offline.
    fn sweep(&mut self, effects: &mut Vec<Effect>) {
        let Some(sweep) = self.campaigns.sweep(self.now) else { return };
        let (mut affected, mut up_to) = (self.next_connected(), None);
        // Include at least one user from the full scan, so that it advances even if campaigns change constantly.
        let count_max = self.swept_users_max().max(affected.len() + 1);
        let mut examined = 0;
        for stored in self.users.iter_after(sweep.after.as_ref()) {
            examined += 1;
            if let KnownUser::Hot(_, user) = &stored
                && self.settings.version.sweep_checks_listings()
            {
                // Each listing costs a campaign lookup.
                examined += user.listings_count();
            }
            // Cold users have no open deliveries, devices or listings, so campaigns cannot affect them.
            if let KnownUser::Hot(id, user) = &stored
                && user.is_behind_campaigns(&self.campaigns, &self.settings, self.now)
                && !affected.contains(id)
            {
                affected.push((*id).clone());
            }
            if affected.len() >= count_max || examined >= EXAMINED_USERS_MAX {
                up_to = Some(stored.id().clone());
                break;
            }
        }
        // A small shard is swept in one step. Sorting gives that step the same order under every rule version.
        Store::sort(&mut affected);
        for id in affected {
            self.with_user(&id, effects, |_, _| ());
        }
        self.campaigns.swept(up_to, self.moment());
    }

    fn swept_users_max(&self) -> usize {
        if self.settings.version.owner_paces_sweep() { SWEPT_USERS_MAX } else { FIXED_PACE_USERS_MAX }
    }

    /// Returns the next connected users not visited since the last campaign change. The result depends only on state
    /// that snapshots contain, so every replica gets the same list.
    fn next_connected(&self) -> Vec<UserId> {
        let changes = if self.settings.version.sweep_visits_connected_first() { self.campaigns.changes() } else { 0 };
        let behind = self.connected.iter().take_while(|(visited_change, _)| *visited_change < changes);
        behind.take(self.swept_users_max()).map(|(_, id)| id.clone()).collect()
    }

    /// Returns the users with devices, sorted by ID.
    fn connected_by_id(&self) -> Vec<UserId> {
        let mut ids: Vec<UserId> = self.connected.iter().map(|(_, id)| id.clone()).collect();
        ids.sort_unstable();
        ids
    }

    pub(super) fn moment(&self) -> Moment {
        Moment { at: self.now, last_window: self.last_window, version: self.settings.version }
    }

    fn forget(&mut self, id: &UserId, effects: &mut Vec<Effect>) -> Reply {
        // Part of the data may already have moved to the merge target.
        if self.users.hot(id).is_some_and(User::is_moving) {
            return Reply::NotYet;
        }
        self.with_user(id, effects, |user, context| user.forget(context));
        self.finish_erasure(id);
        Reply::Done
    }

    fn take_over(&mut self, settings: Settings, effects: &mut Vec<Effect>) -> Reply {
        if settings.window_carry != self.settings.window_carry {
            self.change_carry(&settings);
        }
        if self.is_new() && settings.version.offsets_outcome_numbers() {
            self.outcomes.renumber(settings.outcomes_behind);
        }
        self.apply_settings(Settings { outcomes_behind: 0, ..settings });
        for id in self.connected_by_id() {
            // Restart leases before expiring any: a lease granted by another clock must not expire by this one (G6).
            let user = self.users.get_mut(&id).expect("connected users are in the store");
            let lease = if mutant!(LeaseSkippedAtTakeover) { Millis(0) } else { self.settings.lease };
            user.start_leases(self.now.plus(lease));
            self.with_user(&id, effects, |_, _| ());
        }
        Reply::Done
    }

    /// Switches to the rule version in `settings`, including the settings that this version adds.
    fn upgrade(&mut self, settings: Settings) -> Reply {
        self.apply_settings(settings);
        Reply::Done
    }

    /// Returns whether a command should not wait for the upgrade delay: an erasure, which is complete only under the
    /// newest rules, or the save of a campaign, which must mean what this release documents.
    pub(crate) fn needs_newest_rules(&self, command: &Command) -> bool {
        match command {
            Command::Forget { .. } | Command::ChangeCampaign { change: Change::Edit(_), .. } => true,
            Command::CopyCampaign(campaign) => {
                self.campaigns.by_number(campaign.number).is_none_or(|known| known.revision < campaign.revision)
            }
            _ => false,
        }
    }

    /// Installs new settings without lowering the rule version.
    ///
    /// Rule version 1 does not encode the newer fields. They are ignored even if the command was never serialized, so
    /// that the proposing replica does not diverge from the others.
    fn apply_settings(&mut self, settings: Settings) {
        let own = &self.settings;
        let known = if settings.version.uses_original_format() {
            Settings { outcomes_keep: own.outcomes_keep, outcomes_bytes_max: own.outcomes_bytes_max, ..settings }
        } else {
            settings
        };
        let (version_before, version) = (own.version, known.version.max(own.version));
        let is_new_key = own.hash_key == HashKey::default() && known.version.hashes_erased_sign_outs();
        self.settings = Settings { version, hash_key: if is_new_key { known.hash_key } else { own.hash_key }, ..known };
        if version.keeps_past_outcomes_hidden() && version_before.hides_past_outcomes() {
            self.outcomes.history_since = self.now;
        }
        if !version_before.limits_targeting_data() && self.campaigns.changes() > 0 {
            self.schedule_cleanup();
        }
        // The new rules may select other users, and may withdraw offers.
        if Comparison::of(version) != Comparison::of(version_before) && self.campaigns.changes() > 0 {
            self.campaigns.start_sweep();
        }
        if version.stores_responses() && !version_before.stores_responses() {
            self.import_responses();
        }
    }

    fn renew_leases(&mut self, effects: &mut Vec<Effect>) -> Reply {
        for id in self.connected_by_id() {
            let user = self.users.get_mut(&id).expect("connected users are in the store");
            // As in a takeover, restart leases before expiring any.
            if user.renew_leases(self.now.plus(self.settings.lease)) {
                self.with_user(&id, effects, |_, _| ());
            }
        }
        Reply::Done
    }

    /// Recomputes every user's due time, because the carry determines when records expire.
    fn change_carry(&mut self, settings: &Settings) {
        let now = self.now;
        self.users.change_all(self.settings.window_carry, |user| {
            user.settled.recompute_due(settings.window_carry);
            // An overdue user stays due.
            user.due = user.due.filter(|due| *due <= now).or_else(|| user.next_due(now, settings));
        });
        self.expiry = Expiry::default();
        self.expiry.follow(Some(self.users.dues()));
    }

    pub(super) fn known(&self, id: &UserId) -> Option<Cow<'_, User>> {
        Some(self.users.get(id)?.user(self.settings.window_carry))
    }

    /// Returns the time of the last command.
    #[must_use]
    pub fn now(&self) -> LedgerTime {
        self.now
    }

    /// Returns the time at which the owner should propose the next `Advance`.
    #[must_use]
    pub fn next_due(&self) -> Option<LedgerTime> {
        let packing = self.users.needs_packing().then_some(self.now);
        let outcomes = self.outcomes.next_due(&self.settings, (self.now, self.campaigns.exist_since()));
        let cleanup = self.cleanup.as_ref().map(|cleanup| cleanup.next_at);
        [self.expiry.next(), self.campaigns.next_due(self.now), cleanup, packing, outcomes, self.erased_sign_outs.next_due()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Returns whether campaign changes are still being applied to users.
    #[must_use]
    pub fn is_sweeping(&self) -> bool {
        self.campaigns.sweep(self.now).is_some()
    }

    /// Returns the next due time of one user.
    #[must_use]
    pub fn user_next_due(&self, user: &UserId) -> Option<LedgerTime> {
        self.known(user)?.due
    }

    /// Returns whether the ledger has never had a user, an outcome or a window.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.users.len() == 0 && self.outcomes.last() == 0 && self.last_window == WindowId::default()
    }

    /// Returns the selected campaigns with their totals on this shard.
    #[must_use]
    pub fn campaigns(&self, which: &CampaignFilter) -> Vec<CampaignView> {
        self.campaigns.views(which)
    }

    /// Returns the merges in progress, up to [`MERGES_MAX`].
    #[must_use]
    pub fn merges(&self) -> Vec<MergeView> {
        let view = |into: &UserId, (from, stage): (&UserId, Stage)| {
            let (taken, is_forgotten) = match stage {
                Stage::Taking(taken) => (taken, false),
                Stage::Forgotten(taken) => (taken, true),
                Stage::Over => return None,
            };
            Some(MergeView { into: into.clone(), from: from.clone(), taken, is_forgotten })
        };
        let merging = self.merging.iter().filter_map(|id| Some((id, self.users.hot(id)?)));
        merging.flat_map(|(id, user)| user.open_merges().filter_map(move |merge| view(id, merge))).take(MERGES_MAX).collect()
    }

    /// Returns the number of users with a merge in progress.
    #[must_use]
    pub fn merging_count(&self) -> usize {
        self.merging.len()
    }

    /// Returns the ID that `user` was merged into, if any.
    #[must_use]
    pub fn merged_into(&self, user: &UserId) -> Option<UserId> {
        if self.merged_count == 0 { None } else { self.known(user)?.merged_into().cloned() }
    }

    /// Returns the settings in effect.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the user's status, or `None` if the user is unknown or erased.
    #[must_use]
    pub fn user(&self, user: &UserId) -> Option<UserView> {
        self.user_with_campaign_changes(user).as_deref().filter(|user| !user.is_forgotten()).map(User::view)
    }

    /// Returns the user with pending campaign changes applied, so that reads do not depend on the sweep's progress.
    pub(super) fn user_with_campaign_changes(&self, id: &UserId) -> Option<Cow<'_, User>> {
        let user = self.known(id)?;
        if !user.has_outdated_copies(&self.campaigns, self.settings.window_length) {
            return Some(user);
        }
        let mut user = user.into_owned();
        self.scratch_ledger(id).with_context(id, &mut Vec::new(), |context| user.apply_campaign_changes(context));
        Some(Cow::Owned(user))
    }

    /// Creates a scratch ledger that contains only this user.
    fn scratch_ledger(&self, id: &UserId) -> Ledger {
        let (settings, campaigns) = (self.settings.clone(), self.campaigns.clone());
        let mut scratch = Ledger { now: self.now, settings, last_window: self.last_window, campaigns, ..Ledger::default() };
        if let Some(known) = self.known(id) {
            scratch.update_indexes(id, UserTotals::default(), UserTotals::of(&known));
            *scratch.users.get_or_insert(id) = known.into_owned();
        }
        // The shard's limits apply to the totals of all users.
        scratch.counts = self.counts;
        scratch
    }

    /// Returns the extent of the outcome log, its readers and the notes.
    #[must_use]
    pub fn feed_state(&self) -> FeedState {
        let log = &self.outcomes;
        FeedState {
            before_oldest: log.before_oldest(),
            last: log.last(),
            ever: OutcomeKind::ALL.iter().map(|what| log.total(*what)).sum(),
            bytes: log.bytes(),
            bytes_max: self.settings.outcomes_bytes_max,
            readers: log.readers().iter().map(|(name, reader)| (name.clone(), *reader)).collect(),
            notes: self.notes.iter().map(|(name, note)| (name.clone(), note.clone())).collect(),
        }
    }

    /// Returns the deliveries in open windows with a sequence above `after`, oldest first.
    ///
    /// The result can exceed `limit`, because the per-device deliveries of one publish are never split across pages.
    #[must_use]
    pub fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Vec<DeliveryView> {
        self.deliveries_at(self.now, user, (after, limit))
    }

    /// Like [`Ledger::deliveries`], but as of `at`, which may be later than the last command.
    #[must_use]
    pub fn deliveries_at(&self, at: LedgerTime, user: &UserId, (after, limit): (u64, usize)) -> Vec<DeliveryView> {
        let Some(user) = self.user_with_campaign_changes(user) else { return Vec::new() };
        let mut views = self.decodable(user.delivery_views(&self.campaigns, at.max(self.now)));
        views.retain(|view| view.sequence > after);
        if let Some(last) = limit.checked_sub(1).and_then(|last| views.get(last)).map(|view| view.sequence) {
            views.retain(|view| view.sequence <= last);
        }
        views
    }

    /// Returns the deliveries of one engagement and a cheap clone of the outcome log. Searching the log for the
    /// timeline can be slow, so it is left to the caller.
    #[must_use]
    pub fn engagement_parts(&self, user: &UserId, id: &EngagementId) -> Option<(Vec<DeliveryView>, OutcomeLog)> {
        let deliveries = self.decodable(self.user_with_campaign_changes(user)?.engagement_views(&self.campaigns, id, self.now));
        if deliveries.is_empty() { None } else { Some((deliveries, self.outcomes.clone())) }
    }

    /// Clears the fields that some node may be unable to decode under the current rule version.
    fn decodable(&self, mut views: Vec<DeliveryView>) -> Vec<DeliveryView> {
        if self.settings.version.hides_waits() {
            views.iter_mut().for_each(|view| view.waits = None);
        }
        views
    }

    /// Returns the outcome log.
    #[must_use]
    pub fn outcomes(&self) -> &OutcomeLog {
        &self.outcomes
    }

    /// Replaces in-memory outcome segments with their file-backed copies. The logical state does not change.
    pub fn outcomes_spilled(&mut self, copies: Vec<(Spillable, Bytes)>) {
        self.outcomes.spilled(copies);
    }

    /// Returns the totals for this shard.
    #[must_use]
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns a cheap immutable view, which can be written as a snapshot while the ledger keeps applying commands.
    #[must_use]
    pub fn view(&self) -> View {
        View::of(self)
    }
}

impl Ledger {
    /// Returns the reply that [`Command::Publish`] would get at `at`, without changing the ledger.
    ///
    /// A new window ID in the reply is not reserved and may later be issued for another window. Returns `None` if the
    /// publish would have to wait for a merge.
    #[must_use]
    pub fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>, at: LedgerTime) -> Option<PublishReply> {
        let applied = self.scratch_ledger(user).apply(Command::Publish { user: user.clone(), engagement: Arc::clone(engagement) }, at);
        match applied.reply {
            Reply::Publish(reply) => Some(reply),
            Reply::NotYet => None,
            // The user was merged. The caller has to query the merge target for the real result.
            _ => Some(PublishReply::Full(ExceededLimit::Records)),
        }
    }
}
