//! Serves the cluster port before a cluster exists. The node authenticates joiners and responds with what it has seen
//! of other nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::config::{LinkSecret, LinkTuning};
use super::connection::Connection;
use super::frame::Kind;
use super::handshake::{Me, RejectedDialer};
use super::hello::{HelloExtension, Identity, Role};
use super::joiner_frame::{read, write};
use super::rejection::LinkRejection;
use super::socket::tune;
use super::tls::LinkTls;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;

/// Requests the node's settings.
pub(super) const SETTINGS_REQUEST: &[u8] = b"settings";
/// Requests allowed per connection: one for the node's report and one for its settings.
const REQUESTS_MAX: usize = 2;

/// A node that belongs to no cluster.
pub(crate) struct Unformed {
    pub secret: LinkSecret,
    pub tls: Option<LinkTls>,
    /// Identifies this process.
    pub uuid: String,
    pub name: String,
    /// The report returned for an empty request.
    pub says: ArcSwap<Bytes>,
    /// This node's values of the settings that must match on all nodes.
    pub settings: Bytes,
    /// The response to a join request.
    pub not_now: Bytes,
    /// Set when an authenticated member of some cluster has dialed this address.
    pub is_looked_for: AtomicBool,
}

impl Unformed {
    /// Serves joiners. Abort it once the cluster exists.
    pub async fn answer(self: Arc<Self>, listener: TcpListener) {
        let serve = |stream: TcpStream| {
            let me = Arc::clone(&self);
            async move { me.serve_connection(stream).await }
        };
        serve_connections(&listener, &mut JoinSet::new(), serve).await;
    }

    async fn serve_connection(&self, stream: TcpStream) -> Option<()> {
        tune(&stream, &LinkTuning::default());
        let connection = Connection::incoming(stream, self.tls.as_ref()).await.ok()?;
        let (uuid, name) = (self.uuid.as_str(), self.name.as_str());
        let identity = Identity { cluster_id: "", node: NodeId(0), uuid, run: EdgeId(0), name, extension: HelloExtension::default() };
        let check_dialer = |hello: &super::hello::Hello<'_>, _| match hello.role {
            Role::Joiner => Ok(None),
            Role::Member | Role::Knock => {
                self.is_looked_for.store(true, Ordering::Release);
                Err(RejectedDialer::from(LinkRejection::WrongCluster))
            }
        };
        let mut stream = connection.accept(&Me { identity, secret: &self.secret }, check_dialer).await.ok()?.stream;
        for _ in 0..REQUESTS_MAX {
            let (_, request) = read(&mut stream).await.ok()?;
            let response = match &request[..] {
                b"" => self.says.load_full().as_ref().clone(),
                SETTINGS_REQUEST => self.settings.clone(),
                _ => self.not_now.clone(),
            };
            write(&mut stream, Kind::Response, 0, &response).await.ok()?;
        }
        Some(())
    }
}

/// Accepts connections forever and runs `serve` on each, with limits on concurrency and duration.
pub(super) async fn serve_connections<A>(listener: &TcpListener, tasks: &mut JoinSet<()>, serve: impl Fn(TcpStream) -> A)
where
    A: Future<Output = Option<()>> + Send + 'static,
{
    let tuning = LinkTuning::default();
    let timeout = Duration::from_millis(2 * tuning.handshake_timeout_ms);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // Too many open files, most likely.
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        while tasks.try_join_next().is_some() {}
        if tasks.len() < tuning.handshakes_max {
            let serving = serve(stream);
            // Failed and timed-out connections are dropped silently.
            tasks.spawn(async move { drop(tokio::time::timeout(timeout, serving).await) });
        }
    }
}
