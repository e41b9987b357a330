//! Tests of requests that are rejected for their key, route, size or format.

use std::collections::BTreeSet;

use actix_web::http::Method;
use actix_web::http::header::{ALLOW, AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE};
use actix_web::test::TestRequest;
use serde_json::json;

use super::fakes::{node, node_with};
use super::{admin, send};
use crate::config::Role;
use crate::http::middleware::limits::Bounds;
use crate::http::routes::{Access, ROUTES};

fn path(template: &str) -> String {
    template.replace("{user}", "u1").replace("{id}", "nps").replace("{name}", "n2")
}

#[actix_web::test]
#[ignore = "slow"]
async fn protected_routes_return_401_without_valid_key() {
    let node = node();
    for entry in ROUTES.iter().filter(|entry| entry.access != Access::Anyone) {
        for authorization in ["", "Bearer", "Bearer wrong-key", "Basic admin-key", "admin-key"] {
            let request =
                TestRequest::with_uri(&path(entry.path)).method(entry.method.clone()).insert_header((AUTHORIZATION, authorization));
            let response = send(&node, request).await;
            response.problem(401, "unauthorized");
            assert_eq!(response.header("www-authenticate"), "Bearer realm=\"engage\"");
        }
        let response = send(&node, TestRequest::with_uri(&path(entry.path)).method(entry.method.clone())).await;
        response.problem(401, "unauthorized");
    }
    assert!(node.users.received.lock().unwrap().is_empty());
}

#[actix_web::test]
#[ignore = "slow"]
async fn wrong_role_returns_403() {
    let node = node();
    let keys = [(Role::Publish, "publish-key"), (Role::Read, "read-key"), (Role::Editor, "editor-key"), (Role::Admin, "admin-key")];
    for entry in ROUTES {
        let Access::Roles(roles) = entry.access else { continue };
        for (role, key) in keys {
            let request = TestRequest::with_uri(&path(entry.path)).method(entry.method.clone());
            let response = send(&node, request.insert_header((AUTHORIZATION, format!("Bearer {key}")))).await;
            if role == Role::Admin || roles.contains(&role) || (role == Role::Editor && roles.contains(&Role::Read)) {
                assert!(![401, 403].contains(&response.status.as_u16()), "{role:?} {} {}", entry.method, entry.path);
            } else {
                let problem = response.problem(403, "forbidden");
                assert!(problem["detail"].as_str().unwrap().contains(roles[0].as_str()), "{problem}");
            }
        }
    }
}

#[actix_web::test]
async fn role_permissions_match_documentation() {
    let may = |role: Role| {
        let routes = ROUTES.iter().filter(|entry| matches!(entry.access, Access::Roles(roles) if roles.contains(&role)));
        routes.map(|entry| format!("{} {}", entry.method, entry.path)).collect::<Vec<_>>()
    };
    let reads = ["GET /v1/users/{user}/engagements", "GET /v1/users/{user}/engagements/{id}", "GET /v1/users/{user}"];
    let writes = [
        "POST /v1/users/{user}/engagements",
        "DELETE /v1/users/{user}/engagements/{id}",
        "POST /v1/users/{user}/engagements/{id}/reset",
        "POST /v1/engagements",
    ];
    let campaigns = ["GET /v1/campaigns", "GET /v1/campaigns/{id}"];
    let topics = ["GET /v1/topics", "PUT /v1/topics"];
    let of_editors = [
        "PUT /v1/campaigns/{id}",
        "PATCH /v1/campaigns/{id}",
        "DELETE /v1/campaigns/{id}",
        "POST /v1/campaigns/{id}/launch",
        "POST /v1/campaigns/{id}/users",
        "POST /v1/campaigns/{id}/finished",
        "POST /v1/lists/read",
        "POST /v1/lists/known",
        "POST /v1/campaigns/{id}/test",
        "POST /v1/users/{user}/picker",
        "GET /v1/users/{user}/picker",
        "DELETE /v1/users/{user}/picker",
    ];
    let only_editors = [
        "DELETE /v1/campaigns/{id}/responses/{user}",
        "GET /v1/webhooks",
        "GET /v1/webhooks/{name}",
        "PUT /v1/webhooks/{name}",
        "DELETE /v1/webhooks/{name}",
        "POST /v1/webhooks/{name}/test",
        "POST /v1/webhooks/{name}/replay",
        "GET /v1/settings",
        "PUT /v1/settings",
    ];
    assert_eq!(may(Role::Editor), [&writes[2..3], &topics[1..], &of_editors, &only_editors].concat());
    let targeting = [
        "GET /v1/users/{user}/attributes",
        "PATCH /v1/users/{user}/attributes",
        "POST /v1/users/{user}/events",
        "GET /v1/users/{user}/campaigns",
        "POST /v1/audiences/estimate",
        "POST /v1/batch",
    ];
    let history = ["GET /v1/campaigns/{id}/definition", "GET /v1/campaigns/{id}/revisions", "GET /v1/campaigns/{id}/applied"];
    let list = ["GET /v1/campaigns/{id}/users"];
    let key = ["GET /v1/key"];
    let user_routes = ["POST /v1/users/{user}/sign-out", "POST /v1/users/{user}/merge"];
    let of_one = [writes[0], reads[0], reads[1], writes[1], writes[2], reads[2], writes[3], user_routes[0], user_routes[1]];
    assert_eq!(
        may(Role::Publish),
        [
            &of_one[..],
            &targeting[..4],
            &["PATCH /v1/attributes"],
            &targeting[4..],
            &topics,
            &campaigns,
            &of_editors[..3],
            &history,
            &of_editors[3..5],
            &list,
            &of_editors[5..8],
            &["POST /v1/campaigns/{id}/links"],
            &of_editors[8..],
            &key
        ]
        .concat()
    );
    let outcomes =
        ["GET /v1/outcomes", "GET /v1/outcomes/readers", "POST /v1/outcomes/readers/{name}", "DELETE /v1/outcomes/readers/{name}"];
    let of_readers = [
        reads[0],
        reads[1],
        "GET /v1/users",
        reads[2],
        targeting[0],
        targeting[3],
        "GET /v1/users/{user}/responses",
        "GET /v1/attributes",
        targeting[4],
    ];
    let results = [
        "GET /v1/campaigns/{id}/experiment",
        "GET /v1/campaigns/{id}/assignments",
        "GET /v1/campaigns/{id}/answers",
        "GET /v1/campaigns/{id}/responses",
        "GET /v1/campaigns/{id}/summary",
        "GET /v1/responses/changes",
    ];
    assert_eq!(
        may(Role::Read),
        [
            &of_readers[..],
            &topics[..1],
            &campaigns,
            &history,
            &list,
            &results,
            &outcomes,
            &["POST /v1/audiences/users", "POST /v1/audiences/lookup", "GET /v1/events", "GET /v1/connections"],
            &key
        ]
        .concat()
    );
    assert_eq!(
        may(Role::Admin),
        [
            "DELETE /v1/users/{user}",
            "GET /v1/users/{user}/export",
            "POST /v1/webhooks/{name}/rotate",
            "GET /v1/cluster",
            "GET /v1/cluster/backup",
            "GET /v1/cluster/figures",
            "GET /v1/cluster/formats",
            "GET /v1/cluster/replicas",
            "POST /v1/cluster/nodes/{name}/drain",
            "POST /v1/cluster/nodes/{name}/shed",
            "DELETE /v1/cluster/nodes/{name}",
            "GET /v1/settings/expiring",
            "POST /v1/sso/sign-out",
            "POST /v1/sample-token",
            "GET /v1/audit",
        ]
    );
}

#[test]
fn campaign_webhook_reader_and_node_changes_are_audited() {
    let is_managed =
        |path: &str| ["/v1/campaigns", "/v1/webhooks", "/v1/outcomes", "/v1/cluster"].iter().any(|start| path.starts_with(start));
    let changes = ROUTES.iter().filter(|entry| entry.method != Method::GET && is_managed(entry.path));
    let unaudited: Vec<_> = changes.filter(|entry| entry.audit_rule().is_none()).map(|entry| entry.path).collect();
    assert_eq!(unaudited, ["/v1/webhooks/{name}/test"]);
}

/// Regression test: a dry run of a campaign used to start the real campaign.
#[actix_web::test]
#[ignore = "slow"]
async fn unsupported_dry_run_is_rejected() {
    let node = node();
    let document = send(&node, TestRequest::with_uri("/openapi.json")).await.json();
    for entry in ROUTES.iter().filter(|entry| entry.method != Method::GET) {
        let parameters = &document["paths"][entry.path][entry.method.as_str().to_lowercase()]["parameters"];
        let can_be_tried = parameters.as_array().into_iter().flatten().any(|parameter| parameter["name"] == "dry_run");
        for name in ["dry_run", "dryRun", "dry-run"] {
            let response = send(&node, admin(entry.method.clone(), &format!("{}?{name}=true", path(entry.path)))).await;
            if can_be_tried && name == "dry_run" {
                assert_ne!(response.json()["code"], "unknown_field", "{} {}", entry.method, entry.path);
            } else {
                assert_eq!(response.problem(400, "unknown_field")["field"], name, "{} {}", entry.method, entry.path);
            }
        }
    }
    assert!(node.users.received.lock().unwrap().is_empty());
    let spec = json!({"engagement": {"payload": {}}, "audience": "everyone"});
    let put = |query: &str| admin(Method::PUT, &format!("/v1/campaigns/nps?{query}")).set_json(&spec);
    send(&node, put("dry_run")).await.problem(400, "bad_request");
    send(&node, admin(Method::GET, "/v1/campaigns/nps")).await.problem(404, "not_found");
    assert_eq!(send(&node, put("dry_run=false")).await.status, 201, "dry_run=false is accepted");
}

#[actix_web::test]
async fn unknown_route_returns_404_and_wrong_method_405() {
    let node = node();
    for path in ["/", "/v1", "/v1/users/", "/v1/users//engagements", "/v1/users/u1/engagements/a/b", "/v2/users/u1"] {
        send(&node, admin(Method::GET, path)).await.problem(404, "not_found");
    }
    let response = send(&node, admin(Method::PUT, "/v1/users/u1/engagements")).await;
    response.problem(405, "method_not_allowed");
    assert_eq!(response.header(ALLOW.as_str()), "POST, GET, HEAD");
    let response = send(&node, admin(Method::GET, "/v1/engagements")).await;
    response.problem(405, "method_not_allowed");
    assert_eq!(response.header(ALLOW.as_str()), "POST");
}

/// `Allow` is built from the registered routes, so this compares the document with what is really served.
#[actix_web::test]
#[ignore = "slow"]
async fn documented_methods_match_allow_header() {
    let node = node();
    let document = send(&node, TestRequest::with_uri("/openapi.json")).await.json();
    let paths = document["paths"].as_object().unwrap();
    assert!(paths.len() > 10);
    for (template, methods) in paths {
        let response = send(&node, admin(Method::TRACE, &path(template))).await;
        response.problem(405, "method_not_allowed");
        let allowed: BTreeSet<String> = response
            .header(ALLOW.as_str())
            .split(", ")
            .filter(|method| !["OPTIONS", "HEAD"].contains(method))
            .map(str::to_lowercase)
            .collect();
        let described: BTreeSet<String> = methods.as_object().unwrap().keys().cloned().collect();
        assert_eq!(allowed, described, "{template}");
    }
}

#[actix_web::test]
async fn oversized_body_returns_413() {
    let node = node_with(Bounds { body_max_bytes: 100, batch_max_bytes: 200, ..Bounds::default() });
    let long = |bytes: usize| json!({"id": "nps", "payload": "x".repeat(bytes)}).to_string();
    for path in ["/v1/users/u1/engagements", "/v1/engagements"] {
        let with_length =
            admin(Method::POST, path).insert_header((CONTENT_TYPE, "application/json")).insert_header(("content-length", 300));
        send(&node, with_length.set_payload(long(300))).await.problem(413, "too_large");
        let without_length = admin(Method::POST, path).insert_header((CONTENT_TYPE, "application/json"));
        send(&node, without_length.set_payload(long(300))).await.problem(413, "too_large");
    }
    let response =
        send(&node, admin(Method::POST, "/v1/users/u1/engagements").set_json(json!({"id": "a", "payload": 1, "more": "x".repeat(90)})))
            .await;
    response.problem(413, "too_large");
}

#[actix_web::test]
async fn oversized_payload_returns_413() {
    let node = node();
    let body = json!({"id": "nps", "payload": "x".repeat(16 * 1024)});
    let problem = send(&node, admin(Method::POST, "/v1/users/u1/engagements").set_json(body)).await.problem(413, "too_large");
    assert_eq!(problem["field"], "payload");
}

#[actix_web::test]
async fn non_json_content_type_returns_415() {
    let node = node();
    let body = json!({"id": "nps", "payload": 1}).to_string();
    for kind in ["text/plain", "application/jsonp", "", "*/*"] {
        let request = admin(Method::POST, "/v1/users/u1/engagements").insert_header((CONTENT_TYPE, kind)).set_payload(body.clone());
        send(&node, request).await.problem(415, "unsupported_media_type");
    }
    let zipped = admin(Method::POST, "/v1/users/u1/engagements").insert_header((CONTENT_ENCODING, "gzip")).set_payload(body.clone());
    send(&node, zipped).await.problem(415, "unsupported_media_type");
    for kind in ["application/json", "Application/JSON; charset=utf-8", "application/vnd.shop+json", "application/x-www-form-urlencoded"] {
        let request = admin(Method::POST, "/v1/users/u1/engagements").insert_header((CONTENT_TYPE, kind)).set_payload(body.clone());
        send(&node, request).await.problem(503, "unavailable");
    }
    send(&node, admin(Method::POST, "/v1/users/u1/engagements").set_payload(body)).await.problem(503, "unavailable");
}

#[actix_web::test]
async fn malformed_or_deep_json_returns_400() {
    let node = node();
    let deep = format!("{{\"id\":\"a\",\"payload\":{}{}}}", "[".repeat(5_000), "]".repeat(5_000));
    for body in ["", "{", "[]", "{\"id\":\"a\",\"payload\":1}x", "\u{0}", &deep] {
        send(&node, admin(Method::POST, "/v1/users/u1/engagements").set_payload(body.to_owned())).await.problem(400, "bad_request");
    }
    for body in ["", "{", "[]", "{\"items\":[}", "{\"items\":[]}x"] {
        send(&node, admin(Method::POST, "/v1/engagements").set_payload(body.to_owned())).await.problem(400, "bad_request");
    }
}

#[actix_web::test]
async fn concurrent_requests_are_limited() {
    let node = node_with(Bounds { requests_max: 0, ..Bounds::default() });
    let response = send(&node, admin(Method::GET, "/v1/users/u1")).await;
    response.problem(429, "rate_limited");
    assert_eq!(response.header("retry-after"), "1");
    let node = node_with(Bounds { batches_max: 0, ..Bounds::default() });
    send(&node, admin(Method::POST, "/v1/engagements").set_json(json!({"items": []}))).await.problem(429, "rate_limited");
}

#[actix_web::test]
async fn openapi_document_is_public() {
    let response = send(&node(), TestRequest::with_uri("/openapi.json")).await;
    assert_eq!((response.status.as_u16(), response.header("content-type")), (200, "application/json"));
    assert_eq!(response.json()["openapi"], "3.1.0");
}
