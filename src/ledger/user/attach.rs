//! Attaching a device, after a hello on a new connection or when an edge reattaches an existing one.
//!
//! `screen` reconciles what the device shows.

use super::ack::Carrier;
use super::state::device::Usage;
use super::{Context, Device, User};
use crate::ledger::hooks;
use crate::ledger::model::command::{Greeting, Visibility};
use crate::ledger::model::effect::CloseReason;
use crate::ledger::model::reply::{AckReply, AttachReply};
use crate::ledger::model::{Action, Attach, By, DeviceId, Millis, Window};

/// How an attaching connection relates to what the ledger already knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// A hello from an unknown connection.
    New,
    /// A repeated hello from a known connection. The first reply and all later messages were lost.
    Repeated,
    /// An edge reattaches an existing connection.
    Again,
}

impl User {
    /// Attaches a device: applies its acks (G9), registers it, reconciles its screen and makes offers, in that order.
    /// `idle` is the time since its last use, if the client reports that.
    pub fn attach(&mut self, context: &mut Context<'_>, attach: &Attach, idle: Option<Millis>) -> AttachReply {
        if self.is_signed_out(attach.issued_at) {
            return AttachReply::SignedOut;
        }
        hooks::on_attach(self, context, attach);
        let mut acks = if mutant!(OffersBeforeAcks) { Vec::new() } else { self.apply_acks(context, attach) };
        let known = self.devices.get(&attach.device).map(|device| device.connection);
        if self.has_reconnected_since(context, attach) && !mutant!(LateHelloReplaces) {
            return AttachReply::Late;
        }
        let arrival = match attach.greeting {
            // The stored connection is newer than the reattached one, so it stays, even if it is on a lease.
            Greeting::Again { .. } if known.is_some_and(|known| known != attach.connection) => return AttachReply::Replaced,
            Greeting::Again { .. } => Arrival::Again,
            Greeting::Hello if known == Some(attach.connection) => Arrival::Repeated,
            Greeting::Hello => Arrival::New,
        };
        if !self.is_within_device_limit(context, &attach.device) {
            return AttachReply::TooManyDevices { acks };
        }
        // Discard the effects that timed work just queued for this connection. The reconciliation below would send them
        // a second time.
        context.effects.retain(|effect| effect.connection != attach.connection);
        let window = self.ensure_window(context);
        if attach.visibility == Visibility::Hidden {
            self.start_grace_period(context.at, &attach.device);
        }
        let became_visible = self.register_device(context, attach, arrival, idle.is_some());
        let is_use = self.register_use(context, attach, idle, became_visible);
        self.update_tags(context, attach);
        self.expand_spreads(context);
        send_window_if_stale(context, attach, window);
        if is_use {
            self.release_unattended_for(context, &attach.device);
        }
        self.reconcile_screen(context, attach, arrival);
        hooks::review_screen(self, context, attach);
        self.make_offers(context);
        if is_use {
            self.mark_attended(&attach.device);
        }
        if !matches!(attach.greeting, Greeting::Again { is_caught_up: true, .. }) {
            context.send(attach.connection, Action::CaughtUp);
        }
        if mutant!(OffersBeforeAcks) {
            acks = self.apply_acks(context, attach);
        }
        AttachReply::Attached { window, acks }
    }

    /// Stores the token's tags. Before rule version 14, the newest token sets them for all devices, and a token without
    /// an issue time counts as the newest.
    fn update_tags(&mut self, context: &Context<'_>, attach: &Attach) {
        if context.link_campaign(&attach.device).is_some() {
            return;
        }
        self.evaluated_change.invalidate();
        if context.settings.version.tags_belong_to_devices() {
            return hooks::store_tags(self, attach);
        }
        let newest = self
            .devices
            .iter()
            .filter(|device| !device.is_link)
            .map(|device| device.issued_at)
            .max()
            .unwrap_or_default()
            .max(self.tags_issued_at);
        let is_older = attach.issued_at > 0 && newest > attach.issued_at;
        if is_older {
            return;
        }
        self.tags_issued_at = attach.issued_at;
        if !attach.tags.is_empty() || self.profile.is_some() {
            self.profile.get_or_insert_default().tags = Some(attach.tags.clone()).filter(|tags| !tags.is_empty());
        }
    }

    /// Returns whether the device reconnected while this hello was delayed. If so, the hello's connection is probably
    /// dead and its edge has not noticed yet.
    fn has_reconnected_since(&self, context: &Context<'_>, attach: &Attach) -> bool {
        let Some(known) = self.devices.get(&attach.device).filter(|known| known.connection != attach.connection) else { return false };
        attach.greeting == Greeting::Hello && context.at.since(known.connected_at) < attach.waited
    }

    fn apply_acks(&mut self, context: &mut Context<'_>, attach: &Attach) -> Vec<AckReply> {
        // A late answer may begin a response, which records the shared tags under older rules.
        let version = context.settings.version;
        let records_shared_tags = version.keeps_offline_answers() && !version.tags_belong_to_devices();
        if records_shared_tags && !attach.acks.is_empty() && self.shared_tags().is_none() && self.devices.is_empty() {
            self.update_tags(context, attach);
        }
        let by = By::posted(attach.device.clone());
        let carrier = if attach.greeting == Greeting::Hello { Carrier::Hello } else { Carrier::Other };
        attach.acks.iter().map(|ack| self.ack_with_tags(context, &by, ack, carrier, Some(&attach.tags))).collect()
    }

    /// Checks the device limit. Devices on a lease have an equal allowance of their own, so that an unreliable network
    /// does not lock a user out.
    fn is_within_device_limit(&self, context: &Context<'_>, device: &DeviceId) -> bool {
        let devices_max = context.settings.devices_max as usize;
        match self.devices.get(device) {
            Some(known) if known.is_attached() => true,
            Some(_) => self.devices.attached_count() < devices_max,
            None => self.devices.attached_count() < devices_max && self.devices.len() < 2 * devices_max,
        }
    }

    /// Stores the device. Returns whether it became visible.
    fn register_device(&mut self, context: &mut Context<'_>, attach: &Attach, arrival: Arrival, reports_use: bool) -> bool {
        if let Some(known) = self.devices.get_mut(&attach.device).filter(|_| arrival != Arrival::New) {
            known.lease_until = None;
            known.issued_at = attach.issued_at;
            known.max_in_flight = attach.max_in_flight;
            known.context = attach.context.clone();
            return self.devices.set_visibility(&attach.device, attach.visibility, context.hidden_at());
        }
        if let Some(earlier) = self.devices.connection_of(&attach.device) {
            context.send(earlier, Action::Close(CloseReason::Replaced));
        }
        let is_visible = attach.visibility == Visibility::Visible;
        // A device that reports use keeps its place through a reload.
        let earlier = self.devices.get(&attach.device).filter(|_| reports_use);
        let is_placed = earlier.is_some();
        let device = Device {
            id: attach.device.clone(),
            connection: attach.connection,
            connected_at: context.at.before(attach.waited),
            visibility: attach.visibility.without_release(),
            visible_order: earlier.map_or(0, |earlier| earlier.visible_order),
            max_in_flight: attach.max_in_flight,
            lease_until: None,
            hidden_since: context.hidden_at().filter(|_| !is_visible),
            issued_at: attach.issued_at,
            context: attach.context.clone(),
            is_link: context.link_campaign(&attach.device).is_some(),
            usage: earlier.map_or(Usage::default(), |earlier| earlier.usage),
            own_tags: None,
        };
        match arrival {
            // The device's lease has expired. A reattach is not user activity, so the device does not become the active
            // one.
            Arrival::Again => self.devices.put_without_activating(device),
            Arrival::New | Arrival::Repeated if is_placed => self.devices.put_without_activating(device),
            Arrival::New | Arrival::Repeated => self.devices.put(device),
        }
        is_visible && arrival != Arrival::Again
    }
}

/// Sends the session window to a reattached connection that has a stale one. A hello gets it in the reply.
fn send_window_if_stale(context: &mut Context<'_>, attach: &Attach, open: Window) {
    if let Greeting::Again { window, .. } = attach.greeting
        && window != Some(open.id)
    {
        context.send(attach.connection, Action::Window(open));
    }
}
