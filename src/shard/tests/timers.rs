//! Ledger timers fire even when a shard receives no commands.

use std::sync::Arc;

use super::support::*;
use crate::interfaces::Read;
use crate::ledger::model::effect::Action;
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::reply::State;
use crate::ledger::model::time::Millis;
use crate::ledger::outcomes::outcome::OutcomeKind;

#[tokio::test(flavor = "multi_thread")]
async fn timers_fire_and_run_effects() {
    let effects = Arc::new(EffectLog::default());
    let shards = start_with(config(None), effects.clone()).await.unwrap();
    let mut changed = shards.outcomes_changed();
    propose(&shards, attach("ann", EdgeId(7))).await.unwrap();
    propose(&shards, publish_for("ann", "nps", Millis(30))).await.unwrap();
    changed.wait_for(|count| *count > 0).await.unwrap();
    eventually("a withdraw is sent to the device", async || {
        effects.0.lock().unwrap().iter().any(|effect| matches!(effect.action, Action::Withdraw { .. }))
    })
    .await;
    let shard = shards.shard_of(&user("ann"));
    let before_oldest = shards.outcomes_before_oldest(shard).await.unwrap();
    let outcomes = shards.outcomes(shard, before_oldest, 100).await.unwrap().unwrap();
    assert_eq!(outcomes.last().unwrap().1.what, OutcomeKind::Expired);
    shards.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_never_see_overdue_state() {
    let shards = start(config(None)).await.unwrap();
    for iteration in 0..20 {
        let id = format!("e{iteration}");
        let published = propose(&shards, publish_for("ann", &id, Millis(3))).await.unwrap();
        eventually("the delivery is due to expire", async || crate::util::clock::wall_ms() >= published.at.0 + 3).await;
        let deliveries = shards.deliveries(&user("ann"), 0, 100).await.unwrap();
        assert!(deliveries.iter().all(|delivery| delivery.state == State::Expired), "iteration {iteration}");
    }
    shards.stop().await;
}
