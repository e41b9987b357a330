//! The kinds of tokens that Engage issues itself, and the access that each gives.

use serde_json::Value;

use super::{Access, Claims, TokenError, short_link};

/// A kind of token with its own key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IssuedKind {
    Sample,
    Link,
    Visitor,
}

impl IssuedKind {
    /// Returns the `typ` header that marks a token of this kind.
    pub(crate) fn token_type(self) -> &'static str {
        match self {
            IssuedKind::Sample => "engage-sample+jwt",
            IssuedKind::Link => "engage-link+jwt",
            IssuedKind::Visitor => "engage-visitor+jwt",
        }
    }

    /// Returns the kind that a token's header names. This only selects the key, and proves nothing.
    pub(crate) fn of(token: &str) -> Option<IssuedKind> {
        if short_link::is_short_link(token) {
            return Some(IssuedKind::Link);
        }
        let token_type = jsonwebtoken::decode_header(token).ok()?.typ?;
        [IssuedKind::Sample, IssuedKind::Link, IssuedKind::Visitor].into_iter().find(|kind| kind.token_type() == token_type)
    }

    /// Completes the claims of a token that was signed with this kind's key.
    pub(super) fn grant(self, claims: Claims, payload: &Value) -> Result<Claims, TokenError> {
        let access = match self {
            IssuedKind::Sample => Access::User,
            IssuedKind::Link => {
                let campaign_number = payload["n"].as_u64().or(payload["number"].as_u64()).ok_or(TokenError::Claims)?;
                Access::Link { campaign_number }
            }
            IssuedKind::Visitor => Access::Visitor,
        };
        // A node wrote this time, so it counts even if that node's clock is ahead.
        let issued_at = payload["iat"].as_u64().ok_or(TokenError::Claims)?;
        Ok(Claims { access, issued_at, ..claims })
    }
}
