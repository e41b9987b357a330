//! One connection of a load client. Records and handles messages until the connection ends.

use std::time::{Duration, Instant};

use engage::util::clock;
use rand::RngExt;
use serde_json::{Value, json};

use super::client::{Client, OnScreen, Pending};
use super::{is_set, key_of};
use crate::support::device::{Device, Event as DeviceEvent};
use engage::tools::history::record::{Event, Key, Leave, Session, Window, is_settled};

/// How often an idle client wakes up.
const TICK: Duration = Duration::from_millis(500);

/// How long an erratic client stays connected.
const STAY_MS: std::ops::Range<u64> = 1_000..12_000;

/// How long a client that was hidden stays visible before it leaves. A withdraw may still be in flight to it, and the
/// checker can only verify G5 if the client reads that withdraw.
const AFTER_HIDING: Duration = Duration::from_millis(super::REQUEST_TIMEOUT_MS);

/// How long a client keeps reading after it has stopped sending.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// A client sends a ping after this much silence, and drops the connection after [`DEAD_AFTER`].
const PING_AFTER: Duration = Duration::from_secs(4);
const DEAD_AFTER: Duration = Duration::from_secs(12);

/// Caps the reconnect delay that the server requests, to keep tests short.
const RECONNECT_DELAY_MAX_MS: u64 = 2_000;

/// Whether to keep the connection open.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Next {
    Continue,
    Close,
}

pub(super) struct Connection<'a> {
    client: &'a mut Client,
    device: Device,
    session: Session,
    is_visible: bool,
    /// When an erratic client starts to leave.
    stays_until: Instant,
    /// A client that was hidden stays at least until then. See [`AFTER_HIDING`].
    visible_until: Instant,
    /// The reconnect delay that the server requested.
    reconnect_delay: Duration,
    last_received_at: Instant,
    last_ping_at: Instant,
}

impl<'a> Connection<'a> {
    pub(super) fn new(client: &'a mut Client, device: Device, session: Session) -> Connection<'a> {
        let now = clock::monotonic();
        let stays_until = now + Duration::from_millis(client.rng.random_range(STAY_MS));
        Connection {
            client,
            device,
            session,
            is_visible: true,
            stays_until,
            visible_until: now,
            reconnect_delay: Duration::ZERO,
            last_received_at: now,
            last_ping_at: now,
        }
    }

    /// Handles messages until either side ends the connection. Returns the reconnect delay.
    pub(super) async fn run(mut self) -> Duration {
        loop {
            let event = tokio::time::timeout(TICK, self.device.next_without_deadline()).await;
            let next = match event {
                Ok(DeviceEvent::Message(message)) => {
                    self.last_received_at = clock::monotonic();
                    self.handle(&message).await
                }
                Ok(DeviceEvent::Closed(code)) => return self.ended(Some(code)),
                Ok(DeviceEvent::Broken) => return self.ended(None),
                Err(_) => self.check_liveness().await,
            };
            if next == Next::Close || self.on_tick().await == Next::Close {
                let code = self.drain().await;
                return self.ended(code);
            }
            let now = clock::monotonic();
            let wants_to_leave = self.client.is_erratic() && now > self.stays_until && self.is_visible && now > self.visible_until;
            if wants_to_leave || is_set(&self.client.shared.signals.disconnect) {
                self.leave().await;
                return Duration::ZERO;
            }
        }
    }

    /// Pings a silent server, and gives up on the connection if it stays silent.
    async fn check_liveness(&mut self) -> Next {
        let now = clock::monotonic();
        if now - self.last_received_at > DEAD_AFTER {
            return Next::Close;
        }
        if now - self.last_received_at.max(self.last_ping_at) > PING_AFTER {
            self.last_ping_at = now;
            return self.send(&json!({"type": "ping"})).await;
        }
        Next::Continue
    }

    fn ended(self, code: Option<u16>) -> Duration {
        self.record(Event::Ended { session: self.session, code });
        self.reconnect_delay
    }

    /// Ends the connection. After a clean close, messages in flight are still recorded.
    async fn leave(&mut self) {
        let leave = if self.client.chance(0.3) { Leave::Lost } else { Leave::Closed };
        self.record(Event::End { session: self.session, leave });
        if leave == Leave::Closed {
            self.device.start_close().await;
            self.drain().await;
        }
    }

    /// Records the remaining messages without acting on them. Returns the close code, if any.
    async fn drain(&mut self) -> Option<u16> {
        while let Ok(event) = tokio::time::timeout(DRAIN_TIMEOUT, self.device.next_without_deadline()).await {
            let message = match event {
                DeviceEvent::Message(message) => message,
                DeviceEvent::Closed(code) => return Some(code),
                DeviceEvent::Broken => return None,
            };
            match message["type"].as_str() {
                Some("withdraw") => self.on_withdraw(&message),
                Some("confirm") => self.on_confirm(&message),
                // A late welcome confirms the hello's acks, which the checker needs before the offers that follow.
                Some("welcome") => {
                    let replies = message["acks"].as_array().into_iter().flatten();
                    replies.filter(|reply| reply["type"] == "confirm").for_each(|confirm| self.on_confirm(confirm));
                }
                Some("offer") => self.record(offer_of(self.session, &self.client.user, &message)),
                _ => {}
            }
        }
        None
    }

    async fn handle(&mut self, message: &Value) -> Next {
        let session = self.session;
        match message["type"].as_str() {
            Some("welcome") => self.on_welcome(message).await,
            Some("offer") => {
                self.record(offer_of(session, &self.client.user, message));
                let (step, steps) = (number(message, "step"), number(message, "steps"));
                self.client.screen.insert(key_of(&self.client.user, message), OnScreen { step, steps });
                if self.client.is_erratic() && self.client.chance(0.1) {
                    return Next::Continue;
                }
                self.act(&key_of(&self.client.user, message)).await
            }
            Some("caught_up") => {
                self.record(Event::CaughtUp { session });
                Next::Continue
            }
            Some("withdraw") => {
                self.on_withdraw(message);
                Next::Continue
            }
            Some("progress") => {
                let (key, step) = (key_of(&self.client.user, message), number(message, "step"));
                self.client.screen.entry(key).and_modify(|shown| shown.step = shown.step.max(step + 1));
                Next::Continue
            }
            Some("confirm") => {
                self.on_confirm(message);
                let key = key_of(&self.client.user, message);
                if self.client.screen.contains_key(&key) { self.act(&key).await } else { Next::Continue }
            }
            Some("error") => {
                self.on_error(message);
                Next::Continue
            }
            Some("bye") => {
                self.reconnect_delay = Duration::from_millis(message["after_ms"].as_u64().unwrap_or(0).min(RECONNECT_DELAY_MAX_MS));
                Next::Continue
            }
            _ => Next::Continue,
        }
    }

    async fn on_welcome(&mut self, message: &Value) -> Next {
        self.client.attempts = 0;
        self.record(Event::Welcome { session: self.session, window: Some(window_of(&message["window"])) });
        for reply in message["acks"].as_array().into_iter().flatten() {
            match reply["type"].as_str() {
                Some("confirm") => self.on_confirm(reply),
                _ => self.on_error(reply),
            }
        }
        // Continue the deliveries that are still on screen.
        let on_screen: Vec<Key> = self.client.screen.keys().cloned().collect();
        for key in on_screen {
            if !self.is_pending(&key) && self.act(&key).await == Next::Close {
                return Next::Close;
            }
        }
        Next::Continue
    }

    /// Toggles visibility at random and resends rejected acks. A steady client also resumes any ignored offers.
    async fn on_tick(&mut self) -> Next {
        let is_erratic = self.client.is_erratic();
        let may_hide = is_erratic && clock::monotonic() < self.stays_until;
        let wants_visible = if may_hide && self.client.chance(0.08) { !self.is_visible } else { self.is_visible || !may_hide };
        if wants_visible != self.is_visible {
            self.visible_until = clock::monotonic() + AFTER_HIDING;
            self.is_visible = wants_visible;
            self.record(Event::Visible { session: self.session, visible: wants_visible });
            if self.send(&json!({"type": "visible", "visible": wants_visible})).await == Next::Close {
                return Next::Close;
            }
        }
        let retries: Vec<Key> =
            self.client.pending.iter().filter(|pending| pending.needs_retry).map(|pending| pending.key.clone()).collect();
        self.client.pending.retain(|pending| !pending.needs_retry);
        let mut to_do = retries;
        if !is_erratic {
            to_do.extend(self.client.screen.keys().filter(|key| !self.is_pending(key)).cloned());
        }
        for key in to_do {
            if self.act(&key).await == Next::Close {
                return Next::Close;
            }
        }
        Next::Continue
    }

    /// Returns whether an ack for `key` is awaiting its reply on this connection.
    fn is_pending(&self, key: &Key) -> bool {
        self.client.pending.iter().any(|pending| pending.key == *key && pending.session == self.session)
    }

    /// Acks the next step of a delivery on screen, or occasionally dismisses it.
    async fn act(&mut self, key: &Key) -> Next {
        let shown = self.client.screen.get(key).cloned();
        let Some(step) = shown.and_then(|shown| self.client.due_step(&shown)) else { return Next::Continue };
        let reference = self.client.reference();
        let is_dismissed = self.client.is_erratic() && self.client.chance(0.05);
        let (step, data) = if is_dismissed { (None, Value::Null) } else { (Some(step), json!({"step": step})) };
        self.client.pending.retain(|earlier| earlier.key != *key);
        self.client.pending.push(Pending { key: key.clone(), step, reference, session: self.session, needs_retry: false });
        self.record(Event::Ack {
            session: self.session,
            key: key.clone(),
            step,
            data: data.clone(),
            reference: Some(reference),
            data_step: 0,
        });
        let mut message = json!({"type": "ack", "id": key.id, "window": key.window, "ref": reference});
        match step {
            Some(step) => (message["step"], message["data"]) = (json!(step), data),
            None => message["type"] = json!("dismiss"),
        }
        self.send(&message).await
    }

    async fn send(&mut self, message: &Value) -> Next {
        match tokio::time::timeout(Duration::from_secs(5), self.device.try_send(message)).await {
            Ok(Ok(())) => Next::Continue,
            // Treat a failed or blocked write as a dead connection.
            _ => Next::Close,
        }
    }

    fn on_withdraw(&mut self, message: &Value) {
        let key = key_of(&self.client.user, message);
        self.client.screen.remove(&key);
        let reason = message["reason"].as_str().unwrap_or_default().to_owned();
        self.record(Event::Withdraw { session: self.session, key, reason, at: number(message, "at") });
    }

    fn on_confirm(&mut self, message: &Value) {
        let key = key_of(&self.client.user, message);
        let state = message["state"].as_str().unwrap_or_else(|| panic!("no state in {message}")).to_owned();
        let (step, at, reference) = (number(message, "step"), number(message, "at"), message["ref"].as_i64());
        let is_over = is_settled(&state);
        self.client.pending.retain(|pending| pending.key != key || (!is_over && pending.step.is_none_or(|waits| waits > step)));
        if is_over {
            self.client.screen.remove(&key);
        } else if let Some(shown) = self.client.screen.get_mut(&key) {
            shown.step = shown.step.max(step + 1);
        }
        let yours = message["yours"].as_bool().unwrap_or_else(|| panic!("no yours in {message}"));
        self.record(Event::Confirm { session: self.session, key, step, state, yours, at, reference, stored: None });
    }

    fn on_error(&mut self, message: &Value) {
        let (retry, reference) = (message["retry"] == true, message["ref"].as_i64());
        let code = message["code"].as_str().unwrap_or_else(|| panic!("no code in {message}")).to_owned();
        let is_referenced = |pending: &Pending| {
            Some(pending.reference) == reference
                || (message["id"] == pending.key.id.as_str() && message["window"] == pending.key.window.as_str())
        };
        if retry {
            self.client.pending.iter_mut().filter(|pending| is_referenced(pending)).for_each(|pending| pending.needs_retry = true);
        } else {
            self.client.pending.retain(|pending| !is_referenced(pending));
        }
        self.record(Event::Error { session: self.session, code, retry, reference });
    }

    fn record(&self, what: Event) {
        self.client.shared.history.note(what);
    }
}

fn offer_of(session: Session, user: &str, message: &Value) -> Event {
    Event::Offer {
        session,
        key: key_of(user, message),
        offer: number(message, "offer"),
        step: number(message, "step"),
        at: number(message, "at"),
        data: message["data"].clone(),
        payload: message["payload"].clone(),
    }
}

fn window_of(window: &Value) -> Window {
    serde_json::from_value(window.clone()).unwrap_or_else(|error| panic!("{error} in {window}"))
}

fn number(message: &Value, field: &str) -> u64 {
    message[field].as_u64().unwrap_or_else(|| panic!("no {field} in {message}"))
}
