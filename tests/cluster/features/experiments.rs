//! Assignments, conversions and remembered answers stay exact through a failover, merges, an erasure and a restore.

use serde_json::{Value, json};

use crate::features::responses::assert_replicas_are_equal;
use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::node::{Node, Settings};
use crate::support::runner::run;
use crate::support::survey::{Survey, columns};

const VARIANTS: [&str; 3] = ["a", "b", "none"];

/// A user who has converted, and who has answered the survey unless the variant is the control.
struct Participant {
    id: String,
    variant: Value,
    /// The variant under which the user counts.
    counted: Value,
}

async fn convert(api: &Api, user: &str) {
    api.post(&format!("/v1/users/{user}/events"), &json!({"event": "export"})).await.ok(200);
}

/// Checks that the experiment and the audience of a follow-up consist of exactly these users.
async fn assert_counts(api: &Api, users: &[Participant]) {
    let count = |variant: &str| users.iter().filter(|user| user.counted == variant).count();
    let expected = VARIANTS.map(|id| json!([id, count(id), if id == "none" { 0 } else { count(id) }, count(id)]));
    let experiment = api.get("/v1/campaigns/nps/experiment").await.ok(200);
    assert_eq!(columns(experiment["variants"].as_array().expect("a list"), &["id", "assigned", "shown", "converted"]), json!(expected));
    let follow_up = json!({"audience": {"match": {"$campaign": {"id": "nps", "match": {"answer.nps": 3}}}}});
    assert_eq!(
        api.post("/v1/audiences/estimate", &follow_up).await.ok(200)["users"],
        users.iter().filter(|user| user.variant != "none").count()
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn experiment_stays_exact_through_failover_merge_erasure_and_restore() {
    let mut cluster = Cluster::start(Plan::of(3).with("cluster.shards", "3")).await;
    cluster.until_balanced().await;
    let (api, address) = (cluster.member(1).admin(), cluster.member(1).address());
    let survey = Survey::start(address.clone(), "nps").await;
    let round = |number: u32| {
        let mut spec = survey.spec(number);
        spec["variants"] = json!(VARIANTS.map(|id| json!({"id": id, "weight": 1, "control": id == "none"})));
        (spec["goal"], spec["remember"]) = (json!({"event": "export"}), json!(["nps"]));
        spec
    };
    survey.put(&round(1)).await.ok(200);
    let mut users = Vec::new();
    for id in (0..18).map(|number| format!("user-{number:02}")) {
        let mut device = survey.user(&id).hello().connect_to(&address).await;
        let offer = device.offers_until_caught_up().await.pop();
        if let Some(offer) = &offer {
            device.ack_with_data(offer, 2, &json!({"nps": 3})).await;
        }
        device.close().await;
        convert(&api, &id).await;
        let variant = offer.map_or(json!("none"), |offer| offer["variant"].clone());
        users.push(Participant { id, counted: variant.clone(), variant });
    }
    assert_counts(&api, &users).await;

    cluster.member_mut(0).kill();
    cluster.until_all_led().await;
    assert_counts(&api, &users).await;

    // The assignment with a delivery survives a merge with a control user, in either direction. The earlier one counts.
    let mut take = |variant: &str| users.remove(users.iter().position(|user| user.variant == variant).expect("a user of the variant"));
    for (from, into, variant) in [(take("a"), take("none"), "a"), (take("none"), take("b"), "b")] {
        api.post(&format!("/v1/users/{}/merge", into.id), &json!({"from": from.id})).await.ok(200);
        let counted = if from.id < into.id { from.counted } else { into.counted };
        users.push(Participant { id: into.id, variant: json!(variant), counted });
    }
    assert_counts(&api, &users).await;

    let erased = format!("/v1/users/{}", users.pop().expect("a merged user").id);
    assert_eq!(api.delete(&erased).await.status, 204);
    assert_counts(&api, &users).await;
    assert_replicas_are_equal(&cluster, 3).await;

    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup").display().to_string();
    cluster.run_cli(1, &["backup", &file]).await.succeeds();
    let mut node = Node::start(Settings::new().with("cluster.shards", "3"));
    node.kill();
    let data_dir = node.data_dir().display().to_string();
    std::fs::remove_dir_all(&data_dir).expect("the data directory exists");
    run(&["restore", &file], &[("ENGAGE_CLUSTER__SHARDS", "3"), ("ENGAGE_NODE__DATA_DIR", &data_dir)]).succeeds();
    node.start_again();

    let api = Api::admin(&node);
    api.get(&format!("{erased}/export")).await.problem(404, "not_found");
    survey.at(node.address_of()).put(&round(2)).await.ok(200);
    for Participant { id, variant, .. } in &users {
        let mut device = survey.user(id).hello().with("device", json!("laptop")).connect(&node).await;
        assert_eq!(device.offers_until_caught_up().await.first().map_or(&json!("none"), |offer| &offer["variant"]), variant, "{id}");
        convert(&api, id).await;
    }
    assert_counts(&api, &users).await;
}
