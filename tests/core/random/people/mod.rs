//! G15: the promise per person. Random stories of what people and their colleagues do run against the ledger, and are
//! compared with a model that knows people, but neither delivery keys nor any code of the ledger.
//!
//! `story` generates a story, `model` and `answers` state what must follow from it, `cluster` has the ledgers, and
//! `world` plays it. `PROPTEST_CASES` sets the number of stories.

mod story;
mod model;
mod answers;
mod cluster;
mod world;
mod deletions;
mod found;

use engage::ledger::model::engagement::Payload;
use proptest::prelude::*;
use serde_json::Value;

use crate::seeded::seeded;

const STORIES: u32 = 2_000;

type Verdict = Result<(), String>;

fn ensure(condition: bool, rule: &str) -> Verdict {
    if condition { Ok(()) } else { Err(rule.to_owned()) }
}

fn parse(data: Option<&Payload>) -> Value {
    data.map_or(Value::Null, |data| serde_json::from_slice(&data.0).unwrap())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: STORIES, max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn ledger_agrees_with_what_people_did(story in story::story()) {
        world::play(&story).map_err(TestCaseError::fail)?;
    }
}
