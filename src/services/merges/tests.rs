//! Tests of merges that are interrupted between steps.

use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::*;
use crate::interfaces::testing::LoneLedger;
use crate::ledger::Applied;
use crate::ledger::model::engagement::{Engagement, Payload, Targets};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::limits::Settings;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;

/// An operation that runs in the middle of a merge.
type Interruption = fn(Arc<Merges>) -> BoxFuture<'static, ()>;

/// Wraps a ledger and runs `interruption` just before or after the first matching command.
struct Interrupted {
    ledger: Arc<LoneLedger>,
    when: (Side, fn(&Command) -> bool),
    interruption: Interruption,
    has_happened: AtomicBool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Before,
    After,
}

impl Interrupted {
    fn new(ledger: &Arc<LoneLedger>, when: (Side, fn(&Command) -> bool), interruption: Interruption) -> Arc<Interrupted> {
        Arc::new(Interrupted { ledger: ledger.clone(), when, interruption, has_happened: AtomicBool::new(false) })
    }
}

#[async_trait]
impl Users for Interrupted {
    async fn call(&self, command: Command) -> Result<Applied, CallError> {
        let (side, is_trigger) = self.when;
        let is_now = is_trigger(&command) && !self.has_happened.swap(true, Ordering::Relaxed);
        if is_now && side == Side::Before {
            (self.interruption)(merges(&self.ledger)).await;
        }
        let applied = self.ledger.call(command).await;
        if is_now && side == Side::After {
            (self.interruption)(merges(&self.ledger)).await;
        }
        applied
    }

    async fn call_shard(&self, shard: ShardId, command: Command) -> Result<Applied, CallError> {
        self.ledger.call_shard(shard, command).await
    }

    async fn notice(&self, user: UserId, id: EngagementId, payload: Payload, targets: Targets) -> Result<u32, CallError> {
        self.ledger.notice(user, id, payload, targets).await
    }
}

/// Every merge step except the first.
const STEPS: [fn(&Command) -> bool; 4] = [
    |command| matches!(command, Command::Merge { step: MergeStep::Give { .. }, .. }),
    |command| matches!(command, Command::Merge { step: MergeStep::Take(_), .. }),
    |command| matches!(command, Command::Merge { step: MergeStep::Given, .. }),
    |command| matches!(command, Command::Merge { step: MergeStep::End, .. }),
];

fn merges(ledger: &Arc<LoneLedger>) -> Arc<Merges> {
    Merges::new(ledger.clone(), ledger.clone())
}

fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

fn publish(ledger: &LoneLedger, name: &str) {
    let engagement = Engagement::new(EngagementId::parse("tour").unwrap(), Payload(Bytes::from_static(b"{}")));
    ledger.apply(Command::Publish { user: user(name), engagement: Arc::new(engagement) }, LedgerTime(1));
}

/// Returns a ledger at the newest rule version with a pending delivery for `anon`.
fn ledger_with_anonymous_user() -> Arc<LoneLedger> {
    let ledger = Arc::<LoneLedger>::default();
    ledger.apply(Command::take_over(Settings { version: Version::NEWEST, ..Settings::default() }), LedgerTime(1));
    publish(&ledger, "anon");
    ledger
}

/// Merges `anon` into `ann`, running `interruption` before `step`, and returns the ledger.
async fn merge_while(step: fn(&Command) -> bool, interruption: Interruption) -> Arc<LoneLedger> {
    let ledger = ledger_with_anonymous_user();
    let users = Interrupted::new(&ledger, (Side::Before, step), interruption);
    let merged = Merges::new(users, ledger.clone()).merge(user("ann"), user("anon")).await;
    assert_eq!(merged, Ok(user("ann")));
    assert_eq!(ledger.ledger().merges(), [], "no merge is left unfinished");
    ledger
}

/// A dangling ID would cause connections that use it to be rejected for three months.
#[tokio::test]
async fn erase_during_merge_leaves_no_dangling_id() {
    for step in STEPS {
        let ledger = merge_while(step, |merges| Box::pin(async move { merges.forget(&user("ann")).await.unwrap() })).await;
        let ledger = ledger.ledger();
        assert_eq!(ledger.merged_into(&user("anon")), None);
        assert_eq!((ledger.user(&user("ann")), ledger.user(&user("anon"))), (None, None));
    }
}

#[tokio::test]
async fn merge_ending_during_erase_erases_both_ids() {
    let (ledger, ann, anon) = (ledger_with_anonymous_user(), user("ann"), user("anon"));
    let merging = merges(&ledger);
    merging.step(&ann, &anon, MergeStep::Begin).await.unwrap();
    let given = merging.step(&anon, &ann, MergeStep::Give { taken: 0 }).await.unwrap();
    let MergeReply::Part(part) = given else { panic!("{given:?}") };
    merging.step(&ann, &anon, MergeStep::Take(part)).await.unwrap();
    merging.step(&anon, &ann, MergeStep::Given).await.unwrap();
    let end: Interruption = |merges| Box::pin(async move { merges.end(&user("ann"), &user("anon")).await.unwrap() });
    let users = Interrupted::new(&ledger, (Side::After, |command| matches!(command, Command::Forget { .. })), end);
    Merges::new(users, ledger.clone()).forget(&ann).await.unwrap();
    let ledger = ledger.ledger();
    assert_eq!((ledger.merged_into(&anon), ledger.user(&ann), ledger.user(&anon)), (None, None, None));
}

#[tokio::test]
async fn merge_finished_concurrently_creates_no_duplicates() {
    for step in STEPS {
        let finish: Interruption = |merges| Box::pin(async move { drop(merges.merge(user("ann"), user("anon")).await.unwrap()) });
        let ledger = merge_while(step, finish).await;
        let ledger = ledger.ledger();
        assert_eq!(ledger.merged_into(&user("anon")), Some(user("ann")));
        assert_eq!(ledger.deliveries(&user("ann"), 0, 9).len(), 1);
    }
}

#[tokio::test]
async fn target_merged_again_is_not_erased() {
    for step in STEPS {
        let merge_again: Interruption = |merges| {
            Box::pin(async move {
                merges.merge(user("ann"), user("anon")).await.unwrap();
                merges.merge(user("bob"), user("ann")).await.unwrap();
            })
        };
        let ledger = merge_while(step, merge_again).await;
        let ledger = ledger.ledger();
        assert_eq!((ledger.merged_into(&user("anon")), ledger.merged_into(&user("ann"))), (Some(user("ann")), Some(user("bob"))));
        assert_eq!(ledger.deliveries(&user("bob"), 0, 9).len(), 1);
    }
}

/// The merge must not resume when capacity frees up, because the caller already got an error.
#[tokio::test]
async fn merge_aborts_when_ledger_is_full() {
    let ledger = Arc::<LoneLedger>::default();
    publish(&ledger, "ann");
    ledger.apply(Command::take_over(Settings { ledger_bytes_max: 1, ..Settings::default() }), LedgerTime(1));
    assert_eq!(merges(&ledger).merge(user("ann"), user("anon")).await, Err(MergeError::Full));
    assert_eq!(ledger.ledger().merges(), []);
}

#[tokio::test]
async fn merge_completes_when_old_id_is_erased_after_handover() {
    let ledger = ledger_with_anonymous_user();
    let step = |of: &str, other: &str, step| {
        let applied = ledger.apply(Command::Merge { user: user(of), other: user(other), step }, LedgerTime(1));
        let Reply::Merge(reply) = applied.reply else { panic!("{:?}", applied.reply) };
        reply
    };
    step("ann", "anon", MergeStep::Begin);
    let MergeReply::Part(part) = step("anon", "ann", MergeStep::Give { taken: 0 }) else { panic!("expected a merge part") };
    step("ann", "anon", MergeStep::Take(part));
    step("anon", "ann", MergeStep::Given);
    ledger.apply(Command::Forget { user: user("anon") }, LedgerTime(1));
    merges(&ledger).merge(user("ann"), user("anon")).await.unwrap();
    assert_eq!(ledger.merges(ledger.shard_of(&user("ann"))).await.unwrap(), []);
}
