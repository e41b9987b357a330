//! IP networks in the configuration: a single address, or CIDR notation.

use std::net::IpAddr;
use std::{fmt, str::FromStr};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// An IP network such as `10.0.0.0/8` or `fd00::/8`, or a single address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Network(IpNet);

/// The text is not a valid network.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("contains {0:?}, which is not a network; hint: use an IP address or CIDR notation, such as 10.0.0.0/8")]
pub struct NetworkError(String);

impl Network {
    /// Returns whether the network contains `address`. An IPv4-mapped IPv6 address counts as its IPv4 address.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

impl FromStr for Network {
    type Err = NetworkError;

    fn from_str(text: &str) -> Result<Network, NetworkError> {
        // Parse the parts separately: the prefix is optional here, but not in `IpNet::from_str`.
        let network = match text.split_once('/') {
            Some((address, prefix)) => address.parse().ok().and_then(|address| IpNet::new(address, prefix.parse().ok()?).ok()),
            None => text.parse::<IpAddr>().ok().map(IpNet::from),
        };
        network.map(Network).ok_or_else(|| NetworkError(text.to_owned()))
    }
}

impl TryFrom<String> for Network {
    type Error = NetworkError;

    fn try_from(text: String) -> Result<Network, NetworkError> {
        text.parse()
    }
}

impl From<Network> for String {
    fn from(network: Network) -> String {
        network.to_string()
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_contains_addresses_with_its_prefix() {
        let has = |network: &str, address: &str| network.parse::<Network>().unwrap().contains(address.parse().unwrap());
        for (network, address) in [
            ("10.0.0.0/8", "10.255.0.1"),
            ("10.1.2.3/8", "10.0.0.1"),
            ("127.0.0.1", "127.0.0.1"),
            ("10.0.0.0/8", "::ffff:10.1.1.1"),
            ("0.0.0.0/0", "203.0.113.9"),
            ("::/0", "2001:db8::1"),
            ("fd00::/8", "fd12::1"),
            ("::1", "::1"),
        ] {
            assert!(has(network, address), "{address} is in {network}");
        }
        for (network, address) in
            [("10.0.0.0/8", "11.0.0.1"), ("127.0.0.1", "127.0.0.2"), ("0.0.0.0/0", "::1"), ("::/0", "10.0.0.1"), ("fd00::/8", "fe00::1")]
        {
            assert!(!has(network, address), "{address} is not in {network}");
        }
    }

    #[test]
    fn error_quotes_the_invalid_network() {
        for text in ["", "10.0.0.0/33", "::/129", "10.0.0/8", "10.0.0.0/", "10.0.0.0/-1", "proxy.example", "10.0.0.0/8/8"] {
            let error = text.parse::<Network>().unwrap_err().to_string();
            assert!(error.contains(&format!("{text:?}")) && error.contains("10.0.0.0/8"), "{error}");
        }
    }
}
