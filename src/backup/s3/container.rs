//! Container credentials from an `AWS_CONTAINER_CREDENTIALS_FULL_URI` that has no token file.
//!
//! The AWS SDKs then send `AWS_CONTAINER_AUTHORIZATION_TOKEN`, or no token. `object_store` ignores the URI instead, and
//! uses the role of the instance. It therefore gets an empty token file, and a client that corrects the header.

use async_trait::async_trait;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::client::{HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService, ReqwestConnector};
use object_store::{ClientOptions, HeaderValue};
use reqwest::header::AUTHORIZATION;

/// Makes `builder` request container credentials with `token`. Use the built store only for its credentials.
pub(super) fn with_token(builder: AmazonS3Builder, token: Option<&str>) -> Result<AmazonS3Builder, String> {
    let token = token.map(HeaderValue::from_str).transpose();
    let token = token.map_err(|_| "AWS_CONTAINER_AUTHORIZATION_TOKEN contains control characters".to_owned())?;
    Ok(builder.with_config(AmazonS3ConfigKey::ContainerAuthorizationTokenFile, "/dev/null").with_http_connector(TokenConnector { token }))
}

#[derive(Debug)]
struct TokenConnector {
    token: Option<HeaderValue>,
}

impl HttpConnector for TokenConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(TokenClient { client: ReqwestConnector::default().connect(options)?, token: self.token.clone() }))
    }
}

#[derive(Debug)]
struct TokenClient {
    client: HttpClient,
    token: Option<HeaderValue>,
}

#[async_trait]
impl HttpService for TokenClient {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        match &self.token {
            Some(token) => request.headers_mut().insert(AUTHORIZATION, token.clone()),
            None => request.headers_mut().remove(AUTHORIZATION),
        };
        self.client.execute(request).await
    }
}
