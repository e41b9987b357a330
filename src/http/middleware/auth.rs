//! API key authentication and role checks. An unauthenticated caller learns only that the key is unknown.

use actix_web::dev::Payload;
use actix_web::http::header::{AUTHORIZATION, HeaderMap};
use actix_web::{FromRequest, HttpMessage, HttpRequest};
use arc_swap::ArcSwap;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use metrics::counter;
use sha2::{Digest as _, Sha256};
use std::future::{Ready, ready};
use std::sync::Arc;
use std::time::Duration;
use subtle::{ConditionallySelectable, ConstantTimeEq};
use tokio::sync::watch;
use tracing::info;

use crate::config::{ApiKey, Role, Secret};
use crate::protocol::code::Code;
use crate::telemetry::names::REFUSED_CREDENTIALS_TOTAL;

use crate::http::problem::Problem;
use crate::http::sso;
use crate::http::state::Api;

/// How often a long read checks its session again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The configured API keys.
#[derive(Clone, Debug, Default)]
pub struct ApiKeys(Arc<KeySet>);

#[derive(Debug, Default)]
struct KeySet {
    keys: ArcSwap<Vec<ApiKey>>,
    /// Notified after the keys are replaced.
    replaced: watch::Sender<()>,
}

impl ApiKeys {
    /// Creates the key set. A key with an empty secret never matches.
    #[must_use]
    pub fn new(keys: Vec<ApiKey>) -> ApiKeys {
        ApiKeys(Arc::new(KeySet { keys: ArcSwap::from_pointee(keys), replaced: watch::Sender::new(()) }))
    }

    /// Replaces all keys. Reads in progress end unless the new keys also allow them.
    pub fn replace(&self, keys: Vec<ApiKey>) {
        self.0.keys.store(Arc::new(keys));
        self.0.replaced.send_replace(());
    }

    /// Returns the number of keys.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.keys.load().len()
    }

    /// Returns whether a key has this name, ignoring letter case.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.0.keys.load().iter().any(|key| key.name.eq_ignore_ascii_case(name))
    }

    /// Identifies the caller from the `Authorization` header.
    ///
    /// # Errors
    /// [`Code::Unauthorized`] if the key is missing or unknown.
    pub fn caller(&self, headers: &HeaderMap) -> Result<Caller, Problem> {
        let presented =
            bearer(headers).ok_or_else(|| unauthorized("the API key is missing; hint: send `Authorization: Bearer <api key>`"))?;
        self.find(presented).ok_or_else(|| unauthorized("unknown API key"))
    }

    /// Like [`ApiKeys::caller`], but also accepts the key as the user name of HTTP Basic credentials, which is how
    /// analytics SDKs send their write key. The password is ignored.
    pub(crate) fn caller_by_write_key(&self, headers: &HeaderMap) -> Result<Caller, Problem> {
        let Some(encoded) = credentials(headers, "Basic ") else { return self.caller(headers) };
        let decoded = STANDARD.decode(encoded).map_err(|_| unauthorized("the Basic credentials are not valid base64"))?;
        // A key can contain colons, so the password starts after the last colon.
        let end = decoded.iter().rposition(|byte| *byte == b':').unwrap_or(decoded.len());
        self.caller_of_write_key(&decoded[..end])
    }

    /// Identifies the caller from the write key of an analytics SDK.
    pub(super) fn caller_of_write_key(&self, key: &[u8]) -> Result<Caller, Problem> {
        self.find(key).ok_or_else(|| unauthorized("unknown API key; hint: use an API key with role publish as the write key"))
    }

    /// Captures the key of an authorized request, so that it can be checked again after a reload.
    pub(crate) fn grant(&self, headers: &HeaderMap, roles: &'static [Role]) -> Grant {
        Grant::Key(KeyGrant {
            keys: self.clone(),
            secret: Secret::new(String::from_utf8_lossy(bearer(headers).unwrap_or_default())),
            roles,
        })
    }

    /// Authenticates the caller, and returns the SHA-256 digest of its key.
    pub(crate) fn digest_of_caller(&self, headers: &HeaderMap) -> Result<[u8; 32], Problem> {
        self.caller(headers).map(|_| Sha256::digest(bearer(headers).unwrap_or_default()).into())
    }

    /// Returns the key whose digest passes a test. Like [`ApiKeys::find`], it prefers the last one.
    pub(crate) fn find_by_digest(&self, is_match: impl Fn(&[u8; 32]) -> bool) -> Option<Caller> {
        let keys = self.0.keys.load();
        let (key_index, key) = keys.iter().enumerate().rfind(|(_, key)| key.own_digest().is_some_and(|digest| is_match(&digest)))?;
        Some(Caller { name: key.name.clone(), role: key.role, key_index })
    }

    /// Compares against every key in constant time, so that timing does not reveal which key matched.
    fn find(&self, presented: &[u8]) -> Option<Caller> {
        let (keys, digest) = (self.0.keys.load(), <[u8; 32]>::from(Sha256::digest(presented)));
        let mut found = u32::MAX;
        for (index, key) in (0u32..).zip(keys.iter()) {
            let is_match = match key.digest() {
                Some(known) => known.ct_eq(&digest),
                None => key.key.expose().as_bytes().ct_eq(presented),
            };
            found.conditional_assign(&index, is_match);
        }
        let index = usize::try_from(found).ok()?;
        let key = keys.get(index).filter(|key| !key.key.expose().is_empty())?;
        Some(Caller { name: key.name.clone(), role: key.role, key_index: index })
    }
}

/// The authorization of a request in progress.
pub(crate) enum Grant {
    Key(KeyGrant),
    Session(Arc<Api>, HeaderMap, &'static [Role]),
}

impl Grant {
    /// Waits until the request is no longer allowed, and returns the reason.
    pub(crate) async fn revoked(&self) -> Problem {
        match self {
            Grant::Key(key) => key.revoked().await,
            Grant::Session(api, headers, roles) => loop {
                tokio::time::sleep(RECHECK_INTERVAL).await;
                if let Err(problem) = sso::caller(api, headers).await.and_then(|caller| caller.require(roles)) {
                    return problem;
                }
            },
        }
    }
}

/// An authorization by API key. It depends on the key's secret and role, but not on its name.
pub(crate) struct KeyGrant {
    keys: ApiKeys,
    secret: Secret,
    roles: &'static [Role],
}

impl KeyGrant {
    async fn revoked(&self) -> Problem {
        // Subscribe before the first check, so that no reload is missed in between.
        let mut replaced = self.keys.0.replaced.subscribe();
        loop {
            if let Err(problem) = self.check() {
                info!(reason = problem.detail(), "ending a request whose API key was revoked");
                return problem;
            }
            replaced.changed().await.expect("the grant keeps the sender alive");
        }
    }

    fn check(&self) -> Result<(), Problem> {
        let Some(caller) = self.keys.find(self.secret.expose().as_bytes()) else {
            return Err(unauthorized("the API key was removed or replaced during the request"));
        };
        caller.require(self.roles)
    }
}

/// Counts a rejected key or session and returns the error.
pub(crate) fn unauthorized(detail: &str) -> Problem {
    counter!(REFUSED_CREDENTIALS_TOTAL, "kind" => "key").increment(1);
    Problem::new(Code::Unauthorized, detail)
}

pub(crate) fn bearer(headers: &HeaderMap) -> Option<&[u8]> {
    credentials(headers, "Bearer ")
}

/// Returns the part of the `Authorization` header after `prefix`. Multiple headers are ambiguous and yield `None`.
fn credentials<'a>(headers: &'a HeaderMap, prefix: &str) -> Option<&'a [u8]> {
    let mut all = headers.get_all(AUTHORIZATION);
    let (Some(value), None) = (all.next(), all.next()) else { return None };
    let (scheme, credentials) = value.as_bytes().split_at_checked(prefix.len())?;
    scheme.eq_ignore_ascii_case(prefix.as_bytes()).then(|| credentials.trim_ascii())
}

/// An authenticated caller. Handlers can extract it after the route table has checked access.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The name of the key or person.
    pub name: String,
    pub role: Role,
    /// The key's index in the configuration.
    pub key_index: usize,
}

impl Caller {
    /// Checks that the caller is an admin or has one of the `allowed` roles. An editor also has role `read`.
    ///
    /// # Errors
    /// [`Code::Forbidden`], with the required roles in the detail.
    pub fn require(&self, allowed: &[Role]) -> Result<(), Problem> {
        if self.role == Role::Admin || allowed.iter().any(|role| self.role.satisfies(*role)) {
            return Ok(());
        }
        counter!(REFUSED_CREDENTIALS_TOTAL, "kind" => "role").increment(1);
        let mut roles: Vec<&str> = allowed.iter().map(|role| role.as_str()).collect();
        if !allowed.contains(&Role::Admin) {
            roles.push(Role::Admin.as_str());
        }
        Err(Problem::new(
            Code::Forbidden,
            format!("this request requires a key with role {}, but the key has role {}", roles.join(" or "), self.role.as_str()),
        ))
    }
}

impl FromRequest for Caller {
    type Error = Problem;
    type Future = Ready<Result<Caller, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        let caller = request.extensions().get::<Caller>().cloned();
        ready(caller.ok_or_else(|| Problem::new(Code::Internal, "this route has no access rule")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use actix_web::http::header::HeaderValue;

    fn key(name: &str, role: Role, secret: &str) -> ApiKey {
        ApiKey { name: name.to_owned(), key: Secret::new(secret), role }
    }

    fn keys() -> ApiKeys {
        ApiKeys::new(vec![key("shop", Role::Publish, "secret-1"), key("ops", Role::Admin, "secret-2"), key("unset", Role::Admin, "")])
    }

    fn headers(values: &[&str]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(AUTHORIZATION, HeaderValue::from_str(value).unwrap());
        }
        headers
    }

    #[test]
    fn key_identifies_caller() {
        let caller = keys().caller(&headers(&["bearer  secret-2 "])).unwrap();
        assert_eq!((caller.name.as_str(), caller.role), ("ops", Role::Admin));
        assert_eq!(keys().caller(&headers(&["Bearer secret-1"])).unwrap().role, Role::Publish);
    }

    #[test]
    fn missing_or_wrong_key_is_rejected() {
        let wrong: [&[&str]; 9] = [
            &[],
            &["Bearer "],
            &["Bearer"],
            &["secret-1"],
            &["Basic secret-1"],
            &["Bearer secret-"],
            &["Bearer secret-11"],
            &["Bearer SECRET-1"],
            &["Bearer secret-1", "Bearer secret-1"],
        ];
        for values in wrong {
            assert_eq!(keys().caller(&headers(values)).unwrap_err().code(), Code::Unauthorized, "{values:?}");
        }
    }

    #[test]
    fn keys_can_be_hashed_and_replaced() {
        let digest = Sha256::digest("secret-3").iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        let keys = ApiKeys::new(vec![key("crm", Role::Read, &format!("sha256:{digest}"))]);
        assert_eq!(keys.caller(&headers(&["Bearer secret-3"])).unwrap().name, "crm");
        // The hash from the configuration is not itself a valid key.
        assert!(keys.caller(&headers(&[&format!("Bearer sha256:{digest}")])).is_err());
        keys.replace(vec![key("new", Role::Read, "secret-4")]);
        assert!(keys.caller(&headers(&["Bearer secret-3"])).is_err());
        assert_eq!(keys.caller(&headers(&["Bearer secret-4"])).unwrap().name, "new");
    }

    #[test]
    fn forbidden_error_names_required_roles() {
        let caller = keys().caller(&headers(&["Bearer secret-1"])).unwrap();
        assert!(caller.require(&[Role::Publish]).is_ok());
        let problem = caller.require(&[Role::Read]).unwrap_err();
        assert_eq!(problem.code(), Code::Forbidden);
        assert!(problem.detail().contains("role read or admin"), "{problem}");
    }

    #[test]
    fn editor_can_read_but_not_publish() {
        let editor = Caller { name: "pm".to_owned(), role: Role::Editor, key_index: 0 };
        assert!(editor.require(&[Role::Read]).is_ok() && editor.require(&[Role::Editor]).is_ok());
        assert!(editor.require(&[Role::Publish]).is_err() && editor.require(&[Role::Admin]).is_err());
        assert!(Caller { role: Role::Read, ..editor }.require(&[Role::Editor]).is_err());
    }

    #[test]
    fn write_key_is_the_basic_user_name() {
        let keys = ApiKeys::new(vec![key("shop", Role::Publish, "a:b"), key("unset", Role::Admin, "")]);
        let basic = |credentials: &str| headers(&[&format!("Basic {}", STANDARD.encode(credentials))]);
        for accepted in [basic("a:b:"), basic("a:b:password"), headers(&["Bearer a:b"])] {
            assert_eq!(keys.caller_by_write_key(&accepted).unwrap().name, "shop");
        }
        for rejected in [basic("a:"), basic(":"), headers(&["Basic a:b"]), headers(&[])] {
            assert_eq!(keys.caller_by_write_key(&rejected).unwrap_err().code(), Code::Unauthorized);
        }
        assert!(keys.caller(&basic("a:b:")).is_err());
    }

    #[test]
    fn debug_output_hides_secrets() {
        assert!(!format!("{:?}", keys()).contains("secret-1"));
    }
}
