//! Delivery keys in a history.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Identifies a delivery. All guarantees are stated per key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Key {
    pub user: String,
    pub id: String,
    pub window: String,
    /// The device of a device-scoped delivery. `None` for user scope and in publish responses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
}

impl Key {
    /// Creates a user-scoped key.
    #[must_use]
    pub fn new(user: &str, id: &str, window: &str) -> Key {
        Key { user: user.to_owned(), id: id.to_owned(), window: window.to_owned(), device: None }
    }

    /// Reads a user-scoped key from the `id` and `window` fields of a message or response.
    #[must_use]
    pub fn of(user: &str, message: &Value) -> Option<Key> {
        Some(Key::new(user, message["id"].as_str()?, message["window"].as_str()?))
    }

    /// Scopes the key to a device.
    #[must_use]
    pub fn on(self, device: &str) -> Key {
        Key { device: Some(device.to_owned()), ..self }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.user, self.id, self.window)?;
        self.device.iter().try_for_each(|device| write!(f, " on {device}"))
    }
}
