//! Exchanges an API key for a session cookie, so that one login to the console serves all tabs of a browser.
//!
//! The cookie has a keyed hash of the API key, from which the key cannot be guessed. Each request looks it up again.

use std::sync::Arc;
use std::time::Duration;

use actix_web::http::header::{HeaderMap, SET_COOKIE};
use actix_web::{HttpRequest, HttpResponse, web};
use arc_swap::ArcSwap;
use data_encoding::HEXLOWER;
use reqwest::Url;
use sha2::{Digest as _, Sha256};

use super::cookies::{self, Signer, Verified};
use super::logouts::Session;
use crate::config::{Config, Secret, is_secure_url};
use crate::http::middleware::auth::{ApiKeys, Caller, bearer};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::state::Api;
use crate::protocol::code::Code;
use crate::util::clock;

const SESSION_LENGTH_MS: u64 = 8 * 3_600_000;

/// A session for an API key.
pub(super) struct KeySession {
    pub(super) session: Session,
    /// `None` if the key was removed or replaced.
    pub(super) caller: Option<Caller>,
}

/// Creates and verifies the cookies of one cluster.
pub(crate) struct KeySessions {
    /// Differs between clusters, because browsers send a host's cookies to all its ports.
    cookie: String,
    signer: ArcSwap<Signer>,
}

impl KeySessions {
    /// Returns `None` if the node has no cluster secret.
    pub(crate) fn new(config: &Config, cluster_id: &str) -> Option<KeySessions> {
        let secrets = super::cluster_secrets(config);
        let cookie = format!("engage_key_{}", HEXLOWER.encode(&Sha256::digest(cluster_id)[..8]));
        (!secrets.is_empty()).then(|| KeySessions { signer: ArcSwap::from_pointee(signer(&secrets)), cookie })
    }

    /// Installs reloaded secrets. Sessions that depend on a removed secret end.
    pub(crate) fn replace_secrets(&self, cluster_secrets: &[Secret]) {
        self.signer.store(Arc::new(signer(cluster_secrets)));
    }

    /// Returns the session in the request's cookie, whether or not it has logged out.
    pub(super) fn find(&self, keys: &ApiKeys, headers: &HeaderMap) -> Option<KeySession> {
        let signer = self.signer.load();
        let cookie: Verified<String> = signer.read(&self.cookie, headers)?;
        let caller = keys.find_by_digest(|digest| signer.fingerprints(digest).any(|known| known == cookie.value));
        Some(KeySession { session: cookie.session(cookie.expires_at_ms.saturating_sub(SESSION_LENGTH_MS)), caller })
    }

    /// Returns the `Set-Cookie` value that ends a session.
    pub(super) fn removal(&self) -> String {
        cookies::removal(&self.cookie)
    }
}

fn signer(cluster_secrets: &[Secret]) -> Signer {
    Signer::new(cluster_secrets, &Secret::new("\0api key sessions"))
}

/// Exchange an API key for a console session
///
/// Send the key, or the secret of the node's login link, as a bearer token. `GET /sso` and `DELETE /sso` apply to this
/// session too.
#[utoipa::path(
    post, path = "/session", tag = "sso", operation_id = "createSession",
    params(("console_url" = String, Query, description = "The URL at which the browser reaches the node. It must use HTTPS or loopback.")),
    responses(
        (status = 204, description = "The session cookie is set."),
        (status = 400, description = "`bad_request`: `console_url` is not secure."),
        (status = 401, description = "`unauthorized`: the API key is missing or unknown, or the login link is used or expired."),
        (status = 403, description = "`forbidden`: the request comes from another origin."),
    ),
)]
pub(crate) async fn create(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    if !super::is_same_origin(request.headers()) {
        return Err(Problem::new(Code::Forbidden, "only the console may use this route"));
    }
    let digest = match bearer(request.headers()).and_then(|secret| api.login_link.redeem(secret, clock::cluster_ms())) {
        Some(digest) => digest,
        None => api.keys.digest_of_caller(request.headers())?,
    };
    let query = Query::read(&request, &["console_url"])?;
    let url = query.text("console_url").and_then(|text| Url::parse(text).ok()).filter(is_secure_url);
    let url = url.ok_or_else(|| input::bad("console_url", "must use HTTPS, or HTTP on loopback"))?;
    let sessions = api.key_sessions.as_ref().ok_or_else(|| Problem::new(Code::Internal, "the node has no cluster secret"))?;
    let signer = sessions.signer.load();
    let cookie = signer.write(&sessions.cookie, &signer.fingerprints(&digest).next(), Duration::from_millis(SESSION_LENGTH_MS), &url);
    Ok(HttpResponse::NoContent().insert_header((SET_COOKIE, cookie)).finish())
}
