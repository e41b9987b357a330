//! Warnings for a publish that succeeded, but did not do what it asked for.
//!
//! The statuses `duplicate` and `updated` hide such cases, because a retry gets them too. Most warnings follow from the
//! ledger's reply. Only a revision can need a read.

use std::time::Duration;

use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::model::engagement::{Engagement, Scope};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::{PublishReply, State};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::view::DeliveryView;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::protocol::duration;
use crate::util::clock;

/// Limit on the reads for one warning. The publish is already committed, so its response must not wait for a failover.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// A scheduled delivery that can be offered for this long gets no warning.
const ENOUGH_TIME: Millis = Millis(3_600_000);
/// Neither does one that can be offered for this share of its lifetime, because that lifetime is short on purpose.
const ENOUGH_PERCENT: u64 = 10;

const WITHDRAWN: &str = "`id` belongs to a withdrawn delivery, so this publish is not delivered; \
                         hint: use a new ID, or POST …/reset first";
const MOVE_HINT: &str = "to move the delivery, POST …/reset and publish it again";
const REVISE_HINT: &str = "use a new ID, and set {\"settle_on\":\"completed\"} in its first publish to keep it open for revisions";

/// Returns the warnings for a publish that got `reply`.
pub(super) async fn for_reply(api: &Api, user: &UserId, engagement: &Engagement, reply: &PublishReply) -> Vec<String> {
    match *reply {
        PublishReply::Queued { closes_at, .. } => {
            let now = now();
            let warnings = [short_schedule(engagement, now, closes_at), long_ttl(engagement, now, closes_at), late_unseen(engagement, now)];
            warnings.into_iter().flatten().collect()
        }
        PublishReply::Duplicate { state: State::Withdrawn, .. } => vec![WITHDRAWN.to_owned()],
        PublishReply::Duplicate { state, .. } => ignored_revision(api, user, engagement, state).await.into_iter().collect(),
        PublishReply::Updated { state, .. } => {
            let ignored_start = ignored_start(api, user, engagement, state).await;
            let ignored_end = ignored_end(api, user, engagement).await;
            partial_revision(engagement, state).into_iter().chain(ignored_start).chain(ignored_end).collect()
        }
        PublishReply::Different { .. } | PublishReply::Full(_) | PublishReply::Expired => Vec::new(),
    }
}

fn now() -> LedgerTime {
    LedgerTime(clock::cluster_ms())
}

/// Warns if the wait for `not_before` uses up nearly all of a new delivery's lifetime.
fn short_schedule(engagement: &Engagement, now: LedgerTime, closes_at: LedgerTime) -> Option<String> {
    let not_before = engagement.not_before.filter(|not_before| *not_before > now)?;
    let (field, ends_at) = match engagement.ttl {
        Some(ttl) if now.plus(ttl) < closes_at => ("ttl", now.plus(ttl)),
        _ => ("window", closes_at),
    };
    let time_left = ends_at.since(not_before);
    let lifetime = ends_at.since(now);
    if time_left >= ENOUGH_TIME || time_left.0 * 100 >= lifetime.0 * ENOUGH_PERCENT {
        return None;
    }
    Some(format!(
        "`not_before` leaves only {} to deliver the engagement; hint: the `{field}` starts at the publish, \
         so POST …/reset and publish again with a longer one",
        duration::format(rounded(time_left))
    ))
}

/// Warns if the `ttl` of a scheduled delivery outlasts its default window. The parser checks all other deliveries.
fn long_ttl(engagement: &Engagement, now: LedgerTime, closes_at: LedgerTime) -> Option<String> {
    let has_default_window = engagement.window.is_none() && engagement.expires_at.is_none();
    let is_scheduled = has_default_window && engagement.not_before.is_some_and(|not_before| not_before.0 > 0);
    let ttl = engagement.ttl.filter(|ttl| is_scheduled && *ttl > rounded(closes_at.since(now)))?;
    Some(format!("`ttl` outlasts the default window (`window.length`); hint: also set {{\"window\":\"{}\"}}", duration::format(ttl)))
}

/// Warns if the delivery reaches its `expires_at` before `unseen_after` has passed.
fn late_unseen(engagement: &Engagement, now: LedgerTime) -> Option<String> {
    let unseen_at = now.max(engagement.not_before.unwrap_or_default()).plus(engagement.unseen_after?);
    let warning = "`unseen_after` would never fire, because `expires_at` comes first; hint: also act on the outcome `expired`";
    engagement.has_expired(unseen_at).then(|| warning.to_owned())
}

/// Rounds to the nearest minute, or to the nearest second below a minute.
fn rounded(span: Millis) -> Millis {
    let unit_ms = if span.0 < 60_000 { 1_000 } else { 60_000 };
    Millis((span.0 + unit_ms / 2) / unit_ms * unit_ms)
}

/// Warns about a revision that arrived after the delivery had settled.
async fn ignored_revision(api: &Api, user: &UserId, engagement: &Engagement, state: State) -> Option<String> {
    // With scope `device`, the state is that of the first device to finish, and the engagement still accepts revisions.
    let is_open = !state.is_settled() || engagement.scope == Scope::Device && state.is_done();
    if engagement.revision == 0 || is_open {
        return None;
    }
    let is_retry = match bounded(has_settled_content(api, user, engagement)).await {
        Ok(Some(is_same)) => is_same,
        // Revision 1 is usually the first publish.
        Ok(None) | Err(ReadError) => engagement.revision == 1,
    };
    if is_retry {
        return None;
    }
    Some(format!("`revision` {} changed nothing, because the delivery has already settled; hint: {REVISE_HINT}", engagement.revision))
}

/// Returns whether the delivery settled with the engagement's content, or `None` if that is unknown.
async fn has_settled_content(api: &Api, user: &UserId, engagement: &Engagement) -> Result<Option<bool>, ReadError> {
    let user = api.now_known_as(user).await?;
    let shard = api.read.shard_of(&user);
    let query = TargetingQuery::HasSettledContent { user, id: engagement.id.clone(), fingerprint: engagement.fingerprint };
    match api.read.targeting(shard, &query).await? {
        TargetingReply::HasSettledContent(is_same) => Ok(is_same),
        _ => Ok(None),
    }
}

/// Warns about an applied revision that some devices do not get. Only scope `device` can be updated in a settled state.
fn partial_revision(engagement: &Engagement, state: State) -> Option<String> {
    let revision = engagement.revision;
    state
        .is_settled()
        .then(|| format!("`revision` {revision} does not reach the devices on which the delivery has settled; hint: {REVISE_HINT}"))
}

/// Warns if an applied revision names another start than the delivery has. Without `not_before`, it names none.
async fn ignored_start(api: &Api, user: &UserId, engagement: &Engagement, state: State) -> Option<String> {
    let requested = engagement.not_before?;
    let stored = if state == State::Queued { bounded(stored_start(api, user, engagement)).await } else { Ok(None) };
    let Ok(stored) = stored else {
        return Some(format!("`not_before` could not be checked, and a revision does not change it; hint: {MOVE_HINT}"));
    };
    // All past times mean "immediately".
    let now = now();
    let stored = stored.unwrap_or(now).max(now);
    if requested.max(now) == stored {
        return None;
    }
    let start = if stored == now { "is already due".to_owned() } else { format!("still starts at {}", stored.0) };
    Some(format!("`not_before` is not changed by a revision, so the delivery {start}; hint: {MOVE_HINT}"))
}

/// Returns the time that a revised delivery waits for, or `None` if it is due.
async fn stored_start(api: &Api, user: &UserId, engagement: &Engagement) -> Result<Option<LedgerTime>, ReadError> {
    Ok(match newest_delivery(api, user, engagement).await? {
        // No device has a delivery yet, and each will start at the revision's time.
        Some(DeliveryView { scope: Scope::Device, device: None, .. }) => engagement.not_before,
        Some(DeliveryView { open: Some(open), .. }) => open.waits_until,
        _ => None,
    })
}

/// Warns if an applied revision names another end than the delivery has.
async fn ignored_end(api: &Api, user: &UserId, engagement: &Engagement) -> Option<String> {
    let requested = engagement.expires_at?;
    let Ok(delivery) = bounded(newest_delivery(api, user, engagement)).await else {
        return Some(format!("`expires_at` could not be checked, and a revision does not change it; hint: {MOVE_HINT}"));
    };
    let stored = delivery?.open?.expires_at;
    // The revision's own `window` or `ttl` can explain an earlier end.
    let may_end_earlier = engagement.window.is_some() || engagement.ttl.is_some();
    if requested == stored || requested > stored && may_end_earlier {
        return None;
    }
    Some(format!("`expires_at` is not changed by a revision, so the delivery still ends at {}; hint: {MOVE_HINT}", stored.0))
}

async fn newest_delivery(api: &Api, user: &UserId, engagement: &Engagement) -> Result<Option<DeliveryView>, ReadError> {
    let mut view = api.read.engagement(user, &engagement.id).await?;
    if view.is_none() {
        view = api.read.engagement(&api.now_known_as(user).await?, &engagement.id).await?;
    }
    Ok(view.and_then(|mut view| view.deliveries.pop()))
}

async fn bounded<T>(read: impl Future<Output = Result<T, ReadError>>) -> Result<T, ReadError> {
    tokio::time::timeout(READ_TIMEOUT, read).await.unwrap_or(Err(ReadError))
}
