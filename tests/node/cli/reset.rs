//! `engage user reset`.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::node::{ADMIN_KEY, PUBLISH_KEY, READ_KEY};
use crate::support::runner::run;
use crate::support::survey::{Survey, columns};

const EDITOR_KEY: &str = "key-of-the-editor-0123456789abcdef012";

#[tokio::test]
async fn editor_resets_a_campaign_and_its_response_stays() {
    let keys = format!("shop:{PUBLISH_KEY}:publish,support:{READ_KEY}:read,admin:{ADMIN_KEY}:admin,author:{EDITOR_KEY}:editor");
    let node = dedicated(&[("auth.api_keys", &keys)]);
    let reset = |key: &str, user: &str, id: &str| run(&["user", "reset", user, id, "--url", &node.url(), "--key", key], &[]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    let ann = survey.user("ann");
    survey.respond(&ann, 2, &json!({"nps": 1})).await;

    assert_eq!(reset(READ_KEY, "ann", "nps").code, 1);
    let output = reset(EDITOR_KEY, "ann", "nps");
    assert_eq!((output.code, output.stderr.as_str()), (0, ""));
    survey.respond(&ann, 2, &json!({"nps": 9})).await;
    assert_eq!(columns(&survey.responses().await, &["data"]), json!([[{"nps": 1}], [{"nps": 9}]]));
    assert_eq!(survey.get("/summary").await.ok(200)["groups"][0]["responses"], 2);

    api.queue_plain("ann", "invoice").await;
    assert!(reset(EDITOR_KEY, "ann", "invoice").stderr.contains("an editor can reset only a campaign"));
    assert_eq!(api.delivery("ann", "invoice").await["state"], "queued");
    reset(PUBLISH_KEY, "ann", "invoice").succeeds();
    assert!(reset(PUBLISH_KEY, "anne", "nps").stderr.contains("check both IDs"));
    assert_eq!(api.get("/v1/audit").await.text.matches("user.reset").count(), 1);
}
