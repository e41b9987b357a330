//! Moves replicas and leaders towards the target placement, one small step at a time.
//!
//! Start at [`Balancer`]. [`placement`] computes the target, [`step`] picks the next change for one group, and [`ops`]
//! has the group's leader perform it. `absences` decides when the replicas of an unreachable node are replaced, and
//! `calm` when a leader may return after an election.

pub(crate) mod ops;
pub(crate) mod step;
pub(crate) mod placement;
pub(crate) mod zones;
pub(super) mod leaders;
mod absences;
mod calm;
mod meta_voters;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tracing::{debug, info, warn};

use self::absences::Absences;
use self::calm::Calm;
use self::ops::{Group, GroupMembers, Leaders, OpError};
use self::placement::{Nodes, Size};
use self::step::{GroupTarget, LiveNodes, NextAction, is_copying, next_step};
use self::zones::Zones;
use super::directory::Directory;
use super::meta::command::{Command, MetaRejection, Reply};
use super::meta::group::{MetaLog, propose};
use super::meta::{Member, MemberStatus, MetaState};
use crate::interfaces::members::NodeState;
use crate::interfaces::owners::Owners;
use crate::interfaces::peers::NodeId;
use crate::util::clock;

/// Maximum number of groups changed concurrently.
const CONCURRENT_GROUPS_MAX: usize = 4;
/// Maximum number of shards that are copied to new replicas concurrently. A copy can outlast many passes.
const COPIES_MAX: usize = 4;
/// Maximum duration of one pass over a group, so that other groups get a turn.
const PASS_MAX: Duration = Duration::from_secs(5);
/// Pause after a pass, so that the owner's next heartbeat reflects the changes.
const COOLDOWN: Duration = Duration::from_millis(200);
/// Pause between leader transfers of a group, including failed ones. On overloaded machines, transfers make leadership
/// less stable. Missing voters are added without this pause, because one more failure could cost the quorum.
const LEADER_COOLDOWN: Duration = Duration::from_secs(3);
/// Poll interval while a learner catches up.
const CATCH_UP_TICK: Duration = Duration::from_millis(50);
const BUSY_TICK: Duration = Duration::from_millis(250);
const IDLE_TICK: Duration = Duration::from_secs(2);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs on every node but acts only on the leader of the metadata group. It persists nothing: the next leader resumes
/// from the state that it observes.
pub(crate) struct Balancer {
    context: Arc<PassContext>,
    working: JoinSet<PassResult>,
    /// The groups with a pass in flight, and the limits of that pass.
    busy: BTreeMap<Group, PassLimits>,
    absences: Absences,
    calm: Calm,
    /// The failed nodes that have been logged.
    reported_failed: BTreeSet<NodeId>,
    /// When each group's cooldown ends.
    cooldowns: BTreeMap<Group, Instant>,
    /// When each group's leader may next be transferred.
    leader_fixed_until: BTreeMap<Group, Instant>,
    /// The group started last, for round-robin order.
    last: Option<Group>,
    /// Steps performed since the cluster was last logged as balanced.
    step_count: usize,
}

/// The steps that a pass may take.
#[derive(Clone, Copy)]
struct PassLimits {
    /// The leader is not transferred before this time.
    leader_fixed_until: Option<Instant>,
    may_copy: bool,
    waits_for_calm: bool,
}

impl PassLimits {
    fn restrict(self, live: &LiveNodes) -> LiveNodes {
        let is_leader_fixed = self.leader_fixed_until.is_some_and(|until| clock::monotonic() < until);
        let live = if is_leader_fixed { live.without_moves() } else { live.clone() };
        LiveNodes { defers_copies: !self.may_copy, waits_for_calm: self.waits_for_calm, ..live }
    }
}

/// The result of one pass over a group.
struct PassResult {
    group: Group,
    /// Whether a leader transfer was attempted.
    moved_leader: bool,
    step_count: usize,
}

/// State shared by all passes.
struct PassContext {
    directory: Arc<Directory>,
    log: Arc<dyn MetaLog>,
    leaders: Leaders,
}

impl Balancer {
    /// Creates a balancer. Start it with [`Balancer::run`].
    #[must_use]
    pub fn new(directory: Arc<Directory>, log: Arc<dyn MetaLog>, leaders: Leaders) -> Balancer {
        let context = Arc::new(PassContext { directory, log, leaders });
        Balancer {
            context,
            working: JoinSet::new(),
            busy: BTreeMap::new(),
            absences: Absences::default(),
            calm: Calm::default(),
            reported_failed: BTreeSet::new(),
            cooldowns: BTreeMap::new(),
            leader_fixed_until: BTreeMap::new(),
            last: None,
            step_count: 0,
        }
    }

    /// Sets `cluster.replace_after`. The default of zero turns replacement off.
    #[must_use]
    pub fn replacing_after(self, replace_after: Duration) -> Balancer {
        Balancer { absences: Absences::new(replace_after), ..self }
    }

    /// Runs until dropped.
    pub async fn run(mut self) {
        let context = Arc::clone(&self.context);
        let mut state = context.directory.meta().watch();
        let mut owners = context.directory.changed();
        let mut leading = context.log.leading();
        // Wake when a link comes up, because that node can now receive its replicas.
        let mut news = context.directory.news();
        loop {
            state.mark_unchanged();
            owners.mark_unchanged();
            leading.mark_unchanged();
            news.mark_unchanged();
            self.observe_absences();
            self.observe_calm();
            let has_work = context.leads() && self.run_passes().await;
            let tick = if has_work { BUSY_TICK } else { IDLE_TICK };
            tokio::select! {
                Some(ended) = self.working.join_next() => self.record_pass_result(ended.ok()),
                Ok(()) = state.changed() => {}
                Ok(()) = owners.changed() => {}
                Ok(()) = leading.changed() => {}
                Ok(()) = news.changed() => {}
                () = tokio::time::sleep(tick) => {}
            }
        }
    }

    fn observe_absences(&mut self) {
        let directory = &self.context.directory;
        let state = directory.meta().state();
        if directory.lacks_majority(&state.meta_voters) {
            return self.absences.restart();
        }
        let absent = state.storage_nodes().map(|(node, _)| node).filter(|node| !directory.is_linked_to_any(*node)).collect();
        self.absences.observe(&absent, clock::monotonic());
    }

    fn observe_calm(&mut self) {
        let directory = &self.context.directory;
        let (state, now) = (directory.meta().state(), clock::monotonic());
        let may_lead = self.context.may_lead(&state);
        for (shard, placed) in &state.placement {
            if let Some(owner) = directory.owner_of(*shard) {
                self.calm.observe_leader(*shard, owner.node, placed, &may_lead, now);
            }
        }
        self.calm.observe_load(state.members().any(|(node, _)| directory.has_lagging_lane(node)), now);
    }

    /// Returns the nodes to plan with, and logs those that have just failed.
    fn nodes(&mut self, state: &MetaState) -> Nodes {
        let failed = self.absences.failed(clock::monotonic());
        for (node, member) in state.storage_nodes().filter(|(node, _)| failed.contains(node) && !self.reported_failed.contains(node)) {
            warn!(
                node = node.0,
                name = member.name,
                "node has been unreachable for cluster.replace_after; replacing its replicas where possible"
            );
        }
        self.reported_failed.clone_from(&failed);
        let unreachable = state.storage_nodes().map(|(node, _)| node).filter(|node| !self.context.directory.is_reachable(*node)).collect();
        Nodes { unreachable, failed, on_probation: self.absences.on_probation().collect(), ..Nodes::of(state) }
    }

    fn record_pass_result(&mut self, ended: Option<PassResult>) {
        match ended {
            Some(PassResult { group, moved_leader, step_count }) => {
                let now = clock::monotonic();
                self.step_count += step_count;
                self.busy.remove(&group);
                self.cooldowns.insert(group, now + COOLDOWN);
                if moved_leader {
                    self.leader_fixed_until.insert(group, now + LEADER_COOLDOWN);
                }
            }
            // A pass that panicked does not identify its group.
            None if self.working.is_empty() => self.busy.clear(),
            None => {}
        }
    }

    /// Updates the placement and starts passes up to the concurrency limit. Returns `true` while work remains.
    async fn run_passes(&mut self) -> bool {
        let state = self.context.directory.meta().state();
        let nodes = self.nodes(&state);
        if self.context.plan(&state, &nodes).await {
            return true;
        }
        let meta = self.context.leaders.members(self.context.directory.node(), Group::Meta).await.ok();
        let has_leaving = self.context.finish_removals(&state, meta.as_ref()).await;
        let live = self.context.live(&state);
        let to_do: Vec<Group> =
            self.context.groups(&state).filter(|group| self.context.has_work(*group, &state, meta.as_ref(), &live)).collect();
        let is_copying =
            |group: &Group| self.busy.get(group).is_some_and(|limits| limits.may_copy) || self.context.is_copying(*group, &state, &live);
        let mut copying: BTreeSet<Group> = state.placement.keys().map(|shard| Group::Shard(*shard)).filter(is_copying).collect();
        let now = clock::monotonic();
        let first = to_do.iter().position(|group| Some(*group) > self.last).unwrap_or(0);
        for group in to_do.iter().cycle().skip(first).take(to_do.len()).copied() {
            let is_cooled_down = self.cooldowns.get(&group).is_none_or(|until| *until <= now);
            if self.busy.len() >= CONCURRENT_GROUPS_MAX || !is_cooled_down || self.busy.contains_key(&group) {
                continue;
            }
            // The metadata is small, and a new node cannot serve without it.
            let may_copy = group == Group::Meta || copying.contains(&group) || copying.len() < COPIES_MAX;
            let waits_for_calm = matches!(group, Group::Shard(shard) if self.calm.is_waiting(shard));
            let limits = PassLimits { leader_fixed_until: self.leader_fixed_until.get(&group).copied(), may_copy, waits_for_calm };
            if self.context.has_work(group, &state, meta.as_ref(), &limits.restrict(&live)) {
                copying.extend((may_copy && group != Group::Meta).then_some(group));
                self.busy.insert(group, limits);
                self.last = Some(group);
                self.working.spawn(Arc::clone(&self.context).pass(group, limits));
            }
        }
        let has_work = has_leaving || !to_do.is_empty();
        if !has_work && self.busy.is_empty() && self.step_count > 0 {
            let step_count = std::mem::take(&mut self.step_count);
            let away_count = state.members().filter(|(node, _)| !live.reachable.contains(node)).count();
            info!(step_count, away_count, "replicas and leaders are balanced across reachable nodes");
        }
        has_work
    }
}

impl PassContext {
    /// A node with a stalled disk cannot record a new term, so it may have been succeeded without knowing it.
    fn leads(&self) -> bool {
        self.log.leader() == Some(self.directory.node()) && !self.directory.is_stalled(self.directory.node())
    }

    async fn propose(&self, command: Command) -> Option<Reply> {
        tokio::time::timeout(PROPOSE_TIMEOUT, propose(self.log.as_ref(), &command)).await.ok()?.ok()
    }

    /// Proposes a new placement if the current one is out of date, and returns whether it was.
    async fn plan(&self, state: &MetaState, nodes: &Nodes) -> bool {
        let Some(settings) = &state.settings else { return false };
        let size = Size { shards: settings.shards, replication: settings.replication };
        let placement = placement::place(nodes, size, &state.placement);
        let candidates = meta_voters::without_replaced(nodes, &placement, &state.meta_voters);
        let meta_voters = placement::meta_voters(&candidates, &state.meta_voters);
        let is_same = placement == state.placement && meta_voters == state.meta_voters;
        if is_same && state.placement_revision == state.nodes_revision {
            return false;
        }
        let command = Command::SetPlacement { nodes_revision: state.nodes_revision, placement, meta_voters };
        match self.propose(command).await {
            Some(Reply::Done) => info!(nodes_revision = state.nodes_revision, "replica placement updated"),
            // The next pass retries.
            Some(Reply::Refused(MetaRejection::Stale)) | None => {}
            Some(reply) => warn!(?reply, "replica placement rejected"),
        }
        true
    }

    /// Removes leaving nodes that no longer hold replicas. Returns whether any node was leaving.
    async fn finish_removals(&self, state: &MetaState, meta: Option<&GroupMembers>) -> bool {
        let leaving: Vec<(NodeId, &Member)> = state.members().filter(|(_, member)| member.standing == MemberStatus::Leaving).collect();
        for (node, member) in &leaving {
            if !state.is_placed(*node) && meta.is_some_and(|meta| meta.excludes(*node)) && self.directory.is_in_no_shard(*node) {
                info!(node = node.0, name = member.name, "removing node that no longer holds replicas");
                let _ = self.propose(Command::Gone { node: *node }).await;
            }
        }
        !leaving.is_empty()
    }

    fn groups(&self, state: &MetaState) -> impl Iterator<Item = Group> + use<> {
        let shards: Vec<Group> = state.placement.keys().map(|shard| Group::Shard(*shard)).collect();
        [Group::Meta].into_iter().chain(shards)
    }

    fn may_lead(&self, state: &MetaState) -> BTreeSet<NodeId> {
        let is_ready = |(node, member): &(NodeId, &Member)| member.standing == MemberStatus::Ready && !self.is_shutting_down(*node);
        state.members().filter(is_ready).map(|(node, _)| node).filter(|node| !self.directory.should_not_lead(*node)).collect()
    }

    fn live(&self, state: &MetaState) -> LiveNodes {
        let may_lead = self.may_lead(state);
        let names = state.members().map(|(node, member)| (node, member.name.clone())).collect();
        let staying = state.members().filter(|(_, member)| member.standing != MemberStatus::Leaving).map(|(node, _)| node).collect();
        LiveNodes { reachable: self.directory.reachable(), may_lead, staying, zones: Zones::of(state), names, ..LiveNodes::default() }
    }

    /// Whether a node is shutting down. It hands over its leaderships and must not get them back, whatever its status.
    fn is_shutting_down(&self, node: NodeId) -> bool {
        if node == self.directory.node() {
            return self.directory.is_stopping();
        }
        self.directory.neighbour(node).is_some_and(|neighbour| neighbour.about.state == NodeState::Draining)
    }

    /// Whether a group differs from its target, according to its leader's last report.
    fn has_work(&self, group: Group, state: &MetaState, meta: Option<&GroupMembers>, live: &LiveNodes) -> bool {
        let Some(desired) = desired(group, state) else { return false };
        let known = match group {
            Group::Meta => meta.map(|members| (self.directory.node(), members.clone())),
            Group::Shard(shard) => self.directory.members_of(shard),
        };
        known.is_some_and(|(leader, members)| next_step(&desired, leader, &members, live) != NextAction::Done)
    }

    /// Whether a shard is being copied, according to its leader's last report.
    fn is_copying(&self, group: Group, state: &MetaState, live: &LiveNodes) -> bool {
        let Group::Shard(shard) = group else { return false };
        let known = desired(group, state).zip(self.directory.members_of(shard));
        known.is_some_and(|(desired, (_, members))| is_copying(&desired, &members, live))
    }

    /// Runs one pass: changes a group until it matches its target or time runs out.
    async fn pass(self: Arc<Self>, group: Group, limits: PassLimits) -> PassResult {
        let mut pass = PassResult { group, moved_leader: false, step_count: 0 };
        let end = clock::monotonic() + PASS_MAX;
        while clock::monotonic() < end && self.leads() {
            match self.step(&mut pass, limits).await {
                Ok(Pace::Continue) => {}
                Ok(Pace::Wait) => tokio::time::sleep(CATCH_UP_TICK).await,
                Ok(Pace::Stop) => break,
                Err(error) => {
                    debug!(%group, %error, "balancer step failed");
                    break;
                }
            }
        }
        pass
    }

    async fn step(&self, pass: &mut PassResult, limits: PassLimits) -> Result<Pace, OpError> {
        let group = pass.group;
        let state = self.directory.meta().state();
        let leader = match group {
            Group::Meta => self.directory.node(),
            Group::Shard(shard) => self.directory.owner_of(shard).ok_or(OpError::NotLeader)?.node,
        };
        let Some(desired) = desired(group, &state) else { return Ok(Pace::Stop) };
        let members = self.leaders.members(leader, group).await?;
        let live = limits.restrict(&self.live(&state));
        let step = match next_step(&desired, leader, &members, &live) {
            NextAction::Done => return Ok(Pace::Stop),
            NextAction::Wait => return Ok(Pace::Wait),
            NextAction::Do(step) => step,
        };
        debug!(%group, leader = leader.0, ?step, "balancing");
        let pace = if step.moves_leader() { Pace::Stop } else { Pace::Continue };
        pass.moved_leader |= step.moves_leader();
        self.leaders.perform(leader, group, step).await?;
        pass.step_count += 1;
        Ok(pace)
    }
}

/// The next action of a pass.
enum Pace {
    Continue,
    Wait,
    Stop,
}

/// Returns a group's target, or `None` for a shard that has not been placed yet.
fn desired(group: Group, state: &MetaState) -> Option<GroupTarget> {
    match group {
        Group::Shard(shard) => {
            let placed = state.placement.get(&shard)?;
            Some(GroupTarget { voters: placed.voters.clone(), learners: BTreeSet::new(), leader: placed.leader })
        }
        Group::Meta => {
            let stays = state.members().filter(|(_, member)| member.standing != MemberStatus::Leaving).map(|(node, _)| node);
            let learners = stays.filter(|node| !state.meta_voters.contains(node)).collect();
            Some(GroupTarget { voters: state.meta_voters.clone(), learners, leader: None })
        }
    }
}

#[cfg(test)]
mod tests;
