//! The messages that a node prints at startup: its address, its console and, on first start, next steps.

use std::path::{Path, PathBuf};

use crate::cli::escape::quoted;
use crate::cli::target::url_of;
use crate::config::{Config, Role, secrets};

/// Warns that a new cluster was created. After data loss, publishers and clients cannot tell it from the old cluster.
pub(in crate::cli) const NEW_CLUSTER: &str = "new cluster: this node had no data and created a single-node cluster; if it belongs to an existing cluster, stop it and run `engage join …` with an empty data_dir or once with --set-aside";

/// Returns a warning for an unoptimised build, so that it is not deployed or benchmarked by accident.
pub(in crate::cli) fn not_optimised() -> Option<&'static str> {
    (env!("ENGAGE_OPT_LEVEL") == "0")
        .then_some("this build is not optimised: it is fully functional, but several times slower than `cargo build --release`")
}

/// The inputs of the startup messages.
pub(in crate::cli) struct Greeting<'a> {
    pub(in crate::cli) config: &'a Config,
    /// The node's URL.
    pub(in crate::cli) url: String,
    /// The configuration file, if one was given on the command line.
    pub(in crate::cli) file: Option<&'a Path>,
    /// The command that runs this program from the current directory.
    pub(in crate::cli) program: String,
}

impl Greeting<'_> {
    /// The line that announces the node. Scripts match on it.
    pub(in crate::cli) fn serves(&self) -> String {
        let node = &self.config.node;
        format!("engage serves {} as node {}; pid {}", self.url, node.name, std::process::id())
    }

    /// Explains how to open the console. `login_link` is the only secret in any of these messages.
    pub(in crate::cli) fn console(&self, login_link: Option<String>) -> String {
        if let Some(link) = login_link {
            return format!("\nlog in to the console with this link, which works once within 10 minutes:\n\n  {link}\n");
        }
        let (keys, file) = (&self.config.auth.api_keys, self.secrets_file());
        let generated = secrets::read(&self.config.node.data_dir).ok().flatten();
        let key = match generated.map(|generated| generated.auth.api_keys.iter().any(|key| keys.contains(key))) {
            Some(true) => format!("the API key in {}", file.display()),
            Some(false) => format!("one of your API keys; configuring them disables the generated admin key in {}", file.display()),
            None => "one of your API keys".to_owned(),
        };
        let has_admin = keys.iter().any(|key| key.role == Role::Admin);
        let warning = if has_admin { "" } else { "\nno API key has the role admin, which `engage status`, backups and erasures need" };
        format!("the console is at {}/console; log in with {key}{warning}", self.url)
    }

    fn secrets_file(&self) -> PathBuf {
        self.config.node.data_dir.join(secrets::FILE_NAME)
    }

    /// The first-start message: the location of the generated secrets, and example commands.
    pub(in crate::cli) fn first_start(&self) -> String {
        let mut text = format!(
            "first start: generated secrets are in {}, readable only by you; commands on this machine use them automatically.\ntry these in other terminals:\n",
            self.secrets_file().display()
        );
        let (node, local) = self.options();
        // The commands send the generated secrets only to the address in `http.listen`.
        let address = self.url.split_once("://").map(|(_, address)| address).filter(|_| !node.is_empty());
        let listen = address.map(|address| format!("ENGAGE_HTTP__LISTEN={address} ")).unwrap_or_default();
        // `--ack` completes every campaign of its user, so this must not be the user of the tutorial's app.
        for command in [
            format!("connect --user bob --device phone --ack{node}{local}"),
            format!("publish --user bob --id hello --payload '{{\"title\":\"Hello, Bob\"}}'{node}{local}"),
            format!("token --user bob{local}"),
        ] {
            text += &format!("\n  {listen}{} {command}", self.program);
        }
        text + "\n"
    }

    /// Returns the options that select this node and its files. Another terminal has the same working directory, but
    /// not this process's environment.
    fn options(&self) -> (String, String) {
        let nothing: [(&str, &str); 0] = [];
        let seen = Config::load_from(self.file, nothing).unwrap_or_default();
        let node = if url_of(&seen) == self.url { String::new() } else { format!(" --url {}", self.url) };
        let mut local = self.file.map(|file| format!(" --config {}", quoted(file))).unwrap_or_default();
        if seen.node.data_dir != self.config.node.data_dir {
            local += &format!(" --data-dir {}", quoted(&self.config.node.data_dir));
        }
        (node, local)
    }
}

/// Returns the command that runs this program from the current directory.
pub(in crate::cli) fn program() -> String {
    let own = std::env::current_exe().and_then(|path| path.canonicalize());
    let Ok(own) = own else { return "engage".to_owned() };
    let path = std::env::var_os("PATH").unwrap_or_default();
    let is_found = std::env::split_paths(&path).any(|folder| folder.join("engage").canonicalize().is_ok_and(|found| found == own));
    if is_found {
        return "engage".to_owned();
    }
    let inside = std::env::current_dir().ok().and_then(|folder| own.strip_prefix(folder).ok().map(PathBuf::from));
    quoted(&inside.unwrap_or(own))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ApiKey, Secret};

    #[test]
    fn default_config_needs_no_options() {
        let config = Config::default();
        let greeting = Greeting { config: &config, url: url_of(&config), file: None, program: "engage".to_owned() };
        assert_eq!(greeting.options(), (String::new(), String::new()));
        assert!(greeting.first_start().contains("data/secrets.toml"));
    }

    #[test]
    fn missing_admin_key_is_reported() {
        for (role, is_reported) in [(Role::Publish, true), (Role::Admin, false)] {
            let mut config = Config::default();
            config.auth.api_keys = vec![ApiKey { name: "app".to_owned(), key: Secret::new("key"), role }];
            let greeting = Greeting { config: &config, url: url_of(&config), file: None, program: "engage".to_owned() };
            assert_eq!(greeting.console(None).contains("no API key has the role admin"), is_reported);
        }
    }

    #[test]
    fn environment_settings_become_options() {
        let mut config = Config::default();
        config.http.listen = "127.0.0.1:7500".parse().expect("the address is valid");
        config.node.data_dir = "/srv/it's mine".into();
        let greeting = Greeting { config: &config, url: url_of(&config), file: None, program: "engage".to_owned() };
        let (node, local) = greeting.options();
        assert_eq!(node, " --url http://127.0.0.1:7500");
        assert!(greeting.first_start().contains("\n  ENGAGE_HTTP__LISTEN=127.0.0.1:7500 engage publish "));
        assert_eq!(local, r#" --data-dir "/srv/it's mine""#);
    }
}
