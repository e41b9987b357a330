//! Serves the cluster port before a cluster exists. The node authenticates guests and responds with what it has seen of
//! other nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::config::{LinkSecret, LinkTuning};
use super::frame::Kind;
use super::guest_frame::{read, write};
use super::handshake::{self, Me, RejectedDialer};
use super::hello::{HelloExtension, Identity, Role};
use super::refusal::LinkRefusal;
use super::socket::{secure_accepted, tune};
use super::tls::LinkTls;
use crate::ledger::model::ids::EdgeId;
use crate::ports::peers::NodeId;

/// Requests the node's settings. Earlier versions treat it as a join request.
pub(super) const SETTINGS_QUESTION: &[u8] = b"settings";
/// Requests allowed per connection: one for the node's report and one for its settings.
const QUESTIONS_MAX: usize = 2;

/// A node that belongs to no cluster.
pub struct Unformed {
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
    /// Serves guests. Abort it once the cluster exists.
    pub async fn answer(self: Arc<Self>, listener: TcpListener) {
        let answer = |stream: TcpStream| {
            let me = Arc::clone(&self);
            async move { me.answer_one(stream).await }
        };
        answer_each(&listener, &mut JoinSet::new(), answer).await;
    }

    async fn answer_one(&self, stream: TcpStream) -> Option<()> {
        tune(&stream, &LinkTuning::default());
        let mut stream = secure_accepted(stream, self.tls.as_ref()).await.ok()?;
        let (uuid, name) = (self.uuid.as_str(), self.name.as_str());
        let identity = Identity { cluster_id: "", node: NodeId(0), uuid, run: EdgeId(0), name, postscript: HelloExtension::default() };
        let judge = |hello: &super::hello::Hello<'_>| match hello.role {
            Role::Guest => Ok(()),
            Role::Member | Role::Knock => {
                self.is_looked_for.store(true, Ordering::Release);
                Err(RejectedDialer::from(LinkRefusal::WrongCluster))
            }
        };
        handshake::accept(&mut stream, &Me { identity, secret: &self.secret }, judge).await.ok()?;
        for _ in 0..QUESTIONS_MAX {
            let (_, question) = read(&mut stream).await.ok()?;
            let answer = match &question[..] {
                b"" => self.says.load_full().as_ref().clone(),
                SETTINGS_QUESTION => self.settings.clone(),
                _ => self.not_now.clone(),
            };
            write(&mut stream, (Kind::Answer, 0), &answer).await.ok()?;
        }
        Some(())
    }
}

/// Accepts connections forever and runs `answer` on each, with limits on concurrency and duration.
pub(super) async fn answer_each<A>(listener: &TcpListener, tasks: &mut JoinSet<()>, answer: impl Fn(TcpStream) -> A)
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
            let answered = answer(stream);
            // Failed and timed-out connections are dropped silently.
            tasks.spawn(async move { drop(tokio::time::timeout(timeout, answered).await) });
        }
    }
}
