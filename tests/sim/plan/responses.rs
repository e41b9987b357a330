//! The part of a plan that tests the response store and erasure.

use rand::RngExt;
use rand::rngs::StdRng;
use serde::Serialize;

/// Far below the configuration's minimum, because a run produces few outcomes.
const SMALL_FEED_BYTES: u64 = 4 << 10;
/// One or two of the survey's responses fill a store of this size.
const SMALL_STORE_BYTES: u64 = 1 << 10;
const ERASE_WITHIN_MIN_MS: u64 = 10_000;

/// `None` leaves a setting at its default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct ResponsePlan {
    /// Whether a survey runs whose respondents are erased.
    pub has_survey: bool,
    /// `outcomes.max_bytes`.
    pub feed_bytes: Option<u64>,
    /// `responses.max_bytes`.
    pub store_bytes: Option<u64>,
    /// `privacy.erase_within`. The shortest value makes nodes rewrite their files during the run.
    pub erase_within_ms: Option<u64>,
}

pub fn draw(rng: &mut StdRng, seed: u64) -> ResponsePlan {
    let has_survey = rng.random_ratio(1, 2);
    ResponsePlan {
        has_survey,
        // Even seeds have a webhook, which is checked against the complete feed.
        feed_bytes: (seed % 8 == 3).then_some(SMALL_FEED_BYTES),
        store_bytes: (has_survey && rng.random_ratio(1, 3)).then_some(SMALL_STORE_BYTES),
        erase_within_ms: (has_survey && rng.random_ratio(2, 3)).then_some(ERASE_WITHIN_MIN_MS),
    }
}
