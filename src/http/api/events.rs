//! `GET /v1/events`: the console suggests these names for triggers and goals.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::http::middleware::warnings;
use crate::interfaces::events::{ClusterEvents, EventNames};

/// The events that the nodes have received.
#[derive(Serialize, ToSchema)]
pub(crate) struct EventList {
    /// Sorted by name.
    pub events: Vec<ReceivedEvent>,
    /// The list has every name that was received after this time, unless a warning names a node.
    pub since: u64,
    // The last field, so that the middleware can fill it in.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub warnings: Vec<String>,
}

/// An event name, and when it was last received.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReceivedEvent {
    pub name: String,
    pub last_at: u64,
}

/// List the received events
///
/// Each node keeps its 1,000 most recent names in memory, whether or not a campaign names them. Names that only
/// visitors have sent are dropped first.
#[utoipa::path(
    get, path = "/v1/events", tag = "users", operation_id = "listEvents",
    responses((status = 200, description = "The names from all nodes.", body = EventList)),
)]
pub(crate) async fn list(nodes: web::Data<dyn ClusterEvents>, request: HttpRequest) -> HttpResponse {
    let (EventNames { last_at, since }, silent) = nodes.event_names().await;
    if !silent.is_empty() {
        warnings::warn(&request, vec![format!("these nodes are unreachable, so their events are missing: {}", silent.join(", "))]);
    }
    let events = last_at.into_iter().map(|(name, last_at)| ReceivedEvent { name, last_at }).collect();
    HttpResponse::Ok().json(EventList { events, since, warnings: Vec::new() })
}
