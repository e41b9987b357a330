//! The commands that end a user's access: sign-out and erasure.

use super::state::device::Devices;
use super::state::profile::{Profile, SignedOut};
use super::{Context, Ending, OutcomeSubject, User};
use crate::ledger::hooks;
use crate::ledger::model::effect::CloseReason;
use crate::ledger::model::{Action, State};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};

impl User {
    /// Rejects tokens issued before `before`, in Unix seconds, and closes the connections that use them.
    pub fn sign_out(&mut self, context: &mut Context<'_>, before: u64) {
        let profile = self.profile.get_or_insert_default();
        let before = profile.signed_out.map_or(before, |earlier| earlier.before.max(before));
        profile.signed_out = Some(SignedOut { before, at: context.at });
        let signed_out_devices: Vec<_> =
            self.devices.iter().filter(|device| device.issued_at < before).map(|device| device.id.clone()).collect();
        for device in signed_out_devices {
            if let Some(connection) = self.devices.connection_of(&device) {
                context.send(connection, Action::Close(CloseReason::SignedOut));
            }
            self.drop_device(&device);
        }
    }

    /// Erases the user: closes all connections and drops all deliveries and records.
    pub fn forget(&mut self, context: &mut Context<'_>) {
        for device in self.devices.iter().filter(|device| device.is_attached()) {
            context.send(device.connection, Action::Close(CloseReason::Forgotten));
        }
        self.devices = Devices::default();
        while !self.buffer.is_empty() {
            self.settle(context, 0, Ending::because(State::Dropped, Reason::UserForgotten));
        }
        for spread in self.spreads.drain(..).filter(|spread| spread.is_waiting()) {
            context.report(OutcomeKind::Dropped, OutcomeSubject::spread(&spread, Reason::UserForgotten));
        }
        hooks::on_erase(self, context);
        let Profile { signed_out, mut merges, .. } = self.profile.take().map(|profile| *profile).unwrap_or_default();
        // Keep the merged IDs until they have been erased too.
        merges.iter_mut().for_each(|merge| merge.forget());
        *self = User::default();
        // Keep the sign-out, so that erasing a user does not make old tokens valid again.
        self.profile = Some(Box::new(Profile { signed_out, merges, ..Profile::default() }));
    }
}
