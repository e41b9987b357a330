//! Determines the client address of a request. This is the peer address, unless the peer is a trusted proxy. Forwarding
//! headers from other peers are ignored.

use std::net::{IpAddr, SocketAddr};

use actix_web::dev::RequestHead;
use actix_web::http::header::{FORWARDED, HOST, HeaderMap, HeaderName};

use crate::config::Network;

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

/// The sender of one request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sender {
    /// `None` if the connection no longer has a peer address.
    pub address: Option<IpAddr>,
    /// Whether a trusted proxy forwarded the request.
    is_proxied: bool,
    /// Whether the connection came from a loopback address.
    pub is_local: bool,
}

impl Sender {
    /// Determines the sender, trusting the forwarding headers of `proxies` only.
    #[must_use]
    pub fn of(head: &RequestHead, proxies: &[Network]) -> Sender {
        let Some(peer) = head.peer_addr.map(|peer| peer.ip().to_canonical()) else { return Sender::default() };
        let is_trusted = |address: IpAddr| proxies.iter().any(|network| network.contains(address));
        let direct = Sender { address: Some(peer), is_proxied: false, is_local: peer.is_loopback() };
        if !is_trusted(peer) {
            return direct;
        }
        let mut address = peer;
        // Each proxy appends its peer's address. Entries before the last untrusted address can be forged.
        for hop in hops(&head.headers).iter().rev() {
            let Some(hop_address) = address_of(hop) else { break };
            address = hop_address;
            if !is_trusted(address) {
                break;
            }
        }
        Sender { address: Some(address), is_proxied: true, ..direct }
    }

    /// Returns the hosts that the client requested: the `Host` header and any hosts reported by a trusted proxy. A
    /// client that can forge these could also omit `Origin`, so the origin check loses nothing by using them.
    pub fn hosts<'a>(&self, headers: &'a HeaderMap) -> impl Iterator<Item = &'a str> {
        let proxied = if self.is_proxied { forwarded_values(headers, &FORWARDED_HOST, "host") } else { Vec::new() };
        headers.get(HOST).and_then(|host| host.to_str().ok()).into_iter().chain(proxied)
    }
}

fn hops(headers: &HeaderMap) -> Vec<&str> {
    forwarded_values(headers, &FORWARDED_FOR, "for")
}

/// Returns the values that proxies added, in order. Reads the `own` header if present, otherwise `parameter` of
/// `Forwarded` (RFC 7239).
fn forwarded_values<'a>(headers: &'a HeaderMap, own: &HeaderName, parameter: &str) -> Vec<&'a str> {
    let list = |name: &HeaderName| headers.get_all(name).filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(','));
    if headers.contains_key(own) {
        return list(own).map(str::trim).collect();
    }
    let value = |element: &'a str| {
        let pair = element.split(';').filter_map(|pair| pair.split_once('=')).find(|(name, _)| name.trim().eq_ignore_ascii_case(parameter));
        pair.map_or("", |(_, value)| value.trim().trim_matches('"'))
    };
    list(&FORWARDED).map(value).collect()
}

/// Parses an address with an optional port and optional IPv6 brackets.
fn address_of(text: &str) -> Option<IpAddr> {
    let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']')).unwrap_or(text);
    let address = bare.parse().or_else(|_| text.parse::<SocketAddr>().map(|address| address.ip()));
    address.ok().map(|address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;
    use actix_web::http::header::HeaderValue;

    fn sender(peer: &str, headers: &[(&'static str, &'static str)]) -> (Sender, RequestHead) {
        let mut head = RequestHead::default();
        head.peer_addr = Some(SocketAddr::new(peer.parse().unwrap(), 50_000));
        for (name, value) in headers {
            head.headers.append(HeaderName::from_static(name), HeaderValue::from_static(value));
        }
        (Sender::of(&head, &["10.0.0.0/8".parse().unwrap(), "::1".parse().unwrap()]), head)
    }

    #[track_caller]
    fn is_from(address: &str, peer: &str, headers: &[(&'static str, &'static str)]) {
        assert_eq!(sender(peer, headers).0.address, Some(address.parse().unwrap()), "{headers:?}");
    }

    #[test]
    fn untrusted_peer_headers_are_ignored() {
        is_from("203.0.113.9", "203.0.113.9", &[("x-forwarded-for", "198.51.100.1"), ("forwarded", "for=198.51.100.1")]);
        let (sender, head) = sender("203.0.113.9", &[("host", "n1"), ("x-forwarded-host", "engage.example")]);
        assert_eq!(sender.hosts(&head.headers).collect::<Vec<_>>(), ["n1"]);
    }

    #[test]
    fn client_is_last_untrusted_hop() {
        is_from("198.51.100.1", "10.0.0.1", &[("x-forwarded-for", "198.51.100.1")]);
        is_from("198.51.100.1", "10.0.0.1", &[("x-forwarded-for", "127.0.0.1, 198.51.100.1,10.0.0.2")]);
        is_from("198.51.100.1", "10.0.0.1", &[("x-forwarded-for", "1.1.1.1"), ("x-forwarded-for", "198.51.100.1")]);
        is_from("198.51.100.1", "::1", &[("x-forwarded-for", "198.51.100.1:4711")]);
        is_from("2001:db8::1", "10.0.0.1", &[("forwarded", "for=\"[2001:db8::1]:4711\";proto=https, for=10.0.0.7")]);
        is_from("10.0.0.2", "10.0.0.1", &[("x-forwarded-for", "unknown, 10.0.0.2")]);
        is_from("10.0.0.1", "10.0.0.1", &[]);
        // The client forged `Forwarded`, and the proxy set `X-Forwarded-For`.
        is_from("198.51.100.1", "10.0.0.1", &[("forwarded", "for=1.1.1.1"), ("x-forwarded-for", "198.51.100.1")]);
    }

    #[test]
    fn trusted_proxy_reports_requested_host() {
        let hosts = |headers| {
            let (sender, head) = sender("10.0.0.1", headers);
            sender.hosts(&head.headers).map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(hosts(&[("host", "n1:7400"), ("x-forwarded-host", "engage.example, inner")]), ["n1:7400", "engage.example", "inner"]);
        assert_eq!(hosts(&[("host", "n1:7400"), ("forwarded", "for=1.1.1.1;host=engage.example")]), ["n1:7400", "engage.example"]);
    }
}
