//! Device state for `engage connect`: open offers and unconfirmed acks. Both are sent in the next hello.

use crate::client::{Ack, ClientMessage, Connection, Credential, Hello, Key, Left, Offer, Outbox, ServerMessage};

/// How the device handles offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum OfferPolicy {
    /// Leaves offers open without acking them.
    Hold,
    /// Acks all remaining steps and marks notices as seen.
    Ack,
}

/// One device of a user.
pub(in crate::cli) struct Device {
    /// The hello, without a token. `open` lists the offers on the screen.
    pub(in crate::cli) hello: Hello,
    pub(in crate::cli) outbox: Outbox,
    /// `None` while disconnected.
    pub(in crate::cli) connection: Option<Connection>,
    policy: OfferPolicy,
}

impl Device {
    pub(in crate::cli) fn new(name: &str, policy: OfferPolicy) -> Device {
        let client = Some(format!("engage-cli/{}", env!("CARGO_PKG_VERSION")));
        let hello = Hello { device: name.to_owned(), client, ..Hello::default() };
        Device { hello, outbox: Outbox::default(), connection: None, policy }
    }

    /// Builds the hello for the next connection.
    pub(in crate::cli) fn next_hello(&self, token: String) -> Hello {
        Hello { token: Some(Credential::new(token)), acks: self.outbox.unconfirmed().to_vec(), ..self.hello.clone() }
    }

    /// Handles a server message and sends any replies.
    pub(in crate::cli) async fn react(&mut self, message: &ServerMessage) -> Result<(), Left> {
        let replies = self.handle(message);
        match &mut self.connection {
            Some(connection) if !replies.is_empty() => connection.send_all(&replies).await,
            _ => Ok(()),
        }
    }

    /// Updates the state for a server message and returns the replies.
    fn handle(&mut self, message: &ServerMessage) -> Vec<ClientMessage> {
        self.outbox.answered(message);
        match message {
            ServerMessage::Welcome(welcome) => {
                for response in &welcome.acks {
                    self.handle(response);
                }
                Vec::new()
            }
            ServerMessage::Offer(offer) => self.offered(offer),
            ServerMessage::Confirm(confirm) if confirm.is_settled() => self.remove_open(&confirm.id, &confirm.window),
            ServerMessage::Withdraw(withdraw) => self.remove_open(&withdraw.id, &withdraw.window),
            ServerMessage::Notice(notice) if self.policy == OfferPolicy::Ack => vec![ClientMessage::Seen { id: notice.id.clone() }],
            _ => Vec::new(),
        }
    }

    fn offered(&mut self, offer: &Offer) -> Vec<ClientMessage> {
        let key = Key { id: offer.id.clone(), window: offer.window.clone() };
        if !self.hello.open.contains(&key) {
            self.hello.open.push(key);
        }
        if self.policy == OfferPolicy::Hold {
            return Vec::new();
        }
        let acks: Vec<Ack> = (offer.step..=offer.steps).map(|step| Ack::new(&offer.id, &offer.window, step)).collect();
        // An ack that does not fit in the outbox is not sent. The server will repeat the offer.
        acks.into_iter().filter(|ack| self.outbox.keep(ack.clone()).is_ok()).map(ClientMessage::Ack).collect()
    }

    fn remove_open(&mut self, id: &str, window: &str) -> Vec<ClientMessage> {
        self.hello.open.retain(|key| key.id != id || key.window != window);
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Received;
    use crate::client::message::parse_frame;

    fn message(json: &str) -> ServerMessage {
        let Received { message, .. } = parse_frame(json).expect("the frame is valid").remove(0);
        message
    }

    fn offer(step: u32) -> ServerMessage {
        message(&format!(
            r#"{{"type":"offer","id":"tour","window":"w","scope":"user","offer":1,"step":{step},"steps":3,"settle_on":"completed","data":null,"payload":{{}},"priority":0,"expires_in_ms":9,"at":1}}"#
        ))
    }

    fn confirm(step: u32, state: &str) -> ServerMessage {
        message(&format!(r#"{{"type":"confirm","id":"tour","window":"w","step":{step},"steps":3,"state":"{state}","yours":true,"at":1}}"#))
    }

    #[test]
    fn offer_is_acked_from_its_current_step() {
        let mut device = Device::new("phone", OfferPolicy::Ack);
        let steps: Vec<u32> = device
            .handle(&offer(2))
            .iter()
            .map(|response| match response {
                ClientMessage::Ack(ack) => ack.step,
                other => panic!("expected an ack, got {other:?}"),
            })
            .collect();
        assert_eq!(steps, [2, 3]);
    }

    #[test]
    fn unconfirmed_acks_go_into_the_next_hello() {
        let mut device = Device::new("phone", OfferPolicy::Ack);
        device.handle(&offer(1));
        device.handle(&confirm(2, "in_progress"));
        let hello = device.next_hello("t".to_owned());
        assert_eq!(hello.acks, [Ack::new("tour", "w", 3)]);
        assert_eq!(hello.open.len(), 1);
        device.handle(&confirm(3, "completed"));
        let hello = device.next_hello("t".to_owned());
        assert!(hello.acks.is_empty() && hello.open.is_empty());
    }

    #[test]
    fn unacked_offer_stays_open_until_withdrawn() {
        let mut device = Device::new("phone", OfferPolicy::Hold);
        assert!(device.handle(&offer(1)).is_empty());
        assert_eq!(device.hello.open.len(), 1);
        device.handle(&message(r#"{"type":"withdraw","id":"tour","window":"w","reason":"moved","at":2}"#));
        assert!(device.hello.open.is_empty());
    }
}
