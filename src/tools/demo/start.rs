//! Starts, runs and stops the demo.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use actix_web::dev::Server;
use actix_web::web;

use super::guard::{self, Guard};
use super::proxies::Proxies;
use super::site::{self, Shared};
use super::{DemoError, ports, user, view};
use crate::tools::local_cluster::{Fleet, Plan, Progress};

/// Short enough to watch a device lose its delivery, but longer than two elections.
pub(super) const LEASE: Duration = Duration::from_secs(4);
/// Each of the three nodes leads two shards.
const SHARDS: u16 = 6;

/// Options for [`Demo::start`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DemoOptions {
    /// The port of the page.
    pub port: Option<u16>,
}

/// A running demo. Dropping it stops the nodes.
pub(crate) struct Demo {
    server: Server,
    port: u16,
    shared: web::Data<Shared>,
}

impl Demo {
    /// Starts the cluster and the page server. This takes a few seconds and reports progress through `on_progress`.
    ///
    /// # Errors
    /// Returns [`DemoError`] after stopping everything that was started.
    pub async fn start(options: DemoOptions, on_progress: impl Fn(Progress)) -> Result<Demo, DemoError> {
        let listener = ports::listen(options.port)?;
        let port = listener.local_addr().map_err(DemoError::NoPort)?.port();
        let nodes = Fleet::start(plan(port), &on_progress).await?;
        let settings: Vec<_> = nodes.all().map(|(process, _)| process.settings()).collect();
        let lines = Proxies::start(&user::DEVICES, &settings).await?;
        user::introduce(&nodes).await?;
        let shard = view::shard(&nodes).await.map(OnceLock::from).unwrap_or_default();
        let connect_urls: Vec<String> = lines.all().iter().flat_map(|device| &device.lines).map(|line| line.url.clone()).collect();
        let shared = web::Data::new(Shared { nodes, lines, shard, forgotten_at: AtomicU64::new(0) });
        let server = site::serve(listener, shared.clone(), Guard::new(port, &connect_urls))?;
        Ok(Demo { server, port, shared })
    }

    /// Returns the URL of the page.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Returns whether the page uses the default port.
    #[must_use]
    pub fn has_usual_port(&self) -> bool {
        self.port == ports::PAGE_PORT
    }

    /// Returns the directory that contains the nodes' files.
    #[must_use]
    pub fn folder(&self) -> &Path {
        self.shared.nodes.folder()
    }

    /// The names and addresses of the nodes.
    #[must_use]
    pub fn nodes(&self) -> Vec<(String, String)> {
        self.shared.nodes.all().map(|(process, _)| (process.settings().name.clone(), process.settings().url())).collect()
    }

    /// Serves the page until `end` completes, then stops the nodes.
    ///
    /// # Errors
    /// Returns [`DemoError::Site`] if the page server fails.
    pub async fn run(self, end: impl Future<Output = ()>) -> Result<(), DemoError> {
        let Demo { server, shared, .. } = self;
        let ended = tokio::select! {
            () = end => Ok(()),
            ended = server => ended.map_err(DemoError::Site),
        };
        // Kill the nodes for a fast exit. Their data is about to be deleted anyway.
        shared.nodes.end();
        ended
    }
}

fn plan(page_port: u16) -> Plan {
    Plan {
        prefix: "engage-demo-",
        shards: SHARDS,
        lease: LEASE,
        origins: guard::origins(page_port),
        first_port: ports::beside(page_port),
        threads: Some((1, 2)),
        ..Plan::default()
    }
}
