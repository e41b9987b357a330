//! How often memory is asked for on the hot paths, counted: `cargo bench --bench allocations`. Fails where a path asks more often than it did when that was last thought about.
#![allow(unsafe_code, reason = "an allocator that counts is one")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use engage::clock;
use engage::ledger::campaign::{Audience, Change, Wanted};
use engage::ledger::command::{Ack, Attach, By, Departure};
use engage::ledger::effect::Action;
use engage::ledger::engagement::{Engagement, Payload};
use engage::ledger::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, UserId, WindowId};
use engage::ledger::limits::Settings;
use engage::ledger::reply::PublishReply;
use engage::ledger::time::{LedgerTime, Millis};
use engage::ledger::{Applied, Command, Ledger, Reply};
use engage::protocol::batch::Batch;
use engage::protocol::frame;
use engage::protocol::server_message::ServerMessage;

struct Counting;

thread_local! {
    static COUNT: Cell<u64> = const { Cell::new(0) };
    static BYTES: Cell<u64> = const { Cell::new(0) };
    static FREED: Cell<u64> = const { Cell::new(0) };
}

fn count(bytes: usize) {
    COUNT.set(COUNT.get() + 1);
    BYTES.set(BYTES.get() + bytes as u64);
}

// SAFETY: all of it is the system's own allocator; a count of plain integers is kept beside it.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size());
        // SAFETY: what holds for the caller holds for this call.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, place: *mut u8, layout: Layout) {
        FREED.set(FREED.get() + layout.size() as u64);
        // SAFETY: as above.
        unsafe { System.dealloc(place, layout) }
    }

    unsafe fn realloc(&self, place: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        count(bytes.saturating_sub(layout.size()));
        FREED.set(FREED.get() + layout.size().saturating_sub(bytes) as u64);
        // SAFETY: as above.
        unsafe { System.realloc(place, layout, bytes) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const USERS: u64 = 1_000;
const PEOPLE: u64 = 1_000_000;
const LIFETIME: Millis = Millis(366 * DAY);
const DAY: u64 = 86_400_000;
const ACK: &str = r#"{"type":"ack","id":"nps-2026","window":"w1l3kq9x0g","step":2,"data":{"q1":9,"q2":"fine"},"ref":7}"#;

/// The mean of many runs; what is made for a run, and what becomes of its result, is not counted.
#[derive(Default)]
struct Mean {
    runs: u64,
    count: u64,
    bytes: u64,
}

impl Mean {
    fn of<T>(&mut self, run: impl FnOnce() -> T) -> T {
        let before = (COUNT.get(), BYTES.get());
        let result = black_box(run());
        self.runs += 1;
        self.count += COUNT.get() - before.0;
        self.bytes += BYTES.get() - before.1;
        result
    }

    fn tell(&self, what: &str, most: f64) {
        let (count, bytes) = (self.count as f64 / self.runs as f64, self.bytes as f64 / self.runs as f64);
        println!("{what:<58} {count:>6.2} {bytes:>8.0}");
        assert!(count <= most, "{what}: {count:.2} allocations, and {most} are thought about");
    }
}

struct House {
    ledger: Ledger,
    now: u64,
}

impl House {
    fn new() -> House {
        let mut house = House { ledger: Ledger::default(), now: 1_790_000_000_000 };
        house.apply(Command::take_over(Settings::default()));
        house
    }

    fn apply(&mut self, command: Command) -> Applied {
        self.now += 1;
        self.ledger.apply(command, LedgerTime(self.now))
    }
}

fn user(number: u64) -> UserId {
    UserId::parse(&format!("user-{:06}", number % USERS)).expect("a valid id")
}

fn device() -> DeviceId {
    DeviceId::parse("phone").expect("a valid id")
}

fn connection(number: u64) -> ConnectionId {
    ConnectionId { edge: EdgeId(1), number }
}

fn publish(number: u64) -> Command {
    let engagement = Arc::new(Engagement {
        fingerprint: number,
        ..Engagement::new(
            EngagementId::parse(&format!("survey-{number:06}")).expect("a valid id"),
            Payload(Bytes::from(format!("\"{number:0198}\""))),
        )
    });
    Command::Publish { user: user(number), engagement }
}

fn attach(number: u64) -> Command {
    let attach = Attach::new(device(), connection(number));
    Command::Attach { user: user(number), attach }
}

fn ack(number: u64, window: WindowId) -> Command {
    let id = EngagementId::parse(&format!("survey-{number:06}")).expect("a valid id");
    let by = By { connection: Some(connection(number % USERS)), ..By::posted(device()) };
    Command::Ack { user: user(number), by, ack: Ack::new(id, window, 0, None) }
}

fn window(applied: &Applied) -> WindowId {
    match &applied.reply {
        Reply::Publish(PublishReply::Queued { window, .. }) => *window,
        other => panic!("not queued: {other:?}"),
    }
}

fn ledger() {
    let mut house = House::new();
    let [mut attached, mut offered, mut settled, mut again, mut detached, mut queued] = [(); 6].map(|()| Mean::default());
    for number in 0..USERS {
        let command = attach(number);
        attached.of(|| house.apply(command));
    }
    for number in 0..20 * USERS {
        let command = publish(number);
        let published = offered.of(|| house.apply(command));
        let command = ack(number, window(&published));
        settled.of(|| house.apply(command));
        let command = ack(number, window(&published));
        again.of(|| house.apply(command));
    }
    for number in 0..USERS {
        let command =
            Command::Detach { user: user(number), device: device(), connection: connection(number), departure: Departure::Closed };
        detached.of(|| house.apply(command));
    }
    for number in 20 * USERS..40 * USERS {
        let command = publish(number);
        queued.of(|| house.apply(command));
    }
    attached.tell("ledger: hello of a new user", 5.0);
    offered.tell("ledger: publish to a connected user, with its offer", 9.0);
    settled.tell("ledger: ack that settles", 2.0);
    again.tell("ledger: ack of what is settled", 0.0);
    detached.tell("ledger: connection closed", 0.0);
    queued.tell("ledger: publish to an absent user", 2.0);
}

/// What people cost for whom a campaign is over.
fn settled_people() {
    let mut house = House::new();
    let engagement = Engagement { window: Some(LIFETIME), is_forever: true, ..Engagement::new(nps(), Payload(Bytes::from_static(b"{}"))) };
    let wanted = Wanted::new(engagement, Audience::Everyone);
    house.apply(Command::ChangeCampaign { id: nps(), change: Change::Put(Box::new(wanted)) });
    let before = BYTES.get() - FREED.get();
    for number in 0..PEOPLE {
        let user = UserId::parse(&format!("person-{number:07}")).expect("a valid id");
        let attached = house.apply(Command::Attach { user: user.clone(), attach: Attach::new(device(), connection(number)) });
        let window = attached.effects.iter().find_map(|effect| match &effect.action {
            Action::Offer(offer) => Some(offer.window),
            _ => None,
        });
        let ack = Ack::new(nps(), window.expect("the campaign is offered"), 1, None);
        let by = By { connection: Some(connection(number)), ..By::posted(device()) };
        house.apply(Command::Ack { user: user.clone(), by, ack });
        house.apply(Command::Detach { user, device: device(), connection: connection(number), departure: Departure::Closed });
    }
    // What a window leaves behind is packed when it is over.
    let (later, begun, mut longest) = (house.now + 3 * DAY, clock::monotonic(), Duration::ZERO);
    while let Some(due) = house.ledger.next_due().filter(|due| due.0 <= later) {
        house.now = house.now.max(due.0);
        let step = clock::monotonic();
        house.apply(Command::Advance);
        longest = longest.max(clock::monotonic() - step);
    }
    let each = (clock::monotonic() - begun) / u32::try_from(PEOPLE).expect("a million is not much");
    println!("their windows close all at once: {each:.1?} for each person; the longest step takes {longest:.1?}");
    let held = (BYTES.get() - FREED.get() - before) as f64 / PEOPLE as f64;
    println!("{:<58} {:>6} {held:>8.0}", "held for a person for whom a campaign is over", "");
}

fn nps() -> EngagementId {
    EngagementId::parse("nps").expect("a valid id")
}

fn log() {
    let [mut written, mut read_publish, mut read_ack] = [(); 3].map(|()| Mean::default());
    for number in 0..USERS {
        let command = publish(number);
        let bytes = written.of(|| postcard::to_allocvec(&command).expect("a command encodes"));
        read_publish.of(|| postcard::from_bytes::<Command>(&bytes).expect("it decodes"));
        let bytes = postcard::to_allocvec(&ack(number, WindowId::next(WindowId::default(), LedgerTime(1)))).expect("a command encodes");
        read_ack.of(|| postcard::from_bytes::<Command>(&bytes).expect("it decodes"));
    }
    written.tell("log: publish written", 5.0);
    read_publish.tell("log: publish read", 3.0);
    read_ack.tell("log: ack read", 0.0);
}

fn messages() {
    let mut house = House::new();
    let [mut read, mut offer_written] = [(); 2].map(|()| Mean::default());
    house.apply(attach(0));
    for number in 0..USERS {
        drop(read.of(|| frame::parse(black_box(ACK))));
        let published = house.apply(publish(number * USERS));
        let offers = published.effects.iter().filter_map(|effect| match &effect.action {
            Action::Offer(offer) => Some(offer),
            _ => None,
        });
        for offer in offers {
            offer_written.of(|| Batch::of(&ServerMessage::Offer(offer)).into_text());
        }
        house.apply(ack(number * USERS, window(&published)));
    }
    read.tell("client: ack read", 2.0);
    offer_written.tell("client: offer written", 2.0);
}

fn main() {
    println!("{:<58} {:>6} {:>8}", "path", "times", "bytes");
    settled_people();
    ledger();
    log();
    messages();
}
