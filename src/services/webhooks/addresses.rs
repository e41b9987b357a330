//! Keeps webhooks from reaching the operator's private network.
//!
//! Addresses are checked at connection time, so a host name cannot resolve differently between check and use.
//! A proxy resolves names itself, so with a proxy this check is only advisory: see [`Addresses::check_for_proxy`].

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use reqwest::Url;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

use crate::config::Network;

/// Time limit for a lookup before a proxied request. Behind a proxy, DNS queries for public names may get no response.
const PROXIED_LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Non-public networks from the IANA special-purpose registries, plus Azure's metadata address.
static NON_PUBLIC_NETWORKS: LazyLock<Vec<Network>> = LazyLock::new(|| {
    let networks = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 \
        198.51.100.0/24 203.0.113.0/24 224.0.0.0/4 240.0.0.0/4 168.63.129.16 \
        ::/96 64:ff9b:1::/48 100::/64 2001::/23 2001:db8::/32 3fff::/20 5f00::/16 fc00::/7 fe80::/10 fec0::/10 ff00::/8";
    networks.split_whitespace().map(|network| network.parse().expect("the listed networks are valid")).collect()
});

/// Resolves host names.
#[async_trait]
pub trait Lookup: Send + Sync {
    /// Returns all addresses of `name`.
    async fn addresses(&self, name: &str) -> std::io::Result<Vec<IpAddr>>;
}

/// The operating system's resolver.
pub(crate) struct SystemLookup;

#[async_trait]
impl Lookup for SystemLookup {
    async fn addresses(&self, name: &str) -> std::io::Result<Vec<IpAddr>> {
        Ok(tokio::net::lookup_host((name, 0)).await?.map(|address| address.ip()).collect())
    }
}

/// Validates webhook URLs and the addresses that they resolve to.
#[derive(Clone)]
pub struct Addresses {
    /// `webhooks.allowed_networks`.
    pub allowed: Vec<Network>,
    /// Whether the node listens only on loopback, as in a local trial.
    pub is_local: bool,
    pub lookup: Arc<dyn Lookup>,
}

impl Addresses {
    /// Validates a webhook URL. The addresses of a host name are checked later, at connection time.
    ///
    /// # Errors
    /// Returns the reason that the URL is rejected.
    pub fn check(&self, text: &str) -> Result<Url, String> {
        const MAX_BYTES: usize = 2_048;
        if text.len() > MAX_BYTES {
            return Err(format!("must be at most {MAX_BYTES} bytes"));
        }
        let url = Url::parse(text).map_err(|error| format!("is not a valid URL: {error}; hint: https://app.example/hooks/engage"))?;
        let Some(host) = url.host_str().map(|host| host.trim_matches(['[', ']'])) else { return Err("has no host".to_owned()) };
        let address: Option<IpAddr> = host.parse().ok();
        match url.scheme() {
            "https" => {}
            "http" if is_loopback(&url) && self.is_local => {}
            "http" => {
                return Err(
                    "must begin with https; http is allowed only for a loopback address when the node also listens on loopback".to_owned()
                );
            }
            _ => return Err("must begin with https".to_owned()),
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err("must not contain a username or password; hint: verify the signature to authenticate the sender".to_owned());
        }
        address.map_or(Ok(()), |address| self.check_address(address))?;
        Ok(url)
    }

    /// Checks the addresses of a host name before a request goes to the proxy. The proxy may choose any of them, so all
    /// must be allowed. A name that this node cannot resolve passes, because often only the proxy can resolve it.
    pub(super) async fn check_for_proxy(&self, url: &Url, proxy: &Url) -> Result<(), String> {
        let Some(name) = url.domain() else { return Ok(()) };
        let Ok(Ok(found)) = tokio::time::timeout(PROXIED_LOOKUP_TIMEOUT, self.lookup.addresses(name)).await else { return Ok(()) };
        // For a remote proxy, a loopback address is the proxy's machine.
        let guard = Addresses { is_local: self.is_local && is_loopback(proxy), ..self.clone() };
        found.into_iter().try_for_each(|address| guard.check_address(address)).map_err(|reason| format!("{name} {reason}"))
    }

    fn check_address(&self, address: IpAddr) -> Result<(), String> {
        let address = embedded_ipv4(address);
        let is_allowed = self.allowed.iter().any(|network| network.contains(address)) || (self.is_local && address.is_loopback());
        if is_allowed || !NON_PUBLIC_NETWORKS.iter().any(|network| network.contains(address)) {
            return Ok(());
        }
        Err(format!("resolves to {address}, which is private, link-local or reserved; hint: add it to webhooks.allowed_networks"))
    }
}

/// Returns whether the host of `url` is `localhost` or a loopback address.
pub(super) fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.to_canonical().is_loopback())
}

/// Extracts the IPv4 address that a translator or tunnel would route an IPv6 address to, if any.
fn embedded_ipv4(address: IpAddr) -> IpAddr {
    let IpAddr::V6(v6) = address.to_canonical() else { return address.to_canonical() };
    let segments = v6.segments();
    let v4 = |high: u16, low: u16| IpAddr::V4(Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low)));
    match segments {
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => v4(high, low),
        [0, 0, 0, 0, 0, 0, high, low] if v6 != Ipv6Addr::LOCALHOST && v6 != Ipv6Addr::UNSPECIFIED => v4(high, low),
        _ => IpAddr::V6(v6),
    }
}

impl Resolve for Addresses {
    fn resolve(&self, name: Name) -> Resolving {
        let own = self.clone();
        Box::pin(async move {
            let found = own.lookup.addresses(name.as_str()).await?;
            let (allowed, rejected): (Vec<_>, Vec<_>) =
                found.into_iter().map(|address| (address, own.check_address(address))).partition(|(_, result)| result.is_ok());
            if allowed.is_empty() {
                let why = rejected.into_iter().find_map(|(_, result)| result.err()).unwrap_or_else(|| "has no address".to_owned());
                return Err(format!("{} {why}", name.as_str()).into());
            }
            Ok(Box::new(allowed.into_iter().map(|(address, _)| SocketAddr::new(address, 0))) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    fn addresses(is_local: bool) -> Addresses {
        Addresses { allowed: vec!["10.1.0.0/16".parse().unwrap()], is_local, lookup: Arc::new(SystemLookup) }
    }

    #[test]
    fn check_rejects_non_public_urls() {
        let addresses = addresses(false);
        for allowed in ["https://app.example/x", "https://8.8.8.8", "https://10.1.2.3/x", "https://[2606:4700::1111]:8443/"] {
            assert!(addresses.check(allowed).is_ok(), "{allowed}");
        }
        for rejected in [
            "https://127.0.0.1/",
            "https://2130706433/",
            "https://0x7f.1/",
            "https://10.2.0.1/",
            "https://192.168.1.1/",
            "https://169.254.169.254/latest",
            "https://[::1]/",
            "https://[::ffff:10.0.0.1]/",
            "https://[64:ff9b::a00:1]/",
            "https://[2002:a00:1::]/",
            "https://[fd00::1]/",
            "https://[fe80::1]/",
            "https://[::10.0.0.1]/",
            "https://168.63.129.16/",
            "https://0.0.0.0/",
            "https://100.100.100.200/",
            "http://app.example/",
            "ftp://app.example/",
            "https://user:pass@app.example/",
            "app.example",
            "",
        ] {
            assert!(addresses.check(rejected).is_err(), "{rejected}");
        }
    }

    /// Returns different addresses on each lookup, as in DNS rebinding.
    struct Changing(Mutex<Vec<&'static str>>);

    #[async_trait]
    impl Lookup for Changing {
        async fn addresses(&self, _: &str) -> std::io::Result<Vec<IpAddr>> {
            let next = self.0.lock().unwrap().pop().expect("each lookup has a prepared result");
            Ok(next.split(' ').map(|address| address.parse().unwrap()).collect())
        }
    }

    #[tokio::test]
    async fn resolver_checks_addresses_on_every_lookup() {
        let results = vec!["10.2.0.1", "169.254.169.254 8.8.4.4", "8.8.8.8"];
        let addresses = Addresses { lookup: Arc::new(Changing(Mutex::new(results))), ..addresses(false) };
        let mut resolved = Vec::new();
        for _ in 0..3 {
            assert!(addresses.check("https://app.example/hook").is_ok(), "the URL is valid");
            let found = addresses.resolve("app.example".parse().unwrap()).await;
            resolved.push(
                found.map(|found| found.map(|address| address.ip().to_string()).collect::<Vec<_>>()).map_err(|error| error.to_string()),
            );
        }
        assert_eq!(resolved[..2], [Ok(vec!["8.8.8.8".to_owned()]), Ok(vec!["8.8.4.4".to_owned()])], "private addresses are filtered out");
        assert!(resolved[2].as_ref().unwrap_err().contains("resolves to 10.2.0.1, which is private"), "{resolved:?}");
    }

    #[tokio::test]
    async fn proxied_name_must_have_only_allowed_addresses() {
        let url = Url::parse("https://app.example/hook").unwrap();
        for (found, is_proxy_local, is_allowed) in
            [("8.8.8.8 10.1.0.1", false, true), ("8.8.8.8 10.2.0.1", true, false), ("127.0.0.1", true, true), ("127.0.0.1", false, false)]
        {
            let addresses = Addresses { lookup: Arc::new(Changing(Mutex::new(vec![found]))), ..addresses(true) };
            let proxy = Url::parse(if is_proxy_local { "http://localhost:3128" } else { "http://proxy.example:3128" }).unwrap();
            assert_eq!(addresses.check_for_proxy(&url, &proxy).await.is_ok(), is_allowed, "{found}");
        }
    }

    #[test]
    fn local_node_allows_loopback_and_http() {
        for url in ["http://127.0.0.1:9000/hook", "http://localhost:9000/", "http://[::1]:9000/", "https://127.0.0.1/"] {
            assert!(addresses(true).check(url).is_ok(), "{url}");
        }
        assert!(addresses(true).check("http://app.example/").is_err());
        assert!(addresses(true).check("https://192.168.1.1/").is_err());
    }
}
