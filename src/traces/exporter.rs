//! Queues spans and exports them in batches over OTLP. Spans that cannot be sent are dropped and counted.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use metrics::counter;
use opentelemetry::{InstrumentationScope, Key, KeyValue, Value};
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{ExporterBuildError, Protocol, SpanExporter as OtlpExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, SpanData, SpanExporter, SpanProcessor as _};
use reqwest::redirect::Policy;
use tokio::runtime::Handle;
use tracing::{info, warn};

use crate::blocking;
use crate::telemetry::names::SPANS_LOST_TOTAL;

/// Queue capacity: a few seconds of spans on a busy node, or about 16 MB.
const WAITING_MAX: usize = 16_384;
/// Kept short so that traces appear promptly.
const SEND_EVERY: Duration = Duration::from_secs(1);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Responses only report rejected spans, so they are small.
const RESPONSE_MAX_BYTES: usize = 64 * 1024;
/// Time allowed for flushing spans at shutdown.
const END_TIMEOUT: Duration = Duration::from_secs(2);

static TRACES: OnceLock<Traces> = OnceLock::new();

/// Trace export settings.
#[derive(Clone, Copy, Debug)]
pub struct Settings<'a> {
    /// URL of the OTLP receiver. The path defaults to `/v1/traces`.
    pub url: &'a str,
    /// Percentage of deliveries to trace.
    pub percent: u8,
    /// Node name, exported as `service.instance.id`.
    pub node: &'a str,
}

/// Failure to create the exporter.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("traces.otlp_url can't be used: {0}")]
    Exporter(#[from] ExporterBuildError),
    #[error("traces.otlp_url can't be used: {0}")]
    Client(#[from] reqwest::Error),
}

/// Starts exporting spans, using the runtime `threads` for HTTP requests. Only the first call takes effect.
///
/// # Errors
/// Returns [`StartError`] if the HTTP client or the exporter cannot be created.
pub fn start(settings: &Settings<'_>, threads: &Handle) -> Result<(), StartError> {
    let url = with_path(settings.url);
    let sender = Sender { client: client(&url)?, threads: threads.clone() };
    let exporter = exporter(url, sender)?;
    let waiting = Arc::new(AtomicUsize::new(0));
    let queue = BatchConfigBuilder::default().with_max_queue_size(WAITING_MAX).with_scheduled_delay(SEND_EVERY).build();
    let counting = CountingExporter { exporter, waiting: Arc::clone(&waiting), has_failed: AtomicBool::new(false) };
    let mut processor = BatchSpanProcessor::builder(counting).with_batch_config(queue).build();
    processor.set_resource(&resource(settings.node));
    let scope = InstrumentationScope::builder("engage").with_version(env!("CARGO_PKG_VERSION")).build();
    // Another node in this process may have started tracing already.
    let _ = TRACES.set(Traces { processor, scope, percent: settings.percent, waiting });
    Ok(())
}

/// Checks that [`start`] would accept `url`, without sending anything.
///
/// # Errors
/// Returns the [`StartError`] that [`start`] would return.
pub fn judge(url: &str) -> Result<(), StartError> {
    let url = with_path(url);
    client(&url)?;
    exporter(url, Nowhere)?;
    Ok(())
}

fn exporter(url: String, sender: impl HttpClient + 'static) -> Result<OtlpExporter, ExporterBuildError> {
    OtlpExporter::builder().with_http().with_http_client(sender).with_protocol(Protocol::HttpBinary).with_endpoint(url).build()
}

/// Flushes queued spans and stops the exporter, waiting at most `END_TIMEOUT`.
pub async fn end() {
    let Some(traces) = traces() else { return };
    if let Ok(Err(error)) = blocking::run(|| traces.processor.shutdown_with_timeout(END_TIMEOUT)).await {
        warn!(%error, "failed to flush spans at shutdown");
    }
}

/// Returns whether tracing is enabled.
#[must_use]
pub fn are_wanted() -> bool {
    traces().is_some()
}

pub(super) fn traces() -> Option<&'static Traces> {
    TRACES.get()
}

/// The process-wide span queue and sampling rate.
pub(super) struct Traces {
    processor: BatchSpanProcessor,
    pub(super) scope: InstrumentationScope,
    pub(super) percent: u8,
    waiting: Arc<AtomicUsize>,
}

impl Traces {
    /// Queues a span, or drops it if the queue is full.
    pub(super) fn send(&self, span: SpanData) {
        if self.waiting.fetch_add(1, Ordering::Relaxed) >= WAITING_MAX {
            self.waiting.fetch_sub(1, Ordering::Relaxed);
            counter!(SPANS_LOST_TOTAL).increment(1);
            return;
        }
        self.processor.on_end(span);
    }
}

/// Builds the resource attributes. A service name set in the OpenTelemetry environment variables takes precedence.
fn resource(node: &str) -> Resource {
    // The SDK's default service name starts with `unknown_service`.
    let is_nameless = |name: Value| name.as_str().starts_with("unknown_service");
    let found = Resource::builder().build().get(&Key::new("service.name"));
    let resource = Resource::builder();
    let resource = if found.is_none_or(is_nameless) { resource.with_service_name("engage") } else { resource };
    let node = [KeyValue::new("service.instance.id", node.to_owned()), KeyValue::new("service.version", env!("CARGO_PKG_VERSION"))];
    resource.with_attributes(node).build()
}

fn with_path(url: &str) -> String {
    let host = url.split_once("://").map_or(url, |(_, host)| host);
    if host.trim_end_matches('/').contains('/') { url.to_owned() } else { format!("{}/v1/traces", url.trim_end_matches('/')) }
}

fn client(url: &str) -> Result<reqwest::Client, reqwest::Error> {
    // The same provider may already be installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let client = reqwest::Client::builder()
        .redirect(Policy::none())
        .timeout(RESPONSE_TIMEOUT)
        .user_agent(concat!("engage/", env!("CARGO_PKG_VERSION")));
    // Loading root certificates fails on a machine that has none, and plain HTTP does not need them.
    let client = if url.starts_with("http://") { client.tls_certs_only([]) } else { client };
    client.build()
}

/// HTTP client that runs requests on the node's runtime, because the exporter's thread has none.
#[derive(Debug)]
struct Sender {
    client: reqwest::Client,
    threads: Handle,
}

#[async_trait]
impl HttpClient for Sender {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let client = self.client.clone();
        self.threads.spawn(async move { exchange(&client, request).await }).await?
    }
}

/// Stub HTTP client for validating the exporter configuration.
#[derive(Debug)]
struct Nowhere;

#[async_trait]
impl HttpClient for Nowhere {
    async fn send_bytes(&self, _: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        Err("this client only validates the configuration and cannot send requests".into())
    }
}

async fn exchange(client: &reqwest::Client, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
    let mut response = client.execute(request.try_into()?).await.map_err(reqwest::Error::without_url)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
        if body.len() + chunk.len() > RESPONSE_MAX_BYTES {
            return Err("the response is too large".into());
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Response::builder().status(response.status()).body(body.into())?)
}

/// Tracks queued and lost spans. Logs only when exports start failing or recover.
#[derive(Debug)]
struct CountingExporter {
    exporter: OtlpExporter,
    waiting: Arc<AtomicUsize>,
    has_failed: AtomicBool,
}

impl SpanExporter for CountingExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let count = batch.len();
        self.waiting.fetch_sub(count, Ordering::Relaxed);
        let result = self.exporter.export(batch).await;
        let had_failed = self.has_failed.swap(result.is_err(), Ordering::Relaxed);
        match &result {
            Ok(()) if had_failed => info!("span export recovered"),
            Ok(()) => {}
            Err(error) => {
                counter!(SPANS_LOST_TOTAL).increment(count as u64);
                if !had_failed {
                    // Omit the URL, because it may contain a key.
                    warn!(%error, "span export to traces.otlp_url failed, dropping spans until it recovers");
                }
            }
        }
        result
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.exporter.shutdown_with_timeout(timeout)
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.exporter.set_resource(resource);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_path_defaults_to_v1_traces() {
        for url in ["http://collector:4318", "http://collector:4318/"] {
            assert_eq!(with_path(url), "http://collector:4318/v1/traces");
        }
        assert_eq!(with_path("https://traces.example/otlp/v1/traces"), "https://traces.example/otlp/v1/traces");
    }
}
