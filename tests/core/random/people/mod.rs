//! G15: the promise per person. Random stories of what people and their colleagues do run against the ledger, and are
//! compared with a model that knows people, but neither delivery keys nor any code of the ledger.
//!
//! `story` generates a story, `model` states what must follow from it, `cluster` has the ledgers, and `world` plays it.
//! `PROPTEST_CASES` sets the number of stories.

mod story;
mod model;
mod cluster;
mod world;

use proptest::prelude::*;

use crate::seeded::seeded;

const STORIES: u32 = 2_000;

proptest! {
    #![proptest_config(ProptestConfig { cases: STORIES, max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    fn ledger_agrees_with_what_people_did(story in story::story()) {
        world::play(&story).map_err(TestCaseError::fail)?;
    }
}
