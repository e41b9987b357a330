//! Encodes each payload once in a list of commands, such as a log entry of a bulk publish.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Command, Payload};

/// The publishes of a list whose payloads were removed, because an earlier one has the same payload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeats(Arc<[Repeat]>);

/// Two positions in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Repeat {
    original: usize,
    copy: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a repeated payload refers to a command that is not a publish")]
pub struct InvalidRepeat;

impl Repeats {
    /// Removes the repeated payloads from `commands`. Returns `None` if there are none.
    pub(crate) fn extract(commands: &mut [Command]) -> Option<Repeats> {
        let mut originals = BTreeMap::new();
        let repeat_of = |(copy, command)| {
            let original = *originals.entry(published_payload(command)?).or_insert(copy);
            (original < copy).then_some(Repeat { original, copy })
        };
        let repeats: Vec<Repeat> = commands.iter().enumerate().filter_map(repeat_of).collect();
        for repeat in &repeats {
            set_payload(&mut commands[repeat.copy], Bytes::new());
        }
        (!repeats.is_empty()).then(|| Repeats(repeats.into()))
    }

    /// Puts the payloads back.
    pub fn restore(&self, commands: &mut [Command]) -> Result<(), InvalidRepeat> {
        for repeat in self.0.iter() {
            let payload = commands.get(repeat.original).and_then(published_payload).ok_or(InvalidRepeat)?.clone();
            commands.get_mut(repeat.copy).and_then(|command| set_payload(command, payload)).ok_or(InvalidRepeat)?;
        }
        Ok(())
    }
}

/// Returns the payload of a publish.
pub(crate) fn published_payload(command: &Command) -> Option<&Bytes> {
    if let Command::Publish { engagement, .. } = command { Some(&engagement.payload.0) } else { None }
}

/// Returns `None` if the command is not a publish.
fn set_payload(command: &mut Command, payload: Bytes) -> Option<()> {
    let Command::Publish { engagement, .. } = command else { return None };
    Arc::make_mut(engagement).payload = Payload(payload);
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::{Engagement, EngagementId, UserId};

    fn publish(id: &str, payload: &'static str) -> Command {
        let engagement = Engagement::new(EngagementId::parse(id).unwrap(), Payload(payload.into()));
        Command::Publish { user: UserId::parse("ann").unwrap(), engagement: Arc::new(engagement) }
    }

    #[test]
    fn repeated_payloads_are_removed_and_restored() {
        let whole = [publish("a", "1"), Command::Advance, publish("b", "2"), publish("c", "1"), publish("b", "2")];
        let mut commands = whole.clone();
        assert_eq!(Repeats::extract(&mut commands[..3]), None);
        let repeats = Repeats::extract(&mut commands).unwrap();
        assert_eq!(commands[3..], [publish("c", ""), publish("b", "")]);
        assert_eq!(postcard::to_vec(&repeats).unwrap(), [2, 0, 3, 2, 4], "the encoding is stored in logs");
        repeats.restore(&mut commands).unwrap();
        assert_eq!(commands, whole);
    }

    #[test]
    fn invalid_positions_are_rejected() {
        for (original, copy) in [(0, 1), (1, 0), (0, 2), (2, 0)] {
            let repeats = Repeats([Repeat { original, copy }].into());
            assert_eq!(repeats.restore(&mut [publish("a", "1"), Command::Advance]), Err(InvalidRepeat));
        }
    }
}
