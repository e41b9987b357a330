//! Short links, added questions and response deletions, which 0.5.0 introduced, work at every stage of an upgrade.
//! So does `top`, while topics and `goal.tuning` wait for the last node, as do the imports and results of 0.7.0.

use reqwest::Method;
use serde_json::{Value, json};

use super::binary::{self, Installation};
use super::targeting::send;
use crate::support::api::{Api, encode};
use crate::support::cluster::{Cluster, Plan};
use crate::support::requests::{page_hello, requested_offer};
use crate::support::wait;

const NODES: usize = 3;
const SHORT_TOKEN_MAX_BYTES: usize = 160;
const SURVEY: &str = "/v1/campaigns/nps";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn survey_features_of_5274d2f_work_throughout_an_upgrade() {
    let released = binary::released("5274d2f");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    let mut questions = Vec::new();
    add_question(&cluster.member(0).admin(), &mut questions).await;
    let released_link = short_link(&cluster.member(0).admin(), "ann").await;

    for (stage, installation) in installations.iter().enumerate() {
        installation.upgrade(&mut cluster, stage).await;
        cluster.until_balanced().await;
        for index in 0..NODES {
            let api = cluster.member(index).admin();
            let user = format!("spammer-{stage}-{index}");
            add_question(&api, &mut questions).await;
            complete(&cluster, (index + 1) % NODES, &short_link(&api, &user).await).await;
            let deletion = send(&api, Method::DELETE, &format!("{SURVEY}/responses/{user}"), &Value::Null).await;
            assert!(deletion.status < 300, "{user}: {}", deletion.text);
        }
        check_newer_features(&cluster.member(0).admin(), stage + 1 == NODES).await;
    }

    complete(&cluster, 0, &released_link).await;
    let responses = send(&cluster.member(0).admin(), Method::GET, &format!("{SURVEY}/responses"), &Value::Null).await.lines();
    assert_eq!(responses.iter().map(|response| &response["user"]).collect::<Vec<_>>(), ["ann"]);
    let summary = send(&cluster.member(1).admin(), Method::GET, &format!("{SURVEY}/summary?by=$topic"), &Value::Null).await.ok(200);
    assert_eq!(summary["groups"][0]["value"], "Speed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn imports_and_new_results_wait_for_the_last_node_of_df277f4() {
    let released = binary::released("df277f4");
    let installations: Vec<Installation> = (0..NODES).map(|_| Installation::of(&released)).collect();
    installations[1..].iter().for_each(|installation| installation.replace(&binary::current()));
    let mut cluster = Cluster::start(Plan::of(NODES).on_hosts(installations.iter().map(Installation::host).collect())).await;
    cluster.until_balanced().await;
    let api = cluster.member(1).admin();
    add_question(&api, &mut Vec::new()).await;
    complete(&cluster, 1, &short_link(&api, "ann").await).await;
    let rating = json!({"engagement": {"payload": 1}, "audience": "everyone", "trigger": {"event": "closed"}, "record": ["$event.agent"]});
    let requests = [
        (Method::POST, format!("{SURVEY}/finished"), json!({"users": ["bob", "cy"]})),
        (Method::PUT, "/v1/campaigns/rating".to_owned(), rating),
        (Method::PUT, "/v1/topics".to_owned(), json!({"topics": [{"name": "Speed", "match": "words", "keywords": ["speed"]}]})),
        (Method::GET, format!("{SURVEY}/summary?by=$topic&match={}", encode(r#"{"$state":"completed"}"#)), Value::Null),
        (Method::GET, format!("{SURVEY}/responses?include=email"), Value::Null),
    ];
    for (method, path, body) in &requests {
        api.send(api.request(method.clone(), path).json(body)).await.problem(503, "unavailable");
    }

    installations[0].upgrade(&mut cluster, 0).await;
    cluster.until_balanced().await;
    for index in 0..NODES {
        let api = cluster.member(index).admin();
        for (method, path, body) in &requests {
            let response = send(&api, method.clone(), path, body).await;
            assert!(response.status < 300, "{path}: {}", response.text);
        }
        send(&api, Method::POST, "/v1/users/ann/events", &json!({"event": "closed", "properties": {"agent": index}})).await.ok(200);
        let export = send(&api, Method::GET, "/v1/users/ann/export", &Value::Null).await.ok(200);
        assert_eq!(export["event_properties"][0]["properties"], json!({"agent": 0}));
    }
    assert_eq!(send(&api, Method::GET, SURVEY, &Value::Null).await.ok(200)["totals"]["imported"], 2);

    // A restarted node does not know the version of a member that is down.
    (1..NODES).for_each(|index| cluster.member_mut(index).kill());
    cluster.restart_without_waiting(1);
    let api = cluster.member(1).admin();
    for (method, path, body) in &requests {
        let served =
            || async { api.try_send(api.request(method.clone(), path).json(body)).await.ok().filter(|response| response.status == 200) };
        wait::until("the restarted node serves the request", served).await;
    }
}

async fn check_newer_features(api: &Api, is_upgrade_complete: bool) {
    send(api, Method::PUT, "/v1/topics", &json!({"topics": [{"name": "Speed", "keywords": ["speed"]}]})).await.ok(200);
    assert_eq!(send(api, Method::GET, &format!("{SURVEY}/summary?by=plan&top=1"), &Value::Null).await.ok(200)["omitted"], 0);
    let tuned = json!({"engagement": {"payload": 1}, "audience": "listed", "goal": {"event": "paid", "tuning": 500}});
    if is_upgrade_complete {
        assert_eq!(send(api, Method::PUT, "/v1/campaigns/tuned", &tuned).await.json()["goal"]["tuning"], 500);
    } else {
        api.send(api.request(Method::PUT, "/v1/campaigns/tuned").json(&tuned)).await.problem(503, "unavailable");
        // Topics are unavailable only while an older node owns a shard, which the balancer soon brings about.
        let rejected = || async { Some(api.get(&format!("{SURVEY}/summary?by=$topic")).await).filter(|response| response.status != 200) };
        wait::until("an older node owns a shard", rejected).await.problem(503, "unavailable");
    }
}

async fn add_question(api: &Api, questions: &mut Vec<Value>) {
    questions.push(json!({"id": format!("q{}", questions.len()), "type": "text", "title": "Why?"}));
    let campaign = json!({"engagement": {"payload": {"kind": "survey", "questions": questions}}, "audience": "listed"});
    let saved = send(api, Method::PUT, SURVEY, &campaign).await;
    assert!(saved.status < 300, "{}", saved.text);
}

async fn short_link(api: &Api, user: &str) -> Value {
    let token = send(api, Method::POST, &format!("{SURVEY}/links"), &json!({"users": [user]})).await.ok(200)["links"][0]["token"].take();
    assert!(token.as_str().is_some_and(|token| token.len() <= SHORT_TOKEN_MAX_BYTES), "{token}");
    token
}

/// Opens a link on the member at `index`, and completes the survey.
async fn complete(cluster: &Cluster, index: usize, token: &Value) {
    let mut page = page_hello(token).connect_to(&cluster.member(index).address()).await;
    page.expect("caught_up").await;
    let offer = requested_offer(&mut page, "nps").await;
    let ack = json!({"type": "ack", "id": "nps", "window": offer["window"], "step": offer["steps"], "data": {"q0": "Speed"}});
    let confirm = page.request(ack, "confirm").await;
    assert!(confirm["state"] == "completed" && confirm["stored"] == true, "{confirm}");
}
