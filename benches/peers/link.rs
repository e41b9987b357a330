//! Connections for users and publishers.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;

use tokio::sync::Notify;

use crate::protocol::{Event, MessageId, Role, protocol_error};
use crate::servers::Servers;
use crate::socket::{ReadBuffer, Socket};
use crate::socketio::{PUBLISHER_CONNECTIONS, SocketIo};

/// A connection on which one task reads and writes.
pub struct Link {
    socket: Socket,
    input: ReadBuffer,
}

impl Link {
    /// Connects and completes the protocol's handshake.
    pub async fn open(protocol: &mut SocketIo, servers: &Servers, role: Role) -> io::Result<Link> {
        let (Role::User(number) | Role::Publisher(number)) = role;
        Link::open_at(protocol, servers.address(number), &mut Vec::new()).await
    }

    /// Like `open`, for a user who may have queued messages. Appends the events that arrive with the handshake.
    pub async fn open_into(protocol: &mut SocketIo, servers: &Servers, number: usize, events: &mut Vec<Event>) -> io::Result<Link> {
        Link::open_at(protocol, servers.address(number), events).await
    }

    async fn open_at(protocol: &mut SocketIo, address: SocketAddr, events: &mut Vec<Event>) -> io::Result<Link> {
        let (socket, input) = Socket::open(address).await?;
        let mut link = Link { socket, input };
        let mut handshake = Vec::new();
        protocol.handshake(&mut handshake);
        link.socket.write(&handshake).await?;
        // Data that arrived with the upgrade is decoded after the next read. The server sends more after it.
        while !events.contains(&Event::Ready) {
            link.receive(protocol, events).await?;
        }
        Ok(link)
    }

    /// Waits for data from the server, decodes it, and sends any replies that the protocol requires.
    pub async fn receive(&mut self, protocol: &mut SocketIo, events: &mut Vec<Event>) -> io::Result<()> {
        self.socket.read(&mut self.input).await?;
        let mut out = Vec::new();
        let count = protocol.decode(&self.input.plain, events, &mut out)?;
        self.input.consume(count);
        self.socket.write(&out).await
    }

    /// Closes the connection in an orderly way.
    pub async fn close(self) -> io::Result<()> {
        self.socket.close().await
    }
}

/// One of a publisher's connections, with a shared output buffer, a writer task and a reader task.
struct Lane {
    socket: Socket,
    protocol: RefCell<SocketIo>,
    out: RefCell<Vec<u8>>,
    wake: Notify,
}

/// A pool of connections for publishing.
pub struct Publisher {
    lanes: Vec<Rc<Lane>>,
    failed: Rc<Cell<Option<&'static str>>>,
}

impl Publisher {
    /// Opens all connections. Calls `on_event` for each event that they receive.
    pub async fn open(servers: &Servers, on_event: impl Fn(Event) + Clone + 'static) -> io::Result<Publisher> {
        let mut lanes = Vec::new();
        let failed = Rc::new(Cell::new(None));
        for number in 0..PUBLISHER_CONNECTIONS {
            let mut protocol = SocketIo::new(Role::Publisher(number));
            let Link { socket, input } = Link::open(&mut protocol, servers, Role::Publisher(number)).await?;
            let lane = Rc::new(Lane { socket, protocol: RefCell::new(protocol), out: RefCell::default(), wake: Notify::new() });
            let (reader, on_event, failing) = (Rc::clone(&lane), on_event.clone(), Rc::clone(&failed));
            tokio::task::spawn_local(async move {
                if let Err(error) = reader.read(input, on_event).await {
                    eprintln!("a publisher's connection ended: {error}");
                    failing.set(Some("a publisher's connection ended"));
                }
            });
            let writer = Rc::clone(&lane);
            tokio::task::spawn_local(async move { writer.write().await });
            lanes.push(lane);
        }
        Ok(Publisher { lanes, failed })
    }

    /// Queues a publish. The response arrives later as an event.
    pub fn publish(&self, to: MessageId, body: &[u8]) {
        let lane = &self.lanes[to.user % self.lanes.len()];
        lane.protocol.borrow_mut().publish(to, body, &mut lane.out.borrow_mut());
        lane.wake.notify_one();
    }

    /// Sends a protocol-specific message on the first connection.
    pub fn send_with(&self, encode: impl FnOnce(&mut SocketIo, &mut Vec<u8>)) {
        let lane = &self.lanes[0];
        encode(&mut lane.protocol.borrow_mut(), &mut lane.out.borrow_mut());
        lane.wake.notify_one();
    }

    /// Returns an error if a connection was lost. Lost connections are not reopened.
    pub fn check(&self) -> io::Result<()> {
        self.failed.get().map_or(Ok(()), |why| Err(protocol_error(why)))
    }
}

impl Lane {
    async fn read(&self, mut input: ReadBuffer, on_event: impl Fn(Event)) -> io::Result<()> {
        let mut events = Vec::new();
        loop {
            self.socket.read(&mut input).await?;
            let count = self.protocol.borrow_mut().decode(&input.plain, &mut events, &mut self.out.borrow_mut())?;
            input.consume(count);
            self.wake.notify_one();
            events.drain(..).for_each(&on_event);
        }
    }

    async fn write(&self) -> io::Result<()> {
        loop {
            self.wake.notified().await;
            let bytes = self.out.take();
            self.socket.write(&bytes).await?;
        }
    }
}
