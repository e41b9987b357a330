//! A shard's ledger: its users, its time, what is due, its outcomes. Finds the user whom a command concerns and keeps the books; what happens to a user stands in `user`.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use super::campaign::registry::{CampaignFilter, CampaignView, Campaigns, Moment};
use super::merge::{MERGES_MAX, MergeStep, Stage};
use super::model::command::{Command, Key};
use super::model::effect::Effect;
use super::model::engagement::Engagement;
use super::model::ids::{EngagementId, UserId, WindowId};
use super::model::limits::Settings;
use super::model::reply::{AckReply, Applied, AttachReply, Bound, ListReply, MergeReply, PublishReply, Reply, State};
use super::model::time::{LedgerTime, Millis};
use super::model::version::Version;
use super::model::view::{Counts, DeliveryView, FeedState, MergeView, UserView};
use super::outcomes::log::{OutcomeLog, Spillable};
use super::outcomes::outcome::{NoticeOutcome, OutcomeKind};
use super::outcomes::readers::Reader;
use super::storage::content::RecentContents;
use super::storage::notes::Notes;
use super::storage::snapshot::View;
use super::storage::store::{KnownUser, Store};
use super::user::context::{Context, OutcomeSubject};
use super::user::due::Expiry;
use super::user::state::{USER_BYTES, User};

/// Most users that one `Advance` attends to.
pub const ADVANCE_USERS_MAX: usize = 256;
/// Most users whom one `Advance` brings into line with campaigns, and most that it looks at for them.
const SWEPT_USERS_MAX: usize = 16;
const LOOKED_AT_MAX: usize = 4_096;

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
    /// Derived.
    pub(super) lately: RecentContents,
    /// Invariant: says when something is due next for a user. Derived.
    pub(super) expiry: Expiry,
    /// Invariant: the users with devices, each behind the change of campaigns at which they were looked at last. Derived; so that a takeover need not look at all users,
    /// and a campaign comes first to those who are there.
    pub(super) connected: BTreeSet<(u64, UserId)>,
    /// Invariant: the users with merges that are not over. Derived.
    pub(super) merging: BTreeSet<UserId>,
    /// Invariant: how many users go by another id. Derived; most shards have none, and need not look.
    pub(super) merged_count: u64,
    /// Invariant: the sums over all users. Derived.
    pub(super) counts: Counts,
}

/// What the books say of one user.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct UserTotals {
    due: Option<LedgerTime>,
    counts: Counts,
    /// At which change of campaigns the user was looked at last. None: there is no device.
    looked_at: Option<u64>,
    is_merging: bool,
    is_merged: bool,
}

impl UserTotals {
    /// What the books should say; nothing of a user who is not kept.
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
        let looked_at = (!user.devices.is_empty()).then(|| user.looked_at());
        UserTotals { due: user.due, counts, looked_at, is_merging, is_merged }
    }
}

impl Ledger {
    /// Applies one command. Time never runs back: an earlier `at` counts as the last one.
    pub fn apply(&mut self, command: Command, at: LedgerTime) -> Applied {
        self.now = if mutant!(TimeRunsBack) { at } else { self.now.max(at) };
        if let Some(user) = command.user() {
            self.wake(user);
        }
        let mut effects = Vec::new();
        let reply = match self.lead_on(command) {
            Ok(command) => self.carry_out(command, &mut effects),
            Err(led_on) => Reply::Merged(led_on),
        };
        Applied { at: self.now, reply, effects }
    }

    /// What is said to an id that the person had before is for the one that the person has now: as an error, the command for that one.
    fn lead_on(&self, command: Command) -> Result<Command, Box<Command>> {
        let Some(user) = command.user().filter(|_| self.merged_count > 0).and_then(|user| self.users.awake(user)) else {
            return Ok(command);
        };
        let Some(into) = user.merged_into() else { return Ok(command) };
        let issued_at = match &command {
            Command::Attach { attach, .. } => Some(attach.issued_at),
            Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } => Some(by.issued_at),
            _ => None,
        };
        // The old id itself knows which of its tokens count no more. Of a hello, one that doesn't say when it was made is as old as any.
        let is_dated = matches!(command, Command::Attach { .. }) && self.settings.version >= Version::FIFTH;
        if issued_at.is_some_and(|issued_at| (issued_at > 0 || is_dated) && user.is_signed_out(issued_at)) {
            return Ok(command);
        }
        command.led_on(into).map_or(Ok(command), |led_on| Err(Box::new(led_on)))
    }

    fn carry_out(&mut self, command: Command, effects: &mut Vec<Effect>) -> Reply {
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
            Command::ChangeCampaign { id, change } => Reply::Campaign(self.campaigns.change(&id, change, self.moment())),
            Command::BringCampaign(campaign) => {
                self.campaigns.bring(campaign, self.moment());
                Reply::Done
            }
            Command::DropCampaign { id, number } => {
                self.campaigns.drop(&id, number);
                Reply::Done
            }
            Command::Notice { user, id, device, outcome } => {
                let what = if outcome == NoticeOutcome::Sent { OutcomeKind::NoticeSent } else { OutcomeKind::NoticeSeen };
                let about = OutcomeSubject { device, ..OutcomeSubject::engagement(id, None) };
                self.with_context(&user, effects, |context| context.report(what, about));
                Reply::Done
            }
            Command::Forget { user } => self.forget(&user, effects),
            Command::Merge { user, other, step } => Reply::Merge(self.merge(&user, (&other, &step), effects)),
            Command::Publish { ref user, .. }
            | Command::Attach { ref user, .. }
            | Command::List { ref user, .. }
            | Command::SignOut { ref user, .. } => {
                let user = user.clone();
                self.apply_to_anyone(&user, command, effects)
            }
            Command::Ack { ref user, .. }
            | Command::Dismiss { ref user, .. }
            | Command::DismissWithData { ref user, .. }
            | Command::Reset { ref user, .. }
            | Command::Withdraw { ref user, .. }
            | Command::Detach { ref user, .. }
            | Command::Visible { ref user, .. } => {
                let user = user.clone();
                let wants_answer = !matches!(&command, Command::Detach { .. } | Command::Visible { .. });
                // One that came on a connection of the person is about what that connection was told.
                let is_posted = !matches!(
                    &command,
                    Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } if by.connection.is_some()
                );
                let may_come = wants_answer && is_posted && self.merging.contains(&user);
                let is_withdraw = may_come && matches!(command, Command::Withdraw { .. }) && self.settings.version >= Version::SIXTH;
                // A withdrawal concerns a copy that is on its way, too; but a shard that doesn't answer keeps nothing on a screen for long.
                let waits = is_withdraw && self.users.awake(&user).and_then(|user| user.takes_in_until(&self.settings)) > Some(self.now);
                if waits || may_come && matches!(command, Command::Reset { .. }) {
                    return Reply::NotYet;
                }
                match self.apply_to_known(&user, command, effects) {
                    // It may be on its way.
                    Reply::Ack(AckReply::Unknown { .. }) | Reply::Withdraw(None) if may_come => Reply::NotYet,
                    // One that is open would take the place of this one.
                    Reply::Withdraw(Some(end)) if is_withdraw && matches!(end.state, State::Expired | State::Dropped) => Reply::NotYet,
                    reply => reply,
                }
            }
        }
    }

    /// Takes a step of a merge. Only its first steps may make somebody known.
    fn merge(&mut self, id: &UserId, (other, step): (&UserId, &MergeStep), effects: &mut Vec<Effect>) -> MergeReply {
        if matches!(step, MergeStep::Begin | MergeStep::Give { .. }) {
            let has_room = self.counts.ledger_bytes + USER_BYTES <= self.settings.ledger_bytes_max;
            if !has_room && self.users.awake(id).is_none() {
                return MergeReply::Full;
            }
            self.users.get_or_insert(id);
        }
        let reply = self.with_user(id, effects, |user, context| user.merge(context, other, step));
        if matches!(step, MergeStep::Forget { .. }) {
            self.outcomes.make_anonymous(id);
        }
        reply.unwrap_or(MergeReply::Unknown)
    }

    /// These make a user who is not known.
    fn apply_to_anyone(&mut self, id: &UserId, command: Command, effects: &mut Vec<Effect>) -> Reply {
        let has_room = self.counts.ledger_bytes + USER_BYTES <= self.settings.ledger_bytes_max;
        let is_full = !has_room && self.users.awake(id).is_none();
        match command {
            Command::Publish { .. } if is_full => Reply::Publish(PublishReply::Full(Bound::Ledger)),
            Command::Publish { engagement, .. } => {
                self.users.get_or_insert(id);
                let publish = |user: &mut User, context: &mut Context<'_>| match user.may_be_taking_in(context, &engagement) {
                    true => Reply::NotYet,
                    false => Reply::Publish(user.publish(context, &engagement)),
                };
                self.with_user(id, effects, publish).expect("the user was just put in")
            }
            Command::Attach { .. } if is_full => Reply::Attach(AttachReply::Full),
            Command::Attach { attach, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| user.attach(context, &attach));
                Reply::Attach(reply.expect("the user was just put in"))
            }
            Command::List { .. } if is_full => Reply::List(ListReply::Full),
            Command::List { campaign, .. } => {
                self.users.get_or_insert(id);
                let reply = self.with_user(id, effects, |user, context| user.list(context, &campaign));
                Reply::List(reply.expect("the user was just put in"))
            }
            Command::SignOut { .. } if is_full => Reply::Full,
            Command::SignOut { before, .. } => {
                self.users.get_or_insert(id);
                self.with_user(id, effects, |user, context| user.sign_out(context, before));
                Reply::Done
            }
            _ => unreachable!("the other commands are taken elsewhere"),
        }
    }

    /// These mean nothing for a user who is not known.
    fn apply_to_known(&mut self, id: &UserId, command: Command, effects: &mut Vec<Effect>) -> Reply {
        match command {
            Command::Ack { by, ack, .. } => {
                let reply = self.with_user(id, effects, |user, context| user.ack(context, &by, &ack));
                Reply::Ack(reply.unwrap_or(AckReply::Unknown { id: ack.id, window: ack.window }))
            }
            Command::Dismiss { by, id: engagement, window, .. } => {
                let reply =
                    self.with_user(id, effects, |user, context| user.dismiss(context, &by, &Key { id: engagement.clone(), window }, None));
                Reply::Ack(reply.unwrap_or(AckReply::Unknown { id: engagement, window }))
            }
            Command::DismissWithData { by, key, data, .. } => {
                let reply = self.with_user(id, effects, |user, context| user.dismiss(context, &by, &key, Some(&data)));
                Reply::Ack(reply.unwrap_or(AckReply::Unknown { id: key.id, window: key.window }))
            }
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
            _ => unreachable!("the other commands are taken elsewhere"),
        }
    }

    /// What is said of a user is said to one who is awake.
    fn wake(&mut self, id: &UserId) {
        self.expiry.follow(self.users.wake(id, self.settings.window_carry));
    }

    /// Packs some of those of whom only memories are left.
    pub(super) fn pack(&mut self) {
        self.expiry.follow(Some(self.users.pack()));
    }

    /// Lets time pass for a user, runs `change`, offers what can be offered, and keeps the books. `None`: the user is not known.
    fn with_user<R>(&mut self, id: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut User, &mut Context<'_>) -> R) -> Option<R> {
        let user = self.users.get_mut(id)?;
        let before = UserTotals::of(user);
        let mut context = Context {
            at: self.now,
            user: id,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            lately: &mut self.lately,
            campaigns: &mut self.campaigns,
            effects,
            bytes_left: self.settings.ledger_bytes_max.saturating_sub(self.counts.ledger_bytes),
        };
        // First, so that what was taken back ends as that, and what ends earlier now ends at once.
        user.follow_campaigns(&mut context);
        user.pass_time(&mut context);
        let result = change(user, &mut context);
        user.fill(&mut context);
        user.time_unseen(&context);
        user.tidy();
        user.note_look(&context);
        user.due = user.next_due(self.now, &self.settings);
        let after = UserTotals::of(user);
        if user.is_empty() {
            self.users.remove(id);
        }
        self.keep_books(id, before, after);
        Some(result)
    }

    pub(super) fn keep_books(&mut self, id: &UserId, before: UserTotals, after: UserTotals) {
        self.expiry.change(id, before.due, after.due);
        if before.looked_at != after.looked_at {
            if let Some(change) = before.looked_at {
                self.connected.remove(&(change, id.clone()));
            }
            if let Some(change) = after.looked_at {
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

    /// A context without a user's state, for what concerns the outcome log alone.
    fn with_context(&mut self, user: &UserId, effects: &mut Vec<Effect>, change: impl FnOnce(&mut Context<'_>)) {
        change(&mut Context {
            at: self.now,
            user,
            settings: &self.settings,
            last_window: &mut self.last_window,
            outcomes: &mut self.outcomes,
            lately: &mut self.lately,
            campaigns: &mut self.campaigns,
            effects,
            bytes_left: 0,
        });
    }

    fn advance(&mut self, effects: &mut Vec<Effect>) -> Reply {
        let due = self.wake_due();
        for id in &due {
            self.with_user(id, effects, |_, _| ());
        }
        self.campaigns.pass_time(self.now);
        self.sweep(effects);
        self.outcomes.pass_time(&self.settings, (self.now, self.campaigns.exist_since()));
        due.iter().for_each(|id| self.users.let_sleep(id));
        self.pack();
        Reply::Done
    }

    /// The next users for whom something is due, most overdue first.
    fn wake_due(&mut self) -> Vec<UserId> {
        loop {
            let due = self.expiry.due(self.now, ADVANCE_USERS_MAX);
            // The books have only the first of each piece of sleepers. When that one wakes, they have the next.
            let asleep: Vec<&UserId> = due.iter().filter(|id| self.users.awake(id).is_none()).collect();
            if asleep.is_empty() {
                return due;
            }
            asleep.into_iter().for_each(|id| self.wake(id));
        }
    }

    /// Brings the next people into line with what changed of campaigns: who is there before who is away, however many those are.
    fn sweep(&mut self, effects: &mut Vec<Effect>) {
        let Some(sweep) = self.campaigns.sweep(self.now) else { return };
        let (mut concerned, mut up_to) = (self.next_there(), None);
        // One of the others at least, so that they have their turn where changes never end.
        let count_max = SWEPT_USERS_MAX.max(concerned.len() + 1);
        let mut looked_at = 0;
        for kept in self.users.iter_after(sweep.after.as_ref()) {
            looked_at += 1;
            if let KnownUser::Awake(_, user) = &kept
                && self.settings.version >= Version::FIFTH
            {
                // Each list that names somebody is a look of its own.
                looked_at += user.listings_count();
            }
            // Who is asleep has nothing that a campaign could concern, and can't be reached by one.
            if let KnownUser::Awake(id, user) = &kept
                && user.is_behind_campaigns(&self.campaigns, &self.settings, self.now)
                && !concerned.contains(id)
            {
                concerned.push((*id).clone());
            }
            if concerned.len() >= count_max || looked_at >= LOOKED_AT_MAX {
                up_to = Some(kept.id().clone());
                break;
            }
        }
        // Few people are all looked at in one step, and then in this order by all rules.
        Store::sort(&mut concerned);
        for id in concerned {
            self.with_user(&id, effects, |_, _| ());
        }
        self.campaigns.swept(up_to, self.now);
    }

    /// The next of those who are there and were not looked at since the last change of campaigns. What this hangs on is all in a snapshot: each replica finds the same,
    /// wherever it began.
    fn next_there(&self) -> Vec<UserId> {
        let changes = if self.settings.version >= Version::FIFTH { self.campaigns.changes() } else { 0 };
        let behind = self.connected.iter().take_while(|(looked_at, _)| *looked_at < changes);
        behind.take(SWEPT_USERS_MAX).map(|(_, id)| id.clone()).collect()
    }

    /// The users with devices, in the order of their ids.
    fn connected_by_id(&self) -> Vec<UserId> {
        let mut ids: Vec<UserId> = self.connected.iter().map(|(_, id)| id.clone()).collect();
        ids.sort_unstable();
        ids
    }

    fn moment(&self) -> Moment {
        Moment { at: self.now, last_window: self.last_window, version: self.settings.version }
    }

    fn forget(&mut self, id: &UserId, effects: &mut Vec<Effect>) -> Reply {
        // Half of it may be with the other id already.
        if self.users.awake(id).is_some_and(User::is_moving) {
            return Reply::NotYet;
        }
        self.with_user(id, effects, |user, context| user.forget(context));
        if self.settings.version > Version::RELEASED {
            self.outcomes.make_anonymous(id);
        }
        Reply::Done
    }

    fn take_over(&mut self, settings: Settings, effects: &mut Vec<Effect>) -> Reply {
        if settings.window_carry != self.settings.window_carry {
            self.change_carry(&settings);
        }
        if self.is_new() && settings.version > Version::RELEASED {
            self.outcomes.renumber(settings.outcomes_behind);
        }
        self.go_by(Settings { outcomes_behind: 0, ..settings });
        for id in self.connected_by_id() {
            // Before time passes for them: a lease that another clock granted must not run out by this one (G6).
            let user = self.users.get_mut(&id).expect("who is connected is known");
            let lease = if mutant!(LeaseSkippedAtTakeover) { Millis(0) } else { self.settings.lease };
            user.start_leases(self.now.plus(lease));
            self.with_user(&id, effects, |_, _| ());
        }
        Reply::Done
    }

    /// From now on, all replicas go by the rules of this version, and by the settings that it has more.
    fn upgrade(&mut self, settings: Settings) -> Reply {
        self.go_by(settings);
        Reply::Done
    }

    /// Settings of the released version say nothing of what came later, also where they were not read from a log: the replica that proposed them must not know more than the others.
    fn go_by(&mut self, settings: Settings) {
        let own = &self.settings;
        let known = if settings.version == Version::RELEASED {
            Settings { outcomes_keep: own.outcomes_keep, outcomes_bytes_max: own.outcomes_bytes_max, ..settings }
        } else {
            settings
        };
        self.settings = Settings { version: known.version.max(own.version), ..known };
    }

    fn renew_leases(&mut self, effects: &mut Vec<Effect>) -> Reply {
        for id in self.connected_by_id() {
            let user = self.users.get_mut(&id).expect("who is connected is known");
            // Before time passes for them, as at a takeover.
            if user.renew_leases(self.now.plus(self.settings.lease)) {
                self.with_user(&id, effects, |_, _| ());
            }
        }
        Reply::Done
    }

    /// Another carry moves the times at which records are forgotten, of all users.
    fn change_carry(&mut self, settings: &Settings) {
        let now = self.now;
        self.users.change_all(self.settings.window_carry, |user| {
            user.settled.reckon_due(settings.window_carry);
            // Who is behind stays due.
            user.due = user.due.filter(|due| *due <= now).or_else(|| user.next_due(now, settings));
        });
        self.expiry = Expiry::default();
        self.expiry.follow(Some(self.users.dues()));
    }

    fn known(&self, id: &UserId) -> Option<Cow<'_, User>> {
        Some(self.users.get(id)?.user(self.settings.window_carry))
    }

    /// Time of the last command.
    #[must_use]
    pub fn now(&self) -> LedgerTime {
        self.now
    }

    /// When something is due next: the owner proposes an `Advance` then.
    #[must_use]
    pub fn next_due(&self) -> Option<LedgerTime> {
        let packing = self.users.is_tired().then_some(self.now);
        let outcomes = self.outcomes.next_due(&self.settings, (self.now, self.campaigns.exist_since()));
        self.expiry.next().into_iter().chain(self.campaigns.next_due(self.now)).chain(packing).chain(outcomes).min()
    }

    /// When something is due next for this user.
    #[must_use]
    pub fn user_next_due(&self, user: &UserId) -> Option<LedgerTime> {
        self.known(user)?.due
    }

    /// Whether nothing ever happened in it.
    #[must_use]
    pub fn is_new(&self) -> bool {
        self.users.len() == 0 && self.outcomes.last() == 0 && self.last_window == WindowId::default()
    }

    /// The campaigns, and how far each is on this shard.
    #[must_use]
    pub fn campaigns(&self, which: &CampaignFilter) -> Vec<CampaignView> {
        self.campaigns.views(which)
    }

    /// The merges that are not over.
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
        let merging = self.merging.iter().filter_map(|id| Some((id, self.users.awake(id)?)));
        merging.flat_map(|(id, user)| user.open_merges().filter_map(move |merge| view(id, merge))).take(MERGES_MAX).collect()
    }

    /// How many users have merges that are not over.
    #[must_use]
    pub fn merging_count(&self) -> usize {
        self.merging.len()
    }

    /// The id that a person goes by now, if it is another one than this.
    #[must_use]
    pub fn merged_into(&self, user: &UserId) -> Option<UserId> {
        if self.merged_count == 0 { None } else { self.known(user)?.merged_into().cloned() }
    }

    /// The settings in force.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// `None` when the ledger knows nothing of the user.
    #[must_use]
    pub fn user(&self, user: &UserId) -> Option<UserView> {
        self.seen(user).as_deref().filter(|user| !user.is_forgotten()).map(User::view)
    }

    /// A user as the next command would find them: what was taken back with a campaign is gone, whether or not somebody has come to it.
    fn seen(&self, id: &UserId) -> Option<Cow<'_, User>> {
        let user = self.known(id)?;
        if !user.has_outdated_copies(&self.campaigns, self.settings.window_length) {
            return Some(user);
        }
        let mut user = user.into_owned();
        self.trial_of(id).with_context(id, &mut Vec::new(), |context| user.follow_campaigns(context));
        Some(Cow::Owned(user))
    }

    /// A ledger with this user alone, to try something out.
    fn trial_of(&self, id: &UserId) -> Ledger {
        let (settings, campaigns) = (self.settings.clone(), self.campaigns.clone());
        let mut trial = Ledger { now: self.now, settings, last_window: self.last_window, campaigns, ..Ledger::default() };
        if let Some(known) = self.known(id) {
            trial.keep_books(id, UserTotals::default(), UserTotals::of(&known));
            *trial.users.get_or_insert(id) = known.into_owned();
        }
        // The bounds of the shard count all users.
        trial.counts = self.counts;
        trial
    }

    /// How far the outcomes go, who reads them, and the notes.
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

    /// The deliveries of the open windows, newest last, with a sequence above `after`: at most `limit`, and beyond that those of the last one's
    /// publish (a publish of scope device has one for each device).
    #[must_use]
    pub fn deliveries(&self, user: &UserId, after: u64, limit: usize) -> Vec<DeliveryView> {
        self.deliveries_at(self.now, user, (after, limit))
    }

    /// The same at this time, which may be later than that of the last command.
    #[must_use]
    pub fn deliveries_at(&self, at: LedgerTime, user: &UserId, (after, limit): (u64, usize)) -> Vec<DeliveryView> {
        let Some(user) = self.seen(user) else { return Vec::new() };
        let mut views = user.delivery_views(at.max(self.now));
        views.retain(|view| view.sequence > after);
        if let Some(last) = limit.checked_sub(1).and_then(|last| views.get(last)).map(|view| view.sequence) {
            views.retain(|view| view.sequence <= last);
        }
        views
    }

    /// The deliveries of one engagement, and a copy of the outcomes (it shares them) in which a reader looks for the timeline by itself: there may be many.
    #[must_use]
    pub fn engagement_parts(&self, user: &UserId, id: &EngagementId) -> Option<(Vec<DeliveryView>, OutcomeLog)> {
        let deliveries = self.seen(user)?.engagement_views(id, self.now);
        if deliveries.is_empty() { None } else { Some((deliveries, self.outcomes.clone())) }
    }

    /// What became of deliveries.
    #[must_use]
    pub fn outcomes(&self) -> &OutcomeLog {
        &self.outcomes
    }

    /// Has packed outcomes lie in a file instead of in memory. Changes nothing of what the ledger says.
    pub fn outcomes_spilled(&mut self, copies: Vec<(Spillable, Bytes)>) {
        self.outcomes.spilled(copies);
    }

    /// How much this shard holds.
    #[must_use]
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// A view of all of it, cheap to make; the ledger goes on while it is written out.
    #[must_use]
    pub fn view(&self) -> View {
        View::of(self)
    }
}

impl Ledger {
    /// What [`Command::Publish`] would be answered at this time. A window that it would open has no id yet: the one in the answer may be another's later. None: it would have to wait, while
    /// another id of the person moves in.
    #[must_use]
    pub fn try_publish(&self, user: &UserId, engagement: &Arc<Engagement>, at: LedgerTime) -> Option<PublishReply> {
        let applied = self.trial_of(user).apply(Command::Publish { user: user.clone(), engagement: Arc::clone(engagement) }, at);
        match applied.reply {
            Reply::Publish(reply) => Some(reply),
            Reply::NotYet => None,
            // Whoever asks for the one that it is led on to, is told what there is.
            _ => Some(PublishReply::Full(Bound::Records)),
        }
    }
}
