//! The user's input on a device whose client reports use (S1). It draws from its own random stream, so that it changes
//! none of a seed's other choices.

use rand::RngExt;
use rand::rngs::StdRng;

use crate::plan::stream;

/// The share of devices whose client reports use. The others behave like clients of earlier releases.
const REPORTS_CHANCE: f64 = 0.75;
/// The chance of an input at a periodic check, on an unattended, an occasional and a busy device.
const INPUT_CHANCES: [f64; 3] = [0.0, 0.05, 0.3];
/// The chance that a connection begins with a use, as a multiple of the chance of an input.
const OPENING_FACTOR: f64 = 2.0;
/// The chance that the app hides or closes the client itself, which gives up the grace period.
const RELEASE_CHANCE: f64 = 0.3;
/// The `idle_ms` of a device that was never used.
const NEVER_USED_MS: u64 = 30 * 24 * 3_600_000;

pub struct Usage {
    rng: StdRng,
    input_chance: f64,
    used_at_us: Option<u64>,
    /// Whether the server has asked the current connection to report the next use.
    pub is_asked: bool,
}

impl Usage {
    /// Returns `None` for a device that does not report use.
    pub fn draw(seed: u64) -> Option<Usage> {
        let mut rng = stream(seed, "use");
        let input_chance = INPUT_CHANCES[rng.random_range(0..INPUT_CHANCES.len())];
        rng.random_bool(REPORTS_CHANCE).then_some(Usage { rng, input_chance, used_at_us: None, is_asked: false })
    }

    /// Begins a connection, and returns the `idle_ms` of its hello. Either the user opens a page, or the client
    /// reconnects automatically.
    pub fn connect(&mut self, now_us: u64, is_visible: bool) -> u64 {
        self.is_asked = false;
        if is_visible && self.rng.random_bool(self.input_chance * OPENING_FACTOR) {
            self.used_at_us = Some(now_us);
        }
        self.used_at_us.map_or(NEVER_USED_MS, |used_at_us| (now_us - used_at_us) / 1_000)
    }

    /// Sometimes lets the user use the visible device. Returns whether the client must send `used`.
    pub fn poll_input(&mut self, now_us: u64) -> bool {
        if !self.rng.random_bool(self.input_chance) {
            return false;
        }
        self.used_at_us = Some(now_us);
        std::mem::take(&mut self.is_asked)
    }

    /// Decides whether the device releases its deliveries when it hides or closes.
    pub fn releases(&mut self) -> bool {
        self.rng.random_bool(RELEASE_CHANCE)
    }
}
