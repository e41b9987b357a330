//! The routes that start and end a session.
//!
//! The console supplies the redirect URI, because only the browser knows the node's public URL. The provider checks it
//! against the registered ones. The node itself redirects only to the relative URL of its console.

use std::sync::PoisonError;
use std::time::Duration;

use actix_web::http::header::{CACHE_CONTROL, HeaderValue, LOCATION, SET_COOKIE};
use actix_web::middleware::DefaultHeaders;
use actix_web::{HttpRequest, HttpResponse, ResponseError as _, web};
use metrics::counter;
use reqwest::Url;
use serde::Serialize;
use subtle::ConstantTimeEq as _;
use tracing::{info, warn};
use utoipa::ToSchema;

use super::key_sessions::{self, KeySessions};
use super::person::Person;
use super::provider::{AccountChoice, Login, ProviderError};
use super::{Sso, cookies, is_from_console, logouts};
use crate::config::is_secure_url;
use crate::edge::rate::Verdict;
use crate::http::problem::{self, Problem};
use crate::http::request::input::{self, Query};
use crate::http::request::sanitize::Sanitized;
use crate::http::state::Api;
use crate::protocol::code::Code;
use crate::telemetry::names::REFUSED_CREDENTIALS_TOTAL;
use crate::util::clock;

const CALLBACK_PATH: &str = "/sso-callback";
/// How long a person has to log in at the provider.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(600);
const REDIRECT_URI_MAX_BYTES: usize = 1_024;

/// Registers the routes. The app data must contain a [`web::Data<Api>`].
pub(crate) fn routes(app: &mut web::ServiceConfig) {
    let no_store = || DefaultHeaders::new().add((CACHE_CONTROL, "no-store"));
    let session = web::resource("/sso").get(status).post(start).delete(log_out);
    app.service(session.default_service(problem::other_methods("GET, POST, DELETE")).wrap(no_store()));
    app.service(web::resource("/session").post(key_sessions::create).default_service(problem::other_methods("POST")).wrap(no_store()));
    app.service(web::resource(CALLBACK_PATH).get(callback).default_service(problem::other_methods("GET")).wrap(no_store()));
}

/// The state of single sign-on for one browser.
#[derive(Serialize, ToSchema)]
pub(crate) struct SsoStatus {
    /// Whether `auth.oidc` is configured.
    enabled: bool,
    /// Whether the request has a valid session, from single sign-on or for an API key.
    logged_in: bool,
}

/// Get the state of single sign-on
#[utoipa::path(
    get, path = "/sso", tag = "sso", operation_id = "ssoStatus",
    responses((status = 200, description = "The state for this browser.", body = SsoStatus)),
)]
pub(crate) async fn status(api: web::Data<Api>, request: HttpRequest) -> HttpResponse {
    let headers = request.headers();
    let logged_in = is_from_console(headers) && super::caller(&api, headers).await.is_ok();
    HttpResponse::Ok().json(SsoStatus { enabled: api.sso.is_some(), logged_in })
}

/// A login that has started.
#[derive(Serialize, ToSchema)]
pub(crate) struct SsoLogin {
    /// The identity provider's login page.
    url: String,
}

/// Start a single sign-on login
#[utoipa::path(
    post, path = "/sso", tag = "sso", operation_id = "ssoStart",
    params(
        ("redirect_uri" = String, Query, description = "The URL at which the browser reaches `/sso-callback`."),
        ("other_account" = Option<bool>, Query, description = "Asks the provider to let the person choose another account."),
    ),
    responses(
        (status = 200, description = "The login cookie is set.", body = SsoLogin),
        (status = 400, description = "`bad_request`: single sign-on is not configured, or `redirect_uri` is not valid."),
        (status = 403, description = "`forbidden`: the request does not come from the console."),
        (status = 503, description = "`unavailable`: the provider cannot be used, or too many logins are in progress."),
    ),
)]
pub async fn start(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    require_console(&request)?;
    let sso = api.sso.as_ref().ok_or_else(|| Problem::new(Code::BadRequest, "single sign-on is not configured; hint: set auth.oidc"))?;
    let is_callback = |url: &Url| is_secure_url(url) && url.path().ends_with(CALLBACK_PATH) && url.as_str().len() <= REDIRECT_URI_MAX_BYTES;
    let query = Query::read(&request, &["redirect_uri", "other_account"])?;
    let choice = match query.text("other_account") {
        None | Some("false") => AccountChoice::Current,
        Some("true") => AccountChoice::Other,
        Some(_) => return Err(input::bad("other_account", "must be true or false")),
    };
    let redirect_uri = query.text("redirect_uri").and_then(|text| Url::parse(text).ok()).filter(is_callback).ok_or_else(|| {
        Problem::new(Code::BadRequest, "the redirect URI is not valid; hint: open the console over HTTPS").field("redirect_uri")
    })?;
    let _permit = sso.logins.enter().map_err(|problem| Problem::new(Code::Unavailable, problem.detail()))?;
    let (login, url) = sso.provider.start(redirect_uri, choice).await.map_err(|error| {
        report(sso, &error.into());
        Problem::new(Code::Unavailable, "the identity provider is not available; hint: the node's log has the cause")
    })?;
    let cookie = sso.signer.load().write(cookies::LOGIN, &login, LOGIN_TIMEOUT, &login.redirect_uri);
    Ok(HttpResponse::Ok().insert_header((SET_COOKIE, cookie)).json(SsoLogin { url: url.into() }))
}

/// Finish a single sign-on login
///
/// The identity provider redirects the browser here.
#[utoipa::path(
    get, path = "/sso-callback", tag = "sso", operation_id = "ssoCallback",
    responses((status = 303, description = "Redirects to the console, with the result in the fragment. A successful login sets the session cookie.")),
)]
pub(crate) async fn callback(api: web::Data<Api>, request: HttpRequest) -> HttpResponse {
    let mut response = HttpResponse::SeeOther();
    let Some(sso) = &api.sso else { return response.insert_header((LOCATION, "console#sso=failed")).finish() };
    let result = match create_session(sso, &request).await {
        Ok(cookie) => {
            response.append_header((SET_COOKIE, cookie)).append_header((SET_COOKIE, cookies::removal(cookies::LOGIN)));
            // An API key's session takes precedence, so one that is left over could give this person the key's role.
            if let Some(sessions) = &api.key_sessions {
                response.append_header((SET_COOKIE, sessions.removal()));
            }
            "ok"
        }
        Err(error) => {
            report(sso, &error);
            error.code()
        }
    };
    response.insert_header((LOCATION, format!("console#sso={result}"))).finish()
}

/// Validates a callback, and returns the session cookie.
async fn create_session(sso: &Sso, request: &HttpRequest) -> Result<String, LoginError> {
    let query = Query::read_some(request, &["state", "code", "iss", "error", "error_description"]).map_err(|_| LoginError::State)?;
    let parameter = |name: &'static str| query.text(name).unwrap_or_default();
    let login: Login = sso.signer.load().read(cookies::LOGIN, request.headers()).ok_or(LoginError::State)?.value;
    if !bool::from(login.state.secret().as_bytes().ct_eq(parameter("state").as_bytes())) {
        return Err(LoginError::State);
    }
    let Some(code) = query.text("code") else {
        return Err(LoginError::Denied(format!("{} {}", Sanitized(parameter("error")), Sanitized(parameter("error_description")))));
    };
    let _permit = sso.logins.enter().map_err(|_| LoginError::Busy)?;
    let redirect_uri = login.redirect_uri.clone();
    let (account, userinfo_error) = sso.provider.finish(login, code).await?;
    let person = Person::new(&account, &sso.roles);
    let Some(role) = person.role(&sso.roles) else {
        return Err(match (account.groups, userinfo_error) {
            (None, _) if account.has_too_many_groups => LoginError::TooManyGroups(person.name),
            (_, Some(error)) => LoginError::Userinfo(person.name, error),
            (groups, None) => LoginError::NoRole { name: person.name, groups: groups.unwrap_or_default().join(", ") },
        });
    };
    if let Some(error) = userinfo_error {
        warn!(name = person.name, error = error.to_string(), "userinfo failed, so only the ID token decides the role");
    } else if account.groups.is_none() && account.has_too_many_groups {
        warn!(name = person.name, "the person has too many groups for the ID token, so only the address decides the role");
    }
    info!(name = person.name, subject = account.subject, role = role.as_str(), "single sign-on succeeded");
    Ok(sso.signer.load().write(cookies::SESSION, &person, sso.session_length, &redirect_uri))
}

/// Log out of the console
///
/// Ends the session on every node, also for copies of its cookie.
#[utoipa::path(
    delete, path = "/sso", tag = "sso", operation_id = "ssoLogOut",
    responses(
        (status = 204, description = "The session has ended, and its cookie is removed."),
        (status = 403, description = "`forbidden`: the request does not come from the console."),
        (status = 503, description = "`unavailable`: the logout cannot be stored. The cookie is removed, but a copy may stay valid."),
    ),
)]
pub(crate) async fn log_out(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    require_console(&request)?;
    // The browser must lose its cookies even if the cluster cannot store the logout.
    let mut response = match logouts::end(&api, &super::sessions(&api, request.headers())).await {
        Ok(()) => HttpResponse::NoContent().finish(),
        Err(problem) => {
            warn!(error = problem.detail(), "logout was not stored, so a copy of the session cookie stays valid");
            problem.error_response()
        }
    };
    let removals = api.sso.iter().map(|_| cookies::removal(cookies::SESSION)).chain(api.key_sessions.iter().map(KeySessions::removal));
    for removal in removals {
        response.headers_mut().append(SET_COOKIE, HeaderValue::try_from(removal).expect("a cookie's name is ASCII"));
    }
    Ok(response)
}

fn require_console(request: &HttpRequest) -> Result<(), Problem> {
    if is_from_console(request.headers()) {
        return Ok(());
    }
    Err(Problem::new(Code::Forbidden, "only the console may use this route; hint: send `Authorization: Session` from the same origin"))
}

#[derive(Debug, thiserror::Error)]
enum LoginError {
    #[error("the state does not match a login in progress in this browser")]
    State,
    #[error("the provider returned an error: {0}")]
    Denied(String),
    #[error("too many logins are in progress")]
    Busy,
    #[error("{name} with the groups [{groups:.1000}] has no role; hint: list a group or a verified email address in auth.oidc.roles")]
    NoRole { name: String, groups: String },
    #[error("{0} has too many groups, so the provider sent none; hint: make it send only the groups that are assigned to the application")]
    TooManyGroups(String),
    #[error("the ID token gives {0} no role, and {1}")]
    Userinfo(String, ProviderError),
    #[error(transparent)]
    Provider(#[from] ProviderError),
}

impl LoginError {
    /// Selects one of the console's messages. Free text in a URL would let any link put words on the login page.
    fn code(&self) -> &'static str {
        match self {
            LoginError::State => "expired",
            LoginError::Denied(_) => "denied",
            LoginError::NoRole { .. } | LoginError::Provider(ProviderError::Domain | ProviderError::PrivateAccount) => "no_role",
            LoginError::TooManyGroups(_) => "too_many_groups",
            LoginError::Busy | LoginError::Userinfo(..) | LoginError::Provider(_) => "failed",
        }
    }
}

fn report(sso: &Sso, error: &LoginError) {
    counter!(REFUSED_CREDENTIALS_TOTAL, "kind" => "login").increment(1);
    let line = sso.log_lines.lock().unwrap_or_else(PoisonError::into_inner).take(clock::monotonic_ms());
    if line == Verdict::Taken {
        warn!(error = error.to_string(), "single sign-on failed");
    }
}
