//! `GET /v1/cluster/formats`: whether the shards have switched formats after an upgrade, which ends the rollback window.
//!
//! This asks every shard's owner, so it is separate from `GET /v1/cluster`, which never waits for another node.

use std::time::Duration;

use actix_web::{HttpResponse, web};
use futures_util::future::join_all;
use serde::Serialize;
use utoipa::ToSchema;

use super::cluster::Cluster;
use crate::http::state::Api;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::version::Version;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// Short, because operators also run `engage status` during an outage.
const SHARD_TIMEOUT: Duration = Duration::from_secs(2);
/// The first release that reads each rule version, from version 6. A new rule version needs an entry.
const FIRST_RELEASES: [&str; (Version::NEWEST.0 - Version::SIXTH.0 + 1) as usize] =
    ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"];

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
    /// The number of shards whose owner did not respond, or is older than 0.4.0.
    unknown_shards: usize,
}

impl ClusterFormats {
    /// `versions` has an entry for each shard. `has_profiles` is whether a node has a zone or is an edge node.
    fn new(versions: &[Option<Version>], has_profiles: bool) -> ClusterFormats {
        let known = || versions.iter().flatten().copied();
        let unknown_shards = versions.len() - known().count();
        let highest = known().max().filter(|highest| *highest >= Version::NEWEST || unknown_shards == 0);
        let of_metadata = if has_profiles { Version::SEVENTH } else { Version::SIXTH };
        let first_release = |version: Version| FIRST_RELEASES.get(usize::from(version.max(of_metadata).0 - Version::SIXTH.0)).copied();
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
pub(crate) async fn get(api: web::Data<Api>, cluster: web::Data<Cluster>) -> HttpResponse {
    let versions = join_all((0..api.read.shard_count()).map(|shard| version_of(&api, ShardId(shard)))).await;
    let has_profiles = cluster.members.view().nodes.iter().any(|node| node.zone.is_some() || node.is_edge);
    HttpResponse::Ok().json(ClusterFormats::new(&versions, has_profiles))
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

    fn verdict(versions: &[Option<Version>], has_profiles: bool) -> (Option<bool>, Option<&'static str>) {
        let formats = ClusterFormats::new(versions, has_profiles);
        (formats.switched, formats.oldest_release)
    }

    #[test]
    fn newest_shard_limits_the_rollback() {
        assert_eq!(verdict(&[Some(Version::EIGHTH), Some(Version::NINTH)], false), (Some(false), Some("0.4.0")));
        assert_eq!(verdict(&[Some(Version::NINTH), Some(Version::NEWEST), None], false), (Some(true), FIRST_RELEASES.last().copied()));
    }

    #[test]
    fn unknown_shard_may_have_switched() {
        assert_eq!(verdict(&[Some(Version::NINTH), None], false), (None, None));
    }

    #[test]
    fn zones_exclude_the_first_release() {
        assert_eq!(verdict(&[Some(Version::RELEASED)], false).1, Some("0.1.0"));
        assert_eq!(verdict(&[Some(Version::RELEASED)], true).1, Some("0.2.0"));
    }
}
