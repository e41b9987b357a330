//! OpenTelemetry tracing of deliveries, from publish to confirm.
//!
//! Each delivery has its own trace, because it can last for days. The trace ID is derived from the delivery key, so
//! every node can compute it, even after a failover, and no trace context is stored or forwarded. The publish request
//! belongs to the caller's trace. Its [`RequestSpan`] and the delivery's root span link to each other.
//!
//! Recording a span never waits for the export, and costs one pointer check when tracing is disabled. Spans contain no
//! user IDs, device IDs or payloads.
//!
//! Start reading in `delivery.rs` for the spans, or at [`start`] for the exporter.

mod delivery;
mod exporter;
mod identity;
mod request;
mod transport;

pub(crate) use delivery::{Commit, confirmed, offered};
pub(crate) use exporter::{Settings, StartError, check_url, end, is_enabled, start};
pub(crate) use request::{Caller, RequestSpan};
