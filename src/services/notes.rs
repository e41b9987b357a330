//! Reads and writes JSON values that the whole cluster shares. Each is a note in shard 0.

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, ShardId};
use crate::ledger::storage::notes::NoteReply;
use crate::ledger::{Command, Ledger, Reply};

const SHARD: ShardId = ShardId(0);

/// Returns a note's revision and value. A missing note has revision 0 and the default value.
pub(crate) async fn read<T: DeserializeOwned + Default>(read: &dyn Read, name: &str) -> Result<(u64, T), ReadError> {
    let notes = read.feed_state(SHARD).await?.notes;
    let Some((_, note)) = notes.into_iter().find(|(own, _)| own.as_str() == name) else { return Ok(Default::default()) };
    Ok((note.revision, serde_json::from_slice(&note.text.0).map_err(|_| ReadError)?))
}

/// Replaces or deletes a note if its revision is still `seen`.
pub(crate) async fn write(users: &dyn Users, name: &'static str, seen: u64, value: Option<Value>) -> Result<NoteReply, CallError> {
    let text = value.map(|value| Payload(value.to_string().into()));
    let command = Command::Note { name: NoteName::parse(name).expect("the name is valid"), seen, text };
    match users.call_shard(SHARD, command).await?.reply {
        Reply::Note(reply) => Ok(reply),
        _ => Err(CallError::Unknown),
    }
}

/// Returns the command that replaces a note in a ledger that is not running, or `None` if another shard has the notes.
pub(crate) fn overwrite(shard: ShardId, ledger: &Ledger, name: &'static str, value: &Value) -> Option<Command> {
    let name = NoteName::parse(name).expect("the name is valid");
    let seen = ledger.feed_state().notes.iter().find(|(own, _)| *own == name).map_or(0, |(_, note)| note.revision);
    (shard == SHARD).then(|| Command::Note { name, seen, text: Some(Payload(value.to_string().into())) })
}
