//! Device conditions: an engagement's `show_on` selects devices by the context in their hello.

use std::sync::LazyLock;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::attributes::Attributes;
use super::condition::Condition;

/// Maximum number of keys in a device's context.
pub(crate) const CONTEXT_KEYS_MAX: usize = 8;
/// Maximum size of a device's context, as compact JSON.
pub(crate) const CONTEXT_MAX_BYTES: usize = 256;
/// Maximum size of a `show_on` condition. It is small because that of a direct publish is parsed for every evaluation.
pub(crate) const SHOW_ON_MAX_BYTES: usize = 1024;

/// The default context. As a condition, it is the default `show_on` of a tour or checklist.
const WEB: &str = r#"{"platform":"web"}"#;
static WEB_CONTEXT: LazyLock<Attributes> =
    LazyLock::new(|| Attributes::from_properties(&serde_json::from_str(WEB).expect("the default context is an object")));

/// The properties of a device, such as its platform. The default context is stored as empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DeviceContext(Attributes);

impl DeviceContext {
    /// Reads a JSON object. `platform` defaults to `web`.
    #[must_use]
    pub fn from_json(object: &Map<String, Json>) -> DeviceContext {
        let values = Attributes::from_properties(object).with_defaults(&WEB_CONTEXT);
        if values == *WEB_CONTEXT { DeviceContext::default() } else { DeviceContext(values) }
    }

    /// Returns whether this is the default context.
    #[must_use]
    pub(crate) fn is_default(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn values(&self) -> &Attributes {
        if self.is_default() { &WEB_CONTEXT } else { &self.0 }
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.0.bytes()
    }
}

/// Returns the default `show_on` of a campaign whose payload is a tour or checklist.
pub(crate) fn web_only() -> Condition {
    static WEB_ONLY: LazyLock<Condition> = LazyLock::new(|| Condition::parse(WEB).expect("the default context is a valid condition"));
    Condition::clone(&WEB_ONLY)
}
