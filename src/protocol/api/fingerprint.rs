//! An engagement's fingerprint: a hash of its content, which shows whether a repeated publish is identical.
//!
//! Fingerprints are stored in the ledger's log, so the hashed input and the algorithm must never change.

use serde_json::Value;
use xxhash_rust::xxh3::Xxh3;

use crate::ledger::model::engagement::{Engagement, Scope, SettleOn, Targets};

/// Hashes the parsed payload and every option after defaults are applied. Key order and whitespace do not matter. The
/// ID and `engagement.fingerprint` are excluded.
#[must_use]
pub(crate) fn fingerprint(engagement: &Engagement, payload: &Value) -> u64 {
    let mut hash = Xxh3::new();
    number(&mut hash, u64::from(engagement.steps));
    number(
        &mut hash,
        match engagement.settle_on {
            SettleOn::Shown => 0,
            SettleOn::Completed => 1,
        },
    );
    number(
        &mut hash,
        match engagement.scope {
            Scope::User => 0,
            Scope::Device => 1,
        },
    );
    number(
        &mut hash,
        match engagement.targets {
            Targets::Active => 0,
            Targets::All => 1,
        },
    );
    let times = [
        engagement.window.map(|span| span.0),
        engagement.ttl.map(|span| span.0),
        engagement.not_before.map(|at| at.0),
        engagement.snooze.map(|span| span.0),
    ];
    for time in times {
        // No valid time equals `u64::MAX`, so it can represent `None`.
        number(&mut hash, time.unwrap_or(u64::MAX));
    }
    number(&mut hash, i64::from(engagement.priority).cast_unsigned());
    number(&mut hash, u64::from(engagement.max_offers));
    // Options added later are hashed only if set, which keeps older fingerprints unchanged.
    if engagement.is_forever {
        hash.update(b"forever");
    }
    if let Some(group) = &engagement.group {
        hash.update(b"group");
        text(&mut hash, group.as_str());
    }
    for (name, span) in [("spacing", engagement.spacing), ("unseen", engagement.unseen_after)] {
        if let Some(span) = span {
            hash.update(name.as_bytes());
            number(&mut hash, span.0);
        }
    }
    if let Some(show_on) = &engagement.show_on {
        hash.update(b"show_on");
        number(&mut hash, show_on.fingerprint());
    }
    if let Some(expires_at) = engagement.expires_at {
        hash.update(b"expires_at");
        number(&mut hash, expires_at.0);
    }
    value(&mut hash, payload);
    hash.digest()
}

fn number(hash: &mut Xxh3, number: u64) {
    hash.update(&number.to_le_bytes());
}

fn text(hash: &mut Xxh3, text: &str) {
    number(hash, text.len() as u64);
    hash.update(text.as_bytes());
}

/// Hashes a value unambiguously, with a tag before each value and a length before each string and collection. The
/// parser limits the recursion depth.
fn value(hash: &mut Xxh3, json: &Value) {
    match json {
        Value::Null => hash.update(b"n"),
        Value::Bool(false) => hash.update(b"f"),
        Value::Bool(true) => hash.update(b"t"),
        Value::Number(figure) => {
            hash.update(b"#");
            text(hash, &figure.to_string());
        }
        Value::String(string) => {
            hash.update(b"s");
            text(hash, string);
        }
        Value::Array(list) => {
            hash.update(b"[");
            number(hash, list.len() as u64);
            for item in list {
                value(hash, item);
            }
        }
        Value::Object(object) => {
            hash.update(b"{");
            number(hash, object.len() as u64);
            // Sort explicitly, because the map keeps insertion order if any dependency enables `preserve_order`.
            let mut entries: Vec<(&String, &Value)> = object.iter().collect();
            entries.sort_unstable_by_key(|(key, _)| *key);
            for (key, item) in entries {
                text(hash, key);
                value(hash, item);
            }
        }
    }
}
