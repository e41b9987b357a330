//! The set of valid keys, derived from the configuration structs, and suggestions for misspelt keys.

use std::collections::BTreeMap;

use strsim::levenshtein;

use super::Config;

/// How a key's value is written in the environment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Text,
    Number,
    Boolean,
    /// Comma-separated.
    List,
    /// `name:key:role`, comma-separated.
    ApiKeys,
}

/// The kind of every key, by section and key name. A nested section has a dotted name, such as `auth.oidc`.
pub(super) struct Keys(BTreeMap<String, BTreeMap<String, Kind>>);

/// Keys whose values are never shown.
pub(super) const SECRET_KEYS: [&str; 5] =
    ["auth.jwt_secret", "auth.oidc.client_secret", "auth.api_keys", "cluster.secret", "webhooks.proxy"];

impl Keys {
    /// Lists the keys of [`Config`]. A key that is unset by default has the kind `Text`.
    pub(super) fn all() -> Keys {
        let defaults = serde_json::to_value(Config::default()).expect("a configuration is representable as JSON");
        let mut keys = Keys(BTreeMap::new());
        for (section, values) in defaults.as_object().into_iter().flatten() {
            keys.add_section(section, values);
        }
        keys
    }

    fn add_section(&mut self, section: &str, defaults: &serde_json::Value) {
        for (key, value) in defaults.as_object().into_iter().flatten() {
            if value.is_object() {
                self.add_section(&format!("{section}.{key}"), value);
            } else {
                self.0.entry(section.to_owned()).or_default().insert(key.clone(), kind_of(section, key, value));
            }
        }
    }

    /// Returns the kind of a key, or `None` if the key does not exist.
    pub(super) fn kind(&self, section: &str, key: &str) -> Option<Kind> {
        self.0.get(section)?.get(key).copied()
    }

    pub(super) fn has_section(&self, section: &str) -> bool {
        self.0.contains_key(section)
    }

    /// Every key, as `section.key`.
    pub(super) fn names(&self) -> impl Iterator<Item = String> {
        self.0.iter().flat_map(|(section, keys)| keys.keys().map(move |key| format!("{section}.{key}")))
    }

    /// Returns the key closest to `unknown` (`section.key`). The key name is compared first, because a correct key in the
    /// wrong section is more likely than a misspelling.
    pub(super) fn nearest(&self, unknown: &str) -> String {
        let (unknown_section, unknown_key) = unknown.rsplit_once('.').unwrap_or(("", unknown));
        let keys = self.0.iter().flat_map(|(section, keys)| keys.keys().map(move |key| (section, key)));
        let nearest = keys.min_by_key(|(section, key)| (levenshtein(unknown_key, key), levenshtein(unknown_section, section)));
        nearest.map(|(section, key)| format!("{section}.{key}")).unwrap_or_default()
    }

    /// Returns the section closest to `unknown`.
    pub(super) fn nearest_section(&self, unknown: &str) -> String {
        self.0.keys().min_by_key(|section| levenshtein(unknown, section)).cloned().unwrap_or_default()
    }
}

/// The environment variable of `section.key`.
pub(super) fn variable_of(key: &str) -> String {
    format!("{}{}", super::env::PREFIX, key.replace('.', "__").to_uppercase())
}

fn kind_of(section: &str, key: &str, default: &serde_json::Value) -> Kind {
    match default {
        _ if (section, key) == ("auth", "api_keys") => Kind::ApiKeys,
        serde_json::Value::Number(_) => Kind::Number,
        serde_json::Value::Bool(_) => Kind::Boolean,
        serde_json::Value::Array(_) => Kind::List,
        _ => Kind::Text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_key_corrects_typos() {
        let keys = Keys::all();
        assert_eq!(keys.nearest("http.lisen"), "http.listen");
        assert_eq!(keys.nearest("window.lenght"), "window.length");
        assert_eq!(keys.nearest("http.replication"), "cluster.replication");
        assert_eq!(keys.nearest_section("htp"), "http");
    }

    #[test]
    fn variable_name_follows_key() {
        assert_eq!(variable_of("limits.messages_per_second"), "ENGAGE_LIMITS__MESSAGES_PER_SECOND");
    }
}
