//! The HTTP transport for webhook messages.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, Proxy, Response, Url};
use tracing::info;

use super::addresses::{Addresses, is_loopback};
use super::chat::Listener;
use crate::config::ProxyUrl;
use crate::util::outbound::{retry_after, with_causes};

/// Time limit for a whole request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How much of a chat service's response is searched for an error.
const RESPONSE_MAX_BYTES: usize = 4_096;
/// Maximum length of an error code.
const CAUSE_MAX_BYTES: usize = 64;

/// A message. Never log it, because its URL can be a credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outgoing {
    pub url: String,
    pub id: String,
    /// Seconds since the epoch.
    pub seconds: u64,
    /// Empty for a chat message.
    pub signature: String,
    pub body: Bytes,
}

/// A receiver's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Received {
    pub status: u16,
    pub retry_after: Option<Duration>,
    /// The error code in the body of a chat service's response, such as `no_service`.
    pub cause: Option<String>,
}

/// Sends messages to webhook receivers.
#[async_trait]
pub trait Post: Send + Sync {
    /// Validates a webhook URL.
    ///
    /// # Errors
    /// Returns the reason that the URL is rejected.
    fn check(&self, url: &str) -> Result<(), String>;
    /// Returns where this node listens.
    fn listener(&self) -> Listener {
        Listener::Network
    }
    /// Sends a message once.
    ///
    /// # Errors
    /// Returns the reason that no response arrived, worded for the operator.
    async fn post(&self, outgoing: Outgoing) -> Result<Received, String>;
}

/// Implements [`Post`] over HTTP.
pub(crate) struct HttpPost {
    addresses: Addresses,
    proxy: Option<ProxyUrl>,
    /// A proxy variable that is set in the environment but has no effect.
    ignored_variable: Option<&'static str>,
    direct: Clients,
    proxied: Clients,
}

#[derive(Default)]
struct Clients {
    secure: OnceLock<Client>,
    /// For requests without TLS, which also work on a machine that has no CA certificates.
    plain: OnceLock<Client>,
}

impl HttpPost {
    /// Creates a transport that connects only where `addresses` allows, through `proxy` if there is one. Logs a hint if
    /// the environment has a proxy variable that the operator may expect to apply.
    #[must_use]
    pub fn new(addresses: Addresses, proxy: Option<ProxyUrl>) -> HttpPost {
        let is_set = |name: &&str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        let ignored_variable = match &proxy {
            Some(_) => ["NO_PROXY", "no_proxy"].into_iter().find(is_set),
            None => ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy", "HTTP_PROXY", "http_proxy"].into_iter().find(is_set),
        };
        if let Some(proxy) = &proxy {
            info!(%proxy, "webhooks are sent through a proxy");
        }
        let post = HttpPost { addresses, proxy, ignored_variable, direct: Clients::default(), proxied: Clients::default() };
        if let Some(hint) = post.variable_hint() {
            info!(hint, "proxy environment variable is not used for webhooks");
        }
        post
    }

    fn variable_hint(&self) -> Option<String> {
        let remedy = if self.proxy.is_some() { "route internal receivers in the proxy" } else { "set webhooks.proxy to use a proxy" };
        self.ignored_variable.map(|variable| format!("webhooks ignore {variable}; {remedy}"))
    }

    /// Returns the proxy for `url`. A loopback URL refers to this machine, so it bypasses a proxy on another machine.
    fn proxy_for(&self, url: &Url) -> Option<&ProxyUrl> {
        self.proxy.as_ref().filter(|proxy| !is_loopback(url) || is_loopback(proxy.with_credentials()))
    }

    /// Builds the client on first use. A failure is not cached, because CA certificates may be installed later.
    fn client(&self, url: &Url, proxy: Option<&ProxyUrl>) -> Result<&Client, reqwest::Error> {
        let is_plain = url.scheme() == "http" && proxy.is_none_or(|proxy| proxy.with_credentials().scheme() == "http");
        let clients = if proxy.is_some() { &self.proxied } else { &self.direct };
        let cached = if is_plain { &clients.plain } else { &clients.secure };
        if let Some(client) = cached.get() {
            return Ok(client);
        }
        // The same provider may already be installed.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let builder =
            Client::builder().http1_only().redirect(Policy::none()).no_proxy().timeout(REQUEST_TIMEOUT).connect_timeout(CONNECT_TIMEOUT);
        let builder = builder.user_agent(concat!("engage/", env!("CARGO_PKG_VERSION")));
        let builder = match proxy {
            // This client resolves only the name of the proxy, which may have a private address.
            Some(proxy) => builder.proxy(Proxy::all(proxy.with_credentials().clone())?),
            None => builder.dns_resolver(Arc::new(self.addresses.clone())),
        };
        let builder = if is_plain { builder.tls_certs_only([]) } else { builder };
        let built = builder.build()?;
        Ok(cached.get_or_init(|| built))
    }

    /// Describes a failed request for the operator, without the URL or the proxy's credentials.
    fn describe(&self, error: reqwest::Error, proxy: Option<&ProxyUrl>) -> String {
        let hint = self.variable_hint().filter(|_| error.is_connect() || error.is_timeout());
        let hint = hint.map(|hint| format!("; hint: {hint}")).unwrap_or_default();
        let route = proxy.map(|proxy| format!("through the proxy {proxy}: ")).unwrap_or_default();
        format!("{route}{}{hint}", with_causes(&error.without_url()))
    }
}

#[async_trait]
impl Post for HttpPost {
    fn check(&self, url: &str) -> Result<(), String> {
        self.addresses.check(url).map(drop)
    }

    fn listener(&self) -> Listener {
        if self.addresses.is_local { Listener::Loopback } else { Listener::Network }
    }

    async fn post(&self, outgoing: Outgoing) -> Result<Received, String> {
        let Outgoing { url, id, seconds, signature, body } = outgoing;
        let url = self.addresses.check(&url).map_err(|must| format!("the URL {must}"))?;
        let proxy = self.proxy_for(&url);
        if let Some(proxy) = proxy {
            self.addresses.check_for_proxy(&url, proxy.with_credentials()).await?;
        }
        let client = self.client(&url, proxy).map_err(|error| self.describe(error, proxy))?;
        let is_chat = signature.is_empty();
        let mut request = client.post(url.clone()).header(CONTENT_TYPE, "application/json").body(body);
        if !is_chat {
            request = request.header("webhook-id", id).header("webhook-timestamp", seconds).header("webhook-signature", signature);
        }
        let response = request.send().await.map_err(|error| self.describe(error, proxy))?;
        let (status, retry_after) = (response.status().as_u16(), retry_after(response.headers()));
        let body = if is_chat && (status == 200 || status >= 400) { start_of_body(response).await } else { String::new() };
        Ok(match status {
            200 => Received { status: status_in_body(&body).unwrap_or(status), retry_after, cause: None },
            _ => Received { status, retry_after, cause: cause_in_body(&body, &url) },
        })
    }
}

async fn start_of_body(mut response: Response) -> String {
    let mut body = Vec::new();
    while body.len() < RESPONSE_MAX_BYTES
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend(chunk.into_iter().take(RESPONSE_MAX_BYTES));
    }
    String::from_utf8_lossy(&body).into_owned()
}

/// Returns the error status that a Teams connector reports in the body of a 200 response.
fn status_in_body(body: &str) -> Option<u16> {
    body.split_once("endpoint returned HTTP error ")?.1.get(..3)?.parse().ok()
}

/// Returns the error code of Slack, which is the whole body, or of a Teams workflow. Other text is not shown, because
/// it may repeat the secret parts of `url`.
fn cause_in_body(body: &str, url: &Url) -> Option<String> {
    let json: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    let code = json["error"]["code"].as_str().unwrap_or(body).trim();
    let is_code = (1..=CAUSE_MAX_BYTES).contains(&code.len()) && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    (is_code && !url.as_str().contains(code)).then(|| code.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Secret;
    use crate::services::webhooks::addresses::{Lookup, SystemLookup};

    /// Resolves `localhost` and no other name.
    struct OnlyLocalhost;

    #[async_trait]
    impl Lookup for OnlyLocalhost {
        async fn addresses(&self, name: &str) -> std::io::Result<Vec<std::net::IpAddr>> {
            if name == "localhost" { Ok(vec![std::net::Ipv4Addr::LOCALHOST.into()]) } else { Err(std::io::ErrorKind::NotFound.into()) }
        }
    }

    #[tokio::test]
    async fn address_guard_applies_before_the_proxy() {
        // This listener is both the proxy and the receiver, so a broken guard reaches nothing else.
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let addresses = Addresses { allowed: Vec::new(), is_local: false, lookup: Arc::new(OnlyLocalhost) };
        let proxy = ProxyUrl::parse(&Secret::new(format!("http://127.0.0.1:{port}"))).unwrap();
        let post = HttpPost::new(addresses.clone(), Some(proxy));
        for host in ["localhost", "127.0.0.1"] {
            let url = format!("https://{host}:{port}/");
            let outgoing = Outgoing { url, id: "id".to_owned(), seconds: 0, signature: "v1,".to_owned(), body: Bytes::new() };
            let error = post.post(outgoing).await.unwrap_err();
            assert!(error.contains("resolves to 127.0.0.1, which is private"), "{error}");
        }
        let unknown = Url::parse("https://app.example/").unwrap();
        assert_eq!(
            addresses.check_for_proxy(&unknown, &Url::parse("http://localhost:3128").unwrap()).await,
            Ok(()),
            "only the proxy may be able to resolve a name"
        );
    }

    #[test]
    fn cause_is_only_an_error_code() {
        let url = Url::parse("https://chat.example/services/Secret").unwrap();
        for (body, cause) in [
            ("no_service\n", Some("no_service")),
            (r#"{"error":{"code":"WorkflowNotFound","message":"Secret"}}"#, Some("WorkflowNotFound")),
            ("Cannot POST /services/Secret", None),
            ("Secret", None),
            ("", None),
        ] {
            assert_eq!(cause_in_body(body, &url).as_deref(), cause, "{body}");
        }
    }

    #[test]
    fn loopback_url_bypasses_only_a_remote_proxy() {
        for (proxy, url, is_proxied) in [
            ("http://proxy.example", "https://app.example/", true),
            ("http://proxy.example", "http://localhost:8080/", false),
            ("http://proxy.example", "https://[::1]/", false),
            ("http://127.0.0.1:3128", "http://localhost:8080/", true),
        ] {
            let addresses = Addresses { allowed: Vec::new(), is_local: true, lookup: Arc::new(SystemLookup) };
            let post = HttpPost::new(addresses, Some(ProxyUrl::parse(&Secret::new(proxy)).unwrap()));
            assert_eq!(post.proxy_for(&Url::parse(url).unwrap()).is_some(), is_proxied, "{url} with {proxy}");
        }
    }
}
