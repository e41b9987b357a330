//! Parsing of `webhooks.proxy`.

use std::fmt;

use reqwest::Url;

use super::Secret;

/// The URL of an HTTP proxy. It may contain credentials, so `Display` prints only the scheme, host and port.
#[derive(Clone)]
pub(crate) struct ProxyUrl(Url);

impl ProxyUrl {
    /// Parses `http[s]://[user:password@]host[:port]`.
    ///
    /// # Errors
    /// Returns the reason that the URL is rejected. The reason never quotes the URL.
    pub fn parse(text: &Secret) -> Result<ProxyUrl, String> {
        let invalid = |reason: &str| {
            format!("{reason}; hint: use a URL like http://proxy.internal:3128, and percent-encode any user name and password in it")
        };
        let url = Url::parse(text.expose()).map_err(|error| invalid(&format!("is not a valid URL: {error}")))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(invalid("must begin with http:// or https://"));
        }
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(invalid("must not have a path, query or fragment"));
        }
        // The HTTP client parses the URL again with stricter rules. If that fails, it silently connects without a proxy.
        let is_host = |host: &str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte));
        if !url.host_str().is_some_and(is_host) || url.port() == Some(0) {
            return Err(invalid("has an invalid host or port"));
        }
        Ok(ProxyUrl(url))
    }

    /// Returns the URL with its credentials. Never print it.
    #[must_use]
    pub fn with_credentials(&self) -> &Url {
        &self.0
    }
}

impl fmt::Display for ProxyUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.origin().ascii_serialization())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    fn load(proxy: &str) -> Result<Config, String> {
        Config::load_from(None, [("ENGAGE_WEBHOOKS__PROXY", proxy)]).map_err(|error| error.to_string())
    }

    #[test]
    fn valid_proxy_is_shown_without_credentials() {
        for (text, shown) in [("http://ann:hunter2@proxy:3128", "http://proxy:3128"), ("https://ann:hunter2@[::1]/", "https://[::1]")] {
            let config = load(text).unwrap();
            assert_eq!(ProxyUrl::parse(config.webhooks.proxy.as_ref().unwrap()).unwrap().to_string(), shown);
            assert!(!format!("{config:?} {}", serde_json::to_string(&config).unwrap()).contains("hunter2"));
        }
    }

    #[test]
    fn invalid_proxy_is_rejected_without_quoting_it() {
        for text in [
            "proxy:3128",
            "ann:hunter2@proxy:3128",
            "socks5://ann:hunter2@proxy:1080",
            "http://ann:hunter2@",
            "http://ann:hunter2/x@proxy:3128",
            "http://ann:1#hunter2@proxy:3128",
            "http://ann:hunter2@proxy:3128/proxy.pac",
            "http://ann:hunter2@proxy:0",
            "http://ann:hunter2@{proxy}:3128",
        ] {
            let error = load(text).expect_err(text);
            assert!(error.starts_with("webhooks.proxy") && error.contains("hint:") && !error.contains("hunter2"), "{error}");
        }
    }
}
