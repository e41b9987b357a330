//! A console session for the admin key.

use reqwest::Method;

use super::api::{Api, ApiResponse};
use super::node::{ADMIN_KEY, Address};

/// A session cookie as `name=value`. Unlike a browser, it ignores the node's request to remove it.
pub struct Session(String);

impl Session {
    pub async fn log_in(address: &Address) -> Session {
        let api = Api::at(address, Some(ADMIN_KEY));
        let response = api.send(api.request(Method::POST, "/session?console_url=http://127.0.0.1/")).await;
        assert_eq!(response.status, 204, "{}", response.text);
        Session(response.header("set-cookie").split(';').next().expect("a cookie").to_owned())
    }

    pub async fn send(&self, address: &Address, method: Method, path: &str) -> ApiResponse {
        let api = Api::at(address, None);
        api.send(api.request(method, path).header("authorization", "Session").header("cookie", &self.0)).await
    }

    /// Returns the status of a request that needs a valid session.
    pub async fn status(&self, address: &Address) -> u16 {
        self.send(address, Method::GET, "/v1/key").await.status
    }

    pub async fn log_out(&self, address: &Address) {
        let response = self.send(address, Method::DELETE, "/sso").await;
        assert_eq!(response.status, 204, "{}", response.text);
    }
}
