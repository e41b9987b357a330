//! How devices come: a hello on a new connection, or an edge's report of one that goes on. What is on the screen is brought into line in `screen`.

use super::context::Context;
use super::device::Device;
use super::state::User;
use crate::ledger::model::command::{Attach, By, Greeting, Visibility};
use crate::ledger::model::effect::{Action, CloseReason};
use crate::ledger::model::ids::DeviceId;
use crate::ledger::model::reply::{AckReply, AttachReply};
use crate::ledger::model::version::Version;
use crate::ledger::model::window::Window;

/// Whose connection it is that attaches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// A connection that the ledger does not know says hello.
    New,
    /// A connection that the ledger knows says hello once more: the answer to the first one was lost, with all that followed it.
    Repeated,
    /// An edge reports a connection that goes on.
    Again,
}

impl User {
    /// Acks first (G9), then the place, then what is on the screen, then the offers.
    pub fn attach(&mut self, context: &mut Context<'_>, attach: &Attach) -> AttachReply {
        if self.is_signed_out(attach.issued_at) {
            return AttachReply::SignedOut;
        }
        let mut acks = if mutant!(OffersBeforeAcks) { Vec::new() } else { self.take_acks(context, attach) };
        let known = self.devices.get(&attach.device).map(|device| device.connection);
        if self.has_come_since(context, attach) && !mutant!(LateHelloReplaces) {
            return AttachReply::Late;
        }
        let arrival = match attach.greeting {
            // The ledger's connection came later than any that is reported again: it stays, also while it is on a lease.
            Greeting::Again { .. } if known.is_some_and(|known| known != attach.connection) => return AttachReply::Replaced,
            Greeting::Again { .. } => Arrival::Again,
            Greeting::Hello if known == Some(attach.connection) => Arrival::Repeated,
            Greeting::Hello => Arrival::New,
        };
        if !self.has_place_for(context, &attach.device) {
            return AttachReply::TooManyDevices { acks };
        }
        // What the passing of time has just told this connection is found missing below, and must not be told twice.
        context.effects.retain(|effect| effect.connection != attach.connection);
        let window = self.ensure_window(context);
        self.take_place(context, attach, arrival);
        self.take_tags(context, attach);
        self.spread_out(context);
        tell_window(context, attach, window);
        self.match_screen(context, attach, arrival);
        self.fill(context);
        if !matches!(attach.greeting, Greeting::Again { is_caught_up: true, .. }) {
            context.tell(attach.connection, Action::CaughtUp);
        }
        if mutant!(OffersBeforeAcks) {
            acks = self.take_acks(context, attach);
        }
        AttachReply::Attached { window, acks }
    }

    /// The newest token's count for the person. One that doesn't say when it was made counts as new.
    fn take_tags(&mut self, context: &Context<'_>, attach: &Attach) {
        self.judged = 0;
        let newest = self.devices.iter().map(|device| device.issued_at).max().unwrap_or_default().max(self.tags_issued_at);
        let is_older = attach.issued_at > 0 && newest > attach.issued_at;
        if is_older && context.settings.version >= Version::THIRD && !mutant!(LastHelloTags) {
            return;
        }
        self.tags_issued_at = if context.settings.version >= Version::FIFTH { attach.issued_at } else { 0 };
        if !attach.tags.is_empty() || self.person.is_some() {
            self.person.get_or_insert_default().tags = Some(attach.tags.clone()).filter(|tags| !tags.is_empty());
        }
    }

    /// Whether the device connected anew while this hello waited. Its client has most likely gone, and its edge has not noticed.
    fn has_come_since(&self, context: &Context<'_>, attach: &Attach) -> bool {
        let Some(known) = self.devices.get(&attach.device).filter(|known| known.connection != attach.connection) else { return false };
        attach.greeting == Greeting::Hello && context.at.since(known.connected_at) < attach.waited
    }

    fn take_acks(&mut self, context: &mut Context<'_>, attach: &Attach) -> Vec<AckReply> {
        let by = By::posted(attach.device.clone());
        attach.acks.iter().map(|ack| self.ack(context, &by, ack)).collect()
    }

    /// Devices on a lease have places of their own, as many again, so that a flaky network does not lock a person out.
    fn has_place_for(&self, context: &Context<'_>, device: &DeviceId) -> bool {
        let devices_max = context.settings.devices_max as usize;
        match self.devices.get(device) {
            Some(known) if known.is_attached() => true,
            Some(_) => self.devices.attached_count() < devices_max,
            None => self.devices.attached_count() < devices_max && self.devices.len() < 2 * devices_max,
        }
    }

    fn take_place(&mut self, context: &mut Context<'_>, attach: &Attach, arrival: Arrival) {
        if let Some(known) = self.devices.get_mut(&attach.device).filter(|_| arrival != Arrival::New) {
            known.lease_until = None;
            known.issued_at = attach.issued_at;
            known.max_in_flight = attach.max_in_flight;
            return self.devices.set_visibility(&attach.device, attach.visibility, context.hidden_at());
        }
        if let Some(earlier) = self.devices.connection_of(&attach.device) {
            context.tell(earlier, Action::Close(CloseReason::Replaced));
        }
        let device = Device {
            id: attach.device.clone(),
            connection: attach.connection,
            connected_at: context.at.before(attach.waited),
            visibility: attach.visibility,
            visible_order: 0,
            max_in_flight: attach.max_in_flight,
            lease_until: None,
            hidden_since: context.hidden_at().filter(|_| attach.visibility == Visibility::Hidden),
            issued_at: attach.issued_at,
        };
        match arrival {
            // Its lease ran out meanwhile. That its edge can be reached again is not a person who turns to it.
            Arrival::Again => self.devices.put_back(device),
            Arrival::New | Arrival::Repeated => self.devices.put(device),
        }
    }
}

/// A hello's answer says which window is open; a connection that goes on may know another.
fn tell_window(context: &mut Context<'_>, attach: &Attach, open: Window) {
    if let Greeting::Again { window, .. } = attach.greeting
        && window != Some(open.id)
    {
        context.tell(attach.connection, Action::Window(open));
    }
}
