//! Tests of the server over real sockets: responses, timeouts, TLS and shutdown.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use actix_web::HttpResponse;
use futures_util::{StreamExt as _, stream};

use super::*;
use crate::http::server::tls;
use crate::session::limits::Limits;

impl Settings {
    /// Returns settings for a small server with 5 s timeouts.
    pub(in crate::http) fn patient() -> Settings {
        let seconds = Duration::from_secs(5);
        Settings {
            backlog: 128,
            tls: None,
            workers: 1,
            sockets_max: 100,
            header_timeout: seconds,
            body_timeout: seconds,
            keep_alive: seconds,
            manners: ExchangeSettings::default(),
        }
    }
}

fn settings() -> Settings {
    Settings::patient()
}

async fn start(settings: Settings) -> Server {
    start_at(SocketAddr::from(([127, 0, 0, 1], 0)), settings).await
}

async fn start_at(address: SocketAddr, settings: Settings) -> Server {
    let listener = bind(address).unwrap();
    let routes = |app: &mut web::ServiceConfig| {
        app.route("/users/{user}", web::get().to(async || HttpResponse::Ok().body("here")));
        app.route("/large", web::get().to(async || HttpResponse::Ok().body(vec![b'x'; 300_000])));
        let cut = || stream::iter([Ok(web::Bytes::from_static(b"row\n")), Err(io::Error::other("read failed"))]);
        app.route("/cut", web::get().to(move || async move { HttpResponse::Ok().streaming(cut()) }));
        app.route("/length", web::post().to(async |body: web::Bytes| HttpResponse::Ok().body(body.len().to_string())));
    };
    Server::start(listener, settings, Site::new(routes, |_, _| {})).await.unwrap()
}

/// Sends a raw request and reads until the server closes the connection.
fn exchange(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

fn get(address: SocketAddr, path: &str) -> String {
    exchange(address, &format!("GET {path} HTTP/1.1\r\nHost: engage\r\nConnection: close\r\n\r\n"))
}

#[test]
fn bind_reserves_address_without_listening() {
    let listener = bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = listener.local_addr().unwrap();
    assert_eq!(TcpStream::connect(address).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    assert!(matches!(bind(address), Err(ServerError::Bind { .. })));
}

#[actix_web::test]
async fn longest_idle_connection_is_closed_before_the_limit() {
    let long = Duration::from_secs(600);
    let settings = Settings { sockets_max: 6, keep_alive: long, body_timeout: long, header_timeout: long, ..settings() };
    let routes = |app: &mut web::ServiceConfig| {
        app.route("/echo", web::post().to(async |body: web::Payload| HttpResponse::Ok().streaming(body)));
        app.route("/whole", web::post().to(async |body: web::Bytes| HttpResponse::Ok().body(body)));
    };
    let server = Server::start(bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap(), settings, Site::new(routes, |_, _| {})).await.unwrap();
    let begin = |path: &str| {
        let mut connection = TcpStream::connect(server.address()).unwrap();
        connection.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        let request = format!("POST {path} HTTP/1.1\r\nHost: engage\r\nContent-Length: 2\r\n\r\n<");
        connection.write_all(request.as_bytes()).unwrap();
        connection
    };
    let finish = |mut connection: TcpStream| {
        connection.write_all(b">").unwrap();
        let mut byte = [0];
        while byte != *b">" {
            connection.read_exact(&mut byte).unwrap();
        }
        connection
    };
    let in_progress = [begin("/echo"), begin("/whole")];
    let mut idle = Vec::from_iter((0..8).map(|_| finish(begin("/whole"))));
    assert_eq!(idle[0].read(&mut [0]).unwrap(), 0);
    drop(in_progress.map(finish));
    server.stop().await;
}

#[actix_web::test]
async fn metrics_use_route_pattern_not_path() {
    crate::telemetry::install_metrics().unwrap();
    let server = start(settings()).await;
    let found = get(server.address(), "/users/planted-name");
    assert!(found.starts_with("HTTP/1.1 200 OK"), "{found}");
    let missing = get(server.address(), "/planted-path");
    assert!(missing.starts_with("HTTP/1.1 404") && missing.contains("application/problem+json"), "{missing}");
    server.stop().await;
    let text = crate::telemetry::render();
    // Other tests count their requests to this route too.
    let mut counted = text.lines().filter(|line| line.starts_with("engage_http_requests_total") && line.contains("/users/{user}"));
    assert!(counted.any(|line| line.contains("status=\"200\"") && line.contains("method=\"GET\"")), "{text}");
    assert!(text.contains("route=\"none\"") && !text.contains("planted"), "{text}");
}

#[actix_web::test]
async fn non_websocket_upgrade_gets_normal_response() {
    let server = start(settings()).await;
    let request = |method: &str, more: &str| {
        exchange(server.address(), &format!("{method} /users/u1 HTTP/1.1\r\nHost: engage\r\nConnection: upgrade\r\n{more}\r\n"))
    };
    // Some proxies send this with every request, and so do clients that offer HTTP/2.
    for more in ["", "Upgrade: h2c\r\n"] {
        let (get, head) = (request("GET", more), request("HEAD", more));
        assert!(get.starts_with("HTTP/1.1 200") && get.ends_with("\r\n\r\nhere"), "{get}");
        assert!(head.starts_with("HTTP/1.1 200") && head.contains("content-length: 4") && head.ends_with("\r\n\r\n"), "{head}");
        assert!(get.contains("connection: close") && head.contains("connection: close"), "the response announces the close: {get}");
    }
    let handshake = request("HEAD", "Upgrade: websocket\r\n");
    assert!(handshake.starts_with("HTTP/1.1 4"), "{handshake}");
    server.stop().await;
}

#[actix_web::test]
async fn incomplete_response_to_upgrade_request_is_an_error() {
    let server = start(settings()).await;
    for (path, status) in [("/users/u1", 200), ("/large", 400), ("/cut", 503)] {
        let request = format!("GET {path} HTTP/1.1\r\nHost: engage\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
        let response = exchange(server.address(), &request);
        assert!(response.starts_with(&format!("HTTP/1.1 {status}")) && response.contains("x-request-id"), "{response}");
        assert_eq!(response.contains("urn:engage:problem"), status != 200, "{response}");
    }
    server.stop().await;
}

#[actix_web::test]
async fn incomplete_http_1_0_response_resets_the_connection() {
    let routes = |app: &mut web::ServiceConfig| {
        let rows = || stream::repeat_with(|| Ok::<_, io::Error>(web::Bytes::from_static(b"row\n"))).take(50_000);
        let failure = || stream::iter([Err(io::Error::other("read failed"))]);
        app.route("/whole", web::get().to(move || async move { HttpResponse::Ok().streaming(rows()) }));
        app.route("/failed", web::get().to(move || async move { HttpResponse::Ok().streaming(rows().chain(failure())) }));
        app.route("/stalled", web::get().to(move || async move { HttpResponse::Ok().streaming(rows().chain(stream::pending())) }));
    };
    let site = Site::new(routes, socket::on_connect(&Limits::default()));
    let server = Server::start(bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap(), settings(), site).await.unwrap();
    let [whole, failed, stalled] = ["/whole", "/failed", "/stalled"].map(|path| {
        let mut connection = TcpStream::connect(server.address()).unwrap();
        connection.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        write!(connection, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
        connection
    });
    let count_rows =
        |connection: &TcpStream| io::read_to_string(connection).map(|text| text.matches("row\n").count()).map_err(|error| error.kind());
    assert_eq!(count_rows(&whole), Ok(50_000));
    assert_eq!(count_rows(&failed), Err(io::ErrorKind::ConnectionReset));
    stalled.peek(&mut [0]).unwrap();
    server.stop().await;
    assert_eq!(count_rows(&stalled), Err(io::ErrorKind::ConnectionReset));
}

#[actix_web::test]
async fn http_1_0_stream_is_rejected_if_it_cannot_be_reset() {
    let server = start(settings()).await;
    let response = exchange(server.address(), "GET /cut HTTP/1.0\r\n\r\n");
    assert!(response.starts_with("HTTP/1.0 503") && response.contains("use HTTP/1.1"), "{response}");
    server.stop().await;
}

#[actix_web::test]
async fn incomplete_headers_time_out() {
    let server = start(Settings { header_timeout: Duration::from_millis(200), ..settings() }).await;
    let response = exchange(server.address(), "GET / HTTP/1.1\r\nHost: eng");
    assert!(response.starts_with("HTTP/1.1 408"), "{response}");
    server.stop().await;
}

#[actix_web::test]
async fn incomplete_body_times_out() {
    let server = start(Settings { body_timeout: Duration::from_millis(200), ..settings() }).await;
    let post = |body: &str| format!("POST /length HTTP/1.1\r\nHost: engage\r\nContent-Length: 10\r\nConnection: close\r\n\r\n{body}");
    let whole = exchange(server.address(), &post("0123456789"));
    assert!(whole.starts_with("HTTP/1.1 200") && whole.ends_with("10"), "{whole}");
    let half = exchange(server.address(), &post("01234"));
    assert!(half.starts_with("HTTP/1.1 4"), "{half}");
    let held = exchange(server.address(), &post("01234").replace("close", "keep-alive"));
    assert!(held.starts_with("HTTP/1.1 4"), "{held}");
    server.stop().await;
}

#[actix_web::test]
async fn stop_releases_address() {
    // This socket never listens. It keeps the kernel from assigning the port to another test after the stop.
    let reserved = tokio::net::TcpSocket::new_v4().unwrap();
    reserved.set_reuseaddr(true).unwrap();
    reserved.bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let server = start_at(reserved.local_addr().unwrap(), settings()).await;
    let (address, mut has_ended) = (server.address(), server.has_ended());
    // An open connection must not delay the stop.
    let mut idle = TcpStream::connect(address).unwrap();
    idle.write_all(b"GET / HTTP/1.1\r\nHost: engage\r\n\r\n").unwrap();
    let mut first = [0; 1];
    idle.read_exact(&mut first).unwrap();
    server.stop().await;
    assert!(*has_ended.borrow_and_update());
    assert!(TcpStream::connect(address).is_err());
    bind(address).unwrap();
}

#[actix_web::test]
async fn bind_error_names_address() {
    let taken = bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let error = bind(taken.local_addr().unwrap()).unwrap_err().to_string();
    assert!(error.contains(&taken.local_addr().unwrap().to_string()) && error.contains("http.listen"), "{error}");
}

fn test_file(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/http/test_tls").join(name)
}

#[actix_web::test]
async fn tls_server_rejects_plain_http() {
    let config = tls::Certificate::read(&test_file("cert.pem"), &test_file("key.pem")).unwrap();
    let server = start(Settings { tls: Some(config), ..settings() }).await;
    // Another test may have installed it.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let certificate = reqwest::Certificate::from_pem(&std::fs::read(test_file("cert.pem")).unwrap()).unwrap();
    let client = reqwest::Client::builder().tls_certs_only([certificate]).build().unwrap();
    let url = format!("https://localhost:{}/users/u1", server.address().port());
    assert_eq!(client.get(url).send().await.unwrap().text().await.unwrap(), "here");
    let plain = reqwest::Client::new().get(format!("http://{}/users/u1", server.address())).send().await;
    assert!(plain.is_err());
    server.stop().await;
}

#[test]
fn tls_errors_name_the_file() {
    let (cert, key) = (test_file("cert.pem"), test_file("key.pem"));
    let error_of = |cert: &Path, key: &Path| tls::Certificate::read(cert, key).unwrap_err().to_string();
    let swapped = error_of(&key, &cert);
    assert!(swapped.contains("key.pem") && swapped.contains("contains no certificate"), "{swapped}");
    let no_key = error_of(&cert, &cert);
    assert!(no_key.contains("key") && no_key.contains("cert.pem") && no_key.contains("http.tls_key"), "{no_key}");
    assert!(error_of(Path::new("/nowhere.pem"), &key).contains("/nowhere.pem"));
}
