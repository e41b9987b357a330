//! Web origins as sent by browsers and app shells (RFC 6454 §7, Fetch). Configured origins and `Origin` headers are
//! compared in this form.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};

/// Scheme, host and port of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    scheme: String,
    /// The host as written, with brackets around an IPv6 address. Empty only for `file`.
    host: String,
    /// `None` for the scheme's default port.
    port: Option<u16>,
}

impl Origin {
    /// The origin of pages opened from files. Some app shells send it, whereas browsers send `null`.
    pub(crate) const FILE: &'static str = "file://";

    /// Parses an origin strictly, as browsers write it: lower-case scheme and host, and nothing after the port.
    #[must_use]
    pub fn parse(text: &str) -> Option<Origin> {
        let (scheme, authority) = text.split_once("://")?;
        let is_scheme = scheme.starts_with(|c: char| c.is_ascii_lowercase())
            && scheme.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b"+-.".contains(&b));
        if !is_scheme {
            return None;
        }
        if scheme == "file" {
            return authority.is_empty().then(|| Origin { scheme: scheme.to_owned(), host: String::new(), port: None });
        }
        let (host, port) = host_and_port(authority)?;
        // The host of an extension is an ID, which some browsers write in upper case.
        let is_web = default_port(scheme).is_some();
        if is_web && host.bytes().any(|b| b.is_ascii_uppercase()) {
            return None;
        }
        Some(Origin { scheme: scheme.to_owned(), host: host.to_owned(), port: port.filter(|port| Some(*port) != default_port(scheme)) })
    }

    /// Whether this origin matches a `Host` header.
    #[must_use]
    pub(crate) fn is_at(&self, host: &str) -> bool {
        let Some(default) = default_port(&self.scheme) else { return false };
        host_and_port(host)
            .is_some_and(|(host, port)| host.eq_ignore_ascii_case(&self.host) && port.filter(|port| *port != default) == self.port)
    }

    /// Whether the page is served from the viewer's own machine.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        default_port(&self.scheme).is_some() && is_loopback(&self.host)
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.scheme, self.host)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// Whether a `Host` header names a loopback host.
#[must_use]
pub(crate) fn is_loopback_host(host: &str) -> bool {
    host_and_port(host).is_some_and(|(host, _)| is_loopback(&host.to_ascii_lowercase()))
}

fn is_loopback(host: &str) -> bool {
    let address = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    // Names under `localhost` are never looked up in DNS (RFC 6761 §6.3).
    host == "localhost" || host.ends_with(".localhost") || address.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn default_port(scheme: &str) -> Option<u16> {
    match scheme {
        "http" => Some(80),
        "https" => Some(443),
        _ => None,
    }
}

fn host_and_port(authority: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match authority.rsplit_once(':') {
        // Colons inside brackets belong to an IPv6 address.
        Some((host, port)) if !port.ends_with(']') => (host, Some(port.parse().ok().filter(|_| port.bytes().all(|b| b.is_ascii_digit()))?)),
        _ => (authority, None),
    };
    let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<Ipv6Addr>().is_ok(),
        None => !host.is_empty() && host.bytes().all(|b| b.is_ascii_alphanumeric() || b".-_".contains(&b)),
    };
    is_host.then_some((host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(text: &str) -> Origin {
        Origin::parse(text).unwrap_or_else(|| panic!("{text} is an origin"))
    }

    #[test]
    fn page_app_and_extension_origins_parse() {
        let all = [
            "https://app.example",
            "http://127.0.0.1:3000",
            "http://[::1]:3000",
            "http://my_app:8080",
            "capacitor://localhost",
            "ionic://localhost",
            "tauri://localhost",
            "https://tauri.localhost",
            "app://.",
            "file://",
            "chrome-extension://abcdefghijklmnopabcdefghijklmnop",
            "moz-extension://0b5c3a1e-4f1d-4b3a-9d0e-2f6f0a3c9f11",
            "safari-web-extension://0B5C3A1E-4F1D-4B3A-9D0E-2F6F0A3C9F11",
        ];
        for text in all {
            assert_eq!(origin(text).to_string(), text);
        }
    }

    #[test]
    fn malformed_origins_are_rejected() {
        let all = [
            "",
            "*",
            "null",
            "app.example",
            "https://",
            "https:///",
            "https://app.example/",
            "https://app.example:",
            "https://app.example:x",
            "https://app.example:+80",
            "https://app.example:84430",
            "https://APP.example",
            "HTTPS://app.example",
            "https://*.example",
            "https://app.example@evil.example",
            "https://app.example,https://evil.example",
            "https://::1",
            "https://[::1",
            "https://[app.example]",
            "file://x",
            "1://x",
            "://x",
        ];
        for text in all {
            assert_eq!(Origin::parse(text), None, "{text}");
        }
    }

    #[test]
    fn default_port_is_ignored() {
        assert_eq!(origin("https://app.example:443"), origin("https://app.example"));
        assert_eq!(origin("http://app.example:80"), origin("http://app.example"));
        assert_ne!(origin("http://app.example:443"), origin("http://app.example"));
        assert_ne!(origin("https://app.example"), origin("http://app.example"));
        for (page, host, is_at) in [
            ("https://engage.example", "engage.example", true),
            ("https://engage.example", "Engage.example:443", true),
            ("https://engage.example", "engage.example:80", false),
            ("http://engage.example:7400", "engage.example:7400", true),
            ("http://engage.example:7400", "engage.example", false),
            ("http://[::1]:7400", "[::1]:7400", true),
            ("capacitor://localhost", "localhost", false),
            ("http://engage.example", "", false),
        ] {
            assert_eq!(origin(page).is_at(host), is_at, "{page} at {host}");
        }
    }

    #[test]
    fn loopback_excludes_lookalike_names() {
        for text in [
            "http://localhost:3000",
            "https://localhost",
            "http://127.0.0.1",
            "http://127.8.8.8:1",
            "http://[::1]:5173",
            "http://app.localhost",
        ] {
            assert!(origin(text).is_loopback(), "{text}");
        }
        for text in [
            "http://localhost.example",
            "http://notlocalhost",
            "http://127.0.0.1.example",
            "http://10.0.0.1",
            "capacitor://localhost",
            "file://",
        ] {
            assert!(!origin(text).is_loopback(), "{text}");
        }
        assert!(
            is_loopback_host("LOCALHOST:7400") && is_loopback_host("[::1]") && !is_loopback_host("engage.example") && !is_loopback_host("")
        );
    }
}
