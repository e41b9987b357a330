//! Single sign-on for the console, with OpenID Connect. See `docs/operating/single-sign-on.md`.
//!
//! A node stores nothing about a login or a session. Both are signed cookies, so any node can serve any step. Start
//! with [`routes`]. [`sign_outs`] lists the sessions that an admin has ended.

mod cookies;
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
use crate::config::{Config, OidcRoles, Secret};
use crate::edge::rate::{Bucket, Rate};
use crate::util::clock;

/// Limits the requests that unauthenticated callers can cause at the provider.
const CONCURRENT_LOGINS_MAX: usize = 32;
/// Limits the log lines that unauthenticated callers can cause.
const LOG_RATE: Rate = Rate { per_second: 1, burst: 50, owed_max: 0 };
/// How often a long read checks its session again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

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
        // If the file has just become unreadable, use the secret that was loaded with the configuration.
        let secrets = config.cluster.good_secrets().unwrap_or_else(|_| config.cluster.secret.iter().cloned().collect());
        Some(Sso {
            signer: ArcSwap::from_pointee(Signer::new(&secrets, &provider.client_secret.load_full())),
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

    /// Identifies the caller from the session cookie.
    pub(crate) fn caller(&self, headers: &HeaderMap) -> Result<Caller, Problem> {
        self.find_caller(headers).ok_or_else(|| unauthorized("the session has ended; hint: log in again"))
    }

    fn find_caller(&self, headers: &HeaderMap) -> Option<Caller> {
        if !is_from_console(headers) {
            return None;
        }
        let person: Person =
            self.signer.load().read(cookies::SESSION, headers).filter(|person: &Person| !person.is_signed_out(&self.sign_outs))?;
        // All sessions share one publish rate limit, far from the indexes of the keys.
        Some(Caller { role: person.role(&self.roles)?, name: person.name, key_index: usize::MAX })
    }

    /// Waits until the request's session is no longer valid.
    pub(crate) async fn session_ended(&self, headers: &HeaderMap) -> Problem {
        loop {
            tokio::time::sleep(RECHECK_INTERVAL).await;
            if let Err(problem) = self.caller(headers) {
                return problem;
            }
        }
    }
}

/// Whether a request may use or change the cookies.
///
/// Another origin cannot send `Authorization: Session` without a CORS preflight, which the API never allows. That header
/// also keeps responses out of shared caches. `Sec-Fetch-Site` covers a proxy that adds CORS headers to every route.
pub(crate) fn is_from_console(headers: &HeaderMap) -> bool {
    headers.get(AUTHORIZATION).is_some_and(|value| value == "Session")
        && headers.get("sec-fetch-site").is_none_or(|site| site == "same-origin")
}
