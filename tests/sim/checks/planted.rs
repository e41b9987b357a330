//! Inserts a violation into a valid history, to test that the checker detects it. Used only with `--plant`.

use std::fmt;

use engage::tools::history::record::{Entry, Event, is_settled};

/// The violation to insert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum PlantedViolation {
    /// A settled delivery is offered again on a later connection (G1).
    OfferedAgain,
    /// An accepted publish is never delivered (G2).
    Lost,
}

impl fmt::Display for PlantedViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            PlantedViolation::OfferedAgain => "offered-again",
            PlantedViolation::Lost => "lost",
        })
    }
}

/// Inserts one violation. Panics if the history has no suitable entries.
pub fn plant(planted: PlantedViolation, entries: &mut Vec<Entry>) {
    let is_planted = match planted {
        PlantedViolation::OfferedAgain => offer_again(entries),
        PlantedViolation::Lost => lose(entries),
    };
    assert!(is_planted, "the history has no suitable entries for {planted}");
}

/// Finds the first confirm that settled a delivery, and offers that delivery on the user's next connection.
fn offer_again(entries: &mut Vec<Entry>) -> bool {
    // Anonymous users and respondents settle deliveries without an offer.
    let was_offered = |key| entries.iter().any(|entry| matches!(entry.what, Event::Offer { .. }) && entry.what.key() == Some(key));
    let settling = entries.iter().enumerate().find_map(|(index, entry)| match &entry.what {
        Event::Confirm { key, state, .. } if is_settled(state) && was_offered(key) => Some((index, key.clone())),
        _ => None,
    });
    let Some((confirmed, key)) = settling else { return false };
    let next_hello = entries.iter().enumerate().skip(confirmed).find_map(|(index, entry)| match &entry.what {
        Event::Hello { session, user, .. } if *user == key.user => Some((index, *session)),
        _ => None,
    });
    let Some((hello, session)) = next_hello else { return false };
    let is_welcome = |entry: &Entry| matches!(entry.what, Event::Welcome { session: other, .. } if other == session);
    let Some(insert_index) = entries[hello..].iter().position(is_welcome).map(|after| hello + after + 1) else { return false };
    let offered = entries.iter().find_map(|entry| match &entry.what {
        Event::Offer { key: other, .. } if *other == key => Some(entry.what.clone()),
        _ => None,
    });
    let Some(Event::Offer { step, at: offered_at, data, payload, .. }) = offered else { return false };
    let what = Event::Offer { session, key, offer: 99, step, at: offered_at, data, payload };
    let t = entries[insert_index - 1].t;
    entries.insert(insert_index, Entry::at(t, what));
    true
}

/// Removes all entries about the first published delivery, except for the publish response.
fn lose(entries: &mut Vec<Entry>) -> bool {
    let published = entries.iter().find_map(|entry| match &entry.what {
        Event::Published { status: 201, key: Some(key), .. } => Some(key.clone()),
        _ => None,
    });
    let Some(key) = published else { return false };
    entries.retain(|entry| matches!(entry.what, Event::Published { .. }) || entry.what.key() != Some(&key));
    true
}
