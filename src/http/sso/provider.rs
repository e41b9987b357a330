//! The client of the identity provider: the authorization code flow with PKCE, and the validation of ID tokens.
//!
//! Logins are rare, so each one fetches the provider's metadata and keys again.

use std::error::Error;
use std::time::Duration;

use arc_swap::ArcSwap;
use oauth2::basic::{BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType};
use oauth2::{
    AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, ExtraTokenFields, HttpRequest, HttpResponse, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, Scope, StandardRevocableToken, StandardTokenResponse, TokenResponse as _, TokenUrl,
};
use reqwest::header::ACCEPT;
use reqwest::redirect::Policy;
use reqwest::{Client, Request, RequestBuilder, Url};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::person::Account;
use crate::config::{Auth, Secret, is_secure_url, shown_address};
use crate::protocol::token::Verifier;
use crate::util::clock;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_MAX_BYTES: usize = 1 << 20;
const GOOGLE: &str = "https://accounts.google.com";
const GMAIL_SUFFIXES: [&str; 2] = ["@gmail.com", "@googlemail.com"];
const REQUIRED_SCOPES: [&str; 2] = ["openid", "email"];

type Tokens = StandardTokenResponse<IdTokenField, BasicTokenType>;
type OAuthClient =
    oauth2::Client<BasicErrorResponse, Tokens, BasicTokenIntrospectionResponse, StandardRevocableToken, BasicRevocationErrorResponse>;

#[derive(Debug, Serialize, Deserialize)]
struct IdTokenField {
    id_token: Secret,
}

impl ExtraTokenFields for IdTokenField {}

/// Why the provider did not identify an account.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProviderError {
    #[error("the request to {url} failed: {cause}")]
    Request { url: String, cause: String },
    #[error("the code exchange failed: {0}")]
    Exchange(String),
    #[error("the provider's issuer is {0:?}; hint: check auth.oidc.issuer")]
    Issuer(String),
    #[error("the provider has an endpoint that does not use HTTPS")]
    Insecure,
    #[error("the ID token cannot be verified: {0}")]
    Signature(String),
    #[error("the ID token's {0} claim is missing or not valid")]
    Claim(&'static str),
    #[error("userinfo and the ID token have different subjects")]
    Subject,
    #[error("the account does not belong to the domain in auth.oidc.hosted_domain")]
    Domain,
    #[error(
        "the Google account is a private one, which does not prove who owns its address; hint: use a Google Workspace or Gmail account"
    )]
    PrivateAccount,
}

/// The provider's discovery document.
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: AuthUrl,
    token_endpoint: TokenUrl,
    jwks_uri: Url,
    userinfo_endpoint: Option<Url>,
    #[serde(default)]
    prompt_values_supported: Vec<String>,
}

/// Which account a login uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AccountChoice {
    /// The one that is logged in at the provider, if any.
    Current,
    Other,
}

/// A login in progress.
#[derive(Serialize, Deserialize)]
pub(super) struct Login {
    pub(super) state: CsrfToken,
    pub(super) redirect_uri: Url,
    nonce: String,
    verifier: PkceCodeVerifier,
}

pub(super) struct Provider {
    http: Client,
    /// Without a trailing slash.
    issuer: String,
    client_id: String,
    pub(super) client_secret: ArcSwap<Secret>,
    scopes: Vec<Scope>,
    groups_claim: String,
    hosted_domain: Option<String>,
    leeway: Duration,
}

impl Provider {
    pub(super) fn new(auth: &Auth) -> Option<Provider> {
        let more_scopes = auth.oidc.scopes.iter().map(String::as_str).filter(|scope| !REQUIRED_SCOPES.contains(scope));
        Some(Provider {
            issuer: auth.oidc.issuer.as_ref()?.trim_end_matches('/').to_owned(),
            client_id: auth.oidc.client_id.clone()?,
            client_secret: ArcSwap::from_pointee(auth.oidc.client_secret.clone()?),
            scopes: REQUIRED_SCOPES.into_iter().chain(more_scopes).map(|scope| Scope::new(scope.to_owned())).collect(),
            groups_claim: auth.oidc.groups_claim.clone(),
            hosted_domain: auth.oidc.hosted_domain.clone(),
            leeway: auth.leeway.duration(),
            http: http_client(),
        })
    }

    /// Starts a login, and returns it with the URL of the provider's login page.
    pub(super) async fn start(&self, redirect_uri: Url, choice: AccountChoice) -> Result<(Login, Url), ProviderError> {
        let metadata = self.discover().await?;
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let nonce = CsrfToken::new_random().into_secret();
        let (mut url, state) = self
            .oauth_client(&redirect_uri)
            .set_auth_uri(metadata.authorization_endpoint)
            .authorize_url(CsrfToken::new_random)
            .add_scopes(self.scopes.clone())
            .add_extra_param("nonce", nonce.clone())
            .set_pkce_challenge(challenge)
            .url();
        if choice == AccountChoice::Other {
            // Some providers reject `select_account`. Google supports it without saying so, and has no `login`.
            let can_select = self.issuer == GOOGLE || metadata.prompt_values_supported.iter().any(|prompt| prompt == "select_account");
            url.query_pairs_mut().append_pair("prompt", if can_select { "select_account" } else { "login" });
        }
        url.query_pairs_mut().extend_pairs(self.hosted_domain.iter().map(|domain| ("hd", domain)));
        Ok((Login { state, redirect_uri, nonce, verifier }, url))
    }

    /// Exchanges the code from the callback for the account that logged in. If the userinfo request fails, the account
    /// has only the ID token's claims, and the error is returned with it.
    pub(super) async fn finish(&self, login: Login, code: &str) -> Result<(Account, Option<ProviderError>), ProviderError> {
        let metadata = self.discover().await?;
        let client = self.oauth_client(&login.redirect_uri).set_token_uri(metadata.token_endpoint);
        let send = |request: HttpRequest| self.send(Request::try_from(request));
        let exchange = client.exchange_code(AuthorizationCode::new(code.to_owned())).set_pkce_verifier(login.verifier);
        let tokens = exchange.request_async(&send).await.map_err(|error| ProviderError::Exchange(causes(&error)))?;

        let jwks: Value = self.read_json(self.http.get(metadata.jwks_uri)).await?;
        let keys = Verifier::from_jwks(&jwks.to_string()).map_err(signature_error)?;
        let claims = keys.verify_signature(tokens.extra_fields().id_token.expose(), clock::cluster_ms()).map_err(signature_error)?;
        self.check_claims(&claims, &metadata.issuer, &login.nonce)?;
        check_domain(&claims, &self.issuer, self.hosted_domain.as_deref())?;
        let mut account = Account::from_claims(&claims, &self.groups_claim).ok_or(ProviderError::Claim("sub"))?;

        if let Some(url) = metadata.userinfo_endpoint.filter(|_| account.verified_email.is_none() || account.groups.is_none()) {
            let claims: Value = match self.read_json(self.http.get(url).bearer_auth(tokens.access_token().secret())).await {
                Ok(claims) => claims,
                Err(error) => return Ok((account, Some(error))),
            };
            let more = Account::from_claims(&claims, &self.groups_claim).filter(|more| more.subject == account.subject);
            account.complete(more.ok_or(ProviderError::Subject)?);
        }
        Ok((account, None))
    }

    /// Applies OpenID Connect Core 1.0, section 3.1.3.7.
    fn check_claims(&self, claims: &Value, issuer: &str, nonce: &str) -> Result<(), ProviderError> {
        let (now_s, leeway_s) = (clock::cluster_ms() as f64 / 1_000.0, self.leeway.as_secs_f64());
        let client_id = Value::from(self.client_id.as_str());
        let audiences = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        let checks = [
            ("iss", claims["iss"] == issuer),
            ("aud", audiences.contains(&client_id)),
            ("azp", claims.get("azp").map_or(audiences.len() == 1, |party| *party == client_id)),
            ("nonce", claims["nonce"] == nonce),
            ("exp", claims["exp"].as_f64().is_some_and(|end_s| now_s < end_s + leeway_s)),
            ("nbf", claims["nbf"].as_f64().is_none_or(|start_s| start_s <= now_s + leeway_s)),
        ];
        checks.into_iter().find(|(_, is_valid)| !is_valid).map_or(Ok(()), |(claim, _)| Err(ProviderError::Claim(claim)))
    }

    fn oauth_client(&self, redirect_uri: &Url) -> OAuthClient {
        OAuthClient::new(ClientId::new(self.client_id.clone()))
            .set_client_secret(ClientSecret::new(self.client_secret.load().expose().to_owned()))
            .set_redirect_uri(RedirectUrl::from_url(redirect_uri.clone()))
    }

    async fn discover(&self) -> Result<Metadata, ProviderError> {
        let metadata: Metadata = self.read_json(self.http.get(format!("{}/.well-known/openid-configuration", self.issuer))).await?;
        if metadata.issuer.trim_end_matches('/') != self.issuer {
            return Err(ProviderError::Issuer(metadata.issuer));
        }
        let endpoints = [metadata.authorization_endpoint.url(), metadata.token_endpoint.url(), &metadata.jwks_uri];
        let is_secure = endpoints.into_iter().chain(&metadata.userinfo_endpoint).all(is_secure_url);
        if is_secure { Ok(metadata) } else { Err(ProviderError::Insecure) }
    }

    async fn read_json<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T, ProviderError> {
        let request = request.header(ACCEPT, "application/json").build();
        let url = url_of(&request);
        let response = self.send(request).await?;
        if !response.status().is_success() {
            return Err(ProviderError::Request { url, cause: format!("status {}", response.status()) });
        }
        serde_json::from_slice(response.body()).map_err(|error| ProviderError::Request { url, cause: format!("invalid response: {error}") })
    }

    async fn send(&self, request: reqwest::Result<Request>) -> Result<HttpResponse, ProviderError> {
        let url = url_of(&request);
        let failed = |error: reqwest::Error| ProviderError::Request { url: url.clone(), cause: causes(&error.without_url()) };
        let mut incoming = self.http.execute(request.map_err(failed)?).await.map_err(failed)?;
        let mut response = HttpResponse::default();
        *response.status_mut() = incoming.status();
        while let Some(chunk) = incoming.chunk().await.map_err(failed)? {
            response.body_mut().extend_from_slice(&chunk);
            if response.body().len() > RESPONSE_MAX_BYTES {
                return Err(ProviderError::Request { url, cause: "the response is larger than 1 MiB".to_owned() });
            }
        }
        Ok(response)
    }
}

/// Applies `auth.oidc.hosted_domain`, and rejects Google accounts whose address Google does not manage.
///
/// A private Google account can be created for any address. It stays verified after its creator has lost the mailbox.
/// Only the accounts of an organisation have `hd`.
fn check_domain(claims: &Value, issuer: &str, hosted_domain: Option<&str>) -> Result<(), ProviderError> {
    let own_domain = claims["hd"].as_str().unwrap_or_default();
    if hosted_domain.is_some_and(|domain| !own_domain.eq_ignore_ascii_case(domain)) {
        return Err(ProviderError::Domain);
    }
    let email = claims["email"].as_str().unwrap_or_default().to_ascii_lowercase();
    if issuer == GOOGLE && own_domain.is_empty() && !GMAIL_SUFFIXES.iter().any(|suffix| email.ends_with(suffix)) {
        return Err(ProviderError::PrivateAccount);
    }
    Ok(())
}

fn http_client() -> Client {
    // This fails harmlessly if the same provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let user_agent = concat!("engage/", env!("CARGO_PKG_VERSION"));
    let builder = || {
        Client::builder().http1_only().timeout(REQUEST_TIMEOUT).redirect(Policy::none()).pool_max_idle_per_host(0).user_agent(user_agent)
    };
    // Building fails on a machine without CA certificates. The node must still start, and each login logs the TLS error.
    builder().build().or_else(|_| builder().tls_certs_only([]).build()).expect("a client without CA certificates reads no files")
}

fn url_of(request: &reqwest::Result<Request>) -> String {
    request.as_ref().map_or_else(|_| "the provider".to_owned(), |request| shown_address(request.url().as_str()))
}

/// Omits the verifier's hint, which refers to the settings for client tokens.
fn signature_error(error: impl Error) -> ProviderError {
    ProviderError::Signature(error.to_string().split("; hint").next().unwrap_or_default().to_owned())
}

fn causes(error: &dyn Error) -> String {
    std::iter::successors(Some(error), |&error| error.source()).map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn google_account_needs_an_address_that_google_manages() {
        let private = json!({"email": "ann@example.com", "email_verified": true});
        let workspace = json!({"email": "ann@example.com", "hd": "example.com"});
        let gmail = json!({"email": "Ann@Gmail.com"});
        assert!(matches!(check_domain(&private, GOOGLE, None), Err(ProviderError::PrivateAccount)));
        assert!(matches!(check_domain(&json!({"email": "ann@notgmail.com"}), GOOGLE, None), Err(ProviderError::PrivateAccount)));
        assert!(check_domain(&workspace, GOOGLE, None).is_ok() && check_domain(&gmail, GOOGLE, None).is_ok());
        assert!(check_domain(&private, "https://idp.example", None).is_ok());
        assert!(check_domain(&workspace, GOOGLE, Some("Example.com")).is_ok());
        assert!(matches!(check_domain(&gmail, GOOGLE, Some("example.com")), Err(ProviderError::Domain)));
    }
}
