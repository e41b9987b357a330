//! What a member says while it starts, before its links listen: who it is, and nothing else. A guest that asks it something gets no answer, and knows by that how far it is.

use std::io;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};

use super::config::{LinkSecret, LinkTuning};
use super::guest_frame::read;
use super::handshake::{self, Me, RejectedDialer};
use super::hello::{Hello, HelloExtension, Identity, Role};
use super::refusal::LinkRefusal;
use super::socket::{secure_accepted, tune};
use super::tls::LinkTls;
use super::unformed::answer_each;
use crate::ledger::model::ids::EdgeId;
use crate::ports::peers::NodeId;

/// A member whose links do not listen yet.
pub struct Starting {
    pub secret: LinkSecret,
    pub tls: Option<LinkTls>,
    pub cluster_id: String,
    pub node: NodeId,
    /// Of its data directory.
    pub uuid: String,
    pub name: String,
}

/// A member that starts is answered for. To be ended by [`Answering::end`] once its links listen; dropped, it ends a moment later.
pub struct Answering {
    end: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Answering {
    /// Answers nobody who comes from now on, and lets go of the port.
    pub async fn end(self) {
        drop(self.end);
        // An error means that the task is gone, and the port with it.
        let _ = self.task.await;
    }
}

impl Starting {
    /// Answers who comes to the port, which the links may listen on meanwhile.
    ///
    /// # Errors
    /// The listener can't be used.
    pub fn answer(self, listener: &std::net::TcpListener, runtime: &Handle) -> io::Result<Answering> {
        let listener = listener.try_clone()?;
        listener.set_nonblocking(true)?;
        let _runtime = runtime.enter();
        let listener = TcpListener::from_std(listener)?;
        let (end, ended) = oneshot::channel::<()>();
        let me = Arc::new(self);
        let task = runtime.spawn(async move {
            let mut tasks = JoinSet::new();
            let answer = |stream: TcpStream| {
                let me = Arc::clone(&me);
                async move { me.answer_one(stream).await }
            };
            tokio::select! {
                () = answer_each(&listener, &mut tasks, answer) => {}
                _ = ended => {}
            }
            // Whoever is being answered still learns who this is.
            tasks.detach_all();
        });
        Ok(Answering { end, task })
    }

    async fn answer_one(&self, stream: TcpStream) -> Option<()> {
        tune(&stream, &LinkTuning::default());
        let mut stream = secure_accepted(stream, self.tls.as_ref()).await.ok()?;
        let Starting { cluster_id, node, uuid, name, .. } = self;
        let identity = Identity { cluster_id, node: *node, uuid, run: EdgeId(0), name, postscript: HelloExtension::default() };
        // A member comes again, and then finds the links.
        let judge = |hello: &Hello<'_>| if hello.role == Role::Guest { Ok(()) } else { Err(RejectedDialer::from(LinkRefusal::Busy)) };
        handshake::accept(&mut stream, &Me { identity, secret: &self.secret }, judge).await.ok()?;
        // To close with a question unread would take along what was said before.
        read(&mut stream).await.ok().map(drop)
    }
}
