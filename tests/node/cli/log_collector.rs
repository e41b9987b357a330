//! A node whose stderr is a pipe.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use reqwest::Method;

use crate::nodes::settings;
use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, Address, is_ready};
use crate::support::ports::reserve_port;
use crate::support::{runner, wait};

#[tokio::test]
async fn node_serves_while_its_stderr_is_not_read() {
    let (folder, address) = (tempfile::tempdir().unwrap(), Address(format!("127.0.0.1:{}", reserve_port())));
    let settings = settings()
        .with("node.storage", "memory")
        .with("http.access_log", "all")
        .with("http.listen", &address.0)
        .with("cluster.listen", &format!("127.0.0.1:{}", reserve_port()));
    let mut command = Command::new(runner::binary());
    command.args(["serve", "--until-stdin-closes"]).env_clear().envs(settings.environment()).current_dir(folder.path());
    let mut node = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait::until_blocking("the node is ready", || is_ready(&address.0).then_some(()));

    // These lines are more than the 64 KiB that a pipe holds.
    let api = Api::at(&address, Some(ADMIN_KEY));
    for number in 0..400 {
        let request = api.request(Method::GET, "/healthz").header("user-agent", "x".repeat(200));
        api.send(request.header("x-request-id", format!("request-{number}"))).await.ok(200);
    }
    api.queue_plain("ann", "hello").await;

    let mut lines = BufReader::new(node.stderr.take().unwrap()).lines();
    let found = tokio::task::spawn_blocking(move || lines.any(|line| line.unwrap().contains("request-399")));
    assert!(wait::within("the queued lines are written", found).await.unwrap());
    // Waiting closes stdin.
    node.wait().unwrap();
}
