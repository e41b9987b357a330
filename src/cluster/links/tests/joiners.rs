//! Tests of joiner connections.

use bytes::Bytes;
use tokio::io::AsyncReadExt as _;

use super::super::frame::Kind;
use super::super::joiner_frame;
use super::super::*;
use super::support::{DROP, Forged, KEEP, Node, SECRET, SOON, config, joiner, reserve_port, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_request_gets_a_response() {
    let node = Node::start(config(1));
    let address = node.address.to_string();
    for request in [Bytes::from_static(b"may I join?"), Bytes::from(vec![3; 60_000])] {
        assert_eq!(send_join_request(&address, &joiner(SECRET), request.clone()).await.unwrap(), request);
    }
    assert!(node.links.up().is_empty(), "a joining node has no link");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joiner_errors_name_the_cause() {
    let node = Node::start(config(1));
    let address = node.address.to_string();
    let ask = async |secret: &str, body: Bytes| send_join_request(&address, &joiner(secret), body).await.unwrap_err();
    let error = ask("another secret", Bytes::new()).await;
    assert!(matches!(error, JoinerError::Refused { refusal: LinkRejection::WrongSecret, .. }), "{error}");
    assert!(error.to_string().contains("cluster.secret") && error.to_string().contains(&address), "{error}");
    assert!(matches!(ask(SECRET, Bytes::from(vec![0; 65_537])).await, JoinerError::TooLong));
    assert!(matches!(ask(SECRET, Bytes::from_static(DROP)).await, JoinerError::NoAnswer { .. }));
    let nobody = reserve_port().to_string();
    let error = send_join_request(&nobody, &joiner(SECRET), Bytes::new()).await.unwrap_err();
    assert!(matches!(error, JoinerError::Unreachable { .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joiner_may_only_call_join() {
    let node = Node::start(config(1));
    for (kind, service) in [(Kind::Request, Service::Raft), (Kind::Message, Service::Join), (Kind::Request, Service::Meta)] {
        let before = node.links.refused_count(LinkRejection::Stranger);
        let (mut stream, _) = Forged::JOINER.dial(node.address).await.unwrap();
        joiner_frame::write(&mut stream, kind, service as u8, b"let me").await.unwrap();
        let mut response = Vec::new();
        tokio::time::timeout(SOON, stream.read_to_end(&mut response)).await.unwrap().unwrap();
        assert_eq!(response, b"");
        until("the count", || node.links.refused_count(LinkRejection::Stranger) == before + 1).await;
    }
    assert!(node.raft.messages.lock().unwrap().is_empty() && node.join.messages.lock().unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_joiners_are_limited() {
    let mut config = config(1);
    config.tuning.guests_max = 2;
    let node = Node::start(config);
    let address = node.address.to_string();
    let waiting: Vec<_> = (0..2)
        .map(|_| {
            let address = address.clone();
            tokio::spawn(async move { send_join_request(&address, &joiner(SECRET), Bytes::from_static(KEEP)).await })
        })
        .collect();
    until("two joining nodes", || node.join.kept.lock().unwrap().len() == 2).await;
    let third = send_join_request(&address, &joiner(SECRET), Bytes::new()).await.unwrap_err();
    assert!(matches!(third, JoinerError::Refused { refusal: LinkRejection::Busy, .. }), "{third}");
    let kept = std::mem::take(&mut *node.join.kept.lock().unwrap());
    for responder in kept {
        responder.send(Bytes::from_static(b"welcome"));
    }
    for joiner in waiting {
        assert_eq!(joiner.await.unwrap().unwrap(), "welcome");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn probe_identifies_the_host_and_skips_itself() {
    let node = Node::start(config(4));
    let address = node.address.to_string();
    let hosts = members_at(&address, &joiner(SECRET)).await;
    let [NodeInfo { cluster_id, node: id, name, address: stated, .. }] = &hosts[..] else { panic!("{hosts:?}") };
    assert_eq!((cluster_id.as_str(), *id, name.as_str(), stated.as_str()), ("cluster", NodeId(4), "n4", "the address of n4"));
    assert_eq!(node.links.refused_count(LinkRejection::Broken), 0, "an empty request is valid");
    assert_eq!(members_at(&address, &joiner("another secret")).await, []);
    let itself = JoinerConfig { listening: Some(node.address), ..joiner(SECRET) };
    assert_eq!(members_at(&address, &itself).await, []);
    assert!(matches!(send_join_request(&address, &itself, Bytes::new()).await, Err(JoinerError::Itself { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starting_member_identifies_itself_but_serves_nothing() {
    let listener = std::net::TcpListener::bind(reserve_port()).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (secret, [cluster_id, uuid, name]) = (LinkSecret::new(SECRET), ["c", "uuid-1", "n1"].map(str::to_owned));
    let starting = Starting { secret, tls: None, cluster_id, node: NodeId(1), uuid, name };
    let startup_listener = starting.start_listener(&listener, &Runtime::current()).unwrap();
    let seen = probe_address(&address, &joiner(SECRET)).await.unwrap().remove(0).seen;
    assert!(matches!(&seen, ProbeResult::Starting(host) if host.cluster_id == "c" && host.address == address), "{seen:?}");
    assert_eq!(members_at(&address, &joiner(SECRET)).await, []);
    assert!(matches!(send_join_request(&address, &joiner(SECRET), Bytes::new()).await, Err(error) if !error.is_final()));
    startup_listener.end().await;
    drop(listener);
    std::net::TcpListener::bind(&address).expect("the port is free");
}
