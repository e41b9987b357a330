//! The cost of one ledger command, with 10,000 connected users: `cargo bench -F benchmarks --bench ledger`.

use bytes::Bytes;
use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use engage::ledger::model::command::{Ack, Attach, By, Departure};
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, UserId, WindowId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::PublishReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::{Command, Ledger, Reply};
use std::hint::black_box;
use std::sync::Arc;

const USERS: u64 = 10_000;

/// A ledger whose users are all connected. Commands cycle through the users.
struct Bench {
    ledger: Ledger,
    users: Vec<UserId>,
    device: DeviceId,
    count: u64,
}

fn engagement(number: u64) -> Arc<Engagement> {
    Arc::new(Engagement {
        fingerprint: number,
        // A short window lets the ledger drop settled deliveries, so that its size stays constant.
        window: Some(Millis(60_000)),
        ..Engagement::new(EngagementId::parse(&format!("e{number}")).expect("a valid id"), Payload(Bytes::from_static(&[b'1'; 200])))
    })
}

impl Bench {
    fn new() -> Bench {
        let users = (0..USERS).map(|number| UserId::parse(&format!("user-{number}")).expect("a valid id")).collect();
        let mut bench = Bench { ledger: Ledger::default(), users, device: DeviceId::parse("phone").expect("a valid id"), count: 0 };
        let settings = Settings { window_carry: Millis(0), ..Settings::default() };
        bench.apply(Command::take_over(settings));
        for number in 0..USERS {
            bench.attach(number);
        }
        bench
    }

    fn apply(&mut self, command: Command) -> Reply {
        self.count += 1;
        // About 100 commands in each ms of ledger time.
        self.ledger.apply(command, LedgerTime(1_000_000 + self.count / 100)).reply
    }

    fn user(&self, number: u64) -> UserId {
        self.users[(number % USERS) as usize].clone()
    }

    fn attach(&mut self, number: u64) {
        let attach = Attach::new(self.device.clone(), ConnectionId { edge: EdgeId(1), number });
        self.apply(Command::Attach { user: self.user(number), attach });
    }

    fn publish(&mut self, number: u64) -> WindowId {
        let reply = self.apply(Command::Publish { user: self.user(number), engagement: engagement(number) });
        let Reply::Publish(PublishReply::Queued { window, .. }) = reply else { panic!("not queued: {reply:?}") };
        window
    }

    fn ack(&mut self, number: u64, window: WindowId) {
        let id = EngagementId::parse(&format!("e{number}")).expect("a valid id");
        let ack = Ack::new(id, window, 0, None);
        black_box(self.apply(Command::Ack { user: self.user(number), by: By::posted(self.device.clone()), ack }));
        while self.ledger.next_due().is_some_and(|due| due <= self.ledger.now()) {
            self.ledger.apply(Command::Advance, self.ledger.now());
        }
    }
}

fn benches(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("ledger");
    group.throughput(Throughput::Elements(1));
    let mut bench = Bench::new();
    let mut number = 0;
    group.bench_function("publish, offer, ack, settle", |bencher| {
        bencher.iter(|| {
            number += 1;
            let window = bench.publish(number);
            bench.ack(number, window);
        });
    });
    group.bench_function("reconnect with nothing waiting", |bencher| {
        bencher.iter(|| {
            number += 1;
            let (user, device) = (bench.user(number), bench.device.clone());
            let connection = ConnectionId { edge: EdgeId(1), number: number % USERS };
            bench.apply(Command::Detach { user, device, connection, departure: Departure::Closed });
            bench.attach(number % USERS);
        });
    });
    group.bench_function("a view of all users", |bencher| {
        bencher.iter_batched(|| (), |()| black_box(bench.ledger.view()), BatchSize::PerIteration);
    });
    group.finish();
}

criterion_group!(ledger, benches);
criterion_main!(ledger);
