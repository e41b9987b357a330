//! Tests of merging and erasing users when a shard fails partway through.

use actix_web::http::Method;
use actix_web::test::TestRequest;
use serde_json::json;

use super::fakes::{FakeNode, node};
use super::{admin, send};
use crate::ledger::Command;
use crate::ledger::merge::MergeStep;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::{MergeReply, Reply};
use crate::ledger::model::time::LedgerTime;

fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

const UNDONE: &str = "the request was not applied";
const IN_DOUBT: &str = "may or may not have been applied";

async fn error_detail(node: &FakeNode, request: TestRequest) -> String {
    send(node, request).await.problem(503, "unavailable")["detail"].as_str().unwrap().to_owned()
}

#[actix_web::test]
async fn partial_merge_is_reported_as_uncertain() {
    let node = node();
    let merge = || admin(Method::POST, "/v1/users/ann/merge").set_json(json!({"from": "anon"}));
    let before = error_detail(&node, merge()).await;
    assert!(before.contains(UNDONE), "{before}");
    node.users.will_reply(Ok(Reply::Merge(MergeReply::Taken(0))));
    let after = error_detail(&node, merge()).await;
    assert!(after.contains(IN_DOUBT), "{after}");
}

#[actix_web::test]
async fn merge_over_id_limit_is_rejected() {
    let node = node();
    node.users.will_reply(Ok(Reply::Merge(MergeReply::Full)));
    let merge = admin(Method::POST, "/v1/users/ann/merge").set_json(json!({"from": "anon"}));
    send(&node, merge).await.problem(409, "too_many");
}

#[actix_web::test]
async fn partial_erase_is_reported_as_uncertain() {
    let node = node();
    let forget = || admin(Method::DELETE, "/v1/users/ann");
    let before = error_detail(&node, forget()).await;
    assert!(before.contains(UNDONE), "{before}");
    let begin = Command::Merge { user: user("ann"), other: user("anon"), step: MergeStep::Begin };
    node.read.change(|facts| drop(facts.ledger.apply(begin, LedgerTime(1))));
    node.users.will_reply(Ok(Reply::Done));
    let after = error_detail(&node, forget()).await;
    assert!(after.contains(IN_DOUBT), "{after}");
}
