//! The OTLP exporter against a collector that throttles, rejects spans or cannot be trusted.

use std::io::ErrorKind;

use opentelemetry_proto::tonic::collector::trace::v1::{ExportTracePartialSuccess, ExportTraceServiceRequest, ExportTraceServiceResponse};
use prost::Message as _;
use tokio::net::TcpListener;

use super::self_signed;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::received::Received;
use crate::support::wait;

const LOST: &str = "engage_spans_lost_total";

/// Starts a node that exports to a new listener, and publishes once so that the node has spans.
async fn start(scheme: &str, host: Host) -> (Member, TcpListener) {
    let collector = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("{scheme}://{}?key=hunter2", collector.local_addr().expect("a bound address"));
    let settings = Settings::new().with("traces.otlp_url", &url).with("node.storage", "memory").with("http.shutdown_grace", "0s");
    let mut member = Member::new("n1", settings, host);
    member.start(&["serve"]);
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;
    member.publisher().queue_plain("ann", "first").await;
    (member, collector)
}

async fn next_export(collector: &TcpListener) -> Received {
    Received::read(wait::within("an export", collector.accept()).await.expect("a connection").0).await
}

async fn until_logged(member: &Member, text: &str) {
    wait::until(text, || std::future::ready(member.log().contains(text).then_some(()))).await;
}

async fn stop(member: &mut Member) {
    member.request_stop();
    let status = wait::until("the node exits", || std::future::ready(member.has_stopped())).await;
    assert!(status.success(), "{status}: {}", member.log());
}

#[tokio::test]
async fn exporter_obeys_retry_after_and_counts_rejected_spans() {
    let (mut member, collector) = start("http", Host::on_loopback()).await;
    let mut first = next_export(&collector).await;
    assert!(first.head.starts_with("POST /v1/traces?key=hunter2 "), "{}", first.head);
    first.respond_with(429, "retry-after: 1\r\n", &[]).await;
    until_logged(&member, "delay_seconds=1").await;

    let mut second = next_export(&collector).await;
    assert_eq!(second.body, first.body, "the throttled batch is sent again");
    let partial = ExportTracePartialSuccess { rejected_spans: 1, error_message: "span is too old".to_owned() };
    second.respond_with(200, "", &ExportTraceServiceResponse { partial_success: Some(partial) }.encode_to_vec()).await;
    until_logged(&member, "span is too old").await;
    wait::until("the rejected span counts as lost", || async { (member.admin().metric(LOST).await == 1.0).then_some(()) }).await;

    // A long delay holds back all batches, including the flush at shutdown, but does not keep the node from stopping.
    member.publisher().queue_plain("ann", "second").await;
    next_export(&collector).await.respond_with(503, "retry-after: 600\r\n", &[]).await;
    member.publisher().queue_plain("ann", "third").await;
    stop(&mut member).await;
    assert_no_connection(collector);
}

#[tokio::test]
async fn tls_failure_is_logged_with_its_cause() {
    let host = Host::on_loopback().with("SSL_CERT_FILE", concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/test_tls/cert.pem"));
    let (member, collector) = start("https", host).await;
    let (tls, _) = self_signed::acceptor();
    tokio::spawn(async move {
        while let Ok((socket, _)) = collector.accept().await {
            assert!(tls.accept(socket).await.is_err(), "the node does not trust this certificate");
        }
    });
    until_logged(&member, "invalid peer certificate").await;
    wait::until("the spans count as lost", || async { (member.admin().metric(LOST).await >= 1.0).then_some(()) }).await;
    assert!(!member.log().contains("hunter2"), "{}", member.log());
}

#[tokio::test]
async fn otel_sdk_disabled_turns_tracing_off() {
    let (mut member, collector) = start("http", Host::on_loopback().with("OTEL_SDK_DISABLED", "True")).await;
    // Stopping flushes any queued spans.
    stop(&mut member).await;
    assert!(member.log().contains("tracing is off"), "{}", member.log());
    assert_no_connection(collector);
}

#[tokio::test]
async fn resource_attributes_are_percent_decoded() {
    let attributes = "service.name=my%20engage,team=a%2Cb%3D%C3%A4+%2520,share=100%";
    let (_member, collector) = start("http", Host::on_loopback().with("OTEL_RESOURCE_ATTRIBUTES", attributes)).await;
    let export = ExportTraceServiceRequest::decode(next_export(&collector).await.body.as_slice()).expect("an OTLP request");
    let resource = format!("{:?}", export.resource_spans[0].resource);
    for value in ["my engage", "a,b=ä+%20", "100%"] {
        assert!(resource.contains(&format!("{value:?}")), "{value}: {resource}");
    }
}

fn assert_no_connection(collector: TcpListener) {
    let accepted = collector.into_std().expect("a non-blocking listener").accept();
    assert_eq!(accepted.map(drop).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
}
