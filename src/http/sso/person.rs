//! Derives a person's name and role from the provider's claims.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::config::{OidcRoles, Role};
use crate::http::middleware::audit::KEY_MAX_BYTES;

const EMAIL_MAX_BYTES: usize = 254;

/// The relevant claims of an ID token or a userinfo response.
pub(super) struct Account {
    pub(super) subject: String,
    pub(super) verified_email: Option<String>,
    pub(super) groups: Option<Vec<String>>,
}

impl Account {
    /// Returns `None` if the claims have no subject.
    pub(super) fn from_claims(claims: &Value) -> Option<Account> {
        // Microsoft Entra sends `xms_edov` instead of the standard claim.
        let is_verified = claims.get("email_verified").unwrap_or(&claims["xms_edov"]).as_bool() == Some(true);
        let email = claims["email"].as_str().filter(|email| is_verified && email.contains('@') && email.len() <= EMAIL_MAX_BYTES);
        Some(Account {
            subject: claims["sub"].as_str().filter(|subject| !subject.is_empty())?.to_owned(),
            verified_email: email.map(str::to_ascii_lowercase),
            groups: claims["groups"].as_array().map(|groups| groups.iter().filter_map(Value::as_str).map(str::to_owned).collect()),
        })
    }

    /// Returns a name that fits the audit log. It contains `@` or `:`, so it is never the name of an API key.
    fn name(&self) -> String {
        // A subject may be an unverified address.
        let by_subject = (!self.subject.contains('@')).then(|| format!("sso:{}", self.subject));
        let name = [self.verified_email.clone(), by_subject].into_iter().flatten().find(|name| name.len() <= KEY_MAX_BYTES);
        name.unwrap_or_else(|| format!("sso:{:.32x}", Sha256::digest(&self.subject)))
    }
}

/// The content of a session. It has no role, so that a change of the configuration applies to existing sessions.
#[derive(Serialize, Deserialize)]
pub(super) struct Person {
    pub(super) name: String,
    email: Option<String>,
    /// At most one group per role, because a cookie is too small for all of an account's groups.
    groups: Vec<String>,
}

impl Person {
    pub(super) fn new(account: &Account, roles: &OidcRoles) -> Person {
        let is_own_group = |member: &&String| !member.contains('@') && account.groups.iter().flatten().any(|group| group == *member);
        let groups = roles.highest_first().into_iter().filter_map(|(_, members)| members.iter().find(is_own_group)).cloned().collect();
        Person { name: account.name(), email: account.verified_email.clone(), groups }
    }

    /// Returns the highest role that lists the person.
    pub(super) fn role(&self, roles: &OidcRoles) -> Option<Role> {
        let is_match =
            |member: &String| self.groups.contains(member) || self.email.as_ref().is_some_and(|email| email.eq_ignore_ascii_case(member));
        roles.highest_first().into_iter().find(|(_, members)| members.iter().any(is_match)).map(|(role, _)| role)
    }
}
