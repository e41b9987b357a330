//! The part of a plan that describes the users, their devices and behavior, and the publishers.

use rand::rngs::StdRng;
use rand::{Rng, RngExt};
use serde::Serialize;

/// All `f64` fields in this module are probabilities, which apply at each opportunity for the action.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Population {
    pub users: u32,
    /// The maximum number of devices per user.
    pub devices_max: u32,
    pub publishers: u32,
    /// The average interval between a publisher's operations.
    pub publish_every_ms: u64,
    /// The average time that a user takes for a step.
    pub think_ms: u64,
    /// The average duration of a connection.
    pub stay_ms: u64,
    /// The maximum delay before a device reconnects after a voluntary disconnect.
    pub away_max_ms: u64,
    /// The upper limit of a hello's `max_in_flight`.
    pub in_flight_max: u16,
    pub behavior: Behavior,
    pub mix: PublishMix,
}

/// The probabilities of user and device actions.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Behavior {
    /// A device acks each offer immediately, before it renders it.
    pub claims: f64,
    /// A device disconnects without a Close frame.
    pub drops_connection: f64,
    /// A device opens a second connection while the first is still open.
    pub overlaps: f64,
    /// The app restarts like a reloaded page: it clears its screen but keeps its outbox.
    pub reloads: f64,
    /// The app is reinstalled: it clears its screen and its outbox.
    pub reinstalls: f64,
    /// A hello omits the unconfirmed acks, and leaves them for a later hello.
    pub withholds: f64,
    /// A device posts its unconfirmed acks over HTTP after it disconnects.
    pub posts: f64,
    /// A hello reports that the device is hidden.
    pub hides: f64,
    /// A device toggles its visibility at a periodic check.
    pub toggles_visibility: f64,
    pub dismisses: f64,
    /// A user ignores an offer until the settling phase.
    pub ignores_offer: f64,
    /// An ack skips steps.
    pub skips: f64,
    /// An ack repeats an earlier step.
    pub repeats: f64,
    /// An ack is sent twice.
    pub duplicates_ack: f64,
}

/// The probabilities of publisher operations and engagement options.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PublishMix {
    /// Publish an earlier engagement again.
    pub duplicate: f64,
    /// Publish different content under an earlier ID.
    pub conflict: f64,
    pub withdraw: f64,
    pub status: f64,
    pub notice: f64,
    /// Publish to several users in one request.
    pub many: f64,
    pub all_devices: f64,
    pub each_device: f64,
    pub own_window: f64,
    pub ttl: f64,
    pub not_before: f64,
    pub snooze: f64,
    pub max_offers: f64,
    /// A publisher crashes after a failed attempt, and never learns the result.
    pub publisher_crashes: f64,
    /// The limit on the text in a payload.
    pub text_max_bytes: usize,
}

impl Population {
    pub fn draw(rng: &mut impl Rng) -> Population {
        Population {
            users: rng.random_range(2..=6),
            devices_max: rng.random_range(1..=3),
            publishers: rng.random_range(1..=3),
            publish_every_ms: rng.random_range(150..=1_500),
            think_ms: rng.random_range(50..=2_500),
            stay_ms: rng.random_range(2_000..=15_000),
            away_max_ms: rng.random_range(300..=4_000),
            in_flight_max: rng.random_range(1..=8),
            behavior: Behavior::draw(rng),
            mix: PublishMix::draw(rng),
        }
    }
}

impl Behavior {
    fn draw(rng: &mut impl Rng) -> Behavior {
        Behavior {
            claims: draw_probability(rng, 0.5),
            drops_connection: draw_probability(rng, 0.9),
            overlaps: draw_probability(rng, 0.3),
            reloads: draw_probability(rng, 0.7),
            reinstalls: draw_probability(rng, 0.4),
            withholds: draw_probability(rng, 0.5),
            posts: draw_probability(rng, 0.5),
            hides: draw_probability(rng, 0.3),
            toggles_visibility: draw_probability(rng, 0.1),
            dismisses: draw_probability(rng, 0.2),
            ignores_offer: draw_probability(rng, 0.3),
            skips: draw_probability(rng, 0.2),
            repeats: draw_probability(rng, 0.1),
            duplicates_ack: draw_probability(rng, 0.1),
        }
    }
}

impl PublishMix {
    fn draw(rng: &mut impl Rng) -> PublishMix {
        PublishMix {
            text_max_bytes: 200,
            duplicate: draw_probability(rng, 0.1),
            conflict: draw_probability(rng, 0.06),
            withdraw: draw_probability(rng, 0.08),
            status: draw_probability(rng, 0.15),
            notice: draw_probability(rng, 0.05),
            many: draw_probability(rng, 0.1),
            all_devices: draw_probability(rng, 0.5),
            each_device: draw_probability(rng, 0.25),
            own_window: draw_probability(rng, 0.25),
            ttl: draw_probability(rng, 0.2),
            not_before: draw_probability(rng, 0.15),
            snooze: draw_probability(rng, 0.2),
            max_offers: draw_probability(rng, 0.2),
            publisher_crashes: draw_probability(rng, 0.05),
        }
    }
}

/// Draws a probability below `max`. One run in four disables the behavior, because it could mask other bugs.
fn draw_probability(rng: &mut impl Rng, max: f64) -> f64 {
    if rng.random_bool(0.25) { 0.0 } else { rng.random_range(0.0..max) }
}

/// Draws a duration that is usually below `average_ms`, and occasionally up to four times as long.
pub fn random_duration_ms(rng: &mut StdRng, average_ms: u64) -> u64 {
    let average = average_ms.max(1);
    if rng.random_bool(0.8) { rng.random_range(0..=average) } else { rng.random_range(average..=4 * average) }
}
