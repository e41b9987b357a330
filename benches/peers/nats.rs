//! A minimal NATS JetStream client. There is one stream with three replicas on disk. Each user has a durable push
//! consumer, also with three replicas.
//!
//! An offer is a delivery with a reply subject. The ack requests a response, which the server sends once the consumer's
//! replicas have the ack. That response is the confirm. Unreplicated or in-memory consumers would be cheaper, but would
//! lose acks when their node fails.
//!
//! Unlike Engage, JetStream has no windows, no steps and no single holder among a user's devices. A header can make a
//! publish idempotent within the stream's duplicate window.

use std::cell::{Cell, RefCell};
use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use serde_json::json;
use tokio::sync::Notify;

use crate::link::Publisher;
use crate::protocol::{Event, Framing, MessageId, Protocol, Role, number, number_in, protocol_error};
use crate::servers::Servers;

const STREAM: &str = "engagements";
/// The same as Engage's limit per device.
const IN_FLIGHT_MAX: usize = 64;
const ACK_WAIT: Duration = Duration::from_secs(30);
const WINDOW: Duration = Duration::from_secs(24 * 3_600);
/// The maximum number of consumers that are created concurrently.
const CONCURRENT_CREATES_MAX: usize = 128;
/// A request is retried if it gets no response within this time.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const ATTEMPTS: usize = 12;

pub struct Nats {
    role: Role,
    is_ready: bool,
}

impl Protocol for Nats {
    /// Two per server.
    const PUBLISHER_CONNECTIONS: usize = 6;

    /// Users connect from browsers, and publishers from the backend.
    fn framing(role: Role) -> Framing {
        match role {
            Role::User(_) => Framing::Bytes { path: "/", protocol: None },
            Role::Publisher(_) => Framing::Stream,
        }
    }

    fn new(role: Role) -> Nats {
        Nats { role, is_ready: false }
    }

    fn handshake(&mut self, out: &mut Vec<u8>) {
        self.is_ready = false;
        out.extend_from_slice(
            b"CONNECT {\"verbose\":false,\"pedantic\":false,\"headers\":true,\"no_responders\":true,\"lang\":\"bench\",\"version\":\"1\",\"protocol\":1}\r\n",
        );
        let subscribe = match self.role {
            Role::User(user) => format!("SUB offers.{user} 1\r\nSUB acked.{user}.* 2\r\nPING\r\n"),
            Role::Publisher(lane) => format!("SUB taken.{lane}.*.* 1\r\nPING\r\n"),
        };
        out.extend_from_slice(subscribe.as_bytes());
    }

    fn decode(&mut self, bytes: &[u8], events: &mut Vec<Event>, out: &mut Vec<u8>) -> io::Result<usize> {
        let mut at = 0;
        while let Some(end) = bytes[at..].windows(2).position(|two| two == b"\r\n") {
            let line = &bytes[at..at + end];
            let next = at + end + 2;
            let words: Vec<&[u8]> = line.split(|byte| *byte == b' ').filter(|word| !word.is_empty()).collect();
            match words.as_slice() {
                [b"MSG" | b"HMSG", subject, _, rest @ .., length] => {
                    let length: usize = number(length).ok_or_else(|| protocol_error(line))?;
                    let Some(body) = bytes.get(next..next + length) else { break };
                    if bytes.len() < next + length + 2 {
                        break;
                    }
                    // HMSG carries headers, which only a "no responders" status has here.
                    if words[0] == b"HMSG" {
                        return Err(protocol_error([subject, &b" "[..], body].concat()));
                    }
                    self.handle_message(subject, rest.first().copied(), body, (events, out))?;
                    at = next + length + 2;
                    continue;
                }
                [b"PING", ..] => out.extend_from_slice(b"PONG\r\n"),
                [b"PONG", ..] if !self.is_ready => {
                    self.is_ready = true;
                    events.push(Event::Ready);
                }
                [b"-ERR", ..] => return Err(protocol_error(line)),
                _ => {}
            }
            at = next;
        }
        Ok(at)
    }

    fn publish(&mut self, to: MessageId, body: &[u8], out: &mut Vec<u8>) {
        self.request(&format!("users.{}", to.user), to, body, out);
    }

    async fn prepare(servers: &Servers, users: Range<usize>) -> io::Result<()> {
        let all = users.clone();
        let setup = Rc::new(Setup { created: RefCell::new(vec![false; users.end]), in_flight: Cell::new(0), wake: Notify::new() });
        let handler = Rc::clone(&setup);
        let publisher: Publisher<Nats> = Publisher::open(servers, move |event| handler.handle(event)).await?;
        create_stream(&publisher, &setup).await?;
        for _ in 0..ATTEMPTS {
            for user in all.clone() {
                if setup.created.borrow()[user] {
                    continue;
                }
                setup.wait_below(CONCURRENT_CREATES_MAX).await;
                publisher.check()?;
                setup.in_flight.set(setup.in_flight.get() + 1);
                let request = consumer(user).to_string();
                let api = format!("$JS.API.CONSUMER.DURABLE.CREATE.{STREAM}.c{user}");
                publisher.send_with(|protocol, out| protocol.request(&api, MessageId { user, number: 0 }, request.as_bytes(), out));
            }
            setup.wait_below(1).await;
            if setup.created.borrow()[all.clone()].iter().all(|created| *created) {
                return Ok(());
            }
            setup.in_flight.set(0);
        }
        Err(protocol_error("could not create all consumers"))
    }
}

impl Nats {
    /// Publishes with a reply subject that identifies the request.
    fn request(&mut self, subject: &str, to: MessageId, body: &[u8], out: &mut Vec<u8>) {
        let Role::Publisher(lane) = self.role else { return };
        let head = format!("PUB {subject} taken.{lane}.{}.{} {}\r\n", to.user, to.number, body.len());
        out.extend_from_slice(head.as_bytes());
        out.extend_from_slice(body);
        out.extend_from_slice(b"\r\n");
    }

    fn handle_message(
        &self,
        subject: &[u8],
        reply: Option<&[u8]>,
        body: &[u8],
        (events, out): (&mut Vec<Event>, &mut Vec<u8>),
    ) -> io::Result<()> {
        let unknown = || protocol_error([subject, &b" "[..], body].concat());
        let mut parts = subject.split(|byte| *byte == b'.');
        match (parts.next().unwrap_or_default(), self.role, reply) {
            // A delivery keeps the subject that it was published to, not the subject that it was pushed to.
            (b"users", Role::User(user), Some(reply)) => {
                let number = number_in(body).ok_or_else(unknown)?;
                out.extend_from_slice(b"PUB ");
                out.extend_from_slice(reply);
                out.extend_from_slice(format!(" acked.{user}.{number} 4\r\n+ACK\r\n").as_bytes());
                events.push(Event::Offer(number));
            }
            (b"acked", ..) => events.push(Event::Confirmed(parts.nth(1).and_then(number).ok_or_else(unknown)?)),
            (b"taken", ..) => {
                if body.windows(8).any(|window| window == b"\"error\":") {
                    // A busy server may return an error. The caller retries, or counts the response as missing.
                    eprintln!("{}", unknown());
                    events.push(Event::Warning("the server returned an error"));
                    return Ok(());
                }
                let mut next = || parts.nth(0);
                let (_lane, user, round) = (next(), next(), next());
                let (user, number) = user.and_then(number).zip(round.and_then(number)).ok_or_else(unknown)?;
                events.push(Event::Accepted(MessageId { user, number }));
            }
            _ => return Err(unknown()),
        }
        Ok(())
    }
}

/// Progress of creating the stream and the consumers.
struct Setup {
    created: RefCell<Vec<bool>>,
    in_flight: Cell<usize>,
    wake: Notify,
}

/// The ID of the request that creates the stream.
const STREAM_CALL: MessageId = MessageId { user: 0, number: 1 };

impl Setup {
    fn handle(&self, event: Event) {
        match event {
            Event::Accepted(to) if to != STREAM_CALL => self.created.borrow_mut()[to.user] = true,
            Event::Accepted(_) | Event::Warning(_) => {}
            _ => return,
        }
        self.in_flight.set(self.in_flight.get().saturating_sub(1));
        self.wake.notify_one();
    }

    /// Waits until fewer than `count` requests are in flight, or until responses stop arriving.
    async fn wait_below(&self, count: usize) {
        while self.in_flight.get() >= count {
            if tokio::time::timeout(RESPONSE_TIMEOUT, self.wake.notified()).await.is_err() {
                return;
            }
        }
    }
}

async fn create_stream(publisher: &Publisher<Nats>, setup: &Setup) -> io::Result<()> {
    let config = json!({
        "name": STREAM, "subjects": ["users.*"], "retention": "limits", "storage": "file", "num_replicas": 3, "discard": "old",
        "max_age": nanoseconds(WINDOW), "max_msgs": -1, "max_bytes": -1, "max_consumers": -1, "duplicate_window": nanoseconds(Duration::from_secs(1)),
    });
    setup.in_flight.set(1);
    publisher.send_with(|protocol, out| {
        protocol.request(&format!("$JS.API.STREAM.CREATE.{STREAM}"), STREAM_CALL, config.to_string().as_bytes(), out)
    });
    setup.wait_below(1).await;
    publisher.check()?;
    if setup.in_flight.get() == 0 { Ok(()) } else { Err(protocol_error("timed out creating the stream")) }
}

fn consumer(user: usize) -> serde_json::Value {
    json!({
        "stream_name": STREAM,
        "config": {
            "durable_name": format!("c{user}"), "deliver_subject": format!("offers.{user}"), "filter_subject": format!("users.{user}"),
            "deliver_policy": "all", "ack_policy": "explicit", "replay_policy": "instant", "ack_wait": nanoseconds(ACK_WAIT),
            "max_ack_pending": IN_FLIGHT_MAX,
        },
    })
}

fn nanoseconds(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).expect("the span is short")
}
