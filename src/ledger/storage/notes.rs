//! Small texts that the shell has replicated: what they say is the shell's business. A change names the revision that it was made of, so that of two at once one is told so.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::NoteName;

/// Most notes of a shard.
pub const NOTES_MAX: usize = 64;

/// A note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// No other text of this shard's notes ever had it.
    pub revision: u64,
    pub text: Payload,
}

/// All of them, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notes {
    last_revision: u64,
    by_name: BTreeMap<NoteName, Note>,
}

/// What became of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoteReply {
    /// It has this revision now.
    Written(u64),
    /// It was another one than that which the change was made of; nothing changed. 0: there is none.
    Another(u64),
    /// There are as many as may be.
    Full,
}

impl Notes {
    /// Writes or takes away a note, if it still has the revision `seen`. 0: there was none.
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

    /// Gives notes other texts; none: a note stays as it is.
    pub(crate) fn reword(&mut self, new_text: impl Fn(&NoteName, &Payload) -> Option<Payload>) {
        for (name, note) in &mut self.by_name {
            if let Some(text) = new_text(name, &note.text) {
                self.last_revision += 1;
                *note = Note { revision: self.last_revision, text };
            }
        }
    }

    /// Each with its name.
    pub fn iter(&self) -> impl Iterator<Item = (&NoteName, &Note)> {
        self.by_name.iter()
    }
}
