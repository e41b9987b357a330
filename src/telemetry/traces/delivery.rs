//! Delivery spans: `publish` on the node that received the request, `commit` on the owner, and `offer` and `ack` on the
//! edge.

use std::borrow::Cow;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use opentelemetry::KeyValue;
use opentelemetry::trace::{Link, SpanContext, SpanId, SpanKind, Status};
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanLinks};

use super::exporter::{Traces, traces};
use super::identity::DeliveryTrace;
use crate::ledger::model::effect::Offer;
use crate::ledger::model::ids::{EngagementId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, Confirm, PublishReply, Reply};
use crate::ledger::{Applied, Command};
use crate::util::clock;

/// A completed span.
pub(super) struct FinishedSpan {
    pub name: Cow<'static, str>,
    pub kind: SpanKind,
    pub context: SpanContext,
    pub parent: SpanId,
    pub parent_is_remote: bool,
    pub start: SystemTime,
    pub attributes: Vec<KeyValue>,
    pub links: Vec<SpanContext>,
    pub status: Status,
}

impl FinishedSpan {
    /// Ends the span now and queues it for export.
    pub fn send(self, traces: &Traces) {
        let mut links = SpanLinks::default();
        links.links = self.links.into_iter().map(|context| Link::new(context, Vec::new(), 0)).collect();
        let end_time = clock::cluster_time(clock::monotonic()).max(self.start);
        traces.send(SpanData {
            span_context: self.context,
            parent_span_id: self.parent,
            parent_span_is_remote: self.parent_is_remote,
            span_kind: self.kind,
            name: self.name,
            start_time: self.start,
            end_time,
            attributes: self.attributes,
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links,
            status: self.status,
            instrumentation_scope: traces.scope.clone(),
        });
    }
}

/// Returns the attributes common to all spans of a delivery.
pub(super) fn attributes(id: &EngagementId, window: WindowId) -> Vec<KeyValue> {
    vec![KeyValue::new("engage.engagement", id.as_str().to_owned()), KeyValue::new("engage.window", window.to_string())]
}

/// Returns the exporter and the delivery's trace, if tracing is enabled and the delivery is sampled.
pub(super) fn traced(user: &UserId, id: &EngagementId, window: WindowId) -> Option<(&'static Traces, DeliveryTrace)> {
    let traces = traces()?;
    let trace = DeliveryTrace::of(user, id, window);
    trace.is_sampled_at(traces.percent).then_some((traces, trace))
}

/// Records a child of the delivery's root span, from `start` until now.
fn record_child_span(
    name: &'static str,
    user: &UserId,
    id: &EngagementId,
    window: WindowId,
    start: SystemTime,
    extra_attributes: Vec<KeyValue>,
) {
    let Some((traces, trace)) = traced(user, id, window) else { return };
    let mut attributes = attributes(id, window);
    attributes.extend(extra_attributes);
    let ended = FinishedSpan {
        name: name.into(),
        kind: SpanKind::Internal,
        context: trace.next(),
        parent: trace.first().span_id(),
        parent_is_remote: true,
        start,
        attributes,
        links: Vec::new(),
        status: Status::Unset,
    };
    ended.send(traces);
}

/// Records an `offer` span, from the ledger creating the offer until it is passed to the connection.
pub(crate) fn offered(user: &UserId, offer: &Offer) {
    if traces().is_some() {
        let count = vec![KeyValue::new("engage.offer", i64::from(offer.offer))];
        record_child_span("offer", user, &offer.id, offer.window, UNIX_EPOCH + Duration::from_millis(offer.at.0), count);
    }
}

/// Records an `ack` span, from receiving the device's message at `taken_at` until its confirm.
pub(crate) fn confirmed(user: &UserId, confirm: &Confirm, taken_at: Instant) {
    if traces().is_some() {
        record_child_span("ack", user, &confirm.id, confirm.window, clock::cluster_time(taken_at), state_of(confirm));
    }
}

fn state_of(confirm: &Confirm) -> Vec<KeyValue> {
    let state = serde_json::to_value(confirm.state).ok().and_then(|state| state.as_str().map(str::to_owned)).unwrap_or_default();
    vec![KeyValue::new("engage.step", i64::from(confirm.step)), KeyValue::new("engage.state", state)]
}

/// The `commit` span of an in-flight command on the owner.
pub struct Commit {
    user: UserId,
    id: EngagementId,
    proposed_at: Instant,
}

impl Commit {
    /// Starts the span. Returns `None` if tracing is disabled or the command is not a publish, ack or dismissal.
    #[must_use]
    pub fn begin(command: &Command) -> Option<Box<Commit>> {
        traces()?;
        let (user, id) = match command {
            Command::Publish { user, engagement } => (user, &engagement.id),
            Command::Ack { user, ack, .. } => (user, &ack.id),
            Command::Dismiss { user, id, .. } => (user, id),
            Command::DismissWithData { user, key, .. } => (user, &key.id),
            _ => return None,
        };
        Some(Box::new(Commit { user: user.clone(), id: id.clone(), proposed_at: clock::monotonic() }))
    }

    /// Ends the span. It is recorded only if the command queued a delivery or produced a confirm.
    pub fn end(self, applied: &Applied) {
        let (window, command) = match &applied.reply {
            Reply::Publish(PublishReply::Queued { window, .. }) => (*window, "publish"),
            Reply::Ack(AckReply::Confirm(confirm)) => (confirm.window, "ack"),
            _ => return,
        };
        let what = vec![KeyValue::new("engage.command", command)];
        record_child_span("commit", &self.user, &self.id, window, clock::cluster_time(self.proposed_at), what);
    }
}
