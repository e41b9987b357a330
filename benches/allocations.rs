//! Counts allocations on the hot paths, and fails if a path exceeds its budget: `cargo bench --bench allocations`.
#![allow(unsafe_code, reason = "a counting allocator must implement an unsafe trait")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::hint::black_box;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use engage::ledger::campaign::experiment::Goal;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::{Ack, Attach, By, Departure};
use engage::ledger::model::effect::Action;
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, EventName, UserId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::PublishReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::{Applied, Command, Ledger, Reply};
use engage::protocol::batch::Batch;
use engage::protocol::frame;
use engage::protocol::server_message::ServerMessage;
use engage::util::clock;

struct CountingAllocator;

thread_local! {
    static COUNT: Cell<u64> = const { Cell::new(0) };
    static BYTES: Cell<u64> = const { Cell::new(0) };
    static FREED: Cell<u64> = const { Cell::new(0) };
}

fn count(bytes: usize) {
    COUNT.set(COUNT.get() + 1);
    BYTES.set(BYTES.get() + bytes as u64);
}

// SAFETY: every call is forwarded to the system allocator. The counters are plain integers and never allocate.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size());
        // SAFETY: the caller upholds the same contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        FREED.set(FREED.get() + layout.size() as u64);
        // SAFETY: as above.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        count(bytes.saturating_sub(layout.size()));
        FREED.set(FREED.get() + layout.size().saturating_sub(bytes) as u64);
        // SAFETY: as above.
        unsafe { System.realloc(pointer, layout, bytes) }
    }
}

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const USERS: u64 = 1_000;
const CAMPAIGN_USERS: u64 = 1_000_000;
const LIFETIME: Millis = Millis(366 * DAY);
const DAY: u64 = 86_400_000;
const ACK: &str = r#"{"type":"ack","id":"nps-2026","window":"w1l3kq9x0g","step":2,"data":{"q1":9,"q2":"fine"},"ref":7}"#;

/// The mean allocations of many runs. Creating the input and dropping the result are not counted.
#[derive(Default)]
struct Mean {
    runs: u64,
    count: u64,
    bytes: u64,
}

impl Mean {
    fn measure<T>(&mut self, run: impl FnOnce() -> T) -> T {
        let before = (COUNT.get(), BYTES.get());
        let result = black_box(run());
        self.runs += 1;
        self.count += COUNT.get() - before.0;
        self.bytes += BYTES.get() - before.1;
        result
    }

    fn report(&self, path: &str, budget: f64) {
        let (count, bytes) = (self.count as f64 / self.runs as f64, self.bytes as f64 / self.runs as f64);
        println!("{path:<58} {count:>6.2} {bytes:>8.0}");
        assert!(count <= budget, "{path}: {count:.2} allocations exceed the budget of {budget}");
    }
}

struct Fixture {
    ledger: Ledger,
    now: u64,
}

impl Fixture {
    fn new() -> Fixture {
        let mut fixture = Fixture { ledger: Ledger::default(), now: 1_790_000_000_000 };
        fixture.apply(Command::take_over(Settings::default()));
        fixture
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
    let mut fixture = Fixture::new();
    let [mut attached, mut offered, mut settled, mut repeated, mut detached, mut queued] = [(); 6].map(|()| Mean::default());
    for number in 0..USERS {
        let command = attach(number);
        attached.measure(|| fixture.apply(command));
    }
    for number in 0..20 * USERS {
        let command = publish(number);
        let published = offered.measure(|| fixture.apply(command));
        let command = ack(number, window(&published));
        settled.measure(|| fixture.apply(command));
        let command = ack(number, window(&published));
        repeated.measure(|| fixture.apply(command));
    }
    for number in 0..USERS {
        let command =
            Command::Detach { user: user(number), device: device(), connection: connection(number), departure: Departure::Closed };
        detached.measure(|| fixture.apply(command));
    }
    for number in 20 * USERS..40 * USERS {
        let command = publish(number);
        queued.measure(|| fixture.apply(command));
    }
    attached.report("ledger: hello of a new user", 5.0);
    offered.report("ledger: publish to a connected user, with its offer", 9.0);
    settled.report("ledger: ack that settles", 2.0);
    repeated.report("ledger: ack of a settled delivery", 0.0);
    detached.report("ledger: connection closed", 0.0);
    queued.report("ledger: publish to an offline user", 2.0);
}

/// Measures the memory retained for each user who has completed a campaign, before and after the user is packed.
fn completed_campaign_memory(what: &str, goal: Option<Goal>) -> [f64; 2] {
    let mut fixture = Fixture::new();
    let engagement = Engagement { window: Some(LIFETIME), is_forever: true, ..Engagement::new(nps(), Payload(Bytes::from_static(b"{}"))) };
    let mut spec = CampaignSpec::new(engagement, Audience::Everyone);
    spec.options.goal = goal;
    fixture.apply(Command::ChangeCampaign { id: nps(), change: Change::Put(Box::new(spec)) });
    let before = BYTES.get() - FREED.get();
    for number in 0..CAMPAIGN_USERS {
        let user = UserId::parse(&format!("person-{number:07}")).expect("a valid id");
        let attached = fixture.apply(Command::Attach { user: user.clone(), attach: Attach::new(device(), connection(number)) });
        let window = attached.effects.iter().find_map(|effect| match &effect.action {
            Action::Offer(offer) => Some(offer.window),
            _ => None,
        });
        let ack = Ack::new(nps(), window.expect("the campaign is offered"), 1, None);
        let by = By { connection: Some(connection(number)), ..By::posted(device()) };
        fixture.apply(Command::Ack { user: user.clone(), by, ack });
        fixture.apply(Command::Detach { user, device: device(), connection: connection(number), departure: Departure::Closed });
    }
    let held_hot = (BYTES.get() - FREED.get() - before) as f64 / CAMPAIGN_USERS as f64;
    // The ledger compacts a window's state when the window closes.
    let (later, started, mut longest) = (fixture.now + 3 * DAY, clock::monotonic(), Duration::ZERO);
    while let Some(due) = fixture.ledger.next_due().filter(|due| due.0 <= later) {
        fixture.now = fixture.now.max(due.0);
        let step = clock::monotonic();
        fixture.apply(Command::Advance);
        longest = longest.max(clock::monotonic() - step);
    }
    let per_user = (clock::monotonic() - started) / u32::try_from(CAMPAIGN_USERS).expect("the count fits in a u32");
    println!("closing all windows: {per_user:.1?} per user; longest step: {longest:.1?}");
    let held = (BYTES.get() - FREED.get() - before) as f64 / CAMPAIGN_USERS as f64;
    println!("{:<58} {:>6} {held:>8.0}", format!("retained per user after a completed {what}"), "");
    [held_hot, held]
}

fn nps() -> EngagementId {
    EngagementId::parse("nps").expect("a valid id")
}

fn log() {
    let [mut written, mut read_publish, mut read_ack] = [(); 3].map(|()| Mean::default());
    for number in 0..USERS {
        let command = publish(number);
        let bytes = written.measure(|| postcard::to_vec(&command).expect("a command encodes"));
        read_publish.measure(|| postcard::from_bytes::<Command>(&bytes).expect("the command decodes"));
        let bytes = postcard::to_vec(&ack(number, WindowId::next(WindowId::default(), LedgerTime(1)))).expect("a command encodes");
        read_ack.measure(|| postcard::from_bytes::<Command>(&bytes).expect("the command decodes"));
    }
    written.report("log: publish written", 5.0);
    read_publish.report("log: publish read", 3.0);
    read_ack.report("log: ack read", 0.0);
}

fn messages() {
    let mut fixture = Fixture::new();
    let [mut read, mut offer_written] = [(); 2].map(|()| Mean::default());
    fixture.apply(attach(0));
    for number in 0..USERS {
        drop(read.measure(|| frame::parse(black_box(ACK))));
        let published = fixture.apply(publish(number * USERS));
        let offers = published.effects.iter().filter_map(|effect| match &effect.action {
            Action::Offer(offer) => Some(offer),
            _ => None,
        });
        for offer in offers {
            offer_written.measure(|| Batch::of(&ServerMessage::Offer(offer)).into_text());
        }
        fixture.apply(ack(number * USERS, window(&published)));
    }
    read.report("client: ack read", 2.0);
    offer_written.report("client: offer written", 2.0);
}

fn main() {
    println!("{:<58} {:>6} {:>8}", "path", "times", "bytes");
    let goal = Goal { event: EventName::parse("export").expect("a valid name"), condition: None, within: Millis(DAY) };
    let (plain, assigned) = (completed_campaign_memory("campaign", None), completed_campaign_memory("experiment", Some(goal)));
    let added = (assigned[0] - plain[0]).max(assigned[1] - plain[1]);
    println!("{:<58} {:>6} {added:>8.0}", "added per user by an assignment", "");
    assert!(added <= 48.0, "an assignment exceeds its budget of 48 bytes");
    ledger();
    log();
    messages();
}
