//! Resolves the conflicts of a publish with an existing delivery that its publisher did not mean as conflicts.

use std::sync::Arc;

use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::model::engagement::{Engagement, SettleOn};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::PublishReply;
use crate::protocol::api::flow::{Flow, RequestedFlow};
use crate::protocol::api::publish::equivalent_forms;

/// What a conflicting publish turns out to be.
pub(super) enum Resolution {
    /// Another spelling of the existing delivery. It has the ledger's reply to that spelling.
    Duplicate(PublishReply),
    /// A revision that omits `steps` or `settle_on`. It has the engagement with those of the open delivery.
    Revision(Arc<Engagement>, PublishReply),
    Different,
}

/// Only reads the ledger.
pub(super) async fn resolve(api: &Api, user: &UserId, engagement: &Engagement, requested: RequestedFlow) -> Result<Resolution, ReadError> {
    let user = api.now_known_as(user).await?;
    for form in equivalent_forms(engagement, &api.link_schemes) {
        if let duplicate @ PublishReply::Duplicate { .. } = api.read.try_publish(&user, &Arc::new(form)).await? {
            return Ok(Resolution::Duplicate(duplicate));
        }
    }
    if engagement.revision == 0 {
        return Ok(Resolution::Different);
    }
    let view = api.read.engagement(&user, &engagement.id).await?;
    let Some(steps) = view.and_then(|view| Some(view.deliveries.last()?.steps)) else { return Ok(Resolution::Different) };
    // A delivery's view lacks `settle_on`, so both values are tried.
    for settle_on in [SettleOn::Completed, SettleOn::Shown] {
        let revision = Arc::new(requested.or(Flow { steps, settle_on }).apply_to(engagement));
        let reply = api.read.try_publish(&user, &revision).await?;
        if !matches!(reply, PublishReply::Different { .. }) {
            return Ok(Resolution::Revision(revision, reply));
        }
    }
    Ok(Resolution::Different)
}
