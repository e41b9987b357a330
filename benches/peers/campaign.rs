//! The `campaign` job: one Socket.IO broadcast to all connected users. As in `engage bench campaign`, nobody acks it.

use std::io;
use std::rc::Rc;

use engage::clock;
use serde_json::Value;

use crate::link::Publisher;
use crate::scene::{Found, Scene, User};
use crate::socketio::SocketIo;
use crate::speech::{Heard, bad, body};

pub async fn run(scene: Rc<Scene>) -> io::Result<Value> {
    let count = scene.options.user_count;
    let publisher = Publisher::<SocketIo>::open(&scene.ground, |_| {}).await?;
    for (mut user, mut link) in scene.connect((0..count).map(User::<SocketIo>::new).collect()).await {
        let scene = Rc::clone(&scene);
        tokio::task::spawn_local(async move {
            let mut heard = Vec::new();
            loop {
                if let Err(error) = link.listen(&mut user.speech, &mut heard).await {
                    return scene.error("connection", &error);
                }
                if let Some(sent) = scene.from.get().filter(|_| heard.contains(&Heard::Broadcast)) {
                    scene.note(sent, |tally| &mut tally.reached);
                }
                heard.clear();
            }
        });
    }
    tokio::time::sleep(scene.options.warm_up).await;
    let cpu_before = scene.ground.cpu_seconds();
    scene.from.set(Some(clock::monotonic()));
    publisher.say(|_, out| SocketIo::broadcast(&body(0, scene.options.payload_bytes), out));
    let reached_count = || scene.tally.borrow().reached.count();
    if !scene.wait_until(|| reached_count() >= count as u64).await {
        return Err(bad(format!("the broadcast reached only {} of {count} users", reached_count())));
    }

    let mut found = Found::default();
    let tally = scene.tally.borrow();
    found.add("users_reached", tally.reached.count() as f64);
    found.add("all_reached_s", tally.reached.max_ms() / 1_000.0);
    found.add("half_reached_s", tally.reached.quantile_ms(0.5) / 1_000.0);
    found.add("server_cpu_s", scene.ground.cpu_seconds() - cpu_before);
    Ok(found.end(&format!("campaign, {count} users"), &tally))
}
