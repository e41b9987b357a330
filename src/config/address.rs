//! Detects addresses to which no connection can ever be made. Names are not resolved, because a configuration is often
//! checked on another machine.

use std::net::{IpAddr, SocketAddr};

use reqwest::Url;

const NAME_MAX_BYTES: usize = 253;

/// Returns why other nodes cannot connect to `address`, as the end of a sentence about it.
pub(super) fn advertise_problem(address: &str) -> Option<String> {
    let malformed = |cause: &str| Some(format!("is not host:port: {cause}; hint: use a form like n1.example.com:7401 or [fd00::1]:7401"));
    if address.contains("://") {
        return malformed("it has a scheme");
    }
    if address.contains(char::is_whitespace) {
        return malformed("it contains whitespace");
    }
    if address.contains(['/', '?', '#']) {
        return malformed("it has a path");
    }
    let Some((host, port)) = address.rsplit_once(':').filter(|(host, _)| !host.ends_with(':') || ip_of(host).is_some()) else {
        return malformed("the port is missing");
    };
    if address.ends_with([']', ':']) {
        return malformed("the port is missing");
    }
    if !port.parse::<u16>().is_ok_and(|port| port != 0) {
        return malformed("the port is not a number from 1 to 65535");
    }
    let unusable = |kind: &str| Some(format!("is a {kind} address; hint: use the host at which other nodes reach this node"));
    match ip_of(host) {
        Some(ip) if ip.is_unspecified() => unusable("wildcard"),
        Some(ip) if ip.is_multicast() => unusable("multicast"),
        Some(IpAddr::V4(ip)) if ip.is_broadcast() => unusable("broadcast"),
        Some(_) => None,
        // The resolver reads "0" as 0.0.0.0.
        None if matches!(host, "*" | "0") => unusable("wildcard"),
        None if host.is_empty() => malformed("the host is missing"),
        None if host.contains(['$', '{']) => malformed("it contains a variable that was not expanded"),
        None if is_host_name(host) => None,
        None => malformed("the host is neither a name nor an IP address"),
    }
}

/// Whether the host of a `host:port` is `localhost` or a loopback address.
pub(super) fn is_loopback(address: &str) -> bool {
    address
        .rsplit_once(':')
        .is_some_and(|(host, _)| host.eq_ignore_ascii_case("localhost") || ip_of(host).is_some_and(|ip| ip.is_loopback()))
}

/// Whether `text` is an HTTP or HTTPS URL with a possible host and port.
pub(super) fn is_web_address(text: &str) -> bool {
    // The parser would skip surplus slashes and whitespace.
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    let is_plain = rest.is_some_and(|rest| !rest.starts_with('/') && !rest.contains(char::is_whitespace));
    is_plain && Url::parse(text).is_ok_and(|url| url.port() != Some(0) && url.domain().is_none_or(is_host_name))
}

/// Whether `text` is a web address that can be published, and to which a path can be appended.
pub(super) fn is_base_url(text: &str) -> bool {
    let has_credentials = Url::parse(text).is_ok_and(|url| !url.username().is_empty() || url.password().is_some());
    is_web_address(text) && !has_credentials && !text.contains(['?', '#', '"', '<', '>', '\\'])
}

/// Parses a host as an IP address. Like the resolver, it accepts IPv6 without brackets and with an interface name.
fn ip_of(host: &str) -> Option<IpAddr> {
    let in_socket_address = format!("{host}:0").parse::<SocketAddr>().ok().map(|address| address.ip());
    let bare = || host.split('%').next()?.parse().ok().map(IpAddr::V6);
    in_socket_address.or_else(bare).map(|ip| ip.to_canonical())
}

/// Whether a resolver could know this name. It is more lenient than DNS, because container names may have underscores.
fn is_host_name(host: &str) -> bool {
    let labels: Vec<&str> = host.strip_suffix('.').unwrap_or(host).split('.').collect();
    let is_label = |label: &&str| !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_'));
    let is_numeric = labels.iter().all(|label| label.bytes().all(|byte| byte.is_ascii_digit()));
    // The resolver accepts short forms such as 127.1, but not 10.0.0.256.
    let is_mistyped_ip = is_numeric && (labels.len() > 4 || labels.len() == 4 && labels.iter().any(|label| label.parse::<u8>().is_err()));
    host.len() <= NAME_MAX_BYTES && labels.iter().all(is_label) && !is_mistyped_ip
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolvable_addresses_are_accepted() {
        let names = ["n1:7401", "N1.example.com.:7401", "app_engage_1:7401", "123456789012:7401", "127.1:7401"];
        let ips = ["10.0.0.1:7401", "[::1]:7401", "::1:7401", "[fe80::1%2]:7401", "fe80::1%eth0:7401"];
        for address in names.into_iter().chain(ips) {
            assert_eq!(advertise_problem(address), None, "{address}");
        }
    }

    #[test]
    fn unusable_address_names_its_cause() {
        let cases: [(&str, &[&str]); 10] = [
            ("scheme", &["http://n1:7401", "tcp://10.0.0.1:7401", "https://n1"]),
            ("whitespace", &[" n1:7401", "n1:7401\n", "n1: 7401"]),
            ("path", &["n1:7401/", "n1/raft:7401", "10.0.0.1/24:7401"]),
            ("port is missing", &["", "n1", "n1:", "[::1]", "::1", "fd00::1"]),
            ("1 to 65535", &["n1:0", "n1:70000", "n1:http"]),
            ("host is missing", &[":7401"]),
            ("not expanded", &["${POD_IP}:7401", "$(POD_IP):7401", "{{host}}:7401"]),
            ("neither", &["n1:7401,n2:7401", "me@n1:7401", "[n1]:7401", "n1:7401:7401", ".nodes:7401", "10.0.0.256:7401", "\"n1:7401"]),
            ("wildcard", &["0.0.0.0:7401", "[::]:7401", ":::7401", "[::ffff:0.0.0.0]:7401", "*:7401", "0:7401"]),
            ("cast address", &["224.0.0.1:7401", "255.255.255.255:7401"]),
        ];
        for (cause, addresses) in cases {
            for address in addresses {
                let problem = advertise_problem(address).unwrap_or_default();
                assert!(problem.contains(cause) && problem.contains("; hint: "), "{address:?}: {problem}");
            }
        }
    }

    #[test]
    fn base_url_may_have_only_a_path() {
        for url in ["https://example.com", "https://example.com/", "http://[::1]:7400/engage/"] {
            assert!(is_base_url(url), "{url}");
        }
        for url in ["example.com", "https://example.com/?a=b", "https://example.com/s#", "https://me:secret@example.com"] {
            assert!(!is_base_url(url), "{url}");
        }
    }

    #[test]
    fn web_address_needs_a_possible_host_and_port() {
        for url in ["https://idp.example/jwks?a=b", "http://user:secret@my_idp:8080/keys", "http://[::1]:4318", "http://0.0.0.0:4318"] {
            assert!(is_web_address(url), "{url}");
        }
        for url in ["idp.example", "https://", "https:///keys", "https://${DOMAIN}/keys", "http://idp:0", "http://idp:99999", "http://[idp"]
        {
            assert!(!is_web_address(url), "{url}");
        }
    }
}
