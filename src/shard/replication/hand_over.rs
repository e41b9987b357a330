//! Before a node stops, it hands the lead of all its groups to others, so that nobody has to wait for an election.

use futures_util::{StreamExt, stream};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::oneshot;

use super::changes::ChangeError;
use crate::ports::peers::NodeId;
use crate::shard::group::meta_group::MetaGroup;
use crate::shard::group::shard_group::Group;
use crate::shard::shards::Shards;

/// Hand-overs at a time.
const AT_A_TIME: usize = 4;
/// A group that can't be handed over now may be so a moment later.
const RETRY: Duration = Duration::from_millis(50);

/// A group that may be handed over.
enum Led {
    Shard(Arc<Group>),
    Meta(Arc<MetaGroup>),
}

impl Led {
    /// It is led here, and somebody else could lead it.
    fn is_left(&self) -> bool {
        let core = match self {
            Led::Shard(group) => &group.core,
            Led::Meta(meta) => &meta.core,
        };
        core.led_members().is_ok_and(|members| members.voters.len() > 1)
    }

    fn successors(&self) -> Vec<NodeId> {
        match self {
            Led::Shard(group) => group.core.successors(),
            Led::Meta(meta) => meta.core.successors(),
        }
    }

    async fn transfer(&self, to: NodeId) -> Result<(), ChangeError> {
        match self {
            Led::Shard(group) => group.transfer(to).await,
            Led::Meta(meta) => meta.transfer(to).await,
        }
    }
}

impl Shards {
    /// Hands the lead of all groups, the meta group too, to voters that have caught up: to those with the least `load`, counted up with what they are given here.
    /// Groups of this node alone stay. Gives how many remain that others could have led.
    pub async fn hand_over_all(&self, timeout: Duration, load: impl Fn(NodeId) -> usize) -> usize {
        let shards = self.groups.iter().map(Led::Shard);
        let all: Vec<Led> = shards.chain([Led::Meta(self.groups.meta.clone())]).filter(Led::is_left).collect();
        let given = Mutex::new(BTreeMap::new());
        let (given, load) = (&given, &load);
        let handing_over = stream::iter(&all).for_each_concurrent(AT_A_TIME, |led| async move {
            while led.is_left() {
                let Some(to) = choose(led.successors(), given, load) else {
                    tokio::time::sleep(RETRY).await;
                    continue;
                };
                if led.transfer(to).await.is_err() {
                    *given.lock().expect("no holder panics").entry(to).or_insert(0) += 1;
                    tokio::time::sleep(RETRY).await;
                }
            }
        });
        tokio::time::timeout(timeout, handing_over).await.ok();
        all.iter().filter(|led| led.is_left()).count()
    }
}

/// The least loaded; it counts as given.
fn choose(successors: Vec<NodeId>, given: &Mutex<BTreeMap<NodeId, usize>>, load: &impl Fn(NodeId) -> usize) -> Option<NodeId> {
    let mut given = given.lock().expect("no holder panics");
    // Of a node that nobody has heard of lately, the load is as high as can be.
    let to = successors.into_iter().min_by_key(|node| load(*node).saturating_add(given.get(node).copied().unwrap_or(0)))?;
    *given.entry(to).or_insert(0) += 1;
    Some(to)
}

/// While it lasts, commands wait and none is proposed.
pub struct Hold {
    /// None once it was told that nothing is in flight.
    held: Option<oneshot::Sender<()>>,
    released: oneshot::Receiver<()>,
}

/// Who asked for a hold. It ends when this is dropped.
pub struct Holder {
    is_held: oneshot::Receiver<()>,
    release: oneshot::Sender<()>,
}

impl Hold {
    pub fn new() -> (Hold, Holder) {
        let (held, is_held) = oneshot::channel();
        let (release, released) = oneshot::channel();
        (Hold { held: Some(held), released }, Holder { is_held, release })
    }

    /// Nothing is in flight.
    pub fn tell(&mut self) {
        if let Some(held) = self.held.take() {
            // Who asked may have given up.
            held.send(()).ok();
        }
    }

    /// Waits until it ends. Can be dropped and called again.
    pub async fn released(&mut self) {
        // Nothing is sent: the other end is dropped.
        (&mut self.released).await.ok();
    }
}

impl Holder {
    /// Waits until nothing is in flight. The hold lasts as long as what this gives; none where there is nobody who holds.
    pub async fn held(self) -> Option<oneshot::Sender<()>> {
        let Holder { is_held, release } = self;
        is_held.await.ok()?;
        Some(release)
    }
}
