//! Reading a list of users, and checking it against the known users.

use reqwest::Method;
use serde_json::json;

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::fresh;

async fn read(api: &Api, query: &str, file: impl Into<Vec<u8>>) -> ApiResponse {
    api.send(api.request(Method::POST, &format!("/v1/lists/read?{query}")).header("content-type", "text/csv").body(file.into())).await
}

#[tokio::test]
async fn questions_lead_to_the_users_and_their_dates() {
    let api = Api::publisher(common());
    let [ann, bob, eve] = ["ann", "bob", "eve"].map(fresh);
    api.queue_plain(&ann, "welcome").await;
    let text = format!("user_id;status;date\n{ann};termin\u{e9};03/12/2024\n{bob};vu;04/12/2024\n{eve};ok;05/12/2024\n");
    let file = encoding_rs::WINDOWS_1252.encode(&text).0;
    let mut query = "purpose=finished".to_owned();
    for (topic, answer) in [("encoding", "windows-1252"), ("where", "status=termin%C3%A9%0Astatus=ok"), ("date_order", "day-first")] {
        assert_eq!(read(&api, &query, file.clone()).await.ok(200)["question"]["topic"], topic);
        query += &format!("&{topic}={answer}");
    }
    let list = read(&api, &query, file).await.ok(200)["list"].take();
    assert_eq!((&list["users"], &list["times"]), (&json!([ann, eve]), &json!([1_733_184_000_000_u64, 1_733_356_800_000_u64])));
    assert_eq!(list["known"], json!({"known": 1, "total": 2, "unknown": [eve]}));
    assert_eq!(api.post("/v1/lists/known", &json!({"users": [ann, eve, ""]})).await.ok(200), json!({"known": [ann]}));
}

#[tokio::test]
async fn invalid_file_or_answer_is_rejected_with_its_cause() {
    let api = Api::publisher(common());
    for (query, file, cause) in [
        ("", "user\n\"ann\nbob\n", "unclosed quote"),
        ("encoding=klingon", "ann", "must name an encoding"),
        ("column=7", "ann", "no column"),
    ] {
        let problem = read(&api, query, file).await.problem(400, "bad_request");
        assert!(problem["detail"].as_str().unwrap().contains(cause), "{problem}");
    }
}

#[tokio::test]
async fn file_of_20_megabytes_is_read_and_leaves_no_trace() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let audit = api.get("/v1/audit").await.ok(200);
    let mut file = format!("user_id,note\nann,{}", "x".repeat(20_000_000)).into_bytes();
    file.truncate(20_000_000);
    assert_eq!(read(&api, "", file).await.ok(200)["list"]["users"], json!(["ann"]));
    assert_eq!(api.get("/v1/audit").await.ok(200), audit);
    api.get("/v1/users/ann").await.problem(404, "not_found");
}
