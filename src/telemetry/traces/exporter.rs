//! Queues spans and exports them in batches over OTLP. Spans that cannot be sent are dropped and counted.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use metrics::counter;
use opentelemetry::{InstrumentationScope, Key, KeyValue, Value};
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{ExporterBuildError, Protocol, SpanExporter as OtlpExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTracePartialSuccess;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::resource::{EnvResourceDetector, ResourceDetector as _};
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, SpanData, SpanExporter, SpanProcessor as _};
use percent_encoding::percent_decode_str;
use tracing::{info, warn};

use super::transport::{Report, Transport, WarningLimit, client};
use crate::runtime::Runtime;
use crate::telemetry::names::SPANS_LOST_TOTAL;
use crate::util::blocking;

/// Queue capacity: a few seconds of spans on a busy node, or about 16 MB.
const WAITING_MAX: usize = 16_384;
/// Kept short so that traces appear promptly.
const SEND_EVERY: Duration = Duration::from_secs(1);
/// A collector's message is truncated to this length in the log.
const MESSAGE_CHARACTERS_MAX: usize = 300;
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

/// Starts exporting spans, with HTTP requests on the background lane. Only the first call takes effect.
/// Does nothing if `OTEL_SDK_DISABLED` is `true`.
///
/// # Errors
/// Returns [`StartError`] if the HTTP client or the exporter cannot be created.
pub fn start(settings: &Settings<'_>, runtime: &Runtime) -> Result<(), StartError> {
    if is_sdk_disabled() {
        info!("tracing is off because OTEL_SDK_DISABLED is true");
        return Ok(());
    }
    let url = with_path(settings.url);
    let transport = Transport::new(client(&url)?, runtime.clone());
    let exporter = exporter(url, transport.clone())?;
    let waiting = Arc::new(AtomicUsize::new(0));
    let queue = BatchConfigBuilder::default().with_max_queue_size(WAITING_MAX).with_scheduled_delay(SEND_EVERY).build();
    let counting = CountingExporter {
        exporter,
        transport,
        waiting: Arc::clone(&waiting),
        failure_warning: WarningLimit::default(),
        rejection_warning: WarningLimit::default(),
    };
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
pub(crate) fn check_url(url: &str) -> Result<(), StartError> {
    if is_sdk_disabled() {
        return Ok(());
    }
    let url = with_path(url);
    client(&url)?;
    exporter(url, StubClient)?;
    Ok(())
}

/// Reads `OTEL_SDK_DISABLED`. OpenTelemetry treats every value except a case-insensitive `true` as false.
fn is_sdk_disabled() -> bool {
    let value = std::env::var("OTEL_SDK_DISABLED").unwrap_or_default().trim().to_ascii_lowercase();
    if !matches!(value.as_str(), "" | "true" | "false") {
        warn!(value, "OTEL_SDK_DISABLED is ignored; hint: use true or false");
    }
    value == "true"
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
pub(crate) fn is_enabled() -> bool {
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
    // The values in `OTEL_RESOURCE_ATTRIBUTES` are percent-encoded, but the SDK does not decode them.
    let decode =
        |(key, value): (&Key, &Value)| KeyValue::new(key.clone(), percent_decode_str(&value.as_str()).decode_utf8_lossy().into_owned());
    let resource = Resource::builder().with_attributes(EnvResourceDetector::new().detect().iter().map(decode));
    let resource = if found.is_none_or(is_nameless) { resource.with_service_name("engage") } else { resource };
    let node = [KeyValue::new("service.instance.id", node.to_owned()), KeyValue::new("service.version", env!("CARGO_PKG_VERSION"))];
    resource.with_attributes(node).build()
}

/// Adds the default path to a URL that has none.
fn with_path(url: &str) -> String {
    let address = url.split_once("://").map_or(url, |(_, address)| address);
    let path_start = address.trim_end_matches('/').chars().find(|char| matches!(char, '/' | '?'));
    match path_start {
        Some('/') => url.to_owned(),
        Some(_) => url.replacen('?', "/v1/traces?", 1),
        None => format!("{}/v1/traces", url.trim_end_matches('/')),
    }
}

/// Stub HTTP client for validating the exporter configuration.
#[derive(Debug)]
struct StubClient;

#[async_trait]
impl HttpClient for StubClient {
    async fn send_bytes(&self, _: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        Err("this client only validates the configuration and cannot send requests".into())
    }
}

/// Tracks queued and lost spans, and logs why spans are lost.
#[derive(Debug)]
struct CountingExporter {
    exporter: OtlpExporter,
    transport: Transport,
    waiting: Arc<AtomicUsize>,
    failure_warning: WarningLimit,
    rejection_warning: WarningLimit,
}

impl CountingExporter {
    /// Counts the spans that the collector rejected from a batch of `count`. OTLP forbids resending them.
    fn count_rejected(&self, partial: &ExportTracePartialSuccess, count: u64) {
        let rejected = u64::try_from(partial.rejected_spans).unwrap_or(0).min(count);
        counter!(SPANS_LOST_TOTAL).increment(rejected);
        if (rejected > 0 || !partial.error_message.is_empty()) && self.rejection_warning.is_due() {
            let reason: String = partial.error_message.chars().take(MESSAGE_CHARACTERS_MAX).collect();
            warn!(rejected, reason, "the collector reported a partial success for exported spans");
        }
    }
}

impl SpanExporter for CountingExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let count = batch.len();
        self.waiting.fetch_sub(count, Ordering::Relaxed);
        let result = self.exporter.export(batch).await;
        let Report { cause, partial_success } = self.transport.take_report();
        match &result {
            Ok(()) => {
                if self.failure_warning.reset() {
                    info!("span export recovered");
                }
                if let Some(partial) = partial_success {
                    self.count_rejected(&partial, count as u64);
                }
            }
            Err(error) => {
                counter!(SPANS_LOST_TOTAL).increment(count as u64);
                if self.failure_warning.is_due() {
                    let error = cause.unwrap_or_else(|| error.to_string());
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
        assert_eq!(with_path("http://collector:4318?key=a/b"), "http://collector:4318/v1/traces?key=a/b");
        for url in ["https://traces.example/otlp/v1/traces", "https://traces.example/otlp", "https://traces.example/otlp/?key=a"] {
            assert_eq!(with_path(url), url);
        }
    }
}
