//! Faults that use a copy of a disk. A twin runs on a copy beside the original node, and a rollback restarts a node
//! from an old copy. The other members must reject both, and a rejected disk must stay rejected.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use engage::interfaces::peers::NodeId;
use engage::shard::RamDisk;
use tracing::info;

use super::{HistoryFault, Machines, RESTART_DELAY_US, WALL_MS, is_in_memory};
use crate::cluster::host::Host;
use crate::cluster::node::{self, Exit, LoneCopy, NodeSpec, Status};
use crate::coverage;
use crate::network::message::{Address, Message};

/// Added to a machine's index to address its twin. Network faults therefore never affect twins.
const TWIN_OFFSET: usize = 1_000;
/// How often a service manager restarts a rejected node before an operator replaces its disk.
const REJECTED_RESTARTS: u32 = 3;
const REJECTED_RESTART_DELAY_US: u64 = 100_000;
/// A lone copy must exit within this time once a member can reach it. Members dial at least once a second.
const LONE_COPY_STOP_US: u64 = 1_500_000;

/// A point-in-time copy of the log and the data directory.
pub struct DiskCopy {
    disk: RamDisk,
    folder: PathBuf,
    /// The node that owned the disk.
    node: Option<NodeId>,
    /// Whether the node was the only voter, so that the copy can commit without its peers.
    was_alone: bool,
}

/// A disk that was rolled back or rejected, and has not been replaced yet.
#[derive(Default)]
pub struct Rollback {
    pub lone_copy: Option<LoneCopy>,
    /// Since when a member has been able to reach the lone copy while it serves.
    reachable_since_us: Option<u64>,
    rejection_count: u32,
}

/// A second process with the same node ID, running on a copied disk.
pub struct Twin {
    host: Host,
    status: Rc<RefCell<Status>>,
    folder: PathBuf,
}

impl Machines {
    /// Copies a node's disk. Returns `None` if the node is not serving or stores its data in memory.
    fn copy_disk(&self, index: usize, to: &str) -> Option<DiskCopy> {
        let machine = &self.machines[index];
        if is_in_memory(machine) || !self.is_ready(index) {
            return None;
        }
        let folder = self.root.path().join(format!("{to}-{index}"));
        remove(&folder);
        copy_folder(&node::data_dir(self.root.path(), index), &folder);
        let members = machine.status.borrow().inner.as_ref().and_then(|inner| inner.shards.meta().members());
        let was_alone = members.is_some_and(|members| members.is_leader && members.voters.len() == 1);
        Some(DiskCopy { disk: machine.disk.copy(), folder, node: machine.node, was_alone })
    }

    /// Saves a copy of a node's disk for a later rollback. A node that has never served is copied when it first does.
    pub fn save_disk(&mut self, index: usize) {
        self.machines[index].awaits_copy = self.machines[index].node.is_none();
        self.machines[index].saved_disk = self.copy_disk(index, "kept");
    }

    /// Call when a node starts to serve.
    pub(super) fn disk_is_in_use(&mut self, index: usize) {
        let machine = &self.machines[index];
        if machine.rollback.as_ref().is_some_and(|rollback| rollback.rejection_count > 0) {
            self.violations.push(format!("{} serves from a rejected disk", machine.name));
        }
        if machine.awaits_copy {
            self.save_disk(index);
        }
    }

    /// Kills the node and restores its saved disk. This loses a replica, so it is only a crash if that is not safe.
    /// Returns whether the disk is now a [`LoneCopy`].
    pub fn roll_back(&mut self, index: usize, now_us: u64) -> bool {
        let machine = &mut self.machines[index];
        let sync_count = machine.status.borrow().inner.as_ref().and_then(|inner| inner.shards.sync_count());
        let saved_disk = machine.saved_disk.take().filter(|saved| saved.node == self.machines[index].node && self.can_lose_disk(index));
        self.crash(index, now_us, false);
        let Some(saved_disk) = saved_disk else {
            coverage::count("roll_back_spared");
            return false;
        };
        let folder = node::data_dir(self.root.path(), index);
        remove(&folder);
        std::fs::rename(&saved_disk.folder, &folder).expect("failed to restore the data directory");
        let original_sync_count = sync_count.map_or(0, |count| count.load(Ordering::Relaxed));
        let lone_copy = saved_disk.was_alone.then_some(LoneCopy { original_sync_count });
        self.machines[index].rollback = Some(Rollback { lone_copy, ..Rollback::default() });
        self.machines[index].disk = saved_disk.disk;
        coverage::count("rolled_back");
        saved_disk.was_alone
    }

    /// Checks that a lone copy stops serving once a member can reach it.
    pub(super) fn check_lone_copy(&mut self, index: usize, now_us: u64) {
        if !self.machines[index].status.borrow().serves_alone {
            return;
        }
        // A member does not dial while it still has a link to the crashed process.
        let is_dialing = |other: usize| !self.is_cut(other) && !self.net.has_half_open_link(other, index);
        let is_member = |other: usize| other != index && self.is_ready(other) && is_dialing(other);
        let is_reachable = !self.is_cut(index) && (0..self.machines.len()).any(is_member);
        let machine = &mut self.machines[index];
        let Some(rollback) = &mut machine.rollback else { return };
        rollback.reachable_since_us = rollback.reachable_since_us.or(Some(now_us)).filter(|_| is_reachable);
        if rollback.reachable_since_us.is_some_and(|since_us| now_us == since_us + LONE_COPY_STOP_US) {
            self.violations.push(format!("{} serves from a rolled-back disk although a member can reach it", machine.name));
        }
    }

    /// Erases the disk, so that the machine joins as a new node.
    pub(super) fn replace_disk(&mut self, index: usize) {
        remove(&node::data_dir(self.root.path(), index));
        let machine = &mut self.machines[index];
        machine.disk.wipe();
        machine.joins = true;
        machine.rollback = None;
    }

    /// Starts a twin. Members that cannot reach the original may accept the twin, which loses a replica. The fault is
    /// skipped if that is not safe.
    pub fn start_twin(&mut self, index: usize, now_us: u64) {
        let copy = if self.can_lose_disk(index) { self.copy_disk(index, "twin") } else { None };
        let Some(copy) = copy else { return coverage::count("copy_spared") };
        self.machines[index].may_be_superseded = true;
        let mut config = self.config_for(index);
        config.node.data_dir.clone_from(&copy.folder);
        let status = Rc::new(RefCell::new(Status::default()));
        let address = Address { machine: TWIN_OFFSET + index, run: self.machines[index].run };
        let (net, keep_log_bytes) = (self.net.clone(), self.cluster.keep_log_bytes);
        let spec =
            NodeSpec { address, config, disk: copy.disk, joins: false, keep_log_bytes, lone_copy: None, net, status: Rc::clone(&status) };
        let wall_ms = WALL_MS + i64::try_from(now_us / 1_000).expect("virtual time fits in an i64");
        let name = format!("{}-twin", self.machines[index].name);
        let host = Host::start(address, (&name, wall_ms), |messages| node::run(spec, messages));
        self.twins.insert(index, Twin { host, status, folder: copy.folder });
        let name = self.name(index);
        info!(name, "a copy of its disk runs beside it");
    }

    /// Kills a machine's twin, if it is still running.
    pub fn end_twin(&mut self, index: usize) {
        let Some(twin) = self.twins.remove(&index) else { return };
        twin.status.borrow_mut().inner = None;
        drop(twin.host);
        self.net.unregister(TWIN_OFFSET + index, true);
        remove(&twin.folder);
    }

    pub(super) fn deliver_to_twin(&self, to: Address, message: Message) {
        let twin = to.machine.checked_sub(TWIN_OFFSET).and_then(|index| self.twins.get(&index));
        if let Some(twin) = twin.filter(|twin| twin.host.address == to) {
            twin.host.deliver(message);
        }
    }

    pub(super) fn run_twins(&mut self, now_us: u64, tick: Duration) {
        let mut exited = Vec::new();
        for (index, twin) in &self.twins {
            twin.host.run(now_us, tick);
            if let Some(why) = twin.status.borrow_mut().exit.take() {
                exited.push((*index, why));
            }
        }
        for (index, why) in exited {
            if matches!(why, Exit::Unheard(_)) {
                coverage::count("copy_refused");
                self.machines[index].may_be_superseded = false;
            }
            info!(at = index, ?why, "a copy of a disk has ended by itself");
            self.end_twin(index);
        }
    }

    /// Restarts a rejected node as a service manager would. After some attempts, erases its disk as an operator would.
    pub(super) fn restart_rejected_node(&mut self, index: usize, now_us: u64, is_permanent: bool) {
        let rollback = self.machines[index].rollback.get_or_insert_default();
        rollback.rejection_count += 1;
        if is_permanent && rollback.rejection_count <= REJECTED_RESTARTS {
            return self.start_at(now_us + REJECTED_RESTART_DELAY_US, index);
        }
        coverage::count("old_disk_refused");
        self.start_at(now_us + RESTART_DELAY_US, index);
        self.replace_disk(index);
        let name = self.name(index);
        self.record_fault(now_us, &name, HistoryFault::Wipe);
    }
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("failed to create a directory");
    for entry in std::fs::read_dir(from).expect("failed to read the data directory") {
        let entry = entry.expect("failed to read the data directory");
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).expect("failed to copy a file");
        }
    }
}

fn remove(folder: &Path) {
    if folder.exists() {
        std::fs::remove_dir_all(folder).expect("failed to remove a directory");
    }
}
