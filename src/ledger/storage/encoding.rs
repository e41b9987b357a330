//! The encoding of a user, which snapshots and cold users share.

use serde::Serialize;

use crate::ledger::features::participation::Participations;
use crate::ledger::features::targeting::Targeting;
use crate::ledger::model::{LedgerTime, Version, WindowId};
use crate::ledger::user::User;
use crate::ledger::user::state::evaluated_change::EvaluatedChange;
use crate::ledger::user::state::late_records::LateRecords;
use crate::ledger::user::state::profile::Profile;

/// Serializes the user fields added after rule version 1. Writes nothing for rule version 1.
pub(crate) struct UserExtension<'a>(pub &'a User, pub Version);

impl Serialize for UserExtension<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let User { reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at, participations, late_records, .. } = self.0;
        let reset_in = Some(*reset_in).filter(|window| *window != WindowId::default());
        match self.1 {
            version if version.uses_original_format() => serializer.serialize_unit(),
            version if version < Version::TARGETING => {
                (reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at).serialize(serializer)
            }
            version if version < Version::EXPERIMENTS => {
                (reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at, self.0.targeting()).serialize(serializer)
            }
            version => {
                let fields = (reset_in, evaluated_change, profile, tags_issued_at, next_repeat_at, self.0.targeting(), participations);
                if version < Version::LATE_RECORDS { fields.serialize(serializer) } else { (fields, late_records).serialize(serializer) }
            }
        }
    }
}

/// The decoded form of [`UserExtension`].
pub(crate) type DecodedUserExtension = (FieldsOfVersion8, LateRecords);
pub(crate) type FieldsOfVersion8 =
    (Option<WindowId>, EvaluatedChange, Option<Box<Profile>>, u64, LedgerTime, Option<Box<Targeting>>, Participations);

impl User {
    /// Sets the fields that are serialized separately, by [`UserExtension`].
    pub(crate) fn take_newer(&mut self, (newer, late_records): DecodedUserExtension) {
        self.late_records = late_records;
        self.late_records.recompute_due();
        let (reset_in, targeting);
        (reset_in, self.evaluated_change, self.profile, self.tags_issued_at, self.next_repeat_at, targeting, self.participations) = newer;
        self.reset_in = reset_in.unwrap_or_default();
        if let Some(profile) = &mut self.profile {
            profile.targeting = targeting;
        }
    }
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    // The capacity fits a typical user.
    append(value, Vec::with_capacity(256))
}

pub(super) fn append(value: &impl Serialize, mut bytes: Vec<u8>) -> Vec<u8> {
    postcard::to_extend(value, &mut bytes).expect("ledger types always serialize");
    bytes
}
