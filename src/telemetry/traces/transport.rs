//! The HTTP transport of the OTLP exporter.
//!
//! The exporter library retries failed requests briefly. It ignores a `Retry-After` that exceeds its own timeout, and it
//! discards the cause of a failure and the number of rejected spans, so this transport handles all three.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTracePartialSuccess, ExportTraceServiceResponse};
use prost::Message as _;
use reqwest::redirect::Policy;
use tracing::{debug, warn};

use crate::runtime::Runtime;
use crate::util::clock;
use crate::util::outbound;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Responses only report rejected spans, so they are small.
const RESPONSE_MAX_BYTES: usize = 64 * 1024;
/// Upper limit on a collector's `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);
/// Consecutive responses with `Retry-After` after which a request fails.
const THROTTLED_ATTEMPTS_MAX: usize = 4;
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Creates the HTTP client for the collector at `url`.
pub(super) fn client(url: &str) -> Result<reqwest::Client, reqwest::Error> {
    // The same provider may already be installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let client = reqwest::Client::builder()
        .http1_only()
        .redirect(Policy::none())
        .timeout(RESPONSE_TIMEOUT)
        .user_agent(concat!("engage/", env!("CARGO_PKG_VERSION")));
    // Loading root certificates fails on a machine that has none, and plain HTTP does not need them.
    let client = if url.starts_with("http://") { client.tls_certs_only([]) } else { client };
    client.build()
}

/// Details of a request that the exporter library does not report.
#[derive(Debug, Default)]
pub(super) struct Report {
    /// The cause of a failure, if the status alone does not explain it. Never contains the URL, which may hold a key.
    pub(super) cause: Option<String>,
    pub(super) partial_success: Option<ExportTracePartialSuccess>,
}

/// Runs requests on the background lane, because the exporter's thread has no runtime. That thread sends one batch
/// at a time, so a delay here also delays all later batches.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    client: reqwest::Client,
    runtime: Runtime,
    last: Arc<Mutex<Report>>,
    throttle_warning: Arc<WarningLimit>,
}

impl Transport {
    pub(super) fn new(client: reqwest::Client, runtime: Runtime) -> Transport {
        Transport { client, runtime, last: Arc::default(), throttle_warning: Arc::default() }
    }

    /// Returns and clears the report of the last request.
    pub(super) fn take_report(&self) -> Report {
        std::mem::take(&mut *lock(&self.last))
    }

    /// Sends a request, and repeats it when the collector responds with `Retry-After`.
    async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let mut attempts = 0;
        loop {
            let response = self.exchange(request.clone()).await?;
            let status = response.status().as_u16();
            // OTLP allows retries only for these statuses.
            let delay = outbound::retry_after(response.headers()).filter(|delay| matches!(status, 429 | 502..=504) && !delay.is_zero());
            let Some(delay) = delay.map(|delay| delay.min(RETRY_AFTER_MAX)) else { return Ok(response) };
            if self.throttle_warning.is_due() {
                warn!(status, delay_seconds = delay.as_secs(), "span export paused because the collector responded with Retry-After");
            }
            // Wait after the last attempt too, because the delay also applies to the next batch.
            tokio::time::sleep(delay).await;
            attempts += 1;
            if attempts == THROTTLED_ATTEMPTS_MAX {
                return Err(format!("the collector responded with {status} to {attempts} attempts").into());
            }
        }
    }

    async fn exchange(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let mut response = self.client.execute(request.try_into()?).await.map_err(reqwest::Error::without_url)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
            if body.len() + chunk.len() > RESPONSE_MAX_BYTES {
                return Err("the response is too large".into());
            }
            body.extend_from_slice(&chunk);
        }
        let mut buffered = Response::new(Bytes::from(body));
        *buffered.status_mut() = response.status();
        *buffered.headers_mut() = response.headers().clone();
        Ok(buffered)
    }
}

#[async_trait]
impl HttpClient for Transport {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let transport = self.clone();
        let result = self.runtime.background.spawn(async move { transport.send(request).await }).await?;
        *lock(&self.last) = report_of(&result);
        result
    }
}

fn report_of(result: &Result<Response<Bytes>, HttpError>) -> Report {
    const NOT_FOUND: &str = "the collector responded with 404; hint: a URL with a path is used as is, so it usually must end in /v1/traces";
    let failed = |cause: String| Report { cause: Some(cause), partial_success: None };
    match result {
        Err(error) => failed(outbound::with_causes(&**error)),
        Ok(response) if response.status() == 404 => failed(NOT_FOUND.to_owned()),
        Ok(response) if !response.status().is_success() => Report::default(),
        Ok(response) => match ExportTraceServiceResponse::decode(response.body().clone()) {
            Ok(response) => Report { cause: None, partial_success: response.partial_success },
            Err(error) => {
                debug!(%error, "the collector accepted the spans, but its response is not OTLP");
                Report::default()
            }
        },
    }
}

/// Limits a recurring warning to one per `WARN_EVERY`.
#[derive(Debug, Default)]
pub(super) struct WarningLimit(Mutex<Option<Instant>>);

impl WarningLimit {
    /// Returns whether to log the warning now. If so, starts the next interval.
    pub(super) fn is_due(&self) -> bool {
        let (mut warned_at, now) = (lock(&self.0), clock::monotonic());
        let is_due = warned_at.is_none_or(|at| now.saturating_duration_since(at) >= WARN_EVERY);
        if is_due {
            *warned_at = Some(now);
        }
        is_due
    }

    /// Resets the limit. Returns whether a warning was logged since the last reset.
    pub(super) fn reset(&self) -> bool {
        lock(&self.0).take().is_some()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
