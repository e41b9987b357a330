//! `engage demo`: starts the demo, opens its page and shuts it down on a signal. See [`crate::tools::demo`].

use std::cell::RefCell;
use std::process::{Command, Stdio};

use clap::Args;
use tokio::signal::unix::{SignalKind, signal};

use crate::cli::progress::ProgressDisplay;
use crate::cli::server::serve::load_bundles;
use crate::cli::server::startup_message::program;
use crate::cli::{input, output};
use crate::tools::demo::{Demo as Running, DemoOptions};
use crate::tools::local_cluster::Progress;

#[derive(Debug, Args)]
pub(in crate::cli) struct Demo {
    /// Port of the demo page [default: 7480, or a free port if 7480 is in use]
    #[arg(long, value_parser = input::whole::<u16>(1..=65_535))]
    port: Option<u16>,
    /// Do not open the page in a browser
    #[arg(long)]
    no_open: bool,
}

impl Demo {
    pub(in crate::cli) async fn run(self) -> anyhow::Result<()> {
        load_bundles()?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        let mut hang_up = signal(SignalKind::hangup())?;
        let end = async move {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
                _ = hang_up.recv() => {}
            }
        };
        tokio::pin!(end);
        output::note(format_args!("starting three local nodes; press Ctrl-C to stop"));
        let display = RefCell::new(ProgressDisplay::new());
        let started = Running::start(DemoOptions { port: self.port }, |progress| show(&mut display.borrow_mut(), &progress));
        let demo = tokio::select! {
            started = started => started?,
            () = &mut end => return Ok(()),
        };
        display.borrow().end();
        output::note(format_args!("{}", self.greeting(&demo)));
        // Only the URL goes to stdout, so that scripts can read it.
        output::data(demo.url())?;
        if !self.no_open && has_display() {
            open(&demo.url());
        }
        demo.run(end).await?;
        output::note(format_args!("demo stopped; its nodes and their data have been removed"));
        Ok(())
    }

    fn greeting(&self, demo: &Running) -> String {
        let nodes: Vec<String> = demo.nodes().iter().map(|(name, url)| format!("{name} {url}")).collect();
        let taken = if self.port.is_none() && !demo.has_usual_port() { "; port 7480 is in use, so the page uses another port" } else { "" };
        let file = demo.folder().join("n1.toml");
        format!(
            "three-node cluster running: {}{taken}\n\nOpen the page and try this:\n\n  \
             1. Publish a survey and answer the first question on the phone.\n  \
             2. Kill the node that owns the user. The phone is not affected.\n  \
             3. Cut the phone's network. The laptop continues at the second question.\n  \
             4. Drop a confirm, kill a tab or restart the node. Nothing is shown twice.\n\n\
             Other commands also work with these nodes: {} status --config {}\n",
            nodes.join(", "),
            program(),
            file.display()
        )
    }
}

fn show(display: &mut ProgressDisplay, progress: &Progress) {
    match progress {
        Progress::First => display.set_message("starting n1 as a single-node cluster"),
        Progress::Joining => display.set_message("joining n2 and n3"),
        Progress::Spreading { done, all } => {
            display.count(u64::try_from(*done).unwrap_or(0), u64::try_from(*all).unwrap_or(0), "shards replicated to all three nodes");
        }
    }
}

/// Whether a graphical display is available for a browser.
fn has_display() -> bool {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    cfg!(target_os = "macos") || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY")
}

/// Opens a URL in the default browser. Failures are ignored because the URL has already been printed.
fn open(url: &str) {
    let program = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let opened = Command::new(program).arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    if let Ok(mut opening) = opened {
        // The child may live as long as the browser, so reap it on a separate thread.
        let _ = std::thread::Builder::new().name("browser".to_owned()).spawn(move || opening.wait());
    }
}
