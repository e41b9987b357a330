//! Tests of guest connections.

use bytes::Bytes;
use tokio::io::AsyncReadExt as _;

use super::super::frame::Kind;
use super::super::guest_frame;
use super::super::*;
use super::support::{DROP, Forged, KEEP, Node, SECRET, SOON, config, guest, reserve_port, until};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn join_request_gets_a_response() {
    let node = Node::start(config(1));
    let address = node.address.to_string();
    for question in [Bytes::from_static(b"may I join?"), Bytes::from(vec![3; 60_000])] {
        assert_eq!(ask_as_guest(&address, &guest(SECRET), question.clone()).await.unwrap(), question);
    }
    assert!(node.links.up().is_empty(), "a guest has no link");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guest_errors_name_the_cause() {
    let node = Node::start(config(1));
    let address = node.address.to_string();
    let ask = async |secret: &str, body: Bytes| ask_as_guest(&address, &guest(secret), body).await.unwrap_err();
    let error = ask("another secret", Bytes::new()).await;
    assert!(matches!(error, GuestError::Refused { refusal: LinkRefusal::WrongSecret, .. }), "{error}");
    assert!(error.to_string().contains("cluster.secret") && error.to_string().contains(&address), "{error}");
    assert!(matches!(ask(SECRET, Bytes::from(vec![0; 65_537])).await, GuestError::TooLong));
    assert!(matches!(ask(SECRET, Bytes::from_static(DROP)).await, GuestError::NoAnswer { .. }));
    let nobody = reserve_port().to_string();
    let error = ask_as_guest(&nobody, &guest(SECRET), Bytes::new()).await.unwrap_err();
    assert!(matches!(error, GuestError::Unreachable { .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guest_may_only_call_join() {
    let node = Node::start(config(1));
    for (kind, service) in [(Kind::Ask, Service::Raft), (Kind::Tell, Service::Join), (Kind::Ask, Service::Meta)] {
        let before = node.links.refused_count(LinkRefusal::Stranger);
        let (mut stream, _) = Forged::GUEST.dial(node.address).await.unwrap();
        guest_frame::write(&mut stream, (kind, service as u8), b"let me").await.unwrap();
        let mut answer = Vec::new();
        tokio::time::timeout(SOON, stream.read_to_end(&mut answer)).await.unwrap().unwrap();
        assert_eq!(answer, b"");
        until("the count", || node.links.refused_count(LinkRefusal::Stranger) == before + 1).await;
    }
    assert!(node.raft.told.lock().unwrap().is_empty() && node.join.told.lock().unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_guests_are_limited() {
    let mut config = config(1);
    config.tuning.guests_max = 2;
    let node = Node::start(config);
    let address = node.address.to_string();
    let waiting: Vec<_> = (0..2)
        .map(|_| {
            let address = address.clone();
            tokio::spawn(async move { ask_as_guest(&address, &guest(SECRET), Bytes::from_static(KEEP)).await })
        })
        .collect();
    until("two guests", || node.join.kept.lock().unwrap().len() == 2).await;
    let third = ask_as_guest(&address, &guest(SECRET), Bytes::new()).await.unwrap_err();
    assert!(matches!(third, GuestError::Refused { refusal: LinkRefusal::Busy, .. }), "{third}");
    let kept = std::mem::take(&mut *node.join.kept.lock().unwrap());
    for answer in kept {
        answer.send(Bytes::from_static(b"welcome"));
    }
    for guest in waiting {
        assert_eq!(guest.await.unwrap().unwrap(), "welcome");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn probe_identifies_the_host_and_skips_itself() {
    let node = Node::start(config(4));
    let address = node.address.to_string();
    let hosts = hosts_at(&address, &guest(SECRET)).await;
    let [Host { cluster_id, node: id, name, address: stated, .. }] = &hosts[..] else { panic!("{hosts:?}") };
    assert_eq!((cluster_id.as_str(), *id, name.as_str(), stated.as_str()), ("cluster", NodeId(4), "n4", "the address of n4"));
    assert_eq!(node.links.refused_count(LinkRefusal::Broken), 0, "an empty request is valid");
    assert_eq!(hosts_at(&address, &guest("another secret")).await, []);
    let itself = GuestConfig { listening: Some(node.address), ..guest(SECRET) };
    assert_eq!(hosts_at(&address, &itself).await, []);
    assert!(matches!(ask_as_guest(&address, &itself, Bytes::new()).await, Err(GuestError::Itself { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starting_member_identifies_itself_but_serves_nothing() {
    let listener = std::net::TcpListener::bind(reserve_port()).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (secret, [cluster_id, uuid, name]) = (LinkSecret::new(SECRET), ["c", "uuid-1", "n1"].map(str::to_owned));
    let starting = Starting { secret, tls: None, cluster_id, node: NodeId(1), uuid, name };
    let answering = starting.answer(&listener, &Handle::current()).unwrap();
    let seen = look_at(&address, &guest(SECRET)).await.unwrap().remove(0).seen;
    assert!(matches!(&seen, Seen::Starting(host) if host.cluster_id == "c" && host.address == address), "{seen:?}");
    assert_eq!(hosts_at(&address, &guest(SECRET)).await, []);
    assert!(matches!(ask_as_guest(&address, &guest(SECRET), Bytes::new()).await, Err(error) if !error.is_final()));
    answering.end().await;
    drop(listener);
    std::net::TcpListener::bind(&address).expect("the port is free");
}
