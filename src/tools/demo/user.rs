//! The demo's single user and their two devices.

use super::DemoError;
use crate::client::{Api, Claims, Connection, Hello, ServerMessage};
use crate::tools::local_cluster::Fleet;
use crate::util::clock;

pub(super) const USER: &str = "ann";
pub(super) const DEVICES: [&str; 2] = ["phone", "laptop"];
/// Short enough that an open page has to renew its token, as a real app does.
const TOKEN_TTL_MS: u64 = 5 * 60_000;

/// Signs a token that is bound to one of the user's devices.
pub(super) fn token(nodes: &Fleet, device: &str) -> Result<String, DemoError> {
    Ok(Claims::new(USER, Some(device), clock::wall_ms(), TOKEN_TTL_MS).sign(nodes.jwt_secret())?)
}

/// Connects a device briefly so that the cluster knows the user and can report their owner. Connection failures are
/// ignored, because the page's devices connect later anyway.
pub(super) async fn introduce(nodes: &Fleet) -> Result<(), DemoError> {
    let token = token(nodes, DEVICES[0])?;
    for (process, _) in nodes.all() {
        let hello = Hello::new(token.clone(), DEVICES[0]);
        let Ok(mut connection) = Connection::connect(&process.settings().url(), hello).await else { continue };
        let welcome = connection.next().await;
        connection.close().await;
        if welcome.is_ok_and(|received| matches!(received.message, ServerMessage::Welcome(_))) {
            break;
        }
    }
    Ok(())
}

/// Returns the user's shard, if the cluster knows the user.
pub(super) async fn shard(api: &Api) -> Option<u32> {
    api.user(USER).await.ok().map(|user| user.shard)
}
