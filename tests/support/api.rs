//! A client for the HTTP API. Responses keep their status, headers and body for tests to inspect.

use std::sync::OnceLock;
use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, HeaderMap};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use super::node::{ADMIN_KEY, Address, Node, PUBLISH_KEY, READ_KEY};

/// An HTTP client for one node, with at most one API key.
#[derive(Clone)]
pub struct Api {
    base: String,
    key: Option<String>,
    http: reqwest::Client,
}

/// A fully read HTTP response.
#[derive(Debug)]
pub struct ApiResponse {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
}

impl ApiResponse {
    /// Asserts the status and returns the JSON body.
    #[track_caller]
    pub fn ok(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{self:?}");
        self.json()
    }

    /// Parses the body as JSON.
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("the body is not JSON ({error}): {self:?}"))
    }

    /// Asserts that this is a problem document with the given status and code, and returns it.
    #[track_caller]
    pub fn problem(&self, status: u16, code: &str) -> Value {
        assert_eq!(self.status, status, "{code}: {self:?}");
        assert_eq!(self.header("content-type"), "application/problem+json", "{self:?}");
        let problem = self.json();
        assert_eq!(problem["code"], code, "{problem}");
        assert_eq!(problem["status"], status, "RFC 9457: the body must repeat the status: {problem}");
        assert!(problem["title"].is_string(), "RFC 9457: {problem}");
        problem
    }

    /// Returns a header's value, or an empty string if it is missing.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().expect("the header is text"))
    }

    /// Asserts status 200 and parses the body as NDJSON.
    #[track_caller]
    pub fn lines(&self) -> Vec<Value> {
        assert_eq!(self.status, 200, "{self:?}");
        let lines = self.text.lines().filter(|line| !line.is_empty());
        lines.map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("invalid JSON line ({error}): {line}"))).collect()
    }
}

impl Api {
    /// Creates a client with the `publish` role.
    pub fn publisher(node: &Node) -> Api {
        Api::with_key(node, Some(PUBLISH_KEY))
    }

    /// Creates a client with the `read` role.
    pub fn reader(node: &Node) -> Api {
        Api::with_key(node, Some(READ_KEY))
    }

    /// Creates a client with the `admin` role.
    pub fn admin(node: &Node) -> Api {
        Api::with_key(node, Some(ADMIN_KEY))
    }

    pub fn with_key(node: &Node, key: Option<&str>) -> Api {
        Api::at(&node.address_of(), key)
    }

    /// Creates a client for an address. The node does not have to be running.
    pub fn at(address: &Address, key: Option<&str>) -> Api {
        static PROVIDER: OnceLock<()> = OnceLock::new();
        PROVIDER.get_or_init(|| {
            let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        });
        // Plain HTTP needs no root certificates, and loading the system's would cost more than most requests.
        let builder = reqwest::Client::builder().no_proxy().tls_certs_only([]);
        let http = builder.timeout(Duration::from_secs(60)).build().expect("a client can be built");
        Api { base: format!("http://{}", address.0), key: key.map(str::to_owned), http }
    }

    /// Starts an authenticated request, to be passed to [`Api::send`].
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.base));
        match &self.key {
            Some(key) => request.bearer_auth(key),
            None => request,
        }
    }

    /// Sends a request. Panics on a transport error.
    pub async fn send(&self, request: RequestBuilder) -> ApiResponse {
        self.try_send(request).await.expect("the node responds")
    }

    /// Sends a request to a node that may be down.
    pub async fn try_send(&self, request: RequestBuilder) -> Result<ApiResponse, reqwest::Error> {
        let response = request.send().await?;
        Ok(ApiResponse { status: response.status().as_u16(), headers: response.headers().clone(), text: response.text().await? })
    }

    pub async fn get(&self, path: &str) -> ApiResponse {
        self.send(self.request(Method::GET, path)).await
    }

    /// Sends a request until the response is no longer a 503, which a leader change can cause.
    pub async fn until_available(&self, method: Method, path: &str, body: &Value) -> ApiResponse {
        let attempt =
            || async { Some(self.send(self.request(method.clone(), path).json(body)).await).filter(|response| response.status != 503) };
        super::wait::until(path, attempt).await
    }

    pub async fn delete(&self, path: &str) -> ApiResponse {
        self.send(self.request(Method::DELETE, path)).await
    }

    pub async fn post(&self, path: &str, body: &Value) -> ApiResponse {
        self.post_text(path, &body.to_string()).await
    }

    /// Posts any bytes as `application/json`.
    pub async fn post_text(&self, path: &str, body: impl AsRef<[u8]>) -> ApiResponse {
        let request = self.request(Method::POST, path).header(CONTENT_TYPE, "application/json").body(body.as_ref().to_vec());
        self.send(request).await
    }

    /// Publishes to a user without checking the response.
    pub async fn publish(&self, user: &str, engagement: &Value) -> ApiResponse {
        self.post(&engagements(user), engagement).await
    }

    /// Publishes to a user and asserts status 201.
    pub async fn queue(&self, user: &str, engagement: &Value) -> Value {
        self.publish(user, engagement).await.ok(201)
    }

    /// Publishes a one-step engagement whose payload contains only its ID.
    pub async fn queue_plain(&self, user: &str, id: &str) -> Value {
        self.queue(user, &json!({"id": id, "payload": {"name": id}})).await
    }

    /// Returns one entry of the user's delivery list.
    pub async fn delivery(&self, user: &str, id: &str) -> Value {
        let list = self.get(&engagements(user)).await.ok(200);
        let found = list["deliveries"].as_array().expect("a list").iter().find(|delivery| delivery["id"] == id).cloned();
        found.unwrap_or_else(|| panic!("no delivery {id} in {list}"))
    }

    /// Waits until the ledger lists no device of `user`. A closed connection is recorded after its Close frame is echoed.
    pub async fn until_disconnected(&self, user: &str) {
        let path = format!("/v1/users/{}", encode(user));
        let is_disconnected = || async { (self.get(&path).await.ok(200)["devices"] == json!([])).then_some(()) };
        super::wait::until("the user has no connected device", is_disconnected).await;
    }

    /// Reads the entire outcome feed and returns the outcomes of one user.
    pub async fn outcomes_of(&self, user: &str) -> Vec<Value> {
        let mut found = Vec::new();
        let mut after = String::new();
        loop {
            let lines = self.get(&format!("/v1/outcomes?limit=1000{after}")).await.lines();
            let Some(last) = lines.last() else { return found };
            after = format!("&after={}", encode(last["cursor"].as_str().expect("a cursor")));
            found.extend(lines.into_iter().filter(|line| line["user"] == user));
        }
    }

    /// Returns a metric's value, summed over all labels.
    pub async fn metric(&self, name: &str) -> f64 {
        let response = self.get("/metrics").await;
        assert_eq!(response.status, 200, "{response:?}");
        let samples = response.text.lines().filter_map(|line| line.strip_prefix(name));
        let samples = samples.filter(|rest| rest.starts_with('{') || rest.starts_with(' '));
        samples
            .map(|rest| rest.rsplit(' ').next().and_then(|number| number.parse::<f64>().ok()).expect("a sample ends with a number"))
            .sum()
    }
}

/// The path of a user's engagements.
pub fn engagements(user: &str) -> String {
    format!("/v1/users/{}/engagements", encode(user))
}

/// The path of one engagement of a user.
pub fn engagement(user: &str, id: &str) -> String {
    format!("{}/{}", engagements(user), encode(id))
}

/// Percent-encodes everything except letters, digits and `-_~`.
pub fn encode(text: &str) -> String {
    let encode = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'~' => char::from(byte).to_string(),
        other => format!("%{other:02X}"),
    };
    text.bytes().map(encode).collect()
}
