//! Secrets stored in separate files, as orchestrators provide them. A file has one secret per line, so an old and a new
//! secret can both be valid during rotation. A running node reloads these files.

use std::path::Path;

use super::Config;
use super::error::Problem;
use super::oidc::Oidc;
use super::secret::{ApiKey, ApiKeyError, Secret};
use super::sections::{Auth, Cluster};

/// A larger file is almost certainly the wrong file.
const FILE_MAX_BYTES: u64 = 1 << 20;

/// Loads the secret files into the corresponding configuration fields.
pub(super) fn fill(config: &mut Config, problems: &mut Vec<Problem>) {
    let Config { auth, cluster, .. } = config;
    let mut load = |key: &str, path: Option<&Path>, field: &mut Option<Secret>| {
        let Some(path) = path else { return };
        if field.is_some() {
            return problems.push(Problem::of(&format!("{key}_file"), format!("conflicts with {key}; hint: set only one of them")));
        }
        match secrets(path) {
            Ok(secrets) => *field = secrets.into_iter().next(),
            Err(what) => problems.push(Problem::of(&format!("{key}_file"), what)),
        }
    };
    load("auth.jwt_secret", auth.jwt_secret_file.as_deref(), &mut auth.jwt_secret);
    load("auth.oidc.client_secret", auth.oidc.client_secret_file.as_deref(), &mut auth.oidc.client_secret);
    load("cluster.secret", cluster.secret_file.as_deref(), &mut cluster.secret);
    if let Err(what) = auth.read_api_keys() {
        problems.push(Problem::of("auth.api_keys_file", what));
    }
}

impl Cluster {
    /// Returns the configured cluster secret, or all secrets in `secret_file`.
    ///
    /// # Errors
    /// Returns the file's problem, phrased to follow the key name.
    pub fn secrets(&self) -> Result<Vec<Secret>, String> {
        self.secret_file.as_deref().map_or_else(|| Ok(self.secret.iter().cloned().collect()), secrets)
    }

    /// Like [`Cluster::secrets`], but also validates each secret.
    ///
    /// # Errors
    /// Fails if the file or one of its secrets is invalid.
    pub(crate) fn good_secrets(&self) -> Result<Vec<Secret>, String> {
        let secrets = self.secrets().map_err(|what| format!("cluster.secret_file {what}"))?;
        let mut problems = Vec::new();
        super::check::cluster_secrets(self, &secrets, &mut problems);
        if problems.is_empty() { Ok(secrets) } else { Err(super::ConfigError::Invalid(problems).to_string()) }
    }
}

impl Auth {
    /// Reloads `api_keys_file` and puts its keys after the configured keys.
    ///
    /// # Errors
    /// Returns the file's problem, phrased to follow the key name.
    pub(crate) fn read_api_keys(&mut self) -> Result<(), String> {
        let Some(path) = &self.api_keys_file else { return Ok(()) };
        let text = text_of(path)?;
        // A blank file may be partly written. Accepting it would make a starting node generate its own key and reject
        // all others.
        if text.trim().is_empty() {
            return Err(format!(
                "= {path:?} is empty and may still be being written; hint: for a file without keys, add a line that starts with #"
            ));
        }
        let read = |(line, key): (usize, &str)| match key.parse::<ApiKey>() {
            Ok(key) => Ok((line, key)),
            // The error's own hint shows a comma-separated list, which applies only to the variable.
            Err(ApiKeyError::Form) => Err(format!("= {path:?} line {line} is not name:key:role; hint: put one key on each line")),
            Err(error) => Err(format!("= {path:?} line {line} {error}")),
        };
        let (key_lines, keys): (Vec<usize>, Vec<ApiKey>) = lines(&text).map(read).collect::<Result<_, _>>()?;
        self.api_keys.truncate(self.api_keys.len() - self.key_lines.len());
        self.api_keys.extend(keys);
        self.key_lines = key_lines;
        Ok(())
    }

    /// Validates the API keys.
    ///
    /// # Errors
    /// Returns one line per problem.
    pub(crate) fn check_api_keys(&self) -> Result<(), String> {
        let mut problems = Vec::new();
        super::check::api_keys(self, &mut problems);
        if problems.is_empty() { Ok(()) } else { Err(super::ConfigError::Invalid(problems).to_string()) }
    }

    /// Validates the token secrets as a starting node does. Returns one line per problem.
    pub(crate) fn check_token_secrets(&self) -> Result<(), String> {
        let mut problems = Vec::new();
        super::check::token_secrets(self, &mut problems);
        if problems.is_empty() { Ok(()) } else { Err(super::ConfigError::Invalid(problems).to_string()) }
    }

    /// Returns the name of the configuration key that supplies the token secrets.
    #[must_use]
    pub(crate) fn token_secrets_key(&self) -> &'static str {
        if self.jwt_secret_file.is_some() { "auth.jwt_secret_file" } else { "auth.jwt_secret" }
    }

    /// Returns the configured token secret, or all secrets in `jwt_secret_file`.
    ///
    /// # Errors
    /// Returns the file's problem, phrased to follow the key name.
    pub(crate) fn token_secrets(&self) -> Result<Vec<Secret>, String> {
        self.jwt_secret_file.as_deref().map_or_else(|| Ok(self.jwt_secret.iter().cloned().collect()), secrets)
    }
}

impl Oidc {
    /// Returns the configured client secret, or the first secret in `client_secret_file`.
    pub(crate) fn read_client_secret(&self) -> Result<Secret, String> {
        let secret = match &self.client_secret_file {
            Some(path) => secrets(path).map_err(|what| format!("auth.oidc.client_secret_file {what}"))?.into_iter().next(),
            None => self.client_secret.clone(),
        };
        secret.ok_or_else(|| "auth.oidc.client_secret is missing".to_owned())
    }
}

/// Reads the secrets in a file.
fn secrets(path: &Path) -> Result<Vec<Secret>, String> {
    let secrets: Vec<Secret> = lines(&text_of(path)?).map(|(_, line)| Secret::new(line)).collect();
    if secrets.is_empty() { Err(format!("= {path:?} contains no secret; hint: put one secret on each line")) } else { Ok(secrets) }
}

/// Reads a file and strips any byte order mark.
fn text_of(path: &Path) -> Result<String, String> {
    let unreadable = |error: std::io::Error| format!("= {path:?} cannot be read: {error}");
    if std::fs::metadata(path).map_err(unreadable)?.len() > FILE_MAX_BYTES {
        return Err(format!("= {path:?} is larger than 1 MiB; hint: expected one secret per line"));
    }
    let text = std::fs::read_to_string(path).map_err(unreadable)?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// Returns the trimmed lines and their numbers, skipping empty lines and `#` comments.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let all = text.lines().enumerate().map(|(index, line)| (index + 1, line.trim()));
    all.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(text: &str) -> (tempfile::TempDir, std::path::PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        std::fs::write(&path, text).unwrap();
        (folder, path)
    }

    #[test]
    fn secret_file_ignores_bom_comments_and_whitespace() {
        let (_folder, path) = file("\u{feff}# the new one first\r\nfirst secret \r\n\r\nsecond\r\n");
        let shown: Vec<String> = secrets(&path).unwrap().iter().map(|secret| secret.expose().to_owned()).collect();
        assert_eq!(shown, ["first secret", "second"]);
        let (_folder, empty) = file("\n# nothing\n");
        assert!(secrets(&empty).unwrap_err().contains("contains no secret"));
        assert!(secrets(Path::new("/nowhere")).unwrap_err().contains("cannot be read"));
    }

    #[test]
    fn reload_replaces_only_file_keys() {
        let (_folder, path) = file("shop:0123456789abcdef:publish");
        let own = ApiKey { name: "own".to_owned(), key: Secret::new("fedcba9876543210"), role: super::super::Role::Admin };
        let mut auth = Auth { api_keys: vec![own], api_keys_file: Some(path.clone()), ..Auth::default() };
        let names = |auth: &Auth| auth.api_keys.iter().map(|key| key.name.clone()).collect::<Vec<_>>();
        auth.read_api_keys().unwrap();
        assert_eq!(names(&auth), ["own", "shop"]);
        std::fs::write(&path, "crm:0123456789abcdef:read\nweb:0123456789abcdeg:publish").unwrap();
        auth.read_api_keys().unwrap();
        assert_eq!(names(&auth), ["own", "crm", "web"]);
        std::fs::write(&path, "planted").unwrap();
        let error = auth.read_api_keys().unwrap_err();
        assert!(error.contains("name:key:role") && !error.contains("planted"), "{error}");
        std::fs::write(&path, "\n").unwrap();
        assert!(auth.read_api_keys().unwrap_err().contains("is empty"));
        assert_eq!(names(&auth), ["own", "crm", "web"], "a bad file changes nothing");
        std::fs::write(&path, "# no keys\n").unwrap();
        auth.read_api_keys().unwrap();
        assert_eq!(names(&auth), ["own"]);
    }

    #[test]
    fn blank_key_file_is_rejected() {
        for blank in ["", "\n", "\u{feff}\r\n"] {
            let (_folder, path) = file(blank);
            let path = path.to_str().unwrap();
            let error = Config::load_from(None, [("ENGAGE_AUTH__API_KEYS_FILE", path)]).unwrap_err().to_string();
            assert!(
                error.contains("auth.api_keys_file") && error.contains("is empty and may still be being written"),
                "{blank:?}: {error}"
            );
        }
        let (_folder, path) = file("# no keys yet\n");
        Config::load_from(None, [("ENGAGE_AUTH__API_KEYS_FILE", path.to_str().unwrap())]).unwrap();
    }

    #[test]
    fn key_rotation_requires_the_same_role() {
        let (_folder, path) = file("shop:0123456789abcdef-old:publish\nshop:0123456789abcdef-new:publish");
        let mut auth = Auth { api_keys_file: Some(path.clone()), ..Auth::default() };
        auth.read_api_keys().unwrap();
        auth.check_api_keys().unwrap();
        std::fs::write(&path, "shop:0123456789abcdef-old:publish\nshop:0123456789abcdef-new:admin").unwrap();
        auth.read_api_keys().unwrap();
        assert!(auth.check_api_keys().unwrap_err().contains("the same role"));
    }

    #[test]
    fn file_errors_name_key_and_line() {
        let (_folder, path) = file("# our shops\n\nshop:0123456789abcdef:publish\nweb:short:publish");
        let own = ApiKey { name: "own".to_owned(), key: Secret::new("fedcba9876543210"), role: super::super::Role::Admin };
        let mut auth = Auth { api_keys: vec![own], api_keys_file: Some(path.clone()), ..Auth::default() };
        auth.read_api_keys().unwrap();
        let error = auth.check_api_keys().unwrap_err();
        assert!(error.starts_with(&format!("auth.api_keys_file = {path:?} line 4 has 5 bytes")), "{error}");
        for (wrong, what) in [("web:0123456789abcdeg:king", "has an unknown role"), ("planted", "is not name:key:role")] {
            std::fs::write(&path, format!("\n# our shops\n{wrong}\n")).unwrap();
            let error = auth.read_api_keys().unwrap_err();
            assert!(error.starts_with(&format!("= {path:?} line 3 {what}")), "{error}");
        }
        let cluster = |path: &Path| Cluster { secret_file: Some(path.to_owned()), ..Cluster::default() };
        for path in [path.as_path(), Path::new("/nowhere")] {
            let error = cluster(path).good_secrets().unwrap_err();
            assert!(error.starts_with("cluster.secret_file "), "{error}");
        }
    }
}
