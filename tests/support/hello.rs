//! A builder for hello messages.

use serde_json::{Value, json};

use super::device::{Device, SUBPROTOCOL};
use super::node::{Address, Node};
use super::token;

/// The first message that a device sends.
#[derive(Clone)]
pub struct Hello(Value);

impl Hello {
    /// Creates the hello of a visible device with a valid token.
    pub fn new(user: &str, device: &str) -> Hello {
        Hello(json!({"type": "hello", "token": token::token(user), "device": device}))
    }

    pub fn hidden(self) -> Hello {
        self.with("visible", json!(false))
    }

    /// Makes the client report use, and sets the time since its last use.
    pub fn idle_ms(self, idle_ms: u64) -> Hello {
        self.with("idle_ms", json!(idle_ms))
    }

    /// Limits the number of unsettled offers.
    pub fn max_in_flight(self, count: u32) -> Hello {
        self.with("max_in_flight", json!(count))
    }

    /// Adds unconfirmed acks, which the server applies before it sends any offer.
    pub fn acks(self, acks: &[Value]) -> Hello {
        self.with("acks", json!(acks))
    }

    /// Lists the offers that are already on screen.
    pub fn open(self, offers: &[&Value]) -> Hello {
        let keys: Vec<Value> = offers.iter().map(|offer| json!({"id": offer["id"], "window": offer["window"]})).collect();
        self.with("open", json!(keys))
    }

    /// Sets any field.
    pub fn with(mut self, field: &str, value: Value) -> Hello {
        self.0[field] = value;
        self
    }

    pub fn message(&self) -> &Value {
        &self.0
    }

    /// Opens a connection, sends the hello and reads the welcome.
    pub async fn connect(&self, node: &Node) -> Device {
        self.connect_to(&node.address_of()).await
    }

    /// Like [`Hello::connect`], for an address.
    pub async fn connect_to(&self, address: &Address) -> Device {
        let opened = Device::try_open(address, &[("Sec-WebSocket-Protocol", SUBPROTOCOL)]).await;
        let mut device = opened.expect("the upgrade is accepted");
        device.send(&self.0).await;
        device.welcome = device.expect("welcome").await;
        device
    }
}
