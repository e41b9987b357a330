//! The names of the tags and attributes that describe a user's account.

/// The name that identifies the account.
pub(crate) const ACCOUNT_ID: &str = "account.id";

pub(crate) fn describes_account(name: &str) -> bool {
    name.starts_with("account.")
}
