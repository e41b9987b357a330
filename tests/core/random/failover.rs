//! Property tests with owner crashes, link failures and clock skew between leaders. After a reattach, each screen must
//! match the ledger, and no message may arrive twice (G8).

use crate::seeded::seeded;
use engage::ledger::Command;
use engage::ledger::model::command::{Ack, Departure, Visibility};
use engage::ledger::model::ids::EngagementId;
use proptest::prelude::*;
use std::collections::BTreeMap;

use crate::random::owner_model::{World, user};

/// One random event. The numbers index a small set of devices and engagements.
#[derive(Clone, Debug)]
enum Step {
    Publish {
        id: u8,
        kind: u16,
    },
    /// A client opens a connection. Its previous connection may remain open at the edge.
    Hello {
        device: u8,
        kind: u16,
    },
    Close {
        device: u8,
    },
    Break {
        device: u8,
    },
    Show {
        device: u8,
        visible: bool,
    },
    Ack {
        device: u8,
        id: u8,
        step: u8,
    },
    Dismiss {
        device: u8,
        id: u8,
    },
    Withdraw {
        id: u8,
    },
    Forget {
        roll: u8,
    },
    /// The owner sends up to `count` queued messages.
    Send {
        count: u8,
    },
    /// The link to a device's edge fails, and the messages in flight are lost.
    CutLink {
        device: u8,
    },
    /// The owner sends `sent` more messages and crashes. After an outage, a new owner with a faster clock takes over.
    Takeover {
        sent: u8,
        outage_ms: u16,
        ahead_ms: u32,
    },
    /// The edges reattach a device's connections.
    Reattach {
        device: u8,
    },
    ReattachAll,
    Advance {
        span_ms: u16,
    },
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let device = || 0..3u8;
    let outage = prop_oneof![3 => 0..300u16, 1 => 900..1_500u16];
    let ahead = prop_oneof![4 => Just(0u32), 1 => 0..3_000u32];
    let step = prop_oneof![
        8 => (0..6u8, any::<u16>()).prop_map(|(id, kind)| Step::Publish { id, kind }),
        5 => (device(), any::<u16>()).prop_map(|(device, kind)| Step::Hello { device, kind }),
        1 => device().prop_map(|device| Step::Close { device }),
        2 => device().prop_map(|device| Step::Break { device }),
        5 => (device(), any::<bool>()).prop_map(|(device, visible)| Step::Show { device, visible }),
        9 => (device(), 0..6u8, 0..4u8).prop_map(|(device, id, step)| Step::Ack { device, id, step }),
        2 => (device(), 0..6u8).prop_map(|(device, id)| Step::Dismiss { device, id }),
        1 => (0..6u8).prop_map(|id| Step::Withdraw { id }),
        1 => (0..8u8).prop_map(|roll| Step::Forget { roll }),
        5 => (0..30u8).prop_map(|count| Step::Send { count }),
        2 => device().prop_map(|device| Step::CutLink { device }),
        4 => (0..6u8, outage, ahead).prop_map(|(sent, outage_ms, ahead_ms)| Step::Takeover { sent, outage_ms, ahead_ms }),
        6 => device().prop_map(|device| Step::Reattach { device }),
        3 => Just(Step::ReattachAll),
        4 => (0..700u16).prop_map(|span_ms| Step::Advance { span_ms }),
    ];
    prop::collection::vec(step, 1..100)
}

impl World {
    fn run_step(&mut self, step: &Step) {
        self.expire_leases();
        match *step {
            Step::Publish { id, kind } => self.publish(id, kind),
            Step::Hello { device, kind } => self.hello(device, kind),
            Step::Close { device } => self.end(device, Departure::Closed),
            Step::Break { device } => self.end(device, Departure::Lost),
            Step::Show { device, visible } => self.show(device, if visible { Visibility::Visible } else { Visibility::Hidden }),
            Step::Ack { device, id, step } => {
                let Some(&window) = self.windows.get(&id) else { return };
                let ack = Ack::new(EngagementId::parse(&format!("e{id}")).unwrap(), window, u32::from(step), None);
                self.request(device, Command::Ack { user: user(), by: self.by(device), ack });
            }
            Step::Dismiss { device, id } => self.dismiss(device, id),
            Step::Withdraw { id } => {
                self.apply_and_queue(Command::Withdraw { user: user(), id: EngagementId::parse(&format!("e{id}")).unwrap() });
            }
            Step::Forget { roll: 0 } => {
                self.edges.forget();
                self.steps.clear();
                self.apply_and_queue(Command::Forget { user: user() });
            }
            Step::Forget { .. } => {}
            Step::Send { count } => self.send(usize::from(count)),
            Step::CutLink { device } => self.cut(device),
            Step::Takeover { sent, outage_ms, ahead_ms } => {
                self.send(usize::from(sent));
                self.take_over(u64::from(outage_ms), u64::from(ahead_ms));
            }
            Step::Reattach { device } => self.reattach(|state| state.device == device),
            Step::ReattachAll => self.reattach(|_| true),
            Step::Advance { span_ms } => self.advance(u64::from(span_ms)),
        }
        if self.outbox.is_empty() {
            self.check_screens();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2 * seeded().cases, max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn screens_converge_without_duplicates_after_random_failovers(steps in steps()) {
        let mut world = World::new();
        for step in &steps {
            world.run_step(step);
        }
        world.quiesce();
    }
}

#[test]
#[ignore = "slow"]
fn random_failovers_cover_every_recovery_path() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;
    let mut runner = TestRunner::deterministic();
    let mut coverage = BTreeMap::new();
    for _ in 0..300 {
        let mut world = World::new();
        for step in steps().new_tree(&mut runner).unwrap().current() {
            world.run_step(&step);
        }
        world.quiesce();
        for (what, count) in world.coverage {
            *coverage.entry(what).or_insert(0) += count;
        }
    }
    // The labels passed to `World::cover`. An "again" is a reattach.
    let expected = [
        "an again was replaced",
        "an offer was told again",
        "a repeated hello was told its offer again",
        "progress by steps",
        "withdraw by an again",
        "window by an again",
        "caught up by an again",
        "an again that told nothing",
        "a lost offer was taken back",
        "an owner died with words unsaid",
        "an edge withdrew what its connections held",
        "screens were compared",
    ];
    let missing: Vec<_> = expected.iter().filter(|name| !coverage.contains_key(**name)).collect();
    assert!(missing.is_empty(), "never reached: {missing:?}; reached: {coverage:?}");
}
