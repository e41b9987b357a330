//! A restore repeats later erasures, deletions and sign-outs (G17), and brings back a node whose links and tokens work.

use std::future::ready;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::markers::{files_with, marker};
use crate::support::node::{ADMIN_KEY, Node, Settings};
use crate::support::runner::{CommandOutput, run};
use crate::support::survey::{Respondent, Survey, columns};
use crate::support::wait;

const CLUSTER_SECRET: &str = "a-cluster-secret-that-the-operator-configured";

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn back_up(node: &Node, file: &Path) -> CommandOutput {
    let output = run(&["backup", text(file), "--url", &node.url(), "--key", ADMIN_KEY], &[]);
    output.succeeds();
    output
}

fn restore(node: &Node, file: &Path, options: &[&str]) -> CommandOutput {
    let data_dir = node.data_dir();
    run(&[&["restore", text(file)], options].concat(), &[("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", text(&data_dir))])
}

async fn is_signed_out(node: &Node, user: &Respondent) -> bool {
    let ack = json!({"type": "ack", "id": "any", "window": "w1", "step": 1});
    let body = json!({"token": user.token(), "device": "phone", "messages": [ack]});
    Api::with_key(node, None).post("/v1/messages", &body).await.text.contains("signed out")
}

async fn export(node: &Node, user: &str) -> String {
    Api::admin(node).get(&format!("/v1/users/{user}/export")).await.text
}

/// A backup, after which Ann was erased, Bob's response was deleted, and Cem was signed out. Eve's response stays. Bob
/// answered as a visitor, and was merged before the backup.
struct Story {
    node: Node,
    survey: Survey,
    file: PathBuf,
    /// Ann's ID, her answer and Bob's answer.
    markers: [String; 3],
    backups: tempfile::TempDir,
}

impl Story {
    async fn play(is_scheduled: bool) -> Story {
        let backups = tempfile::tempdir().unwrap();
        let mut settings = Settings::new().with("cluster.secret", CLUSTER_SECRET);
        if is_scheduled {
            settings = settings.with("backup.url", &format!("file://{}", backups.path().display()));
        }
        let node = Node::start(settings);
        let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
        let mut spec = survey.spec(1);
        spec["remember"] = json!(["nps"]);
        survey.put(&spec).await.ok(200);
        let markers = ["id", "answer", "other-answer"].map(marker);
        let [ann, answer, other_answer] = &markers;
        survey.respond(&survey.user(ann), 2, &json!({"nps": 1, "why": answer})).await;
        survey.respond(&survey.user("visitor"), 2, &json!({"nps": 3, "why": other_answer})).await;
        survey.respond(&survey.user("eve"), 2, &json!({"nps": 9})).await;
        api.post("/v1/users/bob/merge", &json!({"from": "visitor"})).await.ok(200);
        // An erasure from before the backup must not hit the user who has returned.
        assert_eq!(api.delete("/v1/users/dan").await.status, 204);
        api.queue_plain("dan", "welcome").await;
        let file = backups.path().join("manual.backup");
        back_up(&node, &file);

        assert_eq!(api.delete(&format!("/v1/users/{ann}")).await.status, 204);
        assert_eq!(survey.delete_response("visitor").await, 204);
        api.post("/v1/users/cem/sign-out", &json!({})).await.ok(200);
        Story { node, survey, file, markers, backups }
    }

    async fn assert_nothing_is_back(&mut self) {
        let markers = self.markers.each_ref().map(String::as_str);
        assert_eq!(files_with(&self.node.data_dir().join("snapshots"), &markers), [""; 0]);
        self.node.start_again();
        let (node, survey) = (&self.node, &self.survey);
        assert_eq!(columns(&survey.responses().await, &["user"]), json!([["eve"]]));
        assert_eq!(Api::admin(node).get(&format!("/v1/users/{}/export", markers[0])).await.status, 404);
        let bob = export(node, "bob").await;
        assert!(bob.contains("remembered") && !bob.contains(r#""nps":3"#) && !bob.contains(markers[2]), "{bob}");
        assert!(export(node, "dan").await.contains("welcome"));
        assert!(is_signed_out(node, &survey.user("cem")).await && !is_signed_out(node, &survey.user("eve")).await);
        let retry = json!({"batch": [{"type": "identify", "userId": markers[0], "traits": {"a": 1}, "timestamp": "2026-01-01T00:00:00Z"}]});
        assert_eq!(Api::admin(node).post("/v1/batch", &retry).await.ok(200)["rejected"], 1);
    }

    fn stop(&mut self) {
        self.node.request_stop();
        self.node.wait_for_exit();
    }
}

#[tokio::test]
async fn restore_repeats_what_the_data_directory_recorded() {
    let mut story = Story::play(false).await;
    story.stop();
    let restored = restore(&story.node, &story.file, &["--set-aside", "--json"]);
    restored.succeeds();
    let repeated = serde_json::from_str::<Value>(&restored.stdout).unwrap()["repeated"].take();
    assert_eq!(repeated, json!({"erasures": 1, "response_deletions": 1, "sign_outs": 1}));
    story.assert_nothing_is_back().await;
}

#[tokio::test]
async fn restore_on_a_new_disk_repeats_what_is_beside_the_backups() {
    let mut story = Story::play(true).await;
    let contents = |folder: &Path| {
        let files = std::fs::read_dir(folder.join("revocations")).into_iter().flatten();
        Vec::from_iter(files.filter_map(|file| std::fs::read(file.ok()?.path()).ok()))
    };
    // A read waits until the sign-out is stored.
    assert!(export(&story.node, "cem").await.contains("signed_out_before"));
    let is_copied = || ready((contents(story.backups.path()) == contents(&story.node.data_dir())).then_some(()));
    wait::until("the revocations are beside the backups", is_copied).await;
    assert_eq!(files_with(&story.backups.path().join("revocations"), &[&story.markers[0]]), [""; 0]);
    story.node.kill();
    std::fs::remove_dir_all(story.node.data_dir()).unwrap();
    restore(&story.node, &story.file, &[]).succeeds();
    story.assert_nothing_is_back().await;
}

#[tokio::test]
async fn damaged_record_stops_the_restore_unless_it_is_skipped() {
    let mut story = Story::play(false).await;
    story.stop();
    let segment = std::fs::read_dir(story.node.data_dir().join("revocations")).unwrap().next().unwrap().unwrap().path();
    std::fs::write(&segment, "damaged").unwrap();
    let stopped = restore(&story.node, &story.file, &["--set-aside"]);
    assert!(
        stopped.code == 1 && stopped.stderr.contains(text(&segment)) && stopped.stderr.contains("--skip-revocations"),
        "{}",
        stopped.stderr
    );
    assert!(story.node.data_dir().join("node.json").exists(), "nothing was set aside");

    let skipped = restore(&story.node, &story.file, &["--set-aside", "--skip-revocations"]);
    assert!(skipped.code == 0 && skipped.stderr.contains("sign-outs are undone"), "{}", skipped.stderr);
    story.node.start_again();
    assert_eq!(story.survey.responses().await.len(), 3);
}

#[test]
fn unmounted_backup_directory_stops_the_restore() {
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("backup"), folder.path().join("data"));
    back_up(&Node::start(Settings::new().with("cluster.secret", CLUSTER_SECRET)), &file);
    let url = format!("file://{}/unmounted", folder.path().display());
    let environment = [("ENGAGE_CLUSTER__SHARDS", "4"), ("ENGAGE_NODE__DATA_DIR", text(&data_dir)), ("ENGAGE_BACKUP__URL", &url)];
    let stopped = run(&["restore", text(&file)], &environment);
    assert!(stopped.code == 1 && stopped.stderr.contains("mount its volume"), "{}", stopped.stderr);
}

#[tokio::test]
async fn erasure_stays_pending_until_the_old_data_is_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("backup");
    let mut node = Node::start(Settings::new().with("privacy.erase_within", "10s"));
    Api::admin(&node).queue_plain("ann", "invoice").await;
    back_up(&node, &file);
    node.kill();
    restore(&node, &file, &["--set-aside"]).succeeds();
    node.start_again();
    // A connection does not survive a restart.
    let address = node.address_of();
    let api = || Api::at(&address, Some(ADMIN_KEY));
    let problems = async || api().get("/v1/cluster").await.ok(200)["health"]["problems"].to_string();
    assert!(!problems().await.contains("erasure_blocked"), "nobody was erased yet");

    assert_eq!(api().delete("/v1/users/ann").await.status, 204);
    let old_data = node.data_dir().join("set-aside/1");
    let is_named = async || problems().await.contains(text(&old_data)).then_some(());
    wait::until("the verdict names the folder", is_named).await;
    node.stop_and_start_again();
    wait::until("the verdict names the folder after a restart", is_named).await;
    let is_rewritten = || ready(node.log().contains("erased users removed from the data directory").then_some(()));
    wait::until("the node's own files are rewritten", is_rewritten).await;
    let pending_seconds = async || api().metric("engage_erasure_pending_seconds").await;
    wait::until("the erasure is still pending", async || (pending_seconds().await > 2.0).then_some(())).await;
    assert!(old_data.join("node.json").exists(), "the old data is never deleted");

    std::fs::remove_dir_all(&old_data).unwrap();
    let is_finished = async || (pending_seconds().await == 0.0 && !problems().await.contains("erasure_blocked")).then_some(());
    wait::until("the erasure is finished", is_finished).await;
}

#[tokio::test]
async fn restore_on_a_new_disk_needs_the_generated_secrets() {
    let folder = tempfile::tempdir().unwrap();
    let (file, copy) = (folder.path().join("backup"), folder.path().join("secrets.toml"));
    let mut node = Node::start(Settings::new());
    let secrets = node.data_dir().join("secrets.toml");
    assert!(back_up(&node, &file).stderr.contains("secrets.toml"));
    std::fs::copy(&secrets, &copy).unwrap();
    let generated = std::fs::read_to_string(&copy).unwrap();
    let values: Vec<&str> = generated.split('"').filter(|value| value.len() == 43).collect();
    assert_eq!(files_with(folder.path(), &values).len(), 1, "only the copy has the secrets");
    node.kill();
    std::fs::remove_dir_all(node.data_dir()).unwrap();

    let stopped = restore(&node, &file, &[]);
    assert!(stopped.code == 1 && stopped.stderr.contains("--secrets") && stopped.stderr.contains("--new-secrets"), "{}", stopped.stderr);
    // A service manager starts the node on the new disk before the operator gets to the restore.
    node.start_again();
    node.kill();
    let stopped = restore(&node, &file, &["--set-aside"]);
    assert!(stopped.code == 1 && stopped.stderr.contains("has other secrets"), "{}", stopped.stderr);
    let other = folder.path().join("other.toml");
    std::fs::rename(&secrets, &other).unwrap();
    assert_eq!(restore(&node, &file, &["--set-aside", "--secrets", text(&other)]).code, 1);

    restore(&node, &file, &["--set-aside", "--secrets", text(&copy)]).succeeds();
    assert_eq!(std::fs::read_to_string(&secrets).unwrap(), generated);
    std::fs::remove_dir_all(node.data_dir()).unwrap();
    restore(&node, &file, &["--new-secrets"]).succeeds();
}
