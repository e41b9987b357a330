//! Valid and invalid histories of a reader of the feed of changed responses.

use serde_json::json;

use super::samples::Sample;
use crate::tools::history::record::{Event, Targets};

fn put(row: &str, campaign: &str, rating: u8) -> Event {
    Event::CopyPut { row: row.to_owned(), campaign: campaign.to_owned(), response: json!({"nps": rating}) }
}

fn delete(row: &str) -> Event {
    Event::CopyDelete { row: row.to_owned() }
}

/// Applies the changes, and then reports these ratings as the stored responses of campaign `x`.
pub(super) fn history(changes: Vec<Event>, stored: &[u8]) -> Sample {
    let responses = stored.iter().map(|rating| json!({"nps": rating})).collect();
    changes.into_iter().fold(Sample::new(Targets::Active), Sample::then).then(Event::Stored { campaign: "x".to_owned(), responses })
}

#[test]
fn differing_copy_is_detected() {
    let cases = [
        ("missed a put", history(vec![], &[1])),
        ("missed a deletion", history(vec![put("a", "x", 1)], &[])),
        ("missed a change", history(vec![put("a", "x", 1)], &[2])),
        ("kept the key from before a merge", history(vec![put("a", "x", 1), put("b", "x", 1)], &[1])),
        ("deleted after its put", history(vec![put("a", "x", 1), delete("a")], &[1])),
    ];
    for (name, sample) in cases {
        assert!(sample.broken().contains(&"copy"), "{name}");
    }
}

#[test]
fn equal_copy_passes() {
    let cases = [
        ("changed", history(vec![put("a", "x", 1), put("b", "x", 3), put("a", "x", 2)], &[3, 2])),
        ("moved by a merge", history(vec![put("a", "x", 1), put("b", "x", 1), delete("a")], &[1])),
        ("unknown key deleted", history(vec![delete("a")], &[])),
        ("another campaign", history(vec![put("a", "y", 1)], &[])),
    ];
    for (name, sample) in cases {
        assert_eq!(sample.broken(), [""; 0], "{name}");
    }
}
