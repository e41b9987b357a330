//! `GET /v1/cluster/backup`: streams a snapshot of one shard from its owner. Other nodes redirect to the owner.
//!
//! A full backup requests the shards one at a time. This works with any number of nodes, and no node has to proxy a
//! snapshot.

use std::sync::Arc;

use actix_web::error::ErrorInternalServerError;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_TYPE, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures_util::stream;
use tokio::sync::mpsc::Receiver;
use tokio::sync::{OwnedSemaphorePermit, TryAcquireError};

use crate::interfaces::backup::{BackupError, CutError, CutId};
use crate::ledger::model::ids::ShardId;
use crate::protocol::code::Code;

use super::cluster::Cluster;
use crate::http::problem::Problem;
use crate::http::request::input::Query;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Back up a shard
///
/// Returns a snapshot in the node's internal format. The snapshot has an end marker, so truncation can be detected.
/// `engage backup` combines all shards into one file.
///
/// For a backup that is consistent across shards, request the shards in order, with the same `cut`. The request for
/// shard 0 takes a view of every shard at the same moment. Each shard of a cut can be read once. After a 404, start
/// again with a new `cut`.
#[utoipa::path(
    get, path = "/v1/cluster/backup", tag = "cluster", operation_id = "backupShard",
    params(("shard" = u16, Query, description = "Shard number, starting at 0.", minimum = 0, maximum = 1023),
        ("cut" = Option<u64>, Query, description = "A random number that identifies the backup.", minimum = 0)),
    responses(
        (status = 200, description = "A snapshot that contains everything confirmed before the request.", body = schemas::Octets, content_type = "application/octet-stream"),
        (status = 307, description = "Another node owns the shard. `Location` points to that node."),
        (status = 404, description = "`not_found`: the shard's owner does not have this cut. Start again with shard 0 and a new cut."),
    ),
)]
pub async fn shard(api: web::Data<Api>, cluster: web::Data<Cluster>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let last = u64::from(api.read.shard_count().saturating_sub(1));
    let query = Query::read(&request, &["shard", "cut"])?;
    let (shard, cut) = (query.number("shard", 0..=last)?, query.number("cut", 0..=u64::MAX)?.map(CutId));
    let missing = || Problem::new(Code::BadRequest, "the parameter `shard` is required; hint: request one shard at a time").field("shard");
    let shard = ShardId(u16::try_from(shard.ok_or_else(missing)?).expect("the shard number is below the shard count"));
    let permit = Arc::clone(&cluster.backups).try_acquire_owned().map_err(too_many)?;
    let chunks = match cut.zip(cluster.cuts.as_ref()).filter(|_| !mutant!(BackupWithoutCut)) {
        Some((id, cuts)) => match cuts.export(id, shard, api.read.shard_count()).await {
            Ok(chunks) => chunks,
            Err(CutError::NotOwner) => return to_owner(&cluster, shard, cut),
            Err(error @ CutError::Unavailable(_)) => return Err(Problem::new(Code::Unavailable, error.to_string())),
            Err(error @ CutError::Lost) => return Err(Problem::new(Code::NotFound, error.to_string())),
        },
        None => match cluster.backup.shard(shard).await {
            Ok(chunks) => chunks,
            Err(BackupError::NotOwner) => return to_owner(&cluster, shard, cut),
            Err(error @ BackupError::Unavailable) => return Err(Problem::new(Code::Unavailable, error.to_string())),
        },
    };
    Ok(HttpResponse::Ok()
        .insert_header((CONTENT_TYPE, "application/octet-stream"))
        .insert_header((CACHE_CONTROL, "no-store"))
        .streaming(stream::unfold((chunks, permit), next_chunk)))
}

type BackupStream = (Receiver<Bytes>, OwnedSemaphorePermit);

async fn next_chunk((mut chunks, permit): BackupStream) -> Option<(Result<Bytes, actix_web::Error>, BackupStream)> {
    let chunk = Some(chunks.recv().await?).filter(|chunk| !chunk.is_empty());
    Some((chunk.ok_or_else(|| ErrorInternalServerError("the shard cannot be read")), (chunks, permit)))
}

/// Redirects to the shard's owner. Fails with `unavailable` if the shard has no owner, which includes the case where
/// this node is the leader but has not taken the shard over yet.
fn to_owner(cluster: &Cluster, shard: ShardId, cut: Option<CutId>) -> Result<HttpResponse, Problem> {
    let view = cluster.members.view();
    let leader = view.shards.iter().find(|view| view.shard == shard).and_then(|view| view.leader);
    let Some(owner) = view.nodes.into_iter().find(|node| Some(node.id) == leader) else {
        return Err(Problem::new(Code::Unavailable, format!("shard {shard} currently has no owner; hint: try again in a second")));
    };
    let cut = cut.map(|CutId(cut)| format!("cut={cut}&")).unwrap_or_default();
    let location = format!("{}://{}/v1/cluster/backup?{cut}shard={shard}", cluster.scheme, owner.http);
    Ok(HttpResponse::TemporaryRedirect().insert_header((LOCATION, location)).insert_header((CACHE_CONTROL, "no-store")).finish())
}

fn too_many(_: TryAcquireError) -> Problem {
    Problem::new(Code::RateLimited, "too many shard backups are in progress; hint: request one shard at a time")
}
