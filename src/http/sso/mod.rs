//! Single sign-on for the console, with OpenID Connect. See `docs/operating/single-sign-on.md`.
//!
//! A node stores nothing about a login or an open session. Both are signed cookies, so any node can serve any step.
//! Start with [`routes`]. [`logouts`] lists the sessions that have logged out, and [`sign_outs`] those that an admin
//! has ended. [`key_sessions`] gives an API key the same kind of cookie.

mod cookies;
pub(crate) mod key_sessions;
pub(crate) mod login_link;
pub(crate) mod logouts;
mod person;
mod provider;
pub(crate) mod routes;
pub(crate) mod sign_outs;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use actix_web::http::header::{AUTHORIZATION, HeaderMap};
use arc_swap::ArcSwap;

use self::cookies::{Signer, Verified};
use self::key_sessions::KeySession;
use self::logouts::Session;
use self::person::Person;
use self::provider::Provider;
use self::sign_outs::SignOuts;
use super::middleware::auth::{Caller, unauthorized};
use super::middleware::limits::Gate;
use super::problem::Problem;
use super::state::Api;
use crate::config::{Config, OidcRoles, Secret};
use crate::edge::rate::{Bucket, Rate};
use crate::interfaces::ReadError;
use crate::util::clock;

/// Limits the requests that unauthenticated callers can cause at the provider.
const CONCURRENT_LOGINS_MAX: usize = 32;
/// Limits the log lines that unauthenticated callers can cause.
const LOG_RATE: Rate = Rate { per_second: 1, burst: 50, owed_max: 0 };

/// The state of single sign-on, shared by all workers.
pub(crate) struct Sso {
    provider: Provider,
    signer: ArcSwap<Signer>,
    pub(crate) sign_outs: SignOuts,
    roles: OidcRoles,
    session_length: Duration,
    logins: Gate,
    log_lines: Mutex<Bucket>,
}

impl Sso {
    /// Returns `None` if single sign-on is not configured. Does not contact the provider.
    pub(crate) fn new(config: &Config) -> Option<Sso> {
        let provider = Provider::new(&config.auth)?;
        Some(Sso {
            signer: ArcSwap::from_pointee(Signer::new(&cluster_secrets(config), &provider.client_secret.load_full())),
            provider,
            sign_outs: SignOuts::default(),
            roles: config.auth.oidc.roles.clone(),
            session_length: config.auth.oidc.session.duration(),
            logins: Gate::new("logins", CONCURRENT_LOGINS_MAX),
            log_lines: Mutex::new(Bucket::new(LOG_RATE, clock::monotonic_ms())),
        })
    }

    /// Installs reloaded secrets. Sessions that depend on a removed secret end.
    pub(crate) fn replace_secrets(&self, cluster_secrets: &[Secret], client_secret: Secret) {
        self.signer.store(Arc::new(Signer::new(cluster_secrets, &client_secret)));
        self.provider.client_secret.store(Arc::new(client_secret));
    }

    fn read_cookie(&self, headers: &HeaderMap) -> Option<Verified<Person>> {
        self.signer.load().read(cookies::SESSION, headers)
    }

    async fn find_caller(&self, api: &Api, headers: &HeaderMap) -> Result<Option<Caller>, ReadError> {
        let Some(cookie) = self.read_cookie(headers) else { return Ok(None) };
        let session = cookie.session(cookie.value.started_at_ms);
        let person = cookie.value;
        self.sign_outs.ensure_loaded(api.read.as_ref()).await?;
        if person.is_signed_out(&self.sign_outs) || api.logouts.contains(api.read.as_ref(), &session).await? {
            return Ok(None);
        }
        // All sessions share one publish rate limit, far from the indexes of the keys.
        Ok(person.role(&self.roles).map(|role| Caller { role, name: person.name, key_index: usize::MAX }))
    }
}

fn cluster_secrets(config: &Config) -> Vec<Secret> {
    // If the file has just become unreadable, use the secret that was loaded with the configuration.
    config.cluster.good_secrets().unwrap_or_else(|_| config.cluster.secret.iter().cloned().collect())
}

/// Identifies the caller from either session cookie.
pub(crate) async fn caller(api: &Api, headers: &HeaderMap) -> Result<Caller, Problem> {
    if let Some(KeySession { session, caller: Some(caller) }) = key_session(api, headers)
        && !api.logouts.contains(api.read.as_ref(), &session).await?
    {
        return Ok(caller);
    }
    let caller = match &api.sso {
        Some(sso) => sso.find_caller(api, headers).await?,
        None => None,
    };
    caller.ok_or_else(|| unauthorized("the session has ended; hint: log in again"))
}

fn key_session(api: &Api, headers: &HeaderMap) -> Option<KeySession> {
    api.key_sessions.as_ref()?.find(&api.keys, headers)
}

/// Returns the sessions of both cookies, even if they give no access at the moment.
fn sessions(api: &Api, headers: &HeaderMap) -> Vec<Session> {
    let of_key = key_session(api, headers).map(|found| found.session);
    let of_person = api.sso.as_ref().and_then(|sso| sso.read_cookie(headers)).map(|cookie| cookie.session(cookie.value.started_at_ms));
    of_key.into_iter().chain(of_person).collect()
}

/// Whether a request may use or change the cookies.
///
/// Another origin cannot send `Authorization: Session` without a CORS preflight, which the API never allows. That header
/// also keeps responses out of shared caches. `Sec-Fetch-Site` covers a proxy that adds CORS headers to every route.
pub(crate) fn is_from_console(headers: &HeaderMap) -> bool {
    headers.get(AUTHORIZATION).is_some_and(|value| value == "Session") && is_same_origin(headers)
}

fn is_same_origin(headers: &HeaderMap) -> bool {
    headers.get("sec-fetch-site").is_none_or(|site| site == "same-origin")
}
