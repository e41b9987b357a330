//! Builds the S3 clients from the standard `AWS_*` variables.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::{Certificate, ClientOptions};
use reqwest::Url;

use super::explain::{self, MISSING_CREDENTIALS_HINT};
use super::timeouts::{RETRIES_MAX, Timeouts};
use super::{Bucket, container};

/// The variables that name the S3 endpoint, in order of precedence.
const S3_ENDPOINTS: [&str; 3] = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];
const METADATA_ENDPOINT: &str = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
const REGIONS: [&str; 2] = ["AWS_REGION", "AWS_DEFAULT_REGION"];
const KEYS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
const CONTAINER_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
/// The region prefixes and domains of the public partitions other than `amazonaws.com`, which is the only one that
/// `object_store` knows.
const PARTITIONS: [(&str, &str); 2] = [("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu")];

/// The `AWS_*` variables. Values are trimmed, and an empty variable counts as unset.
pub(super) struct Environment(BTreeMap<String, String>);

impl Environment {
    pub(super) fn of_process() -> Environment {
        Environment::new(std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?))))
    }

    pub(super) fn new(variables: impl Iterator<Item = (String, String)>) -> Environment {
        let variables = variables.map(|(name, value)| (name, value.trim().to_owned()));
        Environment(variables.filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty()).collect())
    }

    /// Sends no request.
    pub(super) fn connect(&self, bucket: &str) -> Result<Bucket, String> {
        // This fails harmlessly if the provider is already installed.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let build = |builder: AmazonS3Builder| builder.build().map_err(|error| explain::cause(&error));
        let credentials = build(self.credentials_builder(bucket)?)?.credentials().clone();
        let client = |timeouts| build(self.builder(bucket, timeouts)?.with_credentials(credentials.clone()));
        let default_endpoint = || format!("https://s3.{}.{}", self.region(), self.partition_domain().unwrap_or("amazonaws.com"));
        Ok(Bucket {
            name: bucket.to_owned(),
            store: client(Timeouts::REQUESTS)?,
            uploads: client(Timeouts::UPLOADS)?,
            endpoint: self.first(&S3_ENDPOINTS).map_or_else(default_endpoint, str::to_owned),
        })
    }

    fn credentials_builder(&self, bucket: &str) -> Result<AmazonS3Builder, String> {
        let builder = self.builder(bucket, Timeouts::CREDENTIALS)?;
        if self.has(CONTAINER_URI) && !self.has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") && !self.has_source_before_container_uri() {
            return container::with_token(builder, self.get("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
        }
        Ok(builder)
    }

    fn builder(&self, bucket: &str, timeouts: Timeouts) -> Result<AmazonS3Builder, String> {
        self.check_values()?;
        self.check_credentials()?;
        let mut builder = self
            .partition_builder(bucket)
            .with_client_options(self.options()?.with_timeout(timeouts.attempt))
            .with_retry(timeouts.retry_config(self.retries_max()?))
            // Not every S3-compatible server has the bulk delete request.
            .with_disable_bulk_delete(true);
        // Object Lock requires a checksum on uploads, but some S3-compatible servers reject the header.
        if !self.get("AWS_REQUEST_CHECKSUM_CALCULATION").is_some_and(|value| value.eq_ignore_ascii_case("when_required")) {
            builder = builder.with_checksum_algorithm(Checksum::SHA256);
        }
        for (name, value) in &self.0 {
            if let Ok(key) = name.to_ascii_lowercase().parse::<AmazonS3ConfigKey>() {
                builder = builder.with_config(key, value.as_str());
            }
        }
        if let Some(endpoint) = self.get(METADATA_ENDPOINT) {
            builder = builder.with_metadata_endpoint(endpoint.trim_end_matches('/'));
        }
        Ok(builder.with_bucket_name(bucket))
    }

    /// Returns a builder with the default endpoints of the region's partition.
    fn partition_builder(&self, bucket: &str) -> AmazonS3Builder {
        let Some(domain) = self.partition_domain() else { return AmazonS3Builder::new() };
        let region = self.region();
        let subdomain = if self.is_on("AWS_VIRTUAL_HOSTED_STYLE_REQUEST") { format!("{bucket}.") } else { String::new() };
        let service = if self.is_on("AWS_USE_DUALSTACK_ENDPOINT") { "s3.dualstack" } else { "s3" };
        AmazonS3Builder::new()
            .with_endpoint(format!("https://{subdomain}{service}.{region}.{domain}"))
            .with_config(AmazonS3ConfigKey::StsEndpoint, format!("https://sts.{region}.{domain}"))
    }

    fn partition_domain(&self) -> Option<&'static str> {
        PARTITIONS.into_iter().find_map(|(prefix, domain)| self.region().starts_with(prefix).then_some(domain))
    }

    fn region(&self) -> &str {
        self.first(&REGIONS).unwrap_or("us-east-1")
    }

    fn retries_max(&self) -> Result<usize, String> {
        let Some(attempts) = self.get("AWS_MAX_ATTEMPTS") else { return Ok(RETRIES_MAX) };
        let attempts: NonZeroUsize = attempts.parse().map_err(|_| "AWS_MAX_ATTEMPTS is not a positive number; hint: remove it")?;
        Ok(attempts.get() - 1)
    }

    fn options(&self) -> Result<ClientOptions, String> {
        let is_plain = self.first(&S3_ENDPOINTS).is_some_and(|endpoint| endpoint.starts_with("http://"));
        // Loading root certificates fails on a machine that has none. Plain HTTP needs them only for credentials.
        let has_https_container = self.get(CONTAINER_URI).is_some_and(|uri| uri.starts_with("https://"));
        let needs_roots = !is_plain || has_https_container || self.has("AWS_WEB_IDENTITY_TOKEN_FILE");
        let mut options = ClientOptions::new().with_allow_http(is_plain).with_no_system_certificates(!needs_roots);
        if let Some(path) = self.get("AWS_CA_BUNDLE") {
            let pem = std::fs::read(path).map_err(|error| format!("AWS_CA_BUNDLE = {path:?} cannot be read: {error}"))?;
            let certificates = Certificate::from_pem_bundle(&pem).ok().filter(|certificates| !certificates.is_empty());
            for certificate in certificates.ok_or_else(|| format!("AWS_CA_BUNDLE = {path:?} contains no valid PEM certificate"))? {
                options = options.with_root_certificate(certificate);
            }
        }
        Ok(options)
    }

    /// Rejects values that do not fit into a URL or a header, because `object_store` panics on them.
    fn check_values(&self) -> Result<(), String> {
        for (name, value) in &self.0 {
            let name = name.as_str();
            let is_url = S3_ENDPOINTS.contains(&name) || name == METADATA_ENDPOINT || name == "AWS_ENDPOINT_URL_STS";
            if is_url && !is_endpoint(value) {
                return Err(format!("{name} is not an HTTP URL without credentials; hint: use one like https://s3.example.com:9000"));
            }
            if REGIONS.contains(&name) && !value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
                return Err(format!("{name} is not a region; hint: use one like eu-west-1"));
            }
            if matches!(name, "AWS_ACCESS_KEY_ID" | "AWS_SESSION_TOKEN") && !is_printable(value) {
                return Err(format!("{name} contains whitespace or characters that are not ASCII"));
            }
        }
        Ok(())
    }

    /// Rejects incomplete keys, and the absence of credentials if the instance metadata service must not be used.
    fn check_credentials(&self) -> Result<(), String> {
        let [id, secret] = KEYS;
        if self.has(id) != self.has(secret) {
            return Err(format!("incomplete AWS credentials; hint: set both {id} and {secret}"));
        }
        let has_source = self.has_source_before_container_uri() || self.has(CONTAINER_URI);
        if !has_source && self.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            return Err(format!("no AWS credentials; hint: {MISSING_CREDENTIALS_HINT}"));
        }
        Ok(())
    }

    /// Whether a source of credentials is configured that takes precedence over [`CONTAINER_URI`].
    fn has_source_before_container_uri(&self) -> bool {
        self.has(KEYS[0])
            || (self.has("AWS_WEB_IDENTITY_TOKEN_FILE") && self.has("AWS_ROLE_ARN"))
            || self.has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
    }

    /// Reads a flag as `object_store` does.
    fn is_on(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| ["1", "true", "on", "yes", "y"].iter().any(|on| value.eq_ignore_ascii_case(on)))
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    fn first(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.get(name))
    }
}

fn is_printable(value: &str) -> bool {
    value.bytes().all(|byte| byte.is_ascii_graphic())
}

fn is_endpoint(value: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b":/.-_~[]".contains(&byte);
    (value.starts_with("http://") || value.starts_with("https://")) && value.bytes().all(is_allowed) && Url::parse(value).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn builder(variables: &[(&str, &str)]) -> Result<AmazonS3Builder, String> {
        Environment::new(variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))).credentials_builder("b")
    }

    #[test]
    fn values_are_trimmed_and_region_wins_over_default_region() {
        let variables = [("AWS_REGION", "eu-west-1"), ("AWS_DEFAULT_REGION", "us-west-2"), ("AWS_SESSION_TOKEN", "t\n"), (KEYS[0], "")];
        let builder = builder(&variables).unwrap();
        assert_eq!(builder.get_config_value(&AmazonS3ConfigKey::Region).as_deref(), Some("eu-west-1"));
        assert_eq!(builder.get_config_value(&AmazonS3ConfigKey::Token).as_deref(), Some("t"));
        assert_eq!(builder.get_config_value(&AmazonS3ConfigKey::AccessKeyId), None);
    }

    #[test]
    fn other_partitions_have_their_own_endpoints() {
        let value = |key, variables: &[(&str, &str)]| builder(variables).unwrap().get_config_value(&key);
        let s3 = |variables: &[(&str, &str)]| value(AmazonS3ConfigKey::Endpoint, variables);
        let china = ("AWS_REGION", "cn-north-1");
        let flags = [china, ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "true"), ("AWS_USE_DUALSTACK_ENDPOINT", "true")];
        assert_eq!(s3(&[china]).unwrap(), "https://s3.cn-north-1.amazonaws.com.cn");
        assert_eq!(value(AmazonS3ConfigKey::StsEndpoint, &[china]).unwrap(), "https://sts.cn-north-1.amazonaws.com.cn");
        assert_eq!(s3(&flags).unwrap(), "https://b.s3.dualstack.cn-north-1.amazonaws.com.cn");
        assert_eq!(s3(&[china, ("AWS_ENDPOINT_URL", "https://s3.example.com")]).unwrap(), "https://s3.example.com");
        assert_eq!(s3(&[("AWS_DEFAULT_REGION", "eusc-de-east-1")]).unwrap(), "https://s3.eusc-de-east-1.amazonaws.eu");
        assert_eq!(s3(&[("AWS_REGION", "eu-west-1")]), None);
    }

    #[test]
    fn checksums_are_sent_unless_turned_off() {
        let checksum = |variables: &[(&str, &str)]| builder(variables).unwrap().get_config_value(&AmazonS3ConfigKey::Checksum);
        assert_eq!(checksum(&[]).as_deref(), Some("sha256"));
        assert_eq!(checksum(&[("AWS_REQUEST_CHECKSUM_CALCULATION", "WHEN_REQUIRED")]), None);
    }

    #[test]
    fn invalid_variables_are_named_without_their_values() {
        for (name, value) in [
            ("AWS_ENDPOINT_URL", "planted:9000"),
            ("AWS_ENDPOINT_URL", "https://id:planted@s3.example.com"),
            ("AWS_REGION", "planted region"),
            ("AWS_SESSION_TOKEN", "planted\ntoken"),
            ("AWS_SECRET_ACCESS_KEY", "planted"),
            ("AWS_MAX_ATTEMPTS", "planted"),
        ] {
            let error = builder(&[(name, value)]).unwrap_err();
            assert!(error.contains(name) && !error.contains("planted"), "{error}");
        }
    }

    #[test]
    fn disabled_metadata_service_requires_other_credentials() {
        let disabled = ("AWS_EC2_METADATA_DISABLED", "true");
        assert!(builder(&[disabled]).unwrap_err().contains("no AWS credentials"));
        assert!(builder(&[disabled, ("AWS_WEB_IDENTITY_TOKEN_FILE", "/token"), ("AWS_ROLE_ARN", "arn")]).is_ok());
    }
}
