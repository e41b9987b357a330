//! Models the dialers of the real links. Each process's production [`Admission`] decides its handshakes.
//!
//! A handshake takes no time. Both ends dial: the higher node ID to establish the link, and the lower one to knock.

use engage::cluster::known_disks::KnownDisks;
use engage::cluster::links::LinkRejection;
use engage::cluster::links::admission::{Admission, Candidate, Denial, RejectingPeer};
use engage::interfaces::network::LinkUp;
use engage::interfaces::peers::NodeId;
use engage::ledger::model::ids::EdgeId;
use engage::ledger::model::version::Version;
use rand::RngExt;

use super::{Bottleneck, Link, LinkDirection, Pair, Process, RETRY_US, State};
use crate::coverage;
use crate::determinism::time::now_us;
use crate::network::message::Message;

/// A member that does not respond for this long counts as unreachable.
const CONNECT_TIMEOUT_US: u64 = 1_000_000;

impl State {
    pub(super) fn connect_all(&mut self) {
        self.half_open_links.retain(|_, link| link.until_us > now_us());
        let processes: Vec<Process> = self.peers.keys().copied().collect();
        for (index, low) in processes.iter().copied().enumerate() {
            for high in processes[index + 1..].iter().copied().filter(|high| high.0 != low.0) {
                let is_due = self.retry_us.get(&(low, high)).is_none_or(|retry_us| *retry_us <= now_us());
                if is_due && self.has_path(low, high) && (self.is_dialing(low, high.0) || self.is_dialing(high, low.0)) {
                    self.try_connect((low, high));
                }
            }
            self.end_other_attempts(low);
        }
    }

    /// Runs a step of a process's admission rules, and notifies the process if it must now stop.
    fn admission<T>(&mut self, process: Process, step: impl FnOnce(&mut Admission, &KnownDisks) -> T) -> T {
        let peer = self.peers.get_mut(&process).expect("the process is running");
        let was_rejected = peer.admission.rejection().is_some();
        let result = step(&mut peer.admission, &peer.disks);
        if let Some(reason) = peer.admission.rejection().filter(|_| !was_rejected) {
            self.queue.send(peer.address, now_us(), Message::Rejected(reason.clone()));
        }
        result
    }

    fn has_path(&self, a: Process, b: Process) -> bool {
        !self.faults.is_silent(a.1, b.1) && !self.faults.is_silent(b.1, a.1)
    }

    fn is_dialing(&self, me: Process, node: NodeId) -> bool {
        self.peers[&me].known_nodes.contains(&node) && self.linked_run(me, node).is_none()
    }

    /// Returns the run and the machine at the other end of a link, which may be half-open.
    fn linked_run(&self, me: Process, node: NodeId) -> Option<(EdgeId, usize)> {
        let open = self.linked(me, node).map(|other| (self.peers[&other].run, other.1));
        open.or_else(|| self.half_open_links.get(&(me, node)).map(|link| (link.run, link.machine)))
    }

    /// Ends the attempts that need no handshake, because the member is linked or unreachable.
    fn end_other_attempts(&mut self, me: Process) {
        if self.faults.paused.contains(&me.1) {
            return self.restart_connect_timeout(me);
        }
        let has_timed_out = now_us() >= self.peers[&me].dialing_since_us + CONNECT_TIMEOUT_US;
        for node in self.peers[&me].known_nodes.clone() {
            let mut processes = self.peers.keys().filter(|other| other.0 == node);
            if self.linked_run(me, node).is_some() || processes.all(|other| has_timed_out && !self.has_path(me, *other)) {
                self.admission(me, |admission, _| admission.record_attempt(node, None));
            }
        }
    }

    fn restart_connect_timeout(&mut self, me: Process) {
        self.peers.get_mut(&me).expect("the process is running").dialing_since_us = now_us();
    }

    fn try_connect(&mut self, (low, high): Pair) {
        self.retry_us.insert((low, high), now_us() + self.rng.random_range(RETRY_US));
        let dials = if self.rng.random() { [(low, high), (high, low)] } else { [(high, low), (low, high)] };
        for (caller, acceptor) in dials {
            if self.is_dialing(caller, acceptor.0) {
                self.dial(caller, acceptor);
            }
        }
    }

    fn dial(&mut self, caller: Process, acceptor: Process) {
        let hello = self.candidate(caller, acceptor);
        let verdict = self.candidate(acceptor, caller);
        let rejection = self.check_hello(acceptor, &hello).err();
        if let Some(rejection) = rejection {
            self.reject(caller, acceptor, rejection);
        } else {
            let result = self.check(caller, |admission, disks| admission.check_own_disk(disks, &verdict));
            match result.and_then(|()| self.check_run(caller, &verdict)) {
                // A knock ends with the acceptor's verdict.
                _ if caller < acceptor => {}
                Ok(()) => self.establish((acceptor, caller), [verdict, hello]),
                Err(rejection) => self.reject(acceptor, caller, rejection),
            }
        }
        self.admission(caller, |admission, _| admission.record_attempt(acceptor.0, rejection));
    }

    /// Describes `from` as its handshake with `to` does.
    fn candidate(&mut self, from: Process, to: Process) -> Candidate {
        Candidate {
            node: from.0,
            disk: self.admission(from, Admission::disk_state),
            last_seen: self.peers[&from].disks.last_seen(to.0),
            has_joined: true,
            linked_run: self.linked_run(to, from.0).map(|(run, _)| run),
        }
    }

    fn check_hello(&mut self, me: Process, caller: &Candidate) -> Result<(), LinkRejection> {
        self.check(me, |admission, disks| admission.check_caller(disks, caller))?;
        let peer = &self.peers[&me];
        if peer.removed_nodes.contains(&caller.node) {
            return Err(LinkRejection::Removed);
        }
        // The caller may have joined while this node was down.
        let is_newer = peer.is_listening && peer.known_nodes.iter().chain(&peer.removed_nodes).chain([&me.0]).all(|id| *id < caller.node);
        if !peer.known_nodes.contains(&caller.node) && !is_newer {
            return Err(LinkRejection::Stranger);
        }
        self.check_run(me, caller)
    }

    fn check_run(&mut self, me: Process, other: &Candidate) -> Result<(), LinkRejection> {
        self.check(me, |admission, disks| admission.check_run(disks, other, Version::NEWEST.0, now_us() / 1_000))
    }

    fn check(&mut self, me: Process, rule: impl FnOnce(&mut Admission, &KnownDisks) -> Result<(), Denial>) -> Result<(), LinkRejection> {
        let result = self.admission(me, rule);
        match result {
            Err(Denial::SecondProcess) => self.peers[&me].disks.refused_second_run(),
            // A member dials every process that has the caller's ID, so the call back needs no address.
            Err(Denial::CallBack) => coverage::count("called_back"),
            _ => {}
        }
        Ok(result?)
    }

    fn reject(&mut self, process: Process, by: Process, rejection: LinkRejection) {
        match rejection {
            LinkRejection::Removed => return self.notify_removed(process),
            LinkRejection::RunsElsewhere => self.restart_connect_timeout(process),
            _ => {}
        }
        let other = self.linked_run(by, process.0).map(|(_, machine)| format!("machine {machine}")).unwrap_or_default();
        let by = RejectingPeer { run: Some(self.peers[&by].run), other };
        self.admission(process, |admission, _| admission.handle_rejection(rejection, by, now_us() / 1_000));
    }

    /// `ends` describes the two processes, in the order of `pair`.
    fn establish(&mut self, pair: Pair, ends: [Candidate; 2]) {
        let mut link = Link { number: self.next_link, directions: Default::default() };
        self.next_link += 1;
        for (index, (other, process)) in [pair, (pair.1, pair.0)].into_iter().enumerate() {
            let due_us = now_us() + self.delay_us(other.1, process.1);
            let count = self.link_counts.entry((process, other.0)).or_default();
            *count += 1;
            let up = LinkUp { node: other.0, link: *count, run: self.peers[&other].run, name: self.peers[&other].name.clone() };
            let peer = self.peers.get_mut(&process).expect("both ends of a new link are running");
            peer.disks.admit(other.0, ends[index].disk);
            peer.admission.link_up(other.0);
            peer.linked.insert(other.0, other.1);
            self.queue.send(peer.address, due_us, Message::LinkUp(up));
            let bottleneck = self.plan.megabits_per_second.map(Bottleneck::new);
            // Messages to this process must arrive after its `LinkUp`.
            link.directions[index] = LinkDirection { bottleneck, last_due_us: [due_us; 3], ..LinkDirection::default() };
        }
        self.links.insert(pair, link);
    }
}
