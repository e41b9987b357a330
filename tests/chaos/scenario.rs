//! A scenario runs a cluster under load, injects faults and checks the history.

use std::path::Path;
use std::time::Duration;

use crate::UNAVAILABLE;
use crate::clocks::{Clock, Clocks};
use crate::disks::{Disk, Disks};
use crate::fault_kind::FaultKind;
use crate::injector::Injector;
use crate::load::{Behaviour, Load, Size};
use crate::namespaces::Namespaces;
use crate::report::Report;
use crate::support::cluster::{Cluster, Plan};
use crate::support::host::Host;

/// The number of hosts, including those for nodes that join later.
pub const HOST_COUNT: usize = 5;

/// The load of the long scenarios: 120 devices and up to about 100 publishes per second.
pub const HEAVY_LOAD: Size = Size { users: 40, devices_each: 3, publishers: 8, pause_ms: 60, behaviour: Behaviour::Erratic };

/// The largest clock offset, in seconds.
pub const CLOCKS_OFF_S: i64 = 3_600;

/// The controllable network, clocks and disks that a scenario needs.
pub struct Testbed {
    _folder: tempfile::TempDir,
    namespaces: Option<Namespaces>,
    clocks: Option<Clocks>,
    disks: Option<Disks>,
}

/// The parts of a [`Testbed`] that a scenario needs.
#[derive(Clone, Copy, Debug, Default)]
pub struct Needs {
    pub namespaces: bool,
    pub clocks: bool,
    pub disks: bool,
}

impl Needs {
    /// Returns the requirements of these faults.
    pub fn of(kinds: &[FaultKind]) -> Needs {
        let any = |needs: fn(FaultKind) -> bool| kinds.iter().copied().any(needs);
        Needs {
            namespaces: any(FaultKind::needs_namespaces),
            clocks: any(|kind| kind == FaultKind::ClockJump),
            disks: any(FaultKind::needs_disks),
        }
    }
}

impl Testbed {
    /// Sets up the required parts. The error names what is missing.
    pub fn build(needs: Needs) -> Result<Testbed, String> {
        let folder = tempfile::Builder::new().prefix("engage-chaos-").tempdir().map_err(|error| format!("no temporary folder: {error}"))?;
        let path: &Path = folder.path();
        Ok(Testbed {
            namespaces: needs.namespaces.then(|| Namespaces::prepare(HOST_COUNT)).transpose()?,
            clocks: needs.clocks.then(|| Clocks::new(path)),
            disks: needs.disks.then(|| Disks::prepare(path)).transpose()?,
            _folder: folder,
        })
    }

    /// Returns the hosts for the nodes.
    pub fn hosts(&self) -> Vec<Host> {
        let hosts = self.namespaces.as_ref().map_or_else(|| vec![Host::on_loopback(); HOST_COUNT], Namespaces::hosts);
        let configure = |(number, host): (usize, Host)| {
            let host = self.clocks.iter().fold(host, |host, clocks| clocks.on(host, number));
            self.disks.iter().fold(host, |host, disks| disks.on(host, number))
        };
        hosts.into_iter().enumerate().map(configure).collect()
    }

    pub fn namespaces(&self) -> &Namespaces {
        self.namespaces.as_ref().expect("the scenario requested namespaces")
    }

    pub fn clocks(&self) -> &Clocks {
        self.clocks.as_ref().expect("the scenario requested clocks")
    }

    pub fn disks(&self) -> &Disks {
        self.disks.as_ref().expect("the scenario requested disks")
    }

    /// Sets the first node's clock an hour behind and the third's an hour ahead, if clocks are controlled. Call it
    /// before any node starts.
    pub fn set_clocks_apart(&self) {
        let Some(clocks) = &self.clocks else { return };
        clocks.set(0, Clock::Off(-CLOCKS_OFF_S));
        clocks.set(2, Clock::Off(CLOCKS_OFF_S));
    }

    /// Returns whether the scenario manipulates clocks.
    pub fn has_wrong_clocks(&self) -> bool {
        self.clocks.is_some()
    }

    /// Restores all links, disks and clocks.
    pub fn heal(&self) {
        self.namespaces.iter().for_each(Namespaces::heal);
        for number in 0..HOST_COUNT {
            self.disks.iter().for_each(|disks| disks.set(number, Disk::Good));
            self.clocks.iter().for_each(|clocks| clocks.set(number, Clock::Right));
        }
    }
}

/// Runs three nodes under load for `span`, and injects faults from `kinds`.
pub async fn run_scenario(name: &'static str, kinds: &[FaultKind], size: Size, span: Duration) {
    let testbed = Testbed::build(Needs::of(kinds)).expect(UNAVAILABLE);
    let hosts = testbed.hosts();
    testbed.set_clocks_apart();
    let mut cluster = Cluster::start(Plan::of(3).with_default_election_timeouts().on_hosts(hosts)).await;
    let load = Load::start(name, &cluster, size);
    load.until_warmed_up().await;
    let mut injector = Injector::new(&mut cluster, &load, &testbed);
    injector.run(kinds, span).await;
    let injected = std::mem::take(&mut injector.injected);
    for kind in kinds {
        assert!(injected.contains_key(kind), "{name}: {} was never injected", kind.name());
    }
    Report::of(name, &injected).finish(load, (&cluster, &testbed)).await;
}
