//! Writes one configuration file per node, so that commands such as `engage status --config <file>` work too.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use serde_json::json;

use super::{FleetError, Plan};

/// Settings that differ between nodes.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) name: String,
    pub(crate) http_port: u16,
    pub(crate) cluster_port: u16,
    /// The directory for the node's log and configuration file.
    pub(crate) folder: PathBuf,
    pub(crate) data_dir: PathBuf,
}

impl Settings {
    /// Returns the node's HTTP URL.
    pub(crate) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.http_port)
    }

    pub(crate) fn data_dir(&self) -> PathBuf {
        self.data_dir.clone()
    }

    pub(crate) fn file(&self) -> PathBuf {
        self.folder.join(format!("{}.toml", self.name))
    }

    pub(crate) fn log(&self) -> PathBuf {
        self.folder.join(format!("{}.log", self.name))
    }

    /// Returns the node's HTTP socket address.
    pub(crate) fn address(&self) -> SocketAddr {
        SocketAddr::new(Ipv4Addr::LOCALHOST.into(), self.http_port)
    }

    /// Writes the configuration file.
    pub(crate) fn write(&self, plan: &Plan) -> Result<(), FleetError> {
        fs::write(self.file(), self.text(plan)).map_err(|error| FleetError::File { path: self.file(), error })
    }

    fn text(&self, plan: &Plan) -> String {
        let Settings { name, http_port, cluster_port, .. } = self;
        // JSON strings are valid TOML strings.
        let data_dir = json!(Path::new(&self.data_dir()).to_string_lossy());
        let origins = json!(plan.origins);
        let storage = if plan.is_durable { "disk" } else { "memory" };
        let (shards, lease_ms, more) = (plan.shards, plan.lease.as_millis(), &plan.more);
        let delay_ms = plan.commit_delay.as_millis();
        let (workers, threads) = plan.threads.unwrap_or_default();
        format!(
            "# Temporary local node. This file is removed when the program that started the node exits.\n\
             [node]\nname = \"{name}\"\ndata_dir = {data_dir}\nstorage = \"{storage}\"\n\n\
             [http]\nlisten = \"127.0.0.1:{http_port}\"\nallowed_origins = {origins}\nworkers = {workers}\n\n\
             [cluster]\nlisten = \"127.0.0.1:{cluster_port}\"\nshards = {shards}\nlease = \"{lease_ms}ms\"\n\
             commit_delay = \"{delay_ms}ms\"\nthreads = {threads}\n{more}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;
    use std::time::Duration;

    #[test]
    fn written_configuration_is_valid() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let odd = folder.path().join("a \"quoted\" folder\\");
        fs::create_dir(&odd).expect("creation succeeds");
        let settings =
            Settings { name: "n2".to_owned(), http_port: 7482, cluster_port: 7485, folder: odd.clone(), data_dir: odd.join("n2") };
        let plan = Plan { origins: vec!["http://127.0.0.1:7480".to_owned()], lease: Duration::from_secs(4), ..Plan::default() };
        settings.write(&plan).expect("write succeeds");
        let nothing: [(&str, &str); 0] = [];
        let config = Config::load_from(Some(&settings.file()), nothing).expect("valid configuration");
        assert_eq!(config.node.data_dir, odd.join("n2"));
        assert_eq!(config.http.allowed_origins, ["http://127.0.0.1:7480"]);
        assert_eq!(config.cluster.lease.ms(), 4_000);
        assert!(config.advice().is_empty(), "{:?}", config.advice());
    }
}
