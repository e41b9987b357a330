//! Single sign-on for the console, with OpenID Connect. See `docs/operating/single-sign-on.md`.
//!
//! A node stores nothing about a login or a session. Both are signed cookies, so any node can serve any step. Start
//! with [`routes`]. [`sign_outs`] lists the sessions that an admin has ended. [`key_sessions`] gives an API key
//! the same kind of cookie.

mod cookies;
pub(crate) mod key_sessions;
pub(crate) mod login_link;
mod person;
mod provider;
pub(crate) mod routes;
pub(crate) mod sign_outs;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use actix_web::http::header::{AUTHORIZATION, HeaderMap};
use arc_swap::ArcSwap;

use self::cookies::Signer;
use self::person::Person;
use self::provider::Provider;
use self::sign_outs::SignOuts;
use super::middleware::auth::{Caller, unauthorized};
use super::middleware::limits::Gate;
use super::problem::Problem;
use super::state::Api;
use crate::config::{Config, OidcRoles, Secret};
use crate::edge::rate::{Bucket, Rate};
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

    fn find_caller(&self, headers: &HeaderMap) -> Option<Caller> {
        let person: Person =
            self.signer.load().read(cookies::SESSION, headers).filter(|person: &Person| !person.is_signed_out(&self.sign_outs))?;
        // All sessions share one publish rate limit, far from the indexes of the keys.
        Some(Caller { role: person.role(&self.roles)?, name: person.name, key_index: usize::MAX })
    }
}

fn cluster_secrets(config: &Config) -> Vec<Secret> {
    // If the file has just become unreadable, use the secret that was loaded with the configuration.
    config.cluster.good_secrets().unwrap_or_else(|_| config.cluster.secret.iter().cloned().collect())
}

/// Identifies the caller from either session cookie.
pub(crate) async fn caller(api: &Api, headers: &HeaderMap) -> Result<Caller, Problem> {
    let mut caller = api.key_sessions.as_ref().and_then(|sessions| sessions.find_caller(&api.keys, headers));
    if let Some(sso) = api.sso.as_ref().filter(|_| caller.is_none()) {
        sso.sign_outs.ensure_loaded(api.read.as_ref()).await?;
        caller = sso.find_caller(headers);
    }
    caller.ok_or_else(|| unauthorized("the session has ended; hint: log in again"))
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
