//! Erasing a user or deleting a response removes the data from every file in the data directory.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::markers::{files_with, marker, until_erased};
use crate::support::node::Node;
use crate::support::survey::{Respondent, Survey, columns};
use crate::support::wait;

/// A node with a survey that Bob and one more user have answered. Each kind of data about that user is a marker.
struct Fixture {
    node: Node,
    survey: Survey,
    user: Respondent,
    markers: [String; 4],
}

impl Fixture {
    async fn start() -> Fixture {
        let node = dedicated(&[("privacy.erase_within", "10s"), ("cluster.shards", "2"), ("cluster.snapshot_interval", "1s")]);
        let survey = Survey::start(node.address_of(), "nps").await;
        let markers = ["id", "tag", "payload", "answer"].map(marker);
        let [id, tag, payload, answer] = &markers;
        let user = survey.user(id).with("email", json!(tag));
        survey.respond(&survey.user("bob"), 2, &json!({"nps": 9, "why": "fast"})).await;
        survey.respond(&user, 2, &json!({"nps": 1, "why": answer})).await;
        Api::admin(&node).queue(id, &json!({"id": "invoice", "payload": payload})).await;
        for marker in &markers {
            let is_stored = || std::future::ready(files_with(&node.data_dir(), &[marker]).pop());
            wait::until(&format!("{marker} is in a file"), is_stored).await;
        }
        Fixture { node, survey, user, markers }
    }

    fn markers(&self) -> [&str; 4] {
        self.markers.each_ref().map(String::as_str)
    }

    async fn erase(&self) {
        assert_eq!(Api::admin(&self.node).delete(&format!("/v1/users/{}", self.user.id)).await.status, 204);
    }

    async fn until_erased(&self) {
        until_erased(&self.node.data_dir(), &self.markers()).await;
    }

    /// Checks that only Bob's response remains, also after a crash, and that the stopped node's files are clean.
    async fn assert_only_bob_remains(&mut self) {
        let expected = json!([["bob", {"nps": 9, "why": "fast"}]]);
        assert_eq!(columns(&self.survey.responses().await, &["user", "data"]), expected);
        self.node.kill();
        assert_eq!(files_with(&self.node.data_dir(), &self.markers()), [""; 0]);
        self.node.start_again();
        assert_eq!(columns(&self.survey.responses().await, &["user", "data"]), expected);
    }
}

#[tokio::test]
async fn erased_user_is_in_no_file() {
    let mut fixture = Fixture::start().await;
    let (data_dir, answer) = (fixture.node.data_dir(), fixture.markers()[3]);
    let is_in_store = || std::future::ready(files_with(&data_dir, &[answer]).into_iter().find(|file| file.contains("/responses/")));
    wait::until("a snapshot flushes the answer to the response store", is_in_store).await;
    // Closing a connection must not write the ID to the log again.
    let _connected = fixture.user.hello().connect(&fixture.node).await;

    fixture.erase().await;
    fixture.until_erased().await;
    let api = Api::admin(&fixture.node);
    wait::until("no erasure is pending", || async { (api.metric("engage_erasure_pending_seconds").await == 0.0).then_some(()) }).await;
    fixture.assert_only_bob_remains().await;
}

#[tokio::test]
async fn erasure_resumes_after_a_kill() {
    let mut fixture = Fixture::start().await;
    fixture.erase().await;
    fixture.node.kill();
    fixture.node.start_again();
    fixture.until_erased().await;
    fixture.assert_only_bob_remains().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn sign_out_outlives_erasure() {
    let mut fixture = Fixture::start().await;
    let old_hello = fixture.user.hello();
    Api::admin(&fixture.node).post(&format!("/v1/users/{}/sign-out", fixture.user.id), &json!({})).await.ok(200);
    fixture.erase().await;
    fixture.until_erased().await;
    fixture.assert_only_bob_remains().await;

    let mut device = Device::open(&fixture.node).await;
    device.send(old_hello.message()).await;
    device.expect_error("unauthorized").await;
    device.expect_closed(4401).await;
    // The rejected hello wrote the ID and the tags to the log.
    fixture.until_erased().await;
}

#[tokio::test]
async fn deleted_response_is_in_no_file() {
    let mut fixture = Fixture::start().await;
    let (data_dir, answer) = (fixture.node.data_dir(), fixture.markers[3].clone());
    let window = fixture.survey.responses().await.into_iter().find(|line| line["user"] == fixture.user.id).unwrap()["window"].take();
    assert_eq!(fixture.survey.delete_response(&fixture.user.id).await, 204);
    fixture.node.kill();
    fixture.node.start_again();
    until_erased(&data_dir, &[&answer]).await;

    // A device that missed its confirm writes the answer to the log again.
    let ack = json!({"type": "ack", "id": "nps", "window": window, "step": 2, "data": {"nps": 1, "why": answer}});
    let body = json!({"token": fixture.user.token(), "device": "phone", "messages": [ack]});
    assert_eq!(Api::with_key(&fixture.node, None).post("/v1/messages", &body).await.ok(200)[0]["stored"], false);
    until_erased(&data_dir, &[&answer]).await;
    assert_eq!(columns(&fixture.survey.responses().await, &["user"]), json!([["bob"]]));
}
