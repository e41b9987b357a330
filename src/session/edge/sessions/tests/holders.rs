//! Tests that the client and a real ledger agree about a holder, however slowly commands commit.

use super::*;
use crate::ledger::model::engagement::Engagement;

const SNOOZE_MS: u64 = 1_000;

/// A node whose commands wait until the test commits them. The user has one delivery.
struct SlowNode {
    node: TestNode,
    at: LedgerTime,
}

impl SlowNode {
    fn new(limits: Limits) -> SlowNode {
        tokio::time::pause();
        let node = TestNode::with(FakeLedger::new(|_| None), limits);
        let at = LedgerTime(1);
        let survey = Engagement { snooze: Some(Millis(SNOOZE_MS)), ..Engagement::new(engagement("a"), Payload("1".into())) };
        node.ledger.readable.apply(Command::take_over(Settings::default()), at);
        node.ledger.readable.apply(Command::Publish { user: user("u1"), engagement: Arc::new(survey) }, at);
        SlowNode { node, at }
    }

    async fn connect_holder(&self) -> (Arc<FakeOutbox>, Arc<SessionHandle>) {
        let (outbox, handle) = self.node.connect(attach("phone", 1));
        self.commit_until("the offer arrives", || outbox.kinds() == ["welcome", "offer", "caught_up"]).await;
        (outbox, handle)
    }

    /// Starts term 2, without notifying the edge.
    fn take_over(&self) {
        self.node.registry.disowned(SHARD);
        self.node.ledger.readable.apply(Command::take_over(Settings::default()), self.at);
        self.node.registry.owned(SHARD, 2);
    }

    /// Commits the oldest waiting command, if there is one.
    fn commit(&self) {
        let ledger = &self.node.ledger;
        let commands = ledger.commands();
        if let Some(command) = commands.get(commands.len() - ledger.held_count()) {
            ledger.release(Ok(ledger.readable.apply(command.clone(), self.at)));
        }
    }

    async fn commit_until(&self, what: &str, condition: impl Fn() -> bool) {
        until(what, || {
            self.commit();
            condition()
        })
        .await;
    }

    fn is_held(&self) -> bool {
        let deliveries = self.node.ledger.readable.ledger().deliveries(&user("u1"), 0, 1);
        deliveries[0].open.as_ref().is_some_and(|open| open.holders == [device("phone")])
    }
}

#[actix_web::test]
async fn delivery_returns_after_an_attach_that_outlasts_the_lease() {
    let slow = SlowNode::new(Limits::default());
    let (outbox, _) = slow.connect_holder().await;
    slow.take_over();
    slow.node.owners.set_lease_left(Duration::from_secs(3));
    slow.node.owners.set(Some(owner(ME, 2)));
    until("the lease expires", || outbox.kinds()[3..] == ["withdraw"]).await;
    assert_eq!(slow.node.attaches()[1].open.len(), 1);

    slow.commit_until("the delivery returns", || outbox.kinds()[3..] == ["withdraw", "offer"]).await;
    assert!(slow.is_held());
}

#[actix_web::test]
async fn delivery_returns_after_an_attach_that_outlasts_its_snooze() {
    let mut slow = SlowNode::new(Limits::default());
    let (outbox, handle) = slow.connect_holder().await;
    slow.take_over();
    let key = Key { id: engagement("a"), window: window(outbox.messages()[1]["window"].as_str().unwrap()) };
    assert!(handle.submit(vec![DeviceMessage::dismiss(key, None).into()]).is_empty());
    slow.node.owners.set(Some(owner(ME, 2)));
    until("the dismiss and the attach are proposed", || slow.node.ledger.held_count() == 2).await;
    slow.commit();

    slow.at = slow.at.plus(Millis(SNOOZE_MS));
    slow.commit_until("the delivery returns", || outbox.kinds()[3..] == ["confirm", "offer"]).await;
    assert!(slow.is_held());
}

#[actix_web::test]
async fn connection_that_attached_in_an_unknown_term_is_detached() {
    let slow = SlowNode::new(Limits::default());
    slow.take_over();
    let (_, handle) = slow.node.connect(attach("phone", 1));
    slow.commit_until("the device holds the delivery", || slow.is_held()).await;

    slow.node.owners.set(Some(owner(ME, 2)));
    slow.node.sessions.close(&handle, Departure::Closed);
    slow.commit_until("the delivery is released", || !slow.is_held()).await;
}

#[actix_web::test]
async fn connection_whose_repeated_hello_found_a_full_queue_is_detached() {
    let slow = SlowNode::new(Limits { user_in_flight_max: 1, user_queue_max: 1, ..Limits::default() });
    let mailbox_is_empty = || slow.node.registry.has_empty_mailbox(&user("u1"));
    let (outbox, handle) = slow.node.connect(attach("phone", 1));
    until("the hello is in flight", mailbox_is_empty).await;
    send_ack(&handle, "b");
    until("the ack fills the queue", mailbox_is_empty).await;
    handle.renew((Tags::default(), 7));
    until("the connection ends", || outbox.close_code().is_some()).await;
    slow.node.sessions.close(&handle, Departure::Lost);

    let is_holding = || slow.node.ledger.readable.ledger().user(&user("u1")).unwrap().devices[0].lease_until.is_some();
    slow.commit_until("the lease starts", is_holding).await;
}
