//! Rejections on the cluster port. The node counts them by reason in `engage_link_refused_total`.

use std::sync::OnceLock;
use std::time::Duration;

use engage::util::clock;
use reqwest::Method;
use tokio::sync::{Mutex, MutexGuard};

use crate::expected::{Expected, expected_result};
use crate::nodes::settings;
use crate::peer::{self, Claims, JOIN, META, RAFT, Role, prefix, request_frame};
use crate::raw::Raw;
use crate::support::api::Api;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::ADMIN_KEY;
use crate::support::wait;

const SECRET: &str = "the-secret-of-the-nodes-of-the-tests-0123456789";
/// The maximum number of concurrent handshakes.
const HANDSHAKES_MAX: usize = 32;

/// Exclusive access to a shared node's cluster port, so that each test can count its own rejections.
struct Port {
    member: &'static Member,
    _guard: MutexGuard<'static, ()>,
}

async fn port() -> Port {
    static MEMBER: OnceLock<Member> = OnceLock::new();
    static LOCK: Mutex<()> = Mutex::const_new(());
    let guard = LOCK.lock().await;
    let member = MEMBER.get_or_init(|| {
        let mut member = Member::new("n1", settings().with("cluster.secret", SECRET), Host::on_loopback());
        member.start(&["serve"]);
        wait::until_blocking("the node is ready", || member.is_ready_now().then_some(()));
        member
    });
    Port { member, _guard: guard }
}

impl Port {
    fn address(&self) -> String {
        self.member.cluster_address()
    }

    async fn metrics(&self) -> String {
        let api = Api::at(&self.member.address(), Some(ADMIN_KEY));
        api.send(api.request(Method::GET, "/metrics")).await.text
    }

    async fn rejections(&self, reason: &str) -> u64 {
        let metrics = self.metrics().await;
        let line = metrics.lines().find(|line| line.starts_with("engage_link_refused_total") && line.contains(&format!("\"{reason}\"")));
        line.and_then(|line| line.rsplit(' ').next()).map_or(0, |count| count.parse().expect("a count"))
    }

    /// Waits until the rejection count for the expected reason reaches `before + more`.
    async fn wait_for_rejections(&self, expected: &Expected, (before, more): (u64, u64)) {
        let reason = expected.link_reason();
        wait::until(&format!("{more} more rejections with reason {reason}"), || async {
            (self.rejections(reason).await >= before + more).then_some(())
        })
        .await;
    }

    async fn cluster_id(&self) -> String {
        let view = self.member.admin().get("/v1/cluster").await.ok(200);
        view["cluster_id"].as_str().expect("a cluster id").to_owned()
    }

    async fn memory(&self) -> f64 {
        self.member.admin().metric("process_resident_memory_bytes").await
    }

    /// Asserts that a joining node that knows the secret completes the handshake.
    async fn assert_accepts_joining_node(&self) {
        let verdict = peer::dial(&self.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
        assert_eq!(verdict.reason, 0, "a peer with the secret must be accepted");
    }
}

#[tokio::test]
async fn peer_with_another_protocol_is_disconnected() {
    let expected = expected_result("link broken");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    let garbage: [&[u8]; 5] = [
        b"GET /v1/cluster HTTP/1.1\r\nHost: x\r\n\r\n",
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\x00\x00\x00\x00\x00\x00\x00",
        &[0; 64],
        &[255; 100_000],
        b"engage\x00M\x01\x00\x01\x00\x00\x00\x00\x00",
    ];
    for bytes in garbage {
        let mut connection = Raw::to(&port.address()).await;
        connection.send(bytes).await;
        assert_eq!(connection.read_to_end().await, b"", "the node must send nothing to an unknown protocol");
    }
    port.wait_for_rejections(&expected, (before, 5)).await;
    port.assert_accepts_joining_node().await;
}

#[tokio::test]
async fn malformed_hello_is_rejected() {
    let expected = expected_result("link broken");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    let mut bodies = vec![vec![255; 200], vec![0; 512]];
    let valid = Claims::JOINING.hello();
    bodies.push(valid[16..valid.len() - 1].to_vec());
    for body in &bodies {
        let mut connection = Raw::to(&port.address()).await;
        connection.send([prefix(u16::try_from(body.len()).expect("the length fits in a u16")), body.clone()].concat()).await;
        connection.read_to_end().await;
    }
    // A joining node must not claim a node ID.
    assert!(peer::dial(&port.address(), &Claims { node: 1, ..Claims::JOINING }, SECRET).await.is_none());
    port.wait_for_rejections(&expected, (before, 4)).await;
}

#[tokio::test]
async fn peer_with_wrong_secret_is_rejected() {
    let expected = expected_result("link wrong_secret");
    let port = port().await;
    let (before, cluster_id) = (port.rejections(expected.link_reason()).await, port.cluster_id().await);
    let member = Claims { role: Role::Member, node: 1, cluster_id: &cluster_id };
    for (claims, secret) in [(Claims::JOINING, "another-secret"), (Claims::JOINING, ""), (member, "another-secret"), (member, &SECRET[1..])]
    {
        let verdict = peer::dial(&port.address(), &claims, secret).await.expect("a verdict");
        assert_eq!(verdict.reason, 2, "the verdict must report a wrong secret");
    }
    port.wait_for_rejections(&expected, (before, 4)).await;
    port.assert_accepts_joining_node().await;
}

#[tokio::test]
async fn replayed_handshake_is_rejected() {
    let expected = expected_result("link wrong_secret");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    let recorded = peer::dial(&port.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
    assert_eq!(recorded.reason, 0);
    // Replay the accepted handshake byte for byte, followed by a request.
    let mut connection = Raw::to(&port.address()).await;
    connection.send([recorded.sent, request_frame(JOIN, b"let me in", 9)].concat()).await;
    let response = connection.read_to_end().await;
    assert_eq!((response.len(), response[48]), (48 + 4 + 32, 2), "a fresh challenge, and a verdict without a proof");
    port.wait_for_rejections(&expected, (before, 1)).await;
}

#[tokio::test]
async fn node_of_another_cluster_is_rejected() {
    let expected = expected_result("link wrong_cluster");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    for (role, cluster_id) in [(Role::Member, "another-cluster"), (Role::Knock, "another-cluster"), (Role::Member, "")] {
        let verdict = peer::dial(&port.address(), &Claims { role, node: 2, cluster_id }, "its-own-secret").await.expect("a verdict");
        assert_eq!(verdict.reason, 3);
    }
    port.wait_for_rejections(&expected, (before, 3)).await;
    // With this node's secret, the same calls would stop it as a former member.
    port.assert_accepts_joining_node().await;
}

#[tokio::test]
async fn non_member_with_the_secret_is_rejected() {
    let expected = expected_result("link stranger");
    let port = port().await;
    let (before, cluster_id) = (port.rejections(expected.link_reason()).await, port.cluster_id().await);
    let dial = async |node| {
        let claims = Claims { role: Role::Member, node, cluster_id: &cluster_id };
        peer::dial(&port.address(), &claims, SECRET).await.expect("a verdict").reason
    };
    // Node IDs are sequential. An ID a little above the highest known ID may belong to a node that joined while this
    // node was down. A much higher ID cannot.
    // That member then gets the rejection `version`, because this peer does not encrypt its link.
    assert_eq!(dial(99).await, 4);
    for node in [2_000, 1 << 20, 1 << 40, u64::MAX] {
        assert_eq!(dial(node).await, 1);
    }
    port.wait_for_rejections(&expected, (before, 4)).await;
}

#[tokio::test]
async fn joining_node_that_calls_another_service_is_disconnected() {
    let expected = expected_result("link stranger");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    for service in [RAFT, META, 0, 200] {
        let mut joining = peer::dial(&port.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
        joining.connection.send(request_frame(service, b"tell me", 7)).await;
        assert_eq!(joining.connection.read_to_end().await, b"");
    }
    port.wait_for_rejections(&expected, (before, 4)).await;
    // A join request gets a response, even if the request is invalid.
    let mut joining = peer::dial(&port.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
    joining.connection.send(request_frame(JOIN, b"may I?", 6)).await;
    assert!(!joining.connection.read_to_end().await.is_empty());
}

#[tokio::test]
async fn claimed_length_allocates_no_memory() {
    let expected = expected_result("link too_long");
    let port = port().await;
    let (before, memory_before) = (port.rejections(expected.link_reason()).await, port.memory().await);
    for _ in 0..100 {
        let mut connection = Raw::to(&port.address()).await;
        connection.send(prefix(u16::MAX)).await;
        assert_eq!(connection.read_to_end().await.len(), 48, "the node must send only the rejection");
    }
    // The same applies to an authenticated joining node that claims a 4 GiB frame.
    for _ in 0..10 {
        let mut joining = peer::dial(&port.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
        joining.connection.send(request_frame(JOIN, b"", u32::MAX)).await;
        assert_eq!(joining.connection.read_to_end().await, b"");
    }
    port.wait_for_rejections(&expected, (before, 110)).await;
    let growth = port.memory().await - memory_before;
    assert!(growth < 16.0 * 1024.0 * 1024.0, "memory grew by {growth} bytes after 110 oversized lengths");
}

#[tokio::test]
async fn excess_handshakes_evict_the_oldest() {
    let expected = expected_result("link busy");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    let surplus = 40;
    let mut open = Vec::new();
    for _ in 0..HANDSHAKES_MAX + surplus {
        let mut connection = Raw::to(&port.address()).await;
        connection.send(b"engage").await;
        open.push(connection);
    }
    port.wait_for_rejections(&expected, (before, surplus as u64)).await;
    for connection in &mut open[..surplus] {
        assert_eq!(connection.read_to_end().await, b"");
    }
    port.assert_accepts_joining_node().await;
}

#[tokio::test]
async fn stalled_peer_is_disconnected() {
    let expected = expected_result("link timeout");
    let port = port().await;
    let before = port.rejections(expected.link_reason()).await;
    let start = clock::monotonic();
    let mut silent = Raw::to(&port.address()).await;
    let mut partial_hello = Raw::to(&port.address()).await;
    partial_hello.send(&Claims::JOINING.hello()[..20]).await;
    let mut without_proof = Raw::to(&port.address()).await;
    without_proof.send(Claims::JOINING.hello()).await;
    let mut without_request = peer::dial(&port.address(), &Claims::JOINING, SECRET).await.expect("a verdict");
    assert_eq!(silent.read_to_end().await, b"");
    assert!(clock::monotonic() - start >= Duration::from_secs(1), "a peer gets time for its handshake");
    for connection in [&mut partial_hello, &mut without_request.connection] {
        assert_eq!(connection.read_to_end().await, b"");
    }
    assert_eq!(without_proof.read_to_end().await.len(), 48, "the node must send only the challenge");
    port.wait_for_rejections(&expected, (before, 4)).await;
}
