//! Parses a batch publish of up to [`ITEMS_MAX`] items, given as `users` and one `engagement`, or as `items`.
//!
//! An invalid body or shared engagement rejects the whole request. An invalid item fails alone. Items are parsed
//! lazily, as they are published.

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::time::Millis;
use crate::protocol::kinds::Fault;

use super::fields::new_id;
use super::fields::{BodyError, Fields, text_of};
use super::publish::{ITEM_FIELDS, Publish};

/// Maximum number of users or items per body.
pub(crate) const ITEMS_MAX: usize = 10_000;

const BULK_FIELDS: &[&str] = &["users", "engagement", "items"];

/// A body whose items have not been parsed yet.
#[derive(Debug)]
pub(crate) enum BulkPublish<'a> {
    /// One engagement for all users, with its warnings.
    Users { users: Vec<&'a RawValue>, publish: Publish, warnings: Vec<Fault> },
    /// A separate engagement per item. `window_length` is the default window.
    Items { items: Vec<&'a RawValue>, window_length: Millis, link_schemes: &'a [String] },
}

/// One parsed item.
#[derive(Debug, PartialEq, Eq)]
pub struct Item {
    /// Set if readable, even when the item is invalid.
    pub user: Option<UserId>,
    pub id: Option<EngagementId>,
    pub publish: Result<(UserId, Publish), BodyError>,
}

impl<'a> BulkPublish<'a> {
    /// Parses the outer body. `window_length` is the default window.
    /// Links may also have one of `link_schemes`.
    ///
    /// # Errors
    /// [`BodyError`], which names the field.
    pub(crate) fn read(text: &'a [u8], window_length: Millis, link_schemes: &'a [String]) -> Result<BulkPublish<'a>, BodyError> {
        let fields = Fields::read(text, BULK_FIELDS)?;
        let users = fields.list("users", ITEMS_MAX)?;
        let items = fields.list("items", ITEMS_MAX)?;
        match (users, fields.raw("engagement"), items) {
            (Some(users), Some(engagement), None) => {
                let read = Publish::read(engagement.get().as_bytes(), window_length, link_schemes);
                let mut publish = read.map_err(|error| error.under("engagement"))?.under(|| "engagement".to_owned());
                let warnings = publish.take_warnings();
                Ok(BulkPublish::Users { users, publish, warnings })
            }
            (Some(_), None, None) => Err(BodyError::bad("engagement", "is required with `users`")),
            (None, Some(_), None) => Err(BodyError::bad("users", "is required with `engagement`")),
            (None, None, Some(items)) => Ok(BulkPublish::Items { items, window_length, link_schemes }),
            (None, None, None) => Err(BodyError::Malformed("the body requires either `users` and `engagement`, or `items`".to_owned())),
            (_, _, Some(_)) => Err(BodyError::bad("items", "cannot be combined with `users` or `engagement`")),
        }
    }

    /// Removes and returns the shared engagement's warnings. Items carry their own.
    pub fn take_warnings(&mut self) -> Vec<Fault> {
        match self {
            BulkPublish::Users { warnings, .. } => std::mem::take(warnings),
            BulkPublish::Items { .. } => Vec::new(),
        }
    }

    /// Parses the items lazily, in order.
    pub fn items(&self) -> Box<dyn ExactSizeIterator<Item = Item> + Send + '_> {
        match self {
            BulkPublish::Users { users, publish, .. } => {
                Box::new(users.iter().enumerate().map(|(index, user)| parse_user_item(index, user, publish)))
            }
            BulkPublish::Items { items, window_length, link_schemes } => {
                Box::new(items.iter().enumerate().map(|(index, item)| parse_item(index, item, *window_length, link_schemes)))
            }
        }
    }
}

fn parse_user_item(index: usize, user: &RawValue, publish: &Publish) -> Item {
    let path = || format!("users[{index}]");
    let user = match text_of(user) {
        Some(text) => new_id(&text, UserId::parse).map_err(|must| BodyError::bad(path(), must)),
        None => Err(BodyError::bad(path(), "must be a string")),
    };
    Item { user: user.as_ref().ok().cloned(), id: Some(publish.id().clone()), publish: user.map(|user| (user, publish.clone())) }
}

/// The fields that identify an otherwise invalid item.
#[derive(Default, Deserialize)]
struct ItemIds<'a> {
    #[serde(borrow)]
    user: Option<&'a RawValue>,
    #[serde(borrow)]
    id: Option<&'a RawValue>,
}

fn parse_item(index: usize, item: &RawValue, window_length: Millis, link_schemes: &[String]) -> Item {
    let fields = match Fields::read(item.get().as_bytes(), ITEM_FIELDS) {
        Ok(fields) => fields,
        Err(error) => {
            let ItemIds { user, id } = serde_json::from_str(item.get()).unwrap_or_default();
            let user = user.and_then(text_of).and_then(|text| UserId::parse(&text).ok());
            let id = id.and_then(text_of).and_then(|text| EngagementId::parse(&text).ok());
            return Item { user, id, publish: Err(error.under(&format!("items[{index}]"))) };
        }
    };
    let user = fields.id("user", UserId::parse);
    let id = fields.id("id", EngagementId::parse);
    let (known_user, known_id) = (user.as_ref().ok().cloned(), id.ok());
    let publish =
        user.and_then(|user| Ok((user, Publish::from_fields(&fields, window_length, link_schemes)?.under(|| format!("items[{index}]")))));
    Item { user: known_user, id: known_id, publish: publish.map_err(|error| error.under(&format!("items[{index}]"))) }
}
