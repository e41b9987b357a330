//! The settings for single sign-on, and their validation.

use std::path::PathBuf;

use reqwest::Url;
use serde::{Deserialize, Serialize};

use super::check::is_placeholder;
use super::error::Problem;
use super::secret::{Role, Secret, shown_address};
use super::units::Span;
use crate::protocol::origin::is_loopback_host;

/// Keeps a session, which stores one group per role, within the size limit of a cookie.
const MEMBER_MAX_BYTES: usize = 256;

/// `[auth.oidc]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Oidc {
    pub issuer: Option<String>,
    pub client_id: Option<String>,
    pub client_secret: Option<Secret>,
    pub client_secret_file: Option<PathBuf>,
    pub scopes: Vec<String>,
    pub groups_claim: String,
    pub hosted_domain: Option<String>,
    pub session: Span,
    pub roles: OidcRoles,
}

impl Default for Oidc {
    fn default() -> Self {
        Oidc {
            issuer: None,
            client_id: None,
            client_secret: None,
            client_secret_file: None,
            scopes: Vec::new(),
            groups_claim: "groups".to_owned(),
            hosted_domain: None,
            session: Span::from_secs(8 * 3_600),
            roles: OidcRoles::default(),
        }
    }
}

/// `[auth.oidc.roles]`. A member is a group or an email address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OidcRoles {
    pub admin: Vec<String>,
    pub editor: Vec<String>,
    pub read: Vec<String>,
}

impl OidcRoles {
    pub(crate) fn highest_first(&self) -> [(Role, &Vec<String>); 3] {
        [(Role::Admin, &self.admin), (Role::Editor, &self.editor), (Role::Read, &self.read)]
    }

    /// Returns the group that a member names, or `None` for an email address. A group with an `@` needs a prefix.
    pub(crate) fn group_of(member: &str) -> Option<&str> {
        if member.contains('@') { member.strip_prefix("group:") } else { Some(member) }
    }
}

impl Oidc {
    pub(super) fn check(&self, problems: &mut Vec<Problem>) {
        if *self == Oidc::default() {
            return;
        }
        let mut report = |key: &str, message: &str| problems.push(Problem::of(&format!("auth.oidc.{key}"), message));
        for (key, is_missing) in [
            ("issuer", self.issuer.is_none()),
            ("client_id", self.client_id.as_ref().is_none_or(String::is_empty)),
            ("client_secret", self.client_secret.as_ref().is_none_or(|secret| secret.len_bytes() == 0)),
            ("roles", self.roles == OidcRoles::default()),
        ] {
            if is_missing {
                report(key, "is missing; hint: single sign-on requires issuer, client_id, client_secret and roles");
            }
        }
        let is_issuer = |text: &str| !text.contains(['@', '?', '#', ' ']) && Url::parse(text).is_ok_and(|url| is_secure_url(&url));
        if let Some(issuer) = self.issuer.as_deref().filter(|issuer| !is_issuer(issuer)) {
            let hint = "use an HTTPS URL without credentials or a query; HTTP is allowed only on loopback";
            report("issuer", &format!("= {:?} is not a valid issuer; hint: {hint}", shown_address(issuer)));
        }
        if self.client_secret.as_ref().is_some_and(is_placeholder) {
            report("client_secret", "is an example from the documentation; hint: use the secret from your identity provider");
        }
        if self.groups_claim.trim().is_empty() {
            report("groups_claim", "is empty; hint: use a claim's name or a dotted path, such as realm_access.roles");
        }
        if self.hosted_domain.as_ref().is_some_and(|domain| domain.is_empty() || domain.contains(['@', '/', ':', ' ', '*', ','])) {
            report("hosted_domain", "is not a domain; hint: use the Google Workspace domain, such as example.com");
        }
        let is_member = |member: &str| (1..=MEMBER_MAX_BYTES).contains(&member.len()) && !member.trim_start_matches('*').starts_with('@');
        for (role, members) in self.roles.highest_first() {
            for member in members.iter().filter(|member| !is_member(member)) {
                let hint = format!("use a group or a whole email address of up to {MEMBER_MAX_BYTES} bytes");
                report(&format!("roles.{}", role.as_str()), &format!("contains {member:?}, which is not valid; hint: {hint}"));
            }
        }
    }
}

/// Whether a URL uses HTTPS, or HTTP on loopback.
pub(crate) fn is_secure_url(url: &Url) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && url.host_str().is_some_and(is_loopback_host))
}
