//! Issuing links and visitors' tokens, and serving the survey page.

use engage::client;
use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::{Api, ApiResponse};
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, Node, READ_KEY};
use crate::support::requests::put_campaign;
use crate::support::runner::run;

const LINKS: &str = "/v1/campaigns/nps/links";

fn survey() -> Value {
    let payload = json!({"kind": "survey", "questions": [{"id": "score", "type": "rating", "score": "nps", "title": "How was it?"}]});
    json!({"engagement": {"payload": payload}, "audience": "everyone", "on_request": "once", "visitors": true})
}

async fn put(node: &Node, id: &str, campaign: &Value) -> ApiResponse {
    let api = Api::publisher(node);
    let response = api.send(api.request(Method::PUT, &format!("/v1/campaigns/{id}")).json(campaign)).await;
    assert!(response.status < 300, "{response:?}");
    response
}

#[tokio::test]
async fn links_are_audited_without_their_users_and_survive_a_restart() {
    // The node generates its cluster secret.
    let mut node = dedicated(&[("http.public_url", "https://example.com/engage/"), ("http.access_log", "all")]);
    put(&node, "nps", &survey()).await;
    let users: Vec<String> = (0..10_000).map(|number| format!("recipient-{number:0118}")).collect();
    let response = Api::publisher(&node).post(LINKS, &json!({"users": users, "expires": "90d"})).await;
    assert_eq!(response.header("cache-control"), "no-store");
    let body = response.ok(200);
    let last = &body["links"][9_999];
    let token = last["token"].as_str().expect("a token");
    assert_eq!(*last, json!({"user": users[9_999], "url": format!("https://example.com/engage/s#{token}"), "token": token}));
    assert_eq!(body.get("warnings"), None);

    node.stop_and_start_again();
    let device = Hello::new("unused", "d1").with("token", json!(token)).connect(&node).await;
    assert_eq!(device.welcome["user"], last["user"]);
    let audit = Api::admin(&node).get("/v1/audit").await;
    assert_eq!(audit.ok(200)["entries"][0]["action"], "campaign.links");
    assert!([audit.text, node.log()].iter().all(|text| !text.contains("recipient-") && !text.contains(token)));
}

#[tokio::test]
async fn link_errors_and_warnings_name_their_cause() {
    let node = dedicated(&[]);
    let (api, ann) = (Api::publisher(&node), json!({"users": ["ann"]}));
    api.post(LINKS, &ann).await.problem(404, "not_found");
    put(&node, "nps", &json!({"engagement": {"payload": 1}, "audience": "listed", "draft": true})).await;
    let body = api.post(LINKS, &ann).await.ok(200);
    assert_eq!(body["links"][0].get("url"), Some(&Value::Null));
    let warnings = body["warnings"].to_string();
    assert!(warnings.contains("is a draft") && warnings.contains("not a built-in survey"), "{warnings}");
    put(&node, "nps", &json!({"engagement": {"payload": 1}, "audience": "listed", "starts_at": 4_000_000_000_000_u64})).await;
    assert!(api.post(LINKS, &ann).await.ok(200)["warnings"].to_string().contains("is scheduled"));
    api.send(api.request(reqwest::Method::PATCH, "/v1/campaigns/nps").json(&json!({"paused": true}))).await.ok(200);
    assert!(api.post(LINKS, &ann).await.ok(200)["warnings"].to_string().contains("is paused"));
    for (body, field) in
        [(json!({}), "users"), (json!({"users": ["ann", ""]}), "users[1]"), (json!({"users": [], "expires": "91d"}), "expires")]
    {
        assert_eq!(api.post(LINKS, &body).await.problem(400, "bad_request")["field"], field);
    }
    api.post(LINKS, &json!({"users": vec!["ann"; 10_001]})).await.problem(413, "too_large");
    api.delete("/v1/campaigns/nps").await.ok(200);
    api.post(LINKS, &ann).await.problem(409, "campaign_ended");
}

#[tokio::test]
async fn command_prints_links_without_formulas() {
    let node = dedicated(&[("http.public_url", "https://example.com")]);
    put(&node, "nps", &survey()).await;
    let url = node.url();
    let links = |more: &[&str]| run(&[&["campaign", "links", "nps", "ann", "=1+1", "--url", &url, "--key", ADMIN_KEY], more].concat(), &[]);
    let csv = links(&["--expires", "7d"]);
    csv.succeeds();
    let starts = ["user,url,token", "ann,https://example.com/s#ey", "'=1+1,https://example.com/s#ey"];
    assert!(
        csv.stdout.lines().count() == 3 && csv.stdout.lines().zip(starts).all(|(line, start)| line.starts_with(start)),
        "{}",
        csv.stdout
    );
    let listed: Value = serde_json::from_str(&links(&["--json"]).stdout).expect("JSON");
    assert!(listed[1]["user"] == "=1+1" && listed[1]["token"].as_str().is_some_and(|token| token.starts_with("ey")), "{listed}");
}

#[tokio::test]
async fn editor_creates_links_only_if_configured() {
    let key = "key-of-the-editor-0123456789abcdef012";
    for (is_allowed, status) in [(false, 403), (true, 200)] {
        let keys = format!("maria:{key}:editor,report:{READ_KEY}:read");
        let node = dedicated(&[("auth.api_keys", &keys), ("auth.editors_create_links", &is_allowed.to_string())]);
        let (editor, ann) = (Api::with_key(&node, Some(key)), json!({"users": ["ann"]}));
        put_campaign(&editor, "nps", &survey()).await;
        assert_eq!(editor.post(LINKS, &ann).await.status, status);
        assert_eq!(editor.get("/v1/key").await.ok(200).get("editors_create_links"), is_allowed.then_some(&json!(true)));
        Api::reader(&node).post(LINKS, &ann).await.problem(403, "forbidden");
    }
}

#[tokio::test]
async fn merge_file_has_the_lists_columns() {
    let node = dedicated(&[("http.public_url", "https://example.com")]);
    put(&node, "nps", &survey()).await;
    let folder = tempfile::tempdir().expect("a folder");
    let (file, url) = (folder.path().join("list.csv"), node.url());
    let cases = [
        (
            "Name,user_id,phone\n\"Lee, Ann\",ann,+1 555 0100\n=1+1,bob\nAnn again,ann,-5\n",
            "Name,user_id,phone,survey_link,survey_token\n,bob2,,L\n\"Lee, Ann\",ann,+1 555 0100,L\n'=1+1,bob,,L\n",
        ),
        ("user;survey_link;note\nann;old;\"a,=b\"\n", "user;note;survey_link;survey_token\nbob2;;L\nann;\"a,'=b\";L\n"),
        (
            "user,note\n+15550100,a\n+15550101,1+cmd;\n",
            "user,note,survey_link,survey_token\nbob2,,L\n+15550100,a,L\n'+15550101,\"1+cmd;\",L\n",
        ),
        ("user;balance\nann;-1,5\n", "user;balance;survey_link;survey_token\nbob2;;L\nann;\"-1,5\";L\n"),
        ("bob2\nann7\n", "user,survey_link,survey_token\nbob2,L\nann7,L\n"),
    ];
    for (list, expected) in cases {
        std::fs::write(&file, list).expect("the list is written");
        let file = file.to_str().expect("the path is UTF-8");
        let printed = run(&["campaign", "links", "nps", "bob2", "--merge", "--file", file, "--url", &url, "--key", ADMIN_KEY], &[]);
        printed.succeeds();
        let mask = |line: &str| match line.split_once("https://example.com/s#") {
            Some((cells, link)) if link.split_once([',', ';']).is_some_and(|(in_url, token)| in_url == token) => format!("{cells}L\n"),
            _ => format!("{line}\n"),
        };
        assert_eq!(printed.stdout.lines().map(mask).collect::<String>(), format!("\u{feff}{expected}"));
    }
    for (list, code, message) in
        [(&b"user,name\nann,J\xfcrgen\n"[..], 1, "not UTF-8"), (b"email\nann@example.com\n", 0, "used as user IDs")]
    {
        std::fs::write(&file, list).expect("the list is written");
        let file = file.to_str().expect("the path is UTF-8");
        let printed = run(&["campaign", "links", "nps", "--merge", "--file", file, "--url", &url, "--key", ADMIN_KEY], &[]);
        assert!(printed.code == code && printed.stderr.contains(message), "{}", printed.stderr);
    }
}

#[tokio::test]
async fn visitors_are_off_by_default() {
    let node = dedicated(&[]);
    let anyone = Api::with_key(&node, None);
    assert!(put(&node, "nps", &survey()).await.text.contains("visitors.enabled"));
    assert_eq!(anyone.get("/v1/visitors").await.ok(200), json!({"active": false}));
    anyone.post("/v1/visitors", &json!({})).await.problem(404, "not_found");
    assert_eq!((anyone.get("/s/nps").await.status, anyone.get("/s").await.status), (404, 200));
}

#[tokio::test]
async fn status_and_public_page_follow_the_campaign() {
    let node = dedicated(&[("visitors.enabled", "true")]);
    let (anyone, client) = (Api::with_key(&node, None), client::Api::new(&node.url(), None).expect("a client"));
    let cases = [
        ("draft", json!(true), false, 404),
        ("visitors", json!(false), false, 404),
        ("on_request", Value::Null, true, 404),
        ("engagement", json!({"payload": 1}), true, 404),
        ("starts_at", json!(4_000_000_000_000_u64), false, 200),
        ("name", json!("NPS"), true, 200),
    ];
    for (field, value, is_active, status) in cases {
        let mut campaign = survey();
        campaign[field] = value;
        put(&node, field, &campaign).await;
        assert_eq!(client.has_visitor_campaign().await.expect("a response"), is_active, "{field}");
        assert_eq!(anyone.get(&format!("/s/{field}")).await.status, status, "{field}");
        Api::publisher(&node).delete(&format!("/v1/campaigns/{field}")).await.ok(200);
        assert_eq!(anyone.get(&format!("/s/{field}")).await.status, 404, "{field}");
    }
    assert!(anyone.get("/v1/visitors").await.header("cache-control").starts_with("public"));
    let visitor = client.create_visitor().await.expect("a visitor");
    let device = Hello::new("unused", "d1").with("token", json!(visitor.token.expose())).connect(&node).await;
    assert_eq!(device.welcome["user"], visitor.user);
}

#[tokio::test]
async fn survey_page_has_the_consoles_policy_and_relative_assets() {
    let node = dedicated(&[]);
    let anyone = Api::with_key(&node, None);
    let console = anyone.get("/console").await;
    let cases = [
        ("/s?answer=9", "\"s/assets/survey.js\""),
        ("/s/nps", "\"assets/survey.js\""),
        ("/s/assets/survey.js", ""),
        ("/s/assets/survey.css", ""),
    ];
    for (path, part) in cases {
        let response = anyone.get(path).await;
        assert_eq!(response.header("content-security-policy"), console.header("content-security-policy"), "{path}");
        let headers = ["referrer-policy", "x-robots-tag", "x-content-type-options", "engage-warning"].map(|name| response.header(name));
        assert_eq!(headers, ["no-referrer", "noindex", "nosniff", ""], "{path}");
        assert!(response.text.contains(part), "{path}: {}", response.text);
    }
}
