//! A proxy in front of each node's cluster address. For each pair of nodes, it can cut, delay or throttle traffic in
//! either direction, or break the connections. It needs no privileges: it identifies the dialing node by the process that
//! owns the socket.
//!
//! A cut is silent, like a firewall that drops packets. Connections stay open, and data in flight arrives after the cut
//! is healed.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};

use engage::util::clock;

use super::wait;

/// The size of one read.
const CHUNK_BYTES: usize = 64 * 1024;
/// The number of chunks in flight at which the proxy stops reading, like a full TCP window.
const IN_FLIGHT_MAX: usize = 256;

/// A node's index in the cluster, starting at 0.
pub type NodeIndex = usize;

/// The state of the link from one node to another, in one direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LinkState {
    #[default]
    Open,
    /// No data is delivered.
    Cut,
    /// All data is delivered after this delay.
    Slow(Duration),
    /// At most this many bytes are delivered per second.
    Throttled(u32),
}

/// The state of all links. Incrementing a pair's counter in `breaks` closes its connections.
#[derive(Clone, Debug, Default)]
struct Links {
    links: HashMap<(NodeIndex, NodeIndex), LinkState>,
    breaks: HashMap<(NodeIndex, NodeIndex), u64>,
}

impl Links {
    fn state(&self, from: NodeIndex, to: NodeIndex) -> LinkState {
        self.links.get(&(from, to)).copied().unwrap_or_default()
    }

    fn breaks(&self, one: NodeIndex, other: NodeIndex) -> u64 {
        self.breaks.get(&(one.min(other), one.max(other))).copied().unwrap_or_default()
    }
}

/// The network between nodes. Dropping it stops the proxies.
pub struct Network {
    runtime: Option<Runtime>,
    links: Arc<watch::Sender<Links>>,
    /// The process ID of each running node.
    processes: Arc<Mutex<HashMap<NodeIndex, u32>>>,
}

impl Network {
    pub fn new() -> Network {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("create a runtime");
        Network { runtime: Some(runtime), links: Arc::new(watch::Sender::default()), processes: Arc::default() }
    }

    /// Starts a proxy for a node, and returns the address that other nodes should connect to.
    pub fn add_proxy(&self, index: NodeIndex, node: SocketAddr) -> SocketAddr {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        listener.set_nonblocking(true).expect("set a socket option");
        let address = listener.local_addr().expect("an address");
        let (links, processes) = (Arc::clone(&self.links), Arc::clone(&self.processes));
        let runtime = self.runtime.as_ref().expect("the runtime exists until drop");
        runtime.spawn(async move {
            let listener = TcpListener::from_std(listener).expect("register the listener");
            while let Ok((dialer, from)) = listener.accept().await {
                let (links, processes) = (Arc::clone(&links), Arc::clone(&processes));
                tokio::spawn(async move {
                    // The lookup is slow on a busy machine. On the runtime's only thread, it would stall every link.
                    let Ok(Some(dialing)) = tokio::task::spawn_blocking(move || owner_of(from, address, &processes)).await else { return };
                    connect(dialer, node, Pair { dialing, dialed: index }, links).await;
                });
            }
        });
        address
    }

    /// Records the ID of a node's current process.
    pub fn set_process(&self, index: NodeIndex, process: u32) {
        self.processes.lock().expect("the lock is not poisoned").insert(index, process);
    }

    /// Sets the state of a link in one direction only.
    pub fn set(&self, from: NodeIndex, to: NodeIndex, state: LinkState) {
        self.links.send_modify(|links| {
            links.links.insert((from, to), state);
        });
    }

    /// Sets the state of a link in both directions.
    pub fn set_both(&self, one: NodeIndex, other: NodeIndex, state: LinkState) {
        self.set(one, other, state);
        self.set(other, one, state);
    }

    /// Breaks the connections between two nodes.
    pub fn break_links(&self, one: NodeIndex, other: NodeIndex) {
        self.links.send_modify(|links| *links.breaks.entry((one.min(other), one.max(other))).or_default() += 1);
    }

    /// Removes all cuts and delays.
    pub fn heal(&self) {
        self.links.send_modify(|links| links.links.clear());
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// The two ends of a connection.
#[derive(Clone, Copy)]
struct Pair {
    dialing: NodeIndex,
    dialed: NodeIndex,
}

/// Returns the node whose process owns the socket that connects `end` to `to`.
fn owner_of(end: SocketAddr, to: SocketAddr, processes: &Mutex<HashMap<NodeIndex, u32>>) -> Option<NodeIndex> {
    let inode = inode_of(end, to)?;
    let processes: Vec<(NodeIndex, u32)> =
        processes.lock().expect("the lock is not poisoned").iter().map(|(index, id)| (*index, *id)).collect();
    processes.into_iter().find(|(_, id)| has_socket(*id, inode)).map(|(index, _)| index)
}

/// Finds a socket's inode by its two addresses.
fn inode_of(local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    let table = std::fs::read_to_string("/proc/net/tcp").ok()?;
    let ends_with = |text: &str, port: u16| text.ends_with(&format!(":{port:04X}"));
    table.lines().skip(1).find_map(|line| {
        let mut fields = line.split_whitespace().skip(1);
        let (from, to) = (fields.next()?, fields.next()?);
        let inode = fields.nth(6)?.parse().ok()?;
        (ends_with(from, local.port()) && ends_with(to, remote.port())).then_some(inode)
    })
}

fn has_socket(process: u32, inode: u64) -> bool {
    let Ok(files) = std::fs::read_dir(format!("/proc/{process}/fd")) else { return false };
    files.flatten().any(|file| std::fs::metadata(file.path()).is_ok_and(|metadata| metadata.ino() == inode))
}

async fn connect(dialer: TcpStream, node: SocketAddr, pair: Pair, links: Arc<watch::Sender<Links>>) {
    let mut changes = links.subscribe();
    let breaks = changes.borrow_and_update().breaks(pair.dialing, pair.dialed);
    // Do not connect while the link is cut.
    if changes.wait_for(|links| links.state(pair.dialing, pair.dialed) != LinkState::Cut).await.is_err() {
        return;
    }
    let Ok(dialed) = TcpStream::connect(node).await else { return };
    let _ = (dialer.set_nodelay(true), dialed.set_nodelay(true));
    let ((from_dialer, to_dialer), (from_dialed, to_dialed)) = (dialer.into_split(), dialed.into_split());
    let outbound = forward(from_dialer, to_dialed, (pair.dialing, pair.dialed), links.subscribe());
    let inbound = forward(from_dialed, to_dialer, (pair.dialed, pair.dialing), links.subscribe());
    let broken = changes.wait_for(|links| links.breaks(pair.dialing, pair.dialed) != breaks);
    tokio::select! {
        () = outbound => {}
        () = inbound => {}
        _ = broken => {}
    }
}

/// Forwards bytes in one direction until either end closes.
async fn forward(mut from: OwnedReadHalf, to: OwnedWriteHalf, (start, end): (NodeIndex, NodeIndex), links: watch::Receiver<Links>) {
    let (sender, chunks) = mpsc::channel(IN_FLIGHT_MAX);
    let delays = links.clone();
    let read = async move {
        loop {
            let mut chunk = vec![0; CHUNK_BYTES];
            match from.read(&mut chunk).await {
                Ok(count) if count > 0 => chunk.truncate(count),
                _ => return,
            }
            let state = delays.borrow().state(start, end);
            if let LinkState::Throttled(bytes_per_second) = state {
                wait::pass(Duration::from_secs_f64(chunk.len() as f64 / f64::from(bytes_per_second))).await;
            }
            let delay = if let LinkState::Slow(delay) = state { delay } else { Duration::ZERO };
            if sender.send((clock::monotonic() + delay, chunk)).await.is_err() {
                return;
            }
        }
    };
    tokio::join!(read, deliver(to, chunks, (start, end), links));
}

async fn deliver(
    mut to: OwnedWriteHalf,
    mut chunks: mpsc::Receiver<(std::time::Instant, Vec<u8>)>,
    (start, end): (NodeIndex, NodeIndex),
    mut links: watch::Receiver<Links>,
) {
    while let Some((due, chunk)) = chunks.recv().await {
        wait::sleep_until(due).await;
        if links.wait_for(|links| links.state(start, end) != LinkState::Cut).await.is_err() || to.write_all(&chunk).await.is_err() {
            return;
        }
    }
}
