//! Derives a person's name and role from the provider's claims.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::sign_outs::SignOuts;
use crate::config::{OidcRoles, Role};
use crate::http::middleware::audit::KEY_MAX_BYTES;
use crate::util::clock;

const EMAIL_MAX_BYTES: usize = 254;

/// The relevant claims of an ID token or a userinfo response.
pub(super) struct Account {
    pub(super) subject: String,
    pub(super) verified_email: Option<String>,
    /// An address that only labels the person, because anyone may have entered it.
    claimed_email: Option<String>,
    pub(super) groups: Option<Vec<String>>,
    /// Whether the provider left out the groups because there are too many.
    pub(super) has_too_many_groups: bool,
}

impl Account {
    /// Returns `None` if the claims have no subject.
    pub(super) fn from_claims(claims: &Value, groups_claim: &str) -> Option<Account> {
        let address = |name: &str| {
            let text = claims[name].as_str().filter(|text| text.contains('@') && text.len() <= EMAIL_MAX_BYTES);
            text.map(str::to_ascii_lowercase)
        };
        // Microsoft Entra sends `xms_edov` instead of the standard claim.
        let is_verified = is_true(claims.get("email_verified").unwrap_or(&claims["xms_edov"]));
        let groups = match claim_at(claims, groups_claim) {
            Some(Value::Array(groups)) => Some(groups.iter().filter_map(Value::as_str).map(str::to_owned).collect()),
            // AD FS sends a single group as a string. It is never split, because a name can contain any separator.
            Some(Value::String(group)) => Some(vec![group.clone()]),
            _ => None,
        };
        let mut labels = ["email", "preferred_username", "upn"].into_iter().filter_map(address);
        Some(Account {
            subject: claims["sub"].as_str().filter(|subject| !subject.is_empty())?.to_owned(),
            verified_email: address("email").filter(|_| is_verified),
            claimed_email: labels.find(|label| label.bytes().all(|byte| byte.is_ascii_graphic())),
            groups,
            has_too_many_groups: claims["_claim_names"].get(groups_claim).is_some() || is_true(&claims["hasgroups"]),
        })
    }

    /// Adds the claims that this account lacks.
    pub(super) fn complete(&mut self, more: Account) {
        self.verified_email = self.verified_email.take().or(more.verified_email);
        self.claimed_email = self.claimed_email.take().or(more.claimed_email);
        self.groups = self.groups.take().or(more.groups);
    }

    /// Returns a name that fits the audit log. It contains `@` or `:`, so it is never the name of an API key.
    fn name(&self) -> String {
        if let Some(email) = self.verified_email.clone().filter(|email| email.len() <= KEY_MAX_BYTES) {
            return email;
        }
        let hash = HEXLOWER.encode(&Sha256::digest(&self.subject));
        let by_subject = format!("sso:{}", self.subject);
        match &self.claimed_email {
            Some(email) => format!("sso:{hash:.10}:{email}").chars().take(KEY_MAX_BYTES).collect(),
            // A subject may be an unverified address.
            None if by_subject.len() <= KEY_MAX_BYTES && !self.subject.contains('@') => by_subject,
            None => format!("sso:{hash:.32}"),
        }
    }
}

/// Amazon Cognito and others send booleans as strings.
fn is_true(claim: &Value) -> bool {
    *claim == true || claim.as_str().is_some_and(|text| text.eq_ignore_ascii_case("true"))
}

/// Returns the claim with this name, or else the one at this dotted path. The names in a path can have dots too.
fn claim_at<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    claims.get(path).or_else(|| path.match_indices('.').find_map(|(dot, _)| claim_at(claims.get(&path[..dot])?, &path[dot + 1..])))
}

/// The content of a session. It has no role, so that a change of the configuration applies to existing sessions.
#[derive(Serialize, Deserialize)]
pub(super) struct Person {
    pub(super) name: String,
    email: Option<String>,
    /// At most one group per role, because a cookie is too small for all of an account's groups.
    groups: Vec<String>,
    #[serde(default)]
    claimed_email: Option<String>,
    /// 0 in a session of version 0.3.0.
    #[serde(default)]
    pub(super) started_at_ms: u64,
}

impl Person {
    pub(super) fn new(account: &Account, roles: &OidcRoles) -> Person {
        let is_own =
            |entry: &&String| OidcRoles::group_of(entry).is_some_and(|listed| account.groups.iter().flatten().any(|own| own == listed));
        // An entry keeps its prefix, so that it is never taken for an address.
        let groups = roles.highest_first().into_iter().filter_map(|(_, entries)| entries.iter().find(is_own)).cloned().collect();
        Person {
            name: account.name(),
            email: account.verified_email.clone(),
            groups,
            claimed_email: account.claimed_email.clone().filter(|_| account.verified_email.is_none()),
            started_at_ms: clock::cluster_ms(),
        }
    }

    /// Returns the highest role that lists the person.
    pub(super) fn role(&self, roles: &OidcRoles) -> Option<Role> {
        let is_match = |entry: &String| match OidcRoles::group_of(entry) {
            Some(_) => self.groups.contains(entry),
            None => self.email.as_ref().is_some_and(|email| email.eq_ignore_ascii_case(entry)),
        };
        roles.highest_first().into_iter().find(|(_, entries)| entries.iter().any(is_match)).map(|(role, _)| role)
    }

    /// Returns whether an admin has ended this session, by the person's name or address.
    pub(super) fn is_signed_out(&self, sign_outs: &SignOuts) -> bool {
        std::iter::once(&self.name).chain(&self.email).chain(&self.claimed_email).any(|name| sign_outs.has_ended(name, self.started_at_ms))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn role_follows_the_shapes_that_providers_send() {
        let list = |entries: &[&str]| entries.iter().map(|entry| (*entry).to_owned()).collect();
        let roles = OidcRoles { admin: list(&["ann@example.com"]), editor: list(&["product", "group:pm@example.com"]), read: Vec::new() };
        for (groups_claim, mut claims, expected) in [
            ("groups", json!({"groups": "product"}), Some(Role::Editor)),
            ("groups", json!({"groups": "sales,product"}), None),
            ("groups", json!({"groups": {"product": false}}), None),
            ("groups", json!({"groups": ["pm@example.com", "ann@example.com"]}), Some(Role::Editor)),
            ("groups", json!({"groups": ["group:pm@example.com"]}), None),
            ("groups", json!({"email": "group:pm@example.com", "email_verified": true}), None),
            ("groups", json!({"email": "Ann@example.com", "email_verified": "true"}), Some(Role::Admin)),
            ("groups", json!({"email": "ann@example.com", "email_verified": "false", "xms_edov": true}), None),
            ("groups", json!({"preferred_username": "ann@example.com", "email_verified": true}), None),
            ("realm_access.roles", json!({"realm_access": {"roles": ["product"]}}), Some(Role::Editor)),
            ("realm_access.roles", json!({"groups": ["product"]}), None),
            ("https://example.com/app.groups", json!({"https://example.com/app": {"groups": ["product"]}}), Some(Role::Editor)),
        ] {
            claims["sub"] = json!("1");
            assert_eq!(Person::new(&Account::from_claims(&claims, groups_claim).unwrap(), &roles).role(&roles), expected, "{claims}");
        }
    }

    /// The audit log and the list of sign-outs store these names.
    #[test]
    fn unverified_name_has_the_start_of_the_subject_hash() {
        let name = |claims: Value| Account::from_claims(&claims, "groups").unwrap().name();
        assert_eq!(name(serde_json::json!({"sub": "ann@example.com"})), "sso:71d4f55f72fa128dfb468a1a3901507c");
        assert_eq!(name(serde_json::json!({"sub": "ann@example.com", "upn": "a@b.example"})), "sso:71d4f55f72:a@b.example");
    }
}
