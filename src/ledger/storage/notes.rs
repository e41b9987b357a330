//! Notes: small replicated values that other modules store in a shard, such as webhook definitions.
//!
//! The ledger does not interpret them. A write is a compare-and-swap on the note's revision.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ledger::model::Payload;
use crate::ledger::model::ids::NoteName;

/// Maximum number of notes in a shard.
pub(crate) const NOTES_MAX: usize = 64;

/// An opaque value with its revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// Unique among all writes to this shard's notes.
    pub revision: u64,
    pub text: Payload,
}

/// A shard's notes, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Notes {
    last_revision: u64,
    by_name: BTreeMap<NoteName, Note>,
}

/// The result of writing a note.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoteReply {
    /// The write succeeded and has this revision.
    Written(u64),
    /// The write was rejected because the note has this other revision. 0 means that the note does not exist.
    Another(u64),
    /// The limit on notes was reached.
    Full,
}

impl Notes {
    /// Writes or deletes a note if its revision is still `seen`. Pass 0 for a note that does not exist yet.
    pub(crate) fn write(&mut self, name: NoteName, seen: u64, text: Option<Payload>) -> NoteReply {
        let revision = self.by_name.get(&name).map_or(0, |note| note.revision);
        if revision != seen {
            return NoteReply::Another(revision);
        }
        if revision == 0 && self.by_name.len() >= NOTES_MAX {
            return NoteReply::Full;
        }
        self.last_revision += 1;
        match text {
            Some(text) => drop(self.by_name.insert(name, Note { revision: self.last_revision, text })),
            None => drop(self.by_name.remove(&name)),
        }
        NoteReply::Written(self.last_revision)
    }

    /// Replaces the text of each note for which `new_text` returns a value.
    pub(crate) fn rewrite(&mut self, new_text: impl Fn(&NoteName, &Payload) -> Option<Payload>) {
        for (name, note) in &mut self.by_name {
            if let Some(text) = new_text(name, &note.text) {
                self.last_revision += 1;
                *note = Note { revision: self.last_revision, text };
            }
        }
    }

    /// Iterates over the notes with their names.
    pub fn iter(&self) -> impl Iterator<Item = (&NoteName, &Note)> {
        self.by_name.iter()
    }
}
