//! Spans of API requests. A request with a `traceparent` header joins the caller's trace.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use opentelemetry::propagation::{Extractor, TextMapPropagator as _};
use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceContextExt as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::propagation::TraceContextPropagator;

use super::delivery::{FinishedSpan, attributes, traced};
use super::exporter::traces;
use super::identity;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::PublishReply;
use crate::util::clock;

/// Maximum number of deliveries linked from one span. Matches the OpenTelemetry default.
const LINKS_MAX: usize = 128;

/// The W3C Trace Context headers of a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Caller<'a> {
    pub traceparent: Option<&'a str>,
    pub tracestate: Option<&'a str>,
}

impl Extractor for Caller<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        match key {
            "traceparent" => self.traceparent,
            "tracestate" => self.tracestate,
            _ => None,
        }
    }

    fn keys(&self) -> Vec<&str> {
        vec!["traceparent", "tracestate"]
    }
}

/// The span of an in-flight request.
#[derive(Debug)]
pub(crate) struct RequestSpan {
    /// `None` if the request is not sampled.
    context: Option<SpanContext>,
    parent: SpanId,
    started_at: Instant,
    /// Root spans of the deliveries that the request published.
    published: Mutex<Vec<SpanContext>>,
}

impl RequestSpan {
    /// Starts the span. Returns `None` if tracing is disabled.
    #[must_use]
    pub fn begin(caller: &Caller<'_>) -> Option<Arc<RequestSpan>> {
        let traces = traces()?;
        let parent = parent_of(caller);
        let context = match &parent {
            None => identity::random_trace(traces.percent),
            Some(parent) => parent.is_sampled().then(|| {
                let (trace, flags, state) = (parent.trace_id(), parent.trace_flags(), parent.trace_state().clone());
                SpanContext::new(trace, identity::random_span_id(), flags, false, state)
            }),
        };
        let parent = parent.map_or(SpanId::INVALID, |parent| parent.span_id());
        Some(Arc::new(RequestSpan { context, parent, started_at: clock::monotonic(), published: Mutex::default() }))
    }

    /// Links the request to a published delivery. If the delivery is new, also records its root span.
    pub fn published(&self, user: &UserId, id: &EngagementId, reply: &PublishReply) {
        let (window, is_new) = match reply {
            PublishReply::Queued { window, .. } => (*window, true),
            PublishReply::Duplicate { window, .. } | PublishReply::Updated { window, .. } => (*window, false),
            PublishReply::Different { .. } | PublishReply::Full(_) | PublishReply::Expired => return,
        };
        let Some((traces, trace)) = traced(user, id, window) else { return };
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        if published.len() < LINKS_MAX {
            published.push(trace.first());
        }
        drop(published);
        if is_new {
            let ended = FinishedSpan {
                name: "publish".into(),
                kind: SpanKind::Producer,
                context: trace.first(),
                parent: SpanId::INVALID,
                parent_is_remote: false,
                start: clock::cluster_time(self.started_at),
                attributes: attributes(id, window),
                links: self.context.iter().cloned().collect(),
                status: Status::Unset,
            };
            ended.send(traces);
        }
    }

    /// Ends the span with the response status.
    pub fn end(&self, method: &'static str, route: &str, status: u16) {
        let (Some(traces), Some(context)) = (traces(), self.context.clone()) else { return };
        let ended = FinishedSpan {
            name: format!("{method} {route}").into(),
            kind: SpanKind::Server,
            context,
            parent: self.parent,
            parent_is_remote: self.parent != SpanId::INVALID,
            start: clock::cluster_time(self.started_at),
            attributes: vec![
                KeyValue::new("http.request.method", method),
                KeyValue::new("http.route", route.to_owned()),
                KeyValue::new("http.response.status_code", i64::from(status)),
            ],
            links: std::mem::take(&mut *self.published.lock().unwrap_or_else(PoisonError::into_inner)),
            status: if status >= 500 { Status::error("") } else { Status::Unset },
        };
        ended.send(traces);
    }
}

/// Returns the caller's span, or `None` if `traceparent` is missing or invalid.
fn parent_of(caller: &Caller<'_>) -> Option<SpanContext> {
    caller.traceparent?;
    let context = TraceContextPropagator::new().extract_with_context(&Context::new(), caller);
    let parent = context.span().span_context().clone();
    parent.is_valid().then_some(parent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traceparent_is_parsed_or_ignored() {
        let parent = |traceparent| parent_of(&Caller { traceparent: Some(traceparent), tracestate: Some("vendor=1") });
        let known = parent("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01").unwrap();
        assert_eq!(known.trace_id().to_string(), "0af7651916cd43dd8448eb211c80319c");
        assert_eq!(known.span_id().to_string(), "b7ad6b7169203331");
        assert!(known.is_sampled() && known.trace_state().get("vendor") == Some("1"));
        assert!(!parent("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00").unwrap().is_sampled());
        for nonsense in ["", "00", "00-00000000000000000000000000000000-b7ad6b7169203331-01", "00-0af7651916cd43dd8448eb211c80319c-é-01"] {
            assert_eq!(parent(nonsense), None, "{nonsense}");
        }
    }
}
