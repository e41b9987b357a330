//! The span of a request to the API: in its caller's trace, where `traceparent` names one.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use opentelemetry::propagation::{Extractor, TextMapPropagator as _};
use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceContextExt as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::propagation::TraceContextPropagator;

use super::delivery::{Ended, attributes, traced};
use super::exporter::traces;
use super::identity;
use crate::clock;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::PublishReply;

/// Most deliveries that a span names: what OpenTelemetry takes by default.
const LINKS_MAX: usize = 128;

/// What a request says of its caller's trace, by the headers of W3C Trace Context.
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

/// A request that is being answered.
#[derive(Debug)]
pub struct RequestSpan {
    /// None: the caller's trace is not recorded, or this one is not among those that are.
    context: Option<SpanContext>,
    parent: SpanId,
    started_at: Instant,
    /// The first spans of what it published.
    published: Mutex<Vec<SpanContext>>,
}

impl RequestSpan {
    /// Begins now; none, where nobody wants spans.
    #[must_use]
    pub fn begin(caller: &Caller<'_>) -> Option<Arc<RequestSpan>> {
        let traces = traces()?;
        let parent = parent_of(caller);
        let context = match &parent {
            None => identity::draw(traces.percent),
            Some(parent) => parent.is_sampled().then(|| {
                let (trace, flags, state) = (parent.trace_id(), parent.trace_flags(), parent.trace_state().clone());
                SpanContext::new(trace, identity::draw_span(), flags, false, state)
            }),
        };
        let parent = parent.map_or(SpanId::INVALID, |parent| parent.span_id());
        Some(Arc::new(RequestSpan { context, parent, started_at: clock::monotonic(), published: Mutex::default() }))
    }

    /// It published this, and was answered so. What is new begins its own trace.
    pub fn published(&self, user: &UserId, id: &EngagementId, reply: &PublishReply) {
        let (window, is_new) = match reply {
            PublishReply::Queued { window, .. } => (*window, true),
            PublishReply::Duplicate { window, .. } | PublishReply::Updated { window, .. } => (*window, false),
            PublishReply::Different { .. } | PublishReply::Full(_) => return,
        };
        let Some((traces, trace)) = traced(user, id, window) else { return };
        let mut published = self.published.lock().unwrap_or_else(PoisonError::into_inner);
        if published.len() < LINKS_MAX {
            published.push(trace.first());
        }
        drop(published);
        if is_new {
            let ended = Ended {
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

    /// It is answered.
    pub fn end(&self, method: &'static str, route: &str, status: u16) {
        let (Some(traces), Some(context)) = (traces(), self.context.clone()) else { return };
        let ended = Ended {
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

/// The caller's span. None, where it names none, or what it says is none.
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
    fn a_callers_span_is_known_by_its_header_and_nonsense_is_none() {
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
