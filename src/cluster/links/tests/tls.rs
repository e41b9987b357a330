//! Tests of links over TLS, with generated certificates.

use std::fs;
use std::path::Path;

use bytes::Bytes;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};

use super::super::*;
use super::support::{Node, SECRET, SOON, config, joiner, linked, reserve_port};

fn authority() -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::new([]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// Builds a TLS configuration for `host`, signed by `issuer` and trusting `trusted`.
fn tls(folder: &Path, issuer: &CertifiedIssuer<'static, KeyPair>, trusted: &CertifiedIssuer<'static, KeyPair>, host: &str) -> LinkTls {
    let mut params = CertificateParams::new([host.to_owned()]).unwrap();
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate().unwrap();
    let certificate = params.signed_by(&key, issuer).unwrap();
    let [cert, key_file, ca] = ["cert.pem", "key.pem", "ca.pem"].map(|name| folder.join(name));
    fs::write(&cert, certificate.pem()).unwrap();
    fs::write(&key_file, key.serialize_pem()).unwrap();
    fs::write(&ca, trusted.pem()).unwrap();
    LinkTls::read(&LinkTlsFiles { cert, key: key_file, ca }).unwrap()
}

fn with(node: u64, tls: Option<LinkTls>) -> LinkConfig {
    LinkConfig { tls, ..config(node) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_with_the_same_ca_link() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    let make = |host: &str| Some(tls(folder.path(), &ca, &ca, host));
    let (one, two) = linked(with(1, make("127.0.0.1")), with(2, make("127.0.0.1"))).await;
    let long = vec![9; 3_000_000];
    assert!(one.ask(2, &long, SOON * 5).await.unwrap() == long);
    assert!(two.ask(1, &long, SOON * 5).await.unwrap() == long);
    let mut joiner = joiner(SECRET);
    let address = one.address.to_string();
    assert!(send_join_request(&address, &joiner, Bytes::new()).await.is_err(), "a joining node without a certificate");
    joiner.tls = make("127.0.0.1");
    assert_eq!(send_join_request(&address, &joiner, Bytes::from_static(b"hi")).await.unwrap(), "hi");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_an_outdated_name_is_called_back_under_that_name() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    let make = |host: &str| Some(tls(folder.path(), &ca, &ca, host));
    for (certified, is_accepted) in [("n1.invalid", true), ("127.0.0.1", false)] {
        let listening = reserve_port();
        let address = format!("n1.invalid:{}", listening.port());
        let one = Node::start_at(LinkConfig { address: address.clone(), ..with(1, make(certified)) }, listening);
        let two = Node::start(with(2, make("127.0.0.1")));
        two.links.know(NodeId(1), address);
        one.links.know(NodeId(2), two.address.to_string());
        if is_accepted {
            two.until_seen(&[(NodeId(1), 1, true)]).await;
        } else {
            two.until_rejected(LinkRejection::Tls).await;
        }
        assert_eq!(two.is_linked_to(1), is_accepted);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn third_member_introduces_two_with_outdated_names() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    for order in [[1, 2], [2, 1]] {
        let three = Node::start(with(3, Some(tls(folder.path(), &ca, &ca, "127.0.0.1"))));
        let mut restarted = Vec::new();
        for id in order {
            let (listening, host) = (reserve_port(), format!("n{id}.invalid"));
            let address = format!("{host}:{}", listening.port());
            three.links.know(NodeId(id), address.clone());
            let node = Node::start_at(LinkConfig { address, ..with(id, Some(tls(folder.path(), &ca, &ca, &host))) }, listening);
            node.links.know(NodeId(3 - id), format!("n{}.invalid:1", 3 - id));
            node.links.know(NodeId(3), three.address.to_string());
            node.until_linked(3).await;
            restarted.push(node);
        }
        restarted[0].until_linked(order[1]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_ca_wrong_host_and_plaintext_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let (ca, other) = (authority(), authority());
    let good = || Some(tls(folder.path(), &ca, &ca, "127.0.0.1"));
    let bad = [("another CA", Some(tls(folder.path(), &other, &ca, "127.0.0.1"))), ("none", None)];
    for (what, bad) in bad {
        let (one, two) = (Node::start(with(1, good())), Node::start(with(2, bad)));
        two.links.know(NodeId(1), one.address.to_string());
        one.links.know(NodeId(2), two.address.to_string());
        one.until_rejected(LinkRejection::Tls).await;
        assert!(one.links.up().is_empty() && two.links.up().is_empty(), "{what}");
        one.links.stop().await;
        two.links.stop().await;
    }
    // The dialer verifies the host name.
    let elsewhere = tls(folder.path(), &ca, &ca, "127.0.0.2");
    let (one, two) = (Node::start(with(1, Some(elsewhere))), Node::start(with(2, good())));
    one.links.know(NodeId(2), two.address.to_string());
    two.links.know(NodeId(1), one.address.to_string());
    two.until_rejected(LinkRejection::Tls).await;
    assert!(one.links.up().is_empty() && two.links.up().is_empty());
}

#[test]
fn errors_name_the_invalid_file() {
    let folder = tempfile::tempdir().unwrap();
    let ca = authority();
    tls(folder.path(), &ca, &ca, "127.0.0.1");
    let [cert, key, ca_file, empty] = ["cert.pem", "key.pem", "ca.pem", "empty.pem"].map(|name| folder.path().join(name));
    fs::write(&empty, "").unwrap();
    let read = |cert: &Path, key: &Path, ca: &Path| {
        LinkTls::read(&LinkTlsFiles { cert: cert.to_owned(), key: key.to_owned(), ca: ca.to_owned() }).unwrap_err().to_string()
    };
    assert!(read(&empty, &key, &ca_file).contains("cluster.tls_cert"));
    assert!(read(&cert, &empty, &ca_file).contains("cluster.tls_key"));
    assert!(read(&cert, &key, &empty).contains("cluster.tls_ca"));
    fs::write(&key, KeyPair::generate().unwrap().serialize_pem()).unwrap();
    assert!(read(&cert, &key, &ca_file).contains("the key must match the certificate"));
}
