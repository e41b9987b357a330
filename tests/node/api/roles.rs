//! API keys and the permissions of their roles.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse, engagement, engagements};
use crate::support::fresh;
use crate::support::token::token;

async fn call(api: &Api, method: &Method, path: &str) -> ApiResponse {
    let request = api.request(method.clone(), path);
    let body: Value = match path {
        "/v1/engagements" => json!({"items": []}),
        _ => json!({"id": "x", "payload": 1}),
    };
    api.send(if *method == Method::POST { request.json(&body) } else { request }).await
}

fn routes(user: &str) -> Vec<(Method, String)> {
    vec![
        (Method::POST, engagements(user)),
        (Method::POST, "/v1/engagements".to_owned()),
        (Method::GET, engagements(user)),
        (Method::GET, engagement(user, "x")),
        (Method::DELETE, engagement(user, "x")),
        (Method::GET, format!("/v1/users/{user}")),
        (Method::DELETE, format!("/v1/users/{user}")),
        (Method::GET, "/v1/outcomes?limit=1".to_owned()),
        (Method::GET, format!("/v1/users/{user}/attributes")),
        (Method::GET, format!("/v1/users/{user}/campaigns")),
        (Method::GET, "/v1/key".to_owned()),
    ]
}

#[tokio::test]
async fn missing_or_wrong_key_is_unauthorized() {
    let user = fresh("user");
    let client_token = token(&user);
    for key in [
        None,
        Some("wrong"),
        Some("key-of-the-admin-0123456789abcdef012"),
        Some("key-of-the-admin-0123456789abcdef0123x"),
        Some(client_token.as_str()),
    ] {
        let api = Api::with_key(common(), key);
        for (method, path) in routes(&user) {
            call(&api, &method, &path).await.problem(401, "unauthorized");
        }
    }
    Api::admin(common()).get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
}

#[tokio::test]
async fn key_is_accepted_only_as_a_bearer_token() {
    let api = Api::with_key(common(), None);
    for value in ["Basic a2V5", "bearer", "Bearer ", "Bearer", crate::support::node::ADMIN_KEY, "Bearer  "] {
        let request = api.request(Method::GET, "/v1/outcomes?limit=1").header("authorization", value);
        api.send(request).await.problem(401, "unauthorized");
    }
    let response = api.get(&format!("/v1/outcomes?limit=1&key={0}&access_token={0}", crate::support::node::ADMIN_KEY)).await;
    assert!(matches!(response.status, 400 | 401), "a key in the URL is not accepted: {response:?}");
}

#[tokio::test]
async fn reader_cannot_change_anything() {
    let (api, user) = (Api::reader(common()), fresh("user"));
    Api::publisher(common()).queue_plain(&user, "x").await;
    for (method, path) in routes(&user) {
        let response = call(&api, &method, &path).await;
        if method == Method::GET {
            assert_eq!(response.status, 200, "{method} {path}: {response:?}");
        } else {
            response.problem(403, "forbidden");
        }
    }
    assert_eq!(Api::admin(common()).delivery(&user, "x").await["state"], "queued");
}

#[tokio::test]
async fn editor_manages_campaigns_but_not_users_or_operations() {
    let key = "key-of-the-editor-0123456789abcdef012";
    let node = dedicated(&[("auth.api_keys", &format!("maria:{key}:editor"))]);
    let api = Api::with_key(&node, Some(key));
    assert_eq!(api.get("/v1/key").await.ok(200), json!({"name": "maria", "role": "editor"}));
    let draft = json!({"engagement": {"payload": 1}, "audience": "everyone", "draft": true});
    api.send(api.request(Method::PUT, "/v1/campaigns/nps").json(&draft)).await.ok(201);
    api.post("/v1/campaigns/nps/test", &json!({"user": "maria"})).await.ok(200);
    api.get("/v1/campaigns/nps/summary").await.ok(200);
    api.delete("/v1/campaigns/nps").await.ok(200);
    api.publish("ann", &json!({"id": "x", "payload": 1})).await.problem(403, "forbidden");
    for path in ["/v1/audit", "/v1/cluster", "/v1/cluster/backup?shard=0", "/v1/users/ann/export"] {
        api.get(path).await.problem(403, "forbidden");
    }
}

#[tokio::test]
async fn admin_can_call_every_route() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1})).await;
    for (method, path) in routes(&user) {
        let response = call(&api, &method, &path).await;
        assert!(matches!(response.status, 200 | 204), "{method} {path}: {response:?}");
    }
}

#[tokio::test]
async fn cluster_metrics_need_an_admin_but_the_console_page_is_public() {
    for (api, code) in [
        (Api::reader(common()), "forbidden"),
        (Api::publisher(common()), "forbidden"),
        (Api::with_key(common(), None), "unauthorized"),
        (Api::with_key(common(), Some("wrong")), "unauthorized"),
    ] {
        let status = if code == "forbidden" { 403 } else { 401 };
        api.get("/v1/cluster/figures").await.problem(status, code);
        api.get("/v1/cluster").await.problem(status, code);
        let page = api.get("/console").await;
        assert_eq!((page.status, page.header("content-type")), (200, "text/html; charset=utf-8"));
        assert!(page.header("content-security-policy").starts_with("default-src 'none'; script-src 'self';"), "{page:?}");
    }
    let metrics = Api::admin(common()).get("/v1/cluster/figures").await.ok(200);
    assert_eq!(metrics["nodes"][0]["figures"]["counts"]["redelivered"], 0, "{metrics}");
    assert!(!metrics.to_string().contains("key-of-the"), "a secret is in {metrics}");
}
