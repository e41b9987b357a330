//! The `page-views` job: each user connects five times and stays for a second, as in `engage bench page-views`.

use std::io;
use std::rc::Rc;
use std::time::{Duration, Instant};

use engage::bench::options::PAGE_VIEW_RATE;
use engage::clock;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::scene::{Found, Scene, User};
use crate::speech::Speech;

const VIEWS_PER_USER: usize = 5;
const STAY: Duration = Duration::from_secs(1);

pub async fn run<S: Speech>(scene: Rc<Scene>) -> io::Result<Value> {
    let (count, rate) = (scene.options.user_count, scene.options.rate.unwrap_or(PAGE_VIEW_RATE));
    S::prepare(&scene.ground, 0..count).await?;
    tokio::time::sleep(scene.options.warm_up).await;
    let (cpu_before, begun) = (scene.ground.cpu_seconds(), clock::monotonic());
    scene.from.set(Some(begun));
    let mut users = JoinSet::new();
    for number in 0..count {
        let scene = Rc::clone(&scene);
        users.spawn_local(async move {
            for pass in 0..VIEWS_PER_USER {
                let intended = begun + Duration::from_secs_f64((pass * count + number) as f64 / rate);
                tokio::time::sleep_until(intended.into()).await;
                let viewed = tokio::time::timeout(scene.options.patience, view::<S>(&scene, number, intended)).await;
                if let Err(error) = viewed.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                    scene.error("page view", &error);
                }
            }
        });
    }
    while users.join_next().await.is_some() {}
    let cpu = scene.ground.cpu_seconds() - cpu_before;

    let mut found = Found::default();
    let tally = scene.tally.borrow();
    found.add("page_views", tally.caught_up.count() as f64);
    found.add("server_cpu_ms_per_view", cpu * 1_000.0 / tally.caught_up.count().max(1) as f64);
    found.add_waits("hello", &tally.caught_up);
    Ok(found.end(&format!("page-views, {count} users"), &tally))
}

async fn view<S: Speech>(scene: &Scene, number: usize, intended: Instant) -> io::Result<()> {
    let link = User::<S>::new(number).connect(scene).await?;
    scene.note(intended, |tally| &mut tally.caught_up);
    tokio::time::sleep(STAY).await;
    link.close().await
}
