//! Keeps unconfirmed acks so that they can be resent in the next hello.

use super::hello::Ack;
use super::message::{Confirm, Refusal, ServerMessage};

/// Capacity of an [`Outbox`]. This is the most acks that one hello may contain.
pub const OUTBOX_MAX: usize = 256;

/// The outbox is full. Stop showing engagements until an ack is confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("outbox is full: {OUTBOX_MAX} acks are unconfirmed; hint: connect so that the server can confirm them")]
pub struct OutboxFull;

/// Unconfirmed acks, oldest first: at most one per delivery and [`OUTBOX_MAX`] in total.
///
/// The server commits the acks in a hello before it makes any offer (guarantee G9). Resending them there prevents a
/// lost ack from causing a repeat. The outbox is held in memory, so a client that must survive a restart has to persist
/// its acks itself.
#[derive(Clone, Debug, Default)]
pub struct Outbox {
    acks: Vec<Ack>,
}

impl Outbox {
    /// Stores an ack until the server responds to it.
    ///
    /// Acks for the same delivery are merged. The result has the highest step and the most recent data. An ack for a
    /// lower step is ignored.
    ///
    /// # Errors
    /// Returns [`OutboxFull`] if the outbox is full. The ack is not stored.
    pub fn keep(&mut self, ack: Ack) -> Result<(), OutboxFull> {
        if let Some(stored) = self.acks.iter_mut().find(|stored| stored.id == ack.id && stored.window == ack.window) {
            if ack.step >= stored.step {
                let data = ack.data.clone().or_else(|| stored.data.take());
                *stored = Ack { data, ..ack };
            }
            return Ok(());
        }
        if self.acks.len() == OUTBOX_MAX {
            return Err(OutboxFull);
        }
        self.acks.push(ack);
        Ok(())
    }

    /// Removes the acks that `message` confirms or permanently rejects, including those in a welcome.
    ///
    /// Other messages are ignored, so every server message can be passed in.
    pub fn answered(&mut self, message: &ServerMessage) {
        match message {
            ServerMessage::Confirm(confirm) => self.confirmed(confirm),
            ServerMessage::Error(rejection) => self.handle_rejection(rejection),
            ServerMessage::Welcome(welcome) => welcome.acks.iter().for_each(|response| self.answered(response)),
            _ => {}
        }
    }

    /// Returns the acks to include in the next hello.
    ///
    /// The hello must fit into one frame (`limits.max_frame`, 64 KiB by default). Send any acks that do not fit as
    /// separate messages afterwards.
    #[must_use]
    pub fn unconfirmed(&self) -> &[Ack] {
        &self.acks
    }

    fn confirmed(&mut self, confirm: &Confirm) {
        self.acks.retain(|ack| ack.id != confirm.id || ack.window != confirm.window || (ack.step > confirm.step && !confirm.is_settled()));
    }

    /// Drops the rejected ack unless it can be retried.
    fn handle_rejection(&mut self, rejection: &Refusal) {
        if !rejection.retry {
            self.acks.retain(|ack| rejection.id.as_ref() != Some(&ack.id) || rejection.window.as_ref() != Some(&ack.window));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn confirm(id: &str, step: u32, state: &str) -> ServerMessage {
        let (id, window, state) = (id.to_owned(), "w".to_owned(), state.to_owned());
        ServerMessage::Confirm(Confirm { id, window, step, steps: 3, state, yours: true, at: 1, reference: None })
    }

    #[test]
    fn ack_is_kept_until_its_step_is_confirmed() {
        let mut outbox = Outbox::default();
        outbox.keep(Ack::new("tour", "w", 1)).expect("the outbox has capacity");
        outbox.keep(Ack::new("tour", "w", 2)).expect("the outbox has capacity");
        outbox.answered(&confirm("tour", 1, "in_progress"));
        assert_eq!(outbox.unconfirmed(), [Ack::new("tour", "w", 2)]);
        outbox.answered(&confirm("tour", 2, "in_progress"));
        assert!(outbox.unconfirmed().is_empty());
    }

    #[test]
    fn settled_delivery_drops_its_ack() {
        let mut outbox = Outbox::default();
        outbox.keep(Ack::new("tour", "w", 3)).expect("the outbox has capacity");
        outbox.answered(&confirm("tour", 1, "withdrawn"));
        assert!(outbox.unconfirmed().is_empty());
    }

    #[test]
    fn merged_acks_keep_their_data() {
        let mut outbox = Outbox::default();
        outbox.keep(Ack { data: Some(json!({"q1": 9})), ..Ack::new("nps", "w", 1) }).expect("the outbox has capacity");
        outbox.keep(Ack::new("nps", "w", 2)).expect("the outbox has capacity");
        outbox.keep(Ack::new("nps", "w", 1)).expect("the outbox has capacity");
        assert_eq!(outbox.unconfirmed(), [Ack { data: Some(json!({"q1": 9})), ..Ack::new("nps", "w", 2) }]);
    }

    #[test]
    fn rejected_ack_is_kept_only_if_retryable() {
        let mut outbox = Outbox::default();
        outbox.keep(Ack::new("nps", "w", 0)).expect("the outbox has capacity");
        let rejection = |retry| Refusal {
            code: "unavailable".to_owned(),
            message: String::new(),
            retry,
            reference: None,
            id: Some("nps".to_owned()),
            window: Some("w".to_owned()),
        };
        outbox.answered(&ServerMessage::Error(rejection(true)));
        assert_eq!(outbox.unconfirmed().len(), 1);
        outbox.answered(&ServerMessage::Error(rejection(false)));
        assert!(outbox.unconfirmed().is_empty());
    }

    #[test]
    fn full_outbox_rejects_new_keys() {
        let mut outbox = Outbox::default();
        for n in 0..OUTBOX_MAX {
            outbox.keep(Ack::new(n.to_string(), "w", 0)).expect("the outbox has capacity");
        }
        assert_eq!(outbox.keep(Ack::new("one more", "w", 0)), Err(OutboxFull));
        assert_eq!(outbox.keep(Ack::new("0", "w", 1)), Ok(()));
    }
}
