//! Shared helpers for the shard tests.

use std::io::Read as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::interfaces::{EffectSink, Propose, ProposeError, Read};
use crate::ledger::model::command::Attach;
use crate::ledger::model::effect::Effect;
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, ShardId, UserId};
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::Millis;
use crate::ledger::model::view::DeliveryView;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::{Applied, Command};
use crate::runtime::Runtime;
use crate::shard::{Home, ShardError, ShardPorts, Shards, ShardsConfig};

/// Timeout for every wait in a test.
pub(crate) const DEADLINE: Duration = Duration::from_secs(120);

/// Records the effects of the proposer's own commands.
#[derive(Default)]
pub(crate) struct EffectLog(pub Mutex<Vec<Effect>>);

impl EffectSink for EffectLog {
    fn dispatch_effects(&self, effects: Vec<Effect>) {
        self.0.lock().unwrap().extend(effects);
    }
    fn owned(&self, _shard: ShardId, _term: u64) {}
    fn disowned(&self, _shard: ShardId) {}
}

/// A two-shard configuration with frequent maintenance.
pub fn config(data_dir: Option<&Path>) -> ShardsConfig {
    let mut config = ShardsConfig::new(data_dir.map(Path::to_owned), "n1", Settings::default());
    config.shard_count = 2;
    config.tuning.maintenance_interval_ms = 20;
    config
}

/// Starts a single-node cluster.
pub async fn start(config: ShardsConfig) -> Result<Arc<Shards>, ShardError> {
    start_with(config, Arc::new(EffectLog::default())).await
}

/// Like `start`, with a custom effect handler.
pub(crate) async fn start_with(config: ShardsConfig, effects: Arc<dyn EffectSink>) -> Result<Arc<Shards>, ShardError> {
    let home = Home::open(config.data_dir.as_deref())?;
    home.found(config.shard_count)?;
    let shards = Shards::start(config, home, ShardPorts::alone(effects), Runtime::current()).await?;
    match shards.wait_until_led(DEADLINE).await {
        Ok(()) => Ok(shards),
        Err(error) => {
            shards.stop().await;
            Err(error)
        }
    }
}

pub(crate) fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

pub fn engagement(id: &str) -> Engagement {
    Engagement {
        fingerprint: 1,
        ..Engagement::new(EngagementId::parse(id).unwrap(), Payload(Bytes::from_static(b"{\"marker\":\"a payload to be found\"}")))
    }
}

pub fn publish(name: &str, id: &str) -> Command {
    Command::Publish { user: user(name), engagement: Arc::new(engagement(id)) }
}

pub(crate) fn publish_for(name: &str, id: &str, ttl: Millis) -> Command {
    Command::Publish { user: user(name), engagement: Arc::new(Engagement { ttl: Some(ttl), ..engagement(id) }) }
}

pub(crate) fn attach(name: &str, edge: EdgeId) -> Command {
    let attach = Attach::new(DeviceId::parse("d1").unwrap(), ConnectionId { edge, number: 1 });
    Command::Attach { user: user(name), attach }
}

/// Proposes a command and waits for its result.
pub(crate) async fn propose(shards: &Shards, command: Command) -> Result<Applied, ProposeError> {
    let (sender, receiver) = oneshot::channel();
    shards.propose(
        command,
        Box::new(move |result| {
            sender.send(result).ok();
        }),
    );
    tokio::time::timeout(DEADLINE, receiver).await.expect("proposal timed out").expect("the callback was dropped")
}

/// Polls until `condition` returns `true`.
pub(crate) async fn eventually(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(DEADLINE, waiting).await.unwrap_or_else(|_| panic!("timed out waiting until {what}"));
}

/// Returns these users' deliveries and all shards' outcomes, in a form that is stable across restarts.
pub(crate) async fn all_of(shards: &Shards, users: &[String]) -> (Vec<Vec<DeliveryView>>, Vec<Vec<(u64, Outcome)>>) {
    let mut deliveries = Vec::new();
    for name in users {
        deliveries.push(shards.deliveries(&user(name), 0, 10_000).await.unwrap());
    }
    let mut outcomes = Vec::new();
    for status in shards.status() {
        let start = shards.outcomes_before_oldest(status.shard).await.unwrap();
        let kept = shards.outcomes(status.shard, start, 1_000_000).await.unwrap().unwrap();
        // Use relative numbers, because a restore offsets them.
        outcomes.push(kept.into_iter().map(|(number, outcome)| (number - start, outcome)).collect());
    }
    (deliveries, outcomes)
}

/// Flips a bit of a file.
pub(crate) fn flip(path: &Path, position: usize) {
    let file = std::fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, position as u64).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], position as u64).unwrap();
}

/// Returns a file's content without trailing zeros, and its full length. Journals are preallocated, so they are mostly
/// zeros, and scanning those byte by byte is slow in an unoptimised build.
pub(crate) fn read_trimmed(path: &Path) -> std::io::Result<(Vec<u8>, u64)> {
    static ZEROS: [u8; 64 * 1024] = [0; 64 * 1024];
    let mut file = std::fs::File::open(path)?;
    let (mut content, mut block, mut length) = (Vec::new(), vec![0; ZEROS.len()], 0);
    loop {
        let count = file.read(&mut block)?;
        if count == 0 {
            break;
        }
        if block[..count] != ZEROS[..count] {
            content.resize(length, 0);
            content.extend_from_slice(&block[..count]);
        }
        length += count;
    }
    content.truncate(content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
    Ok((content, length as u64))
}

/// Writes `content` and extends the file to `length` with a hole.
pub(crate) fn write_sparse(path: &Path, content: &[u8], length: u64) {
    std::fs::write(path, content).unwrap();
    std::fs::File::options().write(true).open(path).unwrap().set_len(length).unwrap();
}

/// The newest journal of the log's database.
pub(crate) fn journal(folder: &Path) -> PathBuf {
    let files = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    files.filter(|path| path.extension().is_some_and(|ending| ending == "jnl")).max().unwrap()
}
