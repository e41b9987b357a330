//! The account that a device is in. Its token's tags name it.

use engage::tools::history::record::Tags;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;

use crate::plan::stream;

const TARGETED: &str = "acme";
const OTHER: &str = "tiny";
/// The chance that the user switches accounts, at a hello or a periodic check.
const SWITCH_CHANCE: f64 = 0.08;

pub struct Account {
    id: &'static str,
    rng: StdRng,
}

/// Returns the tags that the campaigns for one account require.
pub fn targeted_tags() -> Tags {
    tags_of(TARGETED)
}

fn tags_of(id: &str) -> Tags {
    Tags::from_iter([("account.id".to_owned(), json!(id))])
}

impl Account {
    pub fn draw(seed: u64) -> Account {
        let mut rng = stream(seed, "account");
        Account { id: if rng.random_bool(0.4) { TARGETED } else { OTHER }, rng }
    }

    /// Returns the tags of a device's token. They include its name, so that a response shows whose tags it has.
    pub fn tags(&self, device: &str) -> Tags {
        let mut tags = tags_of(self.id);
        tags.insert("seat".to_owned(), json!(device));
        tags
    }

    /// Sometimes switches to the other account, and returns whether it did. After the active phase, every device goes
    /// to the targeted account, so that its campaigns must reach every user.
    pub fn poll_switch(&mut self, is_active: bool) -> bool {
        let switches = if is_active { self.rng.random_bool(SWITCH_CHANCE) } else { self.id != TARGETED };
        if switches {
            self.id = if self.id == TARGETED { OTHER } else { TARGETED };
        }
        switches
    }
}
