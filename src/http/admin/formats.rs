//! `GET /v1/cluster/formats`: whether the shards have switched formats after an upgrade, which ends the rollback window.
//!
//! This asks every shard's owner, so it is separate from `GET /v1/cluster`, which never waits for another node.

use std::time::Duration;

use actix_web::{HttpResponse, web};
use futures_util::future::join_all;
use serde::Serialize;
use utoipa::ToSchema;

use crate::http::state::Api;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// Short, because operators also run `engage status` during an outage.
const SHARD_TIMEOUT: Duration = Duration::from_secs(2);
/// The first release that reads each rule version under which a shard serves. A new rule version needs an entry.
const FIRST_RELEASES: [&str; (Version::NEWEST.0 - Version::OLDEST_SERVED.0 + 1) as usize] = ["0.8.0", "0.9.0"];

/// The formats of a cluster's data.
#[derive(Serialize, ToSchema)]
pub(crate) struct ClusterFormats {
    /// Whether any shard uses the newest formats of the responding node. `null` if that depends on an unknown shard.
    switched: Option<bool>,
    /// The oldest release that can read the data, and so the limit of a rollback. `null` if `switched` is.
    oldest_release: Option<&'static str>,
    /// The newest rule version that the responding node supports.
    newest_version: u16,
    /// The number of shards that use an older rule version.
    pending_shards: usize,
    /// The number of shards whose owner did not respond.
    unknown_shards: usize,
}

impl ClusterFormats {
    /// `versions` has an entry for each shard.
    fn new(versions: &[Option<Version>]) -> ClusterFormats {
        let known = || versions.iter().flatten().copied();
        let unknown_shards = versions.len() - known().count();
        let highest = known().max().filter(|highest| *highest >= Version::NEWEST || unknown_shards == 0);
        // An idle shard can still have older rules on an owner of 0.8.0.
        let first_release = |version: Version| FIRST_RELEASES.get(usize::from(version.0.saturating_sub(Version::OLDEST_SERVED.0))).copied();
        ClusterFormats {
            switched: highest.map(|highest| highest >= Version::NEWEST),
            oldest_release: highest.and_then(first_release),
            newest_version: Version::NEWEST.0,
            pending_shards: known().filter(|version| *version < Version::NEWEST).count(),
            unknown_shards,
        }
    }
}

/// Check whether a rollback is possible
///
/// Reports whether the shards have switched formats after an upgrade. It waits up to two seconds for their owners.
#[utoipa::path(
    get, path = "/v1/cluster/formats", tag = "cluster", operation_id = "clusterFormats",
    responses((status = 200, description = "The formats that the shards use.", body = ClusterFormats)),
)]
pub(crate) async fn get(api: web::Data<Api>) -> HttpResponse {
    let versions = join_all((0..api.read.shard_count()).map(|shard| version_of(&api, ShardId(shard)))).await;
    HttpResponse::Ok().json(ClusterFormats::new(&versions))
}

async fn version_of(api: &Api, shard: ShardId) -> Option<Version> {
    match tokio::time::timeout(SHARD_TIMEOUT, api.read.targeting(shard, &TargetingQuery::RuleVersion)).await {
        Ok(Ok(TargetingReply::RuleVersion(version))) => Some(version),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(versions: &[Option<Version>]) -> (Option<bool>, Option<&'static str>) {
        let formats = ClusterFormats::new(versions);
        (formats.switched, formats.oldest_release)
    }

    #[test]
    fn newest_shard_limits_the_rollback() {
        assert_eq!(verdict(&[Some(Version::TWELFTH), Some(Version::OLDEST_SERVED)]), (Some(false), Some("0.8.0")));
        assert_eq!(verdict(&[Some(Version::OLDEST_SERVED), Some(Version::NEWEST), None]), (Some(true), FIRST_RELEASES.last().copied()));
    }

    #[test]
    fn unknown_shard_may_have_switched() {
        assert_eq!(verdict(&[Some(Version::OLDEST_SERVED), None]), (None, None));
    }
}
