//! `GET /v1/cluster/backup`: streams a snapshot of one shard from its owner. Other nodes redirect to the owner.
//!
//! A full backup requests the shards one at a time. This works with any number of nodes, and no node has to proxy a
//! snapshot.

use std::sync::Arc;

use actix_web::http::header::{CACHE_CONTROL, CONTENT_TYPE, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures_util::stream;
use tokio::sync::mpsc::Receiver;
use tokio::sync::{OwnedSemaphorePermit, TryAcquireError};

use crate::ledger::model::ids::ShardId;
use crate::ports::backup::BackupError;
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
#[utoipa::path(
    get, path = "/v1/cluster/backup", tag = "cluster", operation_id = "backupShard",
    params(("shard" = u16, Query, description = "Shard number, starting at 0.", minimum = 0, maximum = 1023)),
    responses(
        (status = 200, description = "A snapshot that contains everything confirmed before the request.", body = schemas::Octets, content_type = "application/octet-stream"),
        (status = 307, description = "Another node owns the shard. `Location` points to that node."),
    ),
)]
pub async fn shard(api: web::Data<Api>, cluster: web::Data<Cluster>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let last = u64::from(api.read.shard_count().saturating_sub(1));
    let shard = Query::read(&request, &["shard"])?.number("shard", 0..=last)?;
    let missing = || Problem::new(Code::BadRequest, "the parameter `shard` is required; hint: request one shard at a time").field("shard");
    let shard = ShardId(u16::try_from(shard.ok_or_else(missing)?).expect("the shard number is below the shard count"));
    let permit = Arc::clone(&cluster.backups).try_acquire_owned().map_err(too_many)?;
    match cluster.backup.shard(shard).await {
        Ok(chunks) => Ok(HttpResponse::Ok()
            .insert_header((CONTENT_TYPE, "application/octet-stream"))
            .insert_header((CACHE_CONTROL, "no-store"))
            .streaming(stream::unfold((chunks, permit), next_chunk))),
        Err(BackupError::NotOwner) => to_owner(&cluster, shard),
        Err(error @ BackupError::Unavailable) => Err(Problem::new(Code::Unavailable, error.to_string())),
    }
}

type BackupStream = (Receiver<Bytes>, OwnedSemaphorePermit);

async fn next_chunk((mut chunks, permit): BackupStream) -> Option<(Result<Bytes, actix_web::Error>, BackupStream)> {
    chunks.recv().await.map(|chunk| (Ok(chunk), (chunks, permit)))
}

/// Redirects to the shard's owner. Fails with `unavailable` if the shard has no owner, which includes the case where
/// this node is the leader but has not taken the shard over yet.
fn to_owner(cluster: &Cluster, shard: ShardId) -> Result<HttpResponse, Problem> {
    let view = cluster.members.view();
    let leader = view.shards.iter().find(|view| view.shard == shard).and_then(|view| view.leader);
    let Some(owner) = view.nodes.into_iter().find(|node| Some(node.id) == leader) else {
        return Err(Problem::new(Code::Unavailable, format!("shard {shard} currently has no owner; hint: try again in a second")));
    };
    let location = format!("{}://{}/v1/cluster/backup?shard={shard}", cluster.scheme, owner.http);
    Ok(HttpResponse::TemporaryRedirect().insert_header((LOCATION, location)).insert_header((CACHE_CONTROL, "no-store")).finish())
}

fn too_many(_: TryAcquireError) -> Problem {
    Problem::new(Code::RateLimited, "too many shard backups are in progress; hint: request one shard at a time")
}
