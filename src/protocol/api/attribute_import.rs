//! Parses a change of many users' attributes. An invalid item fails alone.

use serde_json::value::RawValue;

use super::bulk::ITEMS_MAX;
use super::fields::{BodyError, Fields};
use super::targeting;
use crate::ledger::model::ids::UserId;
use crate::ledger::targeting::attributes::{AttributePatch, AttributesError};

/// Longer attributes are rejected without being parsed, which would take many times their size.
const ATTRIBUTES_TEXT_MAX_BYTES: usize = 64 * 1024;

/// A change of one user's attributes.
pub(crate) struct UserPatch {
    pub user: UserId,
    pub patch: AttributePatch,
}

/// Returns the items in order.
///
/// # Errors
/// [`BodyError`] if the body as a whole is invalid.
pub(crate) fn read(body: &[u8]) -> Result<Vec<Result<UserPatch, BodyError>>, BodyError> {
    let items = Fields::read(body, &["items"])?.list("items", ITEMS_MAX)?.ok_or_else(|| BodyError::bad("items", "is required"))?;
    Ok(items.into_iter().enumerate().map(|(index, item)| read_item(index, item)).collect())
}

fn read_item(index: usize, item: &RawValue) -> Result<UserPatch, BodyError> {
    let fields = Fields::read(item.get().as_bytes(), &["user", "attributes"]).map_err(|error| error.under(&format!("items[{index}]")))?;
    let user = fields.id("user", UserId::parse)?;
    let attributes = fields.value("attributes").filter(|raw| raw.get().starts_with('{'));
    let attributes = attributes.ok_or_else(|| BodyError::bad("attributes", "must be a JSON object"))?;
    if attributes.get().len() > ATTRIBUTES_TEXT_MAX_BYTES {
        return Err(AttributesError::TooLarge.into());
    }
    Ok(UserPatch { user, patch: targeting::attribute_patch_of(attributes)? })
}
