//! A logout ends its console session, also for a copy of the cookie.

use reqwest::Method;

use crate::support::node::{Node, Settings};
use crate::support::session::Session;

#[tokio::test]
async fn logout_ends_only_its_session_and_survives_a_restart() {
    let mut node = Node::start(Settings::new());
    let address = node.address_of();
    let ended = Session::log_in(&address).await;
    assert_eq!(ended.status(&address).await, 200);
    ended.log_out(&address).await;
    let later = Session::log_in(&address).await;
    assert_eq!([ended.status(&address).await, later.status(&address).await], [401, 200]);
    assert_eq!(ended.send(&address, Method::GET, "/sso").await.ok(200)["logged_in"], false);
    ended.log_out(&address).await;

    node.kill();
    node.start_again_async().await;
    assert_eq!([ended.status(&address).await, later.status(&address).await], [401, 200]);
}
