//! The `[backup]` section, and the URLs under which backups are stored.

use std::path::PathBuf;
use std::str::FromStr;

use reqwest::Url;
use serde::{Deserialize, Serialize};

use super::error::Problem;
use super::units::Span;

/// `[backup]`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Backup {
    pub url: Option<String>,
    pub every: Span,
    pub keep: u32,
}

impl Default for Backup {
    fn default() -> Self {
        Backup { url: None, every: Span::from_secs(24 * 3_600), keep: 7 }
    }
}

impl Backup {
    /// Validates `url`.
    pub(super) fn problem(&self) -> Option<Problem> {
        let message = match self.url.as_deref()?.parse::<BackupUrl>() {
            Ok(url) if url.is_single_backup() => "names one backup; hint: name the prefix or directory for all backups".to_owned(),
            Ok(_) => return None,
            Err(error) => error.to_string(),
        };
        Some(Problem::of("backup.url", message))
    }
}

/// The URL of one backup, or of a prefix or directory with backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupUrl {
    File(PathBuf),
    /// `key` has no leading or trailing slash. It is empty for the whole bucket.
    S3 {
        bucket: String,
        key: String,
    },
}

/// An invalid [`BackupUrl`]. The message never repeats the URL, which might contain credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupUrlError {
    #[error("is not an s3:// or file:// URL; hint: use s3://bucket/prefix or file:///path/to/directory")]
    Scheme,
    #[error("has no valid bucket name; hint: use s3://bucket/prefix, and put the endpoint and credentials in the AWS_* variables")]
    Bucket,
    #[error("has an invalid prefix; hint: use s3://bucket/prefix, without a query or empty, . or .. segments")]
    Prefix,
    #[error("is not an absolute local path; hint: use three slashes and no query, like file:///var/backups/engage")]
    Path,
}

impl BackupUrl {
    /// The end of a backup's name.
    pub(crate) const EXTENSION: &str = ".backup";

    /// Whether the URL names one backup instead of a prefix or directory.
    #[must_use]
    pub(crate) fn is_single_backup(&self) -> bool {
        match self {
            BackupUrl::File(path) => path.to_string_lossy().ends_with(BackupUrl::EXTENSION),
            BackupUrl::S3 { key, .. } => key.ends_with(BackupUrl::EXTENSION),
        }
    }
}

impl FromStr for BackupUrl {
    type Err = BackupUrlError;

    fn from_str(text: &str) -> Result<BackupUrl, BackupUrlError> {
        if text.starts_with("file://") {
            let url = Url::parse(text).ok().filter(|url| url.query().is_none() && url.fragment().is_none());
            return url.and_then(|url| url.to_file_path().ok()).map(BackupUrl::File).ok_or(BackupUrlError::Path);
        }
        // Like the AWS CLI, this takes the key literally instead of percent-decoding it.
        let rest = text.strip_prefix("s3://").ok_or(BackupUrlError::Scheme)?.trim_end_matches('/');
        let (bucket, key) = rest.split_once('/').unwrap_or((rest, ""));
        let is_name = bucket.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        if !is_name || !bucket.starts_with(|first: char| first.is_ascii_alphanumeric()) {
            return Err(BackupUrlError::Bucket);
        }
        let is_invalid = |segment: &str| matches!(segment, "" | "." | "..") || segment.contains(|c: char| c == '?' || c.is_control());
        if !key.is_empty() && key.split('/').any(is_invalid) {
            return Err(BackupUrlError::Prefix);
        }
        Ok(BackupUrl::S3 { bucket: bucket.to_owned(), key: key.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_parsed() {
        let s3 = |key: &str| Ok(BackupUrl::S3 { bucket: "b".to_owned(), key: key.to_owned() });
        for (text, expected) in [
            ("s3://b", s3("")),
            ("s3://b/prod/engage/", s3("prod/engage")),
            ("file:///var/my%20backups", Ok(BackupUrl::File("/var/my backups".into()))),
            ("/var/backups", Err(BackupUrlError::Scheme)),
            ("file://backups/engage", Err(BackupUrlError::Path)),
            ("s3://", Err(BackupUrlError::Bucket)),
            ("s3://b/a//c", Err(BackupUrlError::Prefix)),
            ("s3://b/a?region=x", Err(BackupUrlError::Prefix)),
        ] {
            assert_eq!(text.parse::<BackupUrl>(), expected, "{text}");
        }
    }

    #[test]
    fn section_rejects_credentials_and_single_backups() {
        let problem = |url: &str| Backup { url: Some(url.to_owned()), ..Backup::default() }.problem().map(|problem| problem.to_string());
        assert_eq!(problem("s3://b/prefix"), None);
        assert!(problem("s3://b/one.backup").unwrap().contains("names one backup"));
        let message = problem("s3://id:planted@b/prefix").unwrap();
        assert!(message.contains("AWS_*") && !message.contains("planted"), "{message}");
    }
}
