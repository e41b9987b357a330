//! Serves the cluster port while a member is starting. It completes joiner handshakes but responds to no requests,
//! which shows joiners that the member is not ready yet.

use std::io;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};

use super::config::{LinkSecret, LinkTuning};
use super::connection::Connection;
use super::handshake::{Me, RejectedDialer};
use super::hello::{Hello, HelloExtension, HistoryCheck, Identity, Role};
use super::joiner_frame::read;
use super::rejection::LinkRejection;
use super::socket::tune;
use super::tls::LinkTls;
use super::unformed::serve_connections;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::runtime::Runtime;

/// The run that this listener reports. Only joiners are admitted, and they ignore the run.
const UNUSED_RUN: EdgeId = EdgeId(0);

/// A member whose links are not listening yet.
pub(crate) struct Starting {
    pub secret: LinkSecret,
    pub tls: Option<LinkTls>,
    pub cluster_id: String,
    pub node: NodeId,
    /// The UUID of its data directory.
    pub uuid: String,
    pub name: String,
}

/// Handle of the startup listener. Call [`StartupListener::end`] once the links listen. Dropping it also stops the
/// listener, after a short delay.
pub(crate) struct StartupListener {
    end: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl StartupListener {
    /// Stops accepting connections and releases the port.
    pub async fn end(self) {
        drop(self.end);
        // An error also means that the task has released the port.
        let _ = self.task.await;
    }
}

impl Starting {
    /// Spawns a task that accepts connections on a clone of `listener`. The links may start listening on it
    /// concurrently.
    ///
    /// # Errors
    /// The listener can't be used.
    pub fn start_listener(self, listener: &std::net::TcpListener, runtime: &Runtime) -> io::Result<StartupListener> {
        let listener = listener.try_clone()?;
        listener.set_nonblocking(true)?;
        let _runtime = runtime.consensus.enter();
        let listener = TcpListener::from_std(listener)?;
        let (end, ended) = oneshot::channel::<()>();
        let me = Arc::new(self);
        let task = runtime.consensus.spawn(async move {
            let mut tasks = JoinSet::new();
            let serve = |stream: TcpStream| {
                let me = Arc::clone(&me);
                async move { me.serve_connection(stream).await }
            };
            tokio::select! {
                () = serve_connections(&listener, &mut tasks, serve) => {}
                _ = ended => {}
            }
            // Let handshakes in flight finish.
            tasks.detach_all();
        });
        Ok(StartupListener { end, task })
    }

    async fn serve_connection(&self, stream: TcpStream) -> Option<()> {
        tune(&stream, &LinkTuning::default());
        let connection = Connection::incoming(stream, self.tls.as_ref()).await.ok()?;
        let Starting { cluster_id, node, uuid, name, .. } = self;
        let identity = Identity { cluster_id, node: *node, uuid, run: UNUSED_RUN, name, extension: HelloExtension::default() };
        let mut stream = connection.accept(&Me { identity, secret: &self.secret }, check_dialer).await.ok()?.stream;
        // Closing with an unread request would discard the handshake data already sent.
        read(&mut stream).await.ok().map(drop)
    }
}

/// Admits only joiners. `Ok` holds the history check to send to the dialer, and a joiner never gets one.
fn check_dialer(hello: &Hello<'_>, _protocol_version: u16) -> Result<Option<HistoryCheck>, RejectedDialer> {
    match hello.role {
        Role::Joiner => Ok(None),
        // Both are members that want a link: one dials, and the other asks to be dialed. They retry, and reach the
        // links once those listen.
        Role::Member | Role::Knock => Err(RejectedDialer::from(LinkRejection::Busy)),
    }
}
