//! One network namespace per node, joined by a bridge that the clients also use. The receiver's firewall drops packets,
//! so TCP sees real silence and no proxy acknowledges data. Needs root, `ip` and `iptables`.
//!
//! The names of all resources contain the process ID. They are deleted on drop or, after a crash, by the next run.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::support::host::Host;
use crate::support::network::NodeIndex;

/// The prefix of all resource names. The process ID follows.
const PREFIX: &str = "eg";
/// The host part of the bridge's address, which the clients use.
const CLIENTS: u8 = 254;
const SUBNETS: u32 = 16_384;

/// The source of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    Node(NodeIndex),
    Clients,
}

/// The network namespaces of `count` nodes.
pub struct Namespaces {
    /// `eg<process>x<number>`
    prefix: String,
    subnet: [u8; 3],
    count: usize,
}

impl Namespaces {
    /// Creates the namespaces. The error names what is missing.
    pub fn prepare(count: usize) -> Result<Namespaces, String> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        if !rustix::process::geteuid().is_root() {
            return Err("only root can create network namespaces".to_owned());
        }
        remove_orphans()?;
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let namespaces = Namespaces { prefix: format!("{PREFIX}{}x{number}", std::process::id()), subnet: free_subnet(number)?, count };
        namespaces.build()?;
        Ok(namespaces)
    }

    fn build(&self) -> Result<(), String> {
        let bridge = self.bridge();
        run("ip", &["link", "add", &bridge, "type", "bridge"])?;
        run("ip", &["addr", "add", &format!("{}/24", self.ip(CLIENTS)), "dev", &bridge])?;
        run("ip", &["link", "set", &bridge, "up"])?;
        for index in 0..self.count {
            let (namespace, veth) = (self.namespace(index), format!("{}v{index}", self.prefix));
            run("ip", &["netns", "add", &namespace])?;
            run("ip", &["link", "add", &veth, "type", "veth", "peer", "name", "eth0", "netns", &namespace])?;
            run("ip", &["link", "set", &veth, "master", &bridge, "up"])?;
            run("ip", &["-n", &namespace, "addr", "add", &format!("{}/24", self.node_ip(index)), "dev", "eth0"])?;
            run("ip", &["-n", &namespace, "link", "set", "eth0", "up"])?;
            run("ip", &["-n", &namespace, "link", "set", "lo", "up"])?;
            // Fail early if the firewall does not work on this kernel.
            self.firewall(index, &["-F", "INPUT"])?;
        }
        Ok(())
    }

    /// Returns one host per namespace.
    pub fn hosts(&self) -> Vec<Host> {
        let launcher = |index| {
            let namespace = self.namespace(index);
            ["ip", "netns", "exec", &namespace].map(str::to_owned).to_vec()
        };
        (0..self.count).map(|index| Host::at(self.node_ip(index), launcher(index))).collect()
    }

    /// Makes a DNS name resolve to all nodes, like the name of a headless service.
    pub fn add_dns_name(&self, name: &str) {
        let hosts: String = (0..self.count).map(|index| format!("{} {name}\n", self.node_ip(index))).collect();
        for index in 0..self.count {
            // `ip netns exec` mounts these files over the ones in /etc.
            let folder = self.etc(index);
            let written = std::fs::create_dir_all(&folder)
                .and_then(|()| std::fs::write(folder.join("hosts"), format!("127.0.0.1 localhost\n{hosts}")))
                .and_then(|()| std::fs::write(folder.join("host.conf"), "multi on\n"));
            written.unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
        }
    }

    fn etc(&self, index: NodeIndex) -> PathBuf {
        PathBuf::from("/etc/netns").join(self.namespace(index))
    }

    /// Silently drops all packets in one direction.
    pub fn cut(&self, from: Sender, to: NodeIndex) {
        self.drop_some(from, to, &[]);
    }

    /// Drops a percentage of the packets in one direction.
    pub fn lose(&self, from: Sender, to: NodeIndex, percent: u8) {
        let part = format!("0.{percent:02}");
        self.drop_some(from, to, &["-m", "statistic", "--mode", "random", "--probability", &part]);
    }

    fn drop_some(&self, from: Sender, to: NodeIndex, which: &[&str]) {
        let from = match from {
            Sender::Node(index) => self.node_ip(index),
            Sender::Clients => self.ip(CLIENTS),
        };
        let from = from.to_string();
        let rule = [&["-A", "INPUT", "-s", &from], which, &["-j", "DROP"]].concat();
        self.firewall(to, &rule).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Drops all packets from a node to its clients.
    pub fn cut_clients_off_from(&self, index: NodeIndex) {
        let clients = self.ip(CLIENTS).to_string();
        let rule = ["-A", "OUTPUT", "-d", &clients, "-j", "DROP"];
        self.firewall(index, &rule).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Limits a node's outbound bandwidth.
    pub fn throttle(&self, index: NodeIndex, kbit: u32) {
        let rate = format!("{kbit}kbit");
        let line = ["netns", "exec", &self.namespace(index), "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf"].map(str::to_owned);
        let line: Vec<&str> = line.iter().map(String::as_str).chain(["rate", &rate, "burst", "8kb", "latency", "400ms"]).collect();
        run("ip", &line).unwrap_or_else(|error| panic!("{error}"));
    }

    /// Removes all firewall rules and bandwidth limits.
    pub fn heal(&self) {
        for index in 0..self.count {
            for chain in ["INPUT", "OUTPUT"] {
                self.firewall(index, &["-F", chain]).unwrap_or_else(|error| panic!("{error}"));
            }
            // This fails if the node has no bandwidth limit.
            let _ = run("ip", &["netns", "exec", &self.namespace(index), "tc", "qdisc", "del", "dev", "eth0", "root"]);
        }
    }

    fn firewall(&self, index: NodeIndex, rule: &[&str]) -> Result<(), String> {
        let namespace = self.namespace(index);
        run("ip", &[&["netns", "exec", &namespace, "iptables", "-w"], rule].concat())
    }

    fn bridge(&self) -> String {
        format!("{}b", self.prefix)
    }

    fn namespace(&self, index: NodeIndex) -> String {
        format!("{}n{index}", self.prefix)
    }

    fn node_ip(&self, index: NodeIndex) -> IpAddr {
        self.ip(u8::try_from(index + 1).expect("the host number fits in u8"))
    }

    fn ip(&self, host: u8) -> IpAddr {
        let [a, b, c] = self.subnet;
        Ipv4Addr::new(a, b, c, host).into()
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        for index in 0..self.count {
            let _ = run("ip", &["link", "del", &format!("{}v{index}", self.prefix)]);
            let _ = run("ip", &["netns", "del", &self.namespace(index)]);
            let _ = std::fs::remove_dir_all(self.etc(index));
        }
        let _ = run("ip", &["link", "del", &self.bridge()]);
    }
}

/// Deletes the namespaces and bridges of test processes that no longer exist.
fn remove_orphans() -> Result<(), String> {
    for line in output_of("ip", &["netns", "list"])?.lines() {
        let name = line.split_whitespace().next().unwrap_or_default();
        if is_orphan(name) {
            let _ = run("ip", &["netns", "del", name]);
        }
    }
    for line in output_of("ip", &["-o", "link", "show", "type", "bridge"])?.lines() {
        let name = line.split(':').nth(1).unwrap_or_default().trim();
        if is_orphan(name) {
            let _ = run("ip", &["link", "del", name]);
        }
    }
    Ok(())
}

/// Returns whether a resource belongs to a test process that no longer exists.
fn is_orphan(name: &str) -> bool {
    let process = name.strip_prefix(PREFIX).and_then(|rest| rest.split_once('x')).and_then(|(id, _)| id.parse::<u32>().ok());
    process.is_some_and(|id| !std::path::Path::new(&format!("/proc/{id}")).exists())
}

/// Finds a subnet that is unused on this machine.
fn free_subnet(number: u32) -> Result<[u8; 3], String> {
    let taken = output_of("ip", &["-o", "-4", "addr"])?;
    let start = std::process::id() * 7 + number;
    let candidates = (0..SUBNETS).map(|step| (start + step) % SUBNETS).map(|subnet| subnet.to_be_bytes());
    let mut subnets = candidates.map(|[_, _, high, low]| [10, 128 + high, low]);
    let is_free = |[a, b, c]: &[u8; 3]| !taken.contains(&format!(" {a}.{b}.{c}."));
    subnets.find(is_free).ok_or_else(|| "no free subnet".to_owned())
}

fn run(program: &str, arguments: &[&str]) -> Result<(), String> {
    output_of(program, arguments).map(|_| ())
}

fn output_of(program: &str, arguments: &[&str]) -> Result<String, String> {
    let output = Command::new(program).args(arguments).output().map_err(|error| format!("{program} can't be run: {error}"))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    Err(format!("{program} {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr).trim()))
}
