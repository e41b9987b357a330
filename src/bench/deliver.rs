//! The job `deliver`: publish → offer → ack → confirm, each user's next when the one before is done, or at a given rate.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::BenchError;
use super::crew::{Directive, Shared, WorkerShare, Workers};
use super::crowd::WorkerContext;
use super::dispatch;
use super::ground::TargetNodes;
use super::options::Options;
use super::person::{ROUNDS_MAX, SimulatedUser};
use super::report::Report;
use super::run::{Show, Stage, user_name};
use super::socket::Socket;
use super::syncs::AllSyncs;
use super::tally::Tally;
use crate::clock;
use crate::fleet::SLOW_NODE;
use crate::ledger::model::ids::UserId;
use crate::shard::hash::shard_of;
use crate::telemetry::names;

/// Sockets that a thread opens at once.
const OPENING_MAX: usize = 64;
/// A person that can't connect tries it so often.
const ATTEMPTS: usize = 10;
const AGAIN_AFTER: Duration = Duration::from_millis(200);
/// How long rounds that are under way at the end are waited for.
const REST: Duration = Duration::from_secs(15);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// What the threads are told.
#[derive(Clone, Copy, Debug)]
struct Plan {
    user_count: usize,
    /// Between two rounds of one thread; none in a closed loop.
    every: Option<Duration>,
}

/// Connects everybody and lets the rounds begin.
pub(super) async fn begin(ground: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Workers, BenchError> {
    let every = options.rate.map(|rate| Duration::from_secs_f64(options.thread_count as f64 / rate));
    let plan = Plan { user_count: options.user_count, every };
    let crew = Workers::start(Shared::new(ground, options), options.thread_count, move |scene, share| take_part(scene, share, plan))?;
    crew.reach((options.user_count as u64, "users connected"), |shared| &shared.connected_count, show).await?;
    let begun = clock::monotonic();
    crew.shared.course.send_replace(Directive { begun: Some(begun), from: Some(begun + options.warm_up), until: None, dead: None });
    Ok(crew)
}

/// Lets no round begin any more, and waits for those under way. How many were not done in time.
pub(super) async fn rest(crew: &Workers) -> u64 {
    let until = clock::monotonic();
    crew.shared.course.send_modify(|course| course.until = Some(until));
    while clock::monotonic() < until + REST && crew.shared.under_way_count.load(Ordering::Relaxed) > 0 {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    crew.shared.under_way_count.load(Ordering::Relaxed)
}

pub(super) async fn run(ground: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let on_slow_disk = match options.slower_syncs {
        Some(_) => Some(on_slow_disk(ground, options).await?),
        None => None,
    };
    let crew = begin(ground, options, show).await?;
    if let Some(persons) = on_slow_disk {
        crew.shared.on_slow_disk.get_or_init(|| persons);
    }
    show(Stage::Say("warming up".to_owned()));
    tokio::time::sleep(options.warm_up).await;
    let metrics_before = ground.metrics().await?;
    let (cpu_before, wakeups_before) = (ground.cpu_seconds(), ground.wakeups());
    let rounds = |crew: &Workers| crew.shared.round_count.load(Ordering::Relaxed);
    let (rounds_before, from) = (rounds(&crew), clock::monotonic());
    while clock::monotonic() < from + options.span {
        show(Stage::Count { done: (clock::monotonic() - from).as_secs(), all: options.span.as_secs(), what: "seconds" });
        tokio::time::sleep(LOOK_EVERY).await;
    }
    let (done, took) = (rounds(&crew) - rounds_before, clock::monotonic() - from);
    let cpu = ground.cpu_seconds().zip(cpu_before).map(|(after, before)| after - before);
    let wakeups = ground.wakeups();
    let metrics = ground.metrics().await?;
    let unfinished = rest(&crew).await;
    let not_begun = crew.shared.not_begun_count.load(Ordering::Relaxed);
    let tally = crew.finish().await?;

    let pace = options.rate.map_or("closed loop".to_owned(), |rate| format!("{rate}/s asked for"));
    let mut report = Report::new(format!("deliver, {} users, {pace}", options.user_count));
    report.add("deliveries_per_second", "deliveries/s", done as f64 / took.as_secs_f64());
    if let Some(cpu) = cpu {
        report.add("server_cpu_s_per_1000", "CPU s of all nodes per 1,000", cpu / (done.max(1) as f64) * 1_000.0);
    }
    for (kind, count) in wakeups {
        let since = count.saturating_sub(wakeups_before.get(kind).copied().unwrap_or_default());
        let each = since as f64 / done.max(1) as f64;
        report.add(&format!("wakeups_{kind}_per_delivery"), &format!("wake-ups of threads for each delivery, {kind}"), each);
    }
    report.add_waits(("publish_to_201", "publish to 201"), &tally.published);
    report.add_waits(("publish_to_offer", "publish to offer"), &tally.offered);
    if options.slower_syncs.is_some() {
        report.add_waits(("offer_on_slow_disk", "publish to offer, led on the slow disk"), &tally.offered_on_slow_disk);
        report.add_waits(("offer_elsewhere", "publish to offer, led elsewhere"), &tally.offered_elsewhere);
    }
    report.add_waits(("publish_to_confirm", "publish to confirm"), &tally.confirmed);
    let (syncs, syncs_before) = (AllSyncs::of(&metrics), AllSyncs::of(&metrics_before));
    if let Some(count) = syncs.count_since(&syncs_before) {
        report.add("syncs_per_delivery", "syncs of all nodes for each delivery", count / done.max(1) as f64);
    }
    syncs.tell_since(&syncs_before, &mut report);
    let elected = metrics.iter().zip(&metrics_before).filter_map(|(after, before)| Some(elections(after)? - elections(before)?));
    if let Some(count) = elected.reduce(|all, more| all + more) {
        report.add("elections", "elections won meanwhile", count);
    }
    report.add("not_begun", "due, and not begun", not_begun as f64);
    report.add("unfinished", "begun, and not done 15 s after the end", unfinished as f64);
    report.add_promises(&tally);
    report.series.push(("publish to confirm".to_owned(), tally.confirmed.points()));
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds were begun, and not done within 15 s of the end"));
    }
    Ok(report)
}

/// How many elections a node has won in all its groups, by its metrics; none where it didn't say.
fn elections(metrics: &str) -> Option<f64> {
    let counts = metrics.lines().filter(|line| line.starts_with(names::SHARD_ELECTIONS_TOTAL));
    counts.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).reduce(|all, more| all + more)
}

/// Whether the shard of each person is led by the node whose disk can be slow.
async fn on_slow_disk(ground: &TargetNodes, options: &Options) -> Result<Vec<bool>, BenchError> {
    let cluster = ground.cluster(0).await?;
    let name = ground.name(SLOW_NODE - 1);
    let shard_count = u16::try_from(cluster.shards.len()).expect("shards are counted by a u16");
    let is_led_there = |number| {
        let user = UserId::parse(&user_name(number)).expect("names of persons are ids");
        let shard = u32::from(shard_of(&user, shard_count).0);
        name.is_some() && cluster.shards.iter().any(|led| led.shard == shard && led.leader == name)
    };
    Ok((0..options.user_count).map(is_led_there).collect())
}

/// A thread's part of the run.
async fn take_part(scene: Rc<WorkerContext>, share: WorkerShare, plan: Plan) -> Tally {
    let mut over = scene.over.clone();
    let mut course = scene.shared.course.subscribe();
    let persons = connect(&scene, share.of(plan.user_count)).await;
    let begun = tokio::select! {
        _ = over.wait_for(|is_over| *is_over) => return scene.take(),
        course = course.wait_for(|course| course.begun.is_some()) => course.ok().and_then(|course| course.begun).unwrap_or_else(clock::monotonic),
    };
    let mut tasks = JoinSet::new();
    let mut doors = Vec::with_capacity(persons.len());
    for (person, socket) in persons {
        let (door, due) = mpsc::channel(ROUNDS_MAX);
        doors.push(door);
        tasks.spawn_local(person.live(socket, due));
    }
    match plan.every {
        None => {
            for door in &doors {
                // There is room: nothing was said through it yet.
                let _ = door.try_send(begun);
            }
        }
        Some(every) => {
            if let Err(error) = dispatch::start(Arc::clone(&scene.shared), doors.clone(), (begun, every)) {
                scene.tally.borrow_mut().error(format!("the pace: {error}"));
            }
        }
    }
    // They end when the run is over.
    while tasks.join_next().await.is_some() {}
    scene.take()
}

/// Connects persons, not too many at once.
async fn connect(scene: &Rc<WorkerContext>, numbers: impl Iterator<Item = usize>) -> Vec<(SimulatedUser, Socket)> {
    let mut connected = Vec::new();
    let mut tasks = JoinSet::new();
    for number in numbers {
        if tasks.len() >= OPENING_MAX {
            connected.extend(tasks.join_next().await.and_then(Result::ok).flatten());
        }
        let scene = Rc::clone(scene);
        tasks.spawn_local(async move {
            let mut person = SimulatedUser::new(number, user_name(number), Rc::clone(&scene));
            for _ in 0..ATTEMPTS {
                match person.connect().await {
                    Ok(socket) => {
                        scene.shared.connected_count.fetch_add(1, Ordering::Relaxed);
                        return Some((person, socket));
                    }
                    Err(error) => scene.tally.borrow_mut().error(format!("connect: {}", error.kind())),
                }
                tokio::time::sleep(AGAIN_AFTER).await;
            }
            None
        });
    }
    while let Some(done) = tasks.join_next().await {
        connected.extend(done.ok().flatten());
    }
    connected
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_elections_of_a_node_are_those_of_all_its_groups() {
        let metrics = "# TYPE engage_shard_elections_total counter\nengage_shard_elections_total{shard=\"0\"} 2\n\
                       engage_connections 7\nengage_shard_elections_total{shard=\"meta\"} 1\n";
        assert_eq!(elections(metrics), Some(3.0));
        assert_eq!(elections(""), None, "a node that didn't answer");
    }
}
