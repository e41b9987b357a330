//! One connection of a simulated device. It records the server's messages, and acks deliveries after a think time,
//! until either side disconnects.

use engage::tools::history::key::Key;
use engage::tools::history::record::{Event, Leave, Session};
use rand::RngExt;
use serde_json::{Value, json};
use std::time::Duration;

use crate::checks::holders::Screen;
use crate::clients::device::Device;
use crate::clients::device_state::{NEVER, Pending, Shown};
use crate::clients::record::{self, ConfirmMessage, ErrorMessage, number};
use crate::clients::usage::Usage;
use crate::context::{Phase, user_name};
use crate::coverage;
use crate::network::client_net::{Socket, SocketEvent};
use crate::population::random_duration_ms;
use crate::workloads::campaigns::is_campaign;
use crate::workloads::visitors;

/// The interval at which an idle device checks its state.
const CHECK_INTERVAL_US: u64 = 500_000;
/// How long a client waits for a response before it considers the connection dead.
const RESPONSE_TIMEOUT_MS: std::ops::Range<u64> = 6_000..20_000;
/// The delay before an ack is resent after a retryable error.
const RETRY_DELAY_MS: std::ops::Range<u64> = 100..1_500;
/// The think time after the active phase.
const SETTLING_THINK_MS: std::ops::Range<u64> = 10..150;
/// The chance that a user corrects the previous answer to a campaign instead of continuing.
const CORRECTION_CHANCE: f64 = 0.3;
/// The chance that a device requests a campaign at a periodic check.
const REQUEST_CHANCE: f64 = 0.06;
/// The same for visitors, and for the first user, who can reach the daily limit.
const EAGER_REQUEST_CHANCE: f64 = 0.5;
/// How long a user looks at a delivery before abandoning it.
const GLANCE_US: u64 = 300_000;

/// Describes how a connection ended, which determines when the device reconnects.
#[derive(Default)]
pub struct Disconnect {
    /// 0 if the connection attempt failed.
    pub session: Session,
    pub was_welcomed: bool,
    pub was_voluntary: bool,
    /// The code of the server's Close frame.
    pub code: Option<u16>,
    /// The reconnect delay that the server requested.
    pub after_ms: u64,
    /// The socket, if the device keeps it open while it opens a second connection.
    pub open_socket: Option<Socket>,
}

/// The ways in which a device ends a connection voluntarily.
enum Departure {
    Leave(Leave),
    Overlap,
}

pub struct Connection<'a> {
    device: &'a mut Device,
    socket: Socket,
    session: Session,
    is_visible: bool,
    opened_us: u64,
    leave_at_us: u64,
    /// The time of the next periodic check.
    next_check_us: u64,
    response_timeout_us: u64,
    was_welcomed: bool,
    /// The connection ID in the welcome, or empty before it.
    id: String,
    after_ms: u64,
}

impl<'a> Connection<'a> {
    pub fn new(device: &'a mut Device, socket: Socket, session: Session, is_visible: bool) -> Connection<'a> {
        let opened_us = device.context.now_us();
        let stay_ms = device.context.population().stay_ms;
        let leave_at_us = opened_us + random_duration_ms(&mut device.rng, stay_ms) * 1_000;
        let response_timeout_us = device.rng.random_range(RESPONSE_TIMEOUT_MS) * 1_000;
        let next_check_us = opened_us + CHECK_INTERVAL_US;
        Connection {
            device,
            socket,
            session,
            is_visible,
            opened_us,
            leave_at_us,
            next_check_us,
            response_timeout_us,
            was_welcomed: false,
            id: String::new(),
            after_ms: 0,
        }
    }

    /// Handles messages until the connection ends.
    pub async fn run(mut self) -> Disconnect {
        loop {
            let now_us = self.device.context.now_us();
            let due_us = self.device.state.next_due().unwrap_or(NEVER).min(self.next_check_us);
            let pause = Duration::from_micros(due_us.saturating_sub(now_us).max(1_000));
            let received = self.receive(pause).await;
            if self.device.context.phase() == Phase::Finished {
                return self.depart(Departure::Leave(Leave::Closed));
            }
            match received {
                Some(SocketEvent::Text(text)) => record::parse_frame(&text).iter().for_each(|message| self.on_message(message)),
                Some(SocketEvent::Closed(code)) => return self.on_disconnect(Some(code)),
                Some(SocketEvent::Lost) => return self.on_disconnect(None),
                None => {}
            }
            if let Some(departure) = self.poll() {
                return self.depart(departure);
            }
        }
    }

    /// Waits for the next event, and lets the holder check see the screen meanwhile.
    async fn receive(&mut self, timeout: Duration) -> Option<SocketEvent> {
        let screens = self.device.context.screens();
        if self.was_welcomed {
            let screen = Screen { user: self.device.user.clone(), keys: self.device.state.screen.keys().cloned().collect() };
            screens.borrow_mut().insert(self.id.clone(), screen);
        }
        let received = tokio::time::timeout(timeout, self.socket.receive()).await;
        screens.borrow_mut().remove(&self.id);
        received.ok()
    }

    fn on_disconnect(self, code: Option<u16>) -> Disconnect {
        record::disconnect(&self.device.context, self.session, code);
        self.into_disconnect(code)
    }

    fn into_disconnect(self, code: Option<u16>) -> Disconnect {
        let Connection { session, was_welcomed, after_ms, .. } = self;
        Disconnect { session, was_welcomed, was_voluntary: false, code, after_ms, open_socket: None }
    }

    fn depart(mut self, departure: Departure) -> Disconnect {
        let (session, was_welcomed) = (self.session, self.was_welcomed);
        let disconnect = Disconnect { session, was_welcomed, was_voluntary: true, ..Disconnect::default() };
        match departure {
            Departure::Overlap => return Disconnect { open_socket: Some(self.socket), ..disconnect },
            Departure::Leave(leave) => {
                if leave == Leave::Closed && self.was_welcomed && self.releases() {
                    self.release();
                }
                self.device.context.record(Event::End { session, leave });
                match leave {
                    Leave::Closed => self.socket.close(),
                    Leave::Lost => drop(self.socket),
                }
            }
        }
        disconnect
    }

    fn owned_id(&self) -> (String, String) {
        (self.device.user.clone(), self.device.name.clone())
    }

    fn on_message(&mut self, message: &Value) {
        let (context, session, (user, device)) = (self.device.context.clone(), self.session, self.owned_id());
        let device_id = (user.as_str(), device.as_str());
        match message["type"].as_str() {
            Some("welcome") => {
                self.was_welcomed = true;
                record::text(message, "connection").clone_into(&mut self.id);
                for response in record::welcome(&context, device_id, session, message) {
                    match response {
                        Ok(confirm) => self.on_confirm(&confirm),
                        Err(error) => self.on_error(&error),
                    }
                }
                self.resume_deliveries();
                if self.device.link.is_some() {
                    self.request_with_chance(0.8);
                }
            }
            Some("offer") => {
                let key = record::offer(&context, device_id, session, message);
                self.on_offer(key, message);
            }
            Some("caught_up") => context.record(Event::CaughtUp { session }),
            Some("withdraw") => {
                let key = record::withdraw(&context, device_id, session, message);
                self.device.state.remove_from_screen(&key);
            }
            Some("progress") => {
                let key = crate::context::delivery_key(device_id.0, device_id.1, message).expect("a progress message has a key");
                self.device.state.on_progress(&key, number(message, "step"));
            }
            Some("confirm") => {
                let confirm = record::confirm(&context, device_id, session, message);
                self.on_confirm(&confirm);
            }
            Some("error") => {
                let error = record::error(&context, device_id, session, message);
                self.on_error(&error);
            }
            Some("requested") => record::requested(&context, session, message),
            Some("window") => context.record(Event::Window { session, window: record::parse_window(message) }),
            Some("report_use") => self.on_report_use(),
            Some("update") => coverage::count("update"),
            Some("notice") => self.on_notice(message),
            Some("bye") => self.after_ms = message["after_ms"].as_u64().unwrap_or(0),
            _ => {}
        }
    }

    /// Schedules the next step of each delivery that is still on the screen from an earlier connection.
    fn resume_deliveries(&mut self) {
        let due_us = self.next_action_us();
        let session = self.session;
        let (screen, outbox) = (&mut self.device.state.screen, &self.device.state.outbox);
        let is_pending = |key: &Key| outbox.iter().any(|pending| pending.key == *key && pending.session == session);
        screen.iter_mut().filter(|(key, _)| !is_pending(key)).for_each(|(_, shown)| shown.due_us = due_us);
    }

    fn on_offer(&mut self, key: Key, message: &Value) {
        coverage::add("offer_requested", u64::from(message["requested"] == true));
        coverage::add("offer_to_link", u64::from(self.device.link.is_some()));
        if self.device.visitor_token.is_some() && key.id != visitors::ID {
            self.device.context.report_violation(format!("{key} was offered to a visitor"));
        }
        if message["requested"] == true && self.device.abandons() {
            return self.abandon(key);
        }
        let ignores_offer = self.device.context.population().behavior.ignores_offer;
        let due_us = if self.device.claims {
            self.device.context.now_us()
        } else if self.device.chance_while_active(ignores_offer) {
            NEVER
        } else {
            self.next_action_us()
        };
        self.device.state.show(key, Shown { step: number(message, "step"), steps: number(message, "steps"), due_us, is_seen: false });
    }

    /// Reports a delivery as shown, and leaves shortly afterwards without an answer.
    fn abandon(&mut self, key: Key) {
        coverage::count("request_abandoned");
        coverage::add("replay_abandoned", u64::from(self.device.completed.contains(&key.id)));
        let (reference, session, sent_us) = (self.device.state.next_reference(), self.session, self.device.context.now_us());
        self.leave_at_us = sent_us + GLANCE_US;
        self.send_ack(Pending { key, step: Some(0), data: Value::Null, data_step: 0, reference, session, sent_us, retry_at_us: None });
    }

    fn on_confirm(&mut self, confirm: &ConfirmMessage) {
        if confirm.state == "completed" {
            self.device.completed.insert(confirm.key.id.clone());
        }
        let due_us = self.next_action_us();
        self.device.state.on_confirm(&confirm.as_confirmed(), due_us);
    }

    fn on_error(&mut self, error: &ErrorMessage) {
        let retry_at_us = self.device.context.now_us() + self.device.rng.random_range(RETRY_DELAY_MS) * 1_000;
        self.device.state.on_error((error.reference, error.key.as_ref()), error.retry.then_some(retry_at_us));
    }

    fn on_report_use(&mut self) {
        coverage::count("use_asked");
        self.device.context.record(Event::ReportUse { session: self.session });
        if let Some(usage) = &mut self.device.usage {
            usage.is_asked = true;
        }
    }

    /// Sometimes lets the user use a visible device, and reports that if the server has asked for it.
    fn poll_input(&mut self, now_us: u64) {
        if self.is_visible && self.device.usage.as_mut().is_some_and(|usage| usage.poll_input(now_us)) {
            coverage::count("use_reported");
            self.device.context.record(Event::Used { session: self.session });
            self.socket.send_text(json!({"type": "used"}).to_string());
        }
    }

    fn releases(&mut self) -> bool {
        self.device.usage.as_mut().is_some_and(Usage::releases)
    }

    /// Hides the device without a grace period.
    fn release(&self) {
        coverage::count("released");
        self.device.context.record(Event::Visible { session: self.session, visible: false });
        self.device.context.record(Event::Release { session: self.session });
        self.socket.send_text(json!({"type": "visible", "visible": false, "release": true}).to_string());
    }

    fn on_notice(&mut self, message: &Value) {
        coverage::count("notice");
        if self.device.link.is_some() {
            self.device.context.report_violation(format!("a link of {} received a notice: {message}", self.device.user));
        }
        if self.device.chance(0.7) {
            self.socket.send_text(json!({"type": "seen", "id": message["id"]}).to_string());
        }
    }

    fn next_action_us(&mut self) -> u64 {
        let think_ms = self.device.context.population().think_ms;
        let is_active = self.device.context.is_active();
        let ms =
            if is_active { random_duration_ms(&mut self.device.rng, think_ms) } else { self.device.rng.random_range(SETTLING_THINK_MS) };
        self.device.context.now_us() + ms * 1_000
    }

    /// Performs the actions that are due. Returns `Some` if the device should now disconnect.
    fn poll(&mut self) -> Option<Departure> {
        let now_us = self.device.context.now_us();
        if self.is_dead(now_us) {
            coverage::count("gave_up_on_line");
            return Some(Departure::Leave(Leave::Lost));
        }
        let is_abandoning = self.device.abandons_for_ms.is_some();
        if self.device.has_left.get() || is_abandoning && now_us >= self.leave_at_us {
            return Some(Departure::Leave(Leave::Closed));
        }
        if self.was_welcomed {
            self.periodic_check(now_us);
            self.resend_due_acks(now_us);
            self.ack_due_deliveries(now_us);
        }
        let behavior = &self.device.context.population().behavior;
        let (drops_connection, overlaps) = (behavior.drops_connection, behavior.overlaps);
        if now_us < self.leave_at_us || !self.device.context.devices_may_leave() {
            return None;
        }
        // A merge would close a visitor's leftover connection, which the checker does not expect.
        Some(if self.was_welcomed && self.device.visitor_token.is_none() && self.device.chance(overlaps) {
            Departure::Overlap
        } else if self.device.chance(drops_connection) {
            Departure::Leave(Leave::Lost)
        } else {
            Departure::Leave(Leave::Closed)
        })
    }

    fn is_dead(&self, now_us: u64) -> bool {
        let since = if self.was_welcomed { self.device.state.oldest_unconfirmed_us(self.session) } else { Some(self.opened_us) };
        since.is_some_and(|since| now_us > since + self.response_timeout_us)
    }

    /// Occasionally toggles the visibility, reports a use, sends a ping, refreshes the token, or requests a campaign.
    fn periodic_check(&mut self, now_us: u64) {
        if now_us < self.next_check_us {
            return;
        }
        self.next_check_us = now_us + CHECK_INTERVAL_US;
        let toggles_visibility = self.device.context.population().behavior.toggles_visibility;
        let visible = if self.device.chance_while_active(toggles_visibility) {
            !self.is_visible
        } else {
            self.is_visible || !self.device.context.is_active()
        };
        if visible != self.is_visible {
            self.is_visible = visible;
            coverage::count("turned");
            if !visible && self.releases() {
                self.release();
            } else {
                self.device.context.record(Event::Visible { session: self.session, visible });
                self.socket.send_text(json!({"type": "visible", "visible": visible}).to_string());
            }
        }
        self.poll_input(now_us);
        if self.device.chance(0.01) {
            self.socket.send_text(json!({"type": "ping", "ref": 1}).to_string());
        }
        let has_switched = self.device.poll_account_switch();
        if has_switched {
            coverage::count("account_switched");
            self.device.record_tags(self.session);
        }
        if has_switched || self.device.link.is_none() && self.device.chance(0.01) {
            self.socket.send_text(json!({"type": "token", "token": self.device.token()}).to_string());
        }
        if self.device.context.requests().is_enabled {
            let is_eager = self.device.user == user_name(0) || self.device.visitor_token.is_some();
            self.request_with_chance(if is_eager { EAGER_REQUEST_CHANCE } else { REQUEST_CHANCE });
        }
    }

    /// Requests a random campaign, or the link's or the visitor's. A failed request is not repeated.
    fn request_with_chance(&mut self, chance: f64) {
        let ids = match &self.device.link {
            Some(link) => vec![link.campaign.clone()],
            None if self.device.visitor_token.is_some() => vec![visitors::ID.to_owned()],
            None => self.device.context.requests().ids(),
        };
        if ids.is_empty() || !self.device.chance_while_active(chance) {
            return;
        }
        let id = &ids[self.device.rng.random_range(0..ids.len())];
        let reference = self.device.state.next_reference();
        self.device.context.record(Event::Request { session: self.session, id: id.clone(), reference });
        self.socket.send_text(json!({"type": "request", "id": id, "ref": reference}).to_string());
    }

    /// Resends the acks whose retry is due.
    fn resend_due_acks(&mut self, now_us: u64) {
        let is_due = |pending: &&mut Pending| pending.retry_at_us.is_some_and(|retry_us| retry_us <= now_us);
        let session = self.session;
        let mut retries = Vec::new();
        for pending in self.device.state.outbox.iter_mut().filter(is_due) {
            (pending.retry_at_us, pending.session, pending.sent_us) = (None, session, now_us);
            retries.push(pending.clone());
        }
        for mut pending in retries {
            coverage::count("ack_again");
            // Use a new reference, so that the responses can be distinguished.
            pending.reference = self.device.state.next_reference();
            self.send_ack(pending);
        }
    }

    fn ack_due_deliveries(&mut self, now_us: u64) {
        let is_settling = !self.device.context.is_active();
        let (state, session) = (&self.device.state, self.session);
        let is_due =
            |key: &Key, shown: &Shown| shown.due_us <= now_us || (is_settling && shown.due_us == NEVER && !state.is_pending(key, session));
        let due: Vec<Key> = state.screen.iter().filter(|(key, shown)| is_due(key, shown)).map(|(key, _)| key.clone()).collect();
        for key in due {
            self.ack_delivery(&key);
        }
    }

    /// Acks the next step of a delivery. Sometimes it corrects, repeats, skips or dismisses instead.
    fn ack_delivery(&mut self, key: &Key) {
        let Some(Shown { step, steps, is_seen, .. }) = self.device.state.screen.get(key).cloned() else { return };
        if step > steps {
            // All steps are acked. The delivery stays on the screen until the server confirms or withdraws it.
            self.device.state.screen.entry(key.clone()).and_modify(|shown| shown.due_us = NEVER);
            return;
        }
        let finished = step - 1;
        let is_correction = step > 1 && is_campaign(&key.id) && self.device.chance_while_active(CORRECTION_CHANCE);
        coverage::add("answer_corrected", u64::from(is_correction));
        let step = if is_correction { Some(step - 1) } else { self.choose_step(step, steps, is_seen) };
        let reference = self.device.state.next_reference();
        // The data is unique, so that the checker can tell which ack a response came from.
        let has_data = step.is_some() || self.device.chance(0.5);
        let data = if has_data { json!({"step": step, "by": self.device.name, "n": reference}) } else { Value::Null };
        let data_step = if step.is_none() { finished } else { 0 };
        let sent_us = self.device.context.now_us();
        let pending = Pending { key: key.clone(), step, data, data_step, reference, session: self.session, sent_us, retry_at_us: None };
        let duplicates_ack = self.device.context.population().behavior.duplicates_ack;
        if self.device.chance_while_active(duplicates_ack) {
            coverage::count("ack_twice");
            let reference = self.device.state.next_reference();
            self.record_and_send(&pending, reference);
        }
        self.send_ack(pending);
    }

    /// Picks the step to ack, or `None` to dismiss.
    fn choose_step(&mut self, step: u64, steps: u64, is_seen: bool) -> Option<u64> {
        let behavior = self.device.context.population().behavior.clone();
        if self.device.chance_while_active(behavior.dismisses) {
            coverage::count("dismissed");
            return None;
        }
        if step == 1 && !is_seen && self.device.chance(0.3) {
            return Some(0);
        }
        if self.device.chance_while_active(behavior.repeats) {
            coverage::count("ack_repeats");
            return Some(self.device.rng.random_range(0..step));
        }
        if self.device.chance_while_active(behavior.skips) {
            return Some(self.device.rng.random_range(step..=steps));
        }
        Some(step)
    }

    fn send_ack(&mut self, pending: Pending) {
        let reference = pending.reference;
        self.record_and_send(&pending, reference);
        self.device.state.on_sent(pending);
    }

    fn record_and_send(&self, pending: &Pending, reference: i64) {
        self.device.context.record(pending.entry(self.session, Some(reference)));
        self.socket.send_text(pending.message_with_ref(reference).to_string());
    }
}
