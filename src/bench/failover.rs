//! The job `failover`: nodes are killed under load, one after the other, and brought back. How long until each shard that the dead one led confirms again; how long deliveries
//! wait while shards are handed back to it; and at the end, whether everybody is reached.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::BenchError;
use super::crew::{Outage, Slowest, Workers};
use super::deliver;
use super::ground::TargetNodes;
use super::options::Options;
use super::report::Report;
use super::run::{Show, Stage, user_name};
use super::waits::Waits;
use crate::client::Api;
use crate::clock;

/// A shard that has not confirmed by then is told as lost.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// Calm before each kill, and before each return.
const CALM: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// Questions about users that are under way at once.
const ASKED_AT_ONCE: usize = 64;

pub(super) async fn run(ground: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let crew = deliver::begin(ground, options, show).await?;
    tokio::time::sleep(options.warm_up).await;
    let shards = shards_of_users(&ground.api(0)?, options.user_count, show).await?;
    let begun = clock::monotonic();
    let (mut outages, mut marks, mut lost) = (Waits::new(), Vec::new(), 0);
    let (mut moved, mut stayed) = (Waits::new(), Waits::new());
    for kill in 0..options.kill_count {
        show(Stage::Count { done: kill as u64, all: options.kill_count as u64, what: "kills" });
        tokio::time::sleep(CALM).await;
        let victim = kill % ground.addresses.len();
        let led = led_by(ground, victim).await?;
        let mine: Vec<Option<u32>> = shards.iter().map(|shard| Some(*shard).filter(|shard| led.contains(shard))).collect();
        marks.push(((clock::monotonic() - begun).as_secs_f64(), format!("{} killed", ground.name(victim).unwrap_or_default())));
        let took = outage(&crew, (ground, victim), (mine, led.len())).await;
        lost += led.len() - took.len();
        took.iter().for_each(|took| outages.note(Duration::ZERO, *took));
        tokio::time::sleep(CALM).await;
        let slowest = come_back(&crew, (ground, victim), &shards).await?;
        let led = led_by(ground, victim).await?;
        for (shard, took) in slowest {
            let waits = if led.contains(&shard) { &mut moved } else { &mut stayed };
            waits.note(Duration::ZERO, took);
        }
        crew.shared.course.send_modify(|course| course.dead = None);
    }
    tokio::time::sleep(CALM).await;
    let unfinished = deliver::rest(&crew).await;
    let rounds = crew.shared.round_count.load(Ordering::Relaxed);
    let not_begun = crew.shared.not_begun_count.load(Ordering::Relaxed);
    let tally = crew.finish().await?;

    let rate = options.rate.unwrap_or_default();
    let mut report = Report::new(format!("failover, {} users, {rate}/s, {} kills", options.user_count, options.kill_count));
    report.add("outages", "shards that lost their owner", (outages.count() + lost as u64) as f64);
    for (word, part) in [("p50", 0.5), ("p95", 0.95)] {
        report.add(
            &format!("next_confirm_{word}_s"),
            &format!("kill to the shard's next confirm, {word}, s"),
            outages.quantile_ms(part) / 1_000.0,
        );
    }
    report.add("next_confirm_max_s", "kill to the shard's next confirm, max, s", outages.max_ms() / 1_000.0);
    report.add("moves", "shards that were handed back", moved.count() as f64);
    for (word, part) in [("p50", 0.5), ("p95", 0.95)] {
        for (key, which, waits) in [("moved", "was handed back", &moved), ("stayed", "stayed meanwhile", &stayed)] {
            let label = format!("slowest delivery of a shard that {which}, {word}, ms");
            report.add(&format!("slowest_{key}_{word}_ms"), &label, waits.quantile_ms(part));
        }
    }
    report.add("rounds", "deliveries confirmed", rounds as f64);
    report.add("not_begun", "due, and not begun", not_begun as f64);
    report.add("unfinished", "published, and never confirmed", unfinished as f64);
    report.add("reconnects", "reconnects", tally.reconnects as f64);
    report.add_promises(&tally);
    report.series.push(("publish to confirm".to_owned(), tally.confirmed.points()));
    report.marks = marks;
    if lost > 0 {
        report.broken.push(format!("{lost} shards confirmed nothing for {} s after a kill", OUTAGE_MAX.as_secs()));
    }
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} engagements were accepted, and not confirmed within 15 s of the end"));
    }
    Ok(report)
}

/// Kills a node, and waits until each shard that it led has confirmed. How long each took.
async fn outage(crew: &Workers, (ground, victim): (&TargetNodes, usize), (shards, led_count): (Vec<Option<u32>>, usize)) -> Vec<Duration> {
    crew.shared.course.send_modify(|course| course.dead = Some(victim));
    let killed_at = clock::monotonic();
    ground.kill(victim);
    next_confirms(crew, killed_at, (shards, led_count)).await
}

/// Waits until so many shards have confirmed a round that began after `since`; `shards` has that of each person who counts. How long each took.
async fn next_confirms(crew: &Workers, since: Instant, (shards, count): (Vec<Option<u32>>, usize)) -> Vec<Duration> {
    *crew.shared.outage.lock().expect("no holder of this lock panics") = Some(Outage { since, shards, took: Vec::new() });
    let took = || {
        let outage = crew.shared.outage.lock().expect("no holder of this lock panics");
        outage.as_ref().map_or_else(Vec::new, |outage| outage.took.iter().map(|(_, took)| *took).collect())
    };
    while took().len() < count && clock::monotonic() < since + OUTAGE_MAX {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    let took = took();
    *crew.shared.outage.lock().expect("no holder of this lock panics") = None;
    took
}

/// Starts a node again, and waits until it leads its share. How long the slowest delivery of each shard took meanwhile, from publish to confirm.
async fn come_back(crew: &Workers, (ground, victim): (&TargetNodes, usize), shards: &[u32]) -> Result<BTreeMap<u32, Duration>, BenchError> {
    let slowest = || crew.shared.slowest.lock().expect("no holder of this lock panics");
    *slowest() = Some(Slowest { since: clock::monotonic(), took: vec![Duration::ZERO; shards.len()] });
    ground.bring_back(victim).await?;
    // What a move has held up counts too, however long that takes.
    let shard_count = shards.iter().collect::<BTreeSet<_>>().len();
    next_confirms(crew, clock::monotonic(), (shards.iter().copied().map(Some).collect(), shard_count)).await;
    let of_persons = slowest().take().map(|slowest| slowest.took).unwrap_or_default();
    let mut of_shards = BTreeMap::new();
    for (shard, took) in shards.iter().zip(of_persons).filter(|(_, took)| !took.is_zero()) {
        let longest = of_shards.entry(*shard).or_default();
        *longest = took.max(*longest);
    }
    Ok(of_shards)
}

/// The shards that a node leads.
async fn led_by(ground: &TargetNodes, place: usize) -> Result<Vec<u32>, BenchError> {
    let name = ground.name(place);
    let cluster = ground.cluster((place + 1) % ground.addresses.len()).await?;
    Ok(cluster.shards.iter().filter(|shard| shard.leader == name).map(|shard| shard.shard).collect())
}

/// The shard of each user, by the nodes' own word.
async fn shards_of_users(api: &Api, count: usize, show: Show<'_>) -> Result<Vec<u32>, BenchError> {
    let mut shards = BTreeMap::new();
    let mut asked = tokio::task::JoinSet::new();
    for number in 0..count {
        if asked.len() >= ASKED_AT_ONCE {
            note(asked.join_next().await, &mut shards)?;
            show(Stage::Count { done: shards.len() as u64, all: count as u64, what: "users located" });
        }
        let api = api.clone();
        asked.spawn(async move { (number, api.user(&user_name(number)).await) });
    }
    while let Some(answer) = asked.join_next().await {
        note(Some(answer), &mut shards)?;
    }
    Ok(shards.into_values().collect())
}

type Asked = Result<(usize, Result<crate::client::User, crate::client::ApiError>), tokio::task::JoinError>;

fn note(answer: Option<Asked>, shards: &mut BTreeMap<usize, u32>) -> Result<(), BenchError> {
    if let Some(answer) = answer {
        let (number, user) = answer.map_err(|_| BenchError::ThreadEnded)?;
        shards.insert(number, user?.shard);
    }
    Ok(())
}
