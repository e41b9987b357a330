//! `engage join`: starts a node that joins the cluster of a peer, shows how far it is, and goes on serving. Interrupted and run again, it goes on where it was.

use std::path::PathBuf;
use std::sync::Mutex;

use anyhow::{anyhow, bail};
use clap::Args;

use super::output;
use super::parent_watch::ParentWatch;
use super::progress::ProgressDisplay;
use super::serve::{self, Started};
use super::slow_disk::SlowDisk;
use crate::config::secrets::{self, Origin};
use crate::config::{Config, Secret};
use crate::node::{self, Node, NodeError, Progress, RunEnd, Signals};
use crate::telemetry;

#[derive(Debug, Args)]
pub(super) struct Join {
    /// Nodes of the cluster, by their cluster.listen or cluster.advertise; one is enough, and a name may stand for many
    #[arg(value_name = "HOST:PORT", value_parser = peer, required = true)]
    peers: Vec<String>,
    /// The configuration file [default: what `ENGAGE_CONFIG` names; without it, none]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Make the cluster where there is none: as soon as the first N of the nodes named are there, or, where fewer are named, all that the names stand for, N at least
    ///
    /// The same command starts every node, in any order, the first time and each later one.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    expect: Option<u16>,
    /// Take the secrets that another node on this machine made: its <data_dir>/secrets.toml
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// If this node can't go on with its data, keep that in <data_dir>/set-aside, and join as a new node
    ///
    /// That is so where it was removed from the cluster, where the peers belong to another cluster than its data (after a restore, say), and where its data is damaged or older
    /// than what the others have heard of it. Else it changes nothing.
    #[arg(long)]
    set_aside: bool,
    #[command(flatten)]
    leash: ParentWatch,
    #[command(flatten)]
    slow_disk: SlowDisk,
}

impl Join {
    pub(super) async fn run(self) -> anyhow::Result<()> {
        let signals = Signals::listen()?;
        self.leash.put_on()?;
        self.slow_disk.put_in();
        let config = serve::load(self.config.as_deref())?;
        let data_dir = config.node.data_dir.clone();
        let done = self.join_and_serve(config, signals).await;
        // Also where that failed: old data may have been set aside.
        node::leave_to_owner(&data_dir);
        done
    }

    async fn join_and_serve(self, config: Config, mut signals: Signals) -> anyhow::Result<()> {
        self.agree_on_secrets(&config)?;
        output::note(format_args!("node {} joins the cluster of {}", config.node.name, self.peers.join(", ")));
        telemetry::install_logs(&config.log.level, config.log.format)?;
        let joined = match self.join(config.clone(), &mut signals).await {
            Err(error) if self.set_aside && error.downcast_ref().is_some_and(NodeError::is_about_its_data) => {
                let place = node::set_aside(&config.node.data_dir)?;
                let error = format!("{error:#}");
                let why = error.split_once("; hint:").map_or(error.as_str(), |(why, _)| why);
                output::note(format_args!("{why}"));
                if let Some(place) = place {
                    output::note(format_args!("the old data is kept in {}; this node joins as a new one", place.display()));
                }
                self.join(config, &mut signals).await?
            }
            // As a node that is removed while it serves: whoever starts it again and again is to stop.
            Err(error) if error.downcast_ref().is_some_and(NodeError::is_removal) => {
                output::note(format_args!("{error:#}"));
                return Ok(());
            }
            joined => joined?,
        };
        match joined {
            Joined::Serves(node) => Started { node: *node, file: serve::file_of(self.config), signals }.serve().await,
            Joined::Stopped => Ok(()),
        }
    }

    /// Errs where it is interrupted before the node serves.
    async fn join(&self, config: Config, signals: &mut Signals) -> anyhow::Result<Joined> {
        let shown = std::sync::Arc::new(Mutex::new(ProgressDisplay::new()));
        let showing = shown.clone();
        let progress = move |progress: Progress| show(&mut showing.lock().expect("no holder panics"), &progress);
        let joining = async {
            match self.expect {
                Some(expect) => Node::form(config, (expect.into(), &self.peers), progress).await,
                None => Node::join(config, &self.peers, progress).await,
            }
        };
        let node = tokio::select! {
            joined = joining => joined?,
            _ = signals.next() => bail!("interrupted; hint: the same command goes on where it was"),
        };
        let is_caught_up = tokio::select! {
            // A signal that has come by then is not to be lost.
            biased;
            _ = signals.next() => Ok(false),
            caught_up = node.until_caught_up() => caught_up.map(|()| true),
        };
        shown.lock().expect("no holder panics").end();
        match is_caught_up {
            Ok(true) => Ok(Joined::Serves(Box::new(node))),
            // It has clients already, and may own shards: it goes as any other node does.
            Ok(false) => match node.stop_at_signal(signals).await {
                RunEnd::CutShort => bail!("stopping was cut short by a second signal; hint: the same command goes on where it was"),
                _ => {
                    output::note(format_args!("engage has stopped before it had caught up; the same command goes on where it was"));
                    Ok(Joined::Stopped)
                }
            },
            Err(error) => {
                node.give_up().await;
                Err(error.into())
            }
        }
    }

    /// The node must prove the cluster's secret: it is configured, or was copied, now or before.
    fn agree_on_secrets(&self, config: &Config) -> anyhow::Result<()> {
        if let Some(from) = &self.secrets {
            if let Origin::Made(path) = secrets::adopt(config, from)? {
                output::note(format_args!("copied the secrets in {} to {}", from.display(), path.display()));
            }
            return Ok(());
        }
        let kept = secrets::read(&config.node.data_dir)?;
        has_cluster_secret(config.cluster.secret.as_ref().or(kept.as_ref().map(|kept| &kept.cluster.secret)))?;
        if kept.is_none() && (!config.auth.has_token_key() || config.auth.api_keys.is_empty()) {
            output::note(format_args!(
                "this node makes its own keys for tokens or the API, which the others don't take; hint: set auth.jwt_secret and auth.api_keys to the same on all nodes, or, where one of them is on this machine, add --secrets <its data_dir>/{}",
                secrets::FILE_NAME
            ));
        }
        Ok(())
    }
}

/// What became of a join.
enum Joined {
    Serves(Box<Node>),
    /// A signal came while it caught up.
    Stopped,
}

fn has_cluster_secret(secret: Option<&Secret>) -> anyhow::Result<()> {
    secret.map(drop).ok_or_else(|| {
        anyhow!(
            "cluster.secret is missing: the nodes of a cluster prove it to each other; hint: set the same as on the other nodes, or, where one of them is on this machine, add --secrets <its data_dir>/{}",
            secrets::FILE_NAME
        )
    })
}

fn peer(text: &str) -> Result<String, String> {
    let port = text.rsplit_once(':').filter(|(host, _)| !host.is_empty() && !host.contains('/')).map(|(_, port)| port);
    match port.and_then(|port| port.parse::<u16>().ok()) {
        Some(1..) => Ok(text.to_owned()),
        _ => Err("not host:port; hint: the cluster address of a node, like 127.0.0.1:7401".to_owned()),
    }
}

fn show(shown: &mut ProgressDisplay, progress: &Progress) {
    match progress {
        Progress::Connecting { peer, attempt: 1 } => shown.say(format!("connecting to {peer}")),
        Progress::Connecting { peer, attempt } => shown.say(format!("connecting to {peer}, attempt {attempt}")),
        Progress::Retrying { peer, why } => shown.say(format!("{peer}: {why}; trying again")),
        Progress::Waiting { why } => shown.say(why.as_str()),
        Progress::Accepted { node_id, cluster_id } => shown.say(format!("accepted as node {node_id} of cluster {cluster_id}")),
        Progress::CaughtUp { done, all } => shown.count((*done).into(), (*all).into(), "shards caught up"),
        Progress::Ready => shown.say("ready"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_host_and_port() {
        for good in ["127.0.0.1:7401", "n1.example.com:7401", "[::1]:7401"] {
            assert_eq!(peer(good), Ok(good.to_owned()));
        }
        for bad in ["", "n1", "n1:", ":7401", "n1:0", "n1:70000", "http://n1:7400"] {
            assert!(peer(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn without_the_clusters_secret_it_says_where_to_find_it() {
        let error = has_cluster_secret(None).expect_err("there is none").to_string();
        assert!(error.contains("cluster.secret is missing") && error.contains("--secrets <its data_dir>/secrets.toml"), "{error}");
        assert!(has_cluster_secret(Some(&Secret::new("s"))).is_ok());
    }
}
