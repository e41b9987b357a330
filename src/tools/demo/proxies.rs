//! TCP proxies, one for each pair of device and node.
//!
//! A proxy forwards bytes without inspecting them. When the device's wire is cut, both sides get a TCP reset and no
//! Close frame, as if the device had lost its signal.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use serde::Serialize;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use super::DemoError;
use super::wire::{Watch, Wire};
use crate::tools::local_cluster::Settings;

/// Concurrent connections per line. Further connections wait. A page uses two or three.
const CONNECTIONS_MAX: usize = 64;

/// The proxy address at which a device reaches a node.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Proxy {
    pub(super) node: String,
    pub(super) url: String,
}

/// A device's lines, one for each node, which share its wire.
pub(super) struct Device {
    pub(super) name: &'static str,
    pub(super) wire: Arc<Wire>,
    pub(super) lines: Vec<Proxy>,
}

/// All proxies. Dropping this stops them.
pub(super) struct Proxies {
    devices: Vec<Device>,
    _tasks: JoinSet<()>,
}

impl Proxies {
    /// Starts a proxy for each pair of device and node.
    pub(super) async fn start(devices: &[&'static str], nodes: &[&Settings]) -> Result<Proxies, DemoError> {
        let mut tasks = JoinSet::new();
        let mut started = Vec::with_capacity(devices.len());
        for name in devices {
            let wire = Arc::new(Wire::new());
            let mut lines = Vec::with_capacity(nodes.len());
            for node in nodes {
                let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(DemoError::NoPort)?;
                let address = listener.local_addr().map_err(DemoError::NoPort)?;
                lines.push(Proxy { node: node.name.clone(), url: format!("http://{address}") });
                tasks.spawn(accept_connections(listener, SocketAddr::from((Ipv4Addr::LOCALHOST, node.http_port)), wire.clone()));
            }
            started.push(Device { name, wire, lines });
        }
        Ok(Proxies { devices: started, _tasks: tasks })
    }

    pub(super) fn all(&self) -> &[Device] {
        &self.devices
    }

    pub(super) fn of(&self, device: &str) -> Option<&Device> {
        self.devices.iter().find(|known| known.name == device)
    }
}

async fn accept_connections(listener: TcpListener, node: SocketAddr, wire: Arc<Wire>) {
    let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut connections = JoinSet::new();
    loop {
        let Ok(permit) = permits.clone().acquire_owned().await else { return };
        // Accept errors are transient: an aborted connection or a temporary lack of resources.
        match listener.accept().await {
            Ok((device, _)) => drop(connections.spawn(proxy_connection(device, node, wire.watch(), permit))),
            Err(_) => tokio::task::yield_now().await,
        }
        while connections.try_join_next().is_some() {}
    }
}

/// Proxies one connection and then releases its permit.
async fn proxy_connection(mut device: TcpStream, node: SocketAddr, mut watch: Watch, permit: OwnedSemaphorePermit) {
    if copy_until_reset(&mut device, node, &mut watch).await.is_err() {
        // With zero linger, dropping the socket sends a reset.
        let _ = device.set_zero_linger();
    }
    drop(permit);
}

async fn copy_until_reset(device: &mut TcpStream, node: SocketAddr, watch: &mut Watch) -> io::Result<()> {
    let reset_error = || io::Error::from(io::ErrorKind::ConnectionReset);
    if watch.is_cut() {
        return Err(reset_error());
    }
    let mut node = TcpStream::connect(node).await?;
    node.set_nodelay(true)?;
    device.set_nodelay(true)?;
    tokio::select! {
        done = copy_bidirectional(device, &mut node) => done.map(drop),
        () = watch.until_reset() => {
            node.set_zero_linger()?;
            Err(reset_error())
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::time::Duration;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::time::timeout;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(10);

    /// Starts an echo server and a line to it.
    async fn echo() -> (Proxies, SocketAddr) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a free port");
        let http_port = listener.local_addr().expect("an address").port();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                tokio::spawn(async move {
                    let (mut read, mut write) = stream.split();
                    tokio::io::copy(&mut read, &mut write).await
                });
            }
        });
        let settings = Settings { name: "n1".to_owned(), http_port, cluster_port: 0, folder: PathBuf::new(), data_dir: PathBuf::new() };
        let lines = Proxies::start(&["phone"], &[&settings]).await.expect("free ports");
        let url = &lines.of("phone").expect("the device exists").lines[0].url;
        let address = url.strip_prefix("http://").expect("a URL").parse().expect("an address");
        (lines, address)
    }

    async fn echo_once(address: SocketAddr) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(b"x").await?;
        let back = timeout(DEADLINE, stream.read_u8()).await.expect("echo or close before the deadline")?;
        assert_eq!(back, b'x');
        Ok(stream)
    }

    #[tokio::test]
    async fn cut_line_resets_connections_until_restored() {
        let (lines, address) = echo().await;
        let wire = &lines.of("phone").expect("the device exists").wire;
        let mut stream = echo_once(address).await.expect("the line is connected");
        wire.cut();
        let reset_error =
            timeout(DEADLINE, stream.read_u8()).await.expect("closes before the deadline").expect_err("the connection is reset");
        assert_eq!(reset_error.kind(), io::ErrorKind::ConnectionReset);
        assert!(echo_once(address).await.is_err());
        wire.restore();
        echo_once(address).await.expect("the line is restored");
    }
}
