//! HTTP-level errors: unknown routes, unsupported methods and malformed requests.

use std::io::{Read, Write};
use std::net::TcpStream;

use reqwest::Method;

use crate::nodes::common;
use crate::support::api::{Api, engagements};
use crate::support::{DEADLINE, fresh};

#[tokio::test]
async fn unknown_route_returns_404() {
    let api = Api::admin(common());
    for path in ["/", "/v1", "/v2/users/u", "/v1/user", "/v1/users/u/engagements/x/y", "/V1/users/u", "/favicon.ico"] {
        api.get(path).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn unsupported_method_returns_405() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let unsupported = [
        (Method::PUT, engagements(&user)),
        (Method::DELETE, engagements(&user)),
        (Method::POST, format!("/v1/users/{user}")),
        (Method::PATCH, format!("/v1/users/{user}/engagements/x")),
        (Method::GET, "/v1/engagements".to_owned()),
        (Method::POST, "/v1/outcomes".to_owned()),
        (Method::POST, "/healthz".to_owned()),
        (Method::GET, "/v1/stream".to_owned()),
        (Method::GET, "/v1/messages".to_owned()),
    ];
    let mut unexpected = Vec::new();
    for (method, path) in unsupported {
        let response = api.send(api.request(method.clone(), &path)).await;
        if response.status != 405 || response.header("content-type") != "application/problem+json" {
            unexpected.push(format!("{method} {path}: {} {}", response.status, response.text));
        }
    }
    assert_eq!(unexpected, Vec::<String>::new());
}

#[tokio::test]
async fn connect_without_an_upgrade_is_rejected() {
    let response = Api::admin(common()).get("/v1/connect").await;
    assert!((400..500).contains(&response.status), "{response:?}");
}

#[test]
fn malformed_http_is_rejected_and_the_node_keeps_serving() {
    let heads: [&[u8]; 6] = [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n",
        b"GET /healthz\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"\x00\x00\x00\x00\r\n\r\n",
        b"POST /v1/engagements HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n",
        b"POST /v1/engagements HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /smuggled HTTP/1.1\r\n\r\n",
    ];
    for head in heads {
        let mut socket = TcpStream::connect(common().address()).expect("the node accepts the connection");
        socket.set_read_timeout(Some(DEADLINE)).expect("a timeout can be set");
        let _ = socket.write_all(head);
        let mut response = [0_u8; 1024];
        let read = socket.read(&mut response);
        let text = read.map(|count| String::from_utf8_lossy(&response[..count]).into_owned()).unwrap_or_default();
        assert!(text.is_empty() || text.starts_with("HTTP/1.1 4") || text.starts_with("HTTP/1.0 4"), "{text}");
    }
    let mut socket = TcpStream::connect(common().address()).expect("the node still accepts connections");
    socket.write_all(b"GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").expect("the request can be sent");
    let mut response = String::new();
    socket.read_to_string(&mut response).expect("the node responds");
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}
