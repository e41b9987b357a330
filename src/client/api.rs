//! The HTTP API client.

use std::time::Duration;

use reqwest::header::{ACCEPT, HeaderName, LOCATION, RETRY_AFTER};
use reqwest::{Method, RequestBuilder, Response, StatusCode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::answer::{Cluster, ClusterStatus, Deliveries, Outcome, OutcomeDetails, Reader, Timeline, User, Webhook, WithdrawnEnd};
use super::pieces::{DOWNLOAD_TIMEOUT, Pieces};
use super::publish::{BulkPublished, ManyItem, Publish, Published, PublishedOrExpired};
use super::{ApiError, ClientMessage, Credential, Problem, address};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Longer than both the node's own request timeout and the longest wait for outcomes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A client for one node's HTTP API. Clones are cheap and share a connection pool.
///
/// Each method sends its request once and leaves retries to the caller. Retrying is safe: publishing the same
/// engagement again returns [`Published::Duplicate`] (guarantee G3).
#[derive(Clone, Debug)]
pub struct Api {
    base: String,
    pub(super) key: Option<Credential>,
    http: reqwest::Client,
}

/// Parameters for [`Api::outcomes`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutcomesQuery {
    /// Return outcomes after this cursor. `None` starts at the oldest retained outcome.
    pub after: Option<String>,
    pub limit: Option<u32>,
    /// How long to wait for the first outcome, such as `30s`.
    pub wait: Option<String>,
}

impl Api {
    /// Creates a client for the node at `url`, such as `http://127.0.0.1:7400`, with an optional API key.
    ///
    /// No connection is opened until the first request.
    ///
    /// # Errors
    /// Returns [`ApiError::Address`], [`ApiError::Key`] or [`ApiError::Client`].
    pub fn new(url: &str, key: Option<&str>) -> Result<Self, ApiError> {
        let base = address::base(url)?;
        if let Some(sign) = key.and_then(|key| key.chars().find(char::is_ascii_control)) {
            return Err(ApiError::Key(sign));
        }
        let mut builder = reqwest::Client::builder().http1_only().connect_timeout(CONNECT_TIMEOUT).timeout(RESPONSE_TIMEOUT).no_proxy();
        // The API key must not be sent to an arbitrary redirect target, and `reqwest` would drop it on a redirect to
        // another node.
        builder = builder.redirect(reqwest::redirect::Policy::none());
        if base.starts_with("http:") {
            // Plain HTTP needs no root certificates, and must work on a machine that has none.
            builder = builder.tls_certs_only([]);
        }
        let http = builder.build().map_err(|error| ApiError::Client(causes(&error)))?;
        Ok(Api { base, key: key.map(Credential::new), http })
    }

    /// Returns the node's base URL.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.base
    }

    /// Publishes an engagement to one user: `POST /v1/users/{user}/engagements`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `different_engagement` and `buffer_full`.
    pub async fn publish(&self, user: &str, publish: &Publish) -> Result<Published, ApiError> {
        self.publish_body(user, publish).await
    }

    /// Like [`Api::publish`], but only for devices whose context matches `show_on`, such as `{"platform":"ios"}`.
    ///
    /// # Errors
    /// See [`Api::publish`].
    pub async fn publish_with_show_on(&self, user: &str, publish: &Publish, show_on: &Value) -> Result<Published, ApiError> {
        #[derive(Serialize)]
        struct Body<'a> {
            #[serde(flatten)]
            publish: &'a Publish,
            show_on: &'a Value,
        }
        self.publish_body(user, &Body { publish, show_on }).await
    }

    /// Like [`Api::publish`], for a job that may run late or twice. `expires_at` is in milliseconds since the Unix epoch.
    /// Nothing is shown after it, and a retry with the same value is a duplicate at least until then.
    ///
    /// # Errors
    /// See [`Api::publish`].
    pub async fn publish_until(&self, user: &str, publish: &Publish, expires_at: u64) -> Result<PublishedOrExpired, ApiError> {
        #[derive(Serialize)]
        struct Body<'a> {
            #[serde(flatten)]
            publish: &'a Publish,
            expires_at: u64,
        }
        self.publish_body(user, &Body { publish, expires_at }).await
    }

    async fn publish_body<T: DeserializeOwned>(&self, user: &str, body: &impl Serialize) -> Result<T, ApiError> {
        self.json(self.request(Method::POST, &format!("/v1/users/{}/engagements", address::segment(user))).json(body)).await
    }

    /// Publishes the same engagement to many users: `POST /v1/engagements`.
    ///
    /// To get the response's warnings too, use [`Api::publish_to_many_with_warnings`].
    ///
    /// # Errors
    /// Returns [`ApiError`] if the whole request fails. Each [`ManyItem`] reports its own result.
    pub async fn publish_to_many(&self, users: &[String], engagement: &Publish) -> Result<Vec<ManyItem>, ApiError> {
        self.publish_to_many_with_warnings(users, engagement).await.map(BulkPublished::without_warnings)
    }

    /// Like [`Api::publish_to_many`], but also returns the warnings about the request and about each item.
    ///
    /// # Errors
    /// See [`Api::publish_to_many`].
    pub async fn publish_to_many_with_warnings(&self, users: &[String], engagement: &Publish) -> Result<BulkPublished, ApiError> {
        #[derive(Serialize)]
        struct SharedEngagement<'a> {
            users: &'a [String],
            engagement: &'a Publish,
        }
        self.many(&SharedEngagement { users, engagement }).await
    }

    /// Publishes a batch of user and engagement pairs: `POST /v1/engagements`.
    ///
    /// To get the response's warnings too, use [`Api::publish_items_with_warnings`].
    ///
    /// # Errors
    /// See [`Api::publish_to_many`].
    pub async fn publish_items(&self, items: &[(String, Publish)]) -> Result<Vec<ManyItem>, ApiError> {
        self.publish_items_with_warnings(items).await.map(BulkPublished::without_warnings)
    }

    /// Like [`Api::publish_items`], but also returns the warnings about the request and about each item.
    ///
    /// # Errors
    /// See [`Api::publish_to_many`].
    pub async fn publish_items_with_warnings(&self, items: &[(String, Publish)]) -> Result<BulkPublished, ApiError> {
        #[derive(Serialize)]
        struct Items<'a> {
            items: Vec<Item<'a>>,
        }
        #[derive(Serialize)]
        struct Item<'a> {
            user: &'a str,
            #[serde(flatten)]
            publish: &'a Publish,
        }
        self.many(&Items { items: items.iter().map(|(user, publish)| Item { user, publish }).collect() }).await
    }

    async fn many(&self, body: &impl Serialize) -> Result<BulkPublished, ApiError> {
        self.json(self.request(Method::POST, "/v1/engagements").json(body)).await
    }

    /// Returns a page of a user's deliveries in open windows: `GET /v1/users/{user}/engagements`.
    ///
    /// Pass the previous page's cursor as `after`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn deliveries(&self, user: &str, after: Option<&str>) -> Result<Deliveries, ApiError> {
        let path = format!("/v1/users/{}/engagements", address::segment(user));
        self.json(self.request(Method::GET, &address::with_query(&path, &[("after", after)]))).await
    }

    /// Returns one delivery with its timeline: `GET /v1/users/{user}/engagements/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn delivery(&self, user: &str, id: &str) -> Result<Timeline, ApiError> {
        self.json(self.request(Method::GET, &engagement_path(user, id))).await
    }

    /// Withdraws an engagement from a user: `DELETE /v1/users/{user}/engagements/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn withdraw(&self, user: &str, id: &str) -> Result<WithdrawnEnd, ApiError> {
        self.json(self.request(Method::DELETE, &engagement_path(user, id))).await
    }

    /// Like [`Api::withdraw`], but the publish may arrive later. It is then a duplicate, for one default window.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `buffer_full`.
    pub async fn withdraw_before_publish(&self, user: &str, id: &str) -> Result<WithdrawnEnd, ApiError> {
        self.json(self.request(Method::DELETE, &format!("{}?before_publish=true", engagement_path(user, id)))).await
    }

    /// Lets a user get an engagement again: `POST /v1/users/{user}/engagements/{id}/reset`. Stored responses are kept.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn reset(&self, user: &str, id: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::POST, &format!("{}/reset", engagement_path(user, id)))).await.map(drop)
    }

    /// Returns a user's status: `GET /v1/users/{user}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn user(&self, user: &str) -> Result<User, ApiError> {
        self.json(self.request(Method::GET, &format!("/v1/users/{}", address::segment(user)))).await
    }

    /// Erases a user's data and closes their connections: `DELETE /v1/users/{user}`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn forget(&self, user: &str) -> Result<(), ApiError> {
        self.forget_with_warnings(user).await.map(drop)
    }

    /// Like [`Api::forget`], but returns the warnings, such as that the ID was merged into a user who still exists.
    ///
    /// # Errors
    /// See [`Api::forget`].
    pub async fn forget_with_warnings(&self, user: &str) -> Result<Vec<String>, ApiError> {
        let response = self.send(self.request(Method::DELETE, &format!("/v1/users/{}", address::segment(user)))).await?;
        Ok(header_warnings(&response))
    }

    /// Streams everything that is stored about a user, as one JSON document: `GET /v1/users/{user}/export`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn export_user(&self, user: &str) -> Result<Pieces, ApiError> {
        self.pieces(self.request(Method::GET, &format!("/v1/users/{}/export", address::segment(user))).timeout(DOWNLOAD_TIMEOUT)).await
    }

    /// Reads one batch from the outcome feed: `GET /v1/outcomes`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `cursor_expired`.
    pub async fn outcomes(&self, query: &OutcomesQuery) -> Result<Vec<Outcome>, ApiError> {
        self.outcome_details(query).await.map(|all| all.into_iter().map(|details| details.outcome).collect())
    }

    /// Like [`Api::outcomes`], with each outcome's variant.
    ///
    /// # Errors
    /// See [`Api::outcomes`].
    pub async fn outcome_details(&self, query: &OutcomesQuery) -> Result<Vec<OutcomeDetails>, ApiError> {
        let limit = query.limit.map(|limit| limit.to_string());
        let given = [("after", query.after.as_deref()), ("limit", limit.as_deref()), ("wait", query.wait.as_deref())];
        let request = self.request(Method::GET, &address::with_query("/v1/outcomes", &given));
        let response = self.send(request.header(ACCEPT, "application/x-ndjson")).await?;
        self.parsed_lines(response).await
    }

    /// Parses a response's body as NDJSON.
    pub(super) async fn parsed_lines<T: DeserializeOwned>(&self, response: Response) -> Result<Vec<T>, ApiError> {
        let status = response.status();
        let text = response.text().await.map_err(|error| self.no_response(&error))?;
        text.lines().filter(|line| !line.trim().is_empty()).map(|line| parse(status, line.as_bytes())).collect()
    }

    /// Returns the status of all nodes and shards: `GET /v1/cluster`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn cluster(&self) -> Result<Cluster, ApiError> {
        self.cluster_status().await.map(|status| status.cluster)
    }

    /// Like [`Api::cluster`], with the responding node's warnings.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn cluster_status(&self) -> Result<ClusterStatus, ApiError> {
        self.json(self.request(Method::GET, "/v1/cluster")).await
    }

    /// Lists the named readers of the outcome feed: `GET /v1/outcomes/readers`.
    ///
    /// The list is empty if the node is too old to have this endpoint.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn readers(&self) -> Result<Vec<Reader>, ApiError> {
        #[derive(Deserialize)]
        struct Readers {
            readers: Vec<Reader>,
        }
        let all = self.json::<Readers>(self.request(Method::GET, "/v1/outcomes/readers")).await;
        if_known(all.map(|all| all.readers))
    }

    /// Lists webhooks: `GET /v1/webhooks`.
    ///
    /// The list is empty if the node is too old to have this endpoint.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn webhooks(&self) -> Result<Vec<Webhook>, ApiError> {
        #[derive(Deserialize)]
        struct Webhooks {
            webhooks: Vec<Webhook>,
        }
        let all = self.json::<Webhooks>(self.request(Method::GET, "/v1/webhooks")).await;
        if_known(all.map(|all| all.webhooks))
    }

    /// Sends device messages without an open connection: `POST /v1/messages`.
    ///
    /// Returns their confirms and errors. The request is authenticated with the device's token, not the API key.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn messages(&self, token: &str, device: &str, messages: &[ClientMessage]) -> Result<Vec<Value>, ApiError> {
        let body = json!({ "token": token, "device": device, "messages": messages });
        self.json(self.http.post(format!("{}/v1/messages", self.base)).json(&body)).await
    }

    /// Returns whether the node is ready to serve: `GET /readyz`.
    pub async fn is_ready(&self) -> bool {
        self.send(self.http.get(format!("{}/readyz", self.base))).await.is_ok()
    }

    /// Sends a `GET` request to any path, such as `/metrics`, and returns the body as text.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn text(&self, path: &str) -> Result<String, ApiError> {
        let response = self.send(self.request(Method::GET, path)).await?;
        response.text().await.map_err(|error| self.no_response(&error))
    }

    pub(super) fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.base));
        match &self.key {
            Some(key) => request.bearer_auth(key.expose()),
            None => request,
        }
    }

    pub(super) async fn json<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T, ApiError> {
        self.parsed(self.send(request).await?).await
    }

    /// Like [`Api::json`], and adds any `Engage-Warning` header that the body's `warnings` do not repeat.
    pub(super) async fn json_with_warnings<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
        warnings_of: fn(&mut T) -> &mut Vec<String>,
    ) -> Result<T, ApiError> {
        let response = self.send(request).await?;
        let mut headers = header_warnings(&response);
        let mut body: T = self.parsed(response).await?;
        let warnings = warnings_of(&mut body);
        // One header may join several warnings.
        headers.retain(|header| !warnings.iter().any(|warning| header.contains(warning.as_str())));
        warnings.extend(headers);
        Ok(body)
    }

    pub(super) async fn parsed<T: DeserializeOwned>(&self, response: Response) -> Result<T, ApiError> {
        let status = response.status();
        let body = response.bytes().await.map_err(|error| self.no_response(&error))?;
        parse(status, &body)
    }

    /// Sends a request and treats any status other than 2xx as an error.
    pub(super) async fn send(&self, request: RequestBuilder) -> Result<Response, ApiError> {
        let response = request.send().await.map_err(|error| self.no_response(&error))?;
        self.checked(response).await
    }

    /// Converts a response with a status other than 2xx into an error.
    pub(super) async fn checked(&self, response: Response) -> Result<Response, ApiError> {
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let header = |name: HeaderName| response.headers().get(name).and_then(|value| value.to_str().ok());
        if let Some(to) = header(LOCATION).filter(|_| status.is_redirection()) {
            return Err(ApiError::Redirected { status: status.as_u16(), from: self.base.clone(), to: to.to_owned() });
        }
        let retry_after_s = header(RETRY_AFTER).and_then(|value| value.parse().ok());
        let body = response.bytes().await.map_err(|error| self.no_response(&error))?;
        let problem: Problem = parse(status, &body)?;
        Err(ApiError::Problem(Problem { retry_after_s, ..problem }))
    }

    pub(super) fn no_response(&self, error: &reqwest::Error) -> ApiError {
        ApiError::NoAnswer { url: self.base.clone(), cause: causes(error) }
    }
}

pub(super) fn header_warnings(response: &Response) -> Vec<String> {
    response.headers().get_all("engage-warning").iter().map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned()).collect()
}

fn engagement_path(user: &str, id: &str) -> String {
    format!("/v1/users/{}/engagements/{}", address::segment(user), address::segment(id))
}

fn parse<T: DeserializeOwned>(status: StatusCode, body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body).map_err(|error| ApiError::Unreadable { status: status.as_u16(), cause: error.to_string() })
}

/// Returns the innermost cause. The outer errors only add context.
fn causes(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string().to_lowercase()
}
/// Treats a 404 from a node without the endpoint as an empty list.
fn if_known<T>(all: Result<Vec<T>, ApiError>) -> Result<Vec<T>, ApiError> {
    all.or_else(|error| if error.status() == Some(404) { Ok(Vec::new()) } else { Err(error) })
}
